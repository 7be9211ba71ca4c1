"""Tracks the store IDs that voters report to a candidate or leader, and the stores that have lost data."""

from sundog.core.messages.effects import JournalMessage
from sundog.core.vote import voters
from sundog.messages import msg


class StoreIds:
    """The last store ID of each voter, and the store IDs that must not be trusted."""

    def __init__(self) -> None:
        self.by_voter: dict[str, str] = {}  # voter -> the store ID in its last reply
        self.suspects: dict[str, str] = {}  # voter -> a store ID that has lost acknowledged writes
        self._logged: set[tuple[str, str]] = set()  # (voter, unexpected store ID) pairs that are already in the journal

    def record_reply(self, voter: str, store_id: str, electorate: tuple[voters.VoterSet, ...]) -> list[JournalMessage]:
        """Record a voter's store ID. Return a journal entry the first time that it differs from the ledger's.

        Candidates log this too, because the lost vote may be the reason why there is no leader.
        """
        self.by_voter[voter] = store_id
        if electorate and electorate[0].get(voter) == store_id:
            return []
        sets = [voter_set for voter_set in electorate if voter in voter_set]
        if (
            not sets
            or voters.has_vote(sets, voter, store_id)
            or (voter, store_id) in self._logged
            or any(voter_set[voter] == voters.NO_STORE for voter_set in sets)
        ):
            return []
        self._logged.add((voter, store_id))
        return [
            JournalMessage(
                "VOTE-FORGOTTEN",
                "warning",
                msg(
                    "{voter} has a different store ID ({store_id}) from the one in the ledger: it has no vote "
                    "until a leader elected by the other voters adds it again",
                    voter=voter,
                    store_id=store_id,
                ),
                "",
                voter,
            )
        ]

    def mark_suspect(self, voter: str, store_id: str) -> None:
        """Record that this store has asked for a ledger that it had already acknowledged, and so has lost data."""
        self.suspects[voter] = store_id

    def is_suspect(self, voter: str, store_id: str) -> bool:
        return self.suspects.get(voter) == store_id != ""
