"""Decides whether this node is cut off from a network in which clients reach its groups.

A link stays up behind a wrong VLAN or a failed uplink, so only traffic shows the fault. Each node keeps in touch with a
few neighbours in the network: its routers, the other nodes and the tie-breakers. Silence alone proves nothing, because
the neighbour or the whole network may be down. A node is cut off only if, during its own silence, another node has kept
hearing one of the same neighbours.

Routers count first, because most clients are behind them: nodes that share a switch without an uplink still hear each
other. All values are durations in seconds, so they are valid on every node.
"""

from typing import Mapping, NamedTuple, Optional

#: A neighbour is silent after this long without an answer.
SILENT_AFTER_S = 7.0
#: Another node must have been better off for this long, or for `timing.timeout` if that is longer.
PATIENCE_S = 15.0
#: The ports of a switch that has restarted begin to forward one by one, so an advantage that follows a common outage
#: must last this much longer.
RETURN_PATIENCE_S = 15.0


class Contact(NamedTuple):
    """The state of a neighbour from which this node expects answers."""

    last_s: float  # since the last answer
    first_s: float  # since the first answer after the previous silence
    is_router: bool = False
    silent_after_s: float = SILENT_AFTER_S

    @property
    def is_silent(self) -> bool:
        return self.last_s > self.silent_after_s

    def aged(self, by_s: float) -> "Contact":
        """Return the contact as it is this much later, without another answer."""
        return self._replace(last_s=self.last_s + by_s, first_s=self.first_s + by_s)


Contacts = Mapping[str, Contact]  # by the neighbour's address


class NetworkLoss(NamedTuple):
    """The finding that a node is cut off. `better_nodes` is empty while no node has fresh evidence."""

    silent_s: float
    better_nodes: tuple[str, ...]


def find_missed_neighbours(own: Contacts) -> list[str]:
    """Return the neighbours whose silence may mean a cut: all of them, or else all routers, or else none."""
    routers = [address for address, contact in own.items() if contact.is_router]
    for addresses in (list(own), routers):
        if all(own[address].is_silent for address in addresses):
            return addresses
    return []


def judge_network(
    own: Contacts, others: Mapping[str, Optional[Contacts]], was_cut_off: bool, timeout_s: float
) -> Optional[NetworkLoss]:
    """Compare this node's contacts in one network with those of other nodes. Return None unless it is cut off.

    `others` has None for a member that has not replied. A node that was cut off remains so while such a reply is
    missing, and while it hears nothing at all, even if the other nodes have lost the network since.
    """
    missed = find_missed_neighbours(own)
    if not missed:
        return None
    silent_s = min(own[address].last_s for address in missed)
    patience_s = max(PATIENCE_S, timeout_s)
    better_nodes = tuple(
        node
        for node, theirs in sorted(others.items())
        if theirs
        and any(_has_kept_hearing(theirs[address], silent_s, patience_s) for address in missed if address in theirs)
    )
    is_unrefuted = len(missed) == len(own) or None in others.values()
    if better_nodes or (was_cut_off and is_unrefuted):
        return NetworkLoss(silent_s, better_nodes)
    return None


def _has_kept_hearing(contact: Contact, silent_s: float, patience_s: float) -> bool:
    """Return whether another node hears a neighbour now, and has for long enough within the last `silent_s`."""
    if contact.first_s < silent_s - contact.silent_after_s:
        patience_s += RETURN_PATIENCE_S
    return not contact.is_silent and min(contact.first_s, silent_s) - contact.last_s >= patience_s
