"""The command line of test/run: runs a tier, or pytest alone."""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NoReturn

from runner.machine import find_lab_obstacle
from runner.parts import WHOLE, parse_part
from runner.results import format_summary, has_failure
from runner.stages import Run
from runner.tiers import PYTEST, PYTHON, has_only_tier_options, run_default, run_full, run_quick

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


def main() -> int:
    parser = argparse.ArgumentParser(prog="test/run", add_help=False, allow_abbrev=False)
    tiers = parser.add_mutually_exclusive_group()
    for tier in ("quick", "full"):
        tiers.add_argument(f"--{tier}", dest="tier", action="store_const", const=tier, default="default")
    parser.add_argument("--new-seeds", action="store_true")
    parser.add_argument("--part", type=parse_part, metavar="K/N")
    chosen, options = parser.parse_known_args()
    if chosen.new_seeds and chosen.tier != "full":
        parser.error("--new-seeds needs --full")
    if chosen.part and chosen.tier != "full":
        parser.error(f"--part needs --full, as in: test/run --full --part {chosen.part}")
    # Every stage gets the options, so these would put tests into the wrong stages.
    if chosen.tier == "full" and any(word == "test" or word.startswith(("test/", "-m")) for word in options):
        parser.error("--full runs every test; to select tests by path or marker, leave it out")
    if chosen.tier == "full" and find_lab_obstacle():
        parser.error(f"--full cannot run its labs: {find_lab_obstacle()}")
    del os.environ["PYTHONPATH"]
    if chosen.tier == "default" and not has_only_tier_options(options):
        run_pytest_alone(options)

    part = chosen.part
    run = Run(REPORTS / f"part-{part.number}-of-{part.count}" if part else REPORTS)
    signal.signal(signal.SIGINT, run.note_signal)
    signal.signal(signal.SIGTERM, run.note_signal)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, run.note_signal)
    if chosen.tier == "quick":
        run_quick(run, options)
    elif chosen.tier == "full":
        run_full(run, options, chosen.new_seeds, part or WHOLE)
    else:
        run_default(run, options)
    print(format_summary(f"full {part}" if part else chosen.tier, run.results))
    return 128 + run.interrupted_by if run.interrupted_by else int(has_failure(run.results))


if __name__ == "__main__":
    sys.exit(main())
