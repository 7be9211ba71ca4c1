"""Follows one drill through the events that the drill program prints."""

import asyncio
import contextlib
from collections.abc import Mapping
from typing import Any

from sundog import runtime
from sundog.control.replies.drills import DrillReply, DrillStepInfo
from sundog.health.evidence import DrillResult
from sundog.health.evidence_codec import MALFORMED
from sundog.json_lines import decode_line
from sundog.message_codec import restore
from sundog.messages import msg
from sundog.text import clean

RUNNING = "running"
PASSED = "passed"
FAILED = "failed"
ABORTED = "aborted"
SKIPPED = "skipped"
_MAX_TEXT_CHARS = 2000
#: The results of all groups and nodes travel in one health message.
_MAX_RESULT_CHARS = 300


class DrillProgress:
    """`source` is the node that had the group's newest data when the drill began."""

    def __init__(self, group: str, node: str, source: str, kept: str = "") -> None:
        self.id = runtime.current().random_bytes(8).hex()
        self.group = group
        self.node = node
        self.source = source
        self.kept = kept  # the kept dataset that is tried in place of the last round
        self.outcome = RUNNING
        self.text = ""
        self.aborted = asyncio.Event()
        self._abort_reason = ""
        self._steps: list[DrillStepInfo] = []
        self._current: DrillStepInfo | None = None
        self._verdict: tuple[str, str] | None = None
        self._began_at = runtime.current().monotonic()
        self._ended_at: float | None = None

    @property
    def seconds(self) -> float:
        return round((self._ended_at or runtime.current().monotonic()) - self._began_at, 3)

    def abort(self, reason: str) -> None:
        self._abort_reason = self._abort_reason or reason
        self.aborted.set()

    def take_line(self, line: bytes) -> None:
        """Record an event. Other lines are ignored, because the program may be of a later release."""
        with contextlib.suppress(*MALFORMED, RecursionError):
            event = restore(decode_line(line))
            if event["event"] == "begin":
                self._current = _read_step({**event, "outcome": RUNNING})
            elif event["event"] == "step":
                self._steps.append(_read_step(event))
                self._current = None
            elif event["event"] == "end" and event["outcome"] in (PASSED, FAILED, ABORTED):
                self._verdict = event["outcome"], _read_text(event, "text")

    def finish(self, error: str) -> None:
        """Decide the outcome after the program has ended. A drill without a verdict has not passed."""
        outcome, text = self._verdict or (FAILED, error or msg("the drill program reported no result"))
        if self._abort_reason and outcome != PASSED:
            outcome = ABORTED
            text = self._abort_reason
        elif error and outcome == PASSED:
            outcome = FAILED
            text = error
        self.outcome = outcome
        self.text = text
        self._current = None
        self._ended_at = runtime.current().monotonic()

    def as_result(self) -> DrillResult:
        skipped = sum(step["outcome"] == SKIPPED for step in self._steps)
        text = clean(self.text, _MAX_RESULT_CHARS) if self.outcome == FAILED else ""
        return DrillResult(self.outcome, int(runtime.current().time()), self.seconds, skipped, text)

    def as_reply(self) -> DrillReply:
        return {
            "ok": True,
            "id": self.id,
            "group": self.group,
            "node": self.node,
            "outcome": self.outcome,
            "text": self.text,
            "seconds": self.seconds,
            "steps": list(self._steps),
            "current": self._current,
        }


def _read_text(event: Mapping[str, Any], key: str) -> str:
    return clean(str(event.get(key) or ""), _MAX_TEXT_CHARS)


def _read_step(event: Mapping[str, Any]) -> DrillStepInfo:
    return {
        "step": _read_text(event, "step"),
        "resource": _read_text(event, "resource"),
        "outcome": _read_text(event, "outcome"),
        "seconds": float(event.get("seconds") or 0),
        "text": _read_text(event, "text"),
    }
