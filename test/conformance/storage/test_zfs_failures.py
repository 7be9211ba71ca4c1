"""ZFS pools that are suspended, busy, not mounted, full, stale or have duplicate names (zpool(8), cmd/zpool, spa.c)."""

import re
from collections.abc import Iterator

import pytest

from conformance.rows import both, illumos, row, solaris
from conformance.target import Target

POOL = "confill"
DIRECTORY = "/var/tmp/conf-pools"


@pytest.fixture
def pool(host: Target) -> Iterator[str]:
    """Yield a pool on the disk that may be overwritten."""
    if host.spare_disk is None:
        pytest.skip("no disk here may be overwritten (set CONF_DISK to one)")
    host.do(f"zpool create -f -o cachefile=none {POOL} {host.spare_disk}")
    yield POOL
    host.do(f"zpool destroy -f {POOL}")


@pytest.fixture
def suspended(host: Target, pool: str) -> Iterator[str]:
    """Yield a pool whose only disk has failed, while a process is blocked on it."""
    if not host.fail_disk(True):
        pytest.skip("no disk here can be made to fail")
    # The first write may still return.
    host.run(f"dd if=/dev/zero of=/{pool}/x bs=1k count=2 oflag=sync > /dev/null 2>&1 &")
    host.until(f"zpool status {pool} | grep 'ZFS-8000-[HJ]'")
    yield pool
    host.fail_disk(False)
    host.do(f"zpool clear {pool}")
    host.until(f"[ \"`ps -eo args | grep -c '[d]d if=/dev/zero of=/{pool}'`\" = 0 ]")


# ---- suspended


@solaris
@row("ZPOOL-SUSPENDED-01", "Managing ZFS File Systems in Oracle Solaris 11.4, Determining the Health Status: SUSPENDED")
def test_a_pool_whose_only_disk_fails_is_suspended_on_solaris(host: Target, suspended: str) -> None:
    assert host.do(f"zpool list -H -o health {suspended}") == "SUSPENDED\n"
    assert "\n state: SUSPENDED\n" in host.do(f"zpool status {suspended}")


@illumos
@row("ZPOOL-SUSPENDED-02", "libzfs_pool.c, zpool_get_prop, ZPOOL_PROP_HEALTH; libzfs_status.c, ZFS-8000-HC")
def test_illumos_reports_a_suspended_pool_only_by_its_message_id(host: Target, suspended: str) -> None:
    assert host.do(f"zpool list -H -o health {suspended}") != "SUSPENDED\n"
    output = host.do("zpool status -x")
    assert re.search(r"^action: Make sure the affected devices are connected, then run 'zpool clear'", output, re.M)
    assert re.search(r"^   see: http://illumos\.org/msg/ZFS-8000-HC$", output, re.M)


@both
@row("ZPOOL-SUSPENDED-03", "vfs.c, dounmount: VFS_SYNC comes before the check for open files")
def test_export_of_a_suspended_pool_in_use_blocks_until_the_pool_is_cleared(host: Target, suspended: str) -> None:
    ended = "/var/tmp/conf-export-ended"
    host.do(f"(zpool export {suspended}; : > {ended}) > /dev/null 2>&1 &")
    try:
        host.fails(f"sleep 5; test -f {ended}")
        assert f"/{suspended} " in host.do("mount -p")
    finally:
        host.fail_disk(False)
        host.run(f"zpool clear {suspended}")
        host.until(f"rm {ended}")
        host.do(f"zpool list {suspended} || zpool import -o cachefile=none {suspended}")


@illumos
@row("ZPOOL-SUSPENDED-04", "zfs_ioctl.c, ZFS_IOC_OBJSET_STATS and POOL_CHECK_SUSPENDED; libzfs_util.c, EAGAIN")
def test_a_dataset_of_a_suspended_pool_is_refused_at_once(host: Target, suspended: str) -> None:
    assert host.fails(f"zfs list -H -o name {suspended}") == (
        f"cannot open '{suspended}': pool I/O is currently suspended\n"
    )


@illumos
@row("ZPOOL-SUSPENDED-05", "libzfs_status.c, check_status: ZPOOL_STATUS_RESILVERING comes first")
def test_a_resilver_hides_that_a_pool_is_suspended(host: Target, pool: str) -> None:
    if not host.slow_disk():
        pytest.skip("no disk here can be made to fail")
    host.fail_disk(False)
    host.do(f"mkdir -p {DIRECTORY}; for f in a b; do dd if=/dev/zero of={DIRECTORY}/$f bs=1024k count=64; done")
    try:
        host.do(
            f"zpool add -f {pool} {DIRECTORY}/a && cd /{pool} && mkdir `seq 200` && for i in *; do echo > $i/x; done"
        )
        host.do(f"zpool export {pool} && zpool import -d /dev/dsk -d {DIRECTORY} -o cachefile=none {pool}")
        host.slow_disk()
        host.run(f"zpool attach -f {pool} {DIRECTORY}/a {DIRECTORY}/b > /dev/null 2>&1 &")
        host.until(f"zpool status {pool} | grep 'resilver in progress'")
        host.fail_disk(True)
        host.until(f"zfs list {pool} 2>&1 | grep 'currently suspended'")
        output = host.do("zpool status -x")
        assert "currently being resilvered" in output and "ZFS-8000" not in output
    finally:
        host.fail_disk(False)
        host.do(f"zpool clear {pool}; rm -r {DIRECTORY}")


