"""fuser(8): lists the processes that use a mounted file system, for `fuser -c[u] MOUNTPOINT…` (cmd/fuser/fuser.c).

A process is listed only for the very mount that it uses, so the user of a loopback mount is not listed for the mount's
source (utssys.c, dofusers). The command compares the path names in /proc. Outside zones, it never accesses the file
system itself, which may hang.
"""

from __future__ import annotations

import os
import pwd
import sys

from sunlab.commands.pkill import pids_in_zone
from sunlab.fs import mount_table
from sunlab.zones import registry

USAGE = "Usage:  fuser [-[k|s sig]un[c|f|d]] files [-[[k|s sig]un[c|f|d]] files]..\n"
LINKS = (("c", "cwd"), ("r", "root"), ("t", "exe"))
LETTER_ORDER = "crtom"
#: The file servers stand in for parts of the kernel, whose uses fuser does not list.
KERNEL_SERVERS = ("/usr/bin/ganesha.nfsd", "/usr/sbin/smbd")


def read_mount_points() -> list[str]:
    with open("/proc/mounts", encoding="utf-8") as file:
        return [mount_table.unescape(line.split()[1]) for line in file]


def mount_point_of(path: str, mounted: list[str]) -> str:
    """Return the mount point of the file system that contains the path."""
    return max(
        (mount_point for mount_point in mounted if f"{path}/".startswith(f"{mount_point.rstrip('/')}/")),
        key=len,
        default="",
    )


def mounts_used_by(pid: str, mounted: list[str], root: str = "") -> dict[str, set[str]]:
    """Return, for each mount point that the process uses, fuser's letters for the kinds of use.

    `root` is the root directory of the process's zone.
    """
    usage: dict[str, set[str]] = {}

    def record_use(letter: str, path: str) -> None:
        if path.startswith("/") and not (letter == "r" and root + path == "/"):
            usage.setdefault(mount_point_of(root + path, mounted), set()).add(letter)

    for letter, name in LINKS:
        record_use(letter, os.readlink(f"/proc/{pid}/{name}"))
    for number in os.listdir(f"/proc/{pid}/fd"):
        record_use("o", os.readlink(f"/proc/{pid}/fd/{number}"))
    with open(f"/proc/{pid}/maps", encoding="utf-8", errors="replace") as file:
        for path in {line.split(None, 5)[5].strip() for line in file if len(line.split(None, 5)) > 5}:
            record_use("m", path)
    return usage


def name_user(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:  # a user of a zone
        return ""


def list_users(mounted: list[str]) -> dict[int, tuple[dict[str, set[str]], int]]:
    """Return each process's use of these mount points, and its user ID."""
    roots = {pid: f"{zone.path}/root" for name, zone in registry.index().items() for pid in pids_in_zone(name)}
    users = {}
    for pid in sorted(filter(str.isdigit, os.listdir("/proc")), key=int):
        try:
            if os.readlink(f"/proc/{pid}/exe") not in KERNEL_SERVERS:
                users[int(pid)] = mounts_used_by(pid, mounted, roots.get(int(pid), "")), os.stat(f"/proc/{pid}").st_uid
        except OSError:
            continue  # the process has exited, or is a kernel thread
    return users


def list_further_mounts(zone_mounts: list[mount_table.MnttabEntry]) -> list[str]:
    """Return the paths at which the zones' loopback mounts show further file systems.

    Each is a file system of its own, and has no root that fuser accepts (lofs_subr.c, makelonode).
    """
    points = [mount.point for mount in mount_table.read()] if zone_mounts else []
    return [
        loopback.point + point.removeprefix(loopback.special)
        for loopback in zone_mounts
        for point in points
        if loopback.kind == "lofs" and point.startswith(f"{loopback.special}/")
    ]


def resolve(path: str) -> str:
    """Follow the links in a zone's root, as the kernel does (utssys.c, uts_fusers)."""
    is_in_zone = any(path.startswith(f"{zone.path}/root/") for zone in registry.index().values())
    return os.path.realpath(path) if is_in_zone or not path.startswith("/") else path


def main(argv: list[str]) -> int:
    if len(argv) < 2 or argv[0] not in ("-c", "-cu", "-uc") or any(arg.startswith("-") for arg in argv[1:]):
        sys.stderr.write(f"fuser: sunlab: only -c and -cu are modelled in this lab\n{USAGE}")
        return 1
    zone_mounts = mount_table.read_zone_mounts()
    mounted = [*read_mount_points(), *(mount.point for mount in zone_mounts)]
    users = list_users([*mounted, *list_further_mounts(zone_mounts)])
    status = 0
    for name in argv[1:]:
        sys.stdout.flush()
        sys.stderr.write(f"{name}: ")
        mount_point = resolve(name)
        if mount_point not in mounted:
            sys.stderr.write("fuser: Invalid argument\n")
            status = 1
            continue
        for pid_, (usage, uid) in users.items():
            if mount_point in usage:
                login = name_user(uid) if "u" in argv[0] else ""
                sys.stdout.write(f" {pid_:7d}")
                sys.stderr.write(
                    "".join(letter for letter in LETTER_ORDER if letter in usage[mount_point])
                    + (f"({login})" if login else "")
                )
        sys.stderr.write("\n")
    return status
