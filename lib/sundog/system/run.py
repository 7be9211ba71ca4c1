"""Runs a command of the host with a timeout, and collects its output. Calls block, and durations are in seconds.

Commands are named by their absolute path, and run in the C locale so that their output can be parsed. The module is
built on system/process.py and poll(2), because an SMF method must not pay for importing subprocess.
"""

import errno
import os
import select
import signal
import time
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from sundog.errors import CHECK_MEMORY, SundogError
from sundog.messages import msg, strerror
from sundog.system import _known_secrets, _untrusted, host_speed, process, stuck_processes
from sundog.system._whole_lines import keep_end, keep_start
from sundog.text import DEFAULT_LIMIT, clean

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin", "LC_ALL": "C"}
#: How often to check for the command's exit while another process, such as a daemon that it started, holds the pipes
#: open.
EXIT_POLL_INTERVAL_S = 0.05
#: How long to wait for a command after SIGKILL. A command that hangs in the kernel exits later, or never.
KILL_TIMEOUT_S = 1.5
#: A command is not started again while this many of its processes hang in the kernel.
MAX_STUCK_PROCESSES = 4
#: Shorter pieces of output are joined at once, because each costs more memory than its bytes.
_MIN_PIECE_BYTES = 4096


class CommandResult(NamedTuple):
    """The result of a command. `rc` is its exit status, or the negated number of the signal that killed it."""

    argv: tuple[str, ...]
    rc: int
    out: str
    err: str
    timed_out: bool
    took_s: float
    flooded: bool = False  # True if the command was killed for too much output; `timed_out` is then True as well

    @property
    def ok(self) -> bool:
        return self.rc == 0 and not self.timed_out

    @property
    def said(self) -> str:
        """The error output followed by the standard output, in which adapters search for error messages."""
        return f"{self.err}\n{self.out}".strip()

    @property
    def last_line(self) -> str:
        """The last line of the error output, or else of the standard output, without known secrets, for a message."""
        output = self.err.rstrip() or self.out.rstrip()
        text = _known_secrets.remove_known(keep_end(output, _known_secrets.SEARCHED_LENGTH))
        line = text[max(text.rfind("\n"), text.rfind("\r")) + 1 :].strip()
        return line if line.isprintable() and len(line) <= DEFAULT_LIMIT else clean(line)


#: The function that adapters call: run(argv, timeout_s=…, input=…).
Run = Callable[..., CommandResult]
#: Starts a command in its own process group. Takes argv and the descriptors of input (None: no input), output and
#: error.
Start = Callable[[Sequence[str], int | None, int, int], int]


def describe_command(argv: Sequence[str]) -> str:
    """Return a command as error messages show it.

    A shell's script is omitted: an operator may have put a secret in it.
    """
    return f"{argv[0]} -c …" if argv[0].endswith("/sh") and "-c" in argv[1:2] else " ".join(argv)


class CommandFailed(SundogError):
    """A command of the host failed in a way for which its adapter has no more specific error."""

    def __init__(self, done: CommandResult, remedy: str = "") -> None:
        name = describe_command(done.argv)
        if done.flooded:
            problem = _untrusted.describe_flood(name, done.argv)
        elif done.timed_out:
            problem = msg("'{command}' did not end within {took_s:.0f} s", command=name, took_s=done.took_s)
        else:
            problem = msg("'{command}' failed with status {status}", command=name, status=done.rc)
        remedy = remedy or msg("run '{command}' by hand to see why", command=name)
        super().__init__(problem, remedy, done.last_line or None)
        self.done = done


class CommandNotRun(SundogError):
    """The command cannot be started, because the host is out of processes, memory or descriptors."""


class CommandMissing(CommandNotRun):
    """The command, or its interpreter, does not exist on this host."""


def never_cancelled() -> bool:
    return False


#: Each is called with the result of every command of this process. Only the host self-test adds one, for its report.
observers: list[Callable[[CommandResult], None]] = []


def run(
    argv: Sequence[str],
    *,
    timeout_s: float,
    input: str | None = None,
    over: Callable[[], bool] = never_cancelled,
    start: Start | None = None,
    most: int | None = None,
) -> CommandResult:
    """Run `argv` and return its result. After `timeout_s` the command is killed together with its process group.

    A command that survives SIGKILL, because it hangs in the kernel, is left behind. The command is also killed when
    `over` returns True (the caller has cancelled it), or when its output reaches the limit that
    system/_untrusted.py has for it. `most` replaces that limit, and then only the ends of the output are kept.

    A non-zero exit status raises no error: the adapter interprets the output. Raises CommandNotRun.
    """
    return start_command(argv, timeout_s=timeout_s, input=input, over=over, start=start, most=most)()


