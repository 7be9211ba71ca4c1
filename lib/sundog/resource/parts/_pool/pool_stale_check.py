"""Prevents the import of a pool from devices that lack acknowledged writes, or may (rule 15).

core/group/stale_pool_devices.py decides. Labels are only read, so nothing is written to a device that is refused.
"""

import os
import time
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from sundog.core.group import stale_pool_devices
from sundog.core.group.stale_pool_devices import DeviceLabel, ImportVerdict
from sundog.core.ledger import device_tags
from sundog.durations import format_duration
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import own_group
from sundog.messages import msg
from sundog.resource.parts._pool import pool_labels
from sundog.resource.parts.name_lists import abbreviate_names
from sundog.solaris.storage import pool_disk_cache, pool_status, zpool
from sundog.system.log import log
from sundog.system.prefetch import Query
from sundog.system.run import Run

_MAX_LISTED = 3  # devices in a message


class WritesMissing(ConfigProblem):
    """An import needs devices that this host does not see, or an operator's consent."""


class PoolStale(WritesMissing):
    """The devices that this host sees lack writes that the pool has acknowledged."""


class HalfMissing(WritesMissing):
    """Devices have vanished together with the pool's owner, which may have written to them alone."""


class PoolDiverged(ConfigProblem):
    """The pool's devices hold two histories, and ZFS would choose the one that is not current."""


class LabelUnreadable(SundogError):
    """The pool uses a device whose label cannot be read, so the device may be stale."""


class DeviceSelection(NamedTuple):
    """The devices to import from. `has_outsiders` means that former devices are visible and must be excluded."""

    labels: Sequence[DeviceLabel]
    has_outsiders: bool
    is_stale: bool  # the devices are stale, and an operator has accepted the loss

    def search_directory(self) -> str:
        """Return the directory that `zpool import` may search, or "" for all devices. Raises OSError."""
        return (
            pool_disk_cache.write_links(self.labels[0].pool_guid, disk_names(self.labels)) if self.has_outsiders else ""
        )


