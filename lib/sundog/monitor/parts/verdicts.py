"""The errors with which a monitor reports a bad or unknown result, and the quoting of server output in messages."""

from typing import Union

from sundog.errors import SundogError
from sundog.text import masked, printable, shorten

LONGEST_QUOTE = 120
_LONGEST_READ = 4096


class NotServed(SundogError):
    """The server reports a failure or is not running. The result is bad."""


class NotTold(SundogError):
    """The check gave no evidence of health or failure. The result is unknown.

    `silent` is True if the server sent no byte at all. `tells` is True if an operator must correct the problem, which
    is then also reported as a warning.
    """

    def __init__(self, what: str, remedy: str = "", silent: bool = False, tells: bool = False) -> None:
        super().__init__(what, remedy)
        self.silent = silent
        self.tells = tells


class Missing(NotTold):
    """The server lacks the page, share, entry or table. The result is bad if the same check has been good before."""

    def __init__(self, what: str, remedy: str = "") -> None:
        super().__init__(what, remedy, tells=True)


class Stalled(NotTold):
    """The server began to respond and then stopped, because it hangs or is under heavy load."""


class Untrusted(SundogError):
    """Clients would not trust the server's certificate."""


def shown(received: Union[bytes, str]) -> str:
    """Return server output quoted for a message: printable, shortened, and with secrets masked."""
    start = received[:_LONGEST_READ]
    text = start.decode("utf-8", "replace") if isinstance(start, bytes) else start
    return f"'{shorten(masked(printable(text).strip()), LONGEST_QUOTE)}'"


def foreign(received: bytes, protocol: str) -> NotTold:
    return NotTold(
        f"the server does not speak {protocol}: it sent {shown(received)}", "correct the monitor's port", tells=True
    )
