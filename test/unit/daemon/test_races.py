"""Events that arrive at an awkward moment, on whole coordinators with monitord."""

import asyncio

from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from virtual import threads
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES

SOURCE = SHAPES["three nodes"]


async def wait_for_groups(cluster):
    await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("db", "n3"))
    await cluster.until(
        lambda: all(len(one.run.node.ledger.members) == len(cluster.machines) for one in cluster.machines)
    )


def test_check_that_fails_while_smf_runs_the_stop_method_starts_no_recovery(tmp_path):
    async def scene(cluster):
        await wait_for_groups(cluster)
        await asyncio.sleep(15)
        three = cluster["n3"]
        server = three.resource("db", "server")
        server.stop_s = 25.0
        failed_checks = []

        def check():
            if server.is_whole:
                return ProbeResult(GOOD)
            failed_checks.append(cluster.scheduler.now)
            return ProbeResult(BAD, "it is down")

        three.check_results["db.server"] = check
        three.smf.end_processes("db", "server")
        await asyncio.sleep(30)
        assert len(failed_checks) > 1 and "RESOURCE-ILL" not in three.codes()
        assert [method for method, _ in server.runs] == ["start", "stop", "start"]

    run_cluster(tmp_path, SOURCE, scene)


def test_first_crash_counts_in_a_group_that_started_before_its_first_poll(tmp_path):
    async def scene(cluster):
        await wait_for_groups(cluster)
        two = cluster["n2"]
        may_answer = threads.Event()
        read_states = two.smf.states
        two.smf.states = lambda: may_answer.wait() and read_states()
        new = "  mail: {nodes: [n2, n1], recovery: {restarts: 0}, resources: {mta: {type: exec, start: /opt/mta}}}\n"
        assert (await two.ask(op="apply", source=cluster.source + new, files={}))["ok"]
        await cluster.until(lambda: cluster.is_online("mail", "n2"))
        may_answer.set()
        await asyncio.sleep(2)
        two.smf.end_processes("mail", "mta")
        await cluster.until(lambda: cluster.is_online("mail", "n1"))
        assert [method for method, _ in two.resource("mail", "mta").runs].count("start") == 1

    run_cluster(tmp_path, SOURCE, scene)


def test_restart_between_a_change_of_timing_and_its_rollback_is_not_taken_for_a_manual_edit(tmp_path):
    async def scene(cluster):
        await wait_for_groups(cluster)
        one, two, _ = cluster.machines
        two.smf.definition_s = 30.0
        for source in (cluster.source.replace("timeout: 4s", "timeout: 5s"), cluster.source):
            asyncio.ensure_future(one.ask(op="apply", source=source, files={}))
            await asyncio.sleep(1)
        assert two.run.node.ledger.config_version == 3
        two.smf.definition_s = 0.0
        two.kill()
        await asyncio.sleep(3)
        assert two.run.node.cluster.source == cluster.source and "CONFIG-NOT-TAKEN" not in two.codes()

    run_cluster(tmp_path, SOURCE, scene)
