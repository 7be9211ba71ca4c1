"""Coordinators that are disabled, a cluster that is stopped, a host that is renamed: no host that serves is reset."""
import json
from functools import partial
from pathlib import Path
from typing import Iterator, List, Tuple

import pytest

from lab.shared_pool import service_state
from lab.site import COORDINATOR, Site, layout
from lab.witness_site import WitnessProcess, third_site
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240), pytest.mark.xdist_group("stopping")]

NET, DISK = 94, "c0t5d0s6"
QUORUM = {
    "nothing": "",
    "a disk": f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{DISK}}}}}}}\n",
    "a witness": f"quorum: {{holders: {{w1: {{type: witness, address: 10.{NET}.9.9}}}}}}\n"}


class Served(Site):
    """A cluster whose hosts must go on as the boots that they are."""

    def begin(self) -> None:
        self.start()
        for node in self.nodes:
            self.until(f"{node} has the group online", partial(self.owner, node), 60)
        self.until("all vote", self.all_vote)
        self.inits = dict(self.lab.init_pids())

    def all_vote(self) -> bool:
        return all(one["votes"] for one in self.control(self.nodes[0]).quorum()["holders"].values())

    def has_ended(self, node: str) -> bool:
        return service_state(self.lab, node, COORDINATOR) == "disabled"

    def disabled(self, *nodes: str) -> None:
        for node in nodes:
            self.sh(node, f"svcadm disable {COORDINATOR}")
        for node in nodes:
            self.until(f"the coordinator of {node} has ended", partial(self.has_ended, node), 15)

    def one_after_the_other(self) -> None:
        """The owner last: it serves until then."""
        last = self.owner(self.nodes[0]) or ""
        for node in self.nodes:
            if node != last:
                self.disabled(node)
                assert self.owner(last) == last
        self.disabled(last)
        assert self.lab.init_pids() == self.inits and self.running() == []

    def running(self) -> List[str]:
        return [node for node in self.nodes if f"10.{NET}.0.100" in self.sh(node, "ipadm show-addr")]


def up(file: Path, nodes: Tuple[str, ...]) -> Iterator[Served]:
    with Lab.up(file) as lab:
        for node in nodes:
            lab.wait_booted(node, 60)
        yield Served(lab, nodes)


@pytest.fixture(scope="module")
def three(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Served]:
    for site in up(layout(tmp_path_factory.mktemp("three"), "end3", NET, ("n1", "n2", "n3")), ("n1", "n2", "n3")):
        site.begin()
        yield site


def test_three_hosts_are_disabled_one_after_the_other_and_come_back(three: Served) -> None:
    three.one_after_the_other()
    three.begin()


def test_all_are_disabled_at_once_and_any_two_can_begin(three: Served) -> None:
    three.disabled(*three.nodes)
    assert three.lab.init_pids() == three.inits and three.running() == []
    three.start("n2", "n3")
    three.until("the group is online without n1", lambda: three.owner("n2"), 60)
    three.begin()


def test_a_cluster_is_stopped_and_started_from_any_host_and_stays_stopped_while_hosts_boot(three: Served) -> None:
    said = json.loads(three.sh("n3", "sundog cluster stop --yes --json"))
    assert said["ok"] and said["elapsed_s"] < 15 and three.running() == []
    three.lab.kill("n1")
    three.disabled("n2")
    three.start("n2")
    three.lab.boot("n1")
    three.lab.wait_booted("n1", 60)
    three.until("all are back", lambda: all(three.status(node).get("lease_s") for node in three.nodes), 60)
    assert three.status("n1")["groups"]["tcp"]["wanted"] == "stopped" and three.running() == []
    assert "the cluster was stopped" in three.sh("n1", "sundog status")
    said = json.loads(three.sh("n2", "sundog cluster start --json"))
    assert said["ok"] and said["elapsed_s"] < 15 and three.running() == [three.owner("n3")]
    three.inits = dict(three.lab.init_pids())


def test_a_renamed_host_whose_key_file_is_spoilt_gets_its_coordinator_back_and_complains(three: Served) -> None:
    owner = three.owner("n1") or ""
    three.sh(owner, f"hostname web7 && chmod 644 /etc/sundog/key && svcadm restart {COORDINATOR}")
    three.until("it complains", lambda: "web7" in three.status(owner).get("host", {}).get("identity", ""))
    three.until("it has its lease", lambda: three.status(owner).get("lease_s"))
    said = three.sh(owner, "sundog status")
    assert "called web7" in said and "chmod 600" in said and three.owner(owner) == owner
    three.sh(owner, f"hostname {owner} && chmod 600 /etc/sundog/key")
    assert three.lab.init_pids() == three.inits


@pytest.fixture(scope="module")
def two(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Served]:
    folder = tmp_path_factory.mktemp("two")
    file = third_site(folder, "end2", NET, "")
    plan = json.loads(file.read_text())
    plan["disks"] = {DISK: {"size": "2M"}, "c0t1d0s0": {"size": "64M"}}
    file.write_text(json.dumps(plan))
    config = folder / "cluster.yaml"
    config.write_text(config.read_text().replace("exec, start: /usr/bin/sleep 100000 &", "zpool, pool: tank"))
    for site in up(file, ("n1", "n2")):
        site.sh("n1", "zpool create tank c0t1d0s0 && zpool export tank")
        witness = WitnessProcess(site.lab, folder, f"10.{NET}.9.9")
        try:
            witness.start()
            yield site
        finally:
            witness.stop()


@pytest.mark.parametrize("third", list(QUORUM))
def test_two_hosts_and_the_third_vote(two: Served, third: str) -> None:
    """Also where they have none: the last host then goes on by itself."""
    for node in two.nodes:
        two.sh(node, "rm -rf /var/sundog /var/run/sundog/incarnation")
        two.sh(node, f"cd /etc/sundog && sed '/^quorum:/d' cluster.yaml > c && echo '{QUORUM[third]}' >> c && "
                     "mv c cluster.yaml")
    two.begin()
    two.one_after_the_other()


def test_a_coordinator_waits_for_a_group_that_somebody_uses_unless_it_is_enabled_again(two: Served) -> None:
    two.begin()
    owner = two.owner("n1") or ""
    user = two.lab.popen(owner, ["/bin/sh", "-c", "cd /tank && exec sleep 1000"])
    try:
        two.sh(owner, f"svcadm disable {COORDINATOR}")
        two.until("it says who", lambda: "/tank" in two.status(owner).get("host", {}).get("coordinator", ""))
        ending = two.pid(owner)
        two.sh(owner, f"svcadm enable {COORDINATOR}")
        two.until("another goes on", lambda: (now := two.status(owner)).get("lease_s")
                  and "/tank" not in now["host"].get("coordinator", "") and two.pid(owner) not in ("", ending))
        assert two.owner(owner) == owner
        two.sh(owner, f"svcadm disable {COORDINATOR}")
        two.until("it waits again", lambda: "/tank" in two.status(owner).get("host", {}).get("coordinator", ""))
    finally:
        user.kill()
        user.wait()
    two.until("it has ended", lambda: two.has_ended(owner))
    other = next(node for node in two.nodes if node != owner)
    two.until("the other host has the group", lambda: two.owner(other) == other)
    assert two.lab.init_pids() == two.inits
