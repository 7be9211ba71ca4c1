"""`node add` and `node remove` either succeed completely, as one version, or are refused without any change."""

import json

import pytest

from virtual.site import NET, VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
WITHIN_S = 90
ADD = f"node add n4 --address 10.{NET}.0.4 --address 192.168.{NET}.4"
FENCE = f"fence: {json.dumps({node: [{'type': 'manual'}] for node in NODES})}"


def sundog(site, node, words):
    return json.loads(site.run(node, f"sundog {words} --json").out)


def wait_until_active(site, version, *nodes):
    site.until(
        f"configuration {version} is active",
        lambda: all(site.control(node).ask(op="versions", here=True)["here"] == version for node in nodes),
        WITHIN_S,
    )


def history(site, node):
    return list(sundog(site, node, "rollback --list")["versions"])


def apply_padded(site, size):
    text = site.configuration("n1")
    file = site.folder / "new.yaml"
    file.write_text(text + "#" * (size - len(text) - 1) + "\n")
    wait_until_active(site, sundog(site, "n1", f"apply {file} --no-check")["version"], *NODES)


@scenario
def test_every_node_boots_with_whatever_node_add_has_accepted(tmp_path):
    site = VirtualSite(tmp_path, NODES, more=FENCE, timeout_s=5).boot()
    apply_padded(site, 256 << 10)
    wait_until_active(site, sundog(site, "n1", ADD)["version"], *NODES)
    standby = "n2" if site.owner("n1") == "n3" else "n3"
    site.lab.kill(standby)
    site.lab.boot(standby)
    site.lab.wait_booted(standby, WITHIN_S)
    site.until("the node is back", lambda: site.status(standby).get("lease_s"), WITHIN_S)


@scenario
def test_a_dead_node_is_removed_only_once_it_is_fenced_and_rollback_brings_it_back(tmp_path):
    site = VirtualSite(tmp_path, NODES, more=FENCE, timeout_s=5).boot()
    site.bring("n3", "n1", WITHIN_S)
    before = site.configuration("n1")
    site.lab.kill("n3")
    site.until("the group waits", lambda: "waits for fencing" in site.status("n1")["groups"]["tcp"]["why"], WITHIN_S)
    for _ in range(2):
        refused = sundog(site, "n1", "node remove n3")
        assert not refused["ok"] and "sundog fence confirm n3" in refused["remedy"]
        assert site.status("n1")["config_version"] == 1 and site.control("n1").quorum()["holders"]["n3"]["votes"]

    site.until(
        "the fence confirmation is accepted", lambda: sundog(site, "n1", "fence confirm n3 --yes")["ok"], WITHIN_S
    )
    removed = sundog(site, "n1", "node remove n3 --comment burnt")
    assert removed["version"] == 2 and any("no_tie_breaker: accept" in text for text in removed["warnings"])
    wait_until_active(site, 2, "n1", "n2")
    assert "there is no node n3" in sundog(site, "n1", "node remove n3")["error"]
    site.until("both nodes list the same versions", lambda: history(site, "n1") == history(site, "n2"), WITHIN_S)
    listed = history(site, "n1")
    assert [(one["version"], one["author"][-4:], one["comment"]) for one in listed] == [
        (1, "", ""),
        (2, "root", "burnt"),
    ]

    assert sundog(site, "n2", "rollback")["restored"] == 1
    wait_until_active(site, 3, "n1", "n2")
    assert site.configuration("n1") == before


@scenario
def test_rollback_undoes_the_whole_removal_of_a_node_that_ran_a_group(tmp_path):
    site = VirtualSite(tmp_path, NODES, more=FENCE, timeout_s=5).boot()
    site.bring("n3", "n1", WITHIN_S)
    before = site.configuration("n1")
    wait_until_active(site, sundog(site, "n1", "node remove n3")["version"], "n1", "n2")
    wait_until_active(site, sundog(site, "n1", "rollback")["version"], "n1", "n2")
    assert site.configuration("n1") == before
    assert [one["version"] for one in history(site, "n1")] == [1, 2, 3]
    site.until("n3 votes again", lambda: site.control("n1").quorum()["holders"]["n3"]["votes"], WITHIN_S)
    site.until_fit("n3", "n1", WITHIN_S)
