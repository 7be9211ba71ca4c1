"""The output logs of applications get a rule for their rotation, and are still read after one."""

import os
import shutil
import subprocess
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from sundog.config.ocf_fields import OcfAgentName
from sundog.kinds import Condition
from sundog.resource import apache, ocf
from sundog.resource.parts.application import log_rotation, server, server_log
from sundog.resource.parts.application.shell import ServerShell
from sundog.resource.parts.ocf import agent
from sundog.solaris.host import Host
from sundog.system.run import CommandResult

#: Stands in for `logadm -f FILE -w ENTRY...`.
LOGADM = 'file=$2; shift 3; echo "$*" >>"$file"'
SETUP = SimpleNamespace(user=None, settings={"log": ""})


@pytest.fixture(autouse=True)
def own_files(tmp_path, monkeypatch):
    files = {"LOG_PATTERN": "sundog-*.log", "LOGADM": "logadm", "LOGADM_CONF": "conf", "LOGROTATE_DIRECTORY": "rules"}
    for constant, name in files.items():
        monkeypatch.setattr(log_rotation, constant, str(tmp_path / name))
    monkeypatch.setattr(log_rotation, "_due_at", {})
    monkeypatch.setattr(log_rotation, "MAX_WAIT_S", 60)
    monkeypatch.setattr(agent, "LOG_DIRECTORY", str(tmp_path))
    monkeypatch.setattr(agent, "VOLATILE_DIRECTORY", str(tmp_path))
    (tmp_path / "rules").mkdir()


@pytest.fixture
def application(tmp_path):
    (tmp_path / "run").mkdir()
    os.utime(tmp_path / "run", (2000, 2000))
    return SimpleNamespace(
        shell=ServerShell(Host()),
        log_file=str(tmp_path / "sundog-web.log"),
        run_directory=str(tmp_path / "run"),
        working_directory=str(tmp_path),
        list_logs=lambda _: [],
        title="web",
    )


def write_script(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return str(path)


def checking_host():
    host = Host()
    host.check_interval_s = 10
    return host


def ensure(application, *run, zone=""):
    log_rotation.ensure_rotation(Host(*run), zone, application.log_file, time.monotonic() + 120)


def test_a_health_check_adds_the_entry_and_keeps_an_edited_one(tmp_path, monkeypatch):
    monkeypatch.setattr(log_rotation, "REPEAT_INTERVAL_S", 0)
    write_script(tmp_path / "logadm", LOGADM)
    params = ocf.Params(OcfAgentName(write_script(tmp_path / "agent", "exit 0")))
    assert ocf.probe(checking_host(), params).condition is Condition.ONLINE
    assert (tmp_path / "conf").read_text() == f"sundog_logs -N -c -s 1m -C 8 {tmp_path}/sundog-*.log\n"
    (tmp_path / "conf").write_text("sundog_logs -C 2\n")
    ocf.probe(checking_host(), params)
    assert (tmp_path / "conf").read_text() == "sundog_logs -C 2\n"


def test_each_zone_is_tried_once_and_a_failure_raises_nothing(application):
    zones = []

    def run(argv, **_):
        zones.append(argv[2])
        return CommandResult(tuple(argv), 1, "", "zlogin: zone is not running", False, 0.0)

    for zone in ("web1", "web2", "web1"):
        ensure(application, run, zone=zone)
    assert zones == ["web1", "web2"]


@pytest.mark.parametrize(("logs", "is_added"), [("sundog-nginx-1.log", False), ("sundog-console/journal", True)])
def test_logrotate_gets_no_second_rule_for_a_file(tmp_path, application, logs, is_added):
    (tmp_path / "rules/own").write_text(f"/var/log/{logs} {{\n}}\n")
    ensure(application)
    assert (tmp_path / "rules/sundog").exists() == is_added


@pytest.mark.full
@pytest.mark.skipif(not shutil.which("logrotate") or os.geteuid() != 0, reason="needs logrotate and root")
def test_a_running_server_keeps_logging_after_logrotate(tmp_path, application):
    log = Path(application.log_file)
    for name in ("ready", "go", "done"):
        os.mkfifo(tmp_path / name)
    script = "head -c 2000000 /dev/zero; : >ready; cat go; : >done"
    server.Application.run_in_background(application, SETUP, ["timeout", "60", "sh", "-c", script])
    (tmp_path / "ready").read_text()
    ensure(application)
    subprocess.run(["logrotate", "-s", tmp_path / "state", tmp_path / "rules"], check=True)
    (tmp_path / "go").write_text("later")
    (tmp_path / "done").read_text()
    assert (log.read_text(), os.path.getsize(f"{log}.0")) == ("later", 2000000)


@pytest.mark.parametrize("earlier", ["", "old\n", "an old error\n" * 9])
def test_the_cause_of_a_failed_start_survives_a_rotation(application, earlier):
    log = Path(application.log_file)
    log.write_text(earlier)
    before = server_log.read_sizes(application, SETUP)
    Path(f"{log}.0").write_text(f"{earlier}the cause\n")
    log.write_text("exiting\n")
    assert server_log.read_since(application, SETUP, before) == "the cause\nexiting\n"


def test_a_log_that_was_rotated_before_the_start_is_not_quoted(application):
    Path(f"{application.log_file}.0").write_text("an old error\n")
    os.utime(f"{application.log_file}.0", (1000, 1000))
    Path(application.log_file).write_text("the cause\n")
    assert server_log.read_since(application, SETUP, {}) == "the cause\n"


def test_the_exit_reason_of_an_agent_survives_a_rotation(tmp_path):
    log = tmp_path / "sundog-ocf-agent.log"
    script = write_script(tmp_path / "agent", f"echo ocf-exit-reason:no disk; cp {log} {log}.0; : >{log}; exit 1")
    assert agent.OcfAgent(ocf.Params(OcfAgentName(script))).call("start", 60).reason == "no disk"


def test_a_full_apache_is_not_taken_for_hung_after_a_rotation(application):
    Path(f"{application.log_file}.0").write_text("AH00484: server reached MaxRequestWorkers setting\n")
    Path(application.log_file).touch()
    application._has_idle_workers = lambda setup: False
    assert apache.ApacheServer.explain_silence(application, SETUP).kind is server.ReplyKind.NOT_READY
