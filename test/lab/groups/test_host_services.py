"""A group waits for the services of its host, and stops before them. So does the coordinator at a shutdown."""

import pytest

from lab.groups.zone_site import zone_site
from lab.site import COORDINATOR, Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("lab-host-services")]
INITIATOR = "svc:/network/iscsi/initiator:default"
POOL = "svc:/system/sundog/resource/zpool:tcp,data"
READ_QUORUM_DISK = "dd if=/dev/rdsk/c0t2d0s0 of=/dev/null count=1"
WAIT_FOR_TEST = "until [ -f /var/run/proceed ]; do sleep 0.5; done"
#: The stop succeeds only if the quorum disk and the pool still work after some seconds.
RESOURCES = f"""      data: {{type: zpool, pool: tank}}
      db:
        type: exec
        oneshot: true
        start: /usr/bin/true
        stop: '/usr/bin/test ! -d /tank/db || {{ sleep 4; {READ_QUORUM_DISK} && hostname > /tank/db/stopped; }}'
        needs: [data]
"""


def group(site, ask):
    return site.status(ask).get("groups", {}).get(site.group, {})


def power_cycle(site, node):
    site.sh(node, "sync")
    site.lab.kill(node)
    site.lab.boot(node)


def test_zone_waits_for_a_slow_boot():
    with zone_site("hb") as site:
        site.run(f"mkdir -p /etc/rc3.d; echo '{WAIT_FOR_TEST}' > /etc/rc3.d/S99slow")
        power_cycle(site, "n1")

        def has_waited():
            now = group(site, "n1")
            assert not now.get("failures")
            return now.get("state") == "starting" and (now["since_s"] or 0) > 25

        site.until("the start has waited", has_waited, 120)
        assert group(site, "n1")["waits_for_services"] == [
            {
                "code": "host-service-pending",
                "resource": "zone",
                "service": "svc:/system/zones:default",
                "blocker": "svc:/milestone/multi-user-server:default",
            }
        ]
        assert "svc:/system/zones:default" in site.run("sundog status; true")
        assert "svc:/system/zones:default" in site.run("sundog explain web")
        site.run("touch /var/run/proceed")
        site.wait_online()
        assert "GROUP-FAILED" not in site.run("sundog log")


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    nodes = ("n1", "n2")
    disks = {"c0t1d0s0": {"size": "128M", "iscsi": True}, "c0t2d0s0": {"size": "16M", "iscsi": True}}
    quorum = "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t2d0s0}}}"
    plan = layout(tmp_path_factory.mktemp("hs"), "hs", 63, nodes, quorum, disks=disks, more=RESOURCES, timeout_s=15)
    with Lab.up(plan) as lab:
        for node in nodes:
            lab.wait_booted(node, 120)
        site = Site(lab, nodes)
        site.sh("n1", "zpool create -o cachefile=none tank c0t1d0s0 && mkdir /tank/db && zpool export tank")
        site.sh("n1", "sundog quorum init-disk /dev/rdsk/c0t2d0s0")
        site.start()
        yield site


@pytest.fixture
def site(built):
    built.until("the group is online", lambda: built.owner("n1"), 120)
    built.bring("n1", "n1", 90)
    built.until_fit("n2", "n1", 90)
    return built


def test_reboot_of_an_upgraded_owner_exports_its_iscsi_pool(site):
    started = site.sh("n1", f"svcprop -p restarter/start_method_timestamp {POOL}")
    # An earlier release has written the instance without the dependency, and recorded another fingerprint.
    site.sh("n1", f"svccfg -s {POOL} delpg host-services; svcadm refresh {POOL}")
    site.sh("n1", "rm /var/run/sundog/layout_fingerprint; kill -9 " + site.pid("n1"))
    site.until("the units are set up", lambda: site.sh("n1", "cat /var/run/sundog/layout_fingerprint", False), 60)
    site.until_owner("n1", "n1")
    assert site.sh("n1", f"svcprop -p restarter/start_method_timestamp {POOL}") == started
    dependencies = site.sh("n1", f"svcs -d {POOL}")

    site.sh("n1", "rm -f /tank/db/stopped; init 6")
    site.until("n2 has the group", lambda: site.owner("n2") == "n2", 120)
    assert "by force" not in site.sh("n2", "sundog log --local | grep GROUP-STARTING | tail -1")
    assert site.sh("n2", "cat /tank/db/stopped").strip() == "n1"
    assert INITIATOR in dependencies


def test_disabled_initiator_is_named_and_does_not_stop_the_coordinator(site):
    coordinator = site.pid("n2")
    site.sh("n2", f"svcadm disable -st {INITIATOR}; ! {READ_QUORUM_DISK}")
    site.until("the reason is given", lambda: f"{INITIATOR} is disabled" in str(site.control("n1").explain("tcp")), 90)
    site.sh("n2", f"svcadm enable -s {INITIATOR}; {READ_QUORUM_DISK}")
    assert site.pid("n2") == coordinator


def test_coordinator_of_a_standby_stops_before_the_initiator(site):
    record = f"[ $1 = start ] || svcs -Ho state {COORDINATOR} > /var/tmp/seen"
    site.sh("n2", f"sed -i '1a {record}' /lib/svc/method/iscsi-initiator; init 5")
    site.until("the host is off", lambda: not site.lab.init_pids().get("n2"), 90)
    site.lab.boot("n2")
    site.lab.wait_booted("n2", 120)
    assert site.sh("n2", "cat /var/tmp/seen").strip() == "disabled"


def test_node_joins_while_its_initiator_hangs(site):
    site.sh("n1", f"sed -i '1a {WAIT_FOR_TEST}' /lib/svc/method/iscsi-initiator")
    power_cycle(site, "n1")
    site.until("n1 sees the group on n2", lambda: site.owner("n1") == "n2", 120)
    site.until("the reason is given", lambda: INITIATOR in str(site.control("n2").explain("tcp")["candidates"]), 60)
    site.sh("n1", "sed -i /proceed/d /lib/svc/method/iscsi-initiator; touch /var/run/proceed")
    site.until_fit("n1", "n2", 60)
