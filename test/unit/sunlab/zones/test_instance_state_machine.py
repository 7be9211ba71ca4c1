"""The state machine of a zone's SMF instance on Solaris 11.4 (svc.zones(8))."""

from sunlab.zones.instance_state_machine import ZoneInstanceState


def take_actions(keeper: ZoneInstanceState) -> list[str]:
    return [str(order) for order in keeper.take_actions()]


def set_enabled(keeper: ZoneInstanceState, enabled: bool) -> None:
    keeper.enabled = enabled
    keeper.reconcile()


def set_zone_state(keeper: ZoneInstanceState, state: str) -> None:
    keeper.zone = state
    keeper.reconcile()


def set_goals_state(keeper: ZoneInstanceState, state: str) -> None:
    keeper.goals = state
    keeper.reconcile()


def added(
    zone: str = "installed", enabled: bool = False, state: str = "uninitialized", tracks: bool = True
) -> ZoneInstanceState:
    keeper = ZoneInstanceState(zone, tracks)
    keeper.enabled = enabled
    keeper.add(state)
    return keeper


def booted(keeper: ZoneInstanceState) -> ZoneInstanceState:
    keeper.start()
    assert "run boot" in take_actions(keeper)
    set_zone_state(keeper, "running")
    keeper.job_finished(True)
    return keeper


def running() -> ZoneInstanceState:
    keeper = booted(added(enabled=True))
    set_goals_state(keeper, "online")
    assert take_actions(keeper)[-1] == "report online none dependencies_satisfied"
    return keeper


def halted(keeper: ZoneInstanceState) -> None:
    set_zone_state(keeper, "installed")
    keeper.job_finished(True)


def test_an_instance_of_a_halted_zone_is_disabled() -> None:
    assert added().state == "disabled"


def test_enabling_boots_the_zone_once_its_dependencies_are_satisfied() -> None:
    keeper = added()
    keeper.take_actions()
    set_enabled(keeper, True)
    assert take_actions(keeper) == ["report offline none enable_request"]
    keeper.start()
    assert take_actions(keeper) == ["report offline online dependencies_satisfied", "run boot"]


def test_instance_is_online_only_when_the_zone_has_reached_its_goals() -> None:
    keeper = booted(added(enabled=True))
    assert (keeper.state, keeper.next) == ("offline", "online")
    set_goals_state(keeper, "offline")
    assert (keeper.state, keeper.next) == ("offline", "online")
    set_goals_state(keeper, "online")
    assert (keeper.state, keeper.next) == ("online", "none")


def test_instance_is_online_after_the_boot_when_goals_are_not_tracked() -> None:
    assert booted(added(enabled=True, tracks=False)).state == "online"


def test_failed_boot_enters_maintenance_at_once() -> None:
    keeper = added(enabled=True)
    keeper.start()
    keeper.job_finished(False)
    assert keeper.state == "maintenance"


def test_disabling_does_not_leave_maintenance_and_clearing_does() -> None:
    keeper = added(enabled=True)
    keeper.start()
    keeper.job_finished(False)
    set_enabled(keeper, False)
    assert keeper.state == "maintenance"
    keeper.clear()
    assert keeper.state == "disabled"


def test_clearing_an_enabled_instance_lets_it_try_again() -> None:
    keeper = added(enabled=True)
    keeper.start()
    keeper.job_finished(False)
    keeper.clear()
    booted(keeper)


def test_disabling_shuts_the_zone_down_and_halts_it_if_that_fails() -> None:
    keeper = running()
    set_enabled(keeper, False)
    assert take_actions(keeper) == ["report online disabled disable_request", "run shutdown"]
    keeper.job_finished(False)
    assert take_actions(keeper) == ["run halt"]
    halted(keeper)
    assert take_actions(keeper) == ["report disabled none disable_request"]


def test_a_zone_that_zoneadm_boots_is_not_booted_by_its_instance_too() -> None:
    keeper = added()
    keeper.take_actions()
    keeper.acting = True
    set_enabled(keeper, True)
    keeper.start()
    assert take_actions(keeper) == []
    keeper.acting = False
    set_zone_state(keeper, "running")
    set_goals_state(keeper, "online")
    assert keeper.state == "online" and "run boot" not in take_actions(keeper)


def test_a_zone_that_zoneadm_halts_and_boots_again_is_left_alone() -> None:
    keeper = running()
    keeper.acting = True
    set_zone_state(keeper, "installed")
    set_enabled(keeper, False)
    set_zone_state(keeper, "running")
    assert take_actions(keeper) == []
    keeper.acting = False
    keeper.enabled = True
    set_goals_state(keeper, "online")
    assert take_actions(keeper) == []


def test_instance_is_disabled_when_its_zone_halts_by_itself() -> None:
    keeper = running()
    set_zone_state(keeper, "installed")
    assert take_actions(keeper) == ["disable"]
    set_enabled(keeper, False)
    assert take_actions(keeper) == ["report disabled none disable_request"]


def test_instance_follows_its_goals_into_and_out_of_maintenance() -> None:
    keeper = running()
    set_goals_state(keeper, "maintenance")
    assert keeper.state == "maintenance"
    set_goals_state(keeper, "online")
    assert keeper.state == "online"


def test_a_zone_that_reboots_is_offline_until_its_goals_are_reached_again() -> None:
    keeper = running()
    set_zone_state(keeper, "down")
    set_zone_state(keeper, "ready")
    set_zone_state(keeper, "running")
    set_goals_state(keeper, "offline")
    assert (keeper.state, keeper.next) == ("offline", "online")
    set_goals_state(keeper, "online")
    assert keeper.state == "online"


def test_zone_in_an_unbootable_state_enters_maintenance() -> None:
    keeper = added("incomplete", enabled=True)
    keeper.start()
    assert keeper.state == "maintenance"


def test_unavailable_zone_is_attached_and_boots_if_the_attach_succeeds() -> None:
    keeper = added("unavailable", enabled=True)
    assert take_actions(keeper) == ["run attach"]
    set_zone_state(keeper, "installed")
    keeper.job_finished(True)
    booted(keeper)


def test_clearing_tries_to_attach_an_unavailable_zone_again() -> None:
    keeper = added("unavailable", enabled=True)
    keeper.job_finished(False)
    keeper.start()
    assert keeper.state == "maintenance"
    keeper.take_actions()
    keeper.clear()
    assert take_actions(keeper) == ["run attach"]
    set_zone_state(keeper, "installed")
    keeper.job_finished(True)
    assert keeper.state == "offline"


def test_a_new_restarter_takes_over_a_zone_that_runs() -> None:
    keeper = added("running", enabled=True, state="online")
    set_goals_state(keeper, "online")
    assert (keeper.state, take_actions(keeper)) == ("online", [])


def test_a_restart_shuts_down_and_waits_to_be_started() -> None:
    keeper = running()
    keeper.stop("offline", "restart_request")
    assert take_actions(keeper)[-1] == "run shutdown"
    halted(keeper)
    assert (keeper.state, keeper.next) == ("offline", "none")
    booted(keeper)


def test_a_disable_during_the_boot_shuts_down_after_it() -> None:
    keeper = added(enabled=True)
    keeper.start()
    keeper.take_actions()
    set_enabled(keeper, False)
    assert take_actions(keeper) == []
    set_zone_state(keeper, "running")
    keeper.job_finished(True)
    assert "run shutdown" in take_actions(keeper)


def test_an_enable_during_the_shutdown_boots_again_after_it() -> None:
    keeper = running()
    set_enabled(keeper, False)
    set_enabled(keeper, True)
    halted(keeper)
    assert keeper.state == "offline"
    booted(keeper)
