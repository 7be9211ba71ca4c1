"""A node rechecks itself for the groups that have failed on it: the timing, the resources, and the report."""

import asyncio
from dataclasses import replace

from sundog.config.model import Group, Resource
from sundog.core.group import failure_rechecks
from sundog.core.ledger import failure_causes, formats
from sundog.core.ledger.failure_causes import Recheck
from sundog.core.ledger.ledger import ONLINE, STOPPING, Failure, GroupEntry, Ledger
from sundog.daemon.groups import failure_rechecks as daemon
from sundog.errors import SundogError
from unit.core.instant_cluster import CLUSTER
from virtual.process import run_in_virtual_time

WEB = Group(
    "web",
    ("n1", "n2"),
    (
        Resource("ip", "floating-ip", (), ()),
        Resource("pool", "zpool", (), ()),
        Resource("db", "service", ("pool",), ()),
    ),
)
FAILURE = Failure("n1", 1, "db: it does not answer", True, failure_causes.UNCHECKED, epoch=3)


def ledger(state=ONLINE, owner="n2", failure=FAILURE):
    return Ledger(groups={"web": GroupEntry(state, owner, 4, failures=(failure,))}, format=formats.OLDEST)


def test_a_check_is_due_once_the_group_has_left_and_while_it_can_change_anything():
    assert failure_rechecks.failures_to_recheck(ledger(), "n1") == {"web": FAILURE}
    for other in (
        ledger(STOPPING, "n1"),
        ledger(failure=replace(FAILURE, cause=failure_causes.UNEXPLAINED)),
        ledger(failure=replace(FAILURE, node="n3")),
    ):
        assert failure_rechecks.failures_to_recheck(other, "n1") == {}


def test_result_does_not_apply_to_a_later_failure():
    results = {"web": Recheck(3, True)}
    assert failure_rechecks.current_results(results, ledger(), "n1") == results
    assert failure_rechecks.current_results(results, ledger(failure=replace(FAILURE, epoch=5)), "n1") == {}


def test_failed_resource_and_its_dependencies_are_checked_and_an_error_is_no_result(monkeypatch):
    monkeypatch.setattr(daemon, "CHECK_INTERVAL_S", 0.0)
    monkeypatch.setattr(daemon, "_BATCH_S", 0.001)
    answers = [{"web"}, SundogError("dladm failed")]
    asked = []
    happened = []
    passing = []

    def failing(cluster, resources, known):
        asked.append([one.name for one in resources["web"]])
        answer = answers.pop(0) if answers else set()
        if isinstance(answer, SundogError):
            raise answer
        return answer

    async def scene():
        failed = ledger()
        checks = daemon.FailureRechecker(
            asyncio.get_running_loop(),
            "n1",
            lambda: replace(CLUSTER, groups={"web": WEB}),
            lambda: failed,
            failing,
            lambda: ("memory",),
            happened.append,
            passing.append,
        )
        running = asyncio.ensure_future(checks.run())
        while len(happened) < 3 and not running.done():
            await asyncio.sleep(0.005)
        running.cancel()

    run_in_virtual_time(asyncio.wait_for(scene(), 60))
    assert asked[0] == ["pool", "db"] and len(asked) > len(happened)
    assert [one.results["web"] for one in happened[:2]] == [Recheck(3, ok, ("memory",)) for ok in (False, True)]
    assert passing[:3] == [set(), {"web"}, set()]
