"""dataset: one file system of a pool, mounted when its turn comes and not with the pool, with a quota of its own.

canmount=noauto keeps an import from mounting it; what is below it goes up and down with it. One that is not there is
not made: an empty one in the place of a database would be worse than none.
"""

import time
from typing import Annotated, Mapping, NamedTuple, Optional

from sundog.config.fields import Field, Size, strangers
from sundog.errors import ConfigProblem
from sundog.kinds import Activity, Condition, Permit, Problem, State
from sundog.resource.parts import mounting, mounts
from sundog.resource.parts.mounting import Mountpoint
from sundog.solaris.host import Host
from sundog.solaris.log import log
from sundog.solaris.run import CommandFailed
from sundog.solaris.storage import mnttab, zfs, zpool

TITLE = "file system of a pool"
EXAMPLE = "{type: dataset, dataset: shopweb/orders, quota: 200G}"
STARTING = "is being mounted"
STOPPING = "is being unmounted"
CARRIES = True

ASKED = "canmount,mountpoint,quota"


class DatasetMissing(ConfigProblem):
    """The pool has no such file system, or is not here."""


class DatasetName(Field):
    """POOL/NAME, of a file system below the pool's own."""

    kind = "the name of a file system of ZFS"
    example = "shopweb/orders"
    exclusive = "dataset"

    @classmethod
    def objection(cls, text: str) -> str:
        parts = text.split("/")
        if len(parts) < 2 or not all(parts):
            return "it is not POOL/NAME"
        return strangers(text, "/_-.:")

    @property
    def pool(self) -> str:
        return self.partition("/")[0]

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        above = (self.rsplit("/", levels)[0] for levels in range(1, self.count("/")))
        return (*(("dataset", name) for name in above), ("pool", self.pool))


class Params(NamedTuple):
    dataset: Annotated[DatasetName, "its name, with its pool's"]
    mountpoint: Annotated[Optional[Mountpoint], "where it is mounted", "as its property says"] = None
    quota: Annotated[Optional[Size], "the most that it may hold, with all below it", "as its property says"] = None


def start(host: Host, p: Params, permit: Permit) -> None:
    """Set what the configuration says, mount it and what is below. Raises DatasetMissing, PlaceTaken, CommandFailed."""
    has = properties(host, p)
    for name, value in wanted_properties(p, has).items():
        if has[name] != value:
            done = host.run([zfs.ZFS, "set", f"{name}={value}", p.dataset], timeout_s=zfs.MOUNT_S)
            if name == "quota" and "less than current used" in done.said:  # no other host could set it either
                log(f"sundog: {p.dataset} holds more than {p.quota} and keeps its quota; raise that of the resource")
            elif not done.ok:
                raise CommandFailed(done)
    systems = zfs.file_systems(host.run, p.dataset)
    if not systems[0].mounted:
        # An import has mounted what is below it, in folders that are in the way now.
        for one in reversed(systems[1:]):
            if one.mounted:
                zfs.unmount(host.run, one.name)
        mounts.refuse_taken(host.run, p.dataset.pool, systems[0].mountpoint)
        mounts.clear(systems[0].mountpoint)
        zfs.mount(host.run, p.dataset)
        systems = zfs.file_systems(host.run, p.dataset)
    for one in zfs.mountable(host.run, systems):
        if one.name != p.dataset:
            zfs.mount(host.run, one.name)
    # zfs mount does not share what sharenfs and sharesmb ask for, as an import does.
    for wrong in zfs.share(host.run, p.dataset):
        log(f"sundog: {wrong}")


def wanted_properties(p: Params, has: Mapping[str, str]) -> dict[str, str]:
    """Raises ConfigProblem."""
    wanted = {
        "canmount": "noauto",
        "mountpoint": p.mountpoint or has["mountpoint"],
        "quota": str(p.quota.bytes) if p.quota is not None else has["quota"],
    }
    if not wanted["mountpoint"].startswith("/"):
        raise ConfigProblem(
            f"{p.dataset} has no place to be mounted: its mountpoint is {wanted['mountpoint']}",
            "give the resource a mountpoint",
        )
    return wanted


