"""ZFS file systems through zfs(8)."""

from typing import NamedTuple, Sequence

from sundog.errors import SundogError
from sundog.solaris.run import CommandFailed, Run
from sundog.solaris.storage import shares

ZFS = "/usr/sbin/zfs"
LOOK_S = 60.0
MOUNT_S = 300.0
SHARED = "name,mounted,zoned,mountpoint,sharenfs,sharesmb"
SPACE_S = 5.0
#: What an import leaves out without a word, and an explicit mount refuses (zfs_main.c, share_mount_one).
LEFT_OUT = ("encryption key not loaded", "partially-completed state")


class LeftOut(SundogError):
    """It cannot be mounted yet: its key is not loaded, or not all of it has been received."""


class FileSystem(NamedTuple):
    name: str
    mountpoint: str
    mounted: bool
    wanted: bool  # import mounts it: canmount=on, a mount point of ZFS's own, and in no zone
    noauto: bool = False  # canmount=noauto


class WantedShare(NamedTuple):
    """A share that the property sharenfs or sharesmb of a mounted file system asks for."""

    name: str
    place: str
    kind: str  # nfs, smb


def file_systems(run: Run, pool: str) -> list[FileSystem]:
    """The file systems of an imported pool, parents first. Raises CommandFailed."""
    done = run(
        [ZFS, "list", "-H", "-r", "-t", "filesystem", "-o", "name,mounted,canmount,zoned,mountpoint", pool],
        timeout_s=LOOK_S,
    )
    if not done.ok:
        raise CommandFailed(done)
    found = []
    for line in done.out.splitlines():
        name, mounted, canmount, zoned, mountpoint = (line.split("\t") + [""] * 5)[:5]
        wanted = canmount == "on" and zoned != "on" and mountpoint.startswith("/")
        found.append(FileSystem(name, mountpoint, mounted == "yes", wanted, canmount == "noauto"))
    return found


def unmounted(run: Run, systems: Sequence[FileSystem]) -> list[FileSystem]:
    """Those of `systems`, a list from `file_systems`, that an import would mount and that are not mounted.

    An import skips a file system that has canmount=noauto, is locked, or is not completely received, and with it all
    its descendants (libzfs_mount.c, zfs_iter_cb). Raises CommandFailed.
    """
    skipped = [one.name for one in systems[1:] if one.noauto and not one.mounted]
    return mountable(run, [one for one in systems if not _is_within(one.name, skipped)])


def mountable(run: Run, systems: Sequence[FileSystem]) -> list[FileSystem]:
    """As `unmounted`, but also the descendants of a file system with canmount=noauto. Raises CommandFailed."""
    missing = [one for one in systems if one.wanted and not one.mounted]
    if not missing:
        return []
    top = systems[0].name
    skipped = [*_having(run, top, "keystatus", "unavailable"), *_having(run, top, "inconsistent", "1")]
    return [one for one in missing if not _is_within(one.name, skipped)]


def _is_within(name: str, trees: Sequence[str]) -> bool:
    return any(f"{name}/".startswith(f"{tree}/") for tree in trees)


def _having(run: Run, top: str, prop: str, value: str) -> list[str]:
    """The datasets from `top` down whose property has this value; none where this ZFS has no such property."""
    done = run([ZFS, "get", "-H", "-r", "-o", "name,value", prop, top], timeout_s=LOOK_S)
    if not done.ok and "invalid property" not in done.said:
        raise CommandFailed(done)
    rows = (line.partition("\t") for line in done.out.splitlines())
    return [name for name, _, found in rows if found == value]


def filled(run: Run) -> dict[str, int]:
    """Pool -> how full it is for who writes, in percent: ZFS keeps some of it back. Raises CommandFailed."""
    done = run([ZFS, "get", "-H", "-p", "-d", "0", "-o", "name,property,value", "used,available"], timeout_s=SPACE_S)
    if not done.ok:
        raise CommandFailed(done)
    space: dict[str, dict[str, int]] = {}
    for line in done.out.splitlines():
        name, prop, value = (line.split("\t") + [""] * 3)[:3]
        if value.isdigit():
            space.setdefault(name, {})[prop] = int(value)
    return {
        name: 100 * one["used"] // max(1, one["used"] + one["available"])
        for name, one in space.items()
        if len(one) == 2
    }


