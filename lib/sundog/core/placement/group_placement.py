"""Places one group, and gives a verdict on each of its nodes. The same inputs always give the same result.

core/placement/constraints.py has the constraints, and core/placement/ranking.py ranks the nodes that satisfy them.
"""

from collections.abc import Iterable, Iterator, Mapping

from sundog.config.model import Cluster, Group
from sundog.core.cause.message_splicing import one_line, parenthesise_first_clause
from sundog.core.cause.truncation import join_reasons
from sundog.core.ledger._node_readiness import (
    NO_OBJECTIONS,
    NodeReadiness,
)
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_failover_block
from sundog.core.placement import constraints, manual_standbys, pool_ties, ranking
from sundog.core.placement.constraints import NodeConditions as NodeConditions
from sundog.core.placement.constraints import objection as objection
from sundog.core.placement.node_load import LoadIndex
from sundog.core.recovery import failure_records
from sundog.core.replica import data_placement
from sundog.messages import join, msg
from sundog.records import dataclass

#: The verdicts on nodes that could run a group. Programs compare them, so they never change.
CHOSEN = msg("chosen")
FITS = msg("fits")
FITS_LATER = msg("fits, but a preferred node may join yet")

#: The codes of the verdicts.
CODE_CHOSEN = "chosen"
CODE_FITS = "fits"
CODE_FITS_LATER = "fits-later"
CODE_ON_REQUEST = "on-request"
CODE_EXCLUDED = "excluded"


@dataclass(frozen=True)
class Candidate:
    """The verdict on one node for one group."""

    node: str
    verdict: str  # CHOSEN, FITS, FITS_LATER, or the printable reason why the node was ruled out
    code: str = CODE_EXCLUDED


@dataclass(frozen=True)
class Placement:
    """The node chosen for a group, and the verdicts on all its nodes."""

    node: str | None  # None: no node is chosen, and each candidate gives the reason
    candidates: tuple[Candidate, ...]

    @property
    def verdicts(self) -> dict[str, str]:
        return {candidate.node: one_line(candidate.verdict) for candidate in self.candidates}

    @property
    def verdict_codes(self) -> dict[str, str]:
        return {candidate.node: candidate.code for candidate in self.candidates}

    @property
    def reasons(self) -> str:
        """The verdicts as one line for the ledger. Nodes with the same verdict are listed together."""
        nodes: dict[str, list[str]] = {}
        for candidate in self.candidates:
            nodes.setdefault(candidate.verdict, []).append(candidate.node)
        return join_reasons([describe_verdict(names, verdict) for verdict, names in nodes.items()])


def describe_verdict(nodes: Iterable[str], verdict: str) -> str:
    """Return text such as "n2, n3 (data: no such pool)". A remedy after a semicolon follows the parentheses."""
    return join(" ", (", ".join(nodes), parenthesise_first_clause(verdict)))


def with_current_owner(candidates: Iterable[Candidate], entry: GroupEntry) -> list[Candidate]:
    """Adjust the verdicts to the group's state, so that "chosen" marks the node that has or will get it, not a better
    one.
    """
    stays = entry.state in (STARTING, ONLINE)
    if not stays and entry.wanted == ONLINE:
        return list(candidates)
    is_retry = stays and any(failure.node == entry.owner for failure in entry.failures)

    def adjust(candidate: Candidate) -> Candidate:
        fits = candidate.code in (CODE_CHOSEN, CODE_FITS)
        if stays and candidate.node == entry.owner and (fits or is_retry):
            return Candidate(candidate.node, CHOSEN, CODE_CHOSEN)
        return Candidate(candidate.node, FITS, CODE_FITS) if fits else candidate

    return list(map(adjust, candidates))


def conditions_from_ledger(cluster: Cluster, ledger: Ledger, not_ready: Mapping[str, NodeReadiness]) -> NodeConditions:
    """Return the node conditions as a non-leader sees them.

    It knows only the members, and its own preflight results.
    """
    joined = {name for name, member in ledger.members.items() if member.joined}
    return NodeConditions(
        {name: msg("it is down") for name in cluster.nodes if name not in joined},
        not_ready,
        load=LoadIndex(cluster),
    )


def place_group(group: Group, nodes: NodeConditions, ledger: Ledger) -> Placement:
    """Return the node that the group would get now, with a verdict on each of its nodes."""
    if ledger.groups.get(group.name, NEW_ENTRY).state == ONLINE:
        nodes = constraints.assume_switchover(nodes)
    chosen = ranking.choose_node(group, nodes, ledger)
    if ranking.should_wait_for_node(group, chosen, nodes, ledger):
        return evaluate_nodes(group, None, nodes, ledger, FITS_LATER, CODE_FITS_LATER)
    return evaluate_nodes(group, chosen.node if chosen else None, nodes, ledger)


