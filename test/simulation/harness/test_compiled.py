"""The source that is rewritten for mypyc behaves like the original."""

import os
import subprocess
import sys
from pathlib import Path

from simulation import compiled, run


def test_written_out_every_step_is_the_same(tmp_path: Path) -> None:
    assert len(compiled.written(tmp_path)) > 50
    output = subprocess.run(
        [sys.executable, "-m", "simulation.run", "--storm", "20", "--seeds", "0:1"],
        check=True,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
        stdout=subprocess.PIPE,
        text=True,
    ).stdout
    summary = run.Summary()
    assert run.many([0, 1], run.arguments_of(["--storm", "20"]), summary)
    assert f"fingerprint {summary.fingerprint}\n" in output
