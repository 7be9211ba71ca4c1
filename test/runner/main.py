"""The tiers of test/run: which stages they have, and which of those may run at the same time.

Sundog resets a host that stalls, so no lab runs beside a stage that keeps the processors busy.
"""

import argparse
import os
import re
import signal
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import NoReturn, Sequence

from runner.machine import find_lab_obstacle
from runner.results import format_summary, has_failure
from runner.stages import Run, Stage

PYTHON = ".venv/bin/python"
PYTEST = [PYTHON, "-m", "pytest"]
#: The replacement of a crashed worker would repeat the test that crashed it.
XDIST_OPTIONS = ["--dist", "loadfile", "--no-loadscope-reorder", "--max-worker-restart", "0"]
CORES = min(len(os.sched_getaffinity(0)), 6)
COORDINATOR_SEEDS = 300
CLIENT_SEEDS = 500
FORMATTED = ["lib", "test", "pkg", "pkg/build", "pkg/generate", "setup.py"]
#: These tests only compute, and PyPy runs them twice as fast.
FOR_PYPY = ["test/simulation/groups", "test/simulation/votes", "test/simulation/harness/test_script.py"]
SHORT_SIMULATION = Stage("simulation", ["env", f"SUNDOG_SIM_PYTHON={PYTHON}", "test/simulation/run", "--short"])
#: These options of pytest select no tests and need no terminal, so they leave the tier as it is.
TIER_OPTIONS = re.compile(
    r"( -[lqsvx]+| -r ?[a-zA-Z]+| --(exitfirst|quiet|showlocals|verbose)"
    r"| --(color|durations|hypothesis-profile|maxfail|shuffle|tb|timeout)[= ]\S+)*"
)
VERBOSITY_OPTION = re.compile(r"-[lsx]*[qv][lqsvx]*|--quiet|--verbose")


def has_only_tier_options(options: Sequence[str]) -> bool:
    return bool(TIER_OPTIONS.fullmatch("".join(f" {word}" for word in options)))


def build_pytest_stage(name: str, markers: str, paths: list[str], workers: int, options: Sequence[str]) -> Stage:
    parallel = ["-n", str(workers), *XDIST_OPTIONS] if workers > 1 else []
    quiet = [] if any(VERBOSITY_OPTION.fullmatch(word) for word in options) else ["-q"]
    argv = [*PYTEST, *quiet, *parallel, "-m", markers, *paths, *options]
    return Stage(name, argv, is_pytest=True, may_be_empty=not has_only_tier_options(options))


def run_checks(run: Run, *others: Stage) -> None:
    run.execute(
        Stage("lint", [PYTHON, "-m", "ruff", "check", "lib", "test"]),
        Stage("format", [PYTHON, "-m", "ruff", "format", "--check", *FORMATTED]),
    )
    if sys.version_info >= (3, 11):
        run.execute(Stage("types", [PYTHON, "-m", "mypy"]), *others)
    else:
        print("test/run: left out the type checker, which needs Python 3.11")
        run.execute(*others)


def run_unit_tests(run: Run, markers: str, options: Sequence[str]) -> None:
    # The extra worker uses the time in which the others wait for processes and sockets.
    run.execute(build_pytest_stage("unit", markers, ["test/unit"], CORES + 1, options))


def run_quick(run: Run, options: list[str]) -> None:
    run_checks(run)
    # pytest uses testpaths only if the options name no path.
    defaults = ["-o", "testpaths=test/unit", "--hypothesis-profile", "quick"]
    stage = build_pytest_stage("unit", "not full and not slow", [], CORES + 1, [*defaults, *options])
    # No other stage has tests, so an empty selection is a mistake.
    run.execute(replace(stage, may_be_empty=False))


def run_default(run: Run, options: Sequence[str] = ()) -> None:
    run_checks(run, SHORT_SIMULATION)
    run_unit_tests(run, "not full", options)
    obstacle = find_lab_obstacle()
    if obstacle:
        print(f"test/run: left out the labs (power cut, partition, replica, upgrade, console): {obstacle}")
    elif run.execute(Stage("packages", ["bin/bootstrap", "smoke"])):
        run.execute(build_pytest_stage("labs", "smoke", ["test/lab"], 1, options))


def build_coordinator_stages(name: str, seeds: int, has_new_seeds: bool, *options: str) -> list[Stage]:
    """Divide the seeds among the cores."""
    stages = []
    for index in range(CORES):
        start = seeds * index // CORES
        count = seeds * (index + 1) // CORES - start
        first = ["--new-seeds"] if has_new_seeds else ["--seed", str(start)]
        stages.append(Stage(f"{name}-{index + 1}", ["test/virtual/run", *options, "--seeds", str(count), *first]))
    return stages


def run_full(run: Run, options: list[str], has_new_seeds: bool) -> None:
    if not run.execute(Stage("packages", ["bin/bootstrap", "test"])):
        return
    run_checks(run, SHORT_SIMULATION)
    run_unit_tests(run, "not full", options)
    # PyPy cannot load test/conftest.py, which needs Hypothesis, so it does not know all options either.
    pypy = ["test/pypy", "-m", "pytest", "-q", "-p", "no:cacheprovider", "--confcutdir", "test/simulation"]
    others = ["test/simulation", "test/model", *(f"--ignore={path}" for path in FOR_PYPY)]
    seeds = ["--new-seeds"] if has_new_seeds else []
    hours = ["test/simulation/run", "--profile", "nightly", "--hours", "30", "--jobs", str(max(CORES - 2, 1))]
    run.execute(
        Stage("scenarios", [*pypy, "--timeout", "3000", *FOR_PYPY], is_pytest=True),
        build_pytest_stage("models", "", others, 1, options),
        Stage("long-simulation", [*hours, *seeds]),
        *build_coordinator_stages("coordinators", COORDINATOR_SEEDS, has_new_seeds),
        *build_coordinator_stages("client", CLIENT_SEEDS, has_new_seeds, "--client"),
    )
    run.execute(build_pytest_stage("servers", "full", ["test/unit"], CORES + 1, options))
    run.execute(build_pytest_stage("labs", "", ["test/lab", "test/conformance"], CORES, options))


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
    chosen, options = parser.parse_known_args()
    if chosen.new_seeds and chosen.tier != "full":
        parser.error("--new-seeds needs --full")
    # Every stage gets the options, so these would put tests into the wrong stages.
    if chosen.tier == "full" and any(word == "test" or word.startswith(("test/", "-m")) for word in options):
        parser.error("--full runs every test; to select tests by path or marker, leave it out")
    if chosen.tier == "full" and find_lab_obstacle():
        parser.error(f"--full cannot run its labs: {find_lab_obstacle()}")
    del os.environ["PYTHONPATH"]
    if chosen.tier == "default" and not has_only_tier_options(options):
        run_pytest_alone(options)

    run = Run(Path("build/test"))
    signal.signal(signal.SIGINT, run.note_signal)
    signal.signal(signal.SIGTERM, run.note_signal)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, run.note_signal)
    if chosen.tier == "quick":
        run_quick(run, options)
    elif chosen.tier == "full":
        run_full(run, options, chosen.new_seeds)
    else:
        run_default(run, options)
    print(format_summary(chosen.tier, run.results))
    return 128 + run.interrupted_by if run.interrupted_by else int(has_failure(run.results))


if __name__ == "__main__":
    sys.exit(main())
