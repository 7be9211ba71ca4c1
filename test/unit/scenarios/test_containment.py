"""One application's lasting fault interrupts each healthy application at most once (test/virtual/containment)."""

import pytest

from virtual.containment import sequence
from virtual.containment.sequence import (
    COMMAND_FAILS,
    CRASHES,
    NO_ANSWER,
    NO_START,
    RESTARTED,
    SLOW_FAILURE,
    STOPS,
    UNSTOPPABLE,
    ContainmentSequence,
)

pytestmark = pytest.mark.full
full = pytest.mark.full

APPLICATIONS = [
    ["shop", "app1", ["data", "ip"], True, True],
    ["shop", "app2", ["data"], False, True],
    ["shop", "app3", ["data", "app2"], True, True],
    ["mail", "app1", ["data"], True, True],
    ["mail", "app2", ["data", "ip"], False, True],
]


def play(tmp_path, trouble, stop=STOPS, is_critical=True, **given):
    """Give shop.app1 the fault on all nodes, with the shipped intervals."""
    defaults = {"shape": "two nodes and a disk", "is_everywhere": True, "fault_s": 300, "is_slow": False}
    chosen = {"trouble": trouble, "stop": stop, "is_critical": is_critical, **defaults, **given}
    run = ContainmentSequence(0, applications=APPLICATIONS, faulty=0, **chosen)
    run.run(tmp_path)
    return run


def count_interruptions(run):
    return {name: len(seen) for name, seen in run.client.interruptions.items() if name != "shop.app1"}


@pytest.mark.parametrize(
    "trouble, stop",
    [
        (NO_START, STOPS),
        (NO_ANSWER, COMMAND_FAILS),
        pytest.param(CRASHES, STOPS, marks=full),
        pytest.param(SLOW_FAILURE, STOPS, marks=full),
        pytest.param(RESTARTED, UNSTOPPABLE, marks=full),
    ],
)
def test_application_that_is_not_critical_interrupts_no_other(tmp_path, trouble, stop):
    run = play(tmp_path, trouble, stop, is_critical=False)
    assert not any(count_interruptions(run).values())


def test_critical_application_that_is_stopped_on_request_interrupts_no_other_and_sends_no_mail(tmp_path):
    run = play(tmp_path, sequence.KEPT_STOPPED, fault_s=120)
    assert not any(count_interruptions(run).values())
    assert [mail.message.subject for mail in run.cluster.mailbox] == []


def test_critical_application_moves_its_group_once_and_all_outputs_name_the_others(tmp_path):
    run = play(tmp_path, NO_START, shape="three nodes")
    assert count_interruptions(run) == {"shop.app2": 1, "shop.app3": 1, "mail.app1": 0, "mail.app2": 0}
    sentence = "down: app1; still serving: app2, app3"
    subjects = [mail.message.subject for mail in run.cluster.mailbox]
    assert any(sentence in subject for subject in subjects), subjects
    assert all(sentence in groups["shop"]["service"]["reason"] for groups in run.statuses)


@pytest.mark.parametrize("trouble", [NO_ANSWER, pytest.param(NO_START, marks=full)])
def test_application_that_cannot_be_stopped_costs_at_most_one_host(tmp_path, trouble):
    run = play(tmp_path, trouble, UNSTOPPABLE, fault_s=600, is_slow=True)
    assert sum(len(one.resets) for one in run.cluster.machines) <= 1


def test_judge_notices_a_product_that_ignores_the_key(tmp_path, monkeypatch):
    build_source = sequence.build_source
    monkeypatch.setattr(sequence, "build_source", lambda *given: build_source(*given).replace(", critical: false", ""))
    with pytest.raises(AssertionError, match=r"interrupted: shop\.app2, 1 times"):
        play(tmp_path, NO_START, is_critical=False, fault_s=150, is_slow=True)


def test_judge_notices_a_status_that_hides_the_healthy_applications(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.health.service_state._assess_applications", lambda *_: {})
    with pytest.raises(AssertionError, match=r"status: n1 says that shop\.app2 is failed"):
        play(tmp_path, NO_START, is_critical=False, fault_s=100, is_slow=True)
