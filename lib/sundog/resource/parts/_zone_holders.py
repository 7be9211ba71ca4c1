"""Finds the processes of the global zone that use a zone's mounts, and halts a zone that they keep `down`.

A halt unmounts everything in the zone's root. A loopback mount, a tmpfs and the zone's /dev cannot be unmounted by
force, so the zone stays `down` while one of them is in use (vplat.c, unmount_filesystems).

The zone's root user can put a link in place of a directory, and fuser(8) would follow it. A path with a link is
therefore never searched. A zone that is `down` has no process that could add one afterwards.
"""

import os
import signal
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate

from sundog import polling
from sundog.messages import msg
from sundog.platforms.processes import send_signal, wait_for_exit
from sundog.resource.parts import _holder_groups as search
from sundog.resource.parts import stop_blockers
from sundog.solaris.host import Host
from sundog.solaris.storage import _open_files, fuser, mnttab
from sundog.solaris.storage.pool_disk_cache import is_below
from sundog.solaris.zone import zones
from sundog.system import host_speed
from sundog.system._answers import require_end
from sundog.system.run import Run

#: A watchdog may start its next worker when one has been killed.
HALT_RETRY_PERIOD_S = 20.0
HALT_RETRY_INTERVAL_S = 0.1
HALT_TIMEOUT_S = 120.0
EXIT_TIMEOUT_S = 5.0
#: A zone can make any number of mounts. A search that fails would keep its neighbours from moving.
_MAX_OWN_MOUNTS = 100
#: A halt unmounts these by force, and a search of them could wait for their server.
_REMOTE_KINDS = ("nfs", "smbfs", "autofs")
#: Takes a directory and a command. A working directory stays the same when its path is replaced by a link.
_RUN_IN_DIRECTORY = """import os, sys
try:
    os.chdir(sys.argv[1])
    if os.getcwd() != sys.argv[1]:
        sys.exit()
except OSError:
    sys.exit()
os.execv(sys.argv[2], sys.argv[2:])
"""


def list_mountpoints(host: Host, zonepath: str) -> list[str]:
    """Return the mount points at or below a zonepath whose users can block a halt or a detach. Raises SundogError."""
    mounts = [mount for mount in mnttab.list_mounts(host.run) if mount.kind not in _REMOTE_KINDS]
    mounts = [mount for mount in mounts if is_below(mount.place, zonepath)]
    omitted = set([mount for mount in mounts if mount.in_zone][_MAX_OWN_MOUNTS:])
    places = dict.fromkeys(mount.place for mount in mounts if mount not in omitted)
    return [place for place in places if not _has_link(place, f"{zonepath}/root")]


def _has_link(path: str, top: str) -> bool:
    """Return whether a part of the path below `top` is a symbolic link. No such link is followed."""
    if not path.startswith(f"{top}/"):
        return False
    parts = accumulate(path.removeprefix(f"{top}/").split("/"), os.path.join)
    return any(os.path.islink(f"{top}/{part}") for part in parts)


def _map_further_mounts(host: Host, places: Sequence[str]) -> dict[str, str]:
    """Map the path at which the zone's loopback mounts show each further file system to its own mount point."""
    mounts = [mount for mount in mnttab.list_mounts(host.run) if not mount.in_zone]
    loopbacks = [mount for mount in mounts if mount.kind == "lofs" and mount.place in places]
    return {
        os.path.join(loopback.place, os.path.relpath(mount.place, loopback.source)): mount.place
        for loopback in loopbacks
        for mount in mounts
        if mount.kind not in ("lofs", *_REMOTE_KINDS) and is_below(os.path.dirname(mount.place), loopback.source)
    }


def describe_holders(host: Host, zonepath: str) -> list[str]:
    """Describe the processes that would block the stop of a zone, which may be running. Raises SundogError.

    A running zone can add a link during the search, so a use inside its root must also be proven.
    """
    places = list_mountpoints(host, zonepath)
    inner = [place for place in places if place.startswith(f"{zonepath}/root/")]
    suspects = stop_blockers.blocking_processes(host, places)  # all zones share the commands of this search
    hidden = {user.pid: user for user in _open_files.find_processes(host.run, list(_map_further_mounts(host, inner)))}
    hidden_groups = search.select_staying(host, search.find_process_groups(host, set(hidden)))
    if not (suspects or hidden_groups) or not inner:
        return suspects
    # With a line break in a mount point, the output of fuser can name any path of the host.
    users = {user.pid: user for user in fuser.find_processes(host.run, inner) if user.place in inner}
    groups = search.select_staying(host, search.find_process_groups(host, set(users)))
    proven = {place: list_proven_users(host.run, place) for place in {users[pid].place for pid in groups}}
    groups = {pid: group for pid, group in groups.items() if pid in proven[users[pid].place]}
    found = _describe(host, {**users, **hidden}, {**groups, **hidden_groups})
    if len(found) > stop_blockers.MAX_LISTED + 1:
        more = msg("{count} more processes use it", count=len(found) - stop_blockers.MAX_LISTED)
        found = [*found[: stop_blockers.MAX_LISTED], more]
    return stop_blockers.blocking_processes(host, [place for place in places if place not in inner]) + found


def list_proven_users(run: Run, mountpoint: str) -> set[int]:
    """Return the pids that use this mount, or none if its path leads elsewhere. Raises CommandFailed."""
    argv = [sys.executable, "-IS", "-c", _RUN_IN_DIRECTORY, mountpoint, fuser.FUSER, "-c", "."]
    result = require_end(run(argv, timeout_s=host_speed.scale(fuser.QUERY_TIMEOUT_S)))
    return {int(word) for word in result.out.split() if word.isdigit()}


def _describe(host: Host, users: Mapping[int, fuser.FileSystemUser], groups: Mapping[int, str]) -> list[str]:
    """Describe the processes in `groups`. Those of another group come first."""
    pids = sorted(groups, key=lambda pid: (not groups[pid], pid))
    names = fuser.command_names(host.run, pids)
    return [search.name_group(search.describe_process(users[pid], names), groups[pid]) for pid in pids]


def finish_halt(host: Host, zone: str) -> Iterator[str]:
    """Halt a zone that is `down`, and kill the processes that use its mounts, whichever group they belong to."""
    has_failed_without_user = False
    for _ in polling.attempts(HALT_RETRY_PERIOD_S, HALT_RETRY_INTERVAL_S):
        existing = zones.list_zones(host.run).get(zone)
        if existing is None or existing.state != "down":
            return
        inner = [place for place in list_mountpoints(host, existing.path) if place.startswith(f"{existing.path}/root/")]
        found = [*_open_files.find_processes(host.run, inner), *fuser.find_processes(host.run, inner)]
        if has_failed_without_user and not found:
            further = _map_further_mounts(host, inner)
            found = _open_files.find_processes(host.run, list(further), list(further.values()))
        users = {user.pid: user for user in found}
        groups = search.find_process_groups(host, users.keys() - {0, 1, os.getpid()})
        yield from _describe(host, users, groups)
        wait_for_exit([pid for pid in groups if send_signal(pid, signal.SIGKILL)], time.monotonic() + EXIT_TIMEOUT_S)
        try:
            zones.run_zoneadm(host.run, zone, "halt", timeout_s=HALT_TIMEOUT_S)
            return
        except zones.ZoneFailed as failed:
            if not failed.is_busy:
                return
        has_failed_without_user = not users
