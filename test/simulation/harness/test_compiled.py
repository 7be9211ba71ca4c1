"""The source that is rewritten for mypyc behaves like the original."""

import os
import subprocess
import sys
from pathlib import Path

from simulation import compiled, run


def test_rewritten_source_has_the_same_fingerprint(tmp_path: Path) -> None:
    assert len(compiled.copy_sources(tmp_path)) > 50
    output = subprocess.run(
        [sys.executable, "-m", "simulation.run", "--storm", "20", "--seeds", "0:1"],
        check=True,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
        stdout=subprocess.PIPE,
        text=True,
    ).stdout
    summary = run.Summary()
    assert run.run_seeds([0, 1], run.parse_arguments(["--storm", "20"]), summary)
    assert f"fingerprint {summary.fingerprint}\n" in output
