"""NFS and SMB clients that keep working through a failover. Run this file on a lab client, with one of these:

    write-nfs ADDRESS PATH
    write-smb ADDRESS SHARE USER PASSWORD
    lock-nfs ADDRESS PATH
    mount-nfs ADDRESS PATH
    open-smb ADDRESS SHARE USER PASSWORD

A writer prints the number of each record that the server has acknowledged as stable. A client exits at an error that a
program on a real client would get.
"""

import ctypes
import ctypes.util
import itertools
import os
import socket
import sys
import time
import uuid

from sunlab.nfs import rpc
from sunlab.nfs.xdr import long, numbers, opaque

UID = 2001
RECORDS_FILE = "records"
RECORD_BYTES = 512
INTERVAL_S = 0.2
RETRY_AFTER_MS = 3000
STATUS_NETWORK_NAME_DELETED = 0xC00000C9


def report(value, stream=sys.stdout):
    stream.write(f"{value}\n")
    stream.flush()


def format_record(number):
    return f"record {number}\n".encode().rjust(RECORD_BYTES, b".")


class Libnfs:
    """A client of NFS version 3, by libnfs."""

    def __init__(self):
        self.library = ctypes.CDLL(ctypes.util.find_library("nfs"))
        self.library.nfs_init_context.restype = ctypes.c_void_p
        self.library.nfs_get_error.restype = ctypes.c_char_p
        self.context = ctypes.c_void_p(self.library.nfs_init_context())
        self.library.nfs_set_uid(self.context, UID)
        self.library.nfs_set_autoreconnect(self.context, -1)

    def call(self, function, *arguments):
        """Call a function of the library. Return its error, or "" on success."""
        failed = getattr(self.library, function)(self.context, *arguments) < 0
        return (self.library.nfs_get_error(self.context) or b"failed").decode() if failed else ""


def mount_nfs(address, path):
    report(Libnfs().call("nfs_mount", address.encode(), path.encode()) or "mounted")


def write_nfs(address, path):
    """Write with the one file handle that the first server gave, and repeat an unanswered call as a hard mount does."""
    client = Libnfs()
    file = ctypes.c_void_p()
    error = client.call("nfs_mount", address.encode(), path.encode()) or client.call(
        "nfs_create", f"/{RECORDS_FILE}".encode(), os.O_WRONLY | os.O_SYNC, 0o644, ctypes.byref(file)
    )
    assert not error, error
    client.library.nfs_set_timeout(client.context, RETRY_AFTER_MS)
    for number in itertools.count():
        place = (ctypes.c_uint64(number * RECORD_BYTES), ctypes.c_uint64(RECORD_BYTES))
        while error := client.call("nfs_pwrite", file, *place, format_record(number)):
            report(error, sys.stderr)
            assert "NFS3ERR" not in error or "JUKEBOX" in error, error
            time.sleep(INTERVAL_S)
        report(number)
        time.sleep(INTERVAL_S)


def open_smb_file(address, share, user, password):
    from smbprotocol import connection, session, tree
    from smbprotocol import open as smb

    link = connection.Connection(uuid.uuid4(), address)
    link.connect(timeout=30)
    # Without keepalive, a client that waits for a reply would not notice that the address has moved.
    link.transport._sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in ((socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_USER_TIMEOUT, 5000)):
        link.transport._sock.setsockopt(socket.IPPROTO_TCP, option, value)
    login = session.Session(link, user, password, require_encryption=False, auth_protocol="ntlm")
    login.connect()
    root = tree.TreeConnect(login, rf"\\{address}\{share}")
    root.connect()
    file = smb.Open(root, RECORDS_FILE)
    file.create(
        smb.ImpersonationLevel.Impersonation,
        smb.FilePipePrinterAccessMask.GENERIC_WRITE,
        smb.FileAttributes.FILE_ATTRIBUTE_NORMAL,
        smb.ShareAccess.FILE_SHARE_READ | smb.ShareAccess.FILE_SHARE_WRITE,
        smb.CreateDisposition.FILE_OPEN_IF,
        smb.CreateOptions.FILE_NON_DIRECTORY_FILE,
    )
    return file


def open_smb(*login):
    from smbprotocol.exceptions import SMBResponseException

    try:
        open_smb_file(*login)
        report("opened")
    except SMBResponseException as refusal:
        report(type(refusal).__name__)


def write_smb(*login):
    """Write and flush. After a broken connection, log in and open the file again; a refusal is an error."""
    from smbprotocol.exceptions import SMBException, SMBResponseException

    file = None
    number = 0
    while True:
        try:
            file = file or open_smb_file(*login)
            file.write(format_record(number), number * RECORD_BYTES)
            file.flush()
            report(number)
            number += 1
        except SMBResponseException as error:
            # A connection can outlast a quick restart on the same node. Real clients then connect to the share again.
            if file is None or error.status != STATUS_NETWORK_NAME_DELETED:
                raise
            report(repr(error), sys.stderr)
            file = None
        except (OSError, ValueError, SMBException) as error:
            report(repr(error), sys.stderr)
            file = None
        time.sleep(INTERVAL_S)


