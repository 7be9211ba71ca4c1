"""ZFS pools: the output of zpool, and the requests that it accepts and refuses (zpool(8), zpoolprops(7), cmd/zpool)."""

import re
from collections.abc import Callable, Iterator

import pytest

from conformance import features
from conformance.rows import both, illumos, row, solaris
from conformance.target import Target

POOL = "conftank"


@pytest.fixture
def disk(host: Target) -> str:
    """Return a device that may be overwritten."""
    if host.spare_disk is None:
        pytest.skip("no disk here may be overwritten (set CONF_DISK to one)")
    return host.spare_disk


@pytest.fixture
def pool(host: Target, disk: str) -> Iterator[str]:
    host.do(f"zpool create -f -o cachefile=none {POOL} {disk}")
    yield POOL
    host.run(f"zpool import -f -d /dev/dsk {POOL}; zpool destroy -f {POOL}")


@pytest.fixture
def other(host: Target, hosts: Callable[[str], Target]) -> Target:
    """Return a second host that has the same disks."""
    second = host.second()
    if second is None:
        pytest.skip("there is no second host here")
    return second


# ---- list


@illumos
@row("ZPOOL-LIST-01", "zpool(8), list")
def test_list_has_the_default_columns_of_illumos(host: Target, pool: str) -> None:
    assert host.do(f"zpool list {pool}").splitlines()[0].split() == [
        "NAME",
        "SIZE",
        "ALLOC",
        "FREE",
        "CKPOINT",
        "EXPANDSZ",
        "FRAG",
        "CAP",
        "DEDUP",
        "HEALTH",
        "ALTROOT",
    ]


@solaris
@row("ZPOOL-LIST-02", "Solaris 11.4 zpool(8), list")
def test_list_has_the_default_columns_of_solaris(host: Target, pool: str) -> None:
    assert host.do(f"zpool list {pool}").splitlines()[0].split() == [
        "NAME",
        "SIZE",
        "ALLOC",
        "FREE",
        "CAP",
        "DEDUP",
        "HEALTH",
        "ALTROOT",
    ]


@both
@row("ZPOOL-LIST-03", "zpool(8), -H -p -o")
def test_scripted_list_has_tabs_and_exact_numbers(host: Target, pool: str) -> None:
    assert host.do(f"zpool list -H -o name,health {pool}") == f"{pool}\tONLINE\n"
    name, health, guid = host.do(f"zpool list -Hpo name,health,guid {pool}").rstrip("\n").split("\t")
    assert (name, health) == (pool, "ONLINE") and guid.isdigit()
    size, free = host.do(f"zpool list -Hpo size,free {pool}").split()
    assert int(size) >= int(free) > 1 << 20


@both
@row("ZPOOL-LIST-04", "zpool_main.c, no such pool")
def test_list_reports_a_missing_pool(host: Target) -> None:
    assert host.run("zpool list confghost") == (1, "", "cannot open 'confghost': no such pool\n")


@both
@row("ZPOOL-LIST-05", "zpool_main.c, no pools")
def test_list_and_status_succeed_without_pools(lone_zfs: Target) -> None:
    assert lone_zfs.run("zpool list") == (0, "no pools available\n", "")
    assert lone_zfs.run("zpool list -H") == (0, "", "")
    assert lone_zfs.run("zpool status -x") == (0, "no pools available\n", "")


# ---- status, get


@both
@row("ZPOOL-STATUS-01", "zpool(8), status -x")
def test_status_x_reports_a_healthy_pool_in_one_line(host: Target, pool: str) -> None:
    assert host.do(f"zpool status -x {pool}") == f"pool '{pool}' is healthy\n"
    assert host.do("zpool status -x") == "all pools are healthy\n"


@both
@row("ZPOOL-STATUS-02", "zpool(8), status")
def test_status_shows_the_device_tree(host: Target, pool: str, disk: str) -> None:
    out = host.do(f"zpool status {pool}")
    assert out.startswith(f"  pool: {pool}\n state: ONLINE\n") and "\n  scan: none requested\nconfig:\n" in out
    assert re.search(rf"^\t  {disk.rpartition('/')[2]} +ONLINE       0     0     0$", out, re.M)
    assert out.endswith("errors: No known data errors\n")


