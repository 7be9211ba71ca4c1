"""A manual standby takes over only on request, and the WAN delays nothing at the main site."""

from dataclasses import replace

import pytest

from simulation.checks.reported_health import problems_of
from simulation.faults.wan_faults import cut_wan, slow_wan
from simulation.site_layouts import LAYOUTS, add_hosts
from simulation.world import World
from sundog.config.model import Rules
from sundog.config.sections.placement import resolve_rules
from sundog.core.messages.events import PreflightChecked


def describe(layout="third place", seed=1, is_replicated=False, has_partner=False, on=""):
    world = add_hosts(World(seed, links=1), LAYOUTS[layout]).group("db", on, pool=False, failback="automatic")
    if is_replicated:
        world.replicate("db", 20.0)
    if has_partner:
        groups = world.group("web", pool=False).cluster.groups
        web = replace(groups["web"], rules=Rules(together=("db",), after=("db",)))
        world.cluster = replace(world.cluster, groups=resolve_rules({**groups, "web": web}))
    return world.sites(LAYOUTS[layout].sites, LAYOUTS[layout].failover)


def start(*arguments, **options):
    return describe(*arguments, **options).settle().run(5)


def request(world, node, at=""):
    assert world.await_reply(world.ask("online", "db", node, at)).ok
    return world


def await_online(world, node, group="db"):
    return world.run(until=lambda: world.online(group) == node, within_s=30)


def problems(world):
    return {problem.code: problem for problem in problems_of(world, world.machines[world.leader()])}


def test_a_manual_node_is_no_failover_target_without_sites():
    world = describe("no sites").manual_nodes("db", "n2").settle().run(3)
    await_online(world.power_off("n1"), "n3")


@pytest.mark.parametrize("is_replicated", [False, True])
def test_a_group_waits_for_a_request_after_the_loss_of_its_site(is_replicated):
    world = start(is_replicated=is_replicated).power_off("n1").power_off("n2").run(10)
    assert "sundog site takeover west" in problems(world)["site-unreachable"].remedy
    await_online(request(world, "n4"), "n4")


def test_automatic_site_failover_needs_no_request():
    await_online(start("automatic").power_off("n1").power_off("n2"), "n3")


def test_after_a_move_the_group_fails_over_within_its_new_site_and_does_not_fail_back():
    world = await_online(request(start(), "n3"), "n3").run(1)
    assert await_online(world.power_off("n3"), "n4").run(30).online("db") == "n4"


def test_a_new_group_starts_at_the_site_of_its_data():
    assert describe().replicate("db", data_on="n4").settle().online("db") == "n4"


@pytest.mark.parametrize("failing", ["db", "web"])
def test_a_failed_move_returns_with_its_partner(failing):
    world = start(is_replicated=True, has_partner=True)
    world.failing.add(("n3", failing, "start"))
    request(world, "n3").run(15)
    assert world.entry(failing).epoch == 3
    assert world.online("db") == world.online("web") == "n1"


def test_a_request_lapses_when_its_node_is_lost():
    world = start("remote standby")
    for node in ("n1", "n2"):
        world.machines[node].unfit = {"db": "its disks are gone"}
        world.machines[node].handle_event(PreflightChecked(world.machines[node].unfit))
    world.slowness = 100.0
    request(world, "n3").power_off("n3").run(20)
    assert world.boot("n3").run(30).entry("db").epoch == 1


def test_a_request_lapses_when_the_whole_cluster_goes_down():
    world = request(start(), "n3")
    for name in world.machines:
        world.power_off(name)
    assert world.run(3600).settle().run(5).online("db") in ("n1", "n2")


def test_a_request_lapses_while_fencing_fails():
    world = describe(on="n2").fence().settle().run(5)
    world.devices["n2"].failing = 1.0
    request(world.power_off("n2"), "n3").run(20).confirm("n2")
    await_online(world, "n1")


def test_a_switchover_whose_source_dies_does_not_go_on_with_a_loss():
    await_online(request(start(is_replicated=True, on="n2"), "n3").power_off("n2"), "n1")


def test_a_manual_standby_is_healthy_but_does_not_replace_an_automatic_one():
    world = start("remote standby")
    assert not problems(world)
    assert "no-standby" in problems(world.power_off("n2").run(5))
    assert list(problems(await_online(request(world.boot("n2").run(25), "n3"), "n3").run(5))) == ["wan-dependent"]


def test_a_new_cluster_starts_without_its_remote_node():
    world = describe("remote pair").build().boot("n1").boot("n2").boot("n3")
    await_online(request(await_online(world, "n1").run(20), "n3"), "n3")


# ---- leases and elections


def test_the_site_with_the_majority_leads():
    world = start("remote voter").run(15)
    assert world.leader() in ("n2", "n3")
    assert world.power_off(world.leader()).run(3).leader() in ("n2", "n3")


def test_the_leader_follows_the_groups_so_that_a_wan_cut_resets_no_host():
    world = await_online(request(start(), "n3"), "n3").run(15)
    cut_wan(world, "east")
    assert (world.run(10).online("db"), world.resets) == ("n3", 0)


def test_an_idle_remote_node_is_neither_reset_nor_fenced():
    world = describe("remote standby", is_replicated=True).fence().settle().run(5)
    boot_id = world.machines["n3"].boot_id
    world.cut("n3").run(30).heal().run(5)
    assert (world.machines["n3"].boot_id, world.joined("n3"), world.resets) == (boot_id, True, 0)


@pytest.mark.parametrize("layout", ["remote standby", "spare remote voter"])
@pytest.mark.parametrize("has_proof", [False, True])
@pytest.mark.parametrize("delay_s", [0.15, 0.5, None])
def test_the_wan_does_not_delay_a_local_failover(layout, has_proof, delay_s):
    def measure(seed, is_disturbed):
        world = describe(layout, seed)
        world = (world.fence(identified=True) if has_proof else world).settle().run(5)
        owner = world.online("db")
        if is_disturbed and delay_s:
            slow_wan(world, "west", delay_s, 0.5)
        elif is_disturbed:
            cut_wan(world, "west")
        world.run(4 + seed / 3).power_off(owner)
        began = world.now
        return world.run(until=lambda: world.entry("db").owner != owner).now - began

    usual, disturbed = (sum(measure(seed, flag) for seed in range(12)) for flag in (False, True))
    assert disturbed < 1.1 * usual


def test_an_enabled_smf_instance_is_no_request_for_a_manual_standby():
    world = start()
    world.smf("n3").operator_enables("db")
    assert world.run(5).online("db") == "n1" and world.codes["REQUEST-REFUSED"] == 1
    world.smf("n2").operator_enables("db")
    await_online(world, "n2")
