"""A node's disk driver: a process that executes the requests to the node's disks and applies each disk's fault.

The driver runs in the node's pid namespace, so a power cut kills it. The kernel then fails all unanswered requests, and
no further data reaches a disk. The driver is outside the node's control groups, so the disks of a frozen node keep
working. As on Solaris, a process that waits for a disk cannot be killed, but its node can.
"""

from __future__ import annotations

import ctypes
import errno
import gc
import os
import select
import signal
import socket
import stat
import struct
import time
import traceback
from collections.abc import Callable, Collection
from pathlib import Path

from sunlab import cgroups, linux
from sunlab.disks import fuse_protocol
from sunlab.disks import lun as luns
from sunlab.disks.fault import OK, Fault, parse_fault
from sunlab.disks.iscsi import IscsiSession, ScsiResult

#: The path of the control socket in the node. A message is `fault DISK FAULT`, `login DISK`, `logout DISK`, or
#: `serve DISK` with a descriptor of /dev/fuse. The reply is empty, or an error message.
SOCKET = "/run/sunlab-disks"
#: A file in the node that lists the disks of its iSCSI initiator.
ISCSI_DISKS = "/run/sunlab-iscsi-disks"
PR_SET_NAME = 15
FLAGS = fuse_protocol.ASYNC_READ | fuse_protocol.BIG_WRITES | fuse_protocol.ASYNC_DIO
OPEN_REPLY = struct.pack("<QII", 0, fuse_protocol.FOPEN_DIRECT_IO | fuse_protocol.FOPEN_PARALLEL_DIRECT_WRITES, 0)
ATTRIBUTE_CACHE_S = 3600
#: The space that a pool reserves at the start of a disk (vdev_impl.h), and the magic number of a block with an embedded
#: checksum (zio_checksum.h).
LABEL_AREA_SIZE = 4 << 20
EMBEDDED_CHECKSUM_MAGIC = struct.pack("<Q", 0x210DA7AB10C7A11)
MEDIA_OPCODES = (fuse_protocol.READ, fuse_protocol.WRITE, fuse_protocol.FSYNC)


class Disk:
    """A disk and its current fault.

    `unit` is set if the data is on an array; the image then only gives the size. While the disk is volatile, `cached`
    has the previous contents of each range that this node has written since the last flush.
    """

    def __init__(self, image: str, fault: Fault = OK, unit: luns.LogicalUnit | None = None) -> None:
        self.descriptor = os.open(image, os.O_RDWR | os.O_CLOEXEC)
        self.fault = fault
        self.unit = unit
        self.cached: list[tuple[int, bytes]] = []
        self.is_logged_out = False

    @property
    def is_failing(self) -> bool:
        return self.fault.fails or self.is_logged_out

    def write(self, data: memoryview, offset: int) -> int:
        if self.fault.volatile:
            self.cached.append((offset, os.pread(self.descriptor, len(data), offset)))
        return os.pwrite(self.descriptor, data, offset)

    def lose_cache(self) -> None:
        """Simulate a short power loss: undo the writes since the last flush."""
        while self.cached:
            offset, before = self.cached.pop()
            os.pwrite(self.descriptor, before, offset)


class DelayedRequest:
    """A request that a fault has delayed.

    `act` is called at `due`, a value of time.monotonic() that is infinite while the disk hangs. `mount` is the FUSE
    mount that made the request, or None for a SCSI command.
    """

    def __init__(self, disk: Disk, mount: fuse_protocol.FuseMount | None, act: Callable[[], None], due: float) -> None:
        self.disk = disk
        self.mount = mount
        self.act = act
        self.due = due


