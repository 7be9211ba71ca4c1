"""The shutdown of a coordinator at SMF's request, and the deadlines that failfast has afterwards."""

import asyncio
import os
from types import SimpleNamespace
from typing import Any

import pytest

from sundog.config.model import Protection, Timing
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.messages.effects import SetDeadline
from sundog.daemon.effect_handlers import EffectRunner
from sundog.daemon.handover import move_groups_at_shutdown
from sundog.daemon.handover.graceful_shutdown import shut_down_gracefully
from sundog.errors import SundogError
from sundog.fmris import fmri_of
from sundog.units import Unit
from unit.daemon.fake_manager import parse_status
from virtual import threads, three_nodes
from virtual.machine import Machine
from virtual.three_nodes import ThreeNodes, run_on_three_nodes, wait_until_online

pytestmark = pytest.mark.slow


class FakeComponents:
    """Stands in for the components that the daemon stops and disarms: group execution and failfast."""

    def __init__(self, active: tuple[str, ...]) -> None:
        self._active = active
        self.shutting_down = SimpleNamespace(is_set=lambda: False)
        self.leases: list[float | None] = []
        self.stops: list[float | None] = []
        self.set, self.set_shutdown_deadline = self.leases.append, self.stops.append

    def active(self) -> tuple[str, ...]:
        return self._active

    async def stop_all(self) -> None:
        """Do nothing: whatever is active cannot be stopped."""

    boot_id = "b"
    enforced_at = None
    ledger = Ledger()
    timing = Timing()
    protection = Protection()
    voting = SimpleNamespace(electorate=lambda: ())
    nodes = ("n1",)
    groups = {}
    handle_answer = None
    handle_reply = None

    @staticmethod
    def time() -> float:
        return 0.0

    async def wait_for_acknowledgement(self, within_s: float) -> None:
        """Return at once."""


def shut_down_with_late_lease(unsure: bool, active: tuple[str, ...] = ()) -> FakeComponents:
    """Shut down a daemon whose lease ends at 5, grant it another lease, and return what failfast has received."""
    parts: Any = FakeComponents(active)
    components = dict.fromkeys(
        ("group_runner", "deadline", "failfast_settings", "node", "boot", "loop", "cluster"), parts
    )
    daemon = SimpleNamespace(name="n1", is_shutting_down=False, **components)
    effects = EffectRunner(daemon, parts, parts)
    effects.handlers[SetDeadline](SetDeadline(5.0))
    asyncio.run(shut_down_gracefully(daemon, effects, SimpleNamespace(may_exist=unsure)))
    effects.handlers[SetDeadline](SetDeadline(9.0))
    return parts


def test_lease_after_all_groups_have_stopped_does_not_arm_failfast() -> None:
    parts = shut_down_with_late_lease(unsure=False)
    assert (parts.leases, parts.stops) == ([5.0, None], [None])


def test_failfast_stays_armed_while_unknown_groups_may_be_active() -> None:
    """The vote file was lost, so a pool may be imported although all instances are disabled."""
    parts = shut_down_with_late_lease(unsure=True)
    assert (parts.leases, parts.stops) == ([5.0], [None])


def test_failfast_stays_armed_while_a_group_is_active() -> None:
    """An operator may just have confirmed its unproven stop, but its pool is still imported."""
    assert shut_down_with_late_lease(unsure=False, active=("web",)).leases == [5.0, 9.0]


def test_node_with_a_lost_vote_file_keeps_its_lease_deadline_at_shutdown(tmp_path: Any) -> None:
    """A failed start has left its pool imported, and there is no leader from which the node could learn that."""

    async def scene(cluster: ThreeNodes) -> None:
        node = await wait_until_online(cluster, "n1")
        for machine in cluster.machines:
            machine.kill()
        node.smf.now = dict.fromkeys(node.smf.now, parse_status("disabled"))
        os.unlink(os.path.join(node.paths.var, "ledger"))
        await asyncio.sleep(0.05)  # the last message of the daemon that was killed
        standing = node.deadline.lease.at
        node.smf.disabled = [True]
        node.start()
        await cluster.until(lambda: hasattr(node.run, "begun") and node.run.begun.is_set())
        node.terminate()
        await cluster.until(lambda: node.task is not None and node.task.done())
        assert standing is not None and node.deadline.lease.at == standing

    run_on_three_nodes(tmp_path, scene)


def test_daemon_that_fails_to_start_leaves_no_shutdown_deadline(tmp_path: Any) -> None:
    """SMF starts no other daemon that would clear the deadline, so the host would be reset although nothing
    runs on it.
    """

    async def scene(cluster: ThreeNodes) -> None:
        node = await wait_until_online(cluster, "n3")
        node.kill()
        go = threads.Event()

        def fails() -> Any:
            go.wait(5)
            raise SundogError("'svcs' failed with status 1")

        node.smf.disabled = [True]
        node.start()
        node.smf.states = fails  # type: ignore[method-assign]
        await cluster.until(lambda: hasattr(node.run, "daemon"))
        node.terminate()
        await cluster.until(lambda: node.deadline.stop.at is not None)
        go.set()
        await cluster.until(lambda: node.task is not None and node.task.done())
        assert node.task is not None and isinstance(node.task.exception(), SundogError)
        assert node.deadline.lease.at is None and node.deadline.stop.at is None

    run_on_three_nodes(tmp_path, scene)


