"""Describes for the operator which failures a cluster's quorum tolerates, and on which assumptions its safety rests.

The underlying rules are in docs/reference/quorum.md and docs/safety.md.
"""

from typing import Any, NamedTuple

from sundog.config._disk_link import MAX_NODES_ON_DISK_LINK
from sundog.config._dispensable_votes import list_dispensable
from sundog.config.model import Cluster, DiskHolder, PingArbiter, ZooKeeperHolder
from sundog.config.sections import ping_tie_breaker
from sundog.messages import join, msg, msg_plural

STOPS = msg("every group stops")
ASSUMPTIONS = (
    msg("the clocks of any two hosts run at the same rate, to within 5 %"),
    msg("a host's clock keeps running while the host is paused, or a fence device makes sure that it is off"),
    msg("uadmin(2) resets a host whose lease has expired"),
    msg("a voter does not lose what it has acknowledged"),
    msg("only hosts of the cluster have its key"),
    msg("only Sundog imports the pools and configures the addresses of groups"),
)
FENCE_ASSUMPTION = msg(
    "a host is off when its fence device reports off, and a disk without a node's key refuses that node's writes"
)
DISK_ASSUMPTION = msg("a read of a shared partition returns the latest write: no cache without a battery")
PING_ASSUMPTION = msg("when two nodes cannot reach each other, at most one of them reaches the targets")

_ONLY_SWITCH = msg(
    "the reboot of a switch that carries every path between the voters: each node that runs a group resets itself, "
    "unless one link is a direct cable or uses another switch"
)

ToleranceText = tuple[
    str, tuple[str, ...], tuple[str, ...]
]  # the fields `votes`, `protects` and `leaves` of `FaultTolerance`


class Voter(NamedTuple):
    name: str
    kind: str  # node, disk, witness, zookeeper, ping

    def __str__(self) -> str:
        labels = {
            "node": self.name,
            "ping": msg("ping tie-breaker"),
            "disk": msg("disk {name}", name=self.name),
            "witness": msg("witness {name}", name=self.name),
        }
        return labels.get(self.kind, f"{self.kind} {self.name}")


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
        if any(voter.kind == "ping" for voter in self.voters):
            split_brain = msg(
                "split brain: possible as described above, otherwise excluded while the assumptions in "
                "docs/safety.md hold (--explain lists them)"
            )
        else:
            split_brain = msg(
                "split brain: excluded while the assumptions in docs/safety.md hold (--explain lists them)"
            )
        return (
            msg("votes: {votes}", votes=self.votes),
            msg("protects from: {protects}", protects=join("; ", self.protects)),
            msg("does not protect from: {leaves}", leaves=join("; ", self.leaves)),
            split_brain,
        )

    def assumptions(self) -> tuple[str, ...]:
        return tuple(msg("assumed: {assumption}", assumption=assumption) for assumption in self.assumes)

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


