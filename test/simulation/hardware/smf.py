"""A simulated host's SMF, with methods that take time, ask for a permit, and may fail.

Resources start one by one in the group's order, and stop in reverse order. A resource counts as active from its permit
until the end of its stop, because it may write during that time. SMF outlives the coordinator, but not a power loss.

A failed start may leave its resource partly active. SMF shows it as disabled and stops nothing. The coordinator run
that stops the group sweeps up such leftovers, and the sweep dies with that run.

A restart stops a resource with its dependents and starts them again, and the group counts as active throughout. A
graceful stop with a blocking process is either not begun, or the whole group is started again. The coordinator orders
each stop layer by layer. If it dies, the running method finishes, and nothing else stops or starts until the next
coordinator orders it.
"""

from collections.abc import Collection
from typing import TYPE_CHECKING

from simulation.hardware.smf_group import (
    BROKEN,
    DEAD,
    DOWN,
    OFF,
    ON,
    STARTING,
    STOPPING,
    STUCK,
    UP,
    SmfGroup,
    with_dependents,
)
from sundog.config.model import Group, Resource
from sundog.core.messages import events
from sundog.core.messages.check_result import failed_check
from sundog.core.messages.effects import Activate, AnswerPermit, AnswerRestart, Deactivate, Permit, Restart

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine

_MAINTENANCE = (BROKEN, DEAD, STUCK)
_LEFT = 0.5  # share of failed starts that leave the resource partly active
_SEEN = 0.6  # share of blocking processes that are found before the stop begins
_BLOCKER = "process 312 (sh) of ann sits in it"
_CHANGE = "/"  # in place of a resource name: the resources that a configuration change has stopped
_ITSELF = ""  # the group's own instance, which a restart leaves online


