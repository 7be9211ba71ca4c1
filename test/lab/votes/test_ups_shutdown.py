"""A UPS shuts down both nodes and the witness, while the owner needs longer than a lease to stop its group."""

import time
from pathlib import Path

import pytest

from lab.reusable_site import LabCache, ReusableSite
from lab.witness_site import NODES, WitnessProcess, third_site
from sundog.config.model import NEW_CLUSTER_TIMEOUT_S

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600), pytest.mark.xdist_group("ups")]

NET = 188
TIMEOUT_S = int(NEW_CLUSTER_TIMEOUT_S)
WITNESS = f"10.{NET}.9.9"
STOPPED = "/var/tmp/stopped"


def with_slow_stop(folder: Path) -> Path:
    quorum = f"quorum: {{holders: {{w1: {{type: witness, address: {WITNESS}}}}}}}"
    file = third_site(folder, "ups", NET, quorum, TIMEOUT_S)
    config = folder / "cluster.yaml"
    start = "start: /usr/bin/sleep 100000 &"
    config.write_text(config.read_text().replace(start, f"{start}, stop: '/usr/bin/sleep 30; touch {STOPPED}'"))
    return file


class UpsSite(ReusableSite):
    def prepare(self) -> None:
        self.witness = WitnessProcess(self.lab, self.folder, WITNESS)
        self.witness.start()

    def end(self) -> None:
        self.witness.stop()

    def power_on(self) -> None:
        self.witness.start()
        for node in reversed(NODES):
            self.lab.boot(node)
            self.lab.wait_booted(node, 120)
            self.start(node)
        self.until("the group is online", lambda: self.owner("n1"), 120)

    def has_finished_stop(self) -> bool:
        return bool(self.sh("n1", f"rm {STOPPED} && echo yes", check=False))


def test_both_nodes_stop_in_order_and_the_next_boot_starts_the_group(keeper: LabCache) -> None:
    site = keeper.site(with_slow_stop, UpsSite)
    site.sh("n1", f"rm -f {STOPPED}")
    for node in NODES:
        site.sh(node, "init 5", check=False)
    time.sleep(5)  # the delay of the witness's host
    site.witness.stop()
    site.until("both nodes are off", lambda: not site.lab.init_pids().keys() & set(NODES), 120)
    site.power_on()
    assert site.has_finished_stop() and not site.said("HOST-WAS-RESET", "n1")


def test_owner_that_loses_its_lease_during_the_stop_stays_off(keeper: LabCache) -> None:
    site = keeper.site(with_slow_stop, UpsSite)
    site.sh("n1", f"rm -f {STOPPED}")
    site.witness.stop()
    site.lab.kill("n2")
    site.sh("n1", "init 5", check=False)
    site.until("n1 is off", lambda: "n1" not in site.lab.init_pids(), 60)
    time.sleep(5)  # no boot is expected, so there is no event to wait for
    assert "n1" not in site.lab.init_pids()
    site.power_on()
    assert not site.has_finished_stop() and site.said("HOST-WAS-RESET", "n1")
