"""ZFS pools through zpool(8): import, export, state. Reads both the words of OpenZFS and those of older pools."""

import re
from typing import NamedTuple, Optional

from sundog.errors import ConfigProblem, SundogError
from sundog.solaris.run import CommandFailed, Done, Run
from sundog.solaris.storage.zfs import ZFS

ZPOOL = "/usr/sbin/zpool"
READ_ONLY = "readonly=on"
LOOK_S = 60.0
REFUSAL_S = 20.0
#: The states in which a pool or a device serves.
WORKING = ("ONLINE", "DEGRADED")
#: A disk's line in the listing of a pool: its name, with or without its folder, and its state.
_DISK = re.compile(r"(?:/\S*/)?c\d+(?:t[0-9A-Fa-f]+)?d\d+(?:[sp]\d+)?\s+[A-Z]+")
#: One of a file, and of a disk that is missing, by its number.
_OTHER = re.compile(r"\t *(?:/\S+|\d+)\s+[A-Z]+")
_NONE = re.compile("no such pool|no pools available")

#: What the status of such a pool begins with, in its first line (zpool_main.c, show_import).
_NEWER = ("feature(s) not supported on this system", "read-only mode on this system", "incompatible version")

#: What a pool has besides the disks of its data: it lives without them, and a cache may be one host's own.
_ASIDE = ("logs", "cache", "spares")

#: Messages of a pool whose I/O waits, or fails, or that another host has taken (illumos.org/msg).
SUSPENDED_MESSAGE = re.compile(r"ZFS-8000-(?:HC|JQ|MM)\b")
_RESILVERING = "currently being resilvered"


class PoolInUse(SundogError):
    """The pool's label names another host as its last user, or that host is active (zpool(8), ZFS-8000-EY)."""


class PoolNotFound(SundogError):
    """No device of this host has the pool."""


class PoolBusy(SundogError):
    """A file system of the pool is in use."""


class PoolSuspended(SundogError):
    """The pool's I/O has stopped; only a reset ends that."""


class PoolForeign(ConfigProblem):
    """What this host has by the pool's name is another pool."""


class Pool(NamedTuple):
    """A pool that is imported here. `health`: ONLINE, DEGRADED, FAULTED, UNAVAIL, SUSPENDED, …"""

    health: str
    guid: str


class Trouble(NamedTuple):
    """Names of pools. One that resilvers may be suspended too: only the resilver is reported (libzfs_status.c)."""

    suspended: tuple[str, ...]
    resilvering: tuple[str, ...]


class Importable(NamedTuple):
    """A pool that could be imported, as `zpool import` lists it. `disks`: those with names as Solaris gives them."""

    state: str
    status: str
    disks: tuple[str, ...] = ()
    name: str = ""
    guid: str = ""
    others: tuple[str, ...] = ()  # what else it is made of: files, and the numbers of missing disks
    spares: tuple[str, ...] = ()

    @property
    def elsewhere(self) -> bool:
        """Another host has it imported, as multihost=on can tell: then it is UNAVAIL, however good its disks are."""
        return "currently imported by another system" in self.status

    @property
    def newer(self) -> bool:
        """`zpool upgrade` on a later release gave it features, or a version, that this host has not."""
        return any(words in self.status for words in _NEWER)


def pools(run: Run) -> dict[str, Pool]:
    """Name -> pool, of all that are imported here. Raises CommandFailed."""
    done = run([ZPOOL, "list", "-H", "-o", "name,health,guid"], timeout_s=LOOK_S)
    if not done.ok and not _NONE.search(done.said):
        raise CommandFailed(done)
    rows = ((line.split("\t") + [""])[:3] for line in done.out.splitlines() if "\t" in line)
    return {name: Pool(health, guid) for name, health, guid in rows}


def health(run: Run, pool: str) -> Optional[str]:
    """None if it is not imported here. Raises CommandFailed."""
    found = pools(run).get(pool)
    return found.health if found else None


def trouble(run: Run) -> Trouble:
    """What `zpool list` does not say: on illumos that tells only what the disks are.

    -x: it opens no disk of a pool that is well (zpool_main.c, status_callback). Raises CommandFailed.
    """
    done = run([ZPOOL, "status", "-x"], timeout_s=LOOK_S)
    if not done.ok and not _NONE.search(done.said):
        raise CommandFailed(done)
    blocks = re.split(r"^ *pool: ", done.out, flags=re.MULTILINE)[1:]
    named = {block.partition("\n")[0].strip(): block for block in blocks}
    return Trouble(
        tuple(pool for pool, block in named.items() if SUSPENDED_MESSAGE.search(block)),
        tuple(pool for pool, block in named.items() if _RESILVERING in block),
    )


