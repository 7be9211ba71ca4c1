"""Implements `start: manual`. Such a group waits for an operator when it is new, and after all hosts were down."""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, Ledger
from sundog.core.member.membership import Membership


class ColdStart:
    """Detects a cold start of the cluster for one leader.

    The leader assumes that all hosts were down, unless it gets a heartbeat from a boot that the ledger listed at its
    election.
    """

    def __init__(self) -> None:
        self._boots: Mapping[str, str] | None = None
        self._epochs: dict[str, int] = {}

    def interrupted_groups(self, cluster: Cluster, ledger: Ledger, peers: Membership) -> set[str]:
        """Return the manual groups that have been neither started nor taken offline since all hosts were down."""
        if self._boots is None:
            self._boots = {node: member.boot_id for node, member in ledger.members.items()}
            self._epochs = {
                name: ledger.groups[name].epoch
                for name, group in cluster.groups.items()
                if group.rules.start == "manual" and name in ledger.groups
            }
        if self._epochs:
            survivor = any(
                peer.beat is not None and peer.beat.boot_id == self._boots.get(node)
                for node, peer in peers.peers.items()
            )
            self._epochs = {
                name: epoch
                for name, epoch in self._epochs.items()
                if not survivor
                and name in ledger.groups
                and (ledger.groups[name].epoch, ledger.groups[name].wanted) == (epoch, ONLINE)
            }
        return set(self._epochs)


def hold_manual_groups(cluster: Cluster, ledger: Ledger, interrupted: set[str]) -> Ledger:
    """Return the ledger with each manual group set to stay offline, unless an operator has requested its start."""
    for name, group in cluster.groups.items():
        if group.rules.start == "manual":
            entry = ledger.groups.get(name, NEW_ENTRY)
            if entry.state == OFFLINE and (name in interrupted or entry.cause.code in codes.NEVER_STARTED):
                waiting = replace(entry, wanted=OFFLINE, target=None)
                ledger = ledger.with_group(name, waiting.with_causes(Cause(codes.MANUAL_START)))
    return ledger
