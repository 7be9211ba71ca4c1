"""Checks L1 and R1: how long each group stays down while there is a stable partition (liveness.py)."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from simulation.checks import excused_waits, exemptions
from simulation.checks.exemptions import Exemption
from sundog.core.ledger.ledger import OFFLINE

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World


class Wait:
    """A period in which a group is down beside a stable partition."""

    def __init__(self, now: float) -> None:
        self.began_at = now
        self.hindered_at = now  # when an order or a fault last kept the group down
        self.excused_until = now
        self.checked_at = now
        self.applied: set[str] = set()
        self.counted: set[str] = set()


class WaitChecker:
    def __init__(self, world: "World", limit_s: float) -> None:
        self._world = world
        self._limit_s = limit_s
        self._waits: dict[str, Wait] = {}
        self._device_faulty_at: dict[str, float] = {}  # by node
        self._unheard: set[str] = set()  # the hosts that have not been stable since no majority was
        self._lone_hosts: set[str] = set()  # another host was in trouble when these last held a lease

    def check(self, stable: set[str], troubled: set[str], unconfigured: set[str]) -> None:
        """Check every group. `troubled` has the hosts that have lately been down or cut off."""
        world = self._world
        self._record_faults(troubled)
        self._unheard = self._unheard - stable if stable else set(world.machines)
        down = [group for group in world.cluster.groups if stable and not world.online(group)]
        self._waits = {group: self._waits.get(group) or Wait(world.now) for group in down}
        for group, wait in self._waits.items():
            cause = excused_waits.find_present_cause(world, group, stable)
            if cause is None and group in unconfigured:
                cause = exemptions.MISSING_CONFIGURATION
            if cause is None and self._awaits_silent_site(group):
                cause = exemptions.SILENT_SITE
            if cause is None:
                self._check_unhindered(group, wait, stable)
            else:
                wait.hindered_at = world.now
                self._excuse(wait, cause, world.now)
            wait.checked_at = world.now
            if world.now > wait.began_at + self._limit_s:
                world.exemptions.update(wait.applied - wait.counted)
                wait.counted |= wait.applied

    def _awaits_silent_site(self, group: str) -> bool:
        cluster = self._world.cluster
        sites = {cluster.nodes[node].site for node in self._unheard.intersection(cluster.groups[group].nodes)}
        return not sites.isdisjoint(self._world.entry(group).awaited_sites)

    def _record_faults(self, troubled: set[str]) -> None:
        world = self._world
        for node, device in world.devices.items():
            if device.is_faulty:
                self._device_faulty_at[node] = world.now
        for key in filter(world.is_up, world.machines):
            if troubled - {key}:
                self._lone_hosts.add(key)
            elif key not in troubled:
                self._lone_hosts.discard(key)

    def _excuse(self, wait: Wait, exemption: Exemption, cause_ended_at: float) -> None:
        if self._world.now <= cause_ended_at + exemption.limit_s:
            wait.excused_until = self._world.now
            wait.applied.add(exemption.name)

    def _check_unhindered(self, group: str, wait: Wait, stable: set[str]) -> None:
        world = self._world
        machines = excused_waits.list_able_hosts(world, group, stable)
        if excused_waits.has_slow_method(world, group):
            wait.excused_until += world.now - wait.checked_at  # the time limit pauses, and does not begin anew
            wait.applied.add(exemptions.SLOW_METHODS.name)
        for exemption, cause_ended_at in self._find_past_causes(group, wait, stable, machines):
            self._excuse(wait, exemption, cause_ended_at)
        if world.now > wait.excused_until + self._limit_s:
            entry = world.entry(group)
            failed = {failure.node for failure in entry.failures}
            world.invariants.fail(
                "R1" if all(one.name in failed for one in machines) else "L1",
                f"{group} is {entry.state} at {entry.owner} ({entry.reason}), though "
                f"{', '.join(sorted(stable))} are stable",
            )

    def _find_past_causes(
        self, group: str, wait: Wait, stable: set[str], machines: list["Machine"]
    ) -> Iterator[tuple[Exemption, float]]:
        world = self._world
        entry = world.entry(group)
        wait_s = world.invariants.latest.wait_s(world.cluster.timing)
        timeout_s = min(wait_s, world.orders.longest_timeout_s)
        factor = timeout_s / world.first.timing.timeout_s
        if factor > 1:
            yield exemptions.LONGER_TIMEOUT, wait.hindered_at + (factor - 1) * self._limit_s
        if excused_waits.has_failed_on_all(world, group, machines):
            yield exemptions.RETRY_PAUSE, wait.hindered_at
        owner = world.machines.get(entry.owner or "")
        if owner is None or entry.state == OFFLINE:
            return
        if owner.key not in stable and owner.key in self._lone_hosts and wait_s > timeout_s:
            yield exemptions.LONG_LEASE, wait.began_at + timeout_s
        must_be_fenced = owner.key not in stable or owner.has_failed_stop or entry.stops_by_reset
        if must_be_fenced and owner.name in self._device_faulty_at:
            yield exemptions.FENCE_DEVICE, self._device_faulty_at[owner.name]
