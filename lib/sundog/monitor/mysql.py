"""Monitor type `mysql`: logs in to MySQL or MariaDB, reads, and optionally writes one row of the monitor's
own table.
"""

from collections.abc import Iterator
from typing import Annotated, Any, NamedTuple

from sundog.config.fields import Duration, Field, quoted
from sundog.config.monitor_fields import CertificatePolicy, DatabaseLevel, PasswordFile, Port, ServerHost
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CertificateUntrusted, CheckFailed, CheckInconclusive, wrong_protocol_error
from sundog.monitor.parts.connection import CheckContext, ServerConnection
from sundog.monitor.parts.sql.config_keys import (
    ConnectionKey,
    ConnectionPolicy,
    LagKey,
    LevelKey,
    ReplicasKey,
    SocketKey,
    TableKey,
    validate_socket,
)
from sundog.monitor.parts.sql.database_check import (
    DatabaseError,
    Replica,
    Rows,
    SqlErrorKind,
    check_database,
    statement_timeout_s,
)
from sundog.monitor.parts.sql.in_process_driver import InProcessDatabase
from sundog.system._known_secrets import remove_known

TITLE = "database (MySQL, MariaDB)"
EXAMPLE = "{type: mysql, user: monitor, password_file: /etc/sundog/db-password, database: shop, level: write}"
NEEDS = ("pymysql",)
#: Error numbers by cause. Any other error is a setup problem for an operator to correct.
BLOCKS_FAILED_HANDSHAKES = True
_CLIENT_SSL = 0x800
CAUSES = {
    SqlErrorKind.FULL: (1040, 1135, 1203, 1226),
    SqlErrorKind.PASSING: (1041, 1047, 1053, 1205, 1213, 1317, 1927, 1969, 3024),
    SqlErrorKind.NO_RIGHT: (1044, 1142, 1227),
    SqlErrorKind.READ_ONLY: (1036, 1290, 1792, 1836),
    SqlErrorKind.NO_TABLE: (1146,),
    SqlErrorKind.NO_DATABASE: (1049,),
    # Lost, unreadable or corrupt table files; an internal error; a lost connection.
    SqlErrorKind.FAILURE: (
        126,
        127,
        144,
        145,
        1016,
        1017,
        1024,
        1030,
        1033,
        1034,
        1035,
        1194,
        1195,
        1712,
        1812,
        1877,
        1932,
        1815,
        2006,
        2013,
    ),
}


class Params(NamedTuple):
    user: Annotated[Field, "the user to log in as"]
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port, "the server's port"] = Port("3306")
    database: Annotated[Field | None, "the database; `write` needs one", "none"] = None
    level: LevelKey = DatabaseLevel("read")
    certificate: Annotated[CertificatePolicy | None, "the TLS certificate to accept", "any, if it offers TLS"] = None
    table: TableKey = None
    connection: ConnectionKey = ConnectionPolicy("keep")
    lag: LagKey = Duration("1m")
    replicas: ReplicasKey = None
    socket: SocketKey = None


def find_key_conflict(params: Params, zone: str) -> str:
    return validate_socket(params.socket, zone)


def probe(p: Params, call: CheckContext) -> str:
    return check_database(MySQL, p, call)


def _offers_tls(talk: ServerConnection) -> bool:
    """Return whether the greeting has the flag CLIENT_SSL, or is an error, after which the driver sends nothing."""
    greeting = talk.until(lambda received: len(received) >= 4 + int.from_bytes(received[:3], "little"))
    # The server's version is followed by the connection's ID (4 bytes), the salt (8) and a filler.
    flags = greeting[5:].partition(b"\0")[2][13:15]
    return greeting[4] == 0xFF or bool(int.from_bytes(flags, "little") & _CLIENT_SSL)


class OfferedTlsFailed(SundogError):
    """The TLS handshake failed, but the monitor's configuration does not require TLS."""


class TlsWrapper:
    """Stands in for an SSLContext, so that the driver starts TLS on the monitor's connection."""

    def __init__(self, params: Params) -> None:
        self._certificate = params.certificate

    def wrap_socket(self, transport: ServerConnection, server_hostname: str = "") -> ServerConnection:
        try:
            transport.encrypt(self._certificate or "any")
        except (CheckFailed, CheckInconclusive) as error:
            timed_out = isinstance(error, CheckInconclusive) and not error.tells
            if self._certificate is None and not timed_out:
                raise OfferedTlsFailed(error.what) from None
            raise
        return transport