def test_restart_clears_its_deadline_although_failfast_was_briefly_unavailable(tmp_path: Any) -> None:
    """pkg update restarts both daemons. If the next coordinator cannot start, nothing else clears the deadline."""

    async def scene(cluster: ThreeNodes) -> None:
        node = await wait_until_online(cluster, "n3")
        lost = []

        def is_lost(datagram: bytes) -> bool:
            if datagram.startswith(b"stop") and datagram.endswith(b"none") and not lost:
                lost.append(datagram)
                return True
            return False

        node.failfast.ignores = is_lost
        node.terminate()
        await cluster.until(lambda: node.task is not None and node.task.done())
        assert lost and node.deadline.stop.at is None

    run_on_three_nodes(tmp_path, scene)


_FENCE = "fence:\n" + "".join(f"  n{number}: [{{{{type: manual}}}}]\n" for number in (1, 2, 3))
_GROUPS = ("web", "db", "mail", "files")
_MORE = "".join(
    f'  {name}:\n    nodes: [n1, n2, n3]\n    resources:\n      app: {{{{type: task, start: "{{start}}"}}}}\n'
    for name in _GROUPS[1:]
)


async def disable_coordinator(cluster: ThreeNodes, node: Machine, by: str = "") -> None:
    """Run `svcadm disable coordinator`, and check that the node leaves nothing for which it would have to be fenced."""
    node.smf.disabled = [True]
    node.terminate()
    await cluster.until(lambda: node.task is not None and node.task.done(), 10)
    assert not any(map(node.runs, _GROUPS)) and node.deadline.lease.at is None
    other = next(machine for machine in cluster.machines if machine.name == by or not by and machine is not node).run
    await cluster.until(lambda: not other.node.ledger.members[node.name].joined)
    assert not other.node.ledger.groups_assigned_to(node.name, node.run.boot.boot_id)


def test_group_without_a_standby_is_stopped_and_recorded_at_shutdown(
    tmp_path: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        three_nodes, "SOURCE", three_nodes.SOURCE.replace("nodes: [n1, n2, n3]", "nodes: [n1]") + _FENCE
    )

    async def scene(cluster: ThreeNodes) -> None:
        await disable_coordinator(cluster, await wait_until_online(cluster, "n1"))

    run_on_three_nodes(tmp_path, scene)


