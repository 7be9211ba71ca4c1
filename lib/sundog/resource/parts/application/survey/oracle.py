"""Reads the facts about an Oracle instance and its listener from the output of their tools."""

import re

from sundog.messages import msg
from sundog.resource.parts.application.facts import PathRole, ServerFacts, ServerListener, ServerPath
from sundog.resource.parts.application.server import Application

STATEMENTS = (
    "set linesize 600",
    "select 'ACCESS=' || database_role || ',' || open_mode || ',' || logins from v$instance, v$database;",
    "select distinct 'DATA=' || substr(name, 1, instr(name, '/', -1)) from (select name from v$datafile "
    "union select member from v$logfile union select name from v$controlfile);",
    "select 'PATH=' || value from v$parameter "
    "where name in ('spfile', 'audit_file_dest', 'diagnostic_dest', 'db_recovery_file_dest') "
    "union select 'PATH=' || destination from v$archive_dest where status = 'VALID';",
)


def parse_facts(server: Application, instance_output: str, listener_output: str) -> ServerFacts:
    """No path makes a standby not ready, because each node may have its own parameter file."""
    paths = [
        ServerPath(path, PathRole.DATA if marker == "DATA" else PathRole.OPTIONAL)
        for marker, path in re.findall(r"(?m)^(DATA|PATH)=(/.*\S) *\n", instance_output)
    ]
    paths += [ServerPath(path, PathRole.CONTENT) for path in re.findall(r"/\S+/listener\.ora", listener_output)]
    # A listener that is given its host's name listens at all addresses.
    listeners = [
        ServerListener(host if re.fullmatch(r"[\d.]+|.*:.*|localhost", host) else "*", int(port), may_connect=False)
        for host, port in re.findall(r"\(HOST=([^)]*)\)\(PORT=(\d+)\)", listener_output)
    ]
    mode = re.search(r"(?m)^ACCESS=PRIMARY,.*?(READ ONLY|RESTRICTED)", instance_output)
    if mode is None:
        return ServerFacts(paths, listeners)
    return ServerFacts(
        paths,
        listeners,
        msg("{title} is open in the mode {mode}; a restart opens it normally", title=server.title, mode=mode[1]),
        "not-ready" if mode[1] == "RESTRICTED" else "read-only",
    )
