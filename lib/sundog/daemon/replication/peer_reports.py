"""Exchanges the replication service's reports between nodes, so that every node can show the state of every replica.

These reports are only displayed. Decisions rest on the heartbeats and the ledger.
"""

import json
from collections.abc import Callable, Iterable
from dataclasses import replace

from sundog.control.operation_table import BadRequest
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.replication.service_bridge import ReplicationBridge
from sundog.daemon.tasks import sleep_aligned
from sundog.messages import msg
from sundog.peer_requests import PeerClient
from sundog.records import dataclass
from sundog.replication.duties import ReplicaReport, decode_message, encode_message
from sundog.system import host_speed

OPERATION = "replica-exchange"
_CHECK_INTERVAL_S = 0.5
#: An unchanged report is repeated at the first interval, or at the second while a standby is behind.
_REFRESH_S = 10.0
_FAST_REFRESH_S = 2.0


@dataclass(frozen=True)
class NodeReplicas:
    """One node's reports. Their `taken_at` counts from the time of this message, and so is negative.

    `silent_s` is the time since the node's service last reported, or since it was enabled.
    """

    replicas: tuple[ReplicaReport, ...] = ()
    silent_s: float = 0.0
    damaged: tuple[str, ...] = ()  # the groups that data errors keep off this node


class ReplicaReportExchange:
    def __init__(
        self,
        daemon: Coordinator,
        bridge: ReplicationBridge,
        peers: PeerClient,
        damaged: Callable[[], tuple[str, ...]],
    ) -> None:
        self._daemon = daemon
        self._bridge = bridge
        self._peers = peers
        self._damaged = damaged
        self._received: dict[str, tuple[NodeReplicas, float]] = {}
        self._sent: dict[str, tuple[object, float]] = {}
        self._busy: set[str] = set()

    def report_of(self, node: str) -> tuple[NodeReplicas, float] | None:
        """Return a node's last message and its age in seconds, or None if there was none."""
        if node == self._daemon.name:
            return self._own_message(), 0.0
        if node not in self._received:
            return None
        message, received_at = self._received[node]
        return message, self._daemon.loop.time() - received_at

    def _own_message(self) -> NodeReplicas:
        now = self._daemon.loop.time()
        bridge = self._bridge
        replicas = tuple(
            replace(
                report,
                copy=replace(report.copy, ancestors=()),
                standbys=tuple(
                    standby if standby.taken_at is None else replace(standby, taken_at=standby.taken_at - now)
                    for standby in report.standbys
                ),
            )
            for report in bridge.report.replicas
        )
        silent_s = now - max(bridge.started_at, bridge.reported_at or bridge.started_at)
        return NodeReplicas(replicas, silent_s, self._damaged())

    async def run(self, on_change: Callable[[], None]) -> None:
        """Send this node's message when it changes, and at intervals. `on_change` is called at each such change."""
        previous: object = None
        while True:
            await self._bridge.wait_for_datasets()
            await sleep_aligned(host_speed.scale(_CHECK_INTERVAL_S))
            if not self._bridge.configured_datasets():
                continue
            summary = self._summary()
            if summary != previous:
                previous = summary
                on_change()
            for peer in self._peers.up():
                if self._is_due(peer, summary):
                    self._busy.add(peer)
                    self._daemon.start_task(self._refresh_in_background(peer))

    def _summary(self) -> object:
        """Return a value that changes with the state of the replicas, but not with each round."""
        entries = self._daemon.node.ledger.groups
        return self._bridge.is_reporting, [
            (
                (report.group, report.source, report.epoch, report.copy.state, report.copy.fault),
                report.copy.skipped_properties,
                report.group in self._damaged(),
                report.copy.history if entries.get(report.group, NEW_ENTRY).state == OFFLINE else (),
                [kept.name for kept in report.copy.kept],
                [
                    (standby.node, standby.epoch, standby.full_copy is None, standby.fault and standby.fault.code)
                    for standby in report.standbys
                ],
            )
            for report in self._bridge.report.replicas
        ]

    def _is_due(self, peer: str, summary: object) -> bool:
        if peer in self._busy:
            return False
        content, sent_at = self._sent.get(peer, (None, float("-inf")))
        interval_s = _FAST_REFRESH_S if content is None or self._is_a_standby_behind() else _REFRESH_S
        is_changed = content is not None and content != self._content_for(peer, summary)
        return is_changed or self._daemon.loop.time() >= sent_at + interval_s

    def _content_for(self, peer: str, summary: object) -> object:
        member = self._daemon.node.ledger.members.get(peer)
        # A large lag must not remain on display after the standby has caught up.
        return summary, self._is_a_standby_behind(), None if member is None else member.incarnation

    def _is_a_standby_behind(self) -> bool:
        now = self._daemon.loop.time()
        duties = {duty.group: duty for duty in self._bridge.duty_list().duties if duty.active}
        return any(
            standby.taken_at is None or now - standby.taken_at > duties[report.group].every_s + _FAST_REFRESH_S
            for report in self._bridge.report.replicas
            if report.group in duties
            for standby in report.standbys
        )

    async def _refresh_in_background(self, peer: str) -> None:
        await self._exchange_with([peer])
        self._busy.discard(peer)

    async def fetch(self, nodes: Iterable[str]) -> dict[str, str]:
        """Fetch new messages from these nodes. Return the error for each node that did not reply."""
        others = set(nodes) - {self._daemon.name}
        up = others.intersection(self._peers.up())
        return {**dict.fromkeys(sorted(others - up), msg("it is down")), **await self._exchange_with(sorted(up))}

    async def _exchange_with(self, nodes: list[str]) -> dict[str, str]:
        summary = self._summary()
        request = {"op": OPERATION, "node": self._daemon.name, "message": self._encode_own()}
        errors = {}
        for peer, reply in (await self._peers.ask_all(request, nodes)).items():
            if not reply.get("ok") or not self._store(peer, reply.get("message")):
                errors[peer] = str(reply.get("error", msg("its reply is malformed")))
            self._sent[peer] = (None if peer in errors else self._content_for(peer, summary), self._daemon.loop.time())
        return errors

    def handle_message(self, peer: str, text: str) -> str:
        """Store the message of a peer, and return this node's. Raises BadRequest."""
        if peer not in self._peers.others():
            raise BadRequest(
                msg("the sender is not another node of this cluster"), msg("sundog status lists the nodes")
            )
        if not self._store(peer, text):
            raise BadRequest(msg("the message is not a report on replicas"))
        self._sent[peer] = (self._content_for(peer, self._summary()), self._daemon.loop.time())
        return self._encode_own()

    def _encode_own(self) -> str:
        return json.dumps(encode_message(self._own_message()))

    def _store(self, peer: str, text: object) -> bool:
        try:
            self._received[peer] = (
                decode_message(NodeReplicas, json.loads(str(text))),
                self._daemon.loop.time(),
            )
        except (ValueError, RecursionError):
            return False
        return True
