"""svc.startd's rules for the results of methods (smf_method(7), svc.startd(8))."""

import pytest

from sunlab import platform
from sunlab.smf.restarter.instance_spec import InstanceSpec
from sunlab.smf.restarter.messages import Abandon, DisableTemporarily, InstanceBroken
from sunlab.smf.restarter.methods import parse_kill_signal, signal_name
from unit.sunlab.smf.startd_harness import StartdHarness, fmri, needs

# --- method results


def test_failed_start_is_retried_and_the_third_failure_leads_to_maintenance() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    for _ in range(2):
        world.finish_method(code=1)
        assert world.state("a") == "offline*"
    world.finish_method(code=1)
    assert world.ran == ["start a"] * 3
    assert (world.state("a"), world.aux("a")) == ("maintenance", "fault_threshold_reached")


def test_a_success_resets_the_count_of_failures() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.finish_method(code=1)
    world.finish_method(code=1)
    world.finish_method()
    world.now += 3600
    world.fault("a", "signal")
    world.finish_method()
    world.finish_method(code=1)
    world.finish_method(code=1)
    assert world.state("a") == "offline*"


@pytest.mark.parametrize("code", [95, 96, 99, 100])
def test_fatal_exit_status_leads_to_maintenance_without_retry(code: int) -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.finish_method(code=code)
    assert (world.state("a"), world.aux("a"), world.ran) == ("maintenance", "method_failed", ["start a"])


@pytest.mark.parametrize(
    ("system", "code"),
    [(platform.ILLUMOS, 98), (platform.ILLUMOS, 102), (platform.SOLARIS, 94), (platform.SOLARIS, 98)],
)
def test_statuses_that_the_platform_does_not_know_are_plain_failures(system: platform.Platform, code: int) -> None:
    world = StartdHarness(auto=False, exits=system.exits).load(a=InstanceSpec())
    world.finish_method(code=code)
    assert world.ran == ["start a"] * 2


@pytest.mark.parametrize(("system", "code"), [(platform.ILLUMOS, 94), (platform.SOLARIS, 102)])
def test_a_start_without_daemon_is_success_and_abandons_the_contract(system: platform.Platform, code: int) -> None:
    world = StartdHarness(auto=False, exits=system.exits).load(a=InstanceSpec())
    world.alive[fmri("a")] = False
    world.finish_method(code=code)
    assert world.state("a") == "online" and Abandon(fmri("a")) in world.orders


@pytest.mark.parametrize("method", ["stop", "refresh"])
@pytest.mark.parametrize("code", [94, 101])
def test_special_start_statuses_are_failures_of_other_methods(method: str, code: int) -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.finish_method()
    world.request("a", "restart" if method == "stop" else "refresh")
    world.finish_method(code=code)
    assert world.ran == ["start a", f"{method} a", f"{method} a"]


def test_a_start_that_exits_with_97_is_degraded_which_satisfies_dependents_and_clear_restores_it() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec(), b=InstanceSpec(dependencies=(needs("a"),)))
    world.finish_method(code=97)
    assert world.state("a") == "degraded" and world.ran[-1] == "start b"
    world.request("a", "restore")
    assert (world.state("a"), world.aux("a")) == ("online", "clear_request")


def test_refresh_leaves_a_degraded_instance_degraded() -> None:
    world = StartdHarness().load(a=InstanceSpec())
    world.request("a", "degraded", "administrative_request")
    assert (world.state("a"), world.aux("a")) == ("degraded", "administrative_request")
    world.request("a", "refresh")
    assert world.state("a") == "degraded"
    world.fault("a", "signal")
    assert world.state("a") == "online"


def test_start_exit_101_disables_the_instance_temporarily_on_solaris() -> None:
    world = StartdHarness(auto=False, exits=platform.Solaris.exits).load(a=InstanceSpec())
    world.finish_method(code=101)
    assert world.state("a") == "disabled" and DisableTemporarily(fmri("a")) in world.orders
    assert world.ran == ["start a"]
    world.enable("a")
    assert world.ran == ["start a"] * 2


def test_broken_instance_enters_maintenance_without_affecting_others() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec(), b=InstanceSpec())
    world.feed(InstanceBroken(fmri("a")))
    assert (world.state("a"), world.aux("a"), world.state("b")) == ("maintenance", "bad_repo_state", "offline*")


def test_timeout_without_timeout_retry_leads_to_maintenance_at_once() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec(timeout_retry=False))
    world.finish_method(signal=9, timed_out=True)
    assert (world.state("a"), world.aux("a")) == ("maintenance", "method_failed")


def test_three_consecutive_timeouts_lead_to_maintenance() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    for _ in range(3):
        world.finish_method(signal=9, timed_out=True)
    assert (world.state("a"), world.ran) == ("maintenance", ["start a"] * 3)


def test_stop_that_needs_a_contract_kill_leads_to_maintenance_without_retry() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.finish_method()
    world.disable("a")
    world.finish_method(lingered=True)
    assert (world.state("a"), world.aux("a"), world.ran) == ("maintenance", "method_failed", ["start a", "stop a"])


def test_a_stop_method_is_retried_too() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.finish_method()
    world.disable("a")
    for _ in range(3):
        world.finish_method(code=1)
    assert (world.state("a"), world.ran) == ("maintenance", ["start a"] + ["stop a"] * 3)


def test_invalid_token_leads_to_maintenance() -> None:
    world = StartdHarness(auto=False).load(a=InstanceSpec())
    world.finish_method(invalid=True)
    assert (world.state("a"), world.aux("a")) == ("maintenance", "method_failed")


# --- signal names


@pytest.mark.parametrize(
    ("command", "number"),
    [
        (":kill", 15),
        (":kill -9", 9),
        (":kill -HUP", 1),
        (":kill  -KILL ", 9),
        (":kill -THAW", 18),
        (":kill -99", None),
        (":kill -_DFL", None),
        (":kill -SIGHUP", None),
        (":kill HUP", None),
        (":killer", None),
        (":kill -0", None),
    ],
)
def test_kill_accepts_the_signals_of_str2sig(command: str, number: int | None) -> None:
    assert parse_kill_signal(command) == number


def test_every_signal_has_a_name() -> None:
    assert (signal_name(9), signal_name(40)) == ("KILL", "RTMIN+6")
