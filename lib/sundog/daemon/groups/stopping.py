"""One stop of a group's instances: which to disable next, and whether it is done or has failed. Pure.

The stop goes in layers. An instance is disabled only when every resource that needs it is seen disabled, is in no
transition, and has nothing left of a failed start. svc.startd cannot be left to keep that order: a disable waits only
for dependents that are online already, so it would export a pool under a start method that still runs, and an enable
does not call off a disable that waits. With layers, nothing below a resource that does not stop has been touched.

A dependent that is merely offline does not count as down: svc.startd may start it between a look and the next order.
The group's own instance holds nothing, and goes with the first layer.
"""

from typing import NamedTuple, Optional, Union

from sundog.daemon.groups.findings import DISABLED, MAINTENANCE, OFFLINE, Disable, Seen, stop_order
from sundog.daemon.groups.instances import Instances
from sundog.daemon.groups.leftovers import BEGUN, KILLED, UNHEARD, commands_of
from sundog.daemon.groups.outcomes import Outcomes

#: Nothing moves and the group is not where it should be: after this long it is called stuck.
STUCK_S = 5.0
#: So many times a stop is ordered again before SMF counts as one that does not carry it out.
MOST_REMINDERS = 12
#: A maintenance seen while stopping, when no stop method said that it failed, may be older than the disable:
#: svc.startd gets this long to leave it.
SETTLE_S = 1.0
#: How long svcadm, or a command, that cannot be run is tried again before the group counts as one that does not stop.
REFUSED_S = 30.0


class Ended(NamedTuple):
    """`final`: nothing can be started here again."""

    ok: bool
    reason: str = ""
    final: bool = False


class Leftovers(NamedTuple):
    """These instances are disabled, and must be stopped directly before the stop goes on."""

    fmris: tuple[str, ...]


