"""Complete daemons that receive SIGTERM at awkward moments."""

import asyncio

from sundog.errors import SundogError
from virtual import threads
from virtual.three_nodes import ThreeNodes, run_on_three_nodes


def test_node_shuts_down_gracefully_while_a_pool_hangs_and_smf_is_slow(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        node = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        node.smf.pools_answer.clear()
        node.smf.disabled = [SundogError("svcprop does not answer"), True]
        node.run.readiness.start_preflight()
        node.terminate()
        await cluster.until(lambda: node.deadline.stop.at is not None)
        assert node.runs()
        await cluster.until(lambda: node.task.done())
        assert node.task.result() == 0 and node.deadline.at is None
        assert node.smf.pools_answer.is_set(), "the command that hangs is ended with the daemon"
        await cluster.until(lambda: cluster.owner() in ("n2", "n3"))

    run_on_three_nodes(tmp_path, scene)


def test_restarted_coordinator_leaves_no_shutdown_deadline(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        node = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        node.terminate()
        await cluster.until(lambda: node.task.done())
        await cluster.until(lambda: node.deadline.stop.at is None)
        assert node.runs() and node.deadline.lease.at is not None

    run_on_three_nodes(tmp_path, scene)


def test_daemon_that_is_stopped_during_its_start_first_finds_its_active_groups(tmp_path):
    """With `svcadm disable` right after a crash, no group is known to run yet, so failfast could be
    disarmed wrongly.
    """

    async def scene(cluster: ThreeNodes) -> None:
        node = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        node.kill()
        answers = threads.Event()
        states = node.smf.states
        node.smf.states = lambda: (answers.wait(10), states())[1]
        node.smf.disabled = [True]
        node.start()
        await cluster.until(lambda: hasattr(node.run, "daemon"))
        node.terminate()
        await asyncio.sleep(0.1)
        assert node.deadline.lease.at is not None and not node.task.done()
        answers.set()
        await cluster.until(lambda: node.task.done())
        assert not node.runs() and node.deadline.lease.at is None

    run_on_three_nodes(tmp_path, scene)
