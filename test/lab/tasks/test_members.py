"""A client misses no response while a third node is added and removed and coordinators are restarted."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.client import start_polling, stop_polling
from lab.site import RESTARTS_WITHIN_S, Site, layout
from sundog.config.membership_edits import without_node
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]

NET = 98
PORT = 8000


@pytest.fixture
def two(tmp_path: Path) -> Iterator[Site]:
    """Yield three hosts, two of which are in the cluster."""
    server = f"exec, start: /usr/bin/python3 -m http.server {PORT} &"
    place = layout(tmp_path, "third", NET, ("n1", "n2", "n3"), server=server, timeout_s=RESTARTS_WITHIN_S)
    file = tmp_path / "cluster.yaml"
    file.write_text(without_node(file.read_text(), "n3"))
    with Lab.up(place) as lab:
        for node in ("n1", "n2", "n3"):
            lab.wait_booted(node, 60)
        site = Site(lab, ("n1", "n2"))
        site.start()
        site.until("the group is online on n1", lambda: site.owner("n2") == "n1", 60)
        yield site


def has_vote(site: Site, node: str) -> bool:
    return site.control("n1").quorum()["holders"].get(node, {}).get("votes") is True


def restart(site: Site, node: str) -> None:
    """Restart the coordinator as an upgrade does, and wait for its lease, so that no lease has to span two restarts."""
    before = site.pid(node)
    site.sh(node, "svcadm restart sundog/coordinator")
    site.until(
        f"another coordinator runs on {node}",
        lambda: site.pid(node) not in ("", before) and bool(site.status(node).get("lease_s")),
    )


def test_client_misses_no_response_while_nodes_change_and_coordinators_restart(two: Site) -> None:
    client = start_polling(two.lab, "n2", f"10.{NET}.0.100", PORT)
    output = two.sh("n2", f"sundog node add n3 --address 10.{NET}.0.3 --address 192.168.{NET}.3")
    assert "nodes added: n3" in output and "next: copy" in output
    two.sh("n3", f"cat > /etc/sundog/cluster.yaml <<'END'\n{two.sh('n2', 'cat /etc/sundog/cluster.yaml')}END\n")
    two.start("n3")
    two.until("n3 votes", lambda: has_vote(two, "n3"))
    assert json.loads(two.sh("n1", "sundog quorum status --json"))["holders"]["n3"]["votes"] is True
    two.until("n3 is up", lambda: two.status("n1")["nodes"]["n3"]["state"] == "up")
    output = two.sh("n1", "sundog node remove n3")
    assert "nodes removed: n3" in output
    two.until("n2 shows the removal", lambda: set(two.status("n2")["nodes"]) == {"n1", "n2"})
    two.until(
        "n3 logs its removal", lambda: "not among its nodes" in two.lab.path("n3", "/var/sundog/journal").read_text()
    )
    assert "not among its nodes" in two.sh("n3", "sundog log --local")
    assert "is suspended" in two.sh("n1", "sundog suspend --for 1h --reason upgrade")
    for node in ("n2", "n1"):
        restart(two, node)
    assert "upgrade" in two.sh("n2", "sundog status")
    two.sh("n2", "sundog resume")
    assert stop_polling(client) == "" and two.owner("n2") == "n1"
    assert "n1 is empty" in two.sh("n1", "sundog node drain n1 --reason patching")
    two.until_owner("n2", "n2")
    assert "nodes removed: n1" in two.sh("n2", "sundog node remove n1")
    two.until(
        "n2 continues alone", lambda: list(two.status("n2")["nodes"]) == ["n2"] and two.status("n2").get("lease_s")
    )
