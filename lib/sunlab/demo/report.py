"""The demo's measurements, as a readable timeline and as JSON."""

import json
from dataclasses import dataclass, field
from typing import Any

from sunlab.demo.shop import TIMEOUT_S


@dataclass
class Report:
    detected_s: float | None = None  # from the power cut until the cluster detects it
    first_answer_s: float | None = None  # from the power cut to the first successful poll
    downtime_s: float | None = None  # the longest gap between two responses during the switchover
    rejoined: bool = False
    double_active: int = -1  # times that a resource was seen active on two nodes; -1 if not measured
    lost_writes: int = -1  # acknowledged writes that are missing; -1 if not measured
    acknowledged: int = 0
    answers: int = 0
    samples: int = 0
    failover: list[tuple[str, float | None]] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)

    @property
    def beyond_timeout_s(self) -> float | None:
        return None if self.first_answer_s is None else self.first_answer_s - TIMEOUT_S

    def data(self) -> dict[str, Any]:
        return {
            "timeout_s": TIMEOUT_S,
            "failover": {
                "detected_s": rounded(self.detected_s),
                "first_answer_s": rounded(self.first_answer_s),
                "beyond_timeout_s": rounded(self.beyond_timeout_s),
                "timeline": {what: rounded(at) for what, at in self.failover},
            },
            "move": {"downtime_s": rounded(self.downtime_s)},
            "rejoined": self.rejoined,
            "double_active": self.double_active,
            "lost_writes": self.lost_writes,
            "acknowledged_writes": self.acknowledged,
            "problems": self.problems,
        }

    def json(self) -> str:
        return json.dumps(self.data(), indent=2) + "\n"

    def failed_checks(self) -> list[str]:
        """Return a message for each check that failed. The list is empty after a good run."""
        failures = list(self.problems)
        if self.first_answer_s is None:
            failures.append("group web did not respond again after its owner lost power")
        if self.downtime_s is None:
            failures.append("the switchover of db was not measured")
        if not self.rejoined:
            failures.append("the failed node did not rejoin the cluster cleanly")
        if self.double_active != 0:
            failures.append(f"a resource was seen active on two nodes {self.double_active} times")
        if self.acknowledged == 0:
            failures.append("no write was acknowledged, so data loss could not be checked")
        if self.lost_writes != 0:
            failures.append(f"{self.lost_writes} acknowledged writes were lost")
        return failures

    def lines(self) -> list[str]:
        rows = [f"  {'power cut':<28} 0.000 s"]
        rows += [f"  {what:<28} {format_seconds(at)}" for what, at in self.failover]
        return [
            "failover of web, from the power cut of its owner:",
            *rows,
            f"  time beyond the timeout of {TIMEOUT_S:g} s: {format_seconds(self.beyond_timeout_s)}",
            f"switchover of db: downtime {format_seconds(self.downtime_s)}",
            f"the failed node rejoined cleanly: {'yes' if self.rejoined else 'NO'}",
            f"active on two nodes at once: {self.double_active} of {self.samples} samples",
            f"acknowledged writes lost: {self.lost_writes} of {self.acknowledged}",
        ]


def rounded(value: float | None) -> float | None:
    return None if value is None else round(value, 3)


def format_seconds(value: float | None) -> str:
    return "   -" if value is None else f"{value:.3f} s"
