"""Runs the simulation over many seeds.

Prints the simulated hours, the speed relative to real time, the faults by kind, and the failover times.

The exit status is 1 if a seed violates an invariant. Its faults are then shrunk to the fewest that still cause the
violation, printed with a trace of every host, and written to a file for --replay. After Ctrl-C or SIGTERM the summary
covers the seeds so far, and the exit status is 130 if none of them failed.
"""

import argparse
import gc
import hashlib
import os
import re
import secrets
import signal
import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ProcessPoolExecutor, wait
from dataclasses import dataclass, field
from pathlib import Path

from simulation.checks.exemptions import format_counts
from simulation.checks.invariants import InvariantViolation
from simulation.event_trace import format_lanes
from simulation.fault_script import Script
from simulation.faults import profiles
from simulation.seed_run import Result, replay, run_seed
from simulation.shrink import shortest

_TRACE_LEAD_S = 2.0  # the trace begins this long before the first fault
_MAX_TRACE_LINES = 400
_INTERRUPTED = 130
_PROGRESS_EVERY_S = 600.0  # interval between progress lines
_NEW_SEEDS = range(10**6, 10**12)  # far from the seeds that tests use
_SHORT_STORM_S = 120.0

Attempt = tuple[int, Result | None, Script | None]


@dataclass
class Summary:
    virtual_s: float = 0.0
    steps: int = 0
    frames: int = 0
    resets: int = 0
    faults: dict[str, int] = field(default_factory=dict)
    verdicts: dict[str, int] = field(default_factory=dict)
    exemptions: Counter[str] = field(default_factory=Counter)
    takeovers: list[float] = field(default_factory=list)
    broken: dict[int, Script] = field(default_factory=dict)
    done: set[int] = field(default_factory=set)  # seeds
    outcomes: dict[int, str] = field(default_factory=dict)  # seed -> digest of its result, for the seeds that passed

    def add(self, result: Result) -> None:
        self.virtual_s += result.virtual_s
        self.steps += result.steps
        self.frames += result.frames
        self.resets += result.resets
        self.exemptions.update(result.exemptions)
        self.takeovers += result.takeovers
        self.outcomes[result.seed] = hashlib.sha256(repr(result).encode()).hexdigest()[:16]
        for kind, count in result.faults.items():
            self.faults[kind] = self.faults.get(kind, 0) + count
        for health, count in result.verdicts.items():
            self.verdicts[health] = self.verdicts.get(health, 0) + count

    @property
    def fingerprint(self) -> str:
        """A digest of all steps and faults.

        It stays the same after any change that does not affect a node's behaviour.
        """
        return hashlib.sha256(repr(sorted(self.outcomes.items())).encode()).hexdigest()[:12]

    def lines(self, took_s: float) -> Iterator[str]:
        for seed in sorted(self.broken):
            yield f"BROKEN: seed {seed}"
        passed = len(self.done) - len(self.broken)
        if not passed:
            return
        hours = self.virtual_s / 3600
        yield (
            f"{passed} seeds, {hours:.1f} simulated hours in {took_s:.0f} s: "
            f"{self.virtual_s / took_s:.0f} times real time; {self.steps} steps, {self.frames} frames, "
            f"{self.resets} self-fencing resets; fingerprint {self.fingerprint}"
        )
        yield "faults: " + ", ".join(f"{kind} {count}" for kind, count in sorted(self.faults.items()))
        yield "health when settled: " + ", ".join(f"{name} {count}" for name, count in sorted(self.verdicts.items()))
        yield format_counts(self.exemptions)
        if self.takeovers:
            ordered = sorted(self.takeovers)
            quantiles = ", ".join(
                f"{name} {ordered[min(int(part * len(ordered)), len(ordered) - 1)]:.3f}"
                for name, part in (("min", 0), ("median", 0.5), ("p90", 0.9), ("p99", 0.99), ("max", 1))
            )
            yield f"seconds beyond the timeout in {len(ordered)} failovers after a power cut: {quantiles}"


