"""Measures the CPU time of reading and validating a configuration of 500 groups.

usage: python test/bench/configuration.py
"""

import statistics
import sys
import time
from pathlib import Path

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from sundog.config.load import parse  # noqa: E402
from sundog.resource import parameters  # noqa: E402
from unit.config.full_groups import full_groups  # noqa: E402

GROUPS = 500
RUNS = 5


def main():
    source, files = full_groups(GROUPS)
    took_s = []
    for run in range(RUNS):
        began_at = time.process_time()
        parse(f"{source}# run {run}\n", name="cluster.yaml", types=parameters(), files=files)
        took_s.append(time.process_time() - began_at)
    print(f"cluster.yaml: {len(source) / 1024:.0f} KiB; zone files: {sum(map(len, files.values())) / 1024:.0f} KiB")
    print(f"CPU time of {RUNS} runs: median {statistics.median(took_s):.2f} s ({min(took_s):.2f} to {max(took_s):.2f})")


if __name__ == "__main__":
    main()
