"""The owner's traffic is dropped while its link stays up. Real pings and a real quorum disk carry the evidence.

test/unit/daemon/reachability has the policy.
"""

import json
import logging
import time

import pytest

from lab.site import Site, layout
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
  n1: {addresses: [192.168.93.1, 'fd00:93::1']}
  n2: {addresses: [192.168.93.2, 'fd00:93::2']}
links:
  private: {type: lan, network: 192.168.93.0/24}
networks: {public: 'fd00:93::/64'}
groups:
  tcp:
    nodes: [n1, n2]
    resources:
      ip: {type: floating-ip, address: 'fd00:93::100/64'}
"""


def until_both_reach(site: Site, router: str) -> None:
    def has_answered(node: str) -> bool:
        return router in site.sh(node, "cat /var/sundog/neighbours", check=False).split()

    site.until("the router has answered both nodes", lambda: all(map(has_answered, PAIR)), 90)


def test_ipv6_pair_without_public_heartbeats_fails_over(tmp_path):
    path = layout(tmp_path, "cut", 93, PAIR)
    (tmp_path / "cluster.yaml").write_text(PRIVATE_HEARTBEATS)
    plan = json.loads(path.read_text())
    plan["networks"].update(public={"subnet": "fd00:93::/64"}, office={"subnet": "fd00:94::/64"})
    for number, node in enumerate(PAIR, 1):
        plan["nodes"][node]["addresses"]["public"] = f"fd00:93::{number}/64"
    plan["routers"] = {"gate": {"addresses": {"public": "fd00:93::254/64", "office": "fd00:94::254/64"}}}
    path.write_text(json.dumps(plan))
    with Lab.up(path) as lab:
        site = Site(lab, PAIR)
        router = "fe80::254"  # as after a router advertisement
        lab.exec("gate", ["ip", "address", "add", f"{router}/64", "dev", "net0", "nodad"])
        for node in PAIR:
            lab.wait_booted(node, 120)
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
