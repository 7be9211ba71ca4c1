"""Runs simulation tests and then hours of storms in one process, so that PyPy compiles the core only once.

usage: test/pypy -m simulation.harness.tests_and_storms HOURS PATH…
"""

import sys
from pathlib import Path

import pytest

from simulation import run

#: Each profile's share of the hours. Every run has the same seeds, beginning with 0.
SHARES = {"mixed": 0.8, "replicas": 0.1, "replicas-upkeep": 0.1}


def main(hours: str, *paths: str) -> int:
    # Skip test/conftest.py, which needs Hypothesis. The timeout is long, because lab tests compete for the processors.
    failed = pytest.main(
        ["-q", "-p", "no:cacheprovider", "--timeout", "3000", "--confcutdir", str(Path(run.__file__).parent), *paths]
    )
    broken = [
        run.main(["--hours", str(share * float(hours)), "--profile", profile, "--jobs", "1"])
        for profile, share in SHARES.items()
    ]
    return int(failed) or max(broken)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
