"""On Solaris 11.4, where a halted zone keeps its zoneadmd, a zone and a kernel zone that halt are restarted."""

import os

import pytest

from lab.single_host import SingleHost
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

ZONES = {
    "web": "create -b\nset zonepath=/zones/web\nset brand=solaris\n",
    "guest": "create -b\nset zonepath=/zones/guest\nset brand=solaris-kz\n"
    "add device; set storage=dev:/dev/dsk/c0t1d0s0; set bootpri=0; end\nadd keysource; set raw=k1; end\n",
}
GROUP = "  {0}: {{resources: {{zone: {{type: zone, zone: {0}, config: {0}.cfg, watch: {{every: 2s}}}}}}}}\n"
CONFIGURATION = "cluster: office\nmode: single\ntiming: {timeout: 30s}\ngroups:\n" + "".join(map(GROUP.format, ZONES))


def read_running_ids(site):
    rows = (line.split(":") for line in site.sh("n1", "zoneadm list -np").splitlines())
    return {row[1]: row[0] for row in rows if row[2] == "running"}


def test_halted_zones_are_restarted_with_their_state_as_the_cause():
    plan = {
        "lab": f"halt{os.getpid() % 100000}",
        "networks": {"lan": {"subnet": "10.62.0.0/24"}},
        "nodes": {"n1": {"addresses": {"lan": "10.62.0.1/24"}, "platform": "solaris11.4"}},
        "disks": {"c0t1d0s0": {"size": "8M"}},
    }
    with Lab.up(plan) as lab:
        lab.wait_booted("n1", 120)
        site = SingleHost(lab, ("n1",), "web")
        for zone, text in ZONES.items():
            site.put(f"/var/tmp/{zone}.cfg", text)
            site.sh("n1", f"mkdir -p /zones; zonecfg -z {zone} -f /var/tmp/{zone}.cfg; zoneadm -z {zone} install")
            site.sh("n1", f"zoneadm -z {zone} detach; zonecfg -z {zone} delete -F")
        site.put("/var/tmp/single.yaml", CONFIGURATION)
        site.sh("n1", "sundog apply --yes /var/tmp/single.yaml; sundog init --single")
        for zone in ZONES:
            site.until(f"{zone} is online", lambda zone=zone: SingleHost(lab, ("n1",), zone).owner("n1"))
        assert "AUXILIARY STATE" in site.sh("n1", "zoneadm list -s")
        before = read_running_ids(site)
        boots = lab.init_pids()

        site.sh("n1", "zoneadm -z web halt; zoneadm -z guest halt")
        for zone in reversed(ZONES):
            site.until(
                f"{zone} runs again", lambda zone=zone: read_running_ids(site).get(zone) not in (None, before[zone])
            )
            assert f"zone {zone} is not running (installed)" in site.sh("n1", "sundog log")
        assert lab.init_pids() == boots
