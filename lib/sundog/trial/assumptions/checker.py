"""Runs the check of an assumption, and removes what the checks have left outside the pool."""

import contextlib
import os
import shutil
from collections.abc import Callable

from sundog.drill.events import NotTried
from sundog.drill.zone_copy import copy_name
from sundog.messages import msg
from sundog.replication.drill_site import MOUNTS, DrillSite
from sundog.replication.transport.streams import TransferCancelled
from sundog.solaris.storage import zpool
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.zone import zones
from sundog.trial.address import TrialAddress
from sundog.trial.assumptions import command_texts
from sundog.trial.assumptions.nfs_server import TrialNfsServer
from sundog.trial.assumptions.scratch_replica import STANDBY, remove_runtime_files
from sundog.trial.assumptions.storage_checks import KEY_FILE, REPLICAS, StorageChecks
from sundog.trial.assumptions.zone_checks import ZoneChecks
from sundog.trial.cleanup import NAME, TrialFailed
from sundog.trial.command_recorder import CommandRecorder, TrialInterrupted
from sundog.trial.pool import TrialPool
from sundog.trial.steps import FeatureAbsent
from sundog.trial.zone import PATH, TrialZone


class AssumptionChecker:
    def __init__(self, run: CommandRecorder, pool: TrialPool, zone: TrialZone, address: TrialAddress) -> None:
        self.run = run
        self.made = pool.made
        self.zone = zone
        self.address = address
        self.nfs = TrialNfsServer(pool.host, pool.made)
        self.storage = StorageChecks(run, pool, self.nfs)

    def list_checks(self, brand: str) -> dict[str, Callable[[], str]]:
        """Return the checks by the codes of catalogue.py."""
        run = self.run
        storage = self.storage
        zone = ZoneChecks(storage, self.zone, brand)
        return {
            "zfs-usage": lambda: command_texts.check_zfs_usage(run),
            "zfs-errors": lambda: command_texts.check_zfs_errors(run),
            "ipadm-errors": lambda: command_texts.check_ipadm_errors(run, self.address),
            "svcprop-errors": lambda: command_texts.check_svcprop_errors(run),
            "zone-attach-options": zone.check_attach_options,
            "zone-delete": zone.check_delete,
            "key-at-import": storage.check_key_at_import,
            "nfs-state": storage.check_nfs_state,
            "key-without-mount": storage.check_key_without_mount,
            "replica": storage.check_replica,
            "encrypted-replica": storage.check_encrypted_replica,
            "drill-shares": storage.check_drill_shares,
            "zone-mountpoints": zone.check_mountpoints,
            "zone-drill": zone.check_drill,
            "zone-takeover": zone.check_takeover,
        }

    def check(self, code: str, brand: str) -> str:
        """Return what the host has shown. Raises FeatureAbsent, and SundogError or OSError if the check fails."""
        self.made.note("replica")
        try:
            with self.run.recording_all():
                return self.list_checks(brand)[code]()
        except NotTried as reason:
            raise FeatureAbsent(reason.args[0]) from None
        except TransferCancelled:
            if self.run.is_over():
                raise TrialInterrupted from None
            raise TrialFailed(msg("the transfer was cancelled")) from None
        except (ValueError, LookupError) as error:
            raise TrialFailed(msg("Sundog cannot read a command's output: {output}", output=repr(error))) from None

    def remove(self) -> None:
        """Remove drills, the key and runtime files. The datasets go with the pool. Raises SundogError, OSError."""
        sites = [DrillSite(f"{STANDBY}/{name}") for name in (*REPLICAS, os.path.basename(PATH))]
        # A drill's own removal relies on an assumption that may have failed.
        copy = zones.list_zones(self.run).get(copy_name(NAME))
        if copy is not None and is_in_tree(copy.path, sites[-1].directory):
            self.zone.unconfigure(copy_name(NAME), copy)
        is_imported = NAME in zpool.list_imported(self.run)
        for site in sites:
            if not os.path.exists(site.directory):
                continue
            if is_imported:
                site.remove()
            else:
                shutil.rmtree(site.directory)
        remove_runtime_files()
        with contextlib.suppress(FileNotFoundError):
            os.unlink(KEY_FILE)
        with contextlib.suppress(OSError):  # it is missing, or has the drill of a cluster
            os.rmdir(MOUNTS)
        self.made.forget("replica")
