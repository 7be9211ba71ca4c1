"""Counts the hosts that each group has cost, and checks invariant R8.

R8: Once a group's stop has cost a host, no stable host that has long run a healthy group is reset for that group within
`recovery.window`, unless an operator has cleared it, or a failed preflight has passed again.
"""

from collections import Counter
from typing import TYPE_CHECKING

from sundog.core.cause import codes
from sundog.core.ledger import failure_causes
from sundog.core.ledger._host_loss import IDLE_HOST, PAUSED
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.kinds import RESET

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

_SHORTEST_WINDOW = 0.9  # as a fraction of the window, measured by the fastest clock
_CLEAR_DELAY_S = 30.0  # a requested `clear` may take effect this much later
_NEVER = float("-inf")


class CostChecker:
    def __init__(self, world: "World") -> None:
        self._world = world
        self._losses: Counter[str] = Counter()  # by group: the hosts that were lost while it started or stopped
        self._lost_by_stop_at: dict[str, float] = {}  # by group, if its latest loss was one
        self._was_stopping: set[str] = set()  # the groups whose latest loss was not during a start
        self._stopping_since: dict[str, float] = {}

    def follow_ledger(self, before: Ledger, after: Ledger) -> None:
        if before.config_version != after.config_version or before.forced != after.forced:
            self._lost_by_stop_at.clear()  # the group may have been removed, or its record lost
        for name, new in after.groups.items():
            old = before.groups.get(name, NEW_ENTRY)
            if before.forced != after.forced and new.host_loss is not None:
                # The survivor's ledger may be from a superseded generation, whose losses this class has not seen.
                self._losses[name] = max(self._losses[name], new.host_loss.count)
            if old.state != STOPPING == new.state:
                self._stopping_since[name] = self._world.now
            if _list_unfit_nodes(old) - _list_unfit_nodes(new):
                self._lost_by_stop_at.pop(name, None)
            has_left = new.force and (new.state == OFFLINE or new.epoch != old.epoch)
            if has_left and old.state not in (OFFLINE, ONLINE) and self._has_lost_owner(old):
                self._losses[name] += 1
                (self._was_stopping.discard if old.state == STARTING else self._was_stopping.add)(name)
                self._lost_by_stop_at[name] = self._world.now if _awaits_reset(old) else _NEVER

    def _has_lost_owner(self, entry: GroupEntry) -> bool:
        world = self._world
        machine = world.machines.get(entry.owner or "")
        if machine is None or machine.boot_id != entry.boot_id or not world.is_up(machine.key):
            return True
        return machine.is_disk_fenced or world.liveness is None or machine.key not in world.liveness.stable_hosts()

    def is_held(self, name: str) -> bool:
        """Return whether the group waits for a long pause, because it has really cost hosts."""
        entry = self._world.entry(name)
        owner = self._world.machines.get(entry.owner or "")
        if entry.host_loss is None:
            return False
        if entry.state == OFFLINE:
            is_paused = entry.host_loss.restraint in (PAUSED, IDLE_HOST)
            return is_paused and self._losses[name] >= (2 if name in self._was_stopping else 3)
        is_blocked = entry.state == STOP_FAILED and entry.cause.code != codes.STOP_FAILED_RESET
        return is_blocked and self._losses[name] >= 1 and owner is not None and owner.has_failed_stop

    def check_reset(self, machine: "Machine") -> None:
        """Check R8 for a stable host that is about to be reset for a group."""
        world = self._world
        owned = world.invariants.latest.groups_assigned_to(machine.name, machine.boot_id)
        culprits = [name for name, entry in owned.items() if _awaits_reset(entry)]
        if world.pings is not None or not culprits or not all(map(self._has_cost_host, culprits)):
            return
        since = min(self._stopping_since[name] for name in culprits) - world.cluster.timing.timeout_s
        pools = {world.cluster.groups[name].pool_group for name in culprits}
        for name, entry in owned.items():
            fault = world.resource_faults.find(machine.key, name, "data")
            is_healthy = entry.state == ONLINE and not entry.is_unhealthy and (fault is None or fault.cure != RESET)
            if is_healthy and name not in pools and world.started(machine.key, name) < since:
                world.invariants.fail("R8", f"{machine.key} runs {name}, and is the second host for {culprits[0]}")

    def _has_cost_host(self, name: str) -> bool:
        world = self._world
        cleared_at = world.recovery_checker.cleared_at.get(name, _NEVER) + _CLEAR_DELAY_S
        since = max(cleared_at, world.now - _SHORTEST_WINDOW * world.cluster.recovery.window_s)
        return name in world.cluster.groups and self._lost_by_stop_at.get(name, _NEVER) > since


def _list_unfit_nodes(entry: GroupEntry) -> set[str]:
    return {failure.node for failure in entry.failures if failure.cause == failure_causes.PREFLIGHT}


def _awaits_reset(entry: GroupEntry) -> bool:
    return entry.state == STOP_FAILED or entry.stops_by_reset
