"""`sundog zone add` protects a zone that was set up by hand, and its client notices nothing before the switchover."""

import json
import subprocess
from contextlib import contextmanager
from functools import partial

import pytest
import yaml

from lab.manual import DOCS
from lab.site import Site
from lab.tasks.test_readme import (
    HOSTS,
    README,
    WITHIN_S,
    all_have_joined,
    assert_serves,
    blocks,
    commands,
    describe_lab,
    run,
    type_commands,
    write,
)
from sundog.console.builder.wizards._zone_moves import list_commands
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

MAX_COMMANDS = 8
(STEPS,) = blocks(README, "Protect a running zone")
(CONFIGURATION,) = blocks(
    (DOCS / "guide/configuration-changes.md").read_text(encoding="utf-8"), "The configuration file"
)
ADDRESS = "10.0.0.100"
SHARED_IP = f"set ip-type=shared; add net; set physical=net0; set address={ADDRESS}/24; end"
ANET = f"set ip-type=exclusive; add anet; set linkname=web0; set lower-link=net0; set allowed-address={ADDRESS}/24; end"
VNIC = f"set ip-type=exclusive; add net; set physical=web0; set allowed-address={ADDRESS}/24; end"
SERVER = f"""import socket
listener = socket.create_server(("{ADDRESS}", 7000))
print("listening", flush=True)
peer, _ = listener.accept()
while peer.recv(1):
    peer.send(b"x")
"""
#: Uses one connection until its input ends, and fails if a reply is late or missing.
CLIENT = f"""import select, socket, sys
peer = socket.create_connection(("{ADDRESS}", 7000), timeout=2)
print("connected", flush=True)
while not select.select([sys.stdin], [], [], 0.05)[0]:
    peer.send(b"x")
    assert peer.recv(1) == b"x"
"""
#: An update of the host leaves such a root, for its previous boot environment.
EARLIER_ROOT = (
    "zfs clone -o canmount=noauto -o org.opensolaris.libbe:active=on -o org.opensolaris.libbe:parentbe=earlier "
    "web/web1/ROOT/zbe@move web/web1/ROOT/zbe-0"
)
HOST_STATE = (
    "find /etc/sundog /etc/zones -type f | sort | xargs cksum; zoneadm list -cp; svcs -H -o fmri '*sundog*' | sort; "
    "zpool list -H -o name,cachefile"
)


@contextmanager
def installed_hosts(platform):
    spec = {**describe_lab(), "preinstalled": True}
    spec["disks"]["c0t2d0s0"] = {"size": "128M"}
    for node in spec["nodes"].values():
        node["platform"] = platform
    with Lab.up(spec) as lab:
        for host in HOSTS:
            lab.wait_booted(host, WITHIN_S)
        yield Site(lab, HOSTS, "web")


def boot_zone(site, host, settings):
    run(site, host, f"zonecfg -z web1 'create -b; {settings}' && zoneadm -z web1 install && zoneadm -z web1 boot")
    # A zone that is still booting misses a request to shut down.
    state = "zlogin web1 svcs -H -o state svc:/milestone/multi-user-server:default"
    site.until("the zone has booted", lambda: site.sh(host, state, check=False).strip() == "online", WITHIN_S)
    run(site, "client", f"ping -c 1 -w 60 {ADDRESS}")


@contextmanager
def uninterrupted_client(site, host):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    write(site, host, "/web/web1/root/server.py", SERVER)
    server = site.lab.popen(host, ["zlogin", "web1", "python3", "/server.py"], **pipes)
    assert server.stdout.readline()
    with site.lab.popen("client", ["python3", "-c", CLIENT], **pipes) as client:
        assert client.stdout.readline()
        yield
    assert client.returncode == 0
    server.communicate(timeout=WITHIN_S)


@pytest.mark.parametrize(
    "platform, brand, network",
    [("illumos", "sparse", SHARED_IP), ("solaris11.4", "solaris", ANET)],
    ids=["illumos", "solaris"],
)
def test_the_readme_leads_from_a_running_zone_to_a_switchover(platform, brand, network):
    lines = list(commands(STEPS))
    assert len(lines) <= MAX_COMMANDS
    with installed_hosts(platform) as site:
        run(site, "n1", "zpool create web c0t1d0")
        boot_zone(site, "n1", f"set brand={brand}; set zonepath=/web/web1; set autoboot=true; {network}")
        with uninterrupted_client(site, "n1"):
            type_commands(site, lines[:-1])
            assert run(site, "n1", "zpool list -H -o cachefile web") == "none\n"
        type_commands(site, lines[-1:])
        assert_serves(site, "n2")
        written = yaml.safe_load(run(site, "n2", "sundog export"))
        if network == ANET:  # a lab host cannot reach a VNIC on its own link, so the check runs in the zone
            assert written["groups"]["web"]["monitors"]["zone-ping"].pop("zone") == "web1"
        assert written == yaml.safe_load(CONFIGURATION)
        assert [entry for host in HOSTS for entry in site.errors(host)] == []


