"""A site that was down starts no group that a silent site may have taken over, and waits no longer than that."""

from dataclasses import replace
from itertools import permutations

import pytest

from simulation.faults.wan_faults import cut_wan
from simulation.frame_capture import capture_frames
from simulation.groups.test_sites import await_online, describe, request, start
from sundog.config.sections.placement import with_node_sites
from sundog.core.ledger.ledger import STARTING
from sundog.core.messages.frames import Grant

EAST = ("n1", "n2")


def power_off(world, *nodes):
    for node in nodes:
        world.power_off(node)
    return world.run(6)


def power_cycle(world, *nodes):
    power_off(world, *nodes)
    for node in nodes:
        world.boot(node)
    return world.run(10)


def take_over(world, node):
    assert world.invariants.generations.force(node) is None
    return await_online(request(world.run(5), node, at=node), node)


def awaited_by(world, node):
    return world.machines[node].node.ledger.groups["db"].awaited_sites


def start_without_wan(layout="remote standby"):
    world = start(layout)
    repair = cut_wan(world, "east")
    return world.run(3), repair


@pytest.mark.parametrize("order", list(permutations(("n1", "n2", "witness", "wan"))), ids="-".join)
def test_a_lost_site_returns_in_any_order(order):
    world, repair = start_without_wan()
    take_over(power_off(world.disk_fails("w1"), *EAST), "n3")
    for part in order:
        if part == "wan":
            repair()
        elif part == "witness":
            world.partitions["w1"].failing = 0.0
        else:
            world.boot(part)
        assert world.run(8).online("db") == "n3"
    assert all(member.joined for member in world.invariants.latest.members.values())


@pytest.mark.parametrize("absence", ["none", "freeze", "suspend"])
def test_a_host_that_has_not_rebooted_waits_too(absence):
    world, _ = start_without_wan()
    if absence != "none":
        getattr(world, absence)("n2")
    take_over(power_off(world.disk_fails("w1"), "n1"), "n3")
    world.partitions["w1"].failing = 0.0
    assert awaited_by(world.thaw("n2").run(10), "n2") == ("west",)


def test_a_start_that_was_assigned_before_the_outage_is_cancelled():
    world, _ = start_without_wan()
    world.ask("move", "db", "n2")
    world.run(until=lambda: world.entry("db").state == STARTING).kill_daemon("n2", None)
    take_over(power_off(world, "n1"), "n3").machines["n2"].start_daemon()
    entry = world.run(10).machines["n2"].node.ledger.groups["db"]
    assert (entry.state, entry.awaited_sites, entry.failures) == ("offline", ("west",), ())


@pytest.mark.parametrize("leads_for_s", [0.0, 0.002, 0.1, 8.0])
def test_the_wait_outlasts_the_first_leader(leads_for_s):
    world, _ = start_without_wan()
    power_off(world, *EAST).boot("n1").boot("n2").run(until=world.leader).run(leads_for_s)
    world.power_off(world.leader()).run(10)
    assert (world.online("db"), world.entry("db").awaited_sites) == (None, ("west",))


@pytest.mark.parametrize("latency_s", [0.05, 0.2])
def test_a_lease_from_before_the_first_plan_does_not_hide_the_break(latency_s):
    """On a slow link, a heartbeat earns its lease with the election. The leader dies before it records the break."""
    world, _ = start_without_wan()
    take_over(power_off(world.disk_fails("w1"), "n1"), "n3")
    for quality in world.wire.qualities.values():
        quality.shortest_s = latency_s
    with capture_frames(world, lambda sender, to, body: to == "n2" and isinstance(body, Grant)) as grants:
        world.boot("n1").run(until=lambda: bool(grants))
    assert world.machines["n1"].leads and not awaited_by(world, "n1")
    world.power_off("n1").partitions["w1"].failing = 0.0
    assert world.run(10).machines["n2"].leads
    assert (world.online("db"), awaited_by(world, "n2")) == ("n3", ("west",))


def test_the_wait_ends_when_the_site_is_heard_although_a_local_node_is_dead():
    world, repair = start_without_wan()
    assert not power_off(world, *EAST).boot("n2").run(10).online("db")
    repair()
    assert world.run(2).online("db") == "n2"
    assert not world.invariants.latest.unheard_nodes


def test_only_the_explicit_request_consents_and_only_for_one_outage():
    world = power_cycle(start_without_wan()[0], *EAST)
    for command in ("online", "clear", "offline", "online", "restart", "stop-cluster", "start-cluster"):
        world.await_reply(world.ask(command, "db"))
    assert not world.await_reply(world.ask("online", "db", "n2")).ok
    assert not world.await_reply(world.ask("start-despite-silent-site", "db", "n3")).ok
    assert not world.run(5).online("db")
    world.ask("start-despite-silent-site", "db", "n2")
    await_online(await_online(world, "n2").power_off("n2"), "n1")
    assert not power_cycle(world, *EAST).online("db")


