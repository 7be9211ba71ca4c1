"""mount for NFS version 3 over TCP (mount_nfs(8)). Messages and exit statuses follow nfs/mount/mount.c.

The machine's kernel may have no NFS client. A process in the node therefore serves the mount through FUSE and talks to
the server (see sunlab.nfs).
"""

from __future__ import annotations

import ctypes
import errno
import math
import os
import signal
import socket
import stat
import sys
import time
from collections.abc import Callable

from sunlab.disks import fuse_protocol
from sunlab.fs import mount_options, mount_table
from sunlab.nfs import rpc, v3
from sunlab.nfs.client import NfsClient
from sunlab.nfs.xdr import numbers, opaque

FAILED = 33
RETRY = 32
FIRST_DELAY_S = 5
LAST_DELAY_S = 120
FLAG_OPTIONS = (
    "quota",
    "noquota",
    "soft",
    "hard",
    "semisoft",
    "grpid",
    "nosub",
    "intr",
    "nointr",
    "bg",
    "fg",
    "noac",
    "nocto",
    "llock",
    "posix",
    "noprint",
    "largefiles",
    "public",
    "forcedirectio",
    "noforcedirectio",
    "xattr",
    "noxattr",
)
NUMERIC_OPTIONS = (
    "port",
    "rsize",
    "wsize",
    "timeo",
    "retrans",
    "actimeo",
    "acregmin",
    "acregmax",
    "acdirmin",
    "acdirmax",
    "retry",
    "vers",
)
TIMEOUT_TENTHS = 600
RETRANSMISSIONS = 5
RETRIES = 10000
CGROUP = "/system/contract/nfs"
PR_SET_NAME = 15


class NfsMountError(Exception):
    """The mount failed. The message follows `nfs mount: `.

    `status` is `RETRY` if a retry may help, or else `FAILED`.
    """

    def __init__(self, text: str, status: int = FAILED) -> None:
        super().__init__(text)
        self.status = status


def print_error(text: str) -> None:
    sys.stderr.write(f"nfs mount: {text}\n")
    sys.stderr.flush()


def mount(special: str, mount_point: str, opts: list[str], overlay: bool, quiet: bool) -> int:
    """Run `mount -F nfs`. Return the exit status."""
    try:
        accepted, numeric = parse_options(special, mount_point, opts, quiet)
        host, path = split_resource(special)
    except NfsMountError as error:
        print_error(str(error))
        return error.status

    def attempt() -> int:
        try:
            try_mount(special, host, path, mount_point, accepted, numeric, overlay)
        except NfsMountError as error:
            print_error(str(error))
            return error.status
        return 0

    status = attempt()
    tries = numeric.get("retry", RETRIES)
    return retry_mount(mount_point, attempt, tries, "bg" in opts) if status == RETRY and tries else status


def retry_mount(mount_point: str, attempt: Callable[[], int], tries: int, background: bool) -> int:
    """Retry a mount whose server did not answer, with growing delays. Return the exit status."""
    if background and os.fork() > 0:
        return 0
    print_error(f"{'backgrounding' if background else 'retrying'}: {mount_point}")
    delay = FIRST_DELAY_S
    for left in range(tries - 1, -1, -1):
        status = attempt()
        if status == 0:
            print_error(f"{mount_point}: mounted OK")
            return 0
        if status != RETRY:
            break
        if left:
            time.sleep(delay)
            delay = min(delay * 2, LAST_DELAY_S)
    print_error(f"giving up on: {mount_point}")
    return FAILED


def split_resource(special: str) -> tuple[str, str]:
    """Split HOST:PATH or [IPv6]:PATH into the host and the path. Raise `NfsMountError` for any other form."""
    host, colon, path = special.partition("]:") if special.startswith("[") else special.partition(":")
    if not colon or not host or "," in host or host == "nfs" and path.startswith("//"):
        raise NfsMountError(
            "nfs file system; use [host:]path"
            if not colon
            else "sunlab: replicas and URLs are not modelled in this lab"
        )
    return host.lstrip("["), path or "/"


def parse_options(special: str, mount_point: str, opts: list[str], quiet: bool) -> tuple[list[str], dict[str, int]]:
    """Validate the options. Return those for mnttab and the values of the numeric ones, or raise `NfsMountError`."""
    accepted = []
    numeric = {}
    for option in opts:
        name = option.partition("=")[0]
        if name in NUMERIC_OPTIONS:
            try:
                numeric[name] = mount_options.numeric_value(option)
            except ValueError:
                raise NfsMountError(f'invalid option: "{option}"') from None
        elif name == "nolargefiles":
            raise NfsMountError('NFS can\'t support "nolargefiles"')
        elif name == "proto" and option not in ("proto=tcp", "proto=tcp6") or name == "sec" and option != "sec=sys":
            raise NfsMountError(f"sunlab: {option} is not modelled in this lab")
        elif option not in FLAG_OPTIONS and option not in mount_options.GENERIC and name not in ("proto", "sec"):
            if not quiet:
                sys.stderr.write(f'mount: {special} on {mount_point} - WARNING unknown option "{option}"\n')
            continue
        accepted.append(option)
    if numeric.get("vers", 3) != 3:
        raise NfsMountError(f"sunlab: version {numeric['vers']} is not modelled in this lab; 3 is")
    if "remount" in opts:
        raise NfsMountError("sunlab: remount is not modelled in this lab")
    return accepted, numeric


