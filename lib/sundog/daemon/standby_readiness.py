"""Determines which groups this node is ready to run.

A preflight runs twice a minute, and each heartbeat reports its result to the leader.
"""

import asyncio
import contextlib
from concurrent.futures import Executor
from dataclasses import replace
from functools import partial
from typing import Mapping, Optional, Protocol, Sequence

from sundog import platforms
from sundog.config.model import Cluster, Resource
from sundog.core.lead import vote_handover
from sundog.core.messages.events import PreflightChecked
from sundog.daemon.config.node_name_and_key import NodeIdentity
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config.secret_replication import SecretReplicator
from sundog.daemon.config.unit_setup import MAX_REASON
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupExecutor
from sundog.daemon.groups.failure_rechecks import FailureRechecker
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.groups.standby_warnings import StandbyWarnings
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.protection.failfast_settings import FailfastSettings
from sundog.daemon.protection.host_health import HostHealth
from sundog.daemon.reachability.network_watch import NetworkWatch
from sundog.daemon.scsi_reservations import ScsiReservations
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.health.health_check_problems import describe_standby_warning
from sundog.health.problem import Problem
from sundog.messages import join, msg
from sundog.resource import trait
from sundog.system import host_speed
from sundog.text import shorten_message

PREFLIGHT_INTERVAL_S = 30.0
_FIRST_PREFLIGHT_DELAY_S = 1.0
_IDENTITY_POLL_S = 1.0