def check_start(host: Host, p: Params, files: Mapping[str, str]) -> None:
    """Raises DatasetMissing, ConfigProblem, CommandFailed."""
    wanted_properties(p, properties(host, p))


def properties(host: Host, p: Params) -> dict[str, str]:
    """Those of ASKED. Raises DatasetMissing, CommandFailed."""
    done = host.run([zfs.ZFS, "get", "-H", "-p", "-o", "property,value", ASKED, p.dataset], timeout_s=zfs.LOOK_S)
    if not done.ok and "does not exist" in done.said:
        raise DatasetMissing(
            f"this host has no file system {p.dataset}",
            f"have the resource need that of pool {p.dataset.pool}; if it was never made: zfs create {p.dataset}",
        )
    if not done.ok:
        raise CommandFailed(done)
    rows = (line.split("\t") for line in done.out.splitlines())
    return {"quota": "0", **{row[0]: row[1] for row in rows if len(row) == 2}}


def stop(host: Host, p: Params) -> None:
    """Unmount it with what is below. Raises FileSystemBusy, which names who uses it, CommandFailed."""
    for one in reversed(here(host, p)):
        for pause_s in (*mounting.BUSY_PAUSES_S, None):
            try:
                zfs.unmount(host.run, one.source)
                break
            except CommandFailed as failed:
                if "busy" not in failed.done.said.lower():
                    raise
                if pause_s is None:
                    raise mounting.busy(host, one.source, one.place, p.dataset.pool) from None
            time.sleep(pause_s)


def here(host: Host, p: Params) -> list[mnttab.Mount]:
    """It and what is below it, as far as it is mounted, by the mount table alone. Raises CommandFailed."""
    return [
        one
        for one in mnttab.mounts(host.run)
        if one.kind == "zfs" and not one.in_zone and f"{one.source}/".startswith(f"{p.dataset}/")
    ]


def probe(host: Host, p: Params) -> State:
    found = next((one for one in here(host, p) if one.source == p.dataset), None)
    if found is None:
        return State(Condition.OFFLINE, f"{p.dataset} is not mounted")
    if p.mountpoint is not None and found.place != p.mountpoint:
        return State(Condition.FAILED, f"{p.dataset} is mounted on {found.place}, not {p.mountpoint}")
    return mounting.look(host, found.source, found.place)


def holders(host: Host, p: Params) -> list[str]:
    return [
        text
        for one in here(host, p)
        if one.source == p.dataset
        for text in mounting.holders(host, one.place, p.dataset.pool)
    ]


def leaves(p: Params) -> Problem:
    """The pool's start does not undo it: to find it there would cost each start of each pool a command."""
    return Problem(
        f"{p.dataset} is no resource any more and keeps canmount=noauto: it will not be mounted, and what "
        "uses it will find an empty folder",
        f"first, where its pool is imported: zfs set canmount=on {p.dataset}",
    )


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    """Is it mounted here? A pool of that name with another GUID, or of the host's own, does not count."""
    guid = known.get(f"pool {p.dataset.pool}")
    mounted = here(host, p)
    pool = zpool.pools(host.run).get(p.dataset.pool) if mounted and guid else None
    if pool is None or pool.guid != guid:
        return None
    return Activity(
        f"{mounted[0].source} is mounted on {mounted[0].place}", f"zfs unmount {mounted[0].source}", adoptable=True
    )


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Only whether its place is free: the pool, which has all else, is elsewhere."""
    found = mounting.there(host, p.mountpoint) if p.mountpoint is not None else None
    if found is None:
        return []
    return [
        Problem(f"{found.source} is mounted on {found.place} here, where {p.dataset} is to be", f"umount {found.place}")
    ]
