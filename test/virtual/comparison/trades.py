"""The deliberate trades: the only cases in which Sundog may be worse than an earlier release.

docs/upgrade.md names each trade against the last release. A trade claims single resets and parts of outages, and the
rest of the outcome must be no worse than the release's. An outage during a reset belongs to that reset from then on. No
trade covers lost writes or a second copy.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from virtual.comparison.differences import DOWNTIME, Difference
from virtual.comparison.isolation import is_isolated, list_network_losses
from virtual.comparison.outcome import POLL_S, Outage, Outcome, Reset
from virtual.comparison.scenario import (
    REPLICATED,
    STOP_FAILS_IF_DOWN,
    STOP_NEEDS_NETWORK,
    TIMEOUT_S,
    WATCHING_KINDS,
    Scenario,
    Trouble,
)

#: For how long an isolated node keeps its lease.
_GRACE_S = 3 * TIMEOUT_S
#: The part of `max_loss` that the last lease and the margin before it need.
_LEASE_SHARE_S = 1.5 * TIMEOUT_S
#: A group is retried within this time of its repair.
_RETRY_S = 45.0
#: A host counts as cut off this long after it has lost its link, or the answers of its router.
_LINK_PATIENCE_S = 4.0
_SILENCE_PATIENCE_S = 15.0


class Trade(NamedTuple):
    name: str  # docs/upgrade.md has these words
    reason: str
    against: tuple[str, ...]  # the versions of the releases that do better
    is_its_reset: Callable[[Scenario, Reset], bool] = lambda scenario, reset: False
    #: The seconds of an outage that the trade explains without a reset.
    measure_its_wait_s: Callable[[Scenario, Outage, Outcome], float] = lambda scenario, outage, candidate: 0.0


def _list_seconds(from_s: float, until_s: float) -> list[float]:
    return [from_s + second for second in range(int(until_s - from_s) + 1)]


def _find_grace_s(scenario: Scenario, node: str) -> float:
    """Return the node's grace, which the `max_loss` of a replica that it may own can shorten."""
    bounds_s = [group.max_loss_s for group in scenario.groups if group.kind == REPLICATED and node in group.nodes]
    return min([_GRACE_S, *(bound_s - _LEASE_SHARE_S for bound_s in bounds_s)])


def _serves_replica(scenario: Scenario, candidate: Outcome, outage: Outage) -> bool:
    """Return whether a replicated group was on the same node when this outage began."""
    return any(
        scenario.find_group(other.group).kind == REPLICATED
        and other.node == outage.node
        and other.at_s < outage.until_s
        and outage.at_s < other.until_s
        for other in candidate.outages
    )


def _measure_grace_s(scenario: Scenario, outage: Outage, candidate: Outcome) -> float:
    """The group cannot leave its owner in order, and that node stays isolated for longer than a lease."""
    group = scenario.find_group(outage.group)
    grace_s = _find_grace_s(scenario, outage.node) if _serves_replica(scenario, candidate, outage) else _GRACE_S
    is_silent = all(loss.kind != "unplug" for loss in list_network_losses(scenario, outage.node))
    has_time_to_stop = grace_s > (_SILENCE_PATIENCE_S if is_silent else _LINK_PATIENCE_S) + TIMEOUT_S / 2
    is_stop_failing = any(
        broken.group == outage.group and outage.node in broken.nodes and broken.at_s < outage.at_s + grace_s
        for broken in _list_unproven_stops(scenario)
        if outage.at_s < broken.until_s
    )
    stops_in_time = group.kind in WATCHING_KINDS and group.stop_habit != STOP_NEEDS_NETWORK and has_time_to_stop
    if stops_in_time and not is_stop_failing:
        return 0.0
    isolated_s = sum(is_isolated(scenario, outage.node, at_s) for at_s in _list_seconds(outage.at_s, outage.until_s))
    # A stop that fails ends in a reset. The release needs one lease for its own reset, and one for the failover.
    return min(max(isolated_s - (2 if stops_in_time else 1) * TIMEOUT_S, 0.0), grace_s)


def _list_unproven_stops(scenario: Scenario) -> list[Trouble]:
    """Return the troubles after which an application cannot start, and its stop fails because nothing runs."""
    return [
        trouble
        for trouble in scenario.troubles
        if trouble.kind == "break_application" and scenario.find_group(trouble.group).stop_habit == STOP_FAILS_IF_DOWN
    ]


def _list_host_faults_s(scenario: Scenario, broken: Trouble, node: str) -> list[float]:
    """Return when Sundog can know that the broken application's group must leave the node, which is cut off."""
    if scenario.find_group(broken.group).kind not in WATCHING_KINDS:
        return []
    faults_s = []
    for loss in list_network_losses(scenario, node):
        patience_s = _LINK_PATIENCE_S if loss.kind == "unplug" else _SILENCE_PATIENCE_S
        known_s = max(loss.at_s + patience_s, broken.at_s)
        if known_s < min(loss.until_s, broken.until_s + _RETRY_S):
            faults_s.append(known_s)
    return faults_s


def _ends_unproven_stop(scenario: Scenario, reset: Reset) -> bool:
    """The host is cut off while the stop of an application is unproven there."""
    return any(
        known_s <= reset.at_s <= known_s + 2 * TIMEOUT_S
        for broken in _list_unproven_stops(scenario)
        if reset.node in broken.nodes
        for known_s in _list_host_faults_s(scenario, broken, reset.node)
    )


TRADES = (
    Trade(
        "an isolated node keeps its lease for three timeouts",
        "A fault that ends within seconds must cost no host. A group whose stop hangs or fails, or that watches no "
        "network, therefore fails over that much later from a node that stays cut off. So does any group if a "
        "replica's max_loss ends the grace before the orderly stop.",
        ("0.7.0",),
        measure_its_wait_s=_measure_grace_s,
    ),
    Trade(
        "an unproven stop resets a host that is cut off",
        "The group cannot serve there, and could otherwise not leave until an operator confirms the stop.",
        ("0.7.0",),
        _ends_unproven_stop,
    ),
)


def list_trades(release_version: str) -> list[Trade]:
    return [trade for trade in TRADES if release_version in trade.against]


def find_covering_trades(scenario: Scenario, difference: Difference, trades: Sequence[Trade]) -> set[str]:
    """Return the names of the trades that together explain the difference, or none if something remains."""
    measure, release, candidate = difference
    names = set()
    traded_resets = []
    for reset in difference.further_resets:
        if claiming := [trade.name for trade in trades if trade.is_its_reset(scenario, reset)]:
            names.add(claiming[0])
            traded_resets.append(reset)
    outages = []
    for outage in candidate.outages if measure.kind == DOWNTIME else ():
        waits_s = {trade.name: trade.measure_its_wait_s(scenario, outage, candidate) for trade in trades}
        names.update(name for name, wait_s in waits_s.items() if wait_s and outage.group == measure.subject)
        resets_at = [reset.at_s for reset in traded_resets if outage.at_s - POLL_S <= reset.at_s]
        until_s = min([outage.until_s - sum(waits_s.values()), *resets_at])
        outages.append(outage._replace(until_s=max(until_s, outage.at_s)))
    resets = tuple(reset for reset in candidate.resets if reset not in traded_resets)
    rest = candidate._replace(resets=resets, outages=tuple(outages))
    return set() if measure.is_worse(scenario, release, rest) else names
