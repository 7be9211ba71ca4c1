"""The fault tolerance that `sundog check` reports for each quorum configuration."""

from typing import Any

import pytest

from sundog.config.fault_tolerance import describe_fault_tolerance
from sundog.config.load import validate
from sundog.resource import parameters
from unit.two_nodes import TWO, WITNESS, cluster, read

THREE = TWO.replace("links:", "  n3: {addresses: [10.0.0.3, 10.1.0.3]}\nlinks:")
FOUR = THREE.replace("links:", "  n4: {addresses: [10.0.0.4, 10.1.0.4]}\nlinks:")
PING = TWO + "quorum: {arbiter: ping, targets: [10.0.0.254, 10.0.0.253]}\n"
ZOOKEEPER = TWO + (
    "ledger: zookeeper\nzookeeper: {servers: ['10.9.0.1:2181', '10.9.0.2:2181', '10.9.0.3:2181'], "
    "user: sundog, password_file: /etc/sundog/zk, tls: {certificate: /etc/sundog/zk.pem}}\n"
)
DISK = TWO + "quorum: {holders: {d1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}\n"
DISKS = THREE + (
    "quorum: {holders: {d1: {type: disk, device: /dev/rdsk/c0t5d0s6}, d2: {type: disk, device: /dev/rdsk/c0t6d0s6}}}\n"
)
THREE_AND_DISK = THREE + DISK[len(TWO) :]
ONE = TWO.replace("10.1.0.2]", "10.1.0.2], votes: 0")
STOPS = "every group stops"
SWITCH = (
    "; the reboot of a switch that carries every path between the voters: each node that runs a group resets itself, "
    "unless one link is a direct cable or uses another switch"
)
STORAGE_SWITCH = (
    "; the reboot of a switch that carries every network and the path to {}, as with iSCSI: "
    "each node that runs a group resets itself"
)
NETWORKS = "the loss of all networks, while the nodes reach"


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        (
            TWO,
            [
                "votes: n1 and n2; 2 of 2 are a majority",
                "protects from: no failure of a vote",
                f"does not protect from: the loss of n1 or n2: {STOPS}",
            ],
        ),
        (
            THREE,
            [
                "votes: n1, n2 and n3; 2 of 3 are a majority",
                "protects from: the loss of any one of them",
                f"does not protect from: the loss of 2 of them at once: {STOPS}",
            ],
        ),
        (
            FOUR,
            [
                "votes: n1, n2, n3 and n4; 3 of 4 are a majority",
                "protects from: the loss of any one of them; the loss of 2 of them, if one of them fails two timeouts "
                "earlier",
                f"does not protect from: the loss of 2 of them at once, or a split into equal halves: {STOPS}",
            ],
        ),
        (
            DISK,
            [
                "votes: n1, n2 and disk d1; 2 of 3 are a majority",
                f"protects from: the loss of any one of them; {NETWORKS} disk d1",
                "does not protect from: the loss of 2 of them at once, such as a node and the path of the other "
                "to disk "
                f"d1: {STOPS}",
            ],
        ),
        (
            THREE_AND_DISK,
            [
                "votes: n1, n2, n3 and disk d1; 3 of 4 are a majority",
                "protects from: the loss of any one of them; the loss of 2 of them, if one of them fails two timeouts "
                f"earlier; {NETWORKS} disk d1",
                f"does not protect from: the loss of 2 of them at once: {STOPS}",
            ],
        ),
        (
            DISKS,
            [
                "votes: n1, n2, n3, disk d1 and disk d2; 3 of 5 are a majority",
                f"protects from: the loss of any 2 of them; {NETWORKS} disk d1 or disk d2",
                f"does not protect from: the loss of 3 of them at once: {STOPS}",
            ],
        ),
        (
            WITNESS,
            [
                "votes: n1, n2 and witness w1; 2 of 3 are a majority",
                "protects from: the loss of any one of them",
                "does not protect from: the loss of 2 of them at once, such as a node and the path of the other to "
                f"witness w1: {STOPS}",
            ],
        ),
        (
            ONE,
            [
                "votes: n1; it is the majority by itself",
                "protects from: the loss of n2, which has no vote",
                f"does not protect from: the loss of n1, the only vote: {STOPS}",
            ],
        ),
        (
            ZOOKEEPER,
            [
                "votes: ZooKeeper alone, 3 servers of which 2 are a majority; no node votes",
                "protects from: the loss of all nodes but one; the loss of any one of the servers",
                "does not protect from: the loss of 2 of the servers, or of every node's path to them: " + STOPS,
            ],
        ),
        (
            PING,
            [
                "votes: n1, n2 and the ping tie-breaker, for which 1 of 2 targets must answer; 2 of 3 are a majority",
                "protects from: the failure of either node, or its isolation (it resets itself), while the other "
                "reaches the targets; unreachable targets, while the nodes reach each other",
                "does not protect from: both nodes reaching the targets but not each other: both continue, and a "
                f"group may run on both; the loss of a node while the other does not reach the targets: {STOPS}; the "
                "loss of changes that one node made alone, if it fails before the other has received them",
            ],
        ),
    ],
)
def test_each_quorum_configuration_has_its_own_description(text: str, lines: list[str]) -> None:
    of_switch = {
        ONE: "",
        ZOOKEEPER: "",
        DISK: STORAGE_SWITCH.format("disk d1"),
        THREE_AND_DISK: STORAGE_SWITCH.format("disk d1"),
        DISKS: STORAGE_SWITCH.format("disk d1 and disk d2"),
    }.get(text, SWITCH)
    assert list(describe_fault_tolerance(cluster(text)).lines())[:3] == [*lines[:2], lines[2] + of_switch]


