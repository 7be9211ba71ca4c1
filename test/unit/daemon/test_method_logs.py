"""The log lines of failed methods, and the settings of a resource: what is shown, and what never is."""

from datetime import datetime

import pytest

from sundog import runtime
from sundog.config.fields import Command
from sundog.config.model import Group, Resource
from sundog.daemon.operations import method_logs
from sundog.daemon.status.resource_settings import public_settings
from sundog.resource import exec as exec_type
from sundog.resource import ocf, service
from sundog.service_managers.smf import SmfServiceManager
from sundog.solaris import smf_log
from sundog.solaris.host import Host

ILLUMOS = "Mar  3 12:00:00"
SOLARIS = "2026 Mar 13 12:00:00"
COMMAND = "/opt/start --licence K3Y"


def startd(message, time=ILLUMOS):
    return f"[ {time} {message} ]\n"


def run(method, output, status, time=ILLUMOS):
    begin = startd(f'Executing {method} method ("method exec {method} start={COMMAND}\nline2").', time)
    return begin + output + startd(f'Method "{method}" exited with status {status}.', time)


def failures(log):
    return [(one.method, one.output) for one in smf_log.find_failed_runs(log)]


@pytest.mark.parametrize("time", [ILLUMOS, SOLARIS])
def test_only_the_last_failed_run_is_found_even_without_a_final_newline(time):
    log = run("start", "first\n", 1, time) + run("start", "second", 1, time) + run("stop", "cleaned\n", 0, time)
    assert failures(log) == [("start", "second")]
    assert smf_log.find_failed_runs(log)[0].time == time


@pytest.mark.parametrize(
    "time, expected",
    [
        ("Jan  2 11:00:00", (2027, 1, 2, 11)),
        ("Dec 31 23:00:00", (2026, 12, 31, 23)),
        ("2025 Jan  2 11:00:00", (2025, 1, 2, 11)),
        ("2028 Jan  2 11:00:00", None),
        ("Abc  2 11:00:00", None),
    ],
)
def test_a_failed_run_is_never_dated_into_the_future(monkeypatch, time, expected):
    monkeypatch.setattr(type(runtime.current()), "time", lambda self: datetime(2027, 1, 2, 12).timestamp())
    [failed] = smf_log.find_failed_runs(run("start", "", 1, time))
    assert failed.logged_at == (datetime(*expected).timestamp() if expected else 0)


def test_a_later_success_makes_up_for_a_failure():
    assert failures(run("stop", "busy\n", 1) + run("start", "a\n", 1) + run("start", "b\n", 0)) == []
    assert failures(run("stop", "busy\n", 1) + run("stop", "", 0)) == []


@pytest.mark.parametrize("status", [95, 101])
def test_a_refused_retry_does_not_hide_the_error(status):
    assert failures(run("start", "no disk\n", 1) + run("start", "no permit\n", status)) == [("start", "no disk\n")]


def test_a_method_that_smf_has_killed_and_a_server_that_has_died_are_found():
    killed = startd("Executing stop method (x).") + "waiting\n"
    killed += startd("Method or service exit timed out.  Killing contract 7.")
    (found,) = smf_log.find_failed_runs(killed + startd('Method "stop" failed due to signal KILL.'))
    assert (found.method, found.output, "timed out" in found.result) == ("stop", "waiting\n", True)
    died = run("start", "", 0) + "cannot bind\n" + startd("Stopping because all processes in service exited.")
    assert failures(died + run("stop", "", 0) + run("start", "denied\n", 101)) == [("process", "cannot bind\n")]


def test_lines_are_bounded_and_have_no_secret_and_no_control_character(tmp_path, monkeypatch):
    monkeypatch.setattr(smf_log, "DIRECTORY", str(tmp_path))
    monkeypatch.setattr(method_logs, "DIRECTORY", str(tmp_path))
    (tmp_path / "db").write_text("stored-value\n")
    (tmp_path / "db").chmod(0o600)
    output = "noise\n" * 100_000 + f"+ {COMMAND}\ntoken=abc123 stored-\x1b[1mvalue\n{'x' * 5000}\n\x1b[31mfailed\x07\n"
    (tmp_path / "system-sundog-resource-exec:web,app.log").write_text(run("start", output, 1))
    resources = tuple(Resource(name, "exec", (), exec_type.Params(Command(COMMAND))) for name in ("app", "never-run"))
    (log,) = method_logs.read_logs(SmfServiceManager(Host().run), Group("web", ("n1",), resources), "n1")
    assert len(log["lines"]) == method_logs.MAX_LINES
    assert max(map(len, log["lines"])) == method_logs.MAX_LINE_LENGTH
    assert log["lines"][-4:-2] + log["lines"][-1:] == ["+ (removed)", "token=(removed) (removed)", "failed"]