def evaluate_nodes(
    group: Group,
    home: str | None,
    nodes: NodeConditions,
    ledger: Ledger,
    fits: str = FITS,
    fits_code: str = CODE_FITS,
) -> Placement:
    """Return the placement that chooses `home`, with a verdict on each of the group's other nodes."""
    failed = _describe_failed_nodes(group, nodes, ledger) if home is None else {}

    def judge(node: str) -> Candidate:
        if node == home:
            return Candidate(node, CHOSEN, CODE_CHOSEN)
        reason = failed.get(node) or objection(group, node, nodes, ledger)
        if not reason:
            return Candidate(node, fits, fits_code)
        is_manual = node not in failed and constraints.only_awaits_request(group, node, nodes, ledger)
        return Candidate(node, reason, CODE_ON_REQUEST if is_manual else CODE_EXCLUDED)

    return Placement(home, tuple(map(judge, group.nodes)))


def _describe_failed_nodes(group: Group, nodes: NodeConditions, ledger: Ledger) -> dict[str, str]:
    """Return the verdicts on the nodes where an unplaced group has failed, and where no operator need clear that.

    Each says that the node is retried, or what else keeps the group off it.
    """
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    if not entry.failures or entry.state != OFFLINE or entry.wanted != ONLINE:
        return {}
    if find_failover_block(ledger.maintenance, group.name) is not None:
        return {}
    retried = list_retry_nodes(group, nodes, ledger)
    verdicts: dict[str, str] = {}
    for node in group.nodes:
        obstacle = nodes.down.get(node) or nodes.not_ready.get(node, NO_OBJECTIONS).objections.get(group.name)
        outlook = msg("Sundog keeps retrying") if node in retried else obstacle
        failure = failure_records.describe_failure(node, entry, beside=outlook or "")
        if failure and outlook:
            verdicts[node] = join("; ", [failure, outlook])
    return verdicts


def other_nodes(group: Group, nodes: NodeConditions, ledger: Ledger) -> list[str]:
    """Return the nodes to which a running group might move, best first."""
    return [node for node in ranking.rank_nodes(group, nodes, ledger) if node != ledger.groups[group.name].owner]


def find_targets(group: Group, nodes: NodeConditions, ledger: Ledger) -> Iterator[str]:
    """Yield the nodes to which a running group can move, best first."""
    return ranking.find_able_nodes(group, nodes, ledger, set(group.nodes) - {ledger.groups[group.name].owner})


def choose_target(group: Group, nodes: NodeConditions, ledger: Ledger) -> str | None:
    return next(find_targets(group, nodes, ledger), None)


def describe_targets(group: Group, nodes: NodeConditions, ledger: Ledger) -> str:
    """Return the objection of each other node of a running group that has no target."""
    others = other_nodes(group, nodes, ledger)
    return join("; ", (describe_verdict([node], objection(group, node, nodes, ledger) or "") for node in others))


def expected_standbys(group: Group, entry: GroupEntry) -> list[str]:
    """Return the standbys of which one should be ready. Manual standbys count only if the group has no others."""
    standbys = [node for node in group.nodes if node != entry.owner]
    if not group.has_manual_standbys:
        return standbys
    return [node for node in standbys if not manual_standbys.is_manual_standby(group, entry, node)] or standbys


def list_retry_nodes(group: Group, nodes: NodeConditions, ledger: Ledger) -> list[str]:
    """Return the nodes on which an unplaced group could start now but for its failures, best first."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    if constraints.groups_to_wait_for(group, ledger):
        return []
    nodes = constraints.assume_last_resort(group, nodes)
    without_failures = ledger.with_group(group.name, failure_records.clear_failures(entry))
    failed = {failure.node for failure in entry.failures}
    able = [
        node
        for node in ranking.rank_nodes(group, nodes, ledger)
        if node in failed
        and objection(group, node, nodes, without_failures) is None
        and not data_placement.awaits_final(entry, node)
        and not data_placement.awaits_source(entry, node)
        and not pool_ties.start_waits_for(group, node, ledger)
    ]
    if nodes.load is not None:
        # The checks have put the entry without failures into the index, which is also the scheduler's ledger.
        nodes.load.update({**ledger.groups, group.name: entry})
    # Only a source that cannot run the group at all leaves standbys that lack writes. The newest one takes over.
    copies = nodes.copies.get(group.name, {})
    complete = [
        node
        for node in able
        if not data_placement.is_lossy_failover(entry, node) or data_placement.is_ahead_of_source(entry, node, copies)
    ]
    return complete or list(data_placement.rank_by_history(entry, able, copies)[:1])


def drain_order(groups: Iterable[Group], node: str, cluster: Cluster) -> list[Group]:
    """Sort groups for a drain, smallest first: by share of the node's capacity, then by number of resources, including
    partners.
    """
    load = LoadIndex(cluster)

    def size(group: Group) -> tuple[float, int, str]:
        with_partners = [group, *(cluster.groups[name] for name in group.rules.together)]
        return (
            load.share(node, load.projected_usage(node, with_partners)),
            sum(len(member.resources) for member in with_partners),
            group.name,
        )

    return sorted(groups, key=size)
