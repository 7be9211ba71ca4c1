"""A failover is reported although the survivor's /var/sundog is really full."""

import json

import pytest

from lab.console.test_alerting import WITHIN_S, start_site
from lab.witness_site import NODES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NET = 224
#: It keeps filling the disk, because the coordinator releases its reserved space.
FILL = "while [ ! -e /tmp/enough ]; do cat /dev/zero >> /var/sundog/filler 2> /dev/null; sleep 1; done"


def test_the_alert_the_incident_and_the_availability_have_the_failover(tmp_path):
    with start_site(tmp_path, "fsd", NET) as site:
        owner = site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
        (survivor,) = set(NODES) - {owner}
        headline = f"tcp failed over to {survivor}"
        site.forget("alerts")
        with site.lab.popen(survivor, ["/bin/sh", "-c", FILL]):
            try:
                site.until_opened("state-disk-full")
                # The last block of a file has room for some more records.
                site.sh(survivor, "for f in history chronicle; do yes '' >> /var/sundog/$f || :; done")
                site.lab.kill(owner)
                site.until_owner(survivor, survivor)
                site.until("it is sent", lambda: any(headline in one["subject"] for one in site.received(survivor)), 40)
                assert "GROUP-ONLINE" in site.sh(survivor, "cat /var/run/sundog/private/history")
                shown = json.loads(site.sh(survivor, "sundog incident show --json"))
                assert headline in shown["incident"]["headline"] and shown["incomplete_since"] is None
                assert site.control(survivor).ask(op="availability")["groups"][0]["failovers"] == 1
            finally:
                site.sh(survivor, "touch /tmp/enough")
