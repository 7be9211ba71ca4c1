"""Tracks which nodes cannot set up the units of the configuration, for `apply` and for the status.

Heartbeats inform only the leader that a node is not ready for a group. A node with such a failure therefore reports it
to all other nodes, repeatedly. A report expires, and becomes invalid when the coordinator that sent it restarts.
"""

import asyncio
from collections.abc import Callable, Collection, Coroutine, Mapping
from typing import Any, NamedTuple

from sundog import platforms, polling
from sundog.daemon.config.rollout import LAYOUT_TIMEOUT_S, ConfigRollout
from sundog.messages import join, msg
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

REPORT_INTERVAL_S = 10.0
_REPORT_LIFETIME_S = 3.5 * REPORT_INTERVAL_S
_NETWORK_MARGIN_S = 20.0

#: Has the keys `node`, `cause` and `group`. `group` is null if the node has not activated the configuration at all.
LayoutFailureRow = dict[str, Any]


class LayoutReport(NamedTuple):
    causes: Mapping[str, str]  # as ConfigRollout.failures
    incarnation: str  # the sender's incarnation
    expires_at: float


class LayoutReports:
    """Exchanges the failures with the other nodes.

    `run` is this coordinator's incarnation, and `begin` starts a task.
    """

    def __init__(
        self, rollout: ConfigRollout, peers: PeerClient, run: str, begin: Callable[[Coroutine[Any, Any, None]], None]
    ) -> None:
        self._rollout = rollout
        self._peers = peers
        self._incarnation = run
        self._start_task = begin
        self._loop = rollout.loop
        self._name = rollout.name
        self._reports: dict[str, LayoutReport] = {}
        self._sending = False
        self._changed = asyncio.Event()

    def failures(self) -> list[LayoutFailureRow]:
        """Return the failures of all nodes, as far as this node knows them."""
        causes: dict[str, Mapping[str, str]] = {self._name: self._rollout.failures}
        for node, report in self._reports.items():
            member = self._rollout.ledger().members.get(node)
            if (
                member is not None
                and member.joined
                and str(member.incarnation) == report.incarnation
                and self._loop.time() < report.expires_at
            ):
                causes[node] = report.causes
        return _failure_rows(causes)

    def receive_report(self, node: str, run: str, causes: Mapping[str, str]) -> None:
        """Store the report of another node."""
        if node in self._peers.others():
            self._reports[node] = LayoutReport(causes, run, self._loop.time() + _REPORT_LIFETIME_S)

    def notify_local_change(self) -> None:
        """Start reporting this node's failures, which have changed."""
        self._changed.set()
        if not self._sending:
            self._sending = True
            self._start_task(self._send_reports())

    async def _send_reports(self) -> None:
        """Send this node's failures periodically, until the other nodes have been informed that none is left."""
        while self._changed.is_set() or self._rollout.failures:
            self._changed.clear()
            members = self._peers.up()
            causes = self._rollout.failures
            await self._peers.ask_all(
                {"op": "layout-report", "node": self._name, "run": self._incarnation, "causes": causes}, members
            )
            async for _ in polling.attempts_async(REPORT_INTERVAL_S, 0.2):
                if not causes or self._changed.is_set() or members != self._peers.up():
                    break
        self._sending = False

    async def wait_for_nodes(self, version: int, only: Collection[str] | None = None) -> list[LayoutFailureRow]:
        """Wait until each node that is up has set up this configuration or failed to. Return the failures.

        A node that does not answer is left out. `only` limits which other nodes are asked.
        """
        others = [node for node in self._peers.up() if only is None or node in only]
        own, answers = await asyncio.gather(
            self._rollout.wait_for_layout(version),
            self._peers.ask_all(
                {"op": "layout", "version": version}, others, host_speed.scale(LAYOUT_TIMEOUT_S) + _NETWORK_MARGIN_S
            ),
        )
        causes = {self._name: own}
        for node, answer in answers.items():
            if answer.get("ok"):
                causes[node] = answer["causes"]
                self.receive_report(node, answer["run"], answer["causes"])
        return _failure_rows(causes)


def messages_by_group(failures: list[LayoutFailureRow]) -> dict[str, str]:
    """Return one message for each group that has failures, for the field `failed` in the reply to `apply`."""
    units = platforms.current().units_noun
    messages: dict[str, list[str]] = {}
    for failure in failures:
        if failure["group"]:
            messages.setdefault(failure["group"], []).append(
                msg(
                    "{node} cannot set up its {units}: {cause}",
                    node=failure["node"],
                    units=units,
                    cause=failure["cause"],
                )
            )
    return {group: join("; ", texts) for group, texts in messages.items()}


def _failure_rows(causes: Mapping[str, Mapping[str, str]]) -> list[LayoutFailureRow]:
    return [
        {"node": node, "group": group or None, "cause": cause}
        for node in sorted(causes)
        for group, cause in causes[node].items()
    ]
