"""What SMF is doing with one group here, and what that means. Pure: states, outcomes and time come in, findings go out.

The methods report their outcome at once; a look at all states (execute.py) tells the rest: what cannot report, what an
operator did, and that everything is really disabled.
"""

from dataclasses import replace
from typing import Collection, Mapping, Optional

from sundog.config.model import Group
from sundog.core.ledger import events
from sundog.daemon.groups.findings import (
    DISABLED,
    MAINTENANCE,
    OFFLINE,
    ONLINE,
    Added,
    Disable,
    Enable,
    Finding,
    Resumed,
    Seen,
    States,
    Sweep,
    needing,
)
from sundog.daemon.groups.instances import Instances
from sundog.daemon.groups.leftovers import LEFT, commands_of, known_of, sweep
from sundog.daemon.groups.outcomes import Outcomes
from sundog.daemon.groups.starts import HAS_STOPPED, Starts
from sundog.daemon.groups.stopping import STUCK_S, Ended, Leftovers, Stopping

IDLE = "idle"
HELD = "held"
ACTIVATING = "activating"
ACTIVE = "active"
DEACTIVATING = "deactivating"
#: A resource goes down with all that needs it; then the group comes up, as it does after a stop that was given up.
RESTARTING = "restarting"
RETURNING = "returning"
#: Some resources are down for a change of the configuration, and the others run on.
PAUSED = "paused"
#: In place of the resource that is restarted: a change of the configuration restarts some.
_CHANGE = "/"


