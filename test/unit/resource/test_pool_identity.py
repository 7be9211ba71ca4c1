"""A pool is identified by its GUID, searched on its own disks first, and never mistaken for a namesake."""

import os
import time
from collections.abc import Sequence
from pathlib import Path

import pytest

from sundog.config.fields import PoolName
from sundog.kinds import Permit
from sundog.resource import zpool
from sundog.resource.parts._pool import pool_mounting
from sundog.solaris.storage import pool_disk_cache
from sundog.solaris.storage import shares as sharetab
from sundog.solaris.storage import zpool as command
from sundog.system.run import CommandFailed, CommandResult
from unit.scripted import Script, host

POOL = zpool.Params(PoolName("tank"))
OURS = "7696109849094162648"
OLD = "7252983165586887687"
KNOWN = {"pool tank": OURS}
PERMIT = Permit(4, False, "first start", KNOWN)
AWAY = (0, "no pools available\n", "")
NOTHING = (0, "", "")
HOSTID = (0, "0abc\n", "")
ABSENT = (1, "", f"cannot import '{OURS}': no such pool available\n")


def import_listing(*pools: str) -> "tuple[int, str, str]":
    """Return `zpool import` output for pools of the form "GUID DISK"."""
    return (
        0,
        "\n".join(
            f"   pool: tank\n     id: {one.split()[0]}\n  state: ONLINE\n config:\n\n"
            f"\ttank        ONLINE\n\t  {one.split()[1]}  ONLINE\n"
            for one in pools
        ),
        "",
    )


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(pool_disk_cache, "CACHE_DIRECTORY", str(tmp_path))
    return tmp_path


def imports(script: Script) -> list[str]:
    return [line.partition("cachefile=none ")[2] for line in script.asked if line.startswith("zpool import")]


def test_a_known_pool_is_imported_by_its_guid_and_keeps_its_name() -> None:
    here, script = host(zpool_list=AWAY, zpool_import=NOTHING, zfs_list=NOTHING)
    zpool.start(here, POOL, PERMIT)
    assert imports(script) == [f"{OURS} tank"]


def test_known_disks_are_searched_before_all_others(folder: Path) -> None:
    here, script = host(zpool_list=AWAY, zpool_import=import_listing(f"{OURS} c0t5d0", f"{OLD} c0t6d0"), hostid=HOSTID)
    assert zpool.preflight(here, POOL, KNOWN) == []
    assert os.readlink(folder / OURS / "c0t5d0s0") == "/dev/dsk/c0t5d0s0"
    script.asked.clear()
    script.answers.update({"zpool import": NOTHING, "zfs list": NOTHING})
    zpool.start(here, POOL, PERMIT)
    assert imports(script) == [f"-d {folder}/{OURS} {OURS} tank"]
    for refused in (ABSENT, (1, "", "cannot import 'tank': one or more devices is currently unavailable\n")):
        script.asked.clear()
        script.answers["zpool import"] = [refused, NOTHING]
        zpool.start(here, POOL, PERMIT)
        assert imports(script) == [f"-d {folder}/{OURS} {OURS} tank", f"{OURS} tank"]


def test_a_dead_cache_device_or_spare_is_not_searched_at_the_next_import(folder: Path) -> None:
    status = (
        "  pool: tank\n state: ONLINE\nconfig:\n\n\ttank  ONLINE  0 0 0\n\t  c0t5d0  ONLINE  0 0 0\n"
        "\tcache\n\t  c0t6d0  UNAVAIL  0 0 0  cannot open\n\tspares\n\t  c0t7d0  UNAVAIL  cannot open\n"
    )
    pool_disk_cache.record_imported_disks(host(zpool_status=(0, status, ""))[0].run, "tank", OURS)
    assert os.listdir(folder / OURS) == ["c0t5d0s0"]


