"""The quorum disk client on a raw device, which accepts only whole sectors."""

import errno
import os

import pytest

from sundog.quorum.disk.client import DiskFailed, DiskUnusable
from sundog.quorum.disk.init_disk import identify_contents, initialise
from unit.quorum.test_disk_client import KEY, NODES, block, disk, partition

__all__ = ["partition"]  # fixtures


@pytest.fixture(params=[512, 4096])
def raw_partition(partition, monkeypatch, request):
    """Provide a partition that refuses I/O that is not sector-aligned, as a raw device does."""
    real = {"pread": os.pread, "pwrite": os.pwrite}

    def checked(name, size_of):
        def call(fd, what, at):
            if size_of(what) % request.param or at % request.param:
                raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
            return real[name](fd, what, at)

        monkeypatch.setattr(os, name, call)

    checked("pread", int)
    checked("pwrite", len)
    return partition


def test_a_raw_device_is_read_and_written_in_whole_sectors_only(raw_partition):
    one = disk(raw_partition)
    two = disk(raw_partition, "n2")
    for counter in range(1, 7):
        one.exchange(block("n1", counter))
        assert two.exchange(block("n2", counter)) == (block("n1", counter), block("n2", counter))
    one.close()
    for counter in range(7, 10):
        assert one.exchange(block("n1", counter)) == (block("n1", counter), block("n2", 6))
    assert disk(raw_partition, "n3").exchange(None) == (block("n1", 9), block("n2", 6))
    assert disk(raw_partition, "n0", nodes=("n0", *NODES)).exchange(block("n0", 1))[-1] == block("n0", 1)
    assert len(one.exchange(block("n1", 10))) == 3


def test_older_copy_restored_on_a_raw_device_is_detected(raw_partition):
    one = disk(raw_partition)
    one.exchange(block("n1", 1))
    copy = raw_partition.read_bytes()
    for counter in range(2, 5):
        one.exchange(block("n1", counter, version=counter))
    raw_partition.write_bytes(copy)
    with pytest.raises(DiskFailed, match="older copy"):
        one.exchange(block("n1", 5))


def test_raw_device_is_inspected_and_labelled_in_whole_sectors_only(raw_partition):
    assert identify_contents(str(raw_partition), "shop", KEY) is None
    initialise(str(raw_partition), "shop", NODES, KEY, "")
    one = disk(raw_partition)
    one.exchange(block("n1", 1))
    initialise(str(raw_partition), "shop", NODES, KEY, "sundog")
    assert one.exchange(block("n1", 2)) == (block("n1", 2),)
    raw_partition.write_bytes(b"x" * (2 << 20))
    with pytest.raises(DiskUnusable, match="holds data with no known signature"):
        disk(raw_partition).exchange(block("n1", 1))
    initialise(str(raw_partition), "shop", NODES, KEY, "unknown")
    assert disk(raw_partition).exchange(block("n1", 1)) == (block("n1", 1),)
