"""The guards against a stop that is reported without proof, or forced further than it must be."""

from mutants.mutant import Mutant

MUTANTS = (
    Mutant(
        "daemon/groups/_stop/layered_stop",
        "self._ladder.require_proof(unit)",
        "pass",
        "scenarios/test_unproven_stops.py::test_typo_resets_no_host_and_its_repair_needs_no_command",
    ),
    Mutant(
        "daemon/groups/_stop/forced_stops",
        "if resource.name in self._host.list_unproven(group):",
        "if False:",
        "scenarios/test_unproven_stops.py::test_typo_resets_no_host_and_its_repair_needs_no_command",
    ),
    Mutant(
        "daemon/groups/_stop/stop_ladder",
        "unit not in self._leaving",
        "False",
        "scenarios/test_stop_proof.py::test_change_that_restarts_a_resource_on_the_same_host_needs_no_proof",
    ),
    Mutant(
        "daemon/groups/_stop/stop_ladder",
        "bool(zone) and any(",
        "bool(zone) or any(",
        "scenarios/test_stop_proof.py::test_restart_in_a_zone_that_keeps_running_repeats_the_stop_before_the_start",
    ),
    Mutant(
        "daemon/groups/_stop/stop_ladder",
        "if load_type_or_defaults(resource.type).RECOVERS_AT_START:",
        "if False:",
        "scenarios/test_stop_proof.py::test_failover_waits_for_the_recovery_of_a_database",
    ),
    Mutant(
        "daemon/groups/_stop/stop_ladder",
        "self._units.is_node_leaving",
        "False",
        "scenarios/test_stop_proof.py::test_request_or_shutdown_ends_that_wait",
    ),
    Mutant(
        "daemon/groups/_stop/stop_ladder",
        "self._must_finish and not failure.final",
        "not failure.final",
        "scenarios/test_stop_ladder.py::test_planned_move_ends_no_holder_that_appears_during_it",
    ),
    Mutant(
        "daemon/groups/_stop/stop_ladder",
        "if storage and is_rest_down",
        "if storage",
        "scenarios/test_stop_ladder.py::test_holders_refuse_a_planned_move_and_are_ended_last_in_a_forced_one",
    ),
    Mutant(
        "daemon/groups/_operations",
        "self._leaving = self.scope",
        "pass",
        "scenarios/test_unproven_stops.py::test_restart_of_the_coordinator_resets_no_host",
    ),
    Mutant(
        "resource/exec",
        "outlives_processes(params) and StartMarker(unit_name).exists()",
        "has_stop_failed",
        "scenarios/test_stop_proof.py::test_stop_command_that_hangs_blocks_the_group_only_if_its_start_has_run",
    ),
    Mutant(
        "daemon/groups/config_change_stops",
        "| tracks[group].additions.never_started",
        "",
        "scenarios/test_change_proof.py::test_change_is_rolled_back_although_its_new_resource_neither_starts_nor_stops",
    ),
    Mutant(
        "daemon/groups/config_change_stops",
        "in taken",
        "in ()",
        "scenarios/test_change_proof.py::test_added_resource_that_failed_halfway_does_not_move_to_another_group"
        "[with a pool]",
    ),
    Mutant(
        "daemon/groups/_operations",
        "units.list_units(leaving)",
        "()",
        "scenarios/test_stop_proof.py::test_resource_without_proof_does_not_leave_its_group",
    ),
    Mutant(
        "daemon/groups/_stop/forced_stops",
        "not (order.is_urgent or await self._call(self._host.can_kill_start, group, resource))",
        "False",
        "scenarios/test_stop_proof.py::test_move_waits_for_the_start_of_a_transient_service",
    ),
    Mutant(
        "daemon/groups/_stop/stop_ladder",
        "ends_with_zone=self._ends_with_zone(resource)",
        "ends_with_zone=True",
        "scenarios/test_stop_proof.py::test_stop_command_is_repeated_after_the_kill",
    ),
    Mutant(
        "daemon/groups/_stop/group_stop",
        "if failure:",
        "if False:",
        "daemon/groups/test_group_stop.py::test_copy_that_survives_the_units_fails_the_stop",
    ),
    Mutant(
        "daemon/groups/execution",
        "and not is_confirming",
        "",
        "daemon/groups/test_group_stop.py::test_later_order_gets_its_own_confirmation_even_while_the_units_are_redefined",
    ),
    Mutant(
        "daemon/groups/execution",
        "self._stops[order.group].cancel()",
        "pass",
        "daemon/groups/test_group_stop.py::test_later_order_gets_its_own_confirmation_even_while_the_units_are_redefined",
    ),
    Mutant(
        "resource/_start_marker",
        "if not is_starting:",
        "if True:",
        "resource/test_start_marker.py::test_stop_beside_a_running_start_proves_nothing",
    ),
    Mutant(
        "resource/exec",
        "StartMarker(own_unit()).adopt(params)",
        "pass",
        "resource/test_start_marker.py::test_resource_that_an_earlier_release_has_started_gets_its_marker_once",
    ),
    Mutant(
        "resource/service",
        "if is_marked and (not isinstance(error, ConfigProblem) or _has_run_start(host, params)):",
        "if False:",
        "resource/test_abandoned_service.py::test_transient_service_whose_stop_method_fails_stays_in_maintenance",
    ),
    Mutant(
        "resource/service",
        "instance = _await_method(host, params, instance)",
        "pass",
        "resource/test_abandoned_service.py::test_stop_waits_for_a_start_and_runs_the_stop_method_if_that_start_fails",
    ),
)
