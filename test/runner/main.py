"""The command line of test/run: runs a tier, or pytest alone."""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NoReturn

from runner.full_tier import plan_stages, run_full
from runner.machine import find_lab_obstacle
from runner.merged_report import (
    MergeError,
    PartReport,
    find_clean_commit,
    is_shallow_clone,
    read_report,
    read_whole_run,
)
from runner.parts import WHOLE, Part, parse_part
from runner.results import Result, format_summary, has_failure
from runner.seeds import run_new_seeds
from runner.stages import Run
from runner.tiers import PYTEST, PYTHON, has_only_tier_options, run_default, run_quick, run_slow, run_unit
from source_tree import TOP

REPORTS = Path("build/test")


def run_pytest_alone(arguments: list[str]) -> NoReturn:
    """Install the Debian packages of the selected tests, and replace this process with pytest."""
    if find_lab_obstacle():
        print(
            "test/run: installing no Debian packages; -m 'not full' selects the tests that need none", file=sys.stderr
        )
    else:
        # Tests look for their programs when they are imported, so the selection is made by an earlier process.
        with tempfile.NamedTemporaryFile("r") as file:
            collect = [*PYTEST, "--collect-only", f"--write-needs={file.name}", *arguments]
            subprocess.run(collect, stdin=subprocess.DEVNULL, capture_output=True)
            if subprocess.run(["bin/bootstrap", file.read() or "unit"]).returncode:
                sys.exit(1)
    os.execv(PYTHON, [*PYTEST, *arguments])


def print_merged_report(directories: list[Path]) -> int:
    """Print the full tier's result from the reports of its parts, and return the exit status. Raises MergeError."""
    reports = read_whole_run(directories or sorted(REPORTS.glob("part-*-of-*")))
    results = [result for report in reports for result in report.list_results()]
    races = [name for report in reports for name in report.races]
    print(format_summary(f"full at {str(reports[0].commit)[:12]}", results, races))
    return int(has_failure(results))


def run_full_and_report(run: Run, options: list[str], part: Part, is_rerun: bool) -> list[str]:
    """Run a part, or the stages that its last run has not passed. Return the tests that have needed a rerun.

    The report that --merge reads is written after each stage. Raises MergeError.
    """
    planned = plan_stages(part, options)
    has_other_examples = any(word.startswith("--hypothesis-profile") for word in options)
    has_selection = has_other_examples or not has_only_tier_options(options) or os.environ.get("PYTEST_ADDOPTS")
    names = [stage.name for stages in planned.values() for stage in stages]
    report = PartReport(part, find_clean_commit(), not has_selection and not is_shallow_clone(), names)
    if is_rerun:
        earlier = read_report(run.reports)
        if not (report.commit and report.commit == earlier.commit and report.has_all_tests and earlier.has_all_tests):
            raise MergeError("--rerun needs the unchanged commit of the last run, and all its tests; leave it out")
        report = earlier
    passed = report.list_passed()
    run.results += [result for name in passed for result in report.stages[name]]

    def record_stage(name: str, results: list[Result]) -> None:
        report.add_stage(name, results)
        if report.commit != find_clean_commit():
            report.commit = None
        report.write(run.reports)

    report.write(run.reports)
    run.listeners.append(record_stage)
    began = time.monotonic()
    run_full(run, planned, passed)
    print(f"test/run: {len(report.list_passed())} of {len(names)} stages have passed", end="")
    print(f"; this run took {(time.monotonic() - began) / 60:.0f} minutes")
    return report.races


def is_test_path(word: str) -> bool:
    return Path(os.path.realpath(TOP / word)).is_relative_to((TOP / "test").resolve())


def parse_arguments() -> tuple[argparse.Namespace, list[str]]:
    """Return the runner's own options, and the words that go to pytest."""
    parser = argparse.ArgumentParser(prog="test/run", add_help=False, allow_abbrev=False)
    tiers = parser.add_mutually_exclusive_group()
    for tier in ("quick", "unit", "slow", "full", "new-seeds", "merge"):
        tiers.add_argument(f"--{tier}", dest="tier", action="store_const", const=tier, default="default")
    parser.add_argument("--part", type=parse_part, metavar="K/N")
    parser.add_argument("--rerun", action="store_true")
    chosen, options = parser.parse_known_args()
    if chosen.rerun and chosen.tier != "full":
        parser.error("--rerun needs --full, as in: test/run --full --rerun")
    if chosen.part and chosen.tier not in ("full", "new-seeds"):
        parser.error(f"--part needs --full or --new-seeds, as in: test/run --full --part {chosen.part}")
    # Every stage gets the options, so these would put tests into the wrong stages.
    has_selection = any(word.startswith("-m") or is_test_path(word) for word in options)
    if chosen.tier in ("unit", "slow", "full") and has_selection:
        parser.error(f"--{chosen.tier} runs a whole tier; to select tests by path or marker, leave it out")
    if chosen.tier == "new-seeds" and options:
        parser.error(f"--new-seeds runs no pytest, so leave out '{options[0]}'")
    pytest_options = [word for word in options if word.startswith("-")]
    if chosen.tier == "merge" and pytest_options:
        parser.error(f"--merge takes only directories, so leave out '{pytest_options[0]}'")
    if chosen.tier == "full" and find_lab_obstacle():
        parser.error(f"--full cannot run its labs: {find_lab_obstacle()}")
    return chosen, options


def choose_report_directory(tier: str, part: Part) -> Path:
    """Return a directory in which no other tier or part replaces the reports."""
    if tier == "full":
        return REPORTS / f"part-{part.number}-of-{part.count}"
    if tier == "new-seeds":
        return REPORTS / f"new-seeds-{part.number}-of-{part.count}"
    return REPORTS / tier


def run_chosen(chosen: argparse.Namespace, options: list[str]) -> int:
    """Return the exit status. Raises MergeError."""
    if chosen.tier == "merge":
        return print_merged_report([Path(word) for word in options])
    if chosen.tier == "default" and not has_only_tier_options(options):
        run_pytest_alone(options)

    part = chosen.part or WHOLE
    run = Run(choose_report_directory(chosen.tier, part))
    signal.signal(signal.SIGINT, run.note_signal)
    signal.signal(signal.SIGTERM, run.note_signal)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, run.note_signal)
    races = []
    if chosen.tier == "quick":
        run_quick(run, options)
    elif chosen.tier == "unit":
        run_unit(run, options)
    elif chosen.tier == "slow":
        run_slow(run, options)
        if all((result.name, result.outcome) == ("packages", "passed") for result in run.results):
            run.results.append(Result("no test was selected", "failed"))
    elif chosen.tier == "full":
        races = run_full_and_report(run, options, part, chosen.rerun)
    elif chosen.tier == "new-seeds":
        run_new_seeds(run, part)
    else:
        run_default(run, options)
    print(format_summary(f"{chosen.tier} {part}" if chosen.part else chosen.tier, run.results, races))
    return 128 + run.interrupted_by if run.interrupted_by else int(has_failure(run.results))


def main() -> int:
    chosen, options = parse_arguments()
    del os.environ["PYTHONPATH"]
    try:
        return run_chosen(chosen, options)
    except MergeError as error:
        print(f"test/run: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
