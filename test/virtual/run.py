"""Runs random faults and operator commands against whole coordinators in virtual time.

test/virtual/run --seeds 100 --new-seeds
test/virtual/run --seed 17 --trace
test/virtual/run --client --seeds 20
test/virtual/run --forecast --seeds 20
test/virtual/run --containment --seeds 20
test/virtual/run --effects --seeds 20
test/virtual/run --defects --seeds 20
test/virtual/run --against 3cdd9130d --seeds 300 --jobs 2
test/virtual/run --replay seed-client-17.jsonl --trace
"""

import argparse
import io
import random
import sys
import tempfile
import traceback
from collections import Counter
from contextlib import redirect_stderr
from pathlib import Path

from simulation.checks.exemptions import format_counts
from virtual.comparison.command import compare_seeds
from virtual.comparison.libraries import LibraryNotFound
from virtual.replay import JUDGES, load_run, run_as_scripted
from virtual.report import report_seeds, say

_OPTIONS = {
    "forecast": "compare forecasts with real failovers and moves",
    "client": "compare health and downtime with what a client sees",
    "containment": "count what one faulty application costs the others",
    "effects": "follow what failed starts and stops leave on the hosts",
    "defects": "do planned work while applications could not start",
}


def run_storm(storm):
    """Return the storm's failure, or "" if it has passed."""
    with tempfile.TemporaryDirectory(prefix="sundog-") as folder, redirect_stderr(io.StringIO()):
        try:
            run_as_scripted(storm, Path(folder))
        except Exception as error:  # noqa: BLE001 (the other seeds still run)
            return str(error) if isinstance(error, AssertionError) and str(error) else traceback.format_exc()
    return ""


def save_script(storm, folder):
    """Save the script of a failed run, and print it too, because a CI job may keep only its log."""
    path = folder / f"seed-{storm.judge}-{storm.seed}.jsonl"
    folder.mkdir(parents=True, exist_ok=True)
    path.write_text(storm.script.format())
    say(f"{storm.script.format()}  to replay this script: test/virtual/run --replay {path} --trace")


def replay(storm, options):
    failure = run_storm(storm)
    if options.trace:
        say(storm.format_trace())
    say(format_counts(storm.exemptions))
    say(f"{options.replay} ({storm.shape}): {failure or 'passed'}")
    return 1 if failure else 0


def judge_seeds(seeds, options):
    """Return the exit status."""
    outcomes = Counter()
    exemptions = Counter()

    def find_failures():
        for seed in seeds:
            storm = JUDGES[options.judge](seed)
            failure = run_storm(storm)
            exemptions.update(storm.exemptions)
            outcomes.update(storm.outcomes)
            if options.trace:
                say(storm.format_trace())
            if failure:
                say(f"seed {seed} ({storm.shape}): {failure}")
                save_script(storm, options.out)
            yield bool(failure)

    def summarise():
        if outcomes:
            yield ", ".join(f"{count} {name}" for name, count in sorted(outcomes.items()))
        yield format_counts(exemptions)

    command = f"test/virtual/run --{options.judge}" if options.judge in _OPTIONS else "test/virtual/run"
    return report_seeds(seeds, find_failures(), command, summarise)


def main():
    parser = argparse.ArgumentParser(
        "test/virtual/run", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    first = parser.add_mutually_exclusive_group()
    first.add_argument("--seed", type=int, default=0, help="the first seed (default: 0)")
    first.add_argument("--new-seeds", action="store_true", help="choose the first seed at random")
    first.add_argument("--replay", type=Path, metavar="FILE", help="replay the fault script of a failed seed")
    parser.add_argument("--out", type=Path, default=Path("."), help="directory for the script of a failed seed")
    parser.add_argument("--seeds", type=int, default=1, metavar="COUNT", help="how many seeds to run (default: 1)")
    parser.add_argument("--trace", action="store_true", help="print the faults, commands and journals of each run")
    judge = parser.add_mutually_exclusive_group()
    for name, text in _OPTIONS.items():
        judge.add_argument(f"--{name}", dest="judge", action="store_const", const=name, default="faults", help=text)
    judge.add_argument("--against", metavar="COMMIT", help="compare what users see with the library of a release")
    parser.add_argument(
        "--candidate",
        metavar="COMMIT_OR_DIRECTORY",
        help="with --against: the library to judge (default: that of this tree)",
    )
    parser.add_argument("--jobs", type=int, metavar="COUNT", help="with --against: how many seeds to run at once")
    options = parser.parse_args()
    if options.against is None and (options.candidate, options.jobs) != (None, None):
        parser.error("--candidate and --jobs need --against")
    if options.against is not None and options.replay:
        parser.error("--against has no fault scripts; repeat a run with --seed")
    if options.jobs is not None and options.jobs < 1:
        parser.error("--jobs must be at least 1")
    if options.seeds < 1:
        parser.error("--seeds must be at least 1")
    if options.replay:
        try:
            storm = load_run(options.replay)
        except (OSError, ValueError) as error:
            parser.error(f"--replay cannot read its script: {error}")
        return replay(storm, options)
    start = random.randrange(10**9) if options.new_seeds else options.seed
    seeds = range(start, start + options.seeds)
    if options.against is None:
        return judge_seeds(seeds, options)
    try:
        return compare_seeds(seeds, options.against, options.candidate, options.jobs or 1, options.trace)
    except LibraryNotFound as error:
        parser.error(str(error))


if __name__ == "__main__":
    sys.exit(main())
