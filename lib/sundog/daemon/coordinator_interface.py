"""The services that every component of the coordinator may use.

A component that needs other components extends `Coordinator` with a protocol of its own, such as `PermitContext`. That
protocol lists exactly what the component uses, and mypy refuses any other access.
"""

import asyncio
from collections.abc import Coroutine, Mapping
from typing import Any, Protocol

from sundog.config.model import Cluster
from sundog.core.messages import events
from sundog.core.messages.requests import LeaderRequest
from sundog.core.node import Node


class ControlSocket(Protocol):
    """The methods of the control socket's server (daemon/control_server.py) that the coordinator uses."""

    path: str

    async def open(self) -> None: ...

    async def close(self) -> None: ...

    def forget_callers(self) -> None: ...

    def notify_watchers(self, mark: object = None) -> None: ...


class Coordinator(Protocol):
    """A node's identity and core, and the ways to the journal and the leader."""

    loop: asyncio.AbstractEventLoop
    name: str
    boot: events.Boot
    node: Node

    @property
    def cluster(self) -> Cluster:
        """The configuration that the core uses."""

    def log(
        self,
        code: str,
        severity: str,
        text: str,
        group: str = "",
        node: str = "",
        more: Mapping[str, Any] = {},
        fields: Mapping[str, Any] = {},
    ) -> None:
        """Write an entry to the journal. `fields` holds the facts of the text for programs (see `make_entry`)."""

    def submit(self, *new_events: events.Event) -> None:
        """Submit events to the core."""

    def members(self) -> list[str]:
        """Return the nodes that have joined the cluster."""

    def list_relayed_nodes(self) -> list[str]:
        """Return the members that this node reaches only through a quorum device."""

    def describe_outage(self, group: str) -> str:
        """Return why a group of this node has the verdict "failed", or "" if it has another."""

    def start_task(self, work: Coroutine[Any, Any, None]) -> None:
        """Run a coroutine as a background task."""

    async def request(self, request: LeaderRequest) -> dict[str, Any]:
        """Send a request to the leader and return the reply. Raises NotPermitted if the leader refuses."""
