"""The interface of the coordinator that its components use. `Daemon` in daemon/loop.py is the only implementation."""

import asyncio
from typing import Any, Callable, Coroutine, Mapping, Optional, Protocol

from sundog.alertd.report import LatestReport
from sundog.config.model import Cluster
from sundog.core.ledger import events
from sundog.core.ledger.requests import LeaderRequest
from sundog.core.node import Node
from sundog.daemon.ages.presence import Presence
from sundog.daemon.ages.since import Since
from sundog.daemon.fencing import Fencer
from sundog.daemon.groups.asked_restarts import AskedRestarts
from sundog.daemon.groups.execute import Execution
from sundog.daemon.guard.deadline import DeadlineKeeper
from sundog.daemon.guard.health import Health
from sundog.daemon.guard.orders import Orders
from sundog.daemon.guard.pinger import Pinger
from sundog.daemon.holders.reservations import Reservations
from sundog.daemon.holders.workers import Holders
from sundog.daemon.monitors.watched import Watched
from sundog.daemon.settings.layouts import LayoutReports
from sundog.daemon.settings.settle import Settlement
from sundog.daemon.store import Store
from sundog.errors import SundogError
from sundog.link.lan import Lan


class Socket(Protocol):
    """The methods of the control socket's server (daemon/control.py) that the coordinator uses."""

    path: str

    async def open(self) -> None: ...

    async def close(self) -> None: ...

    def changed(self, mark: object = None) -> None: ...


class Coordinator(Protocol):
    """The state and the services of one node's coordinator."""

    loop: asyncio.AbstractEventLoop
    name: str
    boot: events.Boot
    cluster: Cluster
    node: Node

    alerting: LatestReport
    asked_restarts: AskedRestarts
    deadline: DeadlineKeeper
    disks: Holders
    execution: Execution
    fencer: Fencer
    health: Health
    lan: Lan
    layouts: LayoutReports
    orders: Orders
    pinger: Pinger
    presence: Presence
    reservations: Reservations
    settlement: Settlement
    since: Since
    store: Store
    watched: Watched

    leaving: bool
    identity: str
    pending: str
    end: Callable[[Optional[SundogError]], None]

    def tell(
        self,
        code: str,
        severity: str,
        text: str,
        group: str = "",
        node: str = "",
        more: Mapping[str, Any] = {},
        fields: Mapping[str, Any] = {},
    ) -> None:
        """Write an entry to the journal. `fields` holds the facts of the text for programs (see `stamped`)."""

    def happen(self, *new_events: events.Event) -> None:
        """Submit events to the core."""

    def members(self) -> list[str]:
        """Return the nodes that have joined the cluster."""

    def begin(self, work: Coroutine[Any, Any, None]) -> None:
        """Run a coroutine as a background task."""

    async def request(self, request: LeaderRequest) -> dict[str, Any]:
        """Send a request to the leader and return the reply. Raises NotPermitted if the leader refuses."""
