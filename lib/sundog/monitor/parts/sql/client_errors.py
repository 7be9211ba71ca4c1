"""Recognises the database errors that every client gets, and that a restart would not remove.

The patterns apply to a server's message, followed by its code in brackets. ODBC drivers and command-line clients pass
on only the message. A limit or quota of the monitor's own user proves nothing about other users, and is not listed.
"""

import re

from sundog.unavailability import UnavailableCode

#: True if PostgreSQL has no connection left for an ordinary user. A superuser still gets a reserved one, and no error.
#: The detour through JSON avoids an error before version 10, which lacks the column.
POSTGRESQL_IS_FULL = (
    "(select count(*) from pg_stat_activity a where pid <> pg_backend_pid() "
    "and to_json(a)->>'backend_type' = 'client backend') >= current_setting('max_connections')::int - "
    "(select sum(setting::int) from pg_settings where name like '%reserved_connections')"
)
_PATTERNS: dict[UnavailableCode, tuple[str, ...]] = {
    "no-connection": (
        r"^(?!.* for role ).*(\(53300\)|too many (clients|connections)|connection slots)",  # PostgreSQL
        r"max_client_conn",  # PgBouncer
        r"\((1040|1135)\)",  # MySQL: max_connections; no new thread
        r"ORA-(00018|00020|12516|12518|12519|12520)",  # sessions; processes; the listener has no free handler
        r"SQL(1040|1226)N|not enough 'user connections'",  # Db2; Sybase
    ),
    "no-space": (
        r"\(53100\)|no space left on device",
        r"\((1021|1114)\)",  # MySQL: the disk or the table is full
        r"ORA-(0165[0-58-9]|0168[38]|0169[12]|30036)",  # a table, index, LOB, temporary or undo segment cannot grow
        r"SQL096[48]C",  # Db2: the transaction log or the file system is full
    ),
    "no-commit": (r"ORA-00257",),  # the archiver is stuck
    "not-ready": (
        r"\(57P03\)|the database system is ",  # PostgreSQL starts, recovers or stops
        r"is not currently accepting connections",  # PostgreSQL: ALLOW_CONNECTIONS false
        r"\((1047|1053|3032)\)",  # MySQL: a Galera node without quorum; shutdown; offline_mode
        r"ORA-(01033|01035|01089|01090|01109|01219|12526|12527|12528)",  # starting, restricted, stopping or not open
        r"SQL(1035|1116|1117|20157)N",  # Db2: in exclusive use; awaits a backup or a rollforward; quiesced
    ),
}


def classify_client_error(error: str) -> UnavailableCode | None:
    """Return why clients cannot work, or None if the error may concern only the check."""
    for code, patterns in _PATTERNS.items():
        if re.search("|".join(patterns), error, re.IGNORECASE):
            return code
    return None
