"""Derives from a scenario's troubles whether a node is cut off at some time, without asking Sundog."""

from virtual.comparison.scenario import BOTH, DISK, PUBLIC, TIMEOUT_S, WATCHING_KINDS, Scenario, Trouble

_ROUTER = "router"


def is_isolated(scenario: Scenario, node: str, at_s: float) -> bool:
    """Return whether others have a quorum on their links, and the node is worse off in the watched networks."""
    troubles = _list_troubles(scenario, at_s)
    in_quorum = _find_other_side(scenario, troubles, node)
    watching = {name for group in scenario.groups if group.kind in WATCHING_KINDS for name in group.nodes}
    answered = {name for name in watching if _can_converse(troubles, name, _ROUTER, PUBLIC)}
    return not (node in answered or in_quorum <= watching - answered)


def list_network_losses(scenario: Scenario, node: str) -> list[Trouble]:
    """Return the troubles that cut the node off from its router, and spare another node."""
    return [
        trouble
        for trouble in scenario.troubles
        if not _can_converse([trouble], node, _ROUTER, PUBLIC) and set(trouble.nodes) != set(scenario.nodes)
    ]


def _list_troubles(scenario: Scenario, at_s: float) -> list[Trouble]:
    return [trouble for trouble in scenario.troubles if trouble.at_s <= at_s < trouble.until_s]


def _find_other_side(scenario: Scenario, troubles: list[Trouble], node: str) -> set[str]:
    """Return the nodes that have a quorum on their links, if this node reaches them only through the disk."""
    sides = {name: _find_side(scenario, troubles, name) for name in scenario.nodes}
    votes = scenario.votes - _is_vote_set_aside(scenario, troubles, node)
    in_quorum = {name for name, side in sides.items() if len(side) > 1 and 2 * (len(side) + 1) > votes}
    return in_quorum if scenario.device == DISK and node not in in_quorum else set()


def _is_vote_set_aside(scenario: Scenario, troubles: list[Trouble], node: str) -> bool:
    """Return whether another of an even number of voters was outside before this node's troubles, and still is."""
    began_s = min((trouble.at_s for trouble in troubles if node in trouble.nodes), default=0.0)
    earlier = {name for trouble in troubles if trouble.at_s <= began_s - TIMEOUT_S for name in trouble.nodes}
    earlier_troubles = _list_troubles(scenario, began_s - TIMEOUT_S)
    return scenario.votes % 2 == 0 and any(
        len(_find_side(scenario, troubles, name)) == 1 and _find_other_side(scenario, earlier_troubles, name)
        for name in earlier
    )


def _find_side(scenario: Scenario, troubles: list[Trouble], node: str) -> set[str]:
    """Return the running nodes that exchange frames with this one, also through others."""
    off = {name for trouble in troubles if trouble.kind in ("cut_power", "shut_down") for name in trouble.nodes}
    running = set(scenario.nodes) - off
    heard = {node}
    hearing = {node}
    for _ in running:
        heard |= {one for one in running for other in heard if _has_path(troubles, one, other)}
        hearing |= {one for one in running for other in hearing if _has_path(troubles, other, one)}
    return heard & hearing & running


def _has_path(troubles: list[Trouble], sender: str, receiver: str) -> bool:
    return any(not any(_drops(trouble, sender, receiver, link) for trouble in troubles) for link in BOTH)


def _can_converse(troubles: list[Trouble], one: str, other: str, link: str) -> bool:
    return not any(_drops(trouble, *ends, link) for trouble in troubles for ends in ((one, other), (other, one)))


def _drops(trouble: Trouble, sender: str, receiver: str, link: str) -> bool:
    drops_output = sender in trouble.nodes and (not trouble.peers or receiver in trouble.peers)
    drops_input = receiver in trouble.nodes and (not trouble.peers or sender in trouble.peers)
    if link not in trouble.links:
        return False
    if trouble.kind == "filter_output":
        return drops_output
    return drops_input if trouble.kind == "filter_input" else drops_input or drops_output
