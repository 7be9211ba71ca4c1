"""Zones that an operator has disabled with svcadm, or halted during a suspension, stay off through a switchover."""

import pytest

from lab.zone_host import WITHIN_S, SiteZone, boot_zone_hosts

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

ZONES = [SiteZone("www", "lx", "tank", 101), SiteZone("mail", "lx", "tank", 102), SiteZone("db", "lx", "tank", 103)]
MAIL = "svc:/system/sundog/resource/zone:tank,mail"


def test_stopped_zones_stay_off_through_a_switchover():
    def read_group(host):
        return site.status(host)["groups"]["tank"]

    with boot_zone_hosts() as site:
        site.create_pools("n1", ["tank"])
        site.install_and_boot("n1", ZONES)
        site.start_cluster(timeout_s=20)
        site.run("n1", "sundog group add tank --pool tank --yes")
        site.until("the group serves", lambda: read_group("n1")["serving"], WITHIN_S)

        before = site.list_running("n1")
        site.run("n1", f"svcadm disable -s {MAIL} && svcadm enable -s {MAIL}")
        after = site.list_running("n1")
        assert [name for name in before if after[name] != before[name]] == ["mail"]
        site.until("the group serves", lambda: read_group("n1")["serving"], WITHIN_S)

        site.run("n1", "sundog resource suspend tank.db --for 1h --reason restore && zoneadm -z db halt")
        site.run("n1", f"svcadm disable -s {MAIL} && sundog group move tank --node n2")
        assert (list(site.list_running("n1")), list(site.list_running("n2"))) == ([], ["www"])
        stopped = read_group("n1")["stopped_resources"]
        assert (stopped["mail"]["by"], stopped["db"]["reason"]) == ("svcadm on n1", "restore")
        site.until("the group serves without them", lambda: read_group("n2")["serving"], WITHIN_S)

        site.run("n2", f"svcadm enable -st {MAIL}")
        site.run("n1", "sundog resource resume tank.db")
        site.until_answering(ZONES)
        site.run("n1", "sundog resource stop tank.www --reason test")
        assert sorted(site.list_running("n2")) == ["db", "mail"]
        assert list(read_group("n2")["stopped_resources"]) == ["www"]
