"""Tells monitord which health checks to run on this node, and turns their results into core events and status rows.

The coordinator also works without monitord, and then logs a warning. Times are seconds on the loop's clock.
"""

import asyncio
import contextlib
from functools import partial
from typing import Any, Callable, Iterable, Iterator, Mapping, NamedTuple, Optional

from sundog.config import time_limits
from sundog.config.model import Cluster, Group, Monitor, Resource
from sundog.core.ledger import upkeep
from sundog.core.ledger.check_result import BAD, GOOD, CheckResult, failed_check
from sundog.core.ledger.events import (
    Activated,
    Configured,
    Deactivated,
    Event,
    IdentitiesFound,
    ResourceHealthy,
    ResourceUnhealthy,
    Restarted,
)
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.timeouts import TimeoutMultiplier, effective_factor
from sundog.core.recovery.monitors import HOST, actionable_monitors, unchanged_monitors
from sundog.daemon.groups.execute import Execution
from sundog.daemon.groups.findings import needing
from sundog.daemon.groups.track import ACTIVE
from sundog.daemon.monitors import compare, verdicts
from sundog.daemon.monitors.again import StartsAgain, concerned
from sundog.daemon.monitors.first_answers import FirstAnswers
from sundog.daemon.monitors.liveness import Liveness
from sundog.daemon.monitors.own import OwnMonitors
from sundog.daemon.monitors.verdicts import OFF, WAITING, status_row
from sundog.daemon.monitors.verified import VerifiedQuestions
from sundog.daemon.tasks import Tasks, in_thread
from sundog.errors import SundogError
from sundog.incident.facts import finding_fields
from sundog.json_types import Plain
from sundog.monitord.questions import question_key
from sundog.peers import PeerClient
from sundog.resource.parts.instances import properties

NO_MONITOR = "health checks are not running on this node; run 'svcadm enable system/sundog/monitor'"
#: Delay before a missing monitord is logged. One that was killed, or is not enabled yet, connects sooner.
MISSED_AFTER_S = 60.0
_ENABLED_AFTER_S = 1.0
_ENABLE_AGAIN_S = 60.0
#: A failed health check is deferred at most this long while SMF runs a method: the method may hang in the kernel.
METHOD_GRACE_S = 300.0
_RECONSIDER_S = 1.0
#: A failed health check waits at most this long for svcs to show whether a method is running.
SVCS_GRACE_S = 2.0


class Online(NamedTuple):
    """A group that is online here. `run` distinguishes successive online periods within one epoch."""

    group: Group
    epoch: int
    run: int
    again: Mapping[str, int] = {}  # by resource or monitor: the run number of its last restart by SMF


class Ill(NamedTuple):
    """A resource failure that was reported to the core.

    `by` names the failed check: the resource's own, or a monitor.
    """

    epoch: int
    run: int
    by: str
    result: CheckResult

    def is_same_failure(self, other: Optional["Ill"]) -> bool:
        """Return whether `other` reports this failure already. A changed warning or identity is not a new failure."""
        if other is None or (other.epoch, other.run, other.by) != (self.epoch, self.run, self.by):
            return False
        return (other.result.message, other.result.action) == (self.result.message, self.result.action)


