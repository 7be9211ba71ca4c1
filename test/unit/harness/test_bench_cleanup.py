"""A benchmark removes its temporary directory, which contains the cluster key."""

import contextlib
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import pytest

from bench.clusters.contestants import lay_out
from bench.trees import THIS_TREE, running_lab
from sunlab.demo import main as demo
from sunlab.lab import Lab, LabError


def run_benchmark() -> None:
    with running_lab(THIS_TREE, lay_out):
        pass


@pytest.mark.parametrize("run", [run_benchmark, demo.main], ids=["benchmark", "demo"])
def test_directory_is_removed_when_the_lab_fails_to_start(
    run: Callable[[], object], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def up(file: Path) -> Lab:
        assert (file.parent / "key").exists()
        raise LabError("there is no lab here")

    monkeypatch.setattr(Lab, "up", up)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(sys, "argv", ["bench"])
    with contextlib.suppress(LabError):
        run()
    assert list(tmp_path.iterdir()) == []