@row("ZPOOL-GET-01", "zpool(8), get -H -o")
def test_get_prints_properties_with_and_without_a_header(host: Target, pool: str) -> None:
    assert host.do(f"zpool get -H -o property,value health {pool}") == "health\tONLINE\n"
    assert host.do(f"zpool get health {pool}").splitlines()[0].split() == ["NAME", "PROPERTY", "VALUE", "SOURCE"]


@both
@row("ZPOOL-PROP-01", "zpool_main.c, invalid property")
def test_unknown_property_is_refused(host: Target, pool: str) -> None:
    assert "invalid property 'ghost'" in host.fails(f"zpool set ghost=1 {pool}")
    assert "invalid property 'ghost'" in host.fails(f"zpool get ghost {pool}", 2)


@solaris
@row("ZPOOL-MULTIHOST-01", "Solaris 11.4 zpool(8)")
def test_solaris_has_no_multihost(host: Target, pool: str) -> None:
    assert "invalid property 'multihost'" in host.fails(f"zpool set multihost=on {pool}")


@illumos
@row("ZPOOL-MULTIHOST-02", "zpoolprops(7), multihost")
def test_multihost_is_off_by_default_and_can_be_set(host: Target, pool: str) -> None:
    assert host.do(f"zpool get -H -o value multihost {pool}") == "off\n"
    host.do(f"zpool set multihost=on {pool}")
    assert host.do(f"zpool get -H -o value,source multihost {pool}") == "on\tlocal\n"
    assert "must be one of 'on | off'" in host.fails(f"zpool set multihost=maybe {pool}")
    host.do(f"zpool set multihost=off {pool}")


# ---- export and import


@both
@row("ZPOOL-EXPORT-01", "zpool(8), export")
def test_a_busy_pool_is_not_exported(host: Target, pool: str) -> None:
    assert f"cannot export '{pool}': pool is busy\n" in host.fails(f"cd /{pool} && zpool export {pool}")
    assert host.do(f"zpool list -Ho health {pool}") == "ONLINE\n"
    assert host.fails("zpool export confghost") == "cannot open 'confghost': no such pool\n"


@both
@row("ZPOOL-SHARES-01", "libzfs_mount.c, zpool_disable_datasets; zpool_main.c, do_import")
def test_failed_export_leaves_the_pool_unshared(host: Target, pool: str) -> None:
    features.require(host, features.NFS_SERVER)
    mount_point = host.do(f"zfs get -H -o value mountpoint {pool}").strip()
    host.do(f"zfs set sharenfs=on {pool}; zfs share {pool} || true; grep '^{mount_point}' /etc/dfs/sharetab")
    pid = host.do(f"cd {mount_point}; sleep 100 > /dev/null 2>&1 & echo $!").strip()
    host.fails(f"zpool export {pool}")
    host.fails(f"grep '^{mount_point}' /etc/dfs/sharetab")
    host.do(f"kill {pid}; zfs share {pool}; grep '^{mount_point}' /etc/dfs/sharetab")
    assert "already shared" in host.fails(f"zfs share {pool}")


@illumos
@row("ZPOOL-SHARES-02", "zfs_main.c, zfs_do_create")
def test_new_file_system_inherits_its_share(host: Target, pool: str) -> None:
    features.require(host, features.NFS_SERVER)
    host.do(f"zfs set sharenfs=on {pool}")
    assert host.do(f"zfs create {pool}/child 2>&1") == ""
    host.do(f"grep '^/{pool}/child' /etc/dfs/sharetab")
    assert "already exists" in host.fails(f"zfs create {pool}/child")


