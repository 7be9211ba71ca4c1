"""Resource restarts in an online group, and aborted stops: both stop, start again, and report one result."""

from dataclasses import replace
from typing import Any, NamedTuple

import pytest

from sundog.config.model import Group, Resource
from sundog.core.messages.events import Activated, Deactivated, GroupFailed, OperatorDisabled, Restarted
from sundog.daemon.groups._stop.layered_stop import MAX_REPEATED_ORDERS
from sundog.daemon.groups._stop.stop_ladder import ForcedStop
from sundog.daemon.groups.state_machine import ACTIVE, HELD, GroupStateMachine
from sundog.daemon.groups.state_machine_types import DirectStop, Disable, Enable
from sundog.daemon.groups.unit_states import STUCK_S
from unit.daemon.fake_manager import parse_status
from unit.daemon.groups.test_state_machine import (
    COMMAND,
    DATA,
    DOWN,
    GROUP,
    IP,
    SMF_WORDING,
    UP,
    WEB,
    active,
    app_states,
    down_to_the_pool,
    states,
)

BUSY = "pool shopweb is busy: process 312 (sh) of ann sits in /shopweb"


@pytest.fixture
def track() -> GroupStateMachine:
    return active(GroupStateMachine(WEB, SMF_WORDING))


def comes_back(track: GroupStateMachine, now: float = 9) -> list[Any]:
    assert track.handle_poll(now, states("offline*", "offline", "offline")) == []
    return track.handle_poll(now + 1, UP)


def test_restart_stops_the_dependents_and_then_starts_all(track: GroupStateMachine) -> None:
    assert track.restart(3, "data") == (IP,)
    assert track.handle_poll(1, states("online", "online*", "offline")) == []
    assert track.handle_poll(1, states("online", "disabled", "offline")) == [Disable((DATA,), "")]
    assert track.handle_poll(2, states("disabled", "disabled", "offline")) == [Enable((DATA, IP))]
    assert comes_back(track) == [Restarted("web", 3, "data", True)]
    assert track.phase == ACTIVE


def test_restart_leaves_the_dependencies_running(track: GroupStateMachine) -> None:
    assert track.restart(3, "ip") == (IP,)
    assert track.handle_poll(1, states("online", "disabled", "offline")) == [Enable((DATA, IP))]
    track.handle_poll(2, states("online", "offline*", "offline"))
    assert track.record_outcome(GROUP, "start", True, "") == [Restarted("web", 3, "ip", True)]


def test_restart_clears_maintenance_and_stops_the_leftovers(track: GroupStateMachine) -> None:
    track.handle_poll(1, states("online", "maintenance", "offline"))
    assert track.restart(3, "ip") == (IP,)
    assert track.handle_poll(2, states("online", "maintenance", "offline")) == []
    assert track.handle_poll(3, states("online", "disabled", "offline")) == [DirectStop("web", 3, ("ip",))]
    assert track.finish_direct_stop(True, "") == [Enable((DATA, IP))]
    assert comes_back(track) == [Restarted("web", 3, "ip", True)]


def test_group_instance_is_restarted_only_if_in_maintenance(track: GroupStateMachine) -> None:
    track.handle_poll(1, states("online", "online", "maintenance"))
    assert track.restart(3, "ip") == (IP, GROUP)
    assert track.handle_poll(2, states("online", "disabled", "disabled")) == [Enable((DATA, IP, GROUP))]
    assert track.handle_poll(3, states("online", "disabled", "disabled")) == []  # SMF has not begun yet
    assert comes_back(track) == [Restarted("web", 3, "ip", True)]


def test_operator_disable_during_a_restart_is_reported(track: GroupStateMachine) -> None:
    track.restart(3, "data")
    track.handle_poll(1, states("disabled", "disabled", "disabled"))
    assert track.handle_poll(2, states("online", "online", "disabled")) == [OperatorDisabled("web")]
    assert track.handle_poll(2 + 2 * STUCK_S, states("online", "online", "disabled")) == []


