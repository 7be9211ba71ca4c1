"""The stages of the full tier. Each is a command, or one pytest process with a long test file or a few short ones.

Labs wait most of the time, so several run at once, and the tests that only compute get the processor time that they
leave. Sundog resets a host that stalls, so nothing else runs beside a lab.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from enum import Enum

from runner.durations import LAB_FOLDERS, estimate_costs
from runner.parts import Part
from runner.seeds import build_fixed_seed_stages
from runner.stages import Run, Stage
from runner.tiers import CORES, FORMAT, LINT, SHORT_SIMULATION, TYPES, build_pytest_stage
from source_tree import TOP

#: Short files share a process until they take this long, because each process has to import the product.
LEAST_STAGE_S = 60.0
#: A test that only computes may wait for the processors for a long time.
COMPUTING_TIMEOUT_S = 3000
CLAIMS_FILE = "test/lab/claims/test_claims.py"


class Kind(Enum):
    LABS = "labs"
    CLAIMS = "claims"  # they keep the processors so busy that another lab would time out
    UNIT = "unit"  # these wait for processes, sockets and servers in real time
    COMPUTING = "computing"  # these run in virtual time, so a wait for the processors changes no result


#: The kinds that run one after the other, each with the number of stages that run at once.
FOREGROUND = {Kind.LABS: 2 * CORES, Kind.CLAIMS: 1, Kind.UNIT: CORES + 1}


def list_test_files() -> list[str]:
    """Return the files of all tiers. Those of test/openzfs run in a guest, with `test/run --openzfs`."""
    paths = (path.relative_to(TOP) for path in TOP.glob("test/**/test_*.py"))
    return sorted(str(path) for path in paths if path.parts[1] != "openzfs")


def classify_file(file: str) -> Kind:
    if file == CLAIMS_FILE:
        return Kind.CLAIMS
    if file.startswith(LAB_FOLDERS):
        return Kind.LABS
    if file.startswith(("test/simulation/", "test/model/", "test/unit/scenarios/")):
        return Kind.COMPUTING
    source = (TOP / file).read_text(encoding="utf-8")
    is_long = re.search(r"pytest\.mark\.(slow|full)\b", source)
    return Kind.COMPUTING if is_long and re.search(r"(?m)^from virtual\b", source) else Kind.UNIT


def group_files(costs: Mapping[str, float]) -> Iterator[list[str]]:
    """Yield each long file alone, and the short ones together with their neighbours."""
    group: list[str] = []
    for file, cost in sorted(costs.items()):
        if cost >= LEAST_STAGE_S:
            yield [file]
            continue
        group.append(file)
        if sum(map(costs.__getitem__, group)) >= LEAST_STAGE_S:
            yield group
            group = []
    if group:
        yield group


def build_file_stage(kind: Kind, files: list[str], options: Sequence[str]) -> Stage:
    name = files[0].removeprefix("test/").removesuffix(".py").replace("/", ".")
    timeout = ["--timeout", str(COMPUTING_TIMEOUT_S)] if kind is Kind.COMPUTING else []
    return build_pytest_stage(name, "", files, 1, [*timeout, *options])


def plan_stages(part: Part, options: Sequence[str]) -> dict[Kind, list[Stage]]:
    """Return the stages of a part by their kind, the longest first. They depend only on the checkout."""
    commands = {stage.name: stage for stage in (LINT, FORMAT, TYPES, SHORT_SIMULATION, *build_fixed_seed_stages())}
    kinds = {file: classify_file(file) for file in list_test_files()} | dict.fromkeys(commands, Kind.COMPUTING)
    costs = estimate_costs(kinds)
    shares = part.select_files({kind.value: {n: costs[n] for n in kinds if kinds[n] is kind} for kind in Kind})
    planned = {}
    for kind in Kind:
        names = shares[kind.value]
        stages = [commands[name] for name in sorted(names & commands.keys())]
        for files in group_files({name: costs[name] for name in names - commands.keys()}):
            stages.append(build_file_stage(kind, files, options))
        planned[kind] = sorted(stages, key=lambda stage: -sum(costs[name] for name in stage.paths or [stage.name]))
    return planned


def run_full(run: Run, planned: Mapping[Kind, Sequence[Stage]], passed: Collection[str] = ()) -> None:
    """Run the planned stages, except those whose names are in `passed`."""
    if not run.execute(Stage("packages", ["bin/bootstrap", "test"])):
        return
    due = {kind: [stage for stage in stages if stage.name not in passed] for kind, stages in planned.items()}
    with run.in_background(due[Kind.COMPUTING], CORES):
        for kind, slots in FOREGROUND.items():
            run.execute_queue(due[kind], slots)
