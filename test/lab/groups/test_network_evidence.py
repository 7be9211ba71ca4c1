"""Groups leave a flapping uplink, and a guest leaves a host whose cable is pulled."""

import json
import logging
import time

import pytest

from lab.site import Site, layout
from lab.zone_host import HOSTS, WITHIN_S, SiteZone, boot_zone_hosts
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

LOG = logging.getLogger(__name__)
ROUTER = "10.97.0.254"


def test_group_leaves_an_uplink_that_is_down_for_12_s_in_every_15(tmp_path):
    path = layout(tmp_path, "flap", 97, HOSTS, timeout_s=10)
    plan = json.loads(path.read_text())
    plan["networks"]["office"] = {"subnet": "10.97.1.0/24"}
    plan["routers"] = {"gate": {"addresses": {"public": f"{ROUTER}/24", "office": "10.97.1.254/24"}}}
    path.write_text(json.dumps(plan))
    with Lab.up(path) as lab:
        site = Site(lab, HOSTS)
        for node in HOSTS:
            lab.wait_booted(node, 120)
        site.start()
        site.until("the group runs on n1", lambda: site.owner("n2") == "n1", 120)
        site.until(
            "the router has answered both nodes",
            lambda: all(ROUTER in site.sh(node, "cat /var/sundog/neighbours", check=False) for node in HOSTS),
            90,
        )
        boots = lab.init_pids()

        began_at = time.monotonic()
        while site.owner("n2") != "n2":
            assert time.monotonic() < began_at + 120
            lab.cut("n1", "public")
            time.sleep(12)
            lab.heal()
            time.sleep(3)
        LOG.info(f"moved within {time.monotonic() - began_at:.0f} s")
        assert "network-lost" in site.sh("n2", "sundog health --json", check=False)
        assert lab.init_pids() == boots


def test_guest_without_an_address_and_its_neighbour_on_the_pool_leave_a_pulled_cable():
    zones = [SiteZone("guest", "bhyve", "tank", 101, has_address=False), SiteZone("wiki", "lx", "tank", 102, "net0")]
    with boot_zone_hosts() as site:
        site.create_pools("n1", ["tank"])
        for zone in zones:
            site.install("n1", zone)
            site.run("n1", f"zoneadm -z {zone.name} boot")
        site.start_cluster(timeout_s=10)
        site.run("n1", "sundog group add tank --pool tank --yes")
        site.until_fit("n2", "n1", WITHIN_S)
        boots = site.lab.init_pids()

        site.lab.unplug("n1", "net2")
        pulled_at = time.monotonic()
        site.until("both zones run on n2", lambda: site.list_running("n2").keys() == {"guest", "wiki"}, 120)
        LOG.info(f"moved within {time.monotonic() - pulled_at:.0f} s")
        assert not site.list_running("n1")
        entries = site.control("n1").ask(op="journal", lines=2000)["entries"]
        assert any(one["code"] == "NETWORK-LOST" and "net2 has no link" in one["text"] for one in entries)
        assert site.lab.init_pids() == boots
