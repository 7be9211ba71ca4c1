"""Runs one of the host's commands to its end. Blocks; durations are seconds.

Commands are named by their absolute path and run in the C locale, so that what they print can be read. Made of
process.py and poll(2): an SMF method must not pay for importing subprocess.
"""

import errno
import os
import select
import signal
import time
from typing import Callable, Mapping, NamedTuple, Optional, Sequence

from sundog.errors import SundogError
from sundog.solaris import process, unended

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin", "LC_ALL": "C"}
#: How often an end is looked for while somebody else (a daemon that the command left behind) holds the pipes open.
LOOK_EACH_S = 0.05
#: So long after its SIGKILL a command is waited for; one that hangs in the kernel ends later, or never.
KILLED_WITHIN_S = 1.5
#: So many of one command may hang like that before it is not started again.
MOST_UNENDED = 4
#: Of a command that may print no more than `most` what comes after this is counted and forgotten.
KEPT_BYTES = 4096


class Done(NamedTuple):
    """What came of a command. `rc` is its exit status, or minus the signal that ended it."""

    argv: tuple[str, ...]
    rc: int
    out: str
    err: str
    timed_out: bool
    took_s: float
    flooded: bool = False  # it was killed for all that it printed, not for the time it took

    @property
    def ok(self) -> bool:
        return self.rc == 0 and not self.timed_out

    @property
    def said(self) -> str:
        """All that it printed, as errors are looked for in it."""
        return f"{self.err}\n{self.out}".strip()

    @property
    def last_line(self) -> str:
        lines = (self.err.strip() or self.out.strip()).splitlines()
        return lines[-1].strip() if lines else ""


#: What adapters call: run(argv, timeout_s=…, input=…).
Run = Callable[..., Done]
#: Starts a command in a process group of its own: its words; what are its input (None: nothing), output and errors.
Start = Callable[[Sequence[str], Optional[int], int, int], int]


def named(argv: Sequence[str]) -> str:
    """What an error calls a command. What a shell is given is an operator's own, and may have a secret in it."""
    return f"{argv[0]} -c …" if argv[0].endswith("/sh") and "-c" in argv[1:2] else " ".join(argv)


class CommandFailed(SundogError):
    """A command of the host failed in a way that its adapter knows no better word for."""

    def __init__(self, done: Done, remedy: str = "") -> None:
        name = named(done.argv)
        how = f"did not end within {done.took_s:.0f} s" if done.timed_out else f"failed with status {done.rc}"
        super().__init__(f"'{name}' {how}", remedy or f"run '{name}' by hand to see why", done.last_line or None)
        self.done = done


class CommandNotRun(SundogError):
    """The command cannot be started: the host has no process, memory or descriptor for it."""


class CommandMissing(CommandNotRun):
    """The host has not got the command, or not what runs it."""


def never() -> bool:
    return False


def run(
    argv: Sequence[str],
    *,
    timeout_s: float,
    input: Optional[str] = None,
    over: Callable[[], bool] = never,
    start: Optional[Start] = None,
    most: Optional[int] = None,
) -> Done:
    """Run `argv` and wait for it; past `timeout_s` it is killed with the processes of its group.

    One that does not even end then, because it hangs in the kernel, is left behind. Raises CommandNotRun.
    `over`: does nobody wait for it any more? It is killed then, too. So is what prints `most` bytes.
    A command that fails is no error here: the adapter reads what it said.
    """
    return begin(argv, timeout_s=timeout_s, input=input, over=over, start=start, most=most)()


def begin(
    argv: Sequence[str],
    *,
    timeout_s: float,
    input: Optional[str] = None,
    over: Callable[[], bool] = never,
    start: Optional[Start] = None,
    most: Optional[int] = None,
) -> Callable[[], Done]:
    """The same in two steps: what comes back waits for it, and is to be called once."""
    began = time.monotonic()
    _refuse_to_pile_up(argv)
    ends: list[int] = []
    try:
        for _ in range(2 if input is None else 3):
            ends += os.pipe()
        pid = (start or spawn)(argv, None if input is None else ends[4], ends[1], ends[3])
    except OSError as error:
        for end in ends:
            os.close(end)
        raise _not_run(argv[0], error) from None
    for end in ends[1], ends[3], *ends[4:5]:
        os.close(end)
    feed = None if input is None else ends[5]
    conversation = Conversation(pid, argv, {ends[0]: [], ends[2]: []}, feed, (input or "").encode(), over, most)

    def wait() -> Done:
        timed_out = conversation.hold(began + timeout_s)
        texts = [b"".join(parts).decode("utf-8", "replace") for parts in conversation.heard.values()]
        return Done(
            tuple(argv), conversation.rc, texts[0], texts[1], timed_out, time.monotonic() - began, conversation.floods
        )

    return wait


