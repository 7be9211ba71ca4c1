"""Checks that a server that answers on the clone has all its files, and accepts writes.

The survey of a health check also connects to the server's addresses. In a drill, those would lead to production.
"""

import os

from sundog.drill.paths import ClonePaths
from sundog.messages import edit, msg
from sundog.resource.apache import ApacheServer
from sundog.resource.mysql import MySQLServer
from sundog.resource.nginx import NginxServer
from sundog.resource.oracle import OracleServer
from sundog.resource.parts.application import discovery
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.survey.findings import list_missing_paths
from sundog.resource.postgresql import PostgreSQLServer

SERVER_TYPES: dict[str, type[Application]] = {
    "apache": ApacheServer,
    "mysql": MySQLServer,
    "nginx": NginxServer,
    "oracle": OracleServer,
    "postgresql": PostgreSQLServer,
}


def find_faults(server: Application, paths: ClonePaths) -> list[str]:
    """Return what would degrade the server after a failover. Raises SundogError, OSError."""
    facts = server.read_facts(discovery.load_setup(server) or discovery.discover_setup(server))
    # In a zone the server runs unchanged, so it may wait for a synchronous standby that only the drill keeps away.
    faults = [facts.restriction] if facts.restriction and not server.shell.zone else []
    for path in list_missing_paths(server, facts.paths):
        if server.shell.zone or _stays_missing(paths, path):
            faults.append(msg("{path} would be missing after a failover", path=path))
    return [edit(fault, lambda part: part.replace(paths.directory, "")) for fault in faults]


def _stays_missing(paths: ClonePaths, path: str) -> bool:
    """A file of the host may name a path in the replica, or in storage that only a failover mounts."""
    resolved = paths.resolve(path)
    return not os.path.exists(resolved) and (paths.is_in_clone(resolved) or not paths.has_other_storage)