def suspended(run: Run) -> tuple[str, ...]:
    """The pools that `zpool status` reports as suspended. Raises CommandFailed."""
    return trouble(run).suspended


def refuses_io(run: Run, pool: str) -> Optional[bool]:
    """Ask the kernel whether a pool is suspended; None if there is no answer in time.

    It refuses at once to open a dataset of such a pool (zfs_ioctl.c, POOL_CHECK_SUSPENDED).
    """
    done = run([ZFS, "list", "-H", "-o", "name", pool], timeout_s=REFUSAL_S)
    return None if done.timed_out else "I/O is currently suspended" in done.said


def condition(run: Run, pool: str) -> Optional[str]:
    """As `health`; SUSPENDED also where only `zpool status` tells that."""
    found = health(run, pool)
    return "SUSPENDED" if found is not None and pool in suspended(run) else found


def import_pool(run: Run, pool: str, *, force: bool, timeout_s: float, guid: str = "", folder: str = "") -> bool:
    """Import without recording the pool in the host's cache file, so that a reboot does not import it again.

    `force` passes -f: only with proof that the previous owner cannot write any more (Permit.force).
    `guid`: this one, whatever others of its name there are. `folder`: only its devices are searched (-d).
    False: it is imported, and zpool reports that something is not mounted or shared. True is no proof that all is
    mounted: on illumos a failed mount does not change the exit status (libzfs_mount.c, zpool_enable_datasets).
    That it is imported already is no error.
    Raises PoolInUse, PoolNotFound, PoolForeign, CommandFailed.
    """
    options = ["-o", "cachefile=none", *(["-d", folder] if folder else []), *(["-f"] if force else [])]
    # With its name, so that it is called so here whatever somebody has called it meanwhile.
    done = run([ZPOOL, "import", *options, *([guid] if guid else []), pool], timeout_s=timeout_s)
    incomplete = "cannot mount" in done.said or "cannot share" in done.said
    if done.ok or "already created/imported" in done.said:
        return not incomplete
    if incomplete or "already exists" in done.said:
        here = pools(run).get(pool)
        if here is not None and guid in ("", here.guid):
            return not incomplete
    raise refusal(pool, done, force)


def encrypts(run: Run, pool: str) -> bool:
    """Is anything in it encrypted? Of an older ZFS, and of Solaris, whose ZFS has keys of another kind, never.

    Raises CommandFailed if there is no answer: a start would skip what is locked, although it has the keys.
    """
    done = run([ZPOOL, "get", "-H", "-o", "value", "feature@encryption", pool], timeout_s=LOOK_S)
    if done.timed_out:
        raise CommandFailed(done)
    return done.ok and done.out.strip() == "active"


def import_options(run: Run, pool: str) -> list[str]:
    """Return `altroot=PATH` and READ_ONLY, if the pool was imported with them. Raises CommandFailed."""
    done = run([ZPOOL, "get", "all", pool], timeout_s=LOOK_S)  # an older ZFS has no readonly, and refuses the name
    if not done.ok:
        raise CommandFailed(done)
    rows = (line.split() for line in done.out.splitlines())
    settings = (f"{row[1]}={row[2]}" for row in rows if len(row) > 2)
    return [one for one in settings if one == READ_ONLY or (one.startswith("altroot=/") and one != "altroot=/")]


def uncache_pool(run: Run, pool: str) -> None:
    """Take an imported pool out of the host's cache file, so that a reboot does not import it. Raises CommandFailed."""
    done = run([ZPOOL, "set", "cachefile=none", pool], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)


