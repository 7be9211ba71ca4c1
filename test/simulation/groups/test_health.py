"""The judge of liveness must see what is sound, and miss what a sound part leaves undone."""
from dataclasses import replace

import pytest

from simulation.hardware import health
from simulation.hardware.health import Health
from simulation.hardware.wire import Quality
from simulation.invariants import Broken
from simulation.world import World
from sundog.core.group import objections
from sundog.core.ledger.effects import Journal
from sundog.core.ledger.frames import Block


@pytest.fixture
def world() -> World:
    world = World(seed=1).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n1").settle()
    Health(world)
    return world.run(25)


def sound(world: World) -> str:
    assert world.health is not None
    return " ".join(sorted(world.health.sound()))


def test_a_cluster_without_faults_is_sound(world: World) -> None:
    assert sound(world) == "n1 n2 n3 n4 n5"


def test_of_two_that_do_not_hear_each_other_neither_is_sound(world: World) -> None:
    leader = world.leader()
    one, other = [key for key in world.machines if key != leader][:2]
    world.cut(one, other, one_way=True).run(1)
    assert sound(world) == " ".join(key for key in world.machines if key not in (one, other))


def test_what_a_bad_link_took_in_may_still_come_when_it_is_good_again(world: World) -> None:
    """An old grant of a leader that has died since: who gets it waits for that leader's next word."""
    link, good = next(iter(world.wire.qualities.items()))
    assert world.health is not None
    world.wire.qualities = {link: Quality(0.0005, 8.0)}
    world.health.look_at_links()
    world.wire.qualities[link] = good
    world.run(25)
    assert sound(world) == ""
    world.run(6)
    assert sound(world) == "n1 n2 n3 n4 n5"


def test_while_a_leader_is_cut_off_from_some_nothing_is_sound(world: World) -> None:
    leader = world.leader()
    assert leader is not None
    world.cut(leader, next(key for key in world.machines if key != leader), one_way=True).run(0.5)
    assert sound(world) == ""


def test_who_leads_for_a_moment_between_two_looks_is_noticed(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    """Outside of the sound part: others have waited for its word."""
    world.kill_daemon("n5").run(0.6)
    with monkeypatch.context() as moment:
        moment.setattr(health, "leads", lambda machine: machine.key == "n5")
        world.journal(world.machines["n5"], Journal("LEADER-ELECTED", "notice", "n5 leads the cluster"))
    assert sound(world) == ""


def test_whose_ballot_is_accepted_counts_as_a_leader_though_it_dies_before_it_knows(world: World) -> None:
    world.kill_daemon("n5").run(0.6)
    assert sound(world) == "n1 n2 n3 n4"
    ledger, ballot = world.invariants.latest, (99, "n5")
    world.invariants.ballots.accept("n1", "n1.1", Block("n5", ballot, ballot, ledger, ledger.version), ballot)
    assert sound(world) == ""


def test_the_smaller_side_is_not_sound_and_a_frozen_host_is_not(world: World) -> None:
    world.cut("n1", "n3", "n4", "n5").cut("n2", "n3", "n4", "n5").freeze("n3").run(1)
    assert sound(world) == ""
    world.thaw("n3").run(30)
    assert sound(world) == "n3 n4 n5"


def test_a_leader_alone_with_the_disks_is_not_sound_while_others_could_have_them_too() -> None:
    """Those others are in the right as soon as they are long enough well: until then neither side is."""
    world = World(seed=1).nodes("n1", "n2", "n3").disk("disk1").disk("disk2").group("web", on="n1").settle()
    Health(world)
    leader = world.run(25).leader()
    assert leader is not None
    others = sorted(set(world.machines) - {leader})
    for key in others:
        world.kill_daemon(key)
    world.run(2)
    assert sound(world) == leader
    world.cut(leader, *others).run(0.5)
    assert sound(world) == ""


def test_a_group_that_nobody_places_is_missed(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(objections, "objection", lambda *_: "no")
    world.power_off("n1")
    with pytest.raises(Broken, match="^L1: web is offline"):
        world.run(60)


def test_a_group_that_is_added_again_has_its_time(world: World) -> None:
    groups = world.cluster.groups
    for step in range(5):
        world.answered(world.ask("offline", "web"))
        world.run(5).answered(world.apply(replace(world.cluster, groups={}), "n1"))
        world.run(21 + step / 10).answered(world.apply(replace(world.cluster, groups=groups), "n1"))
        world.run(5)


def test_a_group_taken_offline_that_does_not_stop_waits_for_a_human_where_so_configured() -> None:
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").recovery(on_stop_failed="block").settle()
    world.failing.add(("n1", "web", "stop"))
    world.answered(world.ask("offline-anyway", "web"))
    world.run(until=lambda: world.entry("web").state == "stop-failed")
    assert world.active_on("web") and not world.invariants.online_once()


def test_a_reset_of_a_sound_host_is_missed(world: World) -> None:
    with pytest.raises(Broken, match="^L2: n2 is reset"):
        world.machines["n2"].reset("no reason")


def test_one_that_did_not_hear_a_host_that_has_just_died_may_be_reset_and_the_others_may_not(world: World) -> None:
    world.cut("n2", "n3").run(2).kill_daemon("n3").run(0.1).machines["n2"].reset("it has waited for n3")
    with pytest.raises(Broken, match="^L2: n4 is reset"):
        world.machines["n4"].reset("no reason")


def test_an_owner_may_be_reset_when_the_second_leader_has_died_within_the_timeout(world: World) -> None:
    """Each of them is waited for."""
    first = world.leader() or ""
    second = world.power_off(first).run(until=lambda: world.leader() not in (None, first)).leader() or ""
    owner = min(set(world.machines) - {first, second})
    world.power_off(second).run(0.1).machines[owner].reset("its lease has run out")


def test_an_owner_may_be_reset_when_a_host_has_booted_within_the_timeout(world: World) -> None:
    """That may stand at once, for it may be the last leader, and then finds that it is not."""
    key = next(key for key in world.machines if key != world.leader())
    owner = next(one for one in world.machines if one not in (key, world.leader()))
    world.power_off(key).run(5).boot(key).run(0.5).machines[owner].reset("two stood at once")
    world.run(65)
    with pytest.raises(Broken, match=f"^L2: {owner} is reset"):
        world.machines[owner].reset("no reason")


def test_when_a_leader_has_lost_its_path_to_a_disk_that_it_needs_the_others_are_sound_later() -> None:
    """Though it dies soon after, and they hear each other and the disk: they had to wait for it."""
    world = World(seed=1).nodes("n1", "n2", "n3").disk().group("web", on="n2").settle().run(5)
    while world.leader() != "n1":
        world.lead_elsewhere(world.leader() or "")
    nodes = {name: replace(spec, votes=int(name == "n3")) for name, spec in world.cluster.nodes.items()}
    world.answered(world.apply(replace(world.cluster, nodes=nodes), "n1"))
    Health(world)
    world.run(25).partitions["disk1"].unreachable.add("n1")
    world.run(until=lambda: world.leader() != "n1").power_off("n1").run(0.1)
    assert sound(world) == ""
    assert sound(world.run(3)) == "n2 n3"
