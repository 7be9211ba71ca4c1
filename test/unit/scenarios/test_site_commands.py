"""`sundog site` with whole coordinators. A model of the rounds takes the place of sundog-replicad."""

import asyncio
import json
from contextlib import suppress
from dataclasses import replace

import pytest

from sundog import runtime
from sundog.cli.parts import site_plans
from sundog.control.client import Control
from sundog.control.rights import Denied, Rights, check_permission
from sundog.replication import duties
from sundog.replication.duties import CopyReport, CopyState, ReplicaRole
from virtual.cluster import VirtualCluster, run_cluster
from virtual.process import Process

pytestmark = pytest.mark.slow

SOURCE = """
cluster: shop
timing: {timeout: 4s}
nodes:
  n1: {addresses: [192.0.2.1], site: east}
  n2: {addresses: [198.51.100.2], site: west, votes: 0}
  n3: {addresses: [198.51.100.3], site: west, votes: 0}
links:
  lan: {type: lan, network: [192.0.2.0/24, 198.51.100.0/24]}
groups:
  web: {nodes: [n1, n2, n3], after: [db], resources: {app: {type: exec, start: /opt/web, stop: /opt/stop}}}
  cache: {nodes: [n1, n2, n3], together: [db], resources: {app: {type: exec, start: /opt/cache, stop: /opt/stop}}}
  db: {nodes: [n1, n2, n3], resources: {app: {type: zfs-replica, dataset: tank/db, max_loss: 5m}}}
  idle: {nodes: [n1, n2], start: manual, resources: {app: {type: exec, start: /opt/idle, stop: /opt/stop}}}
  local: {nodes: [n1], resources: {app: {type: exec, start: /opt/local, stop: /opt/stop}}}
"""
WITH_MAJORITY_IN_THE_WEST = (
    SOURCE.replace(", votes: 0", "")
    + "fence: {n1: [{type: ipmi, address: 203.0.113.1, user: sundog, password_file: /etc/sundog/bmc}]}\n"
)
MOVING = ("db", "cache", "web")


class TwoSites(VirtualCluster):
    """`copies` survive reboots. The nodes in `unreached` receive no rounds."""

    has_monitord = False

    def boot(self):
        self.copies = {"n1": CopyReport(CopyState.FOREIGN), **dict.fromkeys(("n2", "n3"), CopyReport(CopyState.NONE))}
        self.unreached = set()
        self.duty_lists = {}
        for machine in self.machines:
            self.boot_node(machine)

    def boot_node(self, machine):
        machine.boot()
        self.duty_lists[machine.name] = duties.DutyList()
        Process(machine).loop.create_task(self._serve(machine))

    async def _serve(self, machine):
        await machine.status()
        while True:
            duty_list = self.duty_lists[machine.name] = machine.run.daemon.replication.bridge.duty_list()
            results = tuple(
                duties.TaskResult(task.id, tuple(duties.TaskOutcome(node, self._fault(node)) for node in task.nodes))
                for task in duty_list.tasks
            )
            report = duties.ServiceReport(tuple(self._carry_out(machine, duty) for duty in duty_list.duties), results)
            with suppress(OSError):
                await machine.ask(op="replica-report", report=json.dumps(duties.encode_message(report)))
            await asyncio.sleep(0.5)

    def _fault(self, node):
        is_reached = self[node].is_on and node not in self.unreached
        return None if is_reached else duties.ReplicationFault(duties.FaultCode.UNREACHABLE)

    def _carry_out(self, machine, duty):
        reached = ()
        now = int(runtime.current().time())
        if duty.role is ReplicaRole.SOURCE:
            reached = tuple(peer.node for peer in duty.peers if not self._fault(peer.node))
            copy = CopyReport(CopyState.COMPLETE, now, created=now)
            self.copies.update({machine.name: replace(copy, was_source=True), **dict.fromkeys(reached, copy)})
        taken_at = asyncio.get_running_loop().time()
        standbys = tuple(duties.StandbyReport(node, now, taken_at, duty.epoch, 0) for node in reached)
        final = duty.final and duties.FinalResult(duty.final.token, now, reached)
        copy = replace(self.copies[machine.name], read_at=taken_at)
        return duties.ReplicaReport(duty.group, duty.dataset, duty.role, duty.source, duty.epoch, copy, standbys, final)

    def owners(self):
        return [self.owner(name) for name in MOVING]

    async def site(self, *words, status=0):
        ran = await self["n2"].sundog("site", *words, "--json")
        assert ran.status == status, ran.out
        return ran.json()


