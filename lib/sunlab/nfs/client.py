"""The process behind an NFS mount, which translates the kernel's FUSE requests into NFS version 3 calls.

The kernel identifies a file by a node ID, and the server by a file handle. Names and attributes are looked up at each
use, so a file that another host has written and closed is current when it is next opened (close-to-open consistency).
Data is written through.
"""

from __future__ import annotations

import errno
import os
import select
import struct
import time
from collections.abc import Callable

from sunlab.disks import fuse_protocol
from sunlab.nfs import server_connection, v3
from sunlab.nfs.xdr import Reader, long, numbers, opaque

ROOT = 1
ATTRIBUTE_CACHE_S = 3  # acregmin of Solaris
AUTO_INVALIDATE = 1 << 12
FLAGS = fuse_protocol.ASYNC_READ | fuse_protocol.BIG_WRITES | fuse_protocol.PARALLEL_DIROPS | AUTO_INVALIDATE
READDIR_SIZE = 8192
#: On a mount with intr, an operation can be interrupted once it has been outstanding for this long.
INTERRUPTIBLE_S = 1.0
Done = Callable[[Reader], None]


class NfsNode:
    """A file that the kernel knows.

    `lookups` is the kernel's lookup count, and `opened` is the number of open descriptors. If the file was removed
    while it was open, `silly` is its directory's handle and its temporary name.
    """

    def __init__(self, handle: bytes) -> None:
        self.handle = handle
        self.lookups = 0
        self.opened = 0
        self.silly: tuple[bytes, bytes] | None = None


