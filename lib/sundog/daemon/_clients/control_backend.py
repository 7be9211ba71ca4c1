"""What a daemon must provide to serve the control socket. The coordinator and the Pacemaker agent both do."""

import asyncio
from collections.abc import Iterable, Mapping
from typing import Any, Protocol

from sundog.alertd.status_report import LatestReport
from sundog.config.model import Cluster
from sundog.control.replies.status import ClusterStatus
from sundog.daemon.offload.child_process import ChildRunner
from sundog.journal.audit_journal import AuditedJournal
from sundog.journal.writer import Entry
from sundog.json_types import Answer


class PeerRequests(Protocol):
    """Requests to the other nodes, as `PeerClient` sends them."""

    @property
    def name(self) -> str: ...

    def others(self) -> list[str]: ...

    def up(self) -> list[str]: ...

    async def ask_all(
        self, request: Mapping[str, Any], nodes: Iterable[str] | None = None, within_s: float = ...
    ) -> dict[str, Answer]: ...


class FinalLogEntries(Protocol):
    """The journal entries that other nodes have sent just before their reset."""

    def stored_entries(self) -> list[Entry]: ...


class ControlBackend(Protocol):
    """The members that the server and the shared operations use: status, journal, rights and alerts."""

    loop: asyncio.AbstractEventLoop
    journal: AuditedJournal
    alerting: LatestReport
    child_runner: ChildRunner

    @property
    def name(self) -> str: ...

    @property
    def cluster(self) -> Cluster: ...

    @property
    def peers(self) -> PeerRequests: ...

    @property
    def final_log(self) -> FinalLogEntries: ...

    def status(self, brief: bool = False) -> ClusterStatus: ...

    def log(self, code: str, severity: str, text: str, group: str = "", *, fields: Mapping[str, Any] = {}) -> None: ...
