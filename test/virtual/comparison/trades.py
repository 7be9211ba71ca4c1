"""The deliberate trades: the only cases in which Sundog may be worse than an earlier release.

docs/upgrade.md names each trade. A trade claims single resets and parts of outages, and the rest of the outcome must be
no worse than the release's. An outage during a reset belongs to that reset from then on. No trade covers lost writes
or a second copy.
"""

from typing import Callable, NamedTuple, Sequence

from virtual.comparison.differences import DOWNTIME, Difference
from virtual.comparison.isolation import is_isolated
from virtual.comparison.outcome import POLL_S, Outage, Reset
from virtual.comparison.scenario import BOTH, STOP_FAILS_IF_DOWN, TIMEOUT_S, Scenario, Trouble

_ABSENCES = ("cut_power", "shut_down", "fail_device", "hang_device")
_NETWORK_TROUBLES = ("unplug", "drop_traffic", "filter_input", "filter_output", "split", "reboot_switches")


class Trade(NamedTuple):
    name: str  # docs/upgrade.md has these words
    reason: str
    against: tuple[str, ...]  # the versions of the releases that do better
    is_its_reset: Callable[[Scenario, Reset], bool] = lambda scenario, reset: False
    #: The seconds of an outage that the trade explains without a reset.
    measure_its_wait_s: Callable[[Scenario, Outage], float] = lambda scenario, outage: 0.0
    is_defect: bool = False  # tolerated only until it is fixed, so it still fails a released candidate


def _silences_voter(trouble: Trouble) -> bool:
    return trouble.kind in _ABSENCES or trouble.kind in _NETWORK_TROUBLES and trouble.links == BOTH


def _lacks_long_lease(scenario: Scenario, reset: Reset) -> bool:
    """One of an even number of voters has been silent for a timeout, and a later trouble then ends a short lease."""
    if scenario.votes % 2 or scenario.votes < 4:
        return False
    silencing = [trouble for trouble in scenario.troubles if _silences_voter(trouble)]
    return any(
        first.at_s + TIMEOUT_S <= later.at_s and later.at_s <= reset.at_s <= later.at_s + 1.5 * TIMEOUT_S
        for first in silencing
        for later in silencing
        if first.kind != "reboot_switches" and (first.until_s > later.at_s or first.kind in _NETWORK_TROUBLES)
    )


def _follows_failed_stop_command(scenario: Scenario, reset: Reset) -> bool:
    """The host has an application that cannot start, and whose stop command fails because nothing runs."""
    for trouble in scenario.troubles:
        if trouble.kind == "break_application" and reset.node in trouble.nodes:
            group = scenario.find_group(trouble.group)
            is_meanwhile = trouble.at_s <= reset.at_s <= trouble.until_s + 2 * TIMEOUT_S
            return is_meanwhile and group.stop_habit == STOP_FAILS_IF_DOWN
    return False


def _measure_blocked_s(scenario: Scenario, outage: Outage) -> float:
    """After the typo's repair, such a group stays blocked on the node where its stop command has failed."""
    for trouble in scenario.troubles:
        if trouble.kind == "break_application" and trouble.group == outage.group:
            is_affected = scenario.find_group(outage.group).stop_habit == STOP_FAILS_IF_DOWN
            if is_affected and outage.at_s <= trouble.until_s:
                return max(outage.until_s - max(outage.at_s, trouble.at_s), 0.0)
    return 0.0


def _ends_isolation(scenario: Scenario, reset: Reset) -> bool:
    """The node was isolated while its last lease ran out."""
    return is_isolated(scenario, reset.node, reset.at_s - TIMEOUT_S / 2)


TRADES = (
    Trade(
        "a vote that is set aside costs the long lease",
        "The remaining voters survive one more failure, so no owner counts as alone, and failovers stay fast. "
        "An outage of all networks then outlasts the short lease, as it does in a complete cluster.",
        ("0.5.0",),
        _lacks_long_lease,
    ),
    Trade(
        "a failover resets the host",
        "A stop command that has failed does not prove that a mount or an address is gone. Blocking the group would "
        "be enough if only the exit status is missing.",
        ("0.5.0",),
        _follows_failed_stop_command,
        _measure_blocked_s,
        is_defect=True,
    ),
    Trade(
        "a node without a network is reset",
        "An orderly stop through the disk made the linked nodes depend on that disk, and on a stop that may hang. "
        "The price is one reset, and a failover after the lease. A node without heartbeat links pays it too if it "
        "watches no network, or if the disk fails it, because it no longer gets a long lease.",
        ("0.6.0",),
        _ends_isolation,
    ),
)


def list_trades(release_version: str, is_candidate_released: bool) -> list[Trade]:
    applying = [trade for trade in TRADES if release_version in trade.against]
    return [trade for trade in applying if not (trade.is_defect and is_candidate_released)]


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
        waits_s = {trade.name: trade.measure_its_wait_s(scenario, outage) for trade in trades}
        names.update(name for name, wait_s in waits_s.items() if wait_s and outage.group == measure.subject)
        resets_at = [reset.at_s for reset in traded_resets if outage.at_s - POLL_S <= reset.at_s]
        until_s = min([outage.until_s - sum(waits_s.values()), *resets_at])
        outages.append(outage._replace(until_s=max(until_s, outage.at_s)))
    resets = tuple(reset for reset in candidate.resets if reset not in traded_resets)
    rest = candidate._replace(resets=resets, outages=tuple(outages))
    return set() if measure.is_worse(scenario, release, rest) else names
