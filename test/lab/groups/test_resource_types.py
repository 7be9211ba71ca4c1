"""Runs the SMF methods start, stop and probe of every resource type on lab hosts, each twice."""

import json
import os
import re
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from lab.groups.methods_site import METHOD, Site
from lab.two_hosts import write_fsynced
from sundog.config.load import parse
from sundog.resource import parameters
from sundog.resource._callers.smf_instances import deletion_batch, group_fmris, method_line
from sundog.resource._callers.smf_sync import INSTANCE_PATTERNS, SmfSync
from sundog.solaris.smf import SVCCFG, read_states, run_svccfg
from sundog.system.run import CommandResult
from sunlab.lab import Lab
from sunlab.smf.configd import incomplete_instances
from unit.smf_batches import cluster_batch

pytestmark = [pytest.mark.lab, pytest.mark.timeout(180)]

HERE = Path(__file__).parents[1]
LAB = """
lab: res{number}
networks:
  public: {{subnet: 10.79.0.0/24}}
disks:
  c0t1d0s0: {{size: 96M}}
  c0t2d0s0: {{size: 64M}}
nodes:
  n1: {{addresses: {{public: 10.79.0.1/24}}}}
  n2: {{addresses: {{public: 10.79.0.2/24}}}}
  n3: {{addresses: {{public: 10.79.0.3/24}}, platform: solaris11.4}}
  n4: {{addresses: {{public: 10.79.0.4/24}}, platform: solaris11.4}}
files:
  /opt/permits.py: {permits}
  /etc/sundog/files/web1.cfg: {zone}
  /etc/sundog/files/web2.cfg: web2.cfg
  /etc/sundog/files/web3.cfg: {other}
  /etc/sundog/files/web4.cfg: {alone}
"""
ZONE = "create -b\nset zonepath=/tank/web1\nset brand=sparse\nset autoboot=false\nset ip-type=shared\n"
OTHER = "create -b\nset zonepath=/tank/web3\nset autoboot=false\nset ip-type=shared\n"
EXCLUSIVE_IP_ZONE = (
    "create\nset zonepath=/tank/web4\nset autoboot=false\nselect anet linkname=net0\n"
    "set allowed-address=10.79.0.106/24\nend\n"
)
CONNECT = "python3 -c 'import socket; print(socket.create_connection((\"{}\", 80), 5).recv(9))' 2>&1 || true"
LISTEN = """zlogin {} 'python3 -c "
import socket
x = socket.socket(); x.bind((\\"\\", 80)); x.listen(9)
while True: x.accept()[0].send(b\\"hello\\")" < /dev/null > /dev/null 2>&1 &'"""
CLUSTER = """
cluster: shop
nodes: {n1: {addresses: [10.79.0.1]}, n2: {addresses: [10.79.0.2]}}
links: {public: {type: lan, network: 10.79.0.0/24}}
groups:
  app:
    nodes: [n1, n2]
    resources:
      server: {type: exec, start: '/usr/bin/sleep 10000 > "$HOME/x" & echo $! > /var/tmp/pid'}
      ip:     {type: floating-ip, address: 10.79.0.101/24, needs: [server]}
"""


class Killed(BaseException):
    """Simulates the death of the coordinator."""


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    folder = tmp_path_factory.mktemp("resources")
    (folder / "web1.cfg").write_text(ZONE)
    (folder / "web2.cfg").write_text(ZONE.replace("web1", "web2"))
    (folder / "web3.cfg").write_text(OTHER)
    (folder / "web4.cfg").write_text(EXCLUSIVE_IP_ZONE)
    (folder / "lab.yaml").write_text(
        LAB.format(
            number=os.getpid() % 100000,
            permits=HERE / "permits.py",
            zone=folder / "web1.cfg",
            other=folder / "web3.cfg",
            alone=folder / "web4.cfg",
        )
    )
    with Lab.up(folder / "lab.yaml") as lab:
        for node in lab.spec.nodes:
            lab.wait_booted(node, 60)
        site = Site(lab)
        for node in lab.spec.nodes:
            site.permits(node)
        site.sh("n1", "zpool create -o cachefile=none tank /dev/dsk/c0t1d0s0 && zpool export tank")
        yield site


