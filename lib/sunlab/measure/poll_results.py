"""Evaluates the poller's log: when a service stopped responding, when it was back, and which writes it acknowledged."""

import json
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class PollResult:
    at: float  # when the poll was sent, in seconds since the epoch
    done: float  # when the poll was answered or failed
    service: str
    number: int | None  # the number of the write; None for a read
    ok: bool
    by: str  # the host that responded, or the error


def read(path: Path) -> list[PollResult]:
    """Return all results so far, in the order of sending. An incomplete last line is ignored."""
    answers = []
    for line in path.read_text(encoding="utf-8").splitlines(keepends=True):
        if line.endswith("\n"):
            row = json.loads(line)
            answers.append(PollResult(row["at"], row["done"], row["service"], row["n"], row["ok"], row["by"]))
    return sorted(answers, key=lambda answer: answer.at)


def first_response_time(answers: list[PollResult], service: str, after: float) -> float | None:
    """Return the time of the first response to a poll that was sent after `after`."""
    return min((a.done for a in answers if a.service == service and a.ok and a.at > after), default=None)


def downtime(answers: list[PollResult], service: str, begin: float, end: float) -> float:
    """Return the longest gap between two successful responses from `begin` to `end`, in seconds."""
    good = sorted(a.done for a in answers if a.service == service and a.ok and begin <= a.done <= end)
    moments = [begin, *good, end]
    return max(later - earlier for earlier, later in zip(moments, moments[1:]))


def acknowledged_writes(answers: list[PollResult], service: str) -> set[int]:
    """Return the numbers of the writes that the service has acknowledged."""
    return {a.number for a in answers if a.service == service and a.ok and a.number is not None}
