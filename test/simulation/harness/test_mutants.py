"""Removing any safety rule from the core makes a seed or a directed scenario fail.

Each mutant replaces the one function that enforces a rule (see the table in sundog/core/__init__.py). The same scenario
must pass with the rule in place, which shows that the failure is due to the missing rule.
"""

import importlib
import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from simulation.checks.invariants import InvariantViolation
from simulation.groups import test_configurations as configurations
from simulation.groups import test_mirrors as mirrors
from simulation.groups import test_partial_restart as partial_restart
from simulation.groups import test_pauses as pauses
from simulation.groups import test_proofs as proofs
from simulation.groups import test_repaired_hosts
from simulation.groups import test_replicas as replicas
from simulation.groups import test_silent_sites as silent_sites
from simulation.groups import test_strays as strays
from simulation.scenarios import (
    Scenario,
    coordinator_restarts,
    device_of_another_host,
    disk_leader_cut_off,
    fenced_twice,
    fencing_is_confirmed_too_early,
    frames_are_delayed,
    group_fails_on_preferred_node,
    host_boots_with_active_group,
    host_is_restored_from_backup,
    leader_cut_one_way,
    leader_dies_during_ledger_change,
    lone_node_loses_ping_targets,
    nodes_run_alone_in_turn,
    owner_cut_off,
    owner_freezes_with_a_dead_device,
    owner_is_suspended,
    owner_is_suspended_unnoticed,
    owner_stalls,
    ping_targets_with_both_nodes_up,
    running_owner_is_fenced_from_disks,
    slow_switchover,
    split_brain_heals,
    split_brain_with_two_owners,
    split_brain_with_visible_addresses,
    start_by_hand,
    stop_fails,
    stored_script,
    storms,
    voter_loses_vote_file,
    voter_storms,
)
from simulation.votes import (
    test_delays,
    test_forced_quorum,
    test_lone_owner,
    test_timeout_mismatch,
    test_timeout_multiplier,
)
from sundog import core
from sundog.core.lead.timeout_change import next_timeouts


@dataclass(frozen=True)
class Mutant:
    """`function` is replaced by `broken`, and then one of `scenarios` must fail."""

    rule: int
    function: str
    broken: Callable[..., Any]
    scenarios: tuple[Scenario, ...]


def confirmed_by_epoch(entry: Any, report: Any) -> bool:
    return bool(report.epoch == entry.epoch and entry.state == "stopping")


