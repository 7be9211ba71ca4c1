"""Follows docs/examples/two-sites.md from bare hosts to a cluster with sites and a witness."""

import pytest
import yaml

from lab.example import WITHIN_S, Example
from lab.terminal import CODE, Step, Terminal
from lab.two_sites import TwoSites, describe_lab, read_config
from sundog.cli.parts.replicated_pair import OFFER
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

EXAMPLE = Example("two-sites")
DISKS = {"n1": "c0t1d0s0", "n2": "c0t2d0s0", "n3": "c0t3d0s0"}
ANSWERS = f"""Quorum disk that all nodes can reach, or '-' for none: -
{OFFER} [y/N]: n
Code: \n\
Cluster shop consists of n1. Add this host as n2, at 10.0.0.2, 192.168.7.2? [y/N]: y
Cluster shop consists of n1, n2. Add this host as n3, at 172.16.1.3? [y/N]: y
"""


def create_cluster(site: TwoSites) -> None:
    init, invite, join_east, join_west, *enable = EXAMPLE.steps("Create the cluster")

    def type_in(host: str, command: str, code: str = "") -> Terminal:
        return Terminal(site.lab, Step(host, command, ANSWERS), code).run(WITHIN_S)

    created = type_in(*init)
    assert created.process.returncode == 0, created.text
    inviting = type_in(*invite)
    (code,) = CODE.findall(inviting.text.replace("\r", ""))
    east = type_in(*join_east, code)
    west = type_in(*join_west, code)
    assert west.process.returncode == 0, west.text
    for waiting in (east, inviting):
        assert waiting.run(WITHIN_S).process.returncode == 0, waiting.text
    for host, command in enable:
        site.sh(host, command)


def test_the_page_creates_the_nodes_links_and_witness_of_the_example() -> None:
    with Lab.up(describe_lab("setup", DISKS)) as lab:
        site = TwoSites(lab, tuple(DISKS), "db")
        for host in (*site.nodes, "w1"):
            lab.wait_booted(host, WITHIN_S)
        create_cluster(site)
        site.until("all nodes have joined", lambda: all(site.status(node).get("lease_s") for node in site.nodes))
        created = yaml.safe_load(site.sh("n1", "cat /etc/sundog/cluster.yaml"))
        example = read_config(EXAMPLE)
        assert (created["nodes"], created["links"]) == (example["nodes"], example["links"])

        EXAMPLE.copy_to(site, "n1")
        site.run("n1", "check --offline /root/two-sites/cluster.yaml")  # before any pool or secret exists

        EXAMPLE.follow(site, "Start the witness")
        site.run("n1", "quorum add w1 --witness 10.0.0.9")
        site.until_all_vote("n1")
