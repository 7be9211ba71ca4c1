"""A pg8000 connection over a `ServerConnection`. It preserves the server errors that pg8000 would lose or misreport."""

from typing import Any

from pg8000.native import Connection
from scramp import ScramException

from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, wrong_protocol_error
from sundog.monitor.parts.connection import ServerConnection
from sundog.monitor.parts.connection_file_adapter import DriverFile
from sundog.monitor.parts.sql.database_check import DatabaseError, SqlErrorKind

SSL_REQUEST = b"\0\0\0\x08\x04\xd2\x16\x2f"
#: Authentication requests: clear text, MD5, SCRAM.
NEED_PASSWORD = (3, 5, 10)
SCRAM_STEPS = (10, 11)


def start_tls(transport: ServerConnection, certificate: str) -> None:
    transport.send(SSL_REQUEST)
    if transport.until(bool).startswith(b"E"):
        _check_first_answer(transport)
    if transport.exactly(1) != b"S":
        raise CheckInconclusive(msg("the server does not offer TLS"), msg("see ssl in postgresql.conf"), tells=True)
    transport.encrypt(certificate)


def log_in(transport: ServerConnection, user: str, password: str, database: str | None) -> Any:
    # The server converts from the database's encoding, some of which Python lacks.
    return _Connection(
        user,
        sock=_Socket(transport),
        ssl_context=False,
        database=database,
        application_name="sundog",
        password=password or None,
        startup_params={"client_encoding": "UTF8"},
    )


def _check_first_answer(transport: ServerConnection) -> None:
    """Raise if the reply is in another protocol, or is the error of a postmaster that cannot fork.

    That error consists of `E`, a line of text and a NUL.
    """
    answer = transport.until(lambda received: len(received) >= 2 or received[:1] not in b"RENv")
    if answer[:2] in (b"R\0", b"E\0", b"N\0", b"v\0"):
        return
    if answer.startswith(b"E") and answer.endswith(b"\n\0"):
        raise DatabaseError(SqlErrorKind.FULL, "", answer[1:-2].decode(errors="replace"))
    raise wrong_protocol_error(answer, "PostgreSQL")


class _Socket(DriverFile):
    """Acts as both the socket and its file. It checks the first reply before the driver trusts a length in it."""

    def __init__(self, transport: ServerConnection) -> None:
        super().__init__(transport)
        self._transport = transport
        self._is_checked = False

    def makefile(self, mode: str) -> "_Socket":
        return self

    def read(self, count: int) -> bytes:
        if not self._is_checked:
            self._is_checked = True
            _check_first_answer(self._transport)
        return super().read(count)


class _Connection(Connection):  # type: ignore[misc]
    def handle_messages(self, context: Any) -> None:
        """Raise the server's fatal error.

        The server then disconnects, while the driver would wait for it to be ready.
        """
        try:
            super().handle_messages(context)
        except CheckFailed:
            if context.error is None:
                raise
            raise context.error from None

    def handle_AUTHENTICATION_REQUEST(self, data: bytes, context: Any) -> None:
        request = int.from_bytes(data[:4], "big")
        if request in NEED_PASSWORD and self.password is None:
            raise CheckInconclusive(msg("the server asks for a password"), msg("set password_file"), tells=True)
        try:
            super().handle_AUTHENTICATION_REQUEST(data, context)
        except ScramException:
            # Unlike libpq, the driver has no fallback for a password that SASLprep rejects.
            if request not in SCRAM_STEPS or self.password.isascii():
                raise
            raise CheckInconclusive(
                msg("the password has a character that the driver cannot use for SCRAM, such as an emoji"),
                msg("give the monitor's user another password"),
                tells=True,
            ) from None
