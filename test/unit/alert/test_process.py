"""The alertd process: how monitord keeps it running, and how the coordinator and `alert test` use its reports."""

import errno
import os
import select
import signal

import pytest

from sundog.alertd import main
from sundog.alertd.alert_tests import with_senders
from sundog.alertd.main import ActiveConfigReader, run_alertd
from sundog.alertd.status_report import FIRST_REPORT_S, SILENT_S, LatestReport
from sundog.errors import ConfigProblem
from sundog.monitord.alertd_supervisor import FIRST_RESTART_DELAY, HANGS_AFTER, AlertdSupervisor
from unit.alert.alertd_cluster import OPS
from unit.two_nodes import TWO


class Monitord:
    """Runs `script` in place of alertd."""

    def __init__(self, folder, script):
        self.config = folder / "cluster.yaml"
        self.pids = []
        self.script = script
        self.config.write_text(TWO + OPS)
        self.alerts = AlertdSupervisor(str(self.config), (), self.start)

    def start(self, argv, stdin, out, err):
        self.pids.append(
            os.posix_spawn("/bin/sh", ["sh", "-c", self.script], {}, file_actions=[(os.POSIX_SPAWN_DUP2, out, 1)])
        )
        return self.pids[-1]

    def looks(self, times, interval_s=1):
        for _ in range(times):
            self.alerts.tick(interval_s)
        return len(self.pids)

    def has_ended(self):
        return os.waitid(os.P_PID, self.pids[-1], os.WEXITED | os.WNOWAIT)


def test_alertd_is_started_for_configured_alerts_and_not_restarted_if_it_finds_none(tmp_path):
    monitord = Monitord(tmp_path, "exit 0")
    monitord.config.write_text(TWO)
    assert monitord.looks(5) == 0
    (tmp_path / "new").write_text(TWO + "# alerts\n")
    os.replace(tmp_path / "new", monitord.config)
    assert monitord.looks(1) == 1
    monitord.has_ended()
    assert monitord.looks(100) == 1


def test_crashed_alertd_is_restarted_with_backoff(tmp_path):
    monitord = Monitord(tmp_path, "exit 1")
    monitord.looks(1)
    for count, pause in enumerate((FIRST_RESTART_DELAY, 2 * FIRST_RESTART_DELAY), 1):
        monitord.has_ended()
        assert (monitord.looks(1 + pause), monitord.looks(1)) == (count, count + 1)
    os.waitpid(monitord.pids[-1], 0)


