"""The owner tracks which devices of a pool are current, and a start refuses stale ones before it imports."""

import os
from dataclasses import replace

import pytest

from sundog.config.fields import PoolName
from sundog.config.model import Resource
from sundog.core.group.pool_device_records import identities_with_devices
from sundog.core.ledger import pool_devices
from sundog.core.ledger.device_tags import join_tags
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.daemon.operations import accept_data_loss
from sundog.errors import SundogError
from sundog.kinds import Permit
from sundog.resource import zpool
from sundog.resource.parts._pool import first_import_after_restore, pool_device_survey, pool_stale_check
from sundog.solaris.storage import label_reader, pool_disk_cache, pool_status
from sundog.solaris.storage import zpool as command
from sundog.system.run import CommandFailed
from unit.resource.disk_labels import POOL_GUID, host, status, write_label

A = 10**19 + 1
B = 10**19 + 2
C = 10**19 + 3
POOL = zpool.Params(PoolName("tank"))
NOTHING = (0, "", "")
AWAY = (0, "no pools available\n", "")
BOTH = status("c0t1d0 ONLINE 0", "c0t2d0 ONLINE 0")
ONLY_B = status(f"{A} UNAVAIL 0", "c0t2d0 ONLINE 0")


@pytest.fixture
def disks(tmp_path, monkeypatch):
    monkeypatch.setattr(pool_disk_cache, "RAW_DEVICES", str(tmp_path))
    monkeypatch.setattr(pool_disk_cache, "CACHE_DIRECTORY", f"{tmp_path}.notes")
    write_label(tmp_path / "c0t1d0s0", A, (A, B), txg=100)
    write_label(tmp_path / "c0t2d0s0", B, (A, B))
    return tmp_path


def tags(*guids):
    return (join_tags(guids),) if guids else ()


def permit(current, accepted=()):
    records = {"pool tank": PoolDevices(tags(*current), 0, tags(*accepted))}
    return Permit(1, False, "", {"pool tank": str(POOL_GUID), **pool_devices.to_identities(records)})


def changes(script):
    return [line for line in script.asked if line.startswith(("zpool import -", "zpool detach", "zpool offline"))]


@pytest.mark.parametrize("order", "<>")
def test_labels_of_either_byte_order_are_read_and_invalid_data_is_ignored(tmp_path, order):
    disk = tmp_path / "disk"
    write_label(disk, A, (A, B), txg=77, order=order)
    found = label_reader.read_device(str(disk))
    assert (found["guid"], found["tree"], found["written_at"]) == (A, [9, [[A, [], 0], [B, [], 0]], 0], 77)
    whole = disk.read_bytes()
    disk.write_bytes(whole[:16400] + b"\xff" * 200 + whole[16600:])
    assert label_reader.read_device(str(disk)) == found
    for content in (b"", whole[:20000], b"\1" * len(whole)):
        disk.write_bytes(content)
        assert label_reader.read_device(str(disk)) is None
    write_label(disk, A, (A, B), state=2)
    assert label_reader.read_device(str(disk)) is None


def test_status_lists_data_and_log_devices_but_no_cache_or_idle_spare():
    found = pool_status.parse_status(
        "tank\n state: DEGRADED\n  scan: resilver in progress since Sat\nconfig:\n\n\tNAME STATE READ WRITE CKSUM\n"
        "\ttank DEGRADED 0 0 0\n\t  mirror-0 DEGRADED 0 0 0\n\t    c0t1d0 ONLINE 0 0 0  27K resilvered\n"
        "\t    spare-1 DEGRADED 0 0 0\n\t      c0t2d0 FAULTED 0 1.2K 0  too many errors\n"
        "\t      c0t9d0 ONLINE 0 0 0  (resilvering)\n\tlogs\t\n\t  c0t3d0 ONLINE 0 0 0\n\tcache\n"
        "\t  c0t4d0 ONLINE 0 0 0\n\tspares\n\t  c0t9d0 INUSE currently in use\n"
    )
    assert found.devices == (
        ("c0t1d0", "ONLINE", "0", False),
        ("c0t2d0", "FAULTED", "1.2K", False),
        ("c0t9d0", "ONLINE", "0", True),
        ("c0t3d0", "ONLINE", "0", False),
    )
    assert found.is_redundant and found.needs_resilver


