"""A command without a permit has done nothing, so it gets no direct stop, whose failure could reset the host."""

from dataclasses import replace
from typing import Any, NamedTuple

import pytest

from sundog.config.model import Group, Resource
from sundog.core.messages.events import Activated, Deactivated
from sundog.daemon.groups.state_machine import GroupStateMachine
from sundog.daemon.groups.state_machine_types import DirectStop, Disable
from sundog.resource import exec as exec_type
from unit.daemon.fake_manager import parse_status


class EmptyParams(NamedTuple):
    pass


WEB = Group(
    "web",
    ("n1",),
    (
        Resource("data", "zpool", (), EmptyParams()),
        Resource("app", "exec", ("data",), exec_type.Params(start="/tank/start")),
    ),
)
DATA, APP, GROUP = (*(one.unit("web") for one in WEB.resources), WEB.unit)


def states(data: str, app: str, group: str = "offline") -> Any:
    words = {DATA: data, APP: app, GROUP: group}
    return {unit: parse_status(word) for unit, word in words.items()}


DOWN = states("disabled", "disabled", "disabled")


@pytest.fixture
def track() -> GroupStateMachine:
    """The pool is online, and the command is about to start."""
    made = GroupStateMachine(WEB)
    made.activate(3)
    made.record_permit("data")
    made.record_outcome(DATA, "start", True, "")
    made.handle_poll(0, states("online", "offline*"))
    return made


def refuse(track: GroupStateMachine) -> None:
    assert track.record_outcome(APP, "start", False, "n1 has no lease", refused=True) == []


def directly_stopped(track: GroupStateMachine) -> list[str]:
    """Return the resources that are stopped directly once the group is disabled and its pool exported."""
    track.record_outcome(DATA, "stop", True, "")
    (found,) = track.handle_poll(9, DOWN)
    if isinstance(found, DirectStop):
        return list(found.resources)
    assert found == Deactivated("web", 3, True)
    return []


def test_a_refused_start_ends_the_activation_and_leaves_nothing(track: GroupStateMachine) -> None:
    refuse(track)
    assert track.handle_poll(1, states("online", "maintenance")) == [Activated("web", 3, False, "app: n1 has no lease")]
    track.deactivate(3)
    assert directly_stopped(track) == []


def test_start_refused_because_the_group_stops_leaves_nothing(track: GroupStateMachine) -> None:
    track.deactivate(3)
    refuse(track)
    assert directly_stopped(track) == []


def test_refused_start_leaves_nothing_when_the_stop_is_retried(track: GroupStateMachine) -> None:
    refuse(track)
    track.deactivate(3)
    track.record_outcome(DATA, "stop", False, "pool is busy")
    track.handle_poll(1, states("maintenance", "disabled", "disabled"))
    assert not track.finish_direct_stop(False, "pool is busy")[0].ok  # type: ignore[union-attr]
    track.deactivate(3)
    assert directly_stopped(track) == []


def test_resource_stopped_before_the_refusal_leaves_nothing(track: GroupStateMachine) -> None:
    """The process has died, so SMF has run the stop method and starts the resource again."""
    track.record_permit("app")
    track.record_outcome(APP, "start", True, "")
    track.record_outcome(APP, "stop", True, "")
    refuse(track)
    track.deactivate(3)
    assert directly_stopped(track) == []


@pytest.mark.parametrize("heard", [True, False], ids=["failed", "was ended, and told nothing"])
def test_permitted_start_before_the_refusal_may_have_leftovers(track: GroupStateMachine, heard: bool) -> None:
    track.record_permit("app")
    if heard:
        track.record_outcome(APP, "start", False, "status 1")
    refuse(track)
    track.deactivate(3)
    assert directly_stopped(track) == ["app"]


def test_permitted_start_after_the_refusal_may_have_leftovers(track: GroupStateMachine) -> None:
    refuse(track)
    track.record_permit("app")  # an operator's svcadm clear
    track.deactivate(3)
    assert directly_stopped(track) == ["app"]


def test_permits_of_an_earlier_daemon_run_are_unknown() -> None:
    track = GroupStateMachine(WEB)
    track.adopt(states("online", "offline*"))
    refuse(track)
    track.deactivate(3)
    assert directly_stopped(track) == ["app"]


@pytest.mark.parametrize("is_reported", [True, False])
def test_group_instance_whose_start_fails_after_the_stop_request_is_stopped_again(track, is_reported) -> None:
    """Otherwise the stop would count as failed, and the host would be reset."""
    track.record_outcome(APP, "start", True, "")
    track.deactivate(3)
    if is_reported:
        track.record_outcome(GROUP, "start", False, "it is stopping on n1", refused=True)
    failed = states("disabled", "disabled", "maintenance")
    assert track.handle_poll(1, failed) == []
    assert track.handle_poll(3, failed) == [Disable((GROUP,), "")]
    assert track.handle_poll(4, DOWN) == [Deactivated("web", 3, True)]


def test_pool_whose_start_is_refused_after_the_stop_request_is_stopped_again() -> None:
    track = GroupStateMachine(replace(WEB, resources=WEB.resources[:1]))
    track.activate(3)
    track.deactivate(3)
    track.record_outcome(DATA, "start", False, "it is stopping on n1", refused=True)
    failed = states("maintenance", "disabled", "disabled")
    assert track.handle_poll(1, failed) == []
    assert track.handle_poll(3, failed) == [Disable((DATA,), "")]
    assert track.handle_poll(4, DOWN) == [DirectStop("web", 3, ("data",))], "an operator may have imported it"
    assert track.finish_direct_stop(True, "") == [Deactivated("web", 3, True)]


def test_adopted_failed_resource_is_stopped_after_its_new_start_is_refused() -> None:
    track = GroupStateMachine(WEB)
    track.adopt(states("online", "maintenance"))
    track.activate(3)
    track.deactivate(3)
    refuse(track)
    assert directly_stopped(track) == ["app"]
