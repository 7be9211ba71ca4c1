"""Keeps this node's answer to "could this group start here now?", as findings (core/group/readiness.py).

The resources are checked twice a minute and on request. Heartbeats carry a summary to the leader. A standby that
lacks something only for resources that are not critical is ready, but reports those resources.
owner_readiness.py checks the groups that run here.
"""

import asyncio
import contextlib
from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import replace
from functools import partial
from typing import Protocol

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog._missing_facet import MissingFacet
from sundog.config.model import Cluster, Group, Resource
from sundog.core.group import readiness
from sundog.core.group.readiness import (
    ERROR,
    SWITCHOVER,
    WARNING,
    Finding,
    describe_findings,
    describe_obstacles,
)
from sundog.core.lead import vote_handover
from sundog.core.ledger._node_readiness import (
    encode_shutdown,
    encode_start_facts,
    encode_switchover_reason,
    encode_unchecked,
    limit_start_causes,
)
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.messages.events import PreflightChecked
from sundog.daemon._readiness import node_findings
from sundog.daemon._readiness.owner_readiness import RECENT_S, OwnerContext, OwnerReadiness
from sundog.daemon._readiness.zone_edit_watch import ZoneEditWatch
from sundog.daemon.config.node_name_and_key import NodeIdentity
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.failure_rechecks import FailureRechecker
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.groups.readiness_queries import Identities, list_standby_groups
from sundog.daemon.groups.standby_warnings import StandbyWarnings
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.owed_stops import OwedStops
from sundog.daemon.protection.failfast_settings import FailfastSettings
from sundog.daemon.protection.host_health import HostHealth
from sundog.daemon.reachability.network_watch import NetworkWatch
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.tasks import SharedCheck, in_thread, sleep_aligned
from sundog.errors import SundogError
from sundog.health.health_check_problems import find_standby_problems
from sundog.health.problem import Problem
from sundog.messages import join, msg
from sundog.resource._callers.needed_facets import list_missing_facets
from sundog.resource._callers.preflight import ADVISORY, AFTER_FAILURE, GroupCheck
from sundog.system import host_speed
from sundog.units import SERVICE_PENDING, UnitStates

PREFLIGHT_INTERVAL_S = 30.0
_FIRST_PREFLIGHT_DELAY_S = 1.0
_IDENTITY_POLL_S = 1.0
_REPORT_INTERVAL_S = 2.0
_HALF_MISSING = "mirror-half-missing"

FindingsByGroup = dict[str, list[Finding]]


class ReadinessContext(node_findings.HostFindingsContext, OwnerContext, Protocol):
    group_runner: GroupRunner
    failfast_settings: FailfastSettings
    health_tracker: HealthTracker
    host_health: HostHealth
    network_watch: NetworkWatch
    owed_stops: OwedStops
    rollout: ConfigRollout
    stray_scanner: StrayScanner


