"""The present step of what takes more than a second: one line at a terminal, which is gone when it is done."""

import sys
import time
from typing import Any

from sundog.terminal.show import printable, shortened

AFTER_S = 1.0
CLEAR = "\r\x1b[K"


class Progress:
    """Says nothing where standard error is no terminal."""

    def __init__(self, after_s: float = AFTER_S) -> None:
        self._begin = time.monotonic()
        self._after_s = after_s
        self._shown = False

    def step(self, text: str) -> None:
        took_s = time.monotonic() - self._begin
        if took_s >= self._after_s and sys.stderr.isatty():
            import shutil

            room = shutil.get_terminal_size().columns - 10
            self._write(f"{CLEAR}{shortened(printable(text), room)} ({took_s:.0f} s)")
            self._shown = True

    def close(self) -> None:
        """Take the line away."""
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
