"""Keeps a pool from being imported from stale devices alone (rule 15; core/group/staleness.py decides).

Labels are only read, so nothing is written to a device that is refused.
"""

import os
import time
from typing import Mapping, NamedTuple, Sequence

from sundog.core.group import staleness
from sundog.core.group.staleness import Label, Verdict
from sundog.core.ledger import devices
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import own_group
from sundog.resource.parts import poollabels
from sundog.solaris.log import log
from sundog.solaris.run import Run
from sundog.solaris.storage import pooldisks, poolstatus, zpool

_NAMED = 3  # devices in a message


class PoolStale(ConfigProblem):
    """The devices that this host sees lack writes that the pool has acknowledged."""


class PoolDiverged(ConfigProblem):
    """The pool's devices hold two histories, and ZFS would choose the one that is not current."""


class LabelUnreadable(SundogError):
    """The pool uses a device of which it is not known whether it is current."""


class Selection(NamedTuple):
    """The devices to import from. `has_outsiders`: former devices of the pool are visible, and must be kept out."""

    labels: Sequence[Label]
    has_outsiders: bool
    is_stale: bool  # and accepted by an operator

    def folder(self) -> str:
        """What `zpool import` may search; "" for all devices. Raises OSError."""
        return pooldisks.link(self.labels[0].pool_guid, disk_names(self.labels)) if self.has_outsiders else ""


class PoolCheck:
    """The checks of one pool that has a record. `known` is that of the permit or of the preflight check."""

    def __init__(self, run: Run, pool: str, known: Mapping[str, str]) -> None:
        self._run = run
        self._pool = pool
        self._guid = known.get(f"pool {pool}", "")
        self._record = devices.from_known(known, f"pool {pool}")

    def is_complete_in(self, folder: str) -> bool:
        """Do the links in the folder lead to all devices of the pool, and are all of them current?"""
        labels = self._own(list(poollabels.of_disks(self._run, pooldisks.linked(folder)).values()))
        current = self._record.current
        found = {(label.vdev, devices.tag(label.guid)) for label in labels}
        members = {(label.vdev, devices.tag(guid)) for label in labels for guid in staleness.leaves(label.tree)}
        return (
            found == members == {(vdev, tag) for vdev in range(len(current)) for tag in devices.tags_of(current, vdev)}
        )

    def survey(self) -> Verdict:
        """Judge all devices of this host by the record alone. Raises CommandFailed."""
        return staleness.judge(self._record.current, self._own(poollabels.of_all_disks(self._run)))

    def select(self, with_age: bool = False) -> Selection:
        """Search all devices of this host. Raises PoolStale, PoolDiverged, CommandFailed."""
        labels = self._own(poollabels.of_all_disks(self._run))
        verdict = staleness.judge(self._record.current, labels)
        if verdict.stale and not self._is_accepted(labels):
            raise self._stale(verdict, with_age)
        if verdict.diverged:
            raise PoolDiverged(
                f"pool {self._pool} has two histories here: {names(verdict.diverged)} is not current, but ZFS would "
                f"prefer it (last written {last_written(verdict.diverged)})",
                "disconnect that device, or erase it with 'zpool labelclear -f', and the group starts by itself",
            )
        return Selection(verdict.usable, len(verdict.usable) < len(labels), bool(verdict.stale))

    def import_pool(self, force: bool, timeout_s: float) -> None:
        """Import from the selected devices. Raises as `select` and zpool.import_pool do, and OSError."""
        selection = self.select(with_age=True)
        if self._guid and not selection.labels:
            raise zpool.not_found(self._pool)
        folder = selection.folder()
        # A stale half has missed the export too, so it names the host that it was lost on as its user.
        zpool.import_pool(
            self._run,
            self._pool,
            force=force or selection.is_stale,
            timeout_s=timeout_s,
            guid=self._guid,
            folder=folder,
        )
        if folder:
            pooldisks.imported(selection.labels[0].pool_guid)

    def verify_imported(self) -> None:
        """Check the devices that ZFS really uses: somebody else may have imported the pool, or a disk has just gone.

        After an accepted loss, take the newer devices out of the pool. Raises PoolStale, LabelUnreadable,
        CommandFailed.
        """
        labels = self._in_use()
        verdict = staleness.judge(self._record.current, labels)
        if verdict.stale and not self._is_accepted(labels):
            raise self._stale(verdict, True)
        for guid in staleness.abandoned(verdict):
            how = zpool.retire_device(self._run, self._pool, guid)
            log(f"sundog: pool {self._pool} starts on stale devices by an operator's consent; device {guid} is {how}")

    def judge_imported(self) -> Verdict:
        """Judge the devices of the imported pool by the record alone. Raises LabelUnreadable, CommandFailed."""
        return staleness.judge(self._record.current, self._in_use())

    def _in_use(self) -> list[Label]:
        status = poolstatus.of_pools(self._run, [self._pool], zpool.LOOK_S).get(self._pool)
        working = [row.name for row in status.devices if row.state in zpool.WORKING] if status else []
        found = poollabels.of_disks(self._run, working)
        labels = self._own(list(found.values()))
        unread = [name for name in working if name not in found]
        if unread and not staleness.is_covered(self._record.current, labels):
            raise LabelUnreadable(
                f"pool {self._pool} may be on stale devices: the label of {unread[0]} cannot be read",
                "check that device and its paths: iostat -En; fmadm faulty",
            )
        return labels

    def _own(self, labels: Sequence[Label]) -> list[Label]:
        """Without the GUID, as after `sundog group accept`, the record still holds for the devices that it is about."""
        if self._guid:
            return [label for label in labels if label.pool_guid == self._guid]
        return [
            label for label in labels if label.pool == self._pool and staleness.belongs(label, self._record.current)
        ]

    def _is_accepted(self, labels: Sequence[Label]) -> bool:
        """Has an operator accepted these devices? One that has turned up since needs a consent of its own."""
        if not self._record.accepted:
            return False
        verdict = staleness.judge(self._record.accepted, labels)
        return not verdict.stale and not verdict.diverged

    def _stale(self, verdict: Verdict, with_age: bool) -> PoolStale:
        """A preflight check leaves the age out, or its verdict would change all the time.

        The ledger keeps the text up to the first semicolon.
        """
        age = f", {_age(time.time() - written_at(verdict.stale))} old" if with_age else ""
        return PoolStale(
            f"pool {self._pool} has only stale devices here, last written {last_written(verdict.stale)}; "
            f"stale: {names(verdict.stale)}{age}",
            "the group starts by itself when a current device is back; to give up all newer data, run "
            f"'sundog group online {own_group()} --accept-loss'",
        )


def disk_names(labels: Sequence[Label]) -> list[str]:
    return [os.path.basename(label.path) for label in labels]


def names(labels: Sequence[Label]) -> str:
    more = f" and {len(labels) - _NAMED} more" if len(labels) > _NAMED else ""
    return ", ".join(disk_names(labels[:_NAMED])) + more


def written_at(labels: Sequence[Label]) -> int:
    """How far the data reaches: each vdev as far as its newest device, and all of them as far as the oldest vdev."""
    return min(max(one.written_at for one in labels if one.vdev == label.vdev) for label in labels)


def last_written(labels: Sequence[Label]) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(written_at(labels)))


def _age(seconds: float) -> str:
    for unit, length in (("d", 86400), ("h", 3600), ("min", 60)):
        if seconds >= 2 * length:
            return f"{int(seconds // length)} {unit}"
    return f"{max(int(seconds), 0)} s"
