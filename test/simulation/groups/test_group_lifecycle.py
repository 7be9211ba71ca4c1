"""Races in a group's lifecycle: cancelled starts, repeated failures, repeated requests and one-way links."""

import pytest

from simulation.frame_capture import capture_frames
from simulation.hardware.machine import Machine
from simulation.hardware.network import LinkQuality
from simulation.scenarios import backup, three_nodes
from simulation.world import World
from simulation.world_builder import with_group
from sundog.core.disk_relay import DiskRelay
from sundog.core.messages import effects, events
from sundog.core.messages.frames import Body, Told


def test_start_that_the_owner_never_received_can_be_cancelled() -> None:
    """n3 stops web. The group is assigned to n3 again at once, and taken offline before n3 learns of that."""
    world = three_nodes().group("web", on="n3").settle().run(5).lead_elsewhere("n3")
    leader = world.leader() or ""
    world.slowness = 3.0
    world.ask("offline", "web", at=leader)
    world.run(until=lambda: world.entry("web").state == "stopping")
    world.ask("online", "web", "n3", at=leader)
    world.run(until=lambda: not world.active_on("web"))
    world.cut(leader, "n3", one_way=True).run(until=lambda: world.entry("web").state == "starting")
    world.ask("offline", "web", at=leader)
    world.run(0.1).heal().run(until=lambda: world.entry("web").state == "offline")


def test_a_group_adopted_without_a_vote_file_that_fails_at_once_can_be_taken_offline() -> None:
    world = three_nodes().group("web", on="n3").settle().run(5).lead_elsewhere("n3")
    machine = world.machines["n3"]
    machine.kill_daemon()
    machine.lose_vote_file()
    world.ask("offline", "web", at="n1")
    world.run(0.3).cut("n3")
    world.slowness = 10.0
    machine.start_daemon()
    world.smf("n3").fail("web")
    world.run(0.2).heal().run(until=lambda: world.entry("web").state == "offline" and not world.active_on("web"))


