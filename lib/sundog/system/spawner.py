"""Starts the commands of a multithreaded daemon through a single-threaded helper process (system/spawner_main.py).

On illumos, fork(2), vfork(2) and posix_spawn(3C) first stop all other threads of the caller, and wait for any that is
in disk I/O (holdlwps in uts/common/os/lwp.c). One thread on a stalled disk would stop the whole daemon at its next
command. So such a daemon calls `enable` before it creates a thread, and does not fork afterwards.

The spawner is in the daemon's process contract and scheduling class. If a signal has stopped the spawner, it is
continued. If it still does not respond, it is killed. If it has died, it is replaced at the next command, which is the
daemon's only later fork.
"""

import contextlib
import errno
import marshal
import os
import select
import signal
import socket
import sys
import threading
import time
from collections.abc import Mapping, Sequence

from sundog.messages import msg
from sundog.system import process, spawn, spawner_main
from sundog.system.log import log
from sundog.system.realtime import child_spawn_options

COMMAND = (sys.executable, "-ISB", os.path.join(os.path.dirname(__file__), "_run_spawner_main.py"))
#: A thread that waits for the spawner sends it SIGCONT at this interval.
CONTINUE_INTERVAL_S = 0.5
#: The spawner is killed after this many intervals without a reply. Intervals are counted instead of time, because the
#: whole host may have been paused.
MAX_WAITS = 40
#: A command that is still in exec(2) after this long counts as started, so that its timeout applies.
EXEC_TIMEOUT_S = 5.0
#: The exit code that is reported for a command whose real exit code was lost with the spawner.
LOST_EXIT_CODE = -signal.SIGKILL
_PAUSE_S = 0.02
_ATTEMPTS = 3


class SpawnerGone(Exception):
    """The spawner has dropped a request, as it does when it dies. The command has not run."""


