"""Monitors of databases: what they make of a server's errors, and of what is no database."""

import sys
from pathlib import Path
from typing import Any

import pytest

from sundog.kinds import MONITORS, Condition, State
from sundog.monitor import ask
from sundog.words import made
from unit.ports import free_port
from unit.talkers import Act, goes_on_for_ever, keeps_silent, says, server

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNSURE = Condition.UNKNOWN


def look(type_name: str, port: int, within_s: float = 30.0) -> State:
    for name in MONITORS.module(type_name).NEEDS:
        pytest.importorskip(name)
    return ask(type_name, made(MONITORS.module(type_name).Params, {"port": str(port), "user": "shop"}), within_s)


def fails(state: str, said: str) -> Act:
    """PostgreSQL's answer to a login."""
    text = f"SFATAL\0C{state}\0M{said}\0\0".encode()

    def act(line: Any) -> None:
        line.recv(1000)
        line.sendall(b"E" + (len(text) + 4).to_bytes(4, "big") + text)

    return act


def greets(number: int, said: str) -> Act:
    """MariaDB's greeting, when it is a no."""
    text = b"\xff" + number.to_bytes(2, "little") + said.encode()
    return lambda line: line.sendall(len(text).to_bytes(3, "little") + b"\0" + text)


@pytest.mark.parametrize(
    ("type_name", "act", "condition", "said", "tells"),
    [
        ("postgresql", fails("57P03", "the database system is starting up"), UNSURE, "it says 'the database", False),
        ("postgresql", fails("53300", "sorry, too many clients already"), UNSURE, "too many clients", False),
        ("postgresql", fails("28P01", "password authentication failed"), UNSURE, "it refuses: 'password auth", True),
        ("postgresql", fails("08P01", "no such user: shop"), UNSURE, "it refuses: 'no such user", True),
        (
            "postgresql",
            fails("XX001", "could not read block 0"),
            BAD,
            "it fails: 'could not read block 0' (XX001)",
            False,
        ),
        ("mysql", greets(1040, "Too many connections"), UNSURE, "it says 'Too many connections'", False),
        ("mysql", greets(1130, "Host is not allowed to connect"), UNSURE, "it refuses: 'Host is not allowed", True),
        (
            "postgresql",
            fails("08P01", "no more connections allowed (max_client_conn)"),
            UNSURE,
            "it says 'no more",
            False,
        ),
        (
            "postgresql",
            fails("08P01", "server login has been failing, cached error: connect failed (server_login_retry)"),
            BAD,
            "it fails: 'server login",
            False,
        ),
        (
            "postgresql",
            fails("08P01", "server login has been failing, cached error: password authentication failed"),
            UNSURE,
            "it refuses: 'server login",
            True,
        ),
        ("postgresql", says(b"ERROR unknown command\r\n"), UNSURE, "does not speak PostgreSQL", True),
        ("mysql", greets(1135, "Can't create a new thread (errno 11)"), UNSURE, "it says 'Can't create", False),
        ("mysql", greets(1812, "Tablespace is missing for table shop.orders"), BAD, "it fails: 'Tablespace", False),
        ("mysql", greets(1932, "Table 'shop.orders' doesn't exist in engine"), BAD, "it fails: 'Table", False),
        ("mysql", greets(1030, "Got error 5 from storage engine"), BAD, "it fails: 'Got error 5", False),
    ],
)
def test_what_a_database_refuses_is_told_from_its_failure(
    type_name: str, act: Act, condition: Condition, said: str, tells: bool
) -> None:
    with server(act) as port:
        found = look(type_name, port)
    assert found.condition is condition and said in found.detail and bool(found.warning) == tells, found


@pytest.mark.parametrize("type_name", ["postgresql", "mysql"])
@pytest.mark.parametrize(
    ("act", "condition"),
    [
        (goes_on_for_ever, UNSURE),
        (keeps_silent, UNSURE),
        (says(b"SSH-2.0-OpenSSH_9\r\n"), UNSURE),
        (says(b"E"), UNSURE),
        (lambda line: None, BAD),
    ],
)
def test_what_is_no_database_is_no_failure_of_one(type_name: str, act: Act, condition: Condition) -> None:
    with server(act) as port:
        found = look(type_name, port, 10.0 if condition is BAD else 0.3)
    assert found.condition is condition and "defective" not in found.detail, found
    assert look(type_name, free_port()).condition is BAD


def test_a_driver_that_is_absent_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(MONITORS.module("mysql"), "NEEDS", ("no_such_driver",))
    found = ask("mysql", made(MONITORS.module("mysql").Params, {"user": "shop"}), 1.0)
    assert found.condition is UNSURE and f"{sys.executable} -m pip install no_such_driver" in found.warning


def test_the_platforms_own_package_of_a_driver_is_named(monkeypatch):
    monkeypatch.setattr("importlib.util.find_spec", lambda name: None)
    remedy = str(MONITORS.lacking("oracle")[0])
    assert f"pkg install library/python/oracledb-3{sys.version_info.minor}" in remedy


def test_without_its_password_mysql_is_not_even_called() -> None:
    pytest.importorskip("pymysql")
    called: list[Any] = []
    with server(called.append) as port:
        params = {"port": str(port), "user": "shop", "password_file": "/no/such/file"}
        found = ask("mysql", made(MONITORS.module("mysql").Params, params), 2.0)
    assert found.condition is UNSURE and "/no/such/file" in found.warning and not called


def test_the_monitor_service_sees_drivers_that_pip_has_installed() -> None:
    command = (Path(__file__).parents[3] / "pkg/bin/sundog-monitord").read_text().splitlines()[-1].split()
    assert "sundog.monitord.main" in command and "-S" not in command
