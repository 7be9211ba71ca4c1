"""Runs a node's frequent queries, such as `ipadm show-addr`, in a fork of a Python that has already loaded them.

Starting Python takes most of the time of such a command, and Sundog's daemons run several every second. The command is
therefore query_client.c, which passes its arguments, environment and standard streams to this server. If the server
declines or does not run, the client starts Python itself.

Only commands that change nothing and read no disk are served. Where they run makes no difference to their caller.
"""

import fcntl
import gc
import os
import signal
import socket
import struct
import sys
import time
from collections.abc import Callable

NAME = "sunlab-queries"
SOCKET = "/run/sunlab-queries"
_MAX_REQUEST = 65536  # as in query_client.c
_ACCEPTED = b"a"
_THREE_INTEGERS = struct.Struct("3i")


def _is_zpool_query(args: list[str]) -> bool:
    """The property multihost is read from the disks, and a process that waits for a hung disk cannot be killed."""
    reads_disks = any("multihost" in word.lower() or word == "all" for word in args)
    return args[:1] in (["list"], ["status"], ["get"]) and not reads_disks


def _is_zonecfg_query(args: list[str]) -> bool:
    is_one_subcommand = all(word.replace("-", "").isalpha() for word in args[2:])
    return args[:1] == ["-z"] and is_one_subcommand and (args[2:] == ["export"] or args[2:3] == ["info"])


def _is_show(args: list[str]) -> bool:
    return bool(args) and args[0].startswith("show-")


#: The modules of sunlab.commands that are served, each with the test for the arguments of a query.
QUERIES: dict[str, Callable[[list[str]], bool]] = {
    "ipadm": _is_show,
    "dladm": _is_show,
    "mount": lambda args: args in ([], ["-p"], ["-v"]),
    "zpool": _is_zpool_query,
    "zoneadm": lambda args: args[:1] == ["list"] or args[:1] == ["-z"] and args[2:3] == ["list"],
    "zonecfg": _is_zonecfg_query,
    **dict.fromkeys(
        ("_mnttab", "credentials", "ctstat", "fmdump", "ipmpstat", "kstat", "netstat", "uname"), lambda args: True
    ),
}


def main() -> None:
    with open("/proc/self/comm", "w", encoding="ascii") as comm:
        comm.write(NAME)
    for name in QUERIES:
        __import__(f"sunlab.commands.{name}")
    gc.freeze()
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    listener.bind(SOCKET)
    os.chmod(SOCKET, 0o600)
    listener.listen(128)
    surroundings = _read_surroundings("self")
    while True:
        connection, _ = listener.accept()
        try:
            if os.fork() == 0:
                try:
                    listener.close()
                    _serve(connection, surroundings)
                finally:
                    os._exit(0)
        except OSError:
            pass  # the node is out of processes or memory, and the client meets that itself
        connection.close()


def _read_surroundings(pid: str) -> list[str]:
    return [os.readlink(f"/proc/{pid}/{name}") for name in ("root", "ns/mnt", "ns/net", "ns/pid", "ns/uts")]


def _serve(connection: socket.socket, surroundings: list[str]) -> None:
    """Run the client's command and send its exit status. To decline, return or raise before `_ACCEPTED` is sent."""
    request, ((_, _, streams),), _, _ = connection.recvmsg(_MAX_REQUEST, socket.CMSG_SPACE(_THREE_INTEGERS.size))
    count, name, *words = os.fsdecode(request).split("\0")[:-1]
    args, variables = words[: int(count)], words[int(count) :]
    credentials = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _THREE_INTEGERS.size)
    pid, uid, _ = _THREE_INTEGERS.unpack(credentials)
    if uid != 0 or not QUERIES[name](args) or _read_surroundings(str(pid)) != surroundings:
        return

    os.setpriority(os.PRIO_PROCESS, 0, os.getpriority(os.PRIO_PROCESS, pid))
    os.sched_setscheduler(0, os.sched_getscheduler(pid), os.sched_getparam(pid))
    os.environ.clear()
    os.environ.update(variable.partition("=")[::2] for variable in variables)
    time.tzset()
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    _end_with_client(connection)
    connection.send(_ACCEPTED)

    for number, descriptor in enumerate(_THREE_INTEGERS.unpack(streams)):
        os.dup2(descriptor, number)
        os.close(descriptor)
    status = _run_command(name, args)
    os.closerange(0, 3)
    connection.send(bytes([status]))


def _end_with_client(connection: socket.socket) -> None:
    """Have the kernel send SIGIO when the client's socket closes, which ends this process and its children."""
    os.setpgid(0, 0)
    signal.signal(signal.SIGIO, signal.SIG_DFL)
    fcntl.fcntl(connection, fcntl.F_SETOWN, -os.getpid())
    fcntl.fcntl(connection, fcntl.F_SETFL, os.O_ASYNC)


def _run_command(name: str, args: list[str]) -> int:
    try:
        status: int = sys.modules[f"sunlab.commands.{name}"].main(args)
        sys.stdout.flush()
    except Exception:  # noqa: BLE001  # the top level of a command
        sys.excepthook(*sys.exc_info())
        status = 1
    sys.stderr.flush()
    return status
