"""`sundog upgrade --os` patches three hosts and their zones while a client writes, in spite of three faults."""

import itertools
import json
import os
import time
from contextlib import ExitStack

import pytest

from lab.system_packages import prepare_hosts, publish
from lab.zone_host import WITHIN_S, SiteZone, ZoneHosts
from sunlab._boot_environments import FIRST_NAME, NO_BOOT, BootEnvironments
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

NODES = ("n1", "n2", "n3")
ROOT_DISKS = ("c1t1d0", "c1t2d0", "c1t3d0")
#: Each zone has a pool and a group of the same name.
ZONES = {SiteZone("wiki", "sparse", "wiki", 101): "n1, n2, n3", SiteZone("shop", "lipkg", "shop", 102): "n2, n1, n3"}
CLUSTER = """\
cluster: hosting
key_file: /etc/sundog/key
timing: {timeout: 10s}
nodes:
  n1: {addresses: [10.0.0.1]}
  n2: {addresses: [10.0.0.2]}
  n3: {addresses: [10.0.0.3]}
links:
  lan: {type: lan, network: 10.0.0.0/24}
groups:
"""
GROUP = """\
  {zone.name}:
    nodes: [{nodes}]
    resources:
      data: {{type: zpool, pool: {zone.pool}}}
      zone: {{type: zone, zone: {zone.name}, config: {zone.name}.cfg, needs: [data]}}
      server: {{type: exec, zone: {zone.name}, start: /usr/bin/python3 -IS /server.py, background: true}}
"""
#: Acknowledges a number when it is on the disk.
SERVER = """\
import os, socket
with socket.create_server(("", 7000)) as listener, open("/numbers", "ab", buffering=0) as file:
    while True:
        with listener.accept()[0] as connection:
            number = connection.recv(20)
            file.write(number)
            os.fsync(file.fileno())
            connection.sendall(number)
"""
CLIENT = """\
import itertools, socket, sys, time
for number in itertools.count():
    time.sleep(0.3)
    try:
        with socket.create_connection((sys.argv[1], 7000), 2) as connection:
            connection.sendall(b"%d\\n" % number)
            print(connection.recv(20).decode(), end="", flush=True)
    except OSError:
        pass
"""


def root_of(zone):
    return f"/{zone.pool}/zones/{zone.name}/root"


def write_file(site, node, path, text):
    site.lab.exec(node, ["/bin/sh", "-c", f"mkdir -p {os.path.dirname(path)}; cat > {path}"], input=text)


@pytest.fixture
def site():
    shared = ["c0t1d0s0", "c0t2d0s0"]
    spec = {
        "lab": f"patch{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.0.0.0/24"}, "guests": {"switch": "public"}},
        "disks": {disk: {"size": "256M"} for disk in (*shared, *(f"{disk}s0" for disk in ROOT_DISKS))},
        "clients": {"client": {"addresses": {"public": "10.0.0.200/24"}}},
        "nodes": {
            name: {
                "addresses": {"public": f"10.0.0.{number}/24", "guests": f"10.0.0.1{number}/24"},
                "disks": [*shared, f"{ROOT_DISKS[number - 1]}s0"],
            }
            for number, name in enumerate(NODES, 1)
        },
    }
    with Lab.up(spec) as lab:
        for node in NODES:
            lab.wait_booted(node, WITHIN_S)
        site = ZoneHosts(lab, NODES)
        prepare_hosts(site, ROOT_DISKS)
        site.create_pools("n1", [zone.pool for zone in ZONES])
        for zone in (one._replace(link="net1") for one in ZONES):
            site.install("n1", zone)
            site.run("n1", f"zoneadm -z {zone.name} boot")
            write_file(site, "n1", f"{root_of(zone)}/server.py", SERVER)
            site.run("n1", f"zoneadm -z {zone.name} halt && zoneadm -z {zone.name} detach")
            site.run("n1", f"zonecfg -z {zone.name} delete -F && zpool export {zone.pool}")
            for node in NODES:
                write_file(site, node, f"/etc/sundog/{zone.name}.cfg", "\n".join([*zone.list_subcommands(), ""]))
        groups = "".join(GROUP.format(zone=zone, nodes=nodes) for zone, nodes in ZONES.items())
        for node in NODES:
            write_file(site, node, "/etc/sundog/cluster.yaml", CLUSTER + groups)
            write_file(site, node, "/etc/sundog/key", "c3VuZG9nLWxhYi1rZXktZm9yLXBhdGNoaW5nLTAxMjM=")
            site.run(node, "chmod 600 /etc/sundog/key && svcadm enable -r sundog")
        site.until_answering(list(ZONES))
        yield site


