"""The guards that keep a resource off on request, and that keep any other stop from counting as such a request."""

from mutants.mutant import Mutant

_TESTS = "scenarios/test_resource_stops.py::"
_HALTED = _TESTS + "test_suspended_zone_that_was_halted_boots_only_when_its_suspension_ends"
_RECORD_TESTS = "core/test_stop_records.py::"
_COMBINATIONS = "scenarios/test_resource_stop_combinations.py::"
_LEADER = "core/lead/_resource_stops"

MUTANTS = (
    Mutant(
        "daemon/groups/_resource_commands",
        "and [unit.group, name] in self._inherited",
        "",
        _COMBINATIONS + "test_order_of_a_killed_coordinator_is_no_request[restart]",
    ),
    Mutant(
        "core/group/permits",
        "or stop_refusal(entry, groups.get(event.group), event.resource)",
        "",
        _TESTS + "test_permit_is_refused_to_a_unit_that_was_enabled_without_a_coordinator",
    ),
    Mutant(
        "daemon/_resource_stops",
        "unit in self._daemon.group_runner.snapshots.latest[unit.group].left_disabled",
        "unit.resource in self._daemon.group_runner.snapshots.latest[unit.group].off",
        _TESTS + "test_unit_that_is_enabled_at_boot_is_no_request_to_start",
    ),
    Mutant("daemon/groups/_stop/group_stop", "or bool(track.starts.suspended)", "", _HALTED + "[forced move]"),
    Mutant("daemon/_resource_stops", "elif await self._record_halt(unit):", "else:", _HALTED + "[move]"),
    Mutant(
        "daemon/_resource_stops",
        "await in_thread(daemon.loop, self._host.manager.is_coordinator_disabled)",
        "False",
        _TESTS + "test_stops_of_a_shutdown_are_no_requests",
    ),
    Mutant(
        "daemon/groups/_resource_commands",
        "is_stop and self._manager.is_coordinator_disabled()",
        "False",
        _TESTS + "test_stops_of_a_shutdown_are_no_requests",
    ),
    Mutant(
        "daemon/groups/_resource_commands",
        "await self._examine_dependencies(track, units)",
        "pass",
        _TESTS + "test_dependent_that_svcadm_stops_first_has_not_failed",
    ),
    Mutant(
        "daemon/groups/_partial_group",
        "*self.outcomes.leftovers(), *self.on_request.failures,",
        "",
        _TESTS + "test_failed_stop_is_reported_and_repeated[stays]",
    ),
    Mutant(
        "daemon/config_changes/plan",
        "or _renames.refuse_if_held(ledger, renames)",
        "",
        _TESTS + "test_resource_stays_off_through_a_failover_and_changes",
    ),
    Mutant(
        "daemon/_clients/authorisation",
        "stopper is not None",
        "False",
        "control/test_rights.py::test_zone_administrator_cannot_end_or_replace_the_stop_of_another_user",
    ),
    Mutant(
        _LEADER,
        "not request.may_overrule",
        "False",
        _RECORD_TESTS + "test_only_an_operator_changes_the_record_of_another_user",
    ),
    Mutant(
        _LEADER,
        "or (old is not None and not old.halted_in)",
        "",
        _RECORD_TESTS + "test_finding_of_an_owner_changes_no_request_and_no_later_epoch",
    ),
    Mutant(
        _LEADER,
        "or not is_final",
        "",
        _RECORD_TESTS + "test_record_of_a_removed_resource_stays_until_the_change_is_final",
    ),
)
