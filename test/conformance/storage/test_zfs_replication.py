"""ZFS as replication uses it: streams, holds, GUIDs, and which commands mount (zfs(8), cmd/zfs, lib/libzfs)."""

import re
from collections.abc import Iterator

import pytest

from conformance import features
from conformance.rows import both, illumos, row, solaris
from conformance.target import Target

POOL = "confsend"
DATA = f"{POOL}/data"
COPY = f"{POOL}/copy"


@pytest.fixture
def data(host: Target) -> Iterator[str]:
    """A file system with a file and the snapshot @1, and an unmounted copy of it."""
    if host.spare_disk is None:
        pytest.skip("no disk here may be overwritten (set CONF_DISK to one)")
    host.do(f"zpool create -f -o cachefile=none {POOL} {host.spare_disk}")
    try:
        host.do(
            f"zfs create {DATA} && echo one > /{DATA}/file && zfs snapshot {DATA}@1 && "
            f"zfs send {DATA}@1 | zfs receive -u {COPY}@1"
        )
        yield DATA
    finally:
        host.run(f"zpool import -f -d /dev/dsk {POOL}; zpool destroy -f {POOL}")


def is_mounted(host: Target, dataset: str) -> bool:
    return host.do(f"zfs get -H -o value mounted {dataset}") == "yes\n"


@both
@row("ZFS-SEND-01", "zfs(8), send and receive; libzfs_dataset.c, zfs_prop_get")
def test_a_received_snapshot_has_the_same_guid_which_is_never_rounded(host: Target, data: str) -> None:
    guid = host.do(f"zfs get -Hp -o value guid {data}@1")
    assert guid.strip().isdigit()
    assert host.do(f"zfs get -Hp -o value guid {COPY}@1") == guid
    if host.platform == "illumos":
        assert host.do(f"zfs get -H -o value guid {data}@1; zfs list -H -o guid {data}@1") == guid * 2


@illumos
@row("ZFS-SEND-02", "libzfs_sendrecv.c, zfs_receive_one")
def test_a_receive_refuses_a_changed_copy_until_it_is_rolled_back(host: Target, data: str) -> None:
    host.do(f"zfs mount {COPY} && echo two > /{COPY}/file && zfs unmount {COPY} && zfs snapshot {data}@2")
    transfer = f"zfs send -i @1 {data}@2 | zfs receive -u {COPY}@2"
    assert "has been modified" in host.fails(transfer)
    host.do(f"zfs rollback {COPY}@1 && {transfer} && zfs mount {COPY}")
    assert host.do(f"cat /{COPY}/file") == "one\n"


@both
@row("ZFS-SEND-03", "zfs(8), receive -u and mount -a; zpool(8), import -N")
def test_receive_u_does_not_outlast_an_import_unless_that_has_the_option_n(host: Target, data: str) -> None:
    assert not is_mounted(host, COPY)
    host.do(f"zpool export {POOL} && zpool import -N -o cachefile=none {POOL} && zfs mount {POOL}")
    host.do(f"test ! -d /{COPY}")  # even a brief mount would have left its directory
    host.do(f"zpool export {POOL} && zpool import -o cachefile=none {POOL}")
    assert is_mounted(host, COPY)


@illumos
@row("ZFS-SEND-04", "libzfs_changelist.c, changelist_postfix; libzfs_dataset.c, zfs_prop_set_list")
def test_a_new_mount_point_or_share_mounts_a_file_system_but_canmount_does_not(host: Target, data: str) -> None:
    features.require(host, features.NFS_SERVER)
    host.do(f"zfs set mountpoint=legacy {COPY} && zfs inherit mountpoint {COPY}")
    assert is_mounted(host, COPY)
    host.do(f"zfs unmount {COPY} && zfs set canmount=noauto {COPY} && zfs set sharenfs=on {COPY}")
    host.do(f"zfs set canmount=on {COPY}")
    assert not is_mounted(host, COPY)
    host.run(f"zfs set sharenfs=ro {COPY}")  # the status depends on the NFS server
    assert is_mounted(host, COPY)


@illumos
@row("ZFS-SEND-05", "libzfs_dataset.c, zfs_valid_proplist and zfs_rename")
def test_the_global_zone_cannot_rename_a_zoned_dataset_or_set_its_mount_point(host: Target, data: str) -> None:
    host.do(f"zfs set zoned=on {COPY}")
    assert "non-global zone" in host.fails(f"zfs set mountpoint=/var/tmp/conf-zoned {COPY}")
    assert "non-global zone" in host.fails(f"zfs set mountpoint=legacy {POOL}")
    assert "non-global zone" in host.fails(f"zfs rename {COPY} {COPY}2")
    host.do(f"zfs set mountpoint=legacy {COPY} && zfs set mountpoint=none {COPY}")


@both
@row("ZFS-HOLD-01", "zfs(8), hold, holds and release; zfs_main.c, print_holds")
def test_a_hold_is_listed_and_keeps_its_snapshot(host: Target, data: str) -> None:
    host.do(f"zfs hold keep {data}@1")
    heading, line = host.do(f"zfs holds {data}@1").splitlines()
    assert heading.split() == ["NAME", "TAG", "TIMESTAMP"]
    assert re.fullmatch(rf"{data}@1 +keep +\w{{3}} \w{{3}} +\d+ +[\d:]+ \d{{4}} *", line)
    assert host.do(f"zfs get -H -o value userrefs {data}@1") == "1\n"
    host.fails(f"zfs destroy {data}@1")
    host.do(f"zfs release keep {data}@1 && zfs destroy {data}@1")