def try_seed(seed: int, storm_s: float, timeout_s: float, profile: str) -> Attempt:
    # A running world produces little garbage, so one collection for each seed is enough.
    if sys.implementation.name == "cpython":
        gc.disable()
        gc.collect()
        gc.freeze()  # in the compiled build, each world leaves some objects behind
    try:
        return seed, run_seed(seed, storm_s, timeout_s=timeout_s, profile=profile), None
    except InvariantViolation as broken:
        return seed, None, broken.script
    except Exception as error:
        raise RuntimeError(f"seed {seed}, profile {profile}: the simulation itself failed") from error


def parse_arguments(argv: Sequence[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="test/simulation/run",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="profiles:\n"
        + "".join(f"  {profile.name:11} {profile.about}\n" for profile in profiles.PROFILES.values())
        + "  nightly     all of them in turn\n\nexample: test/simulation/run --hours 10 --profile partitions",
    )
    first = parser.add_mutually_exclusive_group()
    first.add_argument("--new-seeds", action="store_true", help="begin at a random seed, and print how to repeat that")
    first.add_argument("--short", action="store_true", help="one short storm of every profile, in one process")
    first.add_argument("--seed", type=int, help="run this seed; with --hours, the first seed")
    first.add_argument("--seeds", default="", help="FIRST:LAST, not a count; default: from 0, as many as --hours needs")
    parser.add_argument("--hours", type=float, help="simulated hours (without --seeds); default: 1")
    parser.add_argument("--profile", default="mixed", choices=profiles.NAMES)
    parser.add_argument("--storm", type=float, default=600.0, help="seconds of faults for each seed")
    parser.add_argument("--timeout", type=float, default=2.0, help="timing.timeout (L), in seconds")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="number of processes")
    parser.add_argument("--replay", type=Path, metavar="FILE", help="replay the fault script of a failed seed")
    parser.add_argument(
        "--shrink",
        type=float,
        default=60.0,
        metavar="SECONDS",
        help="CPU time for shrinking the script of a failed seed; 0 disables shrinking",
    )
    parser.add_argument("--out", type=Path, default=Path("."), help="directory for the script of a failed seed")
    arguments = parser.parse_args(argv)
    check_arguments(parser, arguments)
    if arguments.short:
        count = len(profiles.NIGHTLY)
        parser.set_defaults(profile="nightly", seeds=f"0:{count - 1}", storm=_SHORT_STORM_S, jobs=1)
        return parser.parse_args(argv)
    return arguments


