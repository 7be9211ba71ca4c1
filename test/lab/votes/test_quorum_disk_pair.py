"""Two hosts and a quorum disk: a host that resumes after its lease has expired, and a change of the key.

test_fault_matrix.py covers a partition between them.
"""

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


def test_the_key_is_changed_while_all_coordinators_are_disabled(site: ReusableSite) -> None:
    for node in NODES:
        site.sh(node, f"svcadm disable -s {COORDINATOR}; yes new | head -c 32 | base64 > /etc/sundog/key")
    # Votes under another key are first monitored for activity, and only then overwritten.
    site.lab.exec("n2", ["sundog", "quorum", "init-disk", "/dev/rdsk/c0t5d0s6", "--force", "sundog"], timeout=60)
    site.start()
    site.until("the group is online again", lambda: site.owner("n1") and site.owner("n1") == site.owner("n2"))
    site.until("the quorum disk votes again", lambda: site.holder("n1", "disk1").get("state") == "answers")
    assert "disk1 disk answers" in site.sh("n1", "sundog quorum status | awk '{print $1, $2, $NF}'")
