"""Describes for the operator which failures a cluster's quorum tolerates, and on which assumptions its safety rests.

The underlying rules are in docs/reference/quorum.md and docs/safety.md.
"""

from typing import Any, NamedTuple

from sundog.config.model import Cluster, DiskHolder, PingArbiter, ZooKeeperHolder
from sundog.config.sections import ping_tie_breaker

STOPS = "every group stops"
ASSUMPTIONS = (
    "the clocks of any two hosts run at the same rate, to within 5 %",
    "a host's clock keeps running while the host is paused, or a fence device makes sure that it is off",
    "uadmin(2) resets a host whose lease has expired",
    "a voter does not lose what it has acknowledged",
    "only hosts of the cluster have its key",
    "only Sundog imports the pools and configures the addresses of groups",
)
FENCE_ASSUMPTION = (
    "a host is off when its fence device reports off, and a disk without a node's key refuses that node's writes"
)
DISK_ASSUMPTION = "a read of a shared partition returns the latest write: no cache without a battery"
PING_ASSUMPTION = "when two nodes cannot reach each other, at most one of them reaches the targets"

ToleranceText = tuple[
    str, tuple[str, ...], tuple[str, ...]
]  # the fields `votes`, `protects` and `leaves` of `FaultTolerance`


class Voter(NamedTuple):
    name: str
    kind: str  # node, disk, witness, zookeeper, ping

    def __str__(self) -> str:
        return {"node": self.name, "ping": "ping tie-breaker"}.get(self.kind, f"{self.kind} {self.name}")


class FaultTolerance(NamedTuple):
    """The failures that a cluster tolerates (`protects`) and does not tolerate (`leaves`), and the assumptions.

    `votes` is a sentence that lists the voters.
    """

    voters: tuple[Voter, ...]
    votes: str
    protects: tuple[str, ...]
    leaves: tuple[str, ...]
    assumes: tuple[str, ...]

    @property
    def majority(self) -> int:
        return len(self.voters) // 2 + 1

    @property
    def may_fail(self) -> int:
        return len(self.voters) - self.majority

    def lines(self) -> tuple[str, ...]:
        owners = "possible as described above, otherwise excluded" if PING_ASSUMPTION in self.assumes else "excluded"
        return (
            f"votes: {self.votes}",
            f"protects from: {'; '.join(self.protects)}",
            f"does not protect from: {'; '.join(self.leaves)}",
            f"split brain: {owners} while the assumptions in docs/safety.md hold (--explain lists them)",
        )

    def assumptions(self) -> tuple[str, ...]:
        return tuple(f"assumed: {assumption}" for assumption in self.assumes)

    def plain(self) -> dict[str, Any]:
        """Return the description as a dictionary for JSON output."""
        return {
            "voters": [voter._asdict() for voter in self.voters],
            "majority": self.majority,
            "may_fail": self.may_fail,
            "protects_from": list(self.protects),
            "does_not_protect_from": list(self.leaves),
            "assumes": list(self.assumes),
        }


def voters(cluster: Cluster) -> tuple[Voter, ...]:
    return (
        *(Voter(node.name, "node") for node in cluster.nodes.values() if node.votes),
        *(Voter(holder.name, holder.kind) for holder in cluster.holders.values()),
        *((Voter(ping_tie_breaker.NAME, "ping"),) if cluster.arbiter is not None else ()),
    )


def describe_fault_tolerance(cluster: Cluster) -> FaultTolerance:
    """Describe the fault tolerance of a cluster's quorum configuration."""
    all_voters = voters(cluster)
    assumed = (*ASSUMPTIONS, FENCE_ASSUMPTION) if cluster.fence else ASSUMPTIONS
    ensemble = next((device for device in cluster.holders.values() if isinstance(device, ZooKeeperHolder)), None)
    if ensemble is not None:
        return FaultTolerance(all_voters, *_describe_ensemble(len(ensemble.servers)), assumed)
    if cluster.arbiter is not None:
        return FaultTolerance(all_voters, *_describe_ping(all_voters, cluster.arbiter), (*assumed, PING_ASSUMPTION))
    disks = any(isinstance(holder, DiskHolder) for holder in cluster.holders.values())
    return FaultTolerance(
        all_voters, *_describe_majority(cluster, all_voters), (*assumed, DISK_ASSUMPTION) if disks else assumed
    )


