"""Replacing a file."""

import errno
import os
import stat
from concurrent.futures import ThreadPoolExecutor

import pytest

from sundog.atomic_files import rename, write_atomically


def test_file_is_private_unless_a_mode_is_given_which_the_umask_does_not_reduce(tmp_path):
    path = tmp_path / "file"
    previous = os.umask(0o077)
    try:
        write_atomically(str(path), b"old", 0o644)
    finally:
        os.umask(previous)
    assert stat.S_IMODE(path.stat().st_mode) == 0o644
    write_atomically(str(path), b"new")
    assert (path.read_bytes(), stat.S_IMODE(path.stat().st_mode)) == (b"new", 0o600)


def test_owner_and_times_are_set(tmp_path):
    path = tmp_path / "file"
    uid = os.getuid() or 1234
    write_atomically(str(path), b"new", 0o500, owner=(uid, -1), times_ns=(10**9, 2 * 10**9))
    assert (path.stat().st_uid, path.stat().st_mtime) == (uid, 2)


@pytest.mark.parametrize("step", ["open", "fsync", "replace"])
def test_failure_keeps_the_old_file_and_leaves_no_other(tmp_path, monkeypatch, step):
    def fail(*arguments):
        raise OSError(errno.ENOSPC, "No space left on device")

    path = tmp_path / "file"
    path.write_bytes(b"old")
    with monkeypatch.context() as patch, pytest.raises(OSError) as raised:
        patch.setattr(os, step, fail)
        write_atomically(str(path), b"new")
    assert (raised.value.errno, raised.value.filename) == (errno.ENOSPC, str(path))
    assert (os.listdir(tmp_path), path.read_bytes()) == (["file"], b"old")


@pytest.mark.parametrize("sync", [True, False])
def test_contents_are_flushed_before_the_rename_and_the_directory_after_it(tmp_path, monkeypatch, sync):
    path = tmp_path / "file"
    flushed = []
    monkeypatch.setattr(os, "fsync", lambda fd: flushed.append((os.path.isdir(fd), path.exists())))
    write_atomically(str(path), b"new", sync=sync)
    rename(str(path), f"{path}.old", sync=sync)
    assert flushed == ([(False, False), (True, True), (True, False)] if sync else [])


def test_link_is_replaced_and_not_followed(tmp_path):
    (tmp_path / "link").symlink_to("target")
    write_atomically(str(tmp_path / "link"), b"new")
    assert os.listdir(tmp_path) == ["link"]


def test_longest_name_works_without_a_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_atomically("x" * 255, b"new")
    assert os.listdir() == ["x" * 255]


def test_threads_can_write_the_same_file(tmp_path):
    path = tmp_path / "file"
    texts = [bytes([number]) * 10000 for number in range(40)]
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda text: write_atomically(str(path), text, sync=False), texts))
    assert path.read_bytes() in texts
