"""Commands branch on codes, and parse no sentences."""

import json

import pytest

from sundog.cli.parts import cause_codes
from sundog.core.cause import codes
from sundog.procedures import group_causes
from sundog.procedures.group_outcome import GroupGoal, find_outcome, with_owner
from unit.cli.test_commands import coordinator, sundog  # noqa: F401 (fixtures)
from unit.coordinator import group, status

ABORTED = "its stop was given up: ann has a shell there"


@pytest.mark.parametrize(
    ("now", "is_aborted"),
    [
        (group(why="nonsense", cause={"code": "stop-aborted", "detail": "ann has a shell there"}), True),
        (group(why=ABORTED, cause={"code": "drained", "detail": ABORTED}), False),
    ],
    ids=["code", "only the sentence"],
)
def test_aborted_stop_is_recognised_by_its_cause(now, is_aborted):
    end = find_outcome(GroupGoal("move", "web", "", group()), now)
    assert (end and (end.code, end.text)) == (
        ("stop-aborted", "the stop of web was aborted, and it remains on n1: ann has a shell there")
        if is_aborted
        else None
    )


@pytest.mark.parametrize(
    ("owner", "leader", "cause", "is_done"),
    [
        ({"state": "up"}, "n2", "first-start", True),
        ({"state": "down", "detached": True}, "n2", "first-start", True),
        ({"state": "down"}, "n2", "first-start", False),
        ({"state": "up"}, None, "first-start", False),
        ({"state": "up"}, "n2", codes.WAITS_FOR_FENCE, False),
    ],
)
@pytest.mark.parametrize("request_", ["online", "move"])
def test_group_is_not_online_while_its_owner_is_down_or_there_is_no_leader(owner, leader, cause, is_done, request_):
    now = with_owner({"leader": leader, "nodes": {"n1": owner}}, group(cause={"code": cause}))
    end = find_outcome(GroupGoal(request_, "web", "n1", group()), now)
    assert end.ok if is_done else end is None


def test_group_online_names_the_fencing_that_it_waits_for(coordinator, sundog):  # noqa: F811
    coordinator.status = status(web=group(cause={"code": codes.WAITS_FOR_FENCE, "node": "n1", "detail": "no answer"}))
    code, out, _ = sundog("group", "online", "web", "--json")
    assert (code, json.loads(out)["code"]) == (1, "waits-for-fence") and "sundog fence confirm n1" in out


def test_the_codes_of_the_commands_are_those_of_the_core():
    copies = {**vars(cause_codes), **vars(group_causes)}
    known = {name: value for name, value in copies.items() if name.isupper() and name != "TYPE_CHECKING"}
    assert known and known == {name: getattr(codes, name) for name in known}
