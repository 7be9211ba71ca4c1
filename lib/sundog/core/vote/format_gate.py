"""Keeps a node out of a cluster that may still have nodes of a release before its predecessor.

A release works only with its predecessor, whose format is `formats.OLDEST`. A ledger of an earlier format means that
some node may run an older release, which would misread what this one sends and stores. The gate is then closed: the
node sends only heartbeats. It neither votes nor leads, takes no lease, starts no group, and only reads its quorum
devices.

The gate opens when the node sees a ledger of that format or a later one, or when every node has advertised such a
format. So a cluster that was stopped in any format starts again, and its first leader raises the format. A forced
quorum is the way out if a node never returns, because its first ledger has at least that format.

A node behind the gate still follows a leader, and reports that it can start no group. A leader of the previous release
raises the format only after it has admitted every node.
"""

from collections.abc import Iterable

from sundog.core.ledger._features import is_obsolete
from sundog.core.ledger._node_readiness import advertised_format
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.messages.effects import Effect, Send, WriteDisk
from sundog.core.messages.frames import Block, Blocks, Body, Elected, Heartbeat, LedgerIs, Write


class FormatGate:
    """Tracks the formats of the ledger and of the other nodes, and decides whether this node must wait."""

    def __init__(self, name: str, peers: Membership) -> None:
        self._peers = peers
        self._format = 0  # the highest of any ledger that is not empty; 0 before the first
        self._upgraded = {name}  # the nodes whose last heartbeat has advertised a format that is not obsolete
        self.has_obsolete_ledger = False

    @property
    def is_closed(self) -> bool:
        return self.has_obsolete_ledger and bool(self.list_awaited_nodes())

    def list_awaited_nodes(self) -> list[str]:
        """Return the nodes that keep the gate closed."""
        return sorted(self._peers.peers.keys() - self._upgraded) if self.has_obsolete_ledger else []

    def record_ledger(self, ledger: Ledger | None) -> None:
        """Record a ledger. It need not be chosen, because a leader proposes only a format that all nodes support."""
        if ledger is not None and ledger.version:
            self._format = max(self._format, ledger.format)
            self.has_obsolete_ledger = is_obsolete(self._format)

    def record_blocks(self, blocks: Iterable[Block]) -> None:
        for block in blocks:
            self.record_ledger(block.ledger)

    def screen_frame(self, sender: str, body: Body) -> bool:
        """Record what the frame says about formats, and return whether the node may handle it."""
        if isinstance(body, Heartbeat):
            if is_obsolete(advertised_format(body.not_ready or {})):
                self._upgraded.discard(sender)  # it may have booted an earlier boot environment
            else:
                self._upgraded.add(sender)
        elif isinstance(body, Write):
            self.record_ledger(body.block.ledger)
        elif isinstance(body, Blocks):
            self.record_blocks(body.blocks)
        return not self.is_closed or isinstance(body, (Heartbeat, Elected, LedgerIs))

    def screen_effects(self, effects: list[Effect]) -> list[Effect]:
        """Return a copy of the effects, without the frames and the writes to devices that a closed gate forbids."""
        if not self.is_closed:
            return effects.copy()
        return [effect for effect in effects if not _is_forbidden(effect)]


def _is_forbidden(effect: Effect) -> bool:
    if isinstance(effect, Send):
        return not isinstance(effect.body, Heartbeat)
    return isinstance(effect, WriteDisk) and effect.block is not None
