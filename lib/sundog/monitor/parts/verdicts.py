"""What a conversation with a server may come to besides a good answer, and how its words are quoted."""

from typing import Union

from sundog.errors import SundogError
from sundog.text import masked, printable, shorten

LONGEST_QUOTE = 120
_LONGEST_READ = 4096


class NotServed(SundogError):
    """The server says no, or is not there."""


class NotTold(SundogError):
    """Whether it serves is not known. `silent`: it has not said one byte; `tells`: an operator has to correct this."""

    def __init__(self, what: str, remedy: str = "", silent: bool = False, tells: bool = False) -> None:
        super().__init__(what, remedy)
        self.silent = silent
        self.tells = tells


class Missing(NotTold):
    """The server lacks the page, share, entry or table. That is bad if the same question has been good before."""

    def __init__(self, what: str, remedy: str = "") -> None:
        super().__init__(what, remedy, tells=True)


class Stalled(NotTold):
    """It has begun to answer and then stood still: a hang, or heavy load."""


class Untrusted(SundogError):
    """Its certificate is not what a client trusts."""


def shown(said: Union[bytes, str]) -> str:
    """What a server has said, as a message may quote it."""
    start = said[:_LONGEST_READ]
    text = start.decode("utf-8", "replace") if isinstance(start, bytes) else start
    return f"'{shorten(masked(printable(text).strip()), LONGEST_QUOTE)}'"


def foreign(said: bytes, language: str) -> NotTold:
    return NotTold(f"it does not speak {language}: it says {shown(said)}", "correct the monitor's port", tells=True)
