"""Keeps alertd, the process that sends alerts, running while alerts are configured."""

import contextlib
import os
import signal
import sys
from collections.abc import Callable, Sequence

from sundog import version
from sundog.system import process
from sundog.system.log import log
from sundog.system.run import spawn

#: Times are the seconds that `tick` is given, so a pause of the host does not count. The delay before alertd is
#: restarted doubles from the first value up to the second, until alertd has run for a while.
FIRST_RESTART_DELAY = 3
MAX_RESTART_DELAY = 60
#: An alertd that has sent no keepalive for this long is killed. Other nodes send its alerts long before that.
HANGS_AFTER = 180
CONFIG = "/etc/sundog/cluster.yaml"
LAUNCH = os.path.join(os.path.dirname(version.__file__), "launch.py")
ALERTD_COMMAND = (sys.executable, "-I", LAUNCH, "-m", "sundog.alertd.main", "--signs")


class AlertdSupervisor:
    """Starts, watches and restarts alertd."""

    def __init__(
        self,
        config: str = CONFIG,
        argv: Sequence[str] = ALERTD_COMMAND,
        start: Callable[[Sequence[str], int | None, int, int], int] = spawn,
    ) -> None:
        self._config = config
        self._argv = argv
        self._start = start
        self._pid: int | None = None
        self._keepalive_fd = -1  # the pipe from the process's standard output
        self._age = self._silence = self._pause = 0.0
        self._next_pause: float = FIRST_RESTART_DELAY
        # identifies the configuration file; None: start with any file
        self._started_with: tuple[int, int] | None = None

    def tick(self, interval_s: float = 1.0) -> None:
        """Start or check alertd. Called every `interval_s`, and never blocks."""
        if self._pid is not None:
            self._check_process(self._pid, interval_s)
        elif self._pause >= interval_s:
            self._pause -= interval_s
        else:
            with contextlib.suppress(OSError):  # no configuration, or the process table is full
                self._start_if_wanted()

    def _start_if_wanted(self) -> None:
        file = os.stat(self._config)
        config = file.st_ino, file.st_mtime_ns
        if config != self._started_with and self._is_wanted():
            keepalive_fd, output = os.pipe()
            try:
                self._pid = self._start(self._argv, None, output, 2)
            except OSError:
                os.close(keepalive_fd)
                raise
            finally:
                os.close(output)
            os.set_blocking(keepalive_fd, False)
            self._keepalive_fd = keepalive_fd
            self._age = 0
            self._silence = 0
        self._started_with = config

    def _is_wanted(self) -> bool:
        """Return whether an alert may be configured. alertd parses the file, and exits with 0 if there is none."""
        with open(self._config, "rb") as file:
            return b"alerts" in file.read()

    def _check_process(self, pid: int, interval_s: float) -> None:
        self._age += interval_s
        self._silence += interval_s
        with contextlib.suppress(BlockingIOError):
            if os.read(self._keepalive_fd, 4096):
                self._silence = 0
        status = process.wait(pid, 0)
        if status is not None:
            self._handle_exit(status)
        elif self._silence - interval_s < HANGS_AFTER <= self._silence:
            log(f"sundog-monitord: alertd (process {pid}) has hung for {HANGS_AFTER} s, and is killed")
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def _handle_exit(self, status: int) -> None:
        os.close(self._keepalive_fd)
        self._pid = None
        if status:
            self._pause = FIRST_RESTART_DELAY if self._age > MAX_RESTART_DELAY else self._next_pause
            self._next_pause = min(2 * self._pause, MAX_RESTART_DELAY)
            self._started_with = None
            log(f"sundog-monitord: alertd ended with status {status}, and is started again in {self._pause} s")
