"""No host is reset when coordinators are disabled or the cluster is stopped."""

import json
from functools import partial

import pytest

from lab.site import RESTARTS_WITHIN_S
from virtual import threads
from virtual.site import NET, VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
DISK = "c0t5d0s6"
QUORUM = {
    "nothing": "",
    "a disk": f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}}}\n",
    "a witness": f"quorum: {{holders: {{w1: {{type: witness, address: 10.{NET}.9.9}}}}}}\n",
}


def has_joined(site, node):
    """Until it has a lease, a coordinator shows the ledger of its previous run."""
    return site.status(node).get("lease_s") and site.owner(node)


def restart_all(site):
    site.start()
    for node in site.nodes:
        site.until(f"{node} has the group online", partial(has_joined, site, node), 60)
    site.until("all voters vote", partial(site.all_vote, "n1"))


def disable_in_turn(site):
    """Disable the coordinators one by one. The owner comes last, and must keep the group until then."""
    for node in site.nodes[1:]:
        site.disable(node)
        assert site.owner("n1") == "n1"
    site.disable("n1")
    threads.sleep(2 * RESTARTS_WITHIN_S)  # a deadline that was left armed would expire
    assert site.lab.init_pids() == site.inits and site.nodes_with_address() == []


@pytest.mark.parametrize("third", QUORUM)
@scenario
def test_two_coordinators_are_disabled_in_turn_with_each_tie_breaker(tmp_path, third):
    """Without a tie-breaker, the last node continues alone."""
    site = VirtualSite(
        tmp_path, NODES[:2], quorum=QUORUM[third], server="zpool, pool: tank", timeout_s=RESTARTS_WITHIN_S
    )
    disable_in_turn(site.boot())


@scenario
def test_three_hosts_are_disabled_one_after_the_other_and_come_back(tmp_path):
    site = VirtualSite(tmp_path, NODES, timeout_s=RESTARTS_WITHIN_S).boot()
    disable_in_turn(site)
    restart_all(site)


@scenario
def test_all_coordinators_are_disabled_at_once_and_any_two_can_restart_the_cluster(tmp_path):
    site = VirtualSite(tmp_path, NODES, timeout_s=RESTARTS_WITHIN_S).boot()
    site.disable(*site.nodes)
    assert site.lab.init_pids() == site.inits and site.nodes_with_address() == []
    site.start("n2", "n3")
    site.until("the group is online without n1", lambda: has_joined(site, "n2"), 60)
    restart_all(site)


@scenario
def test_a_cluster_is_stopped_and_started_from_any_host_and_stays_stopped_while_hosts_boot(tmp_path):
    site = VirtualSite(tmp_path, NODES, timeout_s=RESTARTS_WITHIN_S).boot()
    result = json.loads(site.sh("n3", "sundog cluster stop --yes --json"))
    assert result["ok"] and result["elapsed_s"] < 15 and site.nodes_with_address() == []
    site.lab.kill("n1")
    site.disable("n2")
    site.start("n2")
    site.lab.boot("n1")
    site.lab.wait_booted("n1", 60)
    site.until("all nodes have a lease", lambda: all(site.status(node).get("lease_s") for node in site.nodes), 60)
    assert site.status("n1")["groups"]["tcp"]["wanted"] == "stopped" and site.nodes_with_address() == []
    assert "the cluster was stopped" in site.sh("n1", "sundog status")
    result = json.loads(site.sh("n2", "sundog cluster start --json"))
    assert result["ok"] and result["elapsed_s"] < 15
    (running,) = site.nodes_with_address()
    site.until_owner("n3", running)


@scenario
def test_disabling_the_coordinator_switches_groups_over_without_a_reset(tmp_path):
    site = VirtualSite(tmp_path, NODES, timeout_s=RESTARTS_WITHIN_S).boot()
    booted = site.lab.path("n1", "/var/run/sundog/boot_id").read_text()
    site["n1"].disable()
    site.until("the group is online elsewhere", lambda: site.owner("n2") in ("n2", "n3"))
    assert site.lab.path("n1", "/var/run/sundog/boot_id").read_text() == booted
    assert not site.has_address("n1") and not site["n1"].resets
    timeline = site.sh(site.owner("n2") or "", "sundog timeline tcp")
    assert "starts on n" in timeline and "floating-ip " in timeline
