"""Derives from a scenario's troubles whether a node is isolated at some time, without asking Sundog."""

from virtual.comparison.scenario import ADDRESSED, BOTH, DISK, PUBLIC, REPLICATED, TIMEOUT_S, Scenario, Trouble

_ROUTER = "router"
#: The limit of the manual for one exchange, which is a write, a flush and three more reads than there are nodes.
_EXCHANGE_S = TIMEOUT_S / 40
_FURTHER_REQUESTS = 5


def is_isolated(scenario: Scenario, node: str, at_s: float) -> bool:
    """Return whether others have a quorum on their links, and the node has no network or no good disk."""
    troubles = [trouble for trouble in scenario.troubles if trouble.at_s <= at_s < trouble.until_s]
    sides = {name: _find_side(scenario, troubles, name) for name in scenario.nodes}
    votes = scenario.votes - _is_vote_set_aside(scenario, troubles, node)
    in_quorum = {name for name, side in sides.items() if len(side) > 1 and 2 * (len(side) + 1) > votes}
    if scenario.device != DISK or not in_quorum or node in in_quorum:
        return False
    watching = {name for group in scenario.groups if group.kind in (ADDRESSED, REPLICATED) for name in group.nodes}
    answered = {name for name in watching if _can_converse(troubles, name, _ROUTER, PUBLIC)}
    is_no_worse_off = node in answered or in_quorum <= watching - answered
    return not (is_no_worse_off and all(has_good_disk(scenario, troubles, name) for name in (node, *in_quorum)))


def _is_vote_set_aside(scenario: Scenario, troubles: list[Trouble], node: str) -> bool:
    """Return whether another of an even number of voters was isolated before this node's troubles, and still is."""
    began_s = min((trouble.at_s for trouble in troubles if node in trouble.nodes), default=0.0)
    earlier = {name for trouble in troubles if trouble.at_s <= began_s - TIMEOUT_S for name in trouble.nodes}
    return scenario.votes % 2 == 0 and any(
        len(_find_side(scenario, troubles, name)) == 1 and is_isolated(scenario, name, began_s - TIMEOUT_S)
        for name in earlier
    )


def has_good_disk(scenario: Scenario, troubles: list[Trouble], node: str) -> bool:
    path = next(path for path in scenario.paths if path.node == node)
    is_failing = any(trouble.kind in ("fail_device", "hang_device") and node in trouble.nodes for trouble in troubles)
    is_slow = path.delay_s * (len(scenario.nodes) + _FURTHER_REQUESTS) > _EXCHANGE_S
    return not (is_failing or is_slow or path.error_rate)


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
