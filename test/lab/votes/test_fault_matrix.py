"""Two hosts and a quorum disk in a partition. test/unit/scenarios/test_fault_matrix.py has the other faults."""

from pathlib import Path

import pytest

from lab.reusable_site import LabCache, ReusableSite
from lab.site import layout

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]

NODES = ("n1", "n2")
ADDRESS = "10.86.0.100"
DISK = "c0t5d0s6"
QUORUM = f"quorum:\n  holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}\n"


def basic_lab(folder: Path) -> Path:
    return layout(folder, "mx", 86, NODES, quorum=QUORUM, disks={DISK: {"size": "8M", "faults": True}})


@pytest.fixture
def site(keeper: LabCache) -> ReusableSite:
    return keeper.site(basic_lab, ReusableSite)


def nodes_with_address(site: ReusableSite) -> list[str]:
    """Return the nodes whose kernel has the group's address."""
    return [node for node in NODES if site.has_address(node)]


def leased_owner(site: ReusableSite) -> str | None:
    """Return the node that has a lease and, by its own ledger, runs the group."""
    return next(
        (
            node
            for node in NODES
            if node in site.lab.init_pids() and site.owner(node) == node and site.status(node).get("lease_s")
        ),
        None,
    )


def wait_for_single_owner(site: ReusableSite) -> str:
    return str(
        site.until(
            "exactly one host has the group, and a lease",
            lambda: leased_owner(site) if nodes_with_address(site) == [leased_owner(site)] else None,
            60.0,
        )
    )


@pytest.mark.smoke
def test_isolated_host_without_quorum_stops_before_the_other_starts(site: ReusableSite) -> None:
    site.lab.disk("n1", DISK, "fail")  # otherwise the disk would serve as a link
    site.lab.cut("n1")
    site.until("n2 has the address", lambda: site.has_address("n2"), 60)
    assert site.lab.init_pids().get("n1") != site.inits["n1"]
    assert wait_for_single_owner(site) == "n2"
    site.lab.disk("n1", DISK, "ok")
    site.lab.heal()
    site.until("n1 has rejoined without the group", lambda: site.owner("n1") == "n2", 60)
    assert ADDRESS not in site.sh("n1", "ipadm show-addr")


def test_owner_and_an_idle_leader_stay_members_through_the_disk(site: ReusableSite) -> None:
    site.led_by_others()
    assert site.status("n2")["leader"] == "n2"
    site.lab.cut("n1")
    site.until("both have missed the links for a timeout", lambda: all(site.said("LINK-LOST", node) for node in NODES))
    for node in NODES:
        status = site.status(node)
        assert status["lease_s"] and status["leader"] == "n2"
        assert "all-links-lost" in [problem["code"] for problem in status["problems"]]
    assert not site.said("NODE-DOWN")
    assert wait_for_single_owner(site) == "n1"
    site.lab.heal()
    site.until_leases_are_short("n2")
    assert nodes_with_address(site) == ["n1"]
    assert site.lab.init_pids() == site.inits