MUTANTS = [
    Mutant(
        1,
        "voters.active_sets",
        lambda ledger, before: (
            (before,) if ledger is None or not ledger.voters else (ledger.next_voters or ledger.voters,)
        ),
        (voter_storms,),
    ),
    Mutant(1, "paxos.required_sets", lambda blocks, before: (before,), (voter_storms,)),
    Mutant(1, "voters.is_valid_store", lambda named, life: True, (voter_loses_vote_file, voter_storms)),
    Mutant(1, "paxos.merge_blocks", lambda kept, block: block, (voter_storms,)),
    Mutant(1, "join.is_restored", lambda *_: False, (host_is_restored_from_backup,)),
    Mutant(
        1,
        "paxos.newest_block",
        lambda blocks: None,
        (stored_script("election-after-a-lost-vote-file"), *storms(), leader_dies_during_ledger_change),
    ),
    Mutant(2, "leader_time_limits.refusal_remaining_s", lambda *_: 0.0, (leader_cut_one_way, *storms())),
    Mutant(2, "leader_time_limits.disk_free_at", lambda moved_at, _: moved_at, (disk_leader_cut_off, *storms())),
    Mutant(
        2,
        "leader_time_limits.extra_lease_s",
        lambda *_: 0.0,
        (lambda: test_timeout_mismatch.test_quorum_disk_reveals_a_longer_timeout_that_a_node_has_missed(0),),
    ),
    Mutant(
        3,
        "lease.expires_at",
        lambda sent_at, timeout_s, guard_s: sent_at + timeout_s + 1.0,
        (frames_are_delayed, owner_cut_off),
    ),
    Mutant(
        3,
        "lease.expires_at",
        lambda sent_at, timeout_s, guard_s: sent_at + timeout_s,
        (frames_are_delayed, owner_cut_off),
    ),
    Mutant(
        3,
        "lease.may_grant",
        lambda *_: True,
        (lambda: pauses.test_leader_with_an_undetected_pause_grants_no_lease_beyond_its_leadership(1.2, 0),),
    ),
    Mutant(4, "lease.failfast_deadline", lambda *_: None, (owner_stalls,)),
    Mutant(
        4, "lease.failfast_deadline", lambda active, until, standing: until + 5 if active else None, (owner_stalls,)
    ),
    Mutant(
        5,
        "lease_expiry.check_leases_expired",
        lambda *_: None,
        (test_delays.test_maximum_clock_drift_allows_no_second_owner,),
    ),
    Mutant(5, "fencing.check_fenced", lambda *_: None, (owner_freezes_with_a_dead_device, *storms())),
    Mutant(5, "fence_status.boot_key", lambda node, boot_id: (node, ""), (fenced_twice,)),
    Mutant(5, "fence_status.is_leasable", lambda course: True, (running_owner_is_fenced_from_disks,)),
    Mutant(5, "fencing.refute_wrong_device", lambda *_: None, (device_of_another_host,)),
    Mutant(5, "fence_requests.check_confirmation", lambda *_: None, (fencing_is_confirmed_too_early,)),
    Mutant(
        5,
        "timeout_change.may_hold_long_lease",
        lambda *_: False,
        (test_lone_owner.test_peer_waits_for_the_long_lease_of_a_stalled_owner,),
    ),
    Mutant(
        5,
        "timeout_change.next_timeouts",
        lambda old, timeout_s, times, age_s: next_timeouts(old, timeout_s, times, float("inf")),
        (lambda: test_timeout_multiplier.test_failover_waits_for_a_long_lease_after_the_multiplier_has_ended(False),),
    ),
    Mutant(
        5,
        "fencing.runs_detached",
        lambda *_: False,
        (lambda: test_timeout_multiplier.detached(test_timeout_multiplier.site(), "n1"),),
    ),
    Mutant(
        9,
        "timeout_change.is_known_to_both",
        lambda *_: True,
        (test_timeout_multiplier.test_node_running_alone_gives_itself_no_longer_lease,),
    ),
    Mutant(6, "state_transitions.is_stop_confirmed", confirmed_by_epoch, (slow_switchover,)),
    Mutant(
        6,
        "state_transitions.resource_conflict",
        lambda *_: None,
        (configurations.test_pool_moved_by_hand_waits_for_the_fencing_of_its_last_host,),
    ),
    Mutant(
        6,
        "exclusive_resources.has_released",
        lambda *_: True,
        (partial_restart.test_another_group_gets_the_old_address_only_when_it_is_down,),
    ),
    Mutant(7, "permits.permit_refusal", lambda *_: None, (start_by_hand,)),
    Mutant(8, "group_agent.adopted_state", lambda found: "stop-failed", (coordinator_restarts,)),
    Mutant(10, "state_transitions.should_self_fence", lambda *_: False, (stop_fails,)),
    Mutant(11, "join.unassigned_groups", lambda *_: None, (host_boots_with_active_group,)),
    Mutant(9, "ping_tie_breaker.is_entitled", lambda *_: True, (ping_targets_with_both_nodes_up,)),
    Mutant(
        9,
        "ping_tie_breaker.is_timeout_shared",
        lambda *_: True,
        (lambda: test_timeout_mismatch.test_with_a_ping_arbiter_only_the_node_with_the_old_timeout_continues_alone(2),),
    ),
    Mutant(9, "ping_tie_breaker.acknowledgement_time", lambda now, reached_at: now, (lone_node_loses_ping_targets,)),
    Mutant(9, "ping_tie_breaker.mark_alone", lambda ledger, me: ledger, (split_brain_heals, nodes_run_alone_in_turn)),
    Mutant(9, "split_brain.is_split_brain", lambda *_: False, (split_brain_heals,)),
    Mutant(9, "split_brain.must_yield", lambda *_: False, (split_brain_heals,)),
    Mutant(9, "split_brain.must_yield", lambda *_: True, (split_brain_heals,)),
    Mutant(9, "split_brain.held_groups", lambda *_: {}, (split_brain_with_visible_addresses,)),
    Mutant(9, "split_brain.doubly_owned_groups", lambda *_: frozenset(), (split_brain_with_two_owners,)),
    Mutant(12, "clock_jumps.measure_jump", lambda *_: 0.0, (owner_is_suspended, *storms())),
    Mutant(12, "eviction.has_outlived_lease", lambda *_: False, (owner_is_suspended_unnoticed,)),
    Mutant(13, "failure_records.failure_objection", lambda *_: None, (group_fails_on_preferred_node,)),
    Mutant(
        13,
        "failure_clearing.find_evidence",
        lambda *_: None,
        (test_repaired_hosts.link_drops_on_one_node_and_later_on_the_other,),
    ),
    Mutant(13, "failure_clearing.required_evidence_s", lambda _: 0.0, (test_repaired_hosts.check_errs_on_every_node,)),
    Mutant(14, "constraints.stray_objection", lambda *_: None, (strays.blocked,)),
    Mutant(
        14,
        "permits.copy_refusal",
        lambda *_: None,
        (strays.test_start_method_gets_no_permit_for_a_resource_that_is_active_elsewhere,),
    ),
    Mutant(
        14, "strays.has_boot_ended", lambda *_: True, (strays.test_a_report_outlasts_its_coordinator_and_the_leader,)
    ),
    Mutant(15, "pool_device_records.record_devices", lambda entry, report, ledger: entry, (mirrors.site_lost,)),
    Mutant(15, "stale_pool_devices.is_current", lambda *_: True, (mirrors.site_lost,)),
    Mutant(
        16,
        "forced_quorum_generations.is_outdated",
        lambda *_: False,
        (
            test_forced_quorum.test_a_majority_with_higher_ballots_and_versions_returns_and_joins,
            test_forced_quorum.test_former_leader_rejoins_through_a_quorum_disk_that_the_survivors_use,
            test_forced_quorum.test_a_lost_side_that_still_runs_is_reset_when_the_two_sides_meet,
        ),
    ),
    Mutant(
        16,
        "forced_quorum_generations.supersedes",
        lambda *_: False,
        (test_forced_quorum.test_a_majority_with_higher_ballots_and_versions_returns_and_joins,),
    ),
    Mutant(
        16,
        "forced_quorum.newest_ledger",
        lambda survivors: min(((one.ledger, one.node) for one in survivors), key=lambda pair: pair[0].version),
        (test_forced_quorum.test_newest_ledger_of_any_survivor_is_used_with_its_operator_settings,),
    ),
    Mutant(
        16,
        "forced_quorum.listens_until",
        lambda started_at, _: started_at,
        (test_forced_quorum.test_a_returning_majority_listens_for_the_survivor_before_it_starts_a_group,),
    ),
    Mutant(
        17,
        "lag_bound.worst_loss_s",
        lambda lag_s, _: lag_s,
        (replicas.test_an_owner_that_is_cut_off_near_the_bound_loses_no_more,),
    ),
    Mutant(
        18,
        "data_placement.data_objection",
        lambda *_: None,
        (replicas.test_a_standby_that_is_behind_takes_an_operators_consent,),
    ),
    Mutant(
        19,
        "data_placement.awaits_final",
        lambda *_: False,
        (lambda: replicas.test_a_failed_final_round_starts_the_group_on_its_source_again(True, "cut"),),
    ),
    Mutant(
        20,
        "local_replica.role_of",
        lambda node, source, _: "source" if node == source else "standby",
        (replicas.test_a_new_source_sends_nothing_before_its_takeover,),
    ),
    Mutant(
        21,
        "forgotten_copies.after_forced_quorum",
        lambda entry, _: entry,
        (replicas.test_after_a_forced_quorum_a_standby_waits_for_an_operator,),
    ),
    Mutant(
        21,
        "copy_comparison.newest_copy",
        lambda _, copies: min(copies, default=None),
        (replicas.test_a_source_that_is_older_than_a_standby_is_not_chosen,),
    ),
    Mutant(
        22,
        "power_readings.is_own_controller",
        lambda *_: True,
        (proofs.test_the_controller_of_another_host_is_not_believed,),
    ),
    Mutant(
        22,
        "power_readings.is_verified",
        lambda record: record.own_level is not None,
        (proofs.test_a_controller_that_has_not_read_on_during_this_boot_is_not_believed,),
    ),
    Mutant(
        23,
        "reset_announcements.reset_complete_at",
        lambda received_at, *_: received_at,
        (proofs.test_a_coordinator_that_starts_after_the_announcement_cannot_prevent_the_reset,),
    ),
    Mutant(
        24,
        "silent_sites.record_break",
        lambda _, ledger: ledger,
        (lambda: silent_sites.test_a_lost_site_returns_in_any_order(("n1", "n2", "witness", "wan")),),
    ),
    Mutant(
        24,
        "constraints.silent_site_objection",
        lambda *_: None,
        (silent_sites.test_a_start_that_was_assigned_before_the_outage_is_cancelled,),
    ),
]