@pytest.mark.parametrize("interval_s", [1, 2])
def test_alertd_without_keepalives_is_killed(tmp_path, interval_s):
    monitord = Monitord(tmp_path, "printf .; exec /bin/sleep 1000")
    monitord.looks(1)
    try:
        assert select.select([monitord.alerts._keepalive_fd], [], [], 60)[0]
        monitord.looks(HANGS_AFTER // interval_s, interval_s)
        assert os.waitid(os.P_PID, monitord.pids[0], os.WEXITED | os.WNOWAIT | os.WNOHANG) is None
        monitord.looks(1, interval_s)
        assert monitord.has_ended().si_status == signal.SIGKILL
    finally:
        os.kill(monitord.pids[0], signal.SIGKILL)
        os.waitpid(monitord.pids[0], 0)


def test_alertd_runs_until_no_alert_is_configured(tmp_path, monkeypatch):
    file = tmp_path / "cluster.yaml"
    looks = []
    file.write_text(TWO + OPS)
    assert list(ActiveConfigReader(str(file))().alerts) == ["ops"]
    assert list(ActiveConfigReader(str(file), only_alert_settings=True)().alerts) == ["ops"]
    monkeypatch.setattr(main, "IDLE_S", 0)
    monkeypatch.setattr(main, "_send_keepalive", lambda: looks.append(1) or len(looks) < 3 or file.write_text(TWO))
    run_alertd(str(tmp_path), str(file), str(tmp_path / "control"), gives_signs=True)
    assert len(looks) == 3


@pytest.mark.parametrize("edited", ["", TWO + "\t" + OPS, TWO + OPS + "a: &a {b: c}\nd: {<<: *a}", "a: !include b"])
def test_alerts_continue_while_the_file_cannot_be_parsed(tmp_path, edited):
    file = tmp_path / "cluster.yaml"
    read = ActiveConfigReader(str(file), only_alert_settings=True)
    for text, alerts in ((TWO + OPS, ["ops"]), (edited, ["ops"]), (TWO, [])):
        file.write_text(text)
        assert list(read().alerts) == alerts


def test_alertd_asks_for_a_restart_if_it_cannot_read_its_settings(tmp_path, monkeypatch):
    """After status 0, monitord would wait for another file."""

    def fail(*_, **__):
        raise OSError(errno.ENFILE, "Too many open files in system")

    file = tmp_path / "cluster.yaml"
    file.write_text(TWO + OPS)
    monkeypatch.setattr(main, "open", fail, raising=False)
    with pytest.raises(SystemExit, match="1"):
        run_alertd(str(tmp_path), str(file), str(tmp_path / "control"), gives_signs=True)


def test_alertd_asks_for_a_restart_if_it_does_not_understand_new_alerts(tmp_path, monkeypatch):
    """A new process may load a newer version of the type."""
    file = tmp_path / "cluster.yaml"
    file.write_text(TWO + OPS)
    monkeypatch.setattr(main, "IDLE_S", 0)
    monkeypatch.setattr(main, "_send_keepalive", lambda: file.write_text(TWO + "alerts: {ops: {type: pigeon}}"))
    with pytest.raises(SystemExit, match="1"):
        run_alertd(str(tmp_path), str(file), str(tmp_path / "control"), gives_signs=True)


@pytest.mark.parametrize(
    ("alert", "is_prepared"),
    [
        ("type: command, run: /opt/page", True),
        ("type: mail, to: [ops@example.com], sendmail: /usr/lib/sendmail", True),
        ("type: mail, to: [ops@example.com], server: 127.0.0.1", False),
    ],
)
def test_the_spawner_runs_before_the_first_message_if_an_alert_needs_it(tmp_path, monkeypatch, alert, is_prepared):
    file = tmp_path / "cluster.yaml"
    file.write_text(f"{TWO}alerts:\n  ops: {{{alert}}}\n")
    steps = []
    monkeypatch.setattr(main.spawner, "prepare", lambda: steps.append("spawner"))
    monkeypatch.setattr(main.AlertDispatcher, "run_once", lambda self: steps.append("pass"))
    monkeypatch.setattr(main, "_send_keepalive", lambda: False)
    run_alertd(str(tmp_path), str(file), str(tmp_path / "control"), gives_signs=True)
    assert steps == (["spawner", "pass"] if is_prepared else ["pass"])


def test_alertd_exits_with_an_error_if_another_is_running(tmp_path, monkeypatch):
    def held(*_):
        raise ConfigProblem("another alertd runs", "")

    monkeypatch.setattr(main, "SingleInstanceLock", held)
    with pytest.raises(SystemExit, match="1"):
        run_alertd(str(tmp_path))


def test_the_coordinator_counts_a_missing_or_old_report_as_silence():
    now = [0.0]
    alerts = []
    latest = LatestReport(lambda: alerts, lambda: now[0])

    def state_after(seconds):
        now[0] += seconds
        return latest.summary()["state"]

    assert state_after(1000) == "unused"
    alerts.append("ops")
    assert (state_after(0), state_after(FIRST_REPORT_S)) == ("starting", "silent")
    latest.receive({"error": "", "channels": {}})
    assert (state_after(SILENT_S - 1), state_after(1)) == ("ok", "silent")
    latest.receive({"error": "the history cannot be read", "channels": {}})
    assert state_after(0) == "failing"


@pytest.mark.parametrize(
    ("senders", "is_ok", "warnings"),
    [
        ({"n1": "ok", "n2": "ok"}, True, 0),
        ({"n1": "silent", "n2": "ok"}, True, 1),
        (None, True, 1),
        ({"n1": "silent", "n2": "failing"}, False, 0),
        ({"n1": "unused"}, True, 0),
    ],
)
def test_alert_test_fails_if_no_alertd_would_send(senders, is_ok, warnings):
    answer = with_senders([{"ok": True, "error": ""}], senders)
    assert (answer["alerts"][0]["ok"], len(answer["warnings"])) == (is_ok, warnings)
