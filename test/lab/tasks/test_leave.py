"""Two zones on one pool enter and leave the cluster, and neither a rollback nor a neighbour's monitor stops them."""

import json
import re
from functools import partial

import pytest

from lab import checkout
from lab.tasks.test_protect_a_zone import installed_hosts
from lab.tasks.test_readme import HOSTS, README, WITHIN_S, all_have_joined, blocks, commands, run, type_commands, write

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

PAGE = (checkout.TOP / "docs/leave.md").read_text(encoding="utf-8")
ADDRESSES = {"web1": "10.0.0.101", "wiki": "10.0.0.102"}
OTHER = "groups:\n  erp:\n    nodes: [n2, n1]\n    resources:\n      app: {type: exec, start: /usr/bin/sleep 9999 &}\n"
WRONG_MONITOR = "    monitors:\n      page: {type: tcp, port: 1, every: 1s, start_wait: 1s}\n"
WEB = """  web:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: shopweb}
      web1: {type: zone, zone: web1, config: web1.cfg, needs: [data]}
"""
WIKI = "      wiki: {type: zone, zone: wiki, config: wiki.cfg, needs: [data]}\n"
NETWORK = """      ip: {type: floating-ip, address: 10.0.0.103/24, zone: web1, needs: [web1]}
      vip: {type: floating-ip, address: 10.0.0.104/24}
      link: {type: vnic, vnic: spare0, over: net0}
"""
WEB1_MONITOR = "    monitors:\n      page: {type: tcp, host: 10.0.0.101, port: 7000, every: 1s, start_wait: 1s}\n"
#: It listens until the file /end appears in its zone.
SERVER = """import os, socket
listener = socket.create_server(("10.0.0.101", 7000))
listener.settimeout(0.2)
print("listening", flush=True)
while not os.path.exists("/end"):
    try:
        listener.accept()[0].close()
    except OSError:
        pass
"""


def prepare(site):
    """Boot both zones by hand on n1, form the cluster, and return its file without groups."""
    run(site, "n1", "zpool create shopweb c0t1d0 && mkdir /root/new")
    for zone, address in ADDRESSES.items():
        settings = f"set brand=sparse; set zonepath=/shopweb/{zone}; set ip-type=shared"
        net = f"add net; set physical=net0; set address={address}/24; end"
        run(site, "n1", f"zonecfg -z {zone} 'create -b; {settings}; {net}' && zoneadm -z {zone} install")
        run(site, "n1", f"zoneadm -z {zone} boot && zonecfg -z {zone} export > /root/new/{zone}.cfg")
    steps = commands(blocks(README, "Protect a running zone")[0])
    type_commands(site, [step for step in steps if "web" not in step[1]])
    site.until("both hosts have joined", partial(all_have_joined, site), WITHIN_S)
    return run(site, "n1", "cat /etc/sundog/cluster.yaml")


def sundog(site, line, host="n1"):
    return json.loads(site.lab.exec(host, ["/bin/sh", "-c", f"sundog {line} --json"], check=False, timeout=200).stdout)


def apply(site, text, options=""):
    write(site, "n1", "/root/new/cluster.yaml", text)
    return sundog(site, f"apply /root/new/cluster.yaml {options}")


def until_serving(site, group):
    def serves():
        return site.status("n1")["groups"][group].get("service", {}).get("state") == "serving"

    site.until(f"{group} serves", serves, WITHIN_S)


def zone_ids(site):
    """A zone gets a new ID at each boot."""
    rows = (line.split(":") for line in run(site, "n1", "zoneadm list -p").splitlines())
    return {row[1]: row[0] for row in rows if row[1] != "global" and row[2] == "running"}


