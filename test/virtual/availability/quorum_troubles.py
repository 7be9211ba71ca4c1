"""Troubles of networks, clocks and quorum devices, some of them during the maintenance of a standby."""

import asyncio

from virtual.availability import troubles


async def _pause_device(service, seconds):
    pause = troubles.array_hangs if "disk1" in service.cluster.devices else troubles.witness_away
    await pause(service, seconds)


async def device_pauses_as_standby_is_off(service, seconds):
    standby = service.standbys[0]
    await service.cluster.operator.require(service.owner, f"node drain {standby.name} --reason patching")
    standby.shut_down()
    await service.cluster.until(lambda: not standby.is_on, 60)
    await _pause_device(service, seconds)


async def standby_returns_during_pause(service, seconds):
    service.cluster.scheduler.call_later(20, service.standbys[0].boot)
    await _pause_device(service, seconds)


async def device_pauses_as_standby_returns(service, seconds):
    service.standbys[0].boot()
    await asyncio.sleep(0.5)
    await _pause_device(service, seconds)


async def standby_shuts_down_during_pause(service, seconds):
    service.cluster.scheduler.call_later(15, service.standbys[0].shut_down)
    await _pause_device(service, seconds)


async def coordinator_restarts_during_pause(service, seconds):
    service.cluster.scheduler.call_later(10, service.owner.kill)
    await _pause_device(service, seconds)


async def device_is_slow(service, seconds):
    (device,) = service.cluster.devices.values()
    device.delay_s = 1.5
    await asyncio.sleep(seconds)
    device.repair()


async def packets_are_lost(service, seconds):
    service.cluster.network.loss = 0.3
    await asyncio.sleep(seconds)
    service.cluster.network.restore_quality()


async def networks_flap(service, seconds):
    for _ in range(seconds // 5):
        await troubles.networks_cut(service, 3)
        await asyncio.sleep(2)


async def _cut_one_way(service, sender, receiver, seconds):
    service.cluster.network.cut(sender.name, receiver.name)
    await asyncio.sleep(seconds)
    service.cluster.heal()


async def standby_is_deaf(service, seconds):
    await _cut_one_way(service, service.owner, service.standbys[0], seconds)


async def standby_is_mute(service, seconds):
    await _cut_one_way(service, service.standbys[0], service.owner, seconds)


async def clocks_step(service):
    for step_s in 3600, -7200:
        for machine in service.machines:
            machine.clock.step(step_s)
            await asyncio.sleep(2)


async def all_hosts_stall(service, seconds):
    for machine in service.machines:
        machine.pause()
    await asyncio.sleep(seconds)
    for machine in service.machines:
        machine.resume()
