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

from typing import TYPE_CHECKING, Collection, Optional

from simulation.hardware.instance import BROKEN, DEAD, DOWN, OFF, ON, STARTING, STOPPING, STUCK, UP, Instance, needing
from sundog.config.model import Group, Resource
from sundog.core.ledger import events
from sundog.core.ledger.check_result import failed_check
from sundog.core.ledger.effects import Activate, AnswerPermit, AnswerRestart, Deactivate, Permit, Restart

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine

_MAINTENANCE = (BROKEN, DEAD, STUCK)
_LEFT = 0.5  # share of failed starts that leave the resource partly active
_SEEN = 0.6  # share of blocking processes that are found before the stop begins
_HOLDER = "process 312 (sh) of ann sits in it"
_CHANGE = "/"  # in place of a resource name: the resources that a configuration change has stopped
_ITSELF = ""  # the group's own instance, which a restart leaves online


class Smf:
    def __init__(self, machine: "Machine") -> None:
        self.machine = machine
        self.random = machine.world.random
        self.groups: dict[str, Instance] = {}
        for group in machine.world.known_cluster(machine).groups.values():
            self.add(group)

    def add(self, group: Group) -> None:
        self.groups[group.name] = Instance(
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
        if instance.paused and self._is_watched(instance) and instance.paused.issuperset(names):
            return not instance.busy and not instance.active.intersection(names)
        if instance.rests and not instance.busy or instance.paused and self._is_watched(instance):
            instance.ordered(UP, instance.epoch, self.machine.run)
            instance.paused = set(names)
            self._advance(instance)
        return False

    def resume(self) -> None:
        for instance in self.groups.values():
            if instance.paused and self._is_watched(instance):
                instance.paused.clear()
                instance.restarts = _CHANGE
                self._mend(instance)
                self._advance(instance)

    def has(self, group: Group) -> bool:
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
            self._tell(events.Activated(order.group, order.permit.epoch, False, "not in this node's configuration"))
            return
        instance = self.groups[order.group]
        instance.ordered(UP, order.permit.epoch, self.machine.run)
        instance.enabled = True
        self._mend(instance)
        self._advance(instance)

    def restart(self, order: Restart) -> None:
        instance = self.groups.get(order.group)
        if instance is None or instance.order != UP or order.resource not in instance.states:
            self._tell(events.Restarted(order.group, order.epoch, order.resource, False, "it is not online here"))
            return
        if (instance.paused or instance.restarts == _CHANGE) and self._is_watched(instance):
            self.machine.daemon_later(0.2, self.restart, order)
            return
        if instance.restarts and self._is_watched(instance):
            self.machine.world.invariants.fail(
                "R3",
                f"{instance.name}.{order.resource} is to be restarted on {self.machine.key} while "
                f"{instance.restarts} is",
            )
        instance.ordered(UP, order.epoch, self.machine.run)
        instance.restarts = order.resource
        instance.again = needing(instance.resources, order.resource) | {
            name for name, state in instance.states.items() if state in _MAINTENANCE
        }
        instance.active.add(_ITSELF)
        self._advance(instance)

    def deactivate(self, order: Deactivate) -> None:
        if order.group not in self.groups:
            self._tell(events.Deactivated(order.group, order.epoch, True))
            return
        instance = self.groups[order.group]
        gentle = order.graceful and instance.order == UP
        if not gentle:
            self.machine.world.cures.stops(instance.name)
        if gentle and self._is_held(instance) and self.random.random() < _SEEN:
            instance.orders += 1
            self.machine.daemon_later(
                0.05 + 0.5 * self.random.random(), self._is_kept, instance, order.epoch, instance.orders
            )
            return
        instance.ordered(DOWN, order.epoch, self.machine.run)
        instance.gentle = gentle
        instance.enabled = False
        self._restarts_no_more(instance)
        self._clear(instance)
        self._advance(instance)

    def _is_kept(self, instance: Instance, epoch: int, orders: int) -> None:
        """Abort a graceful stop whose blocking processes were found before it began."""
        if instance.orders == orders:
            self.machine.world.cures.kept(instance.name, epoch)
            self._tell(events.Deactivated(instance.name, epoch, False, _HOLDER, aborted=True))
            self.machine.monitor.came_online(instance.name)

    def _is_held(self, instance: Instance) -> bool:
        return (self.machine.key, instance.name) in self.machine.world.held

    def _mend(self, instance: Instance) -> None:
        """Clear the maintenance state of all resources, including dead ones, so that they can start again."""
        self._clear(instance)
        instance.states = {name: OFF if state == DEAD else state for name, state in instance.states.items()}

    def _clear(self, instance: Instance) -> None:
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
                instance.active - instance.left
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
            self._tell(events.GroupFailed(group, name, "the process died"))
            self.machine.monitor.look_at(group)

    def crash(self, group: str, resource: str) -> None:
        """End a resource's processes. SMF restarts it every time, as Solaris does, unless the coordinator refuses."""
        instance = self.groups[group]
        if instance.serves and instance.rests:
            instance.states[resource] = DEAD
            self.machine.happen(events.RestartRequested(group, resource))
            self.machine.monitor.look_at(group)

    def restart_answered(self, answer: AnswerRestart) -> None:
        instance = self.groups[answer.group]
        if not instance.rests or instance.states.get(answer.resource) != DEAD:
            return
        if answer.refusal:
            self._tell(events.ResourceUnhealthy(instance.name, answer.resource, failed_check("it has stopped")))
            return
        instance.revives = True
        instance.active.add(_ITSELF)
        self._inactive(instance, answer.resource, OFF)
        self._advance(instance)

    def operator_disables(self, group: str) -> None:
        instance = self.groups[group]
        if instance.enabled:
            instance.enabled = False
            self._tell(events.OperatorDisabled(group))

    def operator_enables(self, group: str) -> None:
        instance = self.groups[group]
        if not instance.active and not instance.busy:
            self._tell(events.OperatorEnabled(group))

    def start_astray(self, group: str) -> None:
        """Run a start method that the coordinator did not order, as `svcadm enable` of a resource does."""
        instance = self.groups[group]
        if not instance.busy and instance.order == DOWN and any(state == OFF for state in instance.states.values()):
            self._start(
                instance, next(resource for resource in instance.resources if instance.states[resource.name] == OFF)
            )

    def start_outside(self, group: str) -> None:
        """Make the group active without a permit."""
        instance = self.groups[group]
        instance.states = dict.fromkeys(instance.states, ON)
        instance.active = set(instance.states)
        instance.order = UP
        instance.enabled = True

    def mend(self, group: str) -> None:
        """Stop by hand the resources that would not stop.

        Dead resources of a wanted group are left for the cluster to recover.
        """
        instance = self.groups.get(group)
        if instance is None:
            return
        for name, state in instance.states.items():
            if state == STUCK or name in instance.left or (state == DEAD and instance.order == DOWN):
                self._inactive(instance, name, OFF)
                self._export(next(resource for resource in instance.resources if resource.name == name))
        if instance.order == UP:
            self._advance(instance)

    # ---- methods

    def _advance(self, instance: Instance) -> None:
        if instance.busy:
            return
        if instance.order == DOWN:
            self._downward(instance)
        elif instance.paused:
            self._down_for_change(instance)
        elif instance.again:
            self._down_and_up(instance)
        else:
            self._upward(instance)

    def _upward(self, instance: Instance) -> None:
        if any(state in _MAINTENANCE for state in instance.states.values()):
            self._came_up(instance, "a resource is in maintenance")
            return
        resource = next((r for r in instance.resources if instance.states[r.name] == OFF), None)
        if resource is None:
            self._came_up(instance)
        else:
            self._start(instance, resource)

    def _came_up(self, instance: Instance, failed: str = "") -> None:
        """Finish a first start, a restart, or the start after an aborted stop."""
        self._restarts_no_more(instance)
        restarts, instance.restarts, given_up, instance.given_up = instance.restarts, "", instance.given_up, ""
        if restarts or given_up or not failed:
            self.machine.monitor.came_online(instance.name)
        revives = instance.revives
        instance.revives = False
        if restarts == _CHANGE or revives:
            instance.reporting = None
            if failed:
                self._tell(events.GroupFailed(instance.name, "it", failed))
        elif restarts:
            reason = given_up or failed
            self._report(instance, events.Restarted(instance.name, instance.epoch, restarts, not reason, reason))
        elif given_up and self._is_watched(instance):
            self._report(instance, events.Deactivated(instance.name, instance.epoch, False, given_up, aborted=True))
            if failed:
                self._tell(events.GroupFailed(instance.name, "it", failed))
            else:
                self.machine.world.cures.kept(instance.name, instance.epoch)
        else:
            self._report(instance, events.Activated(instance.name, instance.epoch, not failed, failed))

    def _restarts_no_more(self, instance: Instance) -> None:
        if _ITSELF in instance.active:
            instance.active.discard(_ITSELF)
            if not instance.active:
                self.machine.world.stopped_at(self.machine, instance.name)

    def _downward(self, instance: Instance) -> None:
        if any(state == STUCK for state in instance.states.values()):
            if instance.gentle and self._is_watched(instance):
                self._give_up(instance)
            else:
                self._report(
                    instance, events.Deactivated(instance.name, instance.epoch, False, "a resource does not stop")
                )
            return
        if not self._stop_next(instance, list(instance.states)):
            instance.states = dict.fromkeys(instance.states, OFF)
            self._report(instance, events.Deactivated(instance.name, instance.epoch, True))

    def _down_and_up(self, instance: Instance) -> None:
        """Continue a restart. Nothing starts again if the coordinator that ordered it has died."""
        stuck = any(instance.states[name] == STUCK for name in instance.again)
        if stuck and self._is_watched(instance):
            self._give_up(instance)
        elif not stuck and not self._stop_next(instance, instance.again) and self._is_watched(instance):
            instance.states.update(dict.fromkeys(instance.again, OFF))
            instance.again.clear()
            self._upward(instance)

    def _down_for_change(self, instance: Instance) -> None:
        """Stop the next resource that a change affects.

        If one does not stop, start all again with the old configuration.
        """
        if any(instance.states[name] == STUCK for name in instance.paused):
            self.resume()
        elif not self._stop_next(instance, instance.paused):
            instance.states.update(dict.fromkeys(instance.paused, OFF))

    def _give_up(self, instance: Instance) -> None:
        """Abort a stop. The stuck resource stays up, and all others start again, including dead ones."""
        instance.order, instance.enabled, instance.given_up = (
            UP,
            True,
            _HOLDER if self._is_held(instance) else "a resource does not stop",
        )
        instance.again.clear()
        self._mend(instance)
        self._upward(instance)

    def _stop_next(self, instance: Instance, among: Collection[str]) -> bool:
        """Stop the last active resource in `among`, if the ordering coordinator still runs.

        Return False if there is none.
        """
        left = instance.left if self._is_watched(instance) else ()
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
        if self._is_watched(instance):
            instance.sweeping = resource.name if resource.name in left else ""
            self._stop(instance, resource)
        return True

    def _start(self, instance: Instance, resource: Resource) -> None:
        instance.busy = True
        instance.states[resource.name] = STARTING
        self.machine.later(0.01 + 0.03 * self.random.random(), self._ask, instance, resource)

    def _ask(self, instance: Instance, resource: Resource) -> None:
        """Ask for the permit. If no coordinator answers, the method exits and is started again."""
        asked = self.machine.ask_permit(
            instance.name, resource.name, lambda answer: self._answered(instance, resource, answer)
        )
        if not asked:
            self._unanswered(instance, resource)

    def _unanswered(self, instance: Instance, resource: Resource) -> None:
        instance.busy = False
        instance.states[resource.name] = OFF
        if instance.order == UP:
            self.machine.later(0.3, self._advance, instance)
        else:
            self._advance(instance)

    def _answered(self, instance: Instance, resource: Resource, answer: Optional[AnswerPermit]) -> None:
        if answer is None:
            self._unanswered(instance, resource)
            return
        if answer.permit is None:
            self._started(instance, resource, False, False)
            return
        instance.active.add(resource.name)
        self.machine.world.invariants.resource_started(self.machine, instance.name, answer.permit)
        took = self.machine.world.method_s(resource.type, "start")
        self.machine.later(took * self.random.random(), self._act, instance, resource, answer.permit, took)

    def _act(self, instance: Instance, resource: Resource, permit: Permit, took: float) -> None:
        """Carry out the moment of a start method at which the resource becomes active."""
        world = self.machine.world
        ok = not world.method_fails(self.machine, instance.name, "start")
        if ok and resource.type == "zpool":
            pool = world.pools[resource.params[0]]
            mirror = world.mirrors.of_pool(pool.name)
            refusal = (mirror.refusal(permit) if mirror else None) or pool.refusal(self.machine, permit.force)
            if refusal is None:
                world.invariants.pool_imported(self.machine, pool, permit)
                pool.imported(self.machine)
                if mirror is not None:
                    mirror.imported(self.machine, instance.name)
            else:
                world.note(self.machine.key, f"zpool import {pool.name}: {refusal}")
                ok = False
        self.machine.later(took / 2, self._started, instance, resource, ok, True)

    def _started(self, instance: Instance, resource: Resource, ok: bool, acted: bool) -> None:
        instance.busy = False
        instance.left.discard(resource.name)
        if acted and not ok:
            self.machine.start_failed_at[instance.name] = self.machine.world.now
        if ok:
            instance.states[resource.name] = ON
            self._check_devices(instance, resource)
            if self.machine.world.ills.now:
                self.machine.world.ills.started(self.machine.key, instance.name, resource.name)
        elif acted and self.random.random() < _LEFT:
            instance.states[resource.name] = BROKEN
            instance.left.add(resource.name)
        else:
            self._inactive(instance, resource.name, BROKEN)
            if acted:
                self._export(resource)
        self._advance(instance)

    def _stop(self, instance: Instance, resource: Resource) -> None:
        instance.busy = True
        self._check_devices(instance, resource)
        instance.states[resource.name] = STOPPING
        took = self.machine.world.method_s(resource.type, "stop")
        self.machine.later(took, self._stopped, instance, resource)

    def _stopped(self, instance: Instance, resource: Resource) -> None:
        instance.busy = False
        swept = instance.sweeping
        instance.sweeping = ""
        if swept and not self._is_watched(instance):
            instance.states[resource.name] = OFF  # the sweep died with the coordinator
        elif self.machine.world.method_fails(self.machine, instance.name, "stop") or (
            resource is instance.resources[0] and self._is_held(instance)
        ):
            instance.states[resource.name] = OFF if swept else STUCK
            if swept:
                self._not_swept(instance, "what a failed start has left does not stop")
                return
        else:
            self._inactive(instance, resource.name, OFF)
            instance.left.discard(resource.name)
            self._export(resource)
        self._advance(instance)

    def _not_swept(self, instance: Instance, reason: str) -> None:
        if instance.order == UP:
            instance.again.clear()
            self._came_up(instance, reason)
        else:
            self._report(instance, events.Deactivated(instance.name, instance.epoch, False, reason))

    def _check_devices(self, instance: Instance, resource: Resource) -> None:
        """Check a mirror's devices, as the coordinator does after the pool's start and before its stop."""
        mirror = self.machine.world.mirrors.of_pool(resource.params[0]) if resource.type == "zpool" else None
        if mirror is not None and instance.states[resource.name] == ON:
            self.machine.daemon_later(0.0, mirror.check, self.machine, instance.name)

    def _export(self, resource: Resource) -> None:
        """Export the resource if it is a pool that is imported on this host."""
        if resource.type == "zpool" and self.machine.world.pools[resource.params[0]].importer is self.machine:
            self.machine.world.pools[resource.params[0]].export()

    def _is_watched(self, instance: Instance) -> bool:
        """Return whether the coordinator run that gave the order is still alive."""
        return instance.reporting == self.machine.run and self.machine.node is not None

    def _inactive(self, instance: Instance, resource: str, state: str) -> None:
        instance.states[resource] = state
        instance.active.discard(resource)
        if not instance.active:
            self.machine.world.stopped_at(self.machine, instance.name)

    # ---- reports to the coordinator

    def _report(self, instance: Instance, event: events.Event) -> None:
        """Report an order's result to the run that gave it.

        A later run has adopted the group, and gives its own orders.
        """
        run = instance.reporting
        instance.reporting = None
        if run is not None:
            if isinstance(event, events.Activated) and event.ok:
                self.machine.world.online_at(self.machine, instance.name)
            self._tell(event, run)

    def _tell(self, event: events.Event, run: Optional[int] = None) -> None:
        if run is None or run == self.machine.run:
            self.machine.daemon_later(0.001 + 0.004 * self.random.random(), self.machine.happen, event)