@illumos
@row("ZPOOL-SHARES-03", "libshare_nfs.c, nfs_enable_share; midlevel.c, _check_services; libzfs_changelist.c")
def test_import_enables_the_nfs_server_and_sharenfs_applies_to_descendants(host: Target, pool: str) -> None:
    features.require(host, features.NFS_SERVER)
    server = "svc:/network/nfs/server:default"
    if host.run("cut -f 3 /etc/dfs/sharetab | grep nfs").out:
        pytest.skip("the case disables the NFS server, which this host uses")
    child = f"grep '^/{pool}/child' /etc/dfs/sharetab"
    host.do(f"zfs create {pool}/child && zfs set sharenfs=on {pool} && {child}")
    host.do(f"zpool export {pool} && svcadm disable -st {server} && zpool import {pool} && {child}")
    assert host.do(f"svcprop -c -p general_ovr/enabled {server}") == "true\n"
    host.until(f"svcs -Ho state {server} | grep -x online")
    host.do(f"zfs inherit sharenfs {pool}")
    host.fails(child)


@illumos
@row("ZPOOL-SHARES-04", "midlevel.c, is_auto_enabled and scf_simple_prop_get")
def test_temporary_property_keeps_a_share_from_enabling_the_nfs_server(host: Target, pool: str) -> None:
    features.require(host, features.NFS_SERVER)
    server = "svc:/network/nfs/server:default"
    if host.run("cut -f 3 /etc/dfs/sharetab | grep nfs").out:
        pytest.skip("the case disables the NFS server, which this host uses")
    host.do(f"svcadm disable -st {server} && svccfg -s {server} addpg application framework P")
    try:
        host.do(f"svccfg -s {server} setprop application/auto_enable = boolean: false")
        host.do(f"share -F nfs /{pool} && unshare -F nfs /{pool}")
        assert host.do(f"svcprop -c -p general_ovr/enabled {server}") == "false\n"
    finally:
        host.do(f"svccfg -s {server} delpg application")


@illumos
@row("ZPOOL-DEVICE-02", "libzfs_pool.c, zpool_vdev_name and zpool_find_vdev; the disk needs a device ID")
def test_status_renames_a_disk_whose_path_is_gone(host: Target, pool: str, disk: str) -> None:
    short = disk.rpartition("/")[2]
    links = "/var/tmp/conflinks"
    host.do(f"rm -rf {links}; mkdir {links}; ln -s {disk} {links}")
    for _ in range(2):
        host.do(f"zpool export {pool} && zpool import -o cachefile=none -d {links} {pool}")
        assert links in host.do(f"zpool status {pool}")
        assert "no such device in pool" in host.fails(f"zpool offline {pool} {short}")
        host.do(f"mv {links} {links}.aside; zpool status {pool}; mv {links}.aside {links}")
        assert links not in host.do(f"zpool status {pool}")
        assert host.fails(f"zpool offline {pool} {short}") == f"cannot offline {short}: no valid replicas\n"
    host.do(f"rm -r {links}")


@both
@row("ZPOOL-SPARE-01", "zpool(8), hot spares; libzfs_pool.c, zpool_export_common")
def test_pool_with_an_active_shared_spare_is_not_exported(host: Target) -> None:
    files = [f"/var/tmp/conf-spare{number}" for number in range(3)]
    for file in files:
        host.do(f"dd if=/dev/zero of={file} bs=1024 count=1 seek=100000 2>&1")
    try:
        for pool, file in zip(("confone", "conftwo"), files):
            host.do(f"zpool create -o cachefile=none {pool} {file} spare {files[2]}")
        host.do(f"zpool replace confone {files[0]} {files[2]}")
        assert "active shared spare" in host.fails("zpool export confone")
        host.do("zpool export conftwo")
    finally:
        host.run(
            "zpool import -d /var/tmp conftwo; zpool destroy -f conftwo; zpool destroy -f confone; "
            f"rm {' '.join(files)}"
        )


@both
@row("ZPOOL-EXPORT-02", "Configuring Storage Devices With COMSTAR; stmfadm(8), create-lu, delete-lu")
def test_pool_with_a_logical_unit_is_not_exported(host: Target, pool: str) -> None:
    if host.run("test -x /usr/sbin/stmfadm && svcs -Ho state stmf | grep online").status:
        pytest.skip("this host serves no volumes")
    host.do(f"zfs create -V 16m {pool}/volume")
    unit = host.do(f"stmfadm create-lu /dev/zvol/rdsk/{pool}/volume").split()[-1]
    assert "busy" in host.fails(f"zpool export {pool}")
    assert f"/dev/zvol/rdsk/{pool}/volume" in host.do("stmfadm list-lu -v")
    host.do(f"stmfadm delete-lu -k {unit} && zpool export {pool}")


