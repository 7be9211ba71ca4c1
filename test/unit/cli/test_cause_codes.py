"""Commands branch on codes. They parse sentences only if these come from a coordinator of an earlier version."""

import json

import pytest

from sundog.cli.parts import cause_codes
from sundog.core.cause import codes, legacy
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
        (group(why=ABORTED), True),
    ],
    ids=["code", "only the sentence", "earlier version"],
)
def test_aborted_stop_is_recognised_by_its_cause(now, is_aborted):
    end = find_outcome(GroupGoal("move", "web", "", group()), now)
    assert (end and (end.code, end.text)) == (
        ("stop-aborted", "the stop of web was aborted, and it remains on n1: ann has a shell there")
        if is_aborted
        else None
    )


@pytest.mark.parametrize(
    ("owner", "leader", "why", "is_done"),
    [
        ({"state": "up"}, "n2", "first start", True),
        ({"state": "down", "detached": True}, "n2", "first start", True),
        ({"state": "down"}, "n2", "first start", False),
        ({"state": "up"}, None, "first start", False),
        ({"state": "up"}, "n2", "waits for fencing of n1", False),
    ],
)
@pytest.mark.parametrize("request_", ["online", "move"])
def test_group_is_not_online_while_its_owner_is_down_or_there_is_no_leader(owner, leader, why, is_done, request_):
    now = with_owner({"leader": leader, "nodes": {"n1": owner}}, group(why=why))
    end = find_outcome(GroupGoal(request_, "web", "n1", group()), now)
    assert end.ok if is_done else end is None


def test_group_online_names_the_fencing_that_an_earlier_coordinator_waits_for(coordinator, sundog):  # noqa: F811
    coordinator.status = status(web=group(why="waits for fencing of n1: bmc does not answer"))
    code, out, _ = sundog("group", "online", "web", "--json")
    assert (code, json.loads(out)["code"]) == (1, "waits-for-fence") and "sundog fence confirm n1" in out


@pytest.mark.parametrize(
    ("refusal", "tries"),
    [
        ({"error": "nonsense", "code": "unknown-request"}, 2),
        ({"error": "move-anyway is no request"}, 2),
        ({"error": "move-anyway is no request", "code": "cannot-place"}, 1),
        ({"error": "group web cannot go there: a script says: this is no request"}, 1),
    ],
)
def test_forced_request_is_retried_unforced_only_for_an_earlier_leader(coordinator, sundog, refusal, tries):  # noqa: F811
    coordinator.on_request = lambda request: {"ok": False, **refusal} if request["request"] == "move-anyway" else None
    sundog("group", "move", "web", "--anyway", "--no-wait")
    assert sum(one["op"] == "request" for one in coordinator.asked) == tries


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("unknown op 'journal'", "unknown-op"),
        ("n2: unknown op 'x'", "unknown-op"),
        ("there is no group ", "unknown-group"),
        ("group web cannot go there: n2: it is drained: patching", "in-maintenance"),
        ("nobody leads", "refused"),
    ],
)
def test_the_code_of_an_earlier_refusal_is_derived(text, code):
    assert legacy.refusal_code("refused", text) == code


def test_the_codes_of_the_commands_are_those_of_the_core():
    copies = {**vars(cause_codes), **vars(group_causes)}
    known = {name: value for name, value in copies.items() if name.isupper() and name != "TYPE_CHECKING"}
    assert known and known == {name: getattr(codes, name) for name in known}
