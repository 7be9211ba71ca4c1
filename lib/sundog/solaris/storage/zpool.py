"""Imports, exports and queries ZFS pools through zpool(8). Parses the output of both OpenZFS and older versions."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from sundog._cautions import interrupting_users
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.solaris.storage.zfs import ZFS
from sundog.system._answers import require_answer, require_rows
from sundog.system.run import CommandFailed, CommandResult, Run

ZPOOL = "/usr/sbin/zpool"
READ_ONLY = "readonly=on"
QUERY_TIMEOUT_S = 60.0
SUSPENSION_CHECK_TIMEOUT_S = 20.0
#: The states in which a pool or a device is usable.
WORKING_STATES = ("ONLINE", "DEGRADED")
#: A disk's row in the listing of a pool: its name, with or without its directory, and its state.
_DISK_ROW = re.compile(r"(?:/\S*/)?c\d+(?:t[0-9A-Fa-f]+)?d\d+(?:[sp]\d+)?\s+[A-Z]+")
#: The row of a file, or of a missing disk, which is listed by its GUID.
_OTHER_DEVICE_ROW = re.compile(r"\t *(?:/\S+|\d+)\s+[A-Z]+")
#: The state of a vdev that cannot be opened. A log that is offline, or faulted for its errors, prevents no import.
_CANNOT_OPEN = re.compile(r"\sUNAVAIL\b|\sFAULTED\b.*corrupted data")
_INTERIOR_VDEV = re.compile(r"(?:mirror|replacing|spare)(?:-\d+)?$")
_NO_POOL_ERRORS = ("no such pool", "no pools available")
_NO_POOL = re.compile("|".join(_NO_POOL_ERRORS))

#: Phrases in the first status line of a pool from a later ZFS version (zpool_main.c, show_import).
_NEWER_VERSION_MESSAGES = (
    "feature(s) not supported on this system",
    "read-only mode on this system",
    "incompatible version",
)

#: The sections that hold no data disks. A pool works without these devices, and a cache may be local to one host.
_AUXILIARY_SECTIONS = ("logs", "cache", "spares")

#: The message IDs of a pool whose I/O is suspended or failing, or that another host has taken over (illumos.org/msg).
SUSPENDED_MESSAGE = re.compile(r"ZFS-8000-(?:HC|JQ|MM)\b")
_USAGE_ERROR = 2
_RESILVERING = "currently being resilvered"


class PoolInUse(SundogError):
    """The pool's label names another host as its last user, or that host is active (zpool(8), ZFS-8000-EY)."""


class PoolNotFound(SundogError):
    """No device of this host has the pool."""


class PoolBusy(SundogError):
    """A file system of the pool is in use."""


class PoolSuspended(SundogError):
    """The pool's I/O is suspended. Only a host reset ends that state."""


class PoolForeign(ConfigProblem):
    """A different pool of the same name is present on this host."""


class PoolLogMissing(ConfigProblem):
    """No device of one of the pool's logs can be opened. The default remedy is that for a local pool."""

    def __init__(self, pool: str, devices: Sequence[str], remedy: str = "") -> None:
        remedy = remedy or msg(
            "reconnect it; or, to give up the writes in the log, run '{command}', and remove the log with "
            "'zpool remove'",
            command=f"zpool import -m -N -o cachefile=none {pool}",
        )
        super().__init__(
            msg("pool {pool} lacks its log device {devices}", pool=pool, devices=", ".join(devices)), remedy
        )
        self.devices = devices


class ImportedPool(NamedTuple):
    """A pool that is imported on this host. `health` is ONLINE, DEGRADED, FAULTED, UNAVAIL, SUSPENDED or
    similar.
    """

    health: str
    guid: str


class UnhealthyPools(NamedTuple):
    """The names of the suspended and of the resilvering pools.

    A resilvering pool may be suspended too, because only the resilver is reported (libzfs_status.c).
    """

    suspended: tuple[str, ...]
    resilvering: tuple[str, ...]


class ImportablePool(NamedTuple):
    """A pool as `zpool import` lists it. `disks` holds the devices that have Solaris disk names."""

    state: str
    status: str
    disks: tuple[str, ...] = ()
    name: str = ""
    guid: str = ""
    other_devices: tuple[str, ...] = ()  # files, and the GUIDs of missing disks
    spares: tuple[str, ...] = ()
    dead_disks: tuple[str, ...] = ()  # those of `disks` that ZFS would not use
    missing_logs: tuple[str, ...] = ()  # the devices of the logs that cannot be opened at all

    @property
    def working_disks(self) -> tuple[str, ...]:
        return tuple(disk for disk in self.disks if disk not in self.dead_disks)

    @property
    def is_imported_elsewhere(self) -> bool:
        """Whether multihost=on shows that another host has imported the pool.

        It is then UNAVAIL, even with healthy disks.
        """
        return "currently imported by another system" in self.status

    @property
    def is_newer_version(self) -> bool:
        """Whether `zpool upgrade` on a later release gave the pool features, or a version, that this host does not
        support.
        """
        return any(message in self.status for message in _NEWER_VERSION_MESSAGES)


