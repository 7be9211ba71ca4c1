"""Resource type nas: an NFS mount from a server outside the cluster.

Every step has a timeout, in case the server does not respond. A hard mount blocks its users until the server is back,
which protects their data but would hang a health check. Checks and unmounts therefore run in separate processes.
"""

import re
import sys
from collections.abc import Iterator, Mapping
from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.kinds import MOVE, Activity, Condition, Permit, Problem, State
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import host_dependencies, mount_operations
from sundog.resource.parts.mount_operations import MountOptions, Mountpoint
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab
from sundog.system.run import CommandFailed

TITLE = "NFS mount"
DRILL_ROLE = "other-storage"
EXAMPLE = "{type: nas, source: 'filer:/export/shop', mountpoint: /shop}"
INSPECT_COMMAND = "nfsstat -m {mountpoint}"
METHOD_TIMEOUTS_S = (120, 300)
RECOVERY_ROLE = "support"
STARTING_TEXT = msg("is being mounted")
STOPPING_TEXT = msg("is being unmounted")

MOUNT_TIMEOUT_S = 110.0
UNMOUNT_TIMEOUT_S = 30.0  # a forced unmount follows, with the same timeout
CONNECT_TIMEOUT_S = 8.0
#: If the server is down for all hosts, the standbys' preflights have noticed that by this time.
LOST_SERVER_S = 45.0
#: Run as `python -c SCRIPT SERVER PORT TRIES`. It is a separate process because the name lookup can hang too.
CONNECT_SCRIPT = """import socket, sys, time
for attempt in range(int(sys.argv[3])):
    time.sleep(min(attempt, 1))
    try:
        socket.create_connection((sys.argv[1], int(sys.argv[2])), 5).close()
        sys.exit(0)
    except OSError:
        pass
sys.exit(1)"""


class NfsExport(Field):
    """An NFS export, written as HOST:/PATH."""

    kind = msg("an NFS export")
    example = "filer:/export/shop"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text.partition(":/")[0] or ":/" not in text:
            return msg("it is not HOST:/PATH")
        return msg("it contains a space") if " " in text else super().objection(text)

    @property
    def server(self) -> str:
        return self.partition(":/")[0].strip("[]")


class Params(NamedTuple):
    source: Annotated[NfsExport, "the server and the exported path"]
    mountpoint: Annotated[Mountpoint, "the mount point"]
    options: Annotated[MountOptions | None, "options of mount(8)", "hard, interruptible"] = None


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """The stop of the NFS client unmounts every NFS file system."""
    return host_dependencies.stop_before("svc:/network/nfs/client:default", host_dependencies.NAME_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Mount the export. Raises PlaceTaken, CommandFailed."""
    if mount_operations.is_mounted(host, params.source, params.mountpoint):
        return
    result = mount_operations.mount(
        host, "nfs", params.source, params.mountpoint, params.options or "", MOUNT_TIMEOUT_S
    )
    if not result.ok:
        raise CommandFailed(result, f"ping {params.source.server}; showmount -e {params.source.server}")


def stop(host: Host, params: Params) -> None:
    """Unmount the export, by force if the server does not respond. Raises FileSystemBusy, CommandFailed."""
    mount_operations.unmount(host, params.source, params.mountpoint, UNMOUNT_TIMEOUT_S, deaf=True)
    mount_operations.require_unmounted(_list_mounts(host, params))


def _list_mounts(host: Host, params: Params) -> list[mnttab.Mount]:
    """Return the export's mounts on its mount point, also under another mount. Raises CommandFailed."""
    wanted = (params.source, params.mountpoint)
    return [mount for mount in mnttab.list_mounts(host.run) if (mount.source, mount.place) == wanted]


def probe(host: Host, params: Params) -> State:
    state = mount_operations.check_mount(host, params.source, params.mountpoint)
    if state.condition is not Condition.ONLINE:
        return state
    return mount_operations.check_writable(host, state, params.mountpoint, params.options)


def run_secondary_check(host: Host, params: Params) -> State:
    """Bypass the mount and check that the server accepts connections from here. If not, another host may reach it.

    The attempts continue for the whole timeout of the health check, because a server that is failing over to its second
    controller is unreachable from all hosts alike.
    """
    if can_reach_server(
        host, params, mount_operations.FALLBACK_CHECK_TIMEOUT_S, tries=int(mount_operations.FALLBACK_CHECK_TIMEOUT_S)
    ):
        return State(
            Condition.UNKNOWN,
            msg(
                "{host} accepts connections, but {mountpoint} does not respond",
                host=params.source.server,
                mountpoint=params.mountpoint,
            ),
        )
    return State(Condition.FAILED, msg("this host cannot reach {host}", host=params.source.server), MOVE)


def explain_lost_storage(host: Host, params: Params) -> str:
    if can_reach_server(host, params, LOST_SERVER_S, tries=int(LOST_SERVER_S)):
        return ""
    return msg("this host cannot reach {host}", host=params.source.server)


def can_reach_server(host: Host, params: Params, timeout_s: float = CONNECT_TIMEOUT_S, tries: int = 1) -> bool:
    return host.run(
        [sys.executable, "-IS", "-c", CONNECT_SCRIPT, params.source.server, server_port(params), str(tries)],
        timeout_s=timeout_s,
    ).ok


def server_port(params: Params) -> str:
    match = re.search(r"(?:^|,)port=([1-9]\d*)", params.options or "")
    return match[1] if match else "2049"


def list_holders(host: Host, params: Params) -> list[str]:
    return mount_operations.list_blockers(host, params.mountpoint)


def end_holders(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _storage_holders

    mount = mount_operations.find_mount(host, params.mountpoint)
    return _storage_holders.end_mount_holders(host, [mount.place] if mount and mount.source == params.source else [])


def force_unmount(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _forced_unmount

    return _forced_unmount.unmount_all(host, _list_mounts(host, params))


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect whether the export is mounted on its mount point here. Any host may mount it elsewhere.

    A mount that is read-only against the options is no copy of the resource. It only keeps this host from being ready.
    """
    if all(mount_operations.is_wrongly_read_only(mount, params.options) for mount in _list_mounts(host, params)):
        return None
    return Activity(
        msg("{source} is mounted on {place}", source=params.source, place=params.mountpoint),
        f"umount {params.mountpoint}",
        adoptable=True,
    )


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that the mount point is free and that this host can reach the server."""
    return mount_operations.mountpoint_problems(host, params.source, params.mountpoint) + check_host_prerequisites(
        host, params, known, {}
    )


def check_host_prerequisites(
    host: Host, params: Params, known: Mapping[str, str], files: Mapping[str, str]
) -> list[Problem]:
    if can_reach_server(host, params):
        return []
    return [
        CodedProblem(
            "server-unreachable",
            msg(
                "this host cannot reach {host}, port {server_port}",
                host=params.source.server,
                server_port=server_port(params),
            ),
            f"ping {params.source.server}; getent hosts {params.source.server}",
        )
    ]
