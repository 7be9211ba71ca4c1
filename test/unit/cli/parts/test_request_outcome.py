"""Deciding whether a request for a group has succeeded, failed or is still in progress."""

from typing import Any

import pytest

from sundog.core.cause.codes import STOP_ABORTED
from sundog.procedures.group_outcome import (
    GroupGoal,
    awaits_replica_reports,
    find_outcome,
    has_progressed,
    placement_failure,
)
from unit.coordinator import aborted_stop, group


def outcome_of(request: str, node: str, before: Any, now: Any) -> Any:
    end = find_outcome(GroupGoal(request, "web", node, before), now)
    return None if end is None else (end.ok, end.text)


OFF = group(state="offline", wanted="offline")


@pytest.mark.parametrize(
    ("request_", "node", "before", "now", "end"),
    [
        ("online", "", OFF, OFF, None),
        ("online", "", OFF, group(state="starting", epoch=5), None),
        ("online", "", OFF, group(epoch=5), (True, "web is online on n1")),
        ("online", "n2", OFF, group(epoch=5), (False, "web came online on n1 instead: chosen: first in order")),
        ("online", "n2", group(), group(), None),
        ("offline", "", group(), group(wanted="offline"), None),
        ("offline", "", group(), group(state="offline"), None),
        ("offline", "", group(), OFF, (True, "web is offline")),
        (
            "offline",
            "",
            OFF,
            group(state="starting"),
            (False, "web was requested online meanwhile: chosen: first in order"),
        ),
        ("offline", "", group(state="stop-failed"), group(state="stop-failed"), None),
        ("move", "", group(), group(), None),
        ("move", "", group(), group(owner="n2", epoch=5), (True, "web is online on n2")),
        ("move", "", group(), group(epoch=5), (False, "web came online on n1 instead: chosen: first in order")),
        (
            "move",
            "n2",
            group(),
            group(state="offline", wanted="offline", why="by root"),
            (False, "web was taken offline meanwhile: by root"),
        ),
        ("move", "n2", group(), None, (False, "group web is not in the configuration any more")),
    ],
)
def test_request_ends_when_its_goal_is_reached_or_unreachable(
    request_: str, node: str, before: Any, now: Any, end: Any
) -> None:
    assert outcome_of(request_, node, before, now) == end


@pytest.mark.parametrize(
    ("state", "verdict", "lost"),
    [
        ("offline", "down since 12:03", True),
        ("offline", "fits", False),
        ("offline", "chosen", False),
        ("starting", "down since 12:03", False),
    ],
)
def test_placement_fails_only_for_an_offline_group_that_no_node_can_run(state: str, verdict: str, lost: bool) -> None:
    explained = {"group": "web", "state": state, "candidates": [{"node": "n1", "verdict": verdict}]}
    assert (placement_failure(explained) is not None) == lost


@pytest.mark.parametrize(
    ("source", "state", "cause", "waits"),
    [
        (None, "unknown", None, True),
        (None, "none", None, True),
        (None, "foreign", None, False),
        (None, "unknown", {"code": "no-pool"}, False),
        ("n1", "unknown", None, False),
    ],
)
def test_a_new_replicated_group_waits_only_for_reports_that_can_come(source, state, cause, waits) -> None:
    copies = {"n1": {"state": "foreign", "cause": None}, "n2": {"state": state, "cause": cause}}
    assert awaits_replica_reports({**OFF, "replica": {"source": source, "copies": copies}}) == waits
    assert not awaits_replica_reports(OFF)


def test_aborted_restart_warns_that_a_forced_stop_may_leave_the_group_down() -> None:
    now = group(why=aborted_stop("it would not start again")["why"], cause={"code": STOP_ABORTED})
    assert "even if it cannot start again" in find_outcome(GroupGoal("restart", "web", "", group()), now).remedy


def test_the_ages_of_a_replica_are_no_progress() -> None:
    """Otherwise a command in a busy cluster never checks whether its request can still succeed."""

    def replicated(age_s: float, state: str = "complete") -> Any:
        copies = {"n2": {"state": state, "lag_s": age_s, "age_s": age_s}}
        return group(replica={"source": "n1", "in_step": [], "copies": copies, "age_s": age_s})

    assert not has_progressed(replicated(0.1), replicated(0.3))
    assert has_progressed(replicated(0.1, "unknown"), replicated(0.3))
