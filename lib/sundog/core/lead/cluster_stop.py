"""Stops and starts all groups at once, for `sundog cluster stop` and `sundog cluster start`.

While the cluster is stopped, the ledger gives its groups the wanted state STOPPED, so the stop survives every reboot.
Nodes of all versions place only groups that are wanted ONLINE. `sundog cluster start` starts exactly the STOPPED
groups, and none that was offline before.
"""

from dataclasses import replace
from typing import Final

from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry, Ledger, WantedState
from sundog.core.messages.requests import StartCluster, StopCluster
from sundog.core.placement import state_transitions
from sundog.messages import msg

STOPPED: Final = "stopped"


def stop_or_start(request: StopCluster | StartCluster, cluster: Cluster, ledger: Ledger) -> RequestOutcome:
    return _start(ledger) if isinstance(request, StartCluster) else _stop(cluster, ledger, not request.force)


def is_stopped(ledger: Ledger) -> bool:
    return any(entry.wanted == STOPPED for entry in ledger.groups.values())


def default_wanted_state(ledger: Ledger) -> WantedState:
    """Return the wanted state of a group that is new to the cluster."""
    return STOPPED if is_stopped(ledger) else ONLINE


def is_in_wanted_state(entry: GroupEntry) -> bool:
    return entry.state == (ONLINE if entry.wanted == ONLINE else OFFLINE)


def stop_new_groups(cluster: Cluster, ledger: Ledger) -> Ledger:
    """Mark groups that are added to a stopped cluster as stopped, so that they start with the others."""
    if is_stopped(ledger):
        for name in cluster.groups.keys() - ledger.groups.keys():
            ledger = ledger.with_group(name, _mark_stopped(GroupEntry()))
    return ledger


def _mark_stopped(entry: GroupEntry, gentle: bool = False) -> GroupEntry:
    new = replace(
        state_transitions.begin_stop(entry, Cause(codes.CLUSTER_STOPPED), None, gentle), wanted=STOPPED, target=None
    )
    new = new if gentle else replace(new, graceful=False)
    return new.with_causes(Cause(codes.CLUSTER_STOPPED)) if entry.state == OFFLINE or entry.restarter else new


def _stop(cluster: Cluster, ledger: Ledger, gentle: bool) -> RequestOutcome:
    """Stop all groups. In a graceful stop, groups that are in use stay online."""
    stopping: list[str] = []
    for name in sorted({*cluster.groups, *ledger.groups}):
        entry = ledger.groups.get(name, GroupEntry())
        due = entry.wanted == ONLINE or entry.restarter or (entry.graceful and not gentle)
        if due and (name in cluster.groups or entry.state != OFFLINE):
            ledger = ledger.with_group(name, _mark_stopped(entry, gentle))
            stopping += [] if entry.state == OFFLINE else [msg("{name} on {owner}", name=name, owner=entry.owner)]
    return RequestOutcome(
        ledger, True, msg("stops {groups}", groups=", ".join(stopping)) if stopping else msg("no group runs")
    )


def _start(ledger: Ledger) -> RequestOutcome:
    names = sorted(name for name, entry in ledger.groups.items() if entry.wanted == STOPPED)
    for name in names:
        started = replace(ledger.groups[name], wanted=ONLINE).with_causes(Cause(codes.CLUSTER_STARTED))
        ledger = ledger.with_group(name, started)
    return RequestOutcome(
        ledger, True, msg("starts {names}", names=", ".join(names)) if names else msg("the cluster was not stopped")
    )
