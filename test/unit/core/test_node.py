"""One node's state machine: the effects that it returns, their order, and its robustness against any frame."""

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sundog.config.model import DiskHolder, NodeSpec
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import GroupEntry, Ledger, Member
from sundog.core.messages import effects, events, frames
from sundog.core.messages.effects import VoteState
from sundog.core.messages.events import Boot, FrameReceived
from sundog.core.messages.frames import Heartbeat
from sundog.core.messages.request_codec import parse_command
from sundog.core.node import Node
from unit.core.instant_cluster import CLUSTER, NODES, InstantCluster, effects_of


def test_one_node_of_three_leads_and_all_know_it() -> None:
    cell = InstantCluster().run(3.0)
    assert len({node.leader for node in cell.nodes.values()}) == 1
    assert sum(node.leads_until > cell.now for node in cell.nodes.values()) == 1
    assert all(node.lease_until is not None and node.lease_until > cell.now for node in cell.nodes.values())


def test_the_deadline_is_set_before_the_start_is_ordered_and_what_is_stored_comes_first() -> None:
    cell = InstantCluster().run(3.0)
    kinds = [type(one) for one in cell.done["n1"]]
    assert kinds.index(effects.Activate) > kinds.index(effects.SetDeadline)
    step = cell.nodes["n1"].step(cell.now, events.Requested("n1:1", parse_command("offline", "web")))
    assert isinstance(step[0], effects.Store) or not effects_of(effects.Store, step)


def test_a_permit_is_given_to_the_owner_alone_and_ends_with_the_lease() -> None:
    cell = InstantCluster().settled()
    given = effects_of(effects.AnswerPermit, cell.submit("n1", events.PermitRequested(1, "web", "ip")))
    refused = effects_of(effects.AnswerPermit, cell.submit("n2", events.PermitRequested(1, "web", "ip")))
    assert given[0].permit is not None and refused[0].permit is None and "n1" in refused[0].refusal
    alone = cell.nodes.pop("n1")
    asleep = alone.step(cell.now + 2.0, events.PermitRequested(2, "web", "ip"))
    assert effects_of(effects.AnswerPermit, asleep)[0].permit is None


def test_permit_request_to_a_new_coordinator_waits_for_the_first_lease() -> None:
    cell = InstantCluster().settled()
    cell.restart_daemon("n1", {"web": "partial"})
    cell.done["n1"].clear()
    assert not effects_of(effects.AnswerPermit, cell.submit("n1", events.PermitRequested(1, "web", "ip")))
    answered = effects_of(effects.AnswerPermit, cell.run(1.0).done["n1"])
    assert [one.request_id for one in answered if one.permit is not None] == [1]


def test_a_method_is_refused_when_no_lease_comes() -> None:
    cell = InstantCluster().settled()
    cell.restart_daemon("n1", {"web": "partial"})
    cell.submit("n1", events.PermitRequested(1, "web", "ip"))
    cell.nodes = {"n1": cell.nodes["n1"]}
    cell.done["n1"].clear()
    assert not effects_of(effects.AnswerPermit, cell.run(1.5).done["n1"])
    answered = effects_of(effects.AnswerPermit, cell.run(1.0).done["n1"])
    assert [one.permit for one in answered] == [None] and "no lease" in answered[0].refusal


def test_a_stop_disarms_failfast_only_when_it_is_confirmed() -> None:
    cell = InstantCluster().settled()
    cell.done["n1"].clear()
    cell.submit("n2", events.Requested("n2:1", parse_command("offline", "web")))
    assert effects_of(effects.Deactivate, cell.done["n1"])
    assert all(one.at is not None for one in effects_of(effects.SetDeadline, cell.done["n1"]))
    cell.submit("n1", events.Deactivated("web", 1, True))
    assert effects_of(effects.SetDeadline, cell.done["n1"])[-1].at is None
    assert effects_of(effects.AnswerRequest, cell.done["n2"])[0].ok


def test_restarted_coordinator_adopts_running_groups_without_a_start_or_stop() -> None:
    cell = InstantCluster().settled()
    stored = effects_of(effects.Store, cell.done["n1"])[-1].stored
    cell.nodes["n1"] = Node(CLUSTER, "n1", Boot("boot-n1", 2, "host-n1"), stored)
    cell.done["n1"].clear()
    first = cell.submit("n1", events.Adopted({"web": "online"}))
    assert not [one for one in effects_of(effects.SetDeadline, first) if one.at is None]
    cell.run(3.0)
    assert not effects_of(effects.Activate, cell.done["n1"]) and not effects_of(effects.Deactivate, cell.done["n1"])
    assert cell.nodes["n2"].ledger.groups["web"].epoch == 1


def test_group_of_a_failed_node_fails_over_with_force_and_a_reason() -> None:
    cell = InstantCluster().settled()
    del cell.nodes["n1"]
    cell.run(3.0)
    started = effects_of(effects.Activate, cell.done["n2"])
    assert started and started[-1].permit.force and "no heartbeat from n1" in started[-1].permit.reason
    assert "NODE-DOWN" in {one.code for name in NODES for one in effects_of(effects.JournalMessage, cell.done[name])}


