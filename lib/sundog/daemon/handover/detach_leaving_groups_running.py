"""Lets a coordinator exit while its suspended groups keep running, and the next one take them back
(core/lead/coordinator_detach.py).
"""

from contextlib import suppress
from typing import Protocol

from sundog import polling
from sundog.core.lead import coordinator_detach
from sundog.core.messages.requests import AttachNode, DetachNode
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.errors import NotPermitted

_FAILFAST_TIMEOUT_S = 1.0


class DetachContext(Coordinator, Protocol):
    deadline: DeadlineKeeper
    group_runner: GroupRunner
    is_shutting_down: bool


def can_exit_detached(daemon: DetachContext) -> bool:
    """Return whether this coordinator may exit without stopping its groups.

    A coordinator that never had a lease leaves failfast as it was.
    """
    node = daemon.node
    return (
        node.ledger.is_detached(daemon.name, daemon.boot.boot_id)
        and not daemon.group_runner.shutting_down.is_set()
        and (node.detached or node.lease_until is None)
    )


async def detach(daemon: DetachContext) -> None:
    """Ask to detach this node if all its groups allow that, and wait until the ledger confirms it."""
    if (
        daemon.is_shutting_down
        or daemon.group_runner.shutting_down.is_set()
        or not coordinator_detach.may_detach(daemon.name, daemon.boot.boot_id, daemon.node.ledger)
    ):
        return
    await _send_request(daemon, DetachNode)
    await polling.wait_until_async(
        lambda: daemon.node.detached, daemon.cluster.timing.timeout_s, daemon.cluster.timing.beat_s / 4
    )


async def _send_request(daemon: DetachContext, kind: type[DetachNode | AttachNode]) -> None:
    with suppress(NotPermitted):  # the ledger shows the outcome, and the request is repeated
        await daemon.request(kind(daemon.name, daemon.boot.boot_id, daemon.boot.incarnation))


class Reattacher:
    """Informs the leader once failfast has a deadline again for the groups that an earlier coordinator left running."""

    def __init__(self, daemon: DetachContext) -> None:
        self._daemon = daemon
        self._in_progress = False

    def attach_if_needed(self) -> None:
        daemon = self._daemon
        ledger = daemon.node.ledger
        if (
            ledger.is_detached(daemon.name, daemon.boot.boot_id)
            and not self._in_progress
            and ledger.detached[daemon.name].incarnation < daemon.boot.incarnation
        ):
            self._in_progress = True
            daemon.start_task(self._attach())

    async def _attach(self) -> None:
        deadline = self._daemon.deadline
        if deadline.at is not None and await deadline.wait_for_acknowledgement(_FAILFAST_TIMEOUT_S):
            await _send_request(self._daemon, AttachNode)
        self._in_progress = False
