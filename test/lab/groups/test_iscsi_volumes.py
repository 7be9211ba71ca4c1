"""Daily work on an iSCSI server: volumes come and go, and every other one keeps its LUN and GUID wherever it runs."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from lab.example_hosts import describe_host, describe_lab, install_cluster
from lab.site import Site
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NODES = ("n1", "n2")
WITHIN_S = 120
DISKS = {"c0t1d0s0": "256M", "c0t5d0s6": "8M"}
LISTED = "iqn.2026-01.com.example:listed"
GUESTS = "iqn.2026-01.com.example:guests"
CLIENT = "iqn.2026-01.com.example:client"
HYPERVISOR = "iqn.2026-01.com.example:pve1"
SECRET = "a-secret-of-the-lab"
#: Five of these names are longer than one SMF value.
LONG_NAMES = [f"tank/{number}{'x' * 210}" for number in range(5)]
SECRET_IN_COMSTAR = """python3 -c 'import marshal
print(marshal.load(open("/etc/svc/stmf.store", "rb"))["initiators"])'"""


class StorageSite(Site):
    asks_each_s = 0.5

    def __init__(self, lab: Lab) -> None:
        super().__init__(lab, NODES, "disks")
        self.guids: dict[str, str] = {}
        self.target: dict[str, Any] = {"type": "iscsi-target", "target": LISTED, "initiators": [CLIENT]}
        self.resources: dict[str, Any] = {"data": {"type": "zpool", "pool": "tank"}, "target": self.target}

    def until(self, what, claim, within_s=WITHIN_S):
        return super().until(what, claim, within_s)

    def config(self) -> dict[str, Any]:
        targets = [name for name in self.resources if name != "data"]
        resources = {
            "data": self.resources["data"],
            **{name: {**self.resources[name], "needs": ["data"], "watch": {"every": "2s"}} for name in targets},
            "ip": {"type": "floating-ip", "address": "10.0.0.100/24", "needs": targets},
        }
        return {
            "cluster": "san",
            "timing": {"timeout": "8s"},
            "nodes": {node: {"addresses": [f"10.0.0.{node[1]}"]} for node in NODES},
            "links": {"lan": {"type": "lan", "network": "10.0.0.0/24"}},
            "quorum": {"holders": {"disk1": {"type": "disk", "device": "/dev/rdsk/c0t5d0s6"}}},
            "groups": {"disks": {"nodes": list(NODES), "resources": resources}},
        }

    def begin(self, volumes: list[str]) -> None:
        self.target["volumes"] = volumes
        install_cluster(self, self.config())
        self.sh("n1", "zpool create -o cachefile=none tank c0t1d0 && zfs create tank/vms")
        for volume in volumes:
            self.create("n1", volume)
        self.start()
        self.until_owner("n2", "n1")

    def apply(self, node: str) -> str:
        """Apply the configuration, and return the output."""
        line = "cat > /root/new.yaml && sundog apply /root/new.yaml --yes 2>&1; echo status $?"
        return self.lab.exec(node, ["/bin/sh", "-c", line], input=yaml.safe_dump(self.config()), timeout=240).stdout

    def create(self, node: str, volume: str, *options: str) -> str:
        line = f"zfs create -s -V 1M {volume} && stmfadm create-lu {' '.join(options)} /dev/zvol/rdsk/{volume}"
        self.guids[volume] = self.sh(node, line).split()[-1]
        return self.guids[volume]

    def create_like_proxmox(self, node: str, volume: str) -> None:
        guid = self.create(node, volume, "-p wcd=false", f"-p guid=600144f{len(self.guids):025x}")
        self.sh(node, f"stmfadm add-view --host-group pve --target-group {GUESTS} {guid}")

    def roll_back_like_proxmox(self, node: str, volumes: list[str]) -> None:
        """Delete the units and import them again. They get the lowest free LUNs, in this order."""
        lines = [f"delete-lu {self.guids[volume]}" for volume in volumes]
        for volume in volumes:
            lines += [f"import-lu /dev/zvol/rdsk/{volume}", f"add-view -h pve -t {GUESTS} {self.guids[volume]}"]
        self.sh(node, " && ".join(f"stmfadm {line}" for line in lines))

    def luns(self, node: str, target: str) -> dict[int, str]:
        """Return the volume at each LUN of the target, after checking that it has its first GUID."""
        line = "sbdadm list-lu | grep /dev/ | while read unit; do echo $unit $(stmfadm list-view -l ${unit%% *}); done"
        rows = re.findall(rf"(\w+) \d+ /dev/zvol/rdsk/(\S+) .* {target} LUN : (\d+)", self.sh(node, f"{line} 2>&1"))
        assert all(self.guids[volume] == guid.upper() for guid, volume, _ in rows)
        return {int(lun): volume for _, volume, lun in rows}

    def until_luns(self, node: str, target: str, wanted: dict[int, str]) -> None:
        self.until(f"{node} serves {wanted}", lambda: self.luns(node, target) == wanted)

    def until_recorded(self, node: str, volume: str, text: str) -> None:
        self.until(f"{volume} has {text}", lambda: text in self.sh(node, f"zfs get -H -o value sundog:lun {volume}"))

    def until_health_names(self, node: str, text: str) -> None:
        self.until(f"health names {text}", lambda: text in json.dumps(self.status(node).get("problems")))

    def method_runs(self, node: str) -> str:
        logs = "/var/svc/log/*sundog-resource-iscsi* /var/svc/log/*sundog-resource-floating*"
        return self.sh(node, f"grep -c Executing {logs}")

    def move(self, away: str, to: str) -> None:
        self.until_fit(to, away, WITHIN_S)
        self.sh(away, f"sundog group move disks --node {to} --no-wait")
        self.until_owner(to, to)


