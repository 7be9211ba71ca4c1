"""Describes a pool whose current devices its owner cannot record (daemon/groups/pool_device_tracking.py)."""

from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import Ledger
from sundog.health.problem import Problem
from sundog.messages import msg


def describe_unrecorded_pool(group: str, pool: str, node: str, message: str, ledger: Ledger) -> Problem:
    remedy = msg(
        "check that 'zpool status {pool}' responds on {node}; if the ledger has no room, move groups to "
        "another cluster",
        pool=pool,
        node=node,
    )
    if not supports(ledger.format, Feature.LOST_HALVES):  # nodes of 0.7.0 do not know the code
        return Problem("check-warning", pool, node, message, remedy)
    return Problem("pool-unrecorded", pool, node, message, remedy, group)
