"""Checks invariants R6 and R7, about repaired hosts, from the hosts' real faults and the chosen ledger.

* R6: No group stays for 10 L on a host that has lost its link, while a host that it left for the same reason is
  repaired.
* R7: No group leaves one host for resource failures more than 8 times in two minutes, however links flap or checks err.
"""

from typing import TYPE_CHECKING

from simulation.checks.placement_rules import automatic_nodes
from sundog.config.model import Group
from sundog.core.ledger import failure_causes
from sundog.core.ledger.ledger import ONLINE, GroupEntry
from sundog.kinds import MOVE

if TYPE_CHECKING:
    from simulation.hardware.health_checks import ResourceFault
    from simulation.hardware.machine import Machine
    from simulation.world import World

_LIMIT_TIMEOUTS = 10  # in L
_SLOWEST_CLOCK = 1.1  # factor on a wait
#: How long a host must be healthy, by the number of its recent repairs (docs/reference/recovery.md).
_WAITS_S = (0.0, 30.0, 120.0, 480.0, 1920.0)
_MOST_MOVES = 8
_WITHIN_S = 120.0


class RepairChecker:
    def __init__(self, world: "World") -> None:
        self.world = world
        self._stranded: dict[tuple[str, str], tuple[int, float]] = {}  # group, repaired host -> epoch, and start time
        self._departures: dict[tuple[str, str], list[float]] = {}

    # ---- R6

    def check_stranded_groups(self, stable: set[str]) -> None:
        world = self.world
        before = self._stranded
        self._stranded = {}
        if not world.resource_faults.active or world.invariants.latest.maintenance:
            return
        for name, group in world.cluster.groups.items():
            entry = world.entry(name)
            for machine in self._repaired_hosts(group, entry, stable):
                epoch, since = before.get((name, machine.key), (entry.epoch, world.now))
                since = since if epoch == entry.epoch else world.now
                self._stranded[name, machine.key] = entry.epoch, since
                wait_s = _WAITS_S[entry.repairs.get(machine.name, 0)] if self._has_failed(entry, machine) else 0.0
                if world.now > since + _SLOWEST_CLOCK * wait_s + _LIMIT_TIMEOUTS * world.cluster.timing.timeout_s:
                    world.invariants.fail(
                        "R6", f"{name} stays on {entry.owner} ({entry.reason}), though {machine.key} is repaired"
                    )

    def _repaired_hosts(self, group: Group, entry: GroupEntry, stable: set[str]) -> list["Machine"]:
        """Return the repaired hosts that the group left for a host fault, if its only problem is its owner's link."""
        if (
            entry.state != ONLINE
            or entry.owner not in stable
            or not group.rules.is_independent
            or not self._has_lost_its_link(group, self.world.machines[entry.owner])
        ):
            return []
        automatic = automatic_nodes(self.world.cluster, self.world.invariants.latest, group.name)
        repaired = [
            machine
            for machine in map(self.world.machines.__getitem__, sorted(stable))
            if machine.name in automatic
            and group.name not in machine.unfit
            and not machine.is_disk_fenced
            and not self._resource_faults(group, machine)
            and entry.repairs.get(machine.name, 0) < len(_WAITS_S)
        ]
        failures = {failure.node: failure.cause for failure in entry.failures}
        unconfirmed = {node for node, cause in failures.items() if cause == failure_causes.HOST_FAULT}
        if any(node in entry.repairs or node not in [machine.name for machine in repaired] for node in unconfirmed):
            return []  # the fault may be on every host
        return [
            machine
            for machine in repaired
            if failures.get(machine.name) in (failure_causes.HOST_FAULT, failure_causes.PREFLIGHT)
            or (machine.name in entry.repairs and machine.name not in failures)
        ]

    def _has_lost_its_link(self, group: Group, owner: "Machine") -> bool:
        faults = self._resource_faults(group, owner)
        running = owner.smf is not None and group.name in owner.smf.groups and owner.smf.groups[group.name].is_serving
        return (
            running
            and not owner.monitor.slow_s
            and all(item.steps.moves for item in group.resources)
            and bool(faults)
            and all(item.cure == MOVE and item.host and not item.is_false_alarm for item in faults)
        )

    def _resource_faults(self, group: Group, machine: "Machine") -> list["ResourceFault"]:
        return [
            fault
            for fault in self.world.resource_faults.active
            if any(fault.affects(machine.key, group.name, resource.name) for resource in group.resources)
        ]

    @staticmethod
    def _has_failed(entry: GroupEntry, machine: "Machine") -> bool:
        return any(failure.node == machine.name for failure in entry.failures)

    # ---- R7

    def check_failover_rate(self, name: str, node: str, cleared_at: float) -> None:
        """Check R7 when the group leaves `node` for a resource failure. Failovers before `cleared_at` do not count."""
        now = self.world.now
        since = max(cleared_at, now - min(_WITHIN_S, self.world.cluster.recovery.window_s))
        left = self._departures[name, node] = [at for at in self._departures.get((name, node), ()) if at > since] + [
            now
        ]
        if len(left) > _MOST_MOVES:
            self.world.invariants.fail("R7", f"{name} leaves {node} {len(left)} times in {now - left[0]:.0f} s")
