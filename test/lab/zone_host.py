"""A pair of lab hosts with zones that are configured as OmniOS's zadm configures them, for tests and benchmarks."""

import base64
import os
import shlex
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any, NamedTuple

from lab.site import Site
from sunlab.lab import Lab

HOSTS = ("n1", "n2")
DISKS = ("c0t1d0", "c0t2d0", "c0t3d0")
WITHIN_S = 240
CLUSTER = """\
# The zone hosts. Ask Ann before you change this file.
cluster: hosting
key_file: /etc/sundog/key
timing: {{timeout: {timeout_s}s}}
nodes:
  n1: {{addresses: [10.0.0.1, 192.168.7.1]}}  # upper shelf
  n2: {{addresses: [10.0.0.2, 192.168.7.2]}}
links:
  lan1: {{type: lan, network: 10.0.0.0/24}}
  lan2: {{type: lan, network: 192.168.7.0/24}}
quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/c0t5d0s6}}}}}}
"""


class SiteZone(NamedTuple):
    name: str
    brand: str
    pool: str
    number: int  # of its address and its VNIC
    link: str = "net2"  # in the lab, a host reaches no zone on the link of its own address, net0
    has_address: bool = True  # in its file; a guest may set its own

    @property
    def address(self) -> str:
        return f"10.0.0.{self.number}"

    @property
    def volume(self) -> str:
        return f"{self.pool}/{self.name}/root"

    def list_subcommands(self) -> list[str]:
        """zadm keeps the settings of a brand in `attr` resources, and names a guest's disk twice."""
        attributes = {"dns-domain": "example.com", "resolvers": "10.0.0.53"}
        network = [f"physical=vnic{self.number}", f"global-nic={self.link}"]
        if self.has_address:
            network.append(f"allowed-address={self.address}/24")
        resources = [("net", network)]
        if self.brand == "lx":
            attributes["kernel-version"] = "4.4"
        if self.brand == "bhyve":
            attributes.update(bootdisk=self.volume, ram="2G", vcpus="4", vnc="on")
            network.append(f"mac-addr=2:8:20:0:0:{self.number:x}")
            resources.append(("device", [f"match=/dev/zvol/rdsk/{self.volume}"]))
        resources += [("attr", [f"name={name}", "type=string", f'value="{text}"']) for name, text in attributes.items()]
        settings = (f"zonepath=/{self.pool}/zones/{self.name}", f"brand={self.brand}", "ip-type=exclusive")
        subcommands = ["create -b", *(f"set {setting}" for setting in (*settings, "autoboot=false"))]
        for kind, properties in resources:
            subcommands += [f"add {kind}", *(f"set {setting}" for setting in properties), "end"]
        return subcommands


class ZoneHosts(Site):
    def run(self, host: str, line: str) -> str:
        return str(self.lab.exec(host, ["/bin/sh", "-c", line], timeout=WITHIN_S).stdout)

    def create_pools(self, host: str, pools: Sequence[str]) -> None:
        for pool, disk in zip(pools, DISKS):
            self.run(host, f"zpool create {pool} {disk} && zfs create {pool}/zones")

    def configure(self, host: str, zone: SiteZone) -> None:
        self.run(host, f"zonecfg -z {zone.name} {shlex.quote('; '.join(zone.list_subcommands()))}")

    def install(self, host: str, zone: SiteZone) -> None:
        if zone.brand == "bhyve":
            self.run(host, f"zfs create {zone.pool}/{zone.name} && zfs create -V 1M {zone.volume}")
        self.configure(host, zone)
        self.run(host, f"zoneadm -z {zone.name} install")

    def install_and_boot(self, host: str, zones: Sequence[SiteZone]) -> None:
        for zone in zones:
            self.install(host, zone)
            self.run(host, f"zoneadm -z {zone.name} boot")
        self.until_answering(zones)

    def start_cluster(self, timeout_s: int) -> None:
        key = base64.b64encode(os.urandom(32)).decode()
        for host in HOSTS:
            self.lab.exec(host, ["/bin/sh", "-c", "umask 77; mkdir -p /etc/sundog; cat > /etc/sundog/key"], input=key)
            text = CLUSTER.format(timeout_s=timeout_s)
            self.lab.exec(host, ["/bin/sh", "-c", "cat > /etc/sundog/cluster.yaml"], input=text)
        self.run("n1", "sundog quorum init-disk /dev/rdsk/c0t5d0s6")
        for host in HOSTS:
            self.run(host, "svcadm enable -r sundog")
        self.until_joined()

    def until_joined(self) -> None:
        self.until("both hosts have joined", lambda: all(self.status(one).get("lease_s") for one in HOSTS), WITHIN_S)

    def until_answering(self, zones: Sequence[SiteZone]) -> None:
        waits = (f"until ping -n -c 1 -W 0.1 {zone.address}; do sleep 0.02; done" for zone in zones)
        self.run("client", "; ".join(waits))

    def list_running(self, host: str) -> dict[str, str]:
        """Return the ID of each running zone, which changes at each of its boots."""
        rows = (line.split(":") for line in self.run(host, "zoneadm list -p").splitlines())
        return {row[1]: row[0] for row in rows if row[2] == "running" and row[1] != "global"}


@contextmanager
def boot_zone_hosts(local_disks: Sequence[str] = (), hosts: Sequence[str] = HOSTS) -> Iterator[ZoneHosts]:
    """`local_disks` names one further disk for each host, which the other hosts do not see."""
    spec: dict[str, Any] = {
        "lab": f"zhost{os.getpid() % 100000}",
        "networks": {
            "public": {"subnet": "10.0.0.0/24"},
            "private": {"subnet": "192.168.7.0/24"},
            "guests": {"switch": "public"},
        },
        "disks": {**{f"{disk}s0": {"size": "512M"} for disk in DISKS}, "c0t5d0s6": {"size": "8M"}},
        "clients": {"client": {"addresses": {"public": "10.0.0.200/24"}}},
        "nodes": {
            name: {
                "addresses": {
                    "public": f"10.0.0.{number}/24",
                    "private": f"192.168.7.{number}/24",
                    "guests": f"10.0.0.1{number}/24",
                }
            }
            for number, name in enumerate(hosts, 1)
        },
    }
    shared = list(spec["disks"])
    for host, disk in zip(hosts, local_disks):
        spec["disks"][f"{disk}s0"] = {"size": "256M"}
        spec["nodes"][host]["disks"] = [*shared, f"{disk}s0"]
    with Lab.up(spec) as lab:
        for host in hosts:
            lab.wait_booted(host, WITHIN_S)
        yield ZoneHosts(lab, hosts, "tank")
