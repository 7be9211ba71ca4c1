"""The end of a coordinator that SMF asks for, and what failfast holds then."""

import asyncio
import os
import time
from types import SimpleNamespace
from typing import Any, Optional

import pytest

from sundog.config.model import Protection, Timing
from sundog.core.ledger.effects import SetDeadline
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.daemon.effects import Effects
from sundog.daemon.groups.track import Seen
from sundog.daemon.leaving import handover
from sundog.daemon.loop import Daemon
from sundog.errors import SundogError
from unit.core.earlier_leader import forget_requests
from unit.daemon import test_three as test_daemon_three
from unit.daemon.test_three import Machine, Three, play

pytestmark = pytest.mark.slow


class Parts:
    """What the daemon stops and disarms, in place of the execution, failfast's deadline and its orders."""

    def __init__(self) -> None:
        self.leases: list[Optional[float]] = []
        self.stops: list[Optional[float]] = []
        self.set, self.stop_by = self.leases.append, self.stops.append

    def active(self) -> tuple[str, ...]:
        return ()

    async def stop_all(self) -> None:
        """Nothing runs, and the ledger knows."""

    boot_id = "b"
    ledger = Ledger()
    timing = Timing()
    protection = Protection()
    voting = SimpleNamespace(electorate=lambda: ())
    nodes = ("n1",)
    answered = None

    @staticmethod
    def time() -> float:
        return 0.0

    async def confirmed(self, within_s: float) -> None:
        """At once."""


def left(unsure: bool) -> Parts:
    """What failfast was told by a daemon that had a lease until 5, left, and was granted another."""
    parts: Any = Parts()
    daemon = Daemon.__new__(Daemon)
    daemon.execution = daemon.deadline = daemon.orders = parts
    daemon.leaving, daemon._effects = False, Effects(daemon, parts, parts)
    daemon._unsure = unsure
    daemon.node = daemon.boot = daemon.loop = daemon.cluster = parts  # type: ignore[assignment]
    daemon.name = "n1"
    daemon._effects._set_deadline(SetDeadline(5.0))
    asyncio.run(daemon.leave_orderly())
    daemon._effects._set_deadline(SetDeadline(9.0))
    return parts


def test_a_lease_that_comes_when_all_has_stopped_arms_nothing_again() -> None:
    parts = left(unsure=False)
    assert (parts.leases, parts.stops) == ([5.0, None], [None])


def test_failfast_is_not_disarmed_while_nobody_has_told_what_may_be_here() -> None:
    """The vote file was lost: a pool may be imported though all is disabled."""
    parts = left(unsure=True)
    assert (parts.leases, parts.stops) == ([5.0], [None])


async def settled(cluster: Three, name: str) -> Machine:
    """The group runs on n1, and that node knows it."""
    await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry(name).state == "online")
    return cluster[name]


def test_a_node_whose_vote_file_is_lost_ends_with_its_lease_though_all_is_disabled_there(tmp_path: Any) -> None:
    """A start has failed and left its pool imported; no leader is heard who would tell."""

    async def scene(cluster: Three) -> None:
        one = await settled(cluster, "n1")
        for machine in cluster.machines:
            await machine.kill()
        one.smf.now = dict.fromkeys(one.smf.now, Seen("disabled", False))
        os.unlink(os.path.join(one.paths.var, "ledger"))
        await asyncio.sleep(0.05)  # the last word of the daemon that died
        standing = one.deadline.lease.at
        one.smf.disabled = [True]
        one.start()
        await cluster.until(lambda: hasattr(one.run, "begun") and one.run.begun.is_set())
        one.run._asked_to_end()
        await cluster.until(lambda: one.task is not None and one.task.done())
        assert standing is not None and one.deadline.lease.at == standing

    play(tmp_path, 150, scene)


def test_a_daemon_that_cannot_begin_leaves_no_deadline_for_its_end(tmp_path: Any) -> None:
    """Nothing runs here, and SMF starts no other daemon that would take it back: the host would be reset for it."""

    async def scene(cluster: Three) -> None:
        one = await settled(cluster, "n3")
        await one.kill()
        go = asyncio.Event()
        loop = asyncio.get_running_loop()

        def fails() -> Any:
            asyncio.run_coroutine_threadsafe(go.wait(), loop).result(5)
            raise SundogError("'svcs' failed with status 1")

        one.smf.disabled = [True]
        one.start()
        one.smf.states = fails  # type: ignore[method-assign]
        await cluster.until(lambda: hasattr(one.run, "daemon"))
        one.run._asked_to_end()
        await cluster.until(lambda: one.deadline.stop.at is not None)
        go.set()
        await cluster.until(lambda: one.task is not None and one.task.done())
        assert one.task is not None and isinstance(one.task.exception(), SundogError)
        assert one.deadline.lease.at is None and one.deadline.stop.at is None

    play(tmp_path, 160, scene)


