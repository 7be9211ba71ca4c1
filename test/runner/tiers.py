"""The tiers of test/run: which stages they have, and which of those may run at the same time.

Sundog resets a host that stalls, so a stage may run beside a lab only in the background, where it gets no processor
time that the lab wants.
"""

import os
import re
import secrets
import shlex
import sys
from collections.abc import Sequence
from dataclasses import replace

from runner.durations import estimate_durations
from runner.machine import find_lab_obstacle
from runner.parts import WHOLE, Part
from runner.stages import Run, Stage
from source_tree import TOP

PYTHON = os.path.relpath(sys.executable, TOP)
PYTEST = [PYTHON, "-m", "pytest"]
#: The replacement of a crashed worker would repeat the test that crashed it.
XDIST_OPTIONS = ["--dist", "loadfile", "--no-loadscope-reorder", "--max-worker-restart", "0"]
CORES = min(len(os.sched_getaffinity(0)), 6)
SIMULATION_SEEDS = 173  # 30 simulated hours
COORDINATOR_SEEDS = 300
CLIENT_SEEDS = 500
FORECAST_SEEDS = 500
CONTAINMENT_SEEDS = 60  # each is a virtual hour
EFFECT_SEEDS = 400
DEFECT_SEEDS = 200
NEW_SEEDS = range(10**6, 10**12)  # far from the seeds that tests use
FORMATTED = ["lib", "test", "pkg", "pkg/build", "pkg/generate", "setup.py"]
#: These tests only compute, so they can run in the background.
SCENARIOS = ["test/simulation/groups", "test/simulation/votes", "test/simulation/harness/test_script.py"]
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
    run.execute(
        Stage("lint", [PYTHON, "-m", "ruff", "check", "lib", "test"]),
        Stage("format", [PYTHON, "-m", "ruff", "format", "--check", *FORMATTED]),
    )
    run.execute(Stage("types", [PYTHON, "-m", "mypy"]), *others)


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


def build_coordinator_stages(name: str, seeds: range, *options: str) -> list[Stage]:
    """Divide the seeds among the cores."""
    shares = [Part(number, CORES).select_seeds(seeds) for number in range(1, CORES + 1)]
    return [
        Stage(f"{name}-{number}", ["test/virtual/run", *options, "--seeds", str(len(share)), "--seed", str(share[0])])
        for number, share in enumerate(shares, 1)
        if share
    ]


def build_seeded_stages(part: Part, first: int) -> list[Stage]:
    counts = (SIMULATION_SEEDS, COORDINATOR_SEEDS, CLIENT_SEEDS, FORECAST_SEEDS, CONTAINMENT_SEEDS, EFFECT_SEEDS)
    defects = part.select_seeds(range(first, first + DEFECT_SEEDS))
    simulation, coordinators, client, forecast, containment, effects = (
        part.select_seeds(range(first, first + count)) for count in counts
    )
    simulator = ["test/simulation/run", "--profile", "nightly", "--jobs", str(max(CORES - 2, 1))]
    return [
        Stage("long-simulation", [*simulator, "--seeds", f"{simulation[0]}:{simulation[-1]}"]),
        *build_coordinator_stages("coordinators", coordinators),
        *build_coordinator_stages("client", client, "--client"),
        *build_coordinator_stages("forecast", forecast, "--forecast"),
        *build_coordinator_stages("containment", containment, "--containment"),
        *build_coordinator_stages("effects", effects, "--effects"),
        *build_coordinator_stages("defects", defects, "--defects"),
    ]


def list_test_files(stage: Stage) -> set[str]:
    def expand(paths: Sequence[str]) -> set[str]:
        found = {str(file.relative_to(TOP)) for path in paths for file in (TOP / path).rglob("test_*.py")}
        return found | {path for path in paths if (TOP / path).is_file()}

    return expand(stage.paths) - expand(stage.ignored)


def narrow_stages(stages: list[Stage], part: Part) -> list[Stage]:
    """Return the pytest stages that have files in this part, without the files of the other parts."""
    if part == WHOLE:
        return stages
    costs = {stage.name: estimate_durations(stage.name, list_test_files(stage)) for stage in stages}
    selected = part.select_files(costs)
    narrowed = []
    for stage in stages:
        others = sorted(costs[stage.name].keys() - selected[stage.name])
        paths = [path for path in stage.paths if path not in others]  # pytest never ignores a path that it is given
        if selected[stage.name]:
            # The stage's markers may select no test of these files.
            narrowed.append(replace(stage, paths=paths, ignored=[*stage.ignored, *others], may_be_empty=True))
    return narrowed


def build_full_pytest_stages(options: Sequence[str]) -> list[Stage]:
    return [
        build_unit_stage("not full", options),
        build_pytest_stage("scenarios", "", SCENARIOS, 1, ["--timeout", "3000", *options]),
        replace(build_pytest_stage("models", "", ["test/simulation", "test/model"], 1, options), ignored=SCENARIOS),
        build_pytest_stage("servers", "full", ["test/unit"], CORES + 1, options),
        # A lab waits most of the time. With one worker more than this, checks time out beside the claims.
        build_pytest_stage("labs", "", ["test/lab", "test/conformance"], CORES + 1, options),
    ]


def run_full(run: Run, options: list[str], part: Part = WHOLE) -> None:
    if not run.execute(Stage("packages", ["bin/bootstrap", "test"])):
        return
    stages = narrow_stages(build_full_pytest_stages(options), part)

    def find_stages(*names: str) -> list[Stage]:
        return [stage for stage in stages if stage.name in names]

    if part.number == 1:
        run_checks(run, SHORT_SIMULATION)
    # These stages run in virtual time, so a wait for the processors does not change their results.
    with run.in_background([*find_stages("scenarios"), *build_seeded_stages(part, 0)], CORES):
        for name in ("unit", "models", "servers", "labs"):
            run.execute(*find_stages(name))


def run_new_seeds(run: Run, part: Part = WHOLE) -> None:
    """Search for faults with seeds that have never run, and keep the output of each stage that finds one."""
    findings = run.reports / "findings.txt"
    findings.unlink(missing_ok=True)
    stages = [replace(stage, is_logged=True) for stage in build_seeded_stages(part, secrets.choice(NEW_SEEDS))]
    if run.execute(*stages) or run.interrupted_by:
        return
    failed = {result.name for result in run.results if result.outcome == "failed"}
    with findings.open("w") as file:
        for stage in stages:
            if stage.name in failed:
                file.write(f"== {shlex.join(stage.argv)}\n{stage.find_log(run.reports).read_text(errors='replace')}")
    print(f"test/run: {findings} has the seeds that failed, and the commands that repeat them")
