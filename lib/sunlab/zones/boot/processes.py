"""Starts processes in a control group, in new namespaces or in a running zone, with clone3(2) and setns(2)."""

from __future__ import annotations

import ctypes
import os
import signal
from _struct import pack

from sunlab.process_calls import open_pidfd
from sunlab.zones.login import Login

NEWNS = 0x00020000
NEWUTS = 0x04000000
NEWIPC = 0x08000000
NEWPID = 0x20000000
NEWNET = 0x40000000
INTO_CGROUP = 0x200000000
CLONE3 = 435  # the same on every architecture
PATH = "/usr/sbin:/usr/bin"
ENVIRONMENT = {"PATH": PATH, "HOME": "/root", "SHELL": "/usr/bin/bash", "LC_ALL": "C"}
_libc = ctypes.PyDLL(None, use_errno=True)


def fork_into(group: str, namespaces: int = 0) -> int:
    """Fork a child that starts in the control group `group` and in new `namespaces`.

    Moving a process into a group later would cost a kernel grace period. Returns as fork(2) does. Raises OSError.
    """
    descriptor = os.open(group, os.O_RDONLY | os.O_DIRECTORY)
    try:
        arguments = pack("=11Q", INTO_CGROUP | namespaces, 0, 0, 0, signal.SIGCHLD, 0, 0, 0, 0, 0, descriptor)
        pid = int(_libc.syscall(CLONE3, arguments, len(arguments)))
    finally:
        os.close(descriptor)
    if pid < 0:
        raise OSError(ctypes.get_errno(), f"clone3 into {group}: {os.strerror(ctypes.get_errno())}")
    return pid


def join_namespaces(process: int, namespaces: int) -> None:
    """Enter the given namespaces of the process with this pidfd.

    NEWPID affects only future children. Raises OSError.
    """
    if _libc.setns(process, namespaces) != 0:
        raise OSError(ctypes.get_errno(), f"setns: {os.strerror(ctypes.get_errno())}")


def run_in_zone(init: int, group: str, login: Login) -> int:
    """Run a program in the zone whose init has the pid `init`, and return its wait status. Raises OSError.

    Only the child enters the zone's mount namespace, so nothing keeps the mounts alive after the zone has died.
    """
    _, status = os.waitpid(start_in_zone(init, group, login), 0)
    return status


def start_in_zone(init: int, group: str, login: Login, terminal: str = "") -> int:
    """Like `run_in_zone`, but return the child's pid without waiting.

    `terminal` is the path, in the zone, of the child's terminal.
    """
    process = open_pidfd(init)
    join_namespaces(process, NEWPID)
    pid = fork_into(group)
    if pid == 0:
        try:
            join_namespaces(process, NEWNS | NEWUTS | NEWIPC | NEWNET)
            if terminal:
                _set_controlling_terminal(terminal)
            login.exec_shell()
        except OSError as error:
            os.write(2, f"{error.filename or 'zlogin'}: {error.strerror}\n".encode())
        finally:
            os._exit(127)
    os.close(process)
    return pid


def _set_controlling_terminal(terminal: str) -> None:
    """Make `terminal` the controlling terminal, and standard input, output and error."""
    os.setsid()
    descriptor = os.open(terminal, os.O_RDWR)
    for number in (0, 1, 2):
        os.dup2(descriptor, number)
    os.close(descriptor)


def open_terminal(init: int) -> tuple[int, int, str]:
    """Open a pseudo-terminal in the zone.

    Return its master, its slave and the slave's path in the zone. Raises OSError.
    """
    import array
    import socket

    parent_end, child_end = socket.socketpair(socket.AF_UNIX, socket.SOCK_STREAM)
    process = open_pidfd(init)
    child = os.fork()
    if child == 0:
        try:
            join_namespaces(process, NEWNS)
            master, slave = os.openpty()
            child_end.sendmsg(
                [os.ttyname(slave).encode()],
                [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [master, slave]))],
            )
        finally:
            os._exit(0)
    child_end.close()
    name, rights, _, _ = parent_end.recvmsg(256, socket.CMSG_SPACE(8))
    os.waitpid(child, 0)
    os.close(process)
    if not rights:
        raise OSError(5, "failed to obtain a pseudo-tty")
    master, slave = array.array("i", rights[0][2][:8])
    for descriptor in (master, slave):  # Descriptors received over a socket are inheritable by default.
        os.set_inheritable(descriptor, False)
    return master, slave, name.decode()