class MySQL(InProcessDatabase):
    CREATE = "create table if not exists sundog_monitor (id int primary key, at datetime)"
    _columns: list[str]  # the column names of the last result
    _tries_tls = True

    def login(self, call: CheckContext, password: str) -> None:
        """Log in, with TLS if the server offers it.

        Without TLS, MySQL 8 accepts a login only if the password is cached.
        """
        self._tries_tls = True
        try:
            super().login(call, password)
        except OfferedTlsFailed:
            self._tries_tls = False
            super().login(call, password)

    def connect(self, talk: ServerConnection, password: str) -> Any:
        from pymysql import Connection
        from pymysql.constants import CLIENT

        greeting = talk.until(lambda received: len(received) >= 5)
        if greeting[4] not in (0x0A, 0xFF):  # the protocol version, or an error packet
            raise wrong_protocol_error(greeting, "MySQL")
        if self.params.password_file and self.params.certificate not in (None, "any") and not _offers_tls(talk):
            raise CertificateUntrusted(msg("{where} does not offer TLS", where=talk.where))
        # Pass the password as bytes, because the driver would encode a str as Latin-1.
        connection = Connection(
            user=self.params.user,
            password=password.encode(),
            host=self.params.host,
            ssl_disabled=True,
            database=self.params.database,
            defer_connect=True,
            autocommit=True,
        )
        if self._tries_tls:
            connection.ssl = True
            connection.ctx = TlsWrapper(self.params)
        connection.connect(talk)
        if self.params.certificate is not None and not connection.server_capabilities & CLIENT.SSL:
            talk.call.warn(msg("the server does not offer TLS, so the monitor logged in unencrypted"))
        return connection

    def execute(self, connection: Any, call: CheckContext, statement: str) -> Rows:
        within_s = statement_timeout_s(call)
        locks_s = max(1, int(within_s))
        # Versioned comments: MariaDB 10.1 and later runs only the first, MySQL 5.7.8 and later only the second.
        limits = (
            f"set innodb_lock_wait_timeout = {locks_s}, lock_wait_timeout = {locks_s} "
            f"/*M!100101 , max_statement_time = {within_s:.3f} */ "
            f"/*!50708 , max_execution_time = {int(within_s * 1000)} */"
        )
        with connection.cursor() as cursor:
            cursor.execute(limits)
            cursor.execute(statement)
            self._columns = [column[0] for column in cursor.description or ()]
            return list(cursor.fetchall())

    def read(self, call: CheckContext) -> None:
        self.run(call, f"select 1 from {self.params.table or 'information_schema.schemata'} limit 1")

    def write(self, call: CheckContext) -> None:
        # A privileged user could write to a replica, which would break its replication.
        if self.run(call, "select @@read_only")[0][0] not in (0, "OFF"):
            raise DatabaseError(SqlErrorKind.READ_ONLY, "", msg("read_only is set"))
        self.run(call, "replace into sundog_monitor values (1, now())")

    def replicas(self, call: CheckContext) -> Iterator[Replica]:
        for row in self._show(call, "slave status", "replica status"):
            status = dict(zip(self._columns, row))
            yield Replica("", status.get("Seconds_Behind_Master", status.get("Seconds_Behind_Source")))
        if self.params.replicas is not None and int(self.params.replicas):
            yield from (Replica(str(row[0]), 0) for row in self._show(call, "slave hosts", "replicas"))

    def _show(self, call: CheckContext, old: str, new: str) -> Rows:
        """Run SHOW with the old keywords, then with the new ones, which are the only ones that MySQL 8.4 accepts."""
        try:
            return self.run(call, f"show {old}")
        except DatabaseError as error:
            if error.cause is not SqlErrorKind.SETUP:
                raise
            return self.run(call, f"show {new}")

    def translate_error(self, error: Exception) -> SundogError:
        if len(error.args) != 2 or not isinstance(error.args[0], int):
            # Without TLS, caching_sha2_password needs `cryptography`, which the package cannot carry.
            return CheckInconclusive(
                msg("the driver cannot complete the login: {output}", output=quoted(remove_known(str(error)))),
                msg("turn on TLS in the server, or give the monitor a user with mysql_native_password"),
                tells=True,
            )
        number, message = error.args
        cause = next((cause for cause, numbers in CAUSES.items() if number in numbers), SqlErrorKind.SETUP)
        return DatabaseError(cause, number, str(message))
