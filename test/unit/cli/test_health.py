"""`sundog health` as a Nagios plugin, and the problems in `sundog status`."""

import json
import re
import socket

import pytest

from sundog.control.rights import Rights, filter_status
from sundog.health.problem import Problem, overall_health, sort_worst_first
from unit.cli.test_commands import coordinator, sundog  # noqa: F401  (fixtures)
from unit.coordinator import group, status

VOTE = Problem("vote-lost", "w1", None, "witness w1 has no vote", "see 'sundog quorum status'")
DOWN = Problem("group-down", "web", None, "group web is offline: a | b\x1b[2J", "see 'sundog explain web'", "web")
BLIND = Problem("check-unknown", "web.page", "n1", "health check web.page on n1 has no result", "test it", "web")
STOPPED = Problem("cluster-stopped", "shop", None, "cluster shop was stopped", "start it", planned=True)
#: label=value[UOM];[warn];[crit];[min];[max]
PERFORMANCE_DATUM = r"\w+=\d+;;;0(;\d+)?"


def status_with_health(*problems, **groups):
    found = sort_worst_first(problems)
    return {
        **status(**(groups or {"web": group(serving=DOWN not in found)})),
        "health": overall_health(found),
        "problems": [one.as_json(1_700_000_000, 300.0) for one in found],
        "reports": {},
    }


@pytest.mark.parametrize(
    ("problems", "exit_status", "start"),
    [
        ((), 0, "SUNDOG OK - cluster shop is ok: 1 of 1 groups serving"),
        ((VOTE,), 1, "SUNDOG WARNING - cluster shop is degraded"),
        ((BLIND,), 1, "SUNDOG WARNING - cluster shop is degraded"),
        ((STOPPED, VOTE), 1, "SUNDOG WARNING - cluster shop is stopped"),
        ((BLIND, VOTE, DOWN), 2, "SUNDOG CRITICAL - cluster shop is critical: 0 of 1 groups serving"),
    ],
)
def test_exit_status_and_first_line_follow_the_plugin_guidelines(coordinator, sundog, problems, exit_status, start):  # noqa: F811
    coordinator.status = status_with_health(*problems)
    code, out, err = sundog("health")
    first, *details = out.splitlines()
    assert (code, err) == (exit_status, "") and first.startswith(start)
    assert out.count("|") == 1 and "\x1b" not in out
    assert all(re.fullmatch(PERFORMANCE_DATUM, one) for one in first.partition("|")[2].split())
    assert [line.split()[1] for line in details] == [f"{one.code}:" for one in sort_worst_first(problems)]
    code, out, _ = sundog("health", "--json")
    assert code == exit_status and json.loads(out)["problems"] == coordinator.status["problems"]


@pytest.mark.parametrize(("is_terminal", "shown"), [(True, "ps | grep Z"), (False, "ps (pipe) grep Z")])
def test_a_pipe_in_a_remedy_never_becomes_another_command(coordinator, sundog, monkeypatch, is_terminal, shown):  # noqa: F811
    coordinator.status = status_with_health(VOTE._replace(remedy="run 'ps | grep Z'"))
    monkeypatch.setattr("sys.stdout.isatty", lambda: is_terminal)
    assert shown in sundog("health")[1]


def test_a_group_of_unknown_state_is_not_counted_as_down(coordinator, sundog):  # noqa: F811
    coordinator.status = status_with_health(
        BLIND, web=group(serving=None), db=group(serving=True), mail=group(serving=False)
    )
    assert ": 1 of 3 groups serving (1 unknown), " in sundog("health")[1]


@pytest.mark.parametrize(("shop", "shown"), [("serving", " (1 in part)"), ("unverified", "")])
def test_a_group_with_one_failed_application_serves_in_part(coordinator, sundog, shop, shown):  # noqa: F811
    service = {"applications": {"shop": shop, "wiki": "down"}}
    coordinator.status = status_with_health(DOWN, web=group(serving=False, service=service))
    assert f": 0 of 1 groups serving{shown}, " in sundog("health")[1]


def test_health_is_unknown_without_a_coordinator(sundog):  # noqa: F811
    code, out, _ = sundog("health")
    assert code == 3 and out.startswith("SUNDOG UNKNOWN - no coordinator runs")
    code, out, _ = sundog("health", "--json")
    assert (code, json.loads(out)["health"], json.loads(out)["ok"]) == (3, "unknown", False)