def test_mirror_half_is_stale_at_once_and_current_only_after_a_clean_resilver(disks):
    now = [0.0]
    here, script = host(zpool_status=BOTH)
    surveyors = {"tank": pool_device_survey.PoolSurveyor(here.run, (), lambda: now[0])}

    def after(seconds, answer):
        now[0] += seconds
        script.answers["zpool status"] = answer
        pool_device_survey.survey_pools(here.run, surveyors)
        return surveyors["tank"].current

    def both(scan):
        return status("c0t1d0 ONLINE 0", "c0t2d0 ONLINE 0", scan=scan)

    assert after(0, BOTH) == tags(A, B)
    assert after(1, status("c0t1d0 FAULTED 9", "c0t2d0 ONLINE 0", more="   see: ZFS-8000-HC\n")) == tags(A, B)
    assert after(1, status("c0t1d0 ONLINE 0", "c0t2d0 ONLINE 3")) == tags(A)
    assert script.asked == ["zpool status tank", "zpool status -x", "zpool status -x"]
    assert after(1, BOTH) == tags(A)
    for scan in ("resilver in progress since Sat", "resilvered 1G in 0h1m with 2 errors on Sat"):
        assert after(1, both(scan)) == after(60, both(scan)) == tags(A)
    assert after(1, both("resilvered 1G in 0h1m with 0 errors on Sat")) == tags(A)
    assert after(pool_device_survey.SETTLE_S, both("resilvered 1G in 0h1m with 0 errors on Sat")) == tags(A, B)
    write_label(disks / "c0t2d0s0", C, (A, C))
    assert after(pool_device_survey.HEALTHY_INTERVAL_S, both("resilvered 1G in 0h1m with 0 errors on Sun")) == tags(
        A, C
    )


def test_hanging_status_does_not_prevent_recording_the_disk_failure(disks):
    here, script = host(zpool_status=NOTHING, zpool_status_tank=(-9, "", ""))
    surveyors = {"tank": pool_device_survey.PoolSurveyor(here.run, tags(A, B))}
    with pytest.raises(CommandFailed):
        pool_device_survey.survey_pools(here.run, surveyors)
    assert pool_device_survey.survey_pools(here.run, surveyors) == {}
    script.answers["zpool status"] = ONLY_B
    assert pool_device_survey.survey_pools(here.run, surveyors)["tank"].current == tags(B)


def test_start_refuses_the_stale_half_even_if_that_disk_is_known(disks):
    (disks / "c0t1d0s0").unlink()
    pool_disk_cache.write_links(str(POOL_GUID), ["c0t1d0s0", "c0t2d0s0"])
    here, script = host(zpool_list=AWAY, hostid=(0, "0abc\n", ""))
    with pytest.raises(pool_stale_check.PoolStale, match="1970-01-01 00:00:10 UTC; stale: c0t2d0s0, [0-9]+ d old"):
        zpool.start(here, POOL, permit([A]))
    (problem,) = zpool.preflight(here, POOL, permit([A]).known)
    assert "--accept-loss" in problem.remedy and not changes(script)


def test_pool_imported_by_hand_from_the_stale_half_is_neither_adopted_nor_started(disks):
    imported = (0, f"tank\tDEGRADED\t{POOL_GUID}\n", "")
    here, _ = host(zpool_list=imported, zpool_status=ONLY_B, zpool_set=NOTHING, zpool_get=NOTHING, zfs_list=NOTHING)
    assert zpool.find_activity(here, POOL, permit([B]).known).adoptable
    assert not zpool.find_activity(here, POOL, permit([A]).known).adoptable
    with pytest.raises(pool_stale_check.PoolStale):
        zpool.start(here, POOL, permit([A]))


def test_accepted_half_starts_and_the_missing_half_is_removed(disks):
    (disks / "c0t1d0s0").unlink()
    here, script = host(
        zpool_list=AWAY,
        zpool_import=NOTHING,
        zpool_status=ONLY_B,
        zfs_list=NOTHING,
        zpool_detach=(1, "", "only applicable to mirror"),
        zpool_offline=NOTHING,
    )
    with pytest.raises(pool_stale_check.PoolStale):
        zpool.start(here, POOL, permit([A], accepted=[C]))
    zpool.start(here, POOL, permit([A], accepted=[B]))
    assert changes(script) == [
        f"zpool import -o cachefile=none -f {POOL_GUID} tank",
        f"zpool detach tank {A}",
        f"zpool offline tank {A}",
    ]


