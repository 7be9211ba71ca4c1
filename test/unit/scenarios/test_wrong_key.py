"""A node with another key stays out of the cluster."""

import shutil
from functools import partial

import pytest

from lab.site import RESTARTS_WITHIN_S
from virtual import threads
from virtual.cluster import KEY
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
QUORUM = """quorum:
  holders:
    disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}
"""
ANOTHER_KEY = "B" + KEY[1:]


def assert_stays_out(site, node):
    """Check for three timeouts that the node has no leader, no lease and not the group's address."""
    for _ in range(45):
        status = site.until(f"{node} answers", partial(site.status, node))
        assert not status["leader"] and not status["lease_s"]
        assert not site.has_address(node)
        threads.sleep(0.2)


@pytest.mark.parametrize("is_erased", [False, True], ids=["knows-the-ledger", "installed-anew"])
@scenario
def test_node_with_another_key_gets_no_vote_from_the_quorum_disk(tmp_path, is_erased):
    """Otherwise the disk would give each node its second vote, and both would have quorum."""
    site = VirtualSite(tmp_path, NODES[:2], quorum=QUORUM).boot()
    site.disable("n2")
    site.set_key("n2", ANOTHER_KEY)
    if is_erased:
        shutil.rmtree(site["n2"].paths.var)
        site.lab.path("n2", "/var/run/sundog/incarnation").unlink()
    site.start("n2")
    site.until("the quorum disk refuses n2", lambda: site.said("HOLDER-REFUSED", "n2"))
    entry = [line for line in site.sh("n2", "sundog log --local -n 50").splitlines() if "HOLDER-REFUSED" in line][-1]
    assert "another key" in entry and "same key_file" in entry and "sundog quorum init-disk" in entry
    assert_stays_out(site, "n2")
    assert site.owner("n1") == "n1" and site.status("n1")["lease_s"]
    site.lab.kill("n1")
    assert_stays_out(site, "n2")
    site.lab.boot("n1")
    site.lab.wait_booted("n1", 60)
    site.until("n1 has its group again by its own vote and the quorum disk's", lambda: site.owner("n1") == "n1")
    assert_stays_out(site, "n2")
    site.disable("n2")
    site.set_key("n2", KEY)
    site.start("n2")
    site.until("n2 is in the cluster", lambda: site.owner("n2") == "n1" and site.status("n2").get("lease_s"))


@scenario
def test_node_with_another_key_is_excluded_and_its_frames_are_counted(tmp_path):
    site = VirtualSite(tmp_path, NODES, timeout_s=RESTARTS_WITHIN_S).boot()
    site.disable("n3")
    site.set_key("n3", ANOTHER_KEY)
    site.start("n3")
    site.until("n1 counts the dropped frames of n3", lambda: site.status("n1")["counters"]["dropped"].get("key"))
    assert "WRONG-KEY" in site.sh("n1", "sundog log --local")
    site.until("n3 is out", lambda: site.status("n1")["nodes"]["n3"]["state"] == "out")
    site.disable("n3")