def retire_device(run: Run, pool: str, guid: int) -> str:
    """Keep ZFS from using a missing device when it returns, and say how: "detached", or "offline" in a raidz.

    Raises CommandFailed.
    """
    if run([ZPOOL, "detach", pool, str(guid)], timeout_s=LOOK_S).ok:
        return "detached"
    done = run([ZPOOL, "offline", pool, str(guid)], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    return "offline"


def refusal(pool: str, done: Done, force: bool) -> SundogError:
    said = next((line.strip() for line in done.said.splitlines() if "cannot import" in line), done.last_line)
    if "is imported on" in done.said or "currently imported" in done.said:
        return PoolInUse(f"pool {pool} is imported on another host now", f"export it there: zpool export {pool}", said)
    if "in use from other system" in done.said or "in use from another system" in done.said:
        tried = "was refused even by force" if force else "was last used by another host, which did not export it"
        return PoolInUse(
            f"pool {pool} {tried}",
            "take it through the cluster, which forces it only when that host is "
            "known to be off: sundog group online; or export it on that host",
            said,
        )
    if "more than one matching pool" in done.said:
        return PoolForeign(
            f"there are several pools {pool}, and which is the group's is not known yet",
            "zpool import lists them; give the others another name: zpool import ID NEWNAME && zpool export NEWNAME",
            said,
        )
    if "already exists" in done.said:
        return PoolForeign(
            f"another pool {pool} is imported on this host", f"zpool status {pool}; zpool export {pool}", said
        )
    if _NONE.search(done.said):
        return not_found(pool, said)
    return CommandFailed(done)


def not_found(pool: str, said: Optional[str] = None) -> PoolNotFound:
    return PoolNotFound(
        f"pool {pool} is on no device that this host sees",
        "compare 'zpool import' and 'format' here with a host that sees it",
        said,
    )


def export_pool(run: Run, pool: str, *, timeout_s: float) -> None:
    """Unmount and let go of the pool. Raises PoolBusy, CommandFailed. One that is not imported is no error."""
    done = run([ZPOOL, "export", pool], timeout_s=timeout_s)
    if done.ok or "no such pool" in done.said:
        return
    if "active shared spare" in done.said:
        raise PoolBusy(
            f"pool {pool} cannot be exported: it uses a spare that another pool has too",
            f"zpool status {pool} names it; zpool detach {pool} DISK, or remove it from the other pool",
            done.last_line,
        )
    if "busy" in done.said:
        raise PoolBusy(
            f"pool {pool} cannot be exported: a file system of it is in use",
            f"'fuser -c MOUNTPOINT' names the processes; 'zfs list -r {pool}' the mount points",
            done.last_line,
        )
    raise CommandFailed(done)


def found(run: Run) -> list[Importable]:
    """The pools that `zpool import` finds, of which several may have one name. Raises CommandFailed."""
    done = run([ZPOOL, "import"], timeout_s=LOOK_S)
    if not done.ok and not _NONE.search(done.said):
        raise CommandFailed(done)
    return listing(done.out)


def importable(run: Run) -> dict[str, Importable]:
    """The same by name; of several with one name the first, with the disks of all. Raises CommandFailed."""
    by_name: dict[str, Importable] = {}
    for one in found(run):
        before = by_name.get(one.name)
        by_name[one.name] = before._replace(disks=before.disks + one.disks) if before else one
    return by_name


def listing(text: str) -> list[Importable]:
    """The blocks of `zpool import`, with the keys at whatever column."""
    pools: list[Importable] = []
    spares = False
    for line in text.splitlines():
        key, colon, value = line.strip().partition(": ")
        if line.startswith("\t") and not line[1:2].isspace():
            spares = key == "spares"
        if key == "pool" and colon:
            pools.append(Importable("", "", name=value.strip()))
            continue
        if not pools:
            continue
        one = pools[-1]
        if colon and key == "id":
            pools[-1] = one._replace(guid=value.strip())
        elif colon and key == "state" and not one.state:
            pools[-1] = one._replace(state=value.strip())
        elif colon and key == "status" and not one.status:
            pools[-1] = one._replace(status=value.strip())
        elif spares and line.startswith("\t  "):
            # They have no state here, and logs may stand behind them (zpool_main.c, show_import).
            pools[-1] = one._replace(spares=(*one.spares, key.split()[0].rpartition("/")[2]))
        elif _DISK.match(key):
            pools[-1] = one._replace(disks=(*one.disks, key.split()[0].rpartition("/")[2]))
        elif _OTHER.match(line):
            pools[-1] = one._replace(others=(*one.others, key.split()[0]))
    return pools


def serving(text: str) -> list[str]:
    """The disks that hold the data of the one pool that `zpool status` shows, and work."""
    found: list[str] = []
    aside = False
    for line in text.splitlines():
        words = line.split()
        if line.startswith("\t") and words and not line[1:2].isspace():
            aside = words[0] in _ASIDE
        elif not aside and _DISK.match(line.strip()) and words[1] in ("ONLINE", "DEGRADED"):
            found.append(words[0].rpartition("/")[2])
    return found
