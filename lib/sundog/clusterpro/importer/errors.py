"""The faults for which an input is refused as a whole."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from sundog.errors import ConfigProblem
from sundog.messages import join, msg

MAX_SHOWN = 50


class InputFault(NamedTuple):
    """One fault of clp.conf. Lines and columns count from 1."""

    code: str
    line: int
    column: int
    text: str
    remedy: str


class InputRefused(ConfigProblem):
    """The input cannot be converted. `faults` has the reasons in the order of the file."""

    def __init__(self, file: str, faults: Sequence[InputFault]) -> None:
        self.file = file
        self.faults = sorted(set(faults), key=lambda fault: (fault.line, fault.column, fault.text))
        first = self.faults[0]
        problems: list[dict[str, Any]] = [{"file": file, **fault._asdict()} for fault in self.faults]
        super().__init__(
            msg("{file}:{line}:{column}: {text}", file=file, line=first.line, column=first.column, text=first.text),
            first.remedy,
            fields={"problems": problems},
        )

    def __str__(self) -> str:
        lines = [
            msg(
                "{file}:{line}:{column}: {text}; {remedy}",
                file=self.file,
                line=fault.line,
                column=fault.column,
                text=fault.text,
                remedy=fault.remedy,
            )
            for fault in self.faults
        ]
        if len(lines) > MAX_SHOWN:
            lines[MAX_SHOWN:] = [msg("and {count} more", count=len(lines) - MAX_SHOWN)]
        return join("\n", lines)
