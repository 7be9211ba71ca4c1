"""One machine's SMF: groups whose methods take time, ask for the permit, and may fail.

Resources start one after another in the order of the group and stop in the reverse order. From its permit until the end
of its stop a resource counts as active: that is when it may write. Outlives the daemon, dies with the power.

A start that fails may leave its resource half there. SMF shows that as disabled and stops nothing: the run of the
daemon that orders the group to stop sweeps it, and a sweep dies with that run.

A restart takes a resource down with all that needs it, and brings them up again; the group counts as active all that
time. A gentle stop that somebody holds up is not begun, or all of the group comes up again. The daemon orders
every stop layer by layer: where it dies, the method under way ends, and nothing more goes down or comes up before
another daemon says so.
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
_LEFT = 0.5  # of the starts that fail when they have begun to act
_SEEN = 0.6  # of those who hold up a stop: they are found before it begins
_HOLDER = "process 312 (sh) of ann sits in it"
_CHANGE = "/"  # in place of the resource that is restarted: those that a change has stopped
_ITSELF = ""  # the group's own instance, which a restart leaves online


class Smf:
    def __init__(self, machine: "Machine") -> None:
        self.machine = machine
        self.random = machine.world.random
        self.groups: dict[str, Instance] = {}
        for group in machine.world.known_cluster(machine).groups.values():
            self.add(group)

    def add(self, group: Group) -> None:
        self.groups[group.name] = Instance(group.name, list(group.resources), {r.name: OFF for r in group.resources})

    def extend(self, group: Group) -> None:
        at = self.groups[group.name]
        at.resources, at.states = list(group.resources), {r.name: at.states.get(r.name, OFF) for r in group.resources}
        if at.order == UP and not at.paused:
            self._advance(at)

    def pause(self, group: str, names: Collection[str]) -> bool:
        """Stop the resources that a configuration changes. True: they are down, and the rest of the group runs."""
        at = self.groups[group]
        if at.paused and self._is_watched(at) and at.paused.issuperset(names):
            return not at.busy and not at.active.intersection(names)
        if at.rests and not at.busy or at.paused and self._is_watched(at):
            at.ordered(UP, at.epoch, self.machine.run)
            at.paused = set(names)
            self._advance(at)
        return False

    def resume(self) -> None:
        for at in self.groups.values():
            if at.paused and self._is_watched(at):
                at.paused.clear()
                at.restarts = _CHANGE
                self._mend(at)
                self._advance(at)

    def has(self, group: Group) -> bool:
        """As it is now; one that is active stays as it was."""
        at = self.groups.get(group.name)
        return at is not None and (at.resources == list(group.resources) or bool(at.active) or at.order == UP)

    # ---- what the daemon orders

    def activate(self, order: Activate) -> None:
        if order.group not in self.groups:
            self._tell(events.Activated(order.group, order.permit.epoch, False, "not in this node's configuration"))
            return
        at = self.groups[order.group]
        at.ordered(UP, order.permit.epoch, self.machine.run)
        at.enabled = True
        self._mend(at)
        self._advance(at)

    def restart(self, order: Restart) -> None:
        at = self.groups.get(order.group)
        if at is None or at.order != UP or order.resource not in at.states:
            self._tell(events.Restarted(order.group, order.epoch, order.resource, False, "it is not online here"))
            return
        if (at.paused or at.restarts == _CHANGE) and self._is_watched(at):
            self.machine.daemon_later(0.2, self.restart, order)
            return
        if at.restarts and self._is_watched(at):
            self.machine.world.invariants.fail(
                "R3", f"{at.name}.{order.resource} is to be restarted on {self.machine.key} while {at.restarts} is"
            )
        at.ordered(UP, order.epoch, self.machine.run)
        at.restarts = order.resource
        at.again = needing(at.resources, order.resource) | {
            name for name, state in at.states.items() if state in _MAINTENANCE
        }
        at.active.add(_ITSELF)
        self._advance(at)

    def deactivate(self, order: Deactivate) -> None:
        if order.group not in self.groups:
            self._tell(events.Deactivated(order.group, order.epoch, True))
            return
        at = self.groups[order.group]
        gentle = order.gentle and at.order == UP
        if not gentle:
            self.machine.world.cures.stops(at.name)
        if gentle and self._is_held(at) and self.random.random() < _SEEN:
            at.orders += 1
            self.machine.daemon_later(0.05 + 0.5 * self.random.random(), self._is_kept, at, order.epoch, at.orders)
            return
        at.ordered(DOWN, order.epoch, self.machine.run)
        at.gentle = gentle
        at.enabled = False
        self._restarts_no_more(at)
        self._clear(at)
        self._advance(at)

    def _is_kept(self, at: Instance, epoch: int, orders: int) -> None:
        """Those who would hold its stop up were found before it began."""
        if at.orders == orders:
            self.machine.world.cures.kept(at.name, epoch)
            self._tell(events.Deactivated(at.name, epoch, False, _HOLDER, kept=True))
            self.machine.monitor.came_online(at.name)

    def _is_held(self, at: Instance) -> bool:
        return (self.machine.key, at.name) in self.machine.world.held

    def _mend(self, at: Instance) -> None:
        """Leave every maintenance, to come up again."""
        self._clear(at)
        at.states = {name: OFF if state == DEAD else state for name, state in at.states.items()}

    def _clear(self, at: Instance) -> None:
        """Leave every maintenance: what did not stop is up, what did not start is not."""
        for name, state in at.states.items():
            if state == STUCK:
                at.states[name] = ON
            elif state == BROKEN:
                at.states[name] = OFF

    def adopted(self) -> dict[str, str]:
        """What runs here when a daemon starts, as the daemon reads it from svcs."""
        found = {}
        for name, at in self.groups.items():
            states = list(at.states.values())
            if at.enabled and all(state == ON for state in states):
                found[name] = "online"
            elif any(state in _MAINTENANCE for state in states) and all(s in (*_MAINTENANCE, OFF) for s in states):
                found[name] = "stop-failed"
            elif at.active - at.left or (at.busy and not at.sweeping) or (at.enabled and at.order == UP):
                found[name] = "partial"
        return found

    def is_active(self, group: str) -> bool:
        at = self.groups.get(group)
        return at is not None and (bool(at.active) or at.busy or at.order == UP)

    def is_on(self, group: str, thing: str) -> bool:
        """Has the resource that holds this thing started?"""
        at = self.groups.get(group)
        return at is not None and any(thing in one.holds and at.states[one.name] == ON for one in at.resources)

    @property
    def active(self) -> list[str]:
        return [name for name, at in self.groups.items() if at.active]

    @property
    def holds(self) -> dict[str, str]:
        """What is active here, by what it is: "pool tank" -> its group."""
        return {
            thing: name
            for name, at in self.groups.items()
            if at.active
            for one in at.resources
            if one.name in at.active
            for thing in one.holds
        }

    # ---- what people and accidents do

    def fail(self, group: str) -> None:
        """A running resource dies and ends in maintenance."""
        at = self.groups[group]
        running = [name for name, state in at.states.items() if state == ON]
        if running and at.order == UP:
            name = self.random.choice(running)
            at.states[name] = DEAD
            self._tell(events.GroupFailed(group, name, "the process died"))
            self.machine.monitor.look_at(group)

    def crash(self, group: str, resource: str) -> None:
        """Its processes end. SMF restarts it, again and again as Solaris does, unless the daemon refuses that."""
        at = self.groups[group]
        if at.serves and at.rests:
            at.states[resource] = DEAD
            self.machine.happen(events.RestartAsked(group, resource))
            self.machine.monitor.look_at(group)

    def restart_answered(self, answer: AnswerRestart) -> None:
        at = self.groups[answer.group]
        if not at.rests or at.states.get(answer.resource) != DEAD:
            return
        if answer.refusal:
            self._tell(events.ResourceIll(at.name, answer.resource, failed_check("it has stopped")))
            return
        at.revives = True
        at.active.add(_ITSELF)
        self._inactive(at, answer.resource, OFF)
        self._advance(at)

    def operator_disables(self, group: str) -> None:
        at = self.groups[group]
        if at.enabled:
            at.enabled = False
            self._tell(events.OperatorDisabled(group))

    def operator_enables(self, group: str) -> None:
        at = self.groups[group]
        if not at.active and not at.busy:
            self._tell(events.OperatorEnabled(group))

    def start_astray(self, group: str) -> None:
        """Somebody runs a start method that nobody ordered: svcadm enable of a resource, say."""
        at = self.groups[group]
        if not at.busy and at.order == DOWN and any(state == OFF for state in at.states.values()):
            self._start(at, next(r for r in at.resources if at.states[r.name] == OFF))

    def start_outside(self, group: str) -> None:
        """The host has the group up without anybody's permit."""
        at = self.groups[group]
        at.states = dict.fromkeys(at.states, ON)
        at.active = set(at.states)
        at.order = UP
        at.enabled = True

    def mend(self, group: str) -> None:
        """A human ends by hand what would not stop. What has died where it is to run is for the cluster to mend."""
        at = self.groups.get(group)
        if at is None:
            return
        for name, state in at.states.items():
            if state == STUCK or name in at.left or (state == DEAD and at.order == DOWN):
                self._inactive(at, name, OFF)
                self._export(next(one for one in at.resources if one.name == name))
        if at.order == UP:
            self._advance(at)

    # ---- methods

    def _advance(self, at: Instance) -> None:
        if at.busy:
            return
        if at.order == DOWN:
            self._downward(at)
        elif at.paused:
            self._down_for_change(at)
        elif at.again:
            self._down_and_up(at)
        else:
            self._upward(at)

    def _upward(self, at: Instance) -> None:
        if any(state in _MAINTENANCE for state in at.states.values()):
            self._came_up(at, "a resource is in maintenance")
            return
        resource = next((r for r in at.resources if at.states[r.name] == OFF), None)
        if resource is None:
            self._came_up(at)
        else:
            self._start(at, resource)

    def _came_up(self, at: Instance, failed: str = "") -> None:
        """The end of a start: of the first one here, of a restart, or of that after a stop that was given up."""
        self._restarts_no_more(at)
        restarts, at.restarts, given_up, at.given_up = at.restarts, "", at.given_up, ""
        if restarts or given_up or not failed:
            self.machine.monitor.came_online(at.name)
        revives = at.revives
        at.revives = False
        if restarts == _CHANGE or revives:
            at.reporting = None
            if failed:
                self._tell(events.GroupFailed(at.name, "it", failed))
        elif restarts:
            reason = given_up or failed
            self._report(at, events.Restarted(at.name, at.epoch, restarts, not reason, reason))
        elif given_up and self._is_watched(at):
            self._report(at, events.Deactivated(at.name, at.epoch, False, given_up, kept=True))
            if failed:
                self._tell(events.GroupFailed(at.name, "it", failed))
            else:
                self.machine.world.cures.kept(at.name, at.epoch)
        else:
            self._report(at, events.Activated(at.name, at.epoch, not failed, failed))

    def _restarts_no_more(self, at: Instance) -> None:
        if _ITSELF in at.active:
            at.active.discard(_ITSELF)
            if not at.active:
                self.machine.world.stopped_at(self.machine, at.name)

    def _downward(self, at: Instance) -> None:
        if any(state == STUCK for state in at.states.values()):
            if at.gentle and self._is_watched(at):
                self._give_up(at)
            else:
                self._report(at, events.Deactivated(at.name, at.epoch, False, "a resource does not stop"))
            return
        if not self._stop_next(at, list(at.states)):
            at.states = dict.fromkeys(at.states, OFF)
            self._report(at, events.Deactivated(at.name, at.epoch, True))

    def _down_and_up(self, at: Instance) -> None:
        """What a restart is about; without the daemon that ordered it nothing comes up again."""
        stuck = any(at.states[name] == STUCK for name in at.again)
        if stuck and self._is_watched(at):
            self._give_up(at)
        elif not stuck and not self._stop_next(at, at.again) and self._is_watched(at):
            at.states.update(dict.fromkeys(at.again, OFF))
            at.again.clear()
            self._upward(at)

    def _down_for_change(self, at: Instance) -> None:
        """Where one of them does not stop, all come up again by the old configuration."""
        if any(at.states[name] == STUCK for name in at.paused):
            self.resume()
        elif not self._stop_next(at, at.paused):
            at.states.update(dict.fromkeys(at.paused, OFF))

    def _give_up(self, at: Instance) -> None:
        """What does not stop stays, and the rest comes up beside it, also what had died before."""
        at.order, at.enabled, at.given_up = UP, True, _HOLDER if self._is_held(at) else "a resource does not stop"
        at.again.clear()
        self._mend(at)
        self._upward(at)

    def _stop_next(self, at: Instance, among: Collection[str]) -> bool:
        """The last of these that is there; False: there is none. Only the daemon of the order disables it."""
        left = at.left if self._is_watched(at) else ()
        resource = next(
            (
                r
                for r in reversed(at.resources)
                if r.name in among and (r.name in left or at.states[r.name] in (ON, DEAD))
            ),
            None,
        )
        if resource is None:
            return False
        if self._is_watched(at):
            at.sweeping = resource.name if resource.name in left else ""
            self._stop(at, resource)
        return True

    def _start(self, at: Instance, resource: Resource) -> None:
        at.busy = True
        at.states[resource.name] = STARTING
        self.machine.later(0.01 + 0.03 * self.random.random(), self._ask, at, resource)

    def _ask(self, at: Instance, resource: Resource) -> None:
        """The method asks for its permit; while no daemon answers it exits and is started again."""
        asked = self.machine.ask_permit(at.name, resource.name, lambda answer: self._answered(at, resource, answer))
        if not asked:
            self._unanswered(at, resource)

    def _unanswered(self, at: Instance, resource: Resource) -> None:
        at.busy = False
        at.states[resource.name] = OFF
        if at.order == UP:
            self.machine.later(0.3, self._advance, at)
        else:
            self._advance(at)

    def _answered(self, at: Instance, resource: Resource, answer: Optional[AnswerPermit]) -> None:
        if answer is None:
            self._unanswered(at, resource)
            return
        if answer.permit is None:
            self._started(at, resource, False, False)
            return
        at.active.add(resource.name)
        self.machine.world.invariants.resource_started(self.machine, at.name, answer.permit)
        took = self.machine.world.method_s(resource.type, "start")
        self.machine.later(took * self.random.random(), self._act, at, resource, answer.permit, took)

    def _act(self, at: Instance, resource: Resource, permit: Permit, took: float) -> None:
        """The moment in a start method at which the resource comes to life."""
        world = self.machine.world
        ok = not world.method_fails(self.machine, at.name, "start")
        if ok and resource.type == "zpool":
            pool = world.pools[resource.params[0]]
            mirror = world.mirrors.of_pool(pool.name)
            refusal = (mirror.refusal(permit) if mirror else None) or pool.refusal(self.machine, permit.force)
            if refusal is None:
                world.invariants.pool_imported(self.machine, pool, permit)
                pool.imported(self.machine)
                if mirror is not None:
                    mirror.imported(self.machine, at.name)
            else:
                world.note(self.machine.key, f"zpool import {pool.name}: {refusal}")
                ok = False
        self.machine.later(took / 2, self._started, at, resource, ok, True)

    def _started(self, at: Instance, resource: Resource, ok: bool, acted: bool) -> None:
        at.busy = False
        at.left.discard(resource.name)
        if acted and not ok:
            self.machine.start_failed_at[at.name] = self.machine.world.now
        if ok:
            at.states[resource.name] = ON
            self._check_devices(at, resource)
            if self.machine.world.ills.now:
                self.machine.world.ills.started(self.machine.key, at.name, resource.name)
        elif acted and self.random.random() < _LEFT:
            at.states[resource.name] = BROKEN
            at.left.add(resource.name)
        else:
            self._inactive(at, resource.name, BROKEN)
            if acted:
                self._export(resource)
        self._advance(at)

    def _stop(self, at: Instance, resource: Resource) -> None:
        at.busy = True
        self._check_devices(at, resource)
        at.states[resource.name] = STOPPING
        took = self.machine.world.method_s(resource.type, "stop")
        self.machine.later(took, self._stopped, at, resource)

    def _stopped(self, at: Instance, resource: Resource) -> None:
        at.busy = False
        swept = at.sweeping
        at.sweeping = ""
        if swept and not self._is_watched(at):
            at.states[resource.name] = OFF  # the sweep has died with the daemon
        elif self.machine.world.method_fails(self.machine, at.name, "stop") or (
            resource is at.resources[0] and self._is_held(at)
        ):
            at.states[resource.name] = OFF if swept else STUCK
            if swept:
                self._not_swept(at, "what a failed start has left does not stop")
                return
        else:
            self._inactive(at, resource.name, OFF)
            at.left.discard(resource.name)
            self._export(resource)
        self._advance(at)

    def _not_swept(self, at: Instance, reason: str) -> None:
        if at.order == UP:
            at.again.clear()
            self._came_up(at, reason)
        else:
            self._report(at, events.Deactivated(at.name, at.epoch, False, reason))

    def _check_devices(self, at: Instance, resource: Resource) -> None:
        """The coordinator checks a mirror at the end of its start, and before its stop."""
        mirror = self.machine.world.mirrors.of_pool(resource.params[0]) if resource.type == "zpool" else None
        if mirror is not None and at.states[resource.name] == ON:
            self.machine.daemon_later(0.0, mirror.check, self.machine, at.name)

    def _export(self, resource: Resource) -> None:
        """If it is a pool, and imported here."""
        if resource.type == "zpool" and self.machine.world.pools[resource.params[0]].importer is self.machine:
            self.machine.world.pools[resource.params[0]].export()

    def _is_watched(self, at: Instance) -> bool:
        """Does the run of the daemon live that gave the order?"""
        return at.reporting == self.machine.run and self.machine.node is not None

    def _inactive(self, at: Instance, resource: str, state: str) -> None:
        at.states[resource] = state
        at.active.discard(resource)
        if not at.active:
            self.machine.world.stopped_at(self.machine, at.name)

    # ---- telling the daemon

    def _report(self, at: Instance, event: events.Event) -> None:
        """The end of an order, to the daemon that gave it; a later daemon has adopted the group and asks anew."""
        run = at.reporting
        at.reporting = None
        if run is not None:
            if isinstance(event, events.Activated) and event.ok:
                self.machine.world.online_at(self.machine, at.name)
            self._tell(event, run)

    def _tell(self, event: events.Event, run: Optional[int] = None) -> None:
        if run is None or run == self.machine.run:
            self.machine.daemon_later(0.001 + 0.004 * self.random.random(), self.machine.happen, event)
