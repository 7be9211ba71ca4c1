"""Decides whether the guest that a fence device controls is the node that the device should fence."""

from collections.abc import Mapping
from functools import lru_cache
from typing import NamedTuple

from sundog.fence.parts.guest import uuid_spellings
from sundog.messages import msg

MATCH = "match"
MISMATCH = "mismatch"
DUPLICATE = "duplicate"
NOT_COMPARED = "unknown"


class GuestComparison(NamedTuple):
    result: str
    text: str

    @property
    def forbids_fencing(self) -> bool:
        """Whether the device may stop another guest, so that its "off" would say nothing about the node."""
        return self.result in (MISMATCH, DUPLICATE)


def compare_guest(node: str, guest_uuid: str, node_uuids: Mapping[str, str]) -> GuestComparison:
    """Compare the UUID that a device of `node` reports with those that the nodes report. An unknown UUID is ""."""
    guest = _normalize(guest_uuid)
    own_uuid = node_uuids.get(node, "")
    own = _normalize(own_uuid)
    if guest and own and guest != own:
        return GuestComparison(
            MISMATCH,
            msg(
                "its guest has the UUID {guest_uuid}, but {node} has {own_uuid}",
                guest_uuid=guest_uuid,
                node=node,
                own_uuid=own_uuid,
            ),
        )
    others = {_normalize(uuid): name for name, uuid in node_uuids.items() if name != node}
    if own and own in others:
        return GuestComparison(
            DUPLICATE,
            msg("{node} and {others} have the same UUID {own_uuid}", node=node, others=others[own], own_uuid=own_uuid),
        )
    if not guest:
        return GuestComparison(NOT_COMPARED, msg("could not compare UUIDs: the device has reported none"))
    if guest in others:
        return GuestComparison(
            MISMATCH, msg("its guest has the UUID of {others}, not that of {node}", others=others[guest], node=node)
        )
    if not own:
        return GuestComparison(NOT_COMPARED, msg("could not compare UUIDs: {node} has not reported its own", node=node))
    return GuestComparison(MATCH, msg("its guest has the same UUID as {node}", node=node))


@lru_cache(maxsize=256)
def _normalize(uuid: str) -> str:
    """Return one text for both byte orders of a UUID, or "" if it is no UUID."""
    try:
        return min(uuid_spellings(uuid))
    except ValueError:
        return ""
