"""What the random judges have in common: a seed, its script, its cluster, and the rules for every cluster.

* No coordinator or method fails with an unexpected exception.
* No group, and no effect of a resource, is on two hosts (invariants.py).
* Every command ends (operators.py).
"""

import random
from collections import Counter

from virtual.cluster import run_cluster
from virtual.fault_script import FaultScript
from virtual.invariants import Invariants
from virtual.two_sites import create_cluster


class SeededRun:
    """One run of a judge. `replayed` has the lines of a fault script, which take the place of the random choices."""

    judge: str  # its name in scripts and in the options of test/virtual/run
    shapes: dict  # the clusters, by the names that scripts give them
    shape: str
    patches = None  # as for `run_cluster`
    within_s = 3600.0

    def __init__(self, seed, replayed=()):
        self.seed = seed
        self.exemptions = Counter()
        self.outcomes = Counter()  # the situations that the run has reached
        self._random = random.Random(f"{self.judge} {seed}")
        self.script = FaultScript(self.judge, seed, self._random, replayed)

    def run(self, folder):
        """Raise AssertionError if a rule is broken."""
        options = {"seed": self.seed, "within_s": self.within_s, "patches": self.patches}
        run_cluster(
            folder, self._build_source(), self._play_and_check, boots=False, kind=self._create_cluster, **options
        )

    def format_trace(self):
        return "\n".join(self._list_trace()).replace(str(self.cluster.tmp_path), "")

    async def _play_and_check(self, cluster):
        self.cluster = cluster
        cluster.invariants = self._create_invariants()
        cluster.invariants.checks_effects = True
        violations = await self._play(cluster) or []
        await cluster.operator.finish()
        for machine in cluster.machines:
            violations += [f"crash: {machine.name}: {text}" for text in machine.service_log if "Traceback" in text]
        assert not violations, "\n  ".join(violations)

    def _enter_episode(self, name):
        """Begin a line of the script, for a judge that plays one episode after the other."""
        self.script.enter(self.script.add(at=round(self.cluster.scheduler.now, 2), fault=name))
        self.cluster.note("judge", f"* {name}")

    # ---- the parts that a judge supplies

    def _build_source(self):
        return self.shapes[self.shape]

    def _create_cluster(self, folder, source, types):
        return create_cluster(folder, source, types)

    def _create_invariants(self):
        return Invariants(self.cluster)

    async def _play(self, cluster):
        """Boot the cluster, and inject the faults. Raise AssertionError for a violation, or return a list of them."""
        raise NotImplementedError

    def _list_trace(self):
        return self.cluster.trace