def failover_permit(current, accepted=(), lost_half=""):
    stale_since = 0 if {A, B} <= set(current) else 1700000000
    records = {"pool tank": PoolDevices(tags(*current), stale_since, tags(*accepted))}
    entry = GroupEntry(force=True, identities={"pool tank": str(POOL_GUID)}, devices=records)
    resource = Resource("data", "zpool", (), POOL, lost_half=lost_half)
    return Permit(7, True, "", identities_with_devices(entry, [resource]))


def standby(pool_status=ONLY_B, listed=AWAY):
    answers = dict.fromkeys(("zpool_import", "zfs_list", "zpool_detach", "zpool_set", "zpool_get"), NOTHING)
    return host(zpool_list=listed, zpool_status=pool_status, hostid=(0, "0abc\n", ""), **answers)


@pytest.mark.parametrize("lost_half", ["", "wait"])
def test_nothing_is_written_while_a_half_that_has_vanished_with_the_owner_is_missing(disks, lost_half):
    (disks / "c0t1d0s0").unlink()
    here, script = standby()
    with pytest.raises(pool_stale_check.HalfMissing, match=r"\(c0t1d0s0\) that may have newer writes than c0t2d0s0"):
        zpool.start(here, POOL, failover_permit([A, B], lost_half=lost_half))
    (problem,) = zpool.preflight(here, POOL, failover_permit([A, B]).known)
    assert problem.code == "mirror-half-missing"
    assert "--accept-loss" in problem.remedy and not changes(script)


@pytest.mark.parametrize("consent", [{"accepted": [B]}, {"lost_half": "accept"}], ids=["command", "key"])
def test_a_half_that_is_given_up_leaves_the_pool(disks, consent):
    (disks / "c0t1d0s0").unlink()
    here, script = standby()
    zpool.start(here, POOL, failover_permit([A, B], **consent))
    assert changes(script) == [f"zpool import -o cachefile=none -f {POOL_GUID} tank", f"zpool detach tank {A}"]
    assert pool_disk_cache.has_given_up("tank", 7)


@pytest.mark.parametrize("granted", [failover_permit([B]), permit([A, B])], ids=["recorded", "planned move"])
def test_a_dead_disk_needs_no_consent_if_the_owner_has_not_written_to_it_alone(disks, granted):
    (disks / "c0t1d0s0").unlink()
    here, script = standby()
    zpool.start(here, POOL, granted)
    assert len(changes(script)) == 1 and not pool_disk_cache.has_given_up("tank", granted.epoch)


@pytest.mark.parametrize(
    ("row", "may_be_newer"),
    [("c0t1d0 ONLINE 0", True), ("c0t1d0 ONLINE 4", False), ("c0t1d0 FAULTED 0", False)],
)
def test_a_half_that_was_catching_up_may_have_the_newest_writes_too(disks, row, may_be_newer):
    owner, _ = host(zpool_status=status(row, "c0t2d0 ONLINE 0", scan="resilver in progress since Sat"))
    survey = pool_device_survey.survey_pools(owner.run, {"tank": pool_device_survey.PoolSurveyor(owner.run, tags(B))})
    record = PoolDevices(survey["tank"].current, 1700000000, catching_up=survey["tank"].catching_up)
    entry = GroupEntry(force=True, identities={"pool tank": str(POOL_GUID)}, devices={"pool tank": record})
    (disks / "c0t1d0s0").unlink()
    check = zpool.make_device_check(standby()[0], POOL, identities_with_devices(entry))
    assert record.current == tags(B) and check.needs_consent(check.assess_all_devices()) == may_be_newer


def test_a_half_that_the_owner_has_just_taken_offline_is_not_missing(disks):
    here, script = standby(status("c0t1d0 OFFLINE 0", "c0t2d0 ONLINE 0"))
    zpool.start(here, POOL, failover_permit([A, B]))
    assert len(changes(script)) == 1


