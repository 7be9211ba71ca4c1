"""One look at a database: log in, read, write, check replication. Each type supplies a Database with its own SQL.

Every look logs in anew, as an open connection still answers when the listener hangs. The new connection replaces the
reserved one, which is queried only while the server has no free connection.
"""

from abc import ABC, abstractmethod
from enum import Enum, auto
from typing import Any, Iterator, NamedTuple, Optional, Sequence

from sundog.errors import SundogError
from sundog.link.key import password_of
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import Missing, NotServed, NotTold
from sundog.text import clean

Rows = Sequence[Sequence[Any]]
LONGEST_ERROR = 200
#: Oracle reports a table that the user may no longer read as one that does not exist.
_HIDDEN_TABLE = "ORA-00942"


class Cause(Enum):
    FULL = auto()  # no free connection
    PASSING = auto()  # starting up, shutting down, locked, out of time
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
        if self.cause in (Cause.FULL, Cause.PASSING):
            return NotTold(f"it says {self.what}")
        if self.cause is Cause.FAILURE:
            return NotServed(f"it fails: {self.what}")
        if self.cause in (Cause.NO_TABLE, Cause.NO_DATABASE) and _HIDDEN_TABLE not in self.what:
            return Missing(f"it refuses: {self.what}", "correct the monitor, or restore the data")
        return NotTold(f"it refuses: {self.what}", "correct the monitor, or what its user may do", tells=True)


class Replica(NamedTuple):
    """`name` is empty for the server that was asked. `lag_s` None: it is not connected."""

    name: str
    lag_s: Optional[float]


class Database(ABC):
    """At most one open connection. Methods raise Refused, NotTold or NotServed."""

    #: Creates the table `sundog_monitor`.
    CREATE: str

    def __init__(self, p: Any) -> None:
        self.p = p
        self.is_open = False

    @abstractmethod
    def login(self, call: Call, password: str) -> None:
        """Open a new connection. The old one is closed only if that succeeds."""

    @abstractmethod
    def run(self, call: Call, statement: str) -> Rows:
        """Run and commit one statement within `limit_s`."""

    @abstractmethod
    def read(self, call: Call) -> None:
        """Read from `p.table`, or from the catalogue."""

    @abstractmethod
    def write(self, call: Call) -> None:
        """Write the one row of `sundog_monitor`."""

    @abstractmethod
    def replicas(self, call: Call) -> Iterator[Replica]:
        """The replicas of this server, and the server itself if it is one."""

    @abstractmethod
    def close(self) -> None:
        """Never raises, and does not wait for a server that hangs."""


def limit_s(call: Call) -> float:
    """The server gives up before the monitor does, so that no statement outlives its look."""
    return max(0.9 * call.left_s("the database", True), 0.001)


def ask_database(kind: type[Database], p: Any, call: Call) -> str:
    # The password comes first: MySQL locks out a host that often leaves without a login.
    password = password_of(p.password_file) if p.password_file else ""
    reserve = call.reserve if p.connection == "keep" else None
    key = (kind, p, call.zone)
    database: Database = (reserve and reserve.take(key)) or kind(p)
    usable = False
    try:
        try:
            full = _login(database, call, password)
        except NotTold:
            usable = database.is_open  # a server with slow logins may soon have no free connection
            raise
        try:
            said = _by_reserve(database, call, full) if full else _query(database, call)
        except Refused as error:
            usable = error.cause is not Cause.FAILURE
            raise
        usable = True
        return said
    except Refused as error:
        raise error.verdict() from None
    finally:
        if usable and reserve:
            reserve.keep(key, database)
        else:
            database.close()


def _login(database: Database, call: Call, password: str) -> Optional[Refused]:
    """The refusal, if no connection is free and the reserved one has to serve."""
    try:
        database.login(call, password)
    except Refused as error:
        if error.cause is Cause.FULL and database.is_open:
            return error
        raise
    database.is_open = True
    return None


def _by_reserve(database: Database, call: Call, full: Refused) -> str:
    call.warn(f"it has no free connection: {full.what}")
    if database.p.level == "connect":
        raise full
    try:
        return _query(database, call) + ", by the reserved connection"
    except (NotServed, Refused) as error:
        if isinstance(error, Refused) and error.cause is not Cause.FAILURE:
            raise
        # A server may end an idle connection; that is no failure.
        raise NotTold(f"it says {full.what}, and the reserved connection fails: {error.what}") from None


def _query(database: Database, call: Call) -> str:
    p = database.p
    if p.level == "connect":
        return f"it lets {p.user or 'the monitor'} in"
    database.read(call)
    _check_replicas(database, call)
    return "it reads and writes" if p.level == "write" and _writes(database, call) else "it reads"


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
            call.warn(f"it is read-only, so the monitor falls back to level read: {error.what}")
        elif error.cause is Cause.NO_RIGHT:
            call.warn(
                f"{database.p.user or 'its user'} may not write, so the monitor falls back to level read: run "
                f"'{database.CREATE}' and grant select, insert, update, delete on it"
            )
        else:
            raise
        return False


def _check_replicas(database: Database, call: Call) -> None:
    wanted = getattr(database.p, "replicas", None)
    connected = 0
    try:
        for name, lag_s in database.replicas(call):
            who = f"replica {name}" if name else "this replica"
            connected += bool(name) and lag_s is not None
            if lag_s is None:
                call.warn(f"{who} is not connected")
            elif lag_s > database.p.lag.seconds:
                # The text has no figure, since each changed warning is a new journal entry.
                call.warn(f"{who} is more than {database.p.lag} behind")
    except Refused as error:
        if error.cause is Cause.PASSING:
            raise
        if wanted is not None:
            call.warn(f"its replication cannot be checked: {error.what}")
        return
    if wanted is not None and connected < int(wanted):
        call.warn(f"{connected} of {wanted} replicas are connected")
