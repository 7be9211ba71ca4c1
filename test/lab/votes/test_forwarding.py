"""Two of three hosts have no network in common, and the third carries their frames and requests."""

import pytest

from lab.site import Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NODES = ("n1", "n2", "n3")


def test_owner_without_its_private_cable_survives_the_loss_of_the_leaders_public_one(tmp_path):
    with Lab.up(layout(tmp_path, "via", 93, NODES, timeout_s=10)) as lab:
        site = Site(lab, NODES)
        for node in NODES:
            lab.wait_booted(node, 180)
        site.start_led_by_others("n3", 180)
        site.until_fit("n3", "n2", 120)
        site.sh("n2", "sundog group move tcp --node n3")
        site.until("the group runs on n3", lambda: site.owner("n2") == "n3", 120)
        leader = site.status("n3")["leader"]
        (forwarder,) = set(NODES) - {leader, "n3"}
        boots = lab.init_pids()
        server = site.sh("n3", "pgrep -x sleep")

        def list_links_to_leader() -> dict[str, str]:
            return dict(site.status("n3")["nodes"][leader]["links"])

        def has_indirect_path(node: str) -> bool:
            return "path-indirect" in [problem["code"] for problem in site.status(node)["problems"]]

        lab.cut("n3", "private")
        site.until("n3 has noticed its cable", lambda: list_links_to_leader()["private"] == "lost", 90)
        lab.cut(leader, "public")
        # A link counts as lost only when it has been silent for longer than a lease lasts.
        expected = {"private": "lost", "public": "lost", f"via:{forwarder}": "up"}
        site.until("n3 hears the leader only indirectly", lambda: list_links_to_leader() == expected, 90)
        for node in NODES:
            site.until(f"{node} names the broken path", lambda node=node: has_indirect_path(node), 60)
            site.until(f"{node} knows that n3 serves", lambda node=node: site.status(node)["groups"]["tcp"]["serving"])
        assert site.status("n3")["leader"] == leader and site.status("n3")["lease_s"]
        site.sh(
            "n3",
            "sed 's/^groups:/recovery: {window: 30m}\\ngroups:/' /etc/sundog/cluster.yaml > /tmp/new.yaml"
            " && sundog apply /tmp/new.yaml",
        )
        assert "window: 30m" in site.sh(leader, "cat /etc/sundog/cluster.yaml")

        lab.heal()
        site.until("the problem has ended", lambda: not any(map(has_indirect_path, NODES)), 90)
        assert lab.init_pids() == boots
        assert site.sh("n3", "pgrep -x sleep") == server