def test_a_half_in_use_is_not_detached_because_its_label_is_unreadable(disks):
    (disks / "c0t1d0s0").unlink()
    here, script = standby(BOTH)
    with pytest.raises(pool_stale_check.LabelUnreadable):
        zpool.start(here, POOL, failover_permit([A, B], lost_half="accept"))
    assert len(changes(script)) == 1


def test_a_pool_imported_by_hand_without_that_half_is_adopted_only_under_the_key(disks):
    here, _ = standby(listed=(0, f"tank\tDEGRADED\t{POOL_GUID}\n", ""))
    assert not zpool.find_activity(here, POOL, failover_permit([A, B]).known).adoptable
    assert zpool.find_activity(here, POOL, failover_permit([A, B], lost_half="accept").known).adoptable


@pytest.mark.parametrize(
    ("vdev", "disk_count", "can_split"),
    [
        ("mirror-0", 2, True),
        ("raidz1-0", 3, False),
        ("raidz2-0", 4, True),
        ("raidz2-0", 5, False),
        ("spare-0", 2, False),
    ],
)
def test_status_tells_whether_two_sets_of_devices_could_each_run_a_vdev(vdev, disk_count, can_split):
    rows = "".join(f"\t    c0t{number}d0 ONLINE 0 0 0\n" for number in range(disk_count))
    block = f"config:\n\ttank ONLINE 0 0 0\n\t  {vdev} ONLINE 0 0 0\n{rows}\t  c1t1d0 ONLINE 0 0 0\n"
    assert pool_status.parse_status(block).can_split == can_split


def test_accepted_loss_is_not_used_if_the_current_half_is_back(disks):
    here, script = host(zpool_list=AWAY, zpool_import=NOTHING, zpool_status=BOTH, zfs_list=NOTHING)
    zpool.start(here, POOL, permit([A], accepted=[B]))
    assert changes(script) == [f"zpool import -o cachefile=none {POOL_GUID} tank"]


def test_abandoned_newer_half_is_refused_as_a_member_and_excluded_once_detached(disks):
    here, script = host(zpool_list=AWAY, zpool_import=NOTHING, zpool_status=ONLY_B, zfs_list=NOTHING)
    with pytest.raises(pool_stale_check.PoolDiverged, match="c0t1d0s0"):
        zpool.start(here, POOL, permit([B]))
    write_label(disks / "c0t2d0s0", B, (B, C))
    zpool.start(here, POOL, permit([B]))
    folder = f"{pool_disk_cache.CACHE_DIRECTORY}/{POOL_GUID}"
    assert f"-d {folder} " in changes(script)[0] and os.listdir(folder) == ["c0t2d0s0"]


def test_without_any_label_nothing_is_imported(disks):
    for disk in disks.iterdir():
        disk.unlink()
    here, script = host(zpool_list=AWAY, zpool_import=NOTHING)
    with pytest.raises(command.PoolNotFound):
        zpool.start(here, POOL, permit([A]))
    assert not changes(script)


def test_imported_pool_does_not_start_while_a_label_in_use_is_unreadable(disks):
    (disks / "c0t2d0s0").unlink()
    here, script = host(
        zpool_list=(0, f"tank\tDEGRADED\t{POOL_GUID}\n", ""),
        zpool_status=ONLY_B,
        zpool_set=NOTHING,
        zpool_get=NOTHING,
        zfs_list=NOTHING,
    )
    with pytest.raises(SundogError, match="label of c0t2d0"):
        zpool.start(here, POOL, permit([A]))
    assert not zpool.find_activity(here, POOL, permit([A]).known).adoptable
    script.answers["zpool status"] = BOTH
    zpool.start(here, POOL, permit([A]))
    # The unreadable device is the current one, so an accepted loss must not remove it from the pool.
    with pytest.raises(SundogError, match="label of c0t2d0"):
        zpool.start(here, POOL, permit([B], accepted=[A]))
    assert not changes(script)


@pytest.mark.parametrize("failing", ["zpool_get", "zpool_status"])
def test_imported_pool_is_reported_even_if_further_queries_fail(disks, failing):
    answers = {"zpool_get": NOTHING, "zpool_status": BOTH, failing: (1, "", "internal error: out of memory")}
    here, _ = host(zpool_list=(0, f"tank\tONLINE\t{POOL_GUID}\n", ""), **answers)
    found = zpool.find_activity(here, POOL, permit([A, B]).known)
    assert found.writes and not found.adoptable


