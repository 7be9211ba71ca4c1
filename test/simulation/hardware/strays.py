"""Simulates strays, which are resources that an operator has started by hand, and checks invariant S1.

A stray is not under SMF and has no lease. It ends when its host loses power, when it is stopped by hand, or when its
group starts on that host.

S1: No group starts while a node has reported a stray of it. A report counts if it is in the ledger, or if the node is
in the stable partition and made it 2 L ago. The only exception is a start on that node which adopts the stray.
Nor does an owner give a permit to a resource that its ledger shows to be active on another node.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.core.messages.events import StraysFound
from sundog.core.messages.frames import StrayReport

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

_NOT_YET = float("inf")


@dataclass
class SimulatedStray:
    boot: int
    adoptable: bool
    resources: tuple[str, ...] = ()  # empty: all
    reported_at: float = _NOT_YET


class Strays:
    def __init__(self, world: "World") -> None:
        self.world = world
        self._copies: dict[tuple[str, str], SimulatedStray] = {}  # by machine and group
        self._reporting: set[str] = set()  # machines that have ever had a stray

    def start(
        self, key: str, group: str, adoptable: bool, found_after_s: float = 0.0, resources: tuple[str, ...] = ()
    ) -> None:
        """Start a stray of the group on a host, whose next check finds it."""
        machine = self.world.machines[key]
        self.world.note(key, f"{group} is started by hand")
        self._copies[key, group] = SimulatedStray(machine.boot, adoptable, resources)
        self._reporting.add(key)
        self.world.recovery_checker.allow_new_budget(group)  # the restarts that a copy makes fail do not count
        machine.later(found_after_s, self.report, machine)

    def stop(self, key: str, group: str) -> None:
        if self._copies.pop((key, group), None) is not None:
            self.world.note(key, f"{group} no longer runs by hand")
            self.world.machines[key].later(0.01, self.report, self.world.machines[key])

    def stop_all(self) -> None:
        for key, group in list(self._copies):
            self.stop(key, group)

    def of(self, group: str) -> list[tuple["Machine", SimulatedStray]]:
        machines = self.world.machines
        return [
            (machines[key], copy)
            for (key, name), copy in self._copies.items()
            if name == group and machines[key].boot == copy.boot
        ]

    def report(self, machine: "Machine") -> None:
        if machine.node is None or machine.key not in self._reporting:
            return
        here = {
            group: copy
            for (key, group), copy in sorted(self._copies.items())
            if key == machine.key and copy.boot == machine.boot
        }
        for copy in here.values():
            copy.reported_at = min(copy.reported_at, self.world.now)
        machine.handle_event(
            StraysFound(
                tuple(
                    StrayReport(group, copy.adoptable, "it runs; stop it", copy.resources)
                    for group, copy in here.items()
                )
            )
        )

    def may_block(self, group: str, stable: set[str]) -> bool:
        """Return whether the group may be down because of a stray, or of a report that its node cannot withdraw."""
        silent = self._reporting - stable
        return bool(self.of(group)) or any(stray.node in silent for stray in self.world.entry(group).strays)

    def check_starts(self, before: Ledger, after: Ledger) -> None:
        """Check S1 for one ledger change."""
        for group in sorted({group for _, group in self._copies}):
            entry = after.groups.get(group, NEW_ENTRY)
            for machine, copy in self.of(group) if entry.epoch != before.groups.get(group, NEW_ENTRY).epoch else ():
                is_adopted = copy.adoptable and machine.name == entry.owner
                if not is_adopted and self._has_report(machine, copy, group, after):
                    self.world.invariants.fail(
                        "S1", f"{group} starts on {entry.owner}, though {machine.key} has reported it as active"
                    )

    def check_permit(self, machine: "Machine", group: str, resource: str) -> None:
        """Check S1 for a permit that the machine's core has just granted."""
        for stray in machine.node.ledger.groups[group].strays if machine.node is not None and resource else ():
            if stray.node != machine.name and resource in (stray.resources or (resource,)):
                self.world.invariants.fail("S1", f"{group}.{resource} starts on {machine.key}, though it is {stray}")

    def _has_report(self, machine: "Machine", copy: SimulatedStray, group: str, ledger: Ledger) -> bool:
        if any(
            (stray.node, stray.adoptable) == (machine.name, copy.adoptable) for stray in ledger.groups[group].strays
        ):
            return True
        world = self.world
        return (
            world.liveness is not None
            and machine.key in world.liveness.stable_hosts()
            and world.now > copy.reported_at + 2 * world.cluster.timing.timeout_s
        )
