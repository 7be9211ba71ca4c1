"""Where should a group run? Pure: the same inputs always give the same answer.

This is the answer for one group, node by node. objections.py has the tests, choice.py the preference.
"""

from dataclasses import dataclass, replace
from typing import Iterable, Mapping, Optional

from sundog.config.model import Cluster, Group
from sundog.core.cause.cutting import joined
from sundog.core.group import choice, objections, recovery
from sundog.core.group.load import Load
from sundog.core.group.objections import Nodes as Nodes
from sundog.core.group.objections import objection as objection
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, STARTING, GroupEntry, Ledger
from sundog.core.ledger.upkeep import held

#: The verdicts on nodes that could run a group. They travel between nodes and programs compare them, so they are codes.
CHOSEN = "chosen"
FITS = "fits"
FITS_LATER = "fits, but a preferred node may join yet"
FITTING = (CHOSEN, FITS, FITS_LATER)


@dataclass(frozen=True)
class Candidate:
    node: str
    verdict: str  # one of FITTING, or why it was passed over, ready to print


@dataclass(frozen=True)
class Placement:
    node: Optional[str]  # None: nowhere, and every candidate says why
    candidates: tuple[Candidate, ...]

    @property
    def verdicts(self) -> dict[str, str]:
        return {one.node: " ".join(one.verdict.split()) for one in self.candidates}

    @property
    def reasons(self) -> str:
        """One line for the ledger, those of one verdict together."""
        nodes: dict[str, list[str]] = {}
        for one in self.candidates:
            nodes.setdefault(one.verdict, []).append(one.node)
        return joined([f"{', '.join(names)}: {verdict}" for verdict, names in nodes.items()])


def as_it_is(candidates: Iterable[Candidate], entry: GroupEntry) -> list[Candidate]:
    """The verdicts beside what the group does: "chosen" is the node that has it or gets it, and not a better one."""
    stays = entry.state in (STARTING, ONLINE)
    if not stays and entry.wanted == ONLINE:
        return list(candidates)
    return [
        replace(one, verdict=CHOSEN if stays and one.node == entry.owner else FITS)
        if one.verdict in (CHOSEN, FITS)
        else one
        for one in candidates
    ]


def nodes_by_ledger(cluster: Cluster, ledger: Ledger, unfit: Mapping[str, Mapping[str, str]]) -> Nodes:
    """As a node sees it that does not lead: it knows who is in the cluster, and what it could not run itself."""
    joined = {name for name, member in ledger.members.items() if member.joined}
    return Nodes(
        {name: "it is not in the cluster now" for name in cluster.nodes if name not in joined},
        unfit,
        load=Load(cluster),
    )


def place(group: Group, nodes: Nodes, ledger: Ledger) -> Placement:
    """The node that the group would get now, and a verdict on each of its nodes."""
    found = choice.choose(group, nodes, ledger)
    if choice.is_early(group, found, nodes, ledger):
        return judged(group, None, nodes, ledger, FITS_LATER)
    return judged(group, found.node if found else None, nodes, ledger)


def judged(group: Group, home: Optional[str], nodes: Nodes, ledger: Ledger, fits: str = FITS) -> Placement:
    return Placement(
        home,
        tuple(
            Candidate(node, CHOSEN if node == home else objection(group, node, nodes, ledger) or fits)
            for node in group.nodes
        ),
    )


def others(group: Group, nodes: Nodes, ledger: Ledger) -> list[str]:
    """Where a running group might move to, the best first."""
    return [node for node in choice.ranked(group, nodes, ledger) if node != ledger.groups[group.name].owner]


def alone(groups: Iterable[Group], nodes: Nodes, ledger: Ledger) -> dict[str, str]:
    """Groups that run, and that no other of their nodes could take now, with the reasons."""
    found = {}
    for group in groups:
        entry = ledger.groups.get(group.name, NEW)
        if ledger.upkeep and held(ledger.upkeep, group.name) is not None:
            continue  # an operator's wish, which the status tells once
        if entry.state not in (STARTING, ONLINE) or not all(
            node == entry.owner or objection(group, node, nodes, ledger) for node in group.nodes
        ):
            continue
        standbys = [node for node in group.nodes if node != entry.owner]
        if standbys and not (group.rules.priority and _would_displace(group, nodes, ledger)):
            verdicts = tuple(Candidate(node, objection(group, node, nodes, ledger) or "") for node in standbys)
            found[group.name] = " ".join(Placement(None, verdicts).reasons.split())
    return found


def _would_displace(group: Group, nodes: Nodes, ledger: Ledger) -> bool:
    """Would other groups make room for it if its node died?"""
    dead = replace(nodes, down={**nodes.down, ledger.groups[group.name].owner or "": "dead"})
    found = choice.choose(
        group,
        dead,
        ledger.with_groups(
            {name: replace(ledger.groups.get(name, NEW), state=OFFLINE) for name in (group.name, *group.rules.together)}
        ),
    )
    return found is not None and bool(found.victims)


def once_more(group: Group, nodes: Nodes, ledger: Ledger) -> Optional[str]:
    """Of a group that no node takes: where nothing but its own failure speaks against it, the oldest one first."""
    entry = ledger.groups.get(group.name, NEW)
    if objections.awaited(group, ledger):
        return None
    forgiven = ledger.with_group(group.name, recovery.cleared(entry))
    return next((one.node for one in entry.failures if objection(group, one.node, nodes, forgiven) is None), None)


def smallest_first(groups: Iterable[Group], node: str, cluster: Cluster) -> list[Group]:
    """The order of a drain: by the part of the node that a group uses, then by its resources. Partners count too."""
    load = Load(cluster)

    def size(group: Group) -> tuple[float, int, str]:
        party = [group, *(cluster.groups[name] for name in group.rules.together)]
        return load.share(node, load.using(node, party)), sum(len(one.resources) for one in party), group.name

    return sorted(groups, key=size)
