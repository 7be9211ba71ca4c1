"""Numbers the incidents that begin in the same version of the ledger, also across a checkpoint. Pure."""

from typing import Mapping, Optional

from sundog.incident.history_merge import BEFORE_ALL, Entry, Mark, record_key, record_mark


class IncidentIds:
    """`counts` says how often each name was used up to `cut`.

    `given` has the IDs that were allocated up to there, if the history has only a selection of those records.
    """

    def __init__(
        self, cut: Mark = BEFORE_ALL, counts: Mapping[str, int] = {}, given: Optional[Mapping[str, str]] = None
    ) -> None:
        self._cut = cut
        self._counts_at_cut = counts
        self._given = given
        self._counts: dict[str, int] = {}
        self._allocated: list[tuple[Entry, str, int]] = []

    def allocate(self, name: str, entry: Entry) -> str:
        number = self._counts.get(name, 0)
        if record_mark(entry) > self._cut:
            number = max(number, self._counts_at_cut.get(name, 0))
        elif self._given is not None:
            return self._given.get(_identify(entry), f"{name}+0")  # no complete incident has that suffix
        self._counts[name] = number + 1
        self._allocated.append((entry, name, number))
        return _format_id(name, number)

    def count_names(self, cut: Mark) -> dict[str, int]:
        """Return `counts` for a later cut. Only the names of its own version can be used again."""
        counts = dict(self._counts_at_cut) if cut[:2] == self._cut[:2] else {}
        counts.update({name: number + 1 for one, name, number in self._allocated if cut[:2] <= record_mark(one) <= cut})
        return counts

    def list_given(self) -> dict[str, str]:
        allocated = {_identify(entry): _format_id(name, number) for entry, name, number in self._allocated}
        return {**allocated, **(self._given or {})}


def _identify(entry: Entry) -> str:
    return repr(record_key(entry))


def _format_id(name: str, number: int) -> str:
    return f"{name}+{number}" if number else name
