"""The client judge excuses a wrong state only for a fault that explains it, and only for a limited time."""

import asyncio

import pytest

from virtual.judge import exemptions
from virtual.judge.client import Sighting, TrueOutage
from virtual.judge.health import HealthJudge
from virtual.judge.sequence import JudgedSequence
from virtual.judge.statements import Statement

pytestmark = pytest.mark.slow
#: n1 runs web.
THREE_NODES = "three nodes"
AT = 1000.0


@pytest.fixture(scope="module")
def calm_run(tmp_path_factory):
    sequence = JudgedSequence(2, lambda sequence: asyncio.sleep(0), THREE_NODES)
    sequence.run(tmp_path_factory.mktemp("calm"))
    return sequence


@pytest.fixture
def run(calm_run):
    """A finished run without faults, to which a test adds a later history."""
    client = calm_run.client
    for periods in (client.absent, client.unchecked, client.cut_off, client.stopped):
        for one in periods.values():
            one.spans.clear()
    client.outages.clear()
    calm_run.faults.commands.clear()
    calm_run.exemptions.clear()
    return calm_run


def judge(run, state, health):
    """Return the kinds of the violations if n2 says this about web."""
    statement = Statement(AT, "n2", "web", state, "", False, health)
    violations = HealthJudge(run.client, run.faults, run.exemptions).find_violations([statement])
    return [text.partition(":")[0] for text in violations]


@pytest.mark.parametrize(
    ("fault", "node", "exemption"),
    [
        ("unchecked", "n1", exemptions.UNPROVEN_SERVICE),
        ("cut_off", "n1", exemptions.UNPROVEN_SERVICE),
        ("absent", "n2", exemptions.LOST_REPORT),
        ("unchecked", "n2", None),
        ("unchecked", "n3", None),
        ("absent", "n3", None),
    ],
)
def test_false_alarm_needs_a_fault_of_the_owner_or_of_the_node_that_raises_it(run, fault, node, exemption):
    getattr(run.client, fault)[node].spans.append([AT - 30, AT - 1])
    assert judge(run, "failed", "critical") == ([] if exemption else ["false alarm"])
    assert run.exemptions == ({exemption: 1} if exemption else {})


def add_outage(run, started_at, confirmation):
    """Let web stop 100 s before the statement, and start on n3 without answering."""
    outage = TrueOutage("web", AT - 100, "n1", starts=[Sighting(started_at - 1, "n3")], confirmation=confirmation)
    run.client.outages.append(outage)
    run.client.stopped["web"].spans.append([AT - 100, started_at])


@pytest.mark.parametrize(("since_start_s", "is_excused"), [(5, True), (20, False)])
def test_wait_for_the_first_check_is_counted_and_limited(run, since_start_s, is_excused):
    add_outage(run, AT - since_start_s, Sighting(AT - 90, ""))
    assert judge(run, "unverified", "degraded") == ([] if is_excused else ["not critical"])
    assert run.exemptions == ({exemptions.AWAITED_CHECK: 1} if is_excused else {})


@pytest.mark.parametrize(
    ("confirmation", "is_excused"), [(Sighting(AT - 90, ""), True), (Sighting(AT - 9, "n3"), False)]
)
def test_requested_stop_is_counted_and_ends_with_a_failed_start(run, confirmation, is_excused):
    run.faults.commands.append((["group", "offline", "web"], 0, AT - 101, AT - 99))
    add_outage(run, AT - 10, confirmation)
    assert judge(run, "stopped", "ok") == ([] if is_excused else ["health"])
    assert run.exemptions == ({exemptions.REQUESTED_STOP: 1} if is_excused else {})
