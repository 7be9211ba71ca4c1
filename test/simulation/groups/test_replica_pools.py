"""A local pool that is dead, hung, full or damaged, on the owner or on a standby. D2 judges every start."""

import pytest

from simulation.groups.test_replicas import await_online, in_step, losses, owner_led_by, record
from simulation.hardware.health_checks import ResourceFault
from sundog.config.model import Timing
from sundog.config.replicas import DEFAULT_EVERY_S
from sundog.kinds import MOVE

TIGHT_MAX_LOSS_S = Timing().smallest_max_loss_s(DEFAULT_EVERY_S) + DEFAULT_EVERY_S
#: A health check may take much longer than the default `max_loss` to find the pool.
CHECK_DELAY_S = 15.0


def with_dead_owner(world):
    world.machines["n1"].monitor.slow_s = CHECK_DELAY_S
    world.replication.pools.kill("n1")
    return world


def hung_then_dead():
    world = in_step()
    world.replication.pools.hung.add("n1")
    world.run(15).replication.pools.kill("n1")
    return world.run(8)


def accept_loss(world, node):
    return world.await_reply(world.replication.accept_loss("db", node))


@pytest.mark.parametrize("leader", ["n1", "another"])
def test_a_dead_pool_fails_over_with_a_tight_bound(leader):
    world = await_online(with_dead_owner(owner_led_by(leader, max_loss_s=TIGHT_MAX_LOSS_S).run(3)), "n2")
    assert losses(world)[0] < 1.5 and world.resets == 1


def test_a_standby_that_was_dropped_for_a_late_report_is_in_step_again():
    world = with_dead_owner(in_step(max_loss_s=TIGHT_MAX_LOSS_S).run(3)).run(3)
    world.replication.hung.add("n1")
    world.run(until=lambda: not record(world).in_step, within_s=2.5).replication.hung.clear()
    await_online(world, "n2")


def test_a_pool_that_comes_back_counts_its_new_writes():
    owners = []
    for after_s in (0.2, 1.5, 4.5):
        world = with_dead_owner(in_step().run(3)).run(8)
        world.replication.cut.add("n1")
        world.replication.pools.revive("n1")
        owners.append(world.run(after_s).cut("n1").run(5).online("db"))
    assert (owners[0], owners[-1]) == ("n2", None)


def test_a_pool_that_comes_back_unobserved_counts_as_written():
    world = with_dead_owner(in_step().run(3)).run(2)
    world.replication.hung.add("n1")
    world.replication.pools.revive("n1")
    world.run(8).replication.pools.kill("n1")
    world.replication.hung.clear()
    assert (record(world.run(25)).in_step, world.resets) == ((), 0)


def test_a_pool_that_hung_before_it_died_fails_over_only_with_consent():
    world = hung_then_dead()
    assert (world.entry("db").owner, world.resets) == ("n1", 0)
    assert "sundog group online db --accept-loss" in world.entry("db").reason
    assert accept_loss(world, "n2").ok
    assert losses(await_online(world, "n2"))[0] > 15 and world.resets == 1


def test_consent_moves_a_group_whose_disks_only_hang_once_it_is_unhealthy():
    world = in_step()
    world.replication.pools.hung.add("n1")
    assert not accept_loss(world.run(15), "n2").ok
    world.resource_faults.begin(ResourceFault(MOVE, host="n1"))
    assert "--accept-loss" in world.run(5).entry("db").reason
    assert accept_loss(world, "n2").ok
    await_online(world, "n2")


@pytest.mark.parametrize("obstacle", ["dead standby", "no quorum"])
def test_consent_resets_no_host_in_vain(obstacle):
    world = hung_then_dead()
    world.replication.pools.kill("n2") if obstacle == "dead standby" else world.power_off("n3")
    assert not accept_loss(world.run(10), "n2").ok
    assert "--accept-loss" not in world.entry("db").reason and world.run(5).resets == 0


def test_a_standby_with_a_dead_pool_is_no_target():
    world = in_step(("n1", "n2", "n3")).run(3)
    epoch = world.entry("db").epoch
    world.replication.pools.kill("n2")
    assert await_online(with_dead_owner(world), "n3").entry("db").epoch == epoch + 1


@pytest.mark.parametrize("node", ["n1", "n2"])
@pytest.mark.parametrize("fault", ["hung", "full", "damaged"])
def test_a_pool_that_may_take_writes_but_no_rounds_allows_no_failover(fault, node):
    world = in_step()
    getattr(world.replication if fault == "full" else world.replication.pools, fault).add(node)
    assert world.run(8).power_off("n1").run(6).online("db") is None


@pytest.mark.parametrize("silent_s", [0, 8])
def test_a_standby_that_cannot_import_its_pool_does_not_become_the_source(silent_s):
    world = in_step().run(5).power_off("n1").power_off("n2")
    world.replication.without_pool.update(("n1", "n2"))
    world.replication.hung.add("n2")
    world.run(10).boot("n1").boot("n2").run(silent_s).replication.hung.clear()
    assert record(world.run(90)).source == "n1"
    world.replication.without_pool.clear()
    assert not losses(world.run(until=lambda: world.online("db"), within_s=120))


def test_a_standby_takes_over_as_soon_as_it_can_read_its_copy():
    world = in_step(max_loss_s=300.0).run(5)
    world.replication.without_pool.add("n2")
    assert record(world.run(1.2).power_off("n1").run(30)).source == "n1"
    world.replication.without_pool.clear()
    await_online(world, "n2", 5)
