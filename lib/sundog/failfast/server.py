"""The failfast server: keeps the deadline of this host's lease, and resets the host if it is not renewed in time.

The server is deliberately isolated. It imports only directories.py from the rest of Sundog, is locked in memory, and
runs in the real-time class if the host allows it. Once a deadline has expired, nothing is written to a file or read
from a disk (failfast/host_reset.py).

Requests are datagrams of the form `VERB ID …`, and replies are `ok ID …` (docs/developer/host-interfaces.md). Deadlines
are kept in a mapped file, so that a restarted failfast restores them. failfast/main.py starts the server.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found]
import _socket
import ctypes
import mmap
import os
import select
import struct
import time
import zlib

from sundog.failfast import sockets
from sundog.failfast.host_reset import DEFAULT_EXPIRY, EXPIRY_ACTIONS, reset_host

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

SOCKET = "/var/run/sundog/failfast"
DEADLINE_FILE = "/var/run/sundog/deadline"
FMRI = "svc:/system/sundog/failfast:default"
#: This file exists while reboot(8) or halt(8) shuts the host down.
RESETTING = "/etc/svc/volatile/resetting"
#: The positions of the deadlines in the mapped file: of the lease, the host's orderly shutdown, and an announced reset.
LEASE = 0
STOP = 1
FINAL = 2
#: The position at which the coordinator itself keeps the lease's deadline that it last requested.
REQUESTED = 3
LOCK_ALL_MEMORY = 3  # MCL_CURRENT | MCL_FUTURE

_RECORD = struct.Struct(">dI")  # deadline (0: none), CRC-32 of it
_STRIDE = 64
_RETRY_DELAY_S = 0.2
_MAX_WAIT_S = 1.0
_MAX_DATAGRAM_BYTES = 1024
_CHILD_POLL_INTERVAL_S = 0.1


def now() -> float:
    """Return the time in seconds on the deadline clock, which keeps running during a suspend if the host supports that
    (rule 12).
    """
    return time.clock_gettime(_CLOCK)


_CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)


class MappedDeadline:
    """One deadline, kept in memory and in the mapped file.

    `at` is a time of `now`, or None if the deadline is not armed.
    """

    def __init__(self, path: str = DEADLINE_FILE, which: int = LEASE) -> None:
        fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        os.ftruncate(fd, mmap.PAGESIZE)
        self._map = mmap.mmap(fd, mmap.PAGESIZE)
        os.close(fd)
        self._offset = which * _STRIDE
        at = self.read()
        # If an update was interrupted, a deadline was armed, so the safe assumption is one that expires soon.
        self.at = now() + _MAX_WAIT_S if at is None else at or None

    def read(self) -> float | None:
        """Return the time in the file, 0 if there is none, or None if the record is torn."""
        at, crc = _RECORD.unpack_from(self._map, self._offset)
        return float(at) if not (at or crc) or zlib.crc32(struct.pack(">d", at)) == crc else None

    def set(self, at: float | None) -> None:
        number = struct.pack(">d", at or 0.0)
        self._map[self._offset : self._offset + _RECORD.size] = number + struct.pack(">I", zlib.crc32(number))
        self.at = at


def read_lease_deadline(path: str) -> float | None:
    """Return the lease's deadline from the mapped file, or None if it is not armed or cannot be read."""
    try:
        with open(path, "rb") as file:
            at, crc = _RECORD.unpack_from(file.read(), LEASE * _STRIDE)
    except (OSError, struct.error):
        return None
    return float(at) if at and zlib.crc32(struct.pack(">d", at)) == crc else None


