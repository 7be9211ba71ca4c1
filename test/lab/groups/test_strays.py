"""Operators start resources by hand. Sundog adopts them or waits, and never starts a second copy."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.site import RESTARTS_WITHIN_S, Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]

NODES = ("n1", "n2", "n3")
NET = 171
POOL_NET = 172
WITHIN_S = 90
#: A server that holds a lock as a real server holds its port, and a probe that tests the lock on its own host.
SERVE = "/usr/bin/flock -n /var/run/{0}.lock /usr/bin/sleep 100000"
PROBE = "/usr/bin/flock -n -s /var/run/{0}.lock /usr/bin/true; test $? = 1"
SERVICE = """<!DOCTYPE service_bundle SYSTEM '/usr/share/lib/xml/dtd/service_bundle.dtd.1'>
<service_bundle type='manifest' name='t'>
<service name='site/page' type='service' version='1'><create_default_instance enabled='false'/>
<exec_method type='method' name='start' timeout_seconds='60' exec="/usr/bin/sleep 100000 &amp;"/>
<exec_method type='method' name='stop' timeout_seconds='60' exec=":kill"/>
</service></service_bundle>"""


def server(name: str, more: str = "") -> str:
    start = SERVE.format(name).replace("-n", "-w 1")  # a probe holds the lock for a moment
    return f"{{type: exec, start: '{start} &', probe: '{PROBE.format(name)}'{more}}}"


GROUPS = f"""
  standby: {{nodes: [n1, n2], resources: {{app: {server("standby")}}}}}
  parts:
    nodes: [n1, n2]
    resources:
      link: {{type: vnic, vnic: web0, over: net0}}
      page: {{type: service, fmri: 'svc:/site/page:default'}}
      ip: {{type: floating-ip, address: 10.{NET}.0.102/24}}
