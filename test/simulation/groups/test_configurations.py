"""No resource gets two owners when nodes miss a change of groups, voters or members."""

from dataclasses import replace

import pytest

from simulation.world import World
from simulation.world_builder import with_group
from sundog.config.fields import PoolName
from sundog.config.model import Cluster, DiskHolder, Group, PingArbiter, Resource
from sundog.core.messages.events import PreflightChecked, RolloutFailed
from sundog.core.vote import voters


class ConfigurableWorld(World):
    def apply_and_wait(self, cluster: Cluster, at: str) -> None:
        assert self.await_reply(self.apply(cluster, at)).ok
        self.run(3)


def with_pool(cluster: Cluster, group: str, *pools: str) -> Cluster:
    """Return the cluster in which the group has its address and these pools."""
    one = cluster.groups[group]
    own = [resource for resource in one.resources if resource.type != "zpool"]
    data = tuple(Resource(pool, "zpool", (), (PoolName(pool),), recovery_role="storage") for pool in pools)
    return replace(cluster, groups={**cluster.groups, group: replace(one, resources=(*data, *own))})


def take_offline(world: World, *groups: str) -> None:
    for group in groups:
        assert world.await_reply(world.ask("offline", group)).ok
    world.run(until=lambda: not any(world.active_on(group) for group in groups)).run(1)


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_lagging_node_does_not_start_a_pool_that_moved_to_another_group(seed: int) -> None:
    world = ConfigurableWorld(seed).nodes("n1", "n2", "n3").group("a", on="n1").group("b", on="n3")
    world.settle().run(5).power_off("n1").run(until=lambda: world.online("a") == "n2", within_s=10).run(5)
    take_offline(world, "a", "b")
    world.apply_and_wait(with_pool(with_pool(world.cluster, "a"), "b", "a", "b"), "n2")
    for group in "ba":
        assert world.await_reply(world.ask("online", group)).ok
    world.run(5)
    world.lagging = {"n1"}
    world.boot("n1").run(until=lambda: world.joined("n1")).run(1)
    world.ask("move", "a", "n1")
    world.run(30)
    assert (world.online("a"), world.online("b")) == ("n2", "n3")
    world.lagging = set()
    world.kill_daemon("n1").run(10)
    assert world.await_reply(world.ask("move", "a", "n1")).ok
    world.run(until=lambda: world.online("a") == "n1", within_s=20)


def test_leader_that_missed_a_rename_does_not_start_the_old_group() -> None:
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(5)
    world.power_off("n2").run(until=lambda: world.online("web") not in (None, "n2"), within_s=10).run(5)
    take_offline(world, "web")
    web = world.cluster.groups["web"]
    world.apply_and_wait(replace(world.cluster, groups={"shop": replace(web, name="shop", nodes=("n3", "n1"))}), "n3")
    world.run(until=lambda: world.online("shop") == "n3", within_s=20)
    world.lagging = {"n2"}
    world.boot("n2").run(10).lead_elsewhere("n1").lead_elsewhere("n3").run(20)
    assert world.online("shop") == "n3" and not world.active_on("web")


@pytest.mark.parametrize("back", [True, False])
def test_groups_under_a_lagging_leader_converge_to_the_new_configuration(back: bool) -> None:
    """n2 misses that two groups have swapped their resources, and becomes the leader when n1 dies."""
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("a", on="n1").group("b", on="n1").settle().run(5)
    take_offline(world, "a", "b")
    world.lagging = {"n2"}
    groups = world.cluster.groups
    world.apply_and_wait(
        replace(
            world.cluster,
            groups={
                name: replace(groups[name], resources=groups[other].resources, nodes=("n1", "n3", "n2"))
                for name, other in (("a", "b"), ("b", "a"))
            },
        ),
        "n1",
    )
    for group in "ab":
        assert world.await_reply(world.ask("online", group)).ok
    world.run(until=lambda: world.online("a") == world.online("b") == "n1").run(5)
    world.lead_elsewhere("n1").lead_elsewhere("n3").power_off("n1").run(1)
    if back:
        world.run(5)
    world.lagging = set()
    world.run(until=lambda: world.online("a") is not None and world.online("b") is not None, within_s=30).run(10)
    for group in "ab":
        assert world.online(group) and world.entry(group).exclusive_resources == world.cluster.groups[group].holds


