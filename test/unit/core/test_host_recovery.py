"""The restart limit, and host recovery when the configuration changes or the check results are lost."""

from dataclasses import replace

from sundog.config.model import Monitor, Steps, Watch
from sundog.core.messages.check_result import GOOD, CheckResult, failed_check
from sundog.core.messages.effects import JournalMessage
from sundog.core.messages.events import Tick
from sundog.core.recovery.host_monitor_recovery import (
    HostChecked,
    HostMonitorsConfigured,
    HostRecovery,
    HostScriptEnded,
    RunHostScript,
)
from sundog.core.recovery.restart_limit import RestartBudget
from sundog.incident.entry_fields import check_result_fields

STEPS = Steps(restarts=1, restart_window_s=100.0, final="reset-host", script="/opt/fix")
DISK = Monitor("disk", "disk", (), "", Watch(True, 2.0, 3.0), start_wait_s=5.0, steps=STEPS)
FAILED = HostChecked({"disk": failed_check("I/O error")})


def after_first_script() -> HostRecovery:
    recovery = HostRecovery()
    for event in (HostMonitorsConfigured((DISK,)), HostChecked({"disk": CheckResult(GOOD, "")}), FAILED):
        recovery.step(0.0, event, {})
    assert recovery.step(0.5, FAILED, {}) == []
    recovery.step(1.0, HostScriptEnded("disk"), {})
    return recovery


def test_each_restart_leaves_the_window_by_itself():
    budget = RestartBudget()
    steps = replace(STEPS, restarts=2)
    allowed = [now for now in (0, 60, 99, 100, 159, 160) if budget.take_restart(now, steps)]
    assert allowed == [0, 60, 100, 160]


def test_exhausted_budget_returns_with_the_oldest_restart():
    budget = RestartBudget()
    steps = replace(STEPS, restarts=3)
    budget.record_restart(0)
    budget.exhaust(50, steps)
    assert [now for now in (99, 100, 149, 150) if budget.take_restart(now, steps)] == [100, 150]


def test_next_step_waits_for_start_wait_and_one_check():
    recovery = after_first_script()
    assert recovery.wake_at == 11.0
    assert recovery.step(10.9, FAILED, {}) == []
    assert recovery.step(11.0, Tick(), {}) == [RunHostScript("disk", "/opt/fix", "I/O error", is_final=True)]


def test_lost_results_stop_the_recovery_but_do_not_end_the_failure():
    recovery = after_first_script()
    assert recovery.step(2.0, HostChecked({}), {}) + recovery.step(11.0, Tick(), {}) == []
    assert (recovery.failed_monitors, recovery.wake_at) == (("disk",), None)


def test_redefined_monitor_gets_a_new_budget_and_resets_nothing_before_a_good_result():
    recovery = after_first_script()
    recovery.step(2.0, HostMonitorsConfigured((replace(DISK, zone="shop"),)), {})
    assert recovery.step(11.0, Tick(), {}) == []
    assert recovery.step(11.0, FAILED, {})[-1] == RunHostScript("disk", "/opt/fix", "I/O error")
    recovery.step(12.0, HostScriptEnded("disk"), {})
    assert recovery.step(22.0, Tick(), {}) == []


def test_removal_of_a_failed_monitor_ends_its_failure():
    recovery = after_first_script()
    recovery.step(2.0, HostMonitorsConfigured(()), {})
    (entry,) = recovery.step(2.0, HostChecked({}), {})
    assert isinstance(entry, JournalMessage) and entry.code == "HOST-MONITOR-GOOD"
    assert entry.fields == check_result_fields(entry.cause.detail, monitor="disk")
    assert recovery.failed_monitors == ()
