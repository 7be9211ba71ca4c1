"""After an upgrade, the leader writes `access: all` for the shares that had no access list."""

import json

import pytest

from sundog.core.ledger import formats
from sundog.daemon import main
from sundog.errors import ConfigProblem
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow
NODES = ("n1", "n2")
FILES = "  files: {nodes: [n1, n2], resources: {share: {type: nfs-share, path: /srv}}}  # for the office"


@scenario
def test_stored_share_gets_the_key_and_keeps_running(tmp_path, monkeypatch):
    site = VirtualSite(tmp_path, NODES, more=FILES)
    with monkeypatch.context() as release:
        release.setattr(formats, "SHOWN", {**formats.SHOWN, "/format": str(formats.EIGHTH)})
        release.setattr(formats, "NEWEST", formats.EIGHTH)
        release.setattr(main, "require_access_lists", lambda cluster: None)
        site.boot()
        site.until("the share is online", lambda: site["n1"].resource("files", "share").is_active)
        assert "access" not in site.configuration("n1")
    for node in reversed(NODES):
        site[node].kill()
        site.until("the coordinator has ended", lambda node=node: not site.status(node))
        site.until("the node is back", lambda node=node: site.status(node).get("lease_s"))
    for node in NODES:
        site.until("the key is there", lambda node=node: "access: all}}}  # for the" in site.configuration(node), 90)
    assert site["n1"].resource("files", "share").is_active
    assert not any(site.said("GROUP-STOPPING", node) or site[node].resets for node in NODES)


@scenario
def test_new_cluster_does_not_start_with_such_a_share(tmp_path):
    site = VirtualSite(tmp_path, NODES, more=FILES)
    with pytest.raises(ConfigProblem, match="files.share"):
        site.lab.boot("n1")


@scenario
def test_cluster_can_be_changed_while_a_dead_node_holds_the_key_back(tmp_path, monkeypatch):
    site = VirtualSite(tmp_path, (*NODES, "n3"), more=FILES)
    with monkeypatch.context() as release:
        release.setattr(formats, "SHOWN", {**formats.SHOWN, "/format": str(formats.EIGHTH)})
        release.setattr(formats, "NEWEST", formats.EIGHTH)
        release.setattr(main, "require_access_lists", lambda cluster: None)
        site.boot()
        site.until("the share is online", lambda: site["n1"].resource("files", "share").is_active)
        site.lab.kill("n3")
    for node in reversed(NODES):
        site[node].kill()
        site.until("the coordinator has ended", lambda node=node: not site.status(node))
        site.until("the node is back", lambda node=node: site.status(node).get("lease_s"), 90)
    site.until("n3 is down", lambda: site.status("n1")["nodes"]["n3"]["state"] == "down", 90)

    file = site.folder / "new.yaml"
    for text, is_accepted in (("path: /other", False), ("path: /srv ", True)):
        file.write_text(site.configuration("n1").replace("path: /srv", text))
        reply = json.loads(site.run("n1", f"sundog apply {file} --yes --no-check --json").out)
        assert reply["ok"] == is_accepted, reply
    site.until("n1 has the change", lambda: "path: /srv }" in site.configuration("n1"), 90)
    reply = json.loads(site.run("n1", "sundog node remove n3 --json").out)
    assert reply["ok"], reply
    site.until("the key is there", lambda: "access: all" in site.configuration("n1"), 120)
