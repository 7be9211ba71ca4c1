"""A flush that fails is a failed write, and one that the device does not support is not."""

import errno
import fcntl
import os
import stat
from types import SimpleNamespace

import pytest

from sundog.quorum.disk import _cache_flush
from sundog.quorum.disk.client import DiskFailed
from unit.quorum.test_disk_client import SIZE, block, disk


@pytest.fixture
def driver(monkeypatch):
    """A Solaris driver that answers the ioctl with `error`, and whose fsync always succeeds."""
    state = SimpleNamespace(error=0, calls=[])

    def ioctl(fd, request, argument):
        assert (request, argument) == (0x0422, 0)
        state.calls.append("ioctl")
        if state.error:
            raise OSError(state.error, os.strerror(state.error))

    monkeypatch.setattr(_cache_flush, "_IS_SUNOS", True)
    monkeypatch.setattr(fcntl, "ioctl", ioctl)
    monkeypatch.setattr(os, "fsync", lambda fd: state.calls.append("fsync"))
    return state


@pytest.mark.parametrize(
    "is_block_device, error, calls",
    [
        (False, 0, ["ioctl"]),
        (True, 0, ["fsync", "ioctl"]),
        *((False, error, ["ioctl", "fsync"]) for error in (errno.ENOTSUP, errno.ENOTTY, errno.EINVAL, errno.ENOSYS)),
    ],
)
def test_fsync_covers_what_the_ioctl_does_not(driver, monkeypatch, is_block_device, error, calls):
    driver.error = error
    monkeypatch.setattr(stat, "S_ISBLK", lambda mode: is_block_device)
    with open(os.devnull, "wb") as device:
        _cache_flush.flush_to_medium(device.fileno())
    assert driver.calls == calls


@pytest.mark.parametrize("error", [errno.EIO, errno.ENXIO])
def test_a_vote_fails_until_it_has_been_flushed(driver, tmp_path, error):
    (tmp_path / "disk").write_bytes(bytes(SIZE))
    client = disk(tmp_path / "disk")
    client.exchange(block("n1", 1))
    driver.error = error
    # The second block repeats the vote of the first, which is still only in the cache.
    for counter in (2, 3):
        with pytest.raises(DiskFailed):
            client.exchange(block("n1", counter, version=1))
    driver.error = 0
    assert client.exchange(block("n1", 4, version=1)) == (block("n1", 4, version=1),)
    client.close()
