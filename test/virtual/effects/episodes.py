"""The episodes of the judge of effects. Each draws all its parameters first, so a script outlives a fix."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager
from typing import NamedTuple

from sundog.monitord.health_state import BAD, ProbeResult
from virtual.effects.layout import DETECTABLE, RELEASABLE, TIMEOUT_S
from virtual.effects.operator import EffectOperator, wait_for
from virtual.fault_script import FaultScript
from virtual.machine import Machine
from virtual.resources import EFFECTS, FAILS, HANGS, IS_SLOW, StepFault, VirtualResource

_COMMANDS = {
    "move": ["group move {group} --node {standby}"],
    "forced move": ["group move {group} --node {standby} --force"],
    "two moves": ["group move {group} --node {standby}"] * 2,
    "offline": ["group offline {group}", "group online {group} --node {standby}"],
    "restart": ["resource restart {group}.{resource}", "group move {group} --node {standby}"],
    "drain": ["node drain {owner} --for 5m --reason test", "node resume {owner}"],
}
_STOP_CAUSES = ["move", "move", *_COMMANDS, "crash", "failed check", "reboot", "disable", "rename"]
_MISHAPS = ["kill", "restart", "kill", "cut", "kill and cut", "reset", "reboot"]


class Mishap(NamedTuple):
    """What happens to a host `delay_s` after so many further lines of the trace. Host 0 is the group's owner."""

    kind: str
    host: int
    after_lines: int
    delay_s: float


