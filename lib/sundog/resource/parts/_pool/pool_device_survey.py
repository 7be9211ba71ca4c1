"""Tracks on the owner which devices of its pools are current (rule 15; core/group/stale_pool_devices.py decides).

`zpool status` gives the state of each device, and the device's label gives its GUID. Labels are cached, so that a
failure is recorded without waiting for any disk.
"""

import time
from collections.abc import Callable, Collection, Mapping
from typing import NamedTuple

from sundog.core.group import stale_pool_devices
from sundog.core.group.stale_pool_devices import DeviceLabel, DeviceState
from sundog.core.ledger import device_tags
from sundog.core.ledger.device_tags import Tags
from sundog.errors import SundogError
from sundog.resource.parts._pool import pool_labels
from sundog.solaris.storage import pool_status, zpool
from sundog.solaris.storage.pool_status import DeviceRow, PoolStatus
from sundog.system.run import Run

STATUS_TIMEOUT_S = 8.0
#: A device that comes back is ONLINE before its resilver begins, for up to a transaction group (5 s).
SETTLE_S = 10.0
#: Healthy pools are checked this often for devices that were added, attached or detached.
HEALTHY_INTERVAL_S = 30.0


class DeviceSurvey(NamedTuple):
    """`current` is empty if no label could be read. `stale` has the names of the devices that are not current."""

    current: Tags
    stale: tuple[str, ...]
    can_split: bool
    catching_up: Tags


class PoolSurveyor:
    """Tracks the devices of one pool from its import to its export. Not thread-safe."""

    def __init__(self, run: Run, current: Tags, clock: Callable[[], float] = time.monotonic) -> None:
        self._run = run
        self._clock = clock
        self.current = current
        self._labels: dict[str, DeviceLabel] = {}
        self._layout: object = None
        self._write_errors: dict[str, str] = {}
        self._healthy_since: dict[str, float] = {}
        self._due_at = float("-inf")

    @property
    def is_due(self) -> bool:
        """Whether the pool must be checked even if `zpool status -x` does not list it."""
        return self._clock() >= self._due_at

    def postpone(self) -> None:
        self._due_at = self._clock() + HEALTHY_INTERVAL_S

    def survey(self, status: PoolStatus | None) -> DeviceSurvey | None:
        """Update and return the current devices, or None if there is nothing to record. Raises CommandFailed."""
        now = self._clock()
        if status is None or not (status.is_redundant or self.current):
            self.postpone()
            return None
        if status.is_suspended:
            return None  # it acknowledges no write, and the states of its devices mean little
        opened = [row for row in status.devices if row.state in zpool.WORKING_STATES]
        working = [row for row in opened if not row.is_resilvering]
        self._refresh_labels(status, opened)
        self._healthy_since = {
            row.name: self._healthy_since.get(row.name, now)
            for row in working
            if row.state == "ONLINE" and row.write_errors == "0" and not status.needs_resilver
        }
        states = [self._device_state(row, now) for row in working if row.name in self._labels]
        self._write_errors = {row.name: row.write_errors for row in status.devices}
        self.current = stale_pool_devices.current_devices(self.current, states)
        stale = tuple(row.name for row in status.devices if not self._is_current(row.name))
        if not stale:
            self.current = self._without_removed_vdevs()
        self._due_at = now + (0.0 if stale and self.current else HEALTHY_INTERVAL_S)
        written = [self._labels[row.name] for row in opened if row.name in self._labels and row.write_errors == "0"]
        catching_up = stale_pool_devices.catching_up_devices(self.current, written)
        return DeviceSurvey(self.current, stale, status.can_split, catching_up)

    def _refresh_labels(self, status: PoolStatus, working: list[DeviceRow]) -> None:
        """Read the labels again if GUIDs may have changed: after a detach, or a replacement under the same name."""
        layout = ([row.name for row in status.devices], "" if "in progress" in status.scan else status.scan)
        if layout != self._layout:
            self._labels = {}
            self._layout = layout
        self._labels = {row.name: self._labels[row.name] for row in working if row.name in self._labels}
        unread = [row.name for row in working if row.name not in self._labels and not self._is_failing(row)]
        self._labels.update(pool_labels.read_labels(self._run, unread))

    def _is_failing(self, row: DeviceRow) -> bool:
        return row.write_errors not in ("0", self._write_errors.get(row.name, row.write_errors))

    def _device_state(self, row: DeviceRow, now: float) -> DeviceState:
        return DeviceState(
            self._labels[row.name],
            row.write_errors != "0",
            self._is_failing(row),
            now >= self._healthy_since.get(row.name, now) + SETTLE_S,
        )

    def _is_current(self, name: str) -> bool:
        label = self._labels.get(name)
        return label is not None and device_tags.device_tag(label.guid) in device_tags.vdev_tags(
            self.current, label.vdev
        )

    def _without_removed_vdevs(self) -> Tags:
        present = {label.vdev for label in self._labels.values()}
        kept = tuple(tags if vdev in present else "" for vdev, tags in enumerate(self.current))
        return kept[: max(present) + 1] if present else self.current


def survey_pools(
    run: Run, surveyors: Mapping[str, PoolSurveyor], forced: Collection[str] = ()
) -> dict[str, DeviceSurvey]:
    """Check the pools that are unhealthy, due or forced, with at most two `zpool status`. Raises SundogError."""
    is_watching = any(surveyor.current and pool not in forced for pool, surveyor in surveyors.items())
    statuses = pool_status.read_unhealthy_pools(run, STATUS_TIMEOUT_S) if is_watching else {}
    due = [pool for pool, surveyor in surveyors.items() if pool not in statuses and (pool in forced or surveyor.is_due)]
    try:
        statuses.update(pool_status.read_pools(run, due, STATUS_TIMEOUT_S) if due else {})
    except SundogError:
        # The command opens the pools' disks, and one may hang. Later checks must be free to see ZFS fault that disk.
        for pool in due:
            surveyors[pool].postpone()
        raise
    surveys = {
        pool: surveyor.survey(statuses.get(pool))
        for pool, surveyor in surveyors.items()
        if pool in statuses or pool in due
    }
    return {pool: survey for pool, survey in surveys.items() if survey is not None}