def test_resource_that_does_not_start_again_fails_the_restart_once(track: GroupStateMachine) -> None:
    track.restart(3, "ip")
    track.handle_poll(1, states("online", "disabled", "offline"))
    track.record_outcome(IP, "start", False, "address in use")
    broken = states("online", "maintenance", "offline")
    assert track.handle_poll(2, broken) == [Restarted("web", 3, "ip", False, "ip: address in use")]
    assert track.handle_poll(3, broken) == []


def test_restart_succeeds_although_an_unrelated_resource_fails_again() -> None:
    track = GroupStateMachine(replace(WEB, resources=tuple(replace(one, needs=()) for one in WEB.resources)))
    track.adopt(UP)
    track.restart(3, "data")
    track.handle_poll(1, states("disabled", "online", "offline"))
    (failure,) = track.handle_poll(2, states("offline*", "maintenance", "offline"))
    assert isinstance(failure, GroupFailed) and failure.resource == "ip"
    broken = states("online", "maintenance", "offline")
    assert track.handle_poll(3, broken) == [Restarted("web", 3, "data", True)]
    assert track.handle_poll(4, broken) == []


def test_failed_stop_fails_the_restart_after_all_resources_run_again(track: GroupStateMachine) -> None:
    track.restart(3, "data")
    track.record_outcome(DATA, "stop", False, BUSY)
    assert track.handle_poll(1, states("maintenance", "disabled", "offline")) == [Disable((DATA,), "")]
    assert track.handle_poll(2, states("disabled", "disabled", "offline")) == [Enable((DATA, IP))]
    assert comes_back(track) == [Restarted("web", 3, "data", False, f"data: {BUSY}")]


def test_group_stop_during_a_restart_stops_the_group(track: GroupStateMachine) -> None:
    track.restart(3, "data")
    track.handle_poll(1, states("online*", "disabled", "offline"))
    track.record_outcome(IP, "stop", True, "")
    track.record_outcome(DATA, "stop", True, "")
    track.deactivate(3)
    assert track.handle_poll(2, DOWN) == [DirectStop("web", 3, ("ip",))]
    assert track.finish_direct_stop(True, "") == [Deactivated("web", 3, True)]


def test_a_daemon_that_finds_a_restart_half_done_finishes_it() -> None:
    track = GroupStateMachine(WEB, SMF_WORDING)
    assert track.adopt(states("disabled", "disabled", "offline"), "partial") == "partial"
    track.activate(3)
    assert track.handle_poll(1, states("disabled", "disabled", "offline")) == []
    assert track.handle_poll(2, UP) == [Activated("web", 3, True)]


def test_graceful_stop_stays_graceful_after_a_daemon_restart() -> None:
    track = GroupStateMachine(WEB, SMF_WORDING)
    assert track.adopt(states("online", "disabled", "disabled"), "partial") == "partial"
    track.deactivate(3, gentle=True)
    track.record_outcome(DATA, "stop", False, BUSY)
    assert track.handle_poll(1, states("maintenance", "disabled", "disabled")) == [Disable((DATA,), "")]


def test_failed_graceful_stop_is_aborted_and_the_stopped_resources_start_again(track: GroupStateMachine) -> None:
    track.deactivate(3, gentle=True)
    track.record_outcome(DATA, "stop", False, BUSY)
    assert track.handle_poll(1, states("maintenance", "disabled", "disabled")) == [Disable((DATA,), "")]
    assert track.handle_poll(2, states("maintenance", "disabled", "disabled")) == []
    assert track.handle_poll(3, DOWN) == [Enable((DATA, IP, GROUP))]
    assert track.handle_poll(4, DOWN) == []
    assert comes_back(track) == [Deactivated("web", 3, False, f"data: {BUSY}", aborted=True)]


