"""The cost of each test file and command of the full tier, by which its stages are ordered and its parts balanced.

A lab mostly waits, so its cost is its duration. That of anything else is its processor time. An outdated figure makes
the tier slower, but loses no test. To record the figures of a run:

    PYTHONPATH=test .venv/bin/python -m runner.durations build/test/part-*
"""

import argparse
import json
import re
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

from runner.merged_report import MergeError, read_report
from source_tree import TOP

TABLE = Path(__file__).with_name("durations.json")
LAB_FOLDERS = ("test/lab/", "test/conformance/")
#: Rough guesses for one test function below each directory, with all its parameters and its share of the fixtures.
SECONDS_PER_TEST = {"test/lab/": 30.0, "test/unit/scenarios/": 3.0, "test/unit/": 0.2, "test/": 2.0}
SECONDS_PER_COMMAND = 120.0
MIN_SECONDS = 0.1


def is_file_name(name: str) -> bool:
    return name.endswith(".py")


def guess_cost(name: str) -> float:
    """Guess from the text of a file, because the tests that pytest collects could differ between machines."""
    if not is_file_name(name):
        return SECONDS_PER_COMMAND
    count = len(re.findall(r"(?m)^(?:async )?def test_", (TOP / name).read_text(encoding="utf-8")))
    return count * next(seconds for folder, seconds in SECONDS_PER_TEST.items() if name.startswith(folder))


def estimate_costs(names: Iterable[str]) -> dict[str, float]:
    """Return the seconds of each file or command: its record, or else a guess."""
    recorded = json.loads(TABLE.read_text())
    return {name: recorded.get(name) or guess_cost(name) for name in names}


def record_costs(directories: Iterable[Path]) -> None:
    """Merge the stages that have passed into the table, and drop the files that are gone. Raises MergeError."""
    table = json.loads(TABLE.read_text())
    for directory in directories:
        report = read_report(directory)
        if not report.has_all_tests:
            raise MergeError(f"{directory} is from a run that has left out tests; name the reports of a whole one")
        costs: Counter[str] = Counter()
        for result in (result for stage in report.list_passed() for result in report.stages[stage]):
            is_lab = result.name.startswith(LAB_FOLDERS)
            costs[result.name.partition("::")[0]] += result.seconds if is_lab else result.processor_s
        table |= {name: max(round(seconds, 1), MIN_SECONDS) for name, seconds in costs.items()}
    table = {name: seconds for name, seconds in table.items() if not is_file_name(name) or (TOP / name).is_file()}
    TABLE.write_text(json.dumps(table, indent=1, sort_keys=True) + "\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("reports", nargs="+", type=Path, metavar="DIRECTORY", help="the reports of test/run --full")
    try:
        record_costs(parser.parse_args().reports)
    except MergeError as error:
        parser.error(f"cannot record the costs: {error}")


if __name__ == "__main__":
    main()
