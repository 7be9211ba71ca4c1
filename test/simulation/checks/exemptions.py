"""Every reason for which a random run excuses a wait or a reset, and the count of their uses.

A checker derives the cause of an exemption from the injected faults, the injected operators' commands and the
configuration. It may read the ledger to narrow an exemption, but never to establish one. The limits are deliberately
not imported from the product.
"""

from collections.abc import Mapping
from typing import NamedTuple

#: Every group must serve this soon after the last fault.
SERVICE_LIMIT_S = 60.0


class Exemption(NamedTuple):
    """An exemption ends `limit_s` after its cause. The checker's ordinary time limit begins then."""

    name: str
    limit_s: float = 0.0


# An operator's order is in force.
OFFLINE_ON_REQUEST = Exemption("offline on request")
MAINTENANCE = Exemption("maintenance")
DETACHED_OWNER = Exemption("detached owner")
LONGER_TIMEOUT = Exemption("longer timeout")

# A fault is present.
SLOW_METHODS = Exemption("slow methods")
FAILING_METHOD = Exemption("failing method")
DEGRADED_MIRROR = Exemption("degraded mirror")
STRAY = Exemption("stray")
MISSING_CONFIGURATION = Exemption("missing configuration")
NO_FIT_HOST = Exemption("no fit host")
SILENT_SITE = Exemption("silent site")
MISSING_DATA = Exemption("missing data")

# A documented wait outlasts its cause.
FENCE_DEVICE = Exemption("faulty fence device", 50.0)  # the timeout of one attempt, and the pause before the next
RETRY_PAUSE = Exemption("retry pause", 45.0)
LONG_LEASE = Exemption("long lease", 80.0)  # 75 s on a slow clock
LINGERING_ILLNESS = Exemption("lingering illness")  # for as long again as the illness had lasted

# Safety or the configuration demands an operator, who comes `SERVICE_LIMIT_S` after the last fault.
BLOCKED_STOP = Exemption("blocked stop")
COSTLY_GROUP = Exemption("costly group")  # its next retry is 15 minutes away
MANUAL_STANDBY = Exemption("manual standby")
UNKNOWN_NEWEST_COPY = Exemption("unknown newest copy")
SPLIT_BRAIN = Exemption("split brain")
FENCED_FROM_DISKS = Exemption("fenced from its disks")

# A stable host may be reset.
RESET_FOR_RESOURCE = Exemption("reset for a resource")
RESET_WITH_ENSEMBLE = Exemption("reset with only an ensemble")
RESET_WITH_OLD_CONFIGURATION = Exemption("reset with an old configuration")
RESET_IN_ELECTION = Exemption("reset in a delayed election")


def format_counts(counts: Mapping[str, int]) -> str:
    return "exemptions: " + (", ".join(f"{name} {count}" for name, count in sorted(counts.items())) or "none")