def start_command(
    argv: Sequence[str],
    *,
    timeout_s: float,
    input: str | None = None,
    over: Callable[[], bool] = never_cancelled,
    start: Start | None = None,
    most: int | None = None,
) -> Callable[[], CommandResult]:
    """Start a command as `run` does. Return a function that waits for the result and must be called exactly once."""
    started_at = time.monotonic()
    _check_stuck_limit(argv)
    _known_secrets.refresh()  # The command may print a secret that is replaced in the meantime.
    pipe_fds: list[int] = []
    try:
        for _ in range(2 if input is None else 3):
            pipe_fds += process.open_pipe()
        pid = (start or spawn)(argv, None if input is None else pipe_fds[4], pipe_fds[1], pipe_fds[3])
    except OSError as error:
        for fd in pipe_fds:
            os.close(fd)
        raise _start_error(argv[0], error) from None
    for fd in pipe_fds[1], pipe_fds[3], *pipe_fds[4:5]:
        os.close(fd)
    stdin = None if input is None else pipe_fds[5]
    running = RunningCommand(pid, argv, {pipe_fds[0]: [], pipe_fds[2]: []}, stdin, (input or "").encode(), over, most)

    def wait() -> CommandResult:
        timed_out = running.communicate(started_at + timeout_s)
        # A command may exit before its last output is read. What was cut off must not pass for its whole output.
        flooded = running.is_flooding
        out, err = (_decode(parts, flooded) for parts in running.output.values())
        command = _untrusted.find_limits(argv, most)(argv)
        result = CommandResult(
            command, running.rc, out, err, timed_out or flooded, time.monotonic() - started_at, flooded
        )
        for observe in observers:
            observe(result)
        return result

    return wait


def _append_end(parts: list[bytes], end: bytes, kept_bytes: int) -> None:
    """Add the end of a stream to its beginning. The lines at a gap are dropped, because half a secret is not known."""
    if len(end) > kept_bytes:
        beginning = b"".join(parts)
        parts[:] = [beginning.rpartition(b"\n")[0], b"\n...\n"]
        end = end.partition(b"\n")[2]
    parts.append(end)


def _decode(parts: list[bytes], flooded: bool) -> str:
    """Return the text of a stream, and free its parts. After a flood, the beginning is enough for an error."""
    data = b"".join(parts)
    parts.clear()
    return keep_start(data, _MIN_PIECE_BYTES if flooded else len(data))


def _check_stuck_limit(argv: Sequence[str]) -> None:
    """Raise CommandNotRun if too many processes of this command hang.

    Repeated calls must not fill the process table.
    """
    pids = stuck_processes.pids_of_command(argv)
    if len(pids) >= MAX_STUCK_PROCESSES:
        raise CommandNotRun(
            msg(
                "'{command}' is not started again: {count} earlier runs were killed and have not exited",
                command=describe_command(argv),
                count=len(pids),
            ),
            msg(
                "they are blocked on a device: ps -fp {pids}; iostat -En, or on Linux dmesg; a host reset ends them",
                pids=",".join(map(str, pids)),
            ),
        )


def _start_error(command: str, error: OSError) -> CommandNotRun:
    message = msg("{command} cannot be run: {error}", command=command, error=strerror(error))
    if error.errno in (errno.EAGAIN, errno.ENOMEM):
        return CommandNotRun(message, CHECK_MEMORY)
    if error.errno in (errno.EMFILE, errno.ENFILE):
        pid = os.getpid()
        return CommandNotRun(
            message, msg("'pfiles {pid}', or on Linux 'ls -l /proc/{pid}/fd', lists the open files", pid=pid)
        )
    # A script is also reported as missing if its interpreter is missing.
    return CommandMissing(message, msg("ls -l {command}; if it is a script: head -1 {command}", command=command))


def spawn(
    argv: Sequence[str], stdin: int | None, out: int, err: int, environment: Mapping[str, str] = ENVIRONMENT
) -> int:
    """Start `argv` in its own process group, and return its pid for system/process.py to wait on. Raises OSError."""
    return process.start(argv, environment, (stdin, out, err))


