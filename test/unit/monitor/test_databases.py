"""Database monitors: how they classify a server's errors, and replies in other protocols."""

import sys
from pathlib import Path
from typing import Any

import pytest

from sundog.kinds import MONITORS, Condition, State
from sundog.method_args import build_params
from sundog.monitor import ask
from unit.fake_servers import Handler, fake_server, sends_forever, sends_lines, stays_silent
from unit.ports import free_port

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN


def run_check(type_name: str, port: int, within_s: float = 30.0) -> State:
    for name in MONITORS.module(type_name).NEEDS:
        pytest.importorskip(name)
    return ask(
        type_name, build_params(MONITORS.module(type_name).Params, {"port": str(port), "user": "shop"}), within_s
    )


def postgresql_error(state: str, said: str) -> Handler:
    """Return a handler that answers a login with a PostgreSQL error."""
    text = f"SFATAL\0C{state}\0M{said}\0\0".encode()

    def act(line: Any) -> None:
        line.recv(1000)
        line.sendall(b"E" + (len(text) + 4).to_bytes(4, "big") + text)

    return act


def mysql_error(number: int, said: str) -> Handler:
    """Return a handler that greets with a MariaDB error packet."""
    text = b"\xff" + number.to_bytes(2, "little") + said.encode()
    return lambda line: line.sendall(len(text).to_bytes(3, "little") + b"\0" + text)


@pytest.mark.parametrize(
    ("type_name", "act", "condition", "said", "tells"),
    [
        (
            "postgresql",
            postgresql_error("57P03", "the database system is starting up"),
            UNKNOWN,
            "the database reports 'the database",
            False,
        ),
        (
            "postgresql",
            postgresql_error("53300", "sorry, too many clients already"),
            UNKNOWN,
            "too many clients",
            False,
        ),
        (
            "postgresql",
            postgresql_error("28P01", "password authentication failed"),
            UNKNOWN,
            "the database refuses: 'password auth",
            True,
        ),
        (
            "postgresql",
            postgresql_error("08P01", "no such user: shop"),
            UNKNOWN,
            "the database refuses: 'no such user",
            True,
        ),
        (
            "postgresql",
            postgresql_error("XX001", "could not read block 0"),
            BAD,
            "database failure: 'could not read block 0' (XX001)",
            False,
        ),
        (
            "mysql",
            mysql_error(1040, "Too many connections"),
            UNKNOWN,
            "the database reports 'Too many connections'",
            False,
        ),
        (
            "mysql",
            mysql_error(1130, "Host is not allowed to connect"),
            UNKNOWN,
            "the database refuses: 'Host is not allowed",
            True,
        ),
        (
            "postgresql",
            postgresql_error("08P01", "no more connections allowed (max_client_conn)"),
            UNKNOWN,
            "the database reports 'no more",
            False,
        ),
        (
            "postgresql",
            postgresql_error(
                "08P01", "server login has been failing, cached error: connect failed (server_login_retry)"
            ),
            BAD,
            "database failure: 'server login",
            False,
        ),
        (
            "postgresql",
            postgresql_error("08P01", "server login has been failing, cached error: password authentication failed"),
            UNKNOWN,
            "the database refuses: 'server login",
            True,
        ),
        ("postgresql", sends_lines(b"ERROR unknown command\r\n"), UNKNOWN, "does not speak PostgreSQL", True),
        (
            "mysql",
            mysql_error(1135, "Can't create a new thread (errno 11)"),
            UNKNOWN,
            "the database reports 'Can't create",
            False,
        ),
        (
            "mysql",
            mysql_error(1812, "Tablespace is missing for table shop.orders"),
            BAD,
            "database failure: 'Tablespace",
            False,
        ),
        (
            "mysql",
            mysql_error(1932, "Table 'shop.orders' doesn't exist in engine"),
            BAD,
            "database failure: 'Table",
            False,
        ),
        ("mysql", mysql_error(1030, "Got error 5 from storage engine"), BAD, "database failure: 'Got error 5", False),
    ],
)
def test_refusal_is_distinguished_from_database_failure(
    type_name: str, act: Handler, condition: Condition, said: str, tells: bool
) -> None:
    with fake_server(act) as port:
        found = run_check(type_name, port)
    assert found.condition is condition and said in found.detail and bool(found.warning) == tells, found


@pytest.mark.parametrize("type_name", ["postgresql", "mysql"])
@pytest.mark.parametrize(
    ("act", "condition"),
    [
        (sends_forever, UNKNOWN),
        (stays_silent, UNKNOWN),
        (sends_lines(b"SSH-2.0-OpenSSH_9\r\n"), UNKNOWN),
        (sends_lines(b"E"), UNKNOWN),
        (lambda line: None, BAD),
    ],
)
def test_other_protocol_is_unknown_and_closed_connection_is_bad(
    type_name: str, act: Handler, condition: Condition
) -> None:
    with fake_server(act) as port:
        found = run_check(type_name, port, 10.0 if condition is BAD else 0.3)
    assert found.condition is condition and "defective" not in found.detail, found
    assert run_check(type_name, free_port()).condition is BAD


def test_missing_driver_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(MONITORS.module("mysql"), "NEEDS", ("no_such_driver",))
    found = ask("mysql", build_params(MONITORS.module("mysql").Params, {"user": "shop"}), 1.0)
    assert found.condition is UNKNOWN and f"{sys.executable} -m pip install no_such_driver" in found.warning


def test_the_platforms_own_package_of_a_driver_is_named(monkeypatch):
    monkeypatch.setattr("importlib.util.find_spec", lambda name: None)
    remedy = str(MONITORS.lacking("oracle")[0])
    assert f"pkg install library/python/oracledb-3{sys.version_info.minor}" in remedy


def test_mysql_is_not_contacted_without_the_password_file() -> None:
    pytest.importorskip("pymysql")
    called: list[Any] = []
    with fake_server(called.append) as port:
        params = {"port": str(port), "user": "shop", "password_file": "/no/such/file"}
        found = ask("mysql", build_params(MONITORS.module("mysql").Params, params), 2.0)
    assert found.condition is UNKNOWN and "/no/such/file" in found.warning and not called


def test_the_monitor_service_sees_drivers_that_pip_has_installed() -> None:
    command = (Path(__file__).parents[3] / "pkg/bin/sundog-monitord").read_text().splitlines()[-1].split()
    assert "sundog.monitord.main" in command and "-S" not in command


@pytest.mark.parametrize(("state", "condition"), [("57P03", BAD), ("53300", UNKNOWN), ("57014", UNKNOWN)])
def test_starting_is_bad_affects_only_a_server_that_starts_or_stops(state: str, condition: Condition) -> None:
    pytest.importorskip("pg8000")
    with fake_server(postgresql_error(state, "not now")) as port:
        keys = {"port": str(port), "user": "shop", "starting_is_bad": "true"}
        assert ask("postgresql", build_params(MONITORS.module("postgresql").Params, keys), 30.0).condition is condition
