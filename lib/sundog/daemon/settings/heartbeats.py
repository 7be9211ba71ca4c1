"""When timing, links and addresses may change while the cluster runs. Hosts take a configuration one by one."""

from itertools import combinations
from typing import Callable, Mapping

from sundog.config.diff import Diff
from sundog.config.model import Cluster
from sundog.config.sections import paths
from sundog.core.lead.links import UP
from sundog.core.lead.upkeep import TOO_EARLY
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.errors import ConfigProblem

LinkStates = Callable[[str], Mapping[str, str]]  # peer -> link -> how this host hears it there


def must_stay_in_touch(old: Cluster, new: Cluster, change: Diff, ledger: Ledger, states: LinkStates) -> None:
    """Raises ConfigProblem where a host with the new configuration might not hear one with the old."""
    sections = ", ".join(change.heartbeats)
    if sections and ledger.format < formats.SECOND:
        raise ConfigProblem(
            f"{sections}: cannot change while the cluster runs until all hosts have this version", TOO_EARLY[1]
        )
    if sections and ledger.alone:
        raise ConfigProblem(
            f"{sections}: cannot change while {ledger.alone} carries on alone", "bring the other host back first"
        )
    if change.heartbeats in ((), ("timing",)):
        return
    staying = [node for node in old.nodes if node in new.nodes]
    silent = {node: _silent(states(node)) for node in staying}
    for one, other in combinations(staying, 2):
        links = kept(old, new, one, other)
        if not links and paths.shared(old, one, other):
            raise ConfigProblem(
                f"{sections}: no link between {one} and {other} stays as it is",
                "apply it in two steps: add the new link, see it up in 'sundog link list', then take the old one out",
            )
        if links and set(links) <= {*silent[one], *silent[other]}:
            raise ConfigProblem(
                f"{sections}: only {', '.join(links)} would stay between {one} and {other}, and is silent",
                "repair it first: sundog link list",
            )


def _silent(states: Mapping[str, str]) -> list[str]:
    """The links that fail to a host that is heard on another."""
    return [link for link, state in states.items() if state != UP] if UP in states.values() else []


def kept(old: Cluster, new: Cluster, *pair: str) -> list[str]:
    """The links that carry frames between two nodes, whichever of the configurations each has."""

    def same(link: str) -> bool:
        seats = [[paths.seats(cluster, node).get(link) for node in pair] for cluster in (old, new)]
        return seats[0] == seats[1] and (None not in seats[0] or old.links[link] == new.links.get(link))

    return [link for link in paths.shared(old, *pair) if same(link)]