def _refuse_to_pile_up(argv: Sequence[str]) -> None:
    """What is asked again and again must not fill the process table while a device hangs."""
    pids = unended.same(argv)
    if len(pids) >= MOST_UNENDED:
        raise CommandNotRun(
            f"'{named(argv)}' is not started again: {len(pids)} of it were killed and have not ended",
            f"they wait for a device: ps -fp {','.join(map(str, pids))}; iostat -En; a reset ends them",
        )


def _not_run(command: str, error: OSError) -> CommandNotRun:
    what = f"{command} cannot be run: {error.strerror}"
    if error.errno in (errno.EAGAIN, errno.ENOMEM):
        return CommandNotRun(what, "prstat -s rss and swap -s tell what fills this host")
    if error.errno in (errno.EMFILE, errno.ENFILE):
        return CommandNotRun(what, f"pfiles {os.getpid()} tells what it has open")
    # A script is missing, too, when its interpreter is.
    return CommandMissing(what, f"ls -l {command}; if it is a script: head -1 {command}")


def spawn(
    argv: Sequence[str], stdin: Optional[int], out: int, err: int, environment: Mapping[str, str] = ENVIRONMENT
) -> int:
    """Start `argv` in a process group of its own; its pid, for process.wait. Raises OSError."""
    return process.start(argv, environment, (stdin, out, err))


class Conversation:
    """The pipes to a running command, until it has ended."""

    def __init__(
        self,
        pid: int,
        argv: Sequence[str],
        heard: dict[int, list[bytes]],
        feed: Optional[int],
        text: bytes,
        over: Callable[[], bool],
        most: Optional[int] = None,
    ) -> None:
        self.pid = pid
        self.argv = argv
        self.heard = heard
        self.feed = feed
        self.text = text
        self.over = over
        self.most = most
        self.printed = 0
        self.rc = 0
        self.ended = self.killed = False
        self.open = set(heard)
        self.poll = select.poll()
        for end in heard:
            self.poll.register(end, select.POLLIN)
        if feed is not None:
            os.set_blocking(feed, False)
            self.poll.register(feed, select.POLLOUT)

    @property
    def floods(self) -> bool:
        return self.most is not None and self.printed >= self.most

    def hold(self, deadline: float) -> bool:
        """Read, write and wait until the command has ended; True if it had to be killed."""
        timed_out = not self.ends_by(deadline)
        if timed_out:
            self.kill()
        while not self.floods and self.exchange(0):
            continue
        for end in (*self.open, *(() if self.feed is None else (self.feed,))):
            os.close(end)
        return timed_out

    def ends_by(self, deadline: float) -> bool:
        """Read, write and wait; has the command ended by that instant?"""
        left = deadline - time.monotonic()
        while not self.ended and left > 0 and not self.over() and (self.killed or not self.floods):
            if not self.exchange(min(LOOK_EACH_S, left)):
                self.reap()
            if not self.open and not self.ended:
                # It has closed its output, mostly because it is ending.
                self.reap(min(LOOK_EACH_S, left))
            left = deadline - time.monotonic()
        if not self.ended:
            self.reap()
        return self.ended

    def kill(self) -> None:
        """End it with its group. What a signal does not end is left behind, as if it had ended by it."""
        self.killed = True
        unended.add(self.pid, self.argv)
        try:
            os.killpg(self.pid, signal.SIGKILL)
        except ProcessLookupError:
            # illumos says so of a group in which all have ended and nobody has waited for them yet.
            pass
        if self.ends_by(time.monotonic() + KILLED_WITHIN_S):
            unended.discard(self.pid)
        else:
            self.rc = -signal.SIGKILL
            unended.leave(self.pid)

    def exchange(self, wait_s: float) -> bool:
        """Move what can be moved; False if nothing could within `wait_s`."""
        if not self.open:
            return False
        ready = self.poll.poll(max(wait_s, 0) * 1000)
        for end, _ in ready:
            if end == self.feed:
                self.write(end)
            else:
                self.read(end)
        return bool(ready)

    def read(self, end: int) -> None:
        text = os.read(end, 65536)
        if self.most is None or self.printed < KEPT_BYTES:
            self.heard[end].append(text)
        self.printed += len(text)
        if not text:
            self.open.discard(end)
            self.poll.unregister(end)
            os.close(end)

    def write(self, end: int) -> None:
        try:
            self.text = self.text[os.write(end, self.text) :]
        except BrokenPipeError:
            # It does not want to read more; what it makes of that is in its exit status.
            self.text = b""
        if not self.text:
            self.poll.unregister(end)
            os.close(end)
            self.feed = None

    def reap(self, within_s: float = 0.0) -> None:
        code = process.wait(self.pid, within_s)
        if code is not None:
            self.ended = True
            self.rc = code
