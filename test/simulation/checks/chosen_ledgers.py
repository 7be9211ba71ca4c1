"""Determines which ledger has been chosen, from the voters' storage alone and without trusting any node.

A voter has accepted a value when it stores the writer's block under (ballot, version), and none of its blocks has begun
a higher ballot (Gafni & Lamport, 2003: phase 2). A value that a majority of voters has accepted is chosen permanently.
"""

from collections.abc import Callable, Iterable, Mapping

from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import Ballot, Block
from sundog.core.vote import voters


class LedgerDiverged(Exception):
    """Two values exist for one version, or for one ballot and version."""


class LedgerChain:
    """The chosen versions of one generation of the ledger.

    `holders` are the voters of the first configuration. `chosen` is called with the previous and the new ledger when a
    version is first chosen. `alive` returns whether a voter still has the storage with a given store ID. `binds` is
    called with a ballot's writer when another voter first accepts the ballot, because that voter waits for the writer
    from then on.
    """

    def __init__(
        self,
        holders: Iterable[str],
        chosen: Callable[[Ledger, Ledger], None],
        alive: Callable[[str, str], bool] = lambda holder, life: True,
        binds: Callable[[str], None] = lambda writer: None,
        first: Ledger | None = None,
    ) -> None:
        self.holders = frozenset(holders)
        self.alive = alive
        self._on_bound = binds
        self.latest = first or Ledger(format=formats.OLDEST)  # `first` is given after a forced quorum
        self.by_version: dict[int, Ledger] = {self.latest.version: self.latest}
        self._on_chosen = chosen
        self._ballots: set[Ballot] = set()  # accepted by a voter other than the writer
        self._accepted: dict[tuple[Ballot, int], set[tuple[str, str]]] = {}
        self._values: dict[tuple[Ballot, int], Ledger] = {}
        self._undecided: dict[tuple[Ballot, int], Ledger] = {}  # the values that are newer than `latest`

    def supersede(self) -> None:
        """Stop reporting chosen versions after a forced quorum. The chain is still checked for divergence."""
        self._listeners = self._on_chosen, self._on_bound
        self._on_chosen = lambda before, after: None
        self._on_bound = lambda writer: None

    def resume(self) -> None:
        """Report chosen versions again, because the forced quorum was abandoned."""
        self._on_chosen, self._on_bound = self._listeners

    def record_node_vote(self, holder: str, life: str, before: dict[str, Block], after: dict[str, Block]) -> None:
        """Record the blocks that a node has just made durable as a voter."""
        for writer, block in after.items():
            old = before.get(writer)
            if old is not None and (block.mbal, block.bal, block.version) < (old.mbal, old.bal, old.version):
                raise LedgerDiverged(f"{holder} has lost version {old.version} of {writer} under {old.bal}")
            if block is not old:
                highest = max((other.mbal for other in after.values()), default=block.mbal)
                self.accept(holder, life, block, highest)

    def record_device_vote(self, holder: str, life: str, block: Block, blocks: tuple[Block, ...]) -> None:
        """Record the blocks that a writer read from a quorum device after it wrote `block`."""
        self.accept(holder, life, block, max((other.mbal for other in blocks), default=block.mbal))

    def accept(self, holder: str, life: str, block: Block, highest: Ballot) -> None:
        if block.ledger is None or block.mbal != block.bal or highest > block.bal:
            return
        if block.bal not in self._ballots and holder != block.writer:
            self._ballots.add(block.bal)
            self._on_bound(block.writer)
        at = (block.bal, block.version)
        value = self._values.setdefault(at, block.ledger)
        if block.version > self.latest.version:
            self._undecided[at] = value
        if value is not block.ledger and value != block.ledger:
            raise LedgerDiverged(f"ballot {block.bal} carries two ledgers of version {block.version}")
        holders = self._accepted.setdefault(at, set())
        if (holder, life) in holders:
            return
        holders.add((holder, life))
        if self._has_majority(value, holders):
            self._record_chosen(block.version, value, f"by {sorted(holders)} under {block.bal}")

    def _has_majority(self, value: Ledger, by: set[tuple[str, str]]) -> bool:
        """Return whether a majority of each voter set that `value` names has accepted it.

        A voter with another store ID counts as another voter.
        """
        if not value.voters:
            return 2 * len({holder for holder, life in by if not life.endswith("+")} & self.holders) > len(self.holders)
        sets = [value.voters, value.next_voters] if value.next_voters else [value.voters]
        return all(2 * len(by & set(voters.items())) > len(voters) for voters in sets)

    def can_lose_voter(self, holder: str) -> bool:
        """Return whether every voter set that may be active keeps a majority if this voter loses its storage."""
        return all(
            value.voters and 2 * len(self._intact_voters(voters) - {holder}) > len(voters)
            for value in self.possible_ledgers()
            for voters in (value.voters, value.next_voters)
            if voters or voters is value.voters
        )

    def possible_ledgers(self) -> list[Ledger]:
        """Return the newest ledger, and the accepted values that may still be chosen after it."""
        return [self.latest, *self._undecided.values()]

    def _intact_voters(self, voters: Mapping[str, str]) -> set[str]:
        return {holder for holder, life in voters.items() if self.alive(holder, life)}

    def _record_chosen(self, version: int, ledger: Ledger, how: str) -> None:
        existing = self.by_version.get(version)
        if existing is None:
            before = self.latest
            self.by_version[version] = ledger
            if version > before.version and voters.ARBITER not in ledger.voters:
                self._set_latest(before, ledger)
        elif existing is not ledger and existing != ledger:
            raise LedgerDiverged(f"version {version} was chosen before with another value; now {how}")

    def follow(self, ledger: Ledger) -> None:
        """Take a leader's ledger as the newest. A ping tie-breaker stores nothing, so no voter can prove otherwise."""
        if self.latest is not ledger:
            self._set_latest(self.latest, ledger)

    def _set_latest(self, before: Ledger, ledger: Ledger) -> None:
        self.latest = ledger
        self._undecided = {at: value for at, value in self._values.items() if at[1] > ledger.version}
        self._on_chosen(before, ledger)

    def why_not_chosen(self, ledger: Ledger) -> str | None:
        """Return why `ledger`, which a node considers chosen, is not chosen; None if it is."""
        if not ledger.version and ledger == Ledger(format=ledger.format, forced=ledger.forced):
            return None  # the node has no ledger, and knows only its generation
        known = self.by_version.get(ledger.version)
        if known is None:
            return f"version {ledger.version} has not been chosen by a majority"
        if known is not ledger and known != ledger:
            return f"version {ledger.version} was chosen with another value"
        return None
