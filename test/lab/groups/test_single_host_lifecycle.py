"""A single host stops in order, explains a reset of itself, and lets a group's operator use svcadm."""

import pytest

from lab.single_host import single_host

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("single-lifecycle")]

GROUP = "svc:/system/sundog/group:web"
FATAL_MONITOR = (
    "  fatal: {type: command, run: '/usr/bin/test ! -f /var/run/broken', every: 1s, recovery: {final: reset-host}}\n"
)
HOLD = "/var/run/hold"
HELD_STOP = f"/bin/echo begun > {HOLD}.seen; while [ -e {HOLD} ]; do sleep 0.1; done; kill $(cat /var/tmp/pid)"


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    def extend(text):
        text = text.replace("start: /opt/web/start", f"start: /opt/web/start, stop: '{HELD_STOP}'")
        return text.replace("\nmonitors:\n", f"\nmonitors:\n{FATAL_MONITOR}")

    with single_host(tmp_path_factory.mktemp("single"), extend) as host:
        yield host


@pytest.fixture
def site(built):
    built.sh("n1", "svcadm enable -r sundog")
    until_online(built)
    return built


def until_online(site):
    site.until("the group is online", lambda: site.owner("n1") and site.state("n1", GROUP) == "online")


def reboot_by(site, command):
    boot = site.lab.init_pids()["n1"]
    site.sh("n1", command, check=False)
    site.until("the host boots again", lambda: site.lab.init_pids().get("n1") not in (None, boot))
    site.lab.wait_booted("n1", 120)
    until_online(site)


def as_ann(site, line):
    command = ["setpriv", "--reuid", "ann", "--regid", "10", "--clear-groups", "/bin/sh", "-c", line]
    return site.lab.exec("n1", command, check=False, timeout=120)


def test_a_stop_signals_only_the_coordinator_and_failfast_outlasts_it(site):
    skipped = len(site.read_journal("n1"))
    pid = site.pid("n1")
    site.sh("n1", f"rm -f {HOLD}.seen; touch {HOLD}")
    try:
        # This process stands for a command of the coordinator. The lab's contracts are control groups.
        procs = f"$(grep -rlx {pid} --include=cgroup.procs /system/contract 2> /dev/null | head -1)"
        command = site.sh("n1", f"sleep 1000 > /dev/null 2>&1 & echo $! > {procs}; echo $!").strip()
        site.sh("n1", "svcadm disable -t sundog")
        site.until("the coordinator stops the group", lambda: site.sh("n1", f"cat {HOLD}.seen", check=False))
        assert site.sh("n1", "svcs -Ho state,nstate sundog/failfast").split() == ["online", "-"]
        site.sh("n1", f"kill -0 {command}")
    finally:
        site.sh("n1", f"rm {HOLD}")
    site.until("Sundog is disabled", lambda: site.state("n1", "system/sundog:default") == "disabled")
    assert site.state("n1", "sundog/failfast") == "disabled"
    assert site.errors("n1", skipped) == []


def test_a_reboot_logs_no_error_and_the_operator_can_use_svcadm_afterwards(site):
    site.sh("n1", "useradd ann; sundog allow ann web")
    skipped = len(site.read_journal("n1"))
    reboot_by(site, "init 6")
    assert site.errors("n1", skipped) == []
    assert as_ann(site, f"svcadm disable -t {GROUP}").stderr == ""
    site.until("the group is offline", lambda: site.status("n1")["groups"]["web"]["state"] == "offline")
    assert as_ann(site, f"svcadm enable -t {GROUP}").stderr == ""
    until_online(site)
    for operands in (GROUP, "-t sundog/coordinator", "-t sundog/resource/exec:web,server"):
        assert "Permission denied" in as_ann(site, f"svcadm disable {operands}").stderr

    for name in ("value", "modify"):
        edit = f"svccfg -s {GROUP} setprop general_ovr/{name}_authorization = astring: solaris.other"
        assert as_ann(site, edit).stderr == ""
    site.sh("n1", "sundog allow ann web --remove")
    assert "solaris.other" not in site.sh("n1", f"svcprop -c -p general_ovr {GROUP}")
    assert "Permission denied" in as_ann(site, f"svcadm disable -t {GROUP}").stderr


def test_the_reason_for_a_reset_is_logged_and_sent_after_the_boot(site):
    site.until("the monitor is good", lambda: site.states().get("fatal") == "good")
    reboot_by(site, "touch /var/run/broken")
    (entry,) = [entry for entry in site.read_journal("n1") if entry["code"] == "HOST-WAS-RESET"]
    assert "fatal" in entry["text"]
    site.until("the alert is sent", lambda: "reset itself" in site.sh("n1", "cat /var/tmp/told", check=False))