@both
@row("ZPOOL-IMPORT-01", "zpool(8), import")
def test_an_exported_pool_is_listed_and_imported(host: Target, pool: str) -> None:
    host.do(f"zpool export {pool}")
    lines = host.do("zpool import").splitlines()
    blank = " " if host.platform == "illumos" else ""
    assert f"{blank}  pool: {pool}" in lines and f"{blank} state: ONLINE" in lines and f"{blank}config:" in lines
    host.do(f"zpool import -o cachefile=none {pool}")
    assert host.do(f"zpool get -H -o value cachefile {pool}") == "none\n"


@both
@row("ZPOOL-IMPORT-02", "zpool_main.c, import")
def test_imported_pool_cannot_be_imported_again(host: Target, pool: str) -> None:
    assert host.fails(f"zpool import {pool}") == (
        f"cannot import '{pool}': a pool with that name is already created/imported,\n"
        "and no additional pools with that name were found\n"
    )


@both
@row("ZPOOL-IMPORT-03", "zpool_main.c, import")
def test_import_reports_a_missing_pool(host: Target) -> None:
    assert host.fails("zpool import confghost") == "cannot import 'confghost': no such pool available\n"


@both
@row("ZPOOL-IMPORT-04", "zpool_main.c, -c with -d")
def test_import_c_and_d_are_mutually_exclusive(host: Target) -> None:
    assert host.fails("zpool import -c /x -d /y", 2).startswith("-c is incompatible with -d\n")


@both
@row("ZPOOL-IMPORT-05", "zpool(8), import -R")
def test_import_with_an_alternate_root_uses_no_cache_file(host: Target, pool: str) -> None:
    host.do(f"zpool export {pool}; zpool import -R /var/tmp/conf-root {pool}")
    assert re.search(rf"^{pool} +altroot +/var/tmp/conf-root ", host.do(f"zpool get all {pool}"), re.M)
    assert host.do(f"zpool get -H -o value altroot {pool}; zpool get -H -o value cachefile {pool}") == (
        "/var/tmp/conf-root\nnone\n"
    )


@both
@row("ZPOOL-IMPORT-06", "zpool(8), import -N")
def test_import_n_mounts_nothing(host: Target, pool: str) -> None:
    host.do(f"zpool export {pool}; zpool import -N -o cachefile=none {pool}")
    assert host.do(f"zpool list -Ho health {pool}") == "ONLINE\n"
    host.fails(f"mount | grep -w {pool}")


@both
@row("ZPOOL-IMPORT-07", "zpool(8), import -d")
def test_import_d_replaces_the_default_search_directory(host: Target, pool: str) -> None:
    host.do(f"zpool export {pool}; mkdir -p /var/tmp/conf-empty")
    assert host.fails(f"zpool import -d /var/tmp/conf-empty {pool}") == (
        f"cannot import '{pool}': no such pool available\n"
    )
    host.do(f"zpool import -d /var/tmp/conf-empty -d /dev/dsk -o cachefile=none {pool}; rmdir /var/tmp/conf-empty")


@illumos
@row("ZPOOL-IMPORT-08", "zpool_main.c, nothing to import")
def test_import_listing_fails_silently_without_pools(host: Target) -> None:
    host.do("mkdir -p /var/tmp/conf-empty")
    listing = host.run("zpool import -d /var/tmp/conf-empty")
    host.do("rmdir /var/tmp/conf-empty")
    assert listing == (1, "", "")


# ---- two hosts


@illumos
@row("ZPOOL-INUSE-01", "zpool_main.c, show_import; since 2019")
def test_a_pool_in_use_elsewhere_is_refused_in_three_lines_on_illumos(host: Target, pool: str, other: Target) -> None:
    error = other.fails(f"zpool import {pool}")
    assert re.fullmatch(
        rf"cannot import '{pool}': pool was previously in use from another system\.\nLast accessed by \S+ "
        r"\(hostid=[0-9a-f]+\) at .+\nThe pool can be imported, use 'zpool import -f' to import the pool\.\n",
        error,
    )


