"""The faults of virtual/faults.py in shorter form, and those of applications, which the client feels."""

import asyncio
import re

from virtual.faults import Faults
from virtual.judge.applications import FAILS, NEEDS, NEVER_ANSWERS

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

    def __init__(self, cluster, random, client):
        super().__init__(cluster, random)
        self.client = client
        self.commands = []  # for each that has ended: its words, its exit status, and when it began and ended
        self.has_set_clock = False
        self.harmless = [*[self.command] * 3, self.take_offline, self.refuse_stop, self.apply, self.apply_defect]
        self.of_resources.remove(self.fail_check)
        self.of_resources += [self.hang, self.break_application, self.break_everywhere, self.warm_up_slowly]
        self.of_daemons.append(self.restart_monitord)
        self.of_hardware += [self.cut_power, self.cut_power_of_several]

    async def _last(self):
        await asyncio.sleep(self.random.uniform(0, self.random.choice((1, 5, 12))))

    def _choose_group(self):
        return self.random.choice(list(NEEDS))

    def _choose_application(self):
        group = self._choose_group()
        return self.client.applications[group][self.client.hosts[group]]

    # ---- operators

    async def run_command(self, machine, line):
        began_at = self.cluster.scheduler.now
        ran = await super().run_command(machine, line)
        self.commands.append((line.split(), ran.status, began_at, self.cluster.scheduler.now))
        return ran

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

    async def refuse_stop(self, machine):
        """Move web while a shell keeps its pool busy."""
        host = self.cluster[self.client.hosts["web"]].smf
        host.holders = lambda group, name: ["4711 (bash)"] if name == "data" else []
        await self.run_command(machine, "group move web")
        host.holders = lambda group, name: []

    async def apply_defect(self, machine, group=None, defect=None, option=None):
        """Apply a defective start command. It is repaired when `apply` ends, in case that has not rolled it back."""
        program = _PROGRAMS[group or self._choose_group()]
        number = self.random.randrange(1, 10**6)
        self.client.defects[f"{program} {number}"] = defect or self.random.choice((FAILS, NEVER_ANSWERS))
        path = self.cluster.tmp_path / f"defect-{number}.yaml"
        path.write_text(re.sub(rf"{program} \d+", f"{program} {number}", machine.run.node.cluster.source))
        option = option or ("--rollback" if number % 4 else "--no-rollback")
        await self.run_command(machine, f"apply {path} --yes --json {option}")
        del self.client.defects[f"{program} {number}"]

    async def svcadm(self, machine):
        """Disable the service of a group on its owner, which takes the group offline."""
        group = self._choose_group()
        owner = self.cluster[self.client.hosts[group]]
        if owner.runs(group):
            now = self.cluster.scheduler.now
            self.commands.append((["group", "offline", group], None, now, now + 2))
            self.taken_offline.add(group)
            owner.smf.stop([owner.smf.find_unit(group)])
            await self._last()

    # ---- applications

    async def _exercise_method(self, machine, group):
        await self._run_if_on(machine, f"group {self.random.choice(('move', 'restart'))} {group}")
        await self._last()

    async def _fail_requests(self, group, seconds):
        await self.break_for(self.client.applications[group].values(), seconds)

    async def hang(self, machine):
        self._choose_application().is_hung = True

    async def break_application(self, machine):
        await self.break_for([self._choose_application()], self.random.uniform(0, 16))

    async def break_everywhere(self, machine):
        await self.break_for(self.client.applications[self._choose_group()].values(), self.random.uniform(0, 25))

    async def break_for(self, applications, seconds):
        for one in applications:
            one.breakages += 1
        await asyncio.sleep(seconds)
        for one in applications:
            one.breakages -= 1

    async def warm_up_slowly(self, machine):
        for one in self.client.applications["web"].values():
            one.warm_up_s = self.random.uniform(0, 4)
        await self.command(machine, ("group move web", "resource restart web.app"))

    # ---- hardware

    async def cut_power_of_several(self, machine):
        machines = [one for one in self.cluster.machines if one.is_on]
        chosen = self.random.sample(machines, max(len(machines) - self.random.randrange(2), 1))
        await asyncio.gather(*map(self.cut_power, chosen))

    async def set_clock(self, machine):
        self.has_set_clock = True
        await super().set_clock(machine)
