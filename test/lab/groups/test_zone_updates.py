"""`sundog resource restart --update` brings a zone to its host's packages, and no failure of it keeps the zone down."""

import json

import pytest

from lab.tasks.test_zone_host import until_serving
from lab.zone_host import WITHIN_S, SiteZone, boot_zone_hosts

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

WIKI = SiteZone("wiki", "sparse", "tank", 101)
ROOT = "/tank/zones/wiki/root"
REPOSITORY = "/var/tmp/repository"
UPDATE = "sundog resource restart tank.zone --update --json"
SNAPSHOTS = "zfs list -H -o name -t snapshot"
#: pkg writes the files in this order.
MANIFEST = """set name=pkg.fmri value=pkg://omnios/SUNWcs@0.5.11-151054.{number}
file number path=etc/core owner=root group=root mode=0644
file number path=opt/core/last owner=root group=root mode=0644"""


def publish(site, number):
    """Give both hosts the same repository with a new version."""
    packed = site.run(
        "n1",
        f"cd /var/tmp && echo {number} > number && echo '{MANIFEST.format(number=number)}' > core.p5m && "
        f"pkgsend publish -s {REPOSITORY} -d . core.p5m > /dev/null && tar cf - repository | base64",
    )
    site.lab.exec("n2", ["/bin/sh", "-c", "cd /var/tmp && base64 -d | tar xf -"], input=packed)


def list_findings(site, host):
    rows = site.control(host).ask(op="preflight", groups=["tank"], here=True)["preflight"]
    return {one["code"]: one for one in rows[0]["findings"] if one["resource"]}


def update(site, host):
    result = site.lab.exec(host, ["/bin/sh", "-c", UPDATE], check=False, timeout=WITHIN_S)
    return json.loads(result.stdout)


def test_a_zone_is_updated_at_a_restart_and_survives_a_failed_and_an_interrupted_update():
    with boot_zone_hosts() as site:
        site.run("n1", f"pkgrepo create {REPOSITORY}")
        publish(site, 1)
        for host in ("n1", "n2"):
            site.run(host, f"pkg set-publisher -g {REPOSITORY} omnios && pkg install SUNWcs")
        site.create_pools("n1", ["tank"])
        site.install_and_boot("n1", [WIKI])
        site.start_cluster(timeout_s=10)
        site.run("n1", "sundog group add tank --pool tank --yes")
        until_serving(site, "n1", "tank", [WIKI])
        site.until_fit("n2", "n1", WITHIN_S)
        assert list_findings(site, "n1") == {}
        assert update(site, "n1")["changed"] is False
        assert not update(site, "n2")["ok"]

        publish(site, 2)
        site.run("n1", "pkg update -I")
        assert list_findings(site, "n1")["zone-outdated"]["remedy"].endswith(UPDATE.removesuffix(" --json"))
        site.run("n1", "zfs snapshot -r tank/zones/wiki@before-pkg-update")
        own_snapshots = site.run("n1", SNAPSHOTS).split()
        assert update(site, "n1")["ok"]
        assert site.run("n1", SNAPSHOTS).split() == own_snapshots
        assert site.run("n1", f"cat {ROOT}/etc/core").strip() == "2"
        assert list_findings(site, "n1") == {}
        site.until("n2 is too old", lambda: "installation-differs" in list_findings(site, "n2"), WITHIN_S)

        publish(site, 3)
        for host in ("n1", "n2"):
            site.run(host, "pkg update -I")
        assert list_findings(site, "n2") == {}
        site.run("n1", f"rm -r {ROOT}/opt/core && touch {ROOT}/opt/core")
        assert "opt/core" in json.dumps(update(site, "n1"))
        until_serving(site, "n1", "tank", [WIKI])
        assert site.run("n1", f"cat {ROOT}/etc/core").strip() == "2"

        # pkg waits at this FIFO, after it has written the first file.
        site.run("n1", f"rm {ROOT}/opt/core && mkdir {ROOT}/opt/core && mkfifo {ROOT}/opt/core/.pkg-last")
        site.until_fit("n2", "n1", WITHIN_S)
        with site.lab.popen("n1", ["/bin/sh", "-c", UPDATE]):
            is_half_done = lambda: site.sh("n1", f"cat {ROOT}/etc/core", check=False).strip() == "3"  # noqa: E731
            site.until("the update is half done", is_half_done, WITHIN_S)
            site.run("n1", "sync; zfs snapshot tank@sync")
            site.lab.kill("n1")
        until_serving(site, "n2", "tank", [WIKI])
        assert site.run("n2", f"cat {ROOT}/etc/core").strip() == "2"
        assert site.run("n2", SNAPSHOTS).split() == ["tank@sync", *own_snapshots]