class Track(Instances):
    """One group on this node."""

    def __init__(self, group: Group) -> None:
        super().__init__(group)
        self.phase = IDLE
        self.epoch = 0
        self._outcomes = Outcomes(self.names)
        self._scope = self._fmris  # what the last stop was, or is, about
        self._restarts = ""  # the resource that is restarted
        self._gentle = False  # the stop is given up where it fails
        self._given_up = ""  # why the stop before this start has not been carried out
        self._pausing = False  # the restart under way ends in PAUSED
        self.pause_failure = ""  # why the last pause was given up
        self._looked_at = 0.0
        self.starts = Starts()
        self._forget_absent()
        self._begin()

    def _begin(self, left: Mapping[str, str] = {}) -> None:
        self._outcomes.begin(left)
        self._stopping = Stopping(self, self._outcomes, self._scope)
        self._told: set[str] = set()
        self._enabled_seen = False
        self._is_requested = False  # by svcadm enable, and not yet passed on to the cluster
        self._measure_anew()
        self.sweeping: Optional[Sweep] = None  # the direct stops that are waited for
        self._mending: tuple[str, ...] = ()  # on their way out of maintenance, to be started again

    def _forget_absent(self) -> None:
        """The next start is one of the whole group."""
        self._not_added: set[str] = set()  # added instances whose start has failed
        self.starts.withheld.clear()
        self._await(())

    @property
    def stops(self) -> bool:
        """Does something go down now, by our order?"""
        return self.phase in (DEACTIVATING, RESTARTING)

    @property
    def gentle(self) -> bool:
        """Is a stop under way that is given up where it fails?"""
        return self._gentle and self.phase == DEACTIVATING

    @property
    def was_gentle(self) -> bool:
        return self._gentle

    @property
    def rises(self) -> bool:
        return self.phase in (ACTIVATING, RETURNING)

    def follow(self, group: Group) -> list[Finding]:
        """The same resources under other settings, and perhaps more of them, which start if the group is up.

        Only a group that is PAUSED may have lost or changed resources.
        """
        before = self.names
        self._name(group)
        if self.phase == PAUSED:
            self.states = self._mine(self.states)
            self._await(tuple(fmri for fmri in self._adding if fmri in self.names))
            return self.resume()
        self._pausing = False
        added = tuple(fmri for fmri in self.names if fmri not in before)
        self.states.update(dict.fromkeys(added, Seen(DISABLED, False)))
        is_online = self.phase in (ACTIVE, RESTARTING, RETURNING)
        self._await((*self._adding, *added) if is_online else self._adding)
        return [self._enable(added)] if added and (self.phase == ACTIVE or self.rises and not self._mending) else []

    def _await(self, adding: tuple[str, ...]) -> None:
        """An added resource is not watched until it has started: a mistake in it must not restart or move the group."""
        self._adding, group = adding, self.group
        absent = {self.names[fmri] for fmri in adding}
        self.watched = (
            group
            if not absent
            else replace(
                group,
                resources=tuple(one for one in group.resources if one.name not in absent),
                monitors=tuple(one for one in group.monitors if one.resource not in absent),
            )
        )

    def is_being_added(self, resource: str) -> bool:
        """Was it added to the running group, and has never started?"""
        return any(self.names[fmri] == resource for fmri in self._adding)

    def is_down_suspended(self, resource: str) -> bool:
        """Is it suspended and stopped, while the group is online here?"""
        is_down = resource in self.starts.withheld or any(
            self.names.get(fmri) == resource and seen.state != ONLINE and not seen.moving
            for fmri, seen in self.states.items()
        )
        return self.phase == ACTIVE and resource in self.starts.suspended and is_down

    def _kept_stopped(self) -> set[str]:
        """The instances that a restart of other resources does not enable."""
        return {fmri for fmri, name in self.names.items() if name in self.starts.withheld} | self._not_added

    def _not_awaited(self) -> set[str]:
        """The instances without which the group is online again: those kept stopped or being added, and all above."""
        absent = {self.names[fmri] for fmri in self._adding if self.names[fmri] != self._restarts}
        names = set().union(
            *(needing(self.group, name) for name in absent.union(self.starts.withheld) if self.knows(name))
        )
        return {fmri for fmri in self._fmris if self.names.get(fmri) in names or names and fmri not in self.names}

    def _release(self, restarted: Collection[str], retried: Collection[str]) -> None:
        """These resources start again though they were kept stopped: one whose addition failed only if `retried`."""
        self.starts.release(restarted)
        self._not_added = {fmri for fmri in self._not_added if self.names[fmri] not in retried}

    def _broken(self) -> list[str]:
        """The instances in maintenance that are a failure of the group."""
        return [fmri for fmri in self.in_maintenance() if fmri not in self._adding and fmri not in self._kept_stopped()]

    # ---- orders from the core

    def adopt(self, states: States, assigned: Optional[str] = None) -> Optional[str]:
        """What runs here already when the daemon starts: "online", "partial", "stop-failed", or None for nothing.

        `assigned`: what the cluster has of it here, which is taken for it where all is disabled.
        """
        self.states = self._mine(states)
        resources = [seen for fmri, seen in self.states.items() if fmri in self.names]
        if assigned == "stop-failed":
            self._outcomes.start_errors = {fmri: LEFT for fmri in self.names if self.states[fmri].state != ONLINE}
        self.starts.succeeded(name for fmri, name in self.names.items() if self.states[fmri].state == ONLINE)
        if (
            all(seen.state == ONLINE for seen in self.states.values())
            or assigned != "stop-failed"
            and self._adopt_suspended()
        ):
            self.phase = ACTIVE
            return "online"
        if not any(seen.is_enabled or seen.moving for seen in resources):
            if self.states[self.group.instance].is_enabled:
                # Enabled for ever: left from an svcadm enable before the boot, no wish of now.
                self._told.add("operator-enabled")
            self.phase = IDLE if assigned is None else HELD
            return assigned
        self.phase = HELD
        in_maintenance = any(seen.state == MAINTENANCE for seen in resources)
        rest_is_down = all(seen.state in (DISABLED, MAINTENANCE) for seen in resources)
        # What a resource needs stays online below it when its stop fails: the states alone do not tell that.
        return "stop-failed" if assigned == "stop-failed" or (in_maintenance and rest_is_down) else "partial"

    def _adopt_suspended(self) -> bool:
        """Take the group for online if only suspended resources and their dependents are down: those stay stopped."""
        down = {name: self.states[fmri] for fmri, name in self.names.items() if self.states[fmri].state != ONLINE}
        excused = set().union(*(needing(self.group, name) for name in down if name in self.starts.suspended))
        if not down or not excused.issuperset(down) or self.states[self.group.instance].state not in (ONLINE, OFFLINE):
            return False
        self.starts.succeeded(down)
        for name, seen in down.items():
            if seen.state != OFFLINE:
                self.starts.withhold(name, HAS_STOPPED)
        return True

    def activate(self, epoch: int) -> list[Finding]:
        """What failed while this daemon was away is in maintenance yet: it is started again with what waits for it."""
        if self.phase == IDLE:
            self._outcomes.permitted = set()
        broken = self.in_maintenance() if self.phase == HELD else []
        self._outcomes.refusals, self._scope = {}, self._fmris
        self.phase = ACTIVATING
        self.epoch = epoch
        self._forget_absent()
        return self._mend(broken)

    def deactivate(self, epoch: int, gentle: bool = False) -> tuple[str, ...]:
        """The instances to disable first. `gentle`: where it does not stop, all of it is started again."""
        self.epoch = epoch
        self._restarts = ""
        self._gentle = gentle
        return self._take_down(DEACTIVATING, self._fmris)

    def restart(self, epoch: int, resource: str) -> tuple[str, ...]:
        """The instances to disable first. With it go whatever is in maintenance, and all that needs either."""
        self.epoch = epoch
        self._restarts = resource
        self._gentle = False
        broken = self._broken()
        names = needing(self.group, resource).union(
            *(needing(self.group, self.names[fmri]) for fmri in broken if fmri in self.names)
        )
        self._release(names, (resource,))
        return self._take_down(
            RESTARTING, tuple(fmri for fmri in self._fmris if self.names.get(fmri) in names or fmri in broken)
        )

    def pause(self, resources: Collection[str]) -> tuple[str, ...]:
        """The instances to disable first. `resources` include all their dependents, and stay down until `resume`."""
        self._restarts = _CHANGE
        self._gentle = False
        self.pause_failure = ""
        self._release(resources, resources)
        first = self._take_down(RESTARTING, tuple(fmri for fmri, name in self.names.items() if name in resources))
        self._pausing = True
        return first

    def has_paused(self, resources: Collection[str]) -> bool:
        return self.phase == PAUSED and set(resources) <= {self.names.get(fmri) for fmri in self._scope}

    def resume(self) -> list[Finding]:
        """Start what a pause has stopped."""
        return self._return("") if self.phase == PAUSED else []

    def _take_down(self, phase: str, scope: tuple[str, ...]) -> tuple[str, ...]:
        self.phase = phase
        self._scope = scope
        self._pausing = False
        self._begin(self._outcomes.left())
        for fmri in self.names:
            # A start that failed may not have been heard of: SMF tries it again, and this daemon may be a later one.
            seen = self.states.get(fmri, Seen(DISABLED, False))
            if fmri in scope and seen.state != ONLINE and fmri not in self._outcomes.refusals:
                self._outcomes.start_errors.setdefault(fmri, known_of(seen))
        return self._stopping.first_layer()

    def order_failed(self, now: float, reason: str, enabling: bool) -> list[Finding]:
        """svcadm itself failed; what was ordered before it does not matter any more."""
        if enabling != self.rises:
            return []
        if self.rises:
            return self._came_up(False, reason)
        return self._ended(False, reason) if self.stops and self._stopping.refused(now) else []

    # ---- what the world says

    def permitted(self, resource: str) -> None:
        """A start method of it is given its permit now."""
        for fmri, name in self.names.items():
            if name == resource:
                self._outcomes.permit(fmri)
                self.starts.begins(self.group, name)

    def withhold(self, resource: str, why: str) -> bool:
        """SMF may not restart it, and the group stays online without it. False: the group or it has yet to start."""
        if self.phase in (IDLE, HELD, ACTIVATING) or self.is_being_added(resource):
            return False
        self.starts.withhold(resource, why)
        return True

    def outcome(self, fmri: str, method: str, ok: bool, error: str, refused: bool = False) -> list[Finding]:
        """A method reports its end; `refused`: it had no permit, and has done nothing."""
        if method == "stop":
            self._outcomes.stopped(fmri, ok, error)
            return []
        self._outcomes.started(fmri, ok, error, refused)
        if ok and fmri in self.states:
            self.states[fmri] = Seen(ONLINE, False)
            self.enabling.discard(fmri)
            self.starts.succeeded([self.names[fmri]] if fmri in self.names else [])
        if ok and fmri == self.group.instance and self.rises:
            # SMF starts it last. A look that was under way may have left older states.
            self.states = dict.fromkeys(self.states, Seen(ONLINE, False))
            self.enabling.clear()
            return self._came_up(True)
        return []

    def look(self, now: float, states: States) -> list[Finding]:
        """All instances as svcs shows them now."""
        self._take(now, states)
        self._looked_at = now
        if self._mending:
            return self._look_mending(now)
        if self.rises:
            return self._look_activating(now)
        if self.phase == ACTIVE:
            return self._look_adding() + self._look_withheld() + self._look_active()
        if self.stops:
            return self._look_deactivating(now)
        return self._look_idle() if self.phase == IDLE else []

    def not_passed_on(self) -> None:
        """That the group is disabled was not taken for an operator's word: the next look finds it again."""
        self._told.discard("operator-disabled")

    def kept(self, epoch: int, why: str) -> list[Finding]:
        """A stop is not begun. What was found meanwhile has not been listened to: it is told again."""
        self._told.clear()
        if self.states[self.group.instance].state == DISABLED:  # by the operator who wanted it so
            self.epoch, self._restarts, self._scope = epoch, "", self._fmris
            return self._return(why)
        return [events.Deactivated(self.group.name, epoch, False, why, kept=True)]

    def lost(self, epoch: int, why: str) -> list[Finding]:
        """A stop is not begun, since nothing here can stop any more."""
        self.phase = HELD
        return [events.Deactivated(self.group.name, epoch, False, why)]

    def start_error(self) -> str:
        """What the start method of a resource in maintenance has said."""
        errors = self._outcomes.of_starts()
        broken = [fmri for fmri in self.in_maintenance() if errors.get(fmri, LEFT) != LEFT]
        return self.reason(broken[0], errors) if broken and self.phase in (ACTIVE, RETURNING) else ""

    def has_disabled(self, fmri: str) -> bool:
        """Is it part of a layer of the stop under way, so that nothing runs above it?"""
        return self.stops and fmri in self._stopping.ordered

    def interrupted(self, fmri: str) -> list[Finding]:
        """Somebody else stops this instance while the group starts: the start cannot succeed."""
        return self._came_up(False, f"{self.names[fmri]} was stopped while the group was starting")

    def hopeless(self, reason: str) -> list[Finding]:
        """The stop that is under way cannot end."""
        return self._ended(False, reason, final=True) if self.stops else []

    def still_runs(self, reason: str) -> list[Finding]:
        """The stop that SMF has finished has failed after all."""
        self.phase = DEACTIVATING
        return self._ended(False, reason)

    def swept(self, ok: bool, reason: str, final: bool = False, resource: str = "") -> list[Finding]:
        """The stops that a Sweep asked for are through. `final`: what is left lets nothing be started beside it."""
        if self.stops and ok and self.sweeping is not None:
            for fmri, name in self.names.items():
                if name in self.sweeping.resources:
                    self._outcomes.stopped(fmri, True, "")
            self.sweeping = None
            return self._look_deactivating(self._looked_at)
        if not self.rises:
            return self._ended(ok, reason, final)
        self._mending = ()
        if not final and self.sweeping is not None and self.sweeping.resources == (self._restarts,):
            # A hung server ignores its stop command. It was killed, and another restart would break off its recovery.
            self._given_up = ""
        return self._came_up(False, reason, resource) if final else self._start_again()

    # ---- looking

    def _look_activating(self, now: float) -> list[Finding]:
        name = self.group.name
        awaited = self.states.keys() - self._not_awaited()
        maintenance = [fmri for fmri in self.in_maintenance() if fmri in awaited]
        if maintenance and self._enabled_seen:
            reason = self.reason(maintenance[0], self._outcomes.of_starts())
            return self._came_up(False, reason, self.names.get(maintenance[0], ""))
        if all(self.states[fmri].state == ONLINE for fmri in awaited):
            return self._came_up(True)
        own = self.states[self.group.instance]
        if own == Seen(DISABLED, False) and self._enabled_seen:
            return self._once("operator-disabled", events.OperatorDisabled(name))
        self._enabled_seen = self._enabled_seen or own.is_enabled
        if self.stuck(now, STUCK_S):
            return self._came_up(False, f"stuck for {STUCK_S:g} s: {self.others(ONLINE)}")
        return []

    def _came_up(self, ok: bool, reason: str = "", resource: str = "") -> list[Finding]:
        """A start has come to its end: the first one here, or that after a restart or a stop that was given up."""
        name = self.group.name
        epoch = self.epoch
        given_up = self._given_up
        if self.phase == ACTIVATING:
            self.phase = ACTIVE if ok else HELD
            return [events.Activated(name, epoch, ok, reason, resource)]
        self.phase = ACTIVE
        if self._restarts == _CHANGE:
            return [Resumed(given_up or reason)]  # the next look reports what has not started
        if self._restarts:
            self._told.update(() if ok else ("failed",))
            return [events.Restarted(name, epoch, self._restarts, ok and not given_up, given_up or reason)]
        # What has not come up again shows at the next look, as the failure of an active group.
        return [events.Deactivated(name, epoch, False, given_up, kept=True)]

    def _look_adding(self) -> list[Finding]:
        findings: list[Finding] = []
        for fmri in self._adding:
            if self.states[fmri] == Seen(ONLINE, False):
                self._await(tuple(other for other in self._adding if other != fmri))
                self._not_added.discard(fmri)
                findings.append(Added(self.names[fmri]))
            elif fmri in self._not_added:
                continue
            elif self.states[fmri] == Seen(MAINTENANCE, False):
                self._not_added.add(fmri)
                findings.append(Added(self.names[fmri], self.reason(fmri, self._outcomes.of_starts())))
            elif self.states[fmri] == Seen(DISABLED, False):
                findings.append(self._enable((fmri,)))  # svcadm has failed
        return findings

    def _look_withheld(self) -> list[Finding]:
        """An older svc.startd puts an instance whose restart was refused in maintenance, where it is not to stay."""
        fmris = tuple(fmri for fmri in self.in_maintenance() if self.names.get(fmri) in self.starts.withheld)
        return [Disable(fmris, "")] if fmris else []

    def _look_active(self) -> list[Finding]:
        name = self.group.name
        maintenance = self._broken()
        if maintenance:
            fmri = maintenance[0]
            said = {**self._outcomes.of_starts(), **self._outcomes.stop_errors}
            reason = said.get(fmri) or self.reason(fmri, {})
            return self._once("failed", events.GroupFailed(name, self.names.get(fmri, ""), reason))
        self._told.discard("failed")
        own = self.states[self.group.instance]
        if own.state == DISABLED and not own.moving:
            return self._once("operator-disabled", events.OperatorDisabled(name))
        return []

    def _look_deactivating(self, now: float) -> list[Finding]:
        if self.sweeping is not None:
            return []
        found = self._stopping.look(now)
        if isinstance(found, Ended):
            return self._ended(*found)
        if isinstance(found, Leftovers):
            left = self._outcomes.left()
            self.sweeping = sweep(self.group, self.epoch, {self.names[fmri]: left[fmri] for fmri in found.fmris})
            return [self.sweeping]
        return [] if found is None else [found]

    def _look_idle(self) -> list[Finding]:
        """Nothing of the group may be enabled here: whoever enabled it meant the cluster, or went around it."""
        own = self.states[self.group.instance]
        astray = tuple(fmri for fmri in self.names if self.states[fmri].is_enabled and not self.states[fmri].moving)
        findings: list[Finding] = []
        if own.is_enabled and not own.moving:
            # Lasting: the wish goes to the cluster now, and must not come up again at the next boot.
            findings.append(Disable((self.group.instance,), "the cluster decides", lasting=True))
            self._is_requested = self._is_requested or "operator-enabled" not in self._told
            self._told.add("operator-enabled")
        elif own.state == DISABLED:
            self._told.discard("operator-enabled")
        if astray:
            findings.append(Disable(astray, "enabled outside the cluster: use sundog group online", lasting=True))
        # `svcadm enable -r` enables the resources too. A start must wait until their refused starts are undone.
        if self._is_requested and all(self.states[fmri] == Seen(DISABLED, False) for fmri in self.names):
            self._is_requested = False
            findings.append(events.OperatorEnabled(self.group.name))
        return findings

    def _ended(self, ok: bool, reason: str, final: bool = False) -> list[Finding]:
        """A stop has come to its end. `final`: nothing can be started here again."""
        if self._pausing:
            self._pausing = False
            self.pause_failure = "" if ok else reason
            if ok:
                self.phase = PAUSED
                return []
        if self.phase == RESTARTING or self._gentle and not ok:
            if not final:
                return self._return(reason)
            if self.phase == RESTARTING:
                self._given_up = reason
                return self._came_up(False)
        epoch = self.epoch
        left = {} if ok else self._outcomes.left()
        self.phase = IDLE if ok else HELD
        self._forget_absent()
        self._begin(left)  # the stop may be tried again
        return [events.Deactivated(self.group.name, epoch, ok, reason)]

    # ---- starting again

    def _return(self, given_up: str) -> list[Finding]:
        """Bring all of the group up here again; `given_up`: why the stop before this has failed."""
        self.phase = RETURNING
        self._given_up = given_up
        return self._mend(self._broken())

    def _mend(self, broken: list[str]) -> list[Finding]:
        """Take these out of their maintenance, and bring all up."""
        left = {fmri: LEFT for fmri in broken if fmri in self.names}
        self._begin(left)
        self._mending = tuple(broken)
        return [Disable(self._mending, "")] if broken else self._start_again()

    def _look_mending(self, now: float) -> list[Finding]:
        """SMF leaves a maintenance by a disable, and knows no more of the processes that a failed stop has left."""
        if self.sweeping is not None:
            return []
        if any(self.states[fmri] != Seen(DISABLED, False) for fmri in self._mending):
            if not self.stuck(now, STUCK_S):
                return []
            self.still_since = now
            return [Disable(self._mending, "")]
        commands = tuple(one.name for one in commands_of(self.group) if one.instance(self.group.name) in self._mending)
        if commands:
            self.sweeping = Sweep(self.group.name, self.epoch, commands)
            return [self.sweeping]
        self._mending = ()
        return self._start_again()

    def _start_again(self) -> list[Finding]:
        own = self.group.instance
        # What an operator has disabled meanwhile stays so: of a restart the group's own instance is no part.
        self.sweeping, self._enabled_seen = None, own not in self._scope
        left_out = self._kept_stopped() | ({own} - set(self._scope))
        return [self._enable(tuple(fmri for fmri in self._fmris if fmri not in left_out))]

    def _enable(self, fmris: tuple[str, ...]) -> Enable:
        self.enabling.update(fmris)
        self.starts.ordered(
            [
                name
                for fmri, name in self.names.items()
                if fmri in fmris and not self.states.get(fmri, Seen(DISABLED, False)).is_enabled
            ]
        )
        return Enable(fmris)

    def _once(self, what: str, finding: Finding) -> list[Finding]:
        if what in self._told:
            return []
        self._told.add(what)
        return [finding]
