"""test/real-claims tests the resource types on one host, leaves that host as it was, and spares a cluster's host."""

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from lab.checkout import TOP
from lab.site import Site
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

#: With -S, Python finds only its standard library.
SCRIPT = "/usr/bin/python3 -S /root/test/real-claims"
DESCRIBE_HOST = (
    "ls -d /sd*; ls -A /opt /etc/sundog /var/sundog /dev/dsk /dev/rdsk /usr/sbin; "
    "cksum /usr/sbin/ipadm /usr/sbin/zpool; "
    "svcs -aH -o state,fmri | grep -e sundog -e site/ | sort; zoneadm list -c; zpool list; "
    "dladm show-link; pgrep -x sleep"
)


@pytest.fixture(scope="module")
def lab():
    spec = {
        "lab": f"rcl{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.0.0.0/24"}},
        "disks": {"c0t1d0s0": {"size": "128M"}},
        "nodes": {"n1": {"addresses": {"public": "10.0.0.1/24"}}},
    }
    with Lab.up(spec) as lab:
        lab.wait_booted("n1", 120)
        home = Path(f"/proc/{lab.pid('n1')}/root/root")
        subprocess.run(["cp", "-r", "--parents", "test/real-claims", "test/lab/claims", home], cwd=TOP, check=True)
        yield lab


def sh(lab, line):
    return lab.exec("n1", ["/bin/sh", "-c", line], check=False, timeout=1700)


def test_every_case_passes_and_the_host_is_as_before(lab):
    before = sh(lab, DESCRIBE_HOST).stdout
    done = sh(lab, f"{SCRIPT} --yes")
    assert done.returncode == 0, done.stdout + done.stderr
    passed = set(re.findall(r"(?m)^(\S+) +(\w+) +passed$", done.stdout))
    assert passed == {tuple(line.split()) for line in sh(lab, f"{SCRIPT} --list").stdout.splitlines()}
    assert {name.split("-")[0] for name, _ in passed} == {"service", "exec", "floating", "zpool", "zone"}
    assert sh(lab, DESCRIBE_HOST).stdout == before


def test_stop_that_leaves_something_behind_fails_its_case(lab):
    broken = "rm -rf /root/broken; cp -r /root/test /root/broken; cd /root/broken; "
    broken += "sed -i 's/^stop) rm -f {flag}/stop) rm -f {flag}; touch {flag}.old/; s/ls {flag}/ls {flag}*/' "
    broken += "lab/claims/one_host/subjects.py; ./real-claims --yes --slow 1.5 --case stop_leaves exec-oneshot"
    done = sh(lab, broken)
    assert done.returncode == 1 and re.search(r"stop_leaves_nothing +FAILED: .*flag.old", done.stdout), done


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL], ids=["interrupted", "killed"])
def test_what_an_unfinished_run_has_created_is_removed(lab, number):
    before = sh(lab, DESCRIBE_HOST).stdout
    line = f"echo $$ > /run/pid; exec {SCRIPT} --yes floating-ip"
    with lab.popen("n1", ["/bin/sh", "-c", line], stdout=subprocess.PIPE) as run:
        assert b"has started" in run.stdout.readline()
        assert "another run" in sh(lab, f"{SCRIPT} --clean").stderr
        sh(lab, f"kill -{int(number)} $(cat /run/pid)")
        assert run.wait(600) != 0
    if number == signal.SIGKILL:
        assert sh(lab, DESCRIBE_HOST).stdout != before
        assert sh(lab, f"{SCRIPT} --clean").returncode == 0
    Site(lab, ("n1",)).until("the host is as before", lambda: sh(lab, DESCRIBE_HOST).stdout == before, 10)


@pytest.mark.parametrize(
    ("change", "undo", "arguments", "reason"),
    [
        (":", ":", "", "add --yes"),
        (":", ":", "--yes nginx", "no case tests the type 'nginx'"),
        (":", ":", "--yes --slow 0", "--slow needs"),
        (":", ":", "--yes --case none", "no case matches"),
        ("touch /etc/sundog/cluster.yaml", "rm /etc/sundog/cluster.yaml", "--yes", "belongs to a cluster"),
        ("touch /etc/sundog/cluster.yaml", "rm /etc/sundog/cluster.yaml", "--clean", "belongs to a cluster"),
        ("touch /var/sundog/ledger", "rm /var/sundog/ledger", "--yes", "belongs to a cluster"),
        ("touch /etc/sundog/witness.yaml", "rm /etc/sundog/witness.yaml", "--yes", "belongs to a cluster"),
        ("zpool create sdclaims-own c0t1d0s0", "zpool destroy sdclaims-own", "--yes", "already has sdclaims-own"),
    ],
)
def test_run_is_refused_before_any_change(lab, change, undo, arguments, reason):
    before = sh(lab, f"{change}; {DESCRIBE_HOST}").stdout
    done = sh(lab, f"{SCRIPT} {arguments}")
    after = sh(lab, f"{DESCRIBE_HOST}; {undo}").stdout
    assert (done.returncode, after) == (2, before) and reason in done.stderr, done


def test_linux_is_refused():
    done = subprocess.run([sys.executable, "-S", TOP / "test/real-claims", "--yes"], capture_output=True, text=True)
    assert done.returncode == 2 and "not Solaris or illumos" in done.stderr