class Readiness:
    """Runs the preflights of this node. They use the slow thread, which a hanging ZFS pool may block."""

    def __init__(
        self, daemon: ReadinessContext, host: HostOperations, identity: NodeIdentity, slow_pool: Executor
    ) -> None:
        self.daemon = daemon
        self.host = host
        self.identity = identity
        self.slow_pool = slow_pool
        self.loop = daemon.loop
        self.name = daemon.name
        self.handed_over = False  # the coordinator is shutting down, so no group may be assigned to this node
        self.of_owner = OwnerReadiness(daemon, host)
        self.zone_edits = ZoneEditWatch(daemon, host)
        self.awaited_devices: dict[str, str] = {}  # as in NodeReport, from each group's last preflight or recheck
        self._standby = StandbyWarnings(daemon.log)
        self._checking_since: list[float] = []  # for each periodic check that has not ended
        self._progressed_at = self.loop.time()
        self._checked: FindingsByGroup = {}
        self._advisory: FindingsByGroup = {}
        self._network: FindingsByGroup = {}  # these last until a check that began later has ended
        self._missing_facets: list[MissingFacet] = []
        self._reported: dict[str, str] = {}
        self._reported_at = float("-inf")
        self._online: set[str] = set()
        self._stopped: set[tuple[str, str]] = set()  # the groups and resources with a stop record
        self._with_unit_faults: set[str] = set()  # only these groups are compared with each poll
        self._without_network: set[str] = set()  # groups to check again when their network returns
        self._service_objections: dict[str, str] = {}
        self._preflight_timer: asyncio.TimerHandle | None = None
        self._requested_check = SharedCheck(self._check_on_request)
        self._recent_checks: dict[str, asyncio.Future[FindingsByGroup]] = {}
        self._rechecks = FailureRechecker(
            self.loop,
            self.name,
            lambda: daemon.rollout.cluster,
            lambda: daemon.node.ledger,
            self._find_failing_groups,
            self._bad_monitors,
            daemon.submit,
            self.recheck_groups,
        )

    def start(self) -> None:
        self.daemon.group_runner.service_watch.on_reading.append(self._follow_host_services)
        self._follow_host_services(set())
        self.loop.call_later(_FIRST_PREFLIGHT_DELAY_S, self.start_preflight)
        self.daemon.start_task(self._rechecks.run())
        self.daemon.start_task(self._report_regularly())
        self.daemon.start_task(self.zone_edits.run())
        self.daemon.start_task(self.of_owner.run(lambda: host_speed.scale(PREFLIGHT_INTERVAL_S)))

    def start_preflight(self) -> None:
        self.daemon.start_task(self._run_preflight())

    def ledger_changed(self) -> None:
        self._rechecks.wake()
        # An old finding must not keep down a group that needs a node now.
        before = self._online
        self._online = {name for name, entry in self.daemon.node.ledger.groups.items() if entry.state == ONLINE}
        for name in self._online - before:
            self.awaited_devices.pop(name, None)
        self._follow_host_services(before - self._online)
        stopped = self._stopped
        self._stopped = {
            (name, item) for name, entry in self.daemon.node.ledger.groups.items() for item in entry.stop_records
        }
        if stopped != self._stopped:
            self.start_preflight()

    def _follow_host_services(self, changed_groups: set[str]) -> None:
        objections = self.daemon.group_runner.service_watch.find_objections(self.name, self.daemon.node.ledger)
        if objections != self._service_objections:
            self._service_objections = objections
            self.report()
        self.recheck_groups(changed_groups)

    def network_changed(self) -> None:
        self._rechecks.check_soon()
        self.daemon.start_task(self._check_network())

    def recheck_groups(self, groups: set[str]) -> None:
        """Run the next preflight at once if any of these groups is not ready, because its problem seems to
        be solved.
        """
        if groups and groups & self.not_ready.keys():
            self.start_preflight()

    def _find_failing_groups(
        self, cluster: Cluster, resources: Mapping[str, Sequence[Resource]], known: Identities
    ) -> set[str]:
        checks = [GroupCheck(cluster.groups[name], AFTER_FAILURE, known[name], resources[name]) for name in resources]
        found = self.host.check_readiness(cluster, self.name, checks)
        self.loop.call_soon_threadsafe(self._record_awaited_devices, checks, found)
        failing = set(describe_obstacles(found))
        cut_off = filter(self.daemon.network_watch.is_cut_off, resources)
        return failing.union(cut_off, resources.keys() & self.daemon.rollout.layout_errors.keys())

    def _record_awaited_devices(self, checks: Sequence[GroupCheck], found: Mapping[str, Sequence[Finding]]) -> None:
        for name in (check.group.name for check in checks):
            self.awaited_devices.pop(name, None)
            for finding in found.get(name, ()):
                if finding.code == _HALF_MISSING and name not in self._online:
                    self.awaited_devices.setdefault(name, finding.text)

    def _bad_monitors(self) -> tuple[str, ...]:
        """Return the names of the failing host monitors and of the failing probes of `protection`."""
        probes = (f"protection.{name}" for name, trouble in self.daemon.host_health.problems.items() if trouble.text)
        return (*self.daemon.health_tracker.failed_host_monitors, *probes)

    async def _run_preflight(self) -> None:
        self._checking_since.append(self.loop.time())
        self.daemon.failfast_settings.configure(self.daemon.rollout.cluster.protection)
        self._report_identity_problems(
            await self.loop.run_in_executor(self.slow_pool, self.identity.problems, self.daemon.rollout.cluster)
        )
        identities = self._resource_identities()
        await self._check_resources(self._plan_checks(), tidies=True)
        self._checking_since.pop(0)
        self._standby.record_check(self.not_ready, self.daemon.rollout.cluster.groups)
        if self._preflight_timer is not None:
            self._preflight_timer.cancel()
        self._schedule_preflight(self.loop.time() + host_speed.scale(PREFLIGHT_INTERVAL_S), identities)
        await self._check_advisory(self._plan_checks())

    async def check_now(self, names: Collection[str], reuses_recent: bool = False) -> FindingsByGroup:
        """Check those of the groups for which this node is a standby, and return all their findings.

        The leader knows of a changed result before this returns, if it answers. With `reuses_recent`, an earlier
        request's check counts while it runs, and shortly afterwards. Raises SundogError.
        """
        standing_by = [group.name for group in self._standby_groups() if group.name in names]
        due = [name for name in standing_by if not (reuses_recent and name in self._recent_checks)]
        if due:
            check = self._requested_check.join(due)
            check.add_done_callback(lambda ended: self.loop.call_later(RECENT_S, self._forget_check, ended))
            self._recent_checks.update(dict.fromkeys(due, check))
        checks = {name: self._recent_checks[name] for name in standing_by}
        results = {name: await asyncio.shield(check) for name, check in checks.items()}
        return {name: list(found[name]) for name, found in results.items() if name in found}

    def _forget_check(self, ended: "asyncio.Future[FindingsByGroup]") -> None:
        self._recent_checks = {name: check for name, check in self._recent_checks.items() if check is not ended}

    async def _check_on_request(self, names: list[str]) -> FindingsByGroup:
        daemon = self.daemon
        checks = [check for check in self._plan_checks() if check.group.name in names]
        if not checks:
            return {}
        await asyncio.gather(self._check_resources(checks), daemon.reservations.check_now())
        await self._check_advisory(checks)
        states = await in_thread(self.loop, self.host.manager.states)
        await self._inform_leader()
        found = self._list_start_findings()
        # Heartbeats omit the strays, which the leader judges by itself.
        for (name, resource), stray in daemon.stray_scanner.register.sightings.items():
            if name in found:
                found[name].append(Finding("stray", resource, WARNING if stray.adoptable else ERROR, str(stray)))
        found.update(_merge(found, self._find_unit_faults(names, states)))
        return {name: findings for name, findings in found.items() if name in names}

    async def check_own_groups(self, names: Collection[str], within_s: float, reuses_recent: bool) -> FindingsByGroup:
        """Like `check_now`, for those of the groups that run here."""
        found = await self.of_owner.check_now(names, within_s, reuses_recent)
        if found:
            self.report()
            await self._inform_leader()
        return found

    async def _inform_leader(self) -> None:
        """Wait until the leader has answered a heartbeat with the last report, for two beats at most."""
        beat_s = self.daemon.cluster.timing.beat_s
        while self.daemon.node.leased_from < self._reported_at and self.loop.time() < self._reported_at + 2 * beat_s:
            await asyncio.sleep(beat_s / 10)

    def _standby_groups(self) -> list[Group]:
        return list_standby_groups(self.daemon.rollout.cluster, self.name, self.daemon.group_runner.active())

    def _plan_checks(self) -> list[GroupCheck]:
        """Return a check for each group of which this node is a standby.

        The checks skip the strays that a start would adopt, because a preflight would report them as problems. They
        also skip the resources that are stopped on request, because the group would start here without them.
        """
        entries = self.daemon.node.ledger.groups
        adoptable = self.daemon.stray_scanner.register.adoptable()
        return [
            GroupCheck(
                group,
                known=self.daemon.node.resource_identities(group.name),
                only=[
                    resource
                    for resource in entries.get(group.name, NEW_ENTRY).without_stopped(group).resources
                    if (group.name, resource.name) not in adoptable
                ],
            )
            for group in self._standby_groups()
        ]

    async def _check_resources(self, checks: Sequence[GroupCheck], tidies: bool = False) -> None:
        cluster = self.daemon.rollout.cluster
        earlier_network = dict(self._network)

        def run() -> FindingsByGroup:
            self._missing_facets = list_missing_facets(cluster, self.name)
            if tidies:
                groups = [replace(check.group, resources=tuple(check.resources)) for check in checks]
                self.host.tidy_standby(groups, {check.group.name: check.known for check in checks})
            return _tolerate_non_critical(checks, self.host.check_readiness(cluster, self.name, checks))

        found = await self.loop.run_in_executor(self.slow_pool, run)
        self._progressed_at = self.loop.time()
        self._record_awaited_devices(checks, found)
        await self.daemon.secret_replicator.check_files()
        for group in (check.group for check in checks):
            secrets = node_findings.find_lost_secrets(self.daemon.secret_replicator, group, cluster.files)
            self._checked[group.name] = [*found.get(group.name, ()), *secrets]
            if any(finding.code == readiness.LINK_DOWN for finding in self._checked[group.name]):
                self._without_network.add(group.name)  # a host that has booted without a link has seen no change
            if self._network.get(group.name) is earlier_network.get(group.name):
                self._network.pop(group.name, None)
        self.report()
        await self._confirm_unit_faults()

    async def _confirm_unit_faults(self) -> None:
        """Read the units again if the last poll shows a fault, because that poll may be older than the units."""
        # The units of a group that is not online may still be being set up, and its start waits for that.
        suspects = set(self._find_unit_faults(self._with_unit_faults | self._online))
        self._with_unit_faults &= suspects
        if suspects:
            with contextlib.suppress(SundogError):
                states = await in_thread(self.loop, self.host.manager.states)
                self._with_unit_faults = set(self._find_unit_faults(suspects, states))
                self.report()

    def _find_unit_faults(self, names: Collection[str], states: UnitStates | None = None) -> FindingsByGroup:
        """Judge the units of standby groups, by default from the last poll. A rollout may be removing some."""
        rollout = self.daemon.rollout
        states = self.daemon.group_runner.polled_states if states is None else states
        if not names or states is None or rollout.version is None:
            return {}
        return {
            group.name: faults
            for group in self._standby_groups()
            if group.name in names and group.name not in rollout.layout_errors
            if (faults := list(node_findings.find_unit_faults(self.host.manager, group, states)))
        }

    async def _check_advisory(self, checks: Sequence[GroupCheck]) -> None:
        """Run the checks that may wait for a server. They have their own thread, so that they delay no preflight."""
        advisory = [
            check._replace(hooks=ADVISORY) for check in checks if any(map(_has_standby_warnings, check.resources))
        ]
        with contextlib.suppress(SundogError):
            found = await self._check_without_disks(advisory) if advisory else {}
            self._advisory.update({check.group.name: found.get(check.group.name, []) for check in checks})
            self.report()

    async def _check_without_disks(self, checks: Sequence[GroupCheck]) -> FindingsByGroup:
        cluster = self.daemon.rollout.cluster
        run = partial(self.host.check_readiness, cluster, self.name, checks, reads_disks=False)
        return _tolerate_non_critical(checks, await in_thread(self.loop, run))

    def _schedule_preflight(self, due_at: float, identities: Mapping[str, Mapping[str, str]]) -> None:
        """Run the next preflight when it is due, or as soon as a problem rests on outdated resource identities.

        The remedy for a pool that no node serves is harmful once its group has started.
        """
        left_s = max(due_at - self.loop.time(), 0.0)
        if any(self.daemon.node.resource_identities(name) != identities.get(name, {}) for name in self.not_ready):
            left_s = 0.0
        if self.not_ready and left_s > _IDENTITY_POLL_S:
            self._preflight_timer = self.loop.call_later(_IDENTITY_POLL_S, self._schedule_preflight, due_at, identities)
        else:
            self._preflight_timer = self.loop.call_later(left_s, self.start_preflight)

    async def _check_network(self) -> None:
        """Check only the network prerequisites, without waiting for the next preflight.

        A failed switch takes down the links of several nodes, and a group must not fail over from one of them to the
        next.
        """
        with contextlib.suppress(SundogError):
            found = await self._check_without_disks([check.of_network() for check in self._plan_checks()])
            problems = {name: findings for name, findings in found.items() if findings}
            self._network.update(problems)
            self.report()
            before = self._without_network
            self._without_network = set(problems)
            self.recheck_groups(before - problems.keys())

    def _report_identity_problems(self, problems: list[str]) -> None:
        previous = self.daemon.identity_problem
        self.daemon.identity_problem = join("; ", problems)
        if self.daemon.identity_problem not in ("", previous):
            self.daemon.log("IDENTITY-WRONG", "error", self.daemon.identity_problem)
        elif previous and not problems:
            self.daemon.log("IDENTITY-RIGHT", "notice", msg("this host's name and key file match the cluster again"))

    def _resource_identities(self) -> dict[str, Mapping[str, str]]:
        """Return the resource identities of each group."""
        return {name: self.daemon.node.resource_identities(name) for name in self.daemon.node.ledger.groups}

    # ---- the answer

    @property
    def not_ready(self) -> dict[str, str]:
        """The groups whose last check has failed, with the reasons."""
        return describe_obstacles(_merge(self._checked, self._network, self._advisory))

    def _list_start_findings(self) -> FindingsByGroup:
        daemon = self.daemon
        names = [group.name for group in self._standby_groups()]
        of_node = node_findings.list_host_findings(daemon)
        of_node += [
            Finding("software-missing", "", WARNING, facet.what, facet.remedy) for facet in self._missing_facets
        ]
        if self.handed_over:
            of_node.append(Finding("shutting-down", "", ERROR, vote_handover.SHUTDOWN_REASON))
        if daemon.host_health.unready_reason:
            of_node.append(Finding("host-unhealthy", "", ERROR, daemon.host_health.unready_reason))
        if daemon.failfast_settings.is_silent():
            of_node.append(node_findings.FAILFAST_DOWN)
        # With multihost, a healthy check waits a minute for `zpool import`, and then reads the labels.
        limit_s = host_speed.scale(2.25 * PREFLIGHT_INTERVAL_S)
        if self._checking_since and self.loop.time() > max(self._checking_since[0], self._progressed_at) + limit_s:
            text = msg("the checks on {node} did not finish within {seconds:g} s", node=self.name, seconds=limit_s)
            of_node.append(readiness.not_checked(text, msg("check whether 'zpool import' hangs there")))
        if daemon.rollout.version is None:
            of_node.append(node_findings.CONFIG_OUTDATED._replace(severity=WARNING))
        found = _merge(
            node_findings.find_config_faults(daemon.rollout),
            self._find_unit_faults(self._with_unit_faults),
            {name: [Finding(SERVICE_PENDING, "", ERROR, text)] for name, text in self._service_objections.items()},
            self._checked,
            self._network,
            self._advisory,
        )
        return {
            name: readiness.without_repeats(found[name] + of_node) if name in found else [*of_node] for name in names
        }

    def warnings(self) -> list[Problem]:
        """Return, as problems of the cluster's health, what this node lacks although it could take over, and what
        would harm the next start of its own groups.
        """
        latent = {
            name: [finding for finding in findings if finding.is_resource_warning]
            for name, findings in self._checked.items()
        }
        found = _merge(latent, self._advisory)
        of_standby = find_standby_problems(self.name, self.daemon.node.ledger, found, self.not_ready)
        of_package = [
            Problem("check-warning", "optional-parts", self.name, facet.what, facet.remedy)
            for facet in self._missing_facets
        ]
        return [*of_standby, *of_package, *self.of_owner.list_problems(), *self.zone_edits.list_problems()]

    async def _report_regularly(self) -> None:
        """No event announces that failfast has fallen silent."""
        while True:
            await sleep_aligned(_REPORT_INTERVAL_S)
            self.report()

    def report(self) -> None:
        """Give the core the summary for `Heartbeat.not_ready`, if it has changed."""
        found = self._list_start_findings()
        # A check may have mistaken the resources of a group that began to start here for leftovers.
        for results in (self._checked, self._network, self._advisory):
            for name in results.keys() - found.keys():
                del results[name]
        entries = {**self._service_objections, **summarize_findings(found, self.name)}
        for name, reason in self.daemon.owed_stops.describe_awaited().items():
            entries.update(encode_switchover_reason(name, reason))
        for name in self.daemon.group_runner.active():
            entries.update(encode_start_facts(name, self.of_owner.find_start_facts(name)))
        if self.handed_over:
            names = [group.name for group in list_standby_groups(self.daemon.rollout.cluster, self.name, ())]
            entries.update(encode_shutdown(names, vote_handover.SHUTDOWN_REASON))
        entries = limit_start_causes(entries)
        if entries != self._reported:
            self._reported = entries
            self._reported_at = self.loop.time()
            self.daemon.submit(PreflightChecked(entries))


