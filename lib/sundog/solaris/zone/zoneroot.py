"""The file systems that a zone of illumos has as its root, one for each boot environment of a host (beadm(8)).

Brands ipkg, lipkg and sparse keep them as ROOT/NAME below the zonepath's. A detached one is mounted with its pool; an
attached one only by the scripts of its brand, and only for the boot environment that it belongs to (omniosorg/pkg5,
src/brand/ipkg/common.ksh).
"""

from typing import NamedTuple

from sundog.errors import SundogError
from sundog.solaris.run import CommandFailed, Run
from sundog.solaris.storage.zfs import LOOK_S, MOUNT_S, ZFS

MOUNT = "/usr/sbin/mount"
ACTIVE = "org.opensolaris.libbe:active"
OWNER = "org.opensolaris.libbe:parentbe"
#: Of ROOT, and so of all below it: the boot environment that a zone of the cluster was last attached by.
LAST = "sundog:parentbe"


class RootUnknown(SundogError):
    """It cannot be told which of several roots the zone has run on."""


class Root(NamedTuple):
    name: str
    mounted: bool  # at ZONEPATH/root
    active: bool  # of its boot environment's roots this is the one to boot from
    owner: str  # the uuid of a boot environment
    last: str


def roots(run: Run, zonepath: str) -> list[Root]:
    """None for a zone of another brand, or where nothing is at its path. Raises CommandFailed."""
    found = run([ZFS, "list", "-H", "-o", "name,mountpoint", zonepath, f"{zonepath}/root"], timeout_s=LOOK_S)
    places = [line.split("\t") for line in found.out.splitlines()]  # of one file system there is one line
    if not places or places[0][1] != zonepath:
        return []
    above = places[0][0]
    at_root = places[-1][0]
    done = run(
        [ZFS, "list", "-H", "-r", "-t", "filesystem", "-o", f"name,{ACTIVE},{OWNER},{LAST}", f"{above}/ROOT"],
        timeout_s=LOOK_S,
    )
    if not done.ok:
        if "does not exist" in done.said:
            return []
        raise CommandFailed(done)
    rows = [line.split("\t") for line in done.out.splitlines()]
    return [
        Root(name, name == at_root, active == "on", owner, last)
        for name, active, owner, last in rows
        if name.rpartition("/")[0] == f"{above}/ROOT"
    ]


def mount_last(run: Run, zonepath: str) -> None:
    """Have the root mounted that the zone last ran on, as an attach wants it. Raises RootUnknown, CommandFailed."""
    known = roots(run, zonepath)
    if not known or any(root.mounted for root in known):
        return
    # A host's update clones the root for its next boot environment: that one is active too.
    active = [root for root in known if root.active]
    chosen = [root for root in active if root.owner == root.last] or active
    if len(chosen) != 1:
        raise RootUnknown(
            f"{zonepath}/root could be any of {', '.join(root.name for root in chosen or known)}",
            f"import its pool and have {ACTIVE} on for the one that it last ran on, off for the others",
        )
    _must(run, MOUNT, "-F", "zfs", chosen[0].name, f"{zonepath}/root")


def keep(run: Run, zonepath: str) -> None:
    """After an attach: remember whose the mounted root is, and let no other one be booted. Raises CommandFailed."""
    known = roots(run, zonepath)
    for own in [root for root in known if root.mounted]:
        _must(run, ZFS, "set", f"{LAST}={own.owner}", own.name.rpartition("/")[0])
        for other in [root for root in known if root.active and root != own]:
            _must(run, ZFS, "set", f"{ACTIVE}=off", other.name)


def _must(run: Run, *argv: str) -> None:
    done = run(argv, timeout_s=MOUNT_S)
    if not done.ok:
        raise CommandFailed(done)
