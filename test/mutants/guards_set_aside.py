"""The guards of a vote that is set aside (claims 140 to 143 of docs/developer/timing.md)."""

from mutants.mutant import Mutant

RULE = "config/_dispensable_votes"
CHANGES = "core/vote/voter_changes"
UNIT = "core/test_voters.py::"
SIMULATED = "../simulation/votes/test_set_aside.py::"
SPARE = UNIT + "test_only_an_even_set_has_votes_to_spare_and_no_side_gains_a_majority"
KEPT = UNIT + "test_a_voter_that_is_set_aside_keeps_its_store_id_while_another_falls_silent"
EXCHANGED = UNIT + "test_a_returning_voter_takes_the_place_of_a_silent_one_by_a_joint_change"

MUTANTS = (
    Mutant(RULE, "len(voters) % 2 or", "", SPARE),
    Mutant(RULE, "len(voters) < 4 or", "", SPARE),
    Mutant(RULE, "all(name in half for half in halves)", "True", SPARE),
    Mutant(RULE, "or cluster.device_sites.get(name) == site", "", SPARE),
    Mutant(RULE, "len(voting_nodes) > 3", "False", SPARE),
    Mutant(
        RULE, "or ping_tie_breaker.NAME in voters", "", UNIT + "test_no_vote_is_set_aside_beside_the_ping_tie_breaker"
    ),
    Mutant(
        CHANGES,
        "ledger.admitted_voters.get(name)):",
        "ledger.voters.get(name)):",
        UNIT + "test_a_voter_that_is_set_aside_delays_no_removal_of_another",
    ),
    Mutant("core/ledger/ledger", "*self.next_voters, *self.set_aside", "*self.next_voters", KEPT),
    Mutant(CHANGES, "without_voters(ledger.set_aside, present.answering)", "()", KEPT),
    Mutant(CHANGES, "without_voters(ledger.set_aside, present.answering)", "ledger.set_aside", EXCHANGED),
    Mutant(CHANGES, "{**returning, **aside}", "aside", EXCHANGED),
    Mutant(CHANGES, "without_voters(ledger.set_aside, ledger.next_voters)", "{}", EXCHANGED),
    Mutant(
        CHANGES,
        "or _check_arbiter_change(admitted,",
        "or _check_arbiter_change(ledger.voters,",
        UNIT + "test_the_ping_tie_breaker_waits_for_a_voter_that_is_set_aside",
    ),
    Mutant(
        "core/lead/ledger_planner",
        "draft.ledger.admitted_voters.get(node,",
        "draft.ledger.voters.get(node,",
        SIMULATED + "test_a_host_that_is_restored_meanwhile_still_loses_its_vote",
    ),
    Mutant(
        "core/lead/node_replacement",
        "ledger.admitted_voters",
        "ledger.voters",
        SIMULATED + "test_a_replacement_revokes_the_vote_that_is_set_aside",
    ),
    Mutant(
        "core/lead/forced_quorum", "set_aside={},", "", SIMULATED + "test_a_forced_quorum_begins_with_no_vote_set_aside"
    ),
)