class NfsClient:
    """Serves one NFS mount."""

    def __init__(self, descriptor: int, root: bytes, address: str, port: int, patience_s: float, intr: bool) -> None:
        self.mount = fuse_protocol.FuseMount(descriptor)
        self.intr = intr
        self.nodes = {ROOT: NfsNode(root)}
        self.numbers = {root: ROOT}
        self.last_node_id = ROOT
        self.silly_count = 0
        # FUSE request ID -> the outstanding request and the time of its call.
        self.outstanding: dict[int, tuple[fuse_protocol.FuseRequest, float]] = {}
        self.interrupted: set[int] = set()
        self.poll = select.poll()
        self.link = server_connection.NfsConnection(address, port, patience_s, self.poll)
        os.set_blocking(descriptor, False)
        self.poll.register(descriptor, select.POLLIN)

    def run(self) -> None:
        """Serve requests until the file system is unmounted."""
        while True:
            for ready, events in self.poll.poll(self.link.wait_ms()):
                if ready == self.mount.descriptor:
                    try:
                        request = self.mount.receive()
                    except fuse_protocol.UnmountedError:
                        return
                    if request is not None:
                        self.on_request(request)
                elif ready == self.link.fileno():
                    self.link.on_ready(events)
            self.link.on_time()
            self.fail_interrupted()

    def on_request(self, request: fuse_protocol.FuseRequest) -> None:
        handler = HANDLERS.get(request.opcode)
        if handler is None:
            self.mount.answer(request, error=errno.ENOSYS)
            return
        try:
            handler(self, request)
        except OSError as error:
            self.mount.answer(request, error=error.errno or errno.EIO)

    # ---- calls to the server

    def handle(self, number: int) -> bytes:
        """Return the file handle of a node ID. Raise OSError (ESTALE) if the ID is unknown."""
        if number not in self.nodes:
            raise OSError(errno.ESTALE, "forgotten")
        return self.nodes[number].handle

    def call_server(self, request: fuse_protocol.FuseRequest, procedure: int, arguments: bytes, done: Done) -> None:
        """Call an NFS procedure for a request. `done` receives the data after NFS3_OK, and may raise OSError."""
        self.outstanding[request.unique] = request, time.monotonic()

        def answered(reader: Reader) -> None:
            if self.outstanding.pop(request.unique, None) is None:
                return  # the request was interrupted
            try:
                done(v3.check_status(reader))
            except (OSError, struct.error) as error:
                self.mount.answer(request, error=getattr(error, "errno", None) or errno.EIO)

        def failed(number: int) -> None:
            if self.outstanding.pop(request.unique, None) is not None:
                self.mount.answer(request, error=number)

        self.link.submit(procedure, arguments, request.uid, request.gid, answered, failed)

    def empty_reply(self, request: fuse_protocol.FuseRequest) -> Done:
        """Return a callback that sends an empty reply to the request."""
        return lambda reader: self.mount.answer(request)

    # ---- files

    def register_lookup(self, handle: bytes) -> int:
        """Return the node ID of a file handle, and increment its lookup count."""
        number = self.numbers.get(handle)
        if number is None:
            self.last_node_id += 1
            number = self.numbers[handle] = self.last_node_id
            self.nodes[number] = NfsNode(handle)
        self.nodes[number].lookups += 1
        return number

    def forget(self, number: int, times: int) -> None:
        node = self.nodes.get(number)
        if node is None or number == ROOT:
            return
        node.lookups -= times
        if node.lookups <= 0:
            del self.nodes[number]
            self.numbers.pop(node.handle, None)

    def reply_with_entry(
        self,
        request: fuse_protocol.FuseRequest,
        handle: bytes | None,
        attributes: v3.Attributes | None,
        more: bytes = b"",
    ) -> None:
        """Reply with a directory entry, followed by `more`.

        Fetch the attributes first if the server did not send them.
        """
        if handle is None:
            raise OSError(errno.EIO, "the server gives no handle")
        if attributes is None:
            self.call_server(
                request,
                v3.GETATTR,
                opaque(handle),
                lambda reader: self.reply_with_entry(request, handle, v3.Attributes(reader), more),
            )
            return
        number = self.register_lookup(handle)
        if more:
            self.nodes[number].opened += 1
        head = struct.pack("<QQQQII", number, 0, 0, ATTRIBUTE_CACHE_S, 0, 0)
        self.mount.answer(request, head + attributes.fuse() + more)

    def reply_with_attributes(self, request: fuse_protocol.FuseRequest, attributes: v3.Attributes) -> None:
        self.mount.answer(request, struct.pack("<QII", ATTRIBUTE_CACHE_S, 0, 0) + attributes.fuse())

    # ---- handlers of FUSE requests

    def on_init(self, request: fuse_protocol.FuseRequest) -> None:
        self.mount.reply_to_init(request, FLAGS)

    def on_lookup(self, request: fuse_protocol.FuseRequest) -> None:
        name = request.body.rstrip(b"\0")
        self.call_server(
            request,
            v3.LOOKUP,
            opaque(self.handle(request.node)) + opaque(name),
            lambda reader: self.reply_with_entry(request, reader.opaque(), v3.read_post_op_attr(reader)),
        )

    def on_forget(self, request: fuse_protocol.FuseRequest) -> None:
        self.forget(request.node, struct.unpack_from("<Q", request.body)[0])

    def on_batch_forget(self, request: fuse_protocol.FuseRequest) -> None:
        count = struct.unpack_from("<I", request.body)[0]
        for index in range(count):
            self.forget(*struct.unpack_from("<QQ", request.body, 8 + 16 * index))

    def on_getattr(self, request: fuse_protocol.FuseRequest) -> None:
        self.call_server(
            request,
            v3.GETATTR,
            opaque(self.handle(request.node)),
            lambda reader: self.reply_with_attributes(request, v3.Attributes(reader)),
        )

    def on_setattr(self, request: fuse_protocol.FuseRequest) -> None:
        self.call_server(
            request,
            v3.SETATTR,
            v3.encode_setattr_arguments(self.handle(request.node), request.body),
            lambda reader: self.on_getattr(request),
        )

    def on_readlink(self, request: fuse_protocol.FuseRequest) -> None:
        def done(reader: Reader) -> None:
            v3.read_post_op_attr(reader)
            self.mount.answer(request, reader.opaque())

        self.call_server(request, v3.READLINK, opaque(self.handle(request.node)), done)

    def on_open(self, request: fuse_protocol.FuseRequest) -> None:
        self.handle(request.node)
        self.nodes[request.node].opened += 1
        self.mount.answer(request, struct.pack("<QII", 0, 0, 0))

    def on_release(self, request: fuse_protocol.FuseRequest) -> None:
        node = self.nodes.get(request.node)
        self.mount.answer(request)
        if node is None:
            return
        node.opened -= 1
        if node.opened <= 0 and node.silly:
            directory, name = node.silly
            node.silly = None
            self.link.submit(
                v3.REMOVE, opaque(directory) + opaque(name), 0, 0, lambda reader: None, lambda number: None
            )

    def on_read(self, request: fuse_protocol.FuseRequest) -> None:
        _, offset, size, *_ = fuse_protocol.IO.unpack_from(request.body)
        self.read(request, offset, size, b"")

    def read(self, request: fuse_protocol.FuseRequest, offset: int, size: int, before: bytes) -> None:
        """Read from a file. If the server returns less than was requested, request the rest."""

        def done(reader: Reader) -> None:
            v3.read_post_op_attr(reader)
            _, end = reader.take(">2I")
            data = reader.opaque()
            if end or not data or len(data) >= size:
                self.mount.answer(request, before + data)
            else:
                self.read(request, offset + len(data), size - len(data), before + data)

        self.call_server(request, v3.READ, opaque(self.handle(request.node)) + long(offset) + numbers(size), done)

    def on_write(self, request: fuse_protocol.FuseRequest) -> None:
        _, offset, size, *_ = fuse_protocol.IO.unpack_from(request.body)
        self.write(request, offset, request.body[fuse_protocol.IO.size : fuse_protocol.IO.size + size], size)

    def write(self, request: fuse_protocol.FuseRequest, offset: int, data: bytes, total: int) -> None:
        def done(reader: Reader) -> None:
            v3.skip_wcc_data(reader)
            count = reader.number()
            if count == 0 or count >= len(data):
                self.mount.answer(request, struct.pack("<II", total - len(data) + count, 0))
            else:
                self.write(request, offset + count, data[count:], total)

        self.call_server(
            request,
            v3.WRITE,
            opaque(self.handle(request.node)) + long(offset) + numbers(len(data), v3.FILE_SYNC) + opaque(data),
            done,
        )

    def on_done(self, request: fuse_protocol.FuseRequest) -> None:
        """Reply with success at once. Data is written through, so there is nothing to flush."""
        self.mount.answer(request)

    # ---- directories

    def create_entry(
        self, request: fuse_protocol.FuseRequest, procedure: int, name: bytes, rest: bytes, more: bytes = b""
    ) -> None:
        self.call_server(
            request,
            procedure,
            opaque(self.handle(request.node)) + opaque(name) + rest,
            lambda reader: self.reply_with_created(request, name, reader, more),
        )

    def reply_with_created(self, request: fuse_protocol.FuseRequest, name: bytes, reader: Reader, more: bytes) -> None:
        """Reply with the entry of a newly created file. Look the file up if the server did not return its handle."""
        handle, attributes = v3.read_created(reader)
        if handle is not None:
            self.reply_with_entry(request, handle, attributes, more)
        else:
            self.call_server(
                request,
                v3.LOOKUP,
                opaque(self.handle(request.node)) + opaque(name),
                lambda lookup_reader: self.reply_with_entry(
                    request, lookup_reader.opaque(), v3.read_post_op_attr(lookup_reader), more
                ),
            )

    def on_create(self, request: fuse_protocol.FuseRequest) -> None:
        flags, mode, _, _ = struct.unpack_from("<IIII", request.body)
        create_mode = v3.GUARDED if flags & os.O_EXCL else v3.UNCHECKED
        settings = v3.encode_sattr(mode=mode & 0o7777, size=0 if flags & os.O_TRUNC else None)
        self.create_entry(
            request,
            v3.CREATE,
            request.body[16:].rstrip(b"\0"),
            numbers(create_mode) + settings,
            struct.pack("<QII", 0, 0, 0),
        )

    def on_mkdir(self, request: fuse_protocol.FuseRequest) -> None:
        mode, _ = struct.unpack_from("<II", request.body)
        self.create_entry(request, v3.MKDIR, request.body[8:].rstrip(b"\0"), v3.encode_sattr(mode=mode & 0o7777))

    def on_mknod(self, request: fuse_protocol.FuseRequest) -> None:
        mode, device, _, _ = struct.unpack_from("<IIII", request.body)
        name = request.body[16:].rstrip(b"\0")
        settings = v3.encode_sattr(mode=mode & 0o7777)
        kind = next(number for number, bits in v3.FILE_TYPES.items() if bits == mode & 0o170000)
        if kind == 1:
            self.create_entry(request, v3.CREATE, name, numbers(v3.GUARDED) + settings)
        else:
            rest = numbers(device >> 8 & 0xFFF, device & 255) if kind in (3, 4) else b""
            self.create_entry(request, v3.MKNOD, name, numbers(kind) + settings + rest)

    def on_symlink(self, request: fuse_protocol.FuseRequest) -> None:
        name, target = request.body.rstrip(b"\0").split(b"\0", 1)
        self.create_entry(request, v3.SYMLINK, name, v3.encode_sattr(mode=0o777) + opaque(target))

    def on_link(self, request: fuse_protocol.FuseRequest) -> None:
        old = self.handle(struct.unpack_from("<Q", request.body)[0])
        self.call_server(
            request,
            v3.LINK,
            opaque(old) + opaque(self.handle(request.node)) + opaque(request.body[8:].rstrip(b"\0")),
            lambda reader: self.reply_with_entry(request, old, v3.read_post_op_attr(reader)),
        )

    def on_unlink(self, request: fuse_protocol.FuseRequest) -> None:
        """Remove a file. An open file is only renamed until it is closed, because the server does not know that it is
        open.
        """
        directory = self.handle(request.node)
        name = request.body.rstrip(b"\0")

        def on_lookup_reply(reader: Reader) -> None:
            node = self.nodes.get(self.numbers.get(reader.opaque(), 0))
            if node is None or node.opened <= 0 or node.silly:
                self.call_server(request, v3.REMOVE, opaque(directory) + opaque(name), self.empty_reply(request))
                return
            self.silly_count += 1
            silly_name = b".nfs%08X" % (os.getpid() << 12 & 0xFFFFF000 | self.silly_count)
            node.silly = directory, silly_name
            self.call_server(
                request,
                v3.RENAME,
                opaque(directory) + opaque(name) + opaque(directory) + opaque(silly_name),
                self.empty_reply(request),
            )

        self.call_server(request, v3.LOOKUP, opaque(directory) + opaque(name), on_lookup_reply)

    def on_rmdir(self, request: fuse_protocol.FuseRequest) -> None:
        self.call_server(
            request,
            v3.RMDIR,
            opaque(self.handle(request.node)) + opaque(request.body.rstrip(b"\0")),
            self.empty_reply(request),
        )

    def on_rename(self, request: fuse_protocol.FuseRequest) -> None:
        self.rename(request, struct.unpack_from("<Q", request.body)[0], request.body[8:])

    def on_rename2(self, request: fuse_protocol.FuseRequest) -> None:
        new_parent, flags, _ = struct.unpack_from("<QII", request.body)
        if flags:
            raise OSError(errno.EINVAL, "NFS has no such rename")
        self.rename(request, new_parent, request.body[16:])

    def rename(self, request: fuse_protocol.FuseRequest, new_parent: int, names: bytes) -> None:
        old, new = names.rstrip(b"\0").split(b"\0", 1)
        self.call_server(
            request,
            v3.RENAME,
            opaque(self.handle(request.node)) + opaque(old) + opaque(self.handle(new_parent)) + opaque(new),
            self.empty_reply(request),
        )

    def on_opendir(self, request: fuse_protocol.FuseRequest) -> None:
        self.mount.answer(request, struct.pack("<QII", 0, 0, 0))

    def on_readdir(self, request: fuse_protocol.FuseRequest) -> None:
        _, cookie, size, *_ = fuse_protocol.IO.unpack_from(request.body)

        def done(reader: Reader) -> None:
            self.mount.answer(request, v3.pack_dirents(v3.read_directory_entries(reader)[1], size))

        self.call_server(
            request,
            v3.READDIR,
            opaque(self.handle(request.node)) + long(cookie) + bytes(8) + numbers(READDIR_SIZE),
            done,
        )

    def on_statfs(self, request: fuse_protocol.FuseRequest) -> None:
        def done(reader: Reader) -> None:
            v3.read_post_op_attr(reader)
            total, free, available, files, free_files, _ = reader.take(">6Q")
            unit = 4096
            self.mount.answer(
                request,
                struct.pack(
                    "<5Q4I24x", total // unit, free // unit, available // unit, files, free_files, unit, 255, unit, 0
                ),
            )

        self.call_server(request, v3.FSSTAT, opaque(self.handle(request.node)), done)

    def on_interrupt(self, request: fuse_protocol.FuseRequest) -> None:
        """Mark a request as interrupted. It fails only if the server has not answered within `INTERRUPTIBLE_S`."""
        unique = struct.unpack_from("<Q", request.body)[0]
        if self.intr and unique in self.outstanding:
            self.interrupted.add(unique)

    def fail_interrupted(self) -> None:
        now = time.monotonic()
        for unique in [request_id for request_id in self.interrupted if request_id not in self.outstanding]:
            self.interrupted.discard(unique)
        for unique in [
            request_id for request_id in self.interrupted if now - self.outstanding[request_id][1] > INTERRUPTIBLE_S
        ]:
            self.mount.answer(self.outstanding.pop(unique)[0], error=errno.EINTR)


