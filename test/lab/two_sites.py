"""The example two-sites in the lab: both sites and an office, a WAN between them, and BIND in the west."""

import os
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from lab.example import Example, on_platform, path_in_host
from lab.example_hosts import BARE_SECTIONS, install_cluster, install_postgresql
from lab.order_client import NAME_SERVER, Commit, OrderClient
from lab.replica_site import PATIENCE_S, ReplicaSite
from sunlab.lab import Lab
from unit.resource.application.servers import POSTGRES

NETWORKS = {"east": "10.0.0", "private": "192.168.7", "west": "172.16.1", "office": "10.5.0"}
NODE_NETWORKS = {"n1": ("east", "private"), "n2": ("east", "private"), "n3": ("west",)}
SERVICE_ADDRESSES = {"n1": "10.0.0.110", "n2": "10.0.0.110", "n3": "172.16.1.110"}
#: The name server contacts no other server, and keeps all its files in the given folder.
NAMED = """options {{ directory "{folder}"; listen-on {{ {server}; }}; listen-on-v6 {{ none; }}; pid-file none;
          session-keyfile none; recursion no; notify no; dnssec-validation no; }};
controls {{ }};
include "{example}/named-zone.conf";
"""
ZONE = f"$TTL 60\n@ SOA ns root 1 60 60 600 60\n@ NS ns\nns A {NAME_SERVER}\n"


class TwoSites(ReplicaSite):
    asks_each_s = 0.5

    def until_copied(self, owner: str, *standbys: str) -> None:
        """Wait until the group runs on `owner`, and the standbys have a round from it and are in step."""

        def is_copied(node: str) -> bool:
            copy = self.copy(owner, node)
            return self.owner(node) == owner and copy.get("condition") == "in-step" and copy["lag_s"] is not None

        self.until_owner(owner, owner)
        self.until(f"{standbys} are in step with {owner}", lambda: all(map(is_copied, standbys)))

    def until_all_vote(self, ask: str, voters: tuple = ("n1", "n2", "w1")) -> None:
        def all_vote() -> bool:
            quorum = self.ask(ask, op="quorum")["quorum"]
            answers = {name: voter["answers"] for name, voter in quorum["holders"].items() if voter["votes"]}
            return not quorum["changing"] and answers == dict.fromkeys(voters, True)

        self.until(f"the voters are {voters}", all_vote)

    def until_served(self, client: OrderClient, owner: str) -> None:
        """Wait until the group runs on `owner`, and the client has written new rows at the address of its site."""
        self.until_owner(owner, owner)
        now = time.time()
        self.until("the client writes", lambda: sum(commit.sent_at > now for commit in client.commits) >= 5)
        assert client.commits[-1].address == SERVICE_ADDRESSES[owner]

    def query(self, owner: str, statement: str) -> str:
        return self.sh(owner, f"cd /; su postgres -c \"{POSTGRES}/psql -XAtc '{statement}' shop\"")

    def find_missing(self, client: OrderClient, owner: str) -> set[Commit]:
        """Return the acknowledged rows that the database lacks."""
        commits = list(client.commits)
        present = set(map(int, self.query(owner, "SELECT item FROM orders").split()))
        return {commit for commit in commits if commit.number not in present}

    def list_full_copies(self) -> list[tuple[str, str]]:
        """Return the sender and the receiver of every full copy that has begun."""
        return [
            (node, receiver)
            for node in self.nodes
            for log in self.lab.path(node, "/var/svc/log").glob("*sundog-replication*")
            for receiver in re.findall(r"a full copy of \S+ to (\w+)", log.read_text())
        ]


def read_config(example: Example) -> dict[str, Any]:
    return yaml.safe_load((example.folder / "cluster.yaml").read_text(encoding="utf-8"))


def describe_host(number: int, *networks: str) -> dict[str, Any]:
    return {"addresses": {network: f"{NETWORKS[network]}.{number}/24" for network in networks}}


def describe_lab(name: str, disks: dict[str, str]) -> dict[str, Any]:
    """Return the lab file for the nodes that `disks` gives a disk."""
    nodes = {node: {**describe_host(int(node[1]), *NODE_NETWORKS[node]), "disks": [disks[node]]} for node in disks}
    return {
        "lab": f"{name}{os.getpid() % 100000}",
        "networks": {network: {"subnet": f"{stem}.0/24"} for network, stem in NETWORKS.items()},
        "disks": {disk: {"size": "512M"} for disk in disks.values()},
        "nodes": {**nodes, "w1": {**describe_host(9, "east"), "disks": []}},
        "clients": {
            "dns": describe_host(53, "west"),
            "office": describe_host(200, "office"),
            "local": describe_host(200, "east"),
            "mail": describe_host(25, "east"),
            "client": describe_host(25, "west"),  # the west's mail server, and the operator's browser
        },
        "routers": {"wan": {**describe_host(254, "east", "west", "office"), "round-trip": "80ms", "limit": "4M"}},
    }


@contextmanager
def name_server(lab: Lab, example: Example, folder: Path) -> Iterator[bytes]:
    """Run BIND with the example's zone, and yield the key for updates."""
    key = subprocess.check_output(["/usr/sbin/tsig-keygen", "shop"])
    (folder / "dns-key").write_bytes(key)
    (folder / "example.com.zone").write_text(ZONE)
    (folder / "named.conf").write_text(NAMED.format(folder=folder, server=NAME_SERVER, example=example.folder))
    argv = ["/usr/sbin/named", "-g", "-4", "-n", "1", "-c", f"{folder}/named.conf"]
    with open(folder / "named.log", "wb") as log, lab.popen("dns", argv, stderr=log) as named:
        try:
            yield key
        finally:
            named.kill()


@contextmanager
def two_sites(
    example: Example, folder: Path, name: str, variant: dict[str, Any] | None = None, platform: str = "illumos"
) -> Iterator[TwoSites]:
    """Follow the example's page, and yield the cluster with the database on n1.

    `variant` replaces the example's configuration. If it has a group `storage`, n2 shares the pool of n1.
    """
    config = variant or read_config(example)
    disks = {node: f"c0t{node[1]}d0s0" for node in config["nodes"]}
    pool_hosts = set(disks)
    if "storage" in config["groups"]:
        disks["n2"] = disks["n1"]
        pool_hosts.remove("n2")
    with Lab.up(on_platform(platform, describe_lab(name, disks))) as lab, name_server(lab, example, folder) as key:
        site = TwoSites(lab, tuple(disks), "db")
        install_cluster(site, {section: config[section] for section in BARE_SECTIONS})
        site.start()
        site.until("all nodes have joined", lambda: all(site.status(node).get("lease_s") for node in site.nodes))
        lab.wait_booted("w1", PATIENCE_S)
        install_postgresql(site)
        example.copy_to(site, "n1")
        path_in_host(site, "n1", "/root/dns-key").write_bytes(key)
        if variant:
            path_in_host(site, "n1", "/root/two-sites/cluster.yaml").write_text(
                yaml.safe_dump(variant, sort_keys=False)
            )
        example.follow(site, "Allow updates of the name")
        example.follow(site, "Start the witness")
        for host, command in example.steps("Create the pools"):
            if host in pool_hosts:
                site.sh(host, command)
        example.follow(site, "Create the data directory")
        example.follow(site, "Apply the configuration")
        site.until_owner("n1", "n1")
        example.follow(site, "Create the database")
        site.until_all_vote("n1")
        yield site