class ReadinessContext(Coordinator, Protocol):
    execution: GroupExecutor
    failfast_settings: FailfastSettings
    health_tracker: HealthTracker
    host_health: HostHealth
    identity_problem: str
    network_watch: NetworkWatch
    reservations: ScsiReservations
    rollout: ConfigRollout
    secrets: SecretReplicator
    strays: StrayScanner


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
        self.not_ready: dict[str, str] = {}  # group -> reason, from the last preflight
        self.handed_over = False  # the coordinator is shutting down, so no group may be assigned to this node
        self._warnings: list[Problem] = []
        self._standby = StandbyWarnings(daemon.log)
        self._network_problems: dict[str, str] = {}  # network problems that were found during the running preflight
        self._without_network: set[str] = set()  # groups that lacked their network at the last network change
        self._service_objections: dict[str, str] = {}
        self._preflight_timer: Optional[asyncio.TimerHandle] = None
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
        self.daemon.execution.service_watch.on_reading = self._follow_host_services
        self._follow_host_services(set())
        self.loop.call_later(_FIRST_PREFLIGHT_DELAY_S, self.start_preflight)
        self.daemon.start_task(self._rechecks.run())

    def start_preflight(self) -> None:
        self.daemon.start_task(self._run_preflight())

    def ledger_changed(self) -> None:
        self._rechecks.wake()
        self._follow_host_services(set())

    def _follow_host_services(self, changed_groups: set[str]) -> None:
        objections = self.daemon.execution.service_watch.find_objections(self.name, self.daemon.node.ledger)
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
        if groups & self.not_ready.keys():
            self.start_preflight()

    def _find_failing_groups(
        self, cluster: Cluster, resources: Mapping[str, Sequence[Resource]], identities: Mapping[str, Mapping[str, str]]
    ) -> set[str]:
        failing = self.host.find_failing_groups(cluster, resources, identities)
        cut_off = filter(self.daemon.network_watch.is_cut_off, resources)
        return failing.union(cut_off, resources.keys() & self.daemon.rollout.layout_errors.keys())

    def _bad_monitors(self) -> tuple[str, ...]:
        """Return the names of the failing host monitors and of the failing probes of `protection`."""
        probes = (f"protection.{name}" for name, trouble in self.daemon.host_health.problems.items() if trouble.text)
        return (*self.daemon.health_tracker.failed_host_monitors, *probes)

    async def _run_preflight(self) -> None:
        self.daemon.failfast_settings.configure(self.daemon.rollout.cluster.protection)
        self._report_identity_problems(
            await self.loop.run_in_executor(self.slow_pool, self.identity.problems, self.daemon.rollout.cluster)
        )
        self._network_problems = {}
        identities = self._resource_identities()
        not_ready = await self.loop.run_in_executor(
            self.slow_pool,
            self.host.find_unready_groups,
            self._config_without_adoptable(),
            self.name,
            self.daemon.execution.active(),
            identities,
        )
        await self.daemon.secrets.check_files()
        without_secrets = self.daemon.secrets.find_unready_groups(self.daemon.rollout.cluster)
        self.not_ready = self._without_active_groups({**self._network_problems, **without_secrets, **not_ready})
        self._standby.record_check(self.not_ready, self.daemon.rollout.cluster.groups)
        self.report()
        if self._preflight_timer is not None:
            self._preflight_timer.cancel()
        self._schedule_preflight(self.loop.time() + host_speed.scale(PREFLIGHT_INTERVAL_S), identities)
        self._warnings = await self._find_warnings()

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

    def warnings(self) -> list[Problem]:
        """Return what this node lacks for groups that it could take over all the same."""
        return [one for one in self._warnings if self._is_standby(one.name.partition(".")[0])]

    def _is_standby(self, name: str) -> bool:
        group = self.daemon.rollout.cluster.groups.get(name)
        return group is not None and self.name in group.nodes and name not in self.daemon.execution.active()

    async def _find_warnings(self) -> list[Problem]:
        warnings = []
        for group in self.daemon.rollout.cluster.groups.values():
            may_warn = (
                trait(one.type, "IS_SURVEYED") or trait(one.type, "MAY_FINISH_LATER") for one in group.resources
            )
            if any(may_warn) and self._is_standby(group.name):
                known = self.daemon.node.resource_identities(group.name)
                found = await self.loop.run_in_executor(self.slow_pool, self.host.find_standby_warnings, group, known)
                warnings += [describe_standby_warning(group.name, name, self.name, found[name]) for name in found]
        return warnings

    def _config_without_adoptable(self) -> Cluster:
        """Return the configuration without the strays that a start would adopt, which a preflight would report as
        problems.
        """
        cluster = self.daemon.rollout.cluster
        adoptable = self.daemon.strays.register.adoptable()
        if not adoptable:
            return cluster
        return replace(
            cluster,
            groups={
                name: replace(
                    group,
                    resources=tuple(resource for resource in group.resources if (name, resource.name) not in adoptable),
                )
                for name, group in cluster.groups.items()
            },
        )

    def _without_active_groups(self, problems: dict[str, str]) -> dict[str, str]:
        """Drop the groups that began to start here during the check, which mistook their resources for leftovers."""
        active = self.daemon.execution.active()
        return {name: reason for name, reason in problems.items() if name not in active}

    async def _check_network(self) -> None:
        """Check only the network prerequisites, without waiting for the next preflight.

        A failed switch takes down the links of several nodes, and a group must not fail over from one of them to the
        next.
        """
        with contextlib.suppress(SundogError):
            problems = self._without_active_groups(
                await in_thread(
                    self.loop,
                    partial(
                        self.host.find_groups_without_network,
                        self._config_without_adoptable(),
                        self.name,
                        self.daemon.execution.active(),
                    ),
                )
            )
            self._network_problems.update(problems)
            self.not_ready = {**problems, **self.not_ready}  # only the next preflight reports that a link is back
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

    def report(self) -> None:
        """Report to the core which groups this node cannot run.

        The report has the preflight's results. If the host is unhealthy, or its fence disks would refuse a start, it
        also has every group that is not active here.
        """
        host_problem = self.daemon.host_health.unready_reason or join("; ", self.daemon.reservations.start_problems())
        active = self.daemon.execution.active()
        shutdown_mark = {}
        if self.handed_over:
            host_problem = vote_handover.SHUTDOWN_REASON
            active = ()
            shutdown_mark = {vote_handover.MARK: vote_handover.SHUTDOWN_REASON}
        groups = self.daemon.rollout.cluster.groups if host_problem else {}
        blocked = {
            name: host_problem for name, group in groups.items() if self.name in group.nodes and name not in active
        }
        refused = {
            name: msg(
                "its {units_noun} cannot be set up: {reason}",
                units_noun=platforms.current().units_noun,
                reason=shorten_message(cause, MAX_REASON),
            )
            for name, cause in self.daemon.rollout.layout_errors.items()
            if name not in active
        }
        outdated = {
            name: msg("this node does not have the active configuration")
            for name in self.daemon.rollout.outdated_groups
            if name not in active
        }
        self.daemon.submit(
            PreflightChecked(
                {**self.not_ready, **self._service_objections, **outdated, **refused, **blocked, **shutdown_mark}
            )
        )
