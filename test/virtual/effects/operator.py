"""An operator who follows the manual. Groups are known here by their first names, because changes rename them."""

import asyncio
import itertools
from collections.abc import Callable

from virtual.cluster import VirtualCluster
from virtual.effects.layout import GroupLayout, format_groups
from virtual.machine import Machine
from virtual.operators import Operator
from virtual.resources import VirtualResource

#: After this time the operator goes on, and leaves a command running.
_PATIENCE_S = 100.0


async def wait_for(claim: Callable[[], object], within_s: float, poll_s: float = 0.25) -> bool:
    """Return whether the claim has come true in time."""
    for _ in range(round(within_s / poll_s)):
        if claim():
            break
        await asyncio.sleep(poll_s)
    return bool(claim())


class EffectOperator(Operator):
    def __init__(self, cluster: VirtualCluster, resources: dict[str, list[str]]) -> None:
        super().__init__(cluster)
        self.resources = resources
        self._changes = itertools.count(1)

    # ---- what the operator sees

    def read_groups(self) -> dict[str, GroupLayout]:
        """Return the groups of the newest configuration."""
        nodes = [machine.run.node for machine in self.cluster.machines]
        newest = max(
            nodes, key=lambda node: (node.ledger.config_version, node.cluster.digest == node.ledger.config_digest)
        )
        return {
            name.partition("-")[0]: GroupLayout(name, group.nodes, self.resources[name.partition("-")[0]])
            for name, group in newest.cluster.groups.items()
        }

    def name_of(self, group: str) -> str:
        layout = self.read_groups().get(group)
        return layout.name if layout else group

    def find_resource(self, machine: Machine, group: str, name: str) -> VirtualResource:
        return machine.resource(self.name_of(group), name)

    def list_active(self, machine: Machine, group: str) -> list[VirtualResource]:
        return [found for found in machine.resources.values() if found.name in self.resources[group] and found.effects]

    def list_hosts(self, group: str) -> list[Machine]:
        """Return all machines, beginning with one on which the group is active."""
        return sorted(self.cluster.machines, key=lambda machine: not self.list_active(machine, group))

    def is_online(self, group: str) -> bool:
        return self.cluster.is_online(self.name_of(group))

    def is_cluster_whole(self) -> bool:
        """Return whether all nodes are members, and have the same configuration."""
        machines = self.cluster.machines
        nodes = [machine.run.node for machine in machines]
        digests = {digest for node in nodes for digest in (node.cluster.digest, node.ledger.config_digest)}
        return all(machine.is_member for machine in machines) and len(digests) == 1

    # ---- what the operator does

    async def attempt(self, machine: Machine, line: str) -> bool:
        """Run a `sundog` command, and return whether it has succeeded in time."""

        async def run_to_end() -> bool:
            return machine.is_on and (await self.run(machine, line)).status == 0

        command = self.begin(run_to_end())
        await asyncio.wait([command], timeout=_PATIENCE_S)
        return command.done() and command.result()

    async def clear_failures(self, group: str) -> None:
        """Allow a group that runs to move to the nodes on which it has failed."""
        owner = self.list_hosts(group)[0]
        entry = self.cluster.entry(owner.name, self.name_of(group))
        if entry.state == "online" and entry.failures:
            await self.attempt(owner, f"group clear {self.name_of(group)}")

    async def confirm_stops(self) -> int:
        """Undo by hand what each unproven resource has left, and confirm its stop. Return how many there were."""
        machine = next((machine for machine in self.cluster.machines if machine.is_member), None)
        groups = (await machine.status())["groups"] if machine else {}
        unproven = [
            self.cluster[status["owner"]].resource(group, name)
            for group, status in groups.items()
            for name, state in status["resources"].items()
            if state == "unproven"
        ]
        for resource in unproven:
            for _ in range(2):  # the first command may only pause the retries
                resource.effects.clear()
                if await self.attempt(machine, f"resource confirm-stop {resource.group}.{resource.name} --yes"):
                    break
        return len(unproven)

    async def configure(self, machine: Machine, group: str, name: str | None = None) -> bool:
        """Apply a configuration in which the group prefers a host where it is not active. By default, rename it."""
        number = next(self._changes)
        nodes = [host.name for host in reversed(self.list_hosts(group))]
        groups = {**self.read_groups(), group: GroupLayout(name or f"{group}-{number}", nodes, self.resources[group])}
        source = self.cluster.source.partition("groups:\n")[0] + format_groups(groups)
        path = self.write_config(f"change-{number}", source)
        return await self.attempt(machine, f"apply {path} --yes")

    def stop_by_hand(self, resource: VirtualResource) -> None:
        machine = resource.machine
        machine.note(f"the operator stops {resource.name} by hand")
        if resource.processes and resource.config.type == "exec" and not resource.is_outside_unit:
            machine.smf.end_processes(resource.group, resource.name)
        resource.is_active = False

    def start_by_hand(self, resource: VirtualResource) -> None:
        resource.machine.note(f"the operator starts {resource.name} by hand")
        resource.is_active = True
