"""Two hosts, with a witness on a third site as their tie-breaker."""

import json
from pathlib import Path

import pytest

from lab.manual import commands
from lab.reusable_site import LabCache, ReusableSite
from lab.witness_site import NODES, THIRD_SITE_TIMEOUT_S, WitnessProcess, third_site

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]

NET = 85
QUORUM = f"""quorum:
  holders:
    w1: {{type: witness, address: 10.{NET}.9.9}}
"""


def write_lab_files(folder: Path) -> Path:
    return third_site(folder, "wit", NET, QUORUM, THIRD_SITE_TIMEOUT_S)


class WitnessSite(ReusableSite):
    def prepare(self) -> None:
        self.witness = WitnessProcess(self.lab, self.folder, f"10.{NET}.9.9")
        self.witness.start()

    def end(self) -> None:
        self.witness.stop()


@pytest.fixture
def site(keeper: LabCache) -> WitnessSite:
    return keeper.site(write_lab_files, WitnessSite)


@pytest.fixture
def witness(site: WitnessSite) -> WitnessProcess:
    return site.witness


def test_restarted_witness_keeps_voting_and_the_loss_of_its_files_is_logged(
    site: ReusableSite, witness: WitnessProcess
) -> None:
    assert witness.stop() == 0
    site.until("the witness is reported unreachable", lambda: site.said("HOLDER-FAILED"))
    witness.start()
    site.until("the witness is reachable again", lambda: site.said("HOLDER-BACK"))
    assert not site.said("HOLDER-FORGOT")
    witness.stop()
    witness.wipe()
    witness.start()
    site.until("the loss is in the journal", lambda: all(site.said("HOLDER-FORGOT", node) for node in NODES))
    assert site.owner("n2") == "n1"


def test_either_host_survives_the_other_with_a_witness_after_a_key_change(
    site: ReusableSite, witness: WitnessProcess
) -> None:
    voters = json.loads(site.sh("n1", "sundog quorum status --json"))["holders"]
    assert {name: one["kind"] for name, one in voters.items()} == {"n1": "node", "n2": "node", "w1": "witness"}
    assert [line.split()[:2] for line in site.sh("n2", "sundog quorum status").splitlines()[1:4]] == [
        ["n1", "node"],
        ["n2", "node"],
        ["w1", "witness"],
    ]
    server = site.sh("n1", "pgrep -x sleep")
    make, change = commands("Rotate the cluster key")
    new = site.sh("n1", f"{make}; cat /root/new-key").strip()
    site.sh("n2", f"umask 077; echo {new} > /root/new-key")
    for expected in ("accepts the new key as well as", "sends with the new key", "uses only the new key"):
        if "only" in expected:
            refused = site.sh("n1", f"{change} 2>&1 || :")
            assert "witness w1 does not have the new key: " in refused
            witness.stop()
            witness.wipe()
            witness.given(site.sh("n1", "sundog key witness w1 /root/w1-key >&2 && cat /root/w1-key"))
            witness.start()
            # For one timeout, the last answer from the old store still counts.
            site.until(
                "the witness votes with its new store",
                lambda: site.holder("n1", "w1").get("life") not in (None, voters["w1"]["life"]) and site.all_vote("n1"),
            )
        for node in NODES:
            assert f"{node} {expected}" in site.sh(node, change)
    assert site.owner("n2") == "n1" and site.sh("n1", "pgrep -x sleep") == server
    site.take_over("n1", by="n2")
    site.take_over("n2", by="n1")