class SimulatedSmf:
    def __init__(self, machine: "Machine") -> None:
        self.machine = machine
        self.random = machine.world.random
        self.groups: dict[str, SmfGroup] = {}
        for group in machine.world.known_cluster(machine).groups.values():
            self.add(group)

    def add(self, group: Group) -> None:
        self.groups[group.name] = SmfGroup(
            group.name, list(group.resources), {resource.name: OFF for resource in group.resources}
        )

    def extend(self, group: Group) -> None:
        instance = self.groups[group.name]
        instance.resources, instance.states = (
            list(group.resources),
            {resource.name: instance.states.get(resource.name, OFF) for resource in group.resources},
        )
        if instance.order == UP and not instance.paused:
            self._advance(instance)

    def pause(self, group: str, names: Collection[str]) -> bool:
        """Stop the resources that a configuration changes.

        Return True once they are down and the rest of the group runs.
        """
        instance = self.groups[group]
        if instance.paused and self._is_supervised(instance) and instance.paused.issuperset(names):
            return not instance.busy and not instance.active.intersection(names)
        if instance.is_settled and not instance.busy or instance.paused and self._is_supervised(instance):
            instance.begin_order(UP, instance.epoch, self.machine.run)
            instance.paused = set(names)
            self._advance(instance)
        return False

    def resume(self) -> None:
        for instance in self.groups.values():
            if instance.paused and self._is_supervised(instance):
                instance.paused.clear()
                instance.restarts = _CHANGE
                self._clear_all_maintenance(instance)
                self._advance(instance)

    def is_up_to_date(self, group: Group) -> bool:
        """Return whether the group needs no new definition: it has this one already, or is active and keeps its old
        one.
        """
        instance = self.groups.get(group.name)
        return instance is not None and (
            instance.resources == list(group.resources) or bool(instance.active) or instance.order == UP
        )

    # ---- orders of the coordinator

    def activate(self, order: Activate) -> None:
        if order.group not in self.groups:
            self._send_event(
                events.Activated(order.group, order.permit.epoch, False, "not in this node's configuration")
            )
            return
        instance = self.groups[order.group]
        instance.begin_order(UP, order.permit.epoch, self.machine.run)
        instance.enabled = True
        self._clear_all_maintenance(instance)
        self._advance(instance)

    def restart(self, order: Restart) -> None:
        instance = self.groups.get(order.group)
        if instance is None or instance.order != UP or order.resource not in instance.states:
            self._send_event(events.Restarted(order.group, order.epoch, order.resource, False, "it is not online here"))
            return
        if (instance.paused or instance.restarts == _CHANGE) and self._is_supervised(instance):
            self.machine.daemon_later(0.2, self.restart, order)
            return
        if instance.restarts and self._is_supervised(instance):
            self.machine.world.invariants.fail(
                "R3",
                f"{instance.name}.{order.resource} is to be restarted on {self.machine.key} while "
                f"{instance.restarts} is",
            )
        instance.begin_order(UP, order.epoch, self.machine.run)
        instance.restarts = order.resource
        instance.restarting = with_dependents(instance.resources, order.resource) | {
            name for name, state in instance.states.items() if state in _MAINTENANCE or name in order.group_resources
        }
        instance.active.add(_ITSELF)
        self._advance(instance)

    def deactivate(self, order: Deactivate) -> None:
        if order.group not in self.groups:
            self._send_event(events.Deactivated(order.group, order.epoch, True))
            return
        instance = self.groups[order.group]
        gentle = order.graceful and instance.order == UP
        if not gentle:
            self.machine.world.recovery_checker.record_forced_stop(instance.name)
        if gentle and self._is_blocked(instance) and self.random.random() < _SEEN:
            instance.orders += 1
            self.machine.daemon_later(
                0.05 + 0.5 * self.random.random(), self._abort_before_stop, instance, order.epoch, instance.orders
            )
            return
        instance.begin_order(DOWN, order.epoch, self.machine.run)
        instance.is_graceful = gentle
        instance.enabled = False
        self._end_restart(instance)
        self._clear(instance)
        self._advance(instance)

    def _abort_before_stop(self, instance: SmfGroup, epoch: int, orders: int) -> None:
        """Abort a graceful stop whose blocking processes were found before it began."""
        if instance.orders == orders:
            self.machine.world.recovery_checker.record_aborted_stop(instance.name, epoch)
            self._send_event(events.Deactivated(instance.name, epoch, False, _BLOCKER, aborted=True))
            self.machine.monitor.came_online(instance.name)

    def _is_blocked(self, instance: SmfGroup) -> bool:
        return (self.machine.key, instance.name) in self.machine.world.blocked_stops

    def _clear_all_maintenance(self, instance: SmfGroup) -> None:
        """Clear the maintenance state of all resources, including dead ones, so that they can start again."""
        self._clear(instance)
        instance.states = {name: OFF if state == DEAD else state for name, state in instance.states.items()}

    def _clear(self, instance: SmfGroup) -> None:
        """Clear failed methods: a resource whose stop failed is on, and one whose start failed is off."""
        for name, state in instance.states.items():
            if state == STUCK:
                instance.states[name] = ON
            elif state == BROKEN:
                instance.states[name] = OFF

    def adopted(self) -> dict[str, str]:
        """Return the state of each group as a starting coordinator reads it from svcs."""
        states_by_group = {}
        for name, instance in self.groups.items():
            states = list(instance.states.values())
            if instance.enabled and all(state == ON for state in states):
                states_by_group[name] = "online"
            elif any(state in _MAINTENANCE for state in states) and all(s in (*_MAINTENANCE, OFF) for s in states):
                states_by_group[name] = "stop-failed"
            elif (
                instance.active - instance.leftovers
                or (instance.busy and not instance.sweeping)
                or (instance.enabled and instance.order == UP)
            ):
                states_by_group[name] = "partial"
        return states_by_group

    def is_active(self, group: str) -> bool:
        instance = self.groups.get(group)
        return instance is not None and (bool(instance.active) or instance.busy or instance.order == UP)

    def is_on(self, group: str, identity: str) -> bool:
        """Return whether the resource that holds this pool or address has started."""
        instance = self.groups.get(group)
        return instance is not None and any(
            identity in resource.holds and instance.states[resource.name] == ON for resource in instance.resources
        )

    @property
    def active(self) -> list[str]:
        return [name for name, instance in self.groups.items() if instance.active]

    @property
    def holds(self) -> dict[str, str]:
        """The active exclusive resources, such as "pool tank", each with its group."""
        return {
            identity: name
            for name, instance in self.groups.items()
            if instance.active
            for resource in instance.resources
            if resource.name in instance.active
            for identity in resource.holds
        }

    # ---- faults and operator actions

    def fail(self, group: str) -> None:
        """Kill a running resource, which ends in the maintenance state."""
        instance = self.groups[group]
        running = [name for name, state in instance.states.items() if state == ON]
        if running and instance.order == UP:
            name = self.random.choice(running)
            instance.states[name] = DEAD
            self.machine.world.recovery_checker.begin_outage(group)
            self._send_event(events.GroupFailed(group, name, "the process died"))
            self.machine.monitor.schedule_check(group)

    def crash(self, group: str, resource: str) -> None:
        """End a resource's processes. SMF restarts it every time, as Solaris does, unless the coordinator refuses."""
        instance = self.groups[group]
        if instance.is_serving and instance.is_settled:
            instance.states[resource] = DEAD
            self.machine.world.recovery_checker.begin_outage(group)
            self.machine.handle_event(events.RestartRequested(group, resource))
            self.machine.monitor.schedule_check(group)

    def restart_answered(self, answer: AnswerRestart) -> None:
        instance = self.groups[answer.group]
        if not instance.is_settled or instance.states.get(answer.resource) != DEAD:
            return
        if answer.refusal:
            self._send_event(events.ResourceUnhealthy(instance.name, answer.resource, failed_check("it has stopped")))
            return
        instance.revives = True
        instance.active.add(_ITSELF)
        self._mark_inactive(instance, answer.resource, OFF)
        self._advance(instance)

    def operator_disables(self, group: str) -> None:
        instance = self.groups[group]
        if instance.enabled:
            instance.enabled = False
            self.machine.world.orders.record_stop(group)
            self._send_event(events.OperatorDisabled(group))

    def operator_enables(self, group: str) -> None:
        instance = self.groups[group]
        if not instance.active and not instance.busy:
            self._send_event(events.OperatorEnabled(group))

    def start_without_order(self, group: str) -> None:
        """Run a start method that the coordinator did not order, as `svcadm enable` of a resource does."""
        instance = self.groups[group]
        if not instance.busy and instance.order == DOWN and any(state == OFF for state in instance.states.values()):
            self._start(
                instance, next(resource for resource in instance.resources if instance.states[resource.name] == OFF)
            )

    def start_without_permit(self, group: str) -> None:
        """Make the group active without a permit."""
        instance = self.groups[group]
        instance.states = dict.fromkeys(instance.states, ON)
        instance.active = set(instance.states)
        instance.order = UP
        instance.enabled = True

    def clean_up_by_hand(self, group: str) -> None:
        """Stop by hand the resources that would not stop.

        Dead resources of a wanted group are left for the cluster to recover.
        """
        instance = self.groups.get(group)
        if instance is None:
            return
        for name, state in instance.states.items():
            if state == STUCK or name in instance.leftovers or (state == DEAD and instance.order == DOWN):
                self._mark_inactive(instance, name, OFF)
                self._export(next(resource for resource in instance.resources if resource.name == name))
        if instance.order == UP:
            self._advance(instance)

    # ---- methods

    def _advance(self, instance: SmfGroup) -> None:
        if instance.busy:
            return
        if instance.order == DOWN:
            self._continue_stop(instance)
        elif instance.paused:
            self._continue_pause(instance)
        elif instance.restarting:
            self._continue_restart(instance)
        else:
            self._continue_start(instance)

    def _continue_start(self, instance: SmfGroup) -> None:
        if any(state in _MAINTENANCE for state in instance.states.values()):
            self._finish_start(instance, "a resource is in maintenance")
            return
        resource = next((r for r in instance.resources if instance.states[r.name] == OFF), None)
        if resource is None:
            self._finish_start(instance)
        else:
            self._start(instance, resource)

    def _finish_start(self, instance: SmfGroup, failed: str = "") -> None:
        """Finish a first start, a restart, or the start after an aborted stop."""
        self._end_restart(instance)
        restarts, instance.restarts, given_up, instance.abort_reason = instance.restarts, "", instance.abort_reason, ""
        if restarts or given_up or not failed:
            self.machine.monitor.came_online(instance.name)
        revives = instance.revives
        instance.revives = False
        if restarts == _CHANGE or revives:
            instance.reporting = None
            if failed:
                self._send_event(events.GroupFailed(instance.name, "it", failed))
        elif restarts:
            reason = given_up or failed
            if reason:
                self.machine.world.recovery_checker.begin_outage(instance.name)
            self._report(instance, events.Restarted(instance.name, instance.epoch, restarts, not reason, reason))
        elif given_up and self._is_supervised(instance):
            self._report(instance, events.Deactivated(instance.name, instance.epoch, False, given_up, aborted=True))
            if failed:
                self._send_event(events.GroupFailed(instance.name, "it", failed))
            else:
                self.machine.world.recovery_checker.record_aborted_stop(instance.name, instance.epoch)
        else:
            self._report(instance, events.Activated(instance.name, instance.epoch, not failed, failed))

    def _end_restart(self, instance: SmfGroup) -> None:
        if _ITSELF in instance.active:
            instance.active.discard(_ITSELF)
            if not instance.active:
                self.machine.world.record_stopped(self.machine, instance.name)

    def _continue_stop(self, instance: SmfGroup) -> None:
        if any(state == STUCK for state in instance.states.values()):
            if instance.is_graceful and self._is_supervised(instance):
                self._abort_stop(instance)
            else:
                self._report(
                    instance, events.Deactivated(instance.name, instance.epoch, False, "a resource does not stop")
                )
            return
        if not self._stop_next(instance, list(instance.states)):
            instance.states = dict.fromkeys(instance.states, OFF)
            self._report(instance, events.Deactivated(instance.name, instance.epoch, True))

    def _continue_restart(self, instance: SmfGroup) -> None:
        """Continue a restart. Nothing starts again if the coordinator that ordered it has died."""
        stuck = any(instance.states[name] == STUCK for name in instance.restarting)
        if stuck and self._is_supervised(instance):
            self._abort_stop(instance)
        elif not stuck and not self._stop_next(instance, instance.restarting) and self._is_supervised(instance):
            instance.states.update(dict.fromkeys(instance.restarting, OFF))
            instance.restarting.clear()
            self._continue_start(instance)

    def _continue_pause(self, instance: SmfGroup) -> None:
        """Stop the next resource that a change affects.

        If one does not stop, start all again with the old configuration.
        """
        if any(instance.states[name] == STUCK for name in instance.paused):
            self.resume()
        elif not self._stop_next(instance, instance.paused):
            instance.states.update(dict.fromkeys(instance.paused, OFF))

    def _abort_stop(self, instance: SmfGroup) -> None:
        """Abort a stop. The stuck resource stays up, and all others start again, including dead ones."""
        instance.order, instance.enabled, instance.abort_reason = (
            UP,
            True,
            _BLOCKER if self._is_blocked(instance) else "a resource does not stop",
        )
        instance.restarting.clear()
        self._clear_all_maintenance(instance)
        self._continue_start(instance)

    def _stop_next(self, instance: SmfGroup, among: Collection[str]) -> bool:
        """Stop the last active resource in `among`, if the ordering coordinator still runs.

        Return False if there is none.
        """
        left = instance.leftovers if self._is_supervised(instance) else ()
        resource = next(
            (
                r
                for r in reversed(instance.resources)
                if r.name in among and (r.name in left or instance.states[r.name] in (ON, DEAD))
            ),
            None,
        )
        if resource is None:
            return False
        if self._is_supervised(instance):
            instance.sweeping = resource.name if resource.name in left else ""
            self._stop(instance, resource)
        return True

    def _start(self, instance: SmfGroup, resource: Resource) -> None:
        instance.busy = True
        instance.states[resource.name] = STARTING
        self.machine.later(0.01 + 0.03 * self.random.random(), self._ask, instance, resource)

    def _ask(self, instance: SmfGroup, resource: Resource) -> None:
        """Ask for the permit. If no coordinator answers, the method exits and is started again."""
        asked = self.machine.ask_permit(
            instance.name, resource.name, lambda answer: self._answered(instance, resource, answer)
        )
        if not asked:
            self._unanswered(instance, resource)

    def _unanswered(self, instance: SmfGroup, resource: Resource) -> None:
        instance.busy = False
        instance.states[resource.name] = OFF
        if instance.order == UP:
            self.machine.later(0.3, self._advance, instance)
        else:
            self._advance(instance)

    def _answered(self, instance: SmfGroup, resource: Resource, answer: AnswerPermit | None) -> None:
        if answer is None:
            self._unanswered(instance, resource)
            return
        if answer.permit is None:
            self._started(instance, resource, False, False)
            return
        instance.active.add(resource.name)
        self.machine.world.invariants.check_resource_start(self.machine, instance.name, answer.permit)
        took = self.machine.world.method_s(resource.type, "start")
        self.machine.later(took * self.random.random(), self._act, instance, resource, answer.permit, took)

    def _act(self, instance: SmfGroup, resource: Resource, permit: Permit, took: float) -> None:
        """Carry out the moment of a start method at which the resource becomes active."""
        world = self.machine.world
        ok = not world.method_fails(self.machine, instance.name, "start")
        if ok and resource.type == "zpool":
            pool = world.pools[resource.params[0]]
            mirror = world.mirrors.of_pool(pool.name)
            refusal = (mirror.refusal(permit) if mirror else None) or pool.refusal(self.machine, permit.force)
            if refusal is None:
                world.invariants.check_pool_import(self.machine, pool, permit)
                pool.imported(self.machine)
                world.replication.note_pool_change(self.machine, pool.name, is_export=False)
                if mirror is not None:
                    mirror.imported(self.machine, instance.name, permit)
            else:
                world.note(self.machine.key, f"zpool import {pool.name}: {refusal}")
                ok = False
        if ok and resource.type == "zfs-replica":
            refusal = world.replication.take_over(self.machine, resource.params[0], permit)
            if refusal is not None:
                world.note(self.machine.key, f"takeover of {resource.params[0]}: {refusal}")
                ok = False
        self.machine.later(took / 2, self._started, instance, resource, ok, True)

    def _started(self, instance: SmfGroup, resource: Resource, ok: bool, acted: bool) -> None:
        instance.busy = False
        instance.leftovers.discard(resource.name)
        if acted and not ok:
            self.machine.start_failed_at[instance.name] = self.machine.world.now
        if ok:
            instance.states[resource.name] = ON
            self._check_devices(instance, resource)
            if self.machine.world.resource_faults.active:
                self.machine.world.resource_faults.started(self.machine.key, instance.name, resource.name)
        elif self.random.random() < _LEFT if acted else resource.name in instance.active:
            # A refused start changes nothing, so a dead resource still needs its stop.
            instance.states[resource.name] = BROKEN
            instance.leftovers.add(resource.name)
        else:
            self._mark_inactive(instance, resource.name, BROKEN)
            if acted:
                self._export(resource)
        self._advance(instance)

    def _stop(self, instance: SmfGroup, resource: Resource) -> None:
        instance.busy = True
        self._check_devices(instance, resource)
        instance.states[resource.name] = STOPPING
        took = self.machine.world.method_s(resource.type, "stop")
        self.machine.later(took, self._stopped, instance, resource)

    def _stopped(self, instance: SmfGroup, resource: Resource) -> None:
        instance.busy = False
        swept = instance.sweeping
        instance.sweeping = ""
        if swept and not self._is_supervised(instance):
            instance.states[resource.name] = OFF  # the sweep died with the coordinator
        elif self.machine.world.method_fails(self.machine, instance.name, "stop") or (
            resource is instance.resources[0] and self._is_blocked(instance)
        ):
            self.machine.has_failed_stop = True
            instance.states[resource.name] = OFF if swept else STUCK
            if swept:
                self._fail_sweep(instance, "what a failed start has left does not stop")
                return
        else:
            self._mark_inactive(instance, resource.name, OFF)
            instance.leftovers.discard(resource.name)
            self._export(resource)
        self._advance(instance)

    def _fail_sweep(self, instance: SmfGroup, reason: str) -> None:
        if instance.order == UP:
            instance.restarting.clear()
            self._finish_start(instance, reason)
        else:
            self._report(instance, events.Deactivated(instance.name, instance.epoch, False, reason))

    def _check_devices(self, instance: SmfGroup, resource: Resource) -> None:
        """Check a mirror's devices, as the coordinator does after the pool's start and before its stop."""
        mirror = self.machine.world.mirrors.of_pool(resource.params[0]) if resource.type == "zpool" else None
        if mirror is not None and instance.states[resource.name] == ON:
            self.machine.daemon_later(0.0, mirror.check, self.machine, instance.name)

    def _export(self, resource: Resource) -> None:
        """Export the resource if it is a pool that is imported on this host, or unmount it if it is replicated."""
        if resource.type == "zfs-replica":
            self.machine.world.replication.unmount(self.machine, resource.params[0])
        if resource.type == "zpool" and self.machine.world.pools[resource.params[0]].importer is self.machine:
            self.machine.world.pools[resource.params[0]].export()
            self.machine.world.replication.note_pool_change(self.machine, resource.params[0], is_export=True)

    def _is_supervised(self, instance: SmfGroup) -> bool:
        """Return whether the coordinator run that gave the order is still alive."""
        return instance.reporting == self.machine.run and self.machine.node is not None

    def _mark_inactive(self, instance: SmfGroup, resource: str, state: str) -> None:
        instance.states[resource] = state
        instance.active.discard(resource)
        if not instance.active:
            self.machine.world.record_stopped(self.machine, instance.name)

    # ---- reports to the coordinator

    def _report(self, instance: SmfGroup, event: events.Event) -> None:
        """Report an order's result to the run that gave it.

        A later run has adopted the group, and gives its own orders.
        """
        run = instance.reporting
        instance.reporting = None
        if run is not None:
            if isinstance(event, events.Activated) and event.ok:
                self.machine.world.record_online(self.machine, instance.name)
            self._send_event(event, run)

    def _send_event(self, event: events.Event, run: int | None = None) -> None:
        if run is None or run == self.machine.run:
            self.machine.daemon_later(0.001 + 0.004 * self.random.random(), self.machine.handle_event, event)
