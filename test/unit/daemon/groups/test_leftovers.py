"""The leftovers of a failed start are stopped on their host, also by a later run of the daemon (rule 10).

SMF runs no stop method for an instance whose start has failed, so a pool may be imported while all its instances are
disabled.
"""

from dataclasses import replace
from typing import Any, NamedTuple

import pytest

from sundog.config.model import Group, Resource
from sundog.core.messages import effects, events
from sundog.daemon.groups.state_machine import DirectStop, GroupStateMachine
from sundog.units import Unit
from unit.core import test_node as core
from unit.core.test_node import InstantCluster, effects_of
from unit.daemon.fake_manager import parse_status


class EmptyParams(NamedTuple):
    pass


DATA = Unit("web", "data", "zpool")
GROUP = Unit("web")
WEB = Group("web", ("n1", "n2", "n3"), (Resource("data", "zpool", (), EmptyParams()),))


def states(data: str, group: str) -> Any:
    return {unit: parse_status(word) for unit, word in ((DATA, data), (GROUP, group))}


DOWN = states("disabled", "disabled")


@pytest.fixture
def cell(monkeypatch: pytest.MonkeyPatch) -> InstantCluster:
    recovery = replace(core.CLUSTER.recovery, on_stop_failed="block")
    monkeypatch.setattr(core, "CLUSTER", replace(core.CLUSTER, groups={"web": WEB}, recovery=recovery))
    return InstantCluster().run(3.0)


def cannot_mount(cell: InstantCluster, node: str, epoch: int) -> GroupStateMachine:
    """Start web on a node where zpool imports the pool but cannot mount it, so that the group is stopped."""
    track = GroupStateMachine(WEB)
    track.activate(epoch)
    track.handle_poll(0, states("offline*", "offline"))
    track.record_outcome(DATA, "start", False, "cannot mount")
    for event in track.handle_poll(1, states("maintenance", "offline")):
        cell.submit(node, event)
    assert effects_of(effects.Deactivate, cell.done[node])
    track.deactivate(epoch)
    assert track.handle_poll(2, DOWN) == [DirectStop("web", epoch, ("data",))]
    return track


def restart_daemon(cell: InstantCluster, node: str, incarnation: int) -> None:
    """Restart only the daemon, in the same boot, with all instances disabled."""
    stored = effects_of(effects.Store, cell.done[node])[-1].stored
    assert GroupStateMachine(WEB).adopt(DOWN) is None
    cell.done[node] = []
    cell.nodes[node] = core.Node(core.CLUSTER, node, events.Boot(f"boot-{node}", incarnation, f"host-{node}"), stored)
    cell.submit(node, events.Adopted({}))
    cell.run(4.0)


def begun_elsewhere(cell: InstantCluster, *nodes: str) -> bool:
    return any(effects_of(effects.Activate, cell.done[node]) for node in nodes)


def is_stopped_directly(cell: InstantCluster, node: str) -> bool:
    """Return whether the stop order directly stops the leftovers of the failed start."""
    track = GroupStateMachine(WEB)
    track.adopt(DOWN)
    for order in effects_of(effects.Deactivate, cell.done[node]):
        track.deactivate(order.epoch)
        return [type(one) for one in track.handle_poll(9, DOWN)] == [DirectStop]
    return False


def test_direct_stop_is_repeated_after_a_daemon_crash_and_the_group_waits(cell: InstantCluster) -> None:
    cannot_mount(cell, "n1", 1)
    restart_daemon(cell, "n1", 2)
    assert is_stopped_directly(cell, "n1") and not begun_elsewhere(cell, "n2", "n3")
    assert cell.nodes["n1"]._agent.active, "failfast stays armed"


def test_failed_direct_stop_still_blocks_the_group_after_a_daemon_restart(cell: InstantCluster) -> None:
    track = cannot_mount(cell, "n1", 1)
    track.finish_direct_stop(False, "data: pool is busy")  # a forced stop follows, and fails too
    for event in track.finish_direct_stop(False, "data: pool is busy"):
        cell.submit("n1", event)
    cell.run(2.0)
    restart_daemon(cell, "n1", 2)
    assert cell.nodes["n2"].ledger.groups["web"].state == "stop-failed" and not begun_elsewhere(cell, "n2", "n3")


def test_third_node_does_not_force_the_import_of_a_pool_that_the_second_has_forced(cell: InstantCluster) -> None:
    cell.submit("n1", events.Activated("web", 1, True))
    cell.run(1.0)
    del cell.nodes["n1"]
    cell.run(6.0)
    (order,) = effects_of(effects.Activate, cell.done["n2"])
    assert order.permit.force
    cannot_mount(cell, "n2", order.permit.epoch)
    restart_daemon(cell, "n2", 2)
    assert is_stopped_directly(cell, "n2") and not begun_elsewhere(cell, "n3")


def test_resource_never_seen_online_is_stopped_directly() -> None:
    """SMF retries starts, so a start may have failed while no daemon was running."""
    track = GroupStateMachine(WEB)
    assert track.adopt(states("offline", "offline")) == "partial"
    track.deactivate(1)
    assert [type(one) for one in track.handle_poll(2, DOWN)] == [DirectStop]


def test_cleanly_stopped_resource_is_not_stopped_directly() -> None:
    track = GroupStateMachine(WEB)
    assert track.adopt(states("online", "online")) == "online"
    track.deactivate(1)
    track.record_outcome(DATA, "stop", True, "")
    assert track.handle_poll(2, DOWN) == [events.Deactivated("web", 1, True)]
