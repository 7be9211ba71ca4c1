"""ZFS file systems through zfs(8)."""
from typing import Dict, List, NamedTuple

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
    wanted: bool                        # import mounts it: canmount=on, a mount point of ZFS's own, and in no zone


def file_systems(run: Run, pool: str) -> List[FileSystem]:
    """The file systems of an imported pool, parents first. Raises CommandFailed."""
    done = run([ZFS, "list", "-H", "-r", "-t", "filesystem", "-o", "name,mounted,canmount,zoned,mountpoint", pool],
               timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    found = []
    for line in done.out.splitlines():
        name, mounted, canmount, zoned, mountpoint = (line.split("\t") + [""] * 5)[:5]
        wanted = canmount == "on" and zoned != "on" and mountpoint.startswith("/")
        found.append(FileSystem(name, mountpoint, mounted == "yes", wanted))
    return found


def filled(run: Run) -> Dict[str, int]:
    """Pool -> how full it is for who writes, in percent: ZFS keeps some of it back. Raises CommandFailed."""
    done = run([ZFS, "get", "-H", "-p", "-d", "0", "-o", "name,property,value", "used,available"], timeout_s=SPACE_S)
    if not done.ok:
        raise CommandFailed(done)
    space: Dict[str, Dict[str, int]] = {}
    for line in done.out.splitlines():
        name, prop, value = (line.split("\t") + [""] * 3)[:3]
        if value.isdigit():
            space.setdefault(name, {})[prop] = int(value)
    return {name: 100 * one["used"] // max(1, one["used"] + one["available"]) for name, one in space.items()
            if len(one) == 2}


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


def keys(run: Run, pool: str) -> List[Key]:
    """Of a pool that has something encrypted (zpool.encrypts). Raises CommandFailed."""
    done = run([ZFS, "list", "-H", "-r", "-t", "filesystem,volume", "-o", "name,keystatus,keylocation", pool],
               timeout_s=LOOK_S)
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


def share(run: Run, pool: str) -> List[str]:
    """Share what its properties say and is not: an export that fails has unshared all first (zpool_disable_datasets).

    What could not be shared, in zfs's words. Raises CommandFailed.
    """
    done = run([ZFS, "list", "-H", "-r", "-t", "filesystem", "-o", SHARED, pool], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    there, wrong = {(one.place, one.kind) for one in shares.shares()}, []
    for line in done.out.splitlines():
        name, mounted, zoned, place, *wanted = (line.split("\t") + [""] * 6)[:6]
        lacks = [kind for kind, said in zip(("nfs", "smb"), wanted)
                 if said not in ("", "-", "off") and (place, kind) not in there]
        if lacks and mounted == "yes" and zoned != "on" and place.startswith("/"):
            shared = run([ZFS, "share", name], timeout_s=MOUNT_S)
            if not shared.ok and "already shared" not in shared.said:
                wrong.append(shared.last_line)
    return wrong


def unmount(run: Run, name: str) -> None:
    """Raises CommandFailed."""
    done = run([ZFS, "unmount", name], timeout_s=MOUNT_S)
    if not done.ok and "not currently mounted" not in done.said:
        raise CommandFailed(done)