def list_imported(run: Run) -> dict[str, ImportedPool]:
    """Return the pools that are imported on this host, by name. Raises CommandFailed."""
    result = run([ZPOOL, "list", "-H", "-o", "name,health,guid"], timeout_s=QUERY_TIMEOUT_S)
    require_answer(result, *_NO_POOL_ERRORS)
    rows = ((line.split("\t") + [""])[:3] for line in result.out.splitlines() if "\t" in line)
    pools = {name: ImportedPool(health, guid) for name, health, guid in rows}
    return pools if _NO_POOL.search(result.out) else require_rows(result, pools)


def read_health(run: Run, pool: str) -> str | None:
    """Return the health of a pool, or None if it is not imported on this host. Raises CommandFailed."""
    imported = list_imported(run).get(pool)
    return imported.health if imported else None


def find_unhealthy(run: Run) -> UnhealthyPools:
    """Return the suspended and the resilvering pools. On illumos, `zpool list` reflects only the state of the disks.

    `zpool status -x` opens no disk of a healthy pool (zpool_main.c, status_callback). Raises CommandFailed.
    """
    result = run([ZPOOL, "status", "-x"], timeout_s=QUERY_TIMEOUT_S)
    require_answer(result, *_NO_POOL_ERRORS)
    blocks = re.split(r"^ *pool: ", result.out, flags=re.MULTILINE)[1:]
    block_by_pool = {block.partition("\n")[0].strip(): block for block in blocks}
    return UnhealthyPools(
        tuple(pool for pool, block in block_by_pool.items() if SUSPENDED_MESSAGE.search(block)),
        tuple(pool for pool, block in block_by_pool.items() if _RESILVERING in block),
    )


def list_suspended(run: Run) -> tuple[str, ...]:
    """Return the pools that `zpool status` reports as suspended. Raises CommandFailed."""
    return find_unhealthy(run).suspended


def is_io_suspended(run: Run, pool: str) -> bool | None:
    """Return whether the kernel reports a pool as suspended, or None if it gives no answer.

    The kernel immediately refuses to open a dataset of a suspended pool (zfs_ioctl.c, POOL_CHECK_SUSPENDED).
    """
    result = run([ZFS, "list", "-H", "-o", "name", pool], timeout_s=SUSPENSION_CHECK_TIMEOUT_S)
    if result.ok:
        return False
    return True if "I/O is currently suspended" in result.said else None


def read_effective_health(run: Run, pool: str) -> str | None:
    """Like `read_health`, but also return SUSPENDED if only `zpool status` reports that state."""
    listed_health = read_health(run, pool)
    return "SUSPENDED" if listed_health is not None and pool in list_suspended(run) else listed_health


def import_pool(
    run: Run,
    pool: str,
    *,
    force: bool,
    timeout_s: float,
    guid: str = "",
    folder: str = "",
    mounts: bool = True,
    without_log: bool = False,
) -> bool:
    """Import a pool without recording it in the host's cache file, so that a reboot does not import it again.

    `force` passes -f, and requires proof that the previous owner can no longer write (`Permit.force`). `guid` selects
    one of several pools of the same name. `folder` limits the search to the devices in that directory (-d). A pool that
    is already imported is not an error. `without_log` passes -m, which discards the writes in a missing log.

    Returns False if the pool is imported but zpool reports that something is not mounted or shared. True does not prove
    that everything is mounted: on illumos a failed mount does not change the exit status (libzfs_mount.c,
    zpool_enable_datasets).

    Raises PoolInUse, PoolNotFound, PoolForeign, PoolLogMissing, CommandFailed.
    """
    options = ["-o", "cachefile=none", *(["-d", folder] if folder else []), *(["-f"] if force else [])]
    options += [] if mounts else ["-N"]
    options += ["-m"] if without_log else []
    # Pass the name too, so that the pool gets this name even if it was renamed in the meantime.
    result = run([ZPOOL, "import", *options, *([guid] if guid else []), pool], timeout_s=timeout_s)
    incomplete = "cannot mount" in result.said or "cannot share" in result.said
    if result.ok or "already created/imported" in result.said:
        return not incomplete
    if incomplete or "already exists" in result.said:
        imported = list_imported(run).get(pool)
        if imported is not None and guid in ("", imported.guid):
            return not incomplete
    raise import_error(pool, result, force)