@pytest.mark.parametrize(
    "params, shown",
    [
        (exec_type.Params(Command(COMMAND), user="app"), {"program": "/opt/start", "user": "app"}),
        (exec_type.Params(Command("PGPASSWORD=x /opt/start")), {}),
        (ocf.Params("heartbeat:Dummy", ("passwd=x",)), {"agent": "heartbeat:Dummy"}),
    ],
)
def test_settings_have_no_arguments_and_no_parameters(params, shown):
    assert public_settings(Resource("app", "any", (), params)) == shown


@pytest.fixture
def lines_of(tmp_path, monkeypatch):
    """Return a function that writes a log and its rotated predecessor, and returns the lines of each failure."""
    monkeypatch.setattr(smf_log, "DIRECTORY", str(tmp_path))
    monkeypatch.setattr(method_logs, "DIRECTORY", str(tmp_path))
    group = Group("web", ("n1",), (Resource("app", "exec", (), exec_type.Params(Command(COMMAND))),))

    def read(log, rotated=b""):
        (tmp_path / "system-sundog-resource-exec:web,app.log").write_bytes(log)
        (tmp_path / "system-sundog-resource-exec:web,app.log.0").write_bytes(rotated)
        return [found["lines"] for found in method_logs.read_logs(SmfServiceManager(Host().run), group, "n1")]

    return read


def test_a_failure_outlives_the_rotation_of_its_log(lines_of):
    failed = run("start", "no disk\n", 1).encode()
    assert lines_of(b"", rotated=failed) == [["no disk"]]
    assert lines_of(run("start", "", 0).encode(), rotated=failed) == []


def test_a_failure_is_found_after_a_progress_bar_that_is_longer_than_the_tail(lines_of):
    (lines,) = lines_of(run("start", "copying 50%\r" * 100_000 + "disk full", 1).encode())
    assert lines[-2:] == ["copying 50%", "disk full"]


@pytest.mark.parametrize("encoding", ["utf-8", "euc_jp", "cp932"])
def test_japanese_output_is_readable_in_each_encoding_and_other_bytes_are_not_guessed(lines_of, encoding):
    message = "ORA-01034: データベースを起動できません"
    log = run("start", f"{message}\nLATIN\n", 1).encode(encoding).replace(b"LATIN", b"\xe9chec")
    assert lines_of(log) == [[message, "\ufffdchec"]]


def test_a_password_in_a_japanese_encoding_is_removed(lines_of, tmp_path):
    (tmp_path / "db").write_bytes("ひみつのことば1\n".encode("euc_jp"))
    (tmp_path / "db").chmod(0o600)
    assert lines_of(run("start", "ひみつのことば1 が違います\n", 1).encode("euc_jp")) == [["(removed) が違います"]]


def test_a_password_after_a_western_quotation_mark_is_removed(lines_of, tmp_path):
    """In Shift_JIS, that mark and the first letter of the password would be one character."""
    (tmp_path / "db").write_text("hunter2secret\n")
    (tmp_path / "db").chmod(0o600)
    (lines,) = lines_of(run("start", "password “hunter2secret”x rejected\n", 1).encode("cp1252"))
    assert lines == ["password \ufffd(removed)\ufffdx rejected"]


@pytest.mark.parametrize("message, encoding", [("【エラー】→ だめ", "cp932"), ("■■■ エラーです ■■■", "euc_jp")])
def test_japanese_output_with_many_symbols_is_readable(lines_of, message, encoding):
    assert lines_of(run("start", f"{message}\n", 1).encode(encoding)) == [[message]]


def test_the_encoding_is_guessed_only_for_the_newest_lines_of_a_flood(lines_of, monkeypatch):
    guessed = []
    monkeypatch.setattr(smf_log, "decode_text", lambda line: guessed.append(line) or line.decode("euc_jp"))
    (lines,) = lines_of(run("start", "あ\n" * 50_000 + "だめです\n", 1).encode("euc_jp"))
    assert (lines[-2:], len(guessed)) == (["あ", "だめです"], 1000)


def test_a_failed_check_of_a_service_has_the_services_own_output_since_its_last_start(tmp_path, monkeypatch):
    monkeypatch.setattr(smf_log, "DIRECTORY", str(tmp_path))
    monkeypatch.setattr(method_logs, "DIRECTORY", str(tmp_path))
    (tmp_path / "site-shop:default.log").write_text(run("start", "old\n", 1) + run("start", "up\n", 0) + "disk full\n")
    group = Group("web", ("n1",), (Resource("app", "service", (), service.Params("svc:/site/shop:default")),))
    manager = SmfServiceManager(Host().run)
    assert method_logs.read_logs(manager, group, "n1") == []
    assert [log["lines"] for log in method_logs.read_logs(manager, group, "n1", "app")] == [["up", "disk full"]]
