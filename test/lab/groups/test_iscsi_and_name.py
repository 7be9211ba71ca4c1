"""The example iscsi-target, with a name in a real BIND added. Initiators see the same disks wherever it runs.

COMSTAR's commands are the same on both platforms, so the faults run on Solaris, and illumos only starts the example.
"""

import json
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from lab.example import PASSWORD, Example, on_platform
from lab.example_hosts import describe_host, describe_lab, install_cluster
from lab.site import Site
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

EXAMPLE = Example("iscsi-target")
NODES = ("n1", "n2")
WITHIN_S = 120
SERVER = "10.0.0.53"
NAME = "shop.example.test"
TARGET = "iqn.2026-01.com.example:shop"
INITIATOR = "iqn.2026-01.com.example:client1"
KEY = "/etc/sundog/dns.key"
NAME_RESOURCE = {"type": "hostname", "name": NAME, "server": SERVER, "key_file": KEY, "needs": ["target"]}
DISKS = {"c0t1d0s0": "128M", "c0t2d0s0": "128M", "c0t5d0s6": "8M"}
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


def lay_out(folder: Path, platform: str) -> Path:
    (folder / "dns.key").write_bytes(subprocess.check_output(["/usr/sbin/tsig-keygen", "shop"]))
    (folder / "named.conf").write_text(NAMED.format(folder=folder, server=SERVER, name=NAME))
    (folder / "zone").write_text(ZONE)
    plan = describe_lab("lun", {f"n{number}": describe_host(number, DISKS, has_bmc=True) for number in (1, 2)}, DISKS)
    plan["clients"]["dns"] = {"addresses": {"public": f"{SERVER}/24"}}
    plan["files"] = {KEY: {"from": "dns.key", "mode": "0600"}}
    (folder / "lab.yaml").write_text(json.dumps(on_platform(platform, plan)))
    return folder / "lab.yaml"


@pytest.fixture
def site(tmp_path: Path, example_platform: str) -> Iterator[Site]:
    with (
        Lab.up(lay_out(tmp_path, example_platform)) as lab,
        lab.popen("dns", ["/usr/sbin/named", "-g", "-4", "-n", "1", "-c", f"{tmp_path}/named.conf"]) as named,
    ):
        try:
            made = SlowPollingSite(lab, NODES, "disks")
            config = yaml.safe_load((EXAMPLE.folder / "cluster.yaml").read_text(encoding="utf-8"))
            config["groups"]["disks"]["resources"]["name"] = NAME_RESOURCE
            install_cluster(made, config)
            for node in NODES:
                lab.exec(node, ["/bin/sh", "-c", "umask 077; cat > /etc/sundog/bmc"], input=PASSWORD)
                lab.exec(node, ["/bin/sh", "-c", "umask 077; cat > /etc/sundog/chap"], input="a-secret-of-the-lab")
            made.until("the name server answers", lambda: resolve(made, "ns.example.test") == SERVER, WITHIN_S)
            yield made
        finally:
            named.kill()


def resolve(site: Site, name: str) -> str:
    return site.lab.exec("dns", ["dig", "-r", "+short", f"@{SERVER}", name], check=False).stdout.strip()


def sh(site: Site, node: str, line: str) -> str:
    """Like `Site.sh` with a longer timeout, because a ZFS change waits for its transaction group."""
    return site.lab.exec(node, ["/bin/sh", "-c", line], timeout=WITHIN_S).stdout


def assert_served(site: Site, node: str, guids: list[str]) -> None:
    """Wait until the group is online on `node`, and check the LUs' GUIDs, their initiator, the address and the name."""
    site.until(f"the group is online on {node}", lambda: site.owner(node) == node, WITHIN_S)
    units = re.findall(r"LU Name: (\w+)\s+Operational Status: (\w+)", sh(site, node, "stmfadm list-lu -v"))
    assert sorted(units) == sorted((guid, "Online") for guid in guids)
    for lun, guid in enumerate(guids):
        view = [line.split()[-1] for line in sh(site, node, f"stmfadm list-view -l {guid}").splitlines()]
        assert view == ["0", INITIATOR, TARGET, str(lun)]
    assert sh(site, node, "itadm list-target").split()[-3:-1] == [TARGET, "online"]
    assert sh(site, node, "zfs get -H -o value sync tank/disks/disk1") == "always\n"
    site.until("the name follows", lambda: resolve(site, NAME) == f"10.0.0.{node[1]}", WITHIN_S)
    site.lab.exec("client", ["ping", "-c", "1", "-w", "60", "10.0.0.100"], timeout=WITHIN_S)


def move(site: Site, away: str, to: str, guids: list[str]) -> None:
    site.until_fit(to, away, WITHIN_S)
    sh(site, away, f"sundog group move disks --node {to} --no-wait")
    assert_served(site, to, guids)
    assert sh(site, away, "stmfadm list-lu; stmfadm list-target; zpool list") == "no pools available\n"


def start_example(site: Site) -> list[str]:
    """Create the volumes and start the cluster, which serves them on n1. Return their GUIDs."""
    # The pool stays imported until the coordinators first start, and COMSTAR's services have never run.
    guids = re.findall(r"Logical unit created: (\w+)", EXAMPLE.follow(site, "Create the volumes"))
    assert len(guids) == 2
    site.start()
    assert site.until("the group is online", lambda: site.owner("n1"), WITHIN_S) == "n1"
    assert_served(site, "n1", guids)
    return guids


@pytest.mark.only_on("illumos")
def test_initiators_find_the_disks_and_the_name(site: Site) -> None:
    boots = site.lab.init_pids()
    start_example(site)
    assert site.lab.init_pids() == boots


@pytest.mark.only_on("solaris11.4")
def test_initiators_find_the_same_disk_and_name_after_a_switchover_and_a_failover(site: Site) -> None:
    boots = site.lab.init_pids()
    guids = start_example(site)
    first, second = NODES
    guids += re.findall(r"Logical unit created: (\w+)", EXAMPLE.follow(site, "Add a volume"))
    site.until("the new volume is served", lambda: site.sh(first, f"stmfadm list-view -l {guids[2]}", False), WITHIN_S)
    move(site, first, second, guids)
    assert site.lab.init_pids() == boots, "a host had to be reset to release the pool"

    # The host keeps its views across the power cut, and this view is not in the configuration.
    sh(site, second, f"stmfadm create-hg former && stmfadm add-view -t {TARGET} -h former {guids[0]}")
    site.lab.kill(second)
    assert_served(site, first, guids)
    site.lab.boot(second)
    site.lab.wait_booted(second, WITHIN_S)
    move(site, first, second, guids)
