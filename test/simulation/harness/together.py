"""Tests of the simulation and then its hours of storms, by one process: PyPy compiles the core once for both.

usage: test/pypy -m simulation.harness.together HOURS PATH…
"""

import sys
from pathlib import Path

import pytest

from simulation import run


def main(hours: str, *paths: str) -> int:
    # Without test/conftest.py, which needs Hypothesis. Beside the labs a test may have to wait long for a processor.
    failed = pytest.main(
        ["-q", "-p", "no:cacheprovider", "--timeout", "3000", "--confcutdir", str(Path(run.__file__).parent), *paths]
    )
    broken = run.main(["--hours", hours, "--jobs", "1"])
    return int(failed) or broken


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