def run_on_two_sites(tmp_path, scene, source=SOURCE):
    async def play(cluster):
        await cluster.until(lambda: cluster.owners() == ["n1"] * 3, 120)
        await cluster.until(lambda: len(cluster.entry("n2", "db").replica.in_step) == 2, 60)
        await scene(cluster)

    run_cluster(tmp_path, source, play, kind=TwoSites)


def column(answer, key):
    return {row["group"]: row[key] for row in answer["groups"]}


def interrupt_after(monkeypatch, is_last):
    """Press Ctrl-C when the reply to such a request arrives."""
    ask = Control.ask

    def ask_and_interrupt(control, **request):
        reply = ask(control, **request)
        if is_last(request):
            raise KeyboardInterrupt
        return reply

    monkeypatch.setattr(Control, "ask", ask_and_interrupt)


def test_switchover_keeps_the_order_and_is_also_the_failback(tmp_path):
    async def scene(cluster):
        plan = await cluster.site("switchover", "west", "--dry-run")
        assert column(plan, "action") == {**dict.fromkeys(MOVING, "move"), "idle": "offline", "local": "stays"}
        assert not (await cluster.site("switchover", "west", status=1))["changed"]
        order = []
        for name in ("db", "web"):
            cluster["n1"].resource(name, "app").during_stop = lambda name=name: order.append(f"stop {name}")
            cluster["n2"].resource(name, "app").during_start = lambda name=name: order.append(f"start {name}")
        assert (await cluster.site("switchover", "west", "--yes"))["changed"]
        assert order == ["stop web", "stop db", "start db", "start web"]
        assert cluster.entry("n2", "db").replica.basis == "final"
        sites = (await cluster.site("list"))["sites"]
        assert (sites["east"]["groups"], set(sites["west"]["groups"])) == (["local"], set(MOVING))
        assert not (await cluster.site("switchover", "west"))["changed"]
        back = await cluster["n3"].sundog("site", "switchover", "east", "--yes")
        assert (back.status, cluster.owners(), cluster.owner("idle")) == (0, ["n1"] * 3, "")

    run_on_two_sites(tmp_path, scene)


def test_switchover_fails_if_an_application_does_not_start(tmp_path):
    async def scene(cluster):
        for name in ("n2", "n3"):
            cluster[name].resource("web", "wiki").start_error = "no licence"
        assert (await cluster.site("switchover", "west", "--yes", status=1))["code"] == "partly-active"
        assert "n1" not in cluster.owners()

    wiki = "wiki: {type: exec, start: /opt/wiki, critical: false}"
    run_on_two_sites(tmp_path, scene, SOURCE.replace("[db], resources: {app", f"[db], resources: {{{wiki}, app", 1))


def test_refused_commands_stop_nothing(tmp_path):
    async def scene(cluster):
        async def refusal(*words):
            return (await cluster.site(*words, "--yes", status=1))["code"]

        assert await refusal("switchover", "north") == "unknown-site"
        assert await refusal("takeover", "west") == "site-answers"
        assert not (await cluster["n2"].ask(op="site-switchover", site="west", nodes={"idle": "n2"}))["ok"]
        with pytest.MonkeyPatch.context() as patches:
            for node in ("n2", "n3"):
                patches.setattr(cluster[node].smf, "problems", {"web": "/opt/web is missing"})
            assert await refusal("switchover", "west") == "site-blocked"
        await cluster["n1"].ask(op="preflight")  # so that the plan is made before n2 is known to lag
        cluster.unreached.add("n2")
        assert await refusal("switchover", "west") == "site-blocked"
        assert [len(cluster["n1"].resource(name, "app").runs) for name in MOVING] == [1, 1, 1]

    run_on_two_sites(tmp_path, scene)