def test_a_restart_takes_its_deadline_back_though_failfast_was_away_for_a_moment(tmp_path: Any) -> None:
    """pkg update restarts both, and where the next coordinator cannot begin nobody else takes it back."""

    async def scene(cluster: Three) -> None:
        one = await settled(cluster, "n3")
        lost = []

        def answer() -> None:
            datagram, sender = one.failfast.recvfrom(256)
            if datagram.startswith(b"stop") and datagram.endswith(b"none") and not lost:
                lost.append(datagram)
            else:
                one.reply(datagram, sender)

        asyncio.get_running_loop().add_reader(one.failfast.fileno(), answer)
        one.run._asked_to_end()
        await cluster.until(lambda: one.task is not None and one.task.done())
        assert lost and one.deadline.stop.at is None

    play(tmp_path, 170, scene)


_FENCE = "fence:\n" + "".join(f"  n{number}: [{{{{type: manual}}}}]\n" for number in (1, 2, 3))
_GROUPS = ("web", "db", "mail", "files")
_MORE = "".join(
    f'  {name}:\n    nodes: [n1, n2, n3]\n    resources:\n      app: {{{{type: task, start: "{{start}}"}}}}\n'
    for name in _GROUPS[1:]
)


async def leaves(cluster: Three, one: Machine, by: str = "") -> None:
    """svcadm disable coordinator: the others find nothing of it for which it would have to be fenced."""
    one.smf.disabled = [True]
    one.run._asked_to_end()
    await cluster.until(lambda: one.task is not None and one.task.done(), 10)
    assert not any(map(one.runs, _GROUPS)) and one.deadline.lease.at is None
    other = next(machine for machine in cluster.machines if machine.name == by or not by and machine is not one).run
    await cluster.until(lambda: not other.node.ledger.members[one.name].joined)
    assert not other.node.ledger.held(one.name, one.run.boot.boot_id)


def test_a_node_whose_group_no_other_takes_stops_it_with_the_clusters_knowledge(
    tmp_path: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        test_daemon_three, "SOURCE", test_daemon_three.SOURCE.replace("nodes: [n1, n2, n3]", "nodes: [n1]") + _FENCE
    )

    async def scene(cluster: Three) -> None:
        await leaves(cluster, await settled(cluster, "n1"))

    play(tmp_path, 200, scene)


