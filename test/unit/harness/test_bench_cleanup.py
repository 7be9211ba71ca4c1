"""A benchmark removes its temporary directory, which contains the cluster key."""

import contextlib
import sys
import tempfile
from pathlib import Path
from typing import Any

import pytest

from sunlab.demo import main as demo
from sunlab.lab import Lab, LabError

sys.path.append(str(Path(__file__).parents[2] / "bench"))

import failover  # noqa: E402
import idle  # noqa: E402
import protection  # noqa: E402


@pytest.mark.parametrize("bench", [failover, idle, protection, demo], ids=lambda bench: bench.__name__)
def test_directory_is_removed_when_the_lab_fails_to_start(
    bench: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def up(file: Path) -> Lab:
        assert (file.parent / "key").exists()
        raise LabError("there is no lab here")

    monkeypatch.setattr(Lab, "up", up)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(sys, "argv", ["bench"])
    with contextlib.suppress(LabError):
        bench.main()
    assert list(tmp_path.iterdir()) == []
