"""Journal codes of timeout multipliers, detached nodes, and resources that are stopped on request."""

from sundog.codes.code_definition import ERROR, NOTICE, WARNING, JournalCode
from sundog.messages import msg

MAINTENANCE: dict[str, JournalCode] = {
    "STRETCHED": JournalCode(
        270,
        WARNING,
        "leader",
        "an operator set a timeout multiplier for the cluster or for a group",
        msg("to end it early, run 'sundog timeouts reset'"),
    ),
    "STRETCH-OVER": JournalCode(271, NOTICE, "leader", "a timeout multiplier has ended"),
    "TIMEOUT-CHANGED": JournalCode(
        272, NOTICE, "leader", "the time for which a node may be silent before its groups fail over has changed"
    ),
    "STRETCH-FAILED": JournalCode(
        273,
        WARNING,
        "the node",
        "the timeouts of the SMF methods on this host could not be changed; the change is retried",
        msg("check the error from svccfg, and the free space in /var"),
    ),
    "DETACHED": JournalCode(
        274,
        WARNING,
        "leader",
        "a coordinator was disabled during a suspension; its groups keep running without it",
        msg("when the work is done, run 'svcadm enable -r sundog' on that host"),
    ),
    "DETACHED-OVER": JournalCode(
        275, NOTICE, "leader", "a detached node has a lease again, or no longer runs its groups"
    ),
    "STILL-DETACHED": JournalCode(
        276,
        ERROR,
        "leader",
        "a suspension has ended while a group still runs without its coordinator",
        msg("run 'svcadm enable -r sundog' on that host; if it is powered off, run 'sundog fence confirm NODE'"),
    ),
    "RESOURCE-OFF": JournalCode(
        277, NOTICE, "leader", "a resource stays stopped on request; the entry gives the operator and the reason"
    ),
    "RESOURCE-ON": JournalCode(278, NOTICE, "leader", "a resource that was stopped on request may start again"),
}
