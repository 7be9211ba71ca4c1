"""Shared disks as raw devices: their names, slices and write caches (sd(4D), fsync(3C), zpool(8))."""

import pytest

from conformance.rows import row
from conformance.target import LabTarget, Target
from conformance.test_libraries import python

DISK = "c0t3d0s6"


def write_sector(host: Target, disk: str, text: str, fsync: bool = True) -> None:
    """Write the first sector with O_DSYNC. A raw device takes only whole sectors, and illumos's dd has no fsync."""
    host.do(
        "python3 -IS -",
        f"import os; disk = os.open('/dev/rdsk/{disk}', os.O_WRONLY | os.O_DSYNC)\n"
        f"os.write(disk, b'{text}'.ljust(512))\n" + ("os.fsync(disk)\n" if fsync else ""),
    )


def read_sector(host: Target, disk: str) -> str:
    return host.do(f"dd if=/dev/rdsk/{disk} bs=512 count=1").rstrip()


@row("RDSK-CACHE-01", "common/fs/specfs/specvnops.c, spec_write, spec_fsync; sd.c, DKIOCFLUSHWRITECACHE")
@pytest.mark.parametrize(("fsync", "left"), [(False, "before"), (True, "after!")])
def test_only_fsync_flushes_the_write_cache_of_a_disk(host: Target, fsync: bool, left: str) -> None:
    if not isinstance(host, LabTarget):
        pytest.skip("the test cannot cut the power of this host's disks")
    write_sector(host, DISK, "before")
    host.lab.disk(host.node, DISK, "volatile")
    write_sector(host, DISK, "after!", fsync)
    assert read_sector(host, DISK) == "after!"
    host.lab.disk(host.node, DISK, "lose")
    assert read_sector(host, DISK) == left
    host.lab.disk(host.node, DISK, "ok")


FLUSH = """import errno, fcntl, os
file = os.open({path!r}, os.O_RDWR)
os.write(file, b"after!".ljust(512))
try:
    {call}
    print("ok")
except OSError as error:
    print(errno.errorcode[error.errno])
"""
FLUSH_IOCTL = "fcntl.ioctl(file, 0x0422, 0)"


@row("RDSK-FLUSH-01", "common/fs/specfs/specvnops.c, spec_fsync; sd.c, sd_send_scsi_SYNCHRONIZE_CACHE_biodone")
@pytest.mark.parametrize(
    ("fault", "call", "result", "left"),
    [
        ("volatile", FLUSH_IOCTL, "ok", "after!"),
        ("fail-flush", FLUSH_IOCTL, "EIO", "before"),
        ("fail-flush", "os.fsync(file)", "ok", "before"),
    ],
)
def test_only_the_ioctl_reports_a_failed_flush(host: Target, fault: str, call: str, result: str, left: str) -> None:
    if not isinstance(host, LabTarget):
        pytest.skip("the test cannot make the flush of this host's disks fail")
    write_sector(host, DISK, "before")
    host.lab.disk(host.node, DISK, fault)
    found = python(host, FLUSH.format(path=f"/dev/rdsk/{DISK}", call=call))
    host.lab.disk(host.node, DISK, "lose")
    host.lab.disk(host.node, DISK, "ok")
    assert (found, read_sector(host, DISK)) == (result, left)


@row("RDSK-FLUSH-02", "common/fs/zfs/zfs_vnops.c, zfs_ioctl; common/fs/tmpfs/tmp_vnops.c, tmp_ioctl")
@pytest.mark.parametrize("path", ["/var/tmp/conf-flush", "/tmp/conf-flush"])
def test_regular_file_lacks_the_flush_ioctl(host: Target, path: str) -> None:
    host.put(path, "")
    found = python(host, FLUSH.format(path=path, call=FLUSH_IOCTL))
    host.do(f"rm {path}")
    assert found == "ENOTTY"


@row("RDSK-NAMES-01", "cmd/devfsadm/disk_link.c, diskctrl: each host enumerates its controllers")
def test_shared_disk_may_have_a_different_controller_number_on_each_host(host: Target) -> None:
    other = host.second()
    if other is None:
        pytest.skip("there is no other host")
    write_sector(host, "c4t1d0s6", "shared")
    assert read_sector(other, "c7t1d0s6") == "shared"
    other.fails("ls /dev/rdsk/c4t1d0s6", 2)


@row("ZPOOL-WHOLE-01", "lib/libzfs/common/libzfs_pool.c, zpool_label_disk")
def test_pool_on_a_whole_disk_removes_the_other_slices(host: Target) -> None:
    if not isinstance(host, LabTarget):
        pytest.skip("the test overwrites a whole disk")
    assert len(host.do("dd if=/dev/rdsk/c0t2d0s6 bs=512 count=1")) == 512
    host.do("zpool create conf-whole c0t2d0")
    try:
        assert host.run("dd if=/dev/rdsk/c0t2d0s6 bs=512 count=1").out == ""
    finally:
        host.do("zpool destroy conf-whole")
