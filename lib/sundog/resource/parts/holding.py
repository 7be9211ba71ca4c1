"""Who would hold up the stop of a pool or a zone: whoever uses its file systems.

Before a stop what the cluster's own resources have begun and mounted is left out, as it stops with them; after one that
has failed `everybody` is named.
"""

from typing import Collection, Sequence

from sundog.errors import SundogError
from sundog.solaris import contract, smf
from sundog.solaris.host import Host
from sundog.solaris.run import CommandFailed
from sundog.solaris.storage import mnttab, units, users
from sundog.solaris.storage.pooldisks import is_below
from sundog.words import decoded

OURS = "svc:/system/sundog/"
SERVICES = OURS + "resource/service:*"
POOLS = OURS + "resource/zpool:*"
RESOURCES = OURS + "resource/*"
MOST = 5


def processes(host: Host, places: Sequence[str], everybody: bool = False) -> list[str]:
    """ "process 312 (sh) of ann sits in /tank/home", for each of them. Raises SundogError."""
    found = users.users(host.run, places)
    if found and not everybody:
        owners = contract.owners(host.run)
        switched = smf.each(host.run, "sundog/fmri", SERVICES).values()
        # What is in a zone stops with it; what has no service at all was begun by the kernel.
        found = [
            one
            for one in found
            if one.pid not in owners
            or owners[one.pid]
            and not owners[one.pid].startswith(OURS)
            and owners[one.pid] not in switched
        ]
    known = users.names(host.run, [one.pid for one in found])
    named = [
        f"process {one.pid}{f' ({known[one.pid]})' if one.pid in known else ''}"
        f"{f' of {one.login}' if one.login else ''} {one.how} {one.place}"
        for one in found
    ]
    return [*named[:MOST], f"{len(named) - MOST} more processes use it"] if len(named) > MOST + 1 else named


def mounts(host: Host, places: Sequence[str], pool: str, everybody: bool = False) -> list[str]:
    """What else is mounted in the places of a pool, or shows them elsewhere. Raises SundogError."""
    within = [
        one
        for one in mnttab.mounts(host.run)
        if one.place not in places
        and not one.in_zone
        and any(is_below(one.source if one.kind == "lofs" else one.place, place) for place in places)
    ]
    ours = within and not everybody
    pools = [pool, *(smf.each(host.run, "sundog/pool", POOLS).values() if ours else ())]
    lower: Collection[str] = given(host, "mountpoint") if ours else ()
    return [
        f"{one.source} is mounted on {one.place} ({one.kind})"
        for one in within
        if (one.kind != "zfs" or one.source.partition("/")[0] not in pools) and one.place not in lower
    ]


def volumes(host: Host, pool: str, everybody: bool = False) -> list[str]:
    """The pool's volumes that COMSTAR serves, each with how to end that. Raises SundogError."""
    served = units.of(host.run, pool)
    lists = given(host, "volumes") if served and not everybody else ()
    ours = {volume for text in lists for volume in text.split(",")}
    return [
        f"{volume} is served as logical unit {unit}, until stmfadm delete-lu -k {unit}"
        for volume, unit in served.items()
        if volume not in ours
    ]


def given(host: Host, key: str) -> set[str]:
    """What the cluster's resources have for a key of cluster.yaml. Raises CommandFailed."""
    try:
        return {decoded(value) for value in smf.each(host.run, f"sundog/{key}", RESOURCES).values()}
    except CommandFailed as failed:
        if failed.done.timed_out or "Couldn't find property" not in failed.done.err:
            raise
        return set()


def below(host: Host, path: str) -> list[str]:
    """The file systems of ZFS that are mounted at a path or below it. Raises SundogError."""
    return [one.place for one in mnttab.mounts(host.run) if one.kind == "zfs" and is_below(one.place, path)]


def of_pool(host: Host, pool: str) -> list[str]:
    """Where a pool is mounted. Not as zfs(8) has it: the mount point of what a zone was given is one within that zone,
    and the host may have a place of that name, as /export/home. Raises SundogError."""
    return [
        one.place
        for one in mnttab.mounts(host.run)
        if one.kind == "zfs" and one.source.partition("/")[0] == pool and not one.in_zone
    ]


def sentence(host: Host, places: Sequence[str]) -> str:
    """The processes as the end of an error's sentence; "" if there are none, or nobody can tell."""
    try:
        named = processes(host, places, everybody=True)
    except SundogError as error:
        # Busy is what the operator must know first.
        return f" (by whom could not be found out: {error.what})"
    return f" ({', '.join(named)})" if named else ""