def test_lagging_leader_starts_nothing_with_the_old_configuration() -> None:
    """A group started there with the old configuration would keep the node from ever activating the new one."""
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("a", on="n1").group("b", on="n1").settle().run(5)
    assert world.leader() == "n1"
    take_offline(world, "a", "b")
    world.lagging = {"n1"}
    groups = world.cluster.groups
    world.apply_and_wait(
        replace(
            world.cluster,
            groups={
                "a": replace(groups["a"], resources=groups["b"].resources),
                "b": replace(groups["b"], resources=groups["a"].resources),
            },
        ),
        "n2",
    )
    for group in "ab":
        assert world.await_reply(world.ask("online", group)).ok
    world.run(5)
    assert not world.active_on("a") and not world.active_on("b")
    world.lagging = set()
    world.run(until=lambda: world.online("a") == world.online("b") == "n1", within_s=10)


@pytest.mark.parametrize("renamed", [True, False])
def test_pool_of_a_dead_host_is_imported_by_force_in_its_new_group(renamed: bool) -> None:
    world = World(1).nodes("n1", "n2", "n3").group("a", nodes=("n1",)).group("b", nodes=("n1",)).settle().run(5)
    world.power_off("n1").run(until=lambda: world.entry("a").force and world.entry("b").force, within_s=10).run(1)
    groups = world.cluster.groups
    others = {"a": "c", "b": "d"} if renamed else {"a": "b", "b": "a"}
    assert world.await_reply(
        world.apply(
            replace(
                world.cluster,
                groups={other: replace(groups[name], name=other, nodes=("n2", "n3")) for name, other in others.items()},
            ),
            "n2",
        )
    ).ok
    world.run(until=lambda: all(world.online(name) == "n2" for name in others.values()), within_s=10)


def kill_only_owner(world: World, group: str) -> World:
    """Cut the power of the only host that may run the group."""
    world.settle().run(5).power_off("n1").run(until=lambda: world.entry(group).force, within_s=10)
    return world.run(1)


def apply_groups(world: World, **groups: Group) -> None:
    assert world.await_reply(world.apply(replace(world.cluster, groups=groups), "n2")).ok
    world.run(5)


def test_pool_that_left_the_configuration_is_not_imported_by_force() -> None:
    """An operator may have imported the pool somewhere meanwhile."""
    world = World(1).nodes("n1", "n2", "n3").group("web", nodes=("n1",)).group("db", on="n2")
    groups = kill_only_owner(world, "web").cluster.groups
    apply_groups(world, db=groups["db"])
    apply_groups(world, db=groups["db"], web=replace(groups["web"], nodes=("n2", "n3")))
    world.run(20)
    assert world.online("web") is None and len(world.entry("web").failures) == 2
    world.pools["web"].export()
    assert world.await_reply(world.ask("clear", "web")).ok
    world.run(until=lambda: world.online("web"), within_s=10)


def test_pool_of_a_dead_host_is_imported_by_a_group_that_never_started() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("a", nodes=("n1",)).group("db", on="n2").group("c", nodes=("n3",))
    world.build().machines["n3"].unfit = {"c": "no device"}
    for key in world.machines:
        world.boot(key)
    world.run(until=lambda: all(map(world.online, ("a", "db")))).run(10)
    groups = world.cluster.groups
    apply_groups(world, a=groups["a"], db=groups["db"])
    world.power_off("n1").run(until=lambda: world.entry("a").force, within_s=10).run(1)
    apply_groups(world, db=groups["db"], c=replace(groups["a"], name="c", nodes=("n2", "n3")))
    world.run(until=lambda: world.online("c") == "n2", within_s=10)


def install_by_hand(world: World, new: Cluster, *keys: str) -> None:
    """Put another configuration file on these nodes, and restart their coordinators."""
    world.configurations[new.digest] = new
    for key in keys:
        world.kill_daemon(key).machines[key].cluster = new
        for group in new.groups.values():
            world.smf(key).add(group)
    world.run(10)


def test_manually_edited_configuration_takes_effect_only_when_applied() -> None:
    """Only the pool of the dead host may be imported by force."""
    world = World(1).nodes("n1", "n2", "n3").group("a", nodes=("n1",)).group("b", on="n2")
    kill_only_owner(world, "a")
    take_offline(world, "b")
    a = world.cluster.groups["a"]
    b = world.cluster.groups["b"]
    new = replace(
        world.cluster,
        source="by hand",
        groups={"a": replace(a, resources=b.resources, nodes=b.nodes), "b": replace(b, resources=a.resources)},
    )
    install_by_hand(world, new, "n2", "n3")
    assert not world.active_on("a")
    assert world.await_reply(world.apply(new, "n2")).ok
    assert world.await_reply(world.ask("online", "b")).ok
    world.run(until=lambda: world.online("a") and world.online("b"), within_s=10)