@pytest.mark.parametrize("net", [210, 220])
def test_a_leader_ends_when_the_ledger_knows_that_all_its_groups_have_stopped(
    tmp_path: Any, net: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(test_daemon_three, "SOURCE", test_daemon_three.SOURCE + _MORE + _FENCE)

    async def scene(cluster: Three) -> None:
        await settled(cluster, "n1")
        leader = cluster["n1"].run.node.leader or ""
        one = cluster[leader]
        for name in _GROUPS:
            await cluster.until(lambda name=name: cluster.owner(name) != "")  # type: ignore[misc]
            await cluster.until(
                lambda name=name: all(  # type: ignore[misc]
                    machine.run.node.ledger.groups.get(name, GroupEntry()).state == "online"
                    for machine in cluster.machines
                )
            )
            await one.ask(op="request", request="move", group=name, node=one.name)
            await cluster.until(
                lambda name=name: (
                    cluster.owner(name) == one.name  # type: ignore[misc]
                    and one.run.node.ledger.groups[name].state == "online"
                )
            )
        await leaves(cluster, one)

    play(tmp_path, net, scene)


def test_who_has_nothing_left_votes_on_until_the_last_has_stopped_its_groups(tmp_path: Any) -> None:
    """All hosts are shut down, and one takes longer than its lease to stop what it has."""

    async def scene(cluster: Three) -> None:
        one = await settled(cluster, "n1")
        stop = one.smf.disable
        slow = 3 * cluster["n1"].run.cluster.timing.timeout_s

        def disable(fmris: Any, lasting: bool) -> None:
            time.sleep(slow)
            stop(fmris, lasting)

        one.smf.disable = disable  # type: ignore[method-assign]
        resets: list[str] = []
        for machine in cluster.machines:
            machine.run.daemon.deadline.expire = lambda name=machine.name: resets.append(name)
            machine.smf.disabled = [True]
            machine.run._asked_to_end()
        await cluster.until(
            lambda: all(machine.task is not None and machine.task.done() for machine in cluster.machines), slow + 15
        )
        assert not resets and not cluster.owner()

    play(tmp_path, 230, scene)


def test_a_leader_of_an_earlier_version_lets_a_node_go_too(tmp_path: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    forget_requests(monkeypatch, "leave-gently", "retire")

    async def scene(cluster: Three) -> None:
        await leaves(cluster, await settled(cluster, "n1"))
        await cluster.until(lambda: cluster.owner() == "n2")

    play(tmp_path, 252, scene)


def test_the_last_host_serves_on_when_the_others_are_disabled_one_after_the_other_and_ends_in_order(
    tmp_path: Any,
) -> None:
    async def scene(cluster: Three) -> None:
        one = await settled(cluster, "n1")
        resets: list[str] = []
        for machine in cluster.machines:
            machine.run.daemon.deadline.expire = lambda name=machine.name: resets.append(name)
        for name in ("n2", "n3"):
            await leaves(cluster, cluster[name], "n1")
        await asyncio.sleep(2.5)  # longer than a lease
        assert cluster.owner() == "n1" and one.deadline.lease.at is not None and one.run.node.leader == "n1"
        one.smf.disabled = [True]
        one.run._asked_to_end()
        await cluster.until(lambda: one.task is not None and one.task.done())
        assert not cluster.owner() and one.deadline.lease.at is None and not resets

    play(tmp_path, 240, scene)


def test_a_coordinator_goes_on_for_a_group_that_somebody_uses(tmp_path: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(handover, "_FIRST_PAUSE_S", 0.3)

    async def scene(cluster: Three) -> None:
        one = await settled(cluster, "n1")
        users = ["process 312 (sh) of ann sits in /tank"]
        one.smf.holders = lambda group, name: users  # type: ignore[method-assign]
        await cluster.until(lambda: one.run.node.ledger.format > 1)
        one.smf.disabled = [True]
        one.run._asked_to_end()
        await cluster.until(lambda: "END-WAITS" in {entry["code"] for entry in one.run.journal.last(100)})
        assert users[0] in (await one.ask(op="status"))["status"]["host"]["coordinator"] and cluster.owner() == "n1"
        first = one.deadline.stop.at
        await cluster.until(lambda: one.deadline.stop.at != first)  # nothing hangs: it has all the time
        users.clear()
        await cluster.until(lambda: one.task is not None and one.task.done())
        await cluster.until(lambda: cluster.owner() == "n2")
        assert one.deadline.stop.at is None and one.deadline.lease.at is None

    play(tmp_path, 246, scene)


def test_an_end_that_waits_for_who_uses_a_group_is_called_off_by_svcadm_enable(tmp_path: Any) -> None:
    async def scene(cluster: Three) -> None:
        one = await settled(cluster, "n1")
        one.smf.holders = lambda group, name: ["process 312 (sh) of ann sits in /tank"]  # type: ignore[method-assign]
        await cluster.until(lambda: one.run.node.ledger.format > 1)
        one.smf.disabled = [True]
        one.run._asked_to_end()
        await cluster.until(lambda: "END-WAITS" in {entry["code"] for entry in one.run.journal.last(100)})
        one.smf.disabled = [False]
        await cluster.until(lambda: one.task is not None and one.task.done())
        assert one.runs("web") and one.deadline.lease.at is not None and one.deadline.stop.at is None
        one.start()  # as SMF does with what is enabled
        await cluster.until(lambda: cluster.entry("n1").state == "online" and cluster["n2"].run.node.leader is not None)
        assert cluster.owner() == "n1" and "END-CALLED-OFF" in {entry["code"] for entry in one.run.journal.last(100)}

    play(tmp_path, 248, scene)


async def goes_down(one: Machine) -> None:
    """As svc.startd takes a host down: leaves first, so the group, while the coordinator is enabled as ever."""
    group = "svc:/system/sundog/group:web"
    one.smf.disabled = [True]
    one.smf.now[group] = Seen("disabled", False)
    await one.ask(op="outcome", fmri=group, group="web", resource="", method="stop", ok=True)


def test_a_host_that_goes_down_hands_its_groups_over_before_its_coordinator_is_told_to_end(tmp_path: Any) -> None:
    async def scene(cluster: Three) -> None:
        one = await settled(cluster, "n1")
        await goes_down(one)
        await cluster.until(lambda: one.deadline.stop.at is not None)
        await cluster.until(lambda: cluster.owner() == "n2")
        assert one.task is not None and not one.task.done()
        await cluster.until(lambda: cluster.entry("n2").state == "online" and one.deadline.lease.at is None)
        await cluster["n2"].power_off()
        await cluster.until(lambda: cluster.owner() == "n3")  # and not where it prefers to run
        one.run._asked_to_end()
        await cluster.until(lambda: "VOTE-NEEDED" in {entry["code"] for entry in one.run.journal.last(100)})
        cluster["n2"].boot()  # without it n3 needs the vote
        await cluster.until(lambda: one.task is not None and one.task.done())
        assert one.deadline.stop.at is None

    play(tmp_path, 180, scene)


def test_a_host_that_stays_up_after_all_gets_a_coordinator_that_takes_groups(tmp_path: Any) -> None:
    async def scene(cluster: Three) -> None:
        one = await settled(cluster, "n1")
        await goes_down(one)
        await cluster.until(lambda: cluster.owner() == "n2")
        one.smf.disabled = [False]
        await cluster.until(lambda: one.task is not None and one.task.done())
        assert one.task is not None and one.task.result() == 0

    play(tmp_path, 190, scene)