class Episodes:
    """Stored scripts contain the names of the episodes and of their parameters."""

    def __init__(self, operator: EffectOperator, script: FaultScript, outcomes: Counter) -> None:
        self._operator = operator
        self._cluster = operator.cluster
        self._script = script
        self._outcomes = outcomes

    async def move(self) -> None:
        group, name = self._draw_resource()
        await self._operator.clear_failures(group)
        await self._cause_stop("move", group, name, self._operator.list_hosts(group))

    async def disturb_stop(self) -> None:
        group, name = self._draw_resource()
        fault = self._draw_step_fault("stop", [FAILS, FAILS, HANGS, HANGS, IS_SLOW])
        cause = self._script.choice("cause", _STOP_CAUSES)
        mishap = self._draw_mishap(_MISHAPS, 0.35)
        if self._script.chance("is_cleared", 0.85):
            await self._operator.clear_failures(group)
        hosts = self._operator.list_hosts(group)
        with _planting(self._operator.find_resource(hosts[0], group, name), fault):
            async with self._suffering(mishap, hosts):
                await self._cause_stop(cause, group, name, hosts)

    async def disturb_start(self) -> None:
        """Move or restart a group, and stop it again during or after a start that goes wrong."""
        operator = self._operator
        group, name = self._draw_resource()
        fault = self._draw_step_fault("start", [FAILS, HANGS, IS_SLOW, IS_SLOW])
        stop_faults = (
            [self._draw_step_fault("stop", [FAILS, HANGS])] if self._script.chance("has_stop_fault", 0.25) else []
        )
        is_local = self._script.chance("is_local", 0.3)
        delay_s = self._script.duration((1, 25))
        cause = self._script.choice("cause", _STOP_CAUSES)
        mishap = self._draw_mishap(_MISHAPS, 0.35)
        await operator.clear_failures(group)
        hosts = operator.list_hosts(group)[:: 1 if is_local else -1]
        resource = operator.find_resource(hosts[0], group, name)
        earlier = len(resource.runs)
        with _planting(resource, fault):
            line = f"restart {resource.group}" if is_local else f"move {resource.group} --node {hosts[0].name}"
            operator.begin(operator.attempt(hosts[1], f"group {line}"))
            await wait_for(lambda: "start" in dict(resource.runs[earlier:]), 15, poll_s=0.05)
            with _planting(resource, *stop_faults):
                async with self._suffering(mishap, hosts):
                    await asyncio.sleep(delay_s)
                    await self._cause_stop(cause, group, name, hosts)

    async def release(self) -> None:
        """Release a group. Whether or not that has worked, make further changes until the cluster has it again."""
        operator = self._operator
        hosts = operator.list_hosts(RELEASABLE)
        mishap = self._draw_mishap([*_MISHAPS, "kill", "kill and cut"], 0.85, max_lines=10)
        terminal = hosts[self._script.choice("terminal", (0, 1, mishap.host, mishap.host))]
        sequel = self._script.choice("sequel", ("rename", "rename", "remove", "add"))
        name = operator.name_of(RELEASABLE)
        is_hasty = self._script.chance("is_hasty", 0.5)

        async def add_again() -> bool:
            if sequel == "remove":
                await operator.attempt(terminal, f"group remove {name} --yes")
            return await operator.configure(terminal, RELEASABLE, None if sequel == "rename" else name)

        async with self._suffering(mishap, hosts):
            await operator.attempt(terminal, f"group remove {name} --keep-running --yes")
            self._outcomes["failed releases" if RELEASABLE in operator.read_groups() else "releases"] += 1
            if is_hasty and await wait_for(lambda: not operator.is_cluster_whole(), 2 * TIMEOUT_S):
                self._outcomes["changes without a node"] += 1
                await add_again()
        await self.settle()
        await add_again()

    async def move_by_hand(self) -> None:
        """During a suspension, stop a group or its last resource, and start on a standby what Sundog can detect."""
        operator = self._operator
        group = self._script.choice("group", list(operator.resources))
        names = operator.resources[group][-1 if self._script.chance("is_partial", 0.3) else 0 :]
        scope = self._script.choice("scope", ("{}", "group {} {}"))
        pause_s = self._script.duration((1, 15))
        mishap = self._draw_mishap(["kill", "restart", "cut", "kill and cut"], 0.4)
        await asyncio.sleep(10)  # the standbys learn which probes they can trust
        hosts = operator.list_hosts(group)
        name = operator.name_of(group)
        if not (operator.is_cluster_whole() and operator.is_online(group)):
            return
        if not await operator.attempt(hosts[0], f"{scope.format('suspend', name)} --for 1h --reason test"):
            return
        for resource in reversed(names):
            await asyncio.sleep(1)
            operator.stop_by_hand(hosts[0].resource(name, resource))
        copies = [hosts[1].resource(name, resource) for resource in names if resource in DETECTABLE]
        for copy in copies:
            await asyncio.sleep(1)
            operator.start_by_hand(copy)
        self._outcomes["moves by hand"] += bool(copies)
        await asyncio.sleep(pause_s)
        async with self._suffering(mishap, hosts):
            is_resumed = await operator.attempt(hosts[0], scope.format("resume", name))
        if not is_resumed:
            await wait_for(operator.is_cluster_whole, 30)
            await operator.attempt(hosts[0], scope.format("resume", name))
        if not await wait_for(lambda: hosts[1].runs(name), 30):
            for copy in reversed(copies):
                operator.stop_by_hand(copy)

    async def stop_on_request(self) -> None:
        """Stop one resource, perhaps in vain. The operator may then start it by hand, before its group has to stop."""
        operator = self._operator
        group, name = self._draw_resource()
        faults = [self._draw_step_fault("stop", [FAILS, HANGS])] if self._script.chance("has_stop_fault", 0.3) else []
        is_started_by_hand = self._script.chance("is_started_by_hand", 0.5) and name in DETECTABLE and not faults
        cause = self._script.choice("cause", _STOP_CAUSES)
        mishap = self._draw_mishap(_MISHAPS, 0.35)
        await operator.clear_failures(group)
        hosts = operator.list_hosts(group)
        resource = operator.find_resource(hosts[0], group, name)
        label = f"{resource.group}.{name}"
        with _planting(resource, *faults):
            if await operator.attempt(hosts[1], f"resource stop {label} --yes"):
                self._outcomes["stops on request"] += 1
                self._cluster.invariants.kept_off.add((resource.group, name))
                if is_started_by_hand and hosts[0].runs(resource.group):
                    operator.start_by_hand(resource)
            async with self._suffering(mishap, hosts):
                await self._cause_stop(cause, group, name, hosts)
        await self.settle()
        self._cluster.invariants.kept_off.clear()
        await operator.attempt(hosts[1], f"resource start {label}")

    async def shut_down(self) -> None:
        """Shut down some or all hosts, one after the other or overlapping."""
        names = list(self._cluster.config.nodes)
        count = self._script.choice("count", (1, len(names), len(names)))
        machines = [
            self._cluster[name] for name in self._script.draw("nodes", lambda random: random.sample(names, count))
        ]
        gap_s = self._script.duration((2, 20, 20))
        is_reboot = self._script.chance("last_reboots", 0.5)
        mishap = self._draw_mishap(_MISHAPS, 0.15)
        for machine in machines[:-1]:
            _begin_shutdown(machine, is_reboot=False)
            await asyncio.sleep(gap_s)
        self._outcomes["shutdowns of the last node"] += sum(machine.is_on for machine in self._cluster.machines) == 1
        async with self._suffering(mishap, [machines[-1], machines[0]]):
            _begin_shutdown(machines[-1], is_reboot)
            await wait_for(lambda: not machines[-1].is_shutting_down, 10)

    async def settle(self) -> bool:
        """Let shutdowns end, boot all hosts, and give the groups time to start. Return whether all nodes are back."""
        operator = self._operator
        ledgers = [machine.run.node.ledger for machine in self._cluster.machines if machine.is_running]
        self._outcomes["episodes that end with an unproven stop"] += any(
            entry.unproven for ledger in ledgers for entry in ledger.groups.values()
        )
        while any(machine.is_shutting_down for machine in self._cluster.machines):
            await asyncio.sleep(0.5)
        for machine in self._cluster.machines:
            if not machine.has_power:
                machine.power_on()
        await wait_for(operator.is_cluster_whole, 60)
        await wait_for(lambda: all(map(operator.is_online, operator.read_groups())), 60)
        if confirmed := await operator.confirm_stops():
            self._outcomes["confirmed stops"] += confirmed
            await wait_for(lambda: all(map(operator.is_online, operator.read_groups())), 60)
        await asyncio.sleep(3)
        return operator.is_cluster_whole()

    # ---- parameters

    def _draw_resource(self) -> tuple[str, str]:
        resources = self._operator.resources
        return self._script.choice("resource", [(group, name) for group in resources for name in resources[group]])

    def _draw_step_fault(self, method: str, kinds: Sequence[str]) -> StepFault:
        kind = self._script.choice(method, kinds)
        steps_done = self._script.choice("steps_done", (1, *range(len(EFFECTS) + 1)))
        return StepFault(method, steps_done, kind, method == "stop" and self._script.chance("ends_with_kill", 0.4))

    def _draw_mishap(self, kinds: Sequence[str], probability: float, max_lines: int = 20) -> Mishap:
        script = self._script
        kind = script.draw("mishap", lambda random: random.choice(kinds) if random.random() < probability else "")
        if not kind:
            return Mishap("", 0, 0, 0.0)
        host = script.choice("host", (0, 0, 1))
        return Mishap(kind, host, script.choice("after_lines", range(1, max_lines)), script.duration((0, 0.05, 0.5)))

    # ---- events

    async def _cause_stop(self, cause: str, group: str, resource: str, hosts: Sequence[Machine]) -> None:
        operator = self._operator
        owner, standby = hosts[:2]
        name = operator.name_of(group)
        owner.note(f"the cause of the stop is: {cause}")
        if not owner.is_on or group not in operator.read_groups():
            return
        if cause in _COMMANDS:
            for line in _COMMANDS[cause]:
                await operator.attempt(
                    standby, line.format(group=name, resource=resource, owner=owner.name, standby=standby.name)
                )
            return
        if cause == "rename":
            await operator.configure(standby, group)
            return
        if cause == "reboot":
            _begin_shutdown(owner, is_reboot=True)
        elif cause == "disable":
            owner.disable()
        else:
            owner.check_results[f"{name}.{resource}"] = ProbeResult(BAD, "injected")
            if cause == "crash" and owner.runs(name) and owner.resource(name, resource).processes:
                owner.smf.end_processes(name, resource)
        await wait_for(lambda: any(host.runs(name) for host in hosts[1:]), 80)
        owner.check_results.clear()
        if owner.is_on and not owner.is_shutting_down:
            owner.enable()

    @asynccontextmanager
    async def _suffering(self, mishap: Mishap, hosts: Sequence[Machine]) -> AsyncIterator[None]:
        """Inflict the mishap during the block, or else at its end."""
        lines = len(self._cluster.trace) + mishap.after_lines
        is_due = asyncio.Event()

        def count_lines() -> None:
            if len(self._cluster.trace) >= lines:
                is_due.set()
            elif not is_due.is_set():
                self._cluster.scheduler.call_later(0.01, count_lines)

        count_lines()
        task = asyncio.ensure_future(self._inflict(mishap, hosts[mishap.host], is_due))
        yield
        is_due.set()
        await task

    async def _inflict(self, mishap: Mishap, machine: Machine, is_due: asyncio.Event) -> None:
        cluster = self._cluster
        await is_due.wait()
        await asyncio.sleep(mishap.delay_s)
        if not mishap.kind or not machine.is_running:
            return
        machine.note(f"* {mishap.kind}")
        if mishap.kind == "restart":
            machine.terminate()
        elif mishap.kind == "reset":
            machine.reset()
        elif mishap.kind == "reboot":
            _begin_shutdown(machine, is_reboot=True)
        if mishap.kind in ("kill", "kill and cut"):
            machine.kill()
        if mishap.kind in ("cut", "kill and cut"):
            others = [name for name in (*cluster.config.nodes, *cluster.devices) if name != machine.name]
            cluster.partition([machine.name], others)
            await asyncio.sleep(5 * TIMEOUT_S)  # the others must not take a long silence for a stop
            cluster.heal()


def _begin_shutdown(machine: Machine, is_reboot: bool) -> None:
    if machine.is_on and not machine.is_shutting_down:
        machine.note(f"$ init {6 if is_reboot else 5}")
        machine.shut_down(is_reboot)


@contextmanager
def _planting(resource: VirtualResource, *faults: StepFault) -> Iterator[None]:
    resource.step_faults += faults
    yield
    for fault in faults:
        resource.step_faults.remove(fault)