@solaris
@row("ZPOOL-INUSE-02", "Solaris 11.4 zpool(8), import")
def test_a_pool_in_use_elsewhere_is_refused_in_two_lines_on_solaris(host: Target, pool: str, other: Target) -> None:
    error = other.fails(f"zpool import {pool}")
    assert re.fullmatch(
        rf"cannot import '{pool}': pool may be in use from other system, it was last accessed by \S+ "
        r"\(hostid: 0x[0-9a-f]+\) on .+\nuse '-f' to import anyway\n",
        error,
    )


@both
@row("ZPOOL-INUSE-03", "zpool_main.c, show_import, ZFS-8000-EY")
def test_import_listing_shows_that_another_system_last_used_the_pool(host: Target, pool: str, other: Target) -> None:
    out = other.do("zpool import")
    assert "status: The pool was last accessed by another system.\n" in out
    assert re.search(r"^   see: http://[a-z.]+/msg/ZFS-8000-EY$", out, re.M)


@both
@row("ZPOOL-INUSE-04", "zpool(8), export and import")
def test_exported_pool_can_be_imported_on_any_host(host: Target, pool: str, other: Target) -> None:
    host.do(f"zpool export {pool}")
    other.do(f"zpool import -o cachefile=none {pool}; zpool export {pool}")
    host.do(f"zpool import -o cachefile=none {pool}")


@illumos
@row("ZPOOL-INUSE-05", "spa.c, spa_activity_check; zpool_import(3LIB)")
def test_multihost_refuses_even_a_forced_import(host: Target, pool: str, other: Target) -> None:
    host.do(f"zpool set multihost=on {pool}")
    hostid = host.do("hostid").strip().lstrip("0")
    name = host.do("uname -n").strip()
    advice = "Export the pool on the other system, then run 'zpool import'.\n"
    assert other.fails(f"zpool import {pool}") == (
        f"cannot import '{pool}': pool is imported on {name} (hostid: 0x{hostid})\n{advice}"
    )
    assert other.fails(f"zpool import -f {pool}") == (
        f"cannot import '{pool}': pool is imported on host '{name}' (hostid={hostid}).\n{advice}"
    )
    assert "status: The pool is currently imported by another system.\n" in other.do("zpool import")


@both
@row("ZFS-LIST-01", "zfs(8), list")
def test_zfs_list_prints_scripted_output_and_reports_a_missing_dataset(host: Target, pool: str) -> None:
    host.do(f"zfs create {pool}/a")
    assert host.do(f"zfs list -H -r -o name {pool}") == f"{pool}\n{pool}/a\n"
    assert host.fails(f"zfs list {pool}/ghost") == f"cannot open '{pool}/ghost': dataset does not exist\n"


@both
@row("ZFS-BUSY-01", "zfs(8), unmount; libzfs_mount.c")
def test_a_file_system_in_use_is_unmounted_only_by_force(host: Target, pool: str) -> None:
    busy = f"cannot unmount '/{pool}': Device busy\n"
    assert host.fails(f"cd /{pool} && zfs unmount {pool}") == busy
    assert host.do(f"zfs get -Ho value mounted {pool}") == "yes\n"
    host.do(f"cd /{pool} && zfs unmount -f {pool}")
    assert host.do(f"zfs get -Ho value mounted {pool}") == "no\n"
    assert host.fails(f"zfs unmount {pool}") == f"cannot unmount '{pool}': not currently mounted\n"


@both
@row("ZFS-BUSY-02", "zfs_vfsops.c, zfs_umount and zfsvfs_teardown; libzfs_mount.c, zpool_disable_datasets")
@pytest.mark.parametrize(
    "export", ["zpool export -f {0}", "zfs unmount -f {0} && zpool export {0}", "umount -f /{0} && zpool export {0}"]
)
def test_a_forced_unmount_frees_the_pool_and_fails_later_writes(host: Target, pool: str, export: str) -> None:
    holding = f"exec 7> /{pool}/log && echo early >&7"
    assert host.do(f"{holding} && {export.format(pool)} && (/usr/bin/echo late >&7 || echo no) 2>/dev/null") == "no\n"
    host.do(f"zpool import {pool}")
    assert host.do(f"cat /{pool}/log") == "early\n"


