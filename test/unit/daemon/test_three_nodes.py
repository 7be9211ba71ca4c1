"""Three complete coordinators in virtual time."""

import asyncio
import os
import time

from sundog.message_codec import restore
from sundog.messages import msg
from virtual.three_nodes import ThreeNodes, run_on_three_nodes


def test_group_starts_on_its_preferred_node_and_every_node_reports_it(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        for machine in cluster.machines:
            await cluster.until(lambda machine=machine: cluster.entry(machine.name).state == "online")
            status = (await machine.ask(op="status"))["status"]
            assert (status["groups"]["web"]["owner"], status["groups"]["web"]["state"]) == ("n1", "online")
            assert {node["state"] for node in status["nodes"].values()} == {"up"}
            assert (await machine.ask(op="explain", group="web"))["explain"]["owner"] == "n1"
        assert cluster["n1"].deadline.at is not None
        assert cluster["n2"].deadline.at is None

    run_on_three_nodes(tmp_path, scene)


def test_every_node_explains_placement_with_the_leaders_knowledge(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        cluster["n2"].smf.problems = {"web": "data: no such\n pool"}
        await cluster.until(lambda: cluster.owner() == "n1" and cluster["n3"].run.node.leader is not None)
        leader = cluster["n3"].run.node.leader
        wanted = [{"node": "n1", "verdict": "chosen"}, {"node": "n2", "verdict": "data: no such pool"}]
        node = cluster[leader].run.node
        loop = asyncio.get_running_loop()
        await cluster.until(lambda: node.explain(loop.time(), "web").candidates[1].verdict != "fits")
        for machine in cluster.machines:
            explanation = (await machine.ask(op="explain", group="web"))["explain"]
            assert (explanation["seen_by"], explanation["candidates"][:2]) == (leader, wanted)

    run_on_three_nodes(tmp_path, scene)


def test_lost_datalink_is_reported_before_the_next_preflight(tmp_path):
    """The preflight may be busy reading all disks of the host."""

    async def scene(cluster: ThreeNodes) -> None:
        two = cluster["n2"]
        await cluster.until(lambda: cluster.owner() == "n1")
        two.smf.pools_answer.clear()
        two.run.readiness.start_preflight()
        two.smf.network = {"web": "ip: interface net1 is failed"}
        assert await two.ask(op="network") == {"ok": True}
        await cluster.until(lambda: "web" in two.run.node.not_ready)
        two.smf.network = {}
        two.smf.pools_answer.set()
        await cluster.until(lambda: two.run.readiness.not_ready == {"web": "ip: interface net1 is failed"})
        two.run.readiness.start_preflight()
        await cluster.until(lambda: "web" not in two.run.node.not_ready)

    run_on_three_nodes(tmp_path, scene)


def test_restored_datalink_is_reported_before_the_next_preflight(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon._readiness.standby_readiness.PREFLIGHT_INTERVAL_S", 3600.0)
    monkeypatch.setattr("sundog.daemon._readiness.standby_readiness._FIRST_PREFLIGHT_DELAY_S", 3600.0)

    async def scene(cluster: ThreeNodes) -> None:
        two = cluster["n2"]
        await cluster.until(lambda: cluster.owner() == "n1")
        for network in ({"web": "ip: interface net1 is failed"}, {}):
            two.smf.network = network
            await two.ask(op="network")
            await cluster.until(lambda wanted=network: two.run.readiness.not_ready == wanted)

    run_on_three_nodes(tmp_path, scene)


def test_switchover_can_be_requested_on_any_node(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        await cluster.until(lambda: cluster.entry("n3").state == "online")
        assert (await cluster["n3"].ask(op="request", request="move", group="web", node="n2"))["ok"]
        await cluster.until(lambda: cluster.owner() == "n2")

    run_on_three_nodes(tmp_path, scene)


def test_every_node_reports_the_resources_of_an_offline_group_as_disabled(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        assert (await cluster["n1"].ask(op="request", request="offline", group="web"))["ok"]
        for machine in cluster.machines:
            await cluster.until(lambda machine=machine: cluster.entry(machine.name).state == "offline")
            assert (await machine.ask(op="status"))["status"]["groups"]["web"]["resources"] == {"app": "disabled"}

    run_on_three_nodes(tmp_path, scene)


def test_group_fails_over_after_a_power_cut_and_the_node_rejoins_without_it(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        await cluster.until(lambda: cluster.entry("n2").state == "online")
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.owner() in ("n2", "n3"))
        cluster["n1"].boot()
        await cluster.until(
            lambda: (
                "n1" in cluster["n2"].run.node.ledger.members
                and cluster["n2"].run.node.ledger.members["n1"].joined
                and cluster["n2"].run.node.ledger.members["n1"].boot_id == cluster["n1"].run.boot.boot_id
            )
        )
        assert cluster.owner() in ("n2", "n3")

    run_on_three_nodes(tmp_path, scene)


def test_wall_clock_steps_on_all_nodes_move_no_group(tmp_path):
    step_s = [0.0]

    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        await cluster.until(lambda: cluster.entry("n1").state == "online")
        for _ in range(3):
            step_s[0] += 3600.0
            for machine in cluster.machines:
                machine.clock.step(3600.0)
            jumped_at = asyncio.get_running_loop().time()
            for machine in cluster.machines:
                journal = machine.run.journal
                await cluster.until(
                    lambda journal=journal: (
                        sum(one["code"] == "CLOCK-JUMPED" for one in journal.last(1000)) == step_s[0] / 3600
                    )
                )
            await cluster.until(lambda at=jumped_at: (cluster["n1"].run.node.lease_until or 0) > at + 0.8)
        assert cluster.owner() == "n1"
        assert cluster.entry("n1").epoch == 1

    run_on_three_nodes(tmp_path, scene)


def test_pause_of_the_test_process_does_not_expire_a_lease(tmp_path):
    """All scenes rely on this on a loaded machine."""

    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"].run
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        time.sleep(2.1)
        lease_until = one.node.lease_until
        await cluster.until(lambda: (one.node.lease_until or 0) > lease_until + 0.5)
        assert (cluster.owner(), cluster.entry("n1").epoch) == ("n1", 1)
        assert "CLOCK-JUMPED" not in [entry["code"] for entry in one.journal.last(1000)]

    run_on_three_nodes(tmp_path, scene)


def test_restarted_daemon_adopts_its_running_groups(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        await cluster.until(lambda: cluster.entry("n1").state == "online")
        cluster["n1"].kill()
        cluster["n1"].start()
        await cluster.until(
            lambda: cluster["n2"].run.node.last_heard_by_link("n1") != {} and cluster["n1"].deadline.at is not None
        )
        for machine in cluster.machines:
            await cluster.until(lambda machine=machine: cluster.entry(machine.name).owner == "n1")
        assert cluster.owner() == "n1"
        assert cluster.entry("n1").epoch == 1

    run_on_three_nodes(tmp_path, scene)


def test_new_configuration_becomes_active_on_every_node(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(
            lambda: (
                cluster["n2"].run.node.ledger.groups.get("web") is not None and cluster.entry("n2").state == "online"
            )
        )
        refused = await cluster["n2"].ask(op="apply", source=cluster.text("/bin/false"), files={})
        assert (refused["ok"], "offline" in refused["remedy"]) == (False, True)
        new = cluster.text() + "  db:\n    nodes: [n2, n3]\n    resources:\n      app: {type: task, start: /bin/true}\n"
        reply = await cluster["n2"].ask(op="apply", source=new, files={})
        assert reply["ok"], reply
        await cluster.until(lambda: cluster.owner("db") == "n2")
        for machine in cluster.machines:
            await cluster.until(lambda machine=machine: machine.run.daemon.rollout.cluster.source == new)
            with open(os.path.join(machine.paths.etc, "cluster.yaml")) as file:
                assert file.read() == new
        assert cluster.owner() == "n1"

    run_on_three_nodes(tmp_path, scene)


def test_invalid_configuration_is_refused_with_its_location(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        reply = await cluster["n2"].ask(op="apply", source=cluster.text().replace("groups:", "gruops:"), files={})
        assert not reply["ok"]
        assert "cluster.yaml:" in reply["error"]

    run_on_three_nodes(tmp_path, scene)


def test_accept_failures_are_logged_once_and_do_not_end_the_daemon(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"]
        loop = asyncio.get_running_loop()
        await cluster.until(lambda: cluster.owner() == "n1")
        cluster.allows_crashes = True
        for _ in range(3):
            one.run._handle_loop_exception(
                loop,
                {
                    "message": "socket.accept() out of system resource",
                    "socket": None,
                    "exception": OSError(24, "Too many open files"),
                },
            )
        assert not one.run.ended.is_set()
        assert [entry["code"] for entry in one.run.journal.last(1000)].count("ACCEPT-FAILED") == 1
        one.run._handle_loop_exception(
            loop, {"message": "a task of the daemon", "exception": OSError(24, "Too many open files")}
        )
        await cluster.until(lambda: one.task.done())

    run_on_three_nodes(tmp_path, scene)


def test_reason_of_a_standby_reaches_every_node_with_its_id(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        cluster["n2"].smf.network = {"web": msg("no link")}
        await cluster["n2"].ask(op="network")
        await asyncio.sleep(2.0)
        for machine in cluster.machines:
            explanation = restore(await machine.ask(op="explain", group="web", message_ids=[]))["explain"]
            assert explanation["candidates"][1]["verdict"].template == "no link"

    run_on_three_nodes(tmp_path, scene)
