"""A command or a connection that begins inside a zone, where nothing of Sundog is: by the shell there.

zlogin(1) carries what is said and heard. It ends with status 0 after a signal, and its own end leaves its command
running, in another process group (zlogin.c). So the shell in the zone tells the status, and cleans up.
"""

import contextlib
import math
import os
import signal
import socket
from typing import Sequence

from sundog.solaris import process
from sundog.solaris.run import Done, spawn

ZLOGIN = "/usr/sbin/zlogin"
SHELL = "/bin/bash"
PLAIN_SHELL = "/bin/sh"
OPEN = b"+"
#: Whichever end hangs up first ends both ways, also while connecting. The bash of a Solaris 10 zone has no `wait -n`.
SCRIPT = (
    "exec 4<&0; {{ read <&4; kill -9 $$; }} & exec 3<>/dev/{kind}/{host}/{port}; failed=$?; "
    "{{ kill -9 $!; wait $!; }} 2>/dev/null; [ $failed = 0 ] && echo + && {{ cat -u <&3 & a=$!; "
    "(trap 'kill -9 $!; exit' TERM; cat -u <&4 >&3 & wait $!; kill -9 $a) & "
    "wait $a; kill $!; }} 2>/dev/null; exit\n"
)
ENDS_WITHIN_S = 1.0
#: Stands for status 0, which from zlogin means a signal.
_WELL = 250
#: Operands: seconds, then the command. One line, and a blank after each `!`, as the user's login shell may be csh.
_WRAPPER = (
    "exec 3>&2 2>/dev/null; seconds=$1; shift; "
    "{ exec 3>&-; /bin/sleep $seconds >/dev/null & echo $! ; wait $! && kill -9 0; } | "
    '{ read timer; "$@" </dev/null 2>&3 3>&-; s=$?; kill -9 $timer; '
    # ksh93 counts signals from 256, and an exit with that would raise the signal again.
    '[ $s -lt 256 ] || s="$((s % 128 + 128))"; '
    f"case $s in 0) s={_WELL};; {_WELL}) s={_WELL + 1};; esac; exit $s; }}"
)


def command(zone: str, user: str, argv: Sequence[str], within_s: float) -> list[str]:
    """What runs `argv` in the zone, and kills it with its process group after `within_s`. `outcome` reads its end."""
    import shlex

    # One word: some zlogins put quotes of their own around each of several.
    line = shlex.join(["exec", PLAIN_SHELL, "-c", _WRAPPER, "sh", str(math.ceil(within_s)), *argv])
    return [ZLOGIN, *(["-l", user] if user else []), zone, line]


def outcome(done: Done, within_s: float) -> Done:
    """What came of the command itself."""
    if done.rc == _WELL:
        return done._replace(rc=0)
    if done.rc == 0:
        # On a busy host the zone's timer may be the first.
        return done._replace(rc=-signal.SIGKILL, timed_out=done.timed_out or done.took_s >= within_s)
    return done


def connect(zone: str, kind: str, host: str, port: int) -> tuple[socket.socket, int]:
    """The line, on which OPEN comes first, or why there is none; and the process to `end`. Raises OSError."""
    ours, theirs = socket.socketpair()
    with theirs:
        try:
            # On its input, so that no quoting is in the way. Before it runs: who ends at once would break the line.
            ours.sendall(SCRIPT.format(kind=kind, host=host, port=port).encode())
            pid = spawn([ZLOGIN, zone, SHELL], theirs.fileno(), theirs.fileno(), theirs.fileno())
        except BaseException:
            ours.close()
            raise
    return ours, pid


def end(pid: int) -> None:
    """Its line is closed, so it ends by itself; if not, it is made to."""
    if process.wait(pid, ENDS_WITHIN_S) is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGKILL)
        process.wait(pid)
