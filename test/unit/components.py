"""Builds components of the coordinator for a test, with idle callbacks in place of those that it does not pass."""

from collections.abc import Callable
from typing import Any

from sundog.core.ledger.ledger import Ledger
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon._history.history_store import HistoryStore
from sundog.daemon.fence_devices.shared_findings import SharedFindings
from sundog.daemon.fencing import Fencer
from sundog.incident.cluster_clock import ClusterClock


def ignore(*arguments: object) -> None:
    """A callback that does nothing."""


async def _ignore_request(request: object) -> None:
    """Sends nothing, and has no answer."""


def make_fencer(*arguments: Any, **callbacks: Any) -> Fencer:
    """Return the fencer of a node that has no quorum, and knows nothing of the other nodes."""
    idle = {
        "verification_of": ignore,
        "is_ordered": lambda node, boot_id: False,
        "reports": dict,
        "node_uuids": dict,
        "delegate": _ignore_request,
        "findings": SharedFindings(Ledger, _ignore_request),
        "has_quorum": lambda: False,
    }
    return Fencer(*arguments, **idle | callbacks)


def make_history_store(directory: str, cluster: str) -> HistoryStore:
    return HistoryStore(directory, cluster, is_abandoned=lambda generation: False)


def make_history_recorder(
    node: str,
    directory: str,
    log: Callable[..., None] = ignore,
    ledger: Callable[[], Ledger] = Ledger,
    clock: ClusterClock | None = None,
    cluster: str = "",
) -> HistoryRecorder:
    return HistoryRecorder(
        node,
        directory,
        print,
        log,
        ledger,
        clock or ClusterClock(),
        cluster,
        failing_for_s=lambda group, resource: 0.0,
        bad_monitors=tuple,
        last_round_at=lambda group: 0,
        describe_proof=lambda group, entry, heard_s: {},
        is_stopped=lambda group: False,
    )
