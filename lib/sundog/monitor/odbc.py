"""Monitor type `odbc`: logs in through an ODBC driver (Db2, Sybase), reads, and optionally writes one row."""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Annotated, Any, NamedTuple

from sundog.config.fields import Duration, Field
from sundog.config.monitor_fields import DatabaseLevel, PasswordFile, Port, ServerHost
from sundog.messages import msg, msg_in
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.sql.child_process_driver import IsolatedDatabase
from sundog.monitor.parts.sql.config_keys import ConnectionKey, ConnectionPolicy, LagKey, LevelKey, TableKey
from sundog.monitor.parts.sql.database_check import DatabaseError, Replica, Rows, SqlErrorKind, check_database

TITLE = "database (ODBC: Db2, Sybase)"
EXAMPLE = "{type: odbc, source: shop, user: monitor, password_file: /etc/sundog/db-password, level: write}"
NEEDS = ("pyodbc",)
#: Patterns for "SQLSTATE message"; the first match wins. Drivers report 08001 for nearly any failed login.
CAUSES = {
    SqlErrorKind.FULL: r"too many (clients|connections)|connection slots|SQL(1040|1226)N|not enough 'user connections'",
    SqlErrorKind.PASSING: r"^(HYT0|HY008|40|57014|57033|55P03)|starting up|shutting down|not yet "
    r"accepting|recovery mode"
    r"|not been recovered|lock wait timeout|max_statement_time",
    SqlErrorKind.NO_RIGHT: r"^4250[12]|(permission|command) denied",
    SqlErrorKind.READ_ONLY: r"^25006|read.only|SQL1773N",
    SqlErrorKind.NO_TABLE: r"^(42S02|42P01|42704|S0002)|\(208\)",
    SqlErrorKind.NO_DATABASE: r'^3D000|database "[^"]*" does not exist|unknown database|SQL30061N',
    SqlErrorKind.SETUP: r"SQL1031N",  # Db2's client has no catalogue of databases, yet the state is 58031
    SqlErrorKind.FAILURE: r"^(08S01|58|XX)|connection refused|closed the connection|can't connect to|server is "
    r"unavailable"
    r"|SQL(1032|1224|30081)N|socket failed to connect",
}


class Dialect(NamedTuple):
    catalogue: str
    first_row: str
    limits: str = ""


#: Keyed by prefixes of SQL_DBMS_NAME, in lower case.
DIALECTS = {
    ("db2",): Dialect("sysibm.sysdummy1", "select 1 from {} fetch first 1 rows only", "set current lock timeout {s}"),
    ("adaptive server", "ase", "sql server"): Dialect("sysobjects", "select top 1 1 from {}", "set lock wait {s}"),
    ("microsoft sql",): Dialect("sysobjects", "select top 1 1 from {}", "set lock_timeout {ms}"),
    ("postgresql",): Dialect("pg_class", "select 1 from {} limit 1", "set statement_timeout = {ms}"),
    ("mysql", "mariadb"): Dialect(
        "information_schema.schemata",
        "select 1 from {} limit 1",
        "set lock_wait_timeout = {s}, innodb_lock_wait_timeout = {s}",
    ),
    ("",): Dialect("information_schema.tables", "select 1 from {} fetch first 1 rows only"),
}


class OdbcSource(Field):
    """A name in odbc.ini, or a connection string."""

    kind = msg("an ODBC data source")
    example = msg("shop or 'Driver=Db2;Hostname=@HOST@;Port=@PORT@;Database=shop'")

    @classmethod
    def told(cls, text: str) -> str:
        return msg_in("ODBC", "the source")  # the value may contain a password

    @classmethod
    def objection(cls, text: str) -> str:
        has_password = re.search(r"(?i)(^|;)\s*(pwd|password)\s*=", text)
        return (
            msg("it contains a password, which belongs in password_file") if has_password else super().objection(text)
        )


class DriverVariable(Field):
    """An environment variable for the driver."""

    kind = msg("a variable with its value")
    example = "DB2INSTANCE=db2inst1"

    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(text) if re.match(r"[A-Za-z_]\w*=", text) else msg("it does not begin with NAME=")