def _tolerate_non_critical(checks: Sequence[GroupCheck], found: FindingsByGroup) -> FindingsByGroup:
    """Turn into warnings the findings of resources without which a group starts, unless they are active here."""

    def rate(group: Group, finding: Finding) -> Finding:
        config = group.find_resource(finding.resource)
        if config is None or config.critical or finding.is_tolerated or finding.code == readiness.ACTIVE_HERE:
            return finding
        return finding._replace(severity=WARNING, applies_to=readiness.ANY_START, resource_start=finding.planned_start)

    tolerated = dict(found)
    for group in (check.group for check in checks):
        findings = found.get(group.name)
        if not findings or all(resource.critical for resource in group.resources):
            continue
        failing = {finding.resource for finding in findings if finding.is_obstacle}
        served = [
            resource
            for resource in group.resources
            if load_type_or_defaults(resource.type).RECOVERY_ROLE not in ("storage", "support")
        ]
        # A node on which none of the applications would start is of no use to the group.
        if not served or any(resource.name not in failing for resource in served):
            tolerated[group.name] = [rate(group, finding) for finding in findings]
    return tolerated


def _merge(*sources: FindingsByGroup) -> FindingsByGroup:
    merged: FindingsByGroup = {}
    for source in sources:
        for name, findings in source.items():
            if findings:
                merged[name] = readiness.without_repeats([*merged.get(name, ()), *findings])
    return merged


def summarize_findings(found: FindingsByGroup, node: str = "") -> dict[str, str]:
    """Return the entries of the node's `Heartbeat.not_ready`, from which placement decides."""
    found = {name: findings for name, findings in found.items() if findings}
    entries = describe_obstacles(found)
    for name, findings in found.items():
        facts = readiness.collect_facts((item for item in findings if item.resource_start), node=node)
        entries.update(encode_start_facts(name, facts))
        # The start may not read a secret, or the old value may still be valid. That is worth a try as the last resort.
        if any(finding.prevents() and finding.code != readiness.SECRET_OUTDATED for finding in findings):
            continue
        if name in entries:
            entries.update(encode_unchecked(name))
        if reason := describe_findings(finding for finding in findings if finding.prevents(SWITCHOVER)):
            entries.update(encode_switchover_reason(name, reason))
    return entries


def _has_standby_warnings(resource: Resource) -> bool:
    resource_type = load_type_or_defaults(resource.type)
    return resource_type.WARNS_ON_STANDBY or resource_type.USES_SURROUNDINGS or resource_type.MAY_FINISH_LATER