class Stopping:
    """Made anew for each order. `scope`: the instances that are to go down, with all resources that need them."""

    def __init__(self, instances: Instances, outcomes: Outcomes, scope: tuple[str, ...]) -> None:
        self._instances = instances
        self._outcomes = outcomes
        self._scope = scope
        group = instances.group
        self._dependents: dict[str, list[str]] = {fmri: [] for fmri in scope}
        fmri_of = {name: fmri for fmri, name in instances.names.items()}
        for one in group.resources:
            for name in one.needs:
                if fmri_of[name] in self._dependents:
                    self._dependents[fmri_of[name]].append(fmri_of[one.name])
        self._top_down = [
            fmri for fmri in (group.instance, *map(fmri_of.__getitem__, stop_order(group))) if fmri in self._dependents
        ]
        self.ordered: set[str] = set()  # given to svcadm disable
        self._cleared: set[str] = set()  # given to it once more, to leave an older maintenance
        self._maintenance_since: Optional[float] = None
        self._refused_since: Optional[float] = None  # when svcadm failed first
        self._order_again = False
        self._reminders = 0

    def first_layer(self) -> tuple[str, ...]:
        """What no resource needs. The states are not consulted, as they may be a second old."""
        return self._order([fmri for fmri in self._scope if not self._dependents[fmri]]).fmris

    def refused(self, now: float) -> bool:
        """svcadm has failed. True: it has done so for too long; otherwise the next look orders the stop again."""
        # The failure says nothing of the group: svc.configd may be away, or the process table full.
        self._refused_since = now if self._refused_since is None else self._refused_since
        self._order_again = True
        return now >= self._refused_since + REFUSED_S

    def look(self, now: float) -> Union[Ended, Disable, Leftovers, None]:
        """None: the stop goes on by itself."""
        instances = self._instances
        self._note_starts()
        maintenance = [fmri for fmri in instances.in_maintenance() if fmri in self._scope]
        failing = [fmri for fmri in maintenance if fmri in self._outcomes.stop_errors]
        if failing:
            return Ended(False, instances.reason(failing[0], self._outcomes.stop_errors))
        left = self._outcomes.left()
        exposed = self._exposed(set(left))
        due = [fmri for fmri in exposed if fmri not in self.ordered and not self._is_down(fmri)]
        if due:
            return self._order(due)
        if any(fmri in left and fmri in instances.names and self._is_down(fmri) for fmri in exposed):
            return Leftovers(
                tuple(
                    fmri
                    for fmri in self._exposed(set())
                    if fmri in left and fmri in instances.names and self._is_down(fmri)
                )
            )
        if all(map(self._is_down, self._scope)):
            return Ended(True)
        return self._judge_maintenance(now, exposed) or self._remind(now, exposed)

    def _note_starts(self) -> None:
        """A start method that runs now may be killed at its timeout, and report nothing."""
        start_errors = self._outcomes.start_errors
        for fmri in self._instances.names:
            if self._instances.states[fmri] == Seen(OFFLINE, True) and start_errors.get(fmri) == UNHEARD:
                start_errors[fmri] = BEGUN

    def _is_down(self, fmri: str) -> bool:
        """svc.startd may not have acted yet on an enable of ours: that needs a disable, whatever svcs shows."""
        return self._instances.states[fmri] == Seen(DISABLED, False) and fmri not in self._instances.enabling

    def _exposed(self, left: set[str]) -> list[str]:
        """The instances above which everything is down and not among `left`."""
        gone: set[str] = set()
        exposed = []
        for fmri in self._top_down:
            if gone.issuperset(self._dependents[fmri]):
                exposed.append(fmri)
                if self._is_down(fmri) and fmri not in left:
                    gone.add(fmri)
        return exposed[::-1]

    def _order(self, fmris: list[str]) -> Disable:
        self.ordered.update(fmris)
        self._instances.enabling.difference_update(fmris)
        self._instances.still_since = self._maintenance_since = None
        return Disable(tuple(fmris), "")

    def _judge_maintenance(self, now: float, exposed: list[str]) -> Union[Ended, Disable, None]:
        """An instance that stays in maintenance after its disable, though no stop method said that it failed."""
        instances = self._instances
        maintenance = [fmri for fmri in instances.in_maintenance() if fmri in exposed]
        states = [instances.states[fmri] for fmri in exposed]
        if not maintenance or any(seen.moving or seen.state not in (DISABLED, OFFLINE, MAINTENANCE) for seen in states):
            self._maintenance_since = None
            return None
        if self._maintenance_since is None:
            self._maintenance_since = now
        if now - self._maintenance_since < SETTLE_S:
            return None
        # svc.startd drops the disable of an instance in maintenance if a dependent was running when it came.
        older = [fmri for fmri in maintenance if fmri in self._outcomes.start_errors and fmri not in self._cleared]
        self._cleared.update(maintenance)
        return self._end_killed(maintenance) or (
            self._order(older) if older else Ended(False, instances.reason(maintenance[0], {}))
        )

    def _remind(self, now: float, exposed: list[str]) -> Union[Ended, Disable, None]:
        instances = self._instances
        if instances.still_since is None:
            self._reminders = 0
        if self._reminders >= MOST_REMINDERS:
            return Ended(False, f"SMF does not stop it: {instances.others(DISABLED)}", final=True)
        overdue = instances.overdue(now)
        if overdue:
            return Ended(False, overdue, final=True)
        stuck = instances.stuck(now, STUCK_S)
        if not stuck and not self._order_again:
            return None
        self._order_again = False
        instances.still_since = now
        self._reminders += stuck
        return Disable(
            tuple(fmri for fmri in exposed if not self._is_down(fmri)), "still enabled while the group is stopping"
        )

    def _end_killed(self, maintenance: list[str]) -> Optional[Disable]:
        """Commands that took no notice of SIGTERM: SMF has killed them, and the direct stop sees to the rest."""
        group = self._instances.group
        start_errors = self._outcomes.start_errors
        commands = {one.instance(group.name) for one in commands_of(group)}
        if not commands.issuperset(maintenance) or any(start_errors.get(fmri) == KILLED for fmri in maintenance):
            return None
        start_errors.update(dict.fromkeys(maintenance, KILLED))
        self._maintenance_since = None
        return Disable(tuple(maintenance), "")
