"""Monitor type `nfs`: sends a null call to each daemon, and reads or writes a share (RFC 1813, RFC 7530).

The monitor implements its own NFS client, because a mount of the host's own share can hang in the kernel and a socket
cannot.
"""

from collections.abc import Callable
from contextlib import suppress
from typing import Annotated, NamedTuple

from sundog.config.fields import AbsPath, Field, Word
from sundog.config.monitor_fields import FileLevel, Port, ServerHost
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, TargetMissing, wrong_protocol_error
from sundog.monitor.parts.connection import CheckContext, ServerConnection
from sundog.monitor.parts.onc_rpc import XdrReader, call_procedure, opaque, pack_words

TITLE = "file server (NFS)"
EXAMPLE = "{type: nfs, host: 10.0.0.100, share: /export/home}"
HAS_NO_SERVER = True  # the server may be part of the kernel
#: GETPORT of the port mapper and GETADDR of rpcbind have the same number.
_GETPORT = 3
_RPCBIND_PORT = 111
_RPCBIND_PROGRAM = 100000
_TCP = 6
_NFS = 100003
#: The daemons of NFSv3 other than nfsd, with program number and version.
_DAEMONS = {"mountd": (100005, 3), "lockd": (100021, 4), "statd": (100024, 1)}
_MOUNT = 1
_UNMOUNT = 3
_EXPORT = 5
_MKDIR3 = 9
_RMDIR3 = 13
_READDIR3 = 16
_COMPOUND = 1
_CREATE4 = 6
_LOOKUP4 = 15
_PUTROOTFH4 = 24
_READDIR4 = 26
_REMOVE4 = 28
_DIRECTORY4 = 2
#: The cookie and verifier that select the start of a directory, and the number of bytes to list.
_FROM_START = bytes(16)
_LISTED_BYTES = 4096
#: The write test creates a directory, because that is on disk before the server replies and leaves no open state.
_TEST_DIRECTORY = opaque(b".sundog-monitor")
#: Status codes, which both versions and mountd share.
_ABSENT = 2
_DENIED = 13
_EXISTS = 17
_NOT_DIRECTORY = 20
_NO_SPACE = 28
_FAILURES = {
    5: msg("I/O error"),
    6: msg("no such device"),
    19: msg("no such device"),
    70: msg("stale file handle"),
    10006: msg("server fault"),
}
_TRANSIENT_ERRORS = {
    10008: msg("the server is busy"),
    10013: msg("the server is in its grace period"),
    10018: msg("the server is out of resources"),
}
_CONFIG_ERRORS = {
    1: msg("not permitted"),
    2: msg("no such share"),
    13: msg("permission denied"),
    20: msg("not a directory"),
    28: msg("no space left"),
    30: msg("read-only"),
    69: msg("over quota"),
    10016: msg("sec=sys is not allowed"),
    10021: msg("NFS 4.0 is disabled"),
}


class NfsVersion(Word):
    """The NFS version that clients use."""

    allowed = ("3", "4")


class LockManager(Word):
    """Whether NFSv3 is served with lockd and statd."""

    allowed = ("required", "unused")


class Uid(Field):
    """A numeric user ID."""

    kind = msg("a numeric user ID")
    example = "1001"

    @classmethod
    def objection(cls, text: str) -> str:
        is_number = text.isascii() and text.isdigit() and len(text) <= 10
        return "" if is_number and int(text) < 2**32 else msg("it is not a whole number, or is too large")


class Params(NamedTuple):
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port, "the server's port"] = Port("2049")
    version: Annotated[NfsVersion, "the NFS version; `3` also checks rpcbind, mountd, lockd and statd"] = NfsVersion(
        "4"
    )
    share: Annotated[AbsPath | None, "a shared directory to list", "only null calls"] = None
    level: Annotated[FileLevel, "`write`: create and remove `.sundog-monitor` in the share"] = FileLevel("read")
    uid: Annotated[Uid, "the user ID for file operations"] = Uid("0")
    lock_manager: Annotated[
        LockManager | None, "version 3 without lockd or statd: `required` is bad, `unused` good", "a warning"
    ] = None


