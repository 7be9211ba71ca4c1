"""The cost of a leader's failure in the simulator: the time until the next leader, and the owners that are reset."""

import json
import os
import statistics
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from bench.plan import Figures, Plan
from bench.trees import THIS_TREE
from simulation.leader_deaths import LeaderDeath
from source_tree import TOP

FAILURES = 1500
LATENCIES_S = (0.05, 0.1)
SIMULATE = """
import json
from simulation.leader_deaths import simulate_deaths
print(json.dumps(simulate_deaths({}, {})))
"""


def simulate(count: int, latency_s: float) -> list[LeaderDeath]:
    """The times are virtual, so the faster interpreter gives the same figures."""
    output = subprocess.check_output(
        [sys.executable, "-c", SIMULATE.format(count, latency_s)],
        env={**os.environ, "PYTHONPATH": f"{TOP}/lib:{TOP}/test"},
    )
    return [LeaderDeath(*fields) for fields in json.loads(output)]


def measure(plan: Plan) -> Figures:
    figures = Figures()
    with ThreadPoolExecutor() as threads:
        results = list(threads.map(partial(simulate, plan.choose(FAILURES, 2)), LATENCIES_S))
    for latency_s, deaths in zip(LATENCIES_S, results):
        after_s = [death.after_s for death in deaths]
        values = {
            "median time to the next leader, s": statistics.median(after_s),
            "longest time, s": max(after_s),
            f"failures that reset an owner, of {len(deaths):,}": sum(bool(death.reset) for death in deaths),
        }
        figures.add(THIS_TREE.name, {f"At {1000 * latency_s:g} ms, {name}": value for name, value in values.items()})
    return figures
