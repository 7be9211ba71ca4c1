"""One seeded run of the judge of defects. Each episode plants defects, and then does planned work or cuts the power.

* No planned action without an override ends with fewer serving applications, and a refused one has stopped nothing.
  Only a drain and a patch run may cost a zone, and only one whose defect is on every node.
* A refusal names the application and the repair. An action that would cost nothing is not refused.
* A failover goes to a node that can run the most applications, and a shutdown always ends.
"""

import asyncio
from collections.abc import Collection, Sequence

from virtual.cluster import VirtualCluster
from virtual.defects import estate
from virtual.defects.estate import APPLICATIONS, EVERYWHERE, REPAIR, ZONES
from virtual.seeded_run import SeededRun

_WEIGHTS = {
    "move": 4,
    "drain": 3,
    "restart": 1,
    "restart_resource": 1,
    "balance": 1,
    "change": 1,
    "patch": 1,
    "fail_back": 1,
    "cut_power": 2,
    "shut_down": 1,
}
_EPISODES_PER_RUN = 3
#: Longer than the interval of the periodic checks.
_CHECKED_S = 35
_AFTERMATH_S = 6
#: The next periodic check, and the delay of a failback, which doubles with each return of the node.
_FAILBACK_S = _CHECKED_S + 80


class DefectSequence(SeededRun):
    judge = "defects"
    shapes = estate.SHAPES
    patches = estate.PATCHES

    def __init__(self, seed: int, replayed: Sequence[dict] = ()) -> None:
        super().__init__(seed, replayed)
        self.shape = self.script.choice("shape", list(self.shapes))
        if replayed:
            self._episodes = [line["fault"] for line in self.script.list_remaining()]
        else:
            self._episodes = self._random.choices(list(_WEIGHTS), list(_WEIGHTS.values()), k=_EPISODES_PER_RUN)

    def _build_source(self) -> str:
        return estate.build_source(self.shape, "automatic" if "fail_back" in self._episodes else "manual")

    async def _play(self, cluster: VirtualCluster) -> None:
        self._estate = estate.Estate(cluster)
        await self._estate.boot()
        for name in self._episodes:
            self._enter_episode(name)
            await getattr(self, f"_{name}")()
            await self._estate.repair_all()

    # ---- defects

    def _plant(self, places: Sequence[str], groups: Sequence[str] = tuple(APPLICATIONS)) -> None:
        def draw(random):
            chosen = random.choices(groups, [len(APPLICATIONS[group]) for group in groups], k=random.randint(0, 3))
            return [(random.choice(places), group, random.choice(APPLICATIONS[group])) for group in chosen]

        for defect in self.script.draw("defects", draw):
            self.cluster.note("judge", f"a defect: {defect}")
            self._estate.plant(*defect)

    async def _prepare(self) -> None:
        """Plant defects. A zone may then be down already, and the defects may have been found and repaired."""
        self._plant([*self._estate.nodes, EVERYWHERE])
        broken = sorted(self._estate.list_broken(self._estate.find_owner("hosting"), "hosting"))
        history = self.script.choice("history", ("new", "new", "known", "repaired", "crashed"))
        if history == "crashed" and broken:
            await self._estate.crash("hosting", broken[0])
            self.outcomes["actions with a zone down"] += 1
        if history in ("known", "repaired"):
            await self._estate.run("preflight")
        if history == "repaired":
            self._estate.repair()

    def _list_lost(self, group: str, node: str) -> set[str]:
        serving = self._estate.list_serving()
        return {name for name in self._estate.list_broken(node, group) if (group, name) in serving}

    def _list_doomed(self) -> set[tuple[str, str]]:
        """Return the zones that have a defect inside. All are non-critical."""
        return {(group, name) for place, group, name in self._estate.defects if place == EVERYWHERE and name in ZONES}

    def _is_harmless(self, group: str, nodes: Sequence[str], excused: Collection[tuple[str, str]] = ()) -> bool:
        """Return whether one of the nodes would run all that serves. A group never moves to run nothing.

        A zone in `excused` need not run there, unless the node itself has a defect for it.
        """
        defects = self._estate.defects
        return any(
            all(
                (group, name) in excused and (node, group, name) not in defects for name in self._list_lost(group, node)
            )
            and len(self._estate.list_broken(node, group)) < len(APPLICATIONS[group])
            for node in nodes
        )

    def _list_standbys(self, group: str) -> list[str]:
        return [node for node in self._estate.nodes if node != self._estate.find_owner(group)]

    # ---- planned work

    async def _judge(self, line: str, is_harmless: bool, excused: Collection[tuple[str, str]] = ()) -> None:
        serving = self._estate.list_serving().difference(excused)
        stops = self._estate.count_stops()
        ran = await self._estate.run(line)
        await asyncio.sleep(_AFTERMATH_S)
        self._expect_serving(serving, f"'sundog {line}'")
        has_stopped = self._estate.count_stops() > stops
        if ran.status and not has_stopped:
            assert not is_harmless, f"false refusal: 'sundog {line}' would have cost nothing: {ran.err}"
            assert REPAIR in ran.out + ran.err, f"advice: 'sundog {line}' names no repair: {ran.err}"
        self.outcomes["actions that stopped something" if has_stopped else "actions that stopped nothing"] += 1

    def _expect_serving(self, before: set, action: str) -> None:
        lost = sorted(before - self._estate.list_serving())
        assert not lost, f"foreseen outage: {action} has taken down {lost}; the defects: {sorted(self._estate.defects)}"

    async def _move(self) -> None:
        await self._prepare()
        group = self.script.choice("group", list(APPLICATIONS))
        standbys = self._list_standbys(group)
        node = self.script.choice("node", ["", *standbys])
        option = f" --node {node}" if node else ""
        await self._judge(f"group move {group}{option}", self._is_harmless(group, [node] if node else standbys))

    async def _drain(self) -> None:
        await self._prepare()
        node = self._estate.find_owner(self.script.choice("group", list(APPLICATIONS)))
        groups = [group for group in APPLICATIONS if self._estate.find_owner(group) == node]
        doomed = self._list_doomed()
        is_harmless = all(self._is_harmless(group, self._list_standbys(group), doomed) for group in groups)
        await self._judge(f"node drain {node} --reason work --timeout 1m", is_harmless, doomed)
        await self._estate.run(f"node resume {node}")

    async def _restart(self) -> None:
        await self._prepare()
        group = self.script.choice("group", list(APPLICATIONS))
        await self._judge(f"group restart {group}", self._is_harmless(group, [self._estate.find_owner(group)]))

    async def _restart_resource(self) -> None:
        await self._prepare()
        group, name = self.script.choice("resource", sorted(self._estate.list_serving()))
        is_harmless = name not in self._list_lost(group, self._estate.find_owner(group))
        await self._judge(f"resource restart {group}.{name}", is_harmless)

    async def _balance(self) -> None:
        await self._prepare()
        await self._judge("balance --yes", is_harmless=True)

    async def _change(self) -> None:
        await self._prepare()
        source = self.cluster.machines[0].run.daemon.rollout.cluster.source
        file = self.cluster.operator.write_config("changed", source.replace("start: /opt/db ", "start: /opt/db 1"))
        await self._judge(f"apply {file} --yes", self._is_harmless("db", [self._estate.find_owner("db")]))

    async def _patch(self) -> None:
        await self._prepare()
        serving = self._estate.list_serving() - self._list_doomed()
        obstacles = self._estate.defects - {(EVERYWHERE, *zone) for zone in self._list_doomed()}
        ran = await self._estate.patch("--timeout 2m")  # it waits that long for a rebooted node that has a defect
        assert ran.status == 0 or obstacles, f"false refusal: the patch run would cost nothing: {ran.err}"
        self._expect_serving(serving, "the patch run")
        self.outcomes["patch runs that began" if ran.status == 0 else "patch runs that were refused"] += 1
        await self._estate.run("upgrade --os --cancel")
        if ran.status == 0 and (run := self._estate.find_patch_run()).state != "done":
            await self._estate.run(f"node resume {run.node}")

    async def _fail_back(self) -> None:
        await self._estate.run("group move hosting --node n1")  # a group that an operator has moved away stays there
        await self._estate.run("node drain n1 --reason work")
        self._plant(["n1", EVERYWHERE], ["hosting"])
        serving = self._estate.list_serving()
        await self._estate.run("node resume n1")
        await asyncio.sleep(2 * _CHECKED_S)
        self._expect_serving(serving, "the failback")
        self._estate.repair()
        for _ in range(_FAILBACK_S):
            if self._estate.find_owner("hosting") == "n1":
                return
            await asyncio.sleep(1)
        raise AssertionError("false refusal: the group has not failed back after the repair")

    # ---- the loss of a node

    async def _cut_power(self) -> None:
        owner = self._estate.find_owner("hosting")
        standbys = self._list_standbys("hosting")
        self._plant(standbys, ["hosting"])
        await asyncio.sleep(_CHECKED_S)
        most = max(len(ZONES) - len(self._estate.list_broken(node, "hosting")) for node in standbys)
        self.cluster[owner].power_off()
        await asyncio.sleep(20)
        serving = sorted(name for group, name in self._estate.list_serving() if group == "hosting")
        assert len(serving) == most, f"failover: {serving} serve, but a node could run {most} zones"
        self.outcomes["failovers"] += 1
        self.cluster[owner].power_on()

    async def _shut_down(self) -> None:
        await self._prepare()
        machine = self.cluster[self._estate.find_owner("hosting")]
        machine.shut_down()
        await self.cluster.until(lambda: not machine.is_on, 120)
        assert not machine.resets, "shutdown: the host was reset"
        self.outcomes["shutdowns"] += 1
        machine.power_on()