@illumos
@row("ZFS-OPTIONS-01", "zfs_main.c, zfs_do_send, zfs_do_receive and zfs_do_list")
def test_illumos_refuses_the_options_of_solaris(host: Target) -> None:
    for command in (f"send -C {DATA}@1", f"receive -C {COPY}", "list -I resumable", "help send"):
        host.fails(f"zfs {command}", 2)


@solaris
@row("ZFS-OPTIONS-02", "Solaris 11.4 zfs(8), synopsis")
def test_solaris_refuses_the_options_of_illumos_and_has_help(host: Target) -> None:
    for command in (f"send -L {DATA}@1", "send -t 1-2-3-4", f"receive -A {COPY}", f"bookmark {DATA}@1 {DATA}#1"):
        host.fails(f"zfs {command}", 2)
    assert "send [" in host.do("zfs help send 2>&1")


@solaris
@row("ZFS-OPTIONS-03", "Solaris 11.4 zfs(8), synopsis")
def test_solaris_takes_its_own_options(host: Target, data: str) -> None:
    host.do(f"zfs set atime=off {data}")
    assert f"{data}\tatime\n" in host.do(f"zfs get -Hpe -s local -o name,property all {data}")
    host.do(f"zfs send -w compress {data}@1 | zfs receive -u {COPY}2@1")
    assert host.do(f"zfs list -H -r -I resumable -o name {POOL}") == ""


@solaris
@row("ZFS-CRYPTO-01", "Managing ZFS File Systems in Oracle Solaris 11.4, Sending and Receiving Encrypted ZFS Data")
def test_an_encrypted_stream_carries_properties_unless_the_receive_excludes_them(host: Target, data: str) -> None:
    if "crypto" not in host.do("zfs help send 2>&1"):
        pytest.skip("this ZFS cannot send encrypted data as stored")
    host.do(
        f"echo passphrase > /{data}/key && "
        f"zfs create -o encryption=on -o keysource=passphrase,file:///{data}/key -o quota=50M -o atime=off {data}/a && "
        f"zfs snapshot {data}/a@1 && zfs send -w crypto {data}/a@1 | zfs receive -u -x quota {data}/b@1"
    )
    assert host.do(f"zfs get -H -o value quota,atime {data}/b").split() == ["none", "off"]


@solaris
@row("ZFS-CRYPTO-02", "Solaris 11.4 zfs_encrypt(8), keystatus and key -l")
def test_loading_a_key_mounts_its_file_system_unless_that_is_suppressed(host: Target, data: str) -> None:
    secret = f"{data}/secret"
    host.do(f"echo passphrase > /{data}/key")
    host.do(f"zfs create -o encryption=on -o keysource=passphrase,file:///{data}/key {secret} && zfs key -u {secret}")
    assert host.do(f"zfs list -H -r -o keystatus {data}").split() == ["none", "unavailable"]
    host.do(f"zfs key -l -M -S {secret}")
    assert host.do(f"zfs list -H -o keystatus,mounted {secret}").split() == ["available", "no"]
    for command in ("key -l", "mount"):
        host.do(f"zfs key -u {secret} && zfs {command} {secret}")
        assert is_mounted(host, secret)


@solaris
@row("ZFS-TEMPORARY-01", "Managing ZFS File Systems in Oracle Solaris 11.4, Using Temporary Mount Properties")
def test_a_temporary_mount_point_hides_the_stored_one(host: Target, data: str) -> None:
    query = f"zfs get -H -s local,temporary -o value,source mountpoint {COPY}"
    host.do(f"zfs set mountpoint=/{POOL}/stored {COPY} && zfs mount -o mountpoint=/{POOL}/other {COPY}")
    assert host.do(query).split() == [f"/{POOL}/other", "temporary"]
    host.do(f"zfs unmount {COPY}")
    assert host.do(query).split() == [f"/{POOL}/stored", "local"]


@illumos
@row("ZFS-SEND-06", "spa.c, spa_export_common; zfs_main.c, zfs_do_send; dmu_send.c, do_dump; pargs(1)")
def test_a_running_send_shows_its_dataset_and_holds_the_pool_until_it_is_killed(host: Target, data: str) -> None:
    host.do(f"dd if=/dev/urandom of=/{data}/large bs=1024 count=2048 && zfs snapshot {data}@2")
    host.do(f"(zfs send {data}@2 | sleep 30) > /dev/null 2>&1 &")
    host.do("until pgrep -z global -x zfs; do sleep 1; done; sleep 2")
    pid = host.do("pgrep -z global -x zfs").strip()
    arguments = host.do(f"pargs -a {pid}").splitlines()
    assert arguments[0].endswith(f"zfs send {data}@2") and arguments[2:] == ["argv[1]: send", f"argv[2]: {data}"]
    assert "pool is busy" in host.do(f"! zpool export {POOL} 2>&1")
    host.do(f"kill {pid}; sleep 2; zpool export {POOL}")


@illumos
@row("ZFS-SEND-07", "dsl_prop.c, dsl_prop_set_sync_impl")
def test_inherit_ends_one_received_property_also_below_the_top_of_a_stream(host: Target, data: str) -> None:
    settings = "-o readonly=on -o atime=off -o conf:note=sent -o conf:other=kept"
    host.do(f"zfs create {settings} {data}/child && zfs snapshot -r {data}@2")
    host.do(f"zfs send -R {data}@2 | zfs receive -u {POOL}/moved")
    child = f"{POOL}/moved/child"
    query = f"zfs get -H -o value,source readonly,conf:note,atime,conf:other {child}"
    others = "off\treceived\nkept\treceived\n"
    assert host.do(query) == "on\treceived\nsent\treceived\n" + others
    host.do(f"zfs inherit readonly {child} && zfs inherit conf:note {child}")
    assert host.do(query) == "off\tdefault\n-\t-\n" + others