@pytest.fixture
def site(built: Site) -> Site:
    """Make sure that no host has a pool imported, and that no permit allows force."""
    for node, pid in built.lab.init_pids().items():
        Path(f"/proc/{pid}/root/run/sundog/force").unlink(missing_ok=True)
        assert " fuse.zfs " not in Path(f"/proc/{pid}/mounts").read_text(), f"a test has left a pool on {node}"
    return built


def assert_start_and_stop_are_idempotent(site: Site, node: str, kind: str, words: str) -> None:
    """Start the resource twice and stop it twice, and check the probe after each step."""
    for method, online in (("start", True), ("start", True), ("stop", False), ("stop", False)):
        assert site.method(node, f"{kind} {method} group=g resource=r {words}") == 0
        assert (site.method(node, f"{kind} probe {words}") == 0) is online


@pytest.mark.parametrize("node", ["n1", "n3"])
def test_lab_hosts_meet_the_assumptions_of_the_product(site: Site, node: str) -> None:
    site.sh(node, "zpool import -f -o cachefile=none tank")
    done = site.lab.exec(node, ["/usr/sbin/sundog", "check", "--here", "--json"], check=False, timeout=60)
    site.sh(node, "zpool export tank")
    answer = json.loads(done.stdout)
    assert answer["host"] == answer["host_warnings"] == []
    assert done.returncode == 0 and len(answer["assumptions"]) > 30


def test_address_starts_and_stops_and_clients_reach_it(site: Site) -> None:
    words = "address=10.79.0.100/24"
    assert_start_and_stop_are_idempotent(site, "n1", "floating-ip", words)
    assert site.method("n1", f"floating-ip start group=g resource=r {words}") == 0
    assert "ttl" in site.sh("n2", "ping -c 1 -W 5 10.79.0.100")
    assert site.method("n2", f"floating-ip start group=g resource=r {words}") == 1
    assert "10.79.0.100" not in site.sh("n2", "ipadm show-addr")
    assert site.method("n1", f"floating-ip stop group=g resource=r {words}") == 0
    assert_start_and_stop_are_idempotent(site, "n2", "floating-ip", words)


def test_duplicate_address_on_another_machine_is_reported(site: Site) -> None:
    for words in ("address=10.79.0.100/24", "address=fd00:79::100/64 interface=net0"):
        address = words[8:].partition("/")[0]
        assert site.method("n1", f"floating-ip start group=g resource=r {words}") == 0
        probe = f"rm -rf /var/run/sundog/addresses; {METHOD} floating-ip probe {words}"
        assert "another machine" not in site.sh("n1", probe)
        # Imitate a machine that takes an address without duplicate address detection.
        site.sh("n2", f"/sbin/ip address add {words[8:].partition(' ')[0]} dev net0 nodad")
        try:
            assert f"also uses {address}" in site.sh("n1", probe)
        finally:
            site.sh("n2", f"/sbin/ip address del {words[8:].partition(' ')[0]} dev net0")
            assert site.method("n1", f"floating-ip stop group=g resource=r {words}") == 0


def test_preflight_reports_a_duplicate_address(site: Site) -> None:
    preflight = (
        "PYTHONPATH=/usr/lib/sundog/lib python3 -c 'from sundog.config.fields import Cidr; from sundog.resource "
        "import floating_ip as f; from sundog.solaris.host import Host; print(f.preflight(Host(), "
        'f.Params(Cidr("10.79.0.107/24"))))\'; rm -rf /var/run/sundog/addresses'
    )
    assert site.sh("n3", preflight) == "[]"
    for node in ("n1", "n2"):
        site.sh(node, "/sbin/ip address add 10.79.0.107/24 dev net0")
    assert "two machines use 10.79.0.107" in site.sh("n3", preflight)
    for node in ("n1", "n2"):
        site.sh(node, "/sbin/ip address del 10.79.0.107/24 dev net0")


def test_ipv6_address_starts_and_stops(site: Site) -> None:
    assert_start_and_stop_are_idempotent(site, "n1", "floating-ip", "address=fd00:79::100/64 interface=net0")


def test_pool_import_is_forced_only_with_a_permit(site: Site) -> None:
    assert_start_and_stop_are_idempotent(site, "n1", "zpool", "pool=tank")
    start = "zpool start group=g resource=r pool=tank"
    assert site.method("n1", start) == 0
    site.lab.kill("n1")
    assert site.method("n2", start) == 1
    assert site.method("n2", "zpool probe pool=tank") == 1
    site.sh("n2", "touch /var/run/sundog/force")
    try:
        assert site.method("n2", start) == 0
        assert site.method("n2", "zpool probe pool=tank") == 0
    finally:
        site.sh("n2", "rm /var/run/sundog/force")
        site.lab.boot("n1")
        site.wait_back("n1")
    assert site.method("n1", "zpool probe pool=tank") == 1
    assert site.method("n2", "zpool stop group=g resource=r pool=tank") == 0


