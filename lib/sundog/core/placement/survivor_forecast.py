"""Forecasts which nodes stay in the cluster when nodes, links or quorum devices fail.

A leader needs a majority of the votes, and a new one must be a node that becomes a candidate. Every other node needs a
network or a serial line to that leader, or networks to one node that has a network to it.
A quorum device that both reach can be enough (core/disk_relay.py), but not for a node without any network while others
have a quorum on their links.
"""

from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import field

from sundog.config.fields import quoted
from sundog.config.model import Cluster, DiskHolder, SerialLink
from sundog.config.schema_shapes import closest_match
from sundog.config.sections import heartbeat_links
from sundog.core.ledger.ledger import ONLINE, Ledger
from sundog.core.placement.manual_standbys import automatic_nodes
from sundog.core.vote import quorum_devices, voter_view, voters
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.records import dataclass

UP = "up"
FAILED = "failed"
DOWN = "down"
CUT_OFF = "cut-off"
NO_QUORUM = "no-quorum"


@dataclass(frozen=True)
class ClusterCondition:
    """The current leader, and the voters, paths and fence devices that have already failed."""

    leader: str | None = None
    silent_voters: frozenset[str] = frozenset()
    silent_paths: frozenset[tuple[str, str, str]] = frozenset()  # node, peer, link
    unreached_voters: frozenset[tuple[str, str]] = frozenset()  # node, quorum device
    # target -> node -> the error, if none of the target's fence devices works from that node
    fence_errors: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    distrusted_nodes: frozenset[str] = frozenset()  # they never become candidates


@dataclass(frozen=True)
class OutageForecast:
    """The state of each node after an outage, and the votes that remain."""

    states: Mapping[str, str]  # by node
    votes: int  # the votes that the leader has, or else the best-placed node
    needed: int
    total: int
    notes: tuple[str, ...]

    @property
    def has_quorum(self) -> bool:
        """Whether some node has enough votes, and stands for election."""
        return UP in self.states.values()


def classify_names(cluster: Cluster, names: Iterable[str]) -> dict[str, str]:
    """Classify each name as "node", "vote", "link" or "path" (NODE:LINK or NODE:DEVICE).

    Raise ConfigProblem if it is unknown.
    """
    known = {
        **dict.fromkeys(cluster.links, "link"),
        **dict.fromkeys(voters.configured_names(cluster), "vote"),
        **dict.fromkeys(cluster.nodes, "node"),
    }
    kinds_by_name = {}
    for name in names:
        node, _, component = name.partition(":")
        if name not in known and (node not in cluster.nodes or known.get(component, "node") == "node"):
            near = closest_match(name, known)
            raise ConfigProblem(
                msg("{name} is not a node, link or quorum device of this cluster", name=quoted(name)),
                (msg("did you mean '{near}'? ", near=near) if near else "")
                + msg("name one of {known}, or one node's path as NODE:LINK", known=", ".join(sorted(known))),
            )
        kinds_by_name[name] = known.get(name, "path")
    return kinds_by_name


def forecast_outage(
    cluster: Cluster, ledger: Ledger, present: ClusterCondition, failing: Iterable[str]
) -> OutageForecast:
    """Forecast the node states and the quorum if everything in `failing` fails at once."""
    failed = {*failing, *(f"{node}:{voter}" for node, voter in present.unreached_voters)}
    joined = [name for name in cluster.nodes if name in ledger.members and ledger.members[name].joined]
    alive = [name for name in joined if name not in failed]
    electorate = ledger.voters or voters.configured_set(cluster)
    reach = _reachable_nodes(cluster, alive, failed, present)
    if any(len(peers) < len(alive) for peers in reach.values()):
        lines = {link.name for link in cluster.links.values() if isinstance(link, SerialLink)}
        by_lan = _reachable_nodes(cluster, alive, failed | lines, present)
        reach = {node: peers.union(*(by_lan[peer] for peer in by_lan[node])) for node, peers in reach.items()}
    votes = _count_votes(cluster, electorate, present, failed, reach)
    linked = [node for node in alive if len(reach[node]) > 1 and votes[node] >= voters.majority(electorate)]
    for users in _list_note_users(cluster, ledger, present, failed, alive):
        if any(_has_lan(cluster, node, failed) for node in linked):  # then the others need one too (claim 163)
            users = {node for node in users if node in linked or _has_lan(cluster, node, failed)}
        reach = {node: peers | users if node in users else peers for node, peers in reach.items()}
    votes = _count_votes(cluster, electorate, present, failed, reach)
    needed = voters.majority(electorate)
    barred = (voter_view.find_barred_nodes(cluster, ledger) | present.distrusted_nodes) - {present.leader}
    passed_over = [node for node in alive if votes[node] >= needed and node in barred]
    able = [node for node, count in votes.items() if count >= needed and node not in passed_over]
    leader = present.leader if present.leader in able else max(able, key=lambda node: len(reach[node]), default=None)
    states = {}
    for name in cluster.nodes:
        if name in failed:
            states[name] = FAILED
        elif name not in joined:
            states[name] = DOWN
        elif leader is None:
            states[name] = NO_QUORUM
        else:
            states[name] = UP if name in reach[leader] else CUT_OFF
    notes = []
    if leader is None:
        notes += [
            msg("{node} reaches enough votes, but does not stand for election", node=candidate)
            for candidate in passed_over
        ]
    if any(states[node] == CUT_OFF for node in able):
        notes.append(
            msg("both nodes still reach the ping targets: a split brain is possible, with a group active on both")
            if voters.ARBITER in electorate
            else msg(
                "either partition could get quorum; this forecast assumes that {leader} is the leader", leader=leader
            )
        )
    return OutageForecast(
        states, votes[leader] if leader else max(votes.values(), default=0), needed, len(electorate), tuple(notes)
    )


