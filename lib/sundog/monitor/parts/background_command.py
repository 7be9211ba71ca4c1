"""A monitor's command that keeps running from one check to the next, and whose exit is the failure."""

import contextlib
import os
import signal
import time
from collections.abc import Sequence
from typing import Any

from sundog.system import process
from sundog.system.run_as_user import spawn_as

#: A command that cannot work at all usually exits within this time.
_STARTUP_S = 0.2
#: After an exit, the result stays bad until the next run has lasted this long. Otherwise the checks that confirm a
#: failure would find the new process, and no recovery would ever start.
STABLE_AFTER_S = 60.0
_TERM_GRACE_S = 2.0
_STDERR = 2


class BackgroundCommand:
    """The runs of one command. `close` ends the current one, so that a `ConnectionPool` can keep the object."""

    def __init__(self) -> None:
        self.pid = 0
        self._started_at = 0.0
        self._last_status: int | None = None

    def check(self, user: Any, argv: Sequence[str]) -> int | None:
        """Start the command unless it runs. Return its exit status if it has exited recently. Raises OSError."""
        is_new = not self.pid
        if is_new:
            self.pid = spawn_as(user, argv, None, _STDERR, _STDERR)
            self._started_at = time.monotonic()
        status = process.wait(self.pid, _STARTUP_S if is_new else 0.0)
        if status is not None:
            self._signal_group(signal.SIGKILL)
            self.pid = 0
            self._last_status = status
        elif time.monotonic() - self._started_at >= STABLE_AFTER_S:
            self._last_status = None
        return self._last_status

    def close(self) -> None:
        if not self.pid:
            return
        self._signal_group(signal.SIGTERM)
        has_exited = process.wait(self.pid, _TERM_GRACE_S) is not None
        self._signal_group(signal.SIGKILL)
        if not has_exited:
            process.wait(self.pid, _TERM_GRACE_S)
        self.pid = 0

    def _signal_group(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.pid, number)
