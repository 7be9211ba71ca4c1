"""Which of its boot environments a zone of brand solaris is attached with: file systems ZONEPATH/rpool/ROOT/NAME.

As Oracle's manuals have it (Creating and Using Oracle Solaris Zones, About Orphaned Zone Boot Environments; Zone
Migration and Package Updates): one that belongs to this host's boot environment is taken as it is, however old it is;
else the one last booted is cloned, and the original stays. attach-last-booted-zbe and deny-zbe-clone change that.
"""

from __future__ import annotations

import os
import time

from sunlab.spawn import run

ZFS = "/usr/sbin/zfs"
PARENT = "org.opensolaris.libbe:parentbe"
ACTIVE = "org.opensolaris.libbe:active"
BOOTED = "sunlab:booted"  # when; the real one's name is nowhere told
LAST_BOOTED = "attach-last-booted-zbe"
DENY = "deny-zbe-clone"
FORCE = "force-zbe-clone"
DESTROY = "destroy-orphan-zbes"
OPTIONS = (LAST_BOOTED, DENY)  # that the lab knows


class Environment:
    __slots__ = ("name", "parent", "active", "booted")

    def __init__(self, name: str, parent: str, active: str, booted: str) -> None:
        self.name = name
        self.parent = parent
        self.active = active == "on"
        self.booted = int(booted) if booted.isdigit() else 0


def must(*argv: str) -> None:
    status, said = run(list(argv))
    if status:
        raise OSError(said.strip())


def all_of(above: str) -> list[Environment]:
    _, said = run([ZFS, "list", "-H", "-r", "-t", "filesystem", "-o", f"name,{PARENT},{ACTIVE},{BOOTED}", above])
    rows = [line.split("\t") for line in said.splitlines()]
    return [Environment(*row) for row in rows if row[0].rpartition("/")[0] == above]


def stamp(name: str) -> None:
    """It is being booted."""
    must(ZFS, "set", f"{BOOTED}={time.time_ns()}", name)


def chosen(found: list[Environment], here: str, options: list[str]) -> Environment:
    own = [one for one in found if one.parent == here]
    return max(found if LAST_BOOTED in options or not own else own, key=lambda one: one.booted)


def attach(above: str, options: list[str]) -> list[list[str]]:
    """Have one belong to this host, and no other of it be active here; the commands that undo it. Raises OSError."""
    found = all_of(above)
    here = os.uname().nodename
    if not found:
        raise OSError("ERROR: no zone boot environment")
    one = chosen(found, here, options)
    undo = [[ZFS, "set", f"{PARENT}={one.parent}", one.name]]
    name = one.name
    if one.parent != here and DENY not in options:
        number = next(n for n in range(1, 1000) if all(e.name != f"{above}/solaris-{n}" for e in found))
        name = f"{above}/solaris-{number}"
        snapshot = f"{one.name}@solaris-{number}"
        must(ZFS, "snapshot", snapshot)
        must(ZFS, "clone", "-o", "canmount=noauto", snapshot, name)
        undo = [[ZFS, "destroy", name], [ZFS, "destroy", snapshot]]
    must(ZFS, "set", f"{PARENT}={here}", name)
    must(ZFS, "set", f"{ACTIVE}=on", name)
    for other in found:
        if other.name != name and other.parent == here and other.active:
            must(ZFS, "set", f"{ACTIVE}=off", other.name)
    return undo
