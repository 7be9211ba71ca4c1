"""A group's `monitors`: their model, their validation, and the resource to which each applies."""

import pytest

from sundog.config.diff import diff
from sundog.config.load import ValidationResult, validate
from sundog.config.model import Monitor, Steps, Watch
from sundog.monitord import result_replay
from sundog.resource import parameters
from unit.two_nodes import TWO

TEXT = (
    TWO
    + """groups:
  web:
    nodes: [n1, n2]
    recovery: {moves: 3}
    resources:
      db: {type: exec, start: /opt/db, recovery: {restarts: 5}}
      ip: {type: floating-ip, address: 10.0.0.100/24}
      server: {type: service, fmri: "svc:/network/http:apache24", needs: [db]}
      late: {type: floating-ip, address: 10.0.0.101/24}
    monitors: {%s}
"""
)


def read(monitors: str) -> ValidationResult:
    return validate(TEXT % monitors, name="c.yaml", types=parameters(), fetch=lambda name: "")


def monitor(text: str) -> Monitor:
    reading = read(f"page: {text}")
    assert reading.cluster is not None, [str(one) for one in reading.problems]
    return reading.cluster.groups["web"].monitors[0]


def test_monitor_defaults_to_the_last_resource_that_runs_programs() -> None:
    one = monitor("{type: http, url: 'http://10.0.0.100/'}")
    assert (one.name, one.type, one.resource) == ("page", "http", "server")
    assert (one.watch, one.tries, one.start_wait_s) == (Watch(True, 10.0, 5.0), 2, 30.0)
    assert one.steps == Steps(moves=3)


def test_monitor_inherits_unset_keys_from_its_resource() -> None:
    one = monitor(
        "{type: tcp, port: 5432, resource: db, every: 20s, within: 2s, tries: 3, start_wait: 5m, recovery: {moves: 0}}"
    )
    assert (one.resource, one.watch, one.tries, one.start_wait_s) == ("db", Watch(True, 20.0, 2.0), 3, 300.0)
    assert one.steps == Steps(moves=0, restarts=5)


@pytest.mark.parametrize(
    ("monitors", "said"),
    [
        (
            "page: {type: http, url: 'http://10.0.0.100/', resource: servr}",
            "'servr', which is not in group web; did you",
        ),
        (
            "db: {type: tcp, port: 5432}",
            "monitor db of group web has the same name as one of its resources; rename it",
        ),
        ("page: {type: tcp, port: 80, timeout: 5s}", "did you mean 'within'"),
        ("page: {type: tcp, port: 80, server: 10.0.0.1}", "did you mean 'host'"),
        ("page: {type: htttp, url: x}", "unknown type 'htttp'; did you mean 'http'"),
        (
            "page: {type: http, url: 'http://me:secret@10.0.0.100/'}",
            "it contains a user name: use the keys user and password_file",
        ),
        ("page: {type: http, url: 10.0.0.100}", "it does not begin with http://HOST"),
        ("page: {type: http, url: 'http://10.0.0.100:99999/'}", "ort out of range"),
        ("page: {type: tcp, port: 70000}", "it is out of range; write it like 8080"),
        ("page: {type: tcp, port: 80, host: '10.0.0.1:80'}", "it has a port, or is not an IPv6 address"),
        ("page: {type: tcp, port: 80, tries: 0}", "write a whole number from 1 to 1000"),
        ("page: {type: tcp, port: 80, tries: 21}", "more than 20 tries need a retry interval"),
        ("page: {type: tcp, port: 80, retry_every: 2h}", "from 1s to 1h"),
        ("page: {type: tcp, port: 80, on_timeout: ignore}", "warn"),
    ],
)
def test_invalid_monitor_is_refused_with_its_position(monitors: str, said: str) -> None:
    reading = read(monitors)
    assert reading.cluster is None
    assert any(said in str(one) for one in reading.problems), [str(one) for one in reading.problems]


def test_monitors_change_while_the_group_is_online() -> None:
    old, new = (read(text).cluster for text in ("page: {type: tcp, port: 80}", "page: {type: tcp, port: 81}"))
    assert old is not None and new is not None
    assert str(diff(old, new)) == "settings: monitors"


def test_monitor_inside_a_zone_defaults_to_that_zone() -> None:
    text = TEXT.replace("      late:", "      web1: {type: zone, zone: web1, config: web1.cfg}\n      late:")
    reading = validate(
        text % "page: {type: tcp, port: 80, zone: web1}",
        name="c.yaml",
        types=parameters(),
        fetch=lambda name: "create -b\nset zonepath=/x/web1\n",
    )
    assert reading.cluster is not None, [str(one) for one in reading.problems]
    one = reading.cluster.groups["web"].monitors[0]
    assert (one.zone, one.resource) == ("web1", "web1")


def test_a_password_in_the_command_of_a_monitor_is_warned_of() -> None:
    said = [str(one) for one in read("ask: {type: command, run: /opt/ask --password hunter2}").problems]
    assert any("web.ask: a command seems to contain a password" in one and "hunter2" not in one for one in said)


@pytest.mark.parametrize(("kind", "action"), [("all", "move"), ("any, least: 2", "move"), ("any", "undecided")])
def test_a_member_is_replayed_with_the_recovery_of_its_combination(kind: str, action: str) -> None:
    cluster = read(
        "a: {type: tcp, port: 1}, b: {type: tcp, port: 2}, "
        f"both: {{type: {kind}, of: [a, b], recovery: {{restarts: 0}}}}"
    ).cluster
    assert cluster is not None
    monitors = cluster.groups["web"].monitors
    acting, alone = result_replay.acting_monitor(monitors[0], monitors)
    (told,) = result_replay.predict_actions(
        [result_replay.ReplayedFailure(0, "bad")], acting.steps, 600, "" if alone else acting.name
    )
    assert told["action"] == action