def test_a_detached_device_is_no_part_of_the_pool(disks):
    """`zpool detach` leaves a label with transaction group 0 (vdev_label_init), which `zpool import` ignores."""
    write_label(disks / "c0t2d0s0", B, (A, B), txg=0)
    assert label_reader.read_device(str(disks / "c0t2d0s0")) is None


def listing(section, *rows):
    config = "".join(f"\t  {row}\n" for row in rows)
    head = f"   pool: tank\n     id: {POOL_GUID}\n  state: DEGRADED\n config:\n\n\ttank  DEGRADED\n\t  c0t1d0  ONLINE\n"
    return command.parse_pools(f"{head}\t{section}\t\n{config}")


@pytest.mark.parametrize(
    ("section", "rows", "missing"),
    [
        ("logs", ["c0t3d0  UNAVAIL  cannot open", "c0t4d0  ONLINE"], ("c0t3d0",)),
        ("logs", ["c0t3d0  FAULTED  corrupted data"], ("c0t3d0",)),
        ("logs", ["mirror-1  UNAVAIL", "  c0t3d0  UNAVAIL", "  c0t4d0  UNAVAIL"], ("c0t3d0", "c0t4d0")),
        ("logs", ["mirror-1  DEGRADED", "  c0t3d0  UNAVAIL", "  c0t4d0  ONLINE"], ()),
        ("logs", ["c0t3d0  OFFLINE"], ()),
        ("special", ["mirror-1  DEGRADED", "  c0t3d0  UNAVAIL", "  c0t4d0  ONLINE"], ()),
        ("cache", ["c0t3d0"], ()),
    ],
)
def test_only_a_log_without_any_device_needs_consent(disks, section, rows, missing):
    (pool,) = listing(section, *rows)
    assert pool.missing_logs == missing and "c0t3d0" not in pool.working_disks
    problems = zpool.listing_problems(POOL, [pool], str(POOL_GUID))
    assert ["--accept-loss" in problem.remedy for problem in problems] == ([True] if missing else [])


def unrecorded_permit(accepted=(), lost_half="", guid=str(POOL_GUID), **fields):
    """Return the permit for a pool without a record, whose owner was lost."""
    entry = GroupEntry(
        force=True,
        exclusive_resources=("pool tank",),
        identities={"pool tank": guid} if guid else {},
        devices={"pool tank": PoolDevices((), accepted=tags(*accepted))} if accepted else {},
    )
    resource = Resource("data", "zpool", (), POOL, lost_half=lost_half)
    return Permit(7, True, "", identities_with_devices(replace(entry, **fields), [resource]))


@pytest.mark.parametrize(
    "granted",
    [
        pytest.param(unrecorded_permit(), id="no record"),
        pytest.param(unrecorded_permit(guid=""), id="lost during the first start"),
        pytest.param(unrecorded_permit(devices={"pool tank": PoolDevices(("", join_tags([C])))}), id="new vdev"),
        pytest.param(unrecorded_permit(devices={"pool tank": PoolDevices(tags(B))}), id="new half"),
    ],
)
def test_a_missing_half_that_the_record_does_not_know_is_awaited(disks, granted):
    (disks / "c0t1d0s0").unlink()
    pool_disk_cache.write_links(str(POOL_GUID), ["c0t2d0s0"])
    here, script = standby()
    with pytest.raises(pool_stale_check.HalfMissing):
        zpool.start(here, POOL, granted)
    (problem,) = zpool.preflight(here, POOL, granted.known)
    assert "--accept-loss" in problem.remedy and not changes(script)


@pytest.mark.parametrize("consent", [{"accepted": [B]}, {"lost_half": "accept"}], ids=["command", "key"])
def test_the_half_of_an_unrecorded_pool_can_be_given_up(disks, consent):
    (disks / "c0t1d0s0").unlink()
    here, script = standby()
    zpool.start(here, POOL, unrecorded_permit(**consent))
    assert changes(script) == [f"zpool import -o cachefile=none -f {POOL_GUID} tank", f"zpool detach tank {A}"]


