"""test/real-host builds, installs and tests Sundog on a host that does not have it, and reports each stage."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from lab import checkout
from lab.checkout import CHECKOUT, TOP
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

SCRIPT = f"{CHECKOUT}/test/real-host"
WHEELS = "/var/tmp/wheels"
#: A lab host has no network, and Debian's Python has pip only as a wheel.
OFFLINE = (
    f"PIP_NO_INDEX=1 PIP_FIND_LINKS={WHEELS} PIP_CONFIG_FILE=/dev/null "
    "PYTHONPATH=$(echo /usr/share/python-wheels/pip-*.whl)"
)
WRONG_CASE = """
from conformance.rows import row


@row("WRONG-01", "no source")
def test_a_wrong_assumption(host):
    assert host.do("zonename") == "local"


@row("WRONG-02", "no source")
def test_the_disk_is_a_slice(host):
    host.until("grep test_the_disk_is /root/report && cp /root/report /root/report-at-second-case")
    assert host.spare_disk == "/dev/dsk/c0t1d0s0"
"""
#: The lab has no lofi, so this offers its disk under the name that `lofiadm -l` prints (lofiadm's main.c).
LOFIADM = """#!/bin/sh
echo "$*" >> /root/lofiadm.log
[ "$1 $2" != "-l -a" ] || { test -s "$3" && echo /dev/dsk/c0t1d0p0; }
"""


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    spec = {
        "lab": f"real{os.getpid() % 100000}",
        "preinstalled": False,
        "networks": {"public": {"subnet": "10.0.0.0/24"}},
        "disks": {"c0t1d0s0": {"size": "128M"}},
        "nodes": {"n1": {"addresses": {"public": "10.0.0.1/24"}}},
    }
    folder = tmp_path_factory.mktemp("checkout")
    (folder / "test/conformance").mkdir(parents=True)
    (folder / "test/conformance/test_wrong.py").write_text(WRONG_CASE)
    with Lab.up(spec) as lab:
        checkout.send(lab, "n1", checkout.copy_tree(folder))
        shutil.copytree(TOP / ".cache/conformance", Path(f"/proc/{lab.pid('n1')}/root{WHEELS}"))
        lab.wait_booted("n1", 120)
        yield lab


def sh(lab, line):
    return lab.exec("n1", ["/bin/sh", "-c", line], check=False, timeout=800)


@pytest.mark.spoils_lab
def test_every_stage_runs_and_a_failed_case_is_in_the_report_and_the_status(lab):
    lab.exec("n1", ["/bin/sh", "-c", "cat > /usr/sbin/lofiadm; chmod 755 /usr/sbin/lofiadm"], input=LOFIADM)
    cases = "test_wrong.py or (without_pools and not import)"
    options = f"--yes --no-zone --lofi --report=report --claims='--case stop_leaves exec-oneshot' --cases '{cases}'"
    done = sh(lab, f"cd /root; {OFFLINE} /usr/bin/ksh93 {SCRIPT} {options}")
    report = sh(lab, "cat /root/report").stdout
    assert re.findall(r"(?m)^(\w+) +\d+ s  (.*)", report) == [
        ("passed", "install git, pip and pytest"),
        ("passed", "build the package"),
        ("passed", "install the package"),
        ("passed", "sundog check --here"),
        ("passed", "sundog trial"),
        ("passed", "claims of the resource types"),
        ("passed", "create a lofi disk"),
        ("FAILED", "conformance suite"),
    ], done
    assert done.returncode == 1
    assert "1 failed, 2 passed" in report and "test_wrong.py::test_a_wrong_assumption" in report
    assert "Sundog trial report" in report and "4 SMF instances are online" in report
    assert "state:   finished" in report and "1 of 1 cases have passed" in report
    assert not sh(lab, "ls -d /var/tmp/sundog-real-host.*").stdout
    assert sh(lab, "tail -1 /root/lofiadm.log").stdout.startswith("-d /var/tmp/sundog-real-host.")
    # This is what a run would have left if it had been killed during the second case.
    unfinished = sh(lab, "cat /root/report-at-second-case").stdout
    assert "state:   unfinished" in unfinished and "Sundog trial report" in unfinished
    assert re.search(r"(?m)^passed .* claims of", unfinished) and "assert 'global\\n' == 'local'" in unfinished


def test_bad_usage_is_refused_before_any_change_and_a_failed_stage_skips_the_rest(lab):
    for line, reason in (
        (SCRIPT, "use --yes"),
        (f"{SCRIPT} --yes --report", "--report needs a value"),
        (f"{SCRIPT} --yes --report /none/report", "cannot write /none/report"),
        (f"{SCRIPT} --yes --disk /dev/dsk/c9t9d0s0", "there is no disk"),
        (f"{SCRIPT} --yes --lofi --disk /dev/dsk/c0t1d0s0", "exclude each other"),
        (f"zpool create tank c0t1d0s0; {SCRIPT} --yes --disk /dev/dsk/c0t1d0s0", "imported pool"),
        (f"mkdir /etc/sundog; touch /etc/sundog/cluster.yaml; {SCRIPT} --yes", "no cluster"),
    ):
        done = sh(lab, line)
        assert (done.returncode, done.stdout) == (2, "") and reason in done.stderr, done
    done = sh(lab, f"zpool destroy tank; rm -r /etc/sundog; PIP_NO_INDEX=1 {SCRIPT} --yes --report /root/report")
    verdicts = re.findall(r"(?m)^(\w+) +\d+ s  ", sh(lab, "cat /root/report").stdout)
    assert (done.returncode, verdicts) == (1, ["FAILED", "skipped", "skipped", "passed", *["skipped"] * 4]), done


def test_linux_is_refused():
    done = subprocess.run([TOP / "test/real-host", "--yes"], capture_output=True, text=True, check=False)
    assert done.returncode == 2 and "run test/run" in done.stderr