def mnttab_options(accepted: list[str]) -> str:
    """Return the options as mnttab shows them."""
    access = "ro" if mount_options.last_of(accepted, "ro", "rw") == "ro" else "rw"
    rest = [option for option in accepted if option not in ("ro", "rw")]
    return ",".join([access, *rest, *([] if {"xattr", "noxattr"} & set(accepted) else ["xattr"])])


def operation_timeout(opts: list[str], numeric: dict[str, int]) -> float:
    """Return the time in seconds for which an operation waits for the server. It is infinite for a hard mount."""
    if mount_options.last_of(opts, "soft", "hard", "semisoft") in ("soft", "semisoft"):
        return numeric.get("timeo", TIMEOUT_TENTHS) / 10 * numeric.get("retrans", RETRANSMISSIONS)
    return math.inf


def try_mount(
    special: str, host: str, path: str, mount_point: str, accepted: list[str], counts: dict[str, int], overlay: bool
) -> None:
    """Make one attempt to mount the file system and start its client process. Raise `NfsMountError` on error."""
    try:
        address = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)[0][4][0]
    except socket.gaierror:
        raise NfsMountError(f"{host}: Unknown host") from None
    if not overlay and any(mounted.place == mount_point for mounted in mount_table.read()):
        raise NfsMountError(f"mount: {mount_point}: Device busy")
    root = fetch_root_handle(host, path, str(address))
    port = counts.get("port") or query_port(host, str(address), v3.NFS)
    try:
        descriptor = fuse_protocol.mount_fuse(
            mount_point, special, stat.S_IFDIR, flags=mount_options.mount_flags(accepted)
        )
    except OSError as error:
        raise NfsMountError(f"mount: {mount_point}: {os.strerror(error.errno or errno.EIO)}") from None
    mount_table.save_note(mount_point, "nfs", mnttab_options(accepted), int(time.time()))
    intr = mount_options.last_of(accepted, "intr", "nointr") != "nointr"
    start_client(NfsClient(descriptor, root, str(address), port, operation_timeout(accepted, counts), intr))


def fetch_root_handle(host: str, path: str, address: str) -> bytes:
    """Return the file handle of the path, from the server's mountd. Raise `NfsMountError` on error."""
    port = query_port(host, address, v3.MOUNT)
    try:
        reader = rpc.call_and_wait(address, port, v3.MOUNT, 3, v3.MNT, opaque(path.encode()))
        status = reader.number()
    except (OSError, rpc.RpcFailed) as error:
        raise NfsMountError(f"{host}:{path}: server not responding : {error}", RETRY) from None
    if status:
        texts = {63: "path name is too long", 10004: "operation not supported", 10006: "server fault"}
        raise NfsMountError(f"{host}:{path}: {texts.get(status) or os.strerror(status)}")
    return reader.opaque()


def query_port(host: str, address: str, program: int) -> int:
    """Return the TCP port of version 3 of an RPC program, from the server's rpcbind. Raise `NfsMountError` on error."""
    try:
        port = rpc.call_and_wait(
            address, v3.PORTMAP_PORT, v3.PORTMAP, 2, v3.GETPORT, numbers(program, 3, v3.TCP, 0)
        ).number()
    except TimeoutError:
        raise NfsMountError(f"{host}: : RPC: Rpcbind failure - RPC: Timed out", RETRY) from None
    except (OSError, rpc.RpcFailed):
        raise NfsMountError(f"{host}: : RPC: Rpcbind failure - RPC: Unable to receive", RETRY) from None
    if not port:
        raise NfsMountError(f"{host}: : RPC: Program not registered", RETRY)
    return port


def start_client(client: NfsClient) -> None:
    """Fork the process that serves the mount. It belongs to the system, not to the caller's session or contract."""
    sys.stdout.flush()
    sys.stderr.flush()
    if os.fork() > 0:
        os.close(client.mount.descriptor)
        return
    try:
        os.setsid()
        os.makedirs(CGROUP, exist_ok=True)
        with open(f"{CGROUP}/cgroup.procs", "w", encoding="ascii") as procs:
            procs.write("0")
        ctypes.CDLL(None).prctl(PR_SET_NAME, b"sunlab-nfs", 0, 0, 0)
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_IGN)
        null = os.open("/dev/null", os.O_RDWR)
        for descriptor in (0, 1, 2):
            os.dup2(null, descriptor)
        os.chdir("/")
        client.run()
        os._exit(0)
    finally:
        os._exit(1)
