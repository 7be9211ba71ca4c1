"""The measurements of `bin/demo --replicated`, as text and as JSON."""

import json
from dataclasses import dataclass, field
from typing import Any

from sunlab.demo.report import format_seconds, rounded


@dataclass
class ReplicatedReport:
    """A value is None if the demo has ended before it was measured."""

    max_loss_s: float | None = None
    downtime_s: float | None = None  # the longest gap between two responses during the switchover
    lost_in_switchover: int | None = None
    first_answer_s: float | None = None  # from the power cut to the first successful poll
    lost_writes: int | None = None  # acknowledged writes that the last owner lacks
    lost_s: float | None = None  # from the sending of the oldest of them to the power cut
    kept: str | None = None  # the dataset in which the old owner keeps what it had not sent
    kept_writes: int = 0  # the lost writes that were found there
    rejoined: bool = False
    double_active: int | None = None
    acknowledged: int = 0
    samples: int = 0
    problems: list[str] = field(default_factory=list)

    def data(self) -> dict[str, Any]:
        return {
            "max_loss_s": self.max_loss_s,
            "move": {"downtime_s": rounded(self.downtime_s), "lost_writes": self.lost_in_switchover},
            "failover": {"first_answer_s": rounded(self.first_answer_s), "lost_s": rounded(self.lost_s)},
            "kept": {"dataset": self.kept, "writes": self.kept_writes},
            "rejoined": self.rejoined,
            "double_active": self.double_active,
            "lost_writes": self.lost_writes,
            "acknowledged_writes": self.acknowledged,
            "problems": self.problems,
        }

    def json(self) -> str:
        return json.dumps(self.data(), indent=2) + "\n"

    def failed_checks(self) -> list[str]:
        """Return a message for each check that failed. A failover may lose the writes of `max_loss`, and no more."""
        failures = list(self.problems)
        if self.lost_in_switchover:
            failures.append(f"the switchover lost {self.lost_in_switchover} acknowledged writes")
        if self.double_active:
            failures.append(f"the address was seen on two nodes {self.double_active} times")
        if not self.rejoined:
            failures.append("the failed node did not rejoin the cluster cleanly")
        if not self.acknowledged or self.lost_s is None or self.max_loss_s is None:
            failures.append("data loss could not be checked")
        elif self.lost_s > self.max_loss_s:
            failures.append(f"the writes of {self.lost_s:.3f} s were lost, but max_loss is {self.max_loss_s:g} s")
        if self.lost_writes and self.kept_writes < self.lost_writes:
            failures.append(f"the failed node has kept only {self.kept_writes} of the {self.lost_writes} lost writes")
        return failures

    def lines(self) -> list[str]:
        lines = [
            f"switchover of db: downtime {format_seconds(self.downtime_s)}; "
            f"acknowledged writes lost: {_format_count(self.lost_in_switchover)}",
            f"failover of db: first response {format_seconds(self.first_answer_s)} after the power cut",
            f"the failed node rejoined as a standby: {'yes' if self.rejoined else 'NO'}",
            f"address on two nodes at once: {_format_count(self.double_active)} of {self.samples} samples",
            f"acknowledged writes lost: {_format_count(self.lost_writes)} of {self.acknowledged}",
        ]
        if self.lost_writes:
            lines.append(
                f"  they are from the last {format_seconds(self.lost_s)} before the power cut; "
                f"max_loss allows {self.max_loss_s:g} s"
            )
        if self.kept:
            lines.append(f"  {self.kept_writes} of them are in {self.kept} on the failed node, until you discard it")
        return lines


def _format_count(count: int | None) -> str:
    return "-" if count is None else str(count)
