"""A failover is reported although the survivor's /var/sundog is really full."""

import json

import pytest

from lab.console.test_alerting import WITHIN_S, start_site
from lab.witness_site import NODES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NET = 224
#: It keeps filling the disk, because the daemons also remove files.
FILL = "while [ ! -e /tmp/enough ]; do cat /dev/zero >> /var/sundog/filler 2> /dev/null; sleep 1; done"

OVERFLOW = "/var/run/sundog/private/history"


def test_the_alert_the_incident_and_the_availability_have_the_failover(tmp_path):
    with start_site(tmp_path, "fsd", NET) as site:
        owner = site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
        (survivor,) = set(NODES) - {owner}
        headline = f"tcp failed over to {survivor}"
        site.forget("alerts")
        # A growing vote file would release reserved space, and the history could take it before the filler does.
        site.sh(survivor, "/usr/bin/fallocate --keep-size --length 2M /var/sundog/ledger")
        with site.lab.popen(survivor, ["/bin/sh", "-c", FILL]):
            try:
                site.until_opened("state-disk-full")
                # The last block of a file has room for some more records. The coordinator cuts padding off the history.
                site.sh(survivor, "yes '' >> /var/sundog/chronicle || :")
                site.until(
                    "the history overflows",
                    lambda: site.sh(survivor, f"sundog group restart tcp > /dev/null; [ ! -e {OVERFLOW} ] || echo yes"),
                    WITHIN_S,
                )
                site.lab.kill(owner)
                site.until_owner(survivor, survivor)
                site.until("it is sent", lambda: any(headline in one["subject"] for one in site.received(survivor)), 40)
                assert "TAKEOVER" in site.sh(survivor, f"cat {OVERFLOW}")
                shown = json.loads(site.sh(survivor, "sundog incident show --json"))
                assert headline in shown["incident"]["headline"] and shown["incomplete_since"] is None
                assert site.control(survivor).ask(op="availability")["groups"][0]["failovers"] == 1
            finally:
                site.sh(survivor, "touch /tmp/enough")
