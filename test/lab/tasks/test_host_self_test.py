"""`sundog trial`, on one host and between two, passes on both platforms and leaves nothing behind, however it ends."""

import json
import os
import signal
import subprocess
from typing import IO, Iterator

import pytest

from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]

TRACES = (
    "zpool list; zoneadm list -cp; dladm show-link; ipadm show-addr; ipadm show-if; ls -A /root /var/tmp; "
    "ls -d /sundog* /etc/zones/*.xml; find /var/sundog /etc/sundog; pgrep -x cat; pgrep -x sleep; "
    "ls /dev/dsk /dev/rdsk; svcs -Ho state,fmri -s fmri '*sundog*'"
)


#: Stand-ins for sshd and ssh.
SERVER = """
import socket, subprocess
server = socket.create_server(("10.89.0.3", 7000))
print("ready", flush=True)
while True:
    line, _ = server.accept()
    with line:
        subprocess.run(["sundog", "trial", "--serve"], stdin=line, stdout=line)
"""
REACH = """#!/usr/bin/python3
import os, socket, sys, threading
line = socket.create_connection((sys.argv[1], 7000))
def send():
    while part := os.read(0, 65536):
        line.sendall(part)
    line.shutdown(socket.SHUT_WR)
threading.Thread(target=send, daemon=True).start()
while part := line.recv(65536):
    os.write(1, part)
"""


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with Lab.up(
        {
            "lab": f"tri{os.getpid() % 100000}",
            "networks": {"public": {"subnet": "10.89.0.0/24"}},
            "nodes": {
                "n1": {"addresses": {"public": "10.89.0.1/24"}},
                "n2": {"addresses": {"public": "10.89.0.2/24"}, "platform": "solaris11.4"},
                "n3": {"addresses": {"public": "10.89.0.3/24"}, "platform": "solaris11.4"},
            },
        }
    ) as lab:
        for node in lab.spec.nodes:
            lab.wait_booted(node, 60)
            # No milestone waits for these, and their methods would be among the traces of a node that still boots.
            lab.exec(node, ["svcadm", "enable", "-s", "system/sundog/upgrade", "system/zones:default"])
            for folder in ("/root", "/var/tmp"):  # a node also sees what the machine itself writes there
                lab.exec(node, ["mount", "-F", "tmpfs", "swap", folder])
        lab.exec("n2", ["/bin/sh", "-c", "cat > /opt/reach; chmod +x /opt/reach"], input=REACH)
        with lab.popen("n3", ["python3", "-c", SERVER], stdout=subprocess.PIPE) as server:
            read_until(server.stdout, "ready")
            yield lab
            server.kill()


def traces(lab: Lab, node: str) -> list[str]:
    return lab.exec(node, ["/bin/sh", "-c", TRACES], check=False).stdout.splitlines()


def start_trial(lab: Lab, node: str, *words: str) -> "subprocess.Popen[bytes]":
    return lab.popen(
        node, ["sundog", "trial", "--report", "/tmp/report", *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE
    )


def read_until(output: "IO[bytes] | None", words: str) -> None:
    assert output is not None
    assert any(words in line.decode() for line in output), f"the command ended before it printed: {words}"


def test_self_test_passes_on_both_platforms_anonymises_its_report_and_cleans_up(lab: Lab) -> None:
    before = {node: traces(lab, node) for node in lab.spec.nodes}
    words = {"n1": (), "n2": ("--with", "10.89.0.3", "--ssh", "/opt/reach", "--address", "10.89.0.99/24")}
    running = {node: start_trial(lab, node, "--json", *more) for node, more in words.items()}
    for node, process in running.items():
        out, err = process.communicate(timeout=240)
        result = json.loads(out)
        assert process.returncode == 0 and result["ok"], (node, [step for step in result["steps"] if step["said"]], err)
        laid_out = [step["said"] for step in result["steps"] if "SMF instances" in step["step"]]
        assert laid_out == ["5 SMF instances are online"] * (2 if words[node] else 1) and not result["not_tried"]
        report = lab.exec(node, ["cat", "/tmp/report"]).stdout
        assert "zpool import" in report and "10.89." not in report and not {"n1", "n2", "n3"} & set(report.split())
    for node in lab.spec.nodes:
        after = traces(lab, node)
        assert after == before[node], (node, set(after) ^ set(before[node]))


def test_interrupted_self_test_cleans_up_and_a_killed_one_can_be_cleaned_up(lab: Lab) -> None:
    before = traces(lab, "n1")
    with start_trial(lab, "n1") as process:
        read_until(process.stdout, "create a pool")  # the zone is now being installed
        lab.exec("n1", ["/bin/sh", "-c", "kill -INT `cat /var/sundog/trial/lock`"])
        assert process.wait(60) == 1
    assert traces(lab, "n1") == before
    with start_trial(lab, "n1") as process:
        read_until(process.stdout, "see its SMF instances come online")
        lab.exec("n1", ["/bin/sh", "-c", "kill -KILL `cat /var/sundog/trial/lock`"])
        assert process.wait(60) in (-signal.SIGKILL, 128 + signal.SIGKILL)
    again = lab.exec("n1", ["sundog", "trial"], check=False)
    assert again.returncode == 1 and "sundog trial --clean" in again.stderr
    assert json.loads(lab.exec("n1", ["sundog", "trial", "--clean", "--json"]).stdout)["ok"]
    assert traces(lab, "n1") == before
    assert "no self-test has left anything" in lab.exec("n1", ["sundog", "trial", "--clean"]).stdout
