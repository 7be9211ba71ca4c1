"""Monitor type `oracle`: logs in through the listener, reads, and optionally writes one row of the monitor's table."""

import re
from collections.abc import Iterator
from typing import Annotated, Any, NamedTuple

from sundog.config.fields import Duration, Field, Word, quoted, strangers
from sundog.config.monitor_fields import DatabaseLevel, PasswordFile, Port, ServerHost
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckInconclusive, wrong_protocol_error
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.sql.child_process_driver import IsolatedDatabase
from sundog.monitor.parts.sql.config_keys import (
    ConnectionKey,
    ConnectionPolicy,
    LagKey,
    LevelKey,
    ReplicasKey,
    TableKey,
)
from sundog.monitor.parts.sql.database_check import Replica, Rows, SqlErrorKind, check_database

TITLE = "database (Oracle)"
EXAMPLE = "{type: oracle, service: shop, user: monitor, password_file: /etc/sundog/db-password, level: write}"
NEEDS = ("oracledb",)
#: A listener that starts after its instance learns of the service up to 60 s later, and returns ORA-12514 until then.
START_WAIT_S = 120.0
#: ORA numbers by cause. Any other error is a setup problem for an operator to correct.
CAUSES = {
    SqlErrorKind.FULL: (18, 20, 2391, 12516, 12518, 12519, 12520),
    SqlErrorKind.PASSING: (54, 60, 1013, 1033, 1089, 1090, 1109, 1219, 3156, 4021, 12526, 12527, 12528, 30006),
    SqlErrorKind.NO_RIGHT: (1031, 1536, 1950, 41900),
    SqlErrorKind.READ_ONLY: (372, 16000),
    SqlErrorKind.NO_TABLE: (942,),
    # A listener forgets the service of an instance that has ended (12505, 12514).
    SqlErrorKind.FAILURE: (376, 1034, 1092, 1114, 1115, 1578, 3113, 3114, 3135, 12505, 12514, 12541, 27101),
}
#: The driver's own errors: a timeout, a connection closed by the server, and a refused connection.
DRIVER_CAUSES = {
    "DPY-4024": SqlErrorKind.PASSING,
    "DPY-4011": SqlErrorKind.FAILURE,
    "Connection refused": SqlErrorKind.FAILURE,
}
#: On a standby, a lag that was computed from data more than five minutes old means that no redo arrives.
OWN_LAG = """select case when to_date(datum_time, 'MM/DD/YYYY HH24:MI:SS') > sysdate - 5 / 1440
    then (sysdate + to_dsinterval(value) - sysdate) * 86400 end
    from v$dataguard_stats, v$database where v$dataguard_stats.name = 'apply lag' and database_role <> 'PRIMARY'"""
STANDBYS = """select destination, case status when 'VALID' then 0 end from v$archive_dest
    where target = 'STANDBY' and status not in ('INACTIVE', 'ALTERNATE') order by 1"""
MAX_ROWS = 100


class OracleService(Field):
    """A service name, as `lsnrctl services` lists it."""

    kind = msg("the name of a database service")
    example = msg("shop or shop.example.com")

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "-_.$#") if text else msg("it is empty")


class OracleRole(Word):
    """An administrative privilege to log in with."""

    allowed = ("sysdba", "sysdg")


class Params(NamedTuple):
    service: Annotated[OracleService, "the service name at the listener"]
    user: Annotated[Field, "the user to log in as"]
    password_file: Annotated[PasswordFile, "the password file, on each node"]
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port, "the listener's port"] = Port("1521")
    role: Annotated[
        OracleRole | None, "an administrative privilege; required for a mounted standby", "an ordinary login"
    ] = None
    level: LevelKey = DatabaseLevel("read")
    table: TableKey = None
    connection: ConnectionKey = ConnectionPolicy("keep")
    lag: LagKey = Duration("1m")
    replicas: ReplicasKey = None


def probe(p: Params, call: CheckContext) -> str:
    return check_database(Oracle, p, call)


class Oracle(IsolatedDatabase):
    TYPE = "oracle"
    CREATE = "create table sundog_monitor (id number(1) primary key, written date)"

    def environment(self) -> dict[str, str]:
        return {}

    def read(self, call: CheckContext) -> None:
        table = self.params.table or ("v$database" if self.params.role else "all_users")
        self.run(call, f"select 1 from {table} where rownum = 1")

    def write(self, call: CheckContext) -> None:
        self.run(
            call,
            "merge into sundog_monitor using dual on (id = 1) when matched then update set written = "
            "sysdate when not matched then insert (id, written) values (1, sysdate)",
        )

    def replicas(self, call: CheckContext) -> Iterator[Replica]:
        yield from (Replica("", lag_s) for (lag_s,) in self.run(call, OWN_LAG))
        yield from (Replica(quoted(str(name)), lag_s) for name, lag_s in self.run(call, STANDBYS))


class Driver:
    """python-oracledb in thin mode, which needs no Oracle client. Runs in parts/sql/worker.py."""

    def __init__(self, params: Params) -> None:
        import oracledb

        self._params = params
        self._oracledb = oracledb

    def connect(self, host: str, port: int, password: str) -> Any:
        mode = getattr(self._oracledb, f"AUTH_MODE_{(self._params.role or 'default').upper()}")
        # Out-of-band TCP data would not pass the relay. The monitor enforces the login timeout itself.
        try:
            connection = self._oracledb.connect(
                user=str(self._params.user),
                password=password,
                host=host,
                port=port,
                mode=mode,
                service_name=str(self._params.service),
                disable_oob=True,
                tcp_connect_timeout=86400,
            )
        except self._oracledb.Error as error:
            # A healthy server disconnects a client that sqlnet.ora forbids, whereas a lost instance gives an ORA
            # number.
            if "DPY-4011" in str(error) and "ORA-" not in str(error):
                raise CheckInconclusive(
                    msg("the server closed the connection during the login (DPY-4011)"),
                    msg(
                        "allow this host to connect without TLS and native network encryption (sqlnet.ora), or "
                        "use type odbc"
                    ),
                    tells=True,
                ) from None
            raise
        connection.autocommit = True
        return connection

    @staticmethod
    def check(first: bytes) -> None:
        """Reject the first bytes of another protocol, which the driver would parse as a packet.

        A listener's first packet has the type accept, refuse, redirect or resend.
        """
        if first[4:5] not in (b"", b"\x02", b"\x04", b"\x05", b"\x0b"):
            raise wrong_protocol_error(first, "Oracle Net")

    def product(self, connection: Any) -> str:
        return "Oracle"

    def execute(self, connection: Any, statement: str, within_s: float) -> Rows:
        connection.call_timeout = int(within_s * 1000)  # also ends a wait for a lock
        with connection.cursor() as cursor:
            cursor.execute(statement)
            return list(cursor.fetchmany(MAX_ROWS)) if cursor.description else []

    @staticmethod
    def explain(error: Exception) -> tuple[SqlErrorKind, str, str]:
        # Remove the connection ID, which would make every result look like a new one.
        message = re.sub(r"(?m)^Help: .*|^DPY-6005: .*\n| ?\(CONNECTION_ID=[^)]*\)", "", str(error)) or repr(error)
        numbers = {int(number) for number in re.findall(r"ORA-(\d{1,5})", message)}
        causes = [cause for cause, known in CAUSES.items() if numbers.intersection(known)]
        causes += [cause for text, cause in DRIVER_CAUSES.items() if text in message]
        return causes[0] if causes else SqlErrorKind.SETUP, "", message
