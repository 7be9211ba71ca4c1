"""A progress line for operations that take more than a second. It is erased when the operation ends."""

import sys
from typing import Any

from sundog import runtime
from sundog.language.translation import translate
from sundog.terminal.formatting import printable, truncate

SHOW_AFTER_S = 1.0
CLEAR = "\r\x1b[K"


class Progress:
    """Shows the current step on standard error, if that is a terminal."""

    def __init__(self, after_s: float = SHOW_AFTER_S) -> None:
        self._begin = runtime.current().monotonic()
        self._after_s = after_s
        self._shown = False

    def step(self, text: str) -> None:
        took_s = runtime.current().monotonic() - self._begin
        if took_s >= self._after_s and sys.stderr.isatty():
            import shutil

            width = shutil.get_terminal_size().columns - 10
            self._write(f"{CLEAR}{truncate(printable(translate(text)), width)} ({took_s:.0f} s)")
            self._shown = True

    def close(self) -> None:
        """Erase the progress line."""
        if self._shown:
            self._write(CLEAR)
            self._shown = False

    def _write(self, text: str) -> None:
        sys.stderr.write(text)
        sys.stderr.flush()

    def __enter__(self) -> "Progress":
        return self

    def __exit__(self, *_: Any) -> None:
        self.close()
