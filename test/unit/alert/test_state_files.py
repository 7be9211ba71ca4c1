"""alertd's files on a full disk."""

import errno
import os

from sundog.alertd.state_files import read_object, write_object


def test_a_write_that_fails_keeps_the_old_file_and_leaves_no_other(tmp_path, monkeypatch):
    def full(descriptor):
        raise OSError(errno.ENOSPC, "No space left on device")

    path = str(tmp_path / "deliveries")
    assert write_object(path, {"mail": 1})
    monkeypatch.setattr(os, "fsync", full)
    assert not write_object(path, {"mail": 2})
    assert read_object(path) == {"mail": 1} and os.listdir(tmp_path) == ["deliveries"]
