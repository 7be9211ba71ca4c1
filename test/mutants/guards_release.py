"""The guards of a release, in which resources leave the cluster without a stop."""

from mutants.mutant import Mutant

MUTANTS = (
    Mutant(
        "core/lead/operator_requests",
        "_releases.refuse_if_pending(ledger)",
        "None",
        "daemon/test_release_guards.py::test_next_change_waits_until_the_owner_has_the_configuration",
    ),
    Mutant(
        "core/lead/operator_requests",
        "_releases.refuse_unless_running(release, ledger)",
        "None",
        "daemon/test_release_guards.py::test_leader_releases_only_a_running_group",
    ),
    Mutant(
        "core/lead/operator_requests",
        "if part.stops_group]",
        "if True]",
        "daemon/test_release_guards.py::test_leader_refuses_a_group_that_neither_stops_nor_can_change_online",
    ),
    Mutant(
        "core/lead/_releases",
        "state == STARTING and release.is_rollback",
        "state == STARTING",
        "daemon/test_release_guards.py::test_leader_releases_only_a_running_group",
    ),
    Mutant(
        "core/lead/_releases",
        "exclusive_resources.has_released(peer.beat, ledger)",
        "True",
        "daemon/test_release_guards.py::test_next_change_waits_until_the_owner_has_the_configuration",
    ),
    Mutant(
        "core/lead/_releases",
        "not ledger.groups[name].is_assigned_to(part.node, part.boot_id)",
        "True",
        "daemon/test_release_guards.py::test_release_of_an_evicted_owner_is_pending_while_it_has_the_group",
    ),
    Mutant(
        "core/lead/_releases",
        "release.digest != ledger.config_digest",
        "False",
        "daemon/test_release_guards.py::test_release_ends_with_its_configuration",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "daemon.rollout.cluster.digest != release.base_digest",
        "False",
        "daemon/test_release_guards.py::test_nothing_is_skipped_where_the_released_resources_do_not_run",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "(part.node, part.boot_id) == (daemon.name, daemon.boot.boot_id)",
        "part.node == daemon.name",
        "daemon/test_release_guards.py::test_nothing_is_skipped_where_the_released_resources_do_not_run",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "name in daemon.group_runner.active()",
        "True",
        "daemon/test_release_guards.py::test_nothing_is_skipped_where_the_released_resources_do_not_run",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "self._daemon.node.ledger is self._stored_ledger",
        "False",
        "daemon/test_release_guards.py::test_stored_ledger_releases_nothing",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "self._write_list(None)",
        "pass",
        "daemon/test_release_guards.py::test_nothing_is_skipped_after_the_release",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "if paths or self._listed:",
        "if paths:",
        "daemon/test_release_guards.py::test_nothing_is_skipped_after_the_release",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "read_released(run_directory)",
        "None",
        "daemon/test_release_guards.py::test_only_the_released_resource_is_skipped_also_after_a_restart",
    ),
    Mutant(
        "method",
        '"{group}.{resource}".format(**self.request_fields) in released',
        "released",
        "daemon/test_release_guards.py::test_only_the_released_resource_is_skipped_also_after_a_restart",
    ),
    Mutant(
        "method_files",
        '.split("\\n")[:-1]',
        ".split()",
        "daemon/test_release_guards.py::test_cut_line_releases_nothing",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "if self._listed is None:",
        "if False:",
        "scenarios/test_release.py::test_release_whose_owner_reboots_is_no_success",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "is_superseded() or self._read_result(release)",
        "is_superseded()",
        "scenarios/test_release.py::test_resources_are_handed_back_only_once",
    ),
    Mutant(
        "daemon/config_changes/_release",
        "await self._repeat_aborted_stops(release)",
        "pass",
        "scenarios/test_release.py::test_failed_stop_beside_a_released_resource_is_repeated_without_a_reset",
    ),
    Mutant(
        "daemon/config_changes/plan",
        "(*kept, *beneath)",
        "kept",
        "scenarios/test_release.py::test_rollback_keeps_an_adopted_group_that_runs_after_one_that_stops",
    ),
    Mutant(
        "daemon/config_changes/apply",
        'reply.get("here") != version',
        "False",
        "scenarios/test_release.py::test_release_is_refused_if_the_owner_has_missed_a_version",
    ),
    Mutant(
        "daemon/config_changes/apply",
        "not stop and plan.resources.kept",
        "False",
        "scenarios/test_release.py::test_rollback_that_would_stop_a_resource_needs_consent",
    ),
    Mutant(
        "daemon/config_changes/_adopted_resources",
        "daemon.name in group.nodes and not owner(daemon.node.ledger, name)",
        "False",
        "scenarios/test_release.py::test_next_change_waits_for_the_owner_and_adopts_the_resources_under_another_name",
    ),
    Mutant(
        "core/group_handlers",
        "not self._state.ledger.list_released(effect.group)",
        "True",
        "scenarios/test_release.py::test_next_change_waits_for_the_owner_and_adopts_the_resources_under_another_name",
    ),
    Mutant(
        "daemon/groups/execution",
        "set(track.names.values()) - managed",
        "set()",
        "scenarios/test_release.py::test_neighbours_keep_running_if_the_owner_restarts_after_it_has_dropped_a_unit",
    ),
    Mutant(
        "core/group/group_agent",
        "has_shrunk = not lags and",
        "has_shrunk =",
        "daemon/test_release_guards.py::test_restarted_owner_completes_a_group_that_has_just_lost_a_resource",
    ),
)