"""


@pytest.fixture(scope="module")
def lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    """Each test has groups of its own."""
    files = {"/opt/page.xml": SERVICE}
    with Lab.up(
        layout(
            tmp_path_factory.mktemp("strays"),
            "stray",
            NET,
            NODES,
            files=files,
            more=GROUPS.strip("\n"),
            timeout_s=RESTARTS_WITHIN_S,
        )
    ) as lab:
        site = Site(lab, NODES)
        for node in NODES:
            lab.wait_booted(node, 60)
            site.sh(node, "svccfg import /opt/page.xml")
        site.start()
        yield lab


def bring_to_n1(lab: Lab, group: str) -> Site:
    site = Site(lab, NODES, group)
    site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
    site.bring("n1", "n1", WITHIN_S)
    site.until_fit("n2", "n1", WITHIN_S)
    return site


def group_status(site: Site, node: str = "n1") -> dict:
    return site.status(node).get("groups", {}).get(site.group, {})


def strays(site: Site, node: str = "n1") -> list[str]:
    return [one["node"] for one in group_status(site, node).get("strays", ())]


def codes(site: Site, node: str) -> list[str]:
    return [entry["code"] for entry in site.control(node).log(1000, False) if entry.get("group") == site.group]


def nodes_running_server(site: Site) -> list[str]:
    return [node for node in NODES if site.sh(node, f"{PROBE.format(site.group)} && echo yes", check=False)]


def await_trust(site: Site) -> None:
    """Wait until the owner has learned that the probe fails on the standby, and so trusts the probe."""

    def is_proven() -> bool:
        facts = site.sh("n1", "cat /var/sundog/probe-trust", check=False).partition(f'"{site.group}.app/')[2]
        return "local" in facts.partition("]")[0]

    site.until("the probe is trusted", is_proven, WITHIN_S)


def start_by_hand(site: Site, node: str) -> None:
    serve = SERVE.format(site.group).replace("-n", "-F")
    site.sh(node, f"{serve} </dev/null >/dev/null 2>&1 & echo $! > /var/run/{site.group}.pid")
    site.until("the server runs", lambda: node in nodes_running_server(site), WITHIN_S)


def stop_by_hand(site: Site, node: str) -> None:
    site.sh(node, f"kill $(cat /var/run/{site.group}.pid)")


def test_a_pool_that_was_imported_by_hand_during_a_suspension_is_adopted(tmp_path: Path) -> None:
    file = layout(tmp_path, "adopt", POOL_NET, NODES, server="zpool, pool: tank", disks={"c0t1d0s0": {"size": "96M"}})
    with Lab.up(file) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.sh("n1", "zpool create -f tank /dev/dsk/c0t1d0s0 && zpool export tank")
        site.start()
        bring_to_n1(lab, "tcp")
        site.until_fit("n3", "n1", WITHIN_S)
        site.sh("n2", "sundog suspend --for 1h --reason rescue")
        lab.kill("n1")
        site.until("the group is down", lambda: group_status(site, "n2").get("state") == "offline", WITHIN_S)
        lab.boot("n1")
        lab.wait_booted("n1", 60)
        site.until("n1 is back", lambda: site.status("n1").get("lease_s"), WITHIN_S)
        site.sh("n2", "zpool import -f tank && echo rescued > /tank/note")
        output = site.sh("n1", "sundog resume")
        owner = site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
        assert [node for node in NODES if "tank" in site.sh(node, "zpool list -H -o name")] == ["n2"] == [owner]
        assert "outside the cluster on n2 (server)" in output and site.sh("n2", "cat /tank/note") == "rescued\n"
        assert {"STRAY-ACTIVE", "STRAY-ADOPTED"} <= set(codes(site, "n2"))


#: Like Redis, it loads its data at its start, and saves it periodically and when it stops.
STORE = """#!/bin/sh
data=$(cat /tank/store 2>/dev/null)
echo "$data" >/var/run/store.loaded
save() { echo "$data" >/tank/store.new && mv /tank/store.new /tank/store; }
trap 'save; exit 0' TERM
while :; do sleep 1 & wait; save; done
"""


def test_failover_restarts_a_service_that_runs_on_the_standby_without_its_pool(tmp_path: Path) -> None:
    file = layout(
        tmp_path,
        "early",
        POOL_NET,
        NODES,
        server="zpool, pool: tank",
        disks={"c0t1d0s0": {"size": "96M"}},
        files={"/opt/store": STORE, "/opt/page.xml": SERVICE.replace("/usr/bin/sleep 100000", "/bin/sh /opt/store")},
        more="      store: {type: service, fmri: 'svc:/site/page:default', needs: [server]}",
    )
    with Lab.up(file) as lab:
        site = Site(lab, NODES)
        for node in NODES:
            lab.wait_booted(node, 60)
            site.sh(node, "svccfg import /opt/page.xml")
        site.sh("n1", "zpool create -f tank /dev/dsk/c0t1d0s0 && echo acknowledged >/tank/store && zpool export tank")
        site.start()
        bring_to_n1(lab, "tcp")
        site.sh("n2", "svcadm enable -st site/page")
        site.until("the copy is reported", lambda: strays(site) == ["n2"], WITHIN_S)
        lab.kill("n1")
        site.until("the group has failed over", lambda: site.owner("n2") == "n2", WITHIN_S)
        site.until("the data is served", lambda: site.sh("n2", "cat /var/run/store.loaded") == "acknowledged\n", 20)
        site.sh("n2", "sundog group offline tcp --anyway && zpool import tank")
        assert site.sh("n2", "cat /tank/store") == "acknowledged\n" and "STRAY-STOPPED" in codes(site, "n2")


def test_group_follows_its_pool_and_one_of_two_zones_that_were_moved_by_hand(tmp_path: Path) -> None:
    zones = {zone: f"create -b\nset zonepath=/tank/{zone}\n" for zone in ("web", "mail")}
    for zone, text in zones.items():
        (tmp_path / f"{zone}.cfg").write_text(text)
    file = layout(
        tmp_path,
        "follow",
        POOL_NET,
        NODES,
        server="zpool, pool: tank",
        disks={"c0t1d0s0": {"size": "128M"}},
        files={f"/etc/sundog/{zone}.cfg": text for zone, text in zones.items()},
        more="\n".join(
            f"      {zone}: {{type: zone, zone: {zone}, config: {zone}.cfg, needs: [server]}}" for zone in zones
        ),
        timeout_s=RESTARTS_WITHIN_S,
    )
    with Lab.up(file) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.sh("n1", "zpool create -f -o cachefile=none tank /dev/dsk/c0t1d0s0")
        for zone in zones:
            site.sh("n1", f"zonecfg -z {zone} -f /etc/sundog/{zone}.cfg && zoneadm -z {zone} install")
            site.sh("n1", f"zoneadm -z {zone} detach && zonecfg -z {zone} delete -F")
        site.sh("n1", "zpool export tank")
        site.start()
        bring_to_n1(lab, "tcp")
        boots = lab.init_pids()
        site.sh("n1", "sundog suspend --for 1h --reason move")
        for zone in zones:
            site.sh("n1", f"zoneadm -z {zone} halt && zoneadm -z {zone} detach")
        site.sh("n1", "zpool export tank")
        site.sh("n3", "zpool import tank && { zonecfg -z web info || zonecfg -z web -f /etc/sundog/web.cfg; }")
        moved = site.sh("n3", "zoneadm -z web attach >&2 && zoneadm -z web boot && zoneadm -z web list -p")
        site.sh("n1", "sundog resume")
        site.until("the group has followed", lambda: site.owner("n1") == "n3", WITHIN_S)
        assert site.sh("n3", "zoneadm -z web list -p") == moved and "mail" in site.sh("n3", "zoneadm list")
        assert [node for node in NODES if "tank" in site.sh(node, "zpool list -H -o name")] == ["n3"]
        assert lab.init_pids() == boots


ZONE_GROUP = f"""\
  web:
    nodes: [n1, n2]
    resources:
      pool: {{type: zpool, pool: tank}}
      web: {{type: zone, zone: web, config: web.cfg, needs: [pool]}}
      vip: {{type: floating-ip, address: 10.{POOL_NET}.0.103/24}}
      early: {{type: service, zone: web, fmri: 'svc:/site/early:default', needs: [vip]}}
      kept: {{type: service, zone: web, fmri: 'svc:/site/kept:default'}}
