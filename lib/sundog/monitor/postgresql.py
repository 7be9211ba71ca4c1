"""Monitor type `postgresql`: logs in, reads, and optionally writes one row of the monitor's own table."""

import re
from collections.abc import Iterable, Iterator
from typing import Annotated, Any, NamedTuple

from sundog.config.fields import Boolean, Duration, Field, quoted
from sundog.config.monitor_fields import CertificatePolicy, DatabaseLevel, PasswordFile, Port, ServerHost
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckInconclusive
from sundog.monitor.parts.connection import CheckContext, ServerConnection
from sundog.monitor.parts.sql.client_errors import POSTGRESQL_IS_FULL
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

TITLE = "database (PostgreSQL)"
EXAMPLE = "{type: postgresql, user: monitor, password_file: /etc/sundog/db-password, database: shop, level: write}"
NEEDS = ("pg8000",)
#: The SQLSTATE of a login to a server that is starting up or shutting down.
CANNOT_CONNECT_NOW = "57P03"
#: SQLSTATEs or their classes, by cause. The first match wins, and any other error is a failure.
CAUSES = {
    SqlErrorKind.FULL: ("53300",),
    SqlErrorKind.PASSING: (CANNOT_CONNECT_NOW, "57P01", "57P05", "57014", "55P03", "53200", "40"),
    SqlErrorKind.NO_RIGHT: ("42501", "3F000"),
    SqlErrorKind.READ_ONLY: ("25006",),
    SqlErrorKind.NO_TABLE: ("42P01",),
    SqlErrorKind.NO_DATABASE: ("3D",),
    # PgBouncer refuses a user with 08P01. A full disk (53100) would be full on the next host too.
    SqlErrorKind.SETUP: ("28", "42", "25", "53100", "0A", "22", "08P01", "55", "23", "P0"),
}
#: PgBouncer gives all its errors the state 08P01, and does not translate their texts.
POOLER_CAUSES = {
    SqlErrorKind.FULL: r"no more connections allowed|too many|query_wait_timeout",
    SqlErrorKind.PASSING: r"query.timeout|shutting down|starting up",
    SqlErrorKind.NO_DATABASE: r'database "[^"]*" does not exist',
    SqlErrorKind.SETUP: r"password|authentication|does not exist|pg_hba",
    SqlErrorKind.FAILURE: r"cannot connect to server|server login has been failing|server down|server conn",
}
#: A standby that has replayed all it received has no lag, however old the last transaction is.
REPLICAS = """select '', case when not exists (select from pg_stat_wal_receiver) then null
    when pg_last_wal_receive_lsn() <= pg_last_wal_replay_lsn() then 0
    else extract(epoch from now() - coalesce(pg_last_xact_replay_timestamp(), pg_postmaster_start_time())) end
    where pg_is_in_recovery()
union all select coalesce(nullif(application_name, ''), 'unnamed'), coalesce(extract(epoch from replay_lag), 0)
    from pg_stat_replication where application_name not in ('pg_basebackup', 'pg_receivewal')
    and not exists (select from pg_replication_slots where slot_type = 'logical' and active_pid = pid)
union all select slot_name::text, null from pg_replication_slots where not active and slot_type = 'physical'
order by 1"""
#: Returns no row if commits do not wait. The query uses only columns that every user may read. A logical subscriber may
#: also be synchronous.
SYNCHRONOUS = """select current_setting('synchronous_standby_names'),
    array(select application_name from pg_stat_replication)
    from pg_settings where name = 'synchronous_commit' and reset_val not in ('off', 'local')
    and not pg_is_in_recovery()"""


class Params(NamedTuple):
    user: Annotated[Field, "the user to log in as"]
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port, "the server's port"] = Port("5432")
    database: Annotated[Field | None, "the database", "the user's name"] = None
    level: LevelKey = DatabaseLevel("read")
    certificate: Annotated[CertificatePolicy | None, "use TLS, with this certificate check", "no TLS"] = None
    table: TableKey = None
    connection: ConnectionKey = ConnectionPolicy("keep")
    lag: LagKey = Duration("1m")
    replicas: ReplicasKey = None
    socket: SocketKey = None
    starting_is_bad: Annotated[
        Boolean | None, "a server that is starting up or shutting down is a bad result", "`false`"
    ] = None


