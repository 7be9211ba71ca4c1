"""The events that a drill reports, one JSON object on each line."""

import contextlib
import os
import time
from collections.abc import Callable
from typing import Any

from sundog.errors import SundogError
from sundog.json_lines import encode_line
from sundog.message_codec import attach
from sundog.messages import msg, text_of
from sundog.text import clean

PASSED = "passed"
FAILED = "failed"
SKIPPED = "skipped"
ABORTED = "aborted"
MAX_TEXT_LENGTH = 600


class NotTried(Exception):
    """A step is left out, usually because it cannot be isolated. The argument is the reason."""


class DrillReporter:
    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self.failures: list[str] = []
        self.skip_reasons: dict[str, str] = {}  # by resource

    def send(self, **event: Any) -> None:
        """Write an event. A reader that has gone must not prevent the removal."""
        if "text" in event:
            event["text"] = clean(event["text"], MAX_TEXT_LENGTH)
        with contextlib.suppress(OSError):
            os.write(self._descriptor, encode_line(attach(event)))

    def end_step(self, step: str, resource: str, outcome: str, text: str, seconds: float = 0.0) -> None:
        if outcome == FAILED:
            self.failures.append(msg("{resource}: {text}", resource=resource, text=text))
        elif outcome == SKIPPED:
            self.skip_reasons.setdefault(resource, text)
        self.send(event="step", step=step, resource=resource, outcome=outcome, seconds=round(seconds, 2), text=text)

    def run_step(self, step: str, resource: str, action: Callable[[], str]) -> bool:
        """Run and report an action, which returns its description. Return whether it has passed."""
        self.send(event="begin", step=step, resource=resource)
        began_at = time.monotonic()
        try:
            outcome, text = PASSED, action()
        except NotTried as reason:
            outcome, text = SKIPPED, str(reason)
        except SundogError as error:
            # The remedy would name logs and zones that are gone when the operator reads it.
            outcome, text = (
                FAILED,
                msg("{what}: {output}", what=error.what, output=error.said) if error.said else error.what,
            )
        except OSError as error:
            outcome, text = FAILED, text_of(error)
        self.end_step(step, resource, outcome, text, time.monotonic() - began_at)
        return outcome == PASSED
