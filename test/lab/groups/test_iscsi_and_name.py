"""A group serves a volume by iSCSI under a name in a real BIND. Initiators see the same disk wherever it runs."""

import json
import subprocess
import time
from pathlib import Path
from typing import Any, Callable, Iterator

import pytest
import yaml

from lab.site import Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

NET = 131
NODES = ("n1", "n2")
WITHIN_S = 120
SERVER = f"10.{NET}.0.53"
NAME = "shop.example.test"
TARGET = "iqn.2026-01.com.example:shop"
ANN = "iqn.2026-01.com.example:ann"
DEVICE = "/dev/zvol/rdsk/tank/disk1"
KEY = "/etc/sundog/dns.key"
RESOURCES = {
    "data": {"type": "zpool", "pool": "tank"},
    "disks": {
        "type": "iscsi-target",
        "target": TARGET,
        "volumes": ["tank/disk1"],
        "initiators": [ANN],
        "needs": ["data"],
    },
    "name": {"type": "hostname", "name": NAME, "server": SERVER, "key_file": KEY, "needs": ["disks"]},
}
# The name server contacts no other server, and keeps all its files in the test's directory.
NAMED = """include "{folder}/dns.key";
options {{ directory "{folder}"; listen-on {{ {server}; }}; listen-on-v6 {{ none; }}; pid-file none;
          session-keyfile none; recursion no; notify no; dnssec-validation no; }};
controls {{ }};
zone "example.test" {{ type primary; file "zone"; update-policy {{ grant shop name {name} A; }}; }};
"""
ZONE = f"$TTL 60\n@ SOA ns root 1 60 60 600 60\n@ NS ns\nns A {SERVER}\n"


class SlowPollingSite(Site):
    def until(self, what: str, claim: Callable[[], Any], within_s: float = 30.0) -> Any:
        """Poll less often: this test mostly waits, and each query costs the coordinator CPU time."""

        def seldom() -> Any:
            time.sleep(0.5)
            return claim()

        return super().until(what, seldom, within_s)


def lay_out(folder: Path) -> Path:
    place = layout(
        folder,
        "lun",
        NET,
        NODES,
        "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t0d0s0}}}",
        disks={"c0t0d0s0": {"size": "8M"}, "c0t1d0s0": {"size": "96M"}},
        timeout_s=10,
    )
    config = yaml.safe_load((folder / "cluster.yaml").read_text())
    config["groups"] = {"shop": {"nodes": list(NODES), "resources": RESOURCES}}
    (folder / "cluster.yaml").write_text(json.dumps(config, indent=1))
    (folder / "dns.key").write_bytes(subprocess.check_output(["/usr/sbin/tsig-keygen", "shop"]))
    (folder / "named.conf").write_text(NAMED.format(folder=folder, server=SERVER, name=NAME))
    (folder / "zone").write_text(ZONE)
    plan = json.loads(place.read_text())
    plan["clients"] = {"dns": {"addresses": {"public": f"{SERVER}/24"}}}
    plan["files"][KEY] = {"from": "dns.key", "mode": "0600"}
    place.write_text(json.dumps(plan))
    return place


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with (
        Lab.up(lay_out(tmp_path)) as lab,
        lab.popen("dns", ["/usr/sbin/named", "-g", "-4", "-n", "1", "-c", f"{tmp_path}/named.conf"]) as named,
    ):
        try:
            for node in NODES:
                lab.wait_booted(node, WITHIN_S)
            made = SlowPollingSite(lab, NODES, "shop")
            made.until("the name server answers", lambda: resolve(made, "ns.example.test") == SERVER, WITHIN_S)
            yield made
        finally:
            named.kill()


def resolve(site: Site, name: str) -> str:
    return site.lab.exec("dns", ["dig", "-r", "+short", f"@{SERVER}", name], check=False).stdout.strip()


def sh(site: Site, node: str, line: str) -> str:
    """Like `Site.sh` with a longer timeout, because a ZFS change waits for its transaction group."""
    return site.lab.exec(node, ["/bin/sh", "-c", line], timeout=WITHIN_S).stdout


def assert_served(site: Site, node: str, guid: str) -> None:
    """Wait until the group is online on `node`, and check the LU's GUID, its single initiator and the DNS name."""
    site.until(f"the group is online on {node}", lambda: site.owner(node) == node, WITHIN_S)
    assert sh(site, node, "stmfadm list-lu -v").split()[:6] == ["LU", "Name:", guid, "Operational", "Status:", "Online"]
    assert [line.split()[-1] for line in sh(site, node, f"stmfadm list-view -l {guid}").splitlines()] == [
        "0",
        ANN,
        TARGET,
        "0",
    ]
    assert sh(site, node, "itadm list-target").split()[-3:-1] == [TARGET, "online"]
    assert sh(site, node, "zfs get -H -o value sync tank/disk1") == "always\n"
    assert resolve(site, NAME) == f"10.{NET}.0.{node[1]}"


def move(site: Site, away: str, to: str, guid: str) -> None:
    site.until_fit(to, away, WITHIN_S)
    sh(site, away, f"sundog group move shop --node {to} --no-wait")
    assert_served(site, to, guid)
    assert sh(site, away, "stmfadm list-lu; stmfadm list-target; zpool list") == "no pools available\n"


def test_initiators_find_the_same_disk_and_name_after_a_switchover_and_a_failover(site: Site) -> None:
    # As in the manual, the pool stays imported, and COMSTAR's services have never run.
    guid = sh(
        site,
        "n1",
        f"zpool create -o cachefile=none tank c0t1d0s0 && zfs create -V 8m tank/disk1 && stmfadm create-lu {DEVICE}",
    ).split()[-1]
    boots = site.lab.init_pids()
    site.start()
    first = site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
    second = next(node for node in NODES if node != first)
    assert_served(site, first, guid)
    move(site, first, second, guid)
    assert site.lab.init_pids() == boots, "a host had to be reset to release the pool"

    # The host keeps its views across the power cut, and this view is not in the configuration.
    sh(site, second, f"stmfadm create-hg former && stmfadm add-view -t {TARGET} -h former {guid}")
    site.lab.kill(second)
    assert_served(site, first, guid)
    site.lab.boot(second)
    site.lab.wait_booted(second, WITHIN_S)
    move(site, first, second, guid)
