"""The record that a group has used its move: which failures it covers, and what ends it."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from sundog.config.model import Group, Resource
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead import _used_moves, operator_requests
from sundog.core.lead.condition_timer import Stopwatch
from sundog.core.lead.planning_types import PlanDraft
from sundog.core.ledger import failure_causes
from sundog.core.ledger.ledger import ONLINE, STARTING, GroupEntry, Ledger
from sundog.core.messages.frames import GroupReport
from sundog.core.messages.requests import ClearFailures
from sundog.core.placement.constraints import NodeConditions
from sundog.core.recovery.failure_records import add_failure

RESOURCES = (Resource("wiki", "exec", (), None), replace(Resource("blog", "exec", (), None), critical=False))
GROUP = Group("web", ("n1", "n2"), RESOURCES)
WIKI = Cause(codes.RESOURCE_FAILED, resource="wiki")
BLOG = Cause(codes.RESOURCE_FAILED, resource="blog")
MOVED = GroupEntry(ONLINE, "n2", 2, used_moves={"wiki": "n1"})
SENT_BACK = replace(MOVED, owner="n1")


def has_used_move(entry, resource="wiki", has_served=True):
    report = GroupReport("web", 2, "online", stored_finding=replace(WIKI, resource=resource), has_served=has_served)
    return _used_moves.has_used_move(entry, report)


def test_another_resource_has_its_own_move_once_it_has_worked():
    assert has_used_move(MOVED)
    assert has_used_move(MOVED, "shop", has_served=False)
    assert not has_used_move(MOVED, "shop")


def test_two_resources_do_not_send_the_group_back_and_forth():
    assert has_used_move(replace(SENT_BACK, used_moves={"wiki": "n1", "shop": "n2"}))


def test_group_that_was_sent_back_moves_again_unless_it_has_failed_on_the_other_node():
    assert not has_used_move(SENT_BACK)
    assert has_used_move(add_failure(SENT_BACK, "n2", replace(WIKI, resource="data")))


def keeps_record(*steps):
    """Plan with each entry at its time, and return whether the last plan has kept the record."""
    view = SimpleNamespace(cluster=SimpleNamespace(groups={"web": GROUP}), evidence=Stopwatch())
    for view.now, entry in steps:
        draft = PlanDraft(Ledger(groups={"web": entry}))
        _used_moves.end_records(view, draft)
        view.evidence.sweep()
    return bool(draft.entry("web").used_moves)


@pytest.mark.parametrize(
    "between, is_kept",
    [
        (MOVED, False),
        (replace(MOVED, open_failures=(BLOG,)).with_causes(BLOG.with_code(codes.UNHEALTHY)), False),
        (replace(MOVED, open_failures=(WIKI,)), True),
        (MOVED.with_causes(WIKI.with_code(codes.UNHEALTHY)), True),
        (MOVED.with_causes(WIKI.with_code(codes.UNVERIFIED)), True),
        (replace(MOVED, state=STARTING), True),
    ],
)
def test_only_ten_unbroken_minutes_of_health_end_the_record(between, is_kept):
    assert keeps_record((0, MOVED), (300, between), (599, MOVED))
    assert keeps_record((0, MOVED), (300, between), (600, MOVED)) is is_kept


def test_move_with_an_outside_cause_does_not_count():
    assert not keeps_record((0, add_failure(MOVED, "n1", WIKI, True, failure_causes.PREFLIGHT)))
    assert keeps_record((0, add_failure(MOVED, "n1", WIKI, True, failure_causes.UNEXPLAINED)))


def test_clear_ends_the_record():
    ledger = Ledger(groups={"web": MOVED})
    outcome = operator_requests.handle_group_request(ClearFailures("web"), ledger, GROUP, NodeConditions())
    assert not outcome.ledger.groups["web"].used_moves
