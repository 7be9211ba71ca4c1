"""Recovery looks at the present: judged from the faults that hosts really have, and from the ledger that holders have.

R6  no group stays for 10 L on a host that has lost its link, while a host that it left for the same reason is whole
R7  whatever flaps or errs, no group leaves one host on account of illness more than 8 times in two minutes
"""

from typing import TYPE_CHECKING

from sundog.config.model import Group
from sundog.core.ledger import causes
from sundog.core.ledger.ledger import ONLINE, GroupEntry
from sundog.kinds import MOVE

if TYPE_CHECKING:
    from simulation.hardware.ills import Illness
    from simulation.hardware.machine import Machine
    from simulation.world import World

_LONG = 10  # of L
_SLOWEST = 1.1  # clock
#: For how long a host has to be whole, by the number of its recent repairs (docs/reference/recovery.md).
_WAITS_S = (0.0, 30.0, 120.0, 480.0, 1920.0)
_MOST_MOVES = 8
_WITHIN_S = 120.0


class Repairs:
    def __init__(self, world: "World") -> None:
        self.world = world
        self._stranded: dict[tuple[str, str], tuple[int, float]] = {}  # group, whole host -> epoch, and since when
        self._left: dict[tuple[str, str], list[float]] = {}

    # ---- R6

    def look(self, sound: set[str]) -> None:
        world = self.world
        before = self._stranded
        self._stranded = {}
        if not world.ills.now or world.invariants.latest.upkeep:
            return
        for name, group in world.cluster.groups.items():
            entry = world.entry(name)
            for machine in self._ways_out(group, entry, sound):
                epoch, since = before.get((name, machine.key), (entry.epoch, world.now))
                since = since if epoch == entry.epoch else world.now
                self._stranded[name, machine.key] = entry.epoch, since
                wait_s = _WAITS_S[entry.repairs.get(machine.name, 0)] if self._has_failed(entry, machine) else 0.0
                if world.now > since + _SLOWEST * wait_s + _LONG * world.cluster.timing.timeout_s:
                    world.invariants.fail(
                        "R6", f"{name} stays on {entry.owner} ({entry.why}), though {machine.key} is whole again"
                    )

    def _ways_out(self, group: Group, entry: GroupEntry, sound: set[str]) -> list["Machine"]:
        """The whole hosts that the group has left for a host fault, if nothing else ails it than its owner's link."""
        if (
            entry.state != ONLINE
            or entry.owner not in sound
            or not group.rules.independent
            or not self._has_lost_its_link(group, self.world.machines[entry.owner])
        ):
            return []
        whole = [
            one
            for one in map(self.world.machines.__getitem__, sorted(sound))
            if one.name in group.nodes
            and group.name not in one.unfit
            and not one.barred
            and not self._ills(group, one)
            and entry.repairs.get(one.name, 0) < len(_WAITS_S)
        ]
        failures = {one.node: one.cause for one in entry.failures}
        unconfirmed = {node for node, cause in failures.items() if cause == causes.HOST_FAULT}
        if any(node in entry.repairs or node not in [one.name for one in whole] for node in unconfirmed):
            return []  # the fault may be on every host
        return [
            one
            for one in whole
            if failures.get(one.name) in (causes.HOST_FAULT, causes.PREFLIGHT)
            or (one.name in entry.repairs and one.name not in failures)
        ]

    def _has_lost_its_link(self, group: Group, owner: "Machine") -> bool:
        ills = self._ills(group, owner)
        running = owner.smf is not None and group.name in owner.smf.groups and owner.smf.groups[group.name].serves
        return (
            running
            and not owner.monitor.slow_s
            and all(one.steps.moves for one in group.resources)
            and bool(ills)
            and all(one.cure == MOVE and one.host and not one.lies for one in ills)
        )

    def _ills(self, group: Group, machine: "Machine") -> list["Illness"]:
        return [
            one
            for one in self.world.ills.now
            if any(one.strikes(machine.key, group.name, resource.name) for resource in group.resources)
        ]

    @staticmethod
    def _has_failed(entry: GroupEntry, machine: "Machine") -> bool:
        return any(one.node == machine.name for one in entry.failures)

    # ---- R7

    def moved(self, name: str, node: str, cleared_at: float) -> None:
        """The group leaves the node on account of illness. `cleared_at`: what was before that does not count."""
        now = self.world.now
        since = max(cleared_at, now - min(_WITHIN_S, self.world.cluster.recovery.window_s))
        left = self._left[name, node] = [at for at in self._left.get((name, node), ()) if at > since] + [now]
        if len(left) > _MOST_MOVES:
            self.world.invariants.fail("R7", f"{name} leaves {node} for the {len(left)}. time in {now - left[0]:.0f} s")
