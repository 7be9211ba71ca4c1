"""Measures the memory of an idle owner's daemons, and counts the processes that they start.

usage: python test/bench/memory.py [--baseline TREE] [--timeout 10s] [--seconds 60]

Run it as root. The cluster is that of idle.py. TREE has the files of another commit, which is measured first.

The kernel's PSS falls when other processes of the machine use the same interpreter. The columns "data" and "files"
therefore divide each physical page among the owner's daemons only. Their sum is the PSS on a host that runs nothing
else: "data" is anonymous memory, and "files" are the resident parts of Python and its shared libraries.
"""

import argparse
import importlib
import json
import mmap
import sys
import tempfile
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

NODES = ["n1", "n2", "n3"]
# An entry of /proc/PID/pagemap
ENTRY_BYTES = 8
IS_PRESENT = 1 << 63
IS_FILE = 1 << 61
FRAME_NUMBER = (1 << 55) - 1


def read_pages(pid: int) -> set[int]:
    """Return the frame number of each resident page, with the bit IS_FILE."""
    pages: set[int] = set()
    with open(f"/proc/{pid}/pagemap", "rb", buffering=0) as pagemap:
        for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
            first, end = (int(address, 16) // mmap.PAGESIZE for address in line.split()[0].split("-"))
            pagemap.seek(first * ENTRY_BYTES)
            entries = memoryview(pagemap.read((end - first) * ENTRY_BYTES)).cast("Q")
            pages.update(entry & (IS_FILE | FRAME_NUMBER) for entry in entries if entry & IS_PRESENT)
    if not any(page & FRAME_NUMBER for page in pages):
        sys.exit("memory: the kernel hides frame numbers from a process without CAP_SYS_ADMIN")
    return pages


def print_memory(pids: dict[str, int]) -> float:
    """Print the memory of each process, and return the sum of data and files in MB."""
    from sunlab.measure.process_usage import memory_mb

    pages = {name: read_pages(pid) for name, pid in pids.items()}
    users = Counter(page for own in pages.values() for page in own)
    rows = {}
    for name, own in pages.items():
        data, files = (
            sum(mmap.PAGESIZE / users[page] for page in own if page & IS_FILE == kind) / 2**20 for kind in (0, IS_FILE)
        )
        rows[name] = [data, files, data + files, memory_mb(pids[name], "Pss:")]
    rows[f"all {len(pids)} processes"] = [sum(column) for column in zip(*rows.values())]
    print(f"{'MB':<22}" + "".join(f"{heading:>14}" for heading in ("data", "files", "both", "kernel's PSS")))
    for name, figures in rows.items():
        print(f"{name:<22}" + "".join(f"{figure:14.1f}" for figure in figures))
    return rows[f"all {len(pids)} processes"][2]


def measure_tree(tree: Path, timeout: str, seconds: float) -> float:
    """Measure a tree in its own lab, which this process imports. Return the owner's memory in MB."""
    sys.path.insert(0, str(tree / "test/bench"))
    idle = importlib.import_module("idle")
    with tempfile.TemporaryDirectory(prefix="sundog-memory-") as folder:
        lab_file = idle.lay_out(Path(folder), NODES, timeout, monitored=True)
        lab_file.write_text(json.dumps({**json.loads(lab_file.read_text()), "lab": "memory"}))
        with idle.Lab.up(lab_file) as lab:
            idle.start_cluster(lab, NODES)
            counts = idle.count_commands(lab, NODES, seconds, Path(folder))
            status = idle.status(lab, NODES[0])
            owner = status["groups"]["tcp"]["owner"]
            print(f"{tree}: owner {owner}, leader {status['leader']}")
            total_mb = print_memory(idle.processes(lab, owner))
            for node, programs in counts.items():
                print(f"{node} starts {sum(programs.values()):.0f} processes a minute: {programs}", flush=True)
    return total_mb


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--baseline", type=Path, metavar="TREE")
    parser.add_argument("--timeout", default="10s")
    parser.add_argument("--seconds", type=float, default=60)
    options = parser.parse_args()
    for tree in filter(None, (options.baseline, Path(__file__).parents[2])):
        with ProcessPoolExecutor(1) as pool:
            pool.submit(measure_tree, tree.resolve(), options.timeout, options.seconds).result()


if __name__ == "__main__":
    main()