def has_encryption(run: Run, pool: str) -> bool:
    """Return whether anything in the pool is encrypted. Solaris has no pool feature for that, so its keys are listed.

    Raises CommandFailed, because a start would otherwise skip locked datasets whose keys are available.
    """
    result = run([ZPOOL, "get", "-H", "-o", "value", "feature@encryption", pool], timeout_s=QUERY_TIMEOUT_S)
    if result.ok:
        return result.out.strip() == "active"
    if result.rc != _USAGE_ERROR:
        require_answer(result, "invalid property")
    from sundog.solaris.storage.encryption_keys import list_solaris_keys  # imported late: illumos has the feature

    return bool(list_solaris_keys(run, pool))


def import_options(run: Run, pool: str) -> list[str]:
    """Return `altroot=PATH` and READ_ONLY, if the pool was imported with them. Raises CommandFailed."""
    result = run(
        [ZPOOL, "get", "all", pool], timeout_s=QUERY_TIMEOUT_S
    )  # an older ZFS has no readonly, and refuses the name
    if not result.ok:
        raise CommandFailed(result)
    rows = (line.split() for line in result.out.splitlines())
    settings = (f"{row[1]}={row[2]}" for row in rows if len(row) > 2)
    return [
        setting
        for setting in settings
        if setting == READ_ONLY or (setting.startswith("altroot=/") and setting != "altroot=/")
    ]


def uncache_pool(run: Run, pool: str) -> None:
    """Remove an imported pool from the host's cache file, so that a reboot does not import it. Raises CommandFailed."""
    result = run([ZPOOL, "set", "cachefile=none", pool], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)