def test_other_pool_with_the_same_name_is_never_imported(site: Site) -> None:
    known = "/var/run/sundog/force.known"
    words = "zpool start group=g resource=r pool=tank"
    other = site.sh("n1", "zpool create -o cachefile=none tank c0t2d0s0; zpool list -H -o guid tank; zpool export tank")
    ours = (set(re.findall(r"id: (\d+)", site.sh("n2", "zpool import"))) - {other}).pop()
    preflight = (
        "PYTHONPATH=/usr/lib/sundog/lib python3 -c 'from sundog.resource import zpool; from sundog.solaris.host "
        'import Host; print(zpool.preflight(Host(), zpool.Params("tank"), {"pool tank": "%s"}))\''
    )
    try:
        assert site.method("n2", words) == 96
        assert "several pools named tank" in site.sh("n2", "tail -1 /var/tmp/asked")
        assert site.sh("n2", preflight % ours) == "[]"
        site.sh("n2", f"""echo '{{"pool tank": "{ours}"}}' > {known}""")
        assert site.method("n2", words) == 0
        assert site.sh("n2", "zpool list -H -o guid tank") == ours
        assert f"/var/sundog/pools/{ours}/c0t1d0s0" in site.sh("n2", "zpool status tank")
        assert site.method("n2", "zpool stop group=g resource=r pool=tank") == 0
        assert re.search(f"its GUID is ({other}|{ours})", site.sh("n2", preflight % 123))
        site.sh("n2", f"""echo '{{"pool tank": "123"}}' > {known}""")
        assert site.method("n2", words) == 96
        assert "sundog group accept" in site.sh("n2", "tail -1 /var/tmp/asked")
    finally:
        site.sh("n2", f"rm -f {known}")
        site.sh("n1", f"zpool import {other} && zpool destroy tank")


def test_start_mounts_missing_file_systems_and_stop_reports_a_busy_pool(site: Site) -> None:
    words = "group=g resource=r pool=tank"
    assert site.method("n2", f"zpool start {words}") == 0
    site.sh("n2", "zfs create tank/a; zfs unmount tank/a")
    assert site.method("n2", f"zpool start {words}") == 0
    assert site.sh("n2", "zfs get -H -o value mounted tank/a") == "yes"
    pid = site.sh("n2", "cd /tank; sleep 1000 > /dev/null 2>&1 & echo $!")
    assert site.method("n2", f"zpool stop {words}") == 1
    assert "one of its file systems is in use" in site.sh("n2", "tail -1 /var/tmp/asked")
    assert site.method("n2", "zpool probe pool=tank") == 0
    site.sh("n2", f"kill {pid}")
    assert site.method("n2", f"zpool stop {words}") == 0


def test_a_pool_is_online_only_with_its_file_systems_mounted(site: Site) -> None:
    words = "group=g resource=r pool=tank"
    probe = f"{METHOD} zpool probe pool=tank || true"
    site.sh("n1", "mkdir -p /tank; touch /tank/stray")
    try:
        assert site.method("n1", f"zpool start {words}") == 96
        assert "is not empty on this host: it contains stray" in site.sh("n1", "tail -1 /var/tmp/asked")
        assert site.sh("n1", probe).startswith("failed: pool tank is imported, but its data is not mounted")
        site.sh("n1", "rm /tank/stray; zfs mount tank; zfs create -o sharenfs=on tank/logs")
        assert site.method("n1", f"zpool start {words}") == 0
        # An operator's changes to single file systems cause at most a warning.
        site.sh("n1", "zfs create tank/new; zfs unmount tank/new")
        state, warning = site.sh("n1", probe).split("; ")
        assert state == "online: ONLINE" and warning.startswith("tank/logs is shared by sharenfs without an nfs-share")
        site.sh("n1", "zfs unshare tank/logs")
        assert site.sh("n1", probe).startswith("online: ONLINE; tank/logs is not shared")
        site.sh("n1", "zfs unmount tank/logs")
        assert site.sh("n1", probe).startswith("online: ONLINE; tank/logs is not mounted")
        site.sh("n1", "zfs destroy tank/logs")
        assert site.sh("n1", probe) == "online: ONLINE"
    finally:
        site.sh("n1", "rm -f /tank/stray; zfs destroy tank/new; zfs destroy tank/logs; zpool export tank")