def write_lab(folder: Path) -> Path:
    plan = describe_lab("vol", {node: describe_host(int(node[1]), DISKS) for node in NODES}, DISKS)
    (folder / "lab.yaml").write_text(json.dumps(plan))
    return folder / "lab.yaml"


@pytest.fixture
def site(tmp_path: Path) -> Iterator[StorageSite]:
    with Lab.up(write_lab(tmp_path)) as lab:
        yield StorageSite(lab)


def set_secret(site: StorageSite, secret: str) -> None:
    site.lab.exec("n1", ["sundog", "secret", "set", "chap", "--file", "-"], input=secret, timeout=WITHIN_S)


def add_target_with_chap(site: StorageSite) -> None:
    """Add a target for the volumes of a hypervisor, which is in a host group of the site."""
    site.sh("n1", f"itadm modify-target -a chap {LISTED}")
    site.until_health_names("n1", "'auth: chap' was set")
    site.sh("n1", f"itadm modify-target -a default {LISTED}")
    site.resources["guests"] = {
        "type": "iscsi-target",
        "target": GUESTS,
        "volumes_below": "tank/vms",
        "host_groups": ["pve"],
        "chap_secret_file": "/etc/sundog/chap",
        "chap_user": "guests",
    }
    refusal = site.apply("n1")
    assert "/etc/sundog/chap" in refusal and "status 0" not in refusal
    set_secret(site, SECRET)
    create_group = f"stmfadm create-hg pve && stmfadm add-hg-member -g pve {HYPERVISOR}"
    site.sh("n1", create_group)
    output = site.apply("n1")
    assert "status 0" in output and "host group pve is missing" in output, output
    site.sh("n2", create_group)
    site.until_fit("n2", "n1", WITHIN_S)
    site.sh("n1", "stmfadm add-hg-member -g pve wwn.2100001B32000001")
    site.until_health_names("n1", "host group pve has other members")
    site.sh("n2", "stmfadm add-hg-member -g pve wwn.2100001B32000001")
    site.until_fit("n2", "n1", WITHIN_S)


def assert_requires_chap(site: StorageSite, node: str, secret: str) -> None:
    assert re.search(r"auth:\s+chap", site.sh(node, f"itadm list-target -v {GUESTS}"))
    wanted = str({HYPERVISOR: {"chapuser": "guests", "chapsecret": secret}})
    site.until("COMSTAR has the secret", lambda: site.sh(node, SECRET_IN_COMSTAR).strip() == wanted)
    places = "svcprop '*sundog*'; cat /var/svc/log/*sundog* /var/sundog/journal; sundog status --json"
    assert secret not in site.sh(node, f"{places}; true")