def test_a_standby_is_ready_with_a_dead_drive_in_every_role(folder: Path) -> None:
    """The order and the layout are those of illumos (zpool_main.c: print_import_config, print_class_vdevs)."""
    mirror = "\t  mirror-{0}  DEGRADED\n\t    c{0}t1d0  ONLINE\n\t    c{0}t2d0  UNAVAIL  cannot open\n".format
    listing = (
        f"   pool: tank\n     id: {OURS}\n  state: DEGRADED\n config:\n\n\ttank  DEGRADED\n{mirror(0)}"
        f"\tcache\n\t  c3t1d0\n\tspares\n\t  c3t2d0\n\tspecial\t\n{mirror(1)}\tlogs\t\n{mirror(2)}"
    )
    assert zpool.preflight(host(zpool_list=AWAY, zpool_import=(0, listing, ""), hostid=HOSTID)[0], POOL, KNOWN) == []
    assert command.parse_pools(listing)[0].working_disks == ("c0t1d0", "c1t1d0", "c2t1d0")


def test_outdated_disk_list_is_not_used(folder: Path) -> None:
    """Another host may have replaced all the disks since, and a disk that was left behind has old data."""
    pool_disk_cache.record_disks(command.ImportablePool("ONLINE", "", ("c0t5d0",), "tank", OURS))
    assert pool_disk_cache.link_directory(OURS) == f"{folder}/{OURS}"
    os.utime(folder / OURS, (0, 0))
    here, script = host(zpool_list=AWAY, zpool_import=NOTHING, zfs_list=NOTHING)
    zpool.start(here, POOL, PERMIT)
    assert imports(script) == [f"{OURS} tank"]
    pool_disk_cache.record_disks(command.ImportablePool("ONLINE", "", ("c0t5d0",), "tank", OURS))
    assert pool_disk_cache.link_directory(OURS)
    ahead = time.time() + 9000  # written by a wrong clock
    os.utime(folder / OURS, (ahead, ahead))
    assert not pool_disk_cache.link_directory(OURS)


def test_import_that_timed_out_is_not_retried(folder: Path) -> None:
    pool_disk_cache.record_disks(command.ImportablePool("ONLINE", "", ("c0t5d0",), "tank", OURS))
    here, script = host(zpool_list=AWAY, zpool_import=(-9, "", ""))
    with pytest.raises(CommandFailed):
        zpool.start(here, POOL, PERMIT)
    assert len(imports(script)) == 1