HANDLERS: dict[int, Callable[[NfsClient, fuse_protocol.FuseRequest], None]] = {
    fuse_protocol.INIT: NfsClient.on_init,
    fuse_protocol.LOOKUP: NfsClient.on_lookup,
    fuse_protocol.FORGET: NfsClient.on_forget,
    fuse_protocol.BATCH_FORGET: NfsClient.on_batch_forget,
    fuse_protocol.GETATTR: NfsClient.on_getattr,
    fuse_protocol.SETATTR: NfsClient.on_setattr,
    fuse_protocol.READLINK: NfsClient.on_readlink,
    fuse_protocol.OPEN: NfsClient.on_open,
    fuse_protocol.RELEASE: NfsClient.on_release,
    fuse_protocol.READ: NfsClient.on_read,
    fuse_protocol.WRITE: NfsClient.on_write,
    fuse_protocol.FLUSH: NfsClient.on_done,
    fuse_protocol.FSYNC: NfsClient.on_done,
    fuse_protocol.FSYNCDIR: NfsClient.on_done,
    fuse_protocol.CREATE: NfsClient.on_create,
    fuse_protocol.MKDIR: NfsClient.on_mkdir,
    fuse_protocol.MKNOD: NfsClient.on_mknod,
    fuse_protocol.SYMLINK: NfsClient.on_symlink,
    fuse_protocol.LINK: NfsClient.on_link,
    fuse_protocol.UNLINK: NfsClient.on_unlink,
    fuse_protocol.RMDIR: NfsClient.on_rmdir,
    fuse_protocol.RENAME: NfsClient.on_rename,
    fuse_protocol.RENAME2: NfsClient.on_rename2,
    fuse_protocol.OPENDIR: NfsClient.on_opendir,
    fuse_protocol.RELEASEDIR: NfsClient.on_done,
    fuse_protocol.READDIR: NfsClient.on_readdir,
    fuse_protocol.STATFS: NfsClient.on_statfs,
    fuse_protocol.INTERRUPT: NfsClient.on_interrupt,
}
