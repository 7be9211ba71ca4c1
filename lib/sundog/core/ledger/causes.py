"""Why a group failed on a node, as codes (`Failure.cause`), and what the node finds when it checks itself afterwards.

The cause decides two things: whether the failure counts against the group's budgets, and which evidence ends it before
`recovery.window` does (core/lead/repairs.py).
"""

from dataclasses import dataclass

#: The node has not checked itself since the failure.
UNCHECKED = ""
#: Nothing else was found wrong. A preflight that passes says nothing about such a failure.
UNEXPLAINED = "unexplained"
#: A health check found that the host had lost something: a link, a disk, the way to a server.
HOST_FAULT = "host-fault"
#: The node's preflight failed afterwards, for the resource or for one that it needs.
PREFLIGHT = "preflight"
#: A monitor of the host itself was bad. That may or may not have been the cause.
HOST_MONITOR = "host-monitor"
#: A group of its `after` was down or had failed its health check.
DEPENDENCY = "dependency"
#: The failure was not explained, and the node has booted since.
REBOOTED = "rebooted"
#: The host was reset as the final action. That boot is no evidence, or the host would be reset again and again.
FINAL_RESET = "final-reset"

#: Causes outside the group: such a failure uses up none of its budgets.
EXPLAINED = frozenset({HOST_FAULT, PREFLIGHT, DEPENDENCY})
#: Causes for which the node goes on checking itself.
RECHECKED = frozenset({UNCHECKED, HOST_FAULT, PREFLIGHT, HOST_MONITOR, REBOOTED})


@dataclass(frozen=True)
class Recheck:
    """What a node has found in a check that began after a group had failed and stopped there."""

    epoch: int  # of that failure
    passed: bool  # the preflight of the failed resource, and of those that it needs
    bad_monitors: tuple[str, ...] = ()  # of the host itself
