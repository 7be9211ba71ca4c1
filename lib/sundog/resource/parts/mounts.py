"""The places where a pool's file systems are mounted: what is in the way there, and what may be cleared away."""

import contextlib
import os
from typing import AbstractSet, Sequence

from sundog.errors import ConfigProblem
from sundog.resource.parts.holding import POOLS
from sundog.solaris import smf
from sundog.solaris.log import log
from sundog.solaris.run import Run
from sundog.solaris.storage import mnttab, zfs
from sundog.solaris.storage.pooldisks import is_below

SHOWN = 3
#: OmniOS says so in the place of a zone itself when it boots without the zone's pool: each host that has crashed with
#: one does that (svc-zones, sysboot; omniosorg/pkg5, shared/log.ksh).
TRACE = "/log/zone.log"


class PlaceTaken(ConfigProblem):
    """Something is in a place where a file system is to be mounted: it would be hidden, so ZFS refuses."""


def complete(run: Run, pool: str) -> list[str]:
    """Mount what an import should mount and is not mounted. Returns the names of all such file systems, sorted.

    Raises PlaceTaken, CommandFailed.
    """
    systems = zfs.file_systems(run, pool)
    mounted = {one.name for one in systems if one.wanted and one.mounted}
    lacking = zfs.unmounted(run, systems)
    if not lacking:
        return sorted(mounted)
    places = [one.mountpoint for one in lacking]
    # Where the upper one could not be mounted, ZFS has made folders in its place, and mounted the lower ones there.
    lower = [one for one in systems if one.mounted and any(is_below(one.mountpoint, place) for place in places)]
    guests = [
        one
        for one in mnttab.mounts(run)
        if any(is_below(one.place, place) for place in places) and _is_clusters(run, pool, one)
    ]
    for place in places:
        refuse_taken(run, pool, place, [*(one.mountpoint for one in systems), *(one.place for one in guests)])
    moved: list[str] = []
    try:
        for guest in sorted(guests, key=lambda one: one.place, reverse=True):
            zfs.unmount(run, guest.source)
            moved.insert(0, guest.source)
        for one in sorted(lower, key=_place, reverse=True):
            zfs.unmount(run, one.name)
        for one in sorted([*lacking, *lower], key=_place):
            clear(one.mountpoint)
            try:
                zfs.mount(run, one.name)
                mounted.add(one.name)
            except zfs.LeftOut as left:
                log(f"sundog: {one.name} is left out: {left.what}")
    finally:
        for name in moved:
            zfs.mount(run, name)
    return sorted(mounted)


def _is_clusters(run: Run, pool: str, one: mnttab.Mount) -> bool:
    """Is it of another pool of a group, which has been faster to start?"""
    other = one.source.partition("/")[0]
    return one.kind == "zfs" and other != pool and other in smf.each(run, "sundog/pool", POOLS).values()


def _place(one: zfs.FileSystem) -> str:
    return one.mountpoint


def refuse_taken(run: Run, pool: str, place: str, own: Sequence[str] = ()) -> None:
    """Raises PlaceTaken if anything but empty folders, and what is mounted of the pool itself, is in the place."""
    mounted = mnttab.mounts(run)
    for one in mounted:
        if one.place in own or one.place == place or not is_below(one.place, place):
            continue
        pools = one.kind == "zfs"
        other = one.source.partition("/")[0] if pools else one.source
        raise PlaceTaken(
            f"{place}, where pool {pool} is to be mounted, has {one.place} of {'pool ' if pools else ''}{other} in it",
            f"give one another place: zfs set mountpoint=PLACE {one.source}" if pools else f"umount {one.place}",
        )
    things = contents(place, frozenset(one.place for one in mounted))
    if things:
        more = f" and {len(things) - SHOWN} more" if len(things) > SHOWN else ""
        raise PlaceTaken(
            f"{place}, where pool {pool} is to be mounted, is not empty on this host: it has "
            f"{', '.join(things[:SHOWN])}{more}",
            f"look at it and move it away: ls -la {place}",
        )


def contents(place: str, mounted: AbstractSet[str]) -> list[str]:
    """What is in a folder, without empty folders, traces and what is mounted below it; by the paths within."""
    found: list[str] = []
    for path, folders, files in os.walk(place):
        folders[:] = sorted(name for name in folders if os.path.join(path, name) not in mounted)
        links = [name for name in folders if os.path.islink(os.path.join(path, name))]
        found += [
            os.path.relpath(os.path.join(path, name), place)
            for name in sorted([*files, *links])
            if not os.path.join(path, name).endswith(TRACE)
        ]
        if len(found) > 100:
            break
    return found


def clear(place: str) -> None:
    """Remove traces and the empty folders in a place that has nothing else."""
    for path, _, files in os.walk(place, topdown=False):
        for trace in [name for name in files if os.path.join(path, name).endswith(TRACE)]:
            os.unlink(os.path.join(path, trace))
        if path != place:
            with contextlib.suppress(OSError):
                os.rmdir(path)
