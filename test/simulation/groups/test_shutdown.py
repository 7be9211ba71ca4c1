"""A node whose coordinator is disabled stops its groups in agreement with the cluster, and is not fenced."""

from types import SimpleNamespace

import pytest

from simulation.world import World
from sundog.core.lead import vote_handover
from sundog.core.ledger._node_readiness import SHUTDOWN_MARK
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.events import PreflightChecked
from sundog.core.messages.requests import QueryShutdown


def shut_down(world: World, key: str) -> None:
    """Shut down as the daemon does: accept no groups, release the running ones, and exit when the ledger
    has none here.
    """
    machine = world.machines[key]
    machine.handle_event(
        PreflightChecked(dict.fromkeys((*world.cluster.groups, SHUTDOWN_MARK), vote_handover.SHUTDOWN_REASON))
    )
    world.run(0.05)
    for group in world.smf(key).active:
        assert world.await_reply(world.ask("leave", group, at=key)).ok
    assert machine.node is not None
    node = machine.node
    boot_id = machine.boot_id
    world.run(until=lambda: not node.ledger.groups_assigned_to(key, boot_id), within_s=20)
    assert not world.smf(key).active
    end = world.now + 10
    while world.await_reply(world.submit(QueryShutdown(key), at=key)).text:
        assert world.now < end
        world.run(0.2)
    world.kill_daemon(key, back_in_s=None)


def start_again(world: World, key: str) -> None:
    world.machines[key].start_daemon()
    world.machines[key].handle_event(PreflightChecked({}))


@pytest.mark.parametrize("by", ["ipmi", "scsi"])
def test_node_whose_group_has_no_standby_is_not_fenced_and_gets_it_back(by: str) -> None:
    world = World(1).nodes("n1", "n2", "n3").fence(by=by).group("web", on="n1").group("db", nodes=("n3",)).settle()
    shut_down(world.run(10).lead_elsewhere("n3"), "n3")
    boot = world.machines["n3"].boot
    assert (world.run(20).entry("db").state, world.entry("db").wanted) == ("offline", "online")
    start_again(world, "n3")
    world.run(until=lambda: world.online("db") == "n3", within_s=10)
    assert world.machines["n3"].boot == boot


def test_leader_that_releases_all_its_groups_is_not_fenced() -> None:
    for seed in range(4):
        world = World(seed).nodes("n1", "n2", "n3").fence()
        for number in range(4):
            world.group(f"g{number}", on="n1", pool=False)
        world.settle().run(5)
        world.store_s = 0.005
        shut_down(world, "n1")
        boot = world.machines["n1"].boot
        world.run(6)
        assert world.machines["n1"].boot == boot and all(world.online(group) for group in world.cluster.groups)


@pytest.mark.parametrize(
    "nodes, disks, elsewhere",
    [
        (("n1", "n2", "n3"), (), False),
        (("n1", "n2", "n3"), (), True),
        (("n1", "n2"), (), False),
        (("n1", "n2"), ("disk1",), True),
    ],
)
def test_last_node_keeps_serving_while_the_others_shut_down_one_by_one(
    nodes: tuple[str, ...], disks: tuple[str, ...], elsewhere: bool
) -> None:
    """This also holds if the quorum disk is dead. With `elsewhere`, the last node is not the leader at first."""
    world = World(3).nodes(*nodes)
    for disk in disks:
        world.disk(disk)
    if elsewhere and len(nodes) == 2:
        world.group("db", on="n2")  # an idle leader would resign when the owner's coordinator restarts
    world.group("web", on="n1").settle().run(5)
    if elsewhere:
        world.lead_elsewhere("n1")
    for disk in disks:
        world.disk_fails(disk)
    world.run(5)
    for key in nodes[1:]:
        shut_down(world, key)
        assert world.run(5).online("web") == "n1"
    assert set(world.voters()) == {"n1"}
    shut_down(world, "n1")
    assert not world.resets and world.codes["VOTES-PASSED-ON"]
    world.heal()
    for key in nodes:
        start_again(world.run(5), key)
    world.run(until=lambda: world.online("web") is not None and world.has_all_voters(), within_s=20)


def test_nodes_that_shut_down_together_hand_over_no_votes() -> None:
    """Any majority can then start the cluster again."""
    world = World(5).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5)
    world.slowness = 15.0
    for key in ("n2", "n3", "n1"):
        world.machines[key].handle_event(
            PreflightChecked(dict.fromkeys(("web", SHUTDOWN_MARK), vote_handover.SHUTDOWN_REASON))
        )
    world.run(0.5).ask("leave", "web", at="n1")
    asked = world.submit(QueryShutdown("n3"), at="n3")
    assert "the shutdown of n1 has not finished" in world.await_reply(asked).text
    world.run(
        until=lambda: world.entry("web").state == "offline" and not world.invariants.latest.long_leases, within_s=20
    )
    assert not world.await_reply(world.submit(QueryShutdown("n3"), at="n3")).text and world.has_all_voters()


def test_a_node_that_waits_for_its_long_lease_is_not_told_to_wait_for_itself(monkeypatch) -> None:
    monkeypatch.setattr(vote_handover, "_is_heard", lambda *_: True)
    monkeypatch.setattr(vote_handover, "_lease_holders", lambda *_: set())
    monkeypatch.setattr(vote_handover, "_serving_nodes", lambda *_: set())
    view = SimpleNamespace(leaving={"n1": 0.0, "n2": 0.0}, cluster=SimpleNamespace(groups={}))

    def ask(*long_leases: str) -> str:
        ledger = Ledger(long_leases=dict.fromkeys(long_leases, 50.0))
        present = SimpleNamespace(answering={})
        return vote_handover.answer_shutdown_query(QueryShutdown("n1"), view, ledger, present).text

    assert ask("n1") == "its long lease has not ended yet"
    assert ask("n1", "n2") == "the shutdown of n2 has not finished"


@pytest.mark.parametrize("command", ["leave", "leave-gently"])
def test_late_request_for_a_handover_leaves_the_group_with_its_new_owner(command):
    """A coordinator repeats a request that has timed out, and the first one can still arrive."""
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5)
    world.ask(command, "web", at="n1")
    world.run(until=lambda: world.online("web") == "n2", within_s=20)
    epoch = world.entry("web").epoch
    assert world.await_reply(world.ask(command, "web", at="n1")).ok
    assert (world.run(5).online("web"), world.entry("web").epoch) == ("n2", epoch)
