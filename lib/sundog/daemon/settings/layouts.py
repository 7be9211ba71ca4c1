"""Tracks which nodes cannot set up the SMF instances of the configuration, for `apply` and for the status.

Heartbeats inform only the leader that a node is not ready for a group. A node with such a failure therefore reports it
to all other nodes, repeatedly. A report expires, and becomes invalid when the coordinator that sent it restarts.
"""

import asyncio
from typing import Any, Callable, Collection, Coroutine, Mapping, NamedTuple, Optional

from sundog.daemon.settings.settle import LAID_OUT_WITHIN_S, Settlement
from sundog.peers import PeerClient

REPORT_EACH_S = 10.0
_EXPIRES_S = 3.5 * REPORT_EACH_S
_TRAVEL_S = 20.0

#: Has the keys `node`, `cause` and `group`. `group` is null if the node has not activated the configuration at all.
Failure = dict[str, Any]


class Report(NamedTuple):
    causes: Mapping[str, str]  # as Settlement.failures
    run: str  # the sender's incarnation
    until: float


class LayoutReports:
    """Exchanges the failures with the other nodes.

    `run` is this coordinator's incarnation, and `begin` starts a task.
    """

    def __init__(
        self, settlement: Settlement, peers: PeerClient, run: str, begin: Callable[[Coroutine[Any, Any, None]], None]
    ) -> None:
        self._settlement = settlement
        self._peers = peers
        self._run = run
        self._begin = begin
        self._loop = settlement.loop
        self._name = settlement.name
        self._reports: dict[str, Report] = {}
        self._sending = False
        self._changed = asyncio.Event()

    def failures(self) -> list[Failure]:
        """Return the failures of all nodes, as far as this node knows them."""
        causes: dict[str, Mapping[str, str]] = {self._name: self._settlement.failures}
        for node, report in self._reports.items():
            member = self._settlement.ledger().members.get(node)
            if (
                member is not None
                and member.joined
                and str(member.incarnation) == report.run
                and self._loop.time() < report.until
            ):
                causes[node] = report.causes
        return _rows(causes)

    def received(self, node: str, run: str, causes: Mapping[str, str]) -> None:
        """Store the report of another node."""
        if node in self._peers.others():
            self._reports[node] = Report(causes, run, self._loop.time() + _EXPIRES_S)

    def own_changed(self) -> None:
        """Start reporting this node's failures, which have changed."""
        self._changed.set()
        if not self._sending:
            self._sending = True
            self._begin(self._send())

    async def _send(self) -> None:
        """Send this node's failures periodically, until the other nodes have been informed that none is left."""
        while self._changed.is_set() or self._settlement.failures:
            self._changed.clear()
            members = self._peers.up()
            causes = self._settlement.failures
            await self._peers.ask_all(
                {"op": "layout-report", "node": self._name, "run": self._run, "causes": causes}, members
            )
            until = self._loop.time() + REPORT_EACH_S
            while causes and not self._changed.is_set() and members == self._peers.up() and self._loop.time() < until:
                await asyncio.sleep(0.2)
        self._sending = False

    async def after_apply(self, version: int, only: Optional[Collection[str]] = None) -> list[Failure]:
        """Wait until each node that is up has set up this configuration or failed to. Return the failures.

        A node that does not answer, or runs an earlier release, is left out. `only` limits which other nodes are asked.
        """
        others = [node for node in self._peers.up() if only is None or node in only]
        own, answers = await asyncio.gather(
            self._settlement.outcome(version),
            self._peers.ask_all({"op": "layout", "version": version}, others, LAID_OUT_WITHIN_S + _TRAVEL_S),
        )
        causes = {self._name: own}
        for node, answer in answers.items():
            if answer.get("ok"):
                causes[node] = answer["causes"]
                self.received(node, answer["run"], answer["causes"])
        return _rows(causes)


def by_group(failures: list[Failure]) -> dict[str, str]:
    """Return one message for each group that has failures, for the field `failed` in the reply to `apply`."""
    messages: dict[str, list[str]] = {}
    for failure in failures:
        if failure["group"]:
            messages.setdefault(failure["group"], []).append(
                f"{failure['node']} cannot set up its SMF instances: {failure['cause']}"
            )
    return {group: "; ".join(texts) for group, texts in messages.items()}


def _rows(causes: Mapping[str, Mapping[str, str]]) -> list[Failure]:
    return [
        {"node": node, "group": group or None, "cause": cause}
        for node in sorted(causes)
        for group, cause in causes[node].items()
    ]