class StaleDeviceCheck:
    """The checks of one pool that has a record, or has lost its owner. `known` comes from the permit or the preflight.

    Most pools without a record have no redundancy. They are refused only if their labels show a missing half, and are
    otherwise left to ZFS.
    """

    def __init__(self, run: Run, pool: str, known: Mapping[str, str]) -> None:
        self._run = run
        self._pool = pool
        self._guid = known.get(f"pool {pool}", "")
        self._current = device_tags.current_tags(known, f"pool {pool}")
        self._accepted = device_tags.accepted_tags(known, f"pool {pool}")
        self._written = device_tags.written_tags(known, f"pool {pool}")
        self._may_lose_half = device_tags.lost_half_key(f"pool {pool}") in known

    def first_queries(self) -> list[Query]:
        """Return the queries with which `is_complete_in` begins for the disks on which this host last saw the pool."""
        return [lambda run: pool_labels.read_labels(run, self._linked_devices())]

    def verify_queries(self) -> list[Query]:
        """Return the queries that `verify_imported` makes if the pool uses just those disks."""
        return [self._read_status, *(self.first_queries() if self._current else ())]

    def _linked_devices(self) -> list[str]:
        directory = pool_disk_cache.link_directory(self._guid)
        return pool_disk_cache.linked_devices(directory) if directory else []

    def _read_status(self, run: Run) -> pool_status.PoolStatus | None:
        return pool_status.read_pools(run, [self._pool], zpool.QUERY_TIMEOUT_S).get(self._pool)

    def is_complete_in(self, directory: str) -> bool:
        """Return whether the links in a directory lead to all devices of the pool, and none of them is stale."""
        labels = self._filter_own_labels(
            list(pool_labels.read_labels(self._run, pool_disk_cache.linked_devices(directory)).values())
        )
        current = self._current
        visible = {(label.vdev, device_tags.device_tag(label.guid)) for label in labels}
        members = {
            (label.vdev, device_tags.device_tag(guid))
            for label in labels
            for guid in stale_pool_devices.leaf_guids(label.tree)
        }
        recorded = {(vdev, tag) for vdev in range(len(current)) for tag in device_tags.vdev_tags(current, vdev)}
        return bool(visible) and visible == members and (visible == recorded or not current)

    def assess_all_devices(self) -> ImportVerdict:
        """Compare all devices of this host with the record, ignoring any accepted loss. Raises CommandFailed."""
        return self._judge(self._filter_own_labels(pool_labels.read_all_labels(self._run)))

    def _judge(self, labels: Sequence[DeviceLabel], dropped: Collection[int] = ()) -> ImportVerdict:
        return stale_pool_devices.judge_import(self._current, labels, self._written, dropped)

    def needs_consent(self, verdict: ImportVerdict) -> bool:
        """Return whether the devices may lack writes whose loss the configuration does not accept."""
        return bool(verdict.stale or (verdict.unconfirmed and not self._may_lose_half))

    def _require_consent(self, verdict: ImportVerdict, with_age: bool, dropped: Collection[int] = ()) -> None:
        """Raises PoolStale, HalfMissing. A device that has appeared since an operator's consent needs another."""
        if not self.needs_consent(verdict):
            return
        written = None if self._written is None else self._accepted
        accepted = stale_pool_devices.judge_import(self._accepted, verdict.usable, written, dropped)
        if not self._accepted or accepted.diverged or self.needs_consent(accepted):
            raise self._stale_error(verdict, with_age) if verdict.stale else self._missing_half_error(verdict)

    def select_devices(self, with_age: bool = False) -> DeviceSelection:
        """Select the devices to import from among all devices of this host.

        Raises PoolStale, HalfMissing, PoolDiverged, CommandFailed.
        """
        labels = self._filter_own_labels(pool_labels.read_all_labels(self._run))
        assessment = self._judge(labels)
        self._require_consent(assessment, with_age)
        if assessment.diverged:
            raise PoolDiverged(
                msg(
                    "pool {pool} has two histories here: {disk_names} is not current, but ZFS would prefer it "
                    "(last written {last_written})",
                    pool=self._pool,
                    disk_names=format_disk_names(assessment.diverged),
                    last_written=format_last_written(assessment.diverged),
                ),
                msg(
                    "disconnect that device, or erase it with 'zpool labelclear -f', and the group starts automatically"
                ),
            )
        # Only a record tells which of two histories is the pool's.
        has_outsiders = bool(self._current) and len(assessment.usable) < len(labels)
        return DeviceSelection(assessment.usable, has_outsiders, bool(assessment.stale))

    def import_pool(self, force: bool, timeout_s: float, mounts: bool = True, without_log: bool = False) -> None:
        """Import from the selected devices. Raises OSError, and the errors of `select` and `zpool.import_pool`."""
        selection = self.select_devices(with_age=True)
        if self._guid and self._current and not selection.labels:
            raise zpool.not_found_error(self._pool)
        directory = selection.search_directory()
        # A stale half has also missed the export, so its label still names the host on which it was lost.
        zpool.import_pool(
            self._run,
            self._pool,
            force=force or selection.is_stale,
            timeout_s=timeout_s,
            guid=self._guid,
            folder=directory,
            mounts=mounts,
            without_log=without_log,
        )
        if directory:
            pool_disk_cache.mark_imported(selection.labels[0].pool_guid)

    def verify_imported(self, epoch: int) -> None:
        """Check the devices that ZFS really uses: the pool may have been imported by hand, or a disk may just have
        gone.

        After an accepted loss, take the missing devices out of the pool, so that ZFS does not resilver them when they
        return. A detach erases only a device that ZFS has open (vdev_label.c, vdev_label_init), and neither
        `zpool clear` nor an import opens one that is offline (vdev.c, vdev_open).

        Raises PoolStale, HalfMissing, LabelUnreadable, CommandFailed.
        """
        assessment, dropped = self._judge_imported()
        self._require_consent(assessment, True, dropped)
        if assessment.behind:
            pool_disk_cache.record_given_up(self._pool, epoch)
        for guid in stale_pool_devices.abandoned_guids(assessment):
            new_state = zpool.retire_device(self._run, self._pool, guid)
            log(f"sundog: pool {self._pool} starts with an accepted loss of writes; device {guid} is {new_state}")

    def assess_imported(self) -> ImportVerdict:
        """Compare the imported pool's devices with the record, ignoring any accepted loss.

        Raises LabelUnreadable, CommandFailed.
        """
        return self._judge_imported()[0]

    def _judge_imported(self) -> tuple[ImportVerdict, list[int]]:
        """Also return the GUIDs of the visible devices that the pool's own configuration keeps closed."""
        status = self._read_status(self._run)
        rows = status.devices if status else ()
        working = [row.name for row in rows if row.state in zpool.WORKING_STATES]
        if not self._current and len(working) == len(rows):
            return self._judge(()), []
        by_name = pool_labels.read_labels(self._run, working)
        labels = self._filter_own_labels(list(by_name.values()))
        closed = [row.name for row in rows if row.state in ("OFFLINE", "FAULTED") and self._written is not None]
        dropped = [label.guid for label in pool_labels.read_labels(self._run, closed).values()]
        verdict = self._judge(labels, dropped)
        unread = [name for name in working if name not in by_name]
        # Such a device would count as missing, and its detach would erase it.
        if unread and (verdict.unconfirmed or not stale_pool_devices.is_covered(self._current, labels)):
            raise LabelUnreadable(
                msg(
                    "pool {pool} may be on stale devices: the label of {unread} cannot be read",
                    pool=self._pool,
                    unread=unread[0],
                ),
                msg("check that device and its paths: iostat -En; fmadm faulty"),
            )
        return verdict, dropped

    def _filter_own_labels(self, labels: Sequence[DeviceLabel]) -> list[DeviceLabel]:
        """Return the labels of this pool. Without a GUID, as after `sundog group accept`, match them by the record.

        Without a record either, the name decides. ZFS imports no pool by a name that several have.
        """
        if self._guid:
            return [label for label in labels if label.pool_guid == self._guid]
        named = [label for label in labels if label.pool == self._pool]
        if not self._current:
            return named if len({label.pool_guid for label in named}) == 1 else []
        return [label for label in named if stale_pool_devices.belongs_to_pool(label, self._current)]

    def _missing_half_error(self, assessment: ImportVerdict) -> HalfMissing:
        return HalfMissing(
            msg(
                "pool {pool} lacks a half of a mirror ({missing}) that may have newer writes than {disk_names}",
                pool=self._pool,
                missing=format_missing_names(assessment),
                disk_names=format_disk_names(assessment.unconfirmed),
            ),
            msg(
                "the group starts automatically when that half is back; to give up its last writes, run '{command}'",
                command=f"sundog group online {own_group()} --accept-loss",
            ),
        )

    def _stale_error(self, assessment: ImportVerdict, with_age: bool) -> PoolStale:
        """Return the error for stale devices. A preflight omits the age, or its result would change all the time.

        The ledger keeps the text up to the first semicolon.
        """
        age_s = max(time.time() - written_at(assessment.stale), 0)
        age = ", " + msg("{age} old", age=format_duration(age_s)) if with_age else ""
        return PoolStale(
            msg(
                "pool {pool} has only stale devices here, last written {last_written}; stale: {disk_names}",
                pool=self._pool,
                last_written=format_last_written(assessment.stale),
                disk_names=format_disk_names(assessment.stale),
            )
            + age,
            msg(
                "the group starts automatically when a current device is back; to give up all newer data, "
                "run '{command}'",
                command=f"sundog group online {own_group()} --accept-loss",
            ),
        )


def disk_names(labels: Sequence[DeviceLabel]) -> list[str]:
    return [os.path.basename(label.path) for label in labels]


def format_disk_names(labels: Sequence[DeviceLabel]) -> str:
    return abbreviate_names(disk_names(labels), _MAX_LISTED)


def format_missing_names(verdict: ImportVerdict) -> str:
    """Name the missing devices as the pool's last host did, or else by their GUIDs."""
    names = {guid: name for label in verdict.behind for guid, name in label.names}
    missing = [names.get(guid) or str(guid) for guid in stale_pool_devices.abandoned_guids(verdict)]
    return abbreviate_names(missing, _MAX_LISTED)


def written_at(labels: Sequence[DeviceLabel]) -> int:
    """Return the time up to which the data is complete: that of the oldest vdev, each by its newest device."""
    return min(max(other.written_at for other in labels if other.vdev == label.vdev) for label in labels)


def format_last_written(labels: Sequence[DeviceLabel]) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(written_at(labels)))