@pytest.mark.parametrize("text", [TWO, THREE, FOUR, DISK, WITNESS, ONE, ZOOKEEPER, PING])
def test_every_description_states_its_limits_and_assumptions(text: str) -> None:
    found = describe_fault_tolerance(cluster(text))
    said = "\n".join((*found.lines(), *found.assumptions()))
    assert "always" not in said
    assert "docs/safety.md" in found.lines()[-1]
    assert len(found.lines()) <= 4
    assert ("possible" in found.lines()[-1]) == (text is PING)
    assert any("clocks" in line for line in found.assumptions())
    assert any("partition" in line for line in found.assumptions()) == (text is DISK)
    assert any("targets" in line for line in found.assumptions()) == (text is PING)


@pytest.mark.parametrize("nodes, disks, risks", [(8, 2, 0), (9, 1, 1), (9, 2, 2)])
def test_quorum_disks_are_no_link_for_more_than_eight_nodes(nodes: int, disks: int, risks: int) -> None:
    added = "".join(f"  n{n}: {{addresses: [10.0.0.{n}, 10.1.0.{n}], votes: 0}}\n" for n in range(4, nodes + 1))
    text = DISKS.replace("links:", f"{added}links:")
    if disks == 1:
        text = text.replace(", d2: {type: disk, device: /dev/rdsk/c0t6d0s6}", "")
    _, protects, line, _ = describe_fault_tolerance(cluster(text)).lines()
    assert (NETWORKS in protects) == (risks == 0)
    assert ("at most 8 nodes" in line, "isolates the leader" in line) == (risks >= 1, risks == 2)


@pytest.mark.parametrize(
    ("text", "voters", "majority", "may_fail"),
    [
        (DISK, [("n1", "node"), ("n2", "node"), ("d1", "disk")], 2, 1),
        (WITNESS, [("n1", "node"), ("n2", "node"), ("w1", "witness")], 2, 1),
        (PING, [("n1", "node"), ("n2", "node"), ("arbiter", "ping")], 2, 1),
        (ZOOKEEPER, [("zookeeper", "zookeeper")], 1, 0),
        (ONE, [("n1", "node")], 1, 0),
    ],
)
def test_fault_tolerance_is_available_as_json(text: str, voters: Any, majority: int, may_fail: int) -> None:
    told = describe_fault_tolerance(cluster(text)).plain()
    assert [(one["name"], one["kind"]) for one in told["voters"]] == voters
    assert (told["majority"], told["may_fail"]) == (majority, may_fail)
    assert told["protects_from"] and told["does_not_protect_from"] and told["assumes"]


@pytest.mark.parametrize(
    "text, is_risk",
    [
        (THREE_AND_DISK, False),
        (FOUR, True),
        (THREE + WITNESS[len(TWO) :], True),
        (THREE_AND_DISK.replace("]}\n", "], site: east}\n").replace("3], site: east", "3], site: west"), True),
    ],
    ids=["disk", "no device", "witness", "disk and sites"],
)
def test_even_votes_are_no_risk_if_a_disk_connects_the_halves(text: str, is_risk: bool) -> None:
    assert any("votes is even" in problem.text for problem in read(text).problems) == is_risk
    assert ("equal halves" in describe_fault_tolerance(cluster(text)).lines()[2]) == is_risk


def test_a_single_vote_is_a_risk() -> None:
    [problem] = read(ONE).problems
    assert problem.severity == "risk" and "if n1 fails" in problem.text and "'no_tie_breaker: accept'" in problem.remedy
    alone = TWO.replace("  n2: {addresses: [10.0.0.2, 10.1.0.2]}\n", "")
    assert not [one for one in read(alone).problems if "tie-breaker" in one.text]


@pytest.mark.parametrize(
    "data, addition, is_refused",
    [
        ("zpool, pool: tank", "", True),
        ("filesystem, device: /dev/dsk/c0t1d0s0, mountpoint: /u", "", True),
        ("zfs-replica, dataset: tank/a, max_loss: 60s", "", True),
        ("zfs-replica, dataset: tank/a, max_loss: 0s", "", False),
        ("zpool, pool: tank", "fence: {n1: [{type: manual}]}", True),
        ("zpool, pool: tank", "fence: {n1: [{type: manual}], n2: [{type: manual}]}\nrecovery: {fencing: tried}", True),
        ("zpool, pool: tank", "fence: {n1: [{type: manual}], n2: [{type: manual}]}", False),
    ],
)
def test_ping_targets_need_fencing_for_data_unless_the_file_is_active(data: str, addition: str, is_refused: bool):
    text = PING + f"groups: {{db: {{nodes: [n1, n2], resources: {{data: {{type: {data}}}}}}}}}\n{addition}"
    new, active = (validate(text, name="c", types=parameters(), fetch=str, in_force=flag) for flag in (False, True))
    assert (new.cluster is None) == is_refused and active.cluster is not None


def test_a_single_server_of_zookeeper_is_a_warning() -> None:
    text = ZOOKEEPER.replace(", '10.9.0.2:2181', '10.9.0.3:2181'", "")
    [problem] = read(text).problems
    assert str(problem).startswith("c.yaml:9:22: warning: one ZooKeeper server: when it fails, every group stops")
    assert describe_fault_tolerance(cluster(text)).lines()[:3] == (
        "votes: ZooKeeper alone, one server; no node votes",
        "protects from: the loss of all nodes but one",
        "does not protect from: the loss of the server, or of every node's path to it: every group stops",
    )
