"""The CPU time of `sundog status` in a large cluster. Each tree has its own processes of status_worker.py."""

import json
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from bench.plan import Figures, Plan

TURNS = 15
WORKER = Path(__file__).with_name("status_worker.py")


def take_turn(worker: subprocess.Popen[str]) -> dict[str, float]:
    assert worker.stdin and worker.stdout
    print(file=worker.stdin, flush=True)
    line = worker.stdout.readline()
    if not line:
        raise RuntimeError(f"{WORKER.name} has ended early; see its error above")
    return dict(json.loads(line))


def measure(plan: Plan) -> Figures:
    figures = Figures()
    for group_count in plan.choose((100, 500), (40,)):
        with ExitStack() as stack:
            workers = {}
            for tree in plan.trees:
                command = [sys.executable, str(WORKER), str(tree.top), str(group_count)]
                pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
                worker = subprocess.Popen(command, env=tree.build_environment(), text=True, **pipes)
                workers[tree.name] = stack.enter_context(worker)
            # All leaders wait for their elections at the same time. The first turn writes the byte code.
            for worker in workers.values():
                take_turn(worker)
            for _ in range(plan.count_turns(TURNS)):
                for name, worker in workers.items():
                    figures.add(name, take_turn(worker))
    return figures
