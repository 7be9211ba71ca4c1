"""Problems found in a configuration, with their positions, and the exception that carries them."""

from typing import Any, NamedTuple

from sundog.errors import ConfigProblem
from sundog.messages import join, msg

ERROR = "error"
WARNING = "warning"
RISK = "risk"
SEVERITY_LABELS = {ERROR: msg("error"), WARNING: msg("warning"), RISK: msg("risk")}


class SourcePosition(NamedTuple):
    """A position in the file. Lines and columns count from 1."""

    line: int
    column: int


class Problem(NamedTuple):
    """One finding. An ERROR makes the file unusable; a WARNING or a RISK is left to the operator's judgement."""

    severity: str
    file: str
    mark: SourcePosition
    text: str
    remedy: str = ""

    def __str__(self) -> str:
        line = msg(
            "{file}:{line}:{column}: {severity}: {text}",
            file=self.file,
            line=self.mark.line,
            column=self.mark.column,
            severity=SEVERITY_LABELS.get(self.severity, self.severity),
            text=self.text,
        )
        return msg("{line}; {remedy}", line=line, remedy=self.remedy) if self.remedy else line

    def plain(self) -> dict[str, Any]:
        """Return the problem as a dictionary for JSON output."""
        return {
            "severity": self.severity,
            "file": self.file,
            "line": self.mark.line,
            "column": self.mark.column,
            "text": self.text,
            "remedy": self.remedy,
        }


class ConfigError(ConfigProblem):
    """The configuration cannot be used. `problems` has all errors and warnings in the file's order."""

    def __init__(self, problems: tuple[Problem, ...], said: str | None = None) -> None:
        errors = [problem for problem in problems if problem.severity == ERROR]
        super().__init__(str(errors[0]) if errors else msg("the configuration cannot be used"), said=said)
        self.problems = problems

    def __str__(self) -> str:
        return join("\n", map(str, self.problems))
