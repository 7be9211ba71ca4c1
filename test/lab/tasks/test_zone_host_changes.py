"""A zone host that keeps changing: zones leave and return, a backup arrives, and a change waits for a failover."""

import json

import pytest

from lab.tasks.test_zone_host import until_serving
from lab.zone_host import WITHIN_S, SiteZone, boot_zone_hosts

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

WIKI = SiteZone("wiki", "sparse", "tank", 101)
MAIL = SiteZone("mail", "lx", "tank", 102)
ZONES = [WIKI, MAIL]
ROOT = "/tank/zones/wiki/root"
ATTRIBUTE = "add attr; set name=later; set type=string; set value=x; end"


def sundog(site, host, line):
    result = site.lab.exec(host, ["/bin/sh", "-c", f"sundog {line} --json"], check=False, timeout=WITHIN_S)
    return json.loads(result.stdout)


def list_findings(site, host):
    rows = site.control(host).ask(op="preflight", groups=["tank"], here=True)["preflight"]
    return sorted(finding["code"] for finding in rows[0]["findings"] if finding["resource"])


def test_zones_survive_a_release_a_backup_of_a_root_and_a_failover():
    with boot_zone_hosts() as site:
        site.create_pools("n1", ["tank", "slow"])
        site.install("n1", WIKI)
        site.run("n1", "zoneadm -z wiki detach && zfs snapshot -r tank/zones/wiki@detached")
        site.run("n1", "zfs send -R tank/zones/wiki@detached > /var/tmp/backup && zoneadm -z wiki attach")
        site.run("n1", "zfs create slow/wiki && zonecfg -z wiki 'add dataset; set name=slow/wiki; end'")
        site.run("n1", f"zoneadm -z wiki boot && touch {ROOT}/newest")
        site.install_and_boot("n1", [MAIL])
        site.run("n1", "zfs create tank/zones/mail/spool")
        site.start_cluster(timeout_s=10)
        before = site.list_running("n1")
        assert sundog(site, "n1", "group add tank --pool tank --yes")["ok"]
        until_serving(site, "n1", "tank", ZONES)
        site.until_fit("n2", "n1", WITHIN_S)

        assert sundog(site, "n1", "group remove tank --zone mail --keep-running --yes")["ok"]
        assert not sundog(site, "n1", "group move tank --node n2")["ok"]
        assert sundog(site, "n2", "group add tank --zone mail --yes")["ok"]
        until_serving(site, "n1", "tank", ZONES)

        # The root of a detached zone has a mount point of its own, and so has its copy.
        site.run("n1", "zfs receive -u tank/backup < /var/tmp/backup")
        site.run("n1", f"zonecfg -z mail '{ATTRIBUTE}' && sundog export /var/tmp/new")
        assert list_findings(site, "n1") == ["mountpoint-in-use", "zone-edited"]
        site.run("n1", "zonecfg -z mail export > $(find /var/tmp/new -name mail.cfg)")
        assert sundog(site, "n1", "apply /var/tmp/new/cluster.yaml --next-boot")["ok"]
        assert list_findings(site, "n1") == ["mountpoint-in-use"]
        assert site.list_running("n1") == before

        site.until_fit("n2", "n1", WITHIN_S)
        site.run("n1", "sync; zfs snapshot tank@sync")
        site.lab.kill("n1")
        until_serving(site, "n2", "tank", ZONES)
        site.run("n2", f"test -f {ROOT}/newest")
        assert "later" in site.run("n2", "zonecfg -z mail export")
        assert sundog(site, "n2", "resource restart tank.mail")["ok"]

        assert sundog(site, "n2", "group remove tank --zone mail --keep-running --yes")["ok"]
        first_boot = site.lab.pid("n2")
        site.sh("n2", "init 6", check=False)
        site.until("n2 has rebooted", lambda: site.lab.init_pids().get("n2", first_boot) != first_boot, 90)