def test_resource_that_does_not_start_after_an_aborted_stop_is_a_group_failure(track: GroupStateMachine) -> None:
    track.deactivate(3, gentle=True)
    track.record_outcome(DATA, "stop", False, BUSY)
    track.handle_poll(1, states("maintenance", "disabled", "disabled"))
    track.handle_poll(2, DOWN)
    track.handle_poll(3, states("online", "offline*", "offline"))
    track.record_outcome(IP, "start", False, "address in use")
    broken = states("online", "maintenance", "offline")
    assert track.handle_poll(4, broken) == [Deactivated("web", 3, False, f"data: {BUSY}", aborted=True)]
    assert track.handle_poll(5, broken) == [GroupFailed("web", "ip", "address in use")]


def test_group_instance_is_enabled_again_after_an_aborted_operator_stop(track: GroupStateMachine) -> None:
    """Otherwise the disabled instance would be taken as a new request, again and again."""
    alone = states("online", "online", "disabled")
    assert track.handle_poll(1, alone) == [OperatorDisabled("web")]
    assert track.abort_stop(3, BUSY) == [Enable((DATA, IP, GROUP))]
    assert track.handle_poll(2, alone) == []
    assert track.handle_poll(3, UP) == [Deactivated("web", 3, False, BUSY, aborted=True)]
    assert track.handle_poll(4, UP) == []


def fail_the_request_after_an_aborted_stop(track):
    track.handle_poll(1, DOWN)
    assert track.abort_stop(3, BUSY) == [Enable((DATA, IP, GROUP))]
    assert track.handle_request_failure(1, "repository server unavailable", True)[0].aborted


def test_failed_request_to_start_is_repeated_and_is_no_order_of_an_operator(track):
    fail_the_request_after_an_aborted_stop(track)
    assert track.handle_poll(2, DOWN) == []
    assert track.handle_poll(3, DOWN) == [Enable((DATA, IP, GROUP))]
    assert track.handle_request_failure(3, "repository server unavailable", True) == []
    assert track.handle_poll(5, states("online", "disabled", "disabled")) == [Enable((IP, GROUP))]
    assert track.handle_poll(6, UP) == []
    assert track.handle_poll(7, states("online", "online", "disabled")) == [OperatorDisabled("web")]


def test_restart_after_a_failed_request_also_enables_the_group_instance(track):
    fail_the_request_after_an_aborted_stop(track)
    track.restart(3, "ip")
    assert track.handle_poll(2, DOWN) == [DirectStop("web", 3, ("ip",))]
    assert track.finish_direct_stop(True, "") == [Enable((DATA, IP, GROUP))]
    assert comes_back(track) == [Restarted("web", 3, "ip", True)]


def test_successful_graceful_stop_stops_the_group(track: GroupStateMachine) -> None:
    track.deactivate(3, gentle=True)
    assert track.handle_poll(1, DOWN) == [Deactivated("web", 3, True)]


def fail_forced_stop(track: GroupStateMachine, seen: Any) -> list[Any]:
    assert [type(one) for one in track.handle_poll(1, seen)] == [ForcedStop]
    return track.finish_direct_stop(False, "ip: status 1")


def test_command_that_did_not_stop_is_killed_before_it_starts_again() -> None:
    """SMF has forgotten the command's processes, and would start a second copy beside them."""
    track = GroupStateMachine(COMMAND)
    track.adopt(app_states("online", "online", "online"))
    track.deactivate(3, gentle=True)
    app = COMMAND.resources[1].unit("web")
    track.record_outcome(app, "stop", False, "status 1")
    assert fail_forced_stop(track, app_states("online", "maintenance", "disabled")) == [Disable((app,), "")]
    assert track.handle_poll(2, app_states("online", "disabled", "disabled")) == [DirectStop("web", 3, ("ip",))]
    assert track.handle_poll(3, app_states("online", "disabled", "disabled")) == []
    assert track.finish_direct_stop(False, "ip: status 1") == [Enable((DATA, app, GROUP))]


