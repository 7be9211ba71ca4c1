"""An SMB session through smbprotocol: dialects 2.0.2 to 3.1.1, signed or encrypted. It requires `cryptography`.

The library normally has its own socket and reader thread. Here it uses a `ServerConnection` in the caller's thread, so
that it keeps to the monitor's time and size limits and can connect from inside a zone.
"""

import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from smbprotocol import session as login
from smbprotocol.connection import Connection
from smbprotocol.exceptions import SMBResponseException
from smbprotocol.file_info import FileAttributes
from smbprotocol.header import NtStatus
from smbprotocol.open import (
    CreateDisposition,
    CreateOptions,
    FilePipePrinterAccessMask,
    ImpersonationLevel,
    Open,
    ShareAccess,
)
from smbprotocol.tree import TreeConnect
from spnego import NTLMHash
from spnego._ntlm_raw.md4 import md4

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.monitor.parts import smb_status
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, TargetMissing, wrong_protocol_error
from sundog.monitor.parts.connection import MAX_REPLY_BYTES, ServerConnection
from sundog.monitor.parts.smb_status import (
    LOGIN_REFUSED,
    LOGIN_REMEDY,
    TEST_FILE,
    TRANSIENT_ERRORS,
    ClosedDuringLogin,
    LibraryError,
    describe_status,
    error_for_status,
)

_SHARED_WITH_ALL = ShareAccess.FILE_SHARE_READ | ShareAccess.FILE_SHARE_WRITE | ShareAccess.FILE_SHARE_DELETE


class MonitorTransport:
    """Replaces smbprotocol's Tcp class. `recv` returns the message that `fetch` has read, and then end of file."""

    connected = True

    def __init__(self, conn: ServerConnection) -> None:
        self._conn = conn
        self._message = b""

    def connect(self) -> None:
        """Do nothing: the connection is already open."""

    def close(self) -> None:
        """Do nothing: the owner of the connection closes it."""

    def send(self, request: Any) -> None:
        message = request if isinstance(request, bytes) else request.pack()  # an encrypted request is a structure
        self._conn.send(len(message).to_bytes(4, "big") + message)

    def fetch(self) -> None:
        self._conn.heard = False  # a file operation may hang though the login was answered
        head = self._conn.exactly(4)
        length = int.from_bytes(head, "big")
        if not 0 < length <= MAX_REPLY_BYTES:
            raise wrong_protocol_error(head + self._conn.rest(), "SMB")
        self._message = self._conn.exactly(length)

    def recv(self, timeout: float) -> bytes:
        message = self._message
        self._message = b""
        return message


class MonitorSmbConnection(Connection):  # type: ignore[misc]
    """A connection with one outstanding request at a time, whose reply is read in `receive`."""

    def __init__(self, conn: ServerConnection) -> None:
        self._transport = MonitorTransport(conn)
        super().__init__(uuid.uuid4(), str(conn.host), require_signing=False)

    @property
    def transport(self) -> MonitorTransport:
        return self._transport

    @transport.setter
    def transport(self, _: object) -> None:
        """Ignore the library's own transport, which is never connected."""

    def _process_message_thread(self) -> None:
        """Do nothing, so that the library's reader thread ends at once."""

    def receive(self, request: Any, *_: Any, **__: Any) -> Any:
        while request.response is None or request.response["status"].get_value() == NtStatus.STATUS_PENDING:
            self._transport.fetch()
            super()._process_message_thread()
            self._check_worker_running()
        return super().receive(request, resolve_symlinks=False)


class Smb3Session:
    """A session whose methods raise `CheckFailed`, `CheckInconclusive` or `LibraryError`."""

    def __init__(self, conn: ServerConnection, user: str, password: str) -> None:
        self._connection = MonitorSmbConnection(conn)
        self._user = user
        self._password = password

    def login(self) -> None:
        # With a hash instead of the password, the library cannot try Kerberos, which has no timeout.
        credential = NTLMHash(self._user, nt_hash=md4(self._password.encode("utf-16-le")).hex())
        with _library_errors():
            try:
                self._connection.connect()
                self._session = login.Session(self._connection, credential, require_encryption=False)
                self._session.connect()
            except SMBResponseException as error:
                raise CheckInconclusive(
                    msg("{login_refused}: {status}", login_refused=LOGIN_REFUSED, status=describe_status(error.status)),
                    LOGIN_REMEDY,
                    tells=error.status not in TRANSIENT_ERRORS,
                    unavailable=smb_status.UNAVAILABLE.get(error.status),
                ) from None
            except CheckFailed as error:
                raise ClosedDuringLogin(error.what) from None
        # SMB 3.1.1 requires a signed tree connect even if signing is optional. A guest has no signing key.
        self._session.signing_required = bool(self._session.signing_key) and not self._session.encrypt_data

    def read_share(self, share: str) -> None:
        self._tree = TreeConnect(self._session, f"\\\\{self._connection.server_name}\\{share}")
        try:
            with _file_errors(msg("share {share} cannot be read", share=share)):
                self._tree.connect(require_secure_negotiate=False)
                self._open(
                    "",
                    FilePipePrinterAccessMask.FILE_READ_ATTRIBUTES,
                    CreateDisposition.FILE_OPEN,
                    CreateOptions.FILE_DIRECTORY_FILE,
                ).close()
        except TargetMissing as error:
            if self._password and not self._session.signing_key:
                # A server may map a wrong password to the guest account, which lacks the user's own shares.
                raise CheckInconclusive(msg("{what} for a guest", what=error.what), LOGIN_REMEDY, tells=True) from None
            raise

    def write_share(self, share: str) -> None:
        with _file_errors(msg("share {share} cannot be written", share=share)):
            file = self._open(
                TEST_FILE,
                FilePipePrinterAccessMask.FILE_WRITE_DATA | FilePipePrinterAccessMask.DELETE,
                CreateDisposition.FILE_OVERWRITE_IF,
                CreateOptions.FILE_NON_DIRECTORY_FILE | CreateOptions.FILE_DELETE_ON_CLOSE,
            )
            file.write(b"sundog\n")
            file.close()

    def _open(self, name: str, access: int, disposition: int, options: int) -> Any:
        file = Open(self._tree, name)
        file.create(
            ImpersonationLevel.Impersonation,
            access,
            FileAttributes.FILE_ATTRIBUTE_NORMAL,
            _SHARED_WITH_ALL,
            disposition,
            options,
        )
        return file


@contextmanager
def _file_errors(what: str) -> Iterator[None]:
    with _library_errors():
        try:
            yield
        except SMBResponseException as error:
            raise error_for_status(error.status, what, msg("correct share and user")) from None


@contextmanager
def _library_errors() -> Iterator[None]:
    try:
        yield
    except (SundogError, LibraryError):
        raise
    except Exception as error:  # noqa: BLE001 (any error is possible on bad input, or without RC4)
        raise LibraryError(repr(error)) from None
