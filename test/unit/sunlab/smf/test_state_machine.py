"""svc.startd's rules for starts, contract events and restart limits (svc.startd(8), smf(7))."""

import pytest

from sunlab.smf.restarter.instance_spec import InstanceSpec
from sunlab.smf.restarter.messages import ChildExited, Delay, DelayExpired
from sunlab.smf.restarter.throttle import Throttle
from unit.sunlab.smf.startd_harness import ILLUMOS, SOLARIS, StartdHarness, fmri, needs

# --- starting


def test_an_enabled_instance_goes_from_offline_in_transition_to_online() -> None:
    world = StartdHarness().load(a=InstanceSpec())
    assert world.states("a") == ["offline", "offline*", "online"]


def test_a_disabled_instance_is_not_started() -> None:
    world = StartdHarness().load(enabled=False, a=InstanceSpec())
    assert world.state("a") == "disabled" and world.ran == []


def test_independent_instances_start_in_parallel() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec(), b=InstanceSpec(), c=InstanceSpec())
    assert world.ran == ["start a", "start b", "start c"]


def test_a_dependent_starts_in_the_same_step_in_which_its_last_dependency_comes_online() -> None:
    world = StartdHarness(auto=False).load(
        a=InstanceSpec(), b=InstanceSpec(), c=InstanceSpec(dependencies=(needs("a", "b"),))
    )
    world.finish_method()
    assert "start c" not in world.ran
    world.finish_method()
    assert world.ran[-1] == "start c"


def test_a_dependency_on_an_absent_service_keeps_the_dependent_offline() -> None:
    world = StartdHarness().load(a=InstanceSpec(dependencies=(needs("ghost"),)))
    assert world.state("a") == "offline"


def test_optional_all_waits_for_an_instance_that_can_still_start() -> None:
    world = StartdHarness(auto=False).load(
        a=InstanceSpec(), b=InstanceSpec(dependencies=(needs("a", grouping="optional_all"),))
    )
    assert world.ran == ["start a"]
    world.finish_method()
    assert world.ran == ["start a", "start b"]


@pytest.mark.parametrize("why", ["disabled", "absent", "maintenance", "hopeless"])
def test_optional_all_does_not_wait_for_an_instance_that_cannot_start(why: str) -> None:
    world = StartdHarness()
    if why == "disabled":
        world.load(enabled=False, a=InstanceSpec())
    elif why == "maintenance":
        world.load(a=InstanceSpec(invalid=True))
    elif why == "hopeless":
        world.load(a=InstanceSpec(dependencies=(needs("ghost"),)))
    world.load(b=InstanceSpec(dependencies=(needs("a", grouping="optional_all"),)))
    assert world.state("b") == "online"


def test_require_any_is_satisfied_by_one_and_by_an_empty_group() -> None:
    world = StartdHarness().load(enabled=False, a=InstanceSpec()).load(b=InstanceSpec())
    world.load(
        c=InstanceSpec(dependencies=(needs("a", "b", grouping="require_any"),)),
        d=InstanceSpec(dependencies=(needs(grouping="require_any"),)),
    )
    assert world.state("c") == world.state("d") == "online"


def test_exclude_all_keeps_an_instance_down_while_the_other_runs_and_starts_it_when_that_is_disabled() -> None:
    world = StartdHarness().load(a=InstanceSpec(), b=InstanceSpec(dependencies=(needs("a", grouping="exclude_all"),)))
    assert world.state("b") == "offline"
    world.disable("a")
    assert world.state("b") == "online"


def test_file_dependency_is_checked_only_when_the_instance_is_evaluated() -> None:
    spec = InstanceSpec(dependencies=(needs("file://localhost/there"),))
    world = StartdHarness().load(a=spec)
    world.files.add("/there")
    assert world.state("a") == "offline"
    world.load(a=spec)
    assert world.state("a") == "online"


def test_the_instance_that_closes_a_cycle_goes_to_maintenance() -> None:
    world = StartdHarness().load(a=InstanceSpec(dependencies=(needs("b"),)), b=InstanceSpec(dependencies=(needs("a"),)))
    assert (world.state("b"), world.aux("b")) == ("maintenance", "dependency_cycle")


def test_exclude_all_edges_make_no_cycle() -> None:
    world = StartdHarness().load(
        a=InstanceSpec(dependencies=(needs("b", grouping="exclude_all"),)), b=InstanceSpec(dependencies=(needs("a"),))
    )
    assert world.state("b") != "maintenance"


def test_invalid_dependency_leads_to_maintenance() -> None:
    world = StartdHarness().load(a=InstanceSpec(invalid=True))
    assert (world.state("a"), world.aux("a")) == ("maintenance", "invalid_dependency")


def test_an_instance_of_another_restarter_stays_uninitialized() -> None:
    world = StartdHarness().load(a=InstanceSpec(restarter="svc:/network/inetd:default"))
    assert world.state("a") == "uninitialized" and world.ran == []


# --- contracts


