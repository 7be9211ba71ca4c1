"""The service manager for systemd: unit files, requests, states and logs. The lab tests it with real systemd."""

import os
import shlex

import pytest

from sundog.config.load import validate
from sundog.linux import systemctl, unit_journal, unit_names
from sundog.linux.unit_query_cache import MAX_AGE_S, UnitQueryCache
from sundog.linux.unit_syntax import quote_command
from sundog.platforms.service_manager import UnitSetupFailed
from sundog.resource import parameters
from sundog.secret.redaction import redact
from sundog.service_managers.systemd import SystemdServiceManager
from sundog.system.run import CommandFailed
from sundog.units import FAILED, RUNNING, STOPPED, WAITING, Unit, UnitStatus
from unit.scripted import Script

GROUP = Unit("web")
APP = Unit("web", "app", "exec")
DB = Unit("web", "db", "service")
APP_NAME = "sundog-resource-exec:web.app.service"
DB_NAME = "sundog-resource-service:web.db.service"
RESOURCES = "app: {type: exec, start: /opt/app, needs: [db], stop_timeout: 20s}, db: {type: service, unit: mariadb}"


def configuration(resources=RESOURCES):
    text = f"cluster: shop\nmode: single\ngroups: {{web: {{resources: {{{resources}}}}}}}\n"
    return validate(text, name="c.yaml", types=parameters(), fetch=lambda name: "").cluster


@pytest.fixture
def script():
    return Script({"systemctl": (0, "", "")})


@pytest.fixture
def manager(script, tmp_path, monkeypatch):
    monkeypatch.setattr(systemctl, "RUNTIME_DIRECTORY", str(tmp_path))
    manager = SystemdServiceManager(script)
    manager.define_units(configuration())
    script.asked.clear()
    return manager


def list_as(script, row):
    script.answers["systemctl list-units"] = (0, f"{APP_NAME} loaded {row} Sundog resource web.app\n", "")


def test_the_pause_before_an_automatic_restart_is_no_start_by_an_operator(manager, script):
    """NRestarts grows only when the pause ends."""
    shown = "Id=db.service\nLoadState=loaded\nActiveState=activating\nSubState=auto-restart\nNRestarts=0\n"
    script.answers["systemctl show"] = (0, shown, "")
    record = manager.read_starts(["db.service"])["db.service"]
    assert (record.status, record.is_operators_request) == (UnitStatus(WAITING), False)


@pytest.mark.parametrize(
    "state, job, status",
    [
        ("inactive", "412", UnitStatus(WAITING, in_transition=True)),
        ("failed", "412", UnitStatus(WAITING, in_transition=True)),
        ("inactive", "", UnitStatus(STOPPED)),
        ("active", "412", UnitStatus(RUNNING)),
    ],
)
def test_a_service_between_the_stop_and_the_start_of_a_restart_is_in_transition(manager, script, state, job, status):
    script.answers["systemctl show"] = (0, f"Id=db.service\nLoadState=loaded\nActiveState={state}\nJob={job}\n", "")
    assert manager.read_starts(["db.service"])["db.service"].status == status


@pytest.mark.parametrize("error, calls", [("Connection reset by peer", 3), ("Access denied", 1)])
def test_only_a_lost_connection_to_systemd_is_retried(manager, script, monkeypatch, error, calls):
    monkeypatch.setattr(systemctl, "RETRY_PAUSES_S", (0, 0))
    script.answers["systemctl start"] = (1, "", f"Failed to start {APP_NAME}: {error}\n")
    with pytest.raises(CommandFailed):
        manager.start([APP])
    assert len(script.asked) == calls


def test_only_the_names_of_groups_and_resources_are_units():
    for unit in (GROUP, APP, Unit("a-b_c", "service", "floating-ip")):
        assert unit_names.unit_of(unit_names.name_of(unit)) == unit
    others = ("", "sundog-coordinator.service", "sundog-group-.service", "exec:web.app.service", f"{APP_NAME}.d")
    assert [name for name in (*others, "sundog-group-../x.service") if unit_names.unit_of(name)] == []


def test_no_argument_can_end_its_word_or_its_line():
    quoted = quote_command(['a"\nExecStop=/bin/evil\\', "%n $HOME", "é\r\u2028", ""])
    assert quoted == r'"a\"\x0aExecStop=/bin/evil\\" "%%n $$HOME" "é\x0d\xe2\x80\xa8" ""'


def test_a_resource_needs_its_dependencies_and_outlasts_none_at_a_shutdown(manager, tmp_path):
    settings = dict(line.split("=", 1) for line in (tmp_path / APP_NAME).read_text().splitlines() if "=" in line)
    assert settings["Requisite"] == DB_NAME
    assert {DB_NAME, "mariadb.service", "sundog-coordinator.service"} <= set(settings["After"].split())
    assert shlex.split(settings["ExecStart"])[-6:-3] == ["exec", "start", "group=web"]
    assert "Restart=" not in (tmp_path / DB_NAME).read_text()


def test_a_multiplier_survives_a_change_of_the_configuration(manager, tmp_path):
    manager.set_timeout_multipliers(configuration(), {"web": 3.0})
    manager.define_units(configuration(RESOURCES.replace("20s", "30s")))
    assert "TimeoutStopSec=90\n" in (tmp_path / APP_NAME).read_text()


def test_systemd_reloads_only_after_a_change_and_again_after_a_failure(manager, script):
    manager.define_units(configuration())
    assert script.asked == []
    script.answers["systemctl daemon-reload"] = [(1, "", "Failed to reload daemon"), (0, "", "")]
    changed = configuration(RESOURCES.replace("20s", "30s"))
    with pytest.raises(UnitSetupFailed):
        manager.define_units(changed)
    manager.define_units(changed)
    assert script.asked == ["systemctl daemon-reload"] * 2


