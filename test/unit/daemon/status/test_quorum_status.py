"""The reply of `sundog quorum status` for each kind of voter, and the remedy for a distrusted voter."""

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from sundog.config.model import Cluster, DiskHolder, NodeSpec, WitnessHolder, ZooKeeperHolder
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.status.quorum import build_quorum_status

DEVICES = {
    "disk1": DiskHolder("disk1", "/dev/rdsk/c0t5d0s6"),
    "w1": WitnessHolder("w1", "10.9.0.9"),
    "zookeeper": ZooKeeperHolder("zookeeper", ("10.9.0.1:2181",), "/sundog/shop"),
}
NAMES = ("n1", "n2", *DEVICES, "old", "arbiter")
STORE_ID = "0b61f0a47c1e9d52"


def quorum_reply(
    distrusted: bool = False,
    of: str = "",
    silent: str = "",
    version: int = 0,
    current: bool = True,
    outside: str = "",
    hung: tuple[str, ...] = (),
) -> dict[str, Any]:
    lives = dict.fromkeys(NAMES, STORE_ID)
    ledger = Ledger(version, voters=lives, distrusted=lives if distrusted else {})
    nodes = {name: NodeSpec(name, ("10.0.0.1",)) for name in ("n1", "n2")}
    voting = SimpleNamespace(
        store_id=STORE_ID,
        store_ids=SimpleNamespace(by_voter=dict.fromkeys(NAMES, STORE_ID)),
        roll=SimpleNamespace(has_vote=True, distrust=of),
        disks=SimpleNamespace(
            by_name={name: SimpleNamespace(read_at=50.0 if name in hung else 99.9) for name in (*DEVICES, "old")}
        ),
        alone=SimpleNamespace(has_current_timeout=current),
        arbiter=SimpleNamespace(other="n2", absent=False),
    )
    daemon: Any = SimpleNamespace(
        list_relayed_nodes=lambda: (),
        name="n1",
        find_device_refusal=lambda device: "",
        node=SimpleNamespace(
            leader=None,
            gate=SimpleNamespace(is_closed=False, list_awaited_nodes=list),
            ledger=ledger,
            voting=voting,
            list_other_side=lambda now: [],
            last_heard_by_link=lambda name: {} if name == silent else {"private": 99.0},
        ),
        loop=SimpleNamespace(time=lambda: 100.0),
        rollout=SimpleNamespace(exclusion_reason=outside),
        cluster=Cluster("shop", "", nodes, {}, {}, holders={"disk1": DEVICES["disk1"]}),
        quorum_devices=SimpleNamespace(list_meters=dict, list_errors=dict, registry=SimpleNamespace(devices=DEVICES)),
        pinger=SimpleNamespace(state=lambda: {"reached": True}, describe_targets=lambda: "10.0.0.254 answers"),
    )
    daemon.node.voting.store_ids.by_voter.pop(silent, None)
    found: dict[str, Any] = asyncio.run(build_quorum_status(daemon))
    return found


def test_new_cluster_names_the_voters_that_it_waits_for() -> None:
    assert (
        quorum_reply(silent="disk1")["waits"] == "a new cluster starts when all voters have responded; no response "
        "yet from disk1; bring each one up, or remove it from cluster.yaml on every node"
    )
    assert quorum_reply(version=3, silent="disk1")["waits"] == ""


def test_cluster_without_quorum_names_the_missing_nodes() -> None:
    waits = quorum_reply(version=3, silent="n2")["waits"]
    assert waits == "a leader needs 4 of 7 votes, but there is no heartbeat from n2"


def test_cluster_without_quorum_names_the_missing_devices_too() -> None:
    reply = quorum_reply(version=3, silent="n2", hung=("disk1", "w1"))
    assert reply["waits"].endswith("no heartbeat from n2, and there is no answer from disk disk1, witness w1")
    assert [name for name, voter in reply["holders"].items() if voter["state"] == "silent"] == ["disk1", "n2", "w1"]


def test_a_device_that_the_majority_does_not_need_does_not_explain_an_election() -> None:
    assert quorum_reply(version=3, hung=("disk1",))["waits"] == ""
    assert "disk1" in quorum_reply(version=3, hung=(*DEVICES, "old"))["waits"]


def test_a_vote_that_does_not_count_is_missing() -> None:
    assert quorum_reply(version=3, silent="n2", of="lost data")["waits"].endswith("the vote of n1 does not count")


def test_removed_host_does_not_report_the_other_nodes_as_down() -> None:
    assert (
        quorum_reply(version=3, silent="n2", outside="n1 is not among its nodes")["waits"]
        == "n1 is not among its nodes"
    )


def test_tie_breaker_waits_for_a_node_that_may_have_another_timeout() -> None:
    states = [quorum_reply(current=current)["holders"]["arbiter"]["state"] for current in (True, False)]
    assert states[0] == "stands by: 10.0.0.254 answers" and "until n2 has answered: timing.timeout" in states[1]


def voter_rows(distrusted: bool = False, of: str = "") -> dict[str, Any]:
    holders: dict[str, Any] = quorum_reply(distrusted, of)["holders"]
    return holders


def test_each_voter_has_a_kind_even_after_it_left_the_configuration() -> None:
    assert {name: one["kind"] for name, one in voter_rows().items()} == {
        "n1": "node",
        "n2": "node",
        "disk1": "disk",
        "w1": "witness",
        "zookeeper": "zookeeper",
        "arbiter": "ping",
        "old": "unknown",
    }


@pytest.mark.parametrize(
    ("name", "remedy"),
    [
        ("n2", "remove /var/sundog/ledger there and restart its coordinator"),
        ("disk1", "sundog quorum init-disk /dev/rdsk/c0t5d0s6 --force sundog"),
        ("w1", "stop the witness at 10.9.0.9, remove shop from its directory (/var/sundog/witness/shop by default)"),
        ("zookeeper", "remove /sundog/shop from the ensemble, and run 'sundog quorum force'"),
    ],
)
def test_distrusted_voter_has_the_remedy_for_its_kind(name: str, remedy: str) -> None:
    state = voter_rows(distrusted=True)[name]["state"]
    assert state.startswith("cannot vote: its stored data is older than the data that it acknowledged; " + remedy)
    assert name == "disk1" or "init-disk" not in state
    assert ("sundog node replace" in state) == (name == "n2")