class DiskDriver:
    """The driver's event loop. It serves FUSE mounts, SCSI commands, iSCSI sessions and the control socket."""

    def __init__(
        self,
        disks: dict[str, Disk],
        control_socket: socket.socket,
        poll: select.poll,
        commands: socket.socket | None = None,
        sessions: Collection[IscsiSession] = (),
    ) -> None:
        self.disks = disks
        self.control_socket = control_socket
        self.commands = commands
        self.sessions = sessions
        self.mounts: dict[int, tuple[Disk, fuse_protocol.FuseMount]] = {}
        self.callers: dict[int, luns.SgioClient] = {}
        self.waiting: list[DelayedRequest] = []
        self.poll = poll
        self.poll.register(control_socket, select.POLLIN)
        if commands is not None:
            self.poll.register(commands, select.POLLIN)

    def serve(self, disk: str, descriptor: int) -> None:
        """Start to serve the disk on this descriptor of /dev/fuse."""
        os.set_blocking(descriptor, False)
        self.mounts[descriptor] = self.disks[disk], fuse_protocol.FuseMount(descriptor)
        self.poll.register(descriptor, select.POLLIN)

    def run(self) -> None:
        while True:
            due = min((delayed.due for delayed in self.waiting), default=float("inf"))
            timeout = None if due == float("inf") else max(0.0, due - time.monotonic()) * 1000
            for ready, events in self.poll.poll(timeout):
                self.on_ready(ready, events)
            self.execute_due()

    def on_ready(self, ready: int, events: int) -> None:
        if ready == self.control_socket.fileno():
            self.on_message()
        elif ready in self.mounts:
            self.on_request(ready)
        elif ready in self.callers:
            self.on_command(ready)
        elif self.commands is not None and ready == self.commands.fileno():
            connection, _ = self.commands.accept()
            self.callers[connection.fileno()] = luns.SgioClient(connection)
            self.poll.register(connection, select.POLLIN)
        for session in self.sessions:
            if ready == session.fileno():
                session.on_ready(events)

    # ---- requests

    def on_request(self, ready: int) -> None:
        disk, mount = self.mounts[ready]
        try:
            request = mount.receive()
        except fuse_protocol.UnmountedError:
            self.drop_mount(ready)
            return
        if request is not None:
            self.submit(disk, mount, request)

    def submit(self, disk: Disk, mount: fuse_protocol.FuseMount, request: fuse_protocol.FuseRequest) -> None:
        """Execute a request now, or queue it if the disk's fault delays it."""
        if request.opcode in MEDIA_OPCODES and disk.fault.delay_s:
            due = time.monotonic() + disk.fault.delay_s
            self.waiting.append(DelayedRequest(disk, mount, lambda: execute_request(disk, mount, request), due))
        else:
            execute_request(disk, mount, request)

    def on_command(self, ready: int) -> None:
        """Handle a SCSI command from a program."""
        caller = self.callers[ready]
        request = caller.receive_request()
        if request is None:
            self.poll.unregister(ready)
            self.callers.pop(ready).connection.close()
            return
        name, cdb, out, read_length = request
        disk = self.disks.get(name)
        if disk is None or disk.unit is None:
            caller.send_result(ScsiResult(None))
        elif disk.fault.delay_s:
            self.waiting.append(
                DelayedRequest(
                    disk,
                    None,
                    lambda: forward_scsi_command(disk, caller, cdb, out, read_length),
                    time.monotonic() + disk.fault.delay_s,
                )
            )
        else:
            forward_scsi_command(disk, caller, cdb, out, read_length)

    def execute_due(self) -> None:
        now = time.monotonic()
        for delayed in [delayed for delayed in self.waiting if delayed.due <= now]:
            self.waiting.remove(delayed)
            delayed.act()

    def drop_mount(self, descriptor: int) -> None:
        """Drop a mount that was unmounted, and its delayed requests."""
        self.poll.unregister(descriptor)
        _, mount = self.mounts.pop(descriptor)
        self.waiting = [delayed for delayed in self.waiting if delayed.mount is not mount]
        os.close(descriptor)

    # ---- the control socket

    def on_message(self) -> None:
        caller, _ = self.control_socket.accept()
        with caller:
            caller.settimeout(5.0)  # a client that connects and sends nothing must not block the disks
            try:
                text, descriptors, _, _ = socket.recv_fds(caller, 4096, 1)
                caller.send(self.execute_message(text.decode().split(" ", 2), descriptors).encode())
            except OSError:
                return

    def execute_message(self, fields: list[str], descriptors: list[int]) -> str:
        """Execute a control message. Return the error message, or ""."""
        if len(fields) < 2 or fields[1] not in self.disks:
            return f"this node has no disk {' '.join(fields[1:2])!r}"
        if fields[0] == "serve" and descriptors:
            self.serve(fields[1], descriptors[0])
            return ""
        if fields[0] in ("login", "logout"):
            self.disks[fields[1]].is_logged_out = fields[0] == "logout"
            return ""
        try:
            self.set_fault(self.disks[fields[1]], parse_fault(" ".join(fields[2:])))
        except ValueError as error:
            return str(error)
        return ""

    def set_fault(self, disk: Disk, fault: Fault) -> None:
        """Set the disk's fault, and reschedule its delayed requests accordingly."""
        if fault.loses:
            disk.lose_cache()
        elif not fault.volatile:
            disk.cached.clear()
        disk.fault = fault
        for delayed in self.waiting:
            if delayed.disk is disk:
                delayed.due = time.monotonic() + fault.delay_s


