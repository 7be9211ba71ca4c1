"""The core's individual decisions: placement, failure records, leases, permits, requests and admission."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sundog.config.model import Cluster, FenceLevel, Group, NodeSpec, PingArbiter, Recovery, Resource, Timing
from sundog.core.cause.codes import OTHER, RESOURCE_FAILED, Cause
from sundog.core.group import permits
from sundog.core.lead import ledger_planner, operator_requests, split_brain
from sundog.core.lead.fence_status import FenceTracker
from sundog.core.lead.planning_types import LeaderView
from sundog.core.ledger import formats, lease
from sundog.core.ledger import incarnation as runs
from sundog.core.ledger._node_readiness import decode_by_node
from sundog.core.ledger.ledger import (
    OFFLINE,
    ONLINE,
    STARTING,
    STOP_FAILED,
    STOPPING,
    Failure,
    GroupEntry,
    Ledger,
    Member,
)
from sundog.core.member import join, lease_expiry
from sundog.core.member.membership import Membership
from sundog.core.messages.effects import ExitMisconfigured, JournalMessage, Send
from sundog.core.messages.frames import GroupReport, Heartbeat, Refused
from sundog.core.messages.request_codec import parse_command
from sundog.core.messages.requests import LeaderRequest
from sundog.core.placement import group_placement, standby_forecast, state_transitions
from sundog.core.recovery import failure_records
from sundog.core.vote import leader_time_limits, voters
from sundog.core.vote.voter_changes import VoterPresence

DIED = Cause(RESOURCE_FAILED, detail="died")
SILENT = Cause(OTHER, detail="n1 was silent")
NODES = ("n1", "n2", "n3")
WEB = Group("web", NODES, (Resource("ip", "floating-ip", (), ()),))
TIMING = Timing(2.0)
FIRST = runs.next_incarnation(0, booted=True)  # incarnations of two boots
SECOND = runs.next_incarnation(FIRST, booted=True)
names = st.sampled_from(NODES)


def ledger(entry: GroupEntry) -> Ledger:
    return Ledger(version=1, members={node: Member("b1", FIRST, f"h{node}") for node in NODES}, groups={"web": entry})


# ---- placement and recovery


@st.composite
def situations(draw: st.DrawFn) -> tuple[group_placement.NodeConditions, GroupEntry]:
    down = dict.fromkeys(draw(st.sets(names)), "down")
    unfit = decode_by_node({node: {"web": "no pool"} for node in draw(st.sets(names))})
    failures = tuple(Failure(node, 1, "died") for node in draw(st.sets(names)))
    target = draw(st.none() | names)
    return group_placement.NodeConditions(down, unfit, draw(st.booleans())), GroupEntry(
        epoch=draw(st.integers(0, 2)), target=target, failures=failures
    )


@given(situations())
def test_group_is_placed_only_on_a_node_without_objection(
    situation: tuple[group_placement.NodeConditions, GroupEntry],
) -> None:
    nodes, entry = situation
    found = group_placement.place_group(WEB, nodes, ledger(entry))
    if found.node is not None:
        assert group_placement.objection(WEB, found.node, nodes, ledger(entry)) is None


def test_group_without_a_ready_standby_is_reported_with_a_reason_for_each_node() -> None:
    runs = ledger(GroupEntry(state=ONLINE, owner="n1", epoch=1))
    unfit = decode_by_node({"n3": {"web": "no pool tank"}})
    assert standby_forecast.groups_without_standby(
        [WEB], group_placement.NodeConditions({"n2": "it is away"}, unfit), runs
    ) == {"web": "n2 (it is away); n3 (no pool tank)"}
    assert standby_forecast.groups_without_standby([WEB], group_placement.NodeConditions({}, unfit), runs) == {}
    assert (
        standby_forecast.groups_without_standby([replace(WEB, nodes=("n1",))], group_placement.NodeConditions(), runs)
        == {}
    ), "a group with one node has no standby to report"


@given(situations())
def test_every_candidate_has_a_verdict_and_at_most_one_is_chosen(
    situation: tuple[group_placement.NodeConditions, GroupEntry],
) -> None:
    nodes, entry = situation
    found = group_placement.place_group(WEB, nodes, ledger(entry))
    assert tuple(one.node for one in found.candidates) == NODES and all(one.verdict for one in found.candidates)
    assert [one.node for one in found.candidates if one.verdict == "chosen"] == ([found.node] if found.node else [])


@pytest.mark.parametrize(
    ("entry", "verdicts"),
    [
        (GroupEntry(ONLINE, "n2", 1, "b1"), ["fits", "chosen", "down"]),
        (GroupEntry(ONLINE, "n3", 1, "b1"), ["fits", "fits", "down"]),
        (GroupEntry(OFFLINE, "n2", 1, wanted=OFFLINE), ["fits", "fits", "down"]),
        (GroupEntry(OFFLINE, "n2", 1), ["chosen", "fits", "down"]),
    ],
)
def test_only_the_owner_of_a_running_group_is_marked_chosen(entry: GroupEntry, verdicts: list[str]) -> None:
    found = group_placement.place_group(WEB, group_placement.NodeConditions({"n3": "down"}), ledger(entry))
    assert [one.verdict for one in group_placement.with_current_owner(found.candidates, entry)] == verdicts


@given(situations())
def test_group_that_has_run_before_does_not_wait_for_a_preferred_node(
    situation: tuple[group_placement.NodeConditions, GroupEntry],
) -> None:
    nodes, entry = situation
    found = group_placement.place_group(WEB, nodes, ledger(replace(entry, epoch=1)))
    fits = [node for node in NODES if group_placement.objection(WEB, node, nodes, ledger(entry)) is None]
    assert (found.node is None) == (not fits)


def test_new_cluster_waits_for_the_preferred_node_only_while_nodes_are_awaited() -> None:
    down = {"n1": "it is not in the cluster now"}
    assert (
        group_placement.place_group(
            WEB, group_placement.NodeConditions(down, {}, awaited=True), ledger(GroupEntry())
        ).node
        is None
    )
    assert (
        group_placement.place_group(
            WEB, group_placement.NodeConditions(down, {}, awaited=False), ledger(GroupEntry())
        ).node
        == "n2"
    )


@given(st.lists(names, max_size=8))
def test_failure_blocks_its_node_until_it_is_cleared(failed: list[str]) -> None:
    entry = GroupEntry()
    for node in failed:
        entry = failure_records.add_failure(entry, node, DIED)
    for node in NODES:
        assert (failure_records.failure_objection("web", node, entry) is not None) == (node in failed)
        assert failure_records.failure_objection("web", node, failure_records.clear_failures(entry, node)) is None
    assert sum(one.count for one in entry.failures) == len(failed)
    assert failure_records.clear_failures(entry).failures == ()


def test_latest_failures_keep_their_truncated_reasons() -> None:
    entry = GroupEntry()
    for node in ("n1", "n2", "n1", "n3"):
        entry = failure_records.add_failure(entry, node, replace(DIED, detail=f"{node} died" + " again" * 100))
    assert [(one.node, one.count, one.reason[:7]) for one in entry.failures] == [
        ("n2", 1, ""),
        ("n1", 2, "n1 died"),
        ("n3", 1, "n3 died"),
    ]
    assert 80 < len(entry.failures[-1].reason) <= 100
    assert (
        failure_records.failure_objection("web", "n2", entry)
        == "failed here once; to clear the failure, run 'sundog group clear web'"
    )


def test_a_failure_that_the_preflight_confirms_is_explained_once() -> None:
    reason = "the pool lacks a device" + ", and another" * 8 + "; reconnect them"
    entry = failure_records.add_failure(GroupEntry(), "n2", Cause(RESOURCE_FAILED, resource="ip", detail=reason))

    def verdict(objection: str) -> str:
        book = ledger(replace(entry, failures=tuple(replace(one, count=9) for one in entry.failures)))
        unfit = {"n2": {"web": objection}}
        nodes = group_placement.NodeConditions({"n1": "down", "n3": "down"}, decode_by_node(unfit))
        return group_placement.place_group(WEB, nodes, book).candidates[1].verdict

    assert verdict(f"ip: {reason}") == f"failed here 9 times; ip: {reason}"
    assert "the pool lacks a device" in verdict("ip: no link")


def test_a_long_reason_of_a_failure_is_cut_at_a_word_and_keeps_its_remedy() -> None:
    what = "pool shopmail is on no device that this host sees" + ", nor anywhere else" * 9
    remedy = "; compare 'zpool import' here with a host that sees it, or ask the storage administrator"
    reason = failure_records.add_failure(GroupEntry(), "n1", replace(DIED, detail=what + remedy)).failures[0].reason
    assert reason.startswith("pool shopmail is on no device") and reason.endswith(remedy)
    assert len(reason) < len(what)
    assert set(reason.replace(";", "").split()) <= {*what.split(), *remedy.split(), "..."}


def test_a_failure_is_forgotten_after_the_window_and_not_before() -> None:
    entry = failure_records.add_failure(GroupEntry(), "n1", DIED)
    learned: failure_records.FailureTimes = {}
    assert failure_records.expire_failures(100.0, "web", entry, learned, 60.0) is entry
    assert failure_records.expire_failures(159.9, "web", entry, learned, 60.0) is entry
    assert failure_records.expire_failures(160.0, "web", entry, learned, 60.0).failures == ()


# ---- leases, authority, failover


@given(st.floats(0, 1e6), st.floats(0, 2), st.floats(-2, 2))
def test_no_lease_outlives_the_instant_at_which_a_later_leader_may_take_over(
    sent_at: float, delay: float, later: float
) -> None:
    came_at = sent_at + delay
    probed_at = sent_at + delay + later
    until = lease.expires_at(sent_at, TIMING.timeout_s, TIMING.guard_s)
    # A later leader learns of this one's last acknowledged probe.
    assert (
        not lease.may_grant(came_at, probed_at)
        or until <= lease_expiry.leases_expire_at(float("-inf"), probed_at, TIMING.timeout_s) - TIMING.guard_s + 1e-6
    )
    assert until <= lease_expiry.leases_expire_at(came_at, float("-inf"), TIMING.timeout_s) - TIMING.guard_s + 1e-6


def test_silent_node_fails_over_at_the_timeout_and_not_before() -> None:
    assert lease_expiry.check_leases_expired(11.999, 10.0, 5.0, 2.0) is not None
    assert lease_expiry.check_leases_expired(12.0, 10.0, 5.0, 2.0) is None
    assert lease_expiry.check_leases_expired(12.0, float("-inf"), 10.5, 2.0) is not None


def test_voter_accepts_other_ballots_when_its_promise_expires() -> None:
    assert leader_time_limits.refusal_remaining_s(10.5, False, 10.0, 0.8) == pytest.approx(0.3)
    assert leader_time_limits.refusal_remaining_s(10.8, False, 10.0, 0.8) == pytest.approx(0.0)
    assert leader_time_limits.refusal_remaining_s(10.5, True, 10.0, 0.8) == 0.0


def test_failfast_deadline_is_set_only_while_a_group_is_active() -> None:
    assert lease.failfast_deadline(True, 5.0, 4.0) == 5.0
    assert lease.failfast_deadline(True, None, 4.0) == 4.0
    assert lease.failfast_deadline(False, 5.0, 4.0) is None


# ---- permits


OWNED = GroupEntry(STARTING, "n1", 3, "b1")


def test_the_owner_of_the_epoch_with_a_lease_gets_the_permit() -> None:
    assert permits.permit_refusal(9.9, "n1", "b1", OWNED, 10.0, False) is None


@pytest.mark.parametrize(
    ("node", "boot_id", "entry", "lease_until", "stopping"),
    [
        ("n2", "b1", OWNED, 10.0, False),
        ("n1", "b2", OWNED, 10.0, False),
        ("n1", "b1", OWNED, None, False),
        ("n1", "b1", OWNED, 9.9, False),
        ("n1", "b1", OWNED, 10.0, True),
        ("n1", "b1", replace(OWNED, state=STOPPING), 10.0, False),
        ("n1", "b1", replace(OWNED, state=OFFLINE), 10.0, False),
    ],
)
def test_permit_is_refused_with_a_reason_if_any_condition_is_missing(
    node: str, boot_id: str, entry: GroupEntry, lease_until: float, stopping: bool
) -> None:
    assert permits.permit_refusal(9.9, node, boot_id, entry, lease_until, stopping)


# ---- moves


@given(
    st.sampled_from([STARTING, ONLINE, STOPPING, STOP_FAILED]),
    st.booleans(),
    st.integers(2, 4),
    st.sampled_from(["starting", "online", "stopping", "stopped", "failed", "stop-failed"]),
    st.booleans(),
)
def test_a_report_frees_a_group_only_when_its_owner_has_stopped_this_epoch(
    state: str, force: bool, epoch: int, reported: str, current: bool
) -> None:
    entry = GroupEntry(state, "n1", 3, "b1", force)
    after = state_transitions.apply_report(entry, GroupReport("web", epoch, reported, "why"), current)
    assert (after.state == OFFLINE) == (reported == "stopped" and epoch == 3)
    assert (after.owner, after.epoch) == ("n1", 3)
    ledger(entry).with_group("web", after)  # raises on an illegal change


@pytest.mark.parametrize(
    ("entry", "said"),
    [
        (OWNED, "n1 was silent"),
        (replace(OWNED, state=STOPPING, wanted=OFFLINE, reason="its final action"), "its final action; n1 was silent"),
        (
            replace(OWNED, state=STOP_FAILED, wanted=OFFLINE, reason="it does not stop"),
            "an operator took it offline; n1 was silent",
        ),
        (
            replace(OWNED, state=STOP_FAILED, wanted="stopped"),
            "the cluster was stopped; 'sundog cluster start' starts it; n1 was silent",
        ),
    ],
)
def test_group_that_was_due_to_stop_keeps_that_cause_when_its_owner_is_lost(entry: GroupEntry, said: str) -> None:
    assert state_transitions.release_from_owner(entry, SILENT).reason == said


def test_force_outlasts_a_start_that_failed_and_ends_when_the_group_is_online() -> None:
    starting = state_transitions.begin_start(
        state_transitions.release_from_owner(OWNED, SILENT), "n2", "b1", (SILENT,), ()
    )
    failed = state_transitions.apply_report(starting, GroupReport("web", 4, "stopped", "no"), True)
    assert failed.state == OFFLINE and failed.force and [one.node for one in failed.failures] == ["n2"]
    assert not state_transitions.apply_report(starting, GroupReport("web", 4, "online"), True).force


def test_retried_stop_ignores_the_report_of_the_first_attempt() -> None:
    again = GroupEntry(STOPPING, "n1", 3, "b1")
    report = GroupReport("web", 3, "stop-failed", "busy")
    assert state_transitions.apply_report(again, report, current=False) is again
    assert state_transitions.apply_report(again, report, current=True).state == STOP_FAILED


# ---- requests


def ask(op: str, node: str = "") -> LeaderRequest:
    return parse_command(op, "web", node)


def test_a_move_names_its_target_and_begins_with_the_stop() -> None:
    outcome = operator_requests.handle_group_request(
        ask("move"), ledger(replace(OWNED, state=ONLINE)), WEB, group_placement.NodeConditions()
    )
    entry = outcome.ledger.groups["web"]
    assert outcome.ok and (entry.state, entry.target) == (STOPPING, "n2")


def test_a_move_to_a_node_that_is_down_is_refused_with_the_reason_and_changes_nothing() -> None:
    before = ledger(replace(OWNED, state=ONLINE))
    outcome = operator_requests.handle_group_request(
        ask("move", "n3"),
        before,
        WEB,
        group_placement.NodeConditions({"n3": "the leader receives no heartbeats from it"}),
    )
    assert not outcome.ok and outcome.ledger is before and "no heartbeats" in outcome.text and outcome.remedy


@given(
    st.sampled_from([OFFLINE, STARTING, ONLINE, STOPPING, STOP_FAILED]),
    st.sampled_from(["online", "offline", "move", "clear", "nonsense"]),
    st.sampled_from(["", *NODES, "n9"]),
    st.booleans(),
)
def test_any_request_in_any_state_is_legal_and_idempotent(state: str, op: str, node: str, failed: bool) -> None:
    entry = GroupEntry(state, "n1", 3, "b1", failures=(Failure("n2", 1, "died"),) if failed else ())
    once = operator_requests.handle_group_request(
        ask(op, node), ledger(entry), WEB, group_placement.NodeConditions({"n3": "down"})
    )
    twice = operator_requests.handle_group_request(
        ask(op, node), once.ledger, WEB, group_placement.NodeConditions({"n3": "down"})
    )
    assert once.text and (once.ok or (once.ledger.groups["web"] == entry and once.remedy))
    assert op == "clear" or twice.ledger == once.ledger


# ---- joining


def membership_with_new_boot(
    at: float, boot_id: str, *groups: GroupReport, hostid: str = "hn1", until: float = 0.0, incarnation: int = SECOND
) -> Membership:
    """Return a membership in which n1's boot b1 was last heard at 10 s, and `boot_id` sends heartbeats from `at` on."""
    peers = Membership(NODES, TIMING.timeout_s)
    peers.record_frame(10.0, "lan", "n1", "b1")
    peers.record_frame(at, "lan", "n1", boot_id)
    peers.record_frame(max(at, until), "lan", "n1", boot_id)
    peers.record_heartbeat("n1", boot_id, incarnation, Heartbeat(1, at, 1, hostid, groups, formats.SHOWN))
    return peers