def no_redundancy_warnings(cluster: Cluster) -> list[str]:
    """Return a warning if the cluster has several nodes, and its votes tolerate no failure."""
    all_voters = voters(cluster)
    if len(cluster.nodes) < 2 or len(all_voters) > 2 or any(voter.kind == "zookeeper" for voter in all_voters):
        return []
    return [
        f"{len(all_voters)} vote{'s' * (len(all_voters) > 1)}: if "
        f"{join_with_conjunction(list(map(str, all_voters)), 'or')} fails, "
        "the cluster "
        f"has no quorum and {STOPS}; add a vote with 'sundog quorum add', or another node"
    ]


def _describe_majority(cluster: Cluster, all_voters: tuple[Voter, ...]) -> ToleranceText:
    count = len(all_voters)
    names = list(map(str, all_voters))
    majority = count // 2 + 1
    voteless = [node.name for node in cluster.nodes.values() if not node.votes]
    protects = [f"the loss of {_any(count - majority)} of them"] if count > majority else []
    if voteless:
        protects.append(
            f"the loss of {join_with_conjunction(voteless)}, which {'has' if len(voteless) == 1 else 'have'} no vote"
        )
    votes = f"{join_with_conjunction(names)}; {majority} of {count} are a majority"
    if count == 1:
        votes = f"{names[0]}; it is the majority by itself"
        leaves = f"the loss of {names[0]}, the only vote"
    elif count == majority:
        leaves = f"the loss of {join_with_conjunction(names, 'or')}"
    else:
        leaves = f"the loss of {count - majority + 1} of them at once"
        outside = [str(voter) for voter in all_voters if voter.kind != "node"]
        if outside and count - majority == 1:
            leaves += f", such as a node and the path of the other to {join_with_conjunction(outside, 'or')}"
        leaves += ", or a split into equal halves" * (count % 2 == 0)
    return votes, tuple(protects) or ("no failure of a vote",), (f"{leaves}: {STOPS}", *_disk_majority_risk(all_voters))


def _disk_majority_risk(all_voters: tuple[Voter, ...]) -> tuple[str, ...]:
    """Describe the risk of too many quorum disks: an isolated leader keeps quorum through them, against all other
    nodes.
    """
    disks = [str(voter) for voter in all_voters if voter.kind == "disk"]
    nodes = sum(voter.kind == "node" for voter in all_voters)
    if nodes < 3 or 1 + len(disks) <= len(all_voters) // 2:
        return ()
    return (
        f"a network failure that isolates the leader: with {join_with_conjunction(disks)} it keeps quorum, and takes "
        "over the other "
        "nodes' groups; fewer disks avoid that",
    )


def _describe_ensemble(servers: int) -> ToleranceText:
    majority = servers // 2 + 1
    protects: list[str] = ["the loss of all nodes but one"]
    if servers == 1:
        votes = "one server"
        lost = "the server, or of every node's path to it"
    else:
        votes = f"{servers} servers of which {majority} are a majority"
        lost = f"{servers - majority + 1} of the servers, or of every node's path to them"
    if servers > majority:
        protects.append(f"the loss of {_any(servers - majority)} of the servers")
    return f"ZooKeeper alone, {votes}; no node votes", tuple(protects), (f"the loss of {lost}: {STOPS}",)


def _describe_ping(all_voters: tuple[Voter, ...], ping: PingArbiter) -> ToleranceText:
    nodes = [voter.name for voter in all_voters if voter.kind == "node"]
    targets = f"{len(ping.targets)} target{'s' if len(ping.targets) > 1 else ''}"
    return (
        f"{', '.join(nodes)} and the ping tie-breaker, for which {ping.threshold} of {targets} must answer; "
        f"{len(all_voters) // 2 + 1} of {len(all_voters)} are a majority",
        (
            "the failure of either node, or its isolation (it resets itself), while the other reaches the targets",
            "unreachable targets, while the nodes reach each other",
        ),
        (
            "both nodes reaching the targets but not each other: both continue, and a group may run on both",
            f"the loss of a node while the other does not reach the targets: {STOPS}",
            "the loss of changes that one node made alone, if it fails before the other has received them",
        ),
    )


def _any(count: int) -> str:
    return "any one" if count == 1 else f"any {count}"


def join_with_conjunction(words: list[str], last: str = "and") -> str:
    return f" {last} ".join([", ".join(words[:-1]), words[-1]]) if len(words) > 1 else "".join(words)
