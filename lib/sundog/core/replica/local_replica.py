"""One replicated group on this node: the order for the replication service, and the report to the leader.

The node never waits for the service. It keeps the service's last report, and computes each lag from it when it builds a
heartbeat. If the service hangs or dies, the lags therefore grow, and the standbys fall out of step. Times are seconds
on this node's clock.
"""

import math
from collections.abc import Sequence
from dataclasses import replace

from sundog.config.model import ReplicaRoute, ReplicaSpec
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import OFFLINE, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.messages import replicas
from sundog.core.messages.replicas import (
    AcknowledgedRound,
    LocalCopy,
    ReplicaBeat,
    ReplicaOrder,
    ReplicaStatus,
    StandbyLag,
)
from sundog.core.replica import catch_up, copy_order, data_placement
from sundog.core.replica.fault_text import describe_fault_code
from sundog.core.replica.final_round import FinalRound
from sundog.messages import msg

_NO_ROUND = AcknowledgedRound()


def role_of(node: str, source: str, has_taken_over: bool) -> str:
    """Return a node's role (rule 20). A new source neither receives nor sends until its takeover is complete."""
    if source == node:
        return replicas.SOURCE if has_taken_over else replicas.NO_ROLE
    return replicas.STANDBY if source else replicas.NO_ROLE