def test_health_is_unknown_within_the_timeout_if_the_coordinator_hangs(sundog, tmp_path):  # noqa: F811
    with socket.socket(socket.AF_UNIX) as mute:
        mute.bind(str(tmp_path / "control"))
        mute.listen()
        code, out, _ = sundog("health", "-t", "1")
    assert code == 3 and out.startswith("SUNDOG UNKNOWN - ")


@pytest.mark.parametrize("words", [["--bogus"], ["web"], ["--timeout", "soon"]])
def test_wrong_usage_is_unknown_and_not_critical(sundog, words):  # noqa: F811
    code, out, _ = sundog("health", *words)
    assert code == 3 and out.startswith("SUNDOG UNKNOWN - ")
    code, out, _ = sundog("health", *words, "--json")
    assert code == 3 and json.loads(out)["code"] == "usage"


def test_many_problems_with_one_code_share_a_line(coordinator, sundog):  # noqa: F811
    coordinator.status = status_with_health(VOTE, *(DOWN._replace(name=f"g{number:03}") for number in range(500)))
    lines = sundog("health")[1].splitlines()
    assert len(lines) == 6 and "497 more of this kind: g003, " in lines[4] and "vote-lost" in lines[5]
    assert len(sundog("health", "--all")[1].splitlines()) == 502


def test_status_shows_the_coordinators_problems_and_finds_none_itself(coordinator, sundog):  # noqa: F811
    coordinator.status = status_with_health(BLIND, VOTE, web=group(serving=None), db=group(serving=True))
    lines = sundog("status")[1].splitlines()
    assert lines[1:8] == [
        "health: degraded",
        "",
        "PROBLEMS",
        f"  {VOTE.message} (5 min); {VOTE.remedy}",
        "",
        "UNKNOWN",
        f"  {BLIND.message} (5 min); {BLIND.remedy}",
    ]
    assert [request["op"] for request in coordinator.asked] == ["status"]
    assert [one["code"] for one in json.loads(sundog("status", "db", "--json")[1])["problems"]] == ["vote-lost"]


def test_a_group_of_a_dead_owner_is_not_online_for_any_command(coordinator, sundog):  # noqa: F811
    cause = {"code": "waits-for-fence", "node": "n1", "detail": "the device does not answer"}
    coordinator.status = status_with_health(
        web=group(resources={"db": "unknown", "ip": "unknown"}, serving=False, cause=cause)
    )
    for words in (["status"], ["group", "list"]):
        row = next(line for line in sundog(*words)[1].splitlines() if line.startswith("web "))
        assert row.split()[:5] == ["web", "unknown", "-", "n1", "?/2"]
    code, out, err = sundog("group", "online", "web")
    assert (code, out) == (1, "") and "sundog fence confirm n1" in err

    coordinator.status["groups"]["web"]["cause"] = {"code": "waits-for-fence", "node": "n1"}
    assert sundog("group", "online", "web", "--timeout", "1s")[0] == 4, "a fence in progress is waited for"


def test_the_administrator_of_a_group_sees_no_problem_of_another():
    other = DOWN._replace(name="db", group="db")
    seen = filter_status(Rights(groups=frozenset({"web"})), status_with_health(DOWN, other, VOTE, STOPPED))
    assert (seen["health"], [one["subject"]["name"] for one in seen["problems"]]) == ("critical", ["web", "shop"])


@pytest.mark.parametrize(
    ("changes", "serving", "exit_status"),
    [
        ({}, True, 0),
        ({}, None, 1),
        ({}, False, 1),
        ({"lease_s": None}, True, 1),
        ({"leader": None}, True, 1),
        ({"node": "n1"}, True, 1),
        ({"lease_s": None, "mode": "single"}, True, 0),
        ({"lease_s": None, "manager": {"name": "pacemaker"}}, True, 0),
    ],
)
def test_a_group_serves_here_only_on_current_evidence(coordinator, sundog, changes, serving, exit_status):  # noqa: F811
    coordinator.status = {**status_with_health(web=group(owner="n2", serving=serving)), "mode": "cluster", **changes}
    assert sundog("group", "serves-here", "web")[0] == exit_status
