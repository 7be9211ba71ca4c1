"""Decides whether this node is cut off from a network in which clients reach its groups.

This is the only judge of network evidence. A link stays up behind a wrong VLAN or a failed uplink, so each node keeps
in touch with a few neighbours: its routers, the other nodes and the tie-breakers. Routers count first, because most
clients are behind them: nodes that share a switch without an uplink still hear each other. A datalink counts as a
network with one router, which answers while the link is up.

Silence alone proves nothing, because the neighbour or the whole network may be down. A node is cut off only if it
misses answers now, and another node has done clearly better with the same neighbour. Either that node has kept hearing
it throughout this silence, or it has missed far less over the last minutes.

All values are durations in seconds before now, so they are valid on every node.
"""

from collections.abc import Mapping
from math import inf
from typing import NamedTuple

from sundog.core.member import _gaps
from sundog.core.member._gaps import WINDOW_S, Gap

#: A neighbour is silent after this long without an answer.
SILENT_AFTER_S = 7.0
#: Another node must have been better off for this long, or for `timing.timeout` if that is longer.
PATIENCE_S = 15.0
#: The same for a link that is down, which needs no more than the time to negotiate its speed again.
LINK_PATIENCE_S = 4.0
#: The ports of a switch that has restarted return one by one, and a spanning tree may block each for 50 s. Every
#: second that both nodes have missed within this time therefore adds to the patience, up to this time.
RETURN_PATIENCE_S = 60.0
_PATIENCE_PER_SHARED_S = 10.0
#: Repeated gaps must add up to this, plus a multiple of the other node's. Chance does not spread a common loss of
#: pings so unevenly.
_FLAPPING_S = 30.0
_FLAPPING_FACTOR = 4.0


class Contact(NamedTuple):
    """The state of a neighbour from which this node expects answers."""

    last_s: float  # since the last answer
    first_s: float  # since the first answer after the previous silence
    is_router: bool = False
    silent_after_s: float = SILENT_AFTER_S  # 0 for a link that is down
    #: Since the record began, and then since each gap in the answers began and ended.
    changes_s: tuple[float, ...] = ()

    @property
    def is_silent(self) -> bool:
        return self.last_s > self.silent_after_s

    def aged(self, by_s: float) -> "Contact":
        """Return the contact as it is this much later, without another answer."""
        changes_s = tuple(change_s + by_s for change_s in self.changes_s)
        return self._replace(last_s=self.last_s + by_s, first_s=self.first_s + by_s, changes_s=changes_s)


Contacts = Mapping[str, Contact]  # by the neighbour's address


class NetworkLoss(NamedTuple):
    """The finding that a node is cut off.

    `silent_s` is 0 between two gaps. `better_nodes` is empty then, and while no node has fresh evidence.
    """

    silent_s: float
    better_nodes: tuple[str, ...]


def find_missed_neighbours(own: Contacts) -> list[str]:
    """Return the neighbours whose silence or flapping may mean a cut: all of them, or all routers, or else none."""
    for addresses in _list_essential(own):
        gaps = _list_common_gaps(own, addresses)
        if _is_flapping(gaps) or (_gaps.is_open(gaps) and all(own[address].is_silent for address in addresses)):
            return addresses
    return []


def judge_network(
    own: Contacts, others: Mapping[str, Contacts | None], was_cut_off: bool, timeout_s: float
) -> NetworkLoss | None:
    """Compare this node's contacts in one network with those of other nodes. Return None unless it is cut off.

    A node that was cut off remains so until its answers are back and steady, whatever happens to the other nodes.
    """
    silent_s = 0.0
    is_flapping = False
    better_nodes: set[str] = set()
    for addresses in _list_essential(own):
        gaps = _list_common_gaps(own, addresses)
        is_flapping = is_flapping or _is_flapping(gaps)
        if not _gaps.is_open(gaps):
            continue
        silent_s = min(own[address].last_s for address in addresses)
        is_link = not own[addresses[0]].silent_after_s
        patience_s = LINK_PATIENCE_S if is_link else max(PATIENCE_S, timeout_s)
        for node, theirs in others.items():
            heard = [
                contact for address, contact in (theirs or {}).items() if address in addresses and not contact.is_silent
            ]
            if any(
                _has_kept_hearing(contact, gaps, silent_s, patience_s) or _is_steadier(contact, gaps)
                for contact in heard
            ):
                better_nodes.add(node)
    if better_nodes or (was_cut_off and (silent_s or is_flapping)):
        return NetworkLoss(silent_s, tuple(sorted(better_nodes)))
    return None


def has_lost_routers_too(theirs: Contacts, down_s: float) -> bool:
    """Return whether another node has missed its routers while this node's link was down, and not long had them back.

    One switch may have failed for both, although the other node's cable ends elsewhere. Routers that were silent long
    before say nothing about this fault.
    """
    routers = [address for address, contact in theirs.items() if contact.is_router]
    return any(
        gap.began_s < down_s + RETURN_PATIENCE_S
        and gap.ended_s < min(down_s, RETURN_PATIENCE_S)
        and (gap.ended_s == _gaps.OPEN or gap.length_s > LINK_PATIENCE_S)
        for gap in (_list_common_gaps(theirs, routers, inf) if routers else ())
    )


def _list_essential(own: Contacts) -> list[list[str]]:
    """Return the sets of neighbours of which at least one must answer."""
    routers = [address for address, contact in own.items() if contact.is_router]
    return [addresses for addresses in (list(own), routers) if addresses]


def _list_common_gaps(own: Contacts, addresses: list[str], within_s: float = WINDOW_S) -> list[Gap]:
    gaps = [Gap(within_s, _gaps.OPEN)]
    for contact in (own[address] for address in addresses):
        unrecorded = [Gap(contact.last_s, _gaps.OPEN)] if contact.is_silent else []
        gaps = _gaps.intersect(gaps, _gaps.list_gaps(contact.changes_s) if contact.changes_s else unrecorded)
    return gaps


def _is_flapping(gaps: list[Gap]) -> bool:
    return _gaps.sum_repeated(gaps) >= PATIENCE_S and gaps[-1].ended_s < RETURN_PATIENCE_S


def _has_kept_hearing(theirs: Contact, own_gaps: list[Gap], silent_s: float, patience_s: float) -> bool:
    """Return whether another node has heard a neighbour for long enough within the last `silent_s`."""
    # The time before a record began, as while that node was off, is no sign of a common outage.
    their_gaps = _gaps.list_gaps(theirs.changes_s) if theirs.changes_s else [Gap(inf, theirs.first_s)]
    shared = _gaps.intersect(own_gaps, their_gaps)
    shared_s = _gaps.sum_lengths(_gaps.clip(shared, RETURN_PATIENCE_S))
    extended_s = min(patience_s + _PATIENCE_PER_SHARED_S * shared_s, RETURN_PATIENCE_S)
    return min(theirs.first_s, silent_s) - theirs.last_s >= max(patience_s, extended_s)


def _is_steadier(theirs: Contact, own_gaps: list[Gap]) -> bool:
    """Return whether another node has missed far less than this one, in the time for which both have a record."""
    if not theirs.changes_s:
        return False
    their_loss_s = _gaps.sum_lengths(_gaps.clip(_gaps.list_gaps(theirs.changes_s), WINDOW_S))
    own_loss_s = _gaps.sum_repeated(_gaps.clip(own_gaps, theirs.changes_s[0]))
    return own_loss_s >= _FLAPPING_S + _FLAPPING_FACTOR * their_loss_s
