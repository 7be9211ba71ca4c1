"""Keeps this node's answer to "would the groups that run here start again?", as findings.

A finding can only hold up planned work. None stops or moves a group, or keeps it from being tried.
"""

import asyncio
import contextlib
import math
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Protocol

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group, Resource
from sundog.core.cause import codes
from sundog.core.group import permits, readiness
from sundog.core.group.readiness import Finding
from sundog.core.group.service_verdict import FAILED, Verdict
from sundog.core.ledger._node_readiness import NO_FACTS
from sundog.core.ledger._patch_run import find_running
from sundog.core.ledger._start_facts import StartFacts
from sundog.core.ledger.ledger import NEW_ENTRY
from sundog.core.placement import _start_outlook
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._phases import ACTIVE, RESTARTING, RETURNING
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.readiness_queries import ReadinessQueries
from sundog.daemon.tasks import SharedCheck, in_thread, sleep_aligned
from sundog.errors import NotPermitted, SundogError
from sundog.health._next_start_problems import describe_findings
from sundog.health.evidence import StartError
from sundog.health.problem import Problem
from sundog.messages import msg
from sundog.resource._callers.preflight import ON_OWNER, GroupCheck
from sundog.system import host_speed

_POLL_S = 2.0
#: A new finding may come from a command that an operator has not finished, or from a zone that reboots.
_SECOND_LOOK_S = 5.0
#: Health reports a check without a result only after this time, because a busy host often misses a single one.
UNCHECKED_S = 300.0
#: Together with the search for blocking processes, this must fit into the margin of a forwarded request.
_REFRESH_TIMEOUT_S = 8.0
#: The check for a request counts this long for the stop that follows.
RECENT_S = 10.0


class OwnerContext(Coordinator, Protocol):
    group_runner: GroupRunner
    rollout: ConfigRollout

    def find_verdict(self, group: str) -> Verdict | None: ...

    def list_start_errors(self, group: str) -> Mapping[str, StartError]: ...


@dataclass
class _Record:
    """The findings for one activation of a group."""

    epoch: int
    complete_at: float  # when a check last had a result for every resource
    findings: tuple[Finding, ...] = ()
    is_complete: bool = False  # the last check had a result for every resource
    unstarted: frozenset[str] = frozenset()  # the resources whose start had failed when that check began
    requested_at: float = -math.inf  # when a check was last requested


