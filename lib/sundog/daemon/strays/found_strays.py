"""The strays found on this host, and the reports about them that its heartbeats carry.

The strays are stored in a file that a reboot removes, so that a restarted coordinator neither withdraws a report nor
forgets that a pool was imported on two hosts. A stray stays until a check finds that it has gone.
"""

import contextlib
import json
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from sundog.atomic_files import write_atomically
from sundog.config.model import Group
from sundog.core.ledger.ledger import truncate_reason
from sundog.core.messages.frames import StrayReport
from sundog.daemon.groups.state_machine_types import stop_order, with_dependents
from sundog.daemon.message_files import load_with_ids, save_ids
from sundog.kinds import Activity
from sundog.messages import msg

#: Limits on the size of a heartbeat.
_MAX_TEXTS = 16
_LONGEST_TEXT = 220
_LONGEST_NAMES = 400  # together
#: A dead field of the file. After a downgrade in the same boot, 0.7.0 drops a stray some time after this moment.
_SEEN_AT = 1e12

Key = tuple[str, str]  # group, resource


class Sighting(NamedTuple):
    """One stray. `overlapped` marks storage that another host may have written to since, so that this host's view is
    stale.
    """

    activity: Activity
    overlapped: bool

    @property
    def adoptable(self) -> bool:
        return self.activity.adoptable and not self.overlapped

    def __str__(self) -> str:
        if self.overlapped:
            return msg(
                "{what}; if another host has written to it since, reset this one at once with 'uadmin 5 "
                "1', which stops all its groups; else: {remedy}",
                what=self.activity.what,
                remedy=self.activity.remedy,
            )
        return msg("{what}; to stop it there: {remedy}", what=self.activity.what, remedy=self.activity.remedy)


def _omit_if_long(names: Sequence[str]) -> tuple[str, ...]:
    return tuple(names) if len(" ".join(names)) <= _LONGEST_NAMES else ()


class StrayRegister:
    """`log` takes a journal entry: code, severity, text, group."""

    def __init__(self, node: str, path: str, log: Callable[[str, str, str, str], None]) -> None:
        self._node = node
        self._path = path
        self._log = log
        self.sightings: dict[Key, Sighting] = {}
        #: For each adoptable stray, until its own start: the resources that it needs, and was seen without.
        self.missing_needs: dict[Key, set[str]] = {}
        with contextlib.suppress(OSError, ValueError, TypeError):
            self.sightings = {
                (group, name): Sighting(Activity(*activity), overlapped)
                for group, name, activity, _, overlapped in load_with_ids(path)
            }
        self._saved = dict(self.sightings)

    def record(self, key: Key, activity: Activity | None, is_contested: bool = False) -> None:
        """Record the result of a check.

        `is_contested` is true if the resource may be active on another node too.
        """
        group, name = key
        before = self.sightings.get(key)
        if activity is None:
            self.missing_needs.pop(key, None)
            if self.sightings.pop(key, None) is not None:
                self._log(
                    "STRAY-GONE",
                    "notice",
                    msg(
                        "{name} of group {group} is no longer active on {node}", name=name, group=group, node=self._node
                    ),
                    group,
                )
            return
        overlapped = (activity.writes and is_contested) or (before is not None and before.overlapped)
        sighting = self.sightings[key] = Sighting(activity, overlapped)
        if before is None or before.overlapped != overlapped:
            self._log(
                "STRAY-ACTIVE",
                "error",
                msg(
                    "{name} of group {group} is active outside the cluster on {node}, which blocks a start "
                    "elsewhere: {sighting}",
                    name=name,
                    group=group,
                    node=self._node,
                    sighting=sighting,
                ),
                group,
            )

    def hand_over(self, key: Key) -> None:
        """Remove a stray, because its group starts here and adopts the resource."""
        sighting = self.sightings.pop(key, None)
        if sighting is not None and sighting.adoptable and not self.missing_needs.get(key):
            self._log(
                "STRAY-ADOPTED",
                "notice",
                msg(
                    "group {group} starts on {node} and adopts {resource}: {what}",
                    group=key[0],
                    node=self._node,
                    resource=key[1],
                    what=sighting.activity.what,
                ),
                key[0],
            )

    def groups(self) -> set[str]:
        return {group for group, _ in self.sightings}

    def problems(self, group: str) -> list[str]:
        return [
            msg("{name}: {sighting}", name=name, sighting=sighting)
            for (of_group, name), sighting in self.sightings.items()
            if of_group == group
        ]

    def adoptable(self) -> set[Key]:
        return {key for key, sighting in self.sightings.items() if sighting.adoptable}

    def list_copies(self, group: Group) -> list[str]:
        """Return the resources that may be active here.

        Storage that has left its owner brings its dependents, because no check may see them, as inside a zone.
        """
        names: set[str] = set()
        for resource in group.resources:
            sighting = self.sightings.get((group.name, resource.name))
            if sighting is not None:
                has_moved = sighting.activity.writes and not sighting.overlapped
                names.update(with_dependents(group, resource.name) if has_moved else [resource.name])
        return sorted(names)

    def list_holds(self, group: Group) -> list[str]:
        """Return what the resources of `list_copies` hold, for `Stray.holds`."""
        copies = self.list_copies(group)
        return [f"{item.name} {held}" for item in group.resources if item.name in copies for held in item.holds]

    def reports(self, groups: Mapping[str, Group]) -> tuple[StrayReport, ...]:
        """Return one report for each group.

        Its text names the first resource to stop among those that prevent adoption.
        """
        reports = []
        for count, group in enumerate(sorted(self.groups() & groups.keys())):
            sightings = [
                self.sightings[group, name] for name in stop_order(groups[group]) if (group, name) in self.sightings
            ]
            sightings.sort(key=lambda sighting: (not sighting.overlapped, sighting.adoptable))
            if sightings:
                text = truncate_reason(str(sightings[0]), _LONGEST_TEXT) if count < _MAX_TEXTS else ""
                names = _omit_if_long(self.list_copies(groups[group])) if count < _MAX_TEXTS else ()
                holds = _omit_if_long(self.list_holds(groups[group])) if names else ()
                is_adoptable = all(sighting.adoptable for sighting in sightings)
                reports.append(StrayReport(group, is_adoptable, text, names, holds))
        return tuple(reports)

    def save(self) -> None:
        """Write the strays to the file if they have changed. The file is on tmpfs, so this does not block."""
        if self.sightings == self._saved:
            return
        self._saved = dict(self.sightings)
        with contextlib.suppress(OSError):
            rows = [(*key, activity, _SEEN_AT, overlapped) for key, (activity, overlapped) in self.sightings.items()]
            write_atomically(self._path, json.dumps(rows).encode(), sync=False)
            save_ids(self._path, rows)
