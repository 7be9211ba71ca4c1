"""The stages of the short tiers of test/run. full_tier.py has those of the full tier.

Sundog resets a host that stalls, so no stage runs beside a lab.
"""

import os
import re
import sys
from collections.abc import Sequence
from dataclasses import replace

from runner.machine import find_lab_obstacle
from runner.stages import Run, Stage
from source_tree import TOP

PYTHON = os.path.relpath(sys.executable, TOP)
PYTEST = [PYTHON, "-m", "pytest"]
#: The replacement of a crashed worker would repeat the test that crashed it.
XDIST_OPTIONS = ["--dist", "loadfile", "--no-loadscope-reorder", "--max-worker-restart", "0"]
CORES = min(len(os.sched_getaffinity(0)), 6)
FORMATTED = ["lib", "test", "pkg", "pkg/build", "pkg/generate", "setup.py"]
LINT = Stage("lint", [PYTHON, "-m", "ruff", "check", "lib", "test"])
FORMAT = Stage("format", [PYTHON, "-m", "ruff", "format", "--check", *FORMATTED])
TYPES = Stage("types", [PYTHON, "-m", "mypy"])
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
    argv = [*PYTEST, *quiet, *parallel, "-m", markers, *options]
    return Stage(name, argv, is_pytest=True, may_be_empty=not has_only_tier_options(options), paths=paths)


def run_checks(run: Run, *others: Stage) -> None:
    run.execute(LINT, FORMAT)
    run.execute(TYPES, *others)


def build_unit_stage(markers: str, options: Sequence[str]) -> Stage:
    # The extra worker uses the time in which the others wait for processes and sockets.
    return build_pytest_stage("unit", markers, ["test/unit"], CORES + 1, options)


def run_quick(run: Run, options: list[str]) -> None:
    run_checks(run)
    # pytest uses testpaths only if the options name no path.
    defaults = ["-o", "testpaths=test/unit", "--hypothesis-profile", "quick"]
    stage = build_pytest_stage("unit", "not full and not slow", [], CORES + 1, [*defaults, *options])
    # No other stage has tests, so an empty selection is a mistake.
    run.execute(replace(stage, may_be_empty=False))


def run_smoke_labs(run: Run, markers: str, options: Sequence[str]) -> None:
    obstacle = find_lab_obstacle()
    if obstacle:
        print(f"test/run: left out the labs: {obstacle}")
    elif run.execute(Stage("packages", ["bin/bootstrap", "smoke"])):
        run.execute(build_pytest_stage("labs", markers, ["test/lab"], 1, options))


def run_default(run: Run, options: Sequence[str] = ()) -> None:
    run_checks(run, SHORT_SIMULATION)
    run.execute(build_unit_stage("not full and not slow", options))
    run_smoke_labs(run, "smoke and not slow", options)


def run_unit(run: Run, options: Sequence[str] = ()) -> None:
    run.execute(replace(build_unit_stage("not full and not slow", options), may_be_empty=False))


def run_slow(run: Run, options: Sequence[str] = ()) -> None:
    run.execute(build_unit_stage("not full and slow", options))
    run_smoke_labs(run, "smoke and slow", options)