class OwnerReadiness:
    """Runs one check at a time, in a thread of its own. Storage that hangs therefore delays no check of a standby."""

    def __init__(self, daemon: OwnerContext, host: ReadinessQueries) -> None:
        self._daemon = daemon
        self._host = host
        self._records: dict[str, _Record] = {}
        self._shared = SharedCheck(self._check)

    async def run(self, interval_s: Callable[[], float]) -> None:
        """Check regularly, and after a change of the configuration, which may have repaired a finding."""
        daemon = self._daemon
        checked = daemon.rollout.cluster
        due_at = daemon.loop.time() + interval_s()
        while True:
            await sleep_aligned(_POLL_S)
            has_news = checked is not daemon.rollout.cluster and any(
                record.findings for record in self._records.values()
            )
            checked = daemon.rollout.cluster
            if has_news or daemon.loop.time() >= due_at:
                before = self._list_subjects()
                await self._shared.join(checked.groups)
                is_new = not self._list_subjects() <= before
                due_at = daemon.loop.time() + (min(_SECOND_LOOK_S, interval_s()) if is_new else interval_s())

    def _list_subjects(self) -> set[tuple[str, str, str]]:
        return {
            (name, finding.resource, finding.code)
            for name, record in self._records.items()
            for finding in record.findings
        }

    async def check_now(
        self, names: Collection[str], within_s: float, reuses_recent: bool = False
    ) -> dict[str, list[Finding]]:
        """Return the findings for those of the groups that run here. A check that is late has its earlier ones."""
        now = self._daemon.loop.time()
        records = {name: record for name in names if (record := self._find_record(name))}
        due = [name for name, record in records.items() if not reuses_recent or now > record.requested_at + RECENT_S]
        late = []
        try:
            if due:
                await asyncio.wait_for(self._shared.join(due), within_s)
        except TimeoutError:
            late = [self._describe_late(within_s)]
        for name in () if late else due:
            records[name].requested_at = now
        return {name: [*record.findings, *late] for name in records if (record := self._find_record(name))}

    def find_start_facts(self, name: str) -> StartFacts:
        """Return what the last check and the present verdict say about the next start of a group that runs here."""
        record = self._find_record(name)
        if record is None:
            return NO_FACTS
        snapshot = self._daemon.group_runner.snapshots.latest[name]
        if not record.findings and all(resource.critical for resource in snapshot.group.resources):
            return NO_FACTS  # a standby that lacks anything for such a group is not ready
        verdict = self._daemon.find_verdict(name)
        down = [
            application
            for application in snapshot.group.resources_by_application
            if (verdict is not None and verdict.applications.get(application, verdict).state == FAILED)
            or (snapshot.group.find_resource(application) and not snapshot.checked_group.find_resource(application))
        ]
        return readiness.collect_facts(record.findings, down, self._daemon.name)

    async def find_restart_refusal(
        self, group: Group, resources: Collection[str], accepts_outage: bool = False, reuses_recent: bool = False
    ) -> NotPermitted | None:
        """Check afresh whether these resources of a group that runs here may stop for a requested restart."""
        entry = self._daemon.node.ledger.groups.get(group.name, NEW_ENTRY)
        for name in resources:
            if reason := permits.copy_refusal(entry, name):
                text = msg("group {group} would not start again: {reasons}", group=group.name, reasons=reason)
                return NotPermitted(text, msg("try again when that cause is gone"))
        if accepts_outage:
            return None
        await self.check_now([group.name], host_speed.scale(_REFRESH_TIMEOUT_S), reuses_recent)
        facts = self.find_start_facts(group.name)
        outages = _start_outlook.list_outages(group, facts, facts, resources)
        if not outages:
            return None
        text = msg("the restart is refused: {reason}", reason=_start_outlook.describe_outages(outages))
        return NotPermitted(text, _start_outlook.describe_override(), code=codes.OUTAGE_FORESEEN)

    async def refresh_marks(self, group: Group) -> None:
        """Before a planned stop, record which of two file systems has a mount point. An operator may have swapped
        them since the last check (resource/parts/_pool/blocked_mounts.py).
        """
        record = self._records.get(group.name)
        names = (
            {finding.resource for finding in record.findings if finding.code == "mountpoint-in-use"}
            if record
            else set()
        )
        if names:
            check = GroupCheck(
                group, ON_OWNER, only=[resource for resource in group.resources if resource.name in names]
            )
            with contextlib.suppress(asyncio.TimeoutError, SundogError):
                await asyncio.wait_for(self._run([check]), _REFRESH_TIMEOUT_S)

    def list_problems(self) -> Iterator[Problem]:
        daemon = self._daemon
        limit_s = host_speed.scale(UNCHECKED_S)
        for name in daemon.group_runner.active():
            record = self._find_record(name)
            if record is None:
                continue
            findings = self._select_reported(name, record)
            if daemon.loop.time() > record.complete_at + limit_s:
                unchecked = [finding for finding in record.findings if finding.code == readiness.NOT_CHECKED]
                findings += unchecked or [self._describe_late(limit_s)]
            yield from describe_findings(name, daemon.name, findings, daemon.node.ledger)

    def list_unchecked(self) -> tuple[str, ...]:
        """Return the groups that run here, and may have risks that `list_problems` lacks."""
        records = {name: self._find_record(name) for name in self._daemon.group_runner.active()}
        return tuple(
            name
            for name, record in records.items()
            if not (record and record.is_complete and len(self._select_reported(name, record)) == len(record.findings))
        )

    def _select_reported(self, group: str, record: _Record) -> list[Finding]:
        """Omit the findings that are no news.

        The error of a failed start is the group's problem, and an earlier check says nothing about its repair. A patch
        run updates the outdated zones itself.
        """
        daemon = self._daemon
        unstarted = record.unstarted.union(daemon.list_start_errors(group))
        omitted = [
            readiness.NOT_CHECKED,
            *([readiness.ZONE_OUTDATED] if find_running(daemon.node.ledger.patch) else ()),
        ]
        return [
            finding for finding in record.findings if finding.code not in omitted and finding.resource not in unstarted
        ]

    def _describe_late(self, seconds: float) -> Finding:
        return readiness.not_checked(
            msg("the checks on {node} did not finish within {seconds:g} s", node=self._daemon.name, seconds=seconds),
            msg("check whether a pool or a file server hangs there"),
        )

    def _find_record(self, name: str) -> _Record | None:
        """Return the record of a group that has started here and has not begun to stop."""
        daemon = self._daemon
        snapshot = daemon.group_runner.snapshots.latest.get(name)
        if (
            snapshot is None
            or snapshot.phase not in (ACTIVE, RESTARTING, RETURNING)
            or name not in daemon.rollout.cluster.groups
        ):
            return None
        if name not in self._records or self._records[name].epoch != snapshot.epoch:
            self._records[name] = _Record(snapshot.epoch, daemon.loop.time())
        return self._records[name]

    def _list_checkable(self, group: Group) -> list[Resource]:
        """A resource can be judged only while everything that it needs is online, and storage only while it is."""
        online = {name for name, state in self._daemon.group_runner.states(group.name).items() if state == "online"}
        return [
            resource
            for resource in self._daemon.node.ledger.groups.get(group.name, NEW_ENTRY).without_stopped(group).resources
            if online.issuperset(resource.needs)
            and (resource.name in online or load_type_or_defaults(resource.type).RECOVERY_ROLE != "storage")
        ]

    def _run(self, checks: list[GroupCheck]) -> "asyncio.Future[dict[str, list[Finding]]]":
        daemon = self._daemon
        run = partial(self._host.check_readiness, daemon.rollout.cluster, daemon.name, checks, reads_disks=False)
        return in_thread(daemon.loop, run)

    async def _check(self, names: list[str]) -> None:
        daemon = self._daemon
        cluster = daemon.rollout.cluster
        active = set(daemon.group_runner.active())
        self._records = {name: record for name, record in self._records.items() if name in active}
        records = {name: record for name in names if (record := self._find_record(name))}
        unstarted = {name: frozenset(daemon.list_start_errors(name)) for name in records}
        all_groups = tuple(cluster.groups.values())
        checks = [
            GroupCheck(
                group, ON_OWNER, daemon.node.resource_identities(group.name), self._list_checkable(group), all_groups
            )
            for group in map(cluster.groups.__getitem__, records)
        ]
        try:
            found = await self._run(checks) if checks else {}
        except SundogError as error:
            found = {name: [readiness.not_checked(error.what, error.remedy)] for name in records}
        for name, record in records.items():
            if self._find_record(name) is not record:
                continue  # a stop has taken the resources away during the check
            checkable = {"", *(resource.name for resource in self._list_checkable(cluster.groups[name]))}
            findings = [finding for finding in found.get(name, ()) if finding.resource in checkable]
            unchecked = {finding.resource for finding in findings if finding.code == readiness.NOT_CHECKED}
            kept = [
                finding
                for finding in record.findings
                if finding.code != readiness.NOT_CHECKED and not unchecked.isdisjoint(("", finding.resource))
            ]
            record.findings = tuple(readiness.without_repeats([*findings, *kept]))
            record.is_complete = not unchecked
            record.unstarted = unstarted[name]
            if not unchecked:
                record.complete_at = daemon.loop.time()