@pytest.mark.parametrize("exclusive", [True, False])
def test_assumed_group_does_not_block_the_configuration_that_it_waits_for(exclusive: bool) -> None:
    """n1 is assigned web before it has the new definition, and its coordinator restarts just then."""
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5).lead_elsewhere("n1")
    take_offline(world, "web")
    web = world.cluster.groups["web"]
    kept = web.resources[exclusive:]
    world.lagging = {"n1"}
    applied_at_once = world.apply(
        replace(world.cluster, groups={"web": replace(web, resources=tuple(replace(one, needs=()) for one in kept))}),
        "n2",
    )
    assert world.await_reply(applied_at_once).ok and world.await_reply(world.ask("online", "web")).ok
    world.run(until=lambda: world.entry("web").state == "starting").run(0.3)
    world.kill_daemon("n1").run(0.2).lagging = set()
    world.run(until=lambda: world.online("web"), within_s=20)


def test_leader_that_cannot_activate_the_configuration_steps_down() -> None:
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("web", nodes=("n2", "n3")).settle().run(5)
    assert world.leader() == "n1"
    take_offline(world, "web")
    web = world.cluster.groups["web"]
    world.lagging = {"n1"}
    new = replace(web, resources=tuple(replace(one, needs=()) for one in web.resources))
    assert world.await_reply(world.apply(replace(world.cluster, groups={"web": new}), "n2")).ok
    assert world.await_reply(world.ask("online", "web")).ok
    world.run(until=lambda: world.online("web"), within_s=20)
    assert world.leader() != "n1" and not world.resets


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("tie_breaker", ["disk", "witness", "arbiter"])
def test_owner_whose_rollout_has_failed_resigns_and_keeps_its_lease(tie_breaker: str, seed: int) -> None:
    world = getattr(ConfigurableWorld(seed).nodes("n1", "n2"), tie_breaker)()
    world.group("web", on="n1").group("db", on="n1").settle().run(5).lead_elsewhere("n2")
    take_offline(world, "web")
    world.lagging = {"n1"}
    world.apply_and_wait(with_pool(world.cluster, "web", "other"), "n2")
    assert world.await_reply(world.ask("online", "web")).ok
    version = world.invariants.latest.config_version
    world.machines["n1"].handle_event(RolloutFailed(version - 1))
    assert world.run(1).leader() == "n1"
    world.machines["n1"].handle_event(RolloutFailed(version))
    world.run(until=lambda: world.online("web") == "n2", within_s=5)
    assert world.run(3).online("db") == "n1" and not world.resets


def test_lagging_nodes_do_not_pass_the_leadership_back_and_forth() -> None:
    world = (
        ConfigurableWorld(1)
        .nodes("n1", "n2", "n3", "n4", "n5")
        .group("web", nodes=("n4", "n5"))
        .group("db", on="n1")
        .settle()
    )
    take_offline(world.run(5), "web")
    world.lagging = {"n1", "n2"}
    groups = world.cluster.groups
    new = replace(groups["web"], resources=tuple(replace(one, needs=()) for one in groups["web"].resources))
    assert world.await_reply(world.apply(replace(world.cluster, groups={**groups, "web": new}), "n5")).ok
    assert world.await_reply(world.ask("online", "web")).ok
    world.run(until=lambda: world.online("web"), within_s=30)
    assert not world.resets


@pytest.mark.parametrize("seed", range(4))
def test_node_that_learns_of_a_change_and_a_start_together_waits_for_the_configuration(seed: int) -> None:
    world = World(seed).nodes("n1", "n2", "n3").group("web", nodes=("n1", "n2")).settle().run(5).lead_elsewhere("n1")
    take_offline(world, "web")
    web = world.cluster.groups["web"]
    leader = world.leader() or ""
    new = replace(web, resources=tuple(replace(one, needs=()) for one in web.resources))
    world.cut("n1")
    began_at = world.now
    assert world.await_reply(world.apply(replace(world.cluster, groups={"web": new}), leader)).ok
    world.run(until=lambda: world.known_cluster(world.machines[leader]).groups["web"] == new)
    world.ask("online", "web", at=leader)
    world.run(max(0.0, began_at + 0.7 - world.now)).wire.heal()
    world.run(until=lambda: world.online("web"), within_s=10)
    assert world.smf(world.online("web") or "").groups["web"].resources == list(new.resources)


