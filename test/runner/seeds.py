"""The random faults: a few fixed seeds of each judge for the full tier, and the search with new ones."""

import secrets
import shlex
from dataclasses import replace

from runner.parts import WHOLE, Part
from runner.stages import Run, Stage
from runner.tiers import CORES

#: A seed is no regression test, so these only show that each judge still works. The fault scripts guard past findings.
FIXED_SEEDS = range(15)
NEW_SEEDS = range(10**6, 10**12)  # far from the seeds that tests use
#: How many seeds a search gives to each judge. Those of the simulator make 30 hours, and one of containment is an hour.
SEARCHED = {
    "simulator": 173,
    "faults": 300,
    "client": 500,
    "forecast": 500,
    "containment": 60,
    "effects": 400,
    "defects": 200,
}


def build_seed_stage(judge: str, seeds: range) -> Stage:
    if judge == "simulator":
        argv = ["test/simulation/run", "--profile", "nightly", "--jobs", "1", "--seeds", f"{seeds[0]}:{seeds[-1]}"]
    else:
        option = [] if judge == "faults" else [f"--{judge}"]
        argv = ["test/virtual/run", *option, "--seeds", str(len(seeds)), "--seed", str(seeds[0])]
    return Stage(f"seeds-{judge}", argv)


def build_fixed_seed_stages() -> list[Stage]:
    return [build_seed_stage(judge, FIXED_SEEDS) for judge in SEARCHED]


def build_search_stages(part: Part, first: int) -> list[Stage]:
    """Divide the part's seeds of each judge among the cores."""
    stages = []
    for judge, count in SEARCHED.items():
        for core in Part(1, CORES).list_all():
            if seeds := core.select_seeds(part.select_seeds(range(first, first + count))):
                stages.append(replace(build_seed_stage(judge, seeds), name=f"seeds-{judge}-{core.number}"))
    return stages


def run_new_seeds(run: Run, part: Part = WHOLE) -> None:
    """Search for faults with seeds that have never run, and keep the output of each stage that finds one."""
    findings = run.reports / "findings.txt"
    findings.unlink(missing_ok=True)
    stages = build_search_stages(part, secrets.choice(NEW_SEEDS))
    run.execute_queue(stages, CORES)
    failed = {result.name for result in run.results if result.outcome == "failed"}
    if not failed or run.interrupted_by:
        return
    with findings.open("w") as file:
        for stage in stages:
            if stage.name in failed:
                file.write(f"== {shlex.join(stage.argv)}\n{stage.find_log(run.reports).read_text(errors='replace')}")
    print(f"test/run: {findings} has the seeds that failed, and the commands that repeat them")
