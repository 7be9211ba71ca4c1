"""The troubles of the availability matrix. Each returns when it has passed, or when a lasting fault has begun."""

import asyncio
from contextlib import contextmanager

from virtual.availability.service import BOOT_S, GROUP

#: How long a cluster must refuse to serve where that would be unsafe.
_REFUSAL_S = 300.0


@contextmanager
def _changed(objects, field, value):
    before = [getattr(one, field) for one in objects]
    for one in objects:
        setattr(one, field, value)
    yield
    for one, old in zip(objects, before):
        setattr(one, field, old)


def _failing_starts(machines, resource="app"):
    return _changed([one.resource(GROUP, resource) for one in machines], "start_error", "injected")


def _on_all_hosts(service, field, problem):
    return _changed([one.smf for one in service.machines], field, {GROUP: problem})


async def _boot(*machines):
    for machine in machines:
        machine.power_on()
    await asyncio.sleep(BOOT_S)


async def _expect_refusal(service):
    for _ in range(int(_REFUSAL_S)):
        await asyncio.sleep(1)
        assert not any(one.active_groups() for one in service.machines), "the group starts, which is unsafe"


# ---- what has happened before the trouble


async def peer_down(service):
    standby = service.standbys[-1]
    standby.shut_down()
    await service.cluster.until(lambda: not standby.is_on, 60)
    await service.settle()


async def _move(service, node):
    if node != service.owner.name:
        await service.cluster.operator.require(service.owner, f"group move {GROUP} --node {node}")


async def on_leader(service):
    await _move(service, service.owner.run.node.leader)
    await service.settle()


async def off_leader(service):
    await _move(service, next(one.name for one in service.machines if one.name != one.run.node.leader))
    await service.settle()


async def failed_over(service):
    first = service.owner
    with _failing_starts([first]):
        await crash(service)
        await service.cluster.until(lambda: service.owner is not first, 60)
    await asyncio.sleep(120)


async def crashed_twice(service):
    for _ in range(2):
        await crash(service)
        await service.settle()


# ---- the application


async def crash(service):
    service.owner.smf.end_processes(GROUP, "app")


async def breaks_on_owner(service):
    service.owner.resource(GROUP, "app").start_error = "injected"
    await crash(service)


async def breaks_on_two(service):
    service.machines[0].resource(GROUP, "app").start_error = "injected"
    await breaks_on_owner(service)


async def starts_fail(service, seconds):
    with _failing_starts(service.machines):
        await crash(service)
        await asyncio.sleep(seconds)


async def checks_fail(service, seconds):
    with _changed([service], "has_backend", False):
        await asyncio.sleep(seconds)


async def checks_and_starts_fail(service, seconds):
    with _failing_starts(service.machines):
        await checks_fail(service, seconds)


async def slow_stop(service, seconds):
    service.owner.resource(GROUP, "app").stop_s = seconds
    service.begin_move()
    await asyncio.sleep(seconds)
    assert not service.find_server()


# ---- hosts


async def owner_dies(service):
    service.cut_power(service.owner)


async def _stall(machine, seconds):
    machine.pause()
    await asyncio.sleep(seconds)
    machine.resume()


async def owner_stalls(service, seconds):
    await _stall(service.owner, seconds)


async def standby_stalls(service, seconds):
    await _stall(service.standbys[0], seconds)


async def blackout(service):
    service.cut_power(*service.machines)
    await _boot(*service.machines)


async def only_owner_returns(service):
    service.cut_power(*service.machines)
    await _boot(service.owner)


async def only_standby_returns(service):
    service.cut_power(*service.machines)
    await _boot(service.standbys[0])


async def late_licence(service, seconds):
    with _failing_starts(service.machines):
        await blackout(service)
        await asyncio.sleep(seconds)


async def late_san(service, seconds):
    no_quorum_disk = _changed(service.cluster.devices.values(), "error", "no such device")
    no_pool = _on_all_hosts(service, "problems", "data: no such pool")
    with no_quorum_disk, no_pool, _failing_starts(service.machines, "data"):
        await blackout(service)
        await asyncio.sleep(seconds)


# ---- networks and devices


async def networks_cut(service, seconds):
    """Cut every network. Only a quorum disk can still be reached."""
    service.cluster.partition(["w1"], *([one.name] for one in service.machines))
    await asyncio.sleep(seconds)
    service.cluster.heal()


async def networks_cut_twice(service, seconds):
    await networks_cut(service, seconds)
    await asyncio.sleep(30)
    await networks_cut(service, seconds)


async def public_switch_away(service, seconds):
    service.cluster.partition(*([one.name] for one in service.machines), link="public")
    for machine in service.machines:
        machine.set_link(False)
    with _changed([service], "has_public_network", False):
        await asyncio.sleep(seconds)
    for machine in service.machines:
        machine.set_link(True)
    service.cluster.heal()


async def array_hangs(service, seconds):
    with _changed([service.cluster.devices["disk1"]], "is_hung", True):
        await asyncio.sleep(seconds)


async def witness_away(service, seconds):
    with _changed([service.cluster.devices["w1"]], "error", "connection refused"):
        await asyncio.sleep(seconds)


async def fence_device_away(service, seconds):
    with _changed([service.owner], "fence_device_answers", False):
        await owner_dies(service)
        await asyncio.sleep(seconds)


# ---- troubles in which safety forbids a start until the owner has returned


async def fence_device_dies_with_owner(service):
    with _changed([service.owner], "fence_device_answers", False):
        await owner_dies(service)
        await _expect_refusal(service)
    service.owner.power_on()


async def fence_device_dies_in_blackout(service):
    with _changed([service.owner], "fence_device_answers", False):
        await only_standby_returns(service)
        await _expect_refusal(service)
    service.owner.power_on()


async def standby_returns_first(service):
    await only_standby_returns(service)
    await _expect_refusal(service)
    await _boot(service.owner)
