"""Judges one stop of a group's instances by what svcs shows: done, failed, or to be ordered again. Pure."""
from typing import List, NamedTuple, Optional, Tuple, Union

from sundog.daemon.groups.findings import DISABLED, MAINTENANCE, OFFLINE, Disable, Seen
from sundog.daemon.groups.instances import Instances
from sundog.daemon.groups.leftovers import BEGUN, KILLED, UNHEARD, commands_of
from sundog.daemon.groups.outcomes import Outcomes

#: Nothing moves and the group is not where it should be: after this long it is called stuck.
STUCK_S = 5.0
#: So many times a stop is ordered again before SMF counts as one that does not carry it out.
MOST_REMINDERS = 12
#: A maintenance seen while stopping, when no stop method said that it failed, may be older than the disable. It is left
#: when all that needs the instance is down.
SETTLE_S = 1.0
#: How long svcadm, or a command, that cannot be run is tried again before the group counts as one that does not stop.
REFUSED_S = 30.0


class Ended(NamedTuple):
    """`final`: nothing can be started here again."""
    ok: bool
    reason: str = ""
    final: bool = False


class Stopping:
    """Made anew for each order."""

    def __init__(self, instances: Instances, outcomes: Outcomes) -> None:
        self._instances, self._outcomes = instances, outcomes
        self._maintenance_since: Optional[float] = None
        self._refused_since: Optional[float] = None     # when svcadm failed first
        self._order_again = False
        self._reminders = 0

    def refused(self, now: float) -> bool:
        """svcadm has failed. True: it has done so for too long; otherwise the next look orders the stop again."""
        # The failure says nothing of the group: svc.configd may be away, or the process table full.
        self._refused_since = now if self._refused_since is None else self._refused_since
        self._order_again = True
        return now >= self._refused_since + REFUSED_S

    def look(self, now: float, scope: Tuple[str, ...]) -> Union[Ended, Disable, None]:
        """`scope`: the instances that are to go down. None: the stop goes on."""
        instances, start_errors = self._instances, self._outcomes.start_errors
        for fmri in instances.names:
            if start_errors.get(fmri) == UNHEARD and instances.states[fmri] == Seen(OFFLINE, True):
                start_errors[fmri] = BEGUN
        states = [instances.states[fmri] for fmri in scope]
        maintenance = [fmri for fmri in instances.in_maintenance() if fmri in scope]
        failing = [fmri for fmri in maintenance if fmri in self._outcomes.stop_errors]
        some_up = any(seen.moving or seen.state not in (DISABLED, OFFLINE, MAINTENANCE) for seen in states)
        self._maintenance_since = None if some_up or not maintenance else \
            now if self._maintenance_since is None else self._maintenance_since
        if failing:
            return Ended(False, instances.reason(failing[0], self._outcomes.stop_errors))
        if self._maintenance_since is not None and now - self._maintenance_since >= SETTLE_S:
            return self._end_killed(maintenance) or Ended(False, instances.reason(maintenance[0], {}))
        if all(seen == Seen(DISABLED, False) for seen in states):
            return Ended(True)
        return self._remind(now, scope)

    def _remind(self, now: float, scope: Tuple[str, ...]) -> Union[Ended, Disable, None]:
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
        self._order_again, instances.still_since = False, now
        self._reminders += stuck
        return Disable(tuple(fmri for fmri in scope if instances.states[fmri].state != DISABLED),
                       "still enabled while the group is stopping")

    def _end_killed(self, maintenance: List[str]) -> Optional[Disable]:
        """Commands that took no notice of SIGTERM: SMF has killed them, and the direct stop sees to the rest."""
        group, start_errors = self._instances.group, self._outcomes.start_errors
        commands = {one.instance(group.name) for one in commands_of(group)}
        if not commands.issuperset(maintenance) or any(start_errors.get(fmri) == KILLED for fmri in maintenance):
            return None
        start_errors.update(dict.fromkeys(maintenance, KILLED))
        self._maintenance_since = None
        return Disable(tuple(maintenance), "")