def is_intent_log_write(request: fuse_protocol.FuseRequest) -> bool:
    """Return whether the request writes a block of the ZFS intent log.

    zfs-fuse confirms an fsync even if this write fails, whereas real ZFS then waits for the transaction group. The
    block is therefore written even to a failing disk, as if only the reply had been lost.
    """
    if request.opcode != fuse_protocol.WRITE:
        return False
    _, offset, _, _, _, _, _ = fuse_protocol.IO.unpack_from(request.body)
    return offset >= LABEL_AREA_SIZE and EMBEDDED_CHECKSUM_MAGIC in request.body


def execute_request(disk: Disk, mount: fuse_protocol.FuseMount, request: fuse_protocol.FuseRequest) -> None:
    """Execute a FUSE request and send the reply."""
    if request.opcode == fuse_protocol.INIT:
        mount.reply_to_init(request, FLAGS)
        return
    if request.opcode == fuse_protocol.FSYNC and disk.fault.fails_flush:
        mount.answer(request, error=errno.EIO)
        return
    if disk.is_failing and disk.unit is not None and is_intent_log_write(request):
        disk.unit.execute(request, lambda body, error: mount.answer(request, error=errno.EIO))
        return
    if request.opcode in MEDIA_OPCODES and disk.unit is not None and not disk.is_failing:
        disk.unit.execute(request, lambda body, error: mount.answer(request, body, error))
        return
    try:
        mount.answer(request, execute_on_image(disk, request))
    except OSError as problem:
        mount.answer(request, error=problem.errno or errno.EIO)


def forward_scsi_command(disk: Disk, caller: luns.SgioClient, cdb: bytes, out: bytes, read_length: int) -> None:
    """Forward a SCSI command to the disk's array."""
    assert disk.unit is not None
    if disk.is_failing:
        caller.send_result(ScsiResult(None))
    else:
        disk.unit.session.submit(disk.unit.number, cdb, out, read_length, caller.send_result)


def execute_on_image(disk: Disk, request: fuse_protocol.FuseRequest) -> bytes:
    """Execute a request against the disk's image. Return the body of the reply, or raise OSError."""
    if request.opcode in MEDIA_OPCODES:
        if disk.is_failing:
            if is_intent_log_write(request):
                transfer_data(disk, request)
            raise OSError(errno.EIO, "the lab says so")
        return transfer_data(disk, request)
    if request.opcode in (
        fuse_protocol.GETATTR,
        fuse_protocol.SETATTR,
    ):  # SETATTR is ignored: a disk cannot be truncated
        return struct.pack("<QII", ATTRIBUTE_CACHE_S, 0, 0) + fuse_protocol.pack_attributes(
            os.fstat(disk.descriptor), 1
        )
    if request.opcode == fuse_protocol.OPEN:
        return OPEN_REPLY
    if request.opcode in (fuse_protocol.RELEASE, *fuse_protocol.NO_REPLY_OPCODES):
        return b""
    raise OSError(errno.ENOSYS, "not an operation of a disk")


def transfer_data(disk: Disk, request: fuse_protocol.FuseRequest) -> bytes:
    """Execute a READ, WRITE or FSYNC on the disk's image. Return the body of the reply."""
    descriptor = disk.descriptor
    if request.opcode == fuse_protocol.FSYNC:
        os.fsync(descriptor)
        disk.cached.clear()
        return b""
    _, offset, size, _, _, _, _ = fuse_protocol.IO.unpack_from(request.body)
    if request.opcode == fuse_protocol.READ:
        return os.pread(descriptor, size, offset)
    end = os.fstat(descriptor).st_size
    if offset >= end:
        raise OSError(errno.ENXIO, "beyond the end of the disk")
    data = memoryview(request.body)[fuse_protocol.IO.size : fuse_protocol.IO.size + min(size, end - offset)]
    return struct.pack("<II", disk.write(data, offset), 0)


def listen_on(path: str) -> socket.socket:
    control_socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    control_socket.bind(path)
    os.chmod(path, 0o600)
    control_socket.listen(16)
    return control_socket


