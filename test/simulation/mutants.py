"""Mutation testing: removes each guard of the core in turn, and runs the simulator against the result.

A mutant that survives all storms and scenarios for --cpu seconds must be explained in mutations/. The test that killed
a mutant last time (mutations/mutants.md) is tried first. The exit status is 1 if a mutant survives without an
explanation.
"""

import argparse
import ctypes
import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from simulation import mutation_report
from simulation.mutation_report import MutantResult
from simulation.mutations import MUTATIONS, replicas
from simulation.mutations.mutation import Mutation

TOP = Path(__file__).resolve().parents[2]
#: Core module -> the test file that is most likely to kill its mutants.
_LIKELY = {
    "placement/manual_standbys": "sites",
    "lead/takeover_requests": "sites",
    "member/quorum_continuity": "silent_sites",
    "lead/abandoned_takeover": "abandoned_takeover",
    "lead/fencing": "fencing",
    "../config/lease_doubts": "fencing",
    "lead/fence_requests": "fencing",
    "vote/voters": "voters",
    "vote/voter_changes": "voters",
    "vote/ping_tie_breaker": "arbiter",
    "vote/tie_breaker_vote": "arbiter",
    "lead/split_brain": "arbiter",
    "member/clock_jumps": "single_faults",
    "member/eviction": "eviction",
    "member/join": "duplicate_hosts",
    "vote/paxos": "pauses",
    "recovery/local": "resource_failures",
    "recovery/restart_limit": "resource_failures",
    "recovery/failure_records": "resource_failures",
    "lead/failover": "resource_failures",
    "group/group_agent": "resource_failures",
    "placement/state_transitions": "resource_failures",
    "group/exclusive_resources": "forced_imports",
    "group/permits": "resource_failures",
    "recovery/host_monitor_recovery": "host_monitors",
    "replica/copy_comparison": "replica_recovery",
    "replica/local_replica": "replica_recovery",
}
_PR_SET_PDEATHSIG = 1  # prctl(2) of Linux


def write_mutant(mutation: Mutation, directory: Path) -> Path:
    """Copy the library with the mutation applied. Return the directory to put on PYTHONPATH."""
    lib = directory / "sundog"
    shutil.copytree(TOP / "lib" / "sundog", lib)
    path = lib / "core" / f"{mutation.module}.py"
    path.write_text(mutation.applied(path.read_text()))
    return directory


def run_mutant(mutation: Mutation, cpu_s: float, first: str) -> MutantResult:
    """Search for a failure with the mutated core, trying `first` before anything else."""
    with tempfile.TemporaryDirectory(prefix="mutant-") as directory:
        lib = write_mutant(mutation, Path(directory))
        process = subprocess.run(
            [sys.executable, "-m", "simulation.failure_search", str(cpu_s), *([first] if first else [])],
            capture_output=True,
            text=True,
            cwd=directory,
            env={**os.environ, "PYTHONPATH": f"{lib}:{TOP / 'test'}", "PYTHONDONTWRITEBYTECODE": "1"},
            preexec_fn=lambda: _limit_child(cpu_s),
        )
    if process.returncode > 0:
        return MutantResult("crash", (process.stderr.strip().splitlines() or [""])[-1], 0.0)
    if process.returncode < 0:
        return MutantResult("loop", "a run did not terminate", 2 * cpu_s + 60)
    result = json.loads(process.stdout.strip().splitlines()[-1])
    return MutantResult(result["rule"] or "", result["where"], result["cpu_s"])


def _limit_child(cpu_s: float) -> None:
    seconds = int(2 * cpu_s + 60)
    resource.setrlimit(resource.RLIMIT_CPU, (seconds, seconds))
    ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)  # the child dies with this process


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="test/simulation/mutants",
        description=__doc__,
        epilog="example: test/simulation/mutants --only lease_expiry --cpu 60",
    )
    parser.add_argument("--only", default="", metavar="TEXT", help="only mutants whose name contains TEXT")
    parser.add_argument("--left", action="store_true", help="only mutants without a result in the report")
    parser.add_argument("--unexplained", action="store_true", help="only mutants that are expected to be killed")
    parser.add_argument("--cpu", type=float, default=600.0, help="CPU seconds for each mutant")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    parser.add_argument("--page", type=Path, default=TOP / "test/simulation/mutations/mutants.md", help="the report")
    parser.add_argument("--write", action="store_true", help="write the new results to the report")
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments()
    known = mutation_report.read_report(arguments.page)
    mutations = [
        mutation
        for mutation in MUTATIONS
        if arguments.only in mutation.name
        and not (arguments.unexplained and mutation.survives)
        and not (arguments.left and mutation.name in known and (known[mutation.name].rule or mutation.survives))
    ]
    unexplained: list[str] = []
    with ThreadPoolExecutor(arguments.jobs) as pool:
        runs = {
            pool.submit(run_mutant, mutation, arguments.cpu, _first_attempt(known, mutation)): mutation
            for mutation in mutations
        }
        for run in as_completed(runs):
            mutation = runs[run]
            verdict = run.result()
            if not verdict.rule and not mutation.survives:
                unexplained.append(mutation.name)
            print_line(mutation_report.format_line(mutation, verdict))
            if arguments.write:
                # Write after every mutant, so that an interrupted run keeps its results.
                known = {**mutation_report.read_report(arguments.page), mutation.name: verdict}
                arguments.page.write_text(mutation_report.format_report(known))
    if arguments.write:
        arguments.page.write_text(mutation_report.format_report(mutation_report.read_report(arguments.page)))
    print_line(f"{len(mutations)} mutants, {len(unexplained)} survive without an explanation")
    return 1 if unexplained else 0


def _first_attempt(known: dict[str, MutantResult], mutation: Mutation) -> str:
    killed_by = known[mutation.name].where if mutation.name in known else ""
    return killed_by or _LIKELY.get(mutation.module, "replicas" if mutation in replicas.MUTATIONS else "")


def print_line(text: str) -> None:
    print(text, flush=True)  # noqa: T201


if __name__ == "__main__":
    sys.exit(main())
