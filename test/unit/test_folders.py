"""Directories get their modes with any umask and Python, and other users' files in shared ones are not trusted."""

import os

import pytest

from sundog import directories
from sunlab.standin.python import makedirs


@pytest.mark.parametrize("umask", [0o000, 0o077])
def test_private_directory_does_not_restrict_its_new_parent(tmp_path, monkeypatch, umask):
    monkeypatch.setattr(os, "makedirs", makedirs)
    before = os.umask(umask)
    try:
        directories.make_directory(str(tmp_path / "run/addresses"), 0o700)
    finally:
        os.umask(before)
    assert [(tmp_path / name).stat().st_mode & 0o777 for name in ("run", "run/addresses")] == [0o755, 0o700]


def test_links_and_pipes_are_not_accepted_as_own_files(tmp_path):
    for name in ("own", "secret"):
        (tmp_path / name).touch()
    os.link(tmp_path / "secret", tmp_path / "hard")
    os.symlink(tmp_path / "own", tmp_path / "soft")
    os.mkfifo(tmp_path / "pipe")
    names = ("own", "hard", "soft", "pipe", "gone")
    assert [name for name in names if directories.is_own_file(str(tmp_path / name))] == ["own"]
