"""Compares two texts in roughly linear time.

difflib needs quadratic time for the repetitive lines of a large configuration. A large text is therefore first split at
lines that occur exactly once in both versions, such as the names of groups, and difflib compares only the pieces in
between.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Sequence
from difflib import Match, SequenceMatcher

#: The largest product of two line counts that is passed to difflib: for whole texts, and for one piece.
_SMALL_TEXTS = 1_000_000
_SMALL_PIECES = 250_000

Pair = tuple[int, int]


class LineMatcher(SequenceMatcher):  # type: ignore[type-arg]
    """A SequenceMatcher for two lists of lines."""

    def __init__(self, old: Sequence[str], new: Sequence[str]) -> None:
        super().__init__(None, old, new)
        self._old = old
        self._new = new

    def get_matching_blocks(self) -> list[Match]:
        old = self._old
        new = self._new
        if len(old) * len(new) <= _SMALL_TEXTS:
            return super().get_matching_blocks()
        blocks: list[Match] = []
        for left, right in _equal_lines(old, new):
            last = blocks[-1] if blocks else None
            if last is not None and (last.a + last.size, last.b + last.size) == (left, right):
                blocks[-1] = Match(last.a, last.b, last.size + 1)
            else:
                blocks.append(Match(left, right, 1))
        return [*blocks, Match(len(old), len(new), 0)]


def unified_diff(old: str, new: str, old_name: str, new_name: str, context: int = 3) -> Iterator[str]:
    """Yield the lines that `diff -u` prints."""
    before = old.splitlines()
    after = new.splitlines()
    if before == after:
        return
    yield from (f"--- {old_name}", f"+++ {new_name}")
    for hunk in LineMatcher(before, after).get_grouped_opcodes(context):
        yield f"@@ -{_range(hunk[0][1], hunk[-1][2])} +{_range(hunk[0][3], hunk[-1][4])} @@"
        for kind, begin, end, first, last in hunk:
            yield from ((" " if kind == "equal" else "-") + line for line in before[begin:end])
            yield from ("+" + line for line in after[first:last] if kind != "equal")


def _range(begin: int, end: int) -> str:
    return str(end) if end - begin == 1 else f"{begin + (end > begin)},{end - begin}"


def _equal_lines(old: Sequence[str], new: Sequence[str]) -> Iterator[Pair]:
    """Yield the index pairs of the unchanged lines, in order."""
    left = right = 0
    for end in (*_anchors(old, new), (len(old), len(new))):
        yield from (
            (left + old_index, right + other)
            for old_index, other in _equal_lines_in_piece(old[left : end[0]], new[right : end[1]])
        )
        if end[0] < len(old):
            yield end
        left = end[0] + 1
        right = end[1] + 1


def _equal_lines_in_piece(old: Sequence[str], new: Sequence[str]) -> Iterator[Pair]:
    """Yield the index pairs of a piece's unchanged lines. In a large piece, only the common prefix and suffix count."""
    shorter = min(len(old), len(new))
    head = next((count for count in range(shorter) if old[count] != new[count]), shorter)
    tail = next((count for count in range(shorter - head) if old[-1 - count] != new[-1 - count]), shorter - head)
    yield from ((index, index) for index in range(head))
    inner_old = old[head : len(old) - tail]
    inner_new = new[head : len(new) - tail]
    if 0 < len(inner_old) * len(inner_new) <= _SMALL_PIECES:
        for block in SequenceMatcher(None, inner_old, inner_new).get_matching_blocks():
            yield from ((head + block.a + index, head + block.b + index) for index in range(block.size))
    yield from ((len(old) - count, len(new) - count) for count in range(tail, 0, -1))


def _anchors(old: Sequence[str], new: Sequence[str]) -> list[Pair]:
    """Return the longest run of unique lines that have the same order in both texts (patience sorting)."""
    in_old = Counter(old)
    in_new = Counter(new)
    places = {line: index for index, line in enumerate(new) if in_old[line] == 1 == in_new[line]}
    pairs = [(index, places[line]) for index, line in enumerate(old) if line in places]
    ends: list[int] = []  # for each run length, the smallest index in `new` at which such a run ends
    lasts: list[int] = []  # for each run length, the index of the pair that ends that run
    previous: list[int | None] = []
    for number, (_, place) in enumerate(pairs):
        length = bisect_left(ends, place)
        previous.append(lasts[length - 1] if length else None)
        ends[length : length + 1] = [place]
        lasts[length : length + 1] = [number]
    run = []
    at = lasts[-1] if lasts else None
    while at is not None:
        run.append(pairs[at])
        at = previous[at]
    return run[::-1]
