"""The hosts that the examples assume, and a client that uses their services."""

import os
from collections.abc import Sequence
from typing import Any

import yaml

from lab.example import PASSWORD, WITHIN_S, Example
from lab.site import Site
from sunlab.lab import Lab
from unit.resource.application.servers import POSTGRES

NETWORKS = {"public": "10.0.0", "private": "192.168.7", "admin": "10.9.0"}
#: The sections of cluster.yaml that a cluster has before an example is applied, apart from a quorum disk.
BARE_SECTIONS = ("cluster", "timing", "nodes", "links")
#: The examples leave a zone's software to the operator. This service answers with the name of its zone.
ZONE_SERVICE = """<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<service_bundle type='manifest' name='name'>
<service name='site/name' type='service' version='1'>
<create_default_instance enabled='true'/>
<exec_method type='method' name='start' exec='socat -U TCP-LISTEN:7,fork,reuseaddr EXEC:zonename &amp;'
  timeout_seconds='200'/>
<exec_method type='method' name='stop' exec=':kill' timeout_seconds='200'/>
</service></service_bundle>
"""


class ExampleSite(Site):
    def until(self, what, claim, within_s=WITHIN_S):
        return super().until(what, claim, within_s)


def describe_host(number: int, disks: Sequence[str] = (), has_bmc: bool = False) -> dict[str, Any]:
    """Return the entry of the lab file for a host whose addresses end in `number`."""
    addresses = {network: f"{stem}.{number}/24" for network, stem in NETWORKS.items()}
    host: dict[str, Any] = {"addresses": addresses, "disks": list(disks)}
    if has_bmc:
        host["bmc"] = {"address": {"admin": addresses["admin"]}, "user": "sundog", "password": PASSWORD}
        addresses["admin"] = f"{NETWORKS['admin']}.{100 + number}/24"
    return host


def describe_lab(name: str, hosts: dict[str, Any], disk_sizes: dict[str, str]) -> dict[str, Any]:
    """Return a lab file. Its client has the address of the examples' router."""
    return {
        "lab": f"{name}{os.getpid() % 100000}",
        "networks": {network: {"subnet": f"{stem}.0/24"} for network, stem in NETWORKS.items()},
        "disks": {disk: {"size": size} for disk, size in disk_sizes.items()},
        "nodes": hosts,
        "clients": {"client": {"addresses": {"public": "10.0.0.254/24"}}},
    }


def install_cluster(site: Site, config: dict[str, Any]) -> None:
    """Give the nodes a configuration and a new cluster key, as `sundog init` and `sundog join` do."""
    for node in site.nodes:
        site.lab.wait_booted(node, WITHIN_S)
    key = site.sh(site.nodes[0], "openssl rand -base64 32")
    for node in site.nodes:
        for name, text in {"key": key, "cluster.yaml": yaml.safe_dump(config)}.items():
            site.lab.exec(node, ["/bin/sh", "-c", f"umask 077; cat > /etc/sundog/{name}"], input=text)


def start_bare_cluster(site: Site, example: Example) -> None:
    """Start the cluster that the example's page begins with: its nodes and its quorum disk, and nothing else."""
    config = yaml.safe_load((example.folder / "cluster.yaml").read_text(encoding="utf-8"))
    bare = {section: config[section] for section in BARE_SECTIONS}
    if "disk1" in config.get("quorum", {}).get("holders", {}):
        bare["quorum"] = config["quorum"]
    install_cluster(site, bare)
    site.start()
    site.until("all nodes have joined", lambda: all(site.status(node).get("lease_s") for node in site.nodes), WITHIN_S)


def install_postgresql(site: Site) -> None:
    """Make Debian's PostgreSQL appear on each node where the package of OmniOS installs it."""
    for node in site.nodes:
        site.sh(node, f"mkdir -p /opt/ooce/pgsql-15 && ln -sfn {POSTGRES} /opt/ooce/pgsql-15/bin")


def install_zone_service(site: Site, node: str, zone: str) -> None:
    line = "cat > /tmp/name.xml && svccfg import /tmp/name.xml"
    site.lab.exec(node, ["zlogin", zone, line], input=ZONE_SERVICE, timeout=WITHIN_S)


def run_on_client(lab: Lab, *argv: str) -> str:
    """Run a command on the client, and return its output even if it fails."""
    return lab.exec("client", argv, check=False, timeout=WITHIN_S).stdout.strip()


def until_zone_answers(site: Site, zone: str, address: str) -> None:
    ask = ("socat", "-u", f"TCP:{address}:7,connect-timeout=5", "-")
    site.until(f"{zone} answers at {address}", lambda: run_on_client(site.lab, *ask) == zone, WITHIN_S)


def query_database(site: Site, statement: str) -> str:
    """Wait until the database accepts the client, and then run one statement."""
    psql = ("env", f"PGPASSWORD={PASSWORD}", f"{POSTGRES}/psql", "-XAtqw", "-h", "10.0.0.110", "-U", "shop", "-c")
    site.until("the database answers", lambda: run_on_client(site.lab, *psql, "SELECT 1"), WITHIN_S)
    return site.lab.exec("client", [*psql, statement], timeout=WITHIN_S).stdout.strip()


def until_checks_are_good(site: Site, owner: str) -> None:
    """Wait until the group is online on `owner`, and all its health checks and monitors are good."""

    def are_good() -> bool:
        group = site.status(owner).get("groups", {}).get(site.group, {})
        checks = [*group.get("watch", {}).values(), *group.get("monitors", {}).values()]
        return site.owner(owner) == owner and {check["state"] for check in checks} == {"good"}

    site.until(f"the checks of {site.group} are good on {owner}", are_good, WITHIN_S)