@both
@row("ZFS-BUSY-03", "lofs_vfsops.c, lo_unmount; zfs_vfsops.c, zfs_umount")
def test_a_loopback_mount_cannot_be_forced_but_its_pool_can(host: Target, pool: str) -> None:
    place = f"/var/tmp/{pool}-loop"
    host.do(f"mkdir -p {place} && mount -F lofs /{pool} {place}")
    try:
        assert "not supported" in host.fails(f"umount -f {place}")
        host.do(f"zpool export -f {pool}")
    finally:
        host.do(f"umount {place}; rmdir {place}")
    host.do(f"zpool import {pool}")


@both
@row("ZFS-MOUNT-01", "zfs(8), mount")
def test_zfs_mount_refuses_a_mounted_or_missing_file_system(host: Target, pool: str) -> None:
    assert host.fails(f"zfs mount {pool}") == f"cannot mount '{pool}': filesystem already mounted\n"
    assert host.fails(f"zfs mount {pool}/ghost") == f"cannot open '{pool}/ghost': dataset does not exist\n"


@both
@row("ZPOOL-DEVICE-01", "zpool(8), Virtual Devices: shorthand names")
def test_disk_may_be_given_by_its_short_name(host: Target, pool: str, disk: str) -> None:
    short = disk.rpartition("/")[2]
    assert "no such device" not in host.fails(f"zpool create conftwo {short}")
    host.do(f"zpool destroy {pool}; zpool create -f -o cachefile=none {pool} {short}")
    assert host.fails(f"zpool offline {pool} {short}") == f"cannot offline {short}: no valid replicas\n"
    assert host.fails("zpool create confghost c9t9d9s9") == (
        "cannot open 'c9t9d9s9': no such device in /dev/dsk\nmust be a full path or shorthand device name\n"
    )


@both
@row("ZPOOL-CREATE-01", "zpool(8), create")
def test_create_refuses_a_disk_of_an_active_pool(host: Target, pool: str, disk: str) -> None:
    assert host.fails(f"zpool create -f {pool} {disk}").replace("(1M)", "(8)") == (
        "invalid vdev specification\nthe following errors must be manually repaired:\n"
        f"{disk} is part of active ZFS pool {pool}. Please see zpool(8).\n"
    )
    assert host.do(f"zpool list -Ho health {pool}") == "ONLINE\n"


# ---- processes that use a pool, and import from a directory


@both
@row("FUSER-CU-01", "fuser(8), -c -u; cmd/fuser/fuser.c, report_process")
def test_fuser_prints_pids_to_stdout_and_letters_and_users_to_stderr(host: Target, pool: str) -> None:
    pid = host.do(f"cd /{pool}; sleep 100 > /dev/null 2>&1 & echo $!").strip()
    try:
        result = host.run(f"fuser -cu /{pool}")
        assert result.out.split() == [pid]
        assert result.err == f"/{pool}: c(root)\n"
    finally:
        host.do(f"kill {pid}")


@both
@row("ZPOOL-IMPORT-D-01", "zpool(8), import -d; lib/libzutil/common/zutil_import.c")
def test_pool_is_imported_by_guid_from_a_directory_of_links(host: Target, pool: str, disk: str) -> None:
    guid = host.do(f"zpool list -H -o guid {pool}").strip()
    links = f"/var/tmp/{pool}.disks"
    host.do(f"zpool export {pool}; mkdir -p {links}; ln -s {disk} {links}/")
    try:
        host.do(f"zpool import -o cachefile=none -d {links} {guid} {pool}")
        assert host.do(f"zpool list -H -o name,guid {pool}") == f"{pool}\t{guid}\n"
        host.do(f"zpool export {pool}")
    finally:
        host.do(f"rm -r {links}")