def test_nested_shares_start_in_any_order_and_a_lost_smb_share_is_noticed(site: Site) -> None:
    smb = "path=/tank/files/win name=win"
    nfs = "path=/tank/files"
    who = "group=g resource=r"
    server = "svc:/network/smb/server:default"
    instance = "svc:/system/sundog/resource/smb-share:g"
    site.sh("n1", "zpool import -o cachefile=none tank && mkdir -p /tank/files/win")
    site.lab.exec(
        "n1",
        ["svccfg"],
        input=f"select {instance[:-2]}\nadd g\nselect g\naddpg sundog application\n"
        "setprop sundog/path = astring: /tank/files/win\nsetprop sundog/name = astring: win\nrefresh\n",
    )
    try:
        assert site.method("n1", f"smb-share start {who} {smb}") == 0
        assert site.method("n1", f"nfs-share start {who} {nfs}") == 0
        assert [site.method("n1", probe) for probe in (f"smb-share probe {smb}", f"nfs-share probe {nfs}")] == [0, 0]
        site.sh("n1", f"svcadm disable -st {server} && svcadm enable -st {server}")
        assert site.method("n1", f"smb-share probe {smb}") == 1
        assert site.method("n1", f"smb-share start {who} {smb}") == 0
        assert site.method("n1", f"smb-share probe {smb}") == 0
        for words in (f"smb-share stop {who} {smb}", f"nfs-share stop {who} {nfs}"):
            assert site.method("n1", words) == 0
        site.sh("n1", "rm -r /tank/files && zpool export tank")
    finally:
        site.sh("n1", f"svcadm disable -st {server} nfs/server; svccfg delete -f {instance}; zpool export tank; true")


def test_zone_moves_between_hosts_and_is_reachable_only_through_its_own_address(
    site: Site,
) -> None:
    pool = "group=g resource=d pool=tank"
    words = "zone=web2 config=/etc/sundog/files/web2.cfg"
    assert site.method("n2", f"zpool start {pool}") == 0
    assert site.method("n2", f"zone start group=g resource=z {words}") == 1  # never installed
    site.sh("n2", "zoneadm -z web2 install && zoneadm -z web2 detach")
    assert_start_and_stop_are_idempotent(site, "n2", "zone", words)
    assert site.method("n2", f"zpool stop {pool}") == 0
    address = "group=g resource=i address=10.79.0.105/24"
    for line in (f"zpool start {pool}", f"zone start group=g resource=z {words}", f"floating-ip start {address}"):
        assert site.method("n1", line) == 0, site.sh("n1", "tail -1 /var/tmp/asked")
    site.sh("n1", LISTEN.format("web2"))
    assert "ttl" in site.sh("n2", "ping -c 1 -W 5 10.79.0.105")
    assert "refused" in site.sh("n2", CONNECT.format("10.79.0.105"))
    assert site.method("n1", f"floating-ip start {address} zone=web2") == 0
    site.until(lambda: "hello" in site.sh("n2", CONNECT.format("10.79.0.105")))
    # A reboot of the zone removes the address, and the next start restores it.
    site.sh("n1", "zoneadm -z web2 reboot")
    assert site.method("n1", f"floating-ip probe {address} zone=web2") == 1
    assert_start_and_stop_are_idempotent(site, "n1", "floating-ip", "address=10.79.0.105/24 zone=web2")
    site.leave("n1", words)


