"""Resource restarts in an online group, and aborted stops: both stop, start again, and report one result."""

from typing import Any

import pytest

from sundog.core.ledger.events import Activated, Deactivated, GroupFailed, OperatorDisabled, Restarted
from sundog.daemon.groups.findings import DirectStop, Disable, Enable
from sundog.daemon.groups.stopping import MAX_REPEATED_ORDERS, STUCK_S
from sundog.daemon.groups.track import ACTIVE, HELD, GroupStateMachine
from unit.daemon.groups.test_track import (
    COMMAND,
    DATA,
    DOWN,
    GROUP,
    IP,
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
    return active(GroupStateMachine(WEB))


def comes_back(track: GroupStateMachine, now: float = 9) -> list[Any]:
    assert track.handle_poll(now, states("offline*", "offline", "offline")) == []
    return track.handle_poll(now + 1, UP)


def test_with_a_resource_goes_what_needs_it_and_then_all_comes_up(track: GroupStateMachine) -> None:
    assert track.restart(3, "data") == (IP,)
    assert track.handle_poll(1, states("online", "online*", "offline")) == []
    assert track.handle_poll(1, states("online", "disabled", "offline")) == [Disable((DATA,), "")]
    assert track.handle_poll(2, states("disabled", "disabled", "offline")) == [Enable((DATA, IP))]
    assert comes_back(track) == [Restarted("web", 3, "data", True)]
    assert track.phase == ACTIVE


def test_what_it_needs_itself_stays_up(track: GroupStateMachine) -> None:
    assert track.restart(3, "ip") == (IP,)
    assert track.handle_poll(1, states("online", "disabled", "offline")) == [Enable((DATA, IP))]
    track.handle_poll(2, states("online", "offline*", "offline"))
    assert track.record_outcome(GROUP, "start", True, "") == [Restarted("web", 3, "ip", True)]


def test_a_restart_takes_an_instance_out_of_maintenance_and_stops_what_it_has_left(track: GroupStateMachine) -> None:
    track.handle_poll(1, states("online", "maintenance", "offline"))
    assert track.restart(3, "ip") == (IP,)
    assert track.handle_poll(2, states("online", "maintenance", "offline")) == []
    assert track.handle_poll(3, states("online", "disabled", "offline")) == [DirectStop("web", 3, ("ip",))]
    assert track.finish_direct_stop(True, "") == [Enable((DATA, IP))]
    assert comes_back(track) == [Restarted("web", 3, "ip", True)]


def test_the_groups_own_instance_goes_with_it_only_where_it_is_in_maintenance(track: GroupStateMachine) -> None:
    track.handle_poll(1, states("online", "online", "maintenance"))
    assert track.restart(3, "ip") == (IP, GROUP)
    assert track.handle_poll(2, states("online", "disabled", "disabled")) == [Enable((DATA, IP, GROUP))]
    assert track.handle_poll(3, states("online", "disabled", "disabled")) == []  # SMF has not begun yet
    assert comes_back(track) == [Restarted("web", 3, "ip", True)]


def test_an_operator_who_disables_the_group_meanwhile_is_heard(track: GroupStateMachine) -> None:
    track.restart(3, "data")
    track.handle_poll(1, states("disabled", "disabled", "disabled"))
    assert track.handle_poll(2, states("online", "online", "disabled")) == [OperatorDisabled("web")]
    assert track.handle_poll(2 + 2 * STUCK_S, states("online", "online", "disabled")) == []


def test_a_resource_that_does_not_start_again_is_a_failed_restart_told_once(track: GroupStateMachine) -> None:
    track.restart(3, "ip")
    track.handle_poll(1, states("online", "disabled", "offline"))
    track.record_outcome(IP, "start", False, "address in use")
    broken = states("online", "maintenance", "offline")
    assert track.handle_poll(2, broken) == [Restarted("web", 3, "ip", False, "ip: address in use")]
    assert track.handle_poll(3, broken) == []


def test_a_stop_that_fails_in_a_restart_is_one_too_and_all_runs_again_before_it_is_told(
    track: GroupStateMachine,
) -> None:
    track.restart(3, "data")
    track.record_outcome(DATA, "stop", False, BUSY)
    assert track.handle_poll(1, states("maintenance", "disabled", "offline")) == [Disable((DATA,), "")]
    assert track.handle_poll(2, states("disabled", "disabled", "offline")) == [Enable((DATA, IP))]
    assert comes_back(track) == [Restarted("web", 3, "data", False, f"data: {BUSY}")]


def test_a_stop_of_the_group_in_the_midst_of_a_restart_is_a_stop(track: GroupStateMachine) -> None:
    track.restart(3, "data")
    track.handle_poll(1, states("online*", "disabled", "offline"))
    track.record_outcome(IP, "stop", True, "")
    track.record_outcome(DATA, "stop", True, "")
    track.deactivate(3)
    assert track.handle_poll(2, DOWN) == [DirectStop("web", 3, ("ip",))]
    assert track.finish_direct_stop(True, "") == [Deactivated("web", 3, True)]


def test_a_daemon_that_finds_a_restart_half_done_finishes_it() -> None:
    track = GroupStateMachine(WEB)
    assert track.adopt(states("disabled", "disabled", "offline"), "partial") == "partial"
    track.activate(3)
    assert track.handle_poll(1, states("disabled", "disabled", "offline")) == []
    assert track.handle_poll(2, UP) == [Activated("web", 3, True)]


def test_and_a_gentle_stop_is_gentle_to_the_next_daemon_too() -> None:
    track = GroupStateMachine(WEB)
    assert track.adopt(states("online", "disabled", "disabled"), "partial") == "partial"
    track.deactivate(3, gentle=True)
    track.record_outcome(DATA, "stop", False, BUSY)
    assert track.handle_poll(1, states("maintenance", "disabled", "disabled")) == [Disable((DATA,), "")]


def test_a_gentle_stop_that_fails_is_given_up_and_what_was_stopped_is_started_again(track: GroupStateMachine) -> None:
    track.deactivate(3, gentle=True)
    track.record_outcome(DATA, "stop", False, BUSY)
    assert track.handle_poll(1, states("maintenance", "disabled", "disabled")) == [Disable((DATA,), "")]
    assert track.handle_poll(2, states("maintenance", "disabled", "disabled")) == []
    assert track.handle_poll(3, DOWN) == [Enable((DATA, IP, GROUP))]
    assert track.handle_poll(4, DOWN) == []
    assert comes_back(track) == [Deactivated("web", 3, False, f"data: {BUSY}", aborted=True)]


def test_what_does_not_start_again_then_is_the_failure_of_an_active_group(track: GroupStateMachine) -> None:
    track.deactivate(3, gentle=True)
    track.record_outcome(DATA, "stop", False, BUSY)
    track.handle_poll(1, states("maintenance", "disabled", "disabled"))
    track.handle_poll(2, DOWN)
    track.handle_poll(3, states("online", "offline*", "offline"))
    track.record_outcome(IP, "start", False, "address in use")
    broken = states("online", "maintenance", "offline")
    assert track.handle_poll(4, broken) == [Deactivated("web", 3, False, f"data: {BUSY}", aborted=True)]
    assert track.handle_poll(5, broken) == [GroupFailed("web", "ip", "address in use")]


def test_what_an_operator_has_disabled_in_vain_is_enabled_again(track: GroupStateMachine) -> None:
    """Otherwise the disabled instance would be taken as a new request, again and again."""
    alone = states("online", "online", "disabled")
    assert track.handle_poll(1, alone) == [OperatorDisabled("web")]
    assert track.abort_stop(3, BUSY) == [Enable((DATA, IP, GROUP))]
    assert track.handle_poll(2, alone) == []
    assert track.handle_poll(3, UP) == [Deactivated("web", 3, False, BUSY, aborted=True)]
    assert track.handle_poll(4, UP) == []


def test_a_gentle_stop_that_goes_well_is_a_stop(track: GroupStateMachine) -> None:
    track.deactivate(3, gentle=True)
    assert track.handle_poll(1, DOWN) == [Deactivated("web", 3, True)]


def test_a_command_that_did_not_stop_is_ended_before_it_is_started_again() -> None:
    """SMF has forgotten the command's processes, and would start a second copy beside them."""
    track = GroupStateMachine(COMMAND)
    track.adopt(app_states("online", "online", "online"))
    track.deactivate(3, gentle=True)
    app = COMMAND.resources[1].instance("web")
    track.record_outcome(app, "stop", False, "status 1")
    assert track.handle_poll(1, app_states("online", "maintenance", "disabled")) == [Disable((app,), "")]
    assert track.handle_poll(2, app_states("online", "disabled", "disabled")) == [DirectStop("web", 3, ("ip",))]
    assert track.handle_poll(3, app_states("online", "disabled", "disabled")) == []
    assert track.finish_direct_stop(False, "ip: status 1") == [Enable((DATA, app, GROUP))]


def test_but_not_beside_a_process_that_does_not_end() -> None:
    track = GroupStateMachine(COMMAND)
    track.adopt(app_states("online", "online", "online"))
    track.restart(3, "ip")
    app = COMMAND.resources[1].instance("web")
    track.record_outcome(app, "stop", False, "status 1")
    track.handle_poll(1, app_states("online", "maintenance", "offline"))
    track.handle_poll(2, app_states("online", "disabled", "offline"))
    found = track.finish_direct_stop(False, "process 7 does not end", final=True)
    assert found == [Restarted("web", 3, "ip", False, "ip: status 1")]


@pytest.mark.parametrize("gentle", [False, True])
def test_a_stop_that_cannot_end_is_a_failed_one_at_once(track: GroupStateMachine, gentle: bool) -> None:
    track.deactivate(3, gentle)
    track.handle_poll(1, states("online*", "disabled", "disabled"))
    assert track.fail_hopeless_stop("pool shopweb is suspended") == [
        Deactivated("web", 3, False, "pool shopweb is suspended")
    ]
    assert track.phase == HELD
    assert track.fail_hopeless_stop("pool shopweb is suspended") == []


def test_so_is_one_that_is_over_its_time_and_says_what_it_stands_at(track: GroupStateMachine) -> None:
    down_to_the_pool(track)
    assert track.handle_poll(1, states("online*", "disabled", "disabled")) == []
    assert track.handle_poll(600, states("online*", "disabled", "disabled")) == []
    assert track.handle_poll(640, states("online*", "disabled", "disabled")) == [
        Deactivated("web", 3, False, "data: data is being exported, and has not finished after 630 s")
    ]


def test_and_one_that_smf_does_not_carry_out(track: GroupStateMachine) -> None:
    down_to_the_pool(track)
    found: list[Any] = []
    for second in range(int(STUCK_S) * (MAX_REPEATED_ORDERS + 2)):
        found += track.handle_poll(second, states("online", "disabled", "disabled"))
    assert found[-1] == Deactivated("web", 3, False, "SMF does not stop the group: data online")
    assert len(found) == MAX_REPEATED_ORDERS + 1


@pytest.mark.parametrize(("resource", "reason"), [("ip", ""), ("data", "ip: status 1")])
def test_a_command_that_had_to_be_killed_is_restarted_but_not_what_it_needs(resource: str, reason: str) -> None:
    track = GroupStateMachine(COMMAND)
    track.adopt(app_states("online", "online", "online"))
    track.restart(3, resource)
    track.record_outcome(COMMAND.resources[1].instance("web"), "stop", False, "status 1")
    track.handle_poll(1, app_states("online", "maintenance", "offline"))
    track.handle_poll(2, app_states("online", "disabled", "offline"))
    track.finish_direct_stop(False, "ip: status 1")
    assert track.record_outcome(GROUP, "start", True, "") == [Restarted("web", 3, resource, not reason, reason)]
