"""This node's view of the voters and the possible candidates, derived from its configuration and its newest ledger."""

from typing import Mapping

from sundog.config.model import Cluster
from sundog.core.ledger.effects import Effect, Journal, Stored
from sundog.core.ledger.events import Boot
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.vote import arbiter, candidacy, voters, watching
from sundog.core.vote.disks import Disks
from sundog.core.vote.paxos import Writer

_ANSWERS_COUNT_FOR = 0.5  # of the timeout: a voter that acknowledged us this recently counts as responding
_FORGOTTEN = "remove /var/sundog/ledger on {node} and restart its coordinator: it rejoins with a new store ID"


class Roll:
    """The voters and candidates.

    The view keeps `disks` and `arbiter` up to date, and appends journal entries to `out`.
    """

    def __init__(
        self, cluster: Cluster, boot: Boot, stored: Stored, peers: Membership, writer: Writer, out: list[Effect]
    ) -> None:
        self.name = writer.name
        self.life = stored.life
        self._peers = peers
        self._writer = writer
        self._out = out
        self.distrust = stored.distrust or boot.distrust  # the reason why this store may never vote again, or ""
        self.ledger = stored.ledger  # the newest ledger that the node knows to be chosen
        self.arbiter = arbiter.Arbiter(cluster, self.name, peers)
        self.disks = Disks((), self.name, cluster.timing)
        self.configure(cluster)

    def configure(self, cluster: Cluster) -> None:
        """Switch to the nodes and quorum devices of a configuration.

        A removed device is kept while the ledger may name it.
        """
        self._cluster = cluster
        # A node that the active configuration no longer includes is never a candidate, and writes to no quorum device.
        self.is_out = self.ledger.config_digest not in ("", cluster.digest) and self.name not in self.ledger.members
        self.arbiter.configure(cluster)
        nodes = self._peers.peers
        named = {name for voter_set in self.electorate() for name in voter_set}
        earlier = {*self.disks.by_name, *cluster.retired}
        if self.ledger.voters:
            earlier &= named
        self.disks.follow(sorted({*cluster.holders, *cluster.heartbeat_disks, *earlier}))
        # The nodes that have a vote in the ledger or in the configuration.
        self._electors = named.union(voters.wanted(cluster)).intersection(nodes)
        watches = self.name in candidacy.order(nodes, self._electors)[: candidacy.WATCHERS]
        self.idle = {
            name: watching.WATCH if watches and device.idle == watching.WAIT else device.idle
            for name, device in {**cluster.retired, **cluster.holders}.items()
        }
        self.stagger_s = cluster.timing.timeout_s * candidacy.stagger(
            self.name, nodes, self._electors, voters.needs(self.electorate(), nodes)
        )

    def electors(self, turn: int) -> list[str]:
        """Return the possible candidates that receive the heartbeat of this turn (see `candidacy.electors`)."""
        return candidacy.electors(self.rivals(), turn)

    def rivals(self) -> list[str]:
        """Return the other possible candidates: the voting nodes, or all nodes if quorum devices alone make
        a majority.
        """
        return (
            self.nodes()
            if voters.needs(self.electorate(), self._peers.peers)
            else [node for node in self._peers.peers if node != self.name]
        )

    def learned(self, ledger: Ledger) -> None:
        """Switch to a newer chosen ledger."""
        self.ledger = ledger
        if ledger.distrusted.get(self.name) == self.life and not self.distrust:
            self.distrust = "the cluster has found that its store has lost acknowledged writes"
            self.say_distrust()
        self.configure(self._cluster)

    def electorate(self) -> tuple[voters.Lives, ...]:
        """Return the current voter sets, as far as this node knows."""
        return voters.in_force(self.ledger, self._writer.configured)

    @property
    def votes(self) -> bool:
        return not self.distrust and voters.votes(self.electorate(), self.name, self.life)

    @property
    def knows_all(self) -> bool:
        """Whether the vote file records everything that earlier runs began.

        A file that replaced a lost one qualifies only once the ledger names its store ID.
        """
        return (
            bool(self.ledger.version)
            and not self.distrust
            and (self.votes or not self.life.endswith(voters.AFTER_LOSS))
        )

    def answering(self, now: float) -> Mapping[str, str]:
        """Return the store ID of each voter that currently acknowledges us. The ping arbiter is always included."""
        responding = self._writer.answering(now - _ANSWERS_COUNT_FOR * self._cluster.timing.timeout_s)
        return responding if self._cluster.arbiter is None else {**responding, voters.ARBITER: voters.PING}

    def ages(self, now: float) -> Mapping[str, float]:
        """Return the seconds since each voter last acknowledged a write of this ballot, counted from the send time."""
        return {name: now - ack.at for name, ack in self._writer.acknowledged.items()}

    def nodes(self) -> list[str]:
        """Return the other nodes to write to, including those that only the current ballot's voter sets name."""
        named = {name for voter_set in self._writer.sets for name in voter_set}.intersection(self._peers.peers)
        return sorted((named | self._electors) - {self.name})

    def say_distrust(self) -> None:
        if self.distrust:
            text = f"{self.name} does not vote: {self.distrust}; {_FORGOTTEN.format(node=self.name)}"
            self._out.append(Journal("VOTE-DISTRUSTED", "error", text, "", self.name))

    def could_win(self, now: float) -> bool:
        """Return whether this node hears another node, or could be elected without any."""
        others = set(self._peers.peers) - {self.name}
        return (
            self._peers.hears_any(now, self.name)
            or voters.possible(self.electorate(), others)
            or voters.possible((voters.configured(self._cluster),), others)
        )  # our ledger may be outdated
