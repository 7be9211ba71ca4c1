"""Runs a node's periodic work once per heartbeat interval, and builds and sends its heartbeats."""

from collections.abc import Mapping

from sundog.core.group import failure_rechecks
from sundog.core.ledger import formats
from sundog.core.ledger._node_readiness import (
    decode_readiness,
    encode_closed_gate,
    encode_traits,
)
from sundog.core.ledger.failure_causes import Recheck
from sundog.core.member import join
from sundog.core.messages.effects import Send, SendEmptyFrame
from sundog.core.messages.frames import Heartbeat, LostNetwork, StrayReport
from sundog.core.node_state import NodeState
from sundog.core.replica_handlers import ReplicaHandlers
from sundog.core.vote import leader_sites
from sundog.messages import msg


class HeartbeatSender:
    """The heartbeat timer, and the results of preflights and stray checks that heartbeats carry."""

    def __init__(self, state: NodeState, replicas: ReplicaHandlers) -> None:
        self._state = state
        self._handover = leader_sites.HandoverTimer()
        self.replicas = replicas
        self.name = state.name
        self.boot = state.boot
        self._out = state.out
        self._voting = state.voting
        self._following = state.following
        self._peers = state.peers
        self._agent = state.agent
        self._asking = state.asking
        self._links = state.links
        self._fork = state.fork
        self.next_at = float("-inf")
        self.unfit = decode_readiness(formats.SHOWN)
        self.rechecks: Mapping[str, Recheck] = {}
        self.strays: tuple[StrayReport, ...] | None = None
        self.lost_networks: tuple[LostNetwork, ...] = ()
        self.has_panicked = False
        self.traits = state.boot.traits
        self._seq = 0
        self._had_lease = False  # whether the node held a lease at the previous interval

    def run_interval(self, now: float) -> None:
        """Do the work of one heartbeat interval: probe the voters, send a heartbeat, resend requests and check the
        links.
        """
        self.next_at = now + self._state.timing.beat_s
        has_lease = self._following.has_lease(now)
        if self._had_lease and not has_lease:
            self._state.log(
                "LEASE-LOST", "warning", msg("{node} has lost its lease: no leader renewed it in time", node=self.name)
            )
        self._had_lease = has_lease
        leadership = self._state.leadership
        ledger = self._state.ledger
        # Only a leader with the active configuration can start the changed groups.
        should_resign = (
            leadership is not None
            and self._following.is_config_long_outdated(now, leadership.elected_at)
            and any(node in self._voting.electorate()[0] for node in join.members_with_config(ledger, self._peers))
        )
        is_stranded = self._is_stranded()
        if should_resign or self._should_hand_over(now, is_stranded):
            self._voting.step_aside(now)
        elif is_stranded or self._following.is_config_long_outdated(now):
            self._voting.defer_candidacy()  # otherwise two such nodes could lead in turn
        self._voting.sends_disk_heartbeat = has_lease or (
            self._agent.active and self._following.lease_until is not None
        )
        self._voting.run_interval(now)
        if leadership is not None:
            leadership.announce_to_evicted(now, ledger)
        self.send_heartbeat(now)
        leader = self._state.leader
        if leadership is None and leader is not None:
            self._out += [Send(leader, ask) for ask in self._asking.pending()]
        if not self._voting.leads_itself_only:
            self._out += self._asking.expire(now)
        self._out += self._links.check_links(now, self._peers)
        peer = self._links.next_to_greet(self._state.leader)
        if peer is not None:
            self._out.append(SendEmptyFrame(peer))

    def _is_stranded(self) -> bool:
        """Return whether this node is cut off, and has only the quorum disk to a voter that reaches the clients."""
        relayed = self._peers.relayed_nodes
        better_nodes = [node for loss in self.lost_networks for node in loss.better_nodes]
        return leader_sites.is_stranded(self._state.ledger, better_nodes, self._voting.roll.remote, relayed)

    def _should_hand_over(self, now: float, is_stranded: bool) -> bool:
        """Return whether it is time for a leader that is better placed (core/vote/leader_sites.py).

        A stranded leader does not wait for the cluster to be at rest, because it may be what holds a failover up.
        """
        state = self._state
        is_wanted = (
            state.leadership is not None
            and not state.leadership.leaving
            and (is_stranded or (bool(state.cluster.sites) and self._may_yield_for_sites(now)))
        )
        has_other_leader = state.leader not in (None, self.name)
        return self._handover.is_due(now, is_wanted, has_other_leader, state.timing.timeout_s, is_stranded)

    def _may_yield_for_sites(self, now: float) -> bool:
        state = self._state
        roll = self._voting.roll
        return (
            (self.name in roll.remote or leader_sites.is_excluding_nodes(state.ledger, self.lost_networks, roll.remote))
            and not roll.remote.issuperset(join.members_with_config(state.ledger, self._peers))
            and leader_sites.is_at_rest(state.cluster, state.ledger, roll.responding_voters(now))
        )

    def send_heartbeat(self, now: float) -> None:
        """Send a heartbeat to the leader. Without a leader, send it to a few of the possible candidates."""
        body = self.build_heartbeat(now)
        self._peers.record_frame(now, "self", self.name, self.boot.boot_id)
        has_news = self._peers.record_heartbeat(self.name, self.boot.boot_id, self.boot.incarnation, body)
        leadership = self._state.leadership
        if leadership is not None:
            leadership.dirty |= has_news or self._state.is_standby_falling_behind(self.name, body)
            leadership.repeat_announcement(
                now, self._state.other_nodes(), self._state.timing.beat_s, self._state.ledger.version
            )
            if self._voting.alone.has_diverged or self.unfit.is_leaving:
                # A leader sends heartbeats only after it has changed the ledger alone, so that a split brain is
                # detected, and while it shuts down, so that its successor knows why it falls silent.
                self._out += [Send(node, body) for node in self._state.other_nodes()]
            return
        self._following.record_heartbeat(now, self._seq)
        leader = self._state.leader
        recipients = self._voting.roll.heartbeat_recipients(self._seq) if leader is None else [leader]
        is_for_all = body.abandoned or self._state.gate.has_obsolete_ledger
        for node in self._state.other_nodes() if is_for_all else recipients:
            self._out.append(Send(node, body))

    def build_heartbeat(self, now: float) -> Heartbeat:
        """Return the next heartbeat, which takes a new sequence number."""
        self._seq += 1
        unconfigured = self._groups_behind_gate() or self._groups_without_config(now)
        reports = self._agent.reports_to_send(self._state.ledger)
        if unconfigured:
            # Omit a starting group that this node cannot start without the active configuration, so that the leader
            # gives it to another node.
            reports = tuple(
                report for report in reports if report.state != "starting" or report.group not in unconfigured
            )
        if self.rechecks:
            self.rechecks = failure_rechecks.current_results(self.rechecks, self._state.ledger, self.name)
        not_ready = {**self.replicas.not_ready, **unconfigured, **encode_traits(self.traits)}
        return Heartbeat(
            self._seq,
            now,
            self._state.ledger.version,
            self.boot.hostid,
            reports,
            {**self.unfit.entries, **not_ready} if not_ready else self.unfit.entries,
            self._state.digest,
            self._voting.alone.vote_state,
            self._links.silent_links(now),
            self._fork.found,
            self._following.ballot,
            self._fork.succeeds,
            rechecks=self.rechecks,
            strays=_reduce_strays(self.strays, self._state.ledger.format),
            generation=self._state.ledger.generation,
            replicas=self.replicas.build_beats(now),
            abandoned=self._state.former.list_unrecorded(self._state.ledger),
            lease_shortened_in=self._state.shortening.confirmed_version(self._state.ledger),
            lost_networks=self.lost_networks,
            saw_succession=self._state.has_sites_to_await and self._state.continuity.saw_succession,
            has_panicked=self.has_panicked,
        )

    def _groups_behind_gate(self) -> Mapping[str, str]:
        """Return all groups with the reason while the gate is closed (core/vote/format_gate.py), and otherwise none."""
        if not self._state.gate.is_closed:
            return {}
        groups = [*self._state.cluster.groups, *self._state.ledger.groups]
        return encode_closed_gate(groups, msg("it waits until every node runs Sundog 0.7.0 or later"))

    def _groups_without_config(self, now: float) -> dict[str, str]:
        """Return the groups that this node cannot run because its configuration has been outdated for long, each with
        the reason.
        """
        if not self._following.is_config_long_outdated(now):
            return {}
        known = self._state.cluster.groups
        entries = self._state.ledger.groups
        return {
            group: msg("it does not have the active configuration")
            for group, entry in entries.items()
            if group not in known or entry.changed or (entry.epoch and known[group].holds != entry.exclusive_resources)
        }


def _reduce_strays(reports: tuple[StrayReport, ...] | None, to: int) -> tuple[StrayReport, ...] | None:
    return None if reports is None else tuple(formats.reduce_to_format(report, to) for report in reports)
