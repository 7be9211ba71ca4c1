"""An administrator changes the hosts under a running pair, and the group still moves and fails over."""

from dataclasses import replace
from pathlib import Path

import pytest

from lab.groups.test_iscsi_and_name import SlowPollingSite
from lab.site import layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NODES = ("n1", "n2")
WITHIN_S = 180
DEVICE = "device: /dev/rdsk/c0t5d0s0"
#: The stop command succeeds only with the project and the privilege of its user.
STOP = """set -e
test "$(ulimit -n)" = 345
python3 -c "import socket; socket.socket().bind(('127.0.0.1', 987))"
"""
ADD_USER = """set -e
useradd -d / -K defaultpriv=basic,net_privaddr app
echo 'user.app:4987::::process.max-file-descriptor=(basic,345,deny)' >> /etc/project
"""
SERVER = (
    "exec, user: app, start: /usr/bin/sleep 100000 &, stop: /bin/sh /opt/stop, probe: /usr/bin/pgrep -u app -x sleep"
)
OTHER_GROUP = "  db: {nodes: [n2, n1], resources: {data: {type: zpool, pool: tank}}}"
FILL_TMP = """set -e
python3 -c "import ctypes; assert not ctypes.CDLL(None).mount(b'', b'/tmp', None, 32, b'size=4m')"  # MS_REMOUNT
! dd if=/dev/zero of=/tmp/large bs=1M count=8
"""
AGGREGATE = """set -e
ipadm delete-if net0
dladm create-aggr -l net0 aggr0
ipadm create-if aggr0
ipadm create-addr -T static -a 10.61.0.2/23 aggr0/v4
"""


def apply(site: SlowPollingSite, edit: str) -> None:
    line = f"cd /root && sundog export --force new && sed -i '{edit}' new/cluster.yaml && sundog apply --yes new"
    site.lab.exec("n1", ["/bin/sh", "-c", line], timeout=WITHIN_S)


def until_healthy(site: SlowPollingSite) -> None:
    site.until("health is ok", lambda: site.sh("n1", "sundog health >&2 && echo ok || sleep 3", False), WITHIN_S)


def test_groups_survive_changes_of_their_hosts(tmp_path: Path) -> None:
    quorum = f"quorum: {{holders: {{disk1: {{type: disk, {DEVICE}}}}}}}"
    disks = {"c0t5d0s0": {"size": "16M"}, "c0t1d0s0": {"size": "96M"}}
    plan = layout(tmp_path, "host", 61, NODES, quorum, disks=disks, server=SERVER, more=OTHER_GROUP, timeout_s=10)
    with Lab.up(plan) as lab:
        site = SlowPollingSite(lab, NODES)
        for node in NODES:
            lab.wait_booted(node, WITHIN_S)
            site.sh(node, ADD_USER)
            lab.exec(node, ["/bin/sh", "-c", "cat > /opt/stop"], input=STOP)
        site.sh("n2", "zpool create -o cachefile=none tank c0t1d0s0 && zpool export tank")
        site.start()
        site.until("the group is online", lambda: site.owner("n1") == "n1", WITHIN_S)
        until_healthy(site)

        # The subnet grows, the standby gets an aggregation, and /tmp is full during the change.
        site.sh("n1", "ipadm set-addrprop -p prefixlen=23 net0/v4")
        assert "inaccessible" not in site.sh("n1", "ipadm show-addr")
        site.sh("n2", AGGREGATE)
        for node in NODES:
            site.sh(node, FILL_TMP)
        apply(site, "/10.61.0/s,/24,/23,")
        until_healthy(site)

        # The owner no longer knows the server's user.
        site.sh("n1", "sed -i s/^app:/gone:/ /etc/passwd")
        site.bring("n2", "n1", WITHIN_S)
        assert "STOP-FORCED" not in {entry["code"] for entry in site.read_journal("n1")}
        site.sh("n1", "sed -i s/^gone:/app:/ /etc/passwd && sundog preflight")

        # A tool puts back an old file and opens the modes. After a power cut, the disks have other names.
        site.sh("n2", "cp /etc/sundog/before/cluster.yaml /etc/sundog && chmod -R a+rX /etc/sundog")
        lab.kill("n2")
        site.until("n1 has taken over", lambda: site.owner("n1") == "n1", WITHIN_S)
        lab.spec.nodes["n2"] = replace(lab.spec.nodes["n2"], controllers={"c0": "c3"})
        lab.boot("n2")
        site.until("n2 has joined", lambda: site.status("n2").get("lease_s"), WITHIN_S)
        site.until_fit("n2", "n1", WITHIN_S)
        apply(site, f"s|{DEVICE}|devices: {{n1: /dev/rdsk/c0t5d0s0, n2: /dev/rdsk/c3t5d0s0}}|")
        until_healthy(site)
        site.until_leases_are_short("n2")
        lab.kill("n1")
        for group in ("tcp", "db"):
            site.group = group
            site.until("n2 has taken over", lambda: site.owner("n2") == "n2", WITHIN_S)
