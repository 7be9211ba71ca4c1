"""A group with an address for each of two routed sites, and a name in a real BIND at a third place."""

import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from lab.example_hosts import install_cluster, until_checks_are_good
from lab.groups.test_iscsi_and_name import KEY, NAME, NAMED, SERVER, WITHIN_S, ZONE, SlowPollingSite, resolve
from lab.site import Site
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

STEMS = {"far": "10.0.0", "east": "10.83.0", "west": "10.83.1"}
SITES = {"n1": "east", "n2": "east", "n3": "west"}
ADDRESSES = {node: f"{STEMS[site]}.{node[1]}" for node, site in SITES.items()}
EAST, WEST = "10.83.0.110", "10.83.1.110"
SERVE = "/usr/bin/socat -U TCP-LISTEN:7,bind=$SUNDOG_ADDRESS_IP,fork,reuseaddr SYSTEM:'echo $SUNDOG_SITE'"


def configuration(west: str = "") -> dict[str, Any]:
    name = {"type": "hostname", "name": NAME, "server": SERVER, "key_file": KEY, "address": EAST}
    resources = {
        "ip": {
            "type": "floating-ip",
            "address": {"east": f"{EAST}/24", "west": f"{west}/24"} if west else f"{EAST}/24",
        },
        "name": {**name, "watch": {"every": "2s"}},
        "app": {"type": "exec", "start": SERVE, "background": True, "needs": ["ip", "name"]},
    }
    monitors = {"port": {"type": "tcp", "host": EAST, "port": 7, "every": "2s"}}
    return {
        "cluster": "shop",
        "timing": {"timeout": "10s"},
        "nodes": {node: {"addresses": [ADDRESSES[node]], "site": site} for node, site in SITES.items()},
        "links": {"lan1": {"type": "lan", "network": ["10.83.0.0/24", "10.83.1.0/24"]}},
        "groups": {
            "web": {"nodes": list(SITES) if west else ["n1", "n2"], "resources": resources, "monitors": monitors}
        },
    }


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    (tmp_path / "dns.key").write_bytes(subprocess.check_output(["/usr/sbin/tsig-keygen", "shop"]))
    (tmp_path / "named.conf").write_text(NAMED.format(folder=tmp_path, server=SERVER, name=NAME))
    (tmp_path / "zone").write_text(ZONE)
    plan = {
        "lab": f"adr{os.getpid() % 100000}",
        "networks": {name: {"subnet": f"{stem}.0/24"} for name, stem in STEMS.items()},
        "routers": {"wan": {"addresses": {name: f"{stem}.254/24" for name, stem in STEMS.items()}}},
        "nodes": {node: {"addresses": {site: f"{ADDRESSES[node]}/24"}} for node, site in SITES.items()},
        "clients": {"dns": {"addresses": {"far": f"{SERVER}/24"}}},
        "files": {KEY: {"from": "dns.key", "mode": "0600"}},
    }
    (tmp_path / "lab.yaml").write_text(json.dumps(plan))
    with (
        Lab.up(tmp_path / "lab.yaml") as lab,
        lab.popen("dns", ["/usr/sbin/named", "-g", "-4", "-n", "1", "-c", f"{tmp_path}/named.conf"]) as named,
    ):
        try:
            made = SlowPollingSite(lab, tuple(SITES), "web")
            install_cluster(made, configuration())
            made.sh("n1", "sundog check --offline /etc/sundog/cluster.yaml")
            made.start()
            yield made
        finally:
            named.kill()


def until_served(site: Site, address: str, place: str) -> None:
    ask = ["socat", "-u", f"TCP:{address}:7,connect-timeout=5", "-"]
    site.until(f"the name is {address}", lambda: resolve(site, NAME) == address, WITHIN_S)
    site.until(f"{place} answers", lambda: site.lab.exec("dns", ask, check=False).stdout.strip() == place, WITHIN_S)


def move(site: Site, node: str) -> None:
    site.sh(node, f"sundog group move web --node {node}")
    until_checks_are_good(site, node)


def is_pending(site: Site, node: str) -> bool:
    return "warning" in site.status(node)["groups"]["web"]["watch"]["name"]


def test_name_follows_the_site_and_a_silent_server_keeps_nothing_down(site: Site) -> None:
    until_served(site, EAST, "east")
    first = site.until("the group is online", lambda: site.owner("n3"), WITHIN_S)
    second = "n2" if first == "n1" else "n1"
    server = site.sh(first, "pgrep -o socat")
    for node, west in ((first, "10.83.1.111"), ("n3", WEST)):
        line = "cat > /tmp/new.yaml && sundog apply --yes /tmp/new.yaml"
        site.lab.exec(node, ["/bin/sh", "-c", line], input=yaml.safe_dump(configuration(west)), timeout=WITHIN_S)
        assert site.sh(first, "pgrep -o socat") == server

    site.lab.cut("wan", "far")
    site.lab.kill(first)
    until_checks_are_good(site, second)
    assert is_pending(site, second)
    assert "is pending" in site.sh(second, "sundog status web")
    site.until("health shows it", lambda: "is pending" in site.sh("n3", "sundog health || :"), WITHIN_S)

    move(site, "n3")
    assert is_pending(site, "n3") and resolve(site, NAME) == EAST
    site.lab.heal()
    until_served(site, WEST, "west")
    site.until("the update is done", lambda: not is_pending(site, "n3"), WITHIN_S)
    assert "pending" not in site.sh(second, "ls /var/run/sundog/private")
    assert not site.status("n3")["groups"]["web"]["failures"]

    move(site, second)
    until_served(site, EAST, "east")