def verdict(now: float, peers: Membership) -> join.JoinDecision:
    beat = peers.peers["n1"].beat
    assert beat is not None
    return join.decide_join(now, "n1", beat, ledger(GroupEntry()), peers, TIMING)


def test_a_clean_reboot_joins_as_soon_as_the_old_boot_is_silent() -> None:
    peers = membership_with_new_boot(10.3, "b2")
    assert verdict(10.5, peers) == join.WAIT
    assert verdict(10.7, peers) is None


def test_boot_without_a_higher_incarnation_does_not_replace_the_member() -> None:
    """Either its heartbeat is delayed, or its host was restored from a backup."""
    assert verdict(10.7, membership_with_new_boot(10.3, "b0", incarnation=FIRST)) == join.WAIT


def test_a_host_with_groups_that_are_not_its_own_is_refused_until_it_has_stopped_them() -> None:
    refusal = verdict(11.0, membership_with_new_boot(10.3, "b2", GroupReport("web", 3, "online")))
    assert isinstance(refusal, Refused) and not refusal.fatal and "web" in refusal.reason
    assert verdict(11.0, membership_with_new_boot(10.3, "b2", GroupReport("web", 3, "stopped"))) is None


def test_another_hostid_under_a_members_name_proves_nothing_about_the_member() -> None:
    assert verdict(11.9, membership_with_new_boot(10.3, "b2", hostid="other")) == join.WAIT