# ---- in use


@both
@row("ZPOOL-LOFS-01", "zfs_vfsops.c, zfs_umount: vfs_count; lofs(4FS)")
def test_lofs_mount_keeps_the_pool_busy(host: Target, pool: str) -> None:
    host.do(
        f"zfs create {pool}/home; mkdir -p /{pool}/home/ann {DIRECTORY}.lofs; mount -F lofs /{pool}/home/ann "
        f"{DIRECTORY}.lofs"
    )
    try:
        assert re.search(rf"^/{pool}/home/ann - {DIRECTORY}.lofs lofs - no ", host.do("mount -p"), re.M)
        assert host.fails(f"zpool export {pool}") == (
            f"cannot unmount '/{pool}/home': Device busy\ncannot export '{pool}': pool is busy\n"
        )
    finally:
        host.do(f"umount {DIRECTORY}.lofs; rmdir {DIRECTORY}.lofs")
    host.do(f"zpool export {pool}; zpool import -o cachefile=none {pool}")


@both
@row("ZPOOL-SPACE-01", "zfs(8), mountpoint; getmntent(3C)")
def test_mount_point_may_contain_spaces(host: Target, pool: str) -> None:
    host.do(f"zfs set mountpoint='{DIRECTORY} of ann/our files' {pool}")
    assert host.run(f"cd '{DIRECTORY} of ann/our files' && zpool export {pool}").err.startswith(
        f"cannot unmount '{DIRECTORY} of ann/our files': Device busy\n"
    )
    host.do(f"zpool export {pool}; rm -r '{DIRECTORY} of ann'; zpool import -o cachefile=none {pool}")
    host.do(f"zfs set mountpoint=/{pool} {pool}; rm -r '{DIRECTORY} of ann'")


@illumos
@row("ZPOOL-MOUNT-LEGACY-01", "zfs_main.c, manual_mount; zfs_vfsops.c, zfs_mount")
def test_a_legacy_mount_covers_files_and_needs_overlay_only_for_another_mount(host: Target, pool: str) -> None:
    place = f"/{pool}/place"
    host.do(f"zfs create -o mountpoint=legacy {pool}/a && zfs create -o mountpoint=legacy {pool}/b")
    host.do(f"mkdir {place} && touch {place}/old && mount -F zfs {pool}/a {place}")
    assert host.do(f"ls {place}") == ""
    assert "busy" in host.fails(f"mount -F zfs {pool}/b {place}")
    host.do(f"mount -F zfs -O {pool}/b {place} && umount {place} && umount {place}")
    assert host.do(f"ls {place}") == "old\n"


# ---- not mounted


@illumos
@row("ZPOOL-MOUNT-01", "libzfs_mount.c, zpool_enable_datasets and zfs_mount_task")
def test_an_import_succeeds_although_a_mount_fails_and_mounts_nothing_below_it(host: Target, pool: str) -> None:
    host.do(f"zfs create {pool}/a && zpool export {pool} && mkdir -p /{pool} && touch /{pool}/stray")
    try:
        result = host.run(f"zpool import -o cachefile=none {pool}")
        assert (result.status, result.err) == (0, f"cannot mount '/{pool}': directory is not empty\n")
        assert host.do(f"zfs list -H -r -o mounted {pool}") == "no\nno\n"
        assert host.do(f"ls /{pool}") == "stray\n"
        assert "directory is not empty" in host.fails(f"zfs mount {pool}")
    finally:
        host.do(f"rm /{pool}/stray")


@illumos
@row("ZPOOL-MOUNT-02", "libzfs_mount.c, zfs_iter_cb")
def test_an_import_mounts_no_descendant_of_a_dataset_with_canmount_noauto(host: Target, pool: str) -> None:
    host.do(f"zfs create {pool}/a && zfs create {pool}/a/b && zfs set canmount=noauto {pool}/a")
    host.do(f"zpool export {pool} && zpool import -o cachefile=none {pool}")
    assert host.do(f"zfs list -H -r -o mounted {pool}") == "yes\nno\nno\n"


# ---- full


@both
@row("ZPOOL-FULL-01", "dsl_dir.c, dsl_dir_tempreserve_impl: ENOSPC; zpool(8), capacity")
def test_full_pool_refuses_writes_but_allows_a_removal(host: Target, pool: str) -> None:
    # The status and the message of dd differ by system, and by whether the last write was partly done.
    for name in ("all", "more"):
        result = host.run(f"dd if=/dev/urandom of=/{pool}/{name} bs=1024k")
        assert result.status in (1, 2) and re.search("No space left on device|unexpected short write", result.err)
    # ZFS holds back at least 32 MB of a pool.
    host.until(f"[ `zpool list -H -o capacity {pool} | tr -d %` -gt 40 ]")
    # A write is refused by an estimate of its size, so a little space may be left.
    assert int(host.do(f"zfs get -Hp -o value available {pool}")) < 1 << 20
    host.do(f"zpool export {pool}; zpool import -o cachefile=none {pool}; rm /{pool}/all")