def find_key_conflict(params: Params, zone: str) -> str:
    if params.lock_manager is not None and params.version != "3":
        return msg("'lock_manager' needs version 3")
    return msg("level write needs 'share'") if params.level == "write" and params.share is None else ""


def probe(p: Params, call: CheckContext) -> str:
    with call.to(p.host, int(p.port)) as conn:
        call_procedure(conn, "nfsd", _NFS, int(p.version), 0)
    ports = check_daemons(p, call) if p.version == "3" else {}
    if p.share is None:
        return msg("{daemons} answers", daemons=", ".join(["nfsd", *ports]))
    return check_share_v3(p, call, p.share, ports["mountd"]) if ports else check_share_v4(p, call, p.share)


def check_daemons(params: Params, call: CheckContext) -> dict[str, int]:
    """Make a null call to each daemon of version 3. Return the ports of those that run."""
    ports = {}
    for name in ["mountd"] if params.lock_manager == "unused" else _DAEMONS:
        port = registered_port(params, call, name)
        if 0 < port < 65536:
            with call.to(params.host, port) as conn:
                conn.where = msg("{name} at {where}", name=name, where=conn.where)
                call_procedure(conn, name, *_DAEMONS[name], 0)
            ports[name] = port
        elif name == "mountd" or params.lock_manager == "required":
            raise CheckFailed(msg("{name} is not registered with rpcbind", name=name))
        else:
            call.warn(
                msg(
                    "{name} is not running, so clients cannot lock files; start it, or set 'lock_manager: unused'",
                    name=name,
                )
            )
    return ports


def registered_port(params: Params, call: CheckContext, name: str) -> int:
    """Return the daemon's TCP port; 0 if it has none. Version 2 of rpcbind knows only IPv4 (RFC 1833)."""
    with call.to(params.host, _RPCBIND_PORT) as conn:
        if not conn.is_ipv6:
            return call_procedure(
                conn, "rpcbind", _RPCBIND_PROGRAM, 2, _GETPORT, pack_words(*_DAEMONS[name], _TCP, 0)
            ).word()
        service = pack_words(*_DAEMONS[name]) + opaque(b"tcp6") + opaque(b"") + opaque(b"")
        address = call_procedure(conn, "rpcbind", _RPCBIND_PROGRAM, 3, _GETPORT, service).opaque()
    if not address:
        return 0
    try:
        high, low = address.split(b".")[-2:]  # a universal address ends with the two bytes of the port
        return int(high) * 256 + int(low)
    except ValueError:
        raise wrong_protocol_error(address, "rpcbind") from None


def check_share_v3(params: Params, call: CheckContext, share: str, mountd: int) -> str:
    with call.to(params.host, mountd) as conn:
        mounted = call_procedure(conn, "mountd", *_DAEMONS["mountd"], _MOUNT, opaque(share.encode()), 0)
        result = mounted.word()
        # mountd denies a path that is not shared, as it denies a client that is not allowed.
        if result == _DENIED and not is_exported(conn, share):
            result = _ABSENT
        raise_for_status(result, msg("{share} cannot be mounted", share=share))
        handle = opaque(mounted.opaque())
        with suppress(SundogError):  # this only removes the entry that showmount lists
            call_procedure(conn, "mountd", *_DAEMONS["mountd"], _UNMOUNT, opaque(share.encode()), 0)

    def status(procedure: int, arguments: bytes) -> int:
        return call_nfs(params, call, procedure, handle + arguments).word()

    raise_for_status(
        status(_READDIR3, _FROM_START + pack_words(_LISTED_BYTES)), msg("{share} cannot be read", share=share)
    )
    only_mode = pack_words(1, 0o700, 0, 0, 0, 0, 0)
    return check_write(
        params, call, lambda: status(_MKDIR3, _TEST_DIRECTORY + only_mode), lambda: status(_RMDIR3, _TEST_DIRECTORY)
    )