def find_key_conflict(params: Params, zone: str) -> str:
    return validate_socket(params.socket, zone)


def probe(p: Params, call: CheckContext) -> str:
    return check_database(PostgreSQL, p, call)


def count_synchronous_standbys(setting: str, connected: Iterable[str]) -> tuple[int, int]:
    """Count the connected standbys that synchronous_standby_names lists, and how many a commit waits for."""
    counted = re.fullmatch(r"(?is)\s*(?:first|any)?\s*(\d+)\s*\((.*)\)\s*", setting)
    tokens = re.findall(r'"((?:[^"]|"")*)"|([^\s,"]+)', counted[2] if counted else setting)
    names = {(in_quotes.replace('""', '"') or plain).lower() for in_quotes, plain in tokens}
    required = int(counted[1]) if counted else min(len(names), 1)
    return sum("*" in names or name.lower() in names for name in connected), required


class PostgreSQL(InProcessDatabase):
    CREATE = "create table if not exists sundog_monitor (id int primary key, at timestamptz) with (fillfactor = 50)"

    def connect(self, talk: ServerConnection, password: str) -> Any:
        from sundog.monitor.parts.sql import pg_connection

        if self.params.certificate is not None and self.params.socket is None:
            pg_connection.start_tls(talk, self.params.certificate)
        return pg_connection.log_in(talk, self.params.user, password, self.params.database)

    def execute(self, connection: Any, call: CheckContext, statement: str) -> Rows:
        limit_ms = int(statement_timeout_s(call) * 1000)
        # One message is one transaction, which a pooler allows in every mode. The settings are local, because a pooler
        # would pass session settings on to other clients. The commit waits for the disk, but not for a standby.
        return (
            connection.run(
                f"set local statement_timeout = {limit_ms}; set local lock_timeout = {limit_ms}; "
                f"set local synchronous_commit = local; {statement}"
            )
            or []
        )

    def read(self, call: CheckContext) -> None:
        self.run(call, f"select 1 from {self.params.table or 'pg_class'} limit 1")
        if self._is_full(call):
            call.report_unavailable("no-connection", msg("the database has no free connection for ordinary users"))

    def _is_full(self, call: CheckContext) -> bool:
        try:
            return bool(self.run(call, f"select 1 where {POSTGRESQL_IS_FULL}"))
        except DatabaseError as error:
            if error.cause is SqlErrorKind.PASSING:
                raise
            return False  # the user may not read the statistics

    def write(self, call: CheckContext) -> None:
        self.run(call, "insert into sundog_monitor values (1, now()) on conflict (id) do update set at = now()")

    def replicas(self, call: CheckContext) -> Iterator[Replica]:
        for name, lag_s in self.run(call, REPLICAS):
            yield Replica(name and quoted(name), lag_s)
        for setting, senders in self.run(call, SYNCHRONOUS):
            connected, required = count_synchronous_standbys(setting, senders)
            if connected < required:
                call.report_unavailable(
                    "no-commit",
                    msg(
                        "clients' commits wait: {connected} of {required} synchronous standbys are connected; "
                        "start a standby, or clear synchronous_standby_names",
                        connected=connected,
                        required=required,
                    ),
                )

    def translate_error(self, error: Exception) -> SundogError:
        fields = error.args[0] if error.args else None
        if not isinstance(fields, dict) or "C" not in fields:
            return CheckInconclusive(
                msg("the PostgreSQL driver fails: {output}", output=quoted(remove_known(str(error)))),
                msg("try the same login with psql, or use type odbc"),
                tells=True,
            )
        state = fields["C"][:5]
        message = fields.get("M", "")
        if state == CANNOT_CONNECT_NOW and self.params.starting_is_bad == "true":
            return DatabaseError(SqlErrorKind.FAILURE, state, message)
        causes = [cause for cause, pattern in POOLER_CAUSES.items() if state == "08P01" and re.search(pattern, message)]
        causes += [cause for cause, states in CAUSES.items() if state.startswith(states)]
        return DatabaseError(causes[0] if causes else SqlErrorKind.FAILURE, state, message)