def test_the_cluster_finishes_an_interrupted_switchover(tmp_path, monkeypatch):
    async def scene(cluster):
        interrupt_after(monkeypatch, lambda request: request["op"] == "site-switchover")
        assert (await cluster["n3"].sundog("site", "switchover", "west", "--yes")).status == 1
        cluster["n3"].power_off()
        await cluster.until(lambda: cluster.owners() == ["n2"] * 3)

    run_on_two_sites(tmp_path, scene)


@pytest.mark.parametrize("broken", MOVING)
def test_a_failed_switchover_leaves_no_group_down(tmp_path, broken):
    async def scene(cluster):
        for node in ("n2", "n3"):
            cluster[node].resource(broken, "app").start_error = "no licence"
        await cluster.site("switchover", "west", "--yes", status=1)
        await cluster.until(lambda: all(cluster.owners()) and cluster.owner(broken) == "n1")

    run_on_two_sites(tmp_path, scene)


@pytest.mark.parametrize("has_rebooted", [False, True])
def test_takeover_starts_on_the_newest_copy_and_bounds_the_loss(tmp_path, has_rebooted):
    async def scene(cluster):
        for node in ("n2", "n3"):
            cluster.unreached.add(node)
            await asyncio.sleep(3)
        cluster["n1"].power_off()
        cluster.unreached.clear()
        lost_s = cluster.copies["n1"].created - cluster.copies["n3"].created
        for node in ("n2", "n3") if has_rebooted else ():
            cluster[node].power_off()
            cluster.boot_node(cluster[node])
            await cluster[node].status()
        shown = await cluster["n2"].sundog("site", "takeover", "west", "--dry-run")
        assert shown.status == 0 and "split brain" in shown.out, shown
        assert cluster["n2"].run.node.leader is None
        if has_rebooted:
            assert [duty.role for duty in cluster.duty_lists["n3"].duties] == [ReplicaRole.NONE]
        done = await cluster.site("takeover", "west", "--yes")
        assert 0 < lost_s <= column(done, "loss")["db"]["at_most_s"]
        assert (cluster.owners(), cluster.owner("idle")) == (["n3", "n3", "n2"], "")
        cluster.boot_node(cluster["n1"])
        await cluster.until(lambda: "n1" in cluster.entry("n2", "db").replica.following, 60)
        await cluster.site("switchover", "east", "--yes")

    run_on_two_sites(tmp_path, scene)


def test_takeover_continues_after_an_interruption_at_each_change(tmp_path, monkeypatch):
    def is_change(request):
        """Every attempt begins with the operation `site-takeover`, which only names its author."""
        return "by" in request and not request.get("dry_run") and request["op"] != "site-takeover"

    async def scene(cluster):
        cluster["n1"].power_off()
        interrupt_after(monkeypatch, is_change)
        for _ in ("quorum", *MOVING):
            assert (await cluster.site("takeover", "west", "--yes", status=1))["code"] == "interrupted"
        assert not (await cluster.site("takeover", "west", "--yes"))["changed"]
        assert [len(cluster["n2"].resource(name, "app").runs) for name in MOVING] == [1, 1, 1]
        incidents = (await cluster["n2"].ask(op="incidents"))["incidents"]
        assert len([one for one in incidents if one.get("takeover")]) == 1

    run_on_two_sites(tmp_path, scene)


def test_takeover_with_quorum_stands_in_for_a_lost_fence_device(tmp_path):
    async def scene(cluster):
        cluster["n1"].fence_device_answers = False
        cluster["n1"].power_off()
        assert (await cluster.site("takeover", "east", "--yes", status=1))["code"] == "site-down"
        assert not (await cluster.site("takeover", "west", status=1))["changed"]
        assert "force" not in await cluster.site("takeover", "west", "--yes")
        assert cluster.owners() == ["n2"] * 3

    run_on_two_sites(tmp_path, scene, WITH_MAJORITY_IN_THE_WEST)