def test_a_zone_with_two_pools_and_a_vnic_is_added_from_another_node_and_survives_a_power_cut():
    def add(options):
        line = f"setpriv --reuid ann --regid 10 --clear-groups sundog group add web --zone web1 --json {options}"
        return json.loads(site.lab.exec("n1", ["/bin/sh", "-c", line], check=False, timeout=WITHIN_S).stdout)

    with installed_hosts("illumos") as site:
        run(site, "n2", "zpool create web c0t1d0 && zpool create first c0t2d0 && zfs create first/data")
        run(site, "n2", "dladm create-vnic -l net0 web0 && echo kept > /first/data/order")
        mount = "add fs; set dir=/data; set special=/first/data; set type=lofs; end"
        boot_zone(site, "n2", f"set brand=sparse; set zonepath=/first/web1; {VNIC}; {mount}")
        run(site, "n2", "zfs create first/web1/logs")
        logs = "add fs; set dir=/logs; set special=/first/web1/logs; set type=lofs; end"
        run(site, "n2", f"zonecfg -z web1 'set bootargs=\"-m verbose\"; {logs}'")
        # A lab host has no root pool, so the zone leaves another pool.
        for line in list_commands("web1", "sparse", "first/web1", run(site, "n2", "zonecfg -z web1 export"), ()):
            run(site, "n2", line.replace("POOL", "web"))
        run(site, "n2", "zfs destroy -r first/web1")
        run(site, "n2", EARLIER_ROOT)
        type_commands(site, [step for step in commands(STEPS) if "web" not in step[1]])
        site.until("both hosts have joined", partial(all_have_joined, site), WITHIN_S)
        for host in HOSTS:
            run(site, host, "useradd ann")
        run(site, "n1", "sundog allow ann --read")
        assert "solaris.sundog.configure" in add("--dry-run")["error"]
        run(site, "n1", "sundog allow ann --configure")

        with uninterrupted_client(site, "n2"):
            before = [run(site, host, HOST_STATE) for host in HOSTS]
            refused = add("--yes")
            assert [(row["node"], row["state"]) for row in refused["standbys"]] == [("n1", "unfit")]
            run(site, "n1", "dladm create-vnic -l net0 web0")
            run(site, "n2", "zfs create first/spare && zfs unmount first/spare")
            (finding,) = (one for one in add("--yes")["findings"] if one["severity"] == "error")
            run(site, "n2", finding["fields"]["run"])
            for begin, end in (("node drain n2", "node resume n2"), ("suspend", "resume")):
                run(site, "n1", f"sundog {begin} --reason test --for 1h")
                assert not add("--yes")["changed"]
                run(site, "n1", f"sundog {end}")
            assert add("--dry-run")["ok"]
            assert [run(site, host, HOST_STATE) for host in HOSTS] == before
            added = add("--yes")
            assert added["ok"] and added["definition"]["nodes"] == ["n2", "n1"], added

        run(site, "n2", "sync")
        site.lab.kill("n2")
        site.until("the zone has failed over", lambda: site.owner("n1") == "n1", WITHIN_S)
        site.lab.boot("n2")
        site.lab.wait_booted("n2", WITHIN_S)
        assert {"first", "web"}.isdisjoint(run(site, "n2", "zpool list -H -o name").split())
        site.until_fit("n2", "n1", WITHIN_S)
        assert_serves(site, "n1")
        assert run(site, "n1", "zlogin web1 cat /data/order") == "kept\n"
        run(site, "n1", "sundog export /root/new && echo 'set max-lwps=900' >> /root/new/zones/web1.cfg")
        run(site, "n1", "sundog apply --yes /root/new/cluster.yaml")
        site.until_fit("n2", "n1", WITHIN_S)
        run(site, "n1", "sundog group move web --node n2")
        assert "900" in run(site, "n2", "zonecfg -z web1 export"), "the first node must follow the zone's file too"
