"""While the standby is off for maintenance, a pause of the array or the witness does not reset the only server."""

import time
from collections.abc import Callable
from pathlib import Path

import pytest

from lab.reusable_site import LabCache, ReusableSite
from lab.site import layout
from lab.witness_site import NODES, WitnessProcess, third_site
from sundog.config.model import NEW_CLUSTER_TIMEOUT_S

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600), pytest.mark.xdist_group("lone-owner")]

NET = 187
TIMEOUT_S = int(NEW_CLUSTER_TIMEOUT_S)
DISK = "c0t5d0s6"
WITNESS = f"10.{NET}.9.9"


def with_disk(folder: Path) -> Path:
    quorum = f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}}}"
    return layout(folder, "lone", NET, NODES, quorum, disks={DISK: {"size": "8M", "faults": True}}, timeout_s=TIMEOUT_S)


def with_witness(folder: Path) -> Path:
    quorum = f"quorum: {{holders: {{w1: {{type: witness, address: {WITNESS}}}}}}}"
    return third_site(folder, "lonew", NET, quorum, TIMEOUT_S)


class SiteWithWitness(ReusableSite):
    witness_address = WITNESS

    def prepare(self) -> None:
        self.witness = WitnessProcess(self.lab, self.folder, self.witness_address)
        self.witness.start()

    def end(self) -> None:
        self.witness.stop()


def outlast_pause(site: ReusableSite, begin: Callable[[], object], end: Callable[[], object], pause_s: float) -> None:
    """Shut n2 down, pause the quorum device, and check that n1 serves until n2 is back."""
    server = site.sh("n1", "pgrep -x sleep")
    site.sh("n2", "init 5", check=False)
    site.until("n2 is off", lambda: not site.lab.init_pids().get("n2"), 120)
    begin()
    try:
        time.sleep(pause_s)  # no event is expected, so there is none to wait for
    finally:
        end()
    site.until("n1 has a new long lease", lambda: (site.status("n1").get("lease_s") or 0) > 60)
    assert site.said("LEADER-LOST", "n1") or site.said("LEADER-ELECTED", "n1"), "the pause did not cost the quorum"
    assert "n1 has a long lease" in site.sh("n1", "sundog status || :")
    site.lab.boot("n2")
    site.lab.wait_booted("n2", 120)
    site.until("n2 has joined", lambda: site.status("n2").get("lease_s"), 120)
    site.until("the wait is short again", lambda: site.status("n1")["timeouts"]["wait_s"] == TIMEOUT_S, TIMEOUT_S)
    assert not site.was_reset("n1") and site.has_address("n1")
    assert site.sh("n1", "pgrep -x sleep") == server


def test_only_server_outlasts_an_array_that_hangs_for_45_s(keeper: LabCache) -> None:
    site = keeper.site(with_disk, ReusableSite)
    outlast_pause(site, lambda: site.lab.disk("n1", DISK, "hang"), lambda: site.lab.disk("n1", DISK, "ok"), 45)


def test_only_server_outlasts_a_witness_that_is_away_for_60_s(keeper: LabCache) -> None:
    site = keeper.site(with_witness, SiteWithWitness)
    outlast_pause(site, site.witness.stop, site.witness.start, 60)
