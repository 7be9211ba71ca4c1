"""Whole daemons that are asked to end at awkward moments."""

import asyncio
import threading

from sundog.errors import SundogError
from unit.daemon.test_three import Three, play


def test_a_node_is_stopped_in_an_orderly_way_while_a_pool_hangs_and_smf_is_slow_to_answer(tmp_path):
    async def scene(cluster: Three) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        one.smf.pools_answer.clear()
        one.smf.disabled = [SundogError("svcprop does not answer"), True]
        one.run.readiness.look()
        one.run._asked_to_end()
        await cluster.until(lambda: one.deadline.stop.at is not None)
        assert one.runs()
        await cluster.until(lambda: one.task.done())
        assert one.task.result() == 0 and one.deadline.at is None
        assert one.smf.pools_answer.is_set(), "the command that hangs is ended with the daemon"
        await cluster.until(lambda: cluster.owner() in ("n2", "n3"))

    play(tmp_path, 100, scene)


def test_a_coordinator_that_is_only_restarted_leaves_no_deadline_for_a_shutdown(tmp_path):
    async def scene(cluster: Three) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        one.run._asked_to_end()
        await cluster.until(lambda: one.task.done())
        await cluster.until(lambda: one.deadline.stop.at is None)
        assert one.runs() and one.deadline.lease.at is not None

    play(tmp_path, 110, scene)


def test_a_daemon_that_is_asked_to_end_while_it_begins_learns_first_what_runs_here(tmp_path):
    """svcadm disable right after a crash: nothing is known to run yet, and failfast would be disarmed over it."""

    async def scene(cluster: Three) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        await one.kill()
        answers = threading.Event()
        states = one.smf.states
        one.smf.states = lambda: (answers.wait(10), states())[1]
        one.smf.disabled = [True]
        one.start()
        await cluster.until(lambda: hasattr(one.run, "daemon"))
        one.run._asked_to_end()
        await asyncio.sleep(0.1)
        assert one.deadline.lease.at is not None and not one.task.done()
        answers.set()
        await cluster.until(lambda: one.task.done())
        assert not one.runs() and one.deadline.lease.at is None

    play(tmp_path, 140, scene)
