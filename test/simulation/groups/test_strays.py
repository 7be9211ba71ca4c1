"""Rule 14: resources that an operator has started by hand block a start elsewhere, or are adopted."""

from simulation.checks.liveness import LivenessChecker
from simulation.world import World


def site(*nodes: str) -> World:
    """Return a world in which web runs on n1 and all nodes are stable, so that S1 is checked."""
    world = World(3).nodes("n1", "n2", "n3", *nodes).group("web", on="n1").settle()
    LivenessChecker(world)
    return world.run(25)


def blocked(adoptable: bool = False) -> World:
    """Return a world in which n3 has a stray of web, and the owner has died."""
    world = site("n4", "n5")
    world.strays.start("n3", "web", adoptable)
    return world.run(5).power_off("n1").run(15)


def test_stray_blocks_the_failover_until_it_is_stopped() -> None:
    world = blocked()
    assert world.entry("web").state == "offline" and [stray.node for stray in world.entry("web").strays] == ["n3"]
    assert "(active outside the cluster on n3: it runs); stop it" in world.entry("web").reason
    world.strays.stop("n3", "web")
    world.run(until=lambda: world.online("web") == "n2", within_s=2)
    assert world.entry("web").strays == ()


def test_adoptable_stray_draws_the_group_to_its_node() -> None:
    world = blocked(adoptable=True)
    assert world.online("web") == "n3" and world.entry("web").strays == ()


def test_strays_on_two_nodes_are_adopted_on_neither() -> None:
    world = site("n4", "n5")
    for node in ("n2", "n3", "n4"):
        world.strays.start(node, "web", True)
    world.run(5).power_off("n1").run(10)
    for node in ("n2", "n3"):
        assert world.entry("web").state == "offline"
        world.strays.stop(node, "web")
        world.run(3)
    assert world.online("web") == "n4"


def test_a_running_group_stays_and_is_not_moved() -> None:
    world = site()
    world.strays.start("n3", "web", True)
    world.run(1)
    assert not any(world.await_reply(world.ask("move", "web", node)).ok for node in ("", "n2", "n3"))
    assert world.run(5).online("web") == "n1"


def test_the_report_of_a_silent_node_lasts_until_it_is_confirmed_off() -> None:
    world = blocked().power_off("n3").run(60)
    assert world.entry("web").state == "offline" and "'sundog fence confirm n3'" in world.entry("web").reason
    assert world.await_reply(world.ask_fence("fence-confirm", "n3", "n2")).ok
    world.run(until=lambda: world.online("web") == "n2", within_s=3)


def test_the_next_boot_of_the_node_ends_its_report() -> None:
    world = blocked().lead_elsewhere("n3").power_off("n3").run(0.5).boot("n3")
    world.run(until=lambda: world.online("web") == "n2", within_s=3)


def test_a_report_outlasts_its_coordinator_and_the_leader() -> None:
    world = blocked().lead_elsewhere("n3")
    world.kill_daemon(world.leader(), back_in_s=0.3).kill_daemon("n3", back_in_s=5.5)
    assert world.run(20).entry("web").state == "offline"


def test_stray_also_blocks_a_start_on_the_node_of_last_resort() -> None:
    world = World(3).nodes("n1", "n2", "n3").group("web", nodes=("n1", "n2")).settle()
    world.failing.add(("n2", "web", "start"))
    world.slowness = 10.0
    world.smf("n1").fail("web")
    world.run(until=lambda: world.owner("web") == "n2", within_s=600)
    world.strays.start("n3", "web", False)
    assert world.run(200).entry("web").state == "offline"


def moved_by_hand(adoptable: bool = False) -> World:
    """Return a world in which all of web is active on n3, and has failed on its owner."""
    world = site()
    names = tuple(resource.name for resource in world.cluster.groups["web"].resources)
    world.strays.start("n3", "web", adoptable, resources=names)
    world.run(1).smf("n1").fail("web")
    return world.run(30)


def test_group_follows_resources_that_were_moved_by_hand() -> None:
    world = moved_by_hand(adoptable=True)
    assert world.online("web") == "n3" and not world.entry("web").failures


def test_owner_restarts_nothing_until_the_copy_has_gone() -> None:
    world = moved_by_hand()
    assert world.entry("web").is_unhealthy and "RESTARTING" not in world.codes
    world.strays.stop("n3", "web")
    world.run(until=lambda: world.online("web") == "n1" and not world.entry("web").is_unhealthy, within_s=60)


def test_start_method_gets_no_permit_for_a_resource_that_is_active_elsewhere() -> None:
    world = site()
    world.strays.start("n3", "web", False)
    world.run(1).machines["n1"].ask_permit("web", world.cluster.groups["web"].resources[0].name, lambda answer: None)
    assert world.run(1).codes["PERMIT-REFUSED"]