def dataset(run: Run, path: str) -> str:
    """The name of the file system that holds `path`; "" where it is not of ZFS. Raises CommandFailed."""
    found = run([ZFS, "list", "-H", "-o", "name", path], timeout_s=LOOK_S)
    if not found.ok and "not a ZFS" not in found.said:
        raise CommandFailed(found)
    return found.out.strip() if found.ok else ""


def exists(run: Run, name: str) -> bool:
    """Has this host a file system of that name? Raises CommandFailed."""
    done = run([ZFS, "list", "-H", "-o", "name", name], timeout_s=LOOK_S)
    if not done.ok and "does not exist" not in done.said:
        raise CommandFailed(done)
    return done.ok


def created(run: Run, path: str) -> str:
    """When the file system that holds `path` was made, in seconds since 1970; "" where it is not of ZFS.

    No clone has the same: a boot environment (beadm(8)) is one. Raises CommandFailed.
    """
    name = dataset(run, path)
    made = run([ZFS, "get", "-H", "-p", "-o", "value", "creation", name], timeout_s=LOOK_S) if name else None
    return made.out.strip() if made is not None and made.ok else ""


class Key(NamedTuple):
    """Of a file system or volume. `status`: available | unavailable; `place`: prompt, a URL, none if another has it."""

    name: str
    status: str
    place: str


def keys(run: Run, pool: str) -> list[Key]:
    """Of a pool that has something encrypted (zpool.encrypts). Raises CommandFailed."""
    done = run(
        [ZFS, "list", "-H", "-r", "-t", "filesystem,volume", "-o", "name,keystatus,keylocation", pool], timeout_s=LOOK_S
    )
    if not done.ok:
        raise CommandFailed(done)
    return [Key(*(line.split("\t") + [""] * 3)[:3]) for line in done.out.splitlines()]


def load_key(run: Run, key: Key) -> None:
    """Raises CommandFailed."""
    done = run([ZFS, "load-key", key.name], timeout_s=LOOK_S)
    if not done.ok and "already loaded" not in done.said:
        raise CommandFailed(done, f"this host needs the key of {key.name}, too: {key.place}")


def mount(run: Run, name: str) -> None:
    """Mount one file system. Raises LeftOut, CommandFailed."""
    done = run([ZFS, "mount", name], timeout_s=MOUNT_S)
    if not done.ok and any(words in done.said for words in LEFT_OUT):
        raise LeftOut(done.last_line, f"zfs get all {name} tells its key's place, or from where the rest of it comes")
    if not done.ok and "already mounted" not in done.said:
        raise CommandFailed(done, f"'zfs get mountpoint,canmount {name}'; the directory must be empty")


def wanted_shares(run: Run, top: str) -> list[WantedShare]:
    """Of a file system and its descendants. Raises CommandFailed."""
    done = run([ZFS, "list", "-H", "-r", "-t", "filesystem", "-o", SHARED, top], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    found = []
    for line in done.out.splitlines():
        name, mounted, zoned, place, *values = (line.split("\t") + [""] * 6)[:6]
        if mounted == "yes" and zoned != "on" and place.startswith("/"):
            found += [
                WantedShare(name, place, kind)
                for kind, value in zip(("nfs", "smb"), values)
                if value not in ("", "-", "off")
            ]
    return found


def unshared(wanted: Sequence[WantedShare]) -> list[WantedShare]:
    """Those that sharetab(5) does not have."""
    there = {(one.place, one.kind) for one in shares.shares()} if wanted else set()
    return [one for one in wanted if (one.place, one.kind) not in there]


def share_missing(run: Run, wanted: Sequence[WantedShare]) -> list[str]:
    """Share those that are not shared: an export that fails has unshared all first (zpool_disable_datasets).

    Returns an error text for each that is still not shared. The table decides: `zfs share` ends with status 0 when the
    SMB server does not come online (libshare_smb.c, smb_enable_share).
    """
    said = {
        name: run([ZFS, "share", name], timeout_s=MOUNT_S).last_line
        for name in dict.fromkeys(one.name for one in unshared(wanted))
    }
    return [said.get(one.name) or f"{one.name} is not shared by {one.kind.upper()}" for one in unshared(wanted)]


def share(run: Run, pool: str) -> list[str]:
    """As `share_missing`, for all that the properties ask for. Raises CommandFailed."""
    return share_missing(run, wanted_shares(run, pool))


def unmount(run: Run, name: str) -> None:
    """Raises CommandFailed."""
    done = run([ZFS, "unmount", name], timeout_s=MOUNT_S)
    if not done.ok and "not currently mounted" not in done.said:
        raise CommandFailed(done)
