"""Checks invariants R1 to R5, about recovery actions, from resources, power and the chosen ledger.

L is `timing.timeout`. Stable hosts are defined in checks/liveness.py.

* R1: No group is offline for 10 L while a stable host could start it, even if it is unhealthy there. This one is
  checked in checks/group_waits.py.
* R2: No group fails over for resource failures more often within `recovery.window` than its `moves` allow. A failover
  does not count if the host had a fault or has booted since, if the configuration has changed, or if a forced
  quorum has lost its record. Unless the limit is strict, a retry may also leave each host once in an outage, and
  again after 40 s or for a host that has booted since, because no simulated group has an application that a move would
  interrupt.
* R3: One run of a coordinator and SMF together restart no resource more often within its window than its `restarts`
  allow. The count starts again after a fault of the host or of a required group, and after a copy on another node.
  Unless the limit is strict, the coordinator may also retry, at least 5 s after the last restart.
* R4: A group whose graceful stop was aborted is online again, and its host is not reset for it.
* R5: No host is reset for an unhealthy group that no other host could take, or while it runs a healthy group that no
  other host could take.
"""

from typing import TYPE_CHECKING

from simulation.checks.placement_rules import automatic_nodes
from sundog.config.diff import resources_to_stop
from sundog.config.model import Cluster, Resource, Steps
from sundog.core.ledger import failure_causes
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.messages.effects import AnswerRestart, Restart
from sundog.kinds import RESET

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

_SHORTEST_WINDOW = 0.9  # as a fraction of the window, measured by the fastest clock
_RETRY_PAUSE_S = 5.0
_ROUND_PAUSE_S = 40.0
_CLEAR_DELAY_S = 30.0  # a requested `clear` may take effect this much later
_ABORT_TIMEOUTS = 3  # in L: until the ledger shows that a group is still online
_NEWS_TIMEOUTS = 2  # in L: until a leader knows the state of a host


