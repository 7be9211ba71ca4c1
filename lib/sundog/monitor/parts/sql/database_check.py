"""The steps of a database check: log in, read, write and check replication. Each type supplies its own SQL.

Every check logs in again, because an open connection still answers when the listener hangs. The new connection replaces
the reserved one, which is queried only while the server has no free connection.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import Any, NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg, msg_in
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, TargetMissing
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.sql.client_errors import classify_client_error
from sundog.net.key_files import read_password
from sundog.system._known_secrets import quote_safely
from sundog.text import clean

Rows = Sequence[Sequence[Any]]
MAX_ERROR_LENGTH = 200
#: Oracle reports a table that the user may no longer read as one that does not exist.
_HIDDEN_TABLE = "ORA-00942"


class SqlErrorKind(Enum):
    FULL = auto()  # no free connection
    PASSING = auto()  # transient: starting up, shutting down, locked or timed out
    NO_RIGHT = auto()
    READ_ONLY = auto()
    NO_TABLE = auto()
    NO_DATABASE = auto()
    SETUP = auto()  # for an operator to correct
    FAILURE = auto()


class DatabaseError(SundogError):
    """An error that the database or its driver has reported."""

    def __init__(self, cause: SqlErrorKind, code: object, message: str) -> None:
        suffix = f" ({code})" if code else ""
        super().__init__(f"'{quote_safely(message, MAX_ERROR_LENGTH)}'{suffix}")
        self.reported = f"'{clean(message, MAX_ERROR_LENGTH)}'{suffix}"  # to classify: a password may be a word of it
        self.cause = cause

    def to_check_error(self) -> SundogError:
        """Return the error that determines the check result."""
        unavailable = classify_client_error(self.reported)
        if self.cause is SqlErrorKind.FAILURE and unavailable != "no-space":
            return CheckFailed(msg("database failure: {output}", output=self.what))
        is_transient = self.cause in (SqlErrorKind.FULL, SqlErrorKind.PASSING)
        if is_transient or unavailable is not None:
            text = msg("the database reports {output}", output=self.what)
            return CheckInconclusive(text, tells=not is_transient, unavailable=unavailable)
        if self.cause in (SqlErrorKind.NO_TABLE, SqlErrorKind.NO_DATABASE) and _HIDDEN_TABLE not in self.reported:
            return TargetMissing(
                msg("the database refuses: {output}", output=self.what), msg("correct the monitor, or restore the data")
            )
        return CheckInconclusive(
            msg("the database refuses: {output}", output=self.what),
            msg("correct the monitor, or its user's privileges"),
            tells=True,
        )


class Replica(NamedTuple):
    """The state of one replica.

    `name` is empty for the checked server itself. `lag_s` is None if it is not connected.
    """

    name: str
    lag_s: float | None


class Database(ABC):
    """A database client with at most one open connection. Methods raise `DatabaseError`, `CheckInconclusive` or
    `CheckFailed`.
    """

    #: The statement that creates the table `sundog_monitor`.
    CREATE: str

    def __init__(self, params: Any) -> None:
        self.params = params
        self.is_open = False

    @abstractmethod
    def login(self, call: CheckContext, password: str) -> None:
        """Open a new connection. The old one is closed only if that succeeds."""

    @abstractmethod
    def run(self, call: CheckContext, statement: str) -> Rows:
        """Run and commit one statement within `statement_timeout_s`."""

    @abstractmethod
    def read(self, call: CheckContext) -> None:
        """Read from the configured table, or from the catalogue."""

    @abstractmethod
    def write(self, call: CheckContext) -> None:
        """Write the one row of `sundog_monitor`."""

    @abstractmethod
    def replicas(self, call: CheckContext) -> Iterator[Replica]:
        """Yield the replicas of this server, and the server itself if it is a replica."""

    @abstractmethod
    def close(self) -> None:
        """Close the connection. This never raises, and does not wait for a hung server."""


def statement_timeout_s(call: CheckContext) -> float:
    """Return a statement timeout just below the monitor's, so that no statement outlives its check."""
    return max(0.9 * call.left_s(msg_in("monitored server", "the database"), True), 0.001)


