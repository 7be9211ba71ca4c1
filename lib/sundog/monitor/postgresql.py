"""postgresql: does the database let a user in, read, and write one row of a table of its own?"""
from contextlib import suppress
from typing import Annotated, Any, Iterator, NamedTuple, Optional

from sundog.config.fields import Duration, Field, quoted
from sundog.errors import SundogError
from sundog.monitor.parts.sql.direct import Direct
from sundog.monitor.parts.sql.levels import Cause, Refused, Replica, Rows, ask_database, limit_s
from sundog.monitor.parts.sql.words import ConnectionKey, Keeping, LagKey, LevelKey, ReplicasKey, TableKey
from sundog.monitor.parts.talk import Call, Talk
from sundog.monitor.parts.verdicts import NotTold, foreign
from sundog.monitor.parts.words import Certificate, Host, Level, Port, Secret

TITLE = "database (PostgreSQL)"
EXAMPLE = "{type: postgresql, user: monitor, password_file: /etc/sundog/db-password, database: shop, level: write}"
NEEDS = ("pg8000",)
#: SQLSTATEs or their classes; the first match counts, and any other error is a failure.
CAUSES = {
    Cause.FULL: ("53300",),
    Cause.PASSING: ("57P03", "57P01", "57P05", "57014", "55P03", "53200", "40"),
    Cause.NO_RIGHT: ("42501", "3F000"),
    Cause.READ_ONLY: ("25006",),
    Cause.NO_TABLE: ("42P01",),
    # PgBouncer refuses a user with 08P01. A full disk (53100) would be full on the next host too.
    Cause.SETUP: ("28", "3D", "42", "25", "53100", "0A", "22", "08P01", "55", "23", "P0")}
#: A standby that has replayed all it received has no lag, however old the last transaction is.
REPLICAS = """select '', case when not exists (select from pg_stat_wal_receiver) then null
    when pg_last_wal_receive_lsn() <= pg_last_wal_replay_lsn() then 0
    else extract(epoch from now() - coalesce(pg_last_xact_replay_timestamp(), pg_postmaster_start_time())) end
    where pg_is_in_recovery()
union all select coalesce(nullif(application_name, ''), 'unnamed'), coalesce(extract(epoch from replay_lag), 0)
    from pg_stat_replication where application_name not in ('pg_basebackup', 'pg_receivewal')
union all select slot_name::text, null from pg_replication_slots where not active and slot_type = 'physical'
order by 1"""


class Params(NamedTuple):
    user: Annotated[Field, "who logs in"]
    password_file: Annotated[Optional[Secret], "a file with the password, on each host", "no password"] = None
    host: Annotated[Host, "on which address"] = Host("127.0.0.1")
    port: Annotated[Port, "where it listens"] = Port("5432")
    database: Annotated[Optional[Field], "which database", "the one that is called as the user"] = None
    level: LevelKey = Level("read")
    certificate: Annotated[Optional[Certificate], "speak TLS, and accept this one", "no TLS"] = None
    table: TableKey = None
    connection: ConnectionKey = Keeping("keep")
    lag: LagKey = Duration("1m")
    replicas: ReplicasKey = None


def ask(p: Params, call: Call) -> str:
    return ask_database(PostgreSQL, p, call)


class PostgreSQL(Direct):
    CREATE = "create table if not exists sundog_monitor (id int primary key, at timestamptz) with (fillfactor = 50)"

    def connect(self, talk: Talk, password: str) -> Any:
        from pg8000.native import Connection
        if self.p.certificate is not None:
            talk.send(b"\0\0\0\x08\x04\xd2\x16\x2f")            # SSLRequest
            if talk.exactly(1) != b"S":
                raise NotTold("it speaks no TLS", "see ssl in postgresql.conf", tells=True)
            talk.encrypt(self.p.certificate)
        talk.must_begin_with((b"R\0", b"E\0", b"N\0", b"v\0"), "PostgreSQL")
        return Connection(self.p.user, sock=talk, ssl_context=False, database=self.p.database,
                          application_name="sundog", password=password or None)

    def execute(self, connection: Any, call: Call, statement: str) -> Rows:
        limit_ms = int(limit_s(call) * 1000)
        # Settings are local, as a pooler would pass a session's on. The commit waits for the disk, not for a standby.
        connection.run(f"begin; set local statement_timeout = {limit_ms}; set local lock_timeout = {limit_ms}; "
                       "set local synchronous_commit = local")
        try:
            rows = connection.run(statement)
        except Exception:
            with suppress(Exception):                           # the first error is the cause
                connection.run("rollback")
            raise
        connection.run("commit")
        return rows or []

    def read(self, call: Call) -> None:
        self.run(call, f"select 1 from {self.p.table or 'pg_class'} limit 1")

    def write(self, call: Call) -> None:
        self.run(call, "insert into sundog_monitor values (1, now()) on conflict (id) do update set at = now()")

    def replicas(self, call: Call) -> Iterator[Replica]:
        for name, lag_s in self.run(call, REPLICAS):
            yield Replica(name and quoted(name), lag_s)

    def meaning(self, error: Exception) -> SundogError:
        fields = error.args[0] if error.args else None
        if not isinstance(fields, dict) or "C" not in fields:
            is_login = "password" in str(error).lower() or "authentication" in str(error).lower()
            return Refused(Cause.SETUP, "", str(error)) if is_login else foreign(str(error).encode(), "PostgreSQL")
        cause = next((cause for cause, states in CAUSES.items() if fields["C"].startswith(states)), Cause.FAILURE)
        return Refused(cause, fields["C"][:5], fields.get("M", ""))
