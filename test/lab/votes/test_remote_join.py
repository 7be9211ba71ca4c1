"""A host behind a router joins a running cluster whose quorum disk and fence disks it cannot see."""

import json
import subprocess

import pytest
import yaml

from lab.example import WITHIN_S
from lab.example_hosts import ExampleSite, describe_host, describe_lab, install_cluster
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

DISKS = {"c0t3d0s0": "64M", "c0t5d0s6": "8M"}
CONFIG = """cluster: shop
timing: {timeout: 10s}
nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1]}
  n2: {addresses: [10.0.0.2, 192.168.7.2]}
links:
  lan1: {type: lan, network: 10.0.0.0/24}
  lan2: {type: lan, network: 192.168.7.0/24}
quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}
groups:
  web: {nodes: [n1, n2], resources: {ip: {type: floating-ip, address: 10.0.0.100/24}}}
"""
FENCE = "fence:\n" + "".join(
    f"  {node}: [{{type: scsi, disks: [/dev/rdsk/c0t3d0s0], method: preempt}}]\n" for node in ("n1", "n2")
)


def write_lab_file(folder):
    hosts = {f"n{number}": describe_host(number, DISKS) for number in (1, 2)}
    plan = describe_lab("far", {**hosts, "n3": {"addresses": {"west": "172.16.1.3/24"}}}, DISKS)
    plan["networks"]["west"] = {"subnet": "172.16.1.0/24"}
    plan["routers"] = {
        "wan": {"addresses": {"public": "10.0.0.254/24", "west": "172.16.1.254/24"}, "round-trip": "80ms"}
    }
    plan["clients"] = {"san": {"addresses": {"private": "192.168.7.60/24"}}}
    plan["disks"]["c0t3d0s0"]["array"] = "san"
    (folder / "lab.yaml").write_text(json.dumps(plan))
    return folder / "lab.yaml"


def join_remote_host(lab):
    with lab.popen("n1", ["sundog", "invite", "--home-site", "east", "--json"], stdout=subprocess.PIPE) as invite:
        try:
            code = json.loads(invite.stdout.readline())["code"]
            line = "sundog join 10.0.0.1 --site west --code-file - --yes --json"
            return json.loads(lab.exec("n3", line.split(), input=code, timeout=WITHIN_S).stdout)
        finally:
            invite.kill()


def test_remote_host_joins_and_neither_misses_nor_blocks_the_main_sites_disks(tmp_path):
    with Lab.up(write_lab_file(tmp_path)) as lab:
        site = ExampleSite(lab, ("n1", "n2"), "web")
        install_cluster(site, yaml.safe_load(CONFIG))
        site.start()
        owner = site.until("the group runs", lambda: site.owner("n1"))
        lab.wait_booted("n3", WITHIN_S)
        joined = join_remote_host(lab)
        assert (joined["site"], joined["votes"], joined["host"]) == ("west", 0, [])
        site.start("n3")
        site.until("n3 has a lease", lambda: site.status("n3").get("lease_s"))
        assert site.owner("n3") == owner

        # The disk is reserved only when all attached members have a key, which they register while they run no group.
        line = (
            "sundog group offline web && cat /etc/sundog/cluster.yaml - > /tmp/new.yaml && sundog apply /tmp/new.yaml"
        )
        lab.exec("n1", ["/bin/sh", "-c", line], input=FENCE, timeout=WITHIN_S)
        read = "sg_persist --no-inquiry --in --read-reservation /dev/rdsk/c0t3d0s0"
        site.until("the disk is reserved", lambda: "registrants only" in site.sh("n2", read, check=False))
        site.sh("n1", "sundog group online web --node n1")
        site.until("health is ok", lambda: site.status("n3").get("health") == "ok")
        assert json.loads(site.sh("n3", "sundog fence test --json"))["n1"][0]["state"] == "remote"
        assert json.loads(site.sh("n3", "sundog check --json"))["sites"]["wan"]["resets"] == ["n3"]

        lab.cut("wan")
        lab.kill("n1")
        site.until("n2 has the group", lambda: site.owner("n2") == "n2")