def test_duplicate_node_name_is_refused_permanently_after_both_hosts_are_heard_for_the_timeout() -> None:
    peers = membership_with_new_boot(10.3, "b2", until=12.0)
    peers.record_frame(12.4, "lan", "n1", "b1")
    assert verdict(12.4, peers) == join.WAIT, "after a silence of one timeout, this is a single late frame"
    peers = membership_with_new_boot(10.3, "b2", until=12.0)
    for at in (11.5, 12.4):
        peers.record_frame(at, "lan", "n1", "b1")
    refusal = verdict(12.4, peers)
    assert isinstance(refusal, Refused) and refusal.fatal and refusal.boot_id == "b2"


def test_two_hosts_of_one_hostid_are_never_both_members() -> None:
    peers = membership_with_new_boot(20.0, "b2", hostid="hn2")
    assert verdict(20.0, peers) == join.WAIT, "n2 is silent: it may be this host under its old name"
    peers.record_frame(19.8, "lan", "n2", ledger(GroupEntry()).members["n2"].boot_id)
    refusal = verdict(20.0, peers)
    assert isinstance(refusal, Refused) and refusal.fatal and "n2" in refusal.reason


@pytest.mark.parametrize(
    ("me", "elected_at", "said"),
    [("n1", 10.0, [JournalMessage, ExitMisconfigured]), ("n1", 19.9, []), ("n3", 10.0, [Send]), ("n3", 19.9, [])],
)
def test_permanent_refusal_waits_for_the_voters_and_makes_a_refused_leader_exit(
    me: str, elected_at: float, said: list[type]
) -> None:
    peers = membership_with_new_boot(20.0 - TIMING.timeout_s, "b2", hostid="hn2", until=20.0)
    peers.record_frame(20.0, "lan", "n2", "b1")
    cluster = Cluster("shop", "key", {node: NodeSpec(node, ()) for node in NODES}, {}, {}, TIMING)
    view = LeaderView(20.0, me, cluster, peers, elected_at, elected_at, FenceTracker(), split_brain.NO_SPLIT_BRAIN)
    draft = ledger_planner.make_plan(view, replace(ledger(GroupEntry()), config_version=1), {}, {}, VoterPresence())
    assert [type(one) for one in draft.effects if not isinstance(one, JournalMessage) or one.code == "REFUSED"] == said


