"""A cluster with two sites in a browser: the diagram, the remote copies and the builder."""

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import DESKTOP, PHONE
from sundog.console.builder.membership_edits import change_member
from unit.console.console_server import serve

SOURCE = """\
cluster: shop
site_failover: manual
nodes:
  n1: {addresses: [10.0.0.1], site: east}
  n3: {addresses: [172.16.1.3], site: west, votes: 0}
  n2: {addresses: [10.0.0.2], site: east}
links:
  lan1: {type: lan, network: [10.0.0.0/24, 172.16.1.0/24]}
groups:
  db:
    nodes: [n1, n2, n3]
    manual_nodes: [n3]
    resources:
      data: {type: zfs-replica, dataset: tank/db, max_loss: 1m, standbys: {n3: {every: 30s, max_loss: 5m}}}
      ip: {type: floating-ip, address: {east: 10.0.0.110/24, west: 172.16.1.110/24}}
"""
COPIES = {
    "n1": {"role": "source", "condition": "source", "lag_s": None, "kept": []},
    "n2": {"role": "standby", "condition": "in-step", "lag_s": 0.4, "kept": []},
    "n3": {"role": "standby", "condition": "in-step", "lag_s": 23, "kept": []},
}
REPLICA = {"group": "db", "dataset": "tank/db", "source": "n1", "copies": COPIES}
DRILL = {"running": False, "last": {"outcome": "passed", "ended": 1767225600, "seconds": 12, "skipped": 0, "text": ""}}


@pytest.fixture(scope="module")
def console(tmp_path_factory):
    status = healthy_status("shop", ["n1", "n3", "n2"], ["db"])
    for name, node in status["nodes"].items():
        node["site"] = "west" if name == "n3" else "east"
    status["groups"]["db"].update(replica=REPLICA, drills={"n3": DRILL})
    with fake_coordinator_at(tmp_path_factory.mktemp("sites") / "control", status) as coordinator:
        coordinator.answers.update(
            replicas={"replicas": [REPLICA], "unreached": {}},
            export={"source": SOURCE, "files": {}, "version": 1},
            versions={"versions": [], "version": 1},
        )
        with serve({"shop": [coordinator.server_address]}, tmp_path_factory.mktemp("console")) as served:
            yield served


def test_nodes_are_grouped_by_site_and_remote_copies_show_their_lag_and_drill(window):
    window.go("cluster/shop")
    for site, nodes in (("east", ["n1", "n2"]), ("west", ["n3"])):
        expect(window.main.get_by_role("group", name=f"Site {site}").get_by_role("heading")).to_have_text(nodes)
    expect(window.row("db").get_by_role("cell")).to_contain_text(["west", "n3", "in step", "23 s", "passed"])
    expect(window.row("db")).to_have_count(1)
    for size in (PHONE, DESKTOP):
        window.page.set_viewport_size(size)
        assert window.findings() == []
    window.go("cluster/shop/hosts")
    expect(window.main.get_by_role("table").first.get_by_role("rowheader")).to_contain_text(["n1", "n2", "n3"])


def test_a_copy_that_is_cut_off_shows_its_last_state_and_round(window, monkeypatch):
    old = {"condition": "unknown", "last_condition": "in-step", "last_round": "2026-01-15T12:00:00Z", "lag_s": None}
    monkeypatch.setitem(COPIES, "n3", {**COPIES["n3"], **old})
    window.go("cluster/shop")
    expect(window.row("db")).to_contain_text("unknown (was in step) last round 2026-01-1")


def test_the_builder_edits_and_keeps_the_keys_for_sites(window):
    window.go("cluster/shop/configuration")
    data = "groups.db.resources.data"
    ip = "groups.db.resources.ip"
    window.unfold("groups.db", "groups.db.resources", data, f"{data}.standbys", f"{data}.standbys.n3")
    window.enter(f"{data}.standbys.n3.every", "45s")
    window.unfold(ip, f"{ip}.address")
    window.enter(f"{ip}.address.west", "172.16.1.111/24")
    window.unfold("nodes", "nodes.n3")
    window.enter("Name of nodes.n3", "far")
    edited = SOURCE.replace("30s", "45s").replace("1.110", "1.111").replace("n3", "far")
    expect(window.field("cluster.yaml")).to_have_value(edited)


@pytest.mark.parametrize(("site", "address", "without_vote"), [("east", "10.0.0.4", 1), ("west", "172.16.1.4", 2)])
def test_an_added_node_gets_no_vote_at_a_standby_site(site, address, without_vote):
    changed = change_member({"cluster.yaml": SOURCE}, "node", "n4", {"addresses": [address], "site": site})
    assert changed["source"].count("votes: 0") == without_vote
