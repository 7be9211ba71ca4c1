"""Who votes and who may stand, as this node knows it from its configuration and its newest ledger."""

from typing import Mapping

from sundog.config.model import Cluster
from sundog.core.ledger.effects import Effect, Journal, Stored
from sundog.core.ledger.events import Boot
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.vote import arbiter, candidacy, voters, watching
from sundog.core.vote.disks import Disks
from sundog.core.vote.paxos import Writer

_ANSWERS_COUNT_FOR = 0.5  # of L: a holder that acknowledged us so lately is one that answers
_FORGOTTEN = "remove /var/sundog/ledger on {node} and restart its coordinator: it comes back with a new life"


class Roll:
    """It keeps `disks` and `arbiter` in step with that. Journal lines go into the list `out`."""

    def __init__(
        self, cluster: Cluster, boot: Boot, stored: Stored, peers: Membership, writer: Writer, out: list[Effect]
    ) -> None:
        self.name = writer.name
        self.life = stored.life
        self._peers = peers
        self._writer = writer
        self._out = out
        self.distrust = stored.distrust or boot.distrust  # why this life never votes again
        self.ledger = stored.ledger  # the newest that the node knows to be chosen
        self.arbiter = arbiter.Arbiter(cluster, self.name, peers)
        self.disks = Disks((), self.name, cluster.timing)
        self.configure(cluster)

    def configure(self, cluster: Cluster) -> None:
        """The nodes and disks of a configuration; disks that it names no more are kept while the ledger may."""
        self._cluster = cluster
        # The cluster has a configuration without this node, which stands for nothing then, nor writes to a disk.
        self.is_out = self.ledger.config_digest not in ("", cluster.digest) and self.name not in self.ledger.members
        self.arbiter.configure(cluster)
        nodes = self._peers.peers
        named = {name for one in self.electorate() for name in one}
        earlier = {*self.disks.by_name, *cluster.retired}
        if self.ledger.voters:
            earlier &= named
        self.disks.follow(sorted({*cluster.holders, *cluster.beating, *earlier}))
        # The nodes that vote by the ledger, and those that the configuration wants to.
        self._electors = named.union(voters.wanted(cluster)).intersection(nodes)
        watches = self.name in candidacy.order(nodes, self._electors)[: candidacy.WATCHERS]
        self.idle = {
            name: watching.WATCH if watches and holder.idle == watching.WAIT else holder.idle
            for name, holder in {**cluster.retired, **cluster.holders}.items()
        }
        self.stagger_s = cluster.timing.timeout_s * candidacy.stagger(
            self.name, nodes, self._electors, voters.needs(self.electorate(), nodes)
        )

    def electors(self, turn: int) -> list[str]:
        """Others of which one may lead next, some a turn (candidacy.electors)."""
        return candidacy.electors(self.rivals(), turn)

    def rivals(self) -> list[str]:
        """Others that may stand: with a vote, or any where passive holders may do alone."""
        return (
            self.nodes()
            if voters.needs(self.electorate(), self._peers.peers)
            else [node for node in self._peers.peers if node != self.name]
        )

    def learned(self, ledger: Ledger) -> None:
        """The node knows of a newer chosen ledger."""
        self.ledger = ledger
        if ledger.distrusted.get(self.name) == self.life and not self.distrust:
            self.distrust = "the cluster has found it to be older than what this node acknowledged"
            self.say_distrust()
        self.configure(self._cluster)

    def electorate(self) -> tuple[voters.Lives, ...]:
        """The sets that vote, as far as this node knows."""
        return voters.in_force(self.ledger, self._writer.configured)

    @property
    def votes(self) -> bool:
        return not self.distrust and voters.votes(self.electorate(), self.name, self.life)

    @property
    def knows_all(self) -> bool:
        """Has the vote file all that earlier runs have begun? One made after a loss has it once the ledger names it."""
        return (
            bool(self.ledger.version)
            and not self.distrust
            and (self.votes or not self.life.endswith(voters.AFTER_LOSS))
        )

    def answering(self, now: float) -> Mapping[str, str]:
        """The holders that acknowledge us at present, with their lives; the arbiter has always its one."""
        found = self._writer.answering(now - _ANSWERS_COUNT_FOR * self._cluster.timing.timeout_s)
        return found if self._cluster.arbiter is None else {**found, voters.ARBITER: voters.PING}

    def ages(self, now: float) -> Mapping[str, float]:
        """Seconds since each holder acknowledged something of this ballot, by its send time."""
        return {name: now - one.at for name, one in self._writer.acknowledged.items()}

    def nodes(self) -> list[str]:
        """The other nodes to write to: those of the ballot's sets too."""
        named = {name for one in self._writer.sets for name in one}.intersection(self._peers.peers)
        return sorted((named | self._electors) - {self.name})

    def say_distrust(self) -> None:
        if self.distrust:
            text = f"{self.name} does not vote: {self.distrust}; {_FORGOTTEN.format(node=self.name)}"
            self._out.append(Journal("VOTE-DISTRUSTED", "error", text, "", self.name))

    def could_win(self, now: float) -> bool:
        """Does this node hear another, or could it be elected without them?"""
        others = set(self._peers.peers) - {self.name}
        return (
            self._peers.hears_any(now, self.name)
            or voters.possible(self.electorate(), others)
            or voters.possible((voters.configured(self._cluster),), others)
        )  # the ledger may be old
