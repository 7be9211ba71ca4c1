"""One of two zones on a pool cannot boot after a power cut. The other stays up."""

import pytest

from lab.site import Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]

NODES = ("n1", "n2")
POOL_DISK = "c0t1d0s0"
VOTE = "c0t9d0s0"
ZONES = {
    "web": "create -b\nset zonepath=/tank/web\n",
    "media": "create -b\nset zonepath=/tank/media\n"
    "add fs; set dir=/films; set special=/tank/films; set type=lofs; end\n",
}
RESOURCES = """      data: {{type: zpool, pool: tank}}
      web: {{type: zone, zone: web, config: web.cfg, needs: [data]}}
      media: {{type: zone, zone: media, config: media.cfg, needs: [data]{key}}}
"""


def write_lab_files(folder, key):
    file = layout(
        folder,
        "zn",
        171,
        NODES,
        f"quorum: {{holders: {{disk: {{type: disk, device: /dev/rdsk/{VOTE}}}}}}}",
        disks={POOL_DISK: {"size": "128M"}, VOTE: {"size": "16M"}},
        files={f"/etc/sundog/{zone}.cfg": text for zone, text in ZONES.items()},
        timeout_s=10,
    )
    head, marker, _ = (folder / "cluster.yaml").read_text().partition("    resources:\n")
    (folder / "cluster.yaml").write_text(head + marker + RESOURCES.format(key=key))
    return file


def install_zones(site):
    site.sh("n1", f"zpool create -o cachefile=none tank {POOL_DISK} && mkdir /tank/films")
    for zone in ZONES:
        site.sh(
            "n1",
            f"zonecfg -z {zone} -f /etc/sundog/{zone}.cfg && zoneadm -z {zone} install && "
            f"zoneadm -z {zone} detach && zonecfg -z {zone} delete -F",
        )
    site.sh("n1", f"zpool export tank && sundog quorum init-disk /dev/rdsk/{VOTE}")


def read_running_ids(site, node):
    """Return the ID of each running zone, which changes at every boot."""
    rows = (line.split(":") for line in site.sh(node, "zoneadm list -np").splitlines())
    return {row[1]: row[0] for row in rows if row[2] == "running"}


def count_entries(site, node, code):
    return sum(entry["code"] == code for entry in site.read_journal(node))


@pytest.mark.parametrize("key", ["", ", critical: false"], ids=["critical", "not-critical"])
def test_healthy_zone_stays_up_beside_one_that_cannot_boot(tmp_path, key):
    with Lab.up(write_lab_files(tmp_path, key)) as lab:
        site = Site(lab, NODES)
        site.asks_each_s = 1.0
        for node in NODES:
            lab.wait_booted(node, 120)
        install_zones(site)
        site.start()
        owner = site.until("the group is online", lambda: site.owner("n1"), 120)
        standby = next(node for node in NODES if node != owner)
        site.until_fit(standby, standby, 60)
        site.until_leases_are_short(standby)

        site.sh(owner, "mv /tank/films /tank/movies && zfs snapshot tank@renamed")
        lab.kill(owner)
        site.until("the group is online on the standby", lambda: site.owner(standby) == standby, 120)
        running = read_running_ids(site, standby)
        assert list(running) == ["web"]
        site.until("the zone is retried", lambda: count_entries(site, standby, "RESTART-FAILED") >= 3, 120)
        applications = site.status(standby)["groups"]["tcp"]["service"]["applications"]
        assert (applications["web"], applications["media"]) == ("serving", "down")

        if key:  # not even a ready node moves the group
            lab.boot(owner)
            lab.wait_booted(owner, 120)
            site.until_fit(owner, standby, 90)
        site.sh(standby, "mv /tank/movies /tank/films")
        site.until("the repaired zone runs", lambda: "media" in read_running_ids(site, standby), 90)
        assert read_running_ids(site, standby)["web"] == running["web"]
        assert count_entries(site, standby, "GROUP-STARTING") == 1
