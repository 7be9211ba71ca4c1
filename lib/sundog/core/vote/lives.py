"""What a candidate and leader learns of the vote holders' memories: which life answers, and which has forgotten."""

from sundog.core.ledger.effects import Journal
from sundog.core.vote import voters


class Memories:
    def __init__(self) -> None:
        self.lives: dict[str, str] = {}  # holder -> the life that answered last
        self.suspects: dict[str, str] = {}  # lives that have forgotten what they acknowledged
        self._told: set[tuple[str, str]] = set()  # holders of another life, and that life

    def answered(self, holder: str, life: str, electorate: tuple[voters.Lives, ...]) -> list[Journal]:
        """Say once of a holder that it has lost what it kept, when a candidate meets it: no leader may be there to."""
        self.lives[holder] = life
        sets = [one for one in electorate if holder in one]
        if (
            not sets
            or voters.votes(sets, holder, life)
            or (holder, life) in self._told
            or any(one[holder] == voters.NOBODY for one in sets)
        ):
            return []
        self._told.add((holder, life))
        return [
            Journal(
                "VOTE-FORGOTTEN",
                "warning",
                f"{holder} has another life ({life}) than the ledger names: it "
                "has no vote until a leader, chosen by the others, takes it in again",
                "",
                holder,
            )
        ]

    def suspect(self, holder: str, life: str) -> None:
        """This life asks for what it had acknowledged: what it keeps is older than it said."""
        self.suspects[holder] = life

    def is_suspect(self, holder: str, life: str) -> bool:
        return self.suspects.get(holder) == life != ""
