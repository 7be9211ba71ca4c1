"""What the replication service reports about its host's copy."""

from types import SimpleNamespace

import pytest

from sundog.replicad.context import DatasetCopy, ServiceContext, ServiceSettings
from sundog.replicad.faults import FaultError
from sundog.replication.duties import DutyList, FaultCode
from sundog.replication.model import Dataset, PoolView, Snapshot, Tree
from sundog.replication.store import store_name
from sundog.replication.zfs.interface import ZfsError, ZfsFailure
from sundog.solaris.storage import zpool

ROOT = "tank/shop"
STORE = store_name(ROOT)
KEPT = f"{STORE}/kept-1"


def open_copy(zfs, folder):
    context = ServiceContext(zfs, ServiceSettings(directory=str(folder)), None, lambda: None, DutyList(node="n2"))
    return DatasetCopy(context, ROOT)


def view_with(kept):
    return PoolView(Tree(ROOT), Tree(STORE, (Dataset(STORE), kept)), "illumos")


def test_the_size_of_kept_data_is_read_again_only_when_its_tree_changes(tmp_path):
    sizes = [24 << 20, 4096]
    copy = open_copy(SimpleNamespace(read_space=lambda name: SimpleNamespace(used=sizes.pop(0))), tmp_path)
    shared, own = Snapshot("sundog-1", 1, created=10), Snapshot("sundog-2", 2, created=20)
    before_promote = Dataset(KEPT, (shared, own))
    after_promote = Dataset(KEPT, (own,), origin=f"{ROOT}@sundog-1")
    shown = []
    for kept in (before_promote, before_promote, after_promote, after_promote):
        copy.note_view(view_with(kept))
        shown += [each.used for each in copy.report.kept]
    assert shown == [24 << 20, 24 << 20, 4096, 4096]


def test_a_missing_pool_has_the_remedy_for_local_disks(tmp_path):
    def read_tree(dataset):
        raise ZfsError(ZfsFailure.NOT_FOUND, "read", dataset)

    def import_pool(pool, guid):
        raise zpool.not_found_error(pool)

    zfs = SimpleNamespace(capabilities=None, read_tree=read_tree, import_pool=import_pool)
    copy = open_copy(zfs, tmp_path)
    with pytest.raises(FaultError):
        copy.read()
    fault = copy.report.fault
    assert (fault.code, fault.detail) == (FaultCode.NO_POOL, "n2 has no pool tank")
    assert "zpool create tank" in fault.remedy


@pytest.mark.parametrize("guid", ["", "17"])
def test_a_pool_with_the_name_of_a_shared_one_is_imported_only_by_its_recorded_guid(tmp_path, guid):
    def read_tree(dataset):
        raise ZfsError(ZfsFailure.NOT_FOUND, "read", dataset)

    imported = []
    zfs = SimpleNamespace(capabilities=None, read_tree=read_tree, import_pool=lambda pool, guid: imported.append(guid))
    if guid:
        (tmp_path / "tank").write_text(guid)
    settings = ServiceSettings(directory=str(tmp_path), pool_directory=str(tmp_path))
    context = ServiceContext(zfs, settings, None, lambda: None, DutyList(node="n3", shared_elsewhere=(ROOT,)))
    with pytest.raises(FaultError):
        DatasetCopy(context, ROOT).read()
    assert imported == ([guid] if guid else [])