@pytest.mark.parametrize("seed", [210, 220])
def test_leader_ends_once_the_ledger_shows_all_its_groups_stopped(
    tmp_path: Any, seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(three_nodes, "SOURCE", three_nodes.SOURCE + _MORE + _FENCE)

    async def scene(cluster: ThreeNodes) -> None:
        await wait_until_online(cluster, "n1")
        leader = cluster["n1"].run.node.leader or ""
        node = cluster[leader]
        for name in _GROUPS:
            await cluster.until(lambda name=name: cluster.owner(name) != "")  # type: ignore[misc]
            await cluster.until(
                lambda name=name: all(  # type: ignore[misc]
                    machine.run.node.ledger.groups.get(name, GroupEntry()).state == "online"
                    for machine in cluster.machines
                )
            )
            await node.ask(op="request", request="move", group=name, node=node.name)
            await cluster.until(
                lambda name=name: (
                    cluster.owner(name) == node.name  # type: ignore[misc]
                    and node.run.node.ledger.groups[name].state == "online"
                )
            )
        await disable_coordinator(cluster, node)

    run_on_three_nodes(tmp_path, scene, seed=seed)


def test_idle_nodes_keep_voting_until_the_last_owner_has_stopped_its_groups(tmp_path: Any) -> None:
    """All hosts are shut down, and one needs longer than its lease to stop its group."""

    async def scene(cluster: ThreeNodes) -> None:
        node = await wait_until_online(cluster, "n1")
        stop = node.smf.stop
        slow = 3 * cluster["n1"].run.cluster.timing.timeout_s

        def disable(units: Any, lasting: bool) -> None:
            threads.sleep(slow)
            stop(units, lasting)

        node.smf.stop = disable  # type: ignore[method-assign]
        for machine in cluster.machines:
            machine.smf.disabled = [True]
            machine.terminate()
        await cluster.until(
            lambda: all(machine.task is not None and machine.task.done() for machine in cluster.machines), slow + 15
        )
        assert not any(machine.resets for machine in cluster.machines) and not cluster.owner()

    run_on_three_nodes(tmp_path, scene)


def test_last_node_keeps_its_group_when_the_others_are_disabled_in_turn(
    tmp_path: Any,
) -> None:
    async def scene(cluster: ThreeNodes) -> None:
        node = await wait_until_online(cluster, "n1")
        for name in ("n2", "n3"):
            await disable_coordinator(cluster, cluster[name], "n1")
        await asyncio.sleep(2.5)  # longer than a lease
        assert cluster.owner() == "n1" and node.deadline.lease.at is not None and node.run.node.leader == "n1"
        node.smf.disabled = [True]
        node.terminate()
        await cluster.until(lambda: node.task is not None and node.task.done())
        assert (
            not cluster.owner()
            and node.deadline.lease.at is None
            and not any(machine.resets for machine in cluster.machines)
        )

    run_on_three_nodes(tmp_path, scene)


def test_shutdown_waits_for_a_group_with_blocking_processes(tmp_path: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(move_groups_at_shutdown, "_FIRST_RETRY_S", 0.3)

    async def scene(cluster: ThreeNodes) -> None:
        node = await wait_until_online(cluster, "n1")
        users = ["process 312 (sh) of ann sits in /tank"]
        node.smf.holders = lambda group, name: users  # type: ignore[method-assign]
        await cluster.until(lambda: len(node.run.node.ledger.members) == len(cluster.machines))
        node.smf.disabled = [True]
        node.terminate()
        await cluster.until(lambda: "END-WAITS" in {entry["code"] for entry in node.run.journal.last(100)})
        assert users[0] in (await node.ask(op="status"))["status"]["host"]["coordinator"] and cluster.owner() == "n1"
        first = node.deadline.stop.at
        await cluster.until(lambda: node.deadline.stop.at != first)  # nothing hangs, so the deadline is extended
        users.clear()
        await cluster.until(lambda: node.task is not None and node.task.done())
        await cluster.until(lambda: cluster.owner() == "n2")
        assert node.deadline.stop.at is None and node.deadline.lease.at is None

    run_on_three_nodes(tmp_path, scene)


def test_svcadm_enable_cancels_a_shutdown_that_waits_for_blocking_processes(tmp_path: Any) -> None:
    async def scene(cluster: ThreeNodes) -> None:
        node = await wait_until_online(cluster, "n1")
        node.smf.holders = lambda group, name: ["process 312 (sh) of ann sits in /tank"]  # type: ignore[method-assign]
        await cluster.until(lambda: len(node.run.node.ledger.members) == len(cluster.machines))
        node.smf.disabled = [True]
        node.terminate()
        await cluster.until(lambda: "END-WAITS" in {entry["code"] for entry in node.run.journal.last(100)})
        node.smf.disabled = [False]
        await cluster.until(lambda: node.task is not None and node.task.done())
        assert node.runs("web") and node.deadline.lease.at is not None and node.deadline.stop.at is None
        node.start()  # as SMF does with an enabled service
        await cluster.until(lambda: cluster.entry("n1").state == "online" and cluster["n2"].run.node.leader is not None)
        assert cluster.owner() == "n1" and "END-CALLED-OFF" in {entry["code"] for entry in node.run.journal.last(100)}

    run_on_three_nodes(tmp_path, scene)


async def begin_host_shutdown(node: Machine) -> None:
    """Stop the group as svc.startd does at a host shutdown: dependents stop first, while the coordinator still runs."""
    group = Unit("web")
    await node.cluster.until(lambda: node.smf.now[group] == parse_status("online"))
    node.smf.disabled = [True]
    node.smf.now[group] = parse_status("disabled")
    await node.ask(op="outcome", fmri=fmri_of(group), group="web", resource="", method="stop", ok=True)


def test_host_shutdown_switches_groups_over_before_the_coordinator_gets_sigterm(tmp_path: Any) -> None:
    async def scene(cluster: ThreeNodes) -> None:
        node = await wait_until_online(cluster, "n1")
        await begin_host_shutdown(node)
        await cluster.until(lambda: node.deadline.stop.at is not None)
        await cluster.until(lambda: cluster.owner() == "n2")
        assert node.task is not None and not node.task.done()
        await cluster.until(lambda: cluster.entry("n2").state == "online" and node.deadline.lease.at is None)
        cluster["n2"].power_off()
        await cluster.until(lambda: cluster.owner() == "n3")  # not on its preferred node
        node.terminate()
        await cluster.until(lambda: "VOTE-NEEDED" in {entry["code"] for entry in node.run.journal.last(100)})
        cluster["n2"].boot()  # without n2, n3 needs the vote of n1
        await cluster.until(lambda: node.task is not None and node.task.done())
        assert node.deadline.stop.at is None

    run_on_three_nodes(tmp_path, scene)


def test_aborted_host_shutdown_restarts_the_coordinator(tmp_path: Any) -> None:
    async def scene(cluster: ThreeNodes) -> None:
        node = await wait_until_online(cluster, "n1")
        await begin_host_shutdown(node)
        await cluster.until(lambda: cluster.owner() == "n2")
        node.smf.disabled = [False]
        await cluster.until(lambda: node.task is not None and node.task.done())
        assert node.task is not None and node.task.result() == 0

    run_on_three_nodes(tmp_path, scene)