def test_older_pool_of_the_same_name_is_refused_with_both_guids(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SMF_FMRI", "svc:/system/sundog/resource/zpool:web,data")
    here, script = host(zpool_list=AWAY, zpool_import=[ABSENT, import_listing(f"{OLD} c0t6d0")])
    with pytest.raises(command.PoolForeign) as refused:
        zpool.start(here, POOL, PERMIT)
    assert OLD in refused.value.what and OURS in refused.value.what
    assert "sundog group accept web" in refused.value.remedy
    here, _ = host(zpool_list=(0, f"tank\tONLINE\t{OLD}\n", ""))
    with pytest.raises(command.PoolForeign, match=OLD):
        zpool.start(here, POOL, PERMIT)


def test_host_that_sees_only_an_older_pool_is_not_ready() -> None:
    here, script = host(zpool_list=AWAY, zpool_import=import_listing(f"{OLD} c0t6d0"), hostid=HOSTID)
    problem = zpool.preflight(here, POOL, KNOWN)[0]
    assert OLD in problem.what and OURS in problem.what and "sundog group accept GROUP" in problem.remedy
    assert zpool.preflight(here, POOL) == []


def test_two_pools_of_one_name_are_refused_until_a_guid_is_known() -> None:
    here, script = host(zpool_list=AWAY, zpool_import=import_listing(f"{OURS} c0t5d0", f"{OLD} c0t6d0"), hostid=HOSTID)
    assert OLD in zpool.preflight(here, POOL)[0].what
    script.answers["zpool import"] = (
        1,
        "",
        "cannot import 'tank': more than one matching pool\nimport by numeric ID instead\n",
    )
    with pytest.raises(command.PoolForeign, match="several pools named tank"):
        zpool.start(here, POOL, PERMIT._replace(known={}))


def test_disk_links_are_hidden_once_so_that_zfs_uses_the_real_names(folder: Path) -> None:
    """ZFS looks a disk up again if its old path no longer exists."""
    pool_disk_cache.record_disks(command.ImportablePool("ONLINE", "", ("c0t5d0",), "tank", OURS))
    here, script = host(zpool_list=AWAY, zpool_import=NOTHING, zfs_list=NOTHING)
    zpool.start(here, POOL, PERMIT)
    hidden: list[bool] = []

    def status(argv: Sequence[str], **_: object) -> CommandResult:
        hidden.append(not (folder / OURS).exists())
        return CommandResult(
            tuple(argv),
            0,
            "  pool: tank\n state: ONLINE\nconfig:\n\n\tNAME     STATE     READ WRITE CKSUM\n"
            "\ttank     ONLINE       0     0     0\n\t  c0t7d0  ONLINE       0     0     0\n",
            "",
            False,
            0.0,
        )

    pool_disk_cache.record_imported_disks(status, "tank", OURS)
    pool_disk_cache.record_imported_disks(status, "tank", OURS)
    assert hidden == [True, False]
    assert os.listdir(folder / OURS) == ["c0t7d0s0"]


def test_links_that_another_process_has_left_do_not_block_the_move_or_stay_behind(folder: Path) -> None:
    pool_disk_cache.write_links(f"{OURS}.aside", ["c0t4d0s0"])  # a process was killed here
    pool_disk_cache.write_links(OURS, ["c0t5d0s0"])
    pool_disk_cache.mark_imported(OURS)

    def status(argv: Sequence[str], **_: object) -> CommandResult:
        assert not (folder / OURS).exists()
        pool_disk_cache.write_links(OURS, ["c0t5d0s0"])  # as a concurrent check does
        return CommandResult(tuple(argv), 1, "", "", False, 0.0)

    pool_disk_cache.record_imported_disks(status, "tank", OURS)
    assert os.listdir(folder / OURS) == ["c0t5d0s0"] and not (folder / f"{OURS}.aside").exists()


def test_identity_is_the_guid_while_the_pool_works() -> None:
    here, script = host(zpool_list=(0, f"tank\tONLINE\t{OURS}\n", ""), zpool_status=NOTHING, zfs_list=NOTHING)
    assert zpool.read_identities(here, POOL) == KNOWN
    script.answers["zpool list"] = (0, f"tank\tUNAVAIL\t{OURS}\n", "")
    assert zpool.read_identities(here, POOL) == {}


# ---- mounts

FAILED = (0, "", "cannot mount '/tank': directory is not empty\n")
HERE = (0, f"tank\tONLINE\t{OURS}\n", "")


def file_system_listing(place: Path, upper: str) -> "tuple[int, str, str]":
    return (0, f"tank\t{upper}\ton\toff\t{place}\ntank/a\tyes\ton\toff\t{place}/a\n", "")


def test_empty_directories_of_a_failed_start_are_removed_and_all_is_mounted(tmp_path: Path) -> None:
    (tmp_path / "tank/a/b").mkdir(parents=True)
    here, script = host(
        zpool_list=[AWAY, HERE],
        zpool_import=FAILED,
        zfs_list=file_system_listing(tmp_path / "tank", "no"),
        zfs_mount=NOTHING,
        zfs_unmount=NOTHING,
        mount=NOTHING,
    )
    zpool.start(here, POOL, PERMIT)
    assert [line for line in script.asked if line.startswith(("zfs mount", "zfs unmount"))] == [
        "zfs unmount tank/a",
        "zfs mount tank",
        "zfs mount tank/a",
    ]
    assert list((tmp_path / "tank").iterdir()) == []


def test_omnios_zone_boot_log_does_not_block_the_mount(tmp_path: Path) -> None:
    place = tmp_path / "tank"
    (place / "web1/log").mkdir(parents=True)
    (place / "web1/log/zone.log").write_text("ERROR: No zonepath dataset\n")
    here, _ = host(
        zpool_list=[AWAY, HERE],
        zpool_import=FAILED,
        zfs_list=file_system_listing(place, "no"),
        zfs_mount=NOTHING,
        zfs_unmount=NOTHING,
        mount=NOTHING,
    )
    pool_mounting.refuse_occupied(here.run, "tank", str(place))
    zpool.start(here, POOL, PERMIT)
    assert list(place.iterdir()) == []


def test_files_in_the_mountpoint_are_reported_and_left_alone(tmp_path: Path) -> None:
    place = tmp_path / "tank"
    (place / "old").mkdir(parents=True)
    (place / "old/notes.txt").write_text("x")
    here, script = host(
        zpool_list=[AWAY, HERE], zpool_import=FAILED, zfs_list=file_system_listing(place, "no"), mount=NOTHING
    )
    with pytest.raises(
        pool_mounting.MountpointNotEmpty, match=f"{place}, .* is not empty on this host: it contains old/notes.txt"
    ):
        zpool.start(here, POOL, PERMIT)
    assert (place / "old/notes.txt").exists() and not any("unmount" in line for line in script.asked)


def test_nested_pool_that_started_first_is_remounted_below_its_parent(tmp_path: Path) -> None:
    (tmp_path / "tank/b").mkdir(parents=True)
    resource = "svc:/system/sundog/resource/zpool:web"
    here, script = host(
        zpool_list=[AWAY, HERE],
        zpool_import=FAILED,
        zfs_mount=NOTHING,
        zfs_unmount=NOTHING,
        zfs_list=(0, f"tank\tno\ton\toff\t{tmp_path}/tank\n", ""),
        mount=(0, f"rpool - / zfs - no rw\nother - {tmp_path}/tank/b zfs - no rw\n", ""),
        svcprop=(
            0,
            f"{resource},a/:properties/sundog/pool astring tank\n{resource},b/:properties/sundog/pool astring other\n",
            "",
        ),
    )
    zpool.start(here, POOL, PERMIT)
    assert [line for line in script.asked if line.startswith(("zfs mount", "zfs unmount"))] == [
        "zfs unmount other",
        "zfs mount tank",
        "zfs mount other",
    ]
    script.answers.update({"zpool list": [AWAY, HERE], "svcprop": NOTHING})
    with pytest.raises(pool_mounting.MountpointNotEmpty, match="contains the mount .*/tank/b of pool other"):
        zpool.start(here, POOL, PERMIT)


def test_standby_is_not_ready_while_the_mountpoint_is_not_empty(tmp_path: Path, folder: Path) -> None:
    place = tmp_path / "shop"
    here, script = host(zpool_list=HERE, zpool_status=NOTHING, zfs_list=file_system_listing(place, "yes"))
    zpool.read_identities(here, POOL)
    assert pool_disk_cache.recorded_mounts(OURS) == [str(place)]
    script.answers.update(
        {"zpool list": AWAY, "zpool import": import_listing(f"{OURS} c0t5d0"), "hostid": HOSTID, "mount": NOTHING}
    )
    assert zpool.preflight(here, POOL, KNOWN) == []
    place.mkdir()
    (place / "x").write_text("")
    assert "it contains x" in zpool.preflight(here, POOL, KNOWN)[0].what


# ---- shares


def share_listing(*rows: str) -> "tuple[int, str, str]":
    return (
        0,
        "".join(
            f"tank/{name}\t{mounted}\toff\t/tank/{name}\t{nfs}\t{smb}\n"
            for name, mounted, nfs, smb in map(str.split, rows)
        ),
        "",
    )


def test_start_restores_the_shares_that_a_failed_export_removed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An export unshares everything before it finds a busy dataset (libzfs_mount.c, zpool_disable_datasets)."""
    (tmp_path / "sharetab").write_text("/tank/a\ttank_a\tnfs\tsec=sys,rw\t\n")
    monkeypatch.setattr(sharetab, "SHARETAB", str(tmp_path / "sharetab"))
    here, script = host(
        zpool_list=HERE,
        zpool_status=NOTHING,
        zpool_set=NOTHING,
        zfs_share=NOTHING,
        zfs_list=[
            (0, "tank\tyes\ton\toff\t/tank\n", ""),
            share_listing("a yes on off", "b yes rw=@10 off", "c yes off on", "d no on off", "e yes off off"),
        ],
    )
    zpool.start(here, POOL, PERMIT)
    assert [line for line in script.asked if line.startswith("zfs share")] == ["zfs share tank/b", "zfs share tank/c"]


def test_failed_share_does_not_fail_the_start(capfd: pytest.CaptureFixture[str]) -> None:
    refused = (1, "", "cannot share 'tank/a': share(1M) failed\n")
    here, script = host(
        zpool_list=[AWAY, HERE],
        zpool_import=refused,
        zfs_share=refused,
        zfs_list=[(0, "tank\tyes\ton\toff\t/tank\n", ""), share_listing("a yes on off")],
    )
    zpool.start(here, POOL, PERMIT)
    assert "not all of its file systems are shared: cannot share 'tank/a'" in capfd.readouterr().err
