"""Registers this node's SCSI-3 key on the shared disks, and reserves them so that a node without a key cannot write.

A key is registered only while nothing that could write runs on this node. So a node that was paused, and was fenced
meanwhile, never gets its key back by itself. A disk is reserved only after every node of the cluster has registered its
key, because a running node without a key would lose its pools.
"""

import time
from typing import Callable, Mapping, NamedTuple, Optional, Sequence, Union

from sundog.fence.parts.device import FenceFailed
from sundog.fence.parts.disks import each, left, refuse_strangers
from sundog.solaris.run import Run, run
from sundog.solaris.sgpersist import REGISTRANTS_ONLY, Conflict, Disk, Reservation

HELD = "held"
OPEN = "open"
BARRED = "barred"
KEYLESS = "keyless"


class Claim(NamedTuple):
    """The state of this node's key on one disk.

    * `HELD`: the key is registered, and the disk is reserved.
    * `OPEN`: the key is registered, but the disk is not reserved.
    * `BARRED`: the disk is reserved, and this node has no key and may not register one.
    * `KEYLESS`: this node has no key and may not register one, and the disk is not reserved.
    """

    state: str
    text: str = ""
    put: bool = False  # True if the key was registered by this call


class Claimant(NamedTuple):
    """The node that registers its key. `members` maps the nodes of the cluster to their keys."""

    cluster: str
    key: int
    members: Mapping[str, int]
    may: Callable[[], bool]  # returns True if the node is a member, has a lease and runs nothing
    known: frozenset[str] = frozenset()  # the disks on which this run of the daemon has registered its key


def claim_all(
    paths: Sequence[str], registrant: Claimant, within_s: float, run: Run = run
) -> Mapping[str, Union[Claim, FenceFailed]]:
    """Call `claim` for all disks in parallel, for at most `within_s`. Map each path to its result or its error."""
    deadline = time.monotonic() + within_s
    return dict(
        zip(paths, each([Disk(path, run) for path in paths], lambda disk: claim(disk, registrant, deadline), deadline))
    )


def claim(disk: Disk, registrant: Claimant, deadline: float) -> Claim:
    """Register the key on one disk and reserve the disk, as far as that is allowed now.

    Blocks at most until the monotonic time `deadline`. Raises FenceFailed, ReservationFailed.
    """
    keys = disk.keys(left(deadline))
    reservation = disk.reservation(left(deadline))
    refuse_strangers(disk, registrant.cluster, keys, reservation)
    # An existing key may belong to another path or another port of this host, so it is registered again.
    must_register = (registrant.key not in keys or disk.path not in registrant.known) and registrant.may()
    if must_register:
        disk.register(registrant.key, _lasting(disk, deadline), left(deadline))
        keys = disk.keys(left(deadline))
    elif registrant.key not in keys:
        return Claim(BARRED if reservation else KEYLESS, _lost(disk, reservation))
    missing = sorted(node for node, key in registrant.members.items() if key not in keys)
    if reservation is None and not missing:
        reservation = _reserved(disk, registrant, deadline)
    if reservation is None:
        return Claim(
            OPEN, f"disk {disk.path} is not reserved: it waits for the key of {', '.join(missing)}", must_register
        )
    return Claim(HELD, "", must_register)


def _lost(disk: Disk, reservation: Optional[Reservation]) -> str:
    detail = "which is reserved for others" if reservation else "which is not reserved either"
    return (
        f"this node has no key on disk {disk.path}, {detail}; it registers one when no group runs here: sundog "
        "group move"
    )


def _lasting(disk: Disk, deadline: float) -> bool:
    """Check that the disk supports our reservation type. Return whether it keeps keys after a power loss."""
    capabilities = disk.abilities(left(deadline))
    if not capabilities.registrants_only:
        raise FenceFailed(
            f"disk {disk.path} has no reservations of type '{REGISTRANTS_ONLY}'",
            "use another type of fence device for the nodes on this disk",
        )
    return capabilities.lasting


def _reserved(disk: Disk, registrant: Claimant, deadline: float) -> Optional[Reservation]:
    try:
        disk.reserve(registrant.key, left(deadline))
    except Conflict:
        # Another node was first. Its reservation is checked below like any other.
        pass
    reservation = disk.reservation(left(deadline))
    refuse_strangers(disk, registrant.cluster, disk.keys(left(deadline)), reservation)
    return reservation
