"""No host is reset when both coordinators of a two-node cluster are disabled, with each kind of tie-breaker."""

import json
import subprocess
from typing import Iterator

import pytest

from lab.site import COORDINATOR, RESTARTS_WITHIN_S
from lab.tasks.no_reset_site import NET, NoResetSite, boot_site
from lab.witness_site import WitnessProcess, third_site

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("stopping-two")]

DISK = "c0t5d0s6"
QUORUM = {
    "nothing": "",
    "a disk": f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}}}\n",
    "a witness": f"quorum: {{holders: {{w1: {{type: witness, address: 10.{NET}.9.9}}}}}}\n",
}


@pytest.fixture(scope="module")
def two(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NoResetSite]:
    folder = tmp_path_factory.mktemp("two")
    file = third_site(folder, "end2", NET, "")
    plan = json.loads(file.read_text())
    plan["disks"] = {DISK: {"size": "2M"}, "c0t1d0s0": {"size": "64M"}}
    file.write_text(json.dumps(plan))
    config = folder / "cluster.yaml"
    text = config.read_text().replace("exec, start: /usr/bin/sleep 100000 &", "zpool, pool: tank")
    config.write_text(text.replace("timeout: 3s", f"timeout: {RESTARTS_WITHIN_S}s"))
    for site in boot_site(file, ("n1", "n2")):
        site.sh("n1", "zpool create tank c0t1d0s0 && zpool export tank")
        witness = WitnessProcess(site.lab, folder, f"10.{NET}.9.9")
        try:
            witness.start()
            yield site
        finally:
            witness.stop()


@pytest.mark.parametrize("third", list(QUORUM))
def test_two_coordinators_are_disabled_in_turn_with_each_tie_breaker(two: NoResetSite, third: str) -> None:
    """Without a tie-breaker, the last node continues alone."""
    for node in two.nodes:
        two.sh(node, "rm -rf /var/sundog /var/run/sundog/incarnation")
        two.sh(
            node,
            f"cd /etc/sundog && sed '/^quorum:/d' cluster.yaml > c && echo '{QUORUM[third]}' >> c && mv c cluster.yaml",
        )
    two.begin()
    two.one_after_the_other()


@pytest.mark.spoils_lab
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