def test_volumes_keep_their_luns_through_changes_a_switchover_and_a_failover(site: StorageSite) -> None:
    site.begin(["tank/a", "tank/b", "tank/c"])
    site.until_fit("n2", "n1", WITHIN_S)
    add_target_with_chap(site)
    assert_requires_chap(site, "n1", SECRET)
    runs = site.method_runs("n1")

    # A unit that is in no target is named, until it is listed. The list no longer fits one SMF value.
    site.create("n1", "tank/d")
    site.until_health_names("n1", "tank/d is a logical unit of no iscsi-target")
    for volume in LONG_NAMES:
        site.create("n1", volume)
    site.target["volumes"] = ["tank/d", "tank/a", "tank/c", *LONG_NAMES]
    output = site.apply("n1")
    assert "status 0" in output, output
    listed = {0: "tank/a", 2: "tank/c", 3: "tank/d", **dict(enumerate(LONG_NAMES, 4))}
    site.until_luns("n1", LISTED, listed)
    site.sh("n1", f"zfs set volsize=2M tank/c && stmfadm modify-lu -s 2M {site.guids['tank/c']}")

    for number in range(3):
        site.create_like_proxmox("n1", f"tank/vms/vm-{number}")
    site.until_recorded("n1", "tank/vms/vm-2", "2 guid=")
    for order in ("20", "02"):
        site.roll_back_like_proxmox("n1", [f"tank/vms/vm-{number}" for number in order])
        site.until_recorded("n1", f"tank/vms/vm-{order[0]}", "0 guid=")
        site.until_recorded("n1", f"tank/vms/vm-{order[1]}", "2 guid=")
    site.sh("n1", f"stmfadm delete-lu {site.guids['tank/vms/vm-1']}")
    site.until_recorded("n1", "tank/vms/vm-1", "served=no")
    assert site.sh("n1", "zfs get -H -o value sync tank/vms/vm-2") == "always\n"
    set_secret(site, SECRET.upper())
    assert_requires_chap(site, "n1", SECRET.upper())
    assert site.method_runs("n1") == runs, "a target or the address was restarted"

    # n1 returns with these views, although LUN 0 has meanwhile passed to another volume.
    site.lab.kill("n1")
    site.until_owner("n2", "n2")
    assert site.luns("n2", LISTED) == listed
    assert site.luns("n2", GUESTS) == {0: "tank/vms/vm-0", 2: "tank/vms/vm-2"}
    assert f" {2 << 20} " in site.sh("n2", "sbdadm list-lu | grep tank/c")
    assert_requires_chap(site, "n2", SECRET.upper())
    site.lab.boot("n1")
    site.lab.wait_booted("n1", WITHIN_S)
    site.until_fit("n1", "n2", WITHIN_S)
    with (
        site.lab.popen("n2", ["socat", "-u", "TCP4-LISTEN:3260", "/dev/null"]) as server,
        site.lab.popen("client", ["socat", "-u", "TCP:10.0.0.100:3260,retry=100,interval=0.2", "/dev/null"]) as session,
    ):
        try:
            site.until("an initiator is connected", lambda: "10.0.0.100.3260" in site.sh("n2", "netstat -n -P tcp"))
            site.sh("n2", f"stmfadm delete-lu {site.guids['tank/vms/vm-0']}")
            site.create_like_proxmox("n2", "tank/vms/vm-3")
            site.move("n2", "n1")
            # COMSTAR waits 20 s for a connection that is still there.
            assert "10.0.0.100.3260" not in site.sh("n2", "netstat -n -P tcp")
        finally:
            server.kill()
            session.kill()
    assert site.luns("n1", LISTED) == listed
    assert site.luns("n1", GUESTS) == {0: "tank/vms/vm-3", 2: "tank/vms/vm-2"}
    assert site.sh("n2", "stmfadm list-lu; stmfadm list-target") == ""

    site.target["volumes"].append("tank/b")
    assert "status 0" in site.apply("n1")
    site.until_luns("n1", LISTED, {**listed, 1: "tank/b"})
