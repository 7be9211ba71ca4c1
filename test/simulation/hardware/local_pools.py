"""Faults of the local pools that hold replicas. Each host has one such pool."""

from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

from simulation.hardware.health_checks import ResourceFault
from sundog.kinds import RESET
from sundog.replication.suspension import MAX_GAP_S

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World


class DeadPool(NamedTuple):
    boot: int  # the pool is suspended in this boot, and later ones cannot import it
    faults: dict[str, ResourceFault]  # by group


class LocalPools:
    """The attributes hold machine keys. `record_writes` is called just before a pool dies or comes back."""

    def __init__(self, world: "World", record_writes: Callable[["Machine"], None]) -> None:
        self.dead: dict[str, DeadPool] = {}
        self.hung: set[str] = set()  # rounds wait, while a log device still acknowledges writes
        self.damaged: set[str] = set()  # rounds and takeovers fail, while an owner still writes
        self._world = world
        self._record_writes = record_writes
        self._revived_at: dict[str, float] = {}

    def kill(self, key: str) -> None:
        """Suspend a pool, unless it has only just come back: docs/safety.md excludes that."""
        world = self._world
        if key in self.dead or world.now <= self._revived_at.get(key, float("-inf")) + MAX_GAP_S:
            return
        self._record_writes(world.machines[key])
        faults = {
            name: ResourceFault(RESET, name, group.replica.resource, key)
            for name, group in world.cluster.groups.items()
            if group.replica is not None
        }
        self.dead[key] = DeadPool(world.machines[key].boot, faults)
        for fault in faults.values():
            world.resource_faults.begin(fault)

    def revive(self, key: str) -> None:
        """Bring the disks back, and run `zpool clear`."""
        if key in self.dead:
            if key in self._world.machines:
                self._record_writes(self._world.machines[key])
            self._world.resource_faults.end(*self.dead.pop(key).faults.values())
            self._revived_at[key] = self._world.now

    def heal(self) -> None:
        self.hung.clear()
        self.damaged.clear()
        for key in list(self.dead):
            self.revive(key)

    def is_stalled(self, key: str) -> bool:
        return key in self.dead or key in self.hung

    def read_suspension(self, machine: "Machine") -> bool | None:
        """Return whether the kernel calls the pool suspended, or None if it does not answer."""
        if machine.key in self.dead:
            return self.dead[machine.key].boot == machine.boot
        return None if machine.key in self.hung else False

    def blocks_stop(self, machine: "Machine", group: str) -> bool:
        return bool(self.read_suspension(machine)) and group in self.dead[machine.key].faults