def test_a_unit_is_removed_only_when_it_has_stopped(manager, script, tmp_path):
    smaller = configuration("db: {type: service, unit: mariadb}")
    list_as(script, "active running")
    with pytest.raises(UnitSetupFailed) as failure:
        manager.define_units(smaller)
    assert list(failure.value.causes) == ["web"] and (tmp_path / APP_NAME).exists()
    list_as(script, "failed failed")
    manager.define_units(smaller)
    assert not (tmp_path / APP_NAME).exists()


def test_dependencies_are_requested_first_and_failures_are_cleared_before_a_stop(manager, script):
    manager.start([GROUP, APP, DB])
    manager.stop([APP])
    manager.stop([])
    assert script.asked == [
        f"systemctl start --no-block -- {DB_NAME} {APP_NAME} sundog-group-web.service",
        f"systemctl reset-failed -- {APP_NAME}",
        f"systemctl stop --no-block -- {APP_NAME}",
    ]


@pytest.mark.parametrize(
    "row, status",
    [
        ("inactive dead", UnitStatus(STOPPED)),
        ("inactive dead start", UnitStatus(WAITING)),
        ("activating auto-restart", UnitStatus(WAITING, True)),
        ("active exited stop", UnitStatus(RUNNING)),
        ("deactivating stop-sigterm stop", UnitStatus(RUNNING, True)),
        ("failed failed", UnitStatus(FAILED)),
        ("of-a-later-systemd dead", UnitStatus(RUNNING, True)),
    ],
)
def test_the_states_include_units_that_systemd_has_unloaded(manager, script, row, status):
    list_as(script, row)
    assert manager.states() == {APP: status, DB: UnitStatus(STOPPED), GROUP: UnitStatus(STOPPED)}


def test_a_start_that_systemd_drops_after_a_failed_dependency_still_stands(manager):
    manager.start([APP])
    assert manager.states()[APP] == UnitStatus(WAITING)
    manager.stop([APP])
    assert manager.states()[APP] == UnitStatus(STOPPED)


def test_a_failed_query_gives_no_states(manager, script):
    script.answers["systemctl list-units"] = (1, "", "Failed to connect to bus")
    with pytest.raises(CommandFailed):
        manager.states()
    assert manager.recall_states() is None


def test_a_result_is_recalled_until_a_unit_changes_or_it_is_old(tmp_path):
    now = [0.0]
    cache = UnitQueryCache(str(tmp_path), lambda: now[0])
    os.utime(tmp_path, (1, 1))
    assert cache.run(lambda: ("moving", False)) == "moving" and cache.recall() is None
    cache.run(lambda: ("at rest", True))
    assert (cache.recall(), cache.recall("other units")) == ("at rest", None)
    now[0] = MAX_AGE_S
    assert cache.recall() is None
    cache.run(lambda: ("at rest", True))
    (tmp_path / "invocation:nginx.service").touch()
    assert cache.recall() is None


def event(message_id, message="", **more):
    return {"_PID": "1", "MESSAGE_ID": message_id, "MESSAGE": message, **more}


def failed_start(status, output):
    return [
        event(unit_journal.STARTING),
        {"_PID": "71", "MESSAGE": output},
        event(unit_journal.PROCESS_EXITED, f"{APP_NAME}: Control process exited", EXIT_STATUS=status),
        event(unit_journal.FAILED),
    ]


def test_a_refused_start_hides_no_failure_and_a_successful_one_clears_it():
    entries = [*failed_start("1", list(b"no \x1b licence")), *failed_start("95", "no permit")]
    (run,) = unit_journal.find_failed_runs(entries)
    assert (run.method, run.result, run.output) == ("start", "Control process exited", "no \x1b licence")
    assert unit_journal.find_failed_runs([*entries, event(unit_journal.STARTING), event(unit_journal.STARTED)]) == []


def test_output_that_systemd_logs_before_its_own_entry_belongs_to_that_start():
    starting, output, *rest = failed_start("1", "new error")
    entries = [*failed_start("1", "old error"), output, starting, *rest]
    assert unit_journal.find_latest_output(entries) == "new error"
    assert [run.output for run in unit_journal.find_failed_runs(entries)] == ["new error"]


@pytest.mark.parametrize("origin", ({"_BOOT_ID": "earlier"}, {"_SYSTEMD_INVOCATION_ID": "earlier"}))
def test_output_of_an_earlier_run_does_not_belong_to_the_next_start(origin):
    """After a power cut, no entry ends the earlier run. A process can also write after the end of its run."""
    starting, output, *rest = failed_start("1", "new error")
    old = [event(unit_journal.STARTED), {"_PID": "70", "MESSAGE": "old request", **origin}]
    entries = [*old, {**output, "_SYSTEMD_INVOCATION_ID": "new"}, {**starting, "INVOCATION_ID": "new"}, *rest]
    assert unit_journal.find_latest_output(entries) == "new error"
    assert [run.output for run in unit_journal.find_failed_runs(entries)] == ["new error"]


def test_a_crash_remains_in_the_log_if_its_restart_is_denied():
    crash = [event(unit_journal.STARTED), {"MESSAGE": "out of memory"}, event(unit_journal.RESTART_SCHEDULED)]
    (run,) = unit_journal.find_failed_runs([*crash, *failed_start("101", "restarts are used up")])
    assert (run.method, run.output) == ("process", "out of memory")


def test_the_command_that_shows_a_log_is_not_taken_for_a_password():
    assert redact(f"see journalctl -u {APP_NAME}", []).endswith(APP_NAME)
    assert "hunter2" not in redact("curl -u sundog:hunter2 http://localhost/", [])
