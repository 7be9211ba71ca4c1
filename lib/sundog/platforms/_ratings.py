"""What a problem or error of a check on a group's owner means for the next start of its resource.

A certain failure refuses planned work, so resource/_callers/preflight.py assumes little without a rating.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from enum import Enum, auto

from sundog.errors import SundogError
from sundog.platforms.problems import CodedProblem


class NextStart(Enum):
    """What a problem on a group's owner means for the next start of its resource."""

    UNHARMED = auto()
    MAY_FAIL = auto()
    FAILS_HERE = auto()
    FAILS_EVERYWHERE = auto()


class FailsBecauseOf:
    """The next start is certain to fail because of these paths or datasets. Paths are those of the resource's zone.

    If all of them are on the group's storage, the start fails on every node, and otherwise on this one.
    """

    def __init__(self, *causes: str) -> None:
        self.causes: Sequence[str] = causes


StartRating = NextStart | FailsBecauseOf


def rate[Result: (CodedProblem, SundogError)](result: Result, rating: StartRating) -> Result:
    """Return a check's problem or error with its meaning for the next start. Its first rating stands."""
    vars(result).setdefault("next_start", rating)
    return result


def read_rating(result: object) -> StartRating | None:
    return getattr(result, "next_start", None)


@contextmanager
def rating_errors(rating: StartRating) -> Iterator[None]:
    """Apply `rate` to an error of the block."""
    try:
        yield
    except SundogError as error:
        rate(error, rating)
        raise
