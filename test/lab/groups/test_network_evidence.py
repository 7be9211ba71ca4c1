"""A guest leaves a host whose cable is pulled. test/unit/daemon/reachability has the other faults of a network."""

import logging
import time

import pytest

from lab.zone_host import WITHIN_S, SiteZone, boot_zone_hosts

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

LOG = logging.getLogger(__name__)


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
