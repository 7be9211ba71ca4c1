"""Both nodes of a pair with a quorum disk run a group, and all cables of the leader are pulled."""

import json
import logging
import time

import pytest

from lab.site import Site, layout
from lab.two_hosts import answers
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

LOG = logging.getLogger(__name__)
PAIR = ("n1", "n2")
DISK = "c0t5d0s6"
ROUTER = "10.96.0.254"
ADDRESSES = {"tcp": "10.96.0.100", "web": "10.96.0.101"}
WEB = f"""\
  web:
    nodes: [n2, n1]
    resources:
      ip: {{type: floating-ip, address: {ADDRESSES["web"]}/24}}
"""
TIMEOUT_S = 10


@pytest.fixture
def site(tmp_path):
    quorum = f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}}}"
    path = layout(tmp_path, "pull", 96, PAIR, quorum, disks={DISK: {"size": "8M"}}, more=WEB, timeout_s=TIMEOUT_S)
    plan = json.loads(path.read_text())
    plan["networks"]["office"] = {"subnet": "10.96.1.0/24"}
    plan["routers"] = {"gate": {"addresses": {"public": f"{ROUTER}/24", "office": "10.96.1.254/24"}}}
    plan["clients"] = {"client": {"addresses": {"office": "10.96.1.200/24"}}}
    path.write_text(json.dumps(plan))
    with Lab.up(path) as lab:
        for node in PAIR:
            lab.wait_booted(node, 120)
        site = Site(lab, PAIR)
        site.start()
        yield site


def find_owners(site, ask):
    groups = site.status(ask).get("groups", {})
    return {name: group["owner"] for name, group in groups.items() if group["state"] == "online"}


def spread_groups(site):
    """Put a group on each node, with the short leases of a healthy pair. Return the leader and the other node."""
    site.until("both groups run", lambda: len(find_owners(site, "n1")) == 2, 120)
    for group, node in zip(ADDRESSES, PAIR):
        Site(site.lab, PAIR, group).until_fit(node, node, 90)
        if find_owners(site, node)[group] != node:
            site.sh(node, f"sundog group move {group} --node {node}")
    for node in PAIR:
        site.until_leases_are_short(node)
    return sorted(PAIR, key=lambda node: node != site.status("n1")["leader"])


def is_served(site):
    return all(answers(site.lab, "client", address) for address in ADDRESSES.values())


def set_cables(change, node):
    for interface in ("net0", "net1"):
        change(node, interface)


def test_pulled_cables_of_the_leader_reset_nobody_and_the_groups_follow_the_clients(site):
    leader, other = spread_groups(site)
    boots = site.lab.init_pids()

    def wait_beyond_a_lease(node):
        """A node that has lost its lease is reset before it can report a later one."""

        def read_lease_end():
            return time.monotonic() + (site.status(node).get("lease_s") or 0)

        due = read_lease_end() + TIMEOUT_S
        site.until(f"{node} has outlasted its lease", lambda: read_lease_end() > due, 90)

    set_cables(site.lab.unplug, leader)
    time.sleep(7)  # the length of the fault
    set_cables(site.lab.plug, leader)
    for node in PAIR:
        wait_beyond_a_lease(node)
    site.until("the client reaches both groups", lambda: is_served(site), 60)
    assert site.lab.init_pids() == boots

    leader, other = spread_groups(site)
    set_cables(site.lab.unplug, leader)
    pulled_at = time.monotonic()
    site.until(
        "both groups have the same node", lambda: find_owners(site, other) == dict.fromkeys(ADDRESSES, other), 60
    )
    site.until("the client reaches both groups", lambda: is_served(site))
    LOG.info(f"handover: {time.monotonic() - pulled_at:.1f} s")
    wait_beyond_a_lease(other)
    assert is_served(site)
    assert not any(address in site.sh(leader, "ipadm show-addr") for address in ADDRESSES.values())
    assert site.lab.init_pids() == boots
