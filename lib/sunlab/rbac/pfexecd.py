"""pfexecd: runs a command for pfexec(1) with the ids that the caller's profiles specify.

The kernel identifies the caller (SO_PEERCRED). The caller passes its standard descriptors, and receives the command's
exit status. On Solaris the kernel consults pfexecd within exec(2); here the command is a child of pfexecd, in the
caller's contract.

The request is a 4-byte length and the JSON object {"path", "argv", "env", "folder"}, with descriptors 0, 1 and 2
attached. The reply is {"error": TEXT} or {"exit": STATUS}. If the caller exits first, the command gets SIGHUP.
"""

import array
import json
import os
import signal
import socket
import struct
from typing import Any, NamedTuple

from sunlab.process_calls import open_pidfd
from sunlab.rbac.database import load, lookup_user_name
from sunlab.rbac.files import read_lines
from sunlab.rbac.rights import find_execution

MODELLED = ("uid", "gid", "euid", "egid")


class Ids(NamedTuple):
    uid: int
    euid: int
    gid: int
    egid: int


class PfexecRefused(Exception):
    """The command is not started. The message is sent to the caller."""


def resolve_id(text: str, path: str) -> int:
    """Resolve a uid or gid, given as a number or as a name in the file `path`. Raise `PfexecRefused` for an unknown
    name.
    """
    if text.isdigit():
        return int(text)
    for line in read_lines(path):
        parts = line.split(":")
        if parts[0] == text:
            return int(parts[2])
    raise PfexecRefused(f"{text}: no such account in {path}")


def compute_ids(attributes: dict[str, str], uid: int, gid: int) -> Ids:
    """Return the caller's ids, overridden by the attributes of exec_attr.

    Raise `PfexecRefused` for an attribute that the lab does not model.
    """
    unmodelled = [key for key in attributes if key not in MODELLED]
    if unmodelled:
        raise PfexecRefused(f"{unmodelled[0]}={attributes[unmodelled[0]]}: not modelled in this lab")
    overrides = {
        key: resolve_id(value, "/etc/passwd" if key.endswith("uid") else "/etc/group")
        for key, value in attributes.items()
    }
    real_uid = overrides.get("uid", uid)
    real_gid = overrides.get("gid", gid)
    return Ids(real_uid, overrides.get("euid", real_uid), real_gid, overrides.get("egid", real_gid))


def start_command(request: dict[str, object], files: list[int], peer: "tuple[int, int, int]") -> int:
    """Start the command and return its pid. Raise `PfexecRefused` or OSError if it cannot be started."""
    pid, uid, gid = peer
    path, argv = str(request["path"]), [str(word) for word in request["argv"]]  # type: ignore[attr-defined]
    execution = find_execution(load(), lookup_user_name(uid), path)
    if execution is None:
        raise PfexecRefused(f"{path}: Permission denied")
    wanted = compute_ids(execution.attributes, uid, gid)
    own_groups = [
        int(g) for line in read_lines(f"/proc/{pid}/status") if line.startswith("Groups:") for g in line.split()[1:]
    ]
    cgroup = next((line.strip().partition("::")[2] for line in read_lines(f"/proc/{pid}/cgroup")), "")
    child = os.fork()
    if child:
        return child
    try:
        join_contract(cgroup)
        for place, descriptor in enumerate(files):
            os.dup2(descriptor, place)
        os.closerange(3, 4096)
        os.setsid()
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        os.setgroups(own_groups)
        os.setresgid(wanted.gid, wanted.egid, wanted.egid)
        os.setresuid(wanted.uid, wanted.euid, wanted.euid)
        os.chdir(str(request["folder"]))
        os.execve(path, argv, dict(request["env"]))  # type: ignore[call-overload]
    except OSError as error:
        os.write(2, f"pfexec: {path}: {error.strerror}\n".encode())
    finally:
        os._exit(1)


def join_contract(cgroup: str) -> None:
    """Join the caller's contract, so that the command belongs to the caller's service."""
    contract = cgroup.rstrip("/").rpartition("/")[2]
    if contract.isdigit():
        with open(f"/system/contract/{contract}/cgroup.procs", "w", encoding="ascii") as procs:
            procs.write("0")


def receive_request(caller: socket.socket) -> "tuple[dict[str, object], list[int]]":
    size = struct.calcsize("3i")
    head, ancillary, _, _ = caller.recvmsg(4, socket.CMSG_SPACE(size))
    files = array.array("i")
    for level, kind, data in ancillary:
        if (level, kind) == (socket.SOL_SOCKET, socket.SCM_RIGHTS):
            files.frombytes(data[: len(data) - len(data) % files.itemsize])
    body = b""
    length = struct.unpack("<I", head)[0]
    while len(body) < length:
        piece = caller.recv(1 << 16)
        if not piece:
            raise PfexecRefused("the request ended early")
        body += piece
    return json.loads(body), list(files)


def serve_request(caller: socket.socket) -> None:
    """Serve one request until its command has ended. This runs in a process of its own."""
    peer = struct.unpack("3i", caller.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    try:
        request, files = receive_request(caller)
        if len(files) != 3:
            raise PfexecRefused("three descriptors are needed")
        pid = start_command(request, files, peer)
    except (PfexecRefused, OSError, ValueError, KeyError, TypeError) as error:
        caller.sendall(json.dumps({"error": str(error)}).encode())
        return
    for descriptor in files:
        os.close(descriptor)
    code = wait_for_command(pid, caller)
    try:
        caller.sendall(json.dumps({"exit": code if code >= 0 else 128 - code}).encode())
    except OSError:
        pass  # the caller has gone


def wait_for_command(pid: int, caller: socket.socket) -> int:
    """Wait for the command and return its exit code.

    Forward the caller's signals, and send SIGHUP if the caller exits first.
    """
    import select

    handle = open_pidfd(pid)
    waiting: list[Any] = [handle, caller]
    while True:
        ready = select.select(waiting, [], [])[0]
        if handle in ready:
            return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        for byte in caller.recv(64) or b"\x01":  # each byte is a signal that the caller received
            os.kill(pid, byte)  # the pid is not reused before this process has reaped it
        if ready and not _is_connected(caller):
            waiting.remove(caller)


def _is_connected(caller: socket.socket) -> bool:
    try:
        return caller.recv(1, socket.MSG_PEEK | socket.MSG_DONTWAIT) != b""
    except BlockingIOError:
        return True
    except OSError:
        return False