"""


def test_first_start_keeps_a_zone_and_restarts_only_its_service_that_lacks_an_address(tmp_path: Path) -> None:
    files = {"/opt/web.cfg": "create -b\nset zonepath=/tank/web\n", "/opt/page.xml": SERVICE, "/opt/group": ZONE_GROUP}
    file = layout(tmp_path, "inzone", POOL_NET, NODES, disks={"c0t1d0s0": {"size": "128M"}}, files=files)
    with Lab.up(file) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.start()
        site.until("the cluster runs", lambda: site.owner("n1"), WITHIN_S)
        site.group = "web"
        site.sh("n2", "zpool create -f -o cachefile=none tank /dev/dsk/c0t1d0s0")
        site.sh("n2", "zonecfg -z web -f /opt/web.cfg && zoneadm -z web install && zoneadm -z web boot")
        site.until("the zone has booted", lambda: site.sh("n2", "zlogin web svcs -a", check=False), WITHIN_S)
        for name in ("early", "kept"):
            site.sh("n2", f"sed s/page/{name}/ /opt/page.xml >/tank/web/root/{name}.xml")
            site.sh("n2", f"zlogin web svccfg import /{name}.xml && zlogin web svcadm enable -st site/{name}")
        commands = ("zoneadm -z web list -p", "zlogin web svcs -Hp site/kept", "zlogin web svcs -Hp site/early")
        before = [site.sh("n2", command) for command in commands]
        site.sh("n2", "sed '/^groups:/r /opt/group' /etc/sundog/cluster.yaml >/opt/new.yaml")
        site.sh("n2", "sundog apply --yes /opt/new.yaml")
        site.until("the group is online", lambda: site.owner("n1") == "n2", WITHIN_S)
        assert [site.sh("n2", command) == text for command, text in zip(commands, before)] == [True, True, False]


def test_a_server_that_is_started_by_hand_on_the_standby_is_reported(lab: Lab) -> None:
    site = bring_to_n1(lab, "standby")
    await_trust(site)
    start_by_hand(site, "n2")

    def verdict() -> str:
        return next(
            one["verdict"] for one in site.control("n3").explain("standby")["candidates"] if one["node"] == "n2"
        )

    site.until("explain reports the stray", lambda: "active outside the cluster on n2" in verdict(), WITHIN_S)
    site.until("n3 shows the stray", lambda: strays(site, "n3") == ["n2"], WITHIN_S)
    assert "end its processes by hand" in " ".join(site.sh("n3", "sundog status").split())
    assert "STRAY-ACTIVE" in codes(site, "n2")
    assert not site.sh("n1", "sundog group move standby", check=False) and site.owner("n1") == "n1"
    stop_by_hand(site, "n2")
    site.until_fit("n2", "n1", WITHIN_S)


def test_offline_group_waits_for_strays_that_it_cannot_adopt_and_adopts_the_rest(lab: Lab) -> None:
    site = bring_to_n1(lab, "parts")
    site.sh("n1", "sundog group offline parts")
    site.sh("n2", "dladm create-vnic -t -l net0 web0 && svcadm enable -st site/page")
    site.sh("n3", f"ipadm create-addr -t -T static -a 10.{NET}.0.102/24 net0/byhand")
    site.sh("n1", "sundog group online parts --no-wait")
    site.until(
        "the group waits for the stray address",
        lambda: "ipadm delete-addr net0/byhand" in group_status(site).get("why", ""),
        WITHIN_S,
    )
    site.until("both nodes have reported", lambda: strays(site) == ["n2", "n3"], WITHIN_S)
    assert group_status(site)["state"] == "offline"
    site.sh("n3", "ipadm delete-addr net0/byhand")
    assert site.until("the group is online", lambda: site.owner("n1"), WITHIN_S) == "n2"


def test_service_is_not_restarted_beside_a_copy_and_its_group_follows(lab: Lab) -> None:
    site = bring_to_n1(lab, "parts")
    count_starts = "grep -c 'Executing start method' $(svcs -L site/page)"
    site.sh("n2", "svcadm enable -st site/page")
    site.until("the owner knows of the copy", lambda: strays(site) == ["n2"], WITHIN_S)
    starts = [site.sh(node, count_starts) for node in ("n1", "n2")]
    site.sh("n1", "kill $(svcs -Hp site/page | awk '/sleep/ {print $2}')")
    site.until("the group has followed", lambda: site.owner("n1") == "n2", WITHIN_S)
    assert [site.sh(node, count_starts) for node in ("n1", "n2")] == starts