@pytest.mark.parametrize("late_s", [0.3, 1.0])
def test_host_that_was_off_during_a_change_does_not_start_with_its_old_file(late_s: float) -> None:
    world = (
        ConfigurableWorld(1).nodes("n1", "n2", "n3").group("web", nodes=("n1",)).group("db", on="n2").settle().run(5)
    )
    take_offline(world, "web")
    world.power_off("n1").run(10)
    groups = world.cluster.groups
    new = replace(groups["web"], resources=tuple(replace(one, needs=()) for one in groups["web"].resources))
    apply_groups(world, db=groups["db"], web=new)
    assert world.await_reply(world.ask("online", "web")).ok
    world.run(3).lagging = {"n1"}
    world.boot("n1").run(until=lambda: world.joined("n1")).run(late_s).lagging = set()
    world.run(until=lambda: world.online("web") == "n1", within_s=20)
    assert world.smf("n1").groups["web"].resources == list(new.resources)


def test_host_with_a_manually_edited_file_does_not_start_a_group_that_differs() -> None:
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("a", nodes=("n1",)).group("b", on="n2").settle().run(5)
    groups = world.cluster.groups
    world.power_off("n1").run(5).lagging = {"n1"}
    world.machines["n1"].cluster = replace(
        world.cluster,
        source="by hand",
        groups={"a": replace(groups["a"], resources=groups["b"].resources), "b": groups["b"]},
    )
    world.boot("n1").run(until=lambda: world.joined("n1")).run(5)
    assert not world.active_on("a") and world.online("b") == "n2"


def test_pool_moved_by_hand_waits_for_the_fencing_of_its_last_host() -> None:
    """That host is frozen, and its fence device does not answer."""
    world = World(1).nodes("n1", "n2", "n3").fence("n1").group("a", on="n1").group("b", nodes=("n2", "n3")).settle()
    world.run(5).lead_elsewhere("n1").devices["n1"].failing = True
    take_offline(world, "b")
    world.freeze("n1").run(10)
    a = world.cluster.groups["a"]
    b = world.cluster.groups["b"]
    new = replace(
        world.cluster,
        source="by hand",
        groups={"a": replace(a, resources=b.resources), "b": replace(b, resources=a.resources)},
    )
    install_by_hand(world, new, "n2", "n3")
    assert world.await_reply(world.apply(new, "n2")).ok
    assert world.await_reply(world.ask("online", "b")).ok
    world.run(10)
    assert not world.smf("n2").active and not world.smf("n3").active
    assert world.entry("b").epoch == 1  # no start has been attempted
    world.devices["n1"].repair()
    world.run(until=lambda: world.online("a") and world.online("b"), within_s=60)


def test_leader_that_missed_the_removal_of_a_group_does_not_start_it() -> None:
    """The group never started, so the ledger alone cannot tell it from a new group."""
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("db", on="n2").group("c", nodes=("n1",)).build()
    world.machines["n1"].unfit = {"c": "no device"}
    for key in world.machines:
        world.boot(key)
    world.run(until=lambda: world.online("db") == "n2").run(10)
    world.lagging = {"n1"}
    apply_groups(world, db=world.cluster.groups["db"])
    while world.leader() != "n1":
        world.lead_elsewhere(world.leader() or "")
    world.machines["n1"].unfit = {}
    world.machines["n1"].handle_event(PreflightChecked({}))
    world.run(20)
    assert not world.active_on("c")


def test_node_waits_for_a_pending_configuration_before_it_starts_a_group() -> None:
    """The change affects no exclusive resource, so the ledger does not show it."""
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(5).lead_elsewhere("n1")
    take_offline(world, "web")
    web = world.cluster.groups["web"]
    new = replace(web, resources=tuple(replace(one, needs=()) for one in web.resources))
    world.lagging = {"n1"}
    assert world.await_reply(world.apply(replace(world.cluster, groups={"web": new}), "n2")).ok
    assert world.await_reply(world.ask("online", "web")).ok
    world.run(0.5).lagging = set()
    world.run(until=lambda: world.online("web") == "n1", within_s=10)
    assert world.smf("n1").groups["web"].resources == list(new.resources)