def find_module(name: str) -> ModuleType:
    """Import the module of the core with this file name, which must be unique."""
    [path] = (Path(__file__).parents[3] / "lib/sundog/core").glob(f"*/{name}.py")
    return importlib.import_module(f"sundog.core.{path.parent.name}.{name}")


@pytest.mark.timeout(600)
@pytest.mark.parametrize("mutant", MUTANTS, ids=[f"rule {one.rule} {one.function}" for one in MUTANTS])
def test_core_without_the_rule_fails_a_scenario(mutant: Mutant, monkeypatch: pytest.MonkeyPatch) -> None:
    module, function = mutant.function.split(".")
    with monkeypatch.context() as patch:
        patch.setattr(find_module(module), function, mutant.broken)
        found = next((scenario for scenario in mutant.scenarios if fails(scenario)), None)
    assert found is not None, f"no scenario fails without {mutant.function}"
    assert_passes(found)


def test_the_manual_states_each_rule_once_and_each_has_a_mutant() -> None:
    page = (Path(__file__).parents[3] / "docs/developer/timing.md").read_text(encoding="utf-8")
    rules = page.partition("\n## Rules\n")[2].partition("\n## ")[0]
    numbers = [int(number) for number in re.findall(r"^(\d+)\. ", rules, re.MULTILINE)]
    assert numbers == sorted({mutant.rule for mutant in MUTANTS})


def test_rule_list_of_the_core_names_every_mutated_function_and_only_existing_ones() -> None:
    listed = re.findall(r"^\* `(\w+)\.(\w+)`", core.__doc__ or "", re.MULTILINE)
    assert {mutant.function for mutant in MUTANTS} <= {".".join(name) for name in listed}
    assert [name for name in listed if not hasattr(find_module(name[0]), name[1])] == []


@cache
def assert_passes(scenario: Scenario) -> None:
    """Run the scenario with the unchanged core, only once even if it kills several mutants."""
    scenario()


def fails(scenario: Scenario) -> bool:
    try:
        scenario()
    except (InvariantViolation, AssertionError):
        return True
    return False
