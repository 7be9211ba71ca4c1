"""Two hosts with a ping target (rule 9) or a witness as their tie-breaker."""

import pytest

from virtual.site import NET, VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2")
QUORUM = f"quorum: {{arbiter: ping, targets: [10.{NET}.0.254]}}"
WITNESS = f"quorum: {{holders: {{w1: {{type: witness, address: 10.{NET}.9.9}}}}}}"


def tie_breaker_state(site, node):
    return str(site.holder(node, "arbiter").get("state", ""))


@scenario
def test_isolated_host_resets_itself_and_its_group_fails_over(tmp_path):
    site = VirtualSite(tmp_path, NODES, quorum=QUORUM).boot()
    boot = site.status("n1")["nodes"]["n1"]["boot_id"]
    survivor = site.pid("n2")
    site.lab.cut("n1")
    site.until("n2 has the group", lambda: site.owner("n2") == "n2", 60)
    site.lab.heal()
    site.lab.wait_booted("n1", 60)
    site.until(
        "n1 has booted again and is in the cluster",
        lambda: site.status("n2").get("nodes", {}).get("n1", {}).get("boot_id", "") not in ("", boot),
        60,
    )
    site.until("n1 sees the group on n2", lambda: site.owner("n1") == "n2", 60)
    assert site.pid("n2") == survivor


@scenario
def test_split_brain_ends_with_one_owner_after_the_network_heals(tmp_path):
    """Both nodes reach the gateway but not each other, so both continue. Afterwards one of them loses."""
    site = VirtualSite(tmp_path, NODES, quorum=QUORUM).boot()
    site.cluster.invariants.waived.add("I1")  # a ping target cannot prevent this split brain
    site.lab.cut("n1", None, "n2")
    site.until("n2 leads alone", lambda: site.status("n2").get("leader") == "n2", 60)
    site.until("n1 leads alone", lambda: "votes in place of n2" in tie_breaker_state(site, "n1"), 60)
    site.until("n2 has decided about the group", lambda: site.said("NODE-DOWN", "n2"), 60)
    site.lab.heal()
    site.until("n2 loses the split brain", lambda: site.said("GAVE-WAY", "n2"), 60)
    site.until(
        "both nodes agree on the leader",
        lambda: (
            site.all_vote("n1")
            and site.status("n1").get("leader") == site.status("n2").get("leader") == "n1"
            and site.quorum("n2").get("this_node", {}).get("votes")
        ),
        90,
    )
    if site.said("DOUBLE-OWNER", "n1"):
        site.until("the group waits for an operator", lambda: site.status("n2")["groups"]["tcp"]["wanted"] == "offline")
        site.sh("n2", "sundog group online tcp")
    site.until("both nodes agree on the owner", lambda: site.owner("n1") == site.owner("n2") is not None, 60)
    assert site.lab.path("n2", "/var/sundog/ledger.forked").exists()


@scenario
def test_host_without_its_peer_and_the_witness_starts_nothing(tmp_path):
    site = VirtualSite(tmp_path, NODES, quorum=WITNESS).boot()
    witness = site.cluster.device("w1")
    witness.error = "Connection refused"
    site.until("the loss is in the journal", lambda: site.said("HOLDER-FAILED"))
    assert site.owner("n2") == "n1", "the nodes continue without the witness"
    site.lab.kill("n1")
    site.until("n2 has no lease", lambda: not site.status("n2").get("lease_s"))
    assert site.owner("n2") != "n2" and not site.has_address("n2")
    witness.error = ""
    site.until("the group is online on n2", lambda: site.owner("n2") == "n2", 60)
    # n2 ran no group, so it had no reason to reset itself.
    assert site.lab.init_pids()["n2"] == site.inits["n2"]
