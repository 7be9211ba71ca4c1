"""The definition of one journal code."""

from typing import NamedTuple

NOTICE = "notice"
WARNING = "warning"
ERROR = "error"


class JournalCode(NamedTuple):
    """One journal code. `who` names the node that logs it.

    `happened` and `remedy` are Markdown. An empty remedy means that no action is needed.
    """

    number: int
    severity: str
    who: str
    happened: str
    remedy: str = ""
