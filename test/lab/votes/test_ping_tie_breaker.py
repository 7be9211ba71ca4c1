"""Two hosts with a lab client as their ping target (rule 9): a dead peer, and an address that still answers."""

import json
from pathlib import Path

import pytest

from lab.reusable_site import LabCache, ReusableSite
from lab.site import layout

pytestmark = [pytest.mark.lab, pytest.mark.timeout(360)]

NODES = ("n1", "n2")
GATEWAY = "10.93.0.254"
QUORUM = f"quorum: {{arbiter: ping, targets: [{GATEWAY}]}}"


@pytest.fixture
def site(keeper: LabCache) -> ReusableSite:
    return keeper.site(write_lab_files, ReusableSite)


def write_lab_files(folder: Path) -> Path:
    place = layout(folder, "arb", 93, NODES, quorum=QUORUM)
    lab_file = json.loads(place.read_text())
    lab_file["clients"] = {"gateway": {"addresses": {"public": f"{GATEWAY}/24"}}}
    place.write_text(json.dumps(lab_file))
    return place


def with_one_link(folder: Path) -> Path:
    """Write the files of a lab whose public network carries no heartbeat."""
    place = write_lab_files(folder)
    cluster = folder / "cluster.yaml"
    public = "  public:  {type: lan, network: 10.93.0.0/24}\n"
    text = cluster.read_text()
    assert public in text
    cluster.write_text(text.replace(public, "networks: {public: 10.93.0.0/24}\n"))
    return place


def tie_breaker_state(site: ReusableSite, node: str) -> str:
    return str(site.holder(node, "arbiter").get("state", ""))


def test_survivor_continues_with_its_ping_target_and_the_other_node_rejoins(site: ReusableSite) -> None:
    site.until("the tie-breaker stands by", lambda: tie_breaker_state(site, "n2").startswith("stands by:"), 60)
    holders = json.loads(site.sh("n2", "sundog quorum status --json"))["holders"]
    assert set(holders) == {"arbiter", *NODES} and holders["arbiter"]["state"] == f"stands by: {GATEWAY} answers"
    assert f"ping tie-breaker: {GATEWAY} answers; 1 must answer" in site.sh("n2", "sundog status")
    site.lab.kill("n1")
    site.until("n2 has the group", lambda: site.owner("n2") == "n2", 60)
    assert tie_breaker_state(site, "n2") == "votes in place of n1"
    site.lab.boot("n1")
    site.lab.wait_booted("n1", 60)
    site.until("the tie-breaker stands by again", lambda: tie_breaker_state(site, "n2").startswith("stands by"), 60)
    site.until_owner("n1", "n2")


def test_group_does_not_fail_over_while_its_address_still_answers(keeper: LabCache) -> None:
    site = keeper.site(with_one_link, ReusableSite)
    site.lab.cut("n1", "private")
    waits = "10.93.0.100 of tcp still answers on the LAN: n1 may be alive"
    site.until("n2 waits because the address answers", lambda: waits in site.explained("n2"), 60)
    assert waits in site.sh("n2", "sundog explain tcp", check=False)
    site.until("n1 continues too", lambda: tie_breaker_state(site, "n1") == "votes in place of n2", 60)
    site.until("n2 has declared n1 down", lambda: site.said("NODE-DOWN", "n2"), 60)
    assert site.state("n1", "svc:/system/sundog/group:tcp") == "online"
    assert site.state("n2", "svc:/system/sundog/group:tcp") == "disabled"
    site.lab.heal()
    site.until("n2 loses the split brain", lambda: site.said("GAVE-WAY", "n2"), 60)
    site.until("both nodes agree on the owner", lambda: site.owner("n1") == site.owner("n2") == "n1", 90)
    assert not site.said("DOUBLE-OWNER", "n1") and not site.said("GROUP-STARTING", "n2")