def test_command_is_not_started_beside_a_process_that_does_not_exit() -> None:
    track = GroupStateMachine(COMMAND)
    track.adopt(app_states("online", "online", "online"))
    track.restart(3, "ip")
    app = COMMAND.resources[1].unit("web")
    track.record_outcome(app, "stop", False, "status 1")
    fail_forced_stop(track, app_states("online", "maintenance", "offline"))
    track.handle_poll(2, app_states("online", "disabled", "offline"))
    found = track.finish_direct_stop(False, "process 7 does not end", final=True)
    assert found == [Restarted("web", 3, "ip", False, "ip: status 1")]


@pytest.mark.parametrize("gentle", [False, True])
def test_hopeless_stop_fails_at_once(track: GroupStateMachine, gentle: bool) -> None:
    track.deactivate(3, gentle)
    track.handle_poll(1, states("online*", "disabled", "disabled"))
    assert track.fail_hopeless_stop("pool shopweb is suspended") == [
        Deactivated("web", 3, False, "pool shopweb is suspended")
    ]
    assert track.phase == HELD
    assert track.fail_hopeless_stop("pool shopweb is suspended") == []


def test_overdue_stop_fails_and_names_the_resource(track: GroupStateMachine) -> None:
    down_to_the_pool(track)
    assert track.handle_poll(1, states("online*", "disabled", "disabled")) == []
    assert track.handle_poll(600, states("online*", "disabled", "disabled")) == []
    assert track.handle_poll(640, states("online*", "disabled", "disabled")) == [
        Deactivated("web", 3, False, "data: data is being exported, and has not finished after 630 s")
    ]


class ZoneParams(NamedTuple):
    zone: str


@pytest.mark.parametrize(
    ("stuck", "rival_needs"), [("start", ()), ("start", ("wiki",)), ("stop", ()), ("stop", ("wiki",))]
)
def test_stuck_restart_of_a_zone_names_no_neighbour(stuck: str, rival_needs: tuple[str, ...]) -> None:
    zones = (
        Resource("wiki", "zone", (), ZoneParams("wiki")),
        Resource("rival", "zone", rival_needs, ZoneParams("rival")),
    )
    group = Group("web", ("n1",), zones)
    units = (*(zone.unit("web") for zone in zones), GROUP)
    track = GroupStateMachine(group, SMF_WORDING)
    track.adopt(dict.fromkeys(units, parse_status("online")))
    track.restart(3, "wiki")
    words = ("online", "online", "online")
    if stuck == "start":
        words = ("disabled", "disabled" if rival_needs else "offline", "offline")
    found: list[Any] = []
    for second in range(int(STUCK_S) * (MAX_REPEATED_ORDERS + 3)):
        found += track.handle_poll(second, dict(zip(units, map(parse_status, words))))
    result = next(event for event in found if isinstance(event, Restarted))
    assert not result.ok and "wiki" in result.reason and "rival" not in result.reason


def test_stop_that_smf_does_not_carry_out_fails(track: GroupStateMachine) -> None:
    down_to_the_pool(track)
    found: list[Any] = []
    for second in range(int(STUCK_S) * (MAX_REPEATED_ORDERS + 2)):
        found += track.handle_poll(second, states("online", "disabled", "disabled"))
    assert found[-1] == Deactivated("web", 3, False, "SMF does not stop the group: data online")
    assert len(found) == MAX_REPEATED_ORDERS + 1


@pytest.mark.parametrize(("resource", "reason"), [("ip", ""), ("data", "ip: status 1")])
def test_killed_command_is_restarted_without_its_dependencies(resource: str, reason: str) -> None:
    track = GroupStateMachine(COMMAND)
    track.adopt(app_states("online", "online", "online"))
    track.restart(3, resource)
    track.record_outcome(COMMAND.resources[1].unit("web"), "stop", False, "status 1")
    fail_forced_stop(track, app_states("online", "maintenance", "offline"))
    track.handle_poll(2, app_states("online", "disabled", "offline"))
    track.finish_direct_stop(False, "ip: status 1")
    assert track.record_outcome(GROUP, "start", True, "") == [Restarted("web", 3, resource, not reason, reason)]
