"""A connection that begins inside a zone, where its own loopback is, and nothing of Sundog: by the shell there.

zlogin(1) carries what is said and heard. The shell reads its script from there too, so that no quoting is in the way.
"""
import contextlib
import os
import signal
import socket
import time
from typing import Tuple

from sundog.solaris.run import spawn

ZLOGIN, SHELL = "/usr/sbin/zlogin", "/bin/bash"
OPEN = b"+"
#: Whichever end hangs up first ends both ways. The bash of a Solaris 10 zone has no `wait -n`.
SCRIPT = ("exec 4<&0 3<>/dev/{kind}/{host}/{port} && echo + && {{ cat -u <&3 & a=$!; "
          "(trap 'kill -9 $!; exit' TERM; cat -u <&4 >&3 & wait $!; kill -9 $a) & "
          "wait $a; kill $!; }} 2>/dev/null; exit\n")
ENDS_WITHIN_S = 1.0


def connect(zone: str, kind: str, host: str, port: int) -> Tuple[socket.socket, int]:
    """The line, on which OPEN comes first, or why there is none; and the process to `end`. Raises OSError."""
    ours, theirs = socket.socketpair()
    with theirs:
        try:
            # Before it runs: who ends at once would break the line.
            ours.sendall(SCRIPT.format(kind=kind, host=host, port=port).encode())
            pid = spawn([ZLOGIN, zone, SHELL], theirs.fileno(), theirs.fileno(), theirs.fileno())
        except BaseException:
            ours.close()
            raise
    return ours, pid


def end(pid: int) -> None:
    """Its line is closed, so it ends by itself; if not, it is made to."""
    until = time.monotonic() + ENDS_WITHIN_S
    while not os.waitpid(pid, os.WNOHANG)[0]:
        if time.monotonic() > until:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(pid, signal.SIGKILL)
            os.waitpid(pid, 0)
            return
        time.sleep(0.005)
