"""`sundog trial`, on one host and between two, passes on both platforms and leaves nothing behind, however it ends."""

import json
import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from typing import IO

import pytest

from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

TRACES = (
    "zpool list; zoneadm list -cp; dladm show-link; ipadm show-addr; ipadm show-if; ls -A /root /var/tmp; "
    "ls -d /sundog* /etc/zones/*.xml; find /var/sundog /etc/sundog; pgrep -x cat; pgrep -x sleep; "
    "ls /dev/dsk /dev/rdsk; svcs -Ho state,fmri -s fmri '*sundog*' '*nfs*'; cat /etc/dfs/sharetab; "
    "ls -d /var/sundog-drill; find /var/run/sundog/ -name 'sundog-trial+*'"
)


#: Wrappers for a host that differs from the lab. `$real` is the lab's command.
DIFFERENT_COMMANDS = {
    "/usr/sbin/zonecfg": """
        [ "$3" != delete ] || ! zoneadm -z "$2" list -p | grep -q :installed: ||
            { echo "$2: detach the zone first" >&2; exit 1; }""",
    "/usr/sbin/zfs": """
        case "$*" in
        "key -l -M -S "*/unmounted) exec $real key -l "$5" ;;
        "mount "*/shared.sundog/drill/copy) $real "$@" && exec share -F nfs `$real list -H -o mountpoint "$2"` ;;
        esac""",
    "/usr/bin/svcprop": """
        case "$*" in *sdtrial*) echo "svcprop: no such thing" >&2; exit 1 ;; esac""",
}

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
        out, err = process.communicate(timeout=1000)
        result = json.loads(out)
        assert process.returncode == 0 and result["ok"], (node, [step for step in result["steps"] if step["said"]], err)
        laid_out = [step["said"] for step in result["steps"] if "SMF instances" in step["step"]]
        assert laid_out == ["5 SMF instances are online"] * (2 if words[node] else 1) and not result["not_tried"]
        skipped = {each["code"] for each in result["assumptions"] if each["verdict"] != "passed" and each["seen"]}
        # The lab's illumos has no encryption.
        absent = {"pool-in-use", "zone-attach-options", "key-at-import", "key-without-mount", "encrypted-replica"}
        assert len(result["assumptions"]) == 16 and skipped == (set() if words[node] else absent)
        report = lab.exec(node, ["cat", "/tmp/report"]).stdout
        assert "zfs receive" in report and ("/root (temporary)" in report) == bool(words[node])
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


def test_self_test_that_is_killed_in_a_drill_can_be_cleaned_up(lab: Lab) -> None:
    before = traces(lab, "n1")
    with start_trial(lab, "n1", "--no-zone") as process:
        read_until(process.stdout, "an encrypted replica")  # the shares come next
        wait = "until grep -q /shared.sundog/drill/copy /proc/mounts; do test -e $lock || exit 1; sleep 0.02; done"
        lab.exec("n1", ["/bin/sh", "-c", f"lock=/var/sundog/trial/lock; {wait}; kill -KILL `cat $lock`"], timeout=300)
        process.wait(60)
    cleaned = json.loads(lab.exec("n1", ["sundog", "trial", "--clean", "--json"], timeout=300).stdout)
    assert {"nfs", "replica"} <= set(cleaned["removed"])
    after = traces(lab, "n1")
    assert after == before, set(after) ^ set(before)


def test_report_names_the_assumptions_that_a_host_does_not_meet(lab: Lab) -> None:
    before = traces(lab, "n3")
    with ExitStack() as restore:
        for path, lines in DIFFERENT_COMMANDS.items():
            real = f"/opt/real/{os.path.basename(path)}"
            script = f'#!/bin/sh\nreal={real}{lines}\nexec $real "$@"\n'
            replace = f"mkdir -p /opt/real; mv {path} {real}; cat > {path}; chmod +x {path}"
            lab.exec("n3", ["/bin/sh", "-c", replace], input=script)
            restore.callback(lab.exec, "n3", ["mv", real, path])
        lab.exec("n3", ["mv", "/var/nfs", "/var/nfs4"])
        restore.callback(lab.exec, "n3", ["mv", "/var/nfs4", "/var/nfs"])
        done = lab.exec("n3", ["sundog", "trial", "--json", "--report", "/tmp/report"], check=False, timeout=1000)
    result = json.loads(done.stdout)
    assert (done.returncode, result["ok"]) == (1, False)
    failed = {each["code"]: each for each in result["assumptions"] if each["verdict"] == "failed"}
    expected = {
        "svcprop-errors": "no such thing",
        "zone-delete": "detach the zone first",
        "nfs-state": "/var/nfs4/v4_state",
        "key-without-mount": "sundog-trial/unmounted is mounted",
        "drill-shares": "/var/sundog-drill/",
        "zone-drill": "detach the zone first",
    }
    assert failed.keys() == expected.keys(), failed
    assert sum(step["verdict"] == "failed" for step in result["steps"]) == len(expected), result["steps"]
    report = lab.exec("n3", ["cat", "/tmp/report"]).stdout
    for code, seen in expected.items():
        paragraph = "\n".join(report.partition(f"Failed assumption {code}: ")[2].splitlines()[:3])
        assert seen in failed[code]["seen"] and seen in paragraph and failed[code]["affects"] in paragraph
    assert traces(lab, "n3") == before
