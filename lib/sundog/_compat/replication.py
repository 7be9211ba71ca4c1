"""Released functions that read and release the local copy of a replica."""

from typing import Optional, Sequence

from sundog.replication import receive_guard
from sundog.replication.drill_site import evict_drill
from sundog.replication.execution import read_view, run_job
from sundog.replication.model import ClearProperty, CopySummary, Plan, PoolView
from sundog.replication.planning.copies import describe_copy
from sundog.replication.planning.record import HEAD_PROPERTY, read_record
from sundog.replication.planning.removal import plan_forgetting, plan_retirement
from sundog.replication.receive_guard import ReceiveGuard
from sundog.replication.takeover import confirm_standby_writes
from sundog.replication.zfs.interface import Zfs
from sundog.replication.zfs.mount_guard import MountState, RenameSeries
from sundog.replication.zfs.selection import open_zfs
from sundog.replication.zfs.tree_reader import PROPERTY_SOURCES


def plan_release(view: PoolView) -> Plan:
    """Return the next stage of removing Sundog's holds, snapshots and record. No data is destroyed.

    A standby is left read-only, at its last complete round. The store stays if it has any dataset.
    """
    plan = plan_retirement(view)
    if not plan.is_last:
        return plan
    if read_record(view) is None:
        return plan_forgetting(view)
    return Plan((*plan.steps, ClearProperty(view.store.root, HEAD_PROPERTY)))


def end_ownership(dataset: str, directory: str = receive_guard.DIRECTORY) -> None:
    """Allow receives again. Call this when the dataset is unmounted. The copy stays the source until it receives."""
    ReceiveGuard(dataset, directory).drop_claim()


def read_local_copy(dataset: str, zfs: Optional[Zfs] = None) -> CopySummary:
    """Describe the local copy, without changing anything. If its pool is not imported, the failure is NOT_FOUND."""
    return describe_copy(read_view(zfs or open_zfs(), dataset))


def release(dataset: str, zfs: Optional[Zfs] = None) -> None:
    """Remove Sundog's holds, snapshots and records, after the resource has been removed. All data stays."""
    evict_drill(dataset)
    zfs = zfs or open_zfs()
    run_job(zfs, dataset, lambda view: plan_release(confirm_standby_writes(zfs, view)))


def read_dependents(top: str) -> list[MountState]:
    """Return what a rename of `top` affects: the file systems from there down, and their clones anywhere."""
    return RenameSeries().find_dependents(top)


#: A dataset's name, and that of one of its properties.
PropertyKey = tuple[str, str]


def parse_properties(output: str, names: Sequence[str]) -> list[tuple[PropertyKey, str]]:
    """Parse lines of name, property, source and value. Any other line continues the value above.

    A value can forge a line.
    """
    records: list[tuple[PropertyKey, str]] = []
    for line in output.split("\n")[:-1]:
        fields = line.split("\t", 3)
        if len(fields) == 4 and fields[0] in names and fields[2] in PROPERTY_SOURCES:
            records.append(((fields[0], fields[1]), fields[3]))
        elif records:
            records[-1] = records[-1][0], f"{records[-1][1]}\n{line}"
    return records
