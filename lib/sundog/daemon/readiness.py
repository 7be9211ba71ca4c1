"""Determines which groups this node is ready to run.

A preflight runs twice a minute, and each heartbeat reports its result to the leader.
"""

import asyncio
import contextlib
from concurrent.futures import Executor
from dataclasses import replace
from functools import partial
from typing import Mapping, Optional, Sequence

from sundog.config.model import Cluster, Resource
from sundog.core.lead import parting
from sundog.core.ledger.events import PreflightChecked
from sundog.daemon.groups.host import Surroundings
from sundog.daemon.groups.rechecks import Rechecks
from sundog.daemon.groups.standby import Standby
from sundog.daemon.loop import Daemon
from sundog.daemon.settings.identity import Identity
from sundog.daemon.settings.settle import MAX_REASON
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.text import shorten_message

PREFLIGHT_EACH_S = 30.0
_FIRST_PREFLIGHT_S = 1.0


class Readiness:
    """Runs the preflights of this node. They use the slow thread, which a hanging ZFS pool may block."""

    def __init__(self, daemon: Daemon, host: Surroundings, identity: Identity, slow_pool: Executor) -> None:
        self.daemon = daemon
        self.host = host
        self.identity = identity
        self.slow = slow_pool
        self.loop = daemon.loop
        self.name = daemon.name
        self.unfit: dict[str, str] = {}  # group -> reason, from the last preflight
        self.handed_over = False  # the coordinator is shutting down, so no group may be assigned to this node
        self._standby = Standby(daemon.tell)
        self._cut_off: dict[str, str] = {}  # network problems that were found during the running preflight
        self._without_network: set[str] = set()  # groups that lacked their network at the last network change
        self._next_look: Optional[asyncio.TimerHandle] = None
        self._rechecks = Rechecks(
            self.loop,
            self.name,
            lambda: daemon.settlement.cluster,
            lambda: daemon.node.ledger,
            self._failing,
            self._bad_monitors,
            daemon.happen,
            self.may_be_fit,
        )

    def start(self) -> None:
        self.loop.call_later(_FIRST_PREFLIGHT_S, self.look)
        self.daemon.begin(self._rechecks.run())

    def look(self) -> None:
        self.daemon.begin(self._look_ahead())

    def network_changed(self) -> None:
        self._rechecks.check_soon()
        self.daemon.begin(self._look_at_network())

    def may_be_fit(self, groups: set[str]) -> None:
        """Run the next preflight at once if any of these groups is not ready, because its problem seems to
        be solved.
        """
        if groups & self.unfit.keys():
            self.look()

    def _failing(
        self, cluster: Cluster, resources: Mapping[str, Sequence[Resource]], identities: Mapping[str, Mapping[str, str]]
    ) -> set[str]:
        return self.host.failing(cluster, resources, identities) | (
            resources.keys() & self.daemon.settlement.refused.keys()
        )

    def _bad_monitors(self) -> tuple[str, ...]:
        """Return the names of the failing host monitors and of the failing probes of `protection`."""
        probes = (f"protection.{name}" for name, trouble in self.daemon.health.troubles.items() if trouble.text)
        return (*self.daemon.watched.bad_of_host, *probes)

    async def _look_ahead(self) -> None:
        self.daemon.orders.follow(self.daemon.settlement.cluster.protection)
        self._say_identity(
            await self.loop.run_in_executor(self.slow, self.identity.troubles, self.daemon.settlement.cluster)
        )
        self._cut_off = {}
        not_ready = await self.loop.run_in_executor(
            self.slow,
            self.host.unfit,
            self._without_adoptable(),
            self.name,
            self.daemon.execution.active(),
            self._known(),
        )
        self.unfit = self._not_begun({**self._cut_off, **not_ready})
        self._standby.found(self.unfit, self.daemon.settlement.cluster.groups)
        self.report()
        if self._next_look is not None:
            self._next_look.cancel()
        self._next_look = self.loop.call_later(PREFLIGHT_EACH_S, self.look)

    def _without_adoptable(self) -> Cluster:
        """Return the configuration without the strays that a start would adopt, which a preflight would report as
        problems.
        """
        cluster = self.daemon.settlement.cluster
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

    def _not_begun(self, problems: dict[str, str]) -> dict[str, str]:
        """Drop the groups that began to start here during the check, which mistook their resources for leftovers."""
        active = self.daemon.execution.active()
        return {name: reason for name, reason in problems.items() if name not in active}

    async def _look_at_network(self) -> None:
        """Check only the network prerequisites, without waiting for the next preflight.

        A failed switch takes down the links of several nodes, and a group must not fail over from one of them to the
        next.
        """
        with contextlib.suppress(SundogError):
            problems = self._not_begun(
                await in_thread(
                    self.loop,
                    partial(self.host.cut_off, self._without_adoptable(), self.name, self.daemon.execution.active()),
                )
            )
            self._cut_off.update(problems)
            self.unfit = {**problems, **self.unfit}  # only the next preflight reports that a link is back
            self.report()
            before = self._without_network
            self._without_network = set(problems)
            self.may_be_fit(before - problems.keys())

    def _say_identity(self, problems: list[str]) -> None:
        previous = self.daemon.identity
        self.daemon.identity = "; ".join(problems)
        if self.daemon.identity not in ("", previous):
            self.daemon.tell("IDENTITY-WRONG", "error", self.daemon.identity)
        elif previous and not problems:
            self.daemon.tell("IDENTITY-RIGHT", "notice", "this host's name and key file match the cluster again")

    def _known(self) -> dict[str, Mapping[str, str]]:
        """Return the resource identities of each group."""
        return {name: self.daemon.node.resource_identities(name) for name in self.daemon.node.ledger.groups}

    def report(self) -> None:
        """Report to the core which groups this node cannot run.

        The report has the preflight's results. If the host is unhealthy, it also has every group that is not active
        here.
        """
        host_problem = self.daemon.health.unfit
        active = self.daemon.execution.active()
        shutdown_mark = {}
        if self.handed_over:
            host_problem = parting.SHUTDOWN_REASON
            active = ()
            shutdown_mark = {parting.MARK: parting.SHUTDOWN_REASON}
        groups = self.daemon.settlement.cluster.groups if host_problem else {}
        blocked = {
            name: host_problem for name, group in groups.items() if self.name in group.nodes and name not in active
        }
        refused = {
            name: f"its SMF instances cannot be set up: {shorten_message(cause, MAX_REASON)}"
            for name, cause in self.daemon.settlement.refused.items()
            if name not in active
        }
        self.daemon.happen(PreflightChecked({**self.unfit, **refused, **blocked, **shutdown_mark}))
