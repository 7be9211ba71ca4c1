"""Determines which devices of a pool are current, and whether a host may import the pool from those it sees (rule 15).

ZFS acknowledges a write that has reached either half of a mirror. It also imports a half that has missed writes without
complaint, because only the other half has a record of them. The owner therefore determines which devices are current
(`current_devices`), the ledger stores that list, and every start compares it with the labels that its host reads
(`judge_import`).

The record follows a failure, and an owner that is cut off cannot make it at all. After an owner was lost, it may thus
have gone on writing to any devices that the next host does not see, except those that the record rules out. Without a
record, none is ruled out. If those devices cover a vdev, its visible devices are *unconfirmed*: nothing on them tells
whether they lack acknowledged writes.

Both functions work on one top-level vdev at a time. A set of devices covers a vdev if ZFS could read all data from that
set: one device of a mirror, or all but `parity` devices of a raidz.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from typing import NamedTuple

from sundog.core.ledger.device_tags import Tags, device_tag, join_tags, vdev_tags

#: An uberblock: its transaction group, and a checksum of the data that it points to.
Uberblock = tuple[int, int]


class Vdev(NamedTuple):
    """A device, or a mirror, raidz, spare or replacing vdev. `parity` is 0 for all but raidz."""

    guid: int
    children: tuple["Vdev", ...] = ()
    parity: int = 0


class DeviceLabel(NamedTuple):
    """The ZFS label of a device. `tree` is its top-level vdev at the time when the label was last written."""

    path: str
    pool: str
    pool_guid: str
    guid: int
    vdev: int  # the id of the top-level vdev
    tree: Vdev
    uberblocks: frozenset[Uberblock]
    written_at: int  # seconds since 1970
    names: tuple[tuple[int, str], ...] = ()  # the GUIDs of `tree`, with their names on the host that wrote the label
    pool_vdevs: tuple[int, ...] = ()  # the ids of the pool's top-level vdevs at that time; none if unknown

    @property
    def head(self) -> Uberblock:
        """The newest uberblock on the device."""
        return max(self.uberblocks, default=(0, 0))


class DeviceState(NamedTuple):
    """A device of an imported pool that ZFS writes to and does not resilver."""

    label: DeviceLabel
    has_errors: bool = False  # a write has failed since the last `zpool clear`
    is_failing: bool = False  # a write has failed since the previous check
    is_settled: bool = True  # it has been healthy for so long that no resilver can be pending


class ImportVerdict(NamedTuple):
    """The result of judging a pool's devices.

    The pool may be imported from `usable` if `stale`, `diverged` and `unconfirmed` are empty.
    """

    usable: tuple[DeviceLabel, ...]
    stale: tuple[DeviceLabel, ...]  # the stale devices of the vdevs that the visible current devices do not cover
    diverged: tuple[DeviceLabel, ...]  # not current, but ZFS would prefer them to the current devices
    unconfirmed: tuple[DeviceLabel, ...] = ()  # a lost owner may have written to missing devices, and not to these

    @property
    def behind(self) -> tuple[DeviceLabel, ...]:
        """The devices that lack acknowledged writes, or may."""
        return self.stale + self.unconfirmed


def leaf_guids(vdev: Vdev) -> list[int]:
    return [guid for child in vdev.children for guid in leaf_guids(child)] if vdev.children else [vdev.guid]


def covers(vdev: Vdev, guids: Collection[int]) -> bool:
    """Return whether ZFS could read all data of the vdev from these devices."""
    if not vdev.children:
        return vdev.guid in guids
    needed = len(vdev.children) - vdev.parity if vdev.parity else 1
    return sum(covers(child, guids) for child in vdev.children) >= needed


def newest_label(labels: Iterable[DeviceLabel]) -> DeviceLabel:
    return max(labels, key=lambda label: label.head)


def _by_vdev[Item](items: Iterable[Item], vdev_of: Callable[[Item], int]) -> dict[int, list[Item]]:
    grouped: dict[int, list[Item]] = {}
    for item in items:
        grouped.setdefault(vdev_of(item), []).append(item)
    return grouped


def _merge_tags(tags: Tags, changes: dict[int, str]) -> Tags:
    merged = {**dict(enumerate(tags)), **changes}
    return tuple(merged.get(vdev, "") for vdev in range(max(merged, default=-1) + 1))


# ---- on the owner


def current_devices(previous: Tags, devices: Sequence[DeviceState]) -> Tags:
    """Return the devices that are current now.

    A vdev that its working devices do not cover keeps its previous record.
    """
    changes = {}
    for vdev, states in _by_vdev(devices, lambda state: state.label.vdev).items():
        guids = _current_of_vdev(vdev_tags(previous, vdev), states)
        if guids:
            changes[vdev] = join_tags(guids)
    return _merge_tags(previous, changes)


def _current_of_vdev(previous: Collection[str], states: Sequence[DeviceState]) -> list[int]:
    """Choose the most trustworthy set that covers the vdev. The pool is still running, so some set has its writes."""

    def was_current(state: DeviceState) -> bool:
        return not previous or device_tag(state.label.guid) in previous

    taking_writes = [state for state in states if not state.is_failing]
    choices = (
        [state for state in states if not state.has_errors and (was_current(state) or state.is_settled)],
        [state for state in taking_writes if was_current(state)],
        taking_writes,
    )
    tree = newest_label(state.label for state in states).tree
    candidates = ([state.label.guid for state in choice] for choice in choices)
    return next((guids for guids in candidates if covers(tree, guids)), [])


def catching_up_devices(current: Tags, labels: Iterable[DeviceLabel]) -> Tags:
    """Return those of these devices, which take writes without errors, that are not current yet."""
    behind = (label for label in labels if device_tag(label.guid) not in vdev_tags(current, label.vdev))
    by_vdev = _by_vdev(behind, lambda label: label.vdev)
    return _merge_tags((), {vdev: join_tags(label.guid for label in own) for vdev, own in by_vdev.items()})


# ---- before an import


def is_current(label: DeviceLabel, tags: Collection[str]) -> bool:
    """Return whether the device holds every write that the ledger knows of (rule 15).

    An unmirrored device is current whatever its GUID, because no pool can continue without it, and `zpool detach` gives
    the last device of a mirror a new GUID.
    """
    return device_tag(label.guid) in tags or not label.tree.children


def judge_import(
    current: Tags, labels: Sequence[DeviceLabel], written: Tags | None = None, dropped: Collection[int] = ()
) -> ImportVerdict:
    """Judge the visible devices of one pool.

    If its last owner was lost, `written` has the devices on which that owner may have ended; in a vdev without tags,
    that is any device. The pool itself has `dropped` some GUIDs, which therefore do not count as missing.

    A vdev that has too few devices, none of them stale, is left for ZFS to refuse.
    """
    usable: list[DeviceLabel] = []
    stale: list[DeviceLabel] = []
    diverged: list[DeviceLabel] = []
    unconfirmed: list[DeviceLabel] = []
    for vdev, visible in _by_vdev(labels, lambda label: label.vdev).items():
        tags = vdev_tags(current, vdev)
        good = [label for label in visible if not tags or is_current(label, tags)]
        best = newest_label(good or visible)
        members = [label for label in visible if label.guid in leaf_guids(best.tree)]
        others = [label for label in members if label not in good]
        usable += members
        if covers(best.tree, [label.guid for label in good]):
            diverged += [label for label in others if has_diverged(label, best)]
            missing = set() if written is None else _possibly_written(best.tree, vdev_tags(written, vdev))
            missing.difference_update(dropped, (label.guid for label in visible))
            if covers(best.tree, missing) and (tags or not _is_removed(vdev, labels)):
                unconfirmed += members
        else:
            stale += others
    return ImportVerdict(tuple(usable), tuple(stale), tuple(diverged), tuple(unconfirmed))


def _is_removed(vdev: int, labels: Sequence[DeviceLabel]) -> bool:
    """A device that was missing when its vdev was removed keeps its label."""
    present = newest_label(labels).pool_vdevs
    return bool(present) and vdev not in present


def _possibly_written(tree: Vdev, tags: Collection[str]) -> set[int]:
    return {guid for guid in leaf_guids(tree) if not tags or device_tag(guid) in tags}


def is_covered(current: Tags, labels: Sequence[DeviceLabel]) -> bool:
    """Return whether the current devices among these cover every recorded vdev, whatever other devices the
    pool uses.
    """
    good = _by_vdev(
        (label for label in labels if is_current(label, vdev_tags(current, label.vdev))), lambda label: label.vdev
    )
    return all(
        vdev in good and covers(newest_label(good[vdev]).tree, [label.guid for label in good[vdev]])
        for vdev, tags in enumerate(current)
        if tags
    )


def has_diverged(label: DeviceLabel, current: DeviceLabel) -> bool:
    """Return whether the device is ahead of the current one on another history.

    ZFS prefers the highest transaction group.
    """
    return label.head[0] >= current.head[0] and current.head not in label.uberblocks


def tags_after_accepting(current: Tags, verdict: ImportVerdict) -> Tags:
    """Return the devices that count as current once an operator has accepted the loss that this verdict shows."""
    behind = {label.vdev for label in verdict.behind}
    usable = _by_vdev(verdict.usable, lambda label: label.vdev)
    return _merge_tags(current, {vdev: join_tags(label.guid for label in usable[vdev]) for vdev in behind})


def abandoned_guids(verdict: ImportVerdict) -> list[int]:
    """Return the GUIDs of the missing devices in the vdevs with stale or unconfirmed ones.

    After an accepted loss they hold another history.
    """
    present = {label.guid for label in verdict.usable}
    trees = [newest_label(labels).tree for labels in _by_vdev(verdict.behind, lambda label: label.vdev).values()]
    return [guid for tree in trees for guid in leaf_guids(tree) if guid not in present]


def belongs_to_pool(label: DeviceLabel, current: Tags) -> bool:
    """Return whether the device has shared a vdev with a current device. The result survives `zpool reguid`."""
    return not vdev_tags(current, label.vdev).isdisjoint(map(device_tag, (label.tree.guid, *leaf_guids(label.tree))))
