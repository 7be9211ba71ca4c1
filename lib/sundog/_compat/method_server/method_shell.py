"""A worker's side of the conversation with the shell of its method, which runs the worker's commands."""

import contextlib
import errno
import fcntl
import os
import select
import signal
import threading
import time
from typing import Mapping, Optional, Sequence

from sundog._compat.method_server.files import FAILED
from sundog.json_lines import LineBuffer
from sundog.messages import msg
from sundog.system import process

#: ksh93 reports a command that a signal has killed as this plus the signal's number.
_SIGNAL_STATUS = 256
#: The shell reports a pid at once, unless it cannot fork. It then tries again for up to half a minute.
START_TIMEOUT_S = 60.0
#: After this long without a pid, later methods avoid the server. SMF may kill this one before START_TIMEOUT_S.
SLOW_START_S = 15.0
#: Another thread may record the event for which a thread waits, and does not wake it.
_LONGEST_POLL_S = 0.1


def command_fifo_prefix(worker: int) -> str:
    """Return the beginning of the names of the FIFOs that a worker creates for its commands."""
    return f"command.{worker}."


def open_without_waiting(path: str, flags: int) -> int:
    """Open a FIFO without waiting for its other end, and return a descriptor that blocks. Raises OSError."""
    descriptor = os.open(path, flags | os.O_NONBLOCK)
    # os.set_blocking may use the ioctl FIONBIO, which on illumos clears O_NDELAY and leaves O_NONBLOCK set.
    fcntl.fcntl(descriptor, fcntl.F_SETFL, flags)
    return descriptor


class MethodShell:
    """A `process.ShellStarter` that threads may share. `orders` and `events` are the descriptors of those FIFOs."""

    def __init__(self, directory: str, orders: int, events: int) -> None:
        self._prefix = f"{directory}/{command_fifo_prefix(os.getpid())}"
        self._failed_path = f"{directory}/{FAILED}"
        self._orders = orders
        self._events = events
        self._send_lock = threading.Lock()
        self._receive_lock = threading.Lock()
        self._event_lines = LineBuffer()
        self._last_number = 0
        self._fifo_paths: dict[int, str] = {}  # by the descriptor of the write end
        self._numbers: dict[int, int] = {}  # of the commands, by pid
        self._pids: dict[int, int] = {}  # by number
        self._statuses: dict[int, int] = {}  # by number

    def send(self, *lines: bytes) -> None:
        """Send orders. Raises OSError if the shell has ended."""
        data = b"".join(line + b"\n" for line in lines)
        with self._send_lock:
            while data:
                data = data[os.write(self._orders, data) :]

    def write_log(self, lines: bytes) -> None:
        self.send(*(b"log " + line for line in lines.split(b"\n")[:-1]))

    def open_pipe(self) -> tuple[int, int]:
        path = f"{self._prefix}{self._take_number()}"
        os.mkfifo(path, 0o600)
        reader = open_without_waiting(path, os.O_RDONLY)
        writer = os.open(path, os.O_WRONLY)
        self._fifo_paths[writer] = path
        return reader, writer

    def start(
        self,
        argv: Sequence[str],
        environment: Mapping[str, str],
        streams: process.Streams,
        user: Optional[process.Account],
        folder: Optional[str],
    ) -> int:
        """Start a command as system/process.py does, and return its pid. Raises OSError."""
        stdin, output, error = streams
        if user is not None or stdin is not None or output not in self._fifo_paths or error not in self._fifo_paths:
            raise OSError(errno.ENOTSUP, msg("the method server runs commands only as root and without input"))
        paths = [self._fifo_paths.pop(output), self._fifo_paths.pop(error)]
        try:
            if "=" in argv[0]:  # env(1) would set a variable, and run the first argument instead
                raise OSError(errno.ENOTSUP, msg("the method server runs no command with '=' in its path"))
            os.stat(argv[0])
            if not os.access(argv[0], os.X_OK):
                raise OSError(errno.EACCES, os.strerror(errno.EACCES))
            return self._run([*(f"{name}={value}" for name, value in environment.items()), *argv], *paths)
        finally:
            for path in paths:
                with contextlib.suppress(FileNotFoundError):
                    os.unlink(path)

    def _run(self, arguments: Sequence[str], output: str, error: str) -> int:
        number = self._take_number()
        orders = [order for argument in arguments for order in encode_argument(argument)]
        self.send(
            *orders,
            os.fsencode(f"output {output}"),
            os.fsencode(f"error {error}"),
            b"run %d" % number,
        )
        sent_at = time.monotonic()
        while number not in self._pids:
            waited_s = time.monotonic() - sent_at
            if waited_s >= SLOW_START_S:
                with contextlib.suppress(OSError):
                    os.close(os.open(self._failed_path, os.O_WRONLY | os.O_CREAT, 0o600))
            if waited_s >= START_TIMEOUT_S:
                # The command may still start, so the method must not go on. The shell waits for it, and fails.
                os._exit(1)
            self._receive(_LONGEST_POLL_S)
        pid = self._pids.pop(number)
        if not pid:
            raise OSError(errno.EAGAIN, os.strerror(errno.EAGAIN))
        self._numbers[pid] = number
        return pid

    def is_parent_of(self, pid: int) -> bool:
        return pid in self._numbers

    def wait(self, pid: int, within_s: float) -> Optional[int]:
        """Wait for a command as system/process.py does. Return its exit status, or None on timeout."""
        deadline = time.monotonic() + within_s
        while self._numbers[pid] not in self._statuses:
            remaining_s = max(deadline - time.monotonic(), 0.0)
            if not self._receive(min(remaining_s, _LONGEST_POLL_S)) and not remaining_s:
                return None
        status = self._statuses.pop(self._numbers.pop(pid))
        return _SIGNAL_STATUS - status if status > _SIGNAL_STATUS else status

    def kill_group(self, pid: int) -> None:
        while self._receive(0.0):
            continue
        if self._numbers[pid] in self._statuses:
            return  # the shell has reaped the command, so its pid may belong to another process
        # A command that has only just started has no process group yet.
        for kill in os.kill, os.killpg:
            with contextlib.suppress(ProcessLookupError):
                kill(pid, signal.SIGKILL)

    def _take_number(self) -> int:
        with self._send_lock:
            self._last_number += 1
            return self._last_number

    def _receive(self, within_s: float) -> bool:
        """Record the events that have arrived. Return False if none arrives within `within_s`."""
        poll = select.poll()
        poll.register(self._events, select.POLLIN)
        poll.poll(within_s * 1000)
        with self._receive_lock:
            if not poll.poll(0):
                return False
            data = os.read(self._events, 4096)
            if not data:
                os._exit(1)  # the method has ended
            lines = self._event_lines.feed(data)
            for event, number, value in map(bytes.split, lines):
                (self._pids if event == b"started" else self._statuses)[int(number)] = int(value)
        return True


def encode_argument(argument: str) -> list[bytes]:
    """Return the orders that pass any text as one argument. Raises ValueError for NUL, as exec(2) cannot pass it."""
    if "\0" in argument:
        raise ValueError("embedded null byte")
    *lines, last = os.fsencode(argument).split(b"\n")
    return [*(b"line " + line for line in lines), b"argument " + last]
