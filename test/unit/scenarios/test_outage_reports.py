"""The phases, tables and sentences that describe an outage agree with its downtime."""

import json
import re

import pytest

from sundog.incident.render import format_duration
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from unit.scenarios.test_apply_rollback import CHANGED, MONITOR, NODES, SERVER, Operator
from unit.untranslated import also_in_japanese
from virtual import threads
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow


def read_report(site, command):
    threads.sleep(3)
    return site.sh("n3", f"sundog {command} --directory {site.folder}/n3/var")


def read_last_move(site):
    return max(json.loads(read_report(site, "timeline tcp --json"))["moves"], key=lambda move: move["begin"])


@scenario
def test_a_failure_that_a_rollback_has_ended_is_no_phase_of_the_next_switchover(tmp_path):
    def fail_monitor_if_changed(machine, is_changed):
        machine.check_results["tcp.flag"] = ProbeResult(BAD, "status 1") if is_changed else ProbeResult(GOOD)

    ann = Operator(tmp_path)
    ann.on_start(fail_monitor_if_changed)
    ann.edits((SERVER, CHANGED))
    ann.types(f"sundog apply {ann.file} --yes --rollback", 1)
    ann.types("sundog group move tcp --node n2")
    assert read_last_move(ann.site)["phases"][0]["kind"] == "stopped"


@also_in_japanese
@scenario
def test_the_timeline_and_the_list_show_the_whole_downtime_of_a_quick_reboot(tmp_path, monkeypatch, checks_japanese):
    site = VirtualSite(tmp_path, NODES, timeout_s=20).boot()
    site.sh("n1", "sundog group move tcp --node n2")
    threads.sleep(5)
    site.lab.kill("n2")
    threads.sleep(8)
    site.lab.boot("n2")
    threads.sleep(15)
    move = read_last_move(site)
    assert move["why"] == "n2 has rebooted" and move["away_s"] > 8
    assert sum(phase["took_s"] for phase in move["phases"]) == pytest.approx(move["away_s"], abs=0.5)
    head, row = read_report(site, "incident list").splitlines()
    assert head.split() == ["ID", "BEGAN", "LASTED", "WHAT", "CAUSE"]
    what = row[head.index("WHAT") : head.index("CAUSE")].strip()
    assert what.endswith(f"; downtime {format_duration(round(move['away_s'], 1))}")
    if checks_japanese:
        monkeypatch.setenv("LC_ALL", "ja_JP.UTF-8")
        shown = read_report(site, "timeline tcp") + read_report(site, "incident list")
        assert not shown.isascii() and "no service" not in shown and "downtime" not in shown


@scenario
def test_a_group_whose_stop_was_refused_has_stayed_online(tmp_path):
    site = VirtualSite(tmp_path, NODES).boot()
    site["n1"].run.daemon.group_runner.host.holders = lambda group, name: ["process 7 (sh)"]
    site.sh("n1", "sundog group move tcp --node n2", check=False)
    (work,) = json.loads(read_report(site, "incident list --planned --json"))["incidents"]
    assert work["headline"] == "tcp stayed online on n1"
    assert work["text"].startswith("tcp stayed online on n1, no downtime")


@scenario
def test_explain_shows_the_failed_check_and_the_output_between_two_restarts(tmp_path):
    site = VirtualSite(tmp_path, NODES, more=MONITOR.replace("start_wait: 1s", "start_wait: 30s")).boot()
    threads.sleep(3)
    site["n1"].smf.read_output = lambda name: ("log", "no licence\n")
    site["n1"].check_results["tcp.flag"] = ProbeResult(BAD, "status 1")
    site.until("the server is restarted", lambda: site.method_runs("n1", "server").count("start") == 2, 60)
    threads.sleep(5)
    text = site.sh("n3", "sundog explain tcp")
    assert re.match("tcp is unhealthy on n1: .*flag.*status 1", text) and "| no licence" in text
    site["n1"].check_results.clear()
    threads.sleep(5)
    text = site.sh("n3", "sundog explain tcp")
    assert "unhealthy" not in text and "licence" not in text
