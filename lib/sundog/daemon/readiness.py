"""Which groups this host could take: looked at twice a minute, and reported to the leader with each heartbeat."""

import asyncio
import contextlib
from concurrent.futures import Executor
from dataclasses import replace
from functools import partial
from typing import Mapping, Optional, Sequence

from sundog.config.model import Cluster, Resource
from sundog.core.lead import parting
from sundog.core.ledger.events import Preflight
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
    """`slow` is the thread that a hanging pool may hold."""

    def __init__(self, daemon: Daemon, host: Surroundings, identity: Identity, slow: Executor) -> None:
        self.daemon = daemon
        self.host = host
        self.identity = identity
        self.slow = slow
        self.loop = daemon.loop
        self.name = daemon.name
        self.unfit: dict[str, str] = {}  # what preflight found last
        self.handed_over = False  # the coordinator ends: no group is to come here any more
        self._standby = Standby(daemon.tell)
        self._cut_off: dict[str, str] = {}  # while a look is under way: what the network lacks by now
        self._without_network: set[str] = set()  # groups, when the network changed last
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
        """What the last preflight found against these groups seems to be over: the next one does not wait."""
        if groups & self.unfit.keys():
            self.look()

    def _failing(
        self, cluster: Cluster, asked: Mapping[str, Sequence[Resource]], known: Mapping[str, Mapping[str, str]]
    ) -> set[str]:
        return self.host.failing(cluster, asked, known) | (asked.keys() & self.daemon.settlement.refused.keys())

    def _bad_monitors(self) -> tuple[str, ...]:
        """The host's own monitors, and the probes of `protection`."""
        probes = (f"protection.{name}" for name, one in self.daemon.health.troubles.items() if one.text)
        return (*self.daemon.watched.bad_of_host, *probes)

    async def _look_ahead(self) -> None:
        self.daemon.orders.follow(self.daemon.settlement.cluster.protection)
        self._say_identity(
            await self.loop.run_in_executor(self.slow, self.identity.troubles, self.daemon.settlement.cluster)
        )
        self._cut_off = {}
        unfit = await self.loop.run_in_executor(
            self.slow,
            self.host.unfit,
            self._without_adoptable(),
            self.name,
            self.daemon.execution.active(),
            self._known(),
        )
        self.unfit = self._not_begun({**self._cut_off, **unfit})
        self._standby.found(self.unfit, self.daemon.settlement.cluster.groups)
        self.report()
        if self._next_look is not None:
            self._next_look.cancel()
        self._next_look = self.loop.call_later(PREFLIGHT_EACH_S, self.look)

    def _without_adoptable(self) -> Cluster:
        """Return the configuration without the strays that a start would adopt: a preflight would object to them."""
        cluster = self.daemon.settlement.cluster
        adoptable = self.daemon.strays.register.adoptable()
        if not adoptable:
            return cluster
        return replace(
            cluster,
            groups={
                name: replace(
                    group, resources=tuple(one for one in group.resources if (name, one.name) not in adoptable)
                )
                for name, group in cluster.groups.items()
            },
        )

    def _not_begun(self, found: dict[str, str]) -> dict[str, str]:
        """Without groups that have begun to start here during the look, which took what they bring for leftovers."""
        active = self.daemon.execution.active()
        return {name: why for name, why in found.items() if name not in active}

    async def _look_at_network(self) -> None:
        """A switch that fails takes the links of several hosts: no group must be moved from one of them to the next."""
        with contextlib.suppress(SundogError):
            found = self._not_begun(
                await in_thread(
                    self.loop,
                    partial(self.host.cut_off, self._without_adoptable(), self.name, self.daemon.execution.active()),
                )
            )
            self._cut_off.update(found)
            self.unfit = {**found, **self.unfit}  # that a link is back the next preflight says
            self.report()
            before = self._without_network
            self._without_network = set(found)
            self.may_be_fit(before - found.keys())

    def _say_identity(self, troubles: list[str]) -> None:
        said = self.daemon.identity
        self.daemon.identity = "; ".join(troubles)
        if self.daemon.identity not in ("", said):
            self.daemon.tell("IDENTITY-WRONG", "error", self.daemon.identity)
        elif said and not troubles:
            self.daemon.tell("IDENTITY-RIGHT", "notice", "this host's name and its key file are those of the cluster")

    def _known(self) -> dict[str, Mapping[str, str]]:
        """By group, what the cluster tells its things by from others of their names."""
        return {name: self.daemon.node.known(name) for name in self.daemon.node.ledger.groups}

    def report(self) -> None:
        """What preflight found, and what the probes say against every group that does not run here."""
        sick = self.daemon.health.unfit
        active = self.daemon.execution.active()
        leaves = {}
        if self.handed_over:
            sick = parting.LEAVING
            active = ()
            leaves = {parting.MARK: parting.LEAVING}
        groups = self.daemon.settlement.cluster.groups if sick else {}
        ill = {name: sick for name, group in groups.items() if self.name in group.nodes and name not in active}
        refused = {
            name: f"its SMF instances cannot be set up: {shorten_message(cause, MAX_REASON)}"
            for name, cause in self.daemon.settlement.refused.items()
            if name not in active
        }
        self.daemon.happen(Preflight({**self.unfit, **refused, **ill, **leaves}))