def test_zone_restarts_after_its_pool_was_exported_and_when_the_pool_is_full(site: Site) -> None:
    """On a full pool zfs-fuse refuses `zfs set`, so the detach fails. illumos uses reserved space (dsl_synctask.h)."""
    pool = "group=g resource=d pool=tank"
    words = "zone=web1 config=/etc/sundog/files/web1.cfg"
    start, stop = (f"zone {method} group=g resource=z {words}" for method in ("start", "stop"))
    site.install("n1", "web1")
    assert site.method("n1", f"zpool start {pool}") == site.method("n1", start) == 0
    site.sh("n1", "zoneadm -z web1 halt && zpool export tank")
    assert ":web1:installed:" in site.sh("n1", "zoneadm list -cp")
    assert site.method("n1", stop) == 0
    assert ":web1:configured:" in site.sh("n1", "zoneadm list -cp")
    assert site.method("n1", f"zpool start {pool}") == site.method("n1", start) == 0
    site.sh("n1", "dd if=/dev/zero of=/tank/full bs=64k 2> /dev/null; true")
    try:
        assert "pool tank is full" in site.sh("n1", f"{METHOD} zpool probe pool=tank")
        assert_start_and_stop_are_idempotent(site, "n1", "zone", words)
        # In the lab the zone may or may not survive without a free block, but it must be attached.
        site.method("n1", start)
        assert re.search(":web1:(running|installed|down|shutting_down):", site.sh("n1", "zoneadm list -cp"))
        assert site.method("n1", stop) == 0
    finally:
        site.sh("n1", "rm /tank/full; sync")
    assert site.method("n1", f"zpool stop {pool}") == 0


def test_zone_starts_on_either_host_after_a_crash_of_its_owner(site: Site) -> None:
    zone = "zone=web1 config=/etc/sundog/files/web1.cfg"
    root = "/tank/web1/root/root"
    site.install("n1", "web1")
    for number, node in enumerate(("n1", "n2", "n2")):
        site.take(node, zone)
        assert site.sh(node, f"ls {root} | grep -c crash; touch {root}/crash{number}; sync") == str(number)
        # Imitate what beadm(8) does for the zones of a host that is updated.
        site.sh(
            node,
            f"zfs snapshot tank/web1/ROOT/zbe@{number} && zfs clone -o canmount=noauto "
            f"-o org.opensolaris.libbe:active=on -o org.opensolaris.libbe:parentbe={node}-new "
            f"tank/web1/ROOT/zbe@{number} tank/web1/ROOT/zbe-{number}",
        )
        site.crash(node)
    site.take("n1", zone)
    assert site.sh("n1", f"ls {root} | grep -c crash") == "3"
    site.leave("n1", zone)


def test_address_of_an_exclusive_ip_zone_is_checked_inside_the_zone(site: Site) -> None:
    pool = "group=g resource=d pool=tank"
    words = "zone=web4 config=/etc/sundog/files/web4.cfg"
    address = "group=g resource=i address=10.79.0.106/24 zone=web4"
    assert site.method("n3", f"zpool start {pool}") == 0
    site.sh("n3", "zonecfg -z web4 -f /etc/sundog/files/web4.cfg && zoneadm -z web4 install && zoneadm -z web4 detach")
    assert site.method("n3", f"floating-ip start {address}") == 1
    assert "needs: [zone]" in site.sh("n3", "tail -1 /var/tmp/asked")
    assert site.method("n3", f"zone start group=g resource=z {words}") == 0
    site.sh("n3", LISTEN.format("web4"))
    assert site.method("n3", f"floating-ip start {address}") == site.method("n3", f"floating-ip probe {address}") == 0
    site.until(lambda: "hello" in site.sh("n2", CONNECT.format("10.79.0.106")))
    for line in (f"floating-ip stop {address}", f"zone stop group=g resource=z {words}", f"zpool stop {pool}"):
        assert site.method("n3", line) == 0
    assert site.method("n3", f"floating-ip probe {address}") == 1


def test_solaris_zone_keeps_its_newest_data_and_one_boot_environment_across_moves(site: Site) -> None:
    """Covers every sequence of two switchovers or crashes. Each attach is done as Solaris Cluster does it.

    At the end the zone restarts on the host that has crashed, where its state is `unavailable`.
    """

    def start_and_verify(node: str, written: int) -> None:
        site.take(node, zone)
        assert site.sh(node, "cd /tank/web3/root/root && ls went* | wc -l") == str(written)
        assert site.sh(node, "zfs list -H -r -o name tank/web3 | grep -c 'ROOT/[^/]*$'") == "1"
        write_fsynced(site.lab, node, f"/tank/web3/root/root/went{written}", "here")

    zone = "zone=web3 config=/etc/sundog/files/web3.cfg"
    site.install("n3", "web3")
    for number, end in enumerate(("move", "crash", "crash", "move", "move", "crash")):
        node = f"n{3 + number % 2}"
        start_and_verify(node, number)
        if end == "move":
            site.leave(node, zone)
        else:
            site.crash(node)
    site.until(lambda: site.sh("n4", "zoneadm -z web3 list -p").split(":")[2] == "unavailable")
    assert site.method("n4", f"zone stop group=g resource=z {zone}") == 0
    start_and_verify("n4", 6)
    site.leave("n4", zone)