def check_arguments(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    """Exit with status 2 for a wrong value, which must look like neither a pass nor a violation."""
    for name in ("hours", "timeout", "jobs"):
        value = getattr(arguments, name)
        if value is not None and value <= 0:
            parser.error(f"--{name} must be greater than 0")
    if arguments.storm < 0:
        parser.error("--storm must not be negative")
    if arguments.seeds and not (re.fullmatch(r"\d+(:\d*)?", arguments.seeds) and select_seeds(arguments)):
        parser.error(f"--seeds must be FIRST:LAST in ascending order, such as 0:19, not '{arguments.seeds}'")
    if arguments.replay is not None:
        try:
            Script.load(arguments.replay)
        except (OSError, ValueError) as error:
            parser.error(f"--replay cannot read its script: {error}")


def main(argv: Sequence[str] | None = None) -> int:
    arguments = parse_arguments(argv)
    if arguments.replay is not None:
        return replay_file(arguments.replay)
    began = time.perf_counter()
    summary = Summary()
    seeds = select_seeds(arguments)
    if arguments.new_seeds:
        print_line(
            f"to repeat: test/simulation/run --profile {arguments.profile} --seeds {seeds[0]}:{seeds[-1]} "
            f"--storm {arguments.storm:g} --timeout {arguments.timeout:g}"
        )
    is_complete = run_seeds(seeds, arguments, summary)
    print_line("\n".join(summary.lines(time.perf_counter() - began)))
    if not is_complete:
        left = [seed for seed in seeds if seed not in summary.done]
        print_line(
            f"interrupted after {len(summary.done)} seeds"
            + (f"; to continue, use --seeds {left[0]}:{left[-1]}" if left else "")
        )
    for seed in sorted(summary.broken) if is_complete else ():
        report_failure(summary.broken[seed], arguments)
    if summary.broken:
        return 1
    return 0 if is_complete else _INTERRUPTED


def print_line(text: str) -> None:
    print(text, flush=True)  # noqa: T201


def replay_file(path: Path) -> int:
    script = Script.load(path)
    try:
        replay(script, lanes=True)
    except InvariantViolation as broken:
        print_trace(script, broken)
        return 1
    print_line(f"seed {script.seed}: {len(script.faults)} faults, no invariant violated")
    return 0


def report_failure(script: Script, arguments: argparse.Namespace) -> None:
    """Shrink the script of a failed seed, print its trace, and save the script."""
    try:
        replay(script)
    except InvariantViolation as broken:
        short, again = shortest(broken, arguments.shrink, print_line)
        print_trace(short, again)
        path = arguments.out / f"seed-{script.profile}-{script.seed}.jsonl"
        arguments.out.mkdir(parents=True, exist_ok=True)
        short.save(path)
        print_line(f"to replay: test/simulation/run --replay {path}")
    else:
        print_line(f"seed {script.seed}: its script does not reproduce the violation; run it with --seed {script.seed}")


def print_trace(script: Script, broken: InvariantViolation) -> None:
    """Print the trace from shortly before the first fault, then the faults and the violation."""
    first = script.faults[0].at if script.faults else 0.0
    lines = list(format_lanes(list(broken.lanes), first - _TRACE_LEAD_S))
    for line in lines[:1] + lines[1:][-_MAX_TRACE_LINES:]:
        print_line(line)
    for fault in script.faults:
        print_line(f"fault at {fault.at:.3f} s: {fault.kind} {' '.join(map(str, fault.drawn))}  ({fault.said})")
    print_line(
        f"BROKEN at {broken.at:.3f} s, seed {script.seed}, profile {script.profile}: {str(broken).splitlines()[0]}"
    )


def select_seeds(arguments: argparse.Namespace) -> list[int]:
    if arguments.seed is not None and arguments.hours is None:
        return [arguments.seed]
    if arguments.seeds:
        first, _, last = arguments.seeds.partition(":")
        return list(range(int(first), int(last or first) + 1))
    count = max(1, round((arguments.hours or 1.0) * 3600 / (arguments.storm + 24)))
    first = secrets.choice(_NEW_SEEDS) if arguments.new_seeds else arguments.seed or 0
    return list(range(first, first + count))


def run_seeds(seeds: list[int], arguments: argparse.Namespace, summary: Summary) -> bool:
    """Run the seeds and add their results to `summary`. Return False if the run was interrupted."""
    with ProcessPoolExecutor(arguments.jobs, initializer=_ignore_signals) as pool:
        try:
            _run_in_pool(pool, seeds, arguments, summary)
        except KeyboardInterrupt:
            pool.shutdown(cancel_futures=True)
            return False
    return True


def _ignore_signals() -> None:
    """Ignore signals in a worker. timeout(1) sends them to the whole process group, and the main process
    handles them.
    """
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)


def _run_in_pool(pool: ProcessPoolExecutor, seeds: list[int], arguments: argparse.Namespace, summary: Summary) -> None:
    running: set[Future[Attempt]] = set()
    todo = iter(seeds)
    progress_at = time.perf_counter() + _PROGRESS_EVERY_S
    while True:
        for seed in todo:
            running.add(pool.submit(try_seed, seed, arguments.storm, arguments.timeout, arguments.profile))
            if len(running) > 2 * arguments.jobs:
                break
        if not running:
            return
        done, running = wait(running, return_when=FIRST_COMPLETED)
        for future in done:
            seed, result, script = future.result()
            summary.done.add(seed)
            if result is not None:
                summary.add(result)
            elif script is not None:
                summary.broken[seed] = script
                print_line(f"seed {seed} violates an invariant; continuing with the others")
        if time.perf_counter() > progress_at:
            progress_at += _PROGRESS_EVERY_S
            print_line(f"so far {len(summary.done)} seeds, {summary.virtual_s / 3600:.0f} simulated hours")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.exit(main())
