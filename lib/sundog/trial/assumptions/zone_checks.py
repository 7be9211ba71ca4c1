"""Checks how the self-test's zone is attached, deleted, replicated and drilled. Each check returns what it has seen."""

import os

from sundog.drill import zone_copy
from sundog.kinds import Permit
from sundog.messages import msg
from sundog.replication.zfs._queries import query_zfs
from sundog.resource.parts._zone.zone_attach import ATTACH_TIMEOUT_S, attach_zone, has_files
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.zone import zones
from sundog.solaris.zone.brands import get_brand
from sundog.trial.assumptions.scratch_replica import ScratchReplica
from sundog.trial.assumptions.storage_checks import StorageChecks, require_notes
from sundog.trial.cleanup import NAME, TrialFailed
from sundog.trial.steps import FeatureAbsent
from sundog.trial.zone import FILE, PARAMS, PATH, TrialZone, notes_path

_MAX_SHOWN_MOUNTPOINTS = 6


class ZoneChecks:
    def __init__(self, storage: StorageChecks, zone: TrialZone, brand: str) -> None:
        self.storage = storage
        self.zone = zone
        self.brand = brand
        self.run = storage.run

    def _prepare_detached(self) -> None:
        self.storage.pool.start()
        self.zone.stop()
        if NAME not in zones.list_zones(self.run):
            zones.configure(self.run, NAME, FILE)

    def check_attach_options(self) -> str:
        """A start would hide a refusal, because it goes on to the brand's other variants."""
        options = get_brand(self.brand).attach[0]
        if options.count("-x") < 2:
            raise FeatureAbsent(msg("brand {brand} needs no such options", brand=self.brand))
        self._prepare_detached()
        zones.run_zoneadm(self.run, NAME, "attach", *options, timeout_s=ATTACH_TIMEOUT_S)
        self.zone.stop()
        return " ".join(["attach", *options])

    def _require_drills(self) -> None:
        if self.brand not in zone_copy.BRANDS:
            raise FeatureAbsent(msg("a zone of brand {brand} cannot be isolated", brand=self.brand))

    def check_delete(self) -> str:
        self._require_drills()
        self._prepare_detached()
        attach_zone(self.zone.host, NAME, Permit(1, False, msg("a trial")))
        try:
            zones.delete_config(self.run, NAME)
            remaining = zones.list_zones(self.run).get(NAME)
        finally:
            self.zone.stop()
        if remaining is not None:
            raise TrialFailed(msg("zone {zone} is {state}", zone=NAME, state=remaining.state))
        if not has_files(PATH):
            raise TrialFailed(msg("zone {name} has no files at {zonepath}: it is empty", name=NAME, zonepath=PATH))
        return ""

    def _open_replica(self) -> ScratchReplica:
        return self.storage.open_replica(os.path.basename(PATH))

    def _read_stored_mountpoints(self, root: str) -> dict[str, str]:
        tree = self.storage.adapter.read_tree(root)
        return {each.name.removeprefix(root): each.properties.get("mountpoint", "") for each in tree.datasets}

    def check_mountpoints(self) -> str:
        """Send one round while the zone runs. The copy is then what a standby has after a power cut."""
        self._require_drills()
        replica = self._open_replica()
        replica.start(replica.source)
        before = self._read_stored_mountpoints(replica.source)
        try:
            self.zone.start(force=True)
            self.zone.write("replica")
            seen = _describe_mountpoints(replica.source)
            replica.send_round()
            self.zone.crash()
        finally:
            self.zone.stop()
            replica.stop(replica.source)
        for name, copied in self._read_stored_mountpoints(replica.copy).items():
            if copied != before.get(name, "") and (not copied or is_in_tree(copied, f"{PATH}/root")):
                raise TrialFailed(
                    msg(
                        "the copy of {dataset} has the mount point '{actual}' instead of '{wanted}'; {output}",
                        dataset=replica.source + name,
                        actual=copied,
                        wanted=before.get(name, ""),
                        output=seen,
                    )
                )
        return seen

    def check_drill(self) -> str:
        """The zone's services are not awaited: without a profile, a Solaris zone waits for input on its console."""
        replica = self._open_replica()
        zonepath = replica.find_mountpoint(replica.copy)
        with replica.drill([zonepath]) as (site, paths):
            zone_copy.boot_copy(self.zone.host, site, paths, PARAMS, paths.resolve(zonepath))
            require_notes(notes_path(paths.resolve(zonepath)), "replica")
        return ""

    def check_takeover(self) -> str:
        replica = self._open_replica()
        zonepath = replica.start(replica.copy)
        if NAME in zones.list_zones(self.run):
            zones.delete_config(self.run, NAME)
        self.zone.configure(self.brand, zonepath)
        self.zone.start(force=True)
        require_notes(notes_path(zonepath), "replica")
        self.zone.crash()
        self.zone.stop()
        return ""


def _describe_mountpoints(dataset: str) -> str:
    listed = query_zfs("read", dataset, "get", "-H", "-r", "-o", "name,value,source", "mountpoint", dataset)
    rows = [row for row in listed if "@" not in row[0]]
    shown = [f"{name} {value} ({source})" for name, value, source in rows[:_MAX_SHOWN_MOUNTPOINTS]]
    return ", ".join(shown)
