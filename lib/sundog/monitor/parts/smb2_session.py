"""An SMB 2.0.2 session through pysmb, for hosts without `cryptography`. It uses a `ServerConnection`, and keeps to its
limits.
"""

import io
from collections.abc import Iterator
from contextlib import contextmanager

from smb.smb_structs import OperationFailure, ProtocolError
from smb.SMBConnection import SMBConnection

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckInconclusive, wrong_protocol_error
from sundog.monitor.parts.connection import ServerConnection
from sundog.monitor.parts.smb_status import LOGIN_REFUSED, LOGIN_REMEDY, TEST_FILE, error_for_status


class Smb2Session(SMBConnection):  # type: ignore[misc]
    def __init__(self, conn: ServerConnection, user: str, password: str) -> None:
        domain, _, name = user.rpartition("\\")
        super().__init__(name, password, "sundog", str(conn.host), domain, is_direct_tcp=True)
        self.sock = conn

    def write(self, data: bytes) -> None:
        self.sock.send(data)

    def _pollForNetBIOSPacket(self, timeout: float) -> None:
        self.sock.heard = False  # a file operation may hang though the login was answered
        head = self.sock.exactly(4)
        if head[0] or head[1] > 1:
            raise wrong_protocol_error(head + self.sock.rest(), "SMB")
        self.feedData(head + self.sock.exactly(int.from_bytes(head, "big")))

    def login(self) -> None:
        with _translate_errors(LOGIN_REFUSED):
            self.onNMBSessionOK()
            while self.auth_result is None:
                self._pollForNetBIOSPacket(0)
        if not self.auth_result:
            raise CheckInconclusive(LOGIN_REFUSED, LOGIN_REMEDY, tells=True)

    def read_share(self, share: str) -> None:
        with _translate_errors(msg("share {share} cannot be read", share=share)):
            self.getAttributes(share, "/")

    def write_share(self, share: str) -> None:
        with _translate_errors(msg("share {share} cannot be written", share=share)):
            self.storeFile(share, f"/{TEST_FILE}", io.BytesIO(b"sundog\n"))
            self.deleteFiles(share, f"/{TEST_FILE}")


@contextmanager
def _translate_errors(what: str) -> Iterator[None]:
    try:
        yield
    except SundogError:
        raise
    except (OperationFailure, ProtocolError) as error:
        messages = error.smb_messages if isinstance(error, OperationFailure) else [error.smb_message]
        statuses = [getattr(message, "status", 0) for message in messages]
        status = next((code for code in reversed(statuses) if isinstance(code, int) and code), 0)
        remedy = msg("correct share and user; an encrypted share needs the Python package cryptography")
        raise error_for_status(status, what, remedy) from None
    except Exception as error:  # noqa: BLE001 (pysmb may raise any error on another protocol's data)
        raise wrong_protocol_error(repr(error).encode(), "SMB") from None