def test_explain_gives_every_node_a_verdict_on_a_leader_and_on_a_follower() -> None:
    cell = InstantCluster().settled()
    for node in cell.nodes.values():
        found = node.explain(cell.now, "web")
        assert [one.node for one in found.candidates] == list(NODES) and all(one.verdict for one in found.candidates)


def test_a_frame_from_an_unknown_node_is_counted_and_dropped() -> None:
    cell = InstantCluster()
    asked = frames.Ask("n9:1", "offline", "web")
    assert not effects_of(effects.Send, cell.nodes["n1"].step(0.01, FrameReceived("lan", "n9", "b", 1, asked)))
    assert cell.nodes["n1"].counters == {"unknown sender": 1}
    assert cell.nodes["n1"].leader is None


def test_request_without_a_leader_times_out_with_a_remedy() -> None:
    cell = InstantCluster()
    node = cell.nodes["n1"]
    cell.nodes = {"n1": node}
    cell.submit("n1", events.Requested("n1:1", parse_command("offline", "web")))
    cell.run(16.0)
    answer = effects_of(effects.AnswerRequest, cell.done["n1"])
    assert len(answer) == 1 and not answer[0].ok and answer[0].remedy


names = st.sampled_from(NODES)
texts = st.sampled_from(["", "web", "n1", "x"])
numbers = st.integers(-1, 9)
ballots = st.tuples(st.integers(0, 9), names)
seconds = st.floats(-10, 10)
reports = st.lists(
    st.builds(
        frames.GroupReport,
        texts,
        numbers,
        st.sampled_from(["starting", "online", "stopping", "stopped", "failed", "stop-failed", "odd"]),
        texts,
    ),
    max_size=2,
).map(tuple)
entries = st.builds(
    GroupEntry,
    st.sampled_from(["offline", "starting", "online", "stopping", "stop-failed"]),
    st.none() | names,
    numbers,
    texts,
    st.booleans(),
    texts,
)
ledgers = st.builds(
    Ledger,
    st.integers(0, 50),
    st.integers(0, 3),
    st.just(CLUSTER.digest),
    st.dictionaries(names, st.builds(Member, texts, numbers, texts, st.booleans())),
    st.dictionaries(texts, entries),
)
blocks = st.builds(frames.Block, names, ballots, ballots, st.none() | ledgers, numbers, numbers, numbers, st.booleans())
bodies = st.one_of(
    st.builds(frames.Heartbeat, numbers, seconds, numbers, texts, reports, st.none() | st.dictionaries(texts, texts)),
    st.builds(frames.Grant, numbers, seconds, ballots, numbers),
    st.builds(frames.Refused, texts, texts, st.booleans(), texts),
    st.builds(frames.Elected, ballots, numbers),
    st.builds(frames.LedgerIs, ledgers, ballots),
    st.builds(frames.Write, numbers, blocks),
    st.builds(
        frames.Blocks,
        numbers,
        st.booleans(),
        st.lists(blocks, max_size=2).map(tuple),
        st.booleans(),
        seconds,
        st.none() | seconds,
    ),
    st.builds(frames.Ask, texts, st.sampled_from(["online", "offline", "move", "clear", "apply", "odd"]), texts, texts),
    st.builds(frames.Told, texts, st.booleans(), texts, texts),
    st.builds(frames.AskController),
    st.builds(frames.ControllerIs, texts),
    st.builds(frames.Resetting, seconds),
    st.none(),
)


@settings(max_examples=80)
@given(st.lists(st.tuples(names, texts, bodies), max_size=25))
def test_no_frame_from_a_peer_raises_an_exception(said: list[tuple[str, str, frames.Body]]) -> None:
    cell = InstantCluster().run(1.5)
    for sender, boot_id, body in said:
        for name, node in cell.nodes.items():
            node.step(cell.now, FrameReceived("lan", sender, boot_id or f"boot-{sender}", 1, body))
            assert node.wake_at(cell.now) <= cell.now + CLUSTER.timing.beat_s + 1e-9, name
        cell.now += 0.1


@pytest.mark.parametrize(
    "event",
    [
        events.Activated("odd", 1, True),
        events.Deactivated("web", 9, False, "x"),
        events.GroupFailed("odd", "x", "y"),
        events.OperatorDisabled("odd"),
        events.OperatorEnabled("odd"),
        events.DiskReplied("odd", 1, ()),
        events.FenceDone("n2", "b", False, "no"),
        events.PreflightChecked({"odd": "x"}),
        events.PermitRequested(1, "odd", "x"),
        events.Requested("n1:9", parse_command("odd", "odd")),
    ],
)
def test_event_about_an_unknown_object_stops_no_group(event: events.Event) -> None:
    cell = InstantCluster().settled()
    for name in NODES:
        cell.submit(name, event)
    assert not [one for name in NODES for one in effects_of(effects.Deactivate, cell.done[name])]


