"""Shows the progress of a group's full copies while a command waits: a bar at a terminal, otherwise plain lines."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from sundog import runtime
from sundog.cli.parts import dialogue
from sundog.cli.parts.command_context import Session
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.terminal import formatting, replicas
from sundog.text import format_bytes

if TYPE_CHECKING:
    from sundog.control.replies.replicas import FullCopyInfo

#: Without a terminal, a line is printed at this interval.
LINE_INTERVAL_S = 10.0
_STATUS_TIMEOUT_S = 2.0


class FullCopyDisplay:
    """`node` limits the display to one standby. `idle_text` is shown at a terminal while no full copy runs."""

    def __init__(self, session: Session, group: str, node: str, idle_text: str) -> None:
        self._session = session
        self._group = group
        self._node = node
        self._idle_text = idle_text
        self._next_line_at = 0.0
        self._first_samples: dict[str, tuple[float, int]] = {}

    def refresh(self) -> None:
        if self._session.json:
            return
        now = runtime.current().monotonic()
        is_terminal = sys.stderr.isatty()
        if not is_terminal and now < self._next_line_at:
            return
        texts = [self._describe(node, progress, now, is_terminal) for node, progress in self._fetch().items()]
        if is_terminal:
            self._session.step(join("; ", texts) or self._idle_text)
        elif texts:
            self._next_line_at = now + LINE_INTERVAL_S
            dialogue.echo(
                join("\n", (formatting.printable(msg("full copy to {text}", text=text)) for text in texts)), err=True
            )

    def _fetch(self) -> dict[str, FullCopyInfo]:
        try:
            (replica,) = Control(self._session.path, _STATUS_TIMEOUT_S, message_ids=True).ask(
                op="replicas", group=self._group
            )["replicas"]
        except SundogError:  # the request that is being waited for reports its own failure
            return {}
        return {
            node: copy["full_copy"]
            for node, copy in replica["copies"].items()
            if copy["full_copy"] and self._node in ("", node)
        }

    def _describe(self, node: str, progress: FullCopyInfo, now: float, has_bar: bool) -> str:
        text = msg("{node}: {full_copy}", node=node, full_copy=replicas.describe_full_copy(progress, has_bar))
        rate = self._measure_rate(node, progress["sent_bytes"], now)
        return text if rate is None else text + f", {format_bytes(rate)}/s"

    def _measure_rate(self, node: str, sent: int, now: float) -> float | None:
        began_at, sent_before = self._first_samples.setdefault(node, (now, sent))
        if sent < sent_before:  # the copy has begun again
            self._first_samples[node] = (now, sent)
        return (sent - sent_before) / (now - began_at) if sent > sent_before else None
