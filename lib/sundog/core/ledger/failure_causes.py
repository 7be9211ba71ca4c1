"""Codes that explain why a group failed on a node (`Failure.cause`), and the result of the node's recheck afterwards.

The cause decides whether the failure counts against the group's recovery limits, and which evidence clears the failure
before `recovery.window` expires (core/lead/failure_clearing.py).
"""

from sundog.records import dataclass

#: The node has not run a recheck since the failure.
UNCHECKED = ""
#: The recheck found no other fault. A preflight that passes later is no evidence about such a failure.
UNEXPLAINED = "unexplained"
#: A health check found that the host had lost a link, a disk, or the route to a server.
HOST_FAULT = "host-fault"
#: The node's preflight failed afterwards, for the resource or for one of its dependencies.
PREFLIGHT = "preflight"
#: A host monitor was failing. That may or may not have been the cause.
HOST_MONITOR = "host-monitor"
#: A group that this one depends on (`after`) was down or unhealthy.
DEPENDENCY = "dependency"
#: The failure was unexplained, and the node has rebooted since.
REBOOTED = "rebooted"
#: The host was reset as the final action. That reboot is no evidence, or else the host would be reset repeatedly.
FINAL_RESET = "final-reset"
#: Only in a report: the resource is not restarted, because it is active on another node.
COPY_ELSEWHERE = "copy-elsewhere"

#: Causes outside the group. Such a failure does not count against the group's recovery limits.
EXPLAINED = frozenset({HOST_FAULT, PREFLIGHT, DEPENDENCY})
#: Causes for which the node keeps running rechecks.
RECHECKED = frozenset({UNCHECKED, HOST_FAULT, PREFLIGHT, HOST_MONITOR, REBOOTED})


@dataclass(frozen=True)
class Recheck:
    """The result of a check that a node began after a group had failed and stopped there."""

    epoch: int  # the epoch in which the group failed
    passed: bool  # whether the preflight of the failed resource and its dependencies passed
    bad_monitors: tuple[str, ...] = ()  # the failing host monitors