def test_rollbacks_and_the_monitor_of_a_neighbour_leave_a_zone_running():
    with installed_hosts("illumos") as site:
        base = prepare(site) + OTHER
        before = zone_ids(site)
        assert set(before) == set(ADDRESSES)
        assert apply(site, base)["ok"]
        until_serving(site, "erp")

        undone = apply(site, base + WRONG_MONITOR + WEB + WIKI, "--rollback")
        assert undone["rolled_back"] and undone["kept_running"] == ["web.data", "web.web1", "web.wiki"], undone
        assert zone_ids(site) == before
        assert run(site, "n1", "zpool list -H -o cachefile shopweb") == "-\n"

        assert apply(site, base + WEB)["ok"]
        until_serving(site, "web")
        assert apply(site, base + WEB + WIKI)["ok"]
        until_serving(site, "web")
        assert sundog(site, "rollback", "n2")["kept_running"] == ["web.wiki"]
        assert zone_ids(site) == before

        write(site, "n1", "/shopweb/web1/root/server.py", SERVER)
        with site.lab.popen("n1", ["zlogin", "web1", "python3", "/server.py"], stdout=-1) as server:
            assert server.stdout.readline()
            applied = apply(site, base + WEB + WIKI + WEB1_MONITOR, "--rollback")
            until_serving(site, "web")
            run(site, "n1", "touch /shopweb/web1/root/end")
        assert applied["ok"], applied
        site.until("web1 has restarted", lambda: zone_ids(site).get("web1") not in (None, before["web1"]), WITHIN_S)
        assert zone_ids(site)["wiki"] == before["wiki"]


def remove_sundog(site):
    for host in HOSTS:
        run(site, host, "pkg uninstall sundog-clusterpro")
    for host, line in commands(blocks(PAGE, "Remove Sundog")[0]):
        run(site, host, line)
    for host in HOSTS:
        run(site, host, "test ! -e /var/sundog/pools")


def test_the_page_leads_to_a_host_that_boots_its_zones_by_itself():
    with installed_hosts("illumos") as site:
        grouped = prepare(site) + "groups:\n" + WEB + WIKI + NETWORK
        before = zone_ids(site)
        assert apply(site, grouped)["ok"]
        until_serving(site, "web")
        site.until("n2 knows the zones", lambda: "wiki" in run(site, "n2", "zoneadm list -c"), WITHIN_S)

        ((_, line),) = commands(blocks(PAGE, "Release one zone")[0])
        assert "wiki still uses resources of group web" in run(site, "n2", f"{line} --yes 2>&1")
        assert "false" in run(site, "n1", "zonecfg -z wiki info autoboot")
        assert run(site, "n1", "zpool list -H -o cachefile shopweb") == "none\n"
        assert "wiki" not in run(site, "n2", "zoneadm list -c")
        assert apply(site, grouped)["ok"]
        until_serving(site, "web")

        # A shell in the pool would block a real stop.
        with site.lab.popen("n1", ["/bin/sh", "-c", "cd /shopweb && cat"], stdin=-1):
            for host, line in commands(blocks(PAGE, "Release a group")[0]):
                output = run(site, host, f"{line} --yes 2>&1")
        remaining = re.findall(r"(?m)^n1: .*to keep it: (.*)$", output)
        assert len(remaining) == 2 and "dladm create-vnic -l net0 spare0" in output, output
        for line in remaining:
            run(site, "n1", line)
        assert zone_ids(site) == before
        assert run(site, "n2", "zoneadm list -c").split() == ["global"]
        for host in HOSTS:
            assert ":web" not in run(site, host, "svcs -aH -o fmri")
            assert site.errors(host) == []
        assert sundog(site, "status")["problems"] == []

        remove_sundog(site)
        assert zone_ids(site) == before
        run(site, "n1", "sync")
        for host in HOSTS:
            site.lab.kill(host)
            site.lab.boot(host)
        for host in HOSTS:
            site.lab.wait_booted(host, WITHIN_S)
        site.until("both zones have booted", lambda: set(zone_ids(site)) == set(ADDRESSES), WITHIN_S)
        for address in (*ADDRESSES.values(), "10.0.0.103", "10.0.0.104"):
            run(site, "client", f"ping -c 1 -w 60 {address}")
        assert "shopweb" not in run(site, "n2", "zpool list -H -o name")
