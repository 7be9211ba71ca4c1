"""The steps of a database check: log in, read, write and check replication. Each type supplies its own SQL.

Every check logs in again, because an open connection still answers when the listener hangs. The new connection replaces
the reserved one, which is queried only while the server has no free connection.
"""

from abc import ABC, abstractmethod
from enum import Enum, auto
from typing import Any, Iterator, NamedTuple, Optional, Sequence

from sundog.errors import SundogError
from sundog.link.key import read_password
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import Missing, NotServed, NotTold
from sundog.text import clean

Rows = Sequence[Sequence[Any]]
LONGEST_ERROR = 200
#: Oracle reports a table that the user may no longer read as one that does not exist.
_HIDDEN_TABLE = "ORA-00942"


class Cause(Enum):
    FULL = auto()  # no free connection
    PASSING = auto()  # transient: starting up, shutting down, locked or timed out
    NO_RIGHT = auto()
    READ_ONLY = auto()
    NO_TABLE = auto()
    NO_DATABASE = auto()
    SETUP = auto()  # for an operator to correct
    FAILURE = auto()


class Refused(SundogError):
    """An error that the database or its driver has reported."""

    def __init__(self, cause: Cause, code: object, message: str) -> None:
        line = clean(message, LONGEST_ERROR)
        super().__init__(f"'{line}'" + (f" ({code})" if code else ""))
        self.cause = cause

    def verdict(self) -> SundogError:
        """Return the error that determines the check result."""
        if self.cause in (Cause.FULL, Cause.PASSING):
            return NotTold(f"the database reports {self.what}")
        if self.cause is Cause.FAILURE:
            return NotServed(f"database failure: {self.what}")
        if self.cause in (Cause.NO_TABLE, Cause.NO_DATABASE) and _HIDDEN_TABLE not in self.what:
            return Missing(f"the database refuses: {self.what}", "correct the monitor, or restore the data")
        return NotTold(
            f"the database refuses: {self.what}", "correct the monitor, or its user's privileges", tells=True
        )


class Replica(NamedTuple):
    """The state of one replica.

    `name` is empty for the checked server itself. `lag_s` is None if it is not connected.
    """

    name: str
    lag_s: Optional[float]


class Database(ABC):
    """A database client with at most one open connection. Methods raise `Refused`, `NotTold` or `NotServed`."""

    #: The statement that creates the table `sundog_monitor`.
    CREATE: str

    def __init__(self, params: Any) -> None:
        self.params = params
        self.is_open = False

    @abstractmethod
    def login(self, call: Call, password: str) -> None:
        """Open a new connection. The old one is closed only if that succeeds."""

    @abstractmethod
    def run(self, call: Call, statement: str) -> Rows:
        """Run and commit one statement within `limit_s`."""

    @abstractmethod
    def read(self, call: Call) -> None:
        """Read from the configured table, or from the catalogue."""

    @abstractmethod
    def write(self, call: Call) -> None:
        """Write the one row of `sundog_monitor`."""

    @abstractmethod
    def replicas(self, call: Call) -> Iterator[Replica]:
        """Yield the replicas of this server, and the server itself if it is a replica."""

    @abstractmethod
    def close(self) -> None:
        """Close the connection. This never raises, and does not wait for a hung server."""


def limit_s(call: Call) -> float:
    """Return a statement timeout just below the monitor's, so that no statement outlives its check."""
    return max(0.9 * call.left_s("the database", True), 0.001)


def ask_database(kind: type[Database], params: Any, call: Call) -> str:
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
        except NotTold:
            usable = database.is_open  # a server with slow logins may soon have no free connection
            raise
        try:
            summary = _by_reserve(database, call, full) if full else _query(database, call)
        except Refused as error:
            usable = error.cause is not Cause.FAILURE
            raise
        usable = True
        return summary
    except Refused as error:
        raise error.verdict() from None
    finally:
        if usable and reserve:
            reserve.keep(key, database)
        else:
            database.close()


def _login(database: Database, call: Call, password: str) -> Optional[Refused]:
    """Log in. Return the refusal if the server has no free connection and the reserved one must be used."""
    try:
        database.login(call, password)
    except Refused as error:
        if error.cause is Cause.FULL and database.is_open:
            return error
        raise
    database.is_open = True
    return None


def _by_reserve(database: Database, call: Call, full: Refused) -> str:
    call.warn(f"the database has no free connection: {full.what}")
    if database.params.level == "connect":
        raise full
    try:
        return _query(database, call) + " on the reserved connection"
    except (NotServed, Refused) as error:
        if isinstance(error, Refused) and error.cause is not Cause.FAILURE:
            raise
        # A server may close an idle connection, which is not a failure.
        raise NotTold(f"the database reports {full.what}, and the reserved connection fails: {error.what}") from None


def _query(database: Database, call: Call) -> str:
    params = database.params
    if params.level == "connect":
        return f"login as {params.user or 'the monitor'} succeeded"
    database.read(call)
    _check_replicas(database, call)
    return "read and write succeeded" if params.level == "write" and _writes(database, call) else "read succeeded"


def _writes(database: Database, call: Call) -> bool:
    try:
        try:
            database.write(call)
        except Refused as error:
            if error.cause is not Cause.NO_TABLE:
                raise
            database.run(call, database.CREATE)
            database.write(call)
        return True
    except Refused as error:
        if error.cause is Cause.READ_ONLY:
            call.warn(f"the database is read-only, so the monitor falls back to level read: {error.what}")
        elif error.cause is Cause.NO_RIGHT:
            call.warn(
                f"{database.params.user or 'its user'} may not write, so the monitor falls back to level read: run "
                f"'{database.CREATE}' and grant select, insert, update, delete on it"
            )
        else:
            raise
        return False


def _check_replicas(database: Database, call: Call) -> None:
    wanted = getattr(database.params, "replicas", None)
    connected = 0
    try:
        for name, lag_s in database.replicas(call):
            subject = f"replica {name}" if name else "this replica"
            connected += bool(name) and lag_s is not None
            if lag_s is None:
                call.warn(f"{subject} is not connected")
            elif lag_s > database.params.lag.seconds:
                # The text omits the actual lag, because every changed warning is a new journal entry.
                call.warn(f"{subject} is more than {database.params.lag} behind")
    except Refused as error:
        if error.cause is Cause.PASSING:
            raise
        if wanted is not None:
            call.warn(f"replication cannot be checked: {error.what}")
        return
    if wanted is not None and connected < int(wanted):
        call.warn(f"{connected} of {wanted} replicas are connected")
