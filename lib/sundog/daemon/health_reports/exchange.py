"""Carries health reports between each node and the collector (aggregator.py), at every change and every ten seconds.

The messages travel over the control connections of peers.py. They take no room in a heartbeat or in the ledger, and no
lease depends on them.
"""

import asyncio
import json
from collections.abc import Callable
from typing import Any, NamedTuple

from sundog import runtime
from sundog.control.operation_table import BadRequest
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.health_reports.aggregator import REFRESH_S, HealthAggregator
from sundog.daemon.health_reports.exception_guard import HEALTH, InternalErrors
from sundog.daemon.tasks import Alarm, next_aligned
from sundog.health import evidence_codec
from sundog.message_codec import attach, restore
from sundog.messages import msg
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

OPERATION = "health-exchange"
#: The health is assessed at this interval, or less often if that would take more than `_CPU_SHARE` of the time.
_ASSESS_INTERVAL_S = 0.5
#: The interval while there is no problem and nothing is logged. The poll of the units wakes the process then anyway.
_IDLE_INTERVAL_S = 1.0
#: The collector passes a changed report on after this time, together with those that arrive meanwhile.
_FORWARD_DELAY_S = 0.05
_MAX_ASSESS_INTERVAL_S = 2.0
_CPU_SHARE = 0.01
_RETRY_S = 2.0
#: The delay between two connections from or to the collector, so that its heartbeats never wait behind many TLS
#: handshakes.
_STAGGER_S = 0.025


class SentMessage(NamedTuple):
    """The content last sent to a peer, and when the next message is due even if nothing changes."""

    content: object
    due_at: float


class HealthExchange:
    """Sends and receives health reports. `changed` is called when the problems, drills or verdicts change."""

    def __init__(
        self,
        daemon: Coordinator,
        board: HealthAggregator,
        peers: PeerClient,
        changed: Callable[[], None],
        defects: InternalErrors,
    ) -> None:
        self._daemon = daemon
        self._aggregator = board
        self._peers = peers
        self._changed = changed
        self._clock = daemon.loop.time
        self._internal_errors = defects
        self._sent: dict[str, SentMessage] = {}
        self._busy: set[str] = set()
        self._alarm = Alarm(daemon.loop)
        self._not_before = 0.0  # keeps the assessments within their share of the CPU

    def assess_soon(self) -> None:
        """Do not wait for the idle interval, because the health may have changed."""
        self._assess_at(next_aligned(self._clock(), host_speed.scale(_ASSESS_INTERVAL_S)))

    def _assess_at(self, at: float) -> None:
        self._alarm.set(max(at, self._not_before))

    async def run(self) -> None:
        previous: object = ([], {}, {})
        while True:
            began = runtime.current().thread_time()
            evidence, problems = self._aggregator.assess()
            took_s = runtime.current().thread_time() - began
            self._not_before = self._clock() + min(took_s / _CPU_SHARE, _MAX_ASSESS_INTERVAL_S)
            drills = {
                node: (report.running_drill, report.drill_results)
                for node, report in evidence.reports.items()
                if report.running_drill or report.drill_results
            }
            verdicts = {node: report.verdicts for node, report in evidence.reports.items() if report.verdicts}
            if (problems, drills, verdicts) != previous:
                previous = (problems, drills, verdicts)
                self._changed()
            with self._internal_errors.suppress(HEALTH):
                await self._begin_exchanges()
            interval_s = max(host_speed.scale(_ASSESS_INTERVAL_S), 0.0 if problems else _IDLE_INTERVAL_S)
            self._assess_at(next_aligned(self._clock(), interval_s))
            await self._alarm.wait()

    async def _begin_exchanges(self) -> None:
        for peer in self._partners():
            if self._is_due(peer):
                self._busy.add(peer)
                self._daemon.start_task(self._try_exchange_with(peer))
                await asyncio.sleep(_STAGGER_S)

    def _partners(self) -> list[str]:
        collector = self._aggregator.collector()
        evidence = self._aggregator.latest.evidence
        partners = [collector]
        if collector == self._daemon.name:
            partners = [peer for peer in self._peers.others() if evidence.is_up(peer)]
        self._sent = {peer: sent for peer, sent in self._sent.items() if peer in partners}
        return partners

    def _content(self, peer: str) -> object:
        """Return a value that changes whenever the peer needs a new message. A restart outdates a node's report."""
        evidence = self._aggregator.latest.evidence
        name = self._daemon.name
        member = evidence.ledger.members.get(peer)
        run = None if member is None else member.incarnation
        if self._aggregator.collector() != name:
            return run, evidence.leader, evidence.reports[name]
        keys = [problem.key for problem in self._aggregator.latest.problems]
        return evidence.ledger.members, evidence.leader, evidence.reports, evidence.view, keys

    def _is_due(self, peer: str) -> bool:
        sent = self._sent.get(peer)
        if peer in self._busy:
            return False
        if sent is None or self._clock() >= sent.due_at:
            return True
        return sent.content is not None and sent.content != self._content(peer)

    async def _try_exchange_with(self, peer: str) -> None:
        with self._internal_errors.suppress(HEALTH):
            await self._exchange_with(peer)
            return
        self._busy.discard(peer)
        self._sent[peer] = SentMessage(None, self._clock() + _RETRY_S)

    async def _exchange_with(self, peer: str) -> None:
        if self._aggregator.collector() != self._daemon.name:
            # After an election or the loss of a node, all nodes have news at once.
            await asyncio.sleep(_STAGGER_S * sum(name < self._daemon.name for name in self._peers.others()))
        content = self._content(peer)
        request = {
            "op": OPERATION,
            "node": self._daemon.name,
            "message": json.dumps(attach(self._aggregator.message())),
        }
        answer = (await self._peers.ask_all(request, [peer]))[peer]
        self._busy.discard(peer)
        if answer.get("ok") and self._receive(peer, answer.get("message")):
            self._sent[peer] = SentMessage(content, self._refresh_at())
        else:
            self._sent[peer] = SentMessage(None, self._clock() + _RETRY_S)

    def _refresh_at(self) -> float:
        """Return when the next refresh is due.

        The collector waits longer, and so contacts only nodes that missed their own.
        """
        is_collector = self._aggregator.collector() == self._daemon.name
        # It is sent at the first assessment after that time.
        return self._clock() + (2 * REFRESH_S if is_collector else REFRESH_S) - _ASSESS_INTERVAL_S

    def _receive(self, peer: str, text: Any) -> bool:
        before = self._aggregator.current_reports()
        try:
            self._aggregator.receive(peer, restore(json.loads(text)))
        except (*evidence_codec.MALFORMED, RecursionError):
            return False
        if self._aggregator.current_reports() != before:
            self.assess_soon()
            if self._aggregator.collector() == self._daemon.name:
                self._assess_at(self._clock() + host_speed.scale(_FORWARD_DELAY_S))
        return True

    def handle_message(self, peer: str, text: str) -> str:
        """Store the message of a peer, and return this node's message. Raises SundogError."""
        if peer not in self._peers.others():
            raise BadRequest(
                msg("the sender is not another node of this cluster"), msg("sundog status lists the nodes")
            )
        with self._internal_errors.convert(HEALTH):
            if not self._receive(peer, text):
                raise BadRequest(msg("the message is not a health report"))
            message = json.dumps(attach(self._aggregator.message()))
            self._sent[peer] = SentMessage(self._content(peer), self._refresh_at())
        return message