@pytest.mark.parametrize(("kind", "aux"), [("exit", "ct_ev_exit"), ("signal", "ct_ev_signal"), ("core", "ct_ev_core")])
def test_a_contract_event_runs_the_stop_method_and_starts_again(kind: str, aux: str) -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.finish_method()
    world.clear_history()
    world.fault("a", kind)
    assert (world.state("a"), world.aux("a"), world.ran) == ("online*", aux, ["stop a"])
    world.finish_method()
    assert (world.state("a"), world.ran) == ("offline*", ["stop a", "start a"])


def test_a_contract_that_is_empty_after_start_is_an_exit() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.alive[fmri("a")] = False
    world.finish_method()
    assert world.state("a") == "online*" and world.ran == ["start a", "stop a"]


def test_a_transient_service_is_not_watched() -> None:
    world = StartdHarness().load(a=InstanceSpec(duration="transient"))
    world.clear_history()
    world.fault("a")
    assert world.state("a") == "online" and world.ran == []


def test_ignored_events_stop_nothing() -> None:
    world = StartdHarness().load(a=InstanceSpec(events=frozenset(("exit",))))
    world.fault("a", "core")
    assert world.ran == ["start a"]


def test_a_child_service_is_started_again_without_a_stop_method() -> None:
    world = StartdHarness().load(a=InstanceSpec(duration="child"))
    world.feed(ChildExited(fmri("a"), 0))
    assert (world.state("a"), world.ran) == ("online", ["start a", "start a"])


def test_child_exit_during_a_stop_does_not_affect_the_next_start() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec(duration="child"))
    world.finish_method()
    world.disable("a")
    world.enable("a")
    world.feed(ChildExited(fmri("a"), 0))
    world.finish_method()
    world.finish_method()
    assert (world.state("a"), world.ran) == ("online", ["start a", "stop a", "start a"])


def test_child_service_exit_96_leads_to_maintenance() -> None:
    world = StartdHarness().load(a=InstanceSpec(duration="child"))
    world.feed(ChildExited(fmri("a"), 96))
    assert world.state("a") == "maintenance"


def test_child_service_has_no_restart_limit_but_is_delayed_after_failures() -> None:
    world = StartdHarness().load(a=InstanceSpec(duration="child"))
    for _ in range(50):
        world.feed(ChildExited(fmri("a"), 0))
    assert world.state("a") == "online"
    for _ in range(ILLUMOS.child_count):
        world.feed(ChildExited(fmri("a"), 1))
    assert Delay(fmri("a"), 1.0) in world.orders and world.state("a") == "offline"
    world.feed(DelayExpired(fmri("a")))
    assert world.state("a") == "online"


# --- restarting too quickly


RULES = [(ILLUMOS, 540.0, 4), (SOLARIS, 0.5, 9)]


@pytest.mark.parametrize(("profile", "gap_s", "crashes"), RULES)
def test_crash_beyond_the_restart_limit_leads_to_maintenance(profile: Throttle, gap_s: float, crashes: int) -> None:
    world = StartdHarness(profile).load(a=InstanceSpec())
    for _ in range(crashes - 1):
        world.now += gap_s
        world.fault("a")
        assert world.state("a") == "online"
    world.now += gap_s
    world.fault("a")
    assert (world.state("a"), world.aux("a")) == ("maintenance", "restarting_too_quickly")


@pytest.mark.parametrize(("profile", "gap_s"), [(ILLUMOS, 610.0), (SOLARIS, 1.1)])
def test_infrequent_crashes_are_always_restarted(profile: Throttle, gap_s: float) -> None:
    world = StartdHarness(profile).load(a=InstanceSpec())
    for _ in range(30):
        world.now += gap_s
        world.fault("a")
    assert world.state("a") == "online"


def test_the_period_of_an_instances_own_rule_is_the_mean_gap() -> None:
    world = StartdHarness().load(a=InstanceSpec(critical=(3, 10.0)))
    for world.now in (9.0, 18.0):
        world.fault("a")
    assert world.aux("a") == "restarting_too_quickly"


def test_instance_restart_limit_overrides_the_default() -> None:
    world = StartdHarness().load(a=InstanceSpec(critical=(2, 10.0)))
    world.now = 1.0
    world.fault("a")
    assert world.aux("a") == "restarting_too_quickly"


@pytest.mark.parametrize("reset", ["restart", "disable", "clear", "dependency"])
def test_administrative_or_dependency_restart_resets_the_start_count(reset: str) -> None:
    world = StartdHarness().load(p=InstanceSpec(), a=InstanceSpec(dependencies=(needs("p", restart_on="restart"),)))
    for _ in range(3):
        world.fault("a")
    if reset == "restart":
        world.request("a", "restart")
    elif reset == "dependency":
        world.request("p", "restart")
    elif reset == "disable":
        world.disable("a")
        world.enable("a")
    else:
        world.request("a", "maintenance", "administrative_request")
        world.request("a", "clear")
    for _ in range(3):
        world.fault("a")
    assert world.state("a") == "online"


def test_an_error_of_a_provider_does_not_reset_the_count_of_its_dependent() -> None:
    world = StartdHarness().load(p=InstanceSpec(), a=InstanceSpec(dependencies=(needs("p", restart_on="error"),)))
    for _ in range(3):
        world.fault("a")
    world.fault("p", "signal")
    assert (world.state("a"), world.aux("a")) == ("maintenance", "restarting_too_quickly")