# ---- duplicate names


@both
@row("ZPOOL-NAMESAKES-01", "zpool_main.c, zpool_do_import: more than one matching pool")
def test_pool_with_a_duplicate_name_is_imported_by_guid(host: Target) -> None:
    host.do(f"mkdir -p {DIRECTORY}")
    guids = []
    try:
        for name in ("a", "b"):
            host.do(
                f"dd if=/dev/zero of={DIRECTORY}/{name} bs=1024k count=64; "
                f"zpool create -o cachefile=none {POOL} {DIRECTORY}/{name}; echo {name} > /{POOL}/which"
            )
            guids.append(host.do(f"zpool list -H -o guid {POOL}").strip())
            host.do(f"zpool export {POOL}")
        assert host.fails(f"zpool import -d {DIRECTORY} {POOL}") == (
            f"cannot import '{POOL}': more than one matching pool\nimport by numeric ID instead\n"
        )
        listed = host.do(f"zpool import -d {DIRECTORY}")
        assert sorted(re.findall(r"^ *id: (\d+)$", listed, re.M)) == sorted(guids)
        host.do(f"zpool import -d {DIRECTORY} -o cachefile=none {guids[1]}")
        assert host.do(f"cat /{POOL}/which") == "b\n"
        assert "already exists" in host.fails(f"zpool import -d {DIRECTORY} {guids[0]}")
    finally:
        host.run(f"zpool destroy -f {POOL}; rm -r {DIRECTORY}")


# ---- a stale half of a mirror


@both
@row("ZPOOL-STALE-01", "spa.c, spa_ld_select_uberblock and spa_vdev_detach; libzfs_pool.c, zpool_find_vdev")
def test_stale_mirror_half_imports_silently_and_the_missing_half_is_detached_by_guid(host: Target) -> None:
    host.do(f"mkdir -p {DIRECTORY}/away")
    try:
        host.do("; ".join(f"dd if=/dev/zero of={DIRECTORY}/{name} bs=1024k count=64" for name in "ab"))
        host.do(f"zpool create -o cachefile=none {POOL} mirror {DIRECTORY}/a {DIRECTORY}/b")
        host.do(f"zpool export {POOL} && mv {DIRECTORY}/b {DIRECTORY}/away && zpool import -d {DIRECTORY} {POOL}")
        host.do(f"echo paid > /{POOL}/order && zpool export {POOL}")
        host.do(f"mv {DIRECTORY}/away/b {DIRECTORY} && mv {DIRECTORY}/a {DIRECTORY}/away")
        host.do(f"zpool import -d {DIRECTORY} -o cachefile=none {POOL}")
        assert host.do(f"ls /{POOL}") == ""
        (missing,) = re.findall(r"^\s+(\d+) +UNAVAIL", host.do(f"zpool status {POOL}"), re.M)
        host.do(f"zpool detach {POOL} {missing}")
        assert host.do(f"zpool list -H -o health {POOL}") == "ONLINE\n"
    finally:
        host.run(f"zpool destroy -f {POOL}; rm -r {DIRECTORY}")


# ---- a missing log


@illumos
@row("ZPOOL-LOG-01", "spa.c, spa_check_for_missing_logs; libzfs_pool.c, zpool_import_props")
def test_a_pool_without_its_log_is_imported_only_with_m(host: Target) -> None:
    folder = f"{DIRECTORY}-log"
    host.do(f"mkdir {folder}")
    try:
        for name in ("data", "slog"):
            host.do(f"dd if=/dev/zero of={folder}/{name} bs=1024k seek=79 count=1 2>&1")
        host.do(f"zpool create {POOL} {folder}/data log {folder}/slog && echo paid > /{POOL}/order")
        host.do(f"zpool export {POOL} && rm {folder}/slog")
        assert re.search(rf"\tlogs\s+{folder}/slog +UNAVAIL +cannot open", host.do(f"zpool import -d {folder}"))
        assert f"{folder}/slog [log]" in host.do(f"! zpool import -d {folder} {POOL} 2>&1")
        assert host.do(f"zpool import -m -d {folder} {POOL} && cat /{POOL}/order") == "paid\n"
        status = host.do(f"zpool status {POOL}")
        dead = re.search(r"\tlogs\s+(\S+) +UNAVAIL", status)
        assert dead, status
        host.do(f"zpool remove {POOL} {dead[1]} && zpool export {POOL} && zpool import -d {folder} {POOL}")
    finally:
        host.run(f"zpool destroy -f {POOL}; rm -r {folder}")