class Params(NamedTuple):
    source: Annotated[OdbcSource, "a name in odbc.ini, or a connection string"]
    user: Annotated[Field | None, "the user to log in as", "as in the source"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    host: Annotated[ServerHost, "replaces `@HOST@` in the source"] = ServerHost("127.0.0.1")
    port: Annotated[Port | None, "replaces `@PORT@`; `zone` needs both in the source", "none"] = None
    environment: Annotated[tuple[DriverVariable, ...], "variables for the driver", "none"] = ()
    level: LevelKey = DatabaseLevel("read")
    table: TableKey = None
    connection: ConnectionKey = ConnectionPolicy("keep")
    lag_query: Annotated[Field | None, "a query for the replica's lag in seconds; NULL means not connected", "none"] = (
        None
    )
    lag: LagKey = Duration("1m")


def find_key_conflict(params: Params, zone: str) -> str:
    if zone and not ("@HOST@" in params.source and "@PORT@" in params.source):
        return msg("'zone' needs @HOST@ and @PORT@ in the source")
    return (
        ""
        if ("@PORT@" in params.source) == (params.port is not None)
        else msg("'port' and @PORT@ in the source must be used together")
    )


def probe(p: Params, call: CheckContext) -> str:
    return check_database(Odbc, p, call)


def find_dialect(product: str) -> Dialect:
    return next(dialect for names, dialect in DIALECTS.items() if product.lower().startswith(names))


class Odbc(IsolatedDatabase):
    TYPE = "odbc"
    CREATE = "create table sundog_monitor (id int not null primary key)"

    def environment(self) -> dict[str, str]:
        return dict(variable.split("=", 1) for variable in self.params.environment)

    def read(self, call: CheckContext) -> None:
        dialect = find_dialect(self.product)
        self.run(call, dialect.first_row.format(self.params.table or dialect.catalogue))

    def write(self, call: CheckContext) -> None:
        self.run(call, "delete from sundog_monitor where id = 1")
        self.run(call, "insert into sundog_monitor (id) values (1)")

    def replicas(self, call: CheckContext) -> Iterator[Replica]:
        if self.params.lag_query is not None:
            try:
                rows = self.run(call, self.params.lag_query)
                yield Replica("", float(rows[0][0]) if rows and rows[0][0] is not None else None)
            except DatabaseError as error:
                call.warn(msg("lag_query fails: {output}", output=error.what))
            except ValueError:
                call.warn(msg("lag_query does not return a number of seconds"))


class Driver:
    """The pyodbc driver over unixODBC. It runs in the process of monitor/parts/sql/worker.py."""

    def __init__(self, params: Params) -> None:
        import pyodbc

        pyodbc.pooling = False  # a pooled connection would not test the login
        self._params = params
        self._pyodbc = pyodbc

    def connect(self, host: str, port: int, password: str) -> Any:
        source = self._params.source.replace("@HOST@", host).replace("@PORT@", str(port)).rstrip("; ")
        parts = [source if "=" in source else f"DSN={quote_value(source)}"]
        parts += [
            f"{key}={quote_value(value)}" for key, value in (("UID", self._params.user), ("PWD", password)) if value
        ]
        return self._pyodbc.connect(";".join(parts), autocommit=True)

    def product(self, connection: Any) -> str:
        return str(connection.getinfo(self._pyodbc.SQL_DBMS_NAME))

    def execute(self, connection: Any, statement: str, within_s: float) -> Rows:
        whole_s = max(1, int(within_s))
        with suppress(self._pyodbc.Error):  # not every driver has this limit
            connection.timeout = whole_s
        cursor = connection.cursor()
        limits = find_dialect(self.product(connection)).limits
        if limits:
            cursor.execute(limits.format(s=whole_s, ms=int(within_s * 1000)))
        cursor.execute(statement)
        rows = [list(row) for row in cursor.fetchmany(1)] if cursor.description else []
        cursor.close()
        return rows

    @staticmethod
    def explain(error: Exception) -> tuple[SqlErrorKind, str, str]:
        state, message = map(str, error.args if len(error.args) == 2 else ("", repr(error)))
        cause = next(
            (cause for cause, pattern in CAUSES.items() if re.search(pattern, f"{state} {message}", re.IGNORECASE)),
            SqlErrorKind.SETUP,
        )
        return cause, state[:5], re.sub(r"^(\[[^]]*\] ?)+| \(SQL\w+\)", "", message)


def quote_value(value: str) -> str:
    """Quote a value for a connection string, so that it cannot end its attribute or add another."""
    return value if re.fullmatch(r"[\w.@-]+", value) else "{" + value.replace("}", "}}") + "}"