def test_local_failovers_stay_automatic_without_the_wan():
    world, _ = start_without_wan()
    for owner, standby in (EAST, EAST[::-1], EAST):
        assert world.leader() == owner
        await_online(world.power_off(owner), standby).boot(owner).run(5)


def test_a_leader_that_reboots_at_once_learns_that_there_was_no_break():
    world = describe("remote standby")
    nodes = {**world.cluster.nodes, "n2": replace(world.cluster.nodes["n2"], votes=0)}
    world.cluster = replace(world.cluster, nodes=nodes)
    cut_wan(world.settle().run(5), "east")
    world.power_off("n1").boot("n1").run(10)
    assert world.leader() == "n1" and world.online("db")


def test_a_group_that_runs_through_a_step_of_all_clocks_still_fails_over():
    world, _ = start_without_wan()
    await_online(world.set_wall_clocks(3600).run(5).power_off("n1"), "n2")


def test_a_node_that_was_down_itself_does_not_speak_for_its_site():
    world, repair = start_without_wan("remote pair")
    take_over(power_off(world, *EAST, "n4"), "n3").power_off("n3")
    repair()
    assert awaited_by(power_cycle(world, *EAST, "n4"), "n1") == ("west",)
    assert awaited_by(power_cycle(world, *EAST), "n1") == ("west",)


def test_a_node_that_stayed_up_speaks_for_its_site():
    assert power_cycle(start("remote pair").power_off("n4"), *EAST).online("db")


def test_every_site_of_the_group_must_be_heard():
    world = start("three sites")
    cut_wan(world, "north")
    take_over(power_off(world, *EAST), "n4")
    assert awaited_by(power_cycle(world, *EAST), "n1") == ("north",)


def test_the_rule_holds_in_reverse_after_the_votes_have_moved():
    world = await_online(request(start("remote standby"), "n3"), "n3")
    nodes = {name: replace(node, votes=int(name == "n3")) for name, node in world.cluster.nodes.items()}
    world.apply(replace(world.cluster, nodes=nodes, holders={}, device_sites={}), "n1")
    cut_wan(world.run(20), "west")
    take_over(power_off(world, "n3"), "n1")
    assert awaited_by(world.boot("n3").run(10), "n3") == ("east",)


@pytest.mark.parametrize("forced_on", ["n3", "n4"])
def test_a_forced_quorum_ends_the_waits_of_its_own_outage(forced_on):
    world = power_cycle(power_off(start_without_wan("remote pair")[0], *EAST), "n3", "n4")
    assert world.invariants.generations.force(forced_on) is None
    assert not awaited_by(world.run(5), "n3")
    await_online(request(world, "n3", at="n3"), "n3")


@pytest.mark.parametrize("has_started", [True, False], ids=["later", "before its first leader"])
def test_the_site_that_took_over_waits_after_an_outage_of_its_own(has_started):
    world, _ = start_without_wan()
    power_off(world, *EAST)
    if has_started:
        take_over(world, "n3")
    else:
        assert world.invariants.generations.force("n3") is None
    assert awaited_by(power_cycle(world, "n3"), "n3") == ("east",)
    assert not world.online("db")
    world.ask("start-despite-silent-site", "db", "n3", at="n3")
    await_online(world, "n3")


def test_a_node_that_was_written_off_does_not_speak_for_its_site():
    world, repair = start_without_wan()
    world.freeze("n2")
    power_cycle(take_over(power_off(world, "n1"), "n3"), "n3")
    repair()
    assert awaited_by(world.thaw("n2").run(10), "n3") == ("east",)
    await_online(world.boot("n1"), "n3")


def test_a_takeover_with_quorum_is_found_at_the_witness():
    world = power_off(start("third place"), *EAST)
    power_off(await_online(request(world, "n3", at="n3"), "n3"), "n3", "n4")
    entry = power_cycle(world, *EAST).entry("db")
    assert (world.online("db"), entry.owner, entry.awaited_sites) == (None, "n3", ("west",))


@pytest.mark.parametrize("cut_for_s", [3.0, 10.0])
def test_a_failover_between_sites_stays_automatic_if_the_wan_fails_first(cut_for_s):
    world = start("automatic")
    cut_wan(world, "east")
    power_off(world.run(cut_for_s), *EAST).run(until=lambda: world.online("db") == "n3", within_s=90)  # a long lease


def test_a_group_without_a_node_at_the_silent_site_does_not_wait():
    world = describe("three sites").group("near", nodes=(*EAST, "n3"), pool=False)
    world.cluster = with_node_sites(world.cluster)
    power_cycle(world.settle().run(5).power_off("n4"), *EAST)
    assert world.online("near") in EAST and not world.online("db")


@pytest.mark.parametrize("change", ["key", "nodes"])
def test_a_configuration_ends_the_wait_for_good(change):
    world = power_cycle(start_without_wan()[0], *EAST)
    local = {"db": replace(world.cluster.groups["db"], nodes=EAST)}
    changes = {"silent_site": "ignore"} if change == "key" else {"groups": local}
    world.apply(replace(world.cluster, **changes), "n1")
    assert world.run(5).online("db")
    assert power_cycle(world, *EAST).online("db")