def patch(site, *options):
    ran = site.lab.exec("n1", ["sundog", "upgrade", "--os", "--json", *options], check=False, timeout=2 * WITHIN_S)
    return json.loads(ran.stdout)


def until_ready(site):
    deadline = time.monotonic() + WITHIN_S / 2
    while not (plan := patch(site, "--dry-run"))["ok"]:
        assert time.monotonic() < deadline, plan
        time.sleep(2)


def read_versions(site):
    return [site.run(node, "cat /etc/core").strip() for node in NODES]


def read_owners(site):
    """Return the owner of each group, all of which must serve."""
    groups = site.status("n2")["groups"]
    assert all(group["serving"] for group in groups.values())
    return {name: group["owner"] for name, group in groups.items()}


def fail_an_update(site):
    publish(site, 2, [NO_BOOT.lstrip("/")])
    until_ready(site)
    site.run("n3", "rm -r /opt/core && touch /opt/core")
    result = patch(site)
    assert "opt/core" in result["error"] and f"beadm activate {FIRST_NAME}" in result["remedy"], result
    assert (read_versions(site), site.status("n1")["maintenance"]) == (["1"] * 3, [])
    site.run("n3", "rm /opt/core")


def fail_a_boot(site):
    result = patch(site, "--timeout", "1m")
    assert f"boot n3 from {FIRST_NAME}" in result["remedy"], result
    site.lab.kill("n3")
    BootEnvironments(site.lab.places.node("n3")).activate(FIRST_NAME, is_temporary=True)
    site.lab.boot("n3")
    site.lab.wait_booted("n3", WITHIN_S)
    site.run("n3", f"beadm activate {FIRST_NAME}")
    assert read_versions(site) == ["1"] * 3


def patch_with_a_power_cut(site):
    publish(site, 3)
    until_ready(site)
    site.run("n1", "mkfifo /opt/core/.pkg-last")  # pkg waits here, after it has written the first file
    assert patch(site, "--no-wait")["nodes"] == ["n3", "n1", "n2"]
    written = site.lab.places.node("n1") / f"environments/{FIRST_NAME}-1/etc/core"

    def read_result():
        run = site.status("n3").get("patch")
        return run and run["state"] != "running" and run

    def is_half_updated():
        assert not read_result()
        return written.exists() and written.read_text() == "3\n"

    site.until("n1 is half updated", is_half_updated, 2 * WITHIN_S)
    site.run("n1", "rm /opt/core/.pkg-last")
    site.lab.kill("n1")
    site.lab.boot("n1")
    result = site.until("the run ends", read_result, 4 * WITHIN_S)
    assert (result["state"], result["updated_resources"]) == ("done", 2), result


def test_hosts_and_zones_are_patched_without_a_lost_write(site, tmp_path):
    with ExitStack() as stack:
        for zone in ZONES:
            output = stack.enter_context((tmp_path / zone.name).open("w"))
            client = site.lab.popen("client", ["python3", "-IS", "-c", CLIENT, zone.address], stdout=output)
            stack.callback(stack.enter_context(client).kill)
        for fault in (fail_an_update, fail_a_boot):
            fault(site)
            assert read_owners(site) == {"wiki": "n1", "shop": "n2"}
        patch_with_a_power_cut(site)
        sizes = {path: path.stat().st_size for path in (tmp_path / zone.name for zone in ZONES)}
        site.until(
            "the client writes again", lambda: all(0 < size < path.stat().st_size for path, size in sizes.items())
        )
    assert read_versions(site) == ["3"] * 3
    assert site.status("n1")["maintenance"] == []
    entries = site.control("n3").ask(op="journal", codes="GROUP-STARTING", lines=100)["entries"]
    for zone in ZONES:
        owner = read_owners(site)[zone.name]
        hosts = [host for host, _ in itertools.groupby(one["host"] for one in entries if one["group"] == zone.name)]
        assert 2 <= len(hosts) <= 3, hosts
        assert site.run(owner, f"cat {root_of(zone)}/etc/core").strip() == "3"
        acknowledged = set((tmp_path / zone.name).read_text().split())
        assert acknowledged <= set(site.run(owner, f"cat {root_of(zone)}/numbers").split())
    assert "VOTE-COPIED" not in site.run("n1", "sundog log -n 1000")
    assert patch(site)["changed"] is False
