"""The seconds that each test file takes in each stage of the full tier, by which its parts are balanced.

An outdated figure makes the parts uneven, but loses no test. To record the figures of a run:

    PYTHONPATH=test .venv/bin/python -m runner.durations build/test/part-*/*.xml
"""

import argparse
import json
import re
from collections import defaultdict
from pathlib import Path
from typing import Iterable
from xml.etree.ElementTree import ParseError

from runner.results import read_junit
from source_tree import TOP

TABLE = Path(__file__).with_name("durations.json")


def count_test_functions(file: str) -> int:
    return len(re.findall(rb"\bdef test_", (TOP / file).read_bytes()))


def estimate_durations(stage: str, files: Iterable[str]) -> dict[str, float]:
    """Return the seconds of each file. Without a record, each of its test functions takes the stage's average."""
    recorded = json.loads(TABLE.read_text()).get(stage, {})
    sizes = {file: max(count_test_functions(file), 1) for file in files}
    known = sizes.keys() & recorded.keys()
    average = sum(recorded[file] for file in known) / sum(sizes[file] for file in known) if known else 1.0
    return {file: recorded.get(file, size * average) for file, size in sizes.items()}


def record_durations(reports: Iterable[Path]) -> None:
    """Update the table from pytest's reports, each of which has the name of its stage. Raises OSError or ParseError."""
    # A test that is in several reports counts once.
    tests = {(report.stem, result.name): result.seconds for report in reports for result in read_junit(report)}
    measured: dict[tuple[str, str], float] = defaultdict(float)
    for (stage, name), seconds in tests.items():
        measured[stage, name.partition("::")[0]] += seconds
    table = json.loads(TABLE.read_text())
    for (stage, file), seconds in measured.items():
        table.setdefault(stage, {})[file] = max(round(seconds), 1)
    for stage, files in table.items():
        table[stage] = {file: seconds for file, seconds in files.items() if (TOP / file).is_file()}
    TABLE.write_text(json.dumps(table, indent=1, sort_keys=True) + "\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("reports", nargs="+", type=Path, metavar="REPORT", help="a JUnit file of test/run --full")
    try:
        record_durations(parser.parse_args().reports)
    except (OSError, ParseError) as error:
        parser.error(f"cannot record the durations: {error}")


if __name__ == "__main__":
    main()
