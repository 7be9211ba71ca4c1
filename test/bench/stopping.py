"""Measures `sundog cluster stop` and `start`, and disabling the coordinators.

usage: python test/bench/stopping.py [--rounds N] [--json FILE]

Run it as root. The cluster has three nodes and one group with an address and a process. Each figure is the median of
the rounds, with minimum and maximum. svcs is polled every 0.1 s. The exit status is 1 if a host was reset meanwhile.
"""

import argparse
import json
import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import Callable

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from lab.site import COORDINATOR, Site, layout  # noqa: E402
from sunlab.lab import Lab  # noqa: E402

NODES = ("n1", "n2", "n3")
FIGURES = {
    "stop": "sundog cluster stop",
    "start": "sundog cluster start",
    "first": "the first coordinator is disabled",
    "second": "the second, whose vote is needed",
    "last": "the last, which runs the group",
    "back": "all are enabled, to the group online",
    "at_once": "all three are disabled at once",
}


class Bench(Site):
    def __init__(self, lab: Lab) -> None:
        super().__init__(lab, NODES)
        self.figures: dict[str, list[float]] = {name: [] for name in FIGURES}

    def take(self, figure: str, work: Callable[[], object]) -> None:
        begin = time.monotonic()
        work()
        self.figures[figure].append(time.monotonic() - begin)

    def up(self) -> None:
        self.start()
        self.until("the group is online", lambda: self.owner("n2"), 60)

    def settled(self) -> str:
        """Wait until all nodes vote and the group is online. Return its owner."""
        self.until(
            "all vote",
            lambda: all(
                one["votes"]
                for one in json.loads(self.sh("n1", "sundog quorum status --json", check=False) or "{}")
                .get("holders", {"": {"votes": False}})
                .values()
            ),
            60,
        )
        return self.until("the group is online", lambda: self.owner("n1"), 60)  # type: ignore[no-any-return]

    def disable(self, *nodes: str) -> None:
        for node in nodes:
            self.sh(node, f"svcadm disable {COORDINATOR}")
        for node in nodes:
            self.until(
                f"{node} has ended",
                lambda node=node: self.state(node, COORDINATOR) == "disabled",  # type: ignore
                60,
            )

    def round(self) -> None:
        self.settled()
        self.take("stop", lambda: self.sh("n3", "sundog cluster stop --yes"))
        self.take("start", lambda: self.sh("n2", "sundog cluster start"))
        last = self.settled()
        first, second = (node for node in NODES if node != last)
        for figure, node in (("first", first), ("second", second), ("last", last)):
            self.take(figure, lambda node=node: self.disable(node))  # type: ignore[misc]
        self.take("back", self.up)
        self.settled()
        self.take("at_once", lambda: self.disable(*NODES))
        self.up()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--json", type=Path)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, Lab.up(layout(Path(folder), "bend", 95, NODES)) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        bench = Bench(lab)
        inits = dict(lab.init_pids())
        bench.up()
        for _ in range(arguments.rounds):
            bench.round()
        resets = sum(pid != inits[node] for node, pid in lab.init_pids().items())
    for name, title in FIGURES.items():
        taken = bench.figures[name]
        print(f"{title:<40} {statistics.median(taken):5.2f} s ({min(taken):.2f}–{max(taken):.2f})")
    print(f"hosts that were reset: {resets}")
    if arguments.json:
        arguments.json.write_text(json.dumps({**bench.figures, "resets": resets}))
    return 1 if resets else 0


if __name__ == "__main__":
    sys.exit(main())
