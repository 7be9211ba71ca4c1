"""The faults of virtual/faults.py in shorter form, and those of applications, which the client feels."""

import asyncio
import re
from contextlib import suppress

from virtual.faults import Faults
from virtual.judge.applications import FAILS, NEEDS, NEVER_ANSWERS
from virtual.judge.shapes import add_frequent_checks
from virtual.operators import Command

_COMMANDS = """
group move {group} --node {node}
group move {group}
group restart {group}
group clear {group}
group suspend {group} --for 8s --reason test
resource restart {group}.{resource}
resource suspend {group}.{resource} --for 8s --reason test
node drain {node} --for 8s --reason test
monitor freeze web.page --for 8s --reason test
rollback --yes
balance --yes
""".strip().splitlines()
SUSPENSION_S = 8.0  # as in these commands
_PROGRAMS = {"web": "/opt/app", "db": "/opt/db"}


class ClientFaults(Faults):
    """`fail_check` is left out, because it makes a check lie."""

    #: A change of the timeout needs an operator if it reaches a node without a coordinator.
    changes = ("app", "server", "cache")
    stoppable = (("db", "cache"),)  # the client needs all others
    extra_resource = add_frequent_checks(Faults.extra_resource)

    def __init__(self, cluster, script, client):
        super().__init__(cluster, script)
        self.client = client
        self.commands = cluster.operator.commands
        self.has_set_clock = False
        self.harmless = [*[self.command] * 3, self.take_offline, self.refuse_stop, self.apply, self.apply_defect]
        self.harmless.append(self.stop_resource)
        self.of_resources.remove(self.fail_check)
        self.of_resources += [self.hang, self.break_application, self.break_everywhere, self.warm_up_slowly]
        self.of_resources += [self.hang_silently, self.stall_backend, self.block_clients]
        self.of_daemons.append(self.restart_monitord)
        self.of_hardware += [self.cut_power, self.cut_power_of_several, self.lose_quorum]
        #: These take the duration as their second argument.
        self.lasting = [self.break_everywhere, self.stall_backend, self.block_clients, self.lose_quorum]
        self.lasting += [self.prevent_starts, self.stay_off]
        if cluster.config.sites:
            self.harmless += [self.switch_sites] * 2
            self.of_hardware += [self.cut_wan, self.lose_site] * 2
            self.lasting += [self.cut_wan, self.lose_site]
        if cluster.config.arbiter:  # a split brain is documented if both nodes reach the targets, but not each other
            self.of_hardware = [one for one in self.of_hardware if one not in (self.partition, self.degrade)]
            self.of_hardware.append(self.unplug)

    def find_suspension_end(self, group, at):
        """Return the latest end of the group's suspensions that were ordered before that time."""
        ends = [
            ended_at + SUSPENSION_S
            for words, _, began_at, ended_at in self.commands
            if words[1] in ("suspend", "freeze") and words[2].partition(".")[0] == group and began_at < at
        ]
        return max(ends, default=0.0)

    def is_offline_on_request(self, outage, at):
        """Return whether an operator has stopped the group, one that it needs or all nodes, in the outage so far."""
        return self.find_last_stop_request(outage, at) is not None

    def find_last_stop_request(self, outage, at):
        """Return when the last of those requests ended, or None."""
        groups = [outage.group, *self.cluster.config.groups[outage.group].rules.after]
        spans = [span for words, _, *span in self.commands if words[1] == "offline" and words[2] in groups]
        spans += self.client.shutdowns.spans
        return max((end for begin, end in spans if begin < at and outage.began_at < end), default=None)

    async def _last(self):
        await asyncio.sleep(self.script.duration((1, 5, self.client.timeout_s + 8)))

    async def _outlast_timeout(self, seconds):
        await asyncio.sleep(seconds or self.client.timeout_s + self.script.uniform("beyond_timeout_s", 0, 15))

    def _choose_group(self):
        return self.script.choice("group", list(NEEDS))

    def _choose_application(self):
        group = self._choose_group()
        return self.client.applications[group][self.client.hosts[group]]

    # ---- operators

    async def command(self, machine, forms=_COMMANDS):
        await super().command(machine, forms)

    async def _run_if_on(self, machine, line):
        if machine.is_on:
            await self.run_command(machine, line)

    async def take_offline(self, machine):
        group = self._choose_group()
        await self.run_command(machine, f"group offline {group}")
        await self._last()
        await self._run_if_on(machine, f"group online {group}")

    async def stop_resource(self, machine):
        """Add the resource if need be. Its stop must cause no downtime and no alarm."""
        source = machine.run.node.cluster.source
        if self.extra_resource not in source:
            number = self.script.choice("number", range(1, 10**6))
            await self._apply(machine, f"cache-{number}", source + self.extra_resource)
        if machine.is_on:
            await super().stop_resource(machine)

    async def refuse_stop(self, machine):
        """Move web while a shell keeps its pool busy."""
        host = self.cluster[self.client.hosts["web"]].smf
        host.holders = lambda group, name: ["4711 (bash)"] if name == "data" else []
        await self.run_command(machine, "group move web")
        host.holders = lambda group, name: []

    async def apply_defect(self, machine, group=None, defect=None, option=None):
        """Apply a defective start command. It is repaired when `apply` ends, in case that has not rolled it back."""
        program = _PROGRAMS[group or self._choose_group()]
        number = self.script.choice("number", range(1, 10**6))
        self.client.defects[f"{program} {number}"] = defect or self.script.choice("defect", (FAILS, NEVER_ANSWERS))
        source = re.sub(rf"{program} \d+", f"{program} {number}", machine.run.node.cluster.source)
        option = option or ("--rollback" if number % 4 else "--no-rollback")
        await self._apply(machine, f"defect-{number}", source, option)
        del self.client.defects[f"{program} {number}"]

    async def svcadm(self, machine):
        """Disable the service of a group on its owner, which takes the group offline."""
        group = self._choose_group()
        owner = self.cluster[self.client.hosts[group]]
        if owner.runs(group):
            now = self.cluster.scheduler.now
            self.taken_offline.add(group)
            owner.smf.stop([owner.smf.find_unit(group)])
            pause = asyncio.ensure_future(self._last())
            application = self.client.applications[group][owner.name]
            with suppress(AssertionError):  # the order needs a leader, and is lost with its coordinator
                await self.cluster.until(lambda: not application.is_started, 2 * self.client.timeout_s)
            self.commands.append(Command(["group", "offline", group], None, now, self.cluster.scheduler.now + 2))
            await pause

    async def switch_sites(self, machine):
        await self.run_command(machine, "site switchover west --yes")
        await self._last()
        await self._run_if_on(machine, "site switchover east --yes")

    # ---- applications

    async def _exercise_method(self, machine, group):
        verb = self.script.choice("verb", ("move", "restart"))
        await self._run_if_on(machine, f"group {verb} {group}")
        await self._last()

    async def _fail_requests(self, group, seconds):
        await self.break_for(self.client.applications[group].values(), seconds)

    async def hang(self, machine):
        self._choose_application().is_hung = True

    async def break_application(self, machine):
        await self.break_for([self._choose_application()], self.script.uniform("seconds", 0, 16))

    async def break_everywhere(self, machine, seconds=None):
        await self._fail_requests(self._choose_group(), seconds or self.script.uniform("seconds", 0, 25))

    async def hang_silently(self, machine):
        application = self._choose_application()
        application.is_hung = True
        application.is_silent = True

    async def stall_backend(self, machine, seconds=None, group=None):
        """Let requests time out on every node, although the processes run."""
        group = group or self._choose_group()
        for one in self.client.applications[group].values():
            one.is_silent = True
        await self._fail_requests(group, seconds or self.script.uniform("seconds", 0, 25))

    async def block_clients(self, machine, seconds=None, group=None):
        applications = self.client.applications[group or self._choose_group()].values()
        for one in applications:
            one.blockages += 1
        await asyncio.sleep(seconds or self.script.uniform("seconds", 0, 25))
        for one in applications:
            one.blockages -= 1

    async def prevent_starts(self, machine, seconds):
        group = self._choose_group()
        self._crash(group, NEEDS[group][-1])
        await self._fail_starts_during(group, NEEDS[group][-1], asyncio.sleep(seconds))

    def _draw_trouble_s(self):
        return self.script.duration((5, 30))

    async def break_for(self, applications, seconds):
        for one in applications:
            one.breakages += 1
        await asyncio.sleep(seconds)
        for one in applications:
            one.breakages -= 1

    async def warm_up_slowly(self, machine):
        for one in self.client.applications["web"].values():
            one.warm_up_s = self.script.uniform("warm_up_s", 0, 4)
        await self.command(machine, ("group move web", "resource restart web.app"))

    # ---- hardware

    async def cut_power_of_several(self, machine):
        names = [one.name for one in self.cluster.machines if one.is_on]
        chosen = self.script.draw(
            "hosts", lambda random: random.sample(names, max(len(names) - random.randrange(2), 1))
        )
        await asyncio.gather(*(self.cut_power(self.cluster[name]) for name in chosen))

    async def stay_off(self, machine, seconds):
        machine.power_off()
        await self._outlast_timeout(seconds)
        machine.power_on()

    async def lose_quorum(self, machine, seconds=None):
        """Cut every node off from all other voters."""
        await self._separate([[name] for name in self._list_voters()], seconds)

    async def unplug(self, machine):
        await self._separate([[machine.name], [name for name in self._list_voters() if name != machine.name]], None)

    async def cut_wan(self, machine, seconds=None):
        west = self.cluster.config.sites["west"]
        await self._separate([west, [name for name in self._list_voters() if name not in west]], seconds)

    async def lose_site(self, machine, seconds=None):
        east = [self.cluster[name] for name in self.cluster.config.sites["east"]]
        await asyncio.gather(self.cut_wan(machine, seconds), *(self.stay_off(one, seconds) for one in east))

    def _list_voters(self):
        config = self.cluster.config
        return [*config.nodes, *self.cluster.devices, *(config.arbiter.targets if config.arbiter else ())]

    async def _separate(self, sides, seconds):
        self.cluster.partition(*sides)
        await self._outlast_timeout(seconds)
        self.cluster.heal()

    async def set_clock(self, machine):
        self.has_set_clock = True
        await super().set_clock(machine)
