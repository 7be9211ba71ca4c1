"""svc.startd's rules for stopping dependents and for administrative requests (smf(7), svcadm(8))."""

import pytest

from sunlab.smf.restarter.instance_spec import InstanceSpec
from sunlab.smf.restarter.messages import Abandon, Enabled, Removed, Run
from unit.sunlab.smf.startd_harness import StartdHarness, fmri, needs

# --- restart_on


STOPPED_BY = {
    "none": (),
    "error": ("signal", "core"),
    "restart": ("signal", "core", "exit", "restart"),
    "refresh": ("signal", "core", "exit", "restart", "refresh"),
}


@pytest.mark.parametrize("restart_on", list(STOPPED_BY))
@pytest.mark.parametrize("cause", ["signal", "core", "exit", "restart", "refresh"])
def test_dependents_stop_according_to_restart_on(restart_on: str, cause: str) -> None:
    world = StartdHarness().load(p=InstanceSpec(), d=InstanceSpec(dependencies=(needs("p", restart_on=restart_on),)))
    world.clear_history()
    if cause in ("restart", "refresh"):
        world.request("p", cause)
    else:
        world.fault("p", cause)
    assert ("stop d" in world.ran) == (cause in STOPPED_BY[restart_on])
    assert world.state("d") == "online"


def test_crashed_provider_stops_before_its_dependents() -> None:
    world = StartdHarness().load(p=InstanceSpec(), d=InstanceSpec(dependencies=(needs("p", restart_on="restart"),)))
    world.clear_history()
    world.fault("p")
    assert world.ran.index("stop p") < world.ran.index("stop d")


def test_failing_to_maintenance_is_an_error_for_dependents() -> None:
    world = StartdHarness(auto=False).load(
        p=InstanceSpec(), d=InstanceSpec(dependencies=(needs("p", restart_on="error"),))
    )
    world.finish_method()
    world.finish_method()
    world.clear_history()
    world.request("p", "refresh")
    world.finish_method(code=95)
    assert "stop d" in world.ran


def test_a_mark_by_an_administrator_is_no_error_for_dependents() -> None:
    world = StartdHarness().load(p=InstanceSpec(), d=InstanceSpec(dependencies=(needs("p", restart_on="error"),)))
    world.clear_history()
    world.request("p", "maintenance", "administrative_request")
    assert world.ran == ["stop p"] and world.state("d") == "online"


def test_a_dependent_with_require_any_restarts_on_another_provider() -> None:
    either = needs("p", "q", grouping="require_any", restart_on="restart")
    world = StartdHarness().load(p=InstanceSpec(), q=InstanceSpec(), d=InstanceSpec(dependencies=(either,)))
    world.disable("p")
    assert world.state("d") == "online" and world.ran.count("start d") == 2


# --- administrators


def test_disable_stops_dependents_first_starting_with_the_leaves() -> None:
    world = StartdHarness().load(
        a=InstanceSpec(),
        b=InstanceSpec(dependencies=(needs("a", restart_on="restart"),)),
        c=InstanceSpec(dependencies=(needs("b", restart_on="refresh"),)),
    )
    world.clear_history()
    world.disable("a")
    assert world.ran == ["stop c", "stop b", "stop a"]
    assert [world.state(n) for n in "abc"] == ["disabled", "offline", "offline"]


def test_leaves_stop_in_parallel() -> None:
    world = StartdHarness().load(
        a=InstanceSpec(),
        b=InstanceSpec(dependencies=(needs("a", restart_on="restart"),)),
        c=InstanceSpec(dependencies=(needs("a", restart_on="restart"),)),
    )
    world.clear_history()
    world.auto = False
    world.disable("a")
    assert sorted(world.ran) == ["stop b", "stop c"]


@pytest.mark.parametrize("restart_on", ["none", "error"])
def test_disable_leaves_dependents_with_none_or_error_up(restart_on: str) -> None:
    world = StartdHarness().load(a=InstanceSpec(), b=InstanceSpec(dependencies=(needs("a", restart_on=restart_on),)))
    world.disable("a")
    assert [world.state(n) for n in "ab"] == ["disabled", "online"]
    world.request("b", "restart")
    assert world.state("b") == "offline"


def test_disabling_a_whole_chain_at_once_goes_from_the_leaf_to_the_root() -> None:
    world = StartdHarness().load(
        a=InstanceSpec(),
        b=InstanceSpec(dependencies=(needs("a", restart_on="restart"),)),
        c=InstanceSpec(dependencies=(needs("b", restart_on="restart"),)),
    )
    world.clear_history()
    world.auto = False
    for name in "abc":
        world.disable(name)
    while world.pending:
        world.finish_method()
    assert world.ran == ["stop c", "stop b", "stop a"]
    assert [world.state(n) for n in "abc"] == ["disabled"] * 3