def start(
    root: str,
    images: dict[str, str],
    faults: dict[str, str],
    shimmed: tuple[str, ...],
    group: Path,
    units: dict[str, luns.Lun],
    iscsi_disks: tuple[str, ...] = (),
) -> None:
    """Fork the driver of a node. `root` is the node's root directory, which the caller has not entered yet.

    The driver serves the disks in `shimmed` at /dev/dsk/NAME. `faults` gives the initial fault of each disk. `units`
    gives the logical units of those disks in `shimmed` that are on an array. `iscsi_disks` fail until their login.
    """
    control_socket = listen_on(f"{root}{SOCKET}")
    commands = listen_on(f"{root}{luns.SOCKET}") if units else None
    served = {name: mount_device_files(root, name) for name in shimmed}
    # Open this before the fork, because the child's root changes to the node's root at an unpredictable time.
    procs = os.open(cgroups.create(group) / "cgroup.procs", os.O_WRONLY)
    poll = select.poll()
    sessions = luns.create_sessions(units, poll)
    disks = {
        name: Disk(image, parse_fault(faults.get(name, "ok")), unit_of(name, image, units, sessions))
        for name, image in images.items()
    }
    for name in iscsi_disks:
        disks[name].is_logged_out = True
    Path(f"{root}{ISCSI_DISKS}").write_text(" ".join(iscsi_disks))
    server = DiskDriver(disks, control_socket, poll, commands, tuple(sessions.values()))
    if os.fork() == 0:
        try:
            os.setsid()
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
            os.write(procs, b"0")
            ctypes.CDLL(None).prctl(PR_SET_NAME, b"sunlab-disks", 0, 0, 0)
            gc.freeze()
            for name, descriptor in served.items():
                server.serve(name, descriptor)
            os.chdir("/")
            close_all_except(
                {
                    0,
                    1,
                    2,
                    control_socket.fileno(),
                    *([commands.fileno()] if commands else []),
                    *served.values(),
                    *(disk.descriptor for disk in disks.values()),
                }
            )
            if not units:  # with an array, the driver would still wait for tgtd
                linux.enter_real_time_class()
            server.run()
        except Exception:  # noqa: BLE001  # the daemon is about to exit, so log the traceback
            os.write(2, traceback.format_exc().encode())
        finally:
            os._exit(1)
    for descriptor in (
        procs,
        control_socket.detach(),
        *([commands.detach()] if commands else []),
        *served.values(),
        *(disk.descriptor for disk in disks.values()),
    ):
        os.close(descriptor)


def mount_device_files(root: str, name: str) -> int:
    """Mount a FUSE file system on the disk's device files. Return its descriptor of /dev/fuse."""
    for kind in ("dsk", "rdsk"):
        Path(f"{root}/dev/{kind}/{name}").touch()
    descriptor = fuse_protocol.mount_fuse(f"{root}/dev/dsk/{name}", f"sunlab:{name}", stat.S_IFREG)
    linux.mount(f"{root}/dev/dsk/{name}", f"{root}/dev/rdsk/{name}", flags=linux.MS_BIND)
    return descriptor


def unit_of(
    name: str, image: str, units: dict[str, luns.Lun], sessions: dict[tuple[str, str], IscsiSession]
) -> luns.LogicalUnit | None:
    if name not in units:
        return None
    lun = units[name]
    return luns.LogicalUnit(lun, sessions[lun.address, lun.target], os.stat(image).st_size)


def close_all_except(wanted: set[int]) -> None:
    """Close all other descriptors. The node's power supply waits for EOF on pipes that this fork has inherited."""
    for name in os.listdir("/proc/self/fd"):
        if int(name) not in wanted:
            try:
                os.close(int(name))
            except OSError:
                pass  # the descriptor that listed the directory is closed already


def set_logged_in(is_logged_in: bool) -> None:
    """Give this node its iSCSI disks, or take them away. Raise OSError on failure."""
    for name in Path(ISCSI_DISKS).read_text().split():
        send_message(SOCKET, f"{'login' if is_logged_in else 'logout'} {name}")


def send_message(path: str, message: str, descriptor: int | None = None, within_s: float = 10.0) -> str:
    """Send a message to the driver whose socket is at `path`.

    Return the error message, or "". Raise OSError on failure.
    """
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as caller:
        caller.settimeout(within_s)
        caller.connect(path)
        if descriptor is None:
            caller.send(message.encode())
        else:
            socket.send_fds(caller, [message.encode()], [descriptor])
        return caller.recv(4096).decode()
