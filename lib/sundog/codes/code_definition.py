"""The definition of one journal code."""

import re
from typing import NamedTuple

NOTICE = "notice"
WARNING = "warning"
ERROR = "error"


class JournalCode(NamedTuple):
    """One journal code. `who` names the node that logs it.

    `happened` is Markdown for the manual. `remedy` is a message, and is empty if no action is needed.
    """

    number: int
    severity: str
    who: str
    happened: str
    remedy: str = ""

    @property
    def remedy_markdown(self) -> str:
        """The remedy with its quoted commands as code."""
        return re.sub(r"(?<!\w)'([^']+)'(?!\w)", r"`\1`", self.remedy)
