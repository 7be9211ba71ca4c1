"""Numbers the incidents that begin in the same version of the ledger, also across a checkpoint. Pure."""

from collections.abc import Mapping

from sundog.incident.history_merge import BEFORE_ALL, Entry, Mark, record_key, record_mark

#: A checkpoint remembers this many names that earlier versions have used repeatedly.
_MAX_REPEATED_NAMES = 500


class IncidentIds:
    """Allocates the IDs of incidents: a name, with a number if an earlier incident has the same name.

    `counts` says how often each name was used up to `cut`.
    `given` has the IDs that were allocated up to there, if the history has only a selection of those records.
    """

    def __init__(
        self, cut: Mark = BEFORE_ALL, counts: Mapping[str, int] = {}, given: Mapping[str, str] | None = None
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

    def skip_rotated(self) -> bool:
        """Begin again after the numbers of the incidents that rotation has dropped. Return False if there are none."""
        found = self._count_up_to(self._cut)
        dropped = {name: self._counts_at_cut.get(name, 0) - count for name, count in found.items()}
        if all(count <= 0 for count in dropped.values()):
            return False
        self._counts = {name: max(count, 0) for name, count in dropped.items()}
        self._allocated = []
        return True

    def count_names(self, cut: Mark) -> dict[str, int]:
        """Return `counts` for a later cut: the names of its version, and those that `skip_rotated` may need."""
        counts = {**self._counts_at_cut, **self._count_up_to(cut)}
        needed = sorted(name for name, count in counts.items() if count > 1 or _parse_version(name) == cut[1])
        return {name: counts[name] for name in sorted(needed, key=_parse_version)[-_MAX_REPEATED_NAMES:]}

    def _count_up_to(self, cut: Mark) -> dict[str, int]:
        return {name: number + 1 for entry, name, number in self._allocated if record_mark(entry) <= cut}

    def list_given(self) -> dict[str, str]:
        allocated = {_identify(entry): _format_id(name, number) for entry, name, number in self._allocated}
        return {**allocated, **(self._given or {})}


def _parse_version(name: str) -> int:
    return int(name.partition("-")[0] or 0)


def _identify(entry: Entry) -> str:
    return repr(record_key(entry))


def _format_id(name: str, number: int) -> str:
    return f"{name}+{number}" if number else name
