"""One seeded sequence: plant latent faults, ask for forecasts, and compare them with a real failover or move."""

import asyncio

from sundog.core.ledger._node_readiness import DOUBT_PREFIX
from virtual.forecast import faults, hooks, outputs
from virtual.forecast.outputs import GROUPS
from virtual.forecast.shapes import SHAPES, add_secret_files
from virtual.seeded_run import SeededRun

_SHORTER_WAITS = {
    "sundog.daemon._readiness.standby_readiness.PREFLIGHT_INTERVAL_S": 5.0,
    "sundog.daemon.config_changes.node_checks.CHECK_TIMEOUT_S": 10.0,
    "sundog.core.lead.failback._STABLE_TIMEOUTS": 1,
}
#: The time for a check, and for its result to spread.
_CHECKS_S = 8.0
_OWNER_CHECKS_S = 12.0
_FAILOVER_S = 45.0
#: A failover that was not promised is awaited only for this time.
_DENIED_FAILOVER_S = 16.0


class ForecastSequence(SeededRun):
    """The seed chooses whatever is not given.

    `plan` lists (fault, standby, group). `late` is "fault", "repair" or "": what happens just before a move.
    """

    judge = "forecast"
    shapes = SHAPES
    patches = hooks.PATCHES | _SHORTER_WAITS

    def __init__(self, seed, shape=None, plan=None, action=None, late=None, replayed=()):
        super().__init__(seed, replayed)
        self.shape = shape or self.script.draw("shape", lambda _: list(SHAPES)[seed % len(SHAPES)])
        special = {"sites": ["switch_site"] * 2, "failback": ["fail_back"] * 2}.get(self.shape, [])
        self.action = action or self.script.choice("action", ["cut_power"] * 3 + ["move", "move", "drain", *special])
        self.late = self.script.choice("late", ["", "", "fault", "repair"]) if late is None else late
        self._plan = plan
        self._planted = {}
        self._on_owner = {}  # these faults must change no forecast, so they are kept apart

    def _create_cluster(self, folder, source, types):
        return super()._create_cluster(folder, add_secret_files(source, folder), types)

    async def _play(self, cluster):
        self._standbys = list(cluster.config.nodes)[1:]
        for machine in cluster.machines:
            hooks.use_runner(machine)
        cluster.boot()
        await asyncio.sleep(6)
        await self._await_start()
        if self.script.chance("changes_leader", 0.3):  # so that the owner is not always the leader
            cluster["n1"].coordinator.stop()
            await asyncio.sleep(5)
            cluster["n1"].kill()
            await asyncio.sleep(2)
            await self._await_start()
        if self.action != "fail_back":
            await self._prepare_faults()
            await self._prepare_owner()
        await getattr(self, self.action)()

    async def _await_start(self):
        await self.cluster.until(lambda: all(self.cluster.is_online(group, "n1") for group in GROUPS), 120)

    # ---- faults

    def _draw_plan(self, random):
        possible = faults.list_faults(self.cluster.config, random)
        chosen = random.sample(possible, random.choice((0, 1, 1, 2, 2, 3)))
        if self.late == "repair" and faults.missing_program not in chosen:
            chosen.append(faults.missing_program)
        return [
            (fault.__name__, random.choice(self._standbys), random.choice(GROUPS))
            for fault in sorted(chosen, key=possible.index)
        ]

    async def _prepare_faults(self):
        plan = self._plan
        if plan is None:
            plan = [(getattr(faults, name), *place) for name, *place in self.script.draw("plan", self._draw_plan)]
        for step in plan:
            await self._plant(*step)
        await self._let_checks_run(self._planted)
        if plan and self._plan is None and self.script.chance("repairs_last", 0.25):
            await self._repair(plan[-1])
            await self._let_checks_run(plan[-1:])

    def _draw_owner_faults(self, random):
        changed = random.sample(GROUPS, random.choice((0, 1, 1, 2)))
        hanging = [("hanging_on_owner", GROUPS[0])] if random.random() < 0.15 else []
        chores = [("housekeeping", GROUPS[0])] if random.random() < 0.25 else []
        return [*chores, *(("changed_under_owner", group) for group in changed), *hanging]

    async def _prepare_owner(self):
        """Plant faults on the owner, and see each warning come, and some go, while nothing stops."""
        plan = self.script.draw("owner_plan", self._draw_owner_faults) if self._plan is None else ()
        stops = self._count_stops()
        for name, group in plan:
            self.cluster.note("n1", f"* {name} ({group})")
            context = self._on_owner[name, group] = getattr(faults, name)(self.cluster, self.cluster["n1"], group)
            await context.__aenter__()
            await self._judge_risks()
        if plan and self.script.chance("repairs_owner", 0.3):
            await self._on_owner.pop(tuple(plan[-1])).__aexit__(None, None, None)
            await self._judge_risks()
        assert self._count_stops() == stops, "needless stop: for a finding of the owner"

    def _list_at_risk(self):
        return {group for name, group in self._on_owner if name == "changed_under_owner"}

    async def _judge_risks(self):
        await asyncio.sleep(_OWNER_CHECKS_S)
        said = await outputs.read_risks(self._any_node())
        assert all(one == self._list_at_risk() for one in said.values()), f"wrong warning: {said}, {[*self._on_owner]}"
        self.outcomes["warnings of the owner"] += len(self._list_at_risk())

    async def _plant(self, fault, node, group):
        self.cluster.note(node, f"* {fault.__name__} ({group})")
        context = self._planted[fault, node, group] = fault(self.cluster, self.cluster[node], group)
        await context.__aenter__()

    async def _repair(self, step):
        self.cluster.note(step[1], f"* repair of {step[0].__name__}")
        await self._planted.pop(step).__aexit__(None, None, None)

    async def _let_checks_run(self, steps):
        if self.cluster.config.fence:  # in place of the hourly test
            await asyncio.gather(*(one.sundog("fence", "test") for one in self.cluster.machines if one.is_on))
        await asyncio.sleep(max([_CHECKS_S, *(faults.DETECTION_S.get(step[0], 0) for step in steps)]))

    async def _make_late_change(self, node, group):
        if self.late == "fault":
            possible = [faults.missing_program, *([faults.link_down] if group == "web" else ())]
            fault = getattr(faults, self.script.choice("late_fault", [one.__name__ for one in possible]))
            fault = faults.refused_reservation if self.shape == "reservations" else fault
            if not any(step[:2] == (fault, node) for step in self._planted):
                await self._plant(fault, node, group)
        if self.late == "repair":
            for step in [step for step in reversed(self._planted) if step[0] in faults.SUDDEN]:
                await self._repair(step)

    def _has_fault(self, fault):
        return any(step[0] is fault for step in self._planted)

    def _is_sound(self, node, ignored=(*faults.OF_FENCING, *faults.OF_QUORUM)):
        """Return whether no fault concerns a move to the node, which needs neither fencing nor a spare vote."""
        relevant = [(fault, at) for fault, at, _ in self._planted if fault not in ignored]
        return not any(at == node or fault is faults.suspended for fault, at in relevant)

    # ---- observations

    def _any_node(self):
        return self.cluster[self.script.choice("asked", [one.name for one in self.cluster.machines if one.is_on])]

    def _count_stops(self):
        runs = {group: self.cluster["n1"].resource(group, "app").runs for group in GROUPS}
        return {group: sum(method == "stop" for method, _ in runs[group]) for group in GROUPS}

    def _find_moved(self):
        return {group: self.cluster.owner(group) for group in GROUPS if self.cluster.owner(group) not in ("", "n1")}

    def _find_unchecked(self):
        """Return each (group, node) for which a planted fault has left the node with a doubt, and nothing worse."""
        return {
            (group, node)
            for fault, node, _ in self._planted
            if fault in (*faults.OF_CHECKS, faults.earlier_duplicate) and self.cluster[node].is_on
            for group in GROUPS
            if DOUBT_PREFIX + group in self.cluster[node].run.node.not_ready
        }

    async def _compare_outputs(self):
        """Return the promised failovers, on which all outputs must agree."""
        said = {read.__name__: await read(self._any_node()) for read in outputs.READERS}
        promised = said["read_simulate"]
        assert all(set(one) == set(promised) for one in said.values()), f"disagreement: {said}"
        assert self._planted or len(promised) == len(GROUPS), f"no promise without a fault: {said}"
        return promised

    # ---- actions

    async def cut_power(self):
        promised = await self._compare_outputs()
        unchecked = self._find_unchecked()
        self.cluster["n1"].power_off()
        for second in range(int(_FAILOVER_S)):
            awaited = GROUPS if second < _DENIED_FAILOVER_S else promised
            if set(awaited) <= set(self._find_moved()):
                break
            await asyncio.sleep(1)
        moved = self._find_moved()
        assert promised.items() <= moved.items(), f"broken promise: {promised} was forecast, and {moved} happened"
        if all(step[0] in (faults.slow_check, faults.earlier_duplicate) for step in self._planted):
            assert len(moved) == len(GROUPS), f"kept down by a doubt: only {moved}"
        for group in moved.keys() - promised.keys():
            if (group, moved[group]) in unchecked:
                self.exemptions["last resort"] += 1
            else:
                assert self._has_fault(faults.unreachable_fence_device), f"false alarm: {group} has failed over"
                self.exemptions["lucky leader"] += 1
        self.outcomes.update({"promised failovers": len(promised), "denied failovers": len(GROUPS) - len(promised)})

    async def move(self):
        group = self.script.choice("group", GROUPS)
        node = self.script.choice("target", self._standbys)
        words = ["group", self.script.choice("verb", ("move", "online")), group, "--node", node]
        explained = (await self._any_node().sundog("explain", group, "--json")).json()
        verdict = next(one["verdict"] for one in explained["candidates"] if one["node"] == node)
        moved = await self._judge_command(words, [], node, group)
        fits = verdict == "fits" or verdict.startswith("it takes over only on request")
        assert self.late or fits == (group in moved), f"disagreement: explain said '{verdict}', and {moved} happened"
        assert moved.get(group) == node or not self._is_sound(node), f"false refusal: {words}"

    async def drain(self):
        moved = await self._judge_command(["node", "drain", "n1"], ["--reason", "patches"], "n2", "db")
        assert len(moved) == len(GROUPS) or not all(map(self._is_sound, self._standbys)), f"false refusal: {moved}"

    async def switch_site(self):
        moved = await self._judge_command(["site", "switchover", "west"], ["--yes"], "n3", "db")
        assert len(moved) == len(GROUPS) or not self._is_sound("n3"), f"false refusal: {moved}"

    async def _judge_command(self, words, options, node, group):
        """Compare a command with its dry run, and return the moves."""
        await self._compare_outputs()
        await self._make_late_change(node, group)
        # A dry run checks afresh, so the command must also be tried without one.
        promised = None if self.late and self.script.chance("skips_dry_run", 0.5) else await self._dry_run(words)
        stops = self._count_stops()
        await self.cluster.operator.run(self._any_node(), " ".join([*words, *options]))
        await asyncio.sleep(2)
        moved = self._find_moved()
        assert promised in (None, moved), f"broken promise: {promised} was forecast for {words}, and {moved} happened"
        stopped = {name for name, count in self._count_stops().items() if count > stops[name]}
        assert stopped == set(moved), f"needless stop: {words} stopped {stopped}, and moved {moved}"
        self.outcomes["moves" if moved else "refused moves"] += 1
        return moved

    async def _dry_run(self, words):
        ran = await self.cluster.operator.run(self._any_node(), " ".join([*words, "--dry-run --json"]))
        self.cluster.note("operator", f"dry run: {ran.out}")
        if words[0] == "site":
            return {} if ran.status else {row["group"]: row["target"] for row in ran.json()["groups"]}
        rows = [row for first in ran.json()["groups"] if not first["refusal"] for row in (first, *first["others"])]
        warned = {
            row["group"] for row in rows if any(text.startswith(f"{row['from']}: app: ") for text in row["warnings"])
        }
        assert warned == self._list_at_risk() & {row["group"] for row in rows}, f"wrong warning: {rows}"
        return {row["group"]: row["to"] for row in rows}

    async def fail_back(self):
        """n1 returns, and may break at the moment when the leader decides on the failback."""
        cluster = self.cluster
        cluster["n1"].power_off()
        await asyncio.sleep(cluster.config.timing.timeout_s)
        await cluster.until(lambda: cluster.is_online("web", "n2"), _FAILOVER_S)
        cluster["n1"].boot()
        if self.late:
            await self._plant(faults.missing_program, "n1", "web")
            found = dict(cluster["n1"].missing)
            cluster["n1"].missing.clear()
            decided = []

            def reveal_fault(entry):
                if entry["code"] == "MOVE" and not decided:
                    decided.append(entry)
                    cluster["n1"].missing.update(found)

            cluster["n2"].run.journal.follow(reveal_fault)
            await cluster.until(lambda: decided, 60)
            await asyncio.sleep(5)
            assert len(cluster["n2"].resource("web", "app").runs) == 1, "needless stop: for a failback"
            self.outcomes["refused moves"] += 1
            await self._repair(*self._planted)
        await cluster.until(lambda: cluster.is_online("web", "n1"), 180)
        self.outcomes["moves"] += 1
