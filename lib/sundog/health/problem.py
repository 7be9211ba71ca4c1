"""A health problem, the order of problems, and the overall health that follows from them."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple, Optional

from sundog.health.problem_codes import CRITICAL, DEGRADED, OK, PROBLEM_TYPES, STOPPED
from sundog.messages import msg

_RANKS = {code: rank for rank, code in enumerate(PROBLEM_TYPES)}
_MAX_NAMES = 6

#: Code, name of the subject, and node or "". It identifies a problem while the problem lasts.
Key = tuple[str, str, str]
#: An `action` with its fields. docs/reference/health.md lists them.
NextStep = Mapping[str, str]


class Problem(NamedTuple):
    """One problem. `name` names its subject, and `planned` is true if it follows from an operator's request.

    `occurrences` is 0 for a problem whose repetitions are not counted. The fields after it are conclusions that each
    node draws by itself, so reports omit them.
    """

    code: str
    name: str
    node: str | None
    message: str
    remedy: str
    group: str | None = None
    planned: bool = False
    occurrences: int = 0
    is_critical: bool = False  # whatever the severity of its code
    site: Mapping[str, Any] | None = None  # as in the status
    caused_by: str | None = None  # the `id` of its root cause
    next_step: NextStep | None = None
    commands: tuple[Mapping[str, str | None], ...] = ()  # as in the status
    is_overdue: bool = False  # its delay has passed while it was planned, so an alert is due at once
    resource: str = ""  # the resource that `message` is about, if the rest of its group is not concerned
    filling_pool: Optional["Problem"] = None  # of a check's warning: what it is if no other check reports that pool

    @property
    def id(self) -> str:
        return f"{self.code}/{PROBLEM_TYPES[self.code].subject}/{self.name}" + (f"@{self.node}" if self.node else "")

    @property
    def key(self) -> Key:
        return self.code, self.name, self.node or ""

    @property
    def onset_key(self) -> Key:
        """The problem of a single resource keeps its age when it changes between its two codes."""
        return ("application-down", f"{self.group}.{self.resource}", "") if self.resource else self.key

    @property
    def severity(self) -> str:
        return CRITICAL if self.is_critical else PROBLEM_TYPES[self.code].severity

    def as_json(self, since: float, since_s: float) -> dict[str, Any]:
        """Return the problem as the status has it.

        `since` is in seconds since the epoch; `since_s` is the monotonic age.
        """
        kind = PROBLEM_TYPES[self.code]
        return {
            "code": self.code,
            "severity": self.severity,
            "subject": {"kind": kind.subject, "name": self.name},
            "node": self.node,
            "group": self.group,
            "since": since,
            "since_s": round(since_s, 1),
            "message": self.message,
            "remedy": self.remedy,
            "planned": self.planned,
            "incident": kind.incident,
            "alert_after_s": 0 if self.is_overdue else kind.alert_after_s,
            "id": self.id,
            "caused_by": self.caused_by,
            "next_step": self.next_step,
            "commands": list(self.commands),
            **({"site": self.site} if self.site else {}),
            **({"resource": self.resource} if self.resource else {}),
            **({"count": self.occurrences} if self.occurrences else {}),
        }


class Notice(NamedTuple):
    """A risk that has no severity, and does not change the health."""

    code: str
    message: str
    remedy: str


def sort_worst_first(problems: Iterable[Problem]) -> list[Problem]:
    """Sort the problems in the order of the catalogue. Of several with the same key, only the first is kept."""
    unique: dict[Key, Problem] = {}
    for problem in problems:
        unique.setdefault(problem.key, problem)
    return sorted(unique.values(), key=lambda problem: (not problem.is_critical, _RANKS[problem.code], problem.key))


def overall_health(problems: Sequence[Problem]) -> str:
    """Return ok, degraded, critical or stopped. Only a cluster without any problem is ok."""
    if any(problem.severity == CRITICAL for problem in problems):
        return CRITICAL
    if any(problem.code == "cluster-stopped" for problem in problems):
        return STOPPED
    return DEGRADED if problems else OK


def join_names(names: Sequence[str]) -> str:
    """Join names for a message. A long list is cut off, and ends with the number of omitted names."""
    if len(names) <= _MAX_NAMES:
        return ", ".join(names)
    return msg("{names} and {count} more", names=", ".join(names[: _MAX_NAMES - 1]), count=len(names) - _MAX_NAMES + 1)
