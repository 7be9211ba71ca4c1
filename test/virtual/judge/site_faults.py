"""The faults of a machine room: cables, switches, routers and a UPS. Each parameter is drawn unless it is given."""

import asyncio

from virtual.cabling import BOTH, PUBLIC
from virtual.judge.applications import NEEDS
from virtual.judge.faults import ClientFaults

#: The error of a quorum device that has been shut down in order.
SHUT_DOWN = "it has shut down"
#: The ports of a switch return within this time of each other.
PORT_SPREAD_S = 12.0
_LINKS = ([PUBLIC], [PUBLIC], BOTH, BOTH, BOTH, ["private"])
#: A cut ends before it is detected, at about that time, or after the groups must have moved.
_CUT_RANGES_S = ((1, 12), (12, 26), (12, 26), (41, 44))


class SiteFaults(ClientFaults):
    """These need `client.cabling`."""

    def __init__(self, cluster, script, client):
        super().__init__(cluster, script, client)
        self._cabling = client.cabling
        self.of_network = [*[self.pull_cables, self.drop_traffic] * 2, self.flap, self.reboot_switch]
        self.of_network.append(self.reboot_router)
        self.of_site = [*self.of_network, *[self.shut_down_by_ups] * 2]
        #: The faults that join those of the site.
        self.companions = [self.move, self.end_processes, self.kill, self.cut_power, self.reboot, self.pause_devices]

    # ---- the network

    async def pull_cables(self, machine, seconds=None, links=None):
        await self._cut(self._cabling.pull_cables, machine, seconds, links)

    async def drop_traffic(self, machine, seconds=None, links=None):
        await self._cut(self._cabling.drop_traffic, machine, seconds, links)

    async def _cut(self, fault, machine, seconds, links):
        seconds = seconds or self.script.draw("seconds", lambda random: random.uniform(*random.choice(_CUT_RANGES_S)))
        with fault(machine.name, links or self.script.choice("links", _LINKS)):
            await asyncio.sleep(seconds)

    async def flap(self, machine, seconds=None):
        seconds = seconds or self.script.uniform("seconds", 15, 40)
        fault = getattr(self._cabling, self.script.choice("kind", ("pull_cables", "drop_traffic")))
        links = self.script.choice("links", _LINKS)
        period_s = self.script.uniform("period_s", 2, 15)
        down_s = period_s * self.script.choice("duty", (0.2, 0.5, 0.8, 0.9))
        for _ in range(round(seconds / period_s)):
            await self._cut(fault, machine, down_s, links)
            await asyncio.sleep(period_s - down_s)

    async def reboot_switch(self, machine, seconds=None, links=None, lags_s=None):
        """Take all links down. Each returns after its own lag, and all forward only a little later."""
        seconds = seconds or self.script.uniform("seconds", 3, 15)
        links = links or self.script.choice("links", ([PUBLIC], BOTH))
        learning_s = self.script.choice("learning_s", (0, 4))
        names = list(self.cluster.config.nodes)
        lags_s = lags_s or self.script.draw("lags_s", lambda random: [random.uniform(0, PORT_SPREAD_S) for _ in names])

        async def restart_port(name, lag_s):
            with self._cabling.drop_traffic(name, links):
                await self.pull_cables(self.cluster[name], seconds + lag_s, links)
                await asyncio.sleep(learning_s)

        await asyncio.gather(*map(restart_port, names, lags_s))

    async def reboot_router(self, machine, seconds=None):
        with self._cabling.drop_traffic("router"):
            await asyncio.sleep(seconds or self.script.uniform("seconds", 5, 30))

    # ---- power

    async def shut_down_by_ups(self, machine, delays_s=None, stop_s=None):
        """Shut down some or all nodes and quorum devices, each after its delay. The power returns when all are off."""

        def draw_delays(random):
            names = [*self.cluster.config.nodes, *self.cluster.devices]
            chosen = random.sample(names, random.choice((len(names), random.randint(1, len(names)))))
            return {name: random.uniform(0, random.choice((0.5, 5))) for name in chosen}

        delays_s = delays_s or self.script.draw("delays_s", draw_delays)
        stop_s = stop_s or self.script.choice("stop_s", (0.5, 5, 20))
        nodes = [one for one in self.cluster.machines if one.name in delays_s]
        applications = [one.resource(group, names[-1]) for one in nodes for group, names in NEEDS.items()]
        for one in applications:
            one.stop_s += stop_s
        await asyncio.gather(*map(self._shut_down, delays_s, delays_s.values()))
        for one in applications:
            one.stop_s -= stop_s
        await asyncio.sleep(1)
        for one in nodes:
            one.power_on()
        for name in delays_s.keys() & self.cluster.devices.keys():
            self.cluster.devices[name].error = ""

    async def _shut_down(self, name, delay_s):
        await asyncio.sleep(delay_s)
        self.cluster.note(name, "the UPS shuts it down")
        if name in self.cluster.devices:
            self.cluster.devices[name].error = SHUT_DOWN
            return
        machine = self.cluster[name]
        if machine.is_on and not machine.is_shutting_down:
            machine.shut_down()
        while machine.is_shutting_down:
            await asyncio.sleep(0.1)

    # ---- companions

    async def move(self, machine):
        await self.command(machine, ("group move {group}",))

    async def pause_devices(self, machine):
        for device in self.cluster.devices.values():
            device.is_hung = True
        await asyncio.sleep(self.script.uniform("seconds", 1, 7))
        for device in self.cluster.devices.values():
            device.is_hung = False
