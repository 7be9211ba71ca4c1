"""Configuration faults: changes during a storm, and nodes that miss a change or have another timeout."""

from dataclasses import replace
from typing import TYPE_CHECKING

from simulation.faults.fault_mixin import FaultKind, FaultMixin
from simulation.world_builder import with_address, with_group
from sundog.config.fields import Cidr

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine

_MAX_GROUPS = 4


class ConfigFaults(FaultMixin):
    """The configuration faults of `Storm`."""

    def config_kinds(self) -> list[FaultKind]:
        return [
            ("apply", 2, self.apply),
            ("other contents", 2, self.swap_resources),
            ("not fetched", 2, self.block_fetch),
            ("other timeout", 1, self.mismatch_timeout),
            ("address handed on", 2, self.reassign_address),
        ]

    def apply(self) -> bool:
        """Add a group or, if there are enough, change the node list of one."""
        machine = self.pick_machine()
        if machine is None:
            return False
        cluster = self.world.cluster
        name = f"g{len(cluster.groups)}" if len(cluster.groups) < _MAX_GROUPS else self._pick_group()
        order = tuple(self.random.sample(sorted(cluster.nodes), self.random.randint(2, len(cluster.nodes))))
        if name in cluster.groups:
            new = replace(cluster, groups={**cluster.groups, name: replace(cluster.groups[name], nodes=order)})
        else:
            new = with_group(cluster, name, order, self.random.random() < 0.8 and cluster.arbiter is None, "manual")
        self.world.apply(new, machine.key)
        return True

    def swap_resources(self) -> bool:
        """Take two groups offline, swap their resources or rename one of them, and bring them online again."""
        names = sorted(self.world.cluster.groups)
        if len(names) < 2 or self.pick_machine() is None:
            return False
        one, other = self.random.sample(names, 2)
        renamed = self.random.random() < 0.3
        self._ask("offline", one, other)
        self.later(self.random.uniform(0.5, 6.0), lambda: self._rename(one) if renamed else self._exchange(one, other))
        self.later(self.random.uniform(6.0, 12.0), lambda: self._ask("online", one, other))
        return True

    def reassign_address(self) -> bool:
        """Give a running group a new address, and give its old address to another group shortly afterwards."""
        names = sorted(self.world.cluster.groups)
        if len(names) < 2 or self.pick_machine() is None:
            return False
        one, other = self.random.sample(names, 2)
        old = self.world.cluster.groups[one].resources[-1].params[0]
        self._give_address(one, Cidr(f"fd00::1:0:{len(self.world.configurations):x}/64"))
        self.later(self.random.uniform(0.05, 3.0), lambda: self._give_address(other, old))
        return True

    def _give_address(self, group: str, address: Cidr) -> None:
        cluster = self.world.cluster
        machine = self.pick_machine()
        taken = any(
            address in resource.param_values for other in cluster.groups.values() for resource in other.resources
        )
        if machine is not None and group in cluster.groups and not taken:
            self.world.apply(with_address(cluster, group, address), machine.key)

    def _ask(self, op: str, *groups: str) -> None:
        for group in groups:
            machine = self.pick_machine()
            if machine is not None:
                self.world.ask(op, group, at=machine.key)

    def _exchange(self, one: str, other: str) -> None:
        cluster = self.world.cluster
        machine = self.pick_machine()
        groups = cluster.groups
        if machine is not None and one in groups and other in groups:
            self.world.apply(
                replace(
                    cluster,
                    groups={
                        **groups,
                        one: replace(groups[one], resources=groups[other].resources, replica=groups[other].replica),
                        other: replace(groups[other], resources=groups[one].resources, replica=groups[one].replica),
                    },
                ),
                machine.key,
            )

    def _rename(self, group: str) -> None:
        """Rename a group. No name is used twice, because the epochs of a removed group are forgotten."""
        cluster = self.world.cluster
        machine = self.pick_machine()
        if machine is not None and group in cluster.groups:
            name = f"{group.partition('.')[0]}.{len(self.world.configurations)}"
            self.world.apply(
                replace(
                    cluster,
                    groups={
                        name if old == group else old: replace(one, name=name) if old == group else one
                        for old, one in cluster.groups.items()
                    },
                ),
                machine.key,
            )

    def block_fetch(self) -> bool:
        """Keep a node from fetching the active configuration for a while."""

        def behind(machine: "Machine") -> None:
            self.world.lagging.add(machine.key)
            self.later(self.random_duration() * 4, lambda: self.world.lagging.discard(machine.key))

        return self._on_a_machine(behind)

    def mismatch_timeout(self) -> bool:
        """Change `timing.timeout` on one node only and restart its coordinator, then undo that later."""

        def change(machine: "Machine") -> None:
            machine.edit_timeout(self.world.cluster.timing.timeout_s * self.random.choice((0.5, 1.5, 3.0)))
            self._restart(machine)
            self.later(self.random_duration() * 4, lambda: self.restore_timeout(machine))

        return self._on_a_machine(change)

    def restore_timeout(self, machine: "Machine") -> None:
        if machine.timeout_s is not None:
            machine.timeout_s = None
            self._restart(machine)

    def _restart(self, machine: "Machine") -> None:
        self.world.note(machine.key, f"timing.timeout is {machine.timeout_s or 'as elsewhere'}")
        machine.kill_daemon()
        machine.later(self.random.uniform(0.2, 0.8), machine.start_daemon)
