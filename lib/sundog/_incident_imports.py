"""Loads in advance the modules that a daemon would otherwise import in the middle of an incident.

Commands and SMF methods start often, so the code that they share with the daemons imports much inside functions. A
daemon cannot wait until then: its root disk may be dead, or pkg may be replacing the files. These tables list the late
imports that a daemon can reach while it detects a failure, stops or starts a group, fences, or sends an alert.
test/unit/test_incident_imports.py finds those that are missing. Names that begin with a dot are Sundog's.
"""

import contextlib
from collections.abc import Iterable, Mapping
from importlib import import_module

from sundog.errors import SundogError

#: For the text of an error: shortening it, masking its secrets, and reporting a defect.
_ERRORS = ".message_cuts base64 html string traceback urllib.parse"
_MOUNTS = ".solaris.storage._mount_entries"
COORDINATOR = f"""{_ERRORS} {_MOUNTS} .solaris._contract_status .system.run_as_user .linux.system_mounts
    .resource._callers.start_ratings .solaris.storage.fuser .solaris.zone.zones"""
MONITORD = f"""{_ERRORS} {_MOUNTS} .solaris._contract_status .solaris.smf .solaris.zone.services .system.run_as_user
    ipaddress shlex"""
ALERTD = f"{_ERRORS} .codes.remedies encodings.idna"
REPLICAD = f"{_ERRORS} {_MOUNTS}"
#: `sundog upgrade` replaces its own files.
UPGRADE = _ERRORS

_APPLICATION = """.core.group.readiness .linux.system_mounts .monitor.parts.background_command
    .resource.parts.application._identity .resource.parts.application.discovery .resource.parts.application.health
    .resource.parts.application.standby .resource.parts.application.start .resource.parts.application.stop
    .resource.parts.application.supervisor .resource.parts.application.competing_units
    .resource.parts.stop_blockers .solaris.zone.zones hmac"""
_SQL = ".monitor.parts.sql.client_errors .monitor.parts.sql.database_check"
_POOL = ".monitor.parts.reserved_space .resource.parts._pool.pool_nfs_check .resource.parts.nfs_server"
#: By resource type, for its health check. The coordinator runs that too, to find a stray resource.
CHECKS = {
    "apache": f"{_APPLICATION} .resource.parts.application.survey.apache",
    "exec": ".resource.parts.exec_legacy .resource.parts.exec_program_checks .resource.parts.pidfile",
    "floating-ip": ".solaris.net.address_conflicts",
    "hostname": ".dns_messages .resource.parts.tsig_key",
    "mysql": f"{_APPLICATION} {_SQL} .monitor.mysql .resource.parts.application.survey.mysql",
    "nginx": f"{_APPLICATION} .resource.parts.application.survey.nginx fnmatch",
    "ocf": ".net.key_files .resource.parts.application.log_rotation xml.etree.ElementTree",
    "oracle": f"{_APPLICATION} {_SQL} .monitor.oracle .resource.parts.application.survey.oracle",
    "postgresql": f"{_APPLICATION} {_SQL} .resource.parts.application.survey.postgresql",
    "zfs-replica": _POOL,
    "zone": ".solaris.net._link_states .solaris.net.ipadm",
    "zpool": _POOL,
}
#: By resource type, in addition to the other tables, if a resource has the key `zone`.
IN_ZONE = {
    "exec": ".resource.parts.exec_in_zone",
    "floating-ip": ".resource.parts._zone.zone_address .solaris.zone.services",
}
_HOLDERS = """.replication.drill_site .resource.parts._forced_unmount .resource.parts._storage_holders
    .resource.parts.stop_blockers"""
#: By resource type, for the operations that only the coordinator calls, such as those of a forced stop.
STOPS = {
    "dataset": _HOLDERS,
    "filesystem": _HOLDERS,
    "floating-ip": ".solaris.net._link_states",
    "iscsi-target": ".solaris.net.dead_connections",
    "nas": _HOLDERS,
    "ocf": ".resource.parts.application.supervisor .resource.parts.ocf.start_stop",
    "vnic": ".resource.parts._zone.zone_file",
    "zfs-replica": _HOLDERS,
    "zone": f"""{_HOLDERS} .resource.parts._zone.zone_shutdown_retry .solaris.net._link_states .solaris.net.ipadm
        .solaris.zone.services""",
    "zpool": f"{_HOLDERS} .replication.shared_pool .resource.parts._pool.pool_stale_check",
}
FENCING = "encodings.idna uuid"

_HTTP = ".alert.parts.http .alert.parts.reply_quoting .net.key_files .net.tls_contexts"
#: By alert type. The coordinator and commands load these types too, but only to read their keys.
ALERTS = {
    "command": ".alert.parts.command_runner",
    "mail": """.alert.parts.command_runner .alert.parts.mime .alert.parts.reply_quoting .alert.parts.smtp .net.key_files
        .net.tls_contexts""",
    "patlite": _HTTP,
    "snmp": """._facets .alert.parts.mibs .net.key_files importlib.util pysnmp.hlapi.v3arch.asyncio
        cryptography.hazmat.primitives.ciphers""",
    "webhook": f"{_HTTP} .alert.parts.alertmanager .alert.parts.chat .alert.parts.pagerduty",
}


def load(modules: str) -> None:
    """Import the modules. One that is missing or unreadable is skipped, and reported by the code that needs it."""
    for name in modules.split():
        with contextlib.suppress(ImportError, OSError, SundogError):
            import_module(name, "sundog")


def load_for_types(table: Mapping[str, str], type_names: Iterable[str]) -> None:
    for name in sorted(set(type_names)):
        load(table.get(name, ""))