class BmcWatchdog:
    """Drives the BMC's watchdog (IPMI 2.0, 27) through ipmitool. It counts and gets keepalives while a deadline is
    armed.

    Raw commands are used, because ipmitool before 1.8.19 has no `mc watchdog set`. Only one ipmitool process runs at a
    time, and the server never blocks on it.
    """

    def __init__(self) -> None:
        self.argv: list[str] = []  # the ipmitool command line; empty if there is no watchdog
        self.period_s = 0.0
        self.interrupt = 0  # the pre-timeout interrupt in the last second, as IPMI numbers it
        self.counting = False  # the last known state
        self.failure_count = 0  # the number of consecutive failed commands
        self._may_be_counting = (
            False  # it may still count from before this boot, so stop it once if no deadline is armed
        )
        self._due_at = self._kill_at = 0.0
        self._pid = 0
        self._pending: list[str] = []  # "set", "stroke", "stop"
        # the command line for stopping a watchdog that was removed from the configuration
        self._previous_argv: list[str] = []

    @property
    def state(self) -> str:
        if self.failure_count:
            return "failing"
        if not self.argv:
            return "off"
        return "counting" if self.counting else "stopped"

    @property
    def is_busy(self) -> bool:
        return self._pid != 0 or bool(self._pending)

    def configure(self, period_s: float, interrupt: int, argv: list[str]) -> None:
        """Apply a configuration, which may be unchanged. If `argv` is empty, a counting watchdog is stopped."""
        if argv and (period_s, interrupt, argv) != (self.period_s, self.interrupt, self.argv):
            self.period_s = period_s
            self.interrupt = interrupt
            self.argv = argv
            self._pending = []
            self._due_at = 0.0
            self.failure_count = 0
            self.counting = False
            self._may_be_counting = True
        elif not argv and self.argv:
            self._previous_argv = self.argv
            self.argv = []
            self._due_at = 0.0

    def _command(self, action: str) -> list[str]:
        """Build the ipmitool command for `action`.

        A keepalive is Reset Watchdog Timer (27.5). The others are Set Watchdog Timer (27.6), which also stops the
        timer: use SMS/OS, hard reset or no action, and a count in units of 100 ms.
        """
        if action == "stroke":
            return [*self.argv, "raw", "0x06", "0x22"]
        count = round(self.period_s * 10)
        numbers = (1 | self.interrupt << 4, 1 if self.interrupt else 0) if action == "set" else (0, 0)
        return [
            *(self.argv or self._previous_argv),
            "raw",
            "0x06",
            "0x24",
            "0x04",
            *map(str, numbers),
            "0x10",
            str(count & 255),
            str(count >> 8),
        ]

    def step(self, instant: float, held: bool) -> None:
        """Start the next command if one is due.

        `held` is True while a deadline is armed, so that the watchdog must count.
        """
        if self._pid:
            self._reap(instant)
        if self._pid:
            return
        held = held and bool(self.argv)
        if not self._pending and instant >= self._due_at and (held or self.counting or self._may_be_counting):
            self._may_be_counting = False
            if not held:
                self._pending = ["stop"]
            elif self.counting:
                self._pending = ["stroke"]
            else:
                self._pending = ["set", "stroke"]
            self._due_at = instant + self.period_s / 4
        if self._pending:
            self._run(instant)

    def _run(self, instant: float) -> None:
        """Start the next command with fork(2). posix_spawn(3C) would wait for exec(2), which may have to read a hung
        disk.
        """
        command = self._command(self._pending[0])  # built before the fork: the child must never return with an error
        try:
            self._pid = os.fork()
        except (OSError, MemoryError):
            self._handle_exit(instant, False)
            return
        if self._pid == 0:
            _exec_command(command)
        self._kill_at = instant + self.period_s / 3

    def _reap(self, instant: float) -> None:
        pid, status = os.waitpid(self._pid, os.WNOHANG)
        if pid:
            self._pid = 0
            self._handle_exit(instant, status == 0)
        elif instant >= self._kill_at:
            os.kill(self._pid, _signal.SIGKILL)

    def _handle_exit(self, instant: float, ok: bool) -> None:
        action = self._pending.pop(0) if self._pending else ""
        if ok:
            self.failure_count = 0
            self.counting = action == "stroke"
            if self._pending:
                self._run(instant)
        else:
            # After a failed keepalive, set the timer again, because the BMC may have lost its settings. A failed stop
            # is retried.
            self._pending.clear()
            self.counting = action == "stop"
            self.failure_count += 1
            self._due_at = instant + self.period_s / 10


def _exec_command(command: list[str]) -> None:
    """Execute a command in a child, outside the real-time class and with its output discarded. Never returns.

    The child gets its own process group, because SMF kills a whole group if one member dumps core or is killed
    (startd/method.c).
    """
    try:
        os.setpgid(0, 0)
        if hasattr(os, "sched_getscheduler") and os.sched_getscheduler(0) == os.SCHED_RR:
            os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
        devnull = os.open(os.devnull, os.O_WRONLY)
        for number in (1, 2):
            os.dup2(devnull, number)
        os.execvp(command[0], command)
    finally:
        os._exit(1)