def test_enable_does_not_cancel_a_disable_in_progress() -> None:
    world = StartdHarness(auto=False).load(
        a=InstanceSpec(), b=InstanceSpec(dependencies=(needs("a", restart_on="restart"),))
    )
    world.finish_method()
    world.finish_method()
    world.clear_history()
    world.disable("a")
    world.enable("a")
    while world.pending:
        world.finish_method()
    assert world.ran == ["stop b", "stop a", "start a", "start b"]
    assert [world.state(n) for n in "ab"] == ["online"] * 2


def test_a_disable_does_not_wait_for_a_dependent_that_starts_and_does_not_stop_it_afterwards() -> None:
    world = StartdHarness(auto=False).load(
        a=InstanceSpec(), b=InstanceSpec(dependencies=(needs("a", restart_on="restart"),))
    )
    world.finish_method()
    world.disable("a")
    assert world.ran == ["start a", "start b", "stop a"]
    world.pending.reverse()
    world.finish_method()
    world.finish_method()
    assert [world.state(n) for n in "ab"] == ["disabled", "online"]


def test_the_disable_of_an_instance_in_maintenance_is_dropped_if_a_dependent_has_to_stop_first() -> None:
    world = StartdHarness(auto=False).load(
        a=InstanceSpec(), b=InstanceSpec(dependencies=(needs("a", restart_on="restart"),))
    )
    world.finish_method()
    world.request("a", "maintenance", "administrative_request", immediate=True)
    world.finish_method()
    world.disable("a")
    world.finish_method()
    assert [world.state(n) for n in "ab"] == ["maintenance", "offline"]
    world.disable("a")
    assert world.state("a") == "disabled"


def test_disable_during_a_start_waits_for_the_start_method() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.disable("a")
    assert world.ran == ["start a"]
    world.finish_method()
    assert world.ran == ["start a", "stop a"]
    world.finish_method()
    assert world.state("a") == "disabled"


def test_restart_of_a_disabled_instance_does_nothing() -> None:
    world = StartdHarness().load(enabled=False, a=InstanceSpec())
    world.clear_history()
    world.request("a", "restart")
    assert world.orders == []


def test_refresh_runs_the_method_only_when_online() -> None:
    world = StartdHarness().load(a=InstanceSpec()).load(enabled=False, b=InstanceSpec())
    world.clear_history()
    world.request("a", "refresh")
    world.request("b", "refresh")
    assert world.ran == ["refresh a"] and world.states("a") == ["online*", "online"]


def test_enable_does_not_leave_maintenance_but_disable_and_clear_do() -> None:
    for act, after in (("enable", "maintenance"), ("disable", "disabled"), ("clear", "online")):
        world = StartdHarness().load(a=InstanceSpec())
        world.request("a", "maintenance", "service_request")
        assert (world.state("a"), world.aux("a")) == ("maintenance", "service_request")
        if act == "clear":
            world.request("a", "clear")
        else:
            world.feed(Enabled(fmri("a"), act == "enable"))
        assert world.state("a") == after


def test_mark_maintenance_runs_the_stop_method_unless_it_is_immediate() -> None:
    for immediate, ran in ((False, ["stop a"]), (True, [])):
        world = StartdHarness().load(a=InstanceSpec())
        world.clear_history()
        world.request("a", "maintenance", "administrative_request", immediate)
        assert world.ran == ran and world.state("a") == "maintenance"


def test_a_deleted_provider_restarts_its_dependents_and_leaves_its_processes() -> None:
    world = StartdHarness().load(p=InstanceSpec(), d=InstanceSpec(dependencies=(needs("p", restart_on="restart"),)))
    world.clear_history()
    world.feed(Removed(fmri("p")))
    assert world.ran == ["stop d"] and Abandon(fmri("p")) in world.orders
    assert world.state("d") == "offline"


def test_starting_an_excluded_service_stops_the_dependent() -> None:
    world = (
        StartdHarness()
        .load(enabled=False, a=InstanceSpec())
        .load(b=InstanceSpec(dependencies=(needs("a", grouping="exclude_all"),)))
    )
    assert world.state("b") == "online"
    world.enable("a")
    assert (world.state("a"), world.state("b")) == ("online", "offline")


def find_pending_method(world: StartdHarness, name: str) -> Run | None:
    return next((o for o in world.pending if o.fmri == fmri(name)), None)


def test_kill_during_a_refresh_is_handled_after_the_refresh() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.finish_method()
    world.request("a", "refresh")
    world.fault("a", "signal")
    assert world.ran == ["start a", "refresh a"]
    world.finish_method()
    assert world.ran == ["start a", "refresh a", "stop a"] and find_pending_method(world, "a") is not None
