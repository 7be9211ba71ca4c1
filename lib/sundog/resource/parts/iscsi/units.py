"""Keeps a target's logical units and the records of their LUNs in agreement. Callers hold the target's lock."""

from collections.abc import Collection, Iterable, Mapping, Sequence

from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.resource.parts.iscsi import findings, lun_records, run_state, stored_views, views
from sundog.resource.parts.iscsi.lun_records import LunRecord
from sundog.resource.parts.iscsi.run_state import RunState
from sundog.resource.parts.iscsi.settings import Params
from sundog.resource.parts.iscsi.views import ALL, ViewEntry
from sundog.solaris.host import Host
from sundog.solaris.storage import comstar, zfs
from sundog.solaris.storage.comstar import STMFADM, LogicalUnit, run_change
from sundog.system.run import CommandFailed

NOT_FOUND = "not found"
NO_METADATA = "meta file error"
_UNITS_PER_COMMAND = 50


def import_logical_unit(host: Host, volume: str) -> str:
    """Register the logical unit that is stored in the volume, and return its GUID. Raises CommandFailed."""
    file = comstar.VOLUME_DIRECTORIES[0] + volume
    try:
        return run_change(host.run, STMFADM, "import-lu", file).out.rpartition(":")[2].strip()
    except CommandFailed as failed:
        failed.remedy = msg(
            "add the pool's resource to its needs; if it was never a logical unit: stmfadm create-lu {file}", file=file
        )
        raise


def delete_units(host: Host, guids: Sequence[str], *options: str) -> None:
    """Delete logical units with their views. The volumes keep their data and GUIDs. Raises CommandFailed."""
    for first in range(0, len(guids), _UNITS_PER_COMMAND):
        batch = guids[first : first + _UNITS_PER_COMMAND]
        try:
            run_change(host.run, STMFADM, "delete-lu", *options, *batch)
        except CommandFailed:
            # The error may concern only a unit that is already gone.
            if any(unit.volume and unit.guid in batch for unit in comstar.read_units(host.run)):
                raise


def set_sync(host: Host, params: Params, volumes: Sequence[str] | None = None) -> None:
    """Set the volumes' `sync` property, because an initiator does not resend writes that a crashed host had cached.

    Disabling the unit's write cache (wcd) would not be enough, because initiators enable it again.
    """
    names = params.volumes if volumes is None else volumes
    if names:
        run_change(host.run, zfs.ZFS, "set", f"sync={params.sync or 'always'}", *names)


