"""Hosts that have only their quorum disk. test/unit/scenarios/availability/test_disk_link.py has the other cases."""

import time
from functools import partial
from pathlib import Path

import pytest

from lab.site import Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

DISK = "c0t5d0s6"
QUORUM = f"quorum:\n  holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}\n"
TIMEOUT_S = 10
REBOOT_S = 30


def write_lab_files(folder: Path, nodes: tuple[str, ...]) -> Path:
    """The group on-nN runs only on the node nN."""
    server = "{type: exec, start: /usr/bin/sleep 200000 &}"
    groups = "\n".join(f"  on-{node}: {{nodes: [{node}], resources: {{server: {server}}}}}" for node in nodes)
    return layout(folder, "link", 87, nodes, QUORUM, disks={DISK: {"size": "8M"}}, more=groups, timeout_s=TIMEOUT_S)


def start(lab: Lab, nodes: tuple[str, ...]) -> Site:
    for node in nodes:
        lab.wait_booted(node, 120)
    site = Site(lab, nodes)
    site.start()
    for group in ("tcp", *(f"on-{node}" for node in nodes)):
        site.until(f"{group} is online", partial(Site(lab, nodes, group).owner, "n1"), 120)
    return site


def check_switches_reboot_unnoticed(site: Site, nodes: tuple[str, ...]) -> None:
    def list_servers() -> list[str]:
        return [site.sh(node, "pgrep -f 'slee[p] [12]00000'") for node in nodes]

    def has_only_the_disk(node: str) -> bool:
        return "all-links-lost" in [problem["code"] for problem in site.status(node).get("problems", ())]

    booted = site.lab.init_pids()
    servers = list_servers()
    for node in nodes:
        site.lab.cut(node)
    time.sleep(REBOOT_S)
    assert site.lab.init_pids() == booted
    assert all(site.status(node)["lease_s"] and has_only_the_disk(node) for node in nodes)
    site.lab.heal()
    site.until_leases_are_short("n1")
    site.until("the links are back", lambda: not any(map(has_only_the_disk, nodes)), 60)
    assert (site.lab.init_pids(), list_servers()) == (booted, servers)


def test_three_hosts_keep_their_groups_while_the_switches_reboot(tmp_path: Path) -> None:
    nodes = ("n1", "n2", "n3")
    with Lab.up(write_lab_files(tmp_path, nodes)) as lab:
        check_switches_reboot_unnoticed(start(lab, nodes), nodes)
