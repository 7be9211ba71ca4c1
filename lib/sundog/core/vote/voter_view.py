"""This node's view of the voters and the possible candidates, derived from its configuration and its newest ledger."""

from collections.abc import Iterable, Mapping
from math import inf

from sundog._cautions import after_drain
from sundog.config.model import Cluster, DiskHolder
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.messages.effects import Effect, JournalMessage, VoteState
from sundog.core.messages.events import Boot, DiskReplied
from sundog.core.messages.frames import Block
from sundog.core.vote import device_polling, election_staggering, leader_sites, ping_tie_breaker, site_votes, voters
from sundog.core.vote.format_gate import FormatGate
from sundog.core.vote.paxos import PaxosWriter
from sundog.core.vote.quorum_devices import DeviceViews
from sundog.core.vote.voter_locator import VoterLocator
from sundog.messages import msg

_RESPONDING_FRACTION = 0.5  # of the timeout: a voter that acknowledged us this recently counts as responding
_DISTRUST_REMEDY = after_drain(
    msg("remove /var/sundog/ledger on {node} and restart its coordinator: it rejoins with a new store ID")
)


class VoterView:
    """The voters and candidates.

    The view keeps `disks` and `arbiter` up to date, and appends journal entries to `out`.
    """

    def __init__(
        self, cluster: Cluster, boot: Boot, stored: VoteState, peers: Membership, writer: PaxosWriter, out: list[Effect]
    ) -> None:
        self.name = writer.name
        self.store_id = stored.store_id
        self._peers = peers
        self._writer = writer
        self._out = out
        self.distrust = stored.distrust or boot.distrust  # the reason why this store may never vote again, or ""
        self.ledger = stored.ledger  # the newest ledger that the node knows to be chosen
        self.arbiter = ping_tie_breaker.ArbiterTracker(cluster, self.name, peers)
        self.disks = DeviceViews((), self.name, cluster.timing)
        self.gate = FormatGate(self.name, peers)
        self.gate.record_ledger(self.ledger)
        self.gate.record_blocks(stored.blocks.values())
        self.locator = VoterLocator(cluster, self.ledger)
        self.locator.record_blocks(self.name, stored.blocks.values())
        self.configure(cluster)

    def configure(self, cluster: Cluster) -> None:
        """Switch to the nodes and quorum devices of a configuration."""
        self._cluster = cluster
        self._is_voter = voters.has_vote(self.voter_sets(), self.name, self.store_id)
        # A node that the active configuration no longer includes is never a candidate, and writes to no quorum device.
        self.is_removed = self.ledger.config_digest not in ("", cluster.digest) and self.name not in self.ledger.members
        self.arbiter.configure(cluster, self.ledger)
        nodes = self._peers.peers
        self.locator.update(cluster, self.ledger)
        devices = self.locator.devices
        self.disks.set_devices(
            name
            for name, device in sorted(devices.items())
            if not isinstance(device, DiskHolder) or device.is_attached_to(self.name)
        )
        self._voting_nodes = _find_voter_names(cluster, self.ledger, self.voter_sets()).intersection(nodes)
        self.remote = leader_sites.remote_nodes(cluster, self.ledger)
        self.candidate_place = election_staggering.candidate_order(nodes, self._voting_nodes, self.remote).index(
            self.name
        )
        watches = self.candidate_place < election_staggering.WATCHERS
        self.idle = {
            name: device_polling.WATCH if watches and device.idle == device_polling.WAIT else device.idle
            for name, device in devices.items()
        }
        self.stagger_s = cluster.timing.timeout_s * election_staggering.stagger_fraction(
            self.name, nodes, self._voting_nodes, voters.is_any_required(self.voter_sets(), nodes), self.remote
        )

    def record_blocks(self, voter: str, blocks: Iterable[Block]) -> None:
        """Begin to use the quorum devices of any newer ledger in a voter's blocks."""
        if self.locator.record_blocks(voter, blocks):
            self.configure(self._cluster)

    def record_device_reply(self, now: float, event: DiskReplied) -> None:
        self.gate.record_blocks(event.blocks or ())
        self.record_blocks(event.device, event.blocks or ())
        if self.locator.record_answer(now, event.device, "" if event.blocks is None else event.store_id):
            self.configure(self._cluster)

    def list_electorates(self) -> list[tuple[voters.VoterSet, ...]]:
        """Return the voter sets of each ledger that a ballot may inherit, newest first."""
        return [voters.active_sets(ledger, self._writer.configured) for ledger in reversed(self.locator.ledgers)]

    @property
    def may_need_configuration(self) -> bool:
        """Whether the ledger may be older than our configuration, whose voters the next election would then need."""
        return not self.has_complete_history or (
            self.ledger.config_digest != self._cluster.digest
            and self.locator.may_need_configuration(self.disks.by_name)
        )

    def outranks(self, candidate: str) -> bool:
        """Return whether this node is a voter at the site where the leader should be, and the candidate is not."""
        return candidate in self.remote and self.name not in self.remote and self.has_vote

    def heartbeat_recipients(self, turn: int) -> list[str]:
        """Return the possible candidates that receive the heartbeat of this turn (see
        `election_staggering.heartbeat_recipients`).
        """
        return election_staggering.heartbeat_recipients(self.other_candidates(), turn)

    def other_candidates(self) -> list[str]:
        """Return the other possible candidates: the voting nodes, or all nodes if quorum devices alone make
        a majority.
        """
        return (
            self.write_targets()
            if voters.is_any_required(self.voter_sets(), self._peers.peers)
            else [node for node in self._peers.peers if node != self.name]
        )

    def learn_ledger(self, ledger: Ledger) -> None:
        """Switch to a newer chosen ledger."""
        self.ledger = ledger
        self.gate.record_ledger(ledger)
        if ledger.distrusted.get(self.name) == self.store_id and not self.distrust:
            self.distrust = msg("the cluster has found that its store has lost acknowledged writes")
            self.log_distrust()
        self.configure(self._cluster)

    def voter_sets(self) -> tuple[voters.VoterSet, ...]:
        """Return the current voter sets, as far as this node knows."""
        return voters.active_sets(self.ledger, self._writer.configured)

    @property
    def has_vote(self) -> bool:
        return not self.distrust and self._is_voter

    @property
    def has_complete_history(self) -> bool:
        """Whether the vote file records everything that earlier runs began.

        A file that replaced a lost one qualifies only once the ledger names its store ID, even as set aside.
        """
        is_named = self.has_vote or self.ledger.set_aside.get(self.name) == self.store_id
        return (
            bool(self.ledger.version)
            and not self.distrust
            and (is_named or not self.store_id.endswith(voters.AFTER_LOSS_SUFFIX))
        )

    def responding_voters(self, now: float) -> Mapping[str, str]:
        """Return the store ID of each voter that currently acknowledges us. The ping tie-breaker is always included."""
        responding = self._writer.responding_voters(now - _RESPONDING_FRACTION * self._cluster.timing.timeout_s)
        return responding if self.locator.arbiter is None else {**responding, voters.ARBITER: voters.PING}

    def list_silent_voters(self, now: float) -> frozenset[str]:
        """Return the voters that have acknowledged no write for a timeout, counted at most from this ballot's first."""
        ages = self.acknowledgement_ages(now)
        ballot_age_s = now - self._writer.begun_at
        timeout_s = self._cluster.timing.timeout_s
        return frozenset(name for name in self.ledger.voters if ages.get(name, ballot_age_s) >= timeout_s)

    def acknowledgement_ages(self, now: float) -> Mapping[str, float]:
        """Return the seconds since each voter last acknowledged a write of this ballot, counted from the send time."""
        return {name: now - ack.at for name, ack in self._writer.acknowledged.items()}

    def write_targets(self) -> list[str]:
        """Return the other nodes to write to, including those that only the current ballot's voter sets name."""
        named = {name for voter_set in self._writer.voter_sets for name in voter_set}.intersection(self._peers.peers)
        return sorted((named | self._voting_nodes) - {self.name})

    def log_distrust(self) -> None:
        if self.distrust:
            text = msg(
                "{node} does not vote: {distrust}; {remedy}",
                node=self.name,
                distrust=self.distrust,
                remedy=_DISTRUST_REMEDY.format(node=self.name),
            )
            self._out.append(JournalMessage("VOTE-DISTRUSTED", "error", text, "", self.name))

    def could_win(self, now: float) -> bool:
        """Return whether this node hears another node, or could be elected without any."""
        others = set(self._peers.peers) - {self.name}
        return (
            self._peers.hears_any(now, self.name)
            or any(voters.can_reach_quorum(sets, others) for sets in self.list_electorates())
            or voters.can_reach_quorum((voters.configured_set(self._cluster),), others)
        )  # our ledger may be outdated


def _find_voter_names(cluster: Cluster, ledger: Ledger, sets: Iterable[voters.VoterSet]) -> set[str]:
    """Return the nodes and devices that have a vote in these sets or in the configuration, or are to get one."""
    return {*voters.configured_names(cluster), *site_votes.wanted_names(cluster, ledger)}.union(*sets)


def find_barred_nodes(cluster: Cluster, ledger: Ledger) -> set[str]:
    """Return the nodes that never become candidates, even if no other node reaches a majority."""
    sets = voters.active_sets(ledger, voters.configured_set(cluster))
    voting = _find_voter_names(cluster, ledger, sets).intersection(cluster.nodes)
    needs_node = voters.is_any_required(sets, cluster.nodes)
    remote = leader_sites.remote_nodes(cluster, ledger)
    return {
        node
        for node in remote
        if election_staggering.stagger_fraction(node, cluster.nodes, voting, needs_node, remote) == inf
    }