def test_disk_heartbeat_prevents_failover_but_does_not_identify_a_boot() -> None:
    peers = membership_with_new_boot(10.3, "b2")
    peers.record_disk_heartbeat(12.9, "disk1", "n1")
    assert peers.heard_at("n1", "b1") == 12.9 and peers.last_frame_at("n1", "b1") == 10.0
    assert verdict(12.9, peers) is None


@pytest.mark.parametrize("removed", [False, True])
def test_removed_node_does_not_justify_a_forced_import(removed: bool) -> None:
    """The ledger lists a removed node for ever. n2 is expelled and must be fenced, so nothing is taken from it by
    force.
    """
    cluster = Cluster(
        "shop",
        "key",
        {node: NodeSpec(node, ()) for node in NODES[:2]},
        {},
        {"web": WEB},
        TIMING,
        recovery=Recovery(fencing="required"),
        fence={"n2": (FenceLevel("ipmi", None),)},
        arbiter=PingArbiter(("10.0.0.254",)),
    )
    before = replace(
        ledger(GroupEntry(epoch=1)),
        chosen_alone_by="n1",
        config_version=1,
        voters={"n1": "1", "n2": "1", voters.ARBITER: voters.PING},
    )
    for node in ("n2", "n3") if removed else ("n2",):
        before = before.with_member(node, replace(before.members[node], joined=False))
    if not removed:
        before = replace(before, members={node: before.members[node] for node in NODES[:2]})
    peers = Membership(NODES[:2], TIMING.timeout_s)
    for at in range(10, 21):
        peers.record_frame(at, "self", "n1", "b1")
    peers.record_heartbeat("n1", "b1", FIRST, Heartbeat(1, 20.0, 1, "hn1", (), formats.SHOWN))
    view = LeaderView(20.0, "n1", cluster, peers, 10.0, 10.0, FenceTracker(), split_brain.SplitBrainView(absent=True))
    entry = ledger_planner.make_plan(view, before, {}, {}, VoterPresence()).ledger.groups["web"]
    assert (entry.state, entry.owner, entry.force) == (STARTING, "n1", False)


def test_reason_of_an_unplaced_group_keeps_each_node_name_and_remedy() -> None:
    verdicts = {"n1": f"first {'x' * 400} export it", "n2": "down", "n3": f"third {'y' * 400} reset it"}
    why = group_placement.Placement(None, tuple(group_placement.Candidate(*one) for one in verdicts.items())).reasons
    assert len(why) == 300 and [(part[:9], part[-10:]) for part in why.split("; ")] == [
        ("n1 (first", "export it)"),
        ("n2 (down)", "n2 (down)"),
        ("n3 (third", " reset it)"),
    ]
