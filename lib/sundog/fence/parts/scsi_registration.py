"""Registers this node's SCSI-3 key on the shared disks, and reserves them so that a node without a key cannot write.

A key is registered only while nothing that could write runs on this node. So a node that was paused, and was fenced
meanwhile, never gets its key back by itself. A disk is reserved only after every node of the cluster has registered its
key, because a running node without a key would lose its pools.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from sundog import runtime
from sundog.fence.parts.device import FenceFailed
from sundog.fence.parts.scsi_disks import call_on_each_disk, check_no_foreign_keys, seconds_until
from sundog.messages import msg
from sundog.solaris.sg_persist import REGISTRANTS_ONLY, Reservation, ReservationConflict, ScsiDisk
from sundog.system.run import Run, run

HELD = "held"
OPEN = "open"
BARRED = "barred"
KEYLESS = "keyless"


class DiskRegistration(NamedTuple):
    """The state of this node's key on one disk.

    * `HELD`: the key is registered, and the disk is reserved.
    * `OPEN`: the key is registered, but the disk is not reserved.
    * `BARRED`: the disk is reserved, and this node has no key and may not register one.
    * `KEYLESS`: this node has no key and may not register one, and the disk is not reserved.
    """

    state: str
    text: str = ""
    is_new: bool = False  # True if the key was registered by this call


class Registrant(NamedTuple):
    """The node that registers its key. `members` maps the nodes of the cluster to their keys."""

    cluster: str
    key: int
    members: Mapping[str, int]
    may_register: Callable[[], bool]  # returns True if the node is a member, has a lease and runs nothing
    registered_disks: frozenset[str] = frozenset()  # the disks on which this run of the daemon has registered its key


def register_on_disks(
    paths: Sequence[str], registrant: Registrant, within_s: float, run: Run = run
) -> Mapping[str, DiskRegistration | FenceFailed]:
    """Call `register_on_disk` for all disks in parallel, for at most `within_s`. Map each path to its result or its
    error.
    """
    deadline = runtime.current().monotonic() + within_s
    return dict(
        zip(
            paths,
            call_on_each_disk(
                [ScsiDisk(path, run) for path in paths],
                lambda disk: register_on_disk(disk, registrant, deadline),
                deadline,
            ),
        )
    )


def register_on_disk(disk: ScsiDisk, registrant: Registrant, deadline: float) -> DiskRegistration:
    """Register the key on one disk and reserve the disk, as far as that is allowed now.

    Blocks at most until the monotonic time `deadline`. Raises FenceFailed, ReservationFailed.
    """
    keys = disk.keys(seconds_until(deadline))
    reservation = disk.read_reservation(seconds_until(deadline))
    check_no_foreign_keys(disk, registrant.cluster, keys, reservation)
    # An existing key may belong to another path or another port of this host, so it is registered again.
    must_register = (
        registrant.key not in keys or disk.path not in registrant.registered_disks
    ) and registrant.may_register()
    if must_register:
        disk.register(registrant.key, _check_capabilities(disk, deadline), seconds_until(deadline))
        keys = disk.keys(seconds_until(deadline))
    elif registrant.key not in keys:
        return DiskRegistration(BARRED if reservation else KEYLESS, _describe_missing_key(disk, reservation))
    missing = sorted(node for node, key in registrant.members.items() if key not in keys)
    if reservation is None and not missing:
        reservation = _reserve(disk, registrant, deadline)
    if reservation is None:
        return DiskRegistration(
            OPEN,
            msg(
                "disk {path} is not reserved: it waits for the key of {nodes}",
                path=disk.path,
                nodes=", ".join(missing),
            ),
            must_register,
        )
    return DiskRegistration(HELD, "", must_register)


def _describe_missing_key(disk: ScsiDisk, reservation: Reservation | None) -> str:
    if reservation:
        problem = msg("this node has no key on disk {path}, which is reserved for others", path=disk.path)
    else:
        problem = msg("this node has no key on disk {path}, which is not reserved either", path=disk.path)
    return msg("{problem}; it registers one when no group runs here: sundog group move", problem=problem)


def _check_capabilities(disk: ScsiDisk, deadline: float) -> bool:
    """Check that the disk supports our reservation type. Return whether it keeps keys after a power loss."""
    capabilities = disk.read_capabilities(seconds_until(deadline))
    if not capabilities.registrants_only:
        raise FenceFailed(
            msg(
                "disk {path} has no reservations of type '{registrants_only}'",
                path=disk.path,
                registrants_only=REGISTRANTS_ONLY,
            ),
            msg("use another type of fence device for the nodes on this disk"),
        )
    return capabilities.persists_through_power_loss


def _reserve(disk: ScsiDisk, registrant: Registrant, deadline: float) -> Reservation | None:
    try:
        disk.reserve(registrant.key, seconds_until(deadline))
    except ReservationConflict:
        # Another node was first. Its reservation is checked below like any other.
        pass
    reservation = disk.read_reservation(seconds_until(deadline))
    check_no_foreign_keys(disk, registrant.cluster, disk.keys(seconds_until(deadline)), reservation)
    return reservation
