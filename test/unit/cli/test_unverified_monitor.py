"""An unverified monitor cannot confirm its group's next start, so commands that cause one print a warning."""

import pytest

from sundog.core.ledger import maintenance
from sundog.monitord.health_state import BAD, ProbeResult, as_unverified
from unit.cli.test_commands import coordinator, sundog  # noqa: F401 (fixtures)
from unit.coordinator import group, status

ADVICE = "'sundog monitor test web.page --node n1'; then correct it, or run 'sundog monitor freeze web.page'"


def preview(name, *others):
    return {
        "group": name,
        "from": "n1",
        "to": "n2",
        "refusal": "",
        "obstacles": [],
        "others": list(others),
        "away_s": None,
        "stop_s": None,
        "start_s": None,
        "stops": [],
        "starts": [],
    }


@pytest.fixture
def monitor(coordinator):  # noqa: F811
    """Return a monitor of a group that runs on another node than the one that is queried."""
    row = {
        "group": "web",
        "monitor": "page",
        "node": "n1",
        "frozen": False,
        "unverified": True,
        "warning": as_unverified(ProbeResult(BAD, "refused")).warning,
    }
    coordinator.status = status(web=group(monitors={"page": {"state": "off", "said": ""}}), db=group(owner="n2"))
    coordinator.answers = {
        "monitors": {"monitors": [row]},
        "preview": {"preview": preview("web")},
        "preview-drain": {"previews": [preview("web")]},
    }
    return row


@pytest.mark.parametrize(
    "words",
    [
        "group move web --no-wait",
        "group move web db --no-wait",
        "group move web -n",
        "group restart web --no-wait",
        "group offline web --no-wait",
        "node drain n1 -n",
        "node drain n1 --reason x --no-wait",
    ],
)
def test_command_that_stops_the_group_warns_and_continues(monitor, sundog, words):  # noqa: F811
    code, _, err = sundog(*words.split())
    assert code == 0 and err.count(ADVICE) == 1


def test_unverified_flag_is_used_regardless_of_the_warning_text(monitor, sundog):  # noqa: F811
    monitor["warning"] = "reworded"
    assert ADVICE in sundog("group", "move", "web", "--no-wait")[2]


def test_moving_another_group_warns_only_if_this_one_moves_too(monitor, coordinator, sundog):  # noqa: F811
    coordinator.answers["preview"] = {"preview": preview("db")}
    assert sundog("group", "move", "db", "--no-wait")[2] == ""
    coordinator.answers["preview"] = {"preview": preview("db", preview("web"))}
    assert ADVICE in sundog("group", "move", "db", "--no-wait")[2]


def test_status_on_the_owner_warns_until_the_monitor_is_frozen(monitor, coordinator, sundog):  # noqa: F811
    coordinator.status["node"] = "n1"
    coordinator.status["groups"]["web"]["monitors"] = {
        "page": {"state": "unknown", "said": "refused", "warning": monitor["warning"], "unverified": True},
        "disk": {"state": "good", "said": "", "warning": "96 % full"},
    }
    out = sundog("status")[1]
    assert ADVICE in out and out.count("never passed") == 1
    coordinator.status["maintenance"] = [
        {
            "what": maintenance.describe_subject(maintenance.record_key("web.page")),
            "scope": {"node": "", "group": "web", "name": "page"},
            "done": "suspended",
            "until": None,
            "since": 0,
            "reason": "it is wrong",
            "by": "ann",
        }
    ]
    assert ADVICE not in sundog("status")[1]


def test_status_does_not_query_other_nodes_for_monitors(monitor, coordinator, sundog):  # noqa: F811
    assert sundog("status")[0] == 0
    assert [one["op"] for one in coordinator.asked] == ["status"]


def test_preflight_warns_for_the_groups_that_it_checks(monitor, coordinator, sundog):  # noqa: F811
    coordinator.answers["preflight"] = {"preflight": []}
    assert ADVICE in sundog("preflight")[2]
    assert sundog("preflight", "db")[2] == ""


def test_refused_monitor_query_does_not_block_a_move(monitor, coordinator, sundog):  # noqa: F811
    coordinator.answers["monitors"] = {"ok": False, "code": "denied", "error": "ann may not list the monitors"}
    assert sundog("group", "move", "web", "--no-wait") == (0, "move accepted\n", "")
