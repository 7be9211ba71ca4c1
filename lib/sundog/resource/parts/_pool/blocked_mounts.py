"""Handles the file systems of a pool whose mount points are taken, such as a backup received with `zfs receive -u`.

Such a file system does no harm until the next import, which mounts either it or the file system in use. The owner
therefore warns of it, and marks it with a user property that holds the mount point. The mark travels with the pool, and
lapses when the mount point changes. A start leaves a marked file system unmounted, and so mounts what was mounted
before. If the owner had no time to set the mark, the older file system is mounted.

The parameter `top` is a pool, or the top of a dataset tree.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence

from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.replication.store import is_in_copy, store_name
from sundog.solaris.storage import mnttab, zfs
from sundog.solaris.storage._listing import NAMES_PER_COMMAND, read_listing
from sundog.solaris.storage.mountpoints import list_contents
from sundog.solaris.storage.path_sets import PathSet, list_enclosing
from sundog.solaris.storage.zfs import ZfsFileSystem
from sundog.system.log import log
from sundog.system.run import Run

MARK = "sundog:mount-blocked"
_UNSET = "-"


def find_holder(mounts: Sequence[mnttab.Mount], path: str) -> mnttab.Mount:
    """Return the mount that contains the path."""
    by_place = {mount.place.rstrip("/"): mount for mount in mounts if not mount.in_zone}
    return next((by_place[place] for place in list_enclosing(path) if place in by_place), mnttab.Mount("", "/", ""))


def _read_marks(run: Run, top: str) -> dict[str, str]:
    """Return the mark of each file system that has or inherits one. Raises CommandFailed."""
    query = ("list", "-H", "-r", "-t", "filesystem", "-o", f"name,{MARK}", top)
    rows = read_listing(run, *query, timeout_s=zfs.QUERY_TIMEOUT_S).checked_rows()
    return {name: value for name, value in rows if value != _UNSET}


# ---- on the owner


def review_mounts(run: Run, top: str, were_mounted: Collection[str]) -> list[Problem]:
    """Bring the marks up to date, and return a problem for each blocked tree. Raises CommandFailed.

    `were_mounted` has the file systems that have been in use since the start. One of them that was unmounted, and whose
    directory has filled since, is not marked: the next start must not silently do without it.
    """
    systems = _omit_replicas(zfs.list_file_systems(run, top), top)
    waiting = zfs.find_unmounted(run, systems)
    mounts = mnttab.list_mounts(run) if waiting else []
    places = {mount.place for mount in mounts if not mount.in_zone}
    blocked = [
        dataset for dataset in waiting if dataset.mountpoint in places or list_contents(dataset.mountpoint, places)
    ]
    unused = [dataset for dataset in blocked if dataset.mountpoint in places or dataset.name not in were_mounted]
    _update_marks(run, top, systems, unused)
    trees = PathSet(dataset.name for dataset in blocked)
    return [
        _describe_blocked(dataset, mounts, dataset in unused)
        for dataset in blocked
        if not trees.has_ancestor_of(dataset.name)
    ]


def _omit_replicas(systems: Sequence[ZfsFileSystem], top: str) -> list[ZfsFileSystem]:
    """A replicated dataset in a shared pool has its own resource."""
    names = {dataset.name for dataset in systems}
    replicas = [name for name in names if name != top and store_name(name) in names]
    return [dataset for dataset in systems if not is_in_copy(dataset.name, replicas)]


def _update_marks(run: Run, top: str, systems: Sequence[ZfsFileSystem], blocked: Sequence[ZfsFileSystem]) -> None:
    """A mark that cannot be written, as on a full pool, is tried again in the next check."""
    marks = _read_marks(run, top)
    wanted = {dataset.name for dataset in blocked}
    rivalries = _find_rivalries(systems)
    # A zone can mark its own datasets.
    for file_system in (dataset for dataset in systems if dataset.mountpoint.startswith("/")):
        is_marked = marks.get(file_system.name) == file_system.mountpoint
        if is_marked and file_system.wanted and not file_system.mounted and file_system.mountpoint in rivalries:
            continue  # a stop may just have unmounted its rival
        if is_marked != (file_system.name in wanted):
            change = ["inherit", MARK] if is_marked else ["set", f"{MARK}={file_system.mountpoint}"]
            if not run([zfs.ZFS, *change, file_system.name], timeout_s=zfs.QUERY_TIMEOUT_S).ok:
                return


def _describe_blocked(system: ZfsFileSystem, mounts: Sequence[mnttab.Mount], is_marked: bool) -> Problem:
    holder = find_holder(mounts, system.mountpoint)
    if holder.place == system.mountpoint:
        what = msg("dataset {dataset} has the mount point {mountpoint}, where {other} is mounted")
    else:
        what = msg("dataset {dataset} has the mount point {mountpoint}, which contains files of {other}")
    return rate(
        CodedProblem(
            "mountpoint-in-use",
            what.format(dataset=system.name, mountpoint=system.mountpoint, other=holder.source),
            describe_remedy(system.name),
        ),
        NextStart.UNHARMED if is_marked else NextStart.MAY_FAIL,
    )


def describe_remedy(dataset: str) -> str:
    return msg("run 'zfs set canmount=noauto {dataset}', or give it another mount point", dataset=dataset)


# ---- at a start


def keep_present_mounts(run: Run, top: str) -> None:
    """Mark the rivals of what is mounted in a tree that is already in use, so that its start changes no mount.

    An existing mark stays, because the mounts may be those of an import whose start was interrupted.
    Raises CommandFailed.
    """
    rivalries = _find_rivalries(zfs.list_file_systems(run, top))
    marks = _read_marks(run, top) if rivalries else {}
    for place, rivals in rivalries.items():
        if any(dataset.mounted for dataset in rivals) and all(marks.get(dataset.name) != place for dataset in rivals):
            for rival in rivals:
                if rival.wanted and not rival.mounted:
                    run([zfs.ZFS, "set", f"{MARK}={place}", rival.name], timeout_s=zfs.QUERY_TIMEOUT_S)


def set_aside(run: Run, systems: Sequence[ZfsFileSystem]) -> list[ZfsFileSystem]:
    """Return the listing of a tree in which the blocked file systems are neither wanted nor mounted.

    If the import has mounted one of them, it is unmounted with everything below it. Raises CommandFailed.
    """
    rivalries = _find_rivalries(systems)
    if (
        not rivalries
        and all(dataset.mounted for dataset in systems if dataset.wanted)
        and not _find_copied_roots(systems, ())
    ):
        return list(systems)
    marks = _read_marks(run, systems[0].name)
    marked = {dataset.name for dataset in systems if marks.get(dataset.name) == dataset.mountpoint}
    losers = _choose_losers(run, rivalries, marked)
    losers.update(
        dataset.name for dataset in systems if dataset.name in marked and _is_still_blocked(dataset, systems, rivalries)
    )
    losers.update(_find_copied_roots(systems, losers))
    for name in sorted(losers):
        log(f"sundog: {name} is left unmounted, because its mount point is taken: zfs set canmount=noauto {name}")
    wrong = PathSet(dataset.mountpoint for dataset in systems if dataset.name in losers and dataset.mounted)
    unmounted = {
        dataset.name for dataset in systems if dataset.mounted and dataset.wanted and wrong.covers(dataset.mountpoint)
    }
    for mount in reversed(mnttab.list_mounts(run)) if unmounted else ():
        if mount.source in unmounted:
            zfs.unmount(run, mount.source)
    return [
        dataset._replace(
            wanted=dataset.wanted and dataset.name not in losers,
            mounted=dataset.mounted and dataset.name not in unmounted,
        )
        for dataset in systems
    ]


def _find_rivalries(systems: Sequence[ZfsFileSystem]) -> dict[str, list[ZfsFileSystem]]:
    """Return the mount points that an import wants for one file system, and that another has too."""
    by_place: dict[str, list[ZfsFileSystem]] = {}
    skipped = PathSet(dataset.name for dataset in systems[1:] if dataset.noauto and not dataset.mounted)
    for file_system in systems:
        if file_system.mountpoint.startswith("/") and (file_system.wanted or file_system.noauto):
            is_wanted = file_system.wanted and not skipped.covers(file_system.name)
            by_place.setdefault(file_system.mountpoint, []).append(file_system._replace(wanted=is_wanted))
    return {place: rivals for place, rivals in by_place.items() if rivals[1:] and any(rival.wanted for rival in rivals)}


def _find_copied_roots(systems: Sequence[ZfsFileSystem], losers: Collection[str]) -> list[str]:
    """Return the file systems that would be mounted as the root of an illumos zone to which they do not belong.

    The copy of a detached root keeps its mount point. After a crash, the original is a legacy mount, and so no rival.
    """
    names = {dataset.name for dataset in systems}
    zonepaths: dict[str, list[str]] = {}
    for file_system in systems:
        if f"{file_system.name}/ROOT" in names and file_system.name not in losers:
            zonepaths.setdefault(f"{file_system.mountpoint}/root", []).append(file_system.name)
    return [
        dataset.name
        for dataset in systems
        if dataset.wanted
        and dataset.mountpoint in zonepaths
        and not PathSet(zonepaths[dataset.mountpoint]).covers(dataset.name)
    ]


def _choose_losers(run: Run, rivalries: Mapping[str, Sequence[ZfsFileSystem]], marked: Collection[str]) -> set[str]:
    losers: set[str] = set()
    undecided = []
    for rivals in rivalries.values():
        unmarked = [rival for rival in rivals if rival.name not in marked]
        # A file system with canmount=noauto gets the mount point only if its rivals have been found blocked.
        candidates = [rival.name for rival in unmarked if rival.wanted] or [rival.name for rival in unmarked or rivals]
        losers.update(rival.name for rival in rivals if rival.wanted and rival.name not in candidates)
        if candidates[1:] and any(rival.wanted for rival in rivals if rival.name in candidates):
            undecided.append(candidates)
    ages = dict(_read_creation_order(run, [name for names in undecided for name in names]))
    for names in undecided:
        losers.update(sorted(names, key=lambda name: ages.get(name, 0))[1:])
    return losers


def _read_creation_order(run: Run, names: Sequence[str]) -> Iterator[tuple[str, int]]:
    for first in range(0, len(names), NAMES_PER_COMMAND):
        query = ("get", "-H", "-p", "-o", "name,value", "createtxg", *names[first : first + NAMES_PER_COMMAND])
        for name, value in read_listing(run, *query, timeout_s=zfs.QUERY_TIMEOUT_S).checked_rows():
            yield name, int(value) if value.isdigit() else 0


def _is_still_blocked(
    system: ZfsFileSystem, systems: Sequence[ZfsFileSystem], rivalries: Mapping[str, Sequence[ZfsFileSystem]]
) -> bool:
    """Judge a marked file system without a rival in its tree. Files that are in its way may not be mounted yet."""
    if system.mounted or not system.wanted or system.mountpoint in rivalries:
        return False
    above = PathSet(dataset.mountpoint for dataset in systems if dataset.wanted and not dataset.mounted)
    return above.has_ancestor_of(system.mountpoint) or bool(list_contents(system.mountpoint, frozenset()))