class RunningCommand:
    """A running command, and the pipes to it."""

    def __init__(
        self,
        pid: int,
        argv: Sequence[str],
        output: dict[int, list[bytes]],
        feed: int | None,
        text: bytes,
        over: Callable[[], bool],
        most: int | None = None,
    ) -> None:
        self.pid = pid
        self.argv = argv
        self.output = output
        self.stdin = feed
        self.pending_input = text
        self.is_cancelled = over
        limits = _untrusted.find_limits(argv, most)
        self.max_output_bytes = most if most is not None and limits is _untrusted.Report else limits.MAX_BYTES
        self._kept_bytes = limits.KEPT_BYTES
        self._room = dict.fromkeys(output, limits.KEPT_BYTES)
        self._ends = dict.fromkeys(output, b"")  # one byte longer than what is kept, if something was discarded
        self.output_bytes = 0
        self.rc = 0
        self.has_exited = self.killed = False
        self.open_pipes = set(output)
        self.poll = select.poll()
        for fd in output:
            self.poll.register(fd, select.POLLIN)
        if feed is not None:
            os.set_blocking(feed, False)
            self.poll.register(feed, select.POLLOUT)

    @property
    def is_flooding(self) -> bool:
        return self.output_bytes >= self.max_output_bytes

    def communicate(self, deadline: float) -> bool:
        """Transfer data until the command exits, and close the pipes. Return True if the command had to be killed."""
        timed_out = not self.wait_until(deadline)
        if timed_out:
            self.kill()
        while not self.is_flooding and self.transfer(0):
            continue
        for fd in (*self.open_pipes, *(() if self.stdin is None else (self.stdin,))):
            os.close(fd)
        for fd, parts in self.output.items():
            _append_end(parts, self._ends[fd], self._kept_bytes)
        return timed_out

    def wait_until(self, deadline: float) -> bool:
        """Transfer data until the command exits, at most until `deadline`. Return whether it has exited."""
        remaining_s = deadline - time.monotonic()
        while (
            not self.has_exited
            and remaining_s > 0
            and not self.is_cancelled()
            and (self.killed or not self.is_flooding)
        ):
            if not self.transfer(min(host_speed.scale(EXIT_POLL_INTERVAL_S), remaining_s)):
                self.reap()
            if not self.open_pipes and not self.has_exited:
                # The command has closed its output, usually because it is about to exit.
                self.reap(min(host_speed.scale(EXIT_POLL_INTERVAL_S), remaining_s))
            remaining_s = deadline - time.monotonic()
        if not self.has_exited:
            self.reap()
        return self.has_exited

    def kill(self) -> None:
        """Kill the command and its process group. A command that survives is left behind, and reported as killed."""
        self.killed = True
        stuck_processes.add(self.pid, self.argv)
        process.kill_group(self.pid)
        if self.wait_until(time.monotonic() + KILL_TIMEOUT_S):
            stuck_processes.discard(self.pid)
        else:
            self.rc = -signal.SIGKILL
            stuck_processes.abandon(self.pid)

    def transfer(self, wait_s: float) -> bool:
        """Read and write the pipes that are ready. Return False if none became ready within `wait_s`."""
        if not self.open_pipes:
            return False
        ready = self.poll.poll(max(wait_s, 0) * 1000)
        for fd, _ in ready:
            if fd == self.stdin:
                self.write(fd)
            else:
                self.read(fd)
        return bool(ready)

    def read(self, fd: int) -> None:
        chunk = os.read(fd, 65536)
        kept = chunk[: self._room[fd]]
        self._room[fd] -= len(kept)
        parts = self.output[fd]
        if parts and len(parts[-1]) < _MIN_PIECE_BYTES:
            parts[-1] += kept
        elif kept:
            parts.append(kept)
        if len(kept) < len(chunk):
            self._ends[fd] = (self._ends[fd] + chunk[len(kept) :])[-self._kept_bytes - 1 :]
        self.output_bytes += len(chunk)
        if not chunk:
            self.open_pipes.discard(fd)
            self.poll.unregister(fd)
            os.close(fd)

    def write(self, fd: int) -> None:
        try:
            self.pending_input = self.pending_input[os.write(fd, self.pending_input) :]
        except BrokenPipeError:
            # The command reads no more input. Its exit status shows whether that is an error.
            self.pending_input = b""
        if not self.pending_input:
            self.poll.unregister(fd)
            os.close(fd)
            self.stdin = None

    def reap(self, within_s: float = 0.0) -> None:
        code = process.wait(self.pid, within_s)
        if code is not None:
            self.has_exited = True
            self.rc = code
