"""The seconds that each test file takes in each stage of the full tier, by which its parts are balanced.

An outdated figure makes the parts uneven, but loses no test. To record the figures of a run:

    PYTHONPATH=test .venv/bin/python -m runner.durations build/test/part-*/{unit,models,servers,labs}.xml
"""

import argparse
import json
import re
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path
from xml.etree.ElementTree import ParseError

from runner.results import Result, has_failure, read_junit
from source_tree import TOP

TABLE = Path(__file__).with_name("durations.json")
#: Rough guesses for one test function of each stage, with all its parameters and its share of the fixtures.
SECONDS_PER_TEST = {"unit": 0.1, "scenarios": 1.5, "models": 3.0, "servers": 4.0, "labs": 14.0}
SECONDS_PER_SLOW_UNIT_TEST = 1.0
SECONDS_PER_CONFORMANCE_CASE = 2.0
#: Every file costs something, or one part would have to import all those from which a stage selects nothing.
MIN_SECONDS = 0.1


def count_test_functions(source: str) -> int:
    return len(re.findall(r"^(?:async )?def test_", source, re.MULTILINE))


def count_marked_functions(source: str, markers: str) -> int:
    """Return about how many test functions have a marker that matches the pattern `markers`."""
    marker = rf"pytest\.mark\.(?:{markers})\b"
    if re.search(rf"^pytestmark = (?:\[[^]]*)?{marker}", source, re.MULTILINE):
        return count_test_functions(source)
    return min(len(re.findall(marker, source)), count_test_functions(source))


def estimate_file(stage: str, file: str) -> float:
    """Guess the seconds of a file from its text. What pytest collects could differ between machines."""
    source = (TOP / file).read_text(encoding="utf-8")
    count = count_test_functions(source)
    if file.startswith("test/conformance/"):
        return count * SECONDS_PER_CONFORMANCE_CASE
    if stage == "servers":
        return count_marked_functions(source, "full|translation") * SECONDS_PER_TEST[stage]
    if stage == "unit":
        count -= count_marked_functions(source, "full|translation")
        slow = min(count_marked_functions(source, "slow"), count)
        return slow * SECONDS_PER_SLOW_UNIT_TEST + (count - slow) * SECONDS_PER_TEST[stage]
    return count * SECONDS_PER_TEST[stage]


def estimate_durations(stage: str, files: Iterable[str]) -> dict[str, float]:
    """Return the seconds of each file: its record, or else an estimate for its kind of test."""
    recorded = json.loads(TABLE.read_text()).get(stage, {})
    return {file: recorded.get(file) or max(estimate_file(stage, file), MIN_SECONDS) for file in files}


def is_representative(file: str, results: list[Result]) -> bool:
    """Return whether the results show how long the file usually takes."""
    if not (TOP / file).is_file() or has_failure(results) or all(result.outcome == "skipped" for result in results):
        return False
    if file.startswith("test/unit/"):
        return True  # two stages share these files, so neither need report every function
    functions = {result.name.partition("[")[0] for result in results}
    return len(functions) >= count_test_functions((TOP / file).read_text(encoding="utf-8"))


def record_durations(reports: Iterable[Path]) -> list[str]:
    """Merge pytest's reports into the table. Return the files left out. Raises OSError, ParseError or ValueError."""
    measured: dict[tuple[str, str], dict[str, Result]] = defaultdict(dict)
    for report in reports:
        for result in read_junit(report):
            # A test that is in several reports counts once.
            measured[report.stem, result.name.partition("::")[0]][result.name] = result
        if report.stem not in SECONDS_PER_TEST:
            raise ValueError(f"{report} must have the name of its stage: {', '.join(SECONDS_PER_TEST)}")
    table = json.loads(TABLE.read_text())
    left_out = []
    for (stage, file), results in measured.items():
        if is_representative(file, list(results.values())):
            seconds = sum(result.seconds for result in results.values())
            table.setdefault(stage, {})[file] = max(round(seconds, 1), MIN_SECONDS)
        else:
            left_out.append(file)
    for stage, files in table.items():
        table[stage] = {file: seconds for file, seconds in files.items() if (TOP / file).is_file()}
    TABLE.write_text(json.dumps(table, indent=1, sort_keys=True) + "\n")
    return left_out


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("reports", nargs="+", type=Path, metavar="REPORT", help="a JUnit file of test/run --full")
    try:
        for file in record_durations(parser.parse_args().reports):
            print(f"left out {file}: its tests failed, were skipped, or did not all run")
    except (OSError, ParseError, ValueError) as error:
        parser.error(f"cannot record the durations: {error}")


if __name__ == "__main__":
    main()