class TargetUnits:
    """One pass over the units and records of a target. Creating it and its methods raise CommandFailed.

    A problem with one volume does not concern the others, and is added to `findings`.
    """

    def __init__(self, host: Host, params: Params, state: RunState) -> None:
        self._host = host
        self._params = params
        self._state = state
        self._listed = {str(name): position for position, name in enumerate(params.volumes or ())}
        self.findings: list[list[str]] = []
        self.errors: list[SundogError] = []
        self._all_units = comstar.read_units(host.run)
        self.units = {unit.volume: unit for unit in self._all_units if unit.volume}
        tops = [params.volumes_below] if params.volumes_below else params.pools()
        served = [name for name, unit in self.units.items() if unit.guid in state.view_counts]
        tops += [name.partition("/")[0] for name in served if not self._covers(name)]
        self._volumes = lun_records.read_volumes(host.run, tops)
        self._records = {name: volume.record for name, volume in self._volumes.items() if volume.record}
        self._views: dict[str, dict[str, ViewEntry]] = {}
        self._had_records = any(record.guid and record.target == params.target for record in self._records.values())

    def _covers(self, volume: str) -> bool:
        return volume in self._listed or (not self._listed and self._params.covers(volume))

    def _note(self, volume: str, code: str, detail: str = "") -> None:
        self.findings.append([volume, code, detail])

    def _read_views(self, units: Iterable[LogicalUnit]) -> None:
        unread = [unit.guid for unit in units if unit.view_count != 0 and unit.guid not in self._views]
        self._views.update(views.list_views_of_units(self._host, unread))

    def _write(self, volume: str, record: LunRecord) -> None:
        if self._records.get(volume) != record:
            lun_records.write_record(self._host.run, volume, record)
            self._records[volume] = record

    def _complete(self, volume: str, record: LunRecord, guid: str) -> LunRecord:
        name = lun_records.name_in_pool(volume)
        return record._replace(guid=guid, target=str(self._params.target), volume=name, is_retired=False)

    def _retire(self, volume: str) -> None:
        """Keep the volume from being served by the next start. It gets the same LUN if it is listed again."""
        self._write(volume, self._records[volume]._replace(is_retired=True))

    def _active_records(self) -> dict[str, LunRecord]:
        return {
            name: record
            for name, record in self._records.items()
            if record.target == self._params.target and not record.is_retired and not record.is_from_other_volume(name)
        }

    def _own_units(self) -> list[LogicalUnit]:
        return [unit for name, unit in sorted(self.units.items()) if self._covers(name) and name in self._volumes]

    # ---- from the views to the records

    def record_unrecorded(self) -> None:
        """Record the LUNs of the volumes that have no record, from views that may be older than other records."""
        units = [unit for unit in self._own_units() if not self._volumes[unit.volume].text]
        self._read_views(units)
        for unit in units:
            record = self._interpret_views(unit)
            if record is not None and not any(map(record.collides_with, self._active_records().values())):
                self._write(unit.volume, record)
        self.findings.clear()  # a start replaces these views

    def record_views(self) -> None:
        """Make the records follow the views of the running target."""
        state = self._state
        active = self._active_records()
        units = [unit for unit in self._own_units() if unit.view_count != 0]
        unchanged = self._find_unchanged(units, active)
        self._read_views(unit for unit in units if unit.guid not in unchanged)
        pending = [unit for unit in units if unit.guid in self._views]
        found: dict[str, LunRecord] = {}
        for unit in pending:
            record = self._interpret_views(unit)
            if record is None:
                self._forget_lun(unit)
                continue
            found[unit.volume] = record
            if record != active.get(unit.volume):
                # The volume that had this LUN must have another by now.
                rivals = [
                    other for other in units if other.volume in active and active[other.volume].collides_with(record)
                ]
                pending += [rival for rival in rivals if rival.guid not in self._views]
                self._read_views(rivals)
        changed = {name: record for name, record in found.items() if record != active.get(name)}
        # A crash between two writes must not leave a record with another volume's LUN.
        for name, record in active.items():
            is_taken = any(other != name and record.collides_with(new) for other, new in changed.items())
            if is_taken and name in self._records and found.get(name) != record:
                self._retire(name)
        for name, record in changed.items():
            self._write(name, record)
        for record in found.values():
            state.view_counts[record.guid] = len(self._views[record.guid])

    def _find_unchanged(self, units: Iterable[LogicalUnit], active: Mapping[str, LunRecord]) -> set[str]:
        """Return the GUIDs of the served units that have exactly the views that a start would give them."""
        counts = self._state.view_counts
        expected = {}
        for unit in units:
            record = active.get(unit.volume)
            if record is not None and record.guid == unit.guid and counts.get(unit.guid, 0) == unit.view_count:
                expected[unit.guid] = views.wanted_views(self._params, record.lun, record.hosts)
        stored = stored_views.read_views(self._host, {guid: counts[guid] for guid in expected})
        # A view for a host group that the configuration lacks is named by every check.
        configured = set(views.configured_host_groups(self._params))
        return {
            guid
            for guid, entries in stored.items()
            if entries == expected[guid] and all(view.hosts in configured for view in entries)
        }

    def _forget_lun(self, unit: LogicalUnit) -> None:
        """Keep a volume that initiators see at an unknown LUN from returning at its former one."""
        record = self._records.get(unit.volume)
        is_visible = any(view.targets in (self._params.target, ALL) for view in self._views[unit.guid].values())
        if record is not None and record.guid and is_visible:
            lun_records.mark_unknown(self._host.run, unit.volume)
            del self._records[unit.volume]
            self._state.view_counts.pop(unit.guid, None)

    def _interpret_views(self, unit: LogicalUnit) -> LunRecord | None:
        """Return the record for the unit's views, if they have one LUN, and note the views that it cannot express."""
        params = self._params
        entries = self._views.get(unit.guid, {}).values()
        own = [view for view in entries if view.targets in (params.target, ALL)]
        for group in sorted({view.targets for view in entries if view not in own}):
            self._note(unit.volume, findings.FOREIGN_VIEW, group)
        own = [view for view in own if view.number.isdigit()]
        luns = sorted({int(view.number) for view in own})
        if len(luns) > 1:
            self._note(unit.volume, findings.SEVERAL_LUNS, ", ".join(map(str, luns)))
            previous = self._records.get(unit.volume)
            luns = [previous.lun] if previous and previous.lun in luns else []
        if not luns:
            return None
        if any(view.targets == ALL for view in own):
            self._note(unit.volume, findings.ALL_TARGETS, params.target)
        groups = {view.hosts for view in own if int(view.number) == luns[0]}
        configured = set(views.configured_host_groups(params))
        for group in sorted(groups - configured):
            if group == ALL:
                self.findings.append([unit.volume, findings.ALL_HOSTS, unit.guid, str(luns[0])])
            else:
                self._note(unit.volume, findings.UNLISTED_HOSTS, group)
        hosts = None if ALL in groups or (groups >= configured) else tuple(sorted(groups))
        return self._complete(unit.volume, LunRecord(luns[0], hosts=hosts), unit.guid)

    def retire_deleted(self) -> None:
        """Record which units below the dataset the operator has deleted or left without views.

        Only a unit that this run has served can count as deleted. A listed volume is served again instead.
        """
        counts = self._state.view_counts
        present = {unit.guid: unit for unit in self.units.values()}
        gone = {guid for guid in counts if guid not in present or (counts[guid] and present[guid].view_count == 0)}
        for name, record in self._active_records().items():
            if record.guid in gone and name not in self._listed:
                self._retire(name)
        for guid in gone:
            del counts[guid]

    def release_removed(self) -> None:
        """Stop serving the volumes that the configuration no longer has."""
        counts = self._state.view_counts
        active = self._active_records()
        for name in sorted({*active, *self.units}):
            unit = self.units.get(name)
            is_forgotten = unit is not None and unit.guid in counts and name not in self._records
            if self._covers(name) or not (name in active or is_forgotten):
                continue
            if unit is not None:
                delete_units(self._host, [unit.guid])
                del self.units[name]
                self._all_units.remove(unit)
                counts.pop(unit.guid, None)
            if name in active:
                self._retire(name)

    # ---- from the records to the views

    def record_positions(self, guids: Mapping[str, str]) -> None:
        """Record the volumes in `guids`, which an earlier release has served at their positions in the list."""
        for name, guid in guids.items():
            if name in self._volumes and not self._volumes[name].text:
                self._write(name, self._complete(name, LunRecord(self._listed[name]), guid))

    def mark_unnumbered(self, served_before: Collection[str]) -> None:
        """Refuse a new LUN to volumes that initiators know by one that is no longer recorded."""
        self._state.unnumbered = [name for name in served_before if name not in self._records]

    def select_unserved(self) -> dict[str, LunRecord]:
        """Return the volumes that should be served but are not, each with its LUN."""
        names = self._listed or [name for name in self._volumes if self._covers(name)]
        wanted: dict[str, LunRecord] = {}
        served: dict[str, LunRecord] = {}
        for name in names:
            unit = self.units.get(name)
            if unit is not None and unit.guid in self._state.view_counts and name in self._records:
                served[name] = self._records[name]
            elif unit is not None and unit.view_count != 0 and self._state.is_started:
                self._note(name, findings.UNRECORDED)
            else:
                record = self._choose_record(name, wanted)
                wanted.update({name: record} if record else {})
        rivals = self._find_rivals(wanted, served)
        for name, rival in rivals.items():
            self._note(name, findings.DUPLICATE, rival)
        return {name: record for name, record in wanted.items() if name not in rivals}

    def _choose_record(self, name: str, chosen: Mapping[str, LunRecord]) -> LunRecord | None:
        volume = self._volumes.get(name)
        record = self._records.get(name)
        is_listed = name in self._listed
        if volume is None:
            self._note(name, findings.MISSING)
        elif volume.text == lun_records.NOT_SERVED and not is_listed:
            return None
        elif volume.text and record is None:
            self._note(name, findings.INVALID, volume.text)
        elif record is None and is_listed and name not in self._state.unnumbered:
            return LunRecord(self._find_free_lun(name, chosen))
        elif record is None or (record.is_retired and not is_listed and name in self.units):
            self._note(name, findings.UNNUMBERED)
        elif record.is_retired and not is_listed:
            return None
        elif record.is_from_other_volume(name) and not is_listed:
            self._note(name, findings.COPIED, record.volume)
        elif is_listed and record.target not in ("", self._params.target) and record.lun in self._used_luns(chosen):
            return record._replace(lun=self._find_free_lun(name, chosen))  # it comes from another target
        else:
            return record
        return None

    def _used_luns(self, chosen: Mapping[str, LunRecord]) -> set[int]:
        return {record.lun for record in chosen.values()} | {
            record.lun
            for name, record in self._records.items()
            if record.target == self._params.target or (not record.target and self._covers(name))
        }

    def _find_free_lun(self, name: str, chosen: Mapping[str, LunRecord]) -> int:
        """Return the position in the list for a target without records, as earlier releases did.

        Later volumes follow the highest LUN, because initiators may still remember a destroyed volume in a gap.
        """
        used = self._used_luns(chosen) | {record.lun for other, record in self._records.items() if self._covers(other)}
        if not self._had_records and self._listed[name] not in used:
            return self._listed[name]
        following = max(used, default=-1) + 1
        return following if following <= lun_records.MAX_LUN else min(set(range(len(used) + 1)) - used)

    def _find_rivals(self, wanted: Mapping[str, LunRecord], served: Mapping[str, LunRecord]) -> dict[str, str]:
        """Map each wanted volume to one that has its LUN or GUID, and at least as good a claim to it."""

        def rank(name: str, record: LunRecord) -> int:
            is_own = record.target == self._params.target and not record.is_from_other_volume(name)
            return 2 * (name in served) + (is_own and not record.is_retired)

        claims: dict[object, list[tuple[str, LunRecord]]] = {}
        for name, record in {**wanted, **served}.items():
            for key in (record.lun, record.guid or name):
                claims.setdefault(key, []).append((name, record))
        return {
            name: other
            for name, record in wanted.items()
            for other, claim in (*claims[record.lun], *claims[record.guid or name])
            if other != name
            and (record.collides_with(claim) or (record.guid and record.guid == claim.guid))
            and rank(other, claim) >= rank(name, record)
        }

    def import_units(self, wanted: Mapping[str, LunRecord], accepts_guids: bool) -> dict[str, LunRecord]:
        """Import the volumes' units. Return the complete records of those that can be served."""
        with run_state.hold_import_locks(self._params.pools() if wanted else ()):
            return self._import_units(wanted, accepts_guids)

    def _import_units(self, wanted: Mapping[str, LunRecord], accepts_guids: bool) -> dict[str, LunRecord]:
        # One at a time: each import rewrites the host's one list of units (libstmf, persistDiskGuid).
        imported = {}
        owners = self._find_owners(wanted)
        # A clone has the GUID of its origin, and COMSTAR registers only the first of them.
        for name, record in sorted(wanted.items(), key=lambda item: not item[1].guid):
            is_new = name not in self.units
            try:
                if is_new:
                    guid = import_logical_unit(self._host, name)
                    count = next((unit.view_count for unit in self._all_units if unit.guid == guid), 0)
                    self.units[name] = LogicalUnit(guid, name, "Online", count)
            except CommandFailed as failed:
                self._note_failure(name, failed)
                continue
            guid = self.units[name].guid
            owner = owners.get(guid) if record.guid != guid else None
            if owner is not None:
                self._note(name, findings.DUPLICATE, owner)
                if is_new:
                    delete_units(self._host, [self.units.pop(name).guid], "-k")
            elif record.guid in ("", guid) or accepts_guids:
                imported[name] = self._complete(name, record, guid)
            else:
                self._note(name, findings.OTHER_GUID, record.guid)
        return imported

    def _find_owners(self, wanted: Mapping[str, LunRecord]) -> dict[str, str]:
        """Map each GUID to the volume that the initiators of any target know by it."""
        records = self._records
        if self._params.volumes_below and not all(record.guid for record in wanted.values()):
            # A new volume may be a clone of any other in its pool.
            volumes = lun_records.read_volumes(self._host.run, self._params.pools())
            records = {name: volume.record for name, volume in volumes.items() if volume.record}
        return {
            record.guid: name
            for name, record in records.items()
            if not (record.is_retired or record.is_from_other_volume(name))
        }

    def _note_failure(self, volume: str, failed: CommandFailed) -> None:
        if failed.done.timed_out:
            raise failed
        self.errors.append(failed)
        output = failed.said or failed.what
        self._note(volume, findings.NO_UNIT if NO_METADATA in output else findings.FAILED, output)

    def find_stale_views(self, wanted: Mapping[str, LunRecord]) -> list[tuple[str, str]]:
        """Return the GUID and entry of each view that contradicts the records. A view outlives its unit in a crash."""
        self._read_views(self._all_units)
        by_guid = {
            record.guid: views.wanted_views(self._params, record.lun, record.hosts) for record in wanted.values()
        }
        luns = {str(record.lun) for record in wanted.values()}
        own = {unit.guid for unit in self._own_units()} | {record.guid for record in self._active_records().values()}
        registered = {unit.guid for unit in self._all_units if unit.state != comstar.UNREGISTERED}

        def is_stale(guid: str, view: ViewEntry) -> bool:
            if guid in by_guid:
                return view not in by_guid[guid]
            if view.targets == ALL:
                return guid in own or (guid not in registered and view.number in luns)
            return view.targets == self._params.target

        return [
            (guid, entry)
            for guid, entries in self._views.items()
            for entry, view in entries.items()
            if is_stale(guid, view)
        ]

    def check_luns_are_free(self, wanted: Mapping[str, LunRecord]) -> None:
        """Raise ConfigProblem if initiators would find another unit at a volume's LUN, and write to it."""
        records = {**self._active_records(), **wanted}
        own = {unit.guid for unit in self._own_units()}
        others = [unit for unit in self._all_units if unit.guid not in own and unit.state != comstar.UNREGISTERED]
        self._read_views(others)
        shared = [(unit, view) for unit in others for view in self._views.get(unit.guid, {}).values()]
        for unit, view in ((unit, view) for unit, view in shared if view.targets == ALL):
            for name, record in records.items():
                entries = views.wanted_views(self._params, record.lun, record.hosts)
                if any(view.overlaps(entry) for entry in entries):
                    raise ConfigProblem(
                        msg(
                            "{other} is visible through every target of this host at LUN {lun}, where initiators "
                            "expect {volume}",
                            other=unit.volume or unit.guid,
                            lun=record.lun,
                            volume=name,
                        ),
                        msg(
                            "restrict its views to a target group; to list them: stmfadm list-view -l {guid}",
                            guid=unit.guid,
                        ),
                    )

    def remove_views(self, stale: Iterable[tuple[str, str]]) -> None:
        for guid, entry in stale:
            views.remove_view(self._host, guid, entry)
            del self._views[guid][entry]

    def update_sync(self, wanted: Collection[str]) -> None:
        """Set `sync` on the volumes that are served or about to be."""
        served = [unit.volume for unit in self._own_units() if unit.view_count != 0]
        value = self._params.sync or "always"
        set_sync(self._host, self._params, [name for name in {*served, *wanted} if self._volumes[name].sync != value])

    def serve(self, wanted: Mapping[str, LunRecord]) -> None:
        """Create the views of imported units. An initiator never sees a LUN that is not recorded."""
        self._read_views(self.units[name] for name in wanted)
        earlier = len(self.findings)
        views.map_units(lambda name: self._serve_volume(name, wanted[name]), list(wanted))
        self.findings[earlier:] = sorted(self.findings[earlier:])  # the warning must not vary between checks

    def _serve_volume(self, name: str, record: LunRecord) -> None:
        entries = views.wanted_views(self._params, record.lun, record.hosts)
        if record.hosts and not entries:
            self._note(name, findings.HIDDEN, ", ".join(record.hosts))
            return
        try:
            self._write(name, record)
            for view in sorted(entries.difference(self._views.get(record.guid, {}).values())):
                views.add_view(self._host, record.guid, view)
        except CommandFailed as failed:
            self._note_failure(name, failed)
            # Some of the views would be recorded as the operator's choice.
            self._host.run([STMFADM, "remove-view", "-l", record.guid, "-a"], timeout_s=comstar.CHANGE_TIMEOUT_S)
        else:
            self._state.view_counts[record.guid] = len(entries)

    def list_unrecorded(self) -> list[str]:
        """Return the GUIDs of the units whose LUN is only in their views."""
        recorded = {record.guid for record in self._records.values()}
        return [unit.guid for unit in self._own_units() if unit.view_count != 0 and unit.guid not in recorded]