def check_database(kind: type[Database], params: Any, call: CheckContext) -> str:
    """Run one check and return its summary. A connection that is still usable is kept for the next check."""
    # Read the password first: MySQL blocks a host that often disconnects without logging in.
    password = read_password(params.password_file) if params.password_file else ""
    reserve = call.reserve if params.connection == "keep" else None
    key = (kind, params, call.zone)
    database: Database = (reserve and reserve.take(key)) or kind(params)
    usable = False
    try:
        try:
            full = _login(database, call, password)
        except CheckInconclusive:
            usable = database.is_open  # a server with slow logins may soon have no free connection
            raise
        try:
            summary = _query_reserved(database, call, full) if full else _query(database, call)
        except DatabaseError as error:
            usable = error.cause is not SqlErrorKind.FAILURE
            raise
        usable = True
        return summary
    except DatabaseError as error:
        raise error.to_check_error() from None
    finally:
        if usable and reserve:
            reserve.keep(key, database)
        else:
            database.close()


def _login(database: Database, call: CheckContext, password: str) -> DatabaseError | None:
    """Log in. Return the refusal if the server has no free connection and the reserved one must be used."""
    try:
        database.login(call, password)
    except DatabaseError as error:
        if error.cause is SqlErrorKind.FULL and database.is_open:
            return error
        raise
    database.is_open = True
    return None


def _query_reserved(database: Database, call: CheckContext, full: DatabaseError) -> str:
    text = msg("the database has no free connection: {output}", output=full.what)
    if classify_client_error(full.reported) is None:
        call.warn(text)
    else:
        call.report_unavailable("no-connection", text)
    if database.params.level == "connect":
        raise full
    try:
        return msg("{summary} on the reserved connection", summary=_query(database, call))
    except (CheckFailed, DatabaseError) as error:
        if isinstance(error, DatabaseError) and error.cause is not SqlErrorKind.FAILURE:
            raise
        # A server may close an idle connection, which is not a failure.
        raise CheckInconclusive(
            msg(
                "the database reports {output}, and the reserved connection fails: {error}",
                output=full.what,
                error=error.what,
            )
        ) from None


def _query(database: Database, call: CheckContext) -> str:
    params = database.params
    if params.level == "connect":
        return msg("login as {user} succeeded", user=params.user or msg("the monitor"))
    database.read(call)
    is_replica = _check_replicas(database, call)
    return (
        msg("read and write succeeded")
        if params.level == "write" and _try_write(database, call, is_replica)
        else msg("read succeeded")
    )


def _write_row(database: Database, call: CheckContext) -> None:
    """Write the monitor's row. No client locks its table, so a write that times out shows that all writes wait."""
    has_time = statement_timeout_s(call) >= call.within_s / 2
    try:
        database.write(call)
    except (DatabaseError, CheckInconclusive):
        if has_time and call.is_time_up():
            call.report_unavailable("no-commit", msg("the database answers reads, but completes no write in time"))
        raise


def _try_write(database: Database, call: CheckContext, is_replica: bool) -> bool:
    try:
        try:
            _write_row(database, call)
        except DatabaseError as error:
            if error.cause is not SqlErrorKind.NO_TABLE:
                raise
            database.run(call, database.CREATE)
            database.write(call)
        return True
    except DatabaseError as error:
        if error.cause is SqlErrorKind.READ_ONLY:
            text = msg(
                "the database is read-only, so the monitor falls back to level read: {output}", output=error.what
            )
            if is_replica:
                call.warn(text)
            else:
                call.report_unavailable("read-only", text)
        elif error.cause is SqlErrorKind.NO_RIGHT:
            call.warn(
                msg(
                    "{user} may not write, so the monitor falls back to level read: run '{create}' and grant "
                    "select, insert, update, delete on it",
                    user=database.params.user or msg("its user"),
                    create=database.CREATE,
                )
            )
        else:
            raise
        return False


def _check_replicas(database: Database, call: CheckContext) -> bool:
    """Warn about the replication. Return whether the server itself is a connected replica."""
    is_replica = False
    wanted = getattr(database.params, "replicas", None)
    connected = 0
    try:
        for name, lag_s in database.replicas(call):
            subject = msg("replica {name}", name=name) if name else msg("this replica")
            connected += bool(name) and lag_s is not None
            is_replica = is_replica or (not name and lag_s is not None)
            if lag_s is None:
                call.warn(msg("{subject} is not connected", subject=subject))
            elif lag_s > database.params.lag.seconds:
                # The text omits the actual lag, because every changed warning is a new journal entry.
                call.warn(msg("{subject} is more than {lag} behind", subject=subject, lag=database.params.lag))
    except DatabaseError as error:
        if error.cause is SqlErrorKind.PASSING:
            raise
        if wanted is not None:
            call.warn(msg("replication cannot be checked: {output}", output=error.what))
        return is_replica
    if wanted is not None and connected < int(wanted):
        call.warn(msg("{connected} of {wanted} replicas are connected", connected=connected, wanted=wanted))
    return is_replica
