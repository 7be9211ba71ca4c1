"""The guards that keep a patch run from taking away a node that is needed, or from going on after a fault."""

from mutants.mutant import Mutant

_TURN = "daemon/_patching/turn"
_TESTS = "daemon/test_patching.py::"
_NIGHT_TESTS = "scenarios/test_patch_night.py::"

MUTANTS = (
    Mutant(
        _TURN,
        "self._wait(self._find_reboot_obstacles) self._control",
        "self._control",
        _TESTS + "test_resumed_run_checks_again_before_it_reboots",
    ),
    Mutant(
        _TURN,
        'list_hazards(status, reply["hazards"])',
        "()",
        _TESTS + "test_resumed_run_checks_again_before_it_reboots",
    ),
    Mutant(
        _TURN,
        "yield from find_patch_blockers(status, self._run.baseline)",
        "pass",
        _TESTS + "test_standby_does_not_reboot_while_a_group_fails_its_checks",
    ),
    Mutant(
        _TURN,
        "self._run.attempts > _MAX_ATTEMPTS",
        "False",
        _TESTS + "test_update_that_keeps_crashing_its_host_is_given_up",
    ),
    Mutant(
        _TURN,
        "not isinstance(error, NodeUnfit)",
        "True",
        _TESTS + "test_node_that_returns_unfit_stops_the_run[not ready]",
    ),
    Mutant(
        _TURN, "if finding.is_obstacle:", "if False:", _TESTS + "test_node_that_returns_unfit_stops_the_run[not ready]"
    ),
    Mutant(
        _TURN,
        ".current == previous",
        ".current is None",
        _TESTS + "test_node_that_falls_back_to_its_old_environment_does_not_count_as_patched",
    ),
    Mutant(
        _TURN,
        "(group, node, epoch) not in self._known_failures",
        "False",
        _TESTS + "test_group_that_fails_on_a_patched_node_during_another_reboot_stops_the_run",
    ),
    Mutant(
        _TURN,
        "if node not in patched",
        "",
        _TESTS + "test_group_that_fails_on_a_patched_node_during_another_reboot_stops_the_run",
    ),
    Mutant(
        _TURN,
        "now >= self._unplaced_since + _UNPLACED_S",
        "False",
        _TESTS + "test_drained_node_takes_over_if_the_owner_dies_during_its_update",
    ),
    Mutant(
        _TURN,
        "self._wait(self._find_drain_obstacles, _RECHECK_S)",
        "pass",
        _TESTS + "test_zone_is_not_stopped_while_its_attach_would_lack_a_package_server",
    ),
    Mutant(
        _TURN,
        "self._wait(self._compare_packages, _RECHECK_S)",
        "pass",
        _TESTS + "test_run_is_not_complete_if_a_later_node_has_got_newer_packages",
    ),
    Mutant(
        _TURN,
        "if is_drained_by_run(self._daemon.node.ledger, self._node):",
        "if True:",
        _TESTS + "test_node_without_updates_is_not_rebooted_and_an_operators_drain_stays",
    ),
    Mutant(
        _TURN,
        'self._has_begun_stop(row["group"])',
        "False",
        _NIGHT_TESTS + "test_aborted_stop_that_has_interrupted_the_group_ends_the_run",
    ),
    Mutant(
        "daemon/_patching/scheduler",
        "now >= self._absent_since + run.within_s",
        "False",
        _TESTS + "test_node_that_does_not_boot_stops_the_run_and_stays_drained",
    ),
)
