"""One seeded run of the judge of effects: first failures, two episodes, and a move that meets any leftover."""

from collections.abc import Sequence
from pathlib import Path

from sundog import resource
from sundog.monitord.health_state import BAD, ProbeResult
from virtual.cluster import VirtualCluster
from virtual.effects import layout
from virtual.effects.episodes import Episodes
from virtual.effects.operator import EffectOperator, wait_for
from virtual.effects.rules import EffectInvariants
from virtual.resources import FAILS, StepFault, ZoneWithoutFile
from virtual.seeded_run import SeededRun

_EPISODES = ("disturb_stop", "disturb_start", "release", "move_by_hand", "shut_down", "stop_on_request")
_WEIGHTS = (3, 3, 3, 1.5, 2, 3)
_EPISODES_PER_RUN = 2
#: Routine work that decides no start or stop.
_SLOW_INTERVALS = {
    "sundog.daemon.health_reports.exchange._ASSESS_INTERVAL_S": 10.0,
    "sundog.daemon._history_feeds.history_sync._IDLE_INTERVAL_S": 600.0,
    "sundog.daemon.protection.host_health.CHECKS_PER_PERIOD": 0.1,
    "sundog.daemon.reachability.network_watch.ROUND_INTERVAL_S": 30.0,
    "sundog.monitord.loop.KEEPALIVE_INTERVAL_S": 4.0,
}


class EffectSequence(SeededRun):
    judge = "effects"
    shapes = layout.SHAPES
    patches = _SLOW_INTERVALS

    def __init__(self, seed: int, replayed: Sequence[dict] = ()) -> None:
        super().__init__(seed, replayed)
        self.shape = self.script.choice("shape", list(self.shapes))
        self._resources = self.script.draw("resources", layout.draw_resources)

    def _build_source(self) -> str:
        return layout.build_source(self.shape, self._resources)

    def _create_cluster(self, folder: Path, source: str, types: None) -> VirtualCluster:
        return VirtualCluster(folder, source, {**resource.parameters(), "zone": ZoneWithoutFile})

    def _create_invariants(self) -> EffectInvariants:
        return EffectInvariants(self.cluster)

    async def _play(self, cluster: VirtualCluster) -> None:
        operator = EffectOperator(cluster, self._resources)
        cluster.operator = operator
        episodes = Episodes(operator, self.script, self.outcomes)
        await self._boot()
        await episodes.settle()
        for name in self._choose_episodes():
            self._enter_episode(name)
            is_whole = all(map(operator.is_online, self._resources))
            self.outcomes["episodes with all groups online" if is_whole else "episodes with a group down"] += 1
            await getattr(episodes, name)()
            await episodes.settle()

    def _choose_episodes(self) -> list[str]:
        if self.script.replayed:
            return [line["fault"] for line in self.script.list_remaining()]
        return [*self._random.choices(_EPISODES, _WEIGHTS, k=_EPISODES_PER_RUN), "move"]

    async def _boot(self) -> None:
        """Start the groups. Some fail on the first node, at their first start or later, and have a record there."""
        cluster = self.cluster
        command_s = self.script.choice("command_s", (0.004, 0.03, 0.15))
        for machine in cluster.machines:
            machine.smf.command_s = command_s
            machine.smf.transient_services.add(layout.TRANSIENT_SERVICE)
        groups = list(self._resources)
        failed = self.script.draw("failed", lambda random: random.sample(groups, random.randint(1, len(groups))))
        faulty = [cluster["n1"].resource(group, self._resources[group][0]) for group in failed]
        cluster.boot()
        if self.script.choice("has_served", (True, True, False)):
            await cluster.until(lambda: all(map(cluster.is_online, groups)), 60)
        for first in faulty:
            first.step_faults.append(StepFault("start", 0, FAILS))
            cluster["n1"].check_results[f"{first.group}.{first.name}"] = ProbeResult(BAD, "injected")
        has_moved = await wait_for(lambda: all(cluster.owner(group) not in ("", "n1") for group in failed), 200)
        assert has_moved, "liveness: a group that fails on its first node does not move"
        cluster["n1"].check_results.clear()
        for first in faulty:
            first.step_faults.clear()
        self.outcomes["initial failure records"] += sum(len(cluster.entry("n2", group).failures) for group in groups)