@pytest.mark.parametrize("is_mirror", [True, False])
def test_a_whole_pool_without_a_record_is_imported_from_its_known_disks(disks, is_mirror, monkeypatch):
    if not is_mirror:
        (disks / "c0t1d0s0").unlink()
        write_label(disks / "c0t2d0s0", B, ())
    folder = pool_disk_cache.write_links(str(POOL_GUID), os.listdir(disks))
    monkeypatch.delattr(pool_stale_check.pool_labels, "read_all_labels")
    here, script = standby(BOTH if is_mirror else status("c0t2d0 ONLINE 0"))
    zpool.start(here, POOL, unrecorded_permit())
    (change,) = changes(script)
    assert f"-d {folder} " in change


def test_an_unrecorded_pool_without_labels_is_left_to_zfs(disks):
    for disk in disks.iterdir():
        disk.unlink()
    here, script = standby(status("/pools/tank.img ONLINE 0"))
    zpool.start(here, POOL, unrecorded_permit())
    assert changes(script) == [f"zpool import -o cachefile=none -f {POOL_GUID} tank"]


@pytest.mark.parametrize("fields", [{"force": False}, {"unforced": ("pool tank",)}], ids=["planned move", "added"])
def test_an_unrecorded_pool_that_no_lost_owner_has_held_is_not_checked(fields):
    assert zpool.make_device_check(standby()[0], POOL, unrecorded_permit(**fields).known) is None


@pytest.mark.parametrize("is_half_missing", [True, False])
def test_the_search_for_a_loss_finds_the_half_of_an_unrecorded_pool(disks, is_half_missing):
    if is_half_missing:
        (disks / "c0t1d0s0").unlink()
    entry = GroupEntry(force=True, exclusive_resources=("pool tank",), identities={"pool tank": str(POOL_GUID)})
    here, _ = host(zpool_import=(0, f"   pool: tank\n     id: {POOL_GUID}\n  state: DEGRADED\n", ""))
    survey = accept_data_loss._survey_pools(here.run, entry)
    assert survey["usable"] and [pool["tags"] for pool in survey["stale"]] == ([tags(B)] if is_half_missing else [])


@pytest.mark.parametrize("is_half_missing", [True, False])
def test_a_half_that_is_given_up_after_a_restore_is_detached(disks, is_half_missing, monkeypatch):
    monkeypatch.setattr(first_import_after_restore, "DIRECTORY", f"{disks}.restored")
    first_import_after_restore.mark_pending({"tank": str(POOL_GUID)})
    assert first_import_after_restore.release(["tank"]) and not first_import_after_restore.pending_pools()
    if is_half_missing:
        (disks / "c0t1d0s0").unlink()
    here, script = standby(ONLY_B if is_half_missing else BOTH)
    zpool.start(here, POOL, Permit(1, False, ""))
    detached = [f"zpool detach tank {A}"] if is_half_missing else []
    assert changes(script) == ["zpool import -o cachefile=none tank", *detached]
    assert pool_disk_cache.has_given_up("tank", 1) == is_half_missing


def test_the_consent_after_a_restore_covers_no_later_loss(disks, monkeypatch):
    monkeypatch.setattr(first_import_after_restore, "DIRECTORY", f"{disks}.restored")
    first_import_after_restore.mark_pending({"tank": str(POOL_GUID)})
    first_import_after_restore.release(["tank"])
    (disks / "c0t1d0s0").unlink()
    for granted in (unrecorded_permit(guid=""), unrecorded_permit()):
        with pytest.raises(pool_stale_check.HalfMissing):
            zpool.start(standby()[0], POOL, granted)
    assert not os.listdir(f"{disks}.restored")


@pytest.mark.parametrize("is_removed", [True, False])
def test_a_leftover_half_of_a_removed_log_holds_up_no_failover(disks, is_removed):
    for name, guid in (("c0t1d0s0", A), ("c0t2d0s0", B)):
        write_label(disks / name, guid, (A, B), txg=100, vdevs=1 if is_removed else 2)
    write_label(disks / "c0t3d0s0", C, (C, C + 1), vdev=1, vdevs=2)
    check = zpool.make_device_check(standby()[0], POOL, failover_permit([A, B]).known)
    assert check.needs_consent(check.assess_all_devices()) != is_removed
