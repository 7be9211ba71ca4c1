"""A disk that pauses blocks only the threads that use it, although a fork on illumos would wait for them."""

import contextlib
import time
from pathlib import Path

import pytest

from lab.exhaustion import command_line, processes
from lab.reusable_site import LabCache, ReusableSite
from lab.site import RESTARTS_WITHIN_S, layout

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300), pytest.mark.xdist_group("paused-disk")]

NODES = ("n1", "n2")
VOTE_DISK = "c0t5d0s6"
DATA_DISK = "c0t1d0s0"
VAR_DISK = "c0t2d0s0"
PAUSE_S = 20.0
#: Each health check of the server adds a line.
CHECKS = "/tmp/checks"
SERVER = f"exec, start: '/usr/bin/sleep 100000 &', probe: '/bin/echo >> {CHECKS}', watch: {{every: 1s}}"
#: A check that reads DATA_DISK in a thread of the monitor. The root disk may hang for longer than a lease.
MORE = f"""monitors:
  stuck: {{type: http, url: 'http://127.0.0.1:1/', user: monitor, password_file: /dev/rdsk/{DATA_DISK}, every: 1s}}
protection: {{root_disk: {{action: reset, within: 30s}}}}"""


def write_lab_files(folder: Path) -> Path:
    disks = {name: {"size": "8M", "faults": True} for name in (VOTE_DISK, DATA_DISK)}
    disks[VAR_DISK] = {"size": "64M", "faults": True}
    return layout(
        folder,
        "pause",
        83,
        NODES,
        server=SERVER,
        timeout_s=RESTARTS_WITHIN_S,
        disks=disks,
        more=MORE,
        quorum=f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{VOTE_DISK}}}}}}}",
        links=(f"disk1: {{type: disk, device: /dev/rdsk/{VOTE_DISK}}}",),
    )


class PausingSite(ReusableSite):
    """A site where /var/sundog of n1 is on a disk that can hang."""

    def prepare(self) -> None:
        self.lab.exec("n1", ["zpool", "create", "-f", "-m", "/var/sundog", "vartank", f"/dev/dsk/{VAR_DISK}"])

    def waits_for_disk(self, node: str, module: str) -> bool:
        """Return whether a thread of that daemon is blocked in disk I/O."""
        with contextlib.suppress(OSError):  # a process or thread has just ended
            return any(
                wait.read_text() == "request_wait_answer"
                for pid in processes(self.lab, node)
                if module in command_line(pid)
                for wait in Path(f"/proc/{pid}/task").glob("*/wchan")
            )
        return False


@pytest.fixture
def site(keeper: LabCache) -> PausingSite:
    return keeper.site(write_lab_files, PausingSite)


def test_no_host_is_reset_when_the_quorum_disk_pauses_for_20_s(site: PausingSite) -> None:
    epoch = site.status("n1")["groups"]["tcp"]["epoch"]
    try:
        for node in NODES:
            site.lab.disk(node, VOTE_DISK, "hang")
        time.sleep(PAUSE_S)  # no event is expected, so there is none to wait for
        assert site.lab.init_pids() == site.inits
        assert all(site.status(node).get("lease_s") for node in NODES)
    finally:
        for node in NODES:
            site.lab.disk(node, VOTE_DISK, "ok")
    site.until("the disk votes again", lambda: site.all_vote("n1"), 60)
    assert (site.owner("n2"), site.status("n1")["groups"]["tcp"]["epoch"]) == ("n1", epoch)
    assert site.lab.init_pids() == site.inits


def test_a_health_check_that_hangs_in_the_kernel_does_not_stop_the_others(site: PausingSite) -> None:
    def checks() -> int:
        return len(site.sh("n1", f"cat {CHECKS}", check=False))

    site.lab.disk("n1", DATA_DISK, "hang")
    try:
        site.until("a check hangs", lambda: site.waits_for_disk("n1", "sundog.monitord"), 60)
        before = checks()
        site.until("the server is checked three more times", lambda: checks() >= before + 3, 40)
        assert site.waits_for_disk("n1", "sundog.monitord")
    finally:
        site.lab.disk("n1", DATA_DISK, "ok")


def test_a_root_disk_may_hang_for_longer_than_a_lease_within_its_own_limit(site: PausingSite) -> None:
    site.lab.disk("n1", VAR_DISK, "hang")
    try:
        site.until("the probe hangs", lambda: site.waits_for_disk("n1", "sundog.daemon.start"))
        time.sleep(RESTARTS_WITHIN_S + 3)
        assert site.lab.init_pids() == site.inits
        assert "does not respond" in site.status("n1")["host"]["root_disk"]
    finally:
        site.lab.disk("n1", VAR_DISK, "ok")
    site.until("the disk is healthy again", lambda: site.status("n1")["host"]["root_disk"] == "well")
    assert (site.owner("n2"), site.lab.init_pids()) == ("n1", site.inits)