class Watched:
    """The health of the resources that are online on this node.

    `ledger` returns the newest ledger that this node knows, and `submit` passes an event to the core. `look_if_older`
    is the method of `Execution`; without it, the states of the last poll count as current.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: str,
        execution: Execution,
        ledger: Callable[[], Ledger],
        submit: Callable[[Event], None],
        log: Callable[..., None],
        look_if_older: Callable[[float, Callable[[], None]], bool] = lambda at, then: False,
    ) -> None:
        self._look_if_older = look_if_older
        self._loop = loop
        self._node = node
        self._execution = execution
        self._ledger = ledger
        self._happen = submit
        self._tell = log
        self._online: dict[str, Online] = {}
        self._runs = 0
        self.liveness = Liveness(loop.time)
        self._first_answers = FirstAnswers(node, loop.time, log)
        self._starts_again = StartsAgain(loop.time, log)
        self._found: dict[tuple[str, str], tuple[int, CheckResult, float]] = {}  # run, result, and when the state began
        self._ill: dict[tuple[str, str], Ill] = {}
        self.good_at: dict[tuple[str, str], float] = {}  # when each check was last good, as far as reported
        self._warned: dict[tuple[str, str], str] = {}
        self._monitors: list[asyncio.Event] = []
        self._missed: Optional[asyncio.TimerHandle] = None
        self._is_missed = False
        self._deferred: Optional[asyncio.TimerHandle] = None  # re-evaluates the deferred failures
        self._changed_at = loop.time()  # when monitord last connected or disconnected
        # by GROUP.MONITOR: durations of its last and slowest check
        self.timings: Mapping[str, tuple[float, float]] = {}
        self._upkeep: upkeep.MaintenanceRecords = {}
        self._own: Optional[OwnMonitors] = None
        self.verified: Optional[VerifiedQuestions] = None
        self._tasks = Tasks(loop, "the recovery for a monitor")
        self._comparisons: dict[tuple[str, str], "asyncio.Task[None]"] = {}

    def attach(
        self,
        cluster: Cluster,
        try_on: compare.Try,
        condemn: Callable[[], None],
        journal: Iterable[Mapping[str, Any]] = (),
    ) -> None:
        """Provide the means to test a monitor on other nodes and to reset this host, and set up the host monitors."""
        self._try_on = try_on
        self._own = OwnMonitors(self._loop, lambda: self._ledger().maintenance, self._tell, self._tasks.begin, condemn)
        self._own.recall(journal)
        self._own.configure(cluster.monitors)

    def attach_verified(self, cluster: Cluster, path: str, peers: PeerClient) -> None:
        """Keep the record of which monitors have had a good result in this file, and share it with these nodes."""
        self.verified = VerifiedQuestions(path, peers, self._tasks.begin, self.retimed)
        self.verified.configure(cluster)

    def is_verified(self, group: str, monitor: Monitor) -> bool:
        return self.verified is not None and question_key(group, monitor) in self.verified.keys

    # ---- the checks to run

    def follow(self, event: Event) -> None:
        """Update the checks after an event, and notify monitord at once if a group has come online or gone offline."""
        if isinstance(event, (Restarted, Deactivated)):
            self._online.pop(event.group, None)  # if the group is still online, a new run begins
        self._follow()
        if isinstance(event, Activated) and event.ok and event.group in self._online:
            self._first_answers.online(self._online[event.group].group)
        if isinstance(event, Configured) and self.verified is not None:
            self.verified.configure(event.cluster)
        if isinstance(event, Configured) and self._own is not None:
            self._own.configure(event.cluster.monitors)
            for changed in self._monitors:
                changed.set()
        if isinstance(event, Configured) or self._ledger().maintenance != self._upkeep:
            self._judge_all()

    def retimed(self) -> None:
        """Notify monitord that the result of `wanted` has changed, for example because of a timeout multiplier."""
        for changed in self._monitors:
            changed.set()

    def starts(self, group: str, resource: str) -> None:
        """Record that a start method begins.

        In an online group, this means that SMF restarts a resource that has died.
        """
        if self.started(group, resource):
            self._starts_again.begins(self._online[group].group, self._online[group].run, resource)

    def started(self, group: str, resource: str) -> bool:
        """Reset the affected checks when a start method begins or ends, because the resources may need time to come up.

        Return False if the resource is not part of an online group.
        """
        online = self._online.get(group)
        if online is None or all(one.name != resource for one in online.group.resources):
            return False
        self._runs += 1
        names = concerned(online.group, resource)
        self._online[group] = online._replace(again={**online.again, **dict.fromkeys(names, self._runs)})
        for name in names:
            self._found.pop((group, name), None)
            if (group, name) in self._comparisons:
                self._comparisons.pop((group, name)).cancel()
        for changed in self._monitors:
            changed.set()
        self._forget_unwatched(self._online[group])
        return True

    def withheld(self, group: str, resource: str) -> None:
        """Record that SMF was refused the restart of a resource, which makes the resource unhealthy without a health
        check.
        """
        if group in self._online:
            self._judge(self._online[group], resource, "")

    def _follow(self) -> None:
        active = [track.watched for track in self._execution.tracks.values() if track.phase == ACTIVE]
        if len(active) == len(self._online) and all(map(self._is_known, active)):
            return
        before = self._online
        self._online = {}
        for group in active:
            old = before.get(group.name)
            epoch = self._epoch(group.name)
            if old is None or old.epoch != epoch:
                self._runs += 1
                old = Online(group, epoch, self._runs)
            unchanged = unchanged_monitors(old.group.monitors, group.monitors)
            for name in {monitor.name for monitor in group.monitors} - unchanged:
                self._found.pop((group.name, name), None)
            self._online[group.name] = old._replace(group=group)
            self._forget_unwatched(self._online[group.name])
            for resource in list(self._execution.tracks[group.name].starts.withheld):
                self.withheld(group.name, resource)
        for changed in self._monitors:
            changed.set()
        self._expect()

    def _forget_unwatched(self, online: Online) -> None:
        """Drop the results of checks that are no longer configured, so that they keep no resource unhealthy."""
        group = online.group
        track = self._execution.tracks[online.group.name]
        for key in [key for key in self._found if key[0] == group.name and key[1] not in looked_at(group)]:
            del self._found[key]
        counted = looked_at(group) - {name for one in group.monitors for name in one.members}
        # A resource that SMF has given up on is unhealthy without a check, and the core keeps one failure for both
        # causes.
        given_up = {track.names.get(fmri) for fmri in track.in_maintenance()}
        for resource in group.resources:
            failure = self._ill.get((group.name, resource.name))
            checks = {resource.name, *(one.name for one in group.monitors if one.resource == resource.name)}
            if failure is not None and failure.by not in checks & counted and resource.name not in given_up:
                self._judge(online, resource.name, failure.by)

    def _epoch(self, group: str) -> int:
        entry = self._ledger().groups.get(group)
        return entry.epoch if entry is not None else 0

    def _is_known(self, group: Group) -> bool:
        known = self._online.get(group.name)
        # Groups that differ only in their health checks compare equal, so test for identity.
        return known is not None and known.group is group and known.epoch == self._epoch(group.name)

    def wanted(self) -> Plain:
        """Return the checks to run, as the control operation `watched` reports them (docs/reference/control.md)."""
        groups = {
            name: {
                "epoch": one.epoch,
                **_runs(one),
                "resources": {
                    resource.name: _resource(one.group, resource)
                    for resource in one.group.resources
                    if resource.watch.on
                },
                **({"monitors": self._specs(name, one.group.monitors)} if one.group.monitors else {}),
            }
            for name, one in self._online.items()
        }
        if self._own is not None and self._own.monitors:
            groups[HOST] = {"epoch": 0, "run": 0, "resources": {}, "monitors": self._specs(HOST, self._own.monitors)}
        verified = {"verified": sorted(self.verified.keys)} if self.verified and self.verified.keys else {}
        return {"node": self._node, "groups": stretched(groups, self._ledger().stretches), **verified}

    def _specs(self, group: str, monitors: tuple[Monitor, ...]) -> Plain:
        specs = verdicts.specs(monitors)
        for one in monitors if self.verified is not None else ():
            if one.name in specs:
                specs[one.name]["question"] = question_key(group, one)
        return specs

    @contextlib.contextmanager
    def by(self, changed: asyncio.Event) -> Iterator[None]:
        """Register a monitord connection. `changed` is set whenever the result of `wanted` changes."""
        self._monitors.append(changed)
        self._came_or_went()
        try:
            yield
        finally:
            self._monitors = [one for one in self._monitors if one is not changed]
            if not self._monitors:
                self._found.clear()
                self.timings = {}
                for comparison in self._comparisons.values():
                    comparison.cancel()
                if self._own is not None:
                    self._own.forget()
            self._came_or_went()

    def _came_or_went(self) -> None:
        self._changed_at = self._loop.time()
        self.liveness.connected(bool(self._monitors))
        if self._monitors and self._is_missed:
            self._is_missed = False
            self._tell("MONITOR-BACK", "notice", "health checks are running again on this node")
        self._expect()

    def _expect(self) -> None:
        """Run the timer for the warning while groups are online here and monitord is not connected."""
        if self._monitors or not self._online:
            if self._missed is not None:
                self._missed.cancel()
            self._missed = None
        elif self._missed is None and not self._is_missed:
            self._missed = self._loop.call_later(MISSED_AFTER_S, self._miss)

    def _miss(self) -> None:
        self._missed = None
        self._is_missed = True
        self._tell("MONITOR-MISSED", "warning", NO_MONITOR)

    def close(self) -> None:
        self._tasks.cancel()
        if self._own is not None:
            self._own.close()
        if self._deferred is not None:
            self._deferred.cancel()
        if self._missed is not None:
            self._missed.cancel()

    # ---- check results

    def found(self, group: str, epoch: int, resource: str, result: CheckResult) -> None:
        """Record a result from monitord. `resource` is the name of a resource or of a monitor."""
        self.liveness.checked(group, resource)
        if result.state == GOOD and self.verified is not None:
            self.verified.record_good(result.definition_key)
        if group == HOST and self._own is not None:
            self._own.found(resource, result)
        online = self._online.get(group)
        if online is None or online.epoch != epoch:
            return
        key = (group, resource)
        take = partial(self._take, group, online.run, resource)
        if key in self._comparisons:
            self._comparisons.pop(key).cancel()
        monitor = next((one for one in online.group.monitors if one.name == resource and one.compared), None)
        others = [node for node in online.group.nodes if node != self._node]
        if monitor is not None and result.state == BAD and others:
            self._comparisons[key] = self._tasks.begin(
                compare.compare(self._try_on, group, monitor, self._node, others, result, take)
            )
        else:
            take(result)

    def _take(self, group: str, run: int, name: str, result: CheckResult) -> bool:
        """Store a result. Return False if it is obsolete, because its resource no longer runs here or is being
        restarted.
        """
        online = self._online.get(group)
        track = self._execution.tracks.get(group)
        if (
            online is None
            or online.run != run
            or track is None
            or track.phase != ACTIVE
            or name not in looked_at(online.group)
        ):
            return False
        self._keep(online, name, result)
        self._combine(online)
        return True

    def _combine(self, online: Online) -> None:
        for name, result in verdicts.combinations(
            online.group.monitors, self._upkeep, online.group.name, lambda member: self._of(online, member)[0]
        ).items():
            self._keep(online, name, result)

    def _keep(self, online: Online, name: str, result: CheckResult) -> None:
        key = online.group.name, name
        before, since = self._of(online, name)
        self._found[key] = (
            online.run,
            result,
            since if before is not None and before.state == result.state else self._loop.time(),
        )
        self._warn(key, result)
        if result.state == GOOD:
            self._first_answers.good(*key)
        if result.identities and (before is None or before.identities != result.identities):
            self._happen(IdentitiesFound(online.group.name, result.identities))
        resource = next((one.resource for one in online.group.monitors if one.name == name), name)
        self._judge(online, resource, name if result.state == GOOD else "")

    def _judge_all(self) -> None:
        """Re-evaluate all resources, because a suspension or the configuration has changed which results count."""
        self._upkeep = self._ledger().maintenance
        for online in list(self._online.values()):
            self._combine(online)
            for resource in online.group.resources:
                self._judge(online, resource.name, "")
        if self._own is not None:
            self._own.judge()

    def _judge(self, online: Online, resource: str, good_check: str) -> None:
        """Report to the core whether a resource's own check or one of its monitors makes it unhealthy.

        `good_check` names the check that has just had a good result, if any.
        """
        key = online.group.name, resource
        monitors = [
            one.name
            for one in actionable_monitors(online.group.monitors, self._upkeep, online.group.name)
            if one.resource == resource
        ]
        results = ((by, self._of(online, by)[0]) for by in (resource, *monitors))
        failure = next(
            (Ill(online.epoch, online.run, by, one) for by, one in results if one is not None and one.state == BAD),
            None,
        )
        track = self._execution.tracks.get(online.group.name)
        withheld = track.starts.withheld.get(resource) if track is not None else None
        if withheld:
            failure = Ill(online.epoch, online.run, resource, failed_check(withheld))
        reported = self._ill.get(key)
        if (
            failure is not None
            and not failure.is_same_failure(reported)
            and not withheld
            and self._is_deferred(online, resource, failure.by)
        ):
            if self._deferred is None:
                self._deferred = self._loop.call_later(_RECONSIDER_S, self._judge_deferred)
        elif failure is not None and not failure.is_same_failure(reported):
            self._ill[key] = failure
            self._happen(ResourceUnhealthy(*key, failure.result, failure.by if failure.by in monitors else ""))
        elif failure is None and reported is not None and reported.by == good_check:
            del self._ill[key]
            if reported.epoch == online.epoch:
                self._happen(ResourceHealthy(*key))

    def failing_for_s(self, group: str, resource: str) -> float:
        """Return the seconds since the check that makes a resource unhealthy was last good, or 0 if there is no such
        check.
        """
        online = self._online.get(group)
        failure = self._ill.get((group, resource))
        if online is None or failure is None:
            return 0.0
        members = next((one.members for one in online.group.monitors if one.name == failure.by), ())
        failing = [
            name for name in members or (failure.by,) if (self._of(online, name)[0] or CheckResult("", "")).state == BAD
        ]
        now = self._loop.time()
        return min((now - self.good_at.get((group, name), now) for name in failing), default=0.0)

    def _is_deferred(self, online: Online, resource: str, check: str) -> bool:
        """Return whether SMF is stopping or starting the resource or one of its dependencies, as after `svcadm
        restart`.

        The resource's checks are bound to fail then. Only a poll of SMF that began after the check failed can show
        this.
        """
        group = online.group
        track = self._execution.tracks.get(online.group.name)
        if track is None:
            return False
        failed_at = self._of(online, check)[1]
        failed_for_s = self._loop.time() - failed_at
        if failed_for_s < SVCS_GRACE_S and self._look_if_older(failed_at, self._judge_deferred):
            return True
        moving = {track.names.get(fmri) for fmri, seen in track.states.items() if seen.moving}
        return any(
            resource in needing(group, one.name)
            and failed_for_s < METHOD_GRACE_S + time_limits.stop_s(one) + time_limits.start_s(one)
            for one in group.resources
            if one.name in moving
        )

    def _judge_deferred(self) -> None:
        if self._deferred is not None:
            self._deferred.cancel()
        self._deferred = None
        for online in list(self._online.values()):
            for resource in online.group.resources:
                self._judge(online, resource.name, "")

    def _of(self, online: Online, resource: str) -> tuple[Optional[CheckResult], float]:
        """Return the last result of a check in the current run, and the time at which the check entered that state."""
        run, result, since = self._found.get((online.group.name, resource), (0, None, 0.0))
        return (result, since) if run == online.run else (None, 0.0)

    def _warn(self, key: tuple[str, str], result: CheckResult) -> None:
        kind = result.warning_key
        if kind and kind != self._warned.get(key):
            self._tell(
                "RESOURCE-WARNING",
                "warning",
                f"{key[1]}: {result.warning}",
                group=key[0],
                fields=finding_fields(result.warning, resource=key[1]),
            )
        self._warned[key] = kind

    def told(self, group: Group) -> Plain:
        """Return the status rows by resource. For a group that is not online here, only disabled checks are listed."""
        return {
            one.name: self._row(group, one.name)
            if one.watch.on
            else {"state": OFF, "said": "its health check is off", "for_s": 0.0}
            for one in group.resources
            if not one.watch.on or group.name in self._online
        }

    def answers(self, group: Group) -> Plain:
        """Return the status rows by monitor. `acts` is present, and false, if a bad result causes no recovery."""
        acting = {one.name for one in actionable_monitors(group.monitors, self._upkeep, group.name)}
        offline_row = {"state": OFF, "said": f"{group.name} is not online here", "for_s": 0.0}
        return {
            one.name: {
                "type": one.type,
                "resource": one.resource,
                **({} if one.name in acting else {"acts": False}),
                **(self._row(group, one.name) if group.name in self._online else offline_row),
            }
            for one in group.monitors
        }

    def _row(self, group: Group, name: str) -> Plain:
        result, since = self._of(self._online[group.name], name)
        if result is None:
            result = CheckResult(WAITING, "" if self._monitors else NO_MONITOR)
            since = self._changed_at
        return self.liveness.dated(group.name, name, status_row(result, self._loop.time() - since))

    @property
    def bad_of_host(self) -> tuple[str, ...]:
        """The names of the host monitors that have failed."""
        return () if self._own is None else self._own.bad

    def of_host(self) -> Plain:
        """Return the status rows of the host monitors."""
        rows = {} if self._own is None else self._own.rows("" if self._monitors else NO_MONITOR)
        return {name: self.liveness.dated(HOST, name, row) for name, row in rows.items()}


def looked_at(group: Group) -> set[str]:
    """Return the names of the group's monitors and of its resources with a health check. The two never share a name."""
    return {one.name for one in group.resources if one.watch.on} | {one.name for one in group.monitors}


