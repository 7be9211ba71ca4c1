"""Keeps a node's way back to the generation that it has left, and its list of abandoned generations (rule 16).

A node casts no vote in a generation after it has left it. If it returns with the vote that it had then, the other
voters see no more than a node that was cut off and has restarted.
"""

from collections.abc import Container, Iterable
from dataclasses import replace

from sundog.config.model import Cluster
from sundog.core.ledger.forced_quorum_generations import MAX_ABANDONED, Abandonment
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import FormerVote, VoteState
from sundog.core.messages.frames import Block
from sundog.core.vote import paxos
from sundog.core.vote.voting import Voting


def is_own_device(cluster: Cluster, device: str, survivors: Container[str]) -> bool:
    """Return whether the device is at a site of these nodes, and so is cut off together with them."""
    return any(node in survivors for node in cluster.sites.get(cluster.device_sites.get(device, ""), ()))


class FormerGeneration:
    """The node stores `vote` and `abandoned` whenever they are replaced."""

    def __init__(self, stored: VoteState) -> None:
        self.vote = stored.former
        self.abandoned = stored.abandoned

    def keep_vote(self, voting: Voting, config_digest: str) -> None:
        """Keep the vote before the node leaves its generation, if every node can learn of an abandonment."""
        ledger = voting.roll.ledger
        newest = paxos.newest_block(voting.blocks.values())
        # No election reads the older ledgers, and the vote file has no room for all of them twice.
        blocks = {
            writer: block if block is newest or writer == voting.name else block.with_ledger(None)
            for writer, block in voting.blocks.items()
        }
        self.vote = FormerVote(blocks, voting.highest, ledger, voting.roll.distrust, config_digest)

    def note_contact(self, name: str, ledger: Ledger) -> None:
        """Record that a node or a quorum device has been heard, and so may have heard this node."""
        if self.vote is not None and not self.vote.contact and ledger.forced and name not in ledger.forced.survivors:
            self.vote = replace(self.vote, contact=name)

    def note_device_read(self, cluster: Cluster, device: str, blocks: Iterable[Block], ledger: Ledger) -> None:
        """Record a contact. A device at the survivors' own site counts only once another node has written to it."""
        if self.vote is None or self.vote.contact or ledger.forced is None:
            return
        survivors = ledger.forced.survivors
        writes = sum(block.counter for block in blocks if block.writer not in survivors)
        if not is_own_device(cluster, device, survivors) or self.vote.foreign_writes.get(device, writes) != writes:
            self.note_contact(device, ledger)
        elif device not in self.vote.foreign_writes:
            self.vote = replace(self.vote, foreign_writes={**self.vote.foreign_writes, device: writes})

    def follow_ledger(self, ledger: Ledger, generation: int) -> None:
        """Learn from a chosen ledger. `generation` is the latest that this node has heard of."""
        survivors = tuple(sorted(ledger.forced.survivors)) if ledger.forced else ()
        self.learn(
            Abandonment(abandoned, survivors if abandoned == ledger.generation else ())
            for abandoned in ledger.abandoned
        )
        if self.vote is not None and ledger.generation == generation and ledger.rejoined:
            self.vote = None

    def learn(self, heard: Iterable[Abandonment]) -> None:
        news = [abandonment for abandonment in heard if not self.is_abandoned(abandonment.generation)]
        if news:
            self.abandoned = tuple(
                sorted((*self.abandoned, *news), key=lambda abandonment: abandonment.generation)[-MAX_ABANDONED:]
            )

    def is_abandoned(self, generation: int) -> bool:
        return bool(self.abandoned) and any(abandonment.generation == generation for abandonment in self.abandoned)

    def list_unrecorded(self, ledger: Ledger) -> tuple[Abandonment, ...]:
        """Return the abandoned generations that the other nodes cannot learn from this ledger."""
        return tuple(abandonment for abandonment in self.abandoned if abandonment.generation not in ledger.abandoned)

    def restore(self, stored: VoteState) -> VoteState:
        """Return the state with the former vote. Without one, the node continues as after the loss of its vote file."""
        vote = self.vote
        if vote is None:
            return VoteState(incarnation=stored.incarnation, abandoned=self.abandoned)
        return replace(
            stored,
            blocks=vote.blocks,
            highest_ballot=vote.highest_ballot,
            ledger=vote.ledger,
            distrust=stored.distrust or vote.distrust,
            former=None,
            abandoned=self.abandoned,
        )