class LocalReplica:
    """The state of one group's replica during one run of the coordinator. `run` is unique to that run.

    `follow` must be called before any other method, and again whenever one of its arguments has changed.
    """

    def __init__(self, node: str, run: str, group: str, spec: ReplicaSpec) -> None:
        self.spec = spec
        self.lacks_pool = False  # as in ReplicaOrder
        self._node = node
        self._run = run
        self._group = group
        self._format = formats.OLDEST
        self._entry = GroupEntry()
        self._record = ReplicaRecord(spec.dataset, spec.max_loss_s)
        self._peers: tuple[str, ...] = ()
        self._status: ReplicaStatus | None = None
        self._peaks: dict[str, float] = {}  # as StandbyLag.peak_s, by standby
        self._is_active = True
        self._idle_at: float | None = None  # when the group was last known not to be active here
        self._term = ""  # names the ledger's generation and the group's epoch
        self._was_online = False  # on this node, in this term
        self._catch_up_since: float | None = None
        self._catch_up_rounds_s: list[float] = []  # how long each round since then took to reach the target
        self._final: FinalRound | None = None

    def record_status(self, now: float, status: ReplicaStatus | None) -> None:
        """Take the service's report. The time that a new round has taken predicts the highest lag until the next."""
        before = self._status.standbys if self._status is not None else {}
        self._status = status if status is not None and status.dataset == self.spec.dataset else None
        for node, acknowledged in self._status.standbys.items() if self._status is not None else ():
            taken_at = acknowledged.taken_at
            if taken_at is not None and taken_at != before.get(node, _NO_ROUND).taken_at:
                took_s = now - taken_at
                self._peaks[node] = max(self._route(node).every_s, took_s) + took_s
                if node == self._entry.target and self._catch_up_since is not None and taken_at >= self._catch_up_since:
                    self._catch_up_rounds_s.append(took_s)

    def follow(
        self, now: float, ledger: Ledger, nodes: Sequence[str], state: str, has_stopped: bool, timeout_s: float
    ) -> None:
        """Catch up with the ledger and the group's local `state`, which is "stopped" only if that is certain.

        `has_stopped` means that the group has stopped here in its present epoch.
        """
        entry = self._entry = ledger.groups[self._group]
        assert entry.replica is not None
        record = self._record = entry.replica
        self._format = ledger.format
        nodes = record.copy_nodes(nodes)
        self._peers = tuple(node for node in dict.fromkeys((*nodes, record.source)) if node not in ("", self._node))
        term = f"{ledger.generation}.{entry.epoch}"
        if term != self._term:
            self._term = term
            self._was_online = False
            self._final = None
        self._was_online = self._was_online or (state == "online" and entry.state != OFFLINE)
        self._is_active = state != "stopped"
        if not self._is_active:
            self._idle_at = now
        is_moving = entry.state == STOPPING and entry.graceful and entry.target in self._peers and not entry.waits_for
        if not (is_moving and state == "online" and record.source == self._node):
            self._catch_up_since = None
        elif self._catch_up_since is None:
            self._catch_up_since = now
            self._catch_up_rounds_s = []
        if record.source == self._node and not self._is_active and (entry.state == OFFLINE or has_stopped):
            self._continue_final(now, ledger, timeout_s)
        else:
            self._final = None

    # ---- the service

    @property
    def _current_status(self) -> ReplicaStatus | None:
        """The service's report, if it was made under the present source and epoch. A rewound copy is foreign."""
        status = self._status
        if status is None or (status.source, status.epoch) != (self._record.source, self._entry.epoch):
            return None
        return replace(status, copy=LocalCopy(replicas.FOREIGN)) if self._is_rewound(status.copy) else status

    def _is_rewound(self, copy: LocalCopy) -> bool:
        record = self._record
        if self._was_online and not (record.is_final_over or record.repeats):
            return False  # a tree that is rolled back while it is in use begins a timeline without ancestors
        return copy_order.is_rewound(copy, record.position_of(self._node))

    @property
    def _has_taken_over(self) -> bool:
        """Whether the dataset is ready for use here. Until then it may hold part of a round, and must not be sent."""
        status = self._current_status
        record = self._record
        if record.is_restore_due_on_source and not self._is_active:
            return False
        if status is None or (record.restoring and not status.copy.has_restored(record.restoring)):
            return self._was_online
        return self._was_online or status.copy.was_source

    def build_order(self) -> ReplicaOrder:
        """Return the order for the service."""
        record = self._record
        if self.lacks_pool:
            return ReplicaOrder(
                self._group, replicas.NO_ROLE, record.source, self._entry.epoch, self._peers, lacks_pool=True
            )
        role = role_of(self._node, record.source, self._has_taken_over)
        order = ReplicaOrder(self._group, role, record.source, self._entry.epoch, self._peers, record.base)
        if role != replicas.SOURCE:
            return replace(order, is_paused=record.paused)
        is_catching_up = self._catch_up_since is not None
        final = self._final
        return replace(
            order,
            is_active=self._is_active,
            is_paused=record.paused and not is_catching_up,
            is_catching_up=is_catching_up,
            target=(self._entry.target or "") if is_catching_up else "",
            final_token=final.token if final is not None else "",
            final_name=final.name if final is not None and final.token and self.spec.routes else "",
            final_nodes=final.nodes if final is not None and final.token else (),
        )

    def _route(self, node: str) -> ReplicaRoute:
        return self.spec.route(self._node, node)

    def _acknowledged(self, node: str) -> AcknowledgedRound:
        """Return the standby's last round. One of an earlier epoch says nothing about the writes since."""
        acknowledged = _NO_ROUND if self._status is None else self._status.standbys.get(node, _NO_ROUND)
        return acknowledged if acknowledged.epoch == self._entry.epoch else replace(acknowledged, taken_at=None)

    # ---- a switchover

    def _slow_round_objection(self, timeout_s: float) -> str:
        target = self._entry.target or ""
        round_s = self._catch_up_rounds_s[-1] if self._catch_up_rounds_s else 0.0
        return catch_up.slow_round_objection(self._group, target, round_s, self._route(target), timeout_s)

    def is_stop_held(self, now: float, timeout_s: float) -> bool:
        """Return whether the stop for a switchover waits until its target has a recent round (rule 19)."""
        since = self._catch_up_since
        if since is None:
            return False
        if self._slow_round_objection(timeout_s):
            return True
        target = self._entry.target or ""
        has_time = now - since < catch_up.catch_up_limit_s(self._route(target), timeout_s)
        if has_time and self._route(target).is_distant and catch_up.is_converging(self._catch_up_rounds_s, timeout_s):
            return True
        taken_at = self._acknowledged(target).taken_at
        return taken_at is None or taken_at < min(since, now - timeout_s)

    def catch_up_failure(self, now: float, timeout_s: float) -> str:
        """Return why a stop that is held has to be aborted, or an empty string if it may wait longer."""
        target = self._entry.target or ""
        waited_s = 0.0 if self._catch_up_since is None else now - self._catch_up_since
        fault = self._acknowledged(target).fault
        if fault and waited_s >= timeout_s:
            return msg("replication to {target} fails ({fault})", target=target, fault=describe_fault_code(fault))
        if waited_s >= catch_up.catch_up_limit_s(self._route(target), timeout_s):
            return self._slow_round_objection(timeout_s) or msg(
                "the replica on {target} did not catch up", target=target
            )
        if catch_up.is_converging(self._catch_up_rounds_s, timeout_s):
            return ""
        return self._slow_round_objection(timeout_s)

    def _continue_final(self, now: float, ledger: Ledger, timeout_s: float) -> None:
        record = self._record
        name = f"{self._run}.{self._term}.{record.repeats}"
        if self._final is None or self._final.name != name:
            patience_s = catch_up.final_limit_s(self._route(self._entry.target or ""), timeout_s)
            self._final = FinalRound(now, name, patience_s, timeout_s)
        final = self._final
        status = self._current_status
        final.record_outcome(now, None if status is None else status.final)
        outdated = self._list_outdated()
        final.outdated = tuple(node for node in outdated if node in record.final)
        final.delivered = {
            node: guid
            for node, guid in final.delivered.items()
            if record.final.get(node) != guid and node not in outdated
        }
        is_fresh = status is not None and status.copy_read_at is not None and status.copy_read_at >= final.began_at
        if status is not None and is_fresh and data_placement.has_lost_data(record, status.copy):
            self._was_online = False  # whatever is there now must not replace the standbys' copies
        if not self._has_taken_over:
            if status is not None and status.copy.state != replicas.UNKNOWN:
                self._end_without_takeover(final, status.copy, is_fresh)
            return
        if record.is_shared(self._node) and record.keeper_of(self._entry.target or "") == self._node:
            return  # the group is about to start on this same copy
        lacking = [node for node in self._list_due(final) if node in ledger.members and ledger.members[node].joined]
        urgent = [node for node in lacking if not self._route(node).is_distant]
        if not final.is_over:
            # The start waits for the first attempt, so that leaves out the standbys that could only delay it.
            awaited = [node for node in lacking if node == self._entry.target]
            urgent = awaited or [
                node for node in urgent if node in record.following and not self._acknowledged(node).fault
            ]
            lacking = awaited or [node for node in lacking if node in record.following] or lacking
        elif self._entry.state != OFFLINE or not record.is_final_over or self._entry.target in record.final:
            return  # the leader is about to start the group
        if self.spec.routes and urgent:
            final.send_in_turns(now, urgent, [node for node in lacking if node not in urgent])
        else:
            final.send_to(now, lacking)

    def _list_due(self, final: FinalRound) -> Sequence[str]:
        """Return the standbys to send a final round to.

        A change to a stopped group's data may be a mistake, and the standbys then have the only good copies. So it is
        sent only for a requested start, or to a standby that an operator has synchronised.
        """
        record = self._record
        if record.repeats and not record.is_final_over and not final.is_over:
            return self._peers
        served = self._peers if record.outdated or final.outdated else (*record.final, *final.delivered)
        return [
            node
            for node in self._peers
            if node not in served or final.is_superseded(node, self._acknowledged(node).taken_at)
        ]

    def _list_outdated(self) -> list[str]:
        """Return the standbys that lack a change since their final round. A replaced dataset is no such change."""
        status = self._current_status
        if status is None or not status.copy.was_source:
            return []
        return [node for node, acknowledged in status.standbys.items() if acknowledged.is_outdated]

    def _end_without_takeover(self, final: FinalRound, copy: LocalCopy, is_fresh: bool) -> None:
        """End a final round that cannot be sent, and find out whether the group may go back to other nodes.

        A takeover marks the pool before it mounts anything. Only a reading from after the stop (`is_fresh`) proves that
        the mark was never set, because an earlier one may have been overtaken by the takeover.
        """
        record = self._record
        if record.is_restore_due_on_source:
            if not is_fresh:
                return
        elif (record.fallback and copy.state == replicas.COMPLETE) or (
            record.restoring and copy.state != replicas.FOREIGN
        ):
            if not is_fresh:
                return
            final.is_unused = True
        final.end("not-taken-over")

    # ---- the leader

    def build_beat(self, now: float) -> ReplicaBeat:
        """Return this group's part of a heartbeat that is sent now."""
        beat = ReplicaBeat(self._group, self._entry.epoch, self._reported_copy(), self._is_active)
        if self._final is not None:
            final = self._final
            return replace(
                beat,
                final=final.delivered,
                is_final_over=final.is_over,
                final_fault=final.fault,
                is_unused=final.is_unused,
                repeats=self._record.repeats,
                outdated=final.outdated,
            )
        if not self._is_active or self._record.source != self._node:
            return beat
        return replace(
            beat,
            active_s=None if self._idle_at is None else _round_up(now - self._idle_at),
            lags={node: self._measure_lag(now, node) for node in self._peers},
        )

    @property
    def final_progress(self) -> tuple[object, ...]:
        """A value that changes when the leader should learn of a final round at once."""
        final = self._final
        return () if final is None else (final.is_over, final.is_unused, tuple(final.delivered), final.outdated)

    @property
    def copy_state(self) -> str | None:
        """The state of the copy as a heartbeat reports it, or None if it reports no copy."""
        status = self._current_status
        return None if status is None else status.copy.state

    def _reported_copy(self) -> LocalCopy | None:
        status = self._current_status
        if status is None:
            return None
        ancestors = () if self._record.source else status.copy.ancestors[: replicas.MAX_ANCESTORS]
        history = status.copy.history[: replicas.RECENT_TIMELINES if self._record.source else replicas.MAX_ANCESTORS]
        return formats.reduce_to_format(replace(status.copy, ancestors=ancestors, history=history), self._format)

    def _measure_lag(self, now: float, node: str) -> StandbyLag:
        acknowledged = self._acknowledged(node)
        suspended_s = acknowledged.suspended_s
        lag_s = None if acknowledged.taken_at is None else _round_up(now - acknowledged.taken_at - suspended_s)
        peak_s = _round_up(self._peaks.get(node, 0.0))
        return StandbyLag(lag_s, peak_s, acknowledged.bytes_behind, acknowledged.fault, _round_up(suspended_s))


def _round_up(seconds: float) -> float:
    """Round up to hundredths, which keeps heartbeats short."""
    return math.ceil(100 * seconds) / 100