def test_smf_service_is_enabled_only_until_the_next_boot(site: Site) -> None:
    assert_start_and_stop_are_idempotent(site, "n2", "service", "fmri=svc:/network/smb/server:default")
    assert site.sh("n2", "svcprop -c -p general/enabled svc:/network/smb/server:default") == "false"


def test_the_instances_of_a_configuration_work_under_smf_and_can_be_written_twice(site: Site) -> None:
    cluster = parse(CLUSTER, name="test", types=parameters(), files={})
    server, ip, group = (
        f"svc:/system/sundog/{name}"
        for name in ("resource/exec:app,server", "resource/floating-ip:app,ip", "group:app")
    )
    for existing in (set(), {server, ip, group}):
        site.lab.exec(
            "n2", ["/bin/sh", "-c", "cat > /var/tmp/b && svccfg -f /var/tmp/b"], input=cluster_batch(cluster, existing)
        )
        assert site.sh("n2", f"svcs -H -o state {server} {ip} {group}").split() == ["disabled"] * 3

    def state(fmri: str) -> str:
        return site.sh("n2", f"svcs -H -o state {fmri}")

    site.sh("n2", f"svcadm enable -t {server} {ip} {group}")
    site.until(lambda: state(group) == "online")
    assert "10.79.0.101" in site.sh("n2", "ipadm show-addr")
    pid = site.sh("n2", "cat /var/tmp/pid")
    site.sh("n2", f"kill -9 {pid}")
    site.until(lambda: site.sh("n2", "cat /var/tmp/pid") != pid and state(group) == "online")
    site.sh("n2", f"svcadm disable -t {server} {ip} {group}")
    site.until(lambda: [state(one) for one in (server, ip, group)] == ["disabled"] * 3)
    assert "10.79.0.101" not in site.sh("n2", "ipadm show-addr")
    assert site.lab.exec("n2", ["/bin/sh", "-c", "kill -0 $(cat /var/tmp/pid)"], check=False).returncode != 0
    empty = parse(CLUSTER[: CLUSTER.index("groups:")], name="test", types=parameters(), files={})
    site.lab.exec(
        "n2",
        ["/bin/sh", "-c", "cat > /var/tmp/b && svccfg -f /var/tmp/b"],
        input=cluster_batch(empty, {server, ip, group}),
    )
    assert "sundog/resource" not in site.sh("n2", "svcs -a -H -o fmri")


@pytest.mark.parametrize(
    ("node", "add"),
    [
        ("n2", incomplete_instances.PLAIN),
        ("n3", incomplete_instances.INCOMPLETE),
        ("n3", incomplete_instances.COMPLETE),
    ],
)
def test_instances_are_completed_wherever_svccfg_was_killed(site: Site, node: str, add: str) -> None:
    cluster = parse(CLUSTER, name="test", types=parameters(), files={})
    run = partial(site.run_on, node)
    lines_left = 0

    def killed(argv: Sequence[str], **more: Any) -> CommandResult:
        """Simulate a kill of the coordinator and its svccfg, after `lines_left` lines of the property batch."""
        lines = Path(argv[2]).read_text().splitlines(keepends=True) if argv[0] == SVCCFG else []
        if not any(line.startswith("addpg") for line in lines):
            return run(argv, **more)
        assert run([SVCCFG, "-f", "-"], input="".join(lines[:lines_left])).ok
        raise Killed

    site.sh(node, f"echo {add} > {incomplete_instances.FILE}")
    try:
        # After `add`; after an empty property group; within `needs`; before the last general/enabled, and refresh.
        for lines_left in (0, 2, 15, -2, -1):  # noqa: B007
            with pytest.raises(Killed):
                SmfSync().apply(killed, cluster)
            SmfSync().apply(run, cluster)
            made = read_states(run, *INSTANCE_PATTERNS)
            assert [seen.state for seen in made.values()] == ["disabled"] * 3
            assert len(site.sh(node, f"svcprop -p needs/entities -p sundog/group {' '.join(made)}").splitlines()) == 6
            assert run([SVCCFG, "-f", "-"], input=deletion_batch(made.keys())).ok
    finally:
        site.sh(node, f"rm {incomplete_instances.FILE}")
        run([SVCCFG, "-f", "-"], input=deletion_batch(read_states(run, *INSTANCE_PATTERNS).keys()))


