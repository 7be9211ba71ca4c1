"""Searches for a storm, scenario or test that fails with the core on PYTHONPATH.

usage: python -m simulation.failure_search SECONDS [FIRST]

mutants.py runs this program against a mutated core. FIRST is the storm, scenario or test that failed last time, or the
test file to begin with. The output is one line of JSON with the violated rule, the place, and the CPU seconds used.
`rule` is null if nothing failed.
"""

import json
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from simulation import scenarios
from simulation.checks.invariants import InvariantViolation
from simulation.seed_run import run_seed

_PROFILES = (
    "mixed",
    "disks",
    "partitions",
    "operators",
    "hosts",
    "votes",
    "clocks",
    "fences",
    "pings",
    "calm",
    "ill",
    "members",
)
_STORM_S = 60.0
_STORMS_FIRST = 10
#: Test files that exercise the core, without those that test the invariant checkers.
_TESTS = (
    "single_faults",
    "shutdown",
    "configurations",
    "duplicate_hosts",
    "delays",
    "stale_frames",
    "rejoin",
    "group_lifecycle",
    "fencing",
    "voters",
    "timeout_mismatch",
    "quorum_devices",
    "links",
    "arbiter",
    "elections",
    "reservations",
    "new_leader",
    "routine_events",
    "pauses",
    "eviction",
    "timeout_multiplier",
    "resource_failures",
    "repaired_hosts",
    "members",
    "host_monitors",
    "replicas",
    "replica_recovery",
    "sites",
    "silent_sites",
    "abandoned_takeover",
    "forced_imports",
)
_EXCLUDED = ("storms", "thirty_two")

SearchResult = tuple[str | None, str]  # rule, where


def rule_of(error: BaseException) -> str:
    """Return the name of the violated invariant, or "scenario" for a plain assertion."""
    return error.rule if isinstance(error, InvariantViolation) else "scenario"


def run_attempt(name: str, attempt: Callable[[], object]) -> SearchResult:
    try:
        attempt()
    except AssertionError as error:
        return rule_of(error), name
    return None, ""


def run_storm(number: int) -> SearchResult:
    seed = number // len(_PROFILES)
    profile = _PROFILES[number % len(_PROFILES)]
    every_s = None if profile == "calm" else 2.0
    return run_attempt(f"{profile} seed {seed}", lambda: run_seed(seed, _STORM_S, every_s, profile=profile))


def run_scenarios(only: str = "") -> Iterator[SearchResult]:
    for scenario in scenarios.ALL:
        if only in ("", scenario.__name__):
            yield run_attempt(scenario.__name__, scenario)


class FirstFailurePlugin:
    """A pytest plugin that keeps the first failure, and stops at the CPU limit. `only` selects a test by name, with or
    without its parameters.
    """

    def __init__(self, cpu_s: float, only: str = "") -> None:
        self.cpu_s = cpu_s
        self.only = only
        self.found: SearchResult = (None, "")

    def pytest_collection_modifyitems(self, items: list[Any]) -> None:
        items[:] = [
            item
            for item in items
            if self.only in ("", item.name, item.originalname) and not any(part in item.name for part in _EXCLUDED)
        ]

    def pytest_runtest_logfinish(self) -> None:
        if time.process_time() > self.cpu_s:
            raise pytest.exit.Exception("CPU limit reached", 0)

    def pytest_exception_interact(self, node: Any, call: Any) -> None:
        if self.found[0] is None:
            self.found = rule_of(call.excinfo.value), node.name


def run_tests(cpu_s: float, only: str = "", of: Sequence[str] = _TESTS) -> SearchResult:
    """Run the tests through pytest, which supplies fixtures and parameters, without changing `sys.path`."""
    here = Path(__file__).parent
    plugin = FirstFailurePlugin(cpu_s, only)
    quiet = ["-p", "no:cacheprovider", "-p", "no:terminal"]
    pytest.main(
        [
            "-x",
            *quiet,
            "-c",
            "/dev/null",
            f"--rootdir={here}",
            "--import-mode=importlib",
            *(str(next(here.glob(f"*/test_{name}.py"))) for name in of),
        ],
        plugins=[plugin],
    )
    return plugin.found


def attempts(cpu_s: float, first: str) -> Iterator[SearchResult]:
    """Yield the result of each attempt: `first`, a few storms, the scenarios, the tests, and then storms
    indefinitely.
    """
    profile, _, seed = first.partition(" seed ")
    if seed:
        yield run_storm(int(seed) * len(_PROFILES) + _PROFILES.index(profile))
    elif first.startswith("test_"):
        yield run_tests(cpu_s, first)
    elif first in _TESTS:
        yield run_tests(cpu_s, of=[first])
    elif first:
        yield from run_scenarios(first)
    yield from map(run_storm, range(_STORMS_FIRST))
    yield from run_scenarios()
    yield run_tests(cpu_s)
    yield from map(run_storm, count(_STORMS_FIRST))


def search(cpu_s: float, first: str = "") -> dict[str, object]:
    for rule, where in attempts(cpu_s, first):
        if rule is not None or time.process_time() > cpu_s:
            return {"rule": rule, "where": where, "cpu_s": time.process_time()}
    raise AssertionError("unreachable: the storms never run out")


if __name__ == "__main__":
    print(json.dumps(search(float(sys.argv[1]), *sys.argv[2:])))  # noqa: T201
