"""A disabled coordinator of a two-node cluster waits for a process that uses its pool, and no host is reset."""

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.site import COORDINATOR, RESTARTS_WITHIN_S, layout
from lab.tasks.no_reset_site import NET, NoResetSite, boot_site

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("stopping-two")]

DISK = "c0t5d0s6"
QUORUM = f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}}}"
NODES = ("n1", "n2")


@pytest.fixture
def two(tmp_path: Path) -> Iterator[NoResetSite]:
    disks = {DISK: {"size": "2M"}, "c0t1d0s0": {"size": "64M"}}
    file = layout(
        tmp_path,
        "end2",
        NET,
        NODES,
        quorum=QUORUM,
        disks=disks,
        server="zpool, pool: tank",
        timeout_s=RESTARTS_WITHIN_S,
    )
    for site in boot_site(file, NODES):
        site.sh("n1", "zpool create tank c0t1d0s0 && zpool export tank")
        yield site


def test_coordinator_shutdown_waits_for_a_blocking_process_unless_it_is_enabled_again(two: NoResetSite) -> None:
    two.begin()
    owner = two.owner("n1") or ""
    user = two.lab.popen(owner, ["/bin/sh", "-c", "cd /tank && echo inside && exec sleep 1000"], stdout=subprocess.PIPE)
    try:
        assert user.stdout.readline() == b"inside\n"
        two.sh(owner, f"svcadm disable {COORDINATOR}")
        two.until(
            "the status names the blocking process",
            lambda: "/tank" in two.status(owner).get("host", {}).get("coordinator", ""),
        )
        ending = two.pid(owner)
        two.sh(owner, f"svcadm enable {COORDINATOR}")
        two.until(
            "a new coordinator has a lease",
            lambda: (
                (now := two.status(owner)).get("lease_s")
                and "/tank" not in now["host"].get("coordinator", "")
                and two.pid(owner) not in ("", ending)
            ),
        )
        assert two.owner(owner) == owner
        two.sh(owner, f"svcadm disable {COORDINATOR}")
        two.until(
            "the shutdown waits again", lambda: "/tank" in two.status(owner).get("host", {}).get("coordinator", "")
        )
    finally:
        user.kill()
        user.wait()
        user.stdout.close()
    two.until("the coordinator has ended", lambda: two.has_ended(owner))
    other = next(node for node in two.nodes if node != owner)
    two.until("the other host has the group", lambda: two.owner(other) == other)
    assert two.lab.init_pids() == two.inits
