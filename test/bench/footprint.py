"""Compares the package's size, the help's cost, the round that keeps data and an idle owner's memory with 0.5.0.

usage: python test/bench/footprint.py [disk] [help] [keeping] [memory]

Run it in a git checkout without uncommitted changes, and as root for keeping and memory. Release 0.5.0 is checked out
into a temporary directory, and measured in the same run. The exit status is 1 if a goal is missed.
"""

import argparse
import importlib
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any, Callable, NamedTuple

import memory

TOP = Path(__file__).resolve().parents[2]
BASELINE_COMMIT = "d2152636d"
HELP_TURNS = 15
FEW_DATASETS = 10
MANY_DATASETS = 300
MEMORY_SETTLING_S = 20


class Row(NamedTuple):
    figure: str
    baseline: float
    today: float
    goal: float
    note: str = ""


def call_in_new_process(function: Callable[..., Any], *arguments: object) -> Any:
    """Call a function that imports the modules of one tree."""
    with ProcessPoolExecutor(1) as pool:
        return pool.submit(function, *arguments).result()


def check_out_baseline(tree: Path) -> None:
    subprocess.run(["git", "clone", "--quiet", "--shared", "--no-checkout", TOP, tree], check=True)
    subprocess.run(["git", "-C", tree, "checkout", "--quiet", "--detach", BASELINE_COMMIT], check=True)
    (TOP / ".cache/wheels").mkdir(parents=True, exist_ok=True)
    (tree / ".cache").mkdir()
    (tree / ".cache/wheels").symlink_to(TOP / ".cache/wheels")


def measure_package(tree: Path) -> list[float]:
    """Build the package. Return the MB in all its files, and in those that stay with all facets off."""
    sys.path.insert(0, str(TOP / "pkg"))
    import layout
    import pkgfmt

    subprocess.run([sys.executable, tree / "pkg/build"], cwd=tree, check=True)
    actions = pkgfmt.parse((tree / "build/pkg/sundog.p5m").read_text(encoding="utf-8"))
    return [size / 2**20 for size in layout.measure_footprint(actions, tree / "build/pkg/proto")]


def compare_disk(baseline: Path) -> list[Row]:
    whole, least = zip(measure_package(baseline), measure_package(TOP))
    return [Row("A node with all facets off, MB", *least, 28), Row("The whole package, MB", *whole, 55)]


def measure_command(tree: Path, option: str, locale: str) -> float:
    """Return the CPU time of `sundog OPTION` in seconds."""
    command = [sys.executable, "-I", tree / "lib/sundog/launch.py", "-m", "sundog.cli.main", option]
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(command, env={"LC_ALL": locale, "PATH": os.defpath}, stdout=subprocess.DEVNULL, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def measure_help(tree: Path, locale: str) -> float:
    """Return the ratio of the median CPU times. The first turn is not counted, because it writes the byte code."""
    turns = [[measure_command(tree, each, locale) for each in ("--help", "--version")] for _ in range(1 + HELP_TURNS)]
    help_s, version_s = map(statistics.median, zip(*turns[1:]))
    print(f"{tree}, {locale}: --help {help_s * 1000:.0f} ms, --version {version_s * 1000:.0f} ms", flush=True)
    return help_s / version_s


def compare_help(baseline: Path) -> list[Row]:
    english, japanese = ([measure_help(tree, locale) for tree in (baseline, TOP)] for locale in ("C", "ja_JP.UTF-8"))
    note = "in Japanese {:.2f} and {:.2f}".format(*japanese)
    return [Row("CPU time of --help, to --version", *english, 1.5, note)]


def measure_keeping(tree: Path) -> list[float]:
    """Return the elapsed time and the CPU time for each dataset of a large replica, to those of a small one.

    The small one is measured before and after. The CPU time includes ZFS, and depends less on the machine's other work.
    """
    sys.path.insert(0, str(tree / "test/bench"))
    many_datasets = importlib.import_module("many_datasets")
    usage = importlib.import_module("sunlab.measure.process_usage")
    seconds_each = []

    def read_cpu_s(pid):
        try:
            return usage.cpu_s(pid) + usage.children_cpu_s(pid) + sum(map(read_cpu_s, many_datasets.list_children(pid)))
        except OSError:
            return 0.0  # a command has just ended

    def measure(replica, count):
        replica.create(*(f"/d{number:03}" for number in range(1, count)))
        replica.start()
        replica.sync()
        replica.write("/d001", "unsent")
        replica.stop()
        replica.start(replica.standby)
        with replica.measuring("round that keeps data"):
            began, cpu_before_s = time.monotonic(), read_cpu_s(os.getpid())
            replica.sync()
            elapsed_s, cpu_s = time.monotonic() - began, read_cpu_s(os.getpid()) - cpu_before_s
        print(f"{count} | CPU time with ZFS: {cpu_s:.1f} s; load average {os.getloadavg()[0]:.1f}", flush=True)
        seconds_each.append((elapsed_s / count, cpu_s / count))
        assert replica.kept()

    # That benchmark has no option for a single job.
    many_datasets.measure = measure
    sys.argv[1:] = map(str, (FEW_DATASETS, MANY_DATASETS, FEW_DATASETS))
    many_datasets.main()
    return [large / statistics.mean([before, after]) for before, large, after in zip(*seconds_each)]


def compare_keeping(baseline: Path) -> list[Row]:
    old = call_in_new_process(measure_keeping, baseline)[0]
    new, in_cpu_time = call_in_new_process(measure_keeping, TOP)
    note = f"in CPU time {in_cpu_time:.2f}"
    return [Row(f"Keeping: time for each dataset, {MANY_DATASETS} to {FEW_DATASETS}", old, new, 1.5, note)]


def compare_memory(baseline: Path) -> list[Row]:
    old, new = (call_in_new_process(memory.measure_tree, tree, "10s", MEMORY_SETTLING_S) for tree in (baseline, TOP))
    return [Row("Memory of an idle owner, to 0.5.0", 1, new / old, 1.1, f"{old:.1f} and {new:.1f} MB")]


PARTS = {"disk": compare_disk, "help": compare_help, "keeping": compare_keeping, "memory": compare_memory}


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("parts", nargs="*", choices=[[], *PARTS], metavar="PART", help=", ".join(PARTS))
    options = parser.parse_args()
    rows = []
    with tempfile.TemporaryDirectory(prefix="sundog-0.5.0-") as folder:
        check_out_baseline(Path(folder))
        for part in options.parts or PARTS:
            began = time.monotonic()
            rows += PARTS[part](Path(folder))
            print(f"{part} took {time.monotonic() - began:.0f} s\n", flush=True)
    print(f"{'figure':<44}{'0.5.0':>8}{'today':>8}{'goal':>8}")
    for row in rows:
        verdict = "met" if row.today <= row.goal else "MISSED"
        print(f"{row.figure:<44}{row.baseline:8.3f}{row.today:8.3f}{row.goal:8}  {verdict:<8}{row.note}".rstrip())
    return 0 if all(row.today <= row.goal for row in rows) else 1


if __name__ == "__main__":
    sys.exit(main())