def retire_device(run: Run, pool: str, guid: int) -> str:
    """Keep ZFS from using a missing device when it returns. Return "detached", or "offline" for a device in a raidz.

    Raises CommandFailed.
    """
    if run([ZPOOL, "detach", pool, str(guid)], timeout_s=QUERY_TIMEOUT_S).ok:
        return "detached"
    result = run([ZPOOL, "offline", pool, str(guid)], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return "offline"


def list_dead_logs(run: Run, pool: str) -> list[str]:
    """Return the top-level log vdevs of an imported pool that cannot be opened. Raises CommandFailed."""
    result = run([ZPOOL, "status", pool], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return [names[0] for names in _parse_dead_logs(result.out)]


def remove_device(run: Run, pool: str, vdev: str) -> None:
    """Remove a top-level vdev from a pool. Raises CommandFailed."""
    result = run([ZPOOL, "remove", pool, vdev], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)


def import_error(pool: str, result: CommandResult, force: bool) -> SundogError:
    """Return the error that describes a failed import."""
    message = next((line.strip() for line in result.said.splitlines() if "cannot import" in line), result.last_line)
    if "is imported on" in result.said or "currently imported" in result.said:
        return PoolInUse(
            msg("pool {pool} is imported on another host now", pool=pool),
            interrupting_users(msg("export it there: zpool export {pool}", pool=pool)),
            message,
        )
    if "in use from other system" in result.said or "in use from another system" in result.said:
        problem = (
            msg("pool {pool} was refused even by force")
            if force
            else msg("pool {pool} was last used by another host, which did not export it")
        )
        return PoolInUse(
            problem.format(pool=pool),
            interrupting_users(
                msg(
                    "run 'sundog group online', which forces the import only if that host is known to be off; or "
                    "export the pool on that host"
                )
            ),
            message,
        )
    if "use '-m'" in result.said:
        return PoolLogMissing(pool, _select_devices(re.findall(r"^\t +(\S+)", result.said, re.MULTILINE)))
    if "more than one matching pool" in result.said:
        return PoolForeign(
            msg("there are several pools named {pool}, and the GUID of the group's pool is not known yet", pool=pool),
            msg("'zpool import' lists them; rename the others: zpool import ID NEWNAME && zpool export NEWNAME"),
            message,
        )
    if "already exists" in result.said:
        return PoolForeign(
            msg("another pool {pool} is imported on this host", pool=pool),
            interrupting_users(f"zpool status {pool}; zpool export {pool}"),
            message,
        )
    if _NO_POOL.search(result.said):
        return not_found_error(pool, message)
    return CommandFailed(result)


def not_found_error(pool: str, said: str | None = None) -> PoolNotFound:
    return PoolNotFound(
        msg("pool {pool} is on no device that this host sees", pool=pool),
        msg("compare 'zpool import' and 'format' here with a host that sees it"),
        said,
    )


def export_pool(run: Run, pool: str, *, timeout_s: float) -> None:
    """Unmount and export a pool if it is imported. Raises PoolBusy, CommandFailed."""
    result = run([ZPOOL, "export", pool], timeout_s=timeout_s)
    if result.ok or "no such pool" in result.said:
        return
    if "active shared spare" in result.said:
        raise PoolBusy(
            msg("pool {pool} cannot be exported: it uses a spare that another pool has too", pool=pool),
            msg("zpool status {pool} names it; zpool detach {pool} DISK, or remove it from the other pool", pool=pool),
            result.last_line,
        )
    if "pool is busy" in result.said and "unmount" not in result.said:
        raise PoolBusy(
            msg("pool {pool} cannot be exported: it is in use, although its file systems are unmounted", pool=pool),
            msg("look for a 'zfs send' or 'zfs receive', and for open volumes"),
            result.last_line,
        )
    if "busy" in result.said:
        raise PoolBusy(
            msg("pool {pool} cannot be exported: one of its file systems is in use", pool=pool),
            msg("'fuser -c MOUNTPOINT' names the processes; 'zfs list -r {pool}' the mount points", pool=pool),
            result.last_line,
        )
    raise CommandFailed(result)


def list_importable(run: Run, timeout_s: float = QUERY_TIMEOUT_S) -> list[ImportablePool]:
    """Return the pools that `zpool import` finds. Several may have the same name. Raises CommandFailed."""
    result = run([ZPOOL, "import"], timeout_s=timeout_s)
    if result.rc == 1 and not result.timed_out and not result.said:
        return []  # illumos prints no message if it finds no pool (zpool_main.c, zpool_do_import)
    require_answer(result, *_NO_POOL_ERRORS)
    return parse_pools(result.out)


def importable_by_name(run: Run) -> dict[str, ImportablePool]:
    """Return the importable pools by name. Of pools with the same name, the first is returned, with the disks of all.

    Raises CommandFailed.
    """
    by_name: dict[str, ImportablePool] = {}
    for pool in list_importable(run):
        first = by_name.get(pool.name)
        by_name[pool.name] = first._replace(disks=first.disks + pool.disks) if first else pool
    return by_name


def parse_pools(text: str) -> list[ImportablePool]:
    """Parse the pool blocks that `zpool import` prints, with the keys at any indentation."""
    pools: list[ImportablePool] = []
    in_spares = False
    for line in text.splitlines():
        key, colon, value = line.strip().partition(": ")
        if line.startswith("\t") and not line[1:2].isspace():
            in_spares = key == "spares"
        if key == "pool" and colon:
            pools.append(ImportablePool("", "", name=value.strip()))
            continue
        if not pools:
            continue
        pool = pools[-1]
        if colon and key == "id":
            pools[-1] = pool._replace(guid=value.strip())
        elif colon and key == "state" and not pool.state:
            pools[-1] = pool._replace(state=value.strip())
        elif colon and key == "status" and not pool.status:
            pools[-1] = pool._replace(status=value.strip())
        elif in_spares and line.startswith("\t  "):
            # Spares have no state here, and the logs section may follow them (zpool_main.c, show_import).
            pools[-1] = pool._replace(spares=(*pool.spares, key.split()[0].rpartition("/")[2]))
        elif _DISK_ROW.match(key):
            path, state = key.split()[:2]
            disk = path.rpartition("/")[2]
            dead_disks = pool.dead_disks if state in WORKING_STATES else (*pool.dead_disks, disk)
            pools[-1] = pool._replace(disks=(*pool.disks, disk), dead_disks=dead_disks)
        elif _OTHER_DEVICE_ROW.match(line):
            pools[-1] = pool._replace(other_devices=(*pool.other_devices, key.split()[0]))
    blocks = re.split(r"^\s*pool: ", text, flags=re.MULTILINE)[1:]
    return [
        pool._replace(missing_logs=_select_devices([name for names in _parse_dead_logs(block) for name in names]))
        for pool, block in zip(pools, blocks)
    ]


def _parse_dead_logs(block: str) -> list[list[str]]:
    """Return, for each log of one pool that cannot be opened, the names of its top-level vdev and of all below it."""
    section = re.search(r"^\tlogs\b.*((?:\n\t +\S.*)+)", block, re.MULTILINE)
    vdevs = [vdev.splitlines() for vdev in re.split(r"\n\t  (?=\S)", section[1])[1:]] if section else []
    return [[row.split()[0] for row in rows] for rows in vdevs if _CANNOT_OPEN.search(rows[0])]


def _select_devices(vdevs: Sequence[str]) -> tuple[str, ...]:
    """Return the names of the leaves among these vdevs, without their directories."""
    return tuple(name.rpartition("/")[2] for name in vdevs if not _INTERIOR_VDEV.match(name))


def parse_working_disks(text: str) -> list[str]:
    """Return the working data disks from the `zpool status` output of one pool."""
    disks: list[str] = []
    is_auxiliary = False
    for line in text.splitlines():
        columns = line.split()
        if line.startswith("\t") and columns and not line[1:2].isspace():
            is_auxiliary = columns[0] in _AUXILIARY_SECTIONS
        elif not is_auxiliary and _DISK_ROW.match(line.strip()) and columns[1] in ("ONLINE", "DEGRADED"):
            disks.append(columns[0].rpartition("/")[2])
    return disks
