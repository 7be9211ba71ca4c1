"""Moves groups and votes off the nodes that a new configuration removes. The leader's part is in
core/lead/node_removal.py.

The coordinator does this, so that an operator's control-C or a lost connection leaves no removal half done.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Protocol

from sundog.config import start_stop_timeouts
from sundog.config.diff import ConfigDiff
from sundog.config.model import Cluster
from sundog.core.lead import node_removal, operator_requests
from sundog.core.ledger.ledger import STARTING, STOPPING, Ledger
from sundog.core.messages.requests import CancelRemoval, PrepareRemoval
from sundog.core.vote import voters
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.errors import ConfigProblem, NotPermitted
from sundog.messages import msg

#: The first timeout applies while a group is in use or a vote remains, the second while a group is stopping or
#: starting.
REMOVAL_TIMEOUT_S = 120.0
MOVE_TIMEOUT_S = 900.0
_POLL_S = 0.2
_RENEW_S = 1.0


class RemovalContext(Coordinator, Protocol):
    rollout: ConfigRollout


def check_fenced(going: Sequence[str], ledger: Ledger) -> None:
    """Raise NotPermitted if a node to be removed is down and may still run groups."""
    refused = node_removal.refuse_if_unfenced(going, ledger)
    if refused is not None:
        raise NotPermitted(msg("nothing was applied: {reason}", reason=refused.text), refused.remedy)


class RemovalDeadline:
    """How long the coordinator waits for the nodes in `going` to give up their groups and votes."""

    def __init__(self, daemon: RemovalContext, going: Sequence[str]) -> None:
        self._daemon = daemon
        self._groups = [name for name, entry in daemon.node.ledger.groups.items() if entry.owner in going]
        self._began_at = daemon.loop.time()

    def has_passed(self) -> bool:
        daemon = self._daemon
        timeout_s = REMOVAL_TIMEOUT_S
        if any(daemon.node.ledger.groups[name].state in (STOPPING, STARTING) for name in self._groups):
            timeout_s = MOVE_TIMEOUT_S + start_stop_timeouts.ordered_restart_s(daemon.rollout.cluster, self._groups)
        return daemon.loop.time() > self._began_at + timeout_s


class NodeRemoval:
    """A context during which the nodes to be removed get no groups and no votes. Raises NotPermitted."""

    def __init__(self, daemon: RemovalContext, new: Cluster, change: ConfigDiff) -> None:
        self._daemon = daemon
        self._new = new
        self._removed_nodes = change.going
        self._renewal_task: asyncio.Future[None] | None = None
        self._stopped: tuple[str, ...] = ()
        self._requested = False

    async def __aenter__(self) -> "NodeRemoval":
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._renewal_task is not None:
            self._renewal_task.cancel()
        if self._requested and self._daemon.node.ledger.config_digest != self._new.digest:
            self._daemon.start_task(self._cancel())

    async def evacuate(self, stopped: Sequence[str], may_stop: bool, deadline: RemovalDeadline) -> dict[str, str]:
        """Wait until the nodes have no vote and no groups, except those `stopped` for the change.

        Return an empty mapping if the nodes can be removed. After the deadline, return what they still have, by node.
        """
        if not self._removed_nodes:
            return {}
        daemon = self._daemon
        entries = self._daemon.node.ledger.groups
        refusal = None if may_stop else operator_requests.refuse_if_active(stopped, daemon.node.ledger)
        if refusal is not None:
            raise ConfigProblem(refusal.text, refusal.remedy)
        self._stopped = tuple(name for name in stopped if entries[name].owner in self._removed_nodes)
        self._requested = True
        while True:
            try:
                remaining = await self._request_removal()
            except NotPermitted as refused:
                raise NotPermitted(msg("nothing was applied: {reason}", reason=refused.what), refused.remedy) from None
            if not remaining:
                self._renewal_task = asyncio.ensure_future(self._renew())
                return {}
            if deadline.has_passed():
                return {self._removed_nodes[0]: remaining}
            await asyncio.sleep(_POLL_S)

    async def _request_removal(self) -> str:
        answer = await self._daemon.request(
            PrepareRemoval(
                self._removed_nodes, tuple(self._new.nodes), voters.configured_names(self._new), self._stopped
            )
        )
        return str(answer["text"])

    async def _renew(self) -> None:
        """Keep the request alive while other groups stop for the change. The final request reports any refusal."""
        while True:
            await asyncio.sleep(_RENEW_S)
            with suppress(NotPermitted):
                await self._request_removal()

    async def _cancel(self) -> None:
        with suppress(NotPermitted):  # the leader eventually drops the removal by itself
            await self._daemon.request(CancelRemoval(self._removed_nodes))