def _count_votes(
    cluster: Cluster,
    electorate: voters.VoterSet,
    present: ClusterCondition,
    failed: AbstractSet[str],
    reach: Mapping[str, set[str]],
) -> dict[str, int]:
    return {
        node: sum(
            voter in peers if voter in cluster.nodes else _reaches_device(cluster, node, voter, failed)
            for voter in electorate
            if voter not in present.silent_voters
        )
        for node, peers in reach.items()
    }


def _list_note_users(
    cluster: Cluster, ledger: Ledger, present: ClusterCondition, failed: AbstractSet[str], alive: list[str]
) -> Iterator[set[str]]:
    """Yield the nodes that can exchange frames through each quorum device."""
    for name, device in {**cluster.holders, **cluster.heartbeat_disks}.items():
        if name not in present.silent_voters:
            nodes = quorum_devices.list_correspondents(cluster.nodes, ledger, isinstance(device, DiskHolder))
            yield {node for node in alive if node in nodes and _reaches_device(cluster, node, name, failed)}


def _has_lan(cluster: Cluster, node: str, failed: AbstractSet[str]) -> bool:
    return any(_is_path_up(node, link, failed) for link in heartbeat_links.lan_endpoints(cluster, node))


def find_fence_obstacle(cluster: Cluster, present: ClusterCondition, target: str, lost: Iterable[str] = ()) -> str:
    """Return why the groups of a dead node may wait for its fencing, or "". Any survivor may be the leader by then."""
    errors = present.fence_errors.get(target, {}) if cluster.recovery.fencing == "required" else {}
    node = min(errors.keys() - set(lost), default=None)
    if node is None:
        return ""
    return msg("{node} cannot fence {target}: {error}", node=node, target=target, error=errors[node])


def describe_needed_vote(node: str, after: OutageForecast) -> str:
    if after.votes >= after.needed:
        return msg("quorum needs {node}: {reason}", node=node, reason=after.notes[0])
    return msg(
        "quorum needs {node}: {votes} of {total} votes would be left, {needed} needed",
        node=node,
        votes=after.votes,
        total=after.total,
        needed=after.needed,
    )


def find_failover_obstacles(cluster: Cluster, ledger: Ledger, present: ClusterCondition) -> dict[str, str]:
    """Return the owners whose groups no standby could take over, however ready it is, each with the reason."""
    joined = {name for name, member in ledger.members.items() if member.joined}
    owners = set()
    for name, entry in ledger.groups.items():
        is_new = entry.state == ONLINE and entry.owner in joined and entry.owner not in owners
        if (
            is_new
            and name in cluster.groups
            and len(joined.intersection(automatic_nodes(cluster.groups[name], entry))) > 1
        ):
            owners.add(entry.owner or "")
    if not owners:
        return {}
    dispensable = _find_dispensable_nodes(cluster, ledger, present, joined)
    obstacles = {}
    for owner in sorted(owners):
        after = None if owner in dispensable else forecast_outage(cluster, ledger, present, [owner])
        if after is not None and not after.has_quorum:
            obstacles[owner] = describe_needed_vote(owner, after)
        elif reason := find_fence_obstacle(cluster, present, owner):
            obstacles[owner] = reason
    return obstacles


def _find_dispensable_nodes(cluster: Cluster, ledger: Ledger, present: ClusterCondition, joined: set[str]) -> set[str]:
    """Return nodes whose loss plainly leaves a quorum. This spares every status a forecast for each of them."""
    voting_nodes = joined.intersection(ledger.voters) - present.silent_voters
    spare_votes = len(voting_nodes) - voters.majority(ledger.voters)
    if spare_votes < 0 or _has_cut_pair(cluster, present):
        return set()
    if spare_votes > 0:
        return joined
    return joined - voting_nodes if present.leader in voting_nodes else set()


def _has_cut_pair(cluster: Cluster, present: ClusterCondition) -> bool:
    nodes = [*cluster.nodes.keys() & {node for path in present.silent_paths for node in path[:2]}]
    return any(len(peers) < len(nodes) for peers in _reachable_nodes(cluster, nodes, set(), present).values())


def _is_path_up(node: str, component: str, failed: AbstractSet[str]) -> bool:
    return component not in failed and f"{node}:{component}" not in failed


def _reaches_device(cluster: Cluster, node: str, device: str, failed: AbstractSet[str]) -> bool:
    return _is_path_up(node, device, failed) and cluster.is_attached(node, device)


def _reachable_nodes(
    cluster: Cluster, alive: list[str], failed: AbstractSet[str], present: ClusterCondition
) -> dict[str, set[str]]:
    """Return, for each node, the nodes with which it can exchange frames, including itself."""
    lines = [link for link in cluster.links.values() if isinstance(link, SerialLink)]
    users: dict[str, set[str]] = {link: set() for link in cluster.links}
    for node in alive:
        for link in (
            *heartbeat_links.lan_endpoints(cluster, node),
            *(line.name for line in lines if node in line.devices),
        ):
            if _is_path_up(node, link, failed):
                users[link].add(node)
    silent_peers: dict[tuple[str, str], set[str]] = {}
    for node, peer, link in present.silent_paths:
        silent_peers.setdefault((node, link), set()).add(peer)
        silent_peers.setdefault((peer, link), set()).add(node)
    reach = {node: {node} for node in alive}
    for link, nodes in users.items():
        for node in nodes:
            reach[node] |= nodes.difference(silent_peers.get((node, link), ()))
    return reach