def test_new_group_moves_on_if_its_node_never_gets_the_configuration() -> None:
    """The node's coordinator restarts meanwhile, and assumes that it runs the groups that the ledger assigns to it."""
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("a", on="n3").settle().run(5).lead_elsewhere("n1")
    world.lagging = {"n1"}
    world.apply_and_wait(with_group(world.cluster, "new", ("n1", "n2"), False, "auto"), "n2")
    assert world.entry("new").owner == "n1"
    world.kill_daemon("n1").run(until=lambda: world.online("new") == "n2", within_s=15)


def test_apply_on_a_node_without_the_active_configuration_is_refused() -> None:
    """From that node's outdated view, the change would not affect a running group."""
    world = ConfigurableWorld(1).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(5).lead_elsewhere("n1")
    before = world.cluster
    world.lagging = {"n1"}
    world.apply_and_wait(with_group(before, "db", ("n2", "n3"), True, "manual"), "n2")
    reply = world.await_reply(world.apply(replace(before, source="another"), "n1"))
    assert not reply.ok and "has become active" in reply.text and world.online("db") == "n2"


def test_change_to_a_group_that_came_online_meanwhile_is_refused() -> None:
    """The group was still offline when the change was submitted."""
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(5)
    ask = world.apply(replace(world.cluster, groups={}), "n3")
    reply = world.await_reply(ask)
    assert not reply.ok and "group web: its resources cannot change while it is not offline" in reply.text


def test_group_removed_from_the_configuration_can_be_taken_offline() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(5)
    ledger = world.invariants.latest
    assert "web" in ledger.groups
    world.machines[world.leader() or ""].node._state.cluster = replace(world.cluster, groups={})  # type: ignore[union-attr]
    assert world.await_reply(world.ask("offline", "web")).ok


@pytest.mark.parametrize("seed", range(1, 5))
def test_disk_replaces_the_ping_targets_only_while_both_nodes_are_up(seed: int) -> None:
    """Otherwise the node that missed the change would rely on the ping targets, and the other on the disk."""
    world = World(seed).nodes("n1", "n2").arbiter().group("web", on="n1").group("db", on="n2").settle().run(5)
    world.power_off("n2").run(until=lambda: world.online("db") == "n1", within_s=10).run(10)
    disk = DiskHolder("disk1", "/dev/rdsk/disk1")
    assert world.await_reply(world.apply(replace(world.cluster, arbiter=None, holders={"disk1": disk}), "n1")).ok
    world.run(10)
    assert voters.ARBITER in world.voters() and world.pings is not None
    world.pings.unreached = {"n1"}
    world.cut("n1", "n2").boot("n2").run(60)
    assert len(world.active_on("web")) == len(world.active_on("db")) == 1
    world.pings.unreached = set()
    world.heal().run(until=lambda: all(map(world.online, ("web", "db"))), within_s=120)


@pytest.mark.parametrize("seed", range(1, 5))
def test_ping_targets_do_not_replace_a_disk_while_a_node_is_down(seed: int) -> None:
    world = World(seed).nodes("n1", "n2").disk().group("web", on="n1").group("db", on="n2").settle().run(5)
    world.power_off("n2").run(until=lambda: world.online("db") == "n1", within_s=10).run(10)
    pings = PingArbiter(("10.0.0.254",))
    assert world.await_reply(world.apply(replace(world.cluster, holders={}, arbiter=pings), "n1")).ok
    world.run(10)
    assert set(world.voters()) == {"n1", "n2", "disk1"} and not world.resets


@pytest.mark.parametrize("seed", range(1, 5))
def test_new_nodes_do_not_form_a_second_cluster(seed: int) -> None:
    """The new nodes are a majority of the new file, and cannot reach the old node, which has the ledger and
    runs alone.
    """
    world = World(seed).nodes("n1", "n2", "n3").group("web", on="n1").build()
    before = replace(
        world.cluster,
        nodes={"n1": world.cluster.nodes["n1"]},
        source="the file before",
        groups={"web": replace(world.cluster.groups["web"], nodes=("n1",))},
    )
    world.configurations[before.digest] = world.machines["n1"].cluster = before
    world.invariants.ballots.holders = frozenset(voters.configured_names(before))
    world.boot("n1").run(until=lambda: world.online("web") == "n1").run(5)
    world.cut("n1", "n2", "n3").boot("n2").boot("n3").run(60)
    assert world.online("web") == "n1" and not world.machines["n2"].node.ledger.version  # type: ignore[union-attr]