class FailfastState:
    """The state of failfast: three deadlines, the expiry action and the watchdog."""

    def __init__(self, path: str = DEADLINE_FILE) -> None:
        self.lease = MappedDeadline(path, LEASE)
        self.stop = MappedDeadline(path, STOP)
        self.final = MappedDeadline(path, FINAL)  # other nodes rely on it, so it is never extended or disarmed
        self._requested = MappedDeadline(path, REQUESTED)
        self.expiry = DEFAULT_EXPIRY
        self.watchdog = BmcWatchdog()
        # True once SMF has asked failfast to stop
        self.is_stopping = False

    @property
    def at(self) -> float | None:
        """The earliest armed deadline, or None."""
        armed = [deadline.at for deadline in (self.lease, self.stop, self.final) if deadline.at is not None]
        return min(armed) if armed else None

    def has_expired(self, instant: float) -> bool:
        """Return whether the host must be reset. Once that is true, it stays true.

        A failfast that hung has missed requests. The coordinator's own record shows whether the lease is still valid,
        without a wait that would delay the reset of a host whose lease is not.
        """
        if self.lease.at is not None and instant >= self.lease.at:
            self.lease.set(max(self.lease.at, self._requested.read() or 0.0))
        if self.at is None or instant < self.at:
            return False
        self.final.at = self.at
        return True

    @property
    def is_idle(self) -> bool:
        """Whether no deadline is armed, and the watchdog is stopped or cannot be stopped."""
        return (
            self.at is None
            and not self.watchdog.is_busy
            and (not self.watchdog.counting or self.watchdog.failure_count > 2)
        )

    def handle_request(self, datagram: bytes) -> bytes:
        """Execute one request, and return the reply. An invalid request changes nothing."""
        args = datagram.split(b"\0")[0].decode("ascii", "replace").split()
        reply = self._execute(args, datagram.split(b"\0")[1:]) if len(args) in (2, 3) else None
        return b"bad " + datagram[:100] if reply is None else f"ok {args[1]} {reply}".rstrip().encode()

    def _execute(self, args: list[str], extra_args: list[bytes]) -> str | None:
        verb = args[0]
        value = args[2] if len(args) == 3 else None
        if verb == "disarm" and value is None:
            self.lease.set(None)
        elif verb == "stop" and value == "none":
            self.stop.set(None)
        elif verb in ("arm", "stop") and _parse_positive(value):
            (self.lease if verb == "arm" else self.stop).set(_parse_positive(value))
        elif verb == "final" and _parse_positive(value):
            self.final.set(min(float(str(value)), self.final.at or float("inf")))
        elif verb == "expiry" and value in EXPIRY_ACTIONS:
            self.expiry = str(value)
        elif verb == "watchdog" and value == "off":
            self.watchdog.configure(0.0, 0, [])
        elif (
            verb == "watchdog"
            and _parse_positive(value)
            and len(extra_args) > 1
            and extra_args[0] in (b"0", b"2", b"3")
        ):
            self.watchdog.configure(
                _parse_positive(value) or 0.0, int(extra_args[0]), [os.fsdecode(arg) for arg in extra_args[1:]]
            )
        elif verb == "state" and value is None:
            return f"pid={os.getpid()} expiry={self.expiry} watchdog={self.watchdog.state}"
        else:
            return None
        return ""


def _parse_positive(text: str | None) -> float | None:
    """Parse a positive finite number, or return None."""
    try:
        number = float(text or "")
    except ValueError:
        return None
    return number if 0 < number < float("inf") else None


def log_line(text: str) -> None:
    """Write a line to the SMF log. Errors are ignored, so that a full disk cannot prevent a reset."""
    try:
        os.write(2, (f"sundog-failfast: {text}\n").encode("utf-8", "backslashreplace"))
    except OSError:
        pass


def enter_realtime_class() -> None:
    """Enter the real-time class above the coordinator's priority. Log a warning and continue if that is refused."""
    try:
        os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(os.sched_get_priority_min(os.SCHED_RR) + 1))
    except (AttributeError, OSError) as error:
        try:
            pid = os.posix_spawn(
                "/usr/bin/priocntl",
                ["priocntl", "-s", "-c", "RT", "-p", "1", "-i", "pid", str(os.getpid())],
                {},
                setpgroup=0,
            )
            os.waitpid(pid, 0)
        except OSError:
            log_line(f"warning: no real-time class: {error}")


