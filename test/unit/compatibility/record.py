"""Record the public interface of the last release in test/data/interface.

    .venv/bin/python test/unit/compatibility/record.py COMMIT

The commit is unpacked into a temporary folder, and its own code produces the lists. Never edit a list by hand.
"""

import argparse
import subprocess
import sys
import tempfile
from importlib import import_module
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
#: A field that only some runs show depends on timing, and is not recorded.
RUNS = 5


def collect(tree: Path) -> dict[str, set[str]]:
    """Import Sundog, its test harness and the two collectors from `tree`."""
    sys.path[:0] = [str(tree / "lib"), str(tree / "test")]
    imported = Path(str(import_module("sundog").__file__))
    if tree not in imported.parents:
        sys.exit(f"sundog was imported from {imported}, not from the release; unset PYTHONPATH")
    lists = import_module("unit.compatibility.declared").collect(tree)
    runs = []
    for number in range(RUNS):
        folder = tree / f"run{number}"
        folder.mkdir()
        runs.append(import_module("unit.compatibility.answers").collect(folder, lambda found: True))
    for name in runs[0]:
        lists[name] = set.intersection(*(run[name] for run in runs))
    return lists


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", help="the released commit")
    arguments = parser.parse_args()
    find_commit = ["git", "rev-parse", "--verify", "--quiet", "--short=8", f"{arguments.commit}^{{commit}}"]
    commit = subprocess.run(find_commit, cwd=TOP, stdout=subprocess.PIPE, text=True).stdout.strip()
    if not commit:
        parser.error(f"git knows no commit '{arguments.commit}'; name the released commit")
    with tempfile.TemporaryDirectory() as tree:
        archive = subprocess.run(["git", "archive", commit], cwd=TOP, stdout=subprocess.PIPE, check=True)
        subprocess.run(["tar", "-xf", "-"], cwd=tree, input=archive.stdout, check=True)
        lists = collect(Path(tree))
    for name, lines in lists.items():
        (TOP / "test/data/interface" / f"{name}.txt").write_text("".join(f"{line}\n" for line in sorted(lines)))


if __name__ == "__main__":
    main()
