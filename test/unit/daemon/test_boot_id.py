"""The first caller creates the boot ID, atomically."""

import os
from pathlib import Path

import pytest

from sundog.daemon._vote_file import boot_identity
from sundog.errors import ConfigProblem


def test_interrupted_start_does_not_block_later_starts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = str(tmp_path / "boot_id")
    with monkeypatch.context() as killed:
        killed.setattr(os, "link", lambda *_: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            boot_identity.load_boot_id(path)
    made = boot_identity.load_boot_id(path)
    assert len(made) == 32 and boot_identity.load_boot_id(path) == made
    assert os.listdir(tmp_path) == ["boot_id"]


def test_invalid_boot_id_is_reported(tmp_path: Path) -> None:
    (tmp_path / "boot_id").write_text("x")
    with pytest.raises(ConfigProblem, match="not a valid boot ID; remove"):
        boot_identity.load_boot_id(str(tmp_path / "boot_id"))
