"""Two hosts and a quorum disk: a host that resumes after its lease has expired, and mismatched keys.

test_fault_matrix.py covers the loss of either host and a partition between them.
"""

import time
from pathlib import Path

import pytest

from lab.reusable_site import LabCache, ReusableSite
from lab.site import COORDINATOR, layout

pytestmark = [pytest.mark.lab, pytest.mark.timeout(180)]

NODES = ("n1", "n2")
QUORUM = """quorum:
  holders:
    disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}
"""


def write_lab_files(folder: Path) -> Path:
    return layout(folder, "pair", 82, NODES, quorum=QUORUM, disks={"c0t5d0s6": {"size": "8M"}})


@pytest.fixture
def site(keeper: LabCache) -> ReusableSite:
    return keeper.site(write_lab_files, ReusableSite)


def test_paused_host_is_reset_when_it_resumes_after_its_lease(site: ReusableSite) -> None:
    site.lab.freeze("n1")
    site.until("the group is online on n2", lambda: site.owner("n2") == "n2")
    site.lab.thaw("n1")
    site.until("n1 was reset", lambda: site.was_reset("n1"))
    site.lab.wait_booted("n1", 60)
    site.until("n1 has rejoined without the group", lambda: site.owner("n1") == "n2")
    assert "10.82.0.100" not in site.sh("n1", "ipadm show-addr")


ANOTHER_KEY = "cp -p /etc/sundog/key /root/key; (umask 077; head -c 32 /dev/urandom | base64 > /etc/sundog/key)"
ERASE_STATE = "rm -rf /var/sundog/* /var/run/sundog/incarnation"


@pytest.mark.timeout(360)
@pytest.mark.parametrize("begun", ["true", ERASE_STATE], ids=["knows-the-ledger", "installed-anew"])
def test_node_with_another_key_gets_no_vote_from_the_quorum_disk(site: ReusableSite, begun: str) -> None:
    """Otherwise the disk would give each node its second vote, and both would have quorum."""
    site.sh("n2", f"svcadm disable -s {COORDINATOR}; {ANOTHER_KEY}; {begun}; svcadm enable {COORDINATOR}")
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
    site.sh("n2", f"svcadm disable -s {COORDINATOR}; cp -p /root/key /etc/sundog/key; svcadm enable {COORDINATOR}")
    site.until("n2 is in the cluster", lambda: site.owner("n2") == "n1" and site.status("n2").get("lease_s"))


def test_the_key_is_changed_while_all_coordinators_are_disabled(site: ReusableSite) -> None:
    for node in NODES:
        site.sh(node, f"svcadm disable -s {COORDINATOR}; yes new | head -c 32 | base64 > /etc/sundog/key")
    # Votes under another key are first monitored for activity, and only then overwritten.
    site.lab.exec("n2", ["sundog", "quorum", "init-disk", "/dev/rdsk/c0t5d0s6", "--force", "sundog"], timeout=60)
    site.start()
    site.until("the group is online again", lambda: site.owner("n1") and site.owner("n1") == site.owner("n2"))
    site.until("the quorum disk votes again", lambda: site.holder("n1", "disk1").get("state") == "answers")
    assert "disk1 disk answers" in site.sh("n1", "sundog quorum status | awk '{print $1, $2, $NF}'")


def assert_stays_out(site: ReusableSite, node: str) -> None:
    """Check for three timeouts that the node has no leader, no lease and not the group's address."""
    until = time.monotonic() + 9
    answers = 0
    while time.monotonic() < until or answers < 3:
        status = site.status(node)
        answers += bool(status)
        assert not status.get("leader") and not status.get("lease_s"), site.told(node)
        assert not site.has_address(node), site.told(node)
        time.sleep(0.2)