def lock_in_memory() -> None:
    if ctypes.CDLL(None, use_errno=True).mlockall(LOCK_ALL_MEMORY) != 0:
        log_line(f"warning: not locked in memory: {os.strerror(ctypes.get_errno())}")


def listen(
    path: str = SOCKET, *, create_socket: Callable[[int, int], _socket.socket] = sockets.create_standard_socket
) -> _socket.socket:
    """Bind the socket where only root can reach it; `path` becomes a link to it. Raises OSError."""
    sock, private_path = sockets.bind_privately(path, create_socket)
    sockets.publish(path, private_path)
    return sock


def serve(
    sock: _socket.socket,
    keeper: FailfastState,
    expire: Callable[[str], None] = reset_host,
    clock: Callable[[], float] = now,
    once: bool = False,
) -> None:
    """Serve requests. Once a deadline has expired, call `expire` repeatedly until the host is down.

    The clock is checked before any pending request: a host that was paused beyond its lease must not get an
    extension. Returns when SMF has asked failfast to stop and no deadline is armed.
    """
    poller = select.poll()
    poller.register(sock, select.POLLIN)
    while not (keeper.is_stopping and keeper.is_idle):
        instant = clock()
        if keeper.has_expired(instant):
            expire(keeper.expiry)
            if once:
                return
            # Log nothing: the log is on a disk, which may hang.
            time.sleep(_RETRY_DELAY_S)
            continue
        keeper.watchdog.step(instant, keeper.at is not None)
        # Read the clock again: starting a child may have used up the remaining time.
        if poller.poll(_wait_ms(keeper, clock())) and not (keeper.at is not None and clock() >= keeper.at):
            _serve_request(sock, keeper)


def _wait_ms(keeper: FailfastState, instant: float) -> int | None:
    """Return how long to wait for a request, in milliseconds, or None for no limit."""
    longest_s = _CHILD_POLL_INTERVAL_S if keeper.watchdog.is_busy else _MAX_WAIT_S
    if keeper.at is None:
        return None if keeper.is_idle else int(longest_s * 1000)
    return int(max(0.0, min(keeper.at - instant, longest_s)) * 1000) + 1


def _serve_request(sock: _socket.socket, keeper: FailfastState) -> None:
    try:
        datagram, sender = sock.recvfrom(_MAX_DATAGRAM_BYTES)
        reply = keeper.handle_request(datagram)
        if sender:
            sock.sendto(reply, sender)
    except (OSError, MemoryError):
        pass  # the client has exited or is not reading; it will retry


def is_disabled(wait_s: float) -> bool:
    """Return whether SMF is disabling failfast rather than restarting it. True if that is not known within `wait_s`.

    Linux has no svcs, so there this process enforces an armed deadline to its end, also during a restart.
    """
    try:
        read_fd, write_fd = os.pipe()
        pid = os.posix_spawn(
            "/usr/bin/svcs",
            ["svcs", "-H", "-o", "nstate", FMRI],
            os.environ,
            setpgroup=0,
            file_actions=[(os.POSIX_SPAWN_DUP2, write_fd, 1)],
        )
        os.close(write_fd)
        output = os.read(read_fd, 100) if select.select([read_fd], [], [], wait_s)[0] else b""
        os.close(read_fd)
        if not output:
            os.kill(pid, _signal.SIGKILL)
            return True  # do not wait for svcs, which may hang in the kernel
        os.waitpid(pid, 0)
    except OSError:
        return True
    return output.strip() != b"offline"


def handle_sigterm(keeper: FailfastState, expire: Callable[[str], None] = reset_host) -> None:
    """Handle SIGTERM. After a restart the next failfast restores the deadlines; otherwise this one keeps enforcing
    them.

    SIGTERM from reboot(8) or halt(8) means that SMF is frozen. All processes, including this one, will be killed within
    seconds, before the file systems are flushed and unmounted. So if a deadline is armed, the host is reset now.
    """
    if keeper.at is not None and os.path.exists(RESETTING):
        keeper.final.set(now())
        expire("reset")  # a crash dump would be of no use
        return  # the main loop retries the reset
    wait_s = _MAX_WAIT_S if keeper.at is None else max(0.0, keeper.at - now()) / 2
    if keeper.is_idle or not is_disabled(min(wait_s, _MAX_WAIT_S)):
        os._exit(0)
    keeper.is_stopping = True