def test_takeover_restarts_the_groups_of_a_site_that_has_lost_quorum(tmp_path):
    async def scene(cluster):
        await cluster.site("switchover", "west", "--yes")
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster["n2"].resets)
        cluster.boot_node(cluster["n2"])
        await cluster["n2"].status()
        await cluster.site("takeover", "west", "--yes")
        assert all(cluster.owners()) and cluster.owner("db") == "n2"

    run_on_two_sites(tmp_path, scene)


def test_takeover_loses_no_more_than_was_confirmed(tmp_path, monkeypatch):
    async def scene(cluster):
        cluster.unreached.add("n2")
        await asyncio.sleep(3)
        cluster["n1"].power_off()
        monkeypatch.setattr(site_plans, "confirm", lambda *_: cluster.copies.update(n3=CopyReport(CopyState.NONE)))
        await cluster.site("takeover", "west", status=1)
        assert not cluster.owner("db")
        await cluster.site("takeover", "west", "--yes")
        assert cluster.owners() == ["n2"] * 3

    run_on_two_sites(tmp_path, scene)


def test_takeover_leaves_the_groups_of_a_third_site_alone(tmp_path):
    async def scene(cluster):
        assert (await cluster["n2"].sundog("group", "move", "web", "--node", "n3")).status == 0
        cluster["n1"].power_off()
        await cluster.site("takeover", "west", "--yes")
        assert cluster.owners() == ["n2", "n2", "n3"]

    run_on_two_sites(tmp_path, scene, WITH_MAJORITY_IN_THE_WEST.replace("3], site: west", "3], site: north"))


def test_takeover_starts_a_manual_group_after_the_only_survivor_has_rebooted(tmp_path):
    async def scene(cluster):
        assert (await cluster["n2"].sundog("group", "online", "idle")).status == 0
        assert (await cluster["n2"].sundog("group", "offline", "web")).status == 0
        await asyncio.sleep(1)
        for machine in cluster.machines:
            machine.power_off()
        cluster.boot_node(cluster["n2"])
        await cluster["n2"].status()
        await cluster.site("takeover", "west", "--yes")
        assert cluster["n2"].active_groups() == ["cache", "db", "idle"]

    run_on_two_sites(tmp_path, scene)


def test_a_switchover_needs_the_right_to_manage_the_whole_cluster():
    check_permission("ann", Rights(read=True), "site-plan", {"site": "west"})
    with pytest.raises(Denied):
        check_permission("ann", Rights(read=True, groups=frozenset(MOVING)), "site-switchover", {"site": "west"})


@pytest.mark.parametrize(("source", "needs_wan"), [(SOURCE, True), (WITH_MAJORITY_IN_THE_WEST, False)], ids=["0", "2"])
def test_switchover_warns_of_a_site_with_too_few_votes(tmp_path, source, needs_wan):
    async def scene(cluster):
        plan = await cluster.site("switchover", "west", "--dry-run")
        assert any("WAN" in risk for risk in plan["risks"]) == needs_wan
        assert not (await cluster.site("switchover", "east", "--dry-run"))["risks"]

    run_on_two_sites(tmp_path, scene, source)


def test_a_first_start_that_waits_for_a_pool_suggests_no_takeover(tmp_path):
    async def scene(cluster):
        cluster.copies["n2"] = CopyReport()
        await asyncio.sleep(40)
        problems = (await cluster["n1"].sundog("status", "--json")).json()["problems"]
        (remedy,) = (one["remedy"] for one in problems if one["code"] == "group-down" and one["group"] == "db")
        assert "--accept-loss" not in remedy
        assert "east, west" in (await cluster.site("switchover", "n2", status=1))["remedy"]

    run_cluster(tmp_path, SOURCE, scene, kind=TwoSites)
