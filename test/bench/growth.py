"""Measures what a long history and many zones cost, and prints each figure beside its baseline and its goal.

usage: python test/bench/growth.py [--only idle|history|hosts]

Run it as root, in a git checkout. The baseline is release 0.3.0. Its idle node is measured again, because that figure
depends on the interpreter; its other figures are recorded.
"""

import argparse
import importlib
import subprocess
import sys
import tempfile
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import memory

TOP = Path(__file__).resolve().parents[2]
BASELINE = "217b95d7"
#: "idle" comes first, because its processes must import the lab of the tree that they measure.
PARTS = ("idle", "history", "hosts")


def measure_idle_node() -> list[tuple[str, ...]]:
    figures = []
    with tempfile.TemporaryDirectory(prefix="sundog-baseline-") as folder:
        released = Path(folder)
        released.chmod(0o755)
        archive = subprocess.check_output(["git", "-C", TOP, "archive", BASELINE])
        subprocess.run(["tar", "-x", "-C", released], input=archive, check=True)
        (released / ".venv").symlink_to((TOP / ".venv").resolve())
        for tree in (released, TOP):
            subprocess.run([sys.executable, "-m", "compileall", "-q", tree / "lib"], check=True)
            with ProcessPoolExecutor(1) as pool:
                figures.append(f"{pool.submit(memory.measure_tree, tree, '10s', 2).result():.1f} MB")
    return [("Memory of an idle new owner", *figures, figures[0])]


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--only", choices=PARTS)
    only = parser.parse_args().only
    rows: list[tuple[str, ...]] = [("figure", "0.3.0", "present", "goal"), ("---",) * 4]
    for part in [only] if only else PARTS:
        rows += measure_idle_node() if part == "idle" else importlib.import_module(f"growth_{part}").measure()
    widths = [max(map(len, column)) for column in zip(*rows)]
    for row in rows:
        print("| " + " | ".join(map(str.ljust, row, widths)) + " |")


if __name__ == "__main__":
    main()