def test_duplicate_frame_on_another_link_only_marks_the_link_as_up() -> None:
    cell = InstantCluster().run(3.01)
    assert cell.nodes["n1"].wake_at(cell.now) > cell.now
    assert cell.submit("n1", FrameReceived("other", "n2", "boot-n2", 1, None)) == []
    assert cell.nodes["n1"].last_heard_by_link("n2")["other"] == cell.now


def test_duplicate_frame_does_not_delay_due_work() -> None:
    cell = InstantCluster().run(3.0)
    cell.now = cell.nodes["n2"].wake_at(cell.now)
    assert effects_of(effects.Send, cell.submit("n2", FrameReceived("other", "n1", "boot-n1", 1, None)))


@pytest.mark.parametrize(
    "voting, count, holders, told",
    [
        (2, 4, {}, {"n1", "n2"}),
        (1, 4, {"d1": DiskHolder("d1", "x"), "d2": DiskHolder("d2", "y")}, {"n1", "n2", "n3"}),
        (7, 9, {}, {f"n{number}" for number in range(1, 8)}),
    ],
)
def test_without_a_leader_a_node_sends_heartbeats_to_three_candidates_at_a_time(
    voting: int, count: int, holders: dict[str, DiskHolder], told: set[str]
) -> None:
    nodes = {f"n{number}": NodeSpec(f"n{number}", (), int(number <= voting)) for number in range(1, count + 1)}
    node = Node(replace(CLUSTER, nodes=nodes, holders=holders), f"n{count}", Boot("boot", 1, "host"), VoteState())
    node.step(0.0, events.Tick())  # the first round sends two heartbeats, because its report is new
    turns: list[list[str]] = []
    now = node.wake_at(0.0)
    while len(turns) < 3:
        beats = [
            one.to for one in effects_of(effects.Send, node.step(now, events.Tick())) if isinstance(one.body, Heartbeat)
        ]
        turns += [beats] if beats else []
        now = node.wake_at(now)
    assert set().union(*turns) == told and max(map(len, turns)) <= 3


def election_delay_s(name: str, voting: int, count: int) -> float:
    """Return the seconds from the expiry of a leaderless node's own promise until it stands for election."""
    nodes = {f"n{number}": NodeSpec(f"n{number}", (), int(number <= voting)) for number in range(1, count + 1)}
    node = Node(replace(CLUSTER, nodes=nodes), name, Boot("boot", 1, "host"), VoteState(store_id="x"))
    now = 0.0
    other = FrameReceived("lan", next(one for one in nodes if one != name), "its boot", 1, None)
    while not any(isinstance(one.body, frames.Write) for one in effects_of(effects.Send, node.step(now, other))):
        now = node.wake_at(now)
    return now - CLUSTER.timing.promise_s


def test_nodes_stand_for_election_in_turn_and_non_voters_only_after_leases_expire() -> None:
    assert [election_delay_s(f"n{number}", 3, 5) for number in range(1, 6)] == pytest.approx(
        [0.05, 0.1, 0.15, 2.15, 2.2]
    )
    assert election_delay_s("n9", 32, 32) == pytest.approx(0.5)  # the last by name


def test_replaced_boot_is_recognised_from_the_stored_ledger() -> None:
    before = Ledger(version=1, members={"n3": Member("first", 1, "host-n3")})
    node = Node(CLUSTER, "n1", Boot("boot-n1", 2, "host-n1"), VoteState(ledger=before, store_id="n1.1"))
    after = replace(before, version=2, members={"n3": Member("second", 2, "host-n3")})
    node.step(0.0, FrameReceived("lan", "n2", "boot-n2", 1, frames.LedgerIs(after, (1, "n2"))))
    assert node.ledger == after
    assert node._peers.is_replaced("n3", "first") and not node._peers.is_replaced("n3", "second")


@pytest.mark.parametrize("alone_s", [0.0, 5.0])
def test_non_voting_former_leader_waits_its_turn_after_a_restart(alone_s: float) -> None:
    """Otherwise it would compete with the first candidate that it hears, and neither would be elected in time."""
    ballot = (5, "n3/n3.1")
    ledger = Ledger(version=7, voters={"n1": "n1.1", "n2": "n2.1"}, format=formats.NEWEST)
    stored = VoteState(
        store_id="n3.1",
        highest_ballot=ballot,
        ledger=ledger,
        blocks={"n3": frames.Block("n3", ballot, ballot, ledger, 7)},
    )
    cluster = replace(CLUSTER, nodes={**CLUSTER.nodes, "n3": NodeSpec("n3", (), votes=0)})
    node = Node(cluster, "n3", Boot("boot-n3", 2, "host-n3"), stored)
    node.step(0.0, events.Adopted({}))
    asked_at = []
    for tick in range(1, 160):
        now = tick / 20
        heard = node.step(now, FrameReceived("lan", "n1", "boot-n1", 1, None)) if now > alone_s else []
        if any(
            isinstance(one.body, frames.Write)
            for one in effects_of(effects.Send, heard + node.step(now, events.Tick()))
        ):
            asked_at.append(now)
    assert alone_s + 2.0 < asked_at[0] < alone_s + 2.3
