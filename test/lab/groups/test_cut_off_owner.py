"""The owner's public traffic is dropped while its link stays up, and a client behind the router is served again."""

import ipaddress
import json
import logging
import time

import pytest

from lab.example import Example
from lab.order_client import OrderClient
from lab.site import Site, layout
from lab.two_sites import two_sites
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

LOG = logging.getLogger(__name__)
PAIR = ("n1", "n2")
DISK = "c0t5d0s6"
PRIVATE_HEARTBEATS = """
cluster: site
key_file: /etc/sundog/key
timing: {timeout: 10s}
nodes:
  n1: {addresses: [192.168.93.1, 'PUBLIC1']}
  n2: {addresses: [192.168.93.2, 'PUBLIC2']}
links:
  private: {type: lan, network: 192.168.93.0/24}
networks: {public: 'SUBNET'}
groups:
  tcp:
    nodes: [n1, n2]
    resources:
      ip: {type: floating-ip, address: 'PUBLIC100/PREFIX'}
"""


def until_both_reach(site: Site, router: str) -> None:
    def has_answered(node: str) -> bool:
        return router in site.sh(node, "cat /var/sundog/neighbours", check=False).split()

    site.until("the router has answered both nodes", lambda: all(map(has_answered, PAIR)), 90)


def test_database_of_the_example_two_sites_fails_over(tmp_path):
    with two_sites(Example("two-sites"), tmp_path, "cut") as site, OrderClient(site.lab, "office").writing() as client:
        site.until_copied("n1", "n2", "n3")
        site.until_served(client, "n1")
        until_both_reach(site, "10.0.0.254")
        boots = site.lab.init_pids()

        site.lab.cut("n1", "east")
        cut_at = time.time()
        site.until_served(client, "n2")
        downtime_s = next(commit.acknowledged_at for commit in client.commits if commit.sent_at > cut_at) - cut_at

        def find_incidents() -> list[dict]:
            incidents = site.ask("n2", op="incidents")["incidents"]
            # The figure is a lower bound until the first checks on n2 have passed.
            measured = [one for one in incidents if one["ended"] and not any(g["at_least"] for g in one["groups"])]
            return [one for one in measured if "cut off from network 10.0.0.0/24" in one["cause"]]

        (incident,) = site.until("an incident has the cause and the downtime", find_incidents)
        recorded_s = incident["groups"][0]["away_s"]
        LOG.info(f"downtime: {downtime_s:.1f} s for the client, {recorded_s} s recorded")
        assert downtime_s < 60
        assert recorded_s == pytest.approx(downtime_s, abs=6)
        assert not site.find_missing(client, "n2")

        site.until_copied("n2", "n3")
        site.lab.heal()
        site.until_fit("n1", "n2", 60)
        site.until_copied("n2", "n1", "n3")
        assert site.lab.init_pids() == boots


@pytest.mark.parametrize(
    ("public", "office", "prefix"), [("10.93.0.", "10.93.1.", 24), ("fd00:93::", "fd00:94::", 64)], ids=["ipv4", "ipv6"]
)
def test_pair_without_public_heartbeats_fails_over(tmp_path, public, office, prefix):
    path = layout(tmp_path, "cut", 93, PAIR)
    subnet = str(ipaddress.ip_network(f"{public}0/{prefix}"))
    source = PRIVATE_HEARTBEATS.replace("PUBLIC", public).replace("PREFIX", str(prefix)).replace("SUBNET", subnet)
    (tmp_path / "cluster.yaml").write_text(source)
    plan = json.loads(path.read_text())
    plan["networks"].update(public={"subnet": subnet}, office={"subnet": f"{office}0/{prefix}"})
    for number, node in enumerate(PAIR, 1):
        plan["nodes"][node]["addresses"]["public"] = f"{public}{number}/{prefix}"
    plan["routers"] = {"gate": {"addresses": {"public": f"{public}254/{prefix}", "office": f"{office}254/{prefix}"}}}
    path.write_text(json.dumps(plan))
    with Lab.up(path) as lab:
        site = Site(lab, PAIR)
        router = "fe80::254" if ":" in public else f"{public}254"
        if ":" in public:  # as after a router advertisement
            lab.exec("gate", ["ip", "address", "add", f"{router}/64", "dev", "net0", "nodad"])
        for node in PAIR:
            lab.wait_booted(node, 120)
            if ":" in public:
                site.sh(node, f"/usr/sbin/ip -6 route replace default via {router} dev net0")
        site.start()
        site.until("the group runs on n1", lambda: site.owner("n2") == "n1", 120)
        until_both_reach(site, router)

        lab.cut("n1", "public")
        site.until("the group runs on n2", lambda: site.owner("n2") == "n2", 55)
        lab.heal()
        site.until_fit("n1", "n2", 60)


def test_owner_without_any_network_hands_over_through_the_quorum_disk(tmp_path):
    quorum = f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}}}"
    path = layout(tmp_path, "relay", 93, PAIR, quorum, disks={DISK: {"size": "8M"}}, timeout_s=10)
    plan = json.loads(path.read_text())
    plan["networks"]["office"] = {"subnet": "10.93.1.0/24"}
    plan["routers"] = {"gate": {"addresses": {"public": "10.93.0.254/24", "office": "10.93.1.254/24"}}}
    path.write_text(json.dumps(plan))
    with Lab.up(path) as lab:
        site = Site(lab, PAIR)
        for node in PAIR:
            lab.wait_booted(node, 120)
        site.start_led_by_others("n2", 120)
        site.until("the group runs on n1", lambda: site.owner("n2") == "n1", 120)
        until_both_reach(site, "10.93.0.254")
        boots = lab.init_pids()

        lab.cut("n1")
        cut_at = time.monotonic()
        site.until("the group runs on n2", lambda: site.owner("n2") == "n2", 60)
        LOG.info(f"handover: {time.monotonic() - cut_at:.1f} s")
        assert [node for node in PAIR if "10.93.0.100" in site.sh(node, "ipadm show-addr")] == ["n2"]
        server = site.sh("n2", "pgrep -x sleep")

        # Only a grant through the disk can extend the lease, because n1 still leads.
        def read_lease_end() -> float:
            return time.monotonic() + (site.status("n2").get("lease_s") or 0)

        first_end = read_lease_end()
        site.until("n2 has outlasted its first lease", lambda: read_lease_end() > first_end + 15, 30)
        assert site.status("n2")["leader"] == "n1"

        lab.heal()
        site.until_fit("n1", "n2", 60)
        assert site.sh("n2", "pgrep -x sleep") == server
        assert lab.init_pids() == boots
