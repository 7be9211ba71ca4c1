"""An idle coordinator wakes once a second and for messages, and still reacts in time."""

import asyncio

import pytest

from sundog.daemon.tasks import Alarm
from virtual.cluster import run_cluster
from virtual.process import run_in_virtual_time
from virtual.shapes import SHAPES

RARE_HEARTBEATS = SHAPES["three nodes"].replace("timeout: 4s", "timeout: 60s")
#: Iterations of the event loop that follow each other within this time count as one wake-up.
SAME_WAKEUP_S = 0.01
#: 60 for the periodic tasks, 30 for monitord's keepalives, up to 40 for heartbeats, and the rest for rarer work.
MAX_WAKEUPS_PER_MINUTE = 165


def record_iterations(machine):
    loop = machine.coordinator.loop
    run_once = loop._run_once
    times = []

    def record_and_run():
        times.append(loop.time())
        run_once()

    loop._run_once = record_and_run
    return times


def problem_codes(machine):
    """Return the result of the last assessment. A status request would cause a new one."""
    return [problem.code for problem in machine.run.daemon.board.latest.problems]


async def settle(cluster):
    await cluster.until(lambda: cluster.is_online("web", "n1"), 120)
    await asyncio.sleep(20)
    assert not any(map(problem_codes, cluster.machines))


def test_idle_leader_and_followers_rarely_wake(tmp_path):
    async def scene(cluster):
        await settle(cluster)
        for machine in cluster.machines:
            machine.run.daemon.secrets._has_secrets.set()
        await asyncio.sleep(1)
        iterations = {machine.name: record_iterations(machine) for machine in cluster.machines}
        await asyncio.sleep(60)
        wakeups = {
            node: sum(later - earlier > SAME_WAKEUP_S for earlier, later in zip(times, times[1:]))
            for node, times in iterations.items()
        }
        assert all(60 <= count <= MAX_WAKEUPS_PER_MINUTE for count in wakeups.values()), wakeups

    run_cluster(tmp_path, RARE_HEARTBEATS, scene)


def test_unlogged_problem_of_an_idle_follower_reaches_the_other_in_time(tmp_path):
    async def scene(cluster):
        await settle(cluster)
        source, other = (machine for machine in cluster.machines if machine.run.node.leader != machine.name)
        assessed = source.run.daemon.board.latest
        await cluster.until(lambda: source.run.daemon.board.latest is not assessed)
        source.run.daemon.identity_problem = "the key file is missing"
        await cluster.until(lambda: other.run.daemon.board.current_reports()[source.name].problems, 1.2)

    run_cluster(tmp_path, RARE_HEARTBEATS, scene)


@pytest.mark.parametrize(("delays_s", "busy_s", "woken_s"), [((5, 2), 0, 2), ((2, 5), 0, 2), ((2,), 3, 3)])
def test_alarm_wakes_once_at_the_earliest_time(delays_s, busy_s, woken_s):
    async def scene():
        loop = asyncio.get_running_loop()
        began_at = loop.time()
        alarm = Alarm(loop)
        for delay_s in delays_s:
            alarm.set(began_at + delay_s)
        await asyncio.sleep(busy_s)
        await alarm.wait()
        assert loop.time() - began_at == pytest.approx(woken_s, abs=0.01)
        alarm.set(began_at + 9)
        await alarm.wait()
        assert loop.time() - began_at == pytest.approx(9, abs=0.01)

    run_in_virtual_time(scene())
