"""After a restore, a pool is imported only without force, with all its devices, and with the backup's GUID."""

import pytest

from sundog.kinds import FIRST_IMPORT, Permit
from sundog.resource import zpool
from sundog.resource.parts._pool import first_import_after_restore
from unit.resource.test_pool_identity import AWAY, NOTHING, OLD, OURS, POOL, import_listing
from unit.scripted import host

FORCED = Permit(2, True, "n1 was fenced")
WHOLE = import_listing(f"{OURS} c0t1d0")
UNEXPORTED = WHOLE[1].replace(" config:", " status: The pool was last accessed by another system.\n config:")


@pytest.fixture(autouse=True)
def pending(tmp_path, monkeypatch):
    monkeypatch.setattr(first_import_after_restore, "DIRECTORY", str(tmp_path / "restored"))
    first_import_after_restore.mark_pending({"tank": OURS})


def imports(listing, permit=FORCED):
    here, script = host(zpool_list=AWAY, zpool_import=listing, zfs_list=NOTHING)
    script.answers["zpool import -o"] = NOTHING
    zpool.start(here, POOL, permit)
    return [line.partition("cachefile=none ")[2] for line in script.asked if line.startswith("zpool import -o")]


def test_the_first_import_is_by_guid_and_never_forced():
    assert imports(WHOLE) == [f"{OURS} tank"]


@pytest.mark.parametrize(
    "listing",
    [
        import_listing(f"{OLD} c0t1d0"),
        import_listing(f"{OURS} c0t1d0", f"{OLD} c0t2d0"),
        (0, UNEXPORTED, ""),
        (0, WHOLE[1].replace("state: ONLINE", "state: DEGRADED"), ""),
    ],
)
def test_a_doubtful_pool_is_refused(listing):
    with pytest.raises(first_import_after_restore.PoolUnverified):
        imports(listing)


def test_a_standby_advises_no_forced_import_once_the_group_is_active():
    listed = zpool.zpool.list_importable(host(zpool_import=(0, UNEXPORTED, ""))[0].run)
    assert first_import_after_restore.import_problems("tank", listed, {})
    assert not first_import_after_restore.import_problems("tank", listed, {FIRST_IMPORT: ""})
    assert first_import_after_restore.pending_pools() == {"tank": OURS}


def test_a_pool_that_the_new_ledger_knows_is_like_any_other():
    assert imports((0, UNEXPORTED, ""), FORCED._replace(known={"pool tank": OURS})) == [f"-f {OURS} tank"]
    assert first_import_after_restore.pending_pools() == {}