def test_renamed_parameter_reaches_a_running_instance_without_a_restart(site: Site) -> None:
    cluster = parse(CLUSTER, name="test", types=parameters(), files={})
    service = "svc:/system/sundog/resource/floating-ip"
    server, ip, group = instances = group_fmris(cluster.groups["app"])
    earlier = method_line("floating-ip", "stop").replace("address=%{sundog/address}", "cidr=%{sundog/cidr}")
    SmfSync().apply(site.run_on_n2, cluster)
    try:
        site.sh("n2", f"svcadm enable -ts {server} {ip} {group}")
        run_svccfg(
            site.run_on_n2,
            f'select {service}\nsetprop stop/exec = astring: "{earlier}"\nselect {ip}\n'
            'delprop sundog/address\nsetprop sundog/cidr = astring: "10.79.0.101/24"\nrefresh\n',
        )
        started = f"svcprop -p restarter/start_method_timestamp {server} {ip} {group}"
        before = site.sh("n2", started)
        SmfSync().apply(site.run_on_n2, cluster)
        assert site.sh("n2", f"svcs -Ho state {server} {ip} {group}").split() == ["online"] * 3
        assert site.sh("n2", started) == before
        site.sh("n2", f"svcadm disable -ts {group} {ip}")
        assert "10.79.0.101" not in site.sh("n2", "ipadm show-addr")
    finally:
        site.sh("n2", f"svcadm disable -ts {group} {ip} {server}")
        run_svccfg(site.run_on_n2, deletion_batch(set(instances)))


def test_commands_run_with_the_users_project_and_privileges_and_otherwise_like_roots(site: Site) -> None:
    site.sh("n1", "useradd -m -s /bin/false -K defaultpriv=basic,net_privaddr app && cp /etc/project /var/tmp/project")
    site.lab.exec(
        "n1",
        ["tee", "/var/tmp/tell"],
        input="""
python3 -c 'import socket; socket.socket().bind(("", 987))' || exit 1
echo $(id -un) $(ulimit -n) $(pwd) $LD_NOTHING ${LC_CTYPE-unset} $(grep SigIgn /proc/$$/status | tail -c 9)
""",
    )
    tell = "/bin/sh /var/tmp/tell"
    method = f"env -u LANG -u LC_ALL LD_NOTHING=kept SMF_FMRI=svc:/test {METHOD} exec"
    words = f"group=g resource=r user=app 'start={tell}' 'probe={tell}'"
    killed = f"{method} probe user=app start=/bin/true 'probe=/bin/kill -TERM $$'; true"
    try:
        site.sh("n1", "echo 'user.app:100::::process.max-file-descriptor=(basic,345,deny)' >> /etc/project")
        assert site.sh("n1", f"{method} start {words}").split()[:4] == ["app", "345", "/export/home/app", "kept"]
        assert site.sh("n1", f"{method} probe {words}") == "online: app 345 /export/home/app unset 00000000"
        assert "was killed by a signal" in site.sh("n1", killed)
        site.sh("n1", "echo 'user.app:100::::project.pool=none' > /etc/project")
        assert "cannot run as user app: Could not bind" in site.sh("n1", f"{method} probe {words}; true")
    finally:
        site.sh("n1", "cp /var/tmp/project /etc/project")


@pytest.mark.spoils_lab
def test_failed_start_also_ends_a_server_in_its_own_session(site: Site) -> None:
    command = "'/usr/bin/setsid /usr/bin/sleep 12345 & echo up >> /var/tmp/starts; /usr/bin/sleep 0.2; exit 1'"
    text = CLUSTER[: CLUSTER.index("      server:")] + f"      server: {{type: exec, start: {command}}}\n"
    server = "svc:/system/sundog/resource/exec:app,server"
    site.lab.exec(
        "n2",
        ["/bin/sh", "-c", "cat > /var/tmp/b && svccfg -f /var/tmp/b"],
        input=cluster_batch(parse(text, name="test", types=parameters(), files={}), set()),
    )
    site.sh("n2", f"svcadm enable -t {server}")
    site.until(lambda: site.sh("n2", f"svcs -H -o state {server}") == "maintenance")
    assert site.sh("n2", "cat /var/tmp/starts").split() == ["up"] * 3
    assert site.lab.exec("n2", ["pgrep", "-x", "sleep"], check=False).stdout == ""
