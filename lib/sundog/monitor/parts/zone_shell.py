"""Runs a command or opens a connection inside a zone. Only the zone's shell is used, because Sundog is not there.

zlogin(1) carries the input and output. It exits with status 0 if its command is killed by a signal. When zlogin itself
ends, the command keeps running in another process group (zlogin.c). The shell in the zone therefore reports the exit
status and cleans up.
"""

import contextlib
import math
import os
import signal
import socket
from collections.abc import Sequence

from sundog.monitor.parts.name_lookup import SHELL_LOOKUP, is_name
from sundog.system import process
from sundog.system.run import CommandResult, spawn

ZLOGIN = "/usr/sbin/zlogin"
SHELL = "/bin/bash"
PLAIN_SHELL = "/bin/sh"
CONNECTED_MARK = b"+"
#: Precedes the name that the shell is about to look up, or the address of that name to which it is about to connect.
TARGET_MARK = "sundog-target:"
_CONNECT = "exec 3<>/dev/{kind}/{host}/{port}"
#: bash would not tell which address it uses, nor whether it waits for the resolver. It gets the name only if getent(8)
#: finds nothing.
_CONNECT_BY_NAME = (
    "{define_lookup}; echo {mark}{host}; "
    "{{ found=$(lookup {host}) || found={host}; }} </dev/null 2>/dev/null; "
    "set -f; IFS=$'\\n'; to=; for line in ${{found:-{host}}}; do before=$to; to=${{line%%[[:space:]]*}}; "
    '[ "$to" != "$before" ] && echo {mark}$to && exec 3<>/dev/{kind}/$to/{port} && break; done'
)
#: When either end closes, both directions end, even during the connect. The bash of a Solaris 10 zone lacks `wait -n`.
#: Errors go to standard output, because zlogin may deliver standard error later, among the server's bytes.
SCRIPT = (
    "exec 4<&0 2>&1; {{ read <&4; kill -9 0; }} & {connect}; failed=$?; "
    "{{ kill -9 $!; wait $!; }} 2>/dev/null; [ $failed = 0 ] && echo + && {{ cat -u <&3 & a=$!; "
    "(trap 'kill -9 $!; exit' TERM; cat -u <&4 >&3 & wait $!; kill -9 $a) & "
    "wait $a; kill $!; }} 2>/dev/null; exit\n"
)
EXIT_TIMEOUT_S = 1.0
#: Replaces exit status 0, which from zlogin means that a signal killed the command.
_SUCCESS_STATUS = 250
#: zlogin runs a user's command with `su -`, whose profiles print the message of the day. This line marks their end.
_OUTPUT_MARK = "sundog-output-begins"
#: The operands are the timeout in seconds and the command. The script is one line with a space after each `!`, because
#: the user's login shell may be csh.
_WRAPPER = (
    "exec 3>&2 2>/dev/null; seconds=$1; shift; "
    "{ exec 3>&-; /bin/sleep $seconds >/dev/null & echo $! ; wait $! && kill -9 0; } | "
    '{ read timer; "$@" </dev/null 2>&3 3>&-; s=$?; kill -9 $timer; '
    # ksh93 reports signals from 256 up, and exiting with such a status would raise the signal again.
    '[ $s -lt 256 ] || s="$((s % 128 + 128))"; '
    f"case $s in 0) s={_SUCCESS_STATUS};; {_SUCCESS_STATUS}) s={_SUCCESS_STATUS + 1};; esac; exit $s; }}"
)


def build_command(zone: str, user: str, argv: Sequence[str], within_s: float) -> list[str]:
    """Return a command line that runs `argv` in the zone, and kills its process group after `within_s` seconds.

    Pass its result to `decode_result`.
    """
    import shlex

    # Pass a single argument, because some versions of zlogin add their own quotes around each of several.
    line = shlex.join(["exec", PLAIN_SHELL, "-c", _WRAPPER, "sh", str(math.ceil(within_s)), *argv])
    if user:
        return [ZLOGIN, "-l", user, zone, f"echo {_OUTPUT_MARK}; {line}"]
    return [ZLOGIN, zone, line]


def decode_result(result: CommandResult, within_s: float) -> CommandResult:
    """Convert the result of zlogin into the result of the command that it ran."""
    result = result._replace(out=result.out.split(f"{_OUTPUT_MARK}\n", 1)[-1])
    if result.rc == _SUCCESS_STATUS:
        return result._replace(rc=0)
    if result.rc == 0:
        # On a busy host, the timer in the zone may expire first.
        return result._replace(rc=-signal.SIGKILL, timed_out=result.timed_out or result.took_s >= within_s)
    return result


def connect(zone: str, kind: str, host: str, port: int) -> tuple[socket.socket, int]:
    """Connect from inside the zone. Return a socket, and the pid to pass to `reap`. Raises OSError.

    The first data on the socket is `CONNECTED_MARK`, or the shell's error message. For a host name, lines with
    `TARGET_MARK` precede it.
    """
    import shlex

    # localhost is in every zone's own hosts file.
    template = _CONNECT_BY_NAME if is_name(host) and host != "localhost" else _CONNECT
    command = template.format(
        define_lookup=SHELL_LOOKUP, mark=TARGET_MARK, kind=kind, host=shlex.quote(host), port=port
    )
    ours, theirs = socket.socketpair()
    with theirs:
        try:
            # The script goes to standard input, which needs no quoting. It is sent before the spawn, because a process
            # that exits at once would break the pipe.
            ours.sendall(SCRIPT.format(connect=command).encode())
            pid = spawn([ZLOGIN, zone, SHELL], theirs.fileno(), theirs.fileno(), theirs.fileno())
        except BaseException:
            ours.close()
            raise
    return ours, pid


def reap(pid: int) -> None:
    """Wait for a process whose socket has been closed, and kill it if it does not exit."""
    if process.wait(pid, EXIT_TIMEOUT_S) is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGKILL)
        process.wait(pid)