class LockHolder:
    """A client of NFS version 4.0 that holds a write lock on one file (RFC 7530). libnfs cannot reclaim a lock."""

    GETFH, LOCK, LOOKUP, OPEN, OPEN_CONFIRM, PUTFH, PUTROOTFH, RENEW = 10, 12, 15, 18, 20, 22, 24, 30
    SETCLIENTID, SETCLIENTID_CONFIRM = 35, 36
    NFS_PROGRAM = 100003

    def __init__(self, address):
        self.address = address
        self.verifier = os.urandom(8)
        self.client_id = b""
        self.handle = b""

    def call(self, *operations):
        """Send a COMPOUND until it is answered. Return its status, and a reader at the last operation's result."""
        arguments = opaque(b"") + numbers(0, len(operations)) + b"".join(operations)
        message = rpc.encode_call(next(rpc.XIDS) & 0xFFFFFFFF, self.NFS_PROGRAM, 4, 1, arguments, UID, UID, "client")
        while not (reply := self.exchange(message)):
            time.sleep(INTERVAL_S)
        reader = rpc.decode_reply(reply)[1]
        status = reader.number()
        reader.opaque()
        reader.take(f">{2 * reader.number()}I")  # only the last operation may return more than its number and status
        return status, reader

    def exchange(self, message):
        try:
            with socket.create_connection((self.address, 2049), RETRY_AFTER_MS / 1000) as server:
                # An overloaded server may answer late, but a server that is gone acknowledges no keepalive.
                server.settimeout(None)
                server.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
                for option, value in ((socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1)):
                    server.setsockopt(socket.IPPROTO_TCP, option, value)
                server.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, RETRY_AFTER_MS)
                server.sendall(message)
                assembler = rpc.RecordAssembler()
                while data := server.recv(65536):
                    for record in assembler.feed(data):
                        return record
        except OSError:
            pass
        return b""

    def require(self, *operations):
        status, reader = self.call(*operations)
        assert not status, f"NFSv4 status {status}"
        return reader

    def look_up(self, path):
        names = [numbers(self.LOOKUP) + opaque(name.encode()) for name in path.split("/") if name]
        return numbers(self.PUTFH) + opaque(self.require(numbers(self.PUTROOTFH), *names, numbers(self.GETFH)).opaque())

    def register(self):
        no_callback = numbers(0) + opaque(b"tcp") + opaque(b"0.0.0.0.0.0") + numbers(0)
        reader = self.require(numbers(self.SETCLIENTID) + self.verifier + opaque(b"lock-holder") + no_callback)
        self.client_id = reader.fixed(8)
        self.require(numbers(self.SETCLIENTID_CONFIRM) + self.client_id + reader.fixed(8))

    def open_and_lock(self, place, claim, reclaim):
        """Open the file to read and write, and lock all of it. `place` selects the handle that `claim` refers to."""
        owner = self.client_id + opaque(b"owner")
        state = self.require(place, numbers(self.OPEN, 0, 3, 0) + owner + numbers(0) + claim)
        state_id = state.fixed(16)
        sequence = 1
        needs_confirmation = state.take(">IQQI")[3] & 2
        if needs_confirmation:
            state_id = self.require(self.handle, numbers(self.OPEN_CONFIRM) + state_id + numbers(1)).fixed(16)
            sequence = 2
        whole_file = long(0) + long(2**64 - 1)
        new_owner = numbers(1, sequence) + state_id + numbers(0) + owner
        self.require(self.handle, numbers(self.LOCK, 2, reclaim) + whole_file + new_owner)


def lock_nfs(address, path):
    """Lock the file, and reclaim the lock whenever the server has forgotten the client. Print a line each time."""
    holder = LockHolder(address)
    directory, name = os.path.split(path)
    holder.handle = holder.look_up(path)
    holder.register()
    holder.open_and_lock(holder.look_up(directory), numbers(0) + opaque(name.encode()), reclaim=False)
    report("locked")
    while True:
        time.sleep(1)
        status, _ = holder.call(numbers(holder.RENEW) + holder.client_id)
        if status:
            report(f"RENEW: status {status}", sys.stderr)
            holder.register()
            holder.open_and_lock(holder.handle, numbers(1, 0), reclaim=True)
            report("reclaimed")


if __name__ == "__main__":
    commands = {
        "write-nfs": write_nfs,
        "write-smb": write_smb,
        "lock-nfs": lock_nfs,
        "mount-nfs": mount_nfs,
        "open-smb": open_smb,
    }
    commands[sys.argv[1]](*sys.argv[2:])
