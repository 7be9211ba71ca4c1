"""Tracks the store IDs that voters report to a candidate or leader, and the stores that have lost data."""

from sundog.core.ledger.effects import Journal
from sundog.core.vote import voters


class Memories:
    """The last store ID of each voter, and the store IDs that must not be trusted."""

    def __init__(self) -> None:
        self.lives: dict[str, str] = {}  # voter -> the store ID in its last reply
        self.suspects: dict[str, str] = {}  # voter -> a store ID that has lost acknowledged writes
        self._told: set[tuple[str, str]] = set()  # (voter, unexpected store ID) pairs that are already in the journal

    def answered(self, voter: str, store_id: str, electorate: tuple[voters.Lives, ...]) -> list[Journal]:
        """Record a voter's store ID. Return a journal entry the first time that it differs from the ledger's.

        Candidates log this too, because the lost vote may be the reason why there is no leader.
        """
        self.lives[voter] = store_id
        sets = [voter_set for voter_set in electorate if voter in voter_set]
        if (
            not sets
            or voters.votes(sets, voter, store_id)
            or (voter, store_id) in self._told
            or any(voter_set[voter] == voters.NOBODY for voter_set in sets)
        ):
            return []
        self._told.add((voter, store_id))
        return [
            Journal(
                "VOTE-FORGOTTEN",
                "warning",
                f"{voter} has a different store ID ({store_id}) from the one in the ledger: it has no vote until a "
                "leader elected by the other voters adds it again",
                "",
                voter,
            )
        ]

    def suspect(self, voter: str, store_id: str) -> None:
        """Record that this store has asked for a ledger that it had already acknowledged, and so has lost data."""
        self.suspects[voter] = store_id

    def is_suspect(self, voter: str, store_id: str) -> bool:
        return self.suspects.get(voter) == store_id != ""
