"""Ordinary work on a clustered zone, SMF service and share interrupts nothing else, and is not lost in silence."""

import json

import pytest

from lab.groups.test_in_zone import FMRI, MANIFEST
from lab.groups.test_zone_neighbours import count_entries, read_running_ids
from lab.site import Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600), pytest.mark.xdist_group("lab-daily-work")]

WAIT_S = 120.0
NODES = ("n1", "n2")
GROUPS = f"""  web:
    nodes: [n1, n2]
    resources:
      data: {{type: zpool, pool: tank}}
      web: {{type: zone, zone: web, config: web.cfg, needs: [data]}}
      wiki: {{type: zone, zone: wiki, config: wiki.cfg, needs: [data]}}
      inner: {{type: service, zone: web, fmri: '{FMRI}'}}
      outer: {{type: service, fmri: '{FMRI}'}}
      files: {{type: nfs-share, path: /tank/files, options: 'rw=@10.88.0.0/24', needs: [data]}}
"""
INSTALL = """set -e
zpool create -o cachefile=none tank c0t1d0s0; mkdir /tank/files /tank/more
for zone in web wiki; do zonecfg -z $zone -f /etc/sundog/$zone.cfg; zoneadm -z $zone install; done
cp /opt/shop.xml /tank/web/root/opt; zoneadm -z web boot
until zlogin web svccfg import /opt/shop.xml; do sleep 1; done; zoneadm -z web halt
for zone in web wiki; do zoneadm -z $zone detach; zonecfg -z $zone delete -F; done
zpool export tank
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    files = {f"/etc/sundog/{zone}.cfg": f"create -b\nset zonepath=/tank/{zone}\n" for zone in ("web", "wiki")}
    files["/opt/shop.xml"] = MANIFEST.replace("'true'", "'false'")
    disks = {"c0t1d0s0": {"size": "256M"}}
    folder = tmp_path_factory.mktemp("work")
    file = layout(
        folder, "ad", 88, NODES, "no_tie_breaker: accept", disks=disks, files=files, more=GROUPS, timeout_s=30
    )
    with Lab.up(file) as lab:
        site = Site(lab, NODES, "web")
        site.asks_each_s = 2.0
        for node in NODES:
            lab.wait_booted(node, WAIT_S)
            site.sh(node, "svccfg import /opt/shop.xml")
        lab.exec("n1", ["/bin/sh", "-c", INSTALL], timeout=2 * WAIT_S)
        site.start()
        site.until("the group is online", lambda: site.owner("n1") == "n1", 2 * WAIT_S)
        wait_until_healthy(site)
        yield site


def read_problems(site):
    return json.loads(site.sh("n1", "sundog health --json || true"))["problems"]


def wait_until_healthy(site):
    def is_running():
        return site.sh("n1", f"svcs -z web -Ho state {FMRI}", check=False).strip() == "online"

    site.until("all is well", lambda: is_running() and not read_problems(site), WAIT_S)


def read_findings(site, node):
    (row,) = json.loads(site.sh("n1", f"sundog preflight web --node {node} --json || true"))["preflight"]
    return {one["code"]: one for one in row["findings"] if one["code"] not in ("not-checked", "no-tie-breaker")}


def test_single_user_mode_is_an_outage_that_restarts_nothing(site):
    before = read_running_ids(site, "n1"), count_entries(site, "n1", "RESTARTING")
    site.sh("n1", "zlogin web svcadm milestone single-user")
    site.until("the outage is logged", lambda: count_entries(site, "n1", "RESOURCE-UNAVAILABLE"), WAIT_S)
    site.until("health has the remedy", lambda: "svcadm milestone all" in str(read_problems(site)), WAIT_S)
    site.until("the service is excused", lambda: "single-user mode'" in str(site.status("n1")), WAIT_S)
    assert (read_running_ids(site, "n1"), count_entries(site, "n1", "RESTARTING")) == before
    site.sh("n1", "zlogin web svcadm milestone all")
    wait_until_healthy(site)
    assert read_running_ids(site, "n1") == before[0]


def test_reboots_of_a_zone_do_not_move_its_neighbour(site):
    before = read_running_ids(site, "n1")["wiki"]
    for _ in range(3):
        site.sh("n1", "zoneadm -z web reboot")
        wait_until_healthy(site)
    assert read_running_ids(site, "n1")["wiki"] == before


def test_remedy_for_an_enabled_service_leaves_it_running(site):
    read_contract = f"svcs -Ho state,ctid {FMRI}"
    before = site.sh("n1", read_contract)
    site.sh("n1", f"svcadm enable -rs {FMRI}")
    finding = site.until("the owner warns", lambda: read_findings(site, "n1").get("starts-outside-cluster"), WAIT_S)
    site.sh("n1", finding["remedy"])
    site.until("the warning ends", lambda: not read_findings(site, "n1"), WAIT_S)
    assert site.sh("n1", read_contract) == before


def test_standby_warns_until_it_has_the_owners_properties(site):
    edit = f"svccfg -s {FMRI}"
    change = f"{edit} addpg config application && {edit} setprop config/port = count: 8080 && svcadm refresh {FMRI}"
    site.sh("n1", change)
    site.until("health warns", lambda: "svcprop -p config" in str(read_problems(site)), WAIT_S)
    assert read_findings(site, "n2")["installation-differs"]["severity"] == "notice"
    site.sh("n2", change)
    site.until("the warning ends", lambda: not read_findings(site, "n2"), WAIT_S)


def test_owner_warns_of_shares_that_a_move_would_lose(site):
    site.sh("n1", "share -F nfs -o rw=@10.9.0.0/24 /tank/files && share -F nfs /tank/more")
    site.until("it warns", lambda: read_findings(site, "n1").keys() == {"share-edited", "share-unmanaged"}, WAIT_S)
    site.sh("n1", "share -F nfs -o rw=@10.88.0.0/24 /tank/files && unshare -F nfs /tank/more")
    site.until("the warnings end", lambda: not read_findings(site, "n1"), WAIT_S)


@pytest.mark.spoils_lab
def test_zones_follow_their_group_after_a_clone_and_a_new_zonepath(site):
    before = read_running_ids(site, "n1")["web"]
    for step in (
        "sundog resource suspend web.wiki --for 1h --reason clone",
        "zoneadm -z wiki shutdown && zoneadm -z wiki move /tank/moved",
        "zonecfg -z copy 'create -b; set zonepath=/tank/copy' && zoneadm -z copy clone wiki",
        "zoneadm -z wiki boot && zoneadm -z copy boot && sundog resource resume web.wiki",
        "cd /var/tmp && cp /etc/sundog/cluster.yaml /etc/sundog/*.cfg . && sed -i s,/wiki,/moved, wiki.cfg",
        "sundog apply --yes /var/tmp/cluster.yaml",
        "sundog group add web --zone copy --yes",
    ):
        site.lab.exec("n1", ["/bin/sh", "-c", step], timeout=WAIT_S)
    assert read_running_ids(site, "n1")["web"] == before
    site.lab.exec("n1", ["/bin/sh", "-c", "sundog group move web"], timeout=2 * WAIT_S)
    assert read_running_ids(site, "n2").keys() == {"web", "wiki", "copy"}