class RecoveryChecker:
    def __init__(self, world: "World") -> None:
        self.world = world
        self.cleared_at: dict[str, float] = {}  # group -> time of the operator's last `clear`
        self._moves: dict[str, list[tuple[float, str, int]]] = {}  # time, source node, configuration version
        self._retried_from: dict[str, dict[str, float]] = {}  # group -> host -> when a retry in this outage left it
        self._extra_budgets: dict[str, int] = {}  # group -> how often its restart count may have been reset
        self._used_budgets: dict[tuple[int, str, str], int] = {}  # how many of those each resource has used
        self._restarts: dict[tuple[int, str, str], list[float]] = {}
        self._aborted_stops: dict[
            str, tuple[int, float]
        ] = {}  # group -> epoch, and time since which it should be online

    def _resources(self, group: str) -> tuple[Resource, ...]:
        configured = self.world.cluster.groups.get(group)
        return configured.resources if configured is not None else ()

    def _steps(self, group: str) -> list[Steps]:
        return [resource.steps for resource in self._resources(group)] or [Steps()]

    def _dependents(self, group: str) -> set[str]:
        """Return the groups that require this one, directly or through others."""
        direct = self.world.cluster.groups[group].rules.before if group in self.world.cluster.groups else ()
        return set(direct).union(*map(self._dependents, direct))

    def unserved_resources(self, group: str) -> list[str]:
        """Describe each resource of an online group that does not run, or that a restart would make healthy."""
        return [
            f"{group}.{name} should run on {machine.key}, it is {state if fault is None else 'unhealthy'}"
            for machine in self.world.active_on(group)
            if machine.smf is not None
            for name, state in machine.smf.groups[group].states.items()
            for fault in [self.world.resource_faults.find(machine.key, group, name)]
            if state != "on" or (fault is not None and fault.until_restart)
        ]

    # ---- R2, R5: decisions in the ledger

    def check_entry_change(self, name: str, old: GroupEntry, new: GroupEntry) -> None:
        if name in self._aborted_stops and (
            new.epoch != self._aborted_stops[name][0] or new.state in (ONLINE, OFFLINE)
        ):
            del self._aborted_stops[name]
        if {failure.node for failure in old.failures} - {
            failure.node for failure in new.failures
        } and self.world.now < self.cleared_at.get(name, float("-inf")) + _CLEAR_DELAY_S:
            self._moves.pop(name, None)
            self.begin_outage(name)
        if (new.epoch != old.epoch or new.state == OFFLINE) and self._has_lost_host(old):
            self.begin_outage(name)
        explained = {
            failure.node
            for failure in new.failures
            if failure.cause in (*failure_causes.EXPLAINED, failure_causes.HOST_MONITOR)
        }
        if explained and name in self._moves:
            self._moves[name] = [move for move in self._moves[name] if move[1] not in explained]
        for dependent in self._dependents(name):
            self.allow_new_budget(dependent)
        if (
            old.state == ONLINE
            and new.state == STOPPING
            and _online_failure_count(new) > _online_failure_count(old)
            and self._is_still_serving(name, old)
        ):
            self._check_failover(name, new)

    def _has_lost_host(self, entry: GroupEntry) -> bool:
        """Return whether the owner is down or has rebooted, other than by a reset for this group."""
        machine = self.world.machines.get(entry.owner or "")
        if machine is None or entry.state in (OFFLINE, STOP_FAILED) or entry.stops_by_reset:
            return False
        return machine.boot_id != entry.boot_id or not self.world.is_up(machine.key)

    def forget_lost_failovers(self, first: Ledger) -> None:
        """Forget the failovers that no survivor of a forced quorum knew of. `first` is the ledger that it began."""
        for name, moves in self._moves.items():
            known = {failure.node for failure in first.groups.get(name, GroupEntry()).failures if failure.failovers}
            moves[:] = [move for move in moves if move[1] in known]

    def _is_still_serving(self, name: str, entry: GroupEntry) -> bool:
        """Return whether the group still serves on its owner, so that only the leader has decided to stop it."""
        return any(
            machine.smf is not None and name in machine.smf.groups and machine.smf.groups[name].is_serving
            for machine in self.world.active_on(name)
            if machine.name == entry.owner
        )

    def _check_failover(self, name: str, entry: GroupEntry) -> None:
        steps = self._steps(name)
        if entry.stops_by_reset and entry.target is None:
            return  # the final action
        world = self.world
        owner = entry.owner or ""
        world.repair_checker.check_failover_rate(name, owner, self.cleared_at.get(name, float("-inf")) + _CLEAR_DELAY_S)
        if any(failure.node == owner and failure.cause == failure_causes.HOST_FAULT for failure in entry.failures):
            return
        since = world.now - _SHORTEST_WINDOW * world.cluster.recovery.window_s
        version = world.invariants.latest.config_version
        moves = self._moves[name] = [
            (at, node, then)
            for at, node, then in self._moves.get(name, ())
            if at > max(since, world.machines[node].booted_at) and then == version
        ]
        moves.append((world.now, owner, version))
        if len(moves) <= max(limits.moves for limits in steps):
            return
        left = self._retried_from.setdefault(name, {})
        round_since = world.now - _SHORTEST_WINDOW * _ROUND_PAUSE_S
        booted_at = max(world.machines[host].booted_at for host in (owner, entry.target or owner))
        is_repeated = left.get(owner, since) > max(since, round_since, booted_at)
        left[owner] = world.now
        if is_repeated or all(_is_strict(limits, limits.moves) for limits in steps):
            self.world.invariants.fail("R2", f"{name} fails over {len(moves)} times within the window ({entry.reason})")

    def begin_outage(self, group: str) -> None:
        """Record that the group has lost its host, or that a resource has stopped, could not be restarted, or has
        failed after it was healthy on its host.
        """
        self._retried_from.pop(group, None)

    def check_reset(self, machine: "Machine") -> None:
        """Check R4 and R5 for a host that is about to be reset."""
        for name, entry in self.world.invariants.latest.groups.items():
            if (
                name in self._aborted_stops
                and entry.state == STOP_FAILED
                and entry.is_assigned_to(machine.name, machine.boot_id)
            ):
                self.world.invariants.fail(
                    "R4", f"{machine.key} is reset for {name}, which runs there: its stop was aborted"
                )
            if (
                entry.stops_by_reset
                and entry.state == STOPPING
                and entry.is_assigned_to(machine.name, machine.boot_id)
                and not any(limits.final == "reset-host" for limits in self._steps(name))
            ):
                self._check_reset_helps(name, machine)

    def _check_reset_helps(self, group: str, machine: "Machine") -> None:
        others = [other for other in self.world.machines.values() if other is not machine]
        for name, entry in self.world.invariants.latest.groups_assigned_to(machine.name, machine.boot_id).items():
            faults = [
                self.world.resource_faults.find(machine.key, name, resource.name) for resource in self._resources(name)
            ]
            lost = any(fault is not None and fault.cure == RESET for fault in faults)
            if (name == group or (entry.state == ONLINE and not lost)) and not any(
                self._could_take(name, other) for other in others
            ):
                self.world.invariants.fail(
                    "R5", f"{machine.key} is reset for {group}, and no other host can take {name}"
                )

    def _could_take(self, name: str, machine: "Machine") -> bool:
        """Return whether the host can take the group, or could so recently that a leader need not know better.

        A leader may never learn that a host is fenced from its disks.
        """
        group = self.world.cluster.groups.get(name)
        late_s = _NEWS_TIMEOUTS * self.world.cluster.timing.timeout_s
        return (
            group is not None
            and machine.name in automatic_nodes(self.world.cluster, self.world.invariants.latest, group.name)
            and (
                machine.disturbed_at > self.world.now - late_s
                or (
                    self.world.is_up(machine.key)
                    and (name not in machine.unfit or machine.preflight_changed_at > self.world.now - late_s)
                )
            )
        )

    # ---- R3

    def allow_new_budget(self, group: str) -> None:
        """Allow the group's restart count to be reset once, because something outside the group has failed."""
        self._extra_budgets[group] = self._extra_budgets.get(group, 0) + 1

    def forget_replaced_resources(self, machine: "Machine", old: Cluster, new: Cluster) -> None:
        """Forget the restarts of resources that a new configuration replaces."""
        for group in old.groups.keys() & new.groups.keys():
            for resource in resources_to_stop(old, new, group):
                self._restarts.pop((machine.run, group, resource), None)

    def check_restart(self, machine: "Machine", order: Restart | AnswerRestart) -> None:
        key = machine.run, order.group, order.resource
        steps = (
            next(
                (
                    resource.steps
                    for resource in machine.smf.groups[order.group].resources
                    if resource.name == order.resource
                ),
                Steps(),
            )
            if machine.smf is not None and order.group in machine.smf.groups
            else Steps()
        )
        since = self.world.now - _SHORTEST_WINDOW * steps.restart_window_s
        restarts = self._restarts[key] = [at for at in self._restarts.get(key, ()) if at > since] + [self.world.now]
        has_paused = len(restarts) > 1 and restarts[-1] - restarts[-2] >= _SHORTEST_WINDOW * _RETRY_PAUSE_S
        if has_paused and isinstance(order, Restart) and not _is_strict(steps, steps.restarts):
            return
        if len(restarts) > steps.restarts and self._used_budgets.get(key, 0) < self._extra_budgets.get(order.group, 0):
            self._used_budgets[key] = self._used_budgets.get(key, 0) + 1
            del restarts[:-1]
        if len(restarts) > steps.restarts:
            self.world.invariants.fail(
                "R3",
                f"{order.group}.{order.resource} is restarted on {machine.key} "
                f"{len(restarts)} times within {steps.restart_window_s:g} s",
            )

    # ---- R4

    def record_aborted_stop(self, group: str, epoch: int) -> None:
        """Record that the group's graceful stop was aborted, and that all its resources run."""
        self._aborted_stops.setdefault(group, (epoch, self.world.now))

    def record_forced_stop(self, group: str) -> None:
        """Record that the group is being stopped by force."""
        self._aborted_stops.pop(group, None)

    def check_aborted_stops(self, stable: set[str]) -> None:
        soon_s = _ABORT_TIMEOUTS * self.world.cluster.timing.timeout_s
        for name, (epoch, since) in list(self._aborted_stops.items()):
            entry = self.world.entry(name)
            if entry.owner not in stable:
                self._aborted_stops[name] = epoch, self.world.now
            elif self.world.now > since + soon_s:
                self.world.invariants.fail(
                    "R4", f"the stop of {name} on {entry.owner} was aborted, and it is {entry.state} ({entry.reason})"
                )


def _is_strict(steps: Steps, limit: int) -> bool:
    return limit == 0 or steps.forbids_retries or steps.final != "nothing"


def _online_failure_count(entry: GroupEntry) -> int:
    """Return how often the group has failed on its owner, if the last failure happened while it was online."""
    return next((failure.count for failure in entry.failures if failure.node == entry.owner and failure.was_online), 0)