@pytest.mark.parametrize("file", ["kept", "lost", "older"])
@pytest.mark.parametrize("policy, cut", [("fence", False), ("fence", True), ("block", False)])
def test_leftovers_of_a_failed_start_are_swept_by_the_next_coordinator_run(
    policy: str, cut: bool, file: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The run that ordered the stop dies during the sweep. SMF shows everything as disabled, but the pool is imported.

    If the next run is `cut` off, it does not disarm failfast, and the previous run's deadline resets the host.
    """
    monkeypatch.setattr("simulation.hardware.smf._LEFT", 1.0)
    world = three_nodes().group("web", on="n3").recovery(on_stop_failed=policy).settle().run(5).lead_elsewhere("n3")
    world.ask("move", "web", "n2")
    world.run(until=lambda: world.online("web") == "n2").run(2)
    older = world.machines["n3"].stored
    world.failing.update({("n3", "web", "start")})
    world.slowness = 10.0
    world.ask("move", "web", "n3")
    world.run(until=lambda: bool(world.smf("n3").groups["web"].sweeping))
    world.failing.clear()
    world.kill_daemon("n3")
    if file == "lost":
        world.machines["n3"].lose_vote_file()
    elif file == "older":
        world.machines["n3"].restore_vote_file(older)
    if cut:
        world.cut("n3")
    world.run(until=lambda: world.online("web") not in (None, "n3"))
    assert [one.key for one in world.active_on("web")] == [world.online("web")]


@pytest.mark.parametrize("lost_once", [False, True])
def test_host_with_all_groups_stopped_is_not_reset_when_its_coordinator_restarts_isolated(
    lost_once: bool,
) -> None:
    world = three_nodes().group("web", on="n3").settle().run(5).lead_elsewhere("n3")
    if lost_once:
        machine = world.machines["n3"]
        machine.kill_daemon()
        machine.lose_vote_file()
        machine.start_daemon()
        world.run(20)
    world.ask("offline", "web", at=world.leader() or "")
    node = world.machines["n3"].node
    world.run(until=lambda: node is not None and node.ledger.groups["web"].state == "stopping")
    world.cut("n3").kill_daemon("n3", back_in_s=0.3).run(20)
    assert not world.active_on("web") and not world.resets


def fails_on_n3(world: World) -> None:
    world.smf("n3").fail("web")
    world.run(until=lambda: world.online("web") not in (None, "n3"))


@pytest.mark.parametrize("cleared", [False, True])
def test_a_second_failure_on_a_node_counts_from_when_it_happened(cleared: bool) -> None:
    """The first failure has expired or was cleared, and must not make the second one look older."""
    world = three_nodes().recovery(window_s=30.0).group("web", on="n3").settle().run(5).lead_elsewhere("n3")
    fails_on_n3(world)
    world.run(24 if cleared else 40)
    if cleared:
        world.await_reply(world.ask("clear", "web"))
    assert not world.entry("web").failures
    world.ask("move", "web", "n3")
    world.run(until=lambda: world.online("web") == "n3").run(2)
    fails_on_n3(world)
    world.run(6)
    assert world.entry("web").failures and world.online("web") != "n3"


def test_a_new_group_does_not_wait_for_a_node_that_cannot_get_the_configuration(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    world = three_nodes().group("web", on="n1").settle().run(5).lead_elsewhere("n3")
    fetched = world._fetched
    monkeypatch.setattr(world, "_fetched", lambda machine, order: machine.key == "n3" or fetched(machine, order))
    world.await_reply(world.apply(with_group(world.cluster, "new", ("n3", "n1", "n2"), True, "manual"), "n1"))
    world.run(until=lambda: world.online("new") == "n1").run(5)
    assert world.online("new") == "n1" and not world.entry("new").failures


def test_switchover_whose_reply_died_with_the_leader_is_not_repeated() -> None:
    world = three_nodes().group("web", on="n2", nodes=("n2", "n3", "n1")).settle().run(5)
    assert world.leader() == "n1"
    with capture_frames(world, lambda sender, to, body: type(body) is Told, lost=True):
        asked = world.ask("move", "web", at="n3")
        world.run(until=lambda: world.online("web") == "n3")
    world.power_off("n1").run(until=lambda: asked in world.answers).run(6)
    assert world.answers[asked].ok and world.online("web") == "n3" and world.entry("web").epoch == 2


def test_request_whose_reply_was_lost_does_not_undo_a_later_request() -> None:
    world = three_nodes().group("web", on="n2").settle().run(5)
    assert world.leader() == "n1"
    with capture_frames(world, lambda sender, to, body: type(body) is Told and to == "n3", lost=True):
        world.ask("offline", "web", at="n3")
        world.run(until=lambda: world.entry("web").state == "offline")
        assert world.await_reply(world.ask("online", "web", at="n2")).ok
        world.run(until=lambda: world.online("web") is not None).run(1)
    world.power_off("n1").run(until=lambda: world.leader() is not None).run(5)
    assert world.entry("web").wanted == "online" and world.online("web")


@pytest.mark.usefixtures("stops_at_once")
def test_restarted_coordinator_gets_no_lease_while_its_group_is_being_reassigned() -> None:
    """The coordinator reported web as failed and stopped, and then died.

    Its next run does not know, and would start web.
    """
    world = three_nodes().group("web", on="n3", nodes=("n3", "n2")).settle().run(5)
    assert world.leader() == "n1"
    one, two, three_ = (world.machines[node] for node in ("n1", "n2", "n3"))

    def proposed() -> bool:
        own = one.node.voting.writer.own.ledger if one.node else None
        return own is not None and own.groups["web"].owner == "n2"

    world.cut("n3", "n1", one_way=True).smf("n3").fail("web")
    world.run(until=lambda: "web" not in world.smf("n3").active)
    two.stall()
    world.wire.heal()
    world.run(until=proposed)
    three_.kill_daemon()
    three_.later(0.3, three_.start_daemon)
    world.slowness = 3.0
    world.run(0.3)
    two.later(0.08, two.resume)
    world.run(until=lambda: world.online("web") == "n2")


def test_fencing_delayed_by_a_hung_root_disk_does_not_hit_a_later_boot(monkeypatch: pytest.MonkeyPatch) -> None:
    world = (
        three_nodes().group("web", on="n3", nodes=("n3", "n2")).recovery(fencing="required").fence("n3").settle().run(5)
    )
    assert world.leader() == "n1"
    machine = world.machines["n1"]
    store = machine._carry[effects.Store]

    def hangs(effect: effects.Effect) -> None:
        store(effect)
        if any(type(one) is effects.Fence for one in machine._effects):
            machine.stall()

    monkeypatch.setitem(machine._carry, effects.Store, hangs)
    world.freeze("n3").run(until=lambda: machine.stalled)
    world.power_off("n3").run(1).boot("n3").run(until=lambda: world.joined("n3") and world.online("web") is not None)
    boot = world.machines["n3"].boot_id
    machine.resume()
    world.run(5)
    assert world.machines["n3"].boot_id == boot


@pytest.mark.usefixtures("stops_at_once")
def test_a_leader_whose_clock_is_slow_grants_nothing_once_another_can_lead() -> None:
    """n3's clock is 5 % slow, the others' 5 % fast. n2 has reported web as stopped to n1, and its next run
    reaches n3.
    """
    world = World(seed=1, timeout_s=60.0, drift=0.0).nodes("n1", "n2", "n3", "n4", "n5")
    world.group("web", on="n2", nodes=("n2", "n1")).settle(within_s=300).run(10)
    world.power_off("n1").power_off("n2").run(until=lambda: world.leader() == "n3", within_s=200).run(100)
    world.boot("n2").run(until=lambda: world.online("web") == "n2", within_s=900)
    world.boot("n1").run(until=lambda: world.joined("n1"), within_s=900)
    world.run(100)
    for key, machine in world.machines.items():
        rate = 0.95 if key == "n3" else 1.05
        machine.clock.offset = machine.clock.offset + (1 - rate) * world.now
        machine.clock.rate = rate
    world.run(100)
    one, two, slow = (world.machines[key] for key in ("n1", "n2", "n3"))
    assert world.leader() == "n3" and slow.node
    world.run(until=lambda probed_at=slow.node.leads_until: slow.node.leads_until > probed_at)  # type: ignore[misc]
    world.cut("n3").run(5).smf("n2").fail("web")
    world.run(until=lambda: one.leads, within_s=40)
    world.run(
        until=lambda: any(
            block.ledger is not None and block.ledger.groups["web"].state == "offline"
            for block in two.stored.blocks.values()
        )
    )
    two.kill_daemon()
    world.wire.heal()
    world.cut("n2", "n1", "n4", "n5").cut("n3", "n1", "n4", "n5")
    two.later(0.3, two.start_daemon)
    world.run(100)


def test_group_only_assumed_active_causes_no_disk_heartbeat(monkeypatch: pytest.MonkeyPatch) -> None:
    """web fails to start on n3, which is cut off. The next run of its coordinator does not know of the stop."""
    monkeypatch.setattr(DiskRelay, "read_notes", lambda *_: [])  # no frames pass the disks, as with many nodes
    world = three_nodes().disk("d1").disk("d2").group("web", on="n2", nodes=("n2", "n3", "n1"))
    machine = world.settle().run(5).lead_elsewhere("n3").machines["n3"]
    node = machine.node
    assert node is not None
    world.ask("move", "web", "n3", at=world.leader() or "")
    world.run(until=lambda: node._agent.active).cut("n3")
    machine.handle_event(events.Activated("web", node.ledger.groups["web"].epoch, False, "the start failed"))
    world.run(until=lambda: not node._agent.active)
    world.kill_daemon("n3", back_in_s=0.3).run(until=lambda: world.online("web") not in (None, "n3"))


def test_request_of_a_restored_host_is_not_mistaken_for_an_earlier_one() -> None:
    """After the restore, the host's incarnations and request numbers repeat."""
    world = three_nodes().group("web", on="n3").settle().run(5).lead_elsewhere("n3")
    put_back = backup(world, "n3")
    for _ in range(2):
        world.power_off("n3").boot("n3").run(until=lambda: world.joined("n3")).run(3)
        if world.online("web") != "n3":
            assert world.await_reply(world.ask("online", "web", "n3", at="n1")).ok
        world.run(until=lambda: world.online("web") == "n3").run(2)
        world.smf("n3").operator_disables("web")
        world.run(until=lambda: world.entry("web").state == "offline").power_off("n3").run(1)
        put_back()


def test_group_leaves_a_node_that_sends_but_cannot_receive() -> None:
    """The node keeps sending heartbeats, but never learns that it should start the group."""
    world = three_nodes().group("web", on="n2", nodes=("n2", "n3", "n1")).settle().run(5).lead_elsewhere("n3")
    leader = world.leader() or ""
    world.cut(leader, "n3", one_way=True).ask("move", "web", "n3", at=leader)
    world.run(until=lambda: world.entry("web").owner == "n3")
    world.run(until=lambda: world.online("web") not in (None, "n3"), within_s=30).run(10)
    assert not world.joined("n3") and world.codes["JOINED"] == 3
    world.heal().run(until=lambda: world.joined("n3"))


def test_node_that_receives_again_at_the_last_moment_gets_no_lease_while_it_is_expelled() -> None:
    """The leader's frame arrives just before the leader reassigns web, and n3's reply is lost."""
    world = three_nodes().group("web", on="n2", nodes=("n2", "n3", "n1")).settle().run(5).lead_elsewhere("n3")
    leader = world.leader() or ""
    world.cut(leader, "n3", one_way=True).ask("move", "web", "n3", at=leader)
    world.run(until=lambda: world.entry("web").owner == "n3")
    one = world.machines[leader]
    boot_id = world.machines["n3"].boot_id
    assert one.node is not None
    due = one.node._peers.unresponsive_at("n3", boot_id) + world.cluster.timing.timeout_s
    world.run(until=lambda: one.clock.read() > due - 0.3)
    world.wire.heal()
    world.slowness = 0.1

    def knows(sender: Machine, to: str, body: Body) -> bool:
        return sender.key == "n3" and sender.node is not None and sender.node.ledger.groups["web"].owner == "n3"

    with capture_frames(world, knows, lost=True):
        world.run(until=lambda: world.online("web") not in (None, "n3"))


def test_leader_also_waits_for_a_lease_granted_for_a_discarded_heartbeat() -> None:
    """After a restart, n3's first heartbeat acknowledges no leader. It gets a grant, but its contents are not used."""
    world = three_nodes().group("web", on="n3", nodes=("n3", "n2")).settle().run(5)
    assert world.leader() == "n1"
    world.await_reply(world.ask("offline", "web", at="n1"))
    world.run(until=lambda: world.entry("web").state == "offline").run(2)
    machine = world.machines["n3"]
    machine.kill_daemon()
    for link in world.wire.qualities:
        for node in ("n1", "n2"):
            world.wire.ways[link, node, "n3"] = LinkQuality(1.0)
    world.run(1.7)
    machine.start_daemon()
    world.run(0.95)
    assert world.leader() == "n1" and world.joined("n3")
    world.ask("online", "web", at="n1")
    world.run(0.02).cut("n3", "n1", one_way=True).run(10)


def cut_off_one_way(world: World) -> str:
    """Assign web to n3 while n3 can send but not receive. Return the leader."""
    world.settle().run(5).lead_elsewhere("n3")
    leader = world.leader() or ""
    world.await_reply(world.ask("offline", "web", at=leader))
    world.run(until=lambda: world.entry("web").state == "offline").run(2)
    world.ask("online", "web", at=leader)
    for node in world.machines:
        if node != "n3":
            world.cut(node, "n3", one_way=True)
    world.run(until=lambda: world.entry("web").state == "starting").run(0.05)
    return leader


def test_node_that_cannot_receive_loses_its_group_under_a_new_leader_too() -> None:
    """n3 has never received a frame from the new leader."""
    world = World(seed=1, drift=0.0).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n3", nodes=("n3", "n2", "n4"))
    world.power_off(cut_off_one_way(world)).run(until=lambda: world.online("web") not in (None, "n3"), within_s=40)


def test_fence_result_is_not_trusted_for_a_node_that_still_sends() -> None:
    world = (
        three_nodes().group("web", on="n3", nodes=("n3", "n2", "n1")).recovery(fencing="required").fence("n3").build()
    )
    world.devices["n3"].is_miswired = True  # the device controls another host
    cut_off_one_way(world)
    world.run(20)
    assert world.entry("web").owner == "n3" and not world.joined("n3") and world.devices["n3"].orders
    world.heal().run(until=lambda: world.joined("n3"))
