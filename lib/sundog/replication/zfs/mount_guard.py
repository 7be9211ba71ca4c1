"""Lets the zfs command change a standby's copy without mounting it, and without refusing the datasets of a zone.

After a rename, or a change of a mount point or share, the command mounts every affected file system that is shared, or
whose mount point was `legacy` or `none` (libzfs_changelist.c, changelist_postfix). It refuses the same changes for a
dataset with zoned=on. The guard therefore sets canmount=noauto and zoned=off for the duration of the change.

It first notes the real values in a user property of the dataset. After a crash, the next reading of the tree finds
that note and restores them.
"""

import contextlib
import os
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager
from typing import NamedTuple

from sundog import directories
from sundog.replication.zfs._queries import query_zfs
from sundog.replication.zfs.invocation import call_zfs
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.system.lock import exclusive_lock

#: Holds words such as "canmount=on zoned=on". An empty value stands for an inherited one.
NOTE = "sundog:restore"
LOCK_FILE = os.path.join(directories.RUN, directories.PRIVATE, "zfs-notes.lock")
_RESTORABLE = ("zoned=on", "zoned=", "canmount=on")


class MountState(NamedTuple):
    """The properties of a file system that decide whether the command mounts it."""

    name: str
    origin: str
    canmount: str
    zoned: str
    mounted: str
    sharenfs: str
    sharesmb: str
    mountpoint: str

    @property
    def is_shared(self) -> bool:
        return (self.sharenfs, self.sharesmb) != ("off", "off")


def lock_notes() -> AbstractContextManager[bool]:
    """Hold this lock while a note is in use, so that no reader takes the note for the remains of a crash."""
    return exclusive_lock(LOCK_FILE, wait=True)


def affects_mounts(prop: str) -> bool:
    return ":" not in prop and (prop in ("mountpoint", "zoned") or prop.startswith("share"))


def read_mount_states(top: str) -> list[MountState]:
    """Return the datasets from `top` down, parents first. A volume has "-" for most properties."""
    query = ("list", "-H", "-r", "-t", "filesystem,volume", "-o", ",".join(MountState._fields), top)
    return [MountState(*row) for row in query_zfs("list", top, *query)]


class RenameSeries:
    """One listing of a pool, for renames that follow each other with no other change in between.

    A clone can be anywhere in the pool. Keeping a tree aside renames each of its datasets, so a listing for each rename
    would take quadratic time.
    """

    def __init__(self) -> None:
        self._states: dict[str, MountState] = {}
        self._dependents: dict[str, set[str]] = defaultdict(set)  # the children and clones of each dataset

    def find_dependents(self, top: str) -> list[MountState]:
        """Return the datasets that a rename of `top` affects, parents first."""
        if not self._states:
            self._add(read_mount_states(top.partition("/")[0]))
        found = {}
        waiting = [top]
        while waiting:
            name = waiting.pop()
            if name in self._states and name not in found:
                found[name] = self._states[name]
                waiting += self._dependents[name]
        return sorted(found.values())

    def record_rename(self, top: str, new_top: str) -> None:
        """Follow a rename. Mount points keep their old paths, because only `legacy` and `none` matter to the guard."""
        renamed = []
        for state in self.find_dependents(top):
            del self._states[state.name]
            for name in _parent_and_origin(state):
                self._dependents[name].discard(state.name)
            origin, separator, snapshot = state.origin.partition("@")
            new_origin = _rename(origin, top, new_top) + separator + snapshot
            renamed.append(state._replace(name=_rename(state.name, top, new_top), origin=new_origin))
        self._add(renamed)
        if top.rpartition("/")[0] != new_top.rpartition("/")[0]:
            self._add(read_mount_states(new_top))  # they inherit from another parent

    def _add(self, states: Iterable[MountState]) -> None:
        for state in states:
            self._states[state.name] = state
            for name in _parent_and_origin(state):
                self._dependents[name].add(state.name)


def _parent_and_origin(state: MountState) -> tuple[str, str]:
    return state.name.rpartition("/")[0], state.origin.partition("@")[0]


@contextlib.contextmanager
def guard_mounts(
    top: str, states: list[MountState], *, adds_share: bool = False, lifts_zoned: bool = True, new_name: str = ""
) -> Iterator[None]:
    """Guard a change of `top` that affects `states`. `new_name` is the name of `top` after a successful change."""
    may_all_mount = adds_share or any(state.name == top and state.mountpoint in ("legacy", "none") for state in states)
    zoned = _find_zoned_roots(top, states) if lifts_zoned else {}
    notes = {}
    for state in states:
        words = [zoned[state.name]] if state.name in zoned else []
        if state.canmount == "on" and state.mounted != "yes" and (may_all_mount or state.is_shared):
            words.append("canmount=on")
        if words:
            notes[state.name] = " ".join(words)
    if not notes:
        yield
        return
    with lock_notes():
        noted = {}
        try:
            for name, note in notes.items():
                _set(name, f"{NOTE}={note}")
                noted[name] = note
                if "canmount=on" in note:
                    _set(name, "canmount=noauto")
            for name in zoned:
                _set(name, "zoned=off")
            yield
            if new_name:
                noted = {_rename(name, top, new_name): note for name, note in noted.items()}
        finally:
            restore(noted)


def restore(notes: dict[str, str]) -> None:
    """Restore the noted properties of datasets, which are in the order parents first, and remove the notes."""
    for setting in _RESTORABLE:
        for name in _names_with(setting, notes):
            if setting.endswith("="):
                call_zfs("restore a property of", name, "inherit", setting[:-1], name)
            else:
                _set(name, setting)
    for name in notes:
        call_zfs("restore a property of", name, "inherit", NOTE, name)


def _names_with(setting: str, notes: dict[str, str]) -> Iterable[str]:
    return (name for name, note in notes.items() if setting in note.split())


def _find_zoned_roots(top: str, states: list[MountState]) -> dict[str, str]:
    """Return the datasets that need zoned=off so that none of `states` is zoned, each with its word for the note."""
    zoned = dict.fromkeys(state.name for state in states if state.zoned == "on")
    if not zoned:
        return {}
    local = set(call_zfs("read", top, "get", "-H", "-s", "local,received", "-o", "name", "zoned", *zoned).splitlines())
    return {
        name: "zoned=on" if name in local else "zoned="
        for name in zoned
        if name in local or name.rpartition("/")[0] not in zoned
    }


def _rename(name: str, top: str, new_top: str) -> str:
    return new_top + name[len(top) :] if is_in_tree(name, top) else name


def _set(name: str, setting: str) -> None:
    call_zfs("set a property of", name, "set", setting, name)
