"""One lab host that runs a group of a pool, a VNIC, an exclusive-IP zone and its address."""

import os
from contextlib import contextmanager

from lab.single_host import SingleHost
from sunlab.lab import Lab

ROOT = "/tank/web1/root"
ZONE = """create -b
set zonepath=/tank/web1
set ip-type=exclusive
add net; set physical=web0; set allowed-address=10.62.0.100/24; end
add fs; set dir=/www; set special=/tank/www; set type=lofs; end
"""
CONFIGURATION = """cluster: office
mode: single
timing: {timeout: 30s}
groups:
  web:
    recovery: {restarts: 20}
    resources:
      data: {type: zpool, pool: tank}
      nic: {type: vnic, vnic: web0, over: net0}
      zone: {type: zone, zone: web1, config: web1.cfg, needs: [data, nic]}
      ip: {type: floating-ip, address: 10.62.0.100/24, zone: web1, needs: [zone]}
"""


class ZoneSite(SingleHost):
    def run(self, line, check=True):
        return self.sh("n1", line, check).strip()

    def configure(self, *resources, zone=ZONE):
        """Apply the configuration with these additional resources."""
        self.put("/var/tmp/web1.cfg", zone)
        self.put("/var/tmp/single.yaml", CONFIGURATION + "".join(f"      {line}\n" for line in resources))
        self.run("sundog apply --yes /var/tmp/single.yaml || { sundog log >&2; exit 1; }")

    def wait_online(self):
        self.until("the group is online", lambda: self.owner("n1") == "office")

    def boot(self):
        self.lab.boot("n1")
        self.lab.wait_booted("n1", 120)


@contextmanager
def zone_site(name, platform="illumos"):
    plan = {
        "lab": f"{name}{os.getpid() % 100000}",
        "networks": {"lan": {"subnet": "10.62.0.0/24"}},
        "nodes": {"n1": {"addresses": {"lan": "10.62.0.1/24"}, "platform": platform}},
        "disks": {"c0t1d0s0": {"size": "128M"}},
    }
    with Lab.up(plan) as lab:
        lab.wait_booted("n1", 120)
        site = ZoneSite(lab, ("n1",), "web")
        site.put("/var/tmp/web1.cfg", ZONE)
        site.run(
            "zpool create -o cachefile=none tank c0t1d0s0; mkdir /tank/www; dladm create-vnic -t -l net0 web0\n"
            "zonecfg -z web1 -f /var/tmp/web1.cfg; zoneadm -z web1 install; zoneadm -z web1 detach\n"
            "zonecfg -z web1 delete -F; dladm delete-vnic -t web0; zpool export tank"
        )
        site.configure()
        site.run("sundog init --single")
        site.wait_online()
        yield site
