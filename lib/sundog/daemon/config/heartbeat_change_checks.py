"""Checks that a change of timing, heartbeat links or addresses is safe while the cluster runs.

Nodes activate a configuration one by one, so nodes with the old and the new one must be able to exchange heartbeats.
"""

from collections.abc import Callable, Mapping
from itertools import combinations

from sundog.config.diff import ConfigDiff
from sundog.config.model import Cluster
from sundog.config.sections import heartbeat_links
from sundog.core.lead.link_health import UP
from sundog.core.ledger.ledger import Ledger
from sundog.errors import ConfigProblem
from sundog.messages import msg

LinkStates = Callable[[str], Mapping[str, str]]  # peer -> link -> state of the link, as seen from this node


def check_heartbeat_change(old: Cluster, new: Cluster, change: ConfigDiff, ledger: Ledger, states: LinkStates) -> None:
    """Raise ConfigProblem if a node with the new configuration might lose contact with a node that has the old."""
    sections = ", ".join(change.heartbeat_sections)
    if sections and ledger.chosen_alone_by:
        raise ConfigProblem(
            msg(
                "{sections}: cannot change while {chosen_alone_by} runs without the other node",
                sections=sections,
                chosen_alone_by=ledger.chosen_alone_by,
            ),
            msg("bring the other node back first"),
        )
    if change.heartbeat_sections in ((), ("timing",)):
        return
    staying = [node for node in old.nodes if node in new.nodes]
    failed = {node: _failed_links(states(node)) for node in staying}
    for first, second in combinations(staying, 2):
        links = unchanged_links(old, new, first, second)
        if not links and heartbeat_links.links_between(old, first, second):
            raise ConfigProblem(
                msg(
                    "{sections}: no heartbeat link between {first} and {second} stays unchanged",
                    sections=sections,
                    first=first,
                    second=second,
                ),
                msg(
                    "apply it in two steps: add the new link, wait until 'sundog link list' shows it up, then "
                    "remove the old one"
                ),
            )
        if links and set(links) <= {*failed[first], *failed[second]}:
            raise ConfigProblem(
                msg(
                    "{sections}: only {links} would stay between {first} and {second}, and it is down",
                    sections=sections,
                    links=", ".join(links),
                    first=first,
                    second=second,
                ),
                msg("repair the link first; see 'sundog link list'"),
            )


def _failed_links(states: Mapping[str, str]) -> list[str]:
    """Return the links to a peer that are not up, provided that at least one other link to it is up."""
    return [link for link, state in states.items() if state != UP] if UP in states.values() else []


def unchanged_links(old: Cluster, new: Cluster, *pair: str) -> list[str]:
    """Return the links that carry frames between two nodes, whichever of the two configurations each node has."""

    def is_unchanged(link: str) -> bool:
        endpoints = [
            [heartbeat_links.lan_endpoints(cluster, node).get(link) for node in pair] for cluster in (old, new)
        ]
        return endpoints[0] == endpoints[1] and (None not in endpoints[0] or old.links[link] == new.links.get(link))

    return [link for link in heartbeat_links.links_between(old, *pair) if is_unchanged(link)]
