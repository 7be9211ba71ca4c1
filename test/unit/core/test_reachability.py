"""The decision whether a node is cut off from a network."""

import random

import pytest

from sundog.core.member._gaps import keep_newest
from sundog.core.member.reachability import SILENT_AFTER_S, Contact, NetworkLoss, judge_network
from sundog.daemon.reachability._answer_log import AnswerLog

STEADY = Contact(last_s=1, first_s=1000)
LOST_ROUTER = Contact(last_s=60, first_s=1000, is_router=True)
CUT_OFF = NetworkLoss(60, ("n2",))


@pytest.mark.parametrize(
    ("own", "theirs", "expected"),
    [
        pytest.param({"a": LOST_ROUTER}, {"a": STEADY}, CUT_OFF, id="only-the-other-hears-the-router"),
        pytest.param({"a": LOST_ROUTER, "b": STEADY}, {"a": STEADY}, CUT_OFF, id="nodes-do-not-replace-the-router"),
        pytest.param({"a": Contact(60, 1000)}, {"a": STEADY}, CUT_OFF, id="third-node"),
        pytest.param({"a": Contact(60, 1000), "b": STEADY}, {"a": STEADY}, None, id="one-of-two-nodes"),
        pytest.param({"a": LOST_ROUTER, "b": Contact(1, 9, True)}, {"a": STEADY}, None, id="one-of-two-routers"),
        pytest.param({"a": LOST_ROUTER}, {"b": STEADY}, None, id="different-routers"),
        pytest.param({"a": LOST_ROUTER}, {"a": Contact(8, 1000)}, None, id="old-evidence"),
        pytest.param({"a": LOST_ROUTER}, {"a": Contact(1, 50)}, None, id="just-returned-there"),
        pytest.param({"a": LOST_ROUTER}, {"a": Contact(1, 61)}, CUT_OFF, id="long-returned-there"),
        pytest.param({"a": Contact(15, 1000, True)}, {"a": STEADY}, None, id="short-pause"),
        pytest.param({"a": LOST_ROUTER}, None, None, id="no-reply"),
        pytest.param({}, {"a": STEADY}, None, id="never-answered"),
    ],
)
def test_cut_needs_another_node_that_hears_the_missed_neighbour(own, theirs, expected):
    assert judge_network(own, {"n2": theirs}, False, 10) == expected


def test_pause_within_the_timeout_is_no_cut():
    assert judge_network({"a": LOST_ROUTER}, {"n2": {"a": STEADY}}, False, 60) is None


@pytest.mark.parametrize(
    ("own", "theirs", "remains"),
    [
        ({"a": LOST_ROUTER}, {"a": LOST_ROUTER}, True),
        ({"a": LOST_ROUTER, "b": STEADY}, None, True),
        ({"a": LOST_ROUTER, "b": STEADY}, {"a": LOST_ROUTER}, True),
        ({"a": Contact(1, 1, True)}, None, False),
    ],
)
def test_cut_ends_only_on_evidence_and_names_no_better_node_without_it(own, theirs, remains):
    assert judge_network(own, {"n2": theirs}, True, 10) == (NetworkLoss(60, ()) if remains else None)


def judge_over_time(own_answers, their_answers, for_s, is_link=False, convert=lambda contact: contact):
    """Judge a router or link every 2 s, after five good minutes. Return the result by the time."""
    own, theirs = AnswerLog(-300), AnswerLog(-300)
    losses = {}
    for at in range(-298, for_s, 2):
        contacts = []
        for log, answers in ((own, own_answers), (theirs, their_answers)):
            if at < 0 or answers(at):
                log.record_answer(at, SILENT_AFTER_S)
            else:
                log.record_miss(at)
            contacts.append(log.to_contact(at + 0.5, True, 0 if is_link and log.is_missing else SILENT_AFTER_S))
        was_cut_off = losses.get(at - 2) is not None
        losses[at] = judge_network({"a": contacts[0]}, {"n2": {"a": convert(contacts[1])}}, was_cut_off, 10)
    return {at: loss for at, loss in losses.items() if loss is not None}


def always(at):
    return True


def down(*periods):
    return lambda at: not any(begin <= at < end for begin, end in periods)


def as_in_a_note(contact):
    return contact._replace(changes_s=keep_newest(contact.changes_s, 8))


@pytest.mark.parametrize(
    ("down_s", "period_s", "within_s"), [(12, 15, 55), (5, 10, 75), (2, 4, 65), (10, 30, 125), (4, 16, 135)]
)
def test_flapping_is_found_and_the_finding_lasts_as_long_as_the_fault(down_s, period_s, within_s):
    losses = judge_over_time(lambda at: at >= 600 or at % period_s >= down_s, always, 800)
    assert min(losses) <= within_s
    assert set(range(min(losses), 620, 2)) <= losses.keys()
    assert max(losses) < 665
    assert all(at % period_s < down_s for at, loss in losses.items() if loss.better_nodes)


@pytest.mark.parametrize("convert", [lambda contact: contact, as_in_a_note], ids=["request", "note"])
@pytest.mark.parametrize("share", [0.1, 0.5, 0.8])
def test_router_that_drops_pings_of_all_nodes_is_no_finding(share, convert):
    chance = random.Random(1)

    def answers(at):
        return chance.random() > share

    assert not judge_over_time(answers, answers, 1800, convert=convert)


def test_node_without_a_record_of_gaps_is_not_steadier():
    def answers(at):
        return at % 4 == 0

    assert not judge_over_time(answers, answers, 400, convert=lambda contact: contact._replace(changes_s=()))


@pytest.mark.parametrize("is_link", [False, True])
@pytest.mark.parametrize(
    "own",
    [down((0, 140)), down((0, 90), (92, 120)), down((0, 80), (100, 130))],
    ids=["late", "bounces", "returns-first"],
)
def test_common_outage_that_ends_at_different_times_is_no_finding(own, is_link):
    assert not judge_over_time(own, down((2, 90)), 400, is_link)


def test_port_that_stays_dead_after_a_common_outage_is_found():
    assert 140 < min(judge_over_time(down((0, 400)), down((0, 90)), 400, is_link=True)) <= 152


def test_earlier_outage_of_the_other_node_alone_delays_nothing():
    assert min(judge_over_time(down((40, 400)), down((0, 30)), 100, is_link=True)) <= 44


def test_dead_uplink_is_found_although_the_other_node_loses_pings():
    chance = random.Random(1)
    assert min(judge_over_time(down((0, 400)), lambda at: chance.random() > 0.2, 400)) < 120


def test_one_outage_ends_with_the_first_answer():
    assert max(judge_over_time(down((0, 100)), always, 200)) == 98