class Spawner:
    """The daemon's client for the spawner.

    It is thread-safe: each command has its own sockets, so none blocks another.
    """

    def __init__(self) -> None:
        self.pid = 0
        self._lock = threading.Lock()  # protects `pid` and `_control`
        self._control: socket.socket | None = None
        self._statuses: dict[int, socket.socket | None] = {}  # by pid; None if the command's spawner has died
        self._continued_at = 0.0

    def ensure_running(self) -> None:
        """Start the spawner process unless it is running. Raises OSError."""
        with self._lock:
            if self.pid and os.waitpid(self.pid, os.WNOHANG)[0]:
                log(f"sundog: the spawner process {self.pid} has died; starting a new one")
                self.pid = 0
            if self.pid:
                return
            if self._control is not None:
                self._control.close()
            self._control, theirs = socket.socketpair()
            self._control.setblocking(False)
            with theirs:
                self.pid = spawn.posix_spawn(COMMAND[0], COMMAND, os.environ, ends=(theirs.fileno(),), sigdef=())

    def start(
        self,
        argv: Sequence[str],
        environment: Mapping[str, str],
        streams: Sequence[int | None],
        user: process.Account | None,
        folder: str | None,
    ) -> int:
        """Start a command as system/process.py does, and return its pid. Raises OSError."""
        scheduler = child_spawn_options().get("scheduler")
        command = marshal.dumps(
            {
                "argv": [os.fsencode(arg) for arg in argv],
                "environment": {os.fsencode(name): os.fsencode(value) for name, value in environment.items()},
                "policy": scheduler[0] if scheduler else None,
                "folder": os.fsencode(folder) if folder else None,
                "user": (user.pw_name, user.pw_uid, user.pw_gid) if user else None,
            }
        )
        kind = spawner_main.SESSION if user else spawner_main.GROUP
        with open(os.devnull, "rb", buffering=0) as devnull:
            fds = [devnull.fileno() if fd is None else fd for fd in streams]
            for _ in range(_ATTEMPTS):
                self.ensure_running()
                try:
                    return self._request(kind, fds, command)
                except SpawnerGone:
                    time.sleep(_PAUSE_S)  # a process closes its sockets before it can be reaped
        raise OSError(errno.EAGAIN, msg("the spawner process takes no requests"))

    def is_parent_of(self, pid: int) -> bool:
        return pid in self._statuses

    def wait(self, pid: int, within_s: float) -> int | None:
        """Wait for a command as system/process.py does. Return its exit code, or None on timeout."""
        deadline = time.monotonic() + within_s
        while True:
            remaining_s = max(deadline - time.monotonic(), 0.0)
            code = self._exit_code(pid, min(remaining_s, CONTINUE_INTERVAL_S))
            if code is not None:
                del self._statuses[pid]
                return code
            if time.monotonic() >= self._continued_at + CONTINUE_INTERVAL_S:
                self._continue()
            if not remaining_s:
                return None

    def _exit_code(self, pid: int, within_s: float) -> int | None:
        status = self._statuses[pid]
        if status is None:
            # An orphan may finish its work, but its exit code is lost.
            time.sleep(min(within_s, _PAUSE_S))
            return None if _is_process_alive(pid) else LOST_EXIT_CODE
        if not _is_readable(status, within_s):
            return None
        with status:
            self._statuses[pid] = None
            return _receive_number(status)

    def _request(self, kind: bytes, streams: Sequence[int], command: bytes) -> int:
        with contextlib.ExitStack() as unless_started, contextlib.ExitStack() as always:
            setup, their_setup = map(always.enter_context, socket.socketpair())
            status, their_status = socket.socketpair()
            unless_started.enter_context(status)
            with their_setup, their_status:
                self._send(kind, [their_setup.fileno(), their_status.fileno(), *streams])
            pid = self._receive_pid(setup)
            setup.settimeout(CONTINUE_INTERVAL_S * MAX_WAITS)
            try:
                setup.sendall(command)
                setup.shutdown(socket.SHUT_WR)
            except OSError:
                raise OSError(errno.EAGAIN, msg("the new process was killed or stopped")) from None
            failure = _receive_number(setup) if _is_readable(setup, EXEC_TIMEOUT_S) else None
            if failure is not None:
                raise OSError(failure, os.strerror(failure))
            unless_started.pop_all()
        self._statuses[pid] = status
        return pid

    def _send(self, kind: bytes, fds: Sequence[int]) -> None:
        for _ in range(round(MAX_WAITS * CONTINUE_INTERVAL_S / _PAUSE_S)):
            try:
                with self._lock:
                    assert self._control is not None
                    socket.send_fds(self._control, [kind], fds)
                return
            except BlockingIOError:
                self._continue()  # hundreds of requests are already queued
                time.sleep(_PAUSE_S)
            except ConnectionError:
                raise SpawnerGone from None
        raise self._give_up()

    def _receive_pid(self, setup: socket.socket) -> int:
        for _ in range(MAX_WAITS):
            if _is_readable(setup, CONTINUE_INTERVAL_S):
                pid = _receive_number(setup)
                if pid is None:
                    raise SpawnerGone
                if pid < 0:
                    raise OSError(-pid, os.strerror(-pid))
                return pid
            self._continue()
        raise self._give_up()

    def _continue(self) -> None:
        self._continued_at = time.monotonic()
        self._signal(signal.SIGCONT)

    def _give_up(self) -> OSError:
        """Kill a spawner that does not respond, and return the error to raise.

        A spawner that hangs in the kernel is replaced only after it has exited.
        """
        self._signal(signal.SIGKILL)
        return OSError(errno.EAGAIN, msg("the spawner process does not answer"))

    def _signal(self, number: int) -> None:
        with self._lock, contextlib.suppress(ProcessLookupError):
            if self.pid:
                os.kill(self.pid, number)


def enable(on_demand: bool = False) -> None:
    """Start all further commands of this process through a spawner. Call this before the first thread is created.

    With `on_demand`, the spawner process is started by `prepare` or by the first command. That suits a daemon that may
    never run a command, and whose threads use no other disk than the root disk until then.
    """
    if not hasattr(socket, "send_fds"):
        log(
            "sundog: warning: this Python cannot pass descriptors (socket.sendmsg), so on illumos a disk "
            "that pauses can stop this daemon; use the Python of the operating system's own packages"
        )
    elif process.spawner is None:
        process.spawner = Spawner()
        if not on_demand:
            prepare()


def prepare() -> None:
    """Start the spawner process, if this process uses one and has not started it yet."""
    if isinstance(process.spawner, Spawner) and not process.spawner.pid:
        with contextlib.suppress(OSError):  # the process table is full: the first command tries again
            process.spawner.ensure_running()


def _is_readable(sock: socket.socket, within_s: float) -> bool:
    poll = select.poll()
    poll.register(sock, select.POLLIN)
    return bool(poll.poll(within_s * 1000))


def _receive_number(sock: socket.socket) -> int | None:
    """Receive a number, or return None if the peer closed the socket without sending one."""
    try:
        raw = sock.recv(spawner_main.NUMBER_BYTES)
    except ConnectionError:
        return None
    return int.from_bytes(raw, "big", signed=True) if raw else None


def _is_process_alive(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True