def _describe_majority(cluster: Cluster, all_voters: tuple[Voter, ...]) -> ToleranceText:
    count = len(all_voters)
    names = list(map(str, all_voters))
    majority = count // 2 + 1
    voteless = [node.name for node in cluster.nodes.values() if not node.votes]
    protects = (
        [msg_plural("the loss of any one of them", "the loss of any {count} of them", count - majority)]
        if count > majority
        else []
    )
    dispensable = list_dispensable(cluster, [voter.name for voter in all_voters])
    if dispensable:
        first = msg("one of them") if len(dispensable) == count else join_with_conjunction(dispensable, "or")
        protects.append(
            msg("the loss of {count} of them, if {first} fails two timeouts earlier", count=count // 2, first=first)
        )
    if voteless:
        protects.append(
            msg_plural(
                "the loss of {nodes}, which has no vote",
                "the loss of {nodes}, which have no vote",
                len(voteless),
                nodes=join_with_conjunction(voteless),
            )
        )
    disks = [str(Voter(name, "disk")) for name in cluster.linking_disks]
    switch = _ONLY_SWITCH
    if disks and count > 1:
        protects.append(
            msg("the loss of all networks, while the nodes reach {disks}", disks=join_with_conjunction(disks, "or"))
        )
        switch = msg(
            "the reboot of a switch that carries every network and the path to {disks}, as with iSCSI: "
            "each node that runs a group resets itself",
            disks=join_with_conjunction(disks),
        )
    votes = msg(
        "{voters}; {majority} of {count} are a majority",
        voters=join_with_conjunction(names),
        majority=majority,
        count=count,
    )
    if count == 1:
        votes = msg("{voter}; it is the majority by itself", voter=names[0])
        leaves = msg("the loss of {voter}, the only vote", voter=names[0])
    elif count == majority:
        leaves = msg("the loss of {voters}", voters=join_with_conjunction(names, "or"))
    else:
        leaves = msg("the loss of {count} of them at once", count=count - majority + 1)
        if count % 2 == 0 and not dispensable:
            leaves = msg("{loss} or in a row", loss=leaves)
        outside = [str(voter) for voter in all_voters if voter.kind != "node"]
        if outside and count - majority == 1 and count - len(outside) == 2:
            leaves = msg(
                "{loss}, such as a node and the path of the other to {devices}",
                loss=leaves,
                devices=join_with_conjunction(outside, "or"),
            )
        if count % 2 == 0 and (not disks or len(cluster.sites) > 1):
            leaves = msg("{loss}, or a split into equal halves", loss=leaves)
    return (
        votes,
        tuple(protects) or (msg("no failure of a vote"),),
        (join(": ", (leaves, STOPS)), *_list_disk_risks(cluster, all_voters), *((switch,) if count > 1 else ())),
    )


def _list_disk_risks(cluster: Cluster, all_voters: tuple[Voter, ...]) -> tuple[str, ...]:
    """Describe what a failure of the networks costs if the cluster is too large to talk through its quorum disks.

    With too many disks, an isolated leader then keeps quorum through them, against all other nodes.
    """
    disks = [str(voter) for voter in all_voters if voter.kind == "disk"]
    if not disks or len(cluster.nodes) <= MAX_NODES_ON_DISK_LINK:
        return ()
    no_link = msg(
        "the loss of all networks: a quorum disk replaces the heartbeat links of at most {limit} nodes",
        limit=MAX_NODES_ON_DISK_LINK,
    )
    if 1 + len(disks) <= len(all_voters) // 2:
        return (no_link,)
    return (
        no_link,
        msg(
            "a network failure that isolates the leader: with {disks} it keeps quorum, and takes over the other "
            "nodes' groups; fewer disks avoid that",
            disks=join_with_conjunction(disks),
        ),
    )


def _describe_ensemble(servers: int) -> ToleranceText:
    majority = servers // 2 + 1
    protects: list[str] = [msg("the loss of all nodes but one")]
    if servers == 1:
        votes = msg("ZooKeeper alone, one server; no node votes")
        lost = msg("the loss of the server, or of every node's path to it")
    else:
        votes = msg(
            "ZooKeeper alone, {count} servers of which {majority} are a majority; no node votes",
            count=servers,
            majority=majority,
        )
        lost = msg("the loss of {count} of the servers, or of every node's path to them", count=servers - majority + 1)
    if servers > majority:
        protects.append(
            msg_plural(
                "the loss of any one of the servers", "the loss of any {count} of the servers", servers - majority
            )
        )
    return (
        votes,
        tuple(protects),
        (join(": ", (lost, STOPS)),),
    )


def _describe_ping(all_voters: tuple[Voter, ...], ping: PingArbiter) -> ToleranceText:
    nodes = [voter.name for voter in all_voters if voter.kind == "node"]
    targets = msg_plural("{count} target", "{count} targets", len(ping.targets))
    return (
        msg(
            "{nodes} and the ping tie-breaker, for which {threshold} of {targets} must answer; {majority} of "
            "{count} are a majority",
            nodes=", ".join(nodes),
            threshold=ping.threshold,
            targets=targets,
            majority=len(all_voters) // 2 + 1,
            count=len(all_voters),
        ),
        (
            msg("the failure of either node, or its isolation (it resets itself), while the other reaches the targets"),
            msg("unreachable targets, while the nodes reach each other"),
        ),
        (
            msg("both nodes reaching the targets but not each other: both continue, and a group may run on both"),
            msg("the loss of a node while the other does not reach the targets: {stops}", stops=STOPS),
            msg("the loss of changes that one node made alone, if it fails before the other has received them"),
            _ONLY_SWITCH,
        ),
    )


def join_with_conjunction(words: list[str], last: str = "and") -> str:
    if len(words) < 2:
        return join("", words)
    conjunction = {"and": msg(" and "), "or": msg(" or ")}.get(last, f" {last} ")
    return join(conjunction, (join(", ", words[:-1]), words[-1]))


def missed_removal_warnings(old: Cluster, new: Cluster, node: str) -> list[str]:
    """Warn of the quorum devices that are removed while `node` is down, because they lead it to their successors."""
    removed = sorted(name for name in old.holders.keys() - new.holders.keys() if old.is_attached(node, name))
    if not removed or not new.holders or node not in old.nodes:
        return []
    return [
        msg(
            "keep {devices} reachable until {node} has joined again; otherwise {node} may need a copy of the new "
            "cluster.yaml to take over alone",
            devices=", ".join(removed),
            node=node,
        )
    ]
