"""What is said of one code of the journal."""

from typing import NamedTuple

NOTICE = "notice"
WARNING = "warning"
ERROR = "error"


class Code(NamedTuple):
    """`who` has it in its journal; `happened` and `remedy` are Markdown; an empty remedy: nothing is to be done."""

    number: int
    severity: str
    who: str
    happened: str
    remedy: str = ""
