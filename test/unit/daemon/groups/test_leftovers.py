"""The leftovers of a failed start are stopped on their host, also by a later run of the daemon (rule 10).

SMF runs no stop method for an instance whose start has failed, so a pool may be imported while all its instances are
disabled.
"""

from dataclasses import replace
from typing import Any, NamedTuple

import pytest

from sundog.config.model import Group, Resource
from sundog.core.ledger import effects, events
from sundog.daemon.groups.track import DirectStop, GroupStateMachine, InstanceStatus
from unit.core import test_node as core
from unit.core.test_node import Cell, of


class Nothing(NamedTuple):
    pass


DATA = "svc:/system/sundog/resource/zpool:web,data"
GROUP = "svc:/system/sundog/group:web"
WEB = Group("web", ("n1", "n2", "n3"), (Resource("data", "zpool", (), Nothing()),))


def states(data: str, group: str) -> Any:
    return {fmri: InstanceStatus(word.rstrip("*"), word.endswith("*")) for fmri, word in ((DATA, data), (GROUP, group))}


DOWN = states("disabled", "disabled")


@pytest.fixture
def cell(monkeypatch: pytest.MonkeyPatch) -> Cell:
    recovery = replace(core.CLUSTER.recovery, on_stop_failed="block")
    monkeypatch.setattr(core, "CLUSTER", replace(core.CLUSTER, groups={"web": WEB}, recovery=recovery))
    return Cell().run(3.0)


def cannot_mount(cell: Cell, node: str, epoch: int) -> GroupStateMachine:
    """Start web on a node where zpool imports the pool but cannot mount it, so that the group is stopped."""
    track = GroupStateMachine(WEB)
    track.activate(epoch)
    track.handle_poll(0, states("offline*", "offline"))
    track.record_outcome(DATA, "start", False, "cannot mount")
    for event in track.handle_poll(1, states("maintenance", "offline")):
        cell.happen(node, event)
    assert of(effects.Deactivate, cell.done[node])
    track.deactivate(epoch)
    assert track.handle_poll(2, DOWN) == [DirectStop("web", epoch, ("data",))]
    return track


def starts_again(cell: Cell, node: str, incarnation: int) -> None:
    """Restart only the daemon, in the same boot, with all instances disabled."""
    stored = of(effects.Store, cell.done[node])[-1].stored
    assert GroupStateMachine(WEB).adopt(DOWN) is None
    cell.done[node] = []
    cell.nodes[node] = core.Node(core.CLUSTER, node, events.Boot(f"boot-{node}", incarnation, f"host-{node}"), stored)
    cell.happen(node, events.Adopted({}))
    cell.run(4.0)


def begun_elsewhere(cell: Cell, *nodes: str) -> bool:
    return any(of(effects.Activate, cell.done[node]) for node in nodes)


def is_swept(cell: Cell, node: str) -> bool:
    """Return whether the stop order directly stops the leftovers of the failed start."""
    track = GroupStateMachine(WEB)
    track.adopt(DOWN)
    for order in of(effects.Deactivate, cell.done[node]):
        track.deactivate(order.epoch)
        return [type(one) for one in track.handle_poll(9, DOWN)] == [DirectStop]
    return False


def test_a_daemon_that_dies_while_it_sweeps_sweeps_again_and_the_group_waits_for_that(cell: Cell) -> None:
    cannot_mount(cell, "n1", 1)
    starts_again(cell, "n1", 2)
    assert is_swept(cell, "n1") and not begun_elsewhere(cell, "n2", "n3")
    assert cell.nodes["n1"]._agent.active, "failfast stays armed"


def test_a_sweep_that_has_failed_blocks_after_the_daemon_has_been_started_again_too(cell: Cell) -> None:
    track = cannot_mount(cell, "n1", 1)
    for event in track.finish_direct_stop(False, "data: pool is busy"):
        cell.happen("n1", event)
    cell.run(2.0)
    starts_again(cell, "n1", 2)
    assert cell.nodes["n2"].ledger.groups["web"].state == "stop-failed" and not begun_elsewhere(cell, "n2", "n3")


def test_no_third_node_takes_by_force_what_the_second_has_imported_by_force(cell: Cell) -> None:
    cell.happen("n1", events.Activated("web", 1, True))
    cell.run(1.0)
    del cell.nodes["n1"]
    cell.run(6.0)
    (order,) = of(effects.Activate, cell.done["n2"])
    assert order.permit.force
    cannot_mount(cell, "n2", order.permit.epoch)
    starts_again(cell, "n2", 2)
    assert is_swept(cell, "n2") and not begun_elsewhere(cell, "n3")


def test_what_was_never_seen_online_is_swept_too() -> None:
    """SMF retries starts, so a start may have failed while no daemon was running."""
    track = GroupStateMachine(WEB)
    assert track.adopt(states("offline", "offline")) == "partial"
    track.deactivate(1)
    assert [type(one) for one in track.handle_poll(2, DOWN)] == [DirectStop]


def test_what_was_online_and_has_stopped_well_is_not_swept() -> None:
    track = GroupStateMachine(WEB)
    assert track.adopt(states("online", "online")) == "online"
    track.deactivate(1)
    track.record_outcome(DATA, "stop", True, "")
    assert track.handle_poll(2, DOWN) == [events.Deactivated("web", 1, True)]