def is_exported(conn: ServerConnection, share: str) -> bool:
    """Return whether mountd exports the directory. Also True if mountd returns no list."""
    wanted = share.rstrip("/").encode()
    try:
        exports = call_procedure(conn, "mountd", *_DAEMONS["mountd"], _EXPORT, uid=0)
        while exports.word():
            if exports.opaque().rstrip(b"/") == wanted:
                return True
            while exports.word():
                exports.opaque()  # a client that may mount it
    except SundogError:
        return True
    return False


def check_share_v4(params: Params, call: CheckContext, share: str) -> str:
    path = [
        pack_words(_PUTROOTFH4),
        *(pack_words(_LOOKUP4) + opaque(name.encode()) for name in share.split("/") if name),
    ]

    def status(operation: bytes) -> int:
        return call_nfs(
            params, call, _COMPOUND, opaque(b"") + pack_words(0, len(path) + 1) + b"".join(path) + operation
        ).word()

    only_type = pack_words(1, 2)
    only_mode = pack_words(2, 0, 2) + opaque(pack_words(0o700))
    raise_for_status(
        status(pack_words(_READDIR4) + _FROM_START + pack_words(_LISTED_BYTES, _LISTED_BYTES) + only_type),
        msg("{share} cannot be read", share=share),
    )
    return check_write(
        params,
        call,
        lambda: status(pack_words(_CREATE4, _DIRECTORY4) + _TEST_DIRECTORY + only_mode),
        lambda: status(pack_words(_REMOVE4) + _TEST_DIRECTORY),
    )


def call_nfs(params: Params, call: CheckContext, procedure: int, arguments: bytes) -> XdrReader:
    """Run a file operation on a new connection, so that a timeout counts as silence even after a good null call."""
    with call.to(params.host, int(params.port)) as conn:
        conn.where = msg("{share} at {where}", share=params.share, where=conn.where)
        return call_procedure(conn, "nfsd", _NFS, int(params.version), procedure, arguments, int(params.uid))


def check_write(params: Params, call: CheckContext, create: Callable[[], int], remove: Callable[[], int]) -> str:
    if params.level == "write":
        status = create()
        if status in (0, _EXISTS):
            status = remove()
        if status in (0, _ABSENT):  # another monitor may have removed it
            return msg("read and write on {share} succeeded", share=params.share)
        if status not in _CONFIG_ERRORS:
            raise_for_status(status, msg("{share} cannot be written", share=params.share))
        text = msg(
            "uid {uid} cannot write {share} ({reason}), so the monitor falls back to level read",
            uid=params.uid,
            share=params.share,
            reason=_CONFIG_ERRORS[status],
        )
        if status == _NO_SPACE:  # a quota may be that of the user, and a share may be read-only for this host alone
            call.report_unavailable("no-space", text)
        else:
            call.warn(text)
    return msg("read on {share} succeeded", share=params.share)


def raise_for_status(status: int, what: str) -> None:
    if status in _FAILURES:
        raise CheckFailed(msg("{what}: {reason}", what=what, reason=_FAILURES[status]))
    if status in _TRANSIENT_ERRORS:
        raise CheckInconclusive(msg("{what}: {reason}", what=what, reason=_TRANSIENT_ERRORS[status]))
    remedy = msg("correct share and uid, or share it with this host")
    if status in (_ABSENT, _NOT_DIRECTORY):
        raise TargetMissing(msg("{what}: {reason}", what=what, reason=_CONFIG_ERRORS[status]), remedy)
    if status:
        raise CheckInconclusive(
            msg(
                "{what}: {reason}", what=what, reason=_CONFIG_ERRORS.get(status, msg("status {status}", status=status))
            ),
            remedy,
            tells=True,
        )
