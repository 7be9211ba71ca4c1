"""Follows the pages of the two replicated examples, which replace each other on the same hosts.

The zone also boots on the standby after an update that clones and promotes its root. That runs on both platforms.
The database runs on Solaris, because test_drills.py starts it on illumos.
"""

import pytest

from lab.example import Example, on_platform
from lab.example_hosts import (
    describe_host,
    describe_lab,
    install_postgresql,
    install_zone_service,
    query_database,
    start_bare_cluster,
    until_checks_are_good,
    until_zone_answers,
)
from lab.replica_site import PATIENCE_S, ReplicaSite
from sunlab.lab import Lab
from sunlab.platform import PLATFORMS
from sunlab.storage import datasets

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

ZONE = Example("replicated-zone")
DATABASE = Example("replicated-database")
NODES = ("n1", "n2")
ZONE_ADDRESS = "10.0.0.100"
#: What beadm does to a zone's root and its children when it creates and activates a boot environment.
UPDATE = """set -e
zfs snapshot -r {root}@update
zfs clone -o canmount=noauto -o mountpoint=legacy {root}@update {root}-1
for name in parentbe active; do
    zfs set org.opensolaris.libbe:$name=$(zfs get -H -o value org.opensolaris.libbe:$name {root}) {root}-1
done
zfs set org.opensolaris.libbe:active=off {root}
zfs promote {root}-1
for child in $(zfs list -H -o name -r {root} | sed -n 's,^{root}/,,p'); do
    zfs clone -o canmount=noauto {root}/$child@update {root}-1/$child
    zfs promote {root}-1/$child
done
"""
#: On Solaris, only beadm may give the new root its mount point, so this goes past the lab's check.
SET_MOUNTPOINT = "for step in 'set zoned=off' 'set mountpoint=/' 'inherit zoned'; do {zfs} $step {root}-1; done"


@pytest.fixture(scope="module")
def lab(example_platform):
    """Yield a lab with a running cluster, a witness and the pools. Both pages prepare these in the same way."""
    hosts = {"n1": describe_host(1, ["c0t1d0s0"]), "n2": describe_host(2, ["c0t2d0s0"]), "w1": describe_host(9)}
    plan = describe_lab("rpz", hosts, {"c0t1d0s0": "384M", "c0t2d0s0": "384M"})
    with Lab.up(on_platform(example_platform, plan)) as lab:
        site = ReplicaSite(lab, NODES)
        start_bare_cluster(site, ZONE)
        lab.wait_booted("w1", PATIENCE_S)
        for example in (ZONE, DATABASE):
            example.copy_to(site, "n1")
        for heading in ("Start the witness", "Create the pools"):
            steps = [(host, line.replace(DATABASE.name, ZONE.name)) for host, line in DATABASE.steps(heading)]
            assert steps == list(ZONE.steps(heading))
            ZONE.follow(site, heading)
        yield lab


def test_updated_zone_boots_after_a_takeover_and_moves_back(lab, example_platform):
    site = ReplicaSite(lab, NODES, "web")
    platform = PLATFORMS[example_platform]
    root = f"tank/web/{platform.zone_roots}/{platform.zone_root}"
    ZONE.adapt_to(site, example_platform)
    ZONE.follow(site, "Install the zone")
    ZONE.follow(site, "Apply the configuration")
    site.until_in_step("n1")
    install_zone_service(site, "n1", "web")
    until_zone_answers(site, "web", ZONE_ADDRESS)

    site.sh("n1", "zlogin web 'echo old > /etc/release-note'")
    site.sh("n1", UPDATE.format(root=root))
    if platform.zone_unavailable:
        site.sh("n1", SET_MOUNTPOINT.format(zfs=datasets.ZFS, root=root))
    site.sh("n1", "zoneadm -z web reboot")
    site.until("the zone has rebooted", lambda: root_of_zone(site, "n1") == f"{root}-1")
    site.until("the update is written", lambda: site.sh("n1", "zlogin web 'echo new | tee /etc/release-note'", False))
    site.sync("n1")
    site.until_in_step("n1")

    site.lab.kill("n1")
    site.until_owner("n2", "n2")
    assert root_of_zone(site, "n2") == f"{root}-1"
    assert site.sh("n2", "zlogin web cat /etc/release-note") == "new\n"
    assert site.sh("n2", f"zfs get -H -o value origin {root}").strip() == f"{root}-1@update"
    until_zone_answers(site, "web", ZONE_ADDRESS)

    site.sh("n2", "zlogin web 'echo newer > /etc/release-note'")
    site.boot("n1")
    site.move("n2")
    assert site.sh("n1", "zlogin web cat /etc/release-note") == "newer\n"
    until_zone_answers(site, "web", ZONE_ADDRESS)
    assert site.mounts("n2", "tank/web") == []


@pytest.mark.only_on("solaris11.4")
def test_database_keeps_its_rows_through_a_switchover(lab):
    site = ReplicaSite(lab, NODES, "db")
    install_postgresql(site)
    DATABASE.follow(site, "Create the data directory")
    DATABASE.follow(site, "Apply the configuration")
    site.until_owner("n1", "n1")
    DATABASE.follow(site, "Create the database")
    site.until_in_step("n1")
    query_database(site, "INSERT INTO orders (item) VALUES ('tea')")
    DATABASE.follow(site, "Try a switchover")
    until_checks_are_good(site, "n2")
    assert query_database(site, "SELECT item FROM orders") == "tea"


def root_of_zone(site, node):
    rows = (line.split() for line in site.sh(node, "mount -p").splitlines())
    return next((row[0] for row in rows if row[2] == "/tank/web/root"), "")