def stretched(groups: Plain, stretches: Mapping[str, TimeoutMultiplier]) -> Plain:
    """Multiply the timeouts of all checks in `groups` in place, and return `groups`."""
    for name, group in groups.items() if stretches else ():
        for check in (*group["resources"].values(), *group.get("monitors", {}).values()):
            for limit in check.keys() & {"within_s", "start_wait_s"}:
                check[limit] *= effective_factor(stretches, name)
    return groups


def _runs(online: Online) -> Plain:
    """Return the run numbers of a group.

    `run` also grows with each SMF restart, because an earlier monitord reads only that.
    """
    if not online.again:
        return {"run": online.run}
    return {"run": max(online.again.values()), "first_run": online.run, "again": dict(online.again)}


def _resource(group: Group, resource: Resource) -> Plain:
    params = {
        name: text for name, text in properties(group, resource).items() if text and name not in ("group", "resource")
    }
    return {
        "type": resource.type,
        "params": params,
        "separator": resource.separator,
        "every_s": resource.watch.every_s,
        "within_s": resource.watch.within_s,
        "needs": list(resource.needs),
    }


async def enabled(loop: asyncio.AbstractEventLoop, enable: Callable[[], None]) -> None:
    """Enable monitord once the coordinator has started.

    Retry on failure: after an upgrade SMF may not have the manifest yet.
    """
    pause_s = _ENABLED_AFTER_S
    while True:
        await asyncio.sleep(pause_s)
        with contextlib.suppress(SundogError):
            await in_thread(loop, enable)
            return
        pause_s = _ENABLE_AGAIN_S
