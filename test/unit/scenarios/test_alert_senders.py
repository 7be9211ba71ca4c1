"""Alerts arrive once and are resolved, even if the node that should send them cannot. Two nodes and a witness vote."""

from asyncio import sleep
from concurrent.futures import Executor, Future
from pathlib import Path

import pytest

from sundog.alert import PING
from sundog.monitord.health_state import BAD, ProbeResult
from virtual.cluster import run_cluster
from virtual.shapes import WITNESS, build_nodes, without_private_link

pytestmark = pytest.mark.full

#: Restarts and failovers are off, so that a failure persists.
GROUPS = """
groups:
  web:
    nodes: [n1, n2]
    recovery: {restarts: 0, moves: 0}
    resources:
      app: {type: exec, start: /opt/app, probe: /opt/probe, watch: {every: 3s}}
alerts:
  ops: {type: command, run: /opt/notify}
  alive: {type: command, run: /opt/ping, ping: 5s}
"""
SOURCE = without_private_link(build_nodes(2, WITNESS, timeout_s=10)) + GROUPS
WITHIN_S = 240


class SerialExecutor(Executor):
    """Replaces the real threads of `sundog alert test`."""

    def submit(self, function, *arguments):
        future = Future()
        future.set_result(function(*arguments))
        return future


@pytest.fixture(autouse=True)
def send_tests_serially(monkeypatch):
    monkeypatch.setattr("sundog.alertd.alert_tests.ThreadPoolExecutor", lambda workers: SerialExecutor())


def play(tmp_path, scene):
    async def begin(cluster):
        await cluster.until(cluster.is_online, 60)
        await sleep(10)
        assert (await cluster["n1"].ask(op="alerts"))["senders"] == {"n1": "ok", "n2": "ok"}
        await scene(cluster)

    run_cluster(tmp_path, SOURCE, begin)


async def await_opened(cluster, code):
    """Return the first mail about the problem with this code, or about an incident if `code` is None."""

    def find():
        alerts = (mail for mail in cluster.mailbox if mail.message.kinds not in ((), (PING,)))
        return next((mail for mail in alerts if (mail.message.problem or {}).get("code") == code), None)

    await cluster.until(find, WITHIN_S)
    return find()


async def check_resolved_once(cluster, *opened):
    def list_states(first):
        return [mail.message.resolved for mail in cluster.mailbox if mail.message.key == first.message.key]

    await cluster.until(lambda: all(any(list_states(mail)) for mail in opened), WITHIN_S)
    await sleep(30)  # longer than any node waits for its turn
    assert not any(alert["waiting"] for alert in (await cluster["n1"].ask(op="alerts"))["alerts"])
    assert [list_states(mail) for mail in opened] == [[False, True]] * len(opened)


async def send_test(machine):
    return await machine.sundog("alert", "test", "ops", "--file", Path(machine.paths.etc, "cluster.yaml"))


async def find_ping_senders(cluster):
    count = len(cluster.mailbox)
    await sleep(12)
    return {mail.sender for mail in cluster.mailbox[count:] if mail.message.kinds == (PING,)}


async def find_hung_senders(machine):
    return {problem["node"] for problem in (await machine.status())["problems"] if problem["code"] == "alertd-down"}


def test_witness_failure_and_recovery_are_alerted_by_default(tmp_path):
    async def scene(cluster):
        cluster.device("w1").error = "connection refused"
        opened = await await_opened(cluster, "vote-lost")
        assert opened.message.subject.startswith("WARNING: [shop] witness w1 has no vote")
        cluster.device("w1").repair()
        await check_resolved_once(cluster, opened)

    play(tmp_path, scene)


def test_the_other_node_sends_and_pings_while_the_leaders_alertd_hangs(tmp_path):
    async def scene(cluster):
        leader, follower = sorted(cluster.machines, key=lambda machine: machine.name != machine.run.node.leader)
        assert await find_ping_senders(cluster) == {leader.name}
        leader.alertd.stop()
        cluster["n1"].check_results["web.app"] = ProbeResult(BAD, "it is broken")
        down = await await_opened(cluster, None)
        silent = await await_opened(cluster, "alertd-down")
        assert down.sender == silent.sender == follower.name
        assert down.message.subject.startswith("CRITICAL: [shop] ") and "down" in down.message.kinds
        assert await find_hung_senders(leader) == await find_hung_senders(follower) == {leader.name}
        assert await find_ping_senders(cluster) == {follower.name}
        tested = await send_test(leader)
        assert tested.status == 0 and f"alertd does not work on {leader.name}" in tested.err, tested
        leader.alertd.resume()
        cluster["n1"].check_results.clear()
        await check_resolved_once(cluster, down, silent)

    play(tmp_path, scene)


def test_the_pings_stop_and_a_test_fails_while_every_alertd_hangs(tmp_path):
    async def scene(cluster):
        for machine in cluster.machines:
            machine.alertd.stop()
        tested = await send_test(cluster["n1"])
        assert tested.status == 1 and "no real alert would" in tested.out, tested
        for _ in range(4):
            assert not await find_ping_senders(cluster)
        for machine in cluster.machines:
            assert await find_hung_senders(machine) == {"n1", "n2"}
        for machine in cluster.machines:
            machine.alertd.resume()
        assert await find_ping_senders(cluster)

    play(tmp_path, scene)
