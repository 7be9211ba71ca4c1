"""Journal codes of timeout multipliers and detached nodes."""

from sundog.codes.code import ERROR, NOTICE, WARNING, Code

UPKEEP: dict[str, Code] = {
    "STRETCHED": Code(
        270,
        WARNING,
        "leader",
        "an operator set a timeout multiplier for the cluster or for a group",
        "to end it early, run `sundog timeouts reset`",
    ),
    "STRETCH-OVER": Code(271, NOTICE, "leader", "a timeout multiplier has ended"),
    "TIMEOUT-CHANGED": Code(
        272, NOTICE, "leader", "the time for which a node may be silent before its groups fail over has changed"
    ),
    "STRETCH-FAILED": Code(
        273,
        WARNING,
        "the node",
        "the timeouts of the SMF methods on this host could not be changed; the change is retried",
        "check the error from svccfg, and the free space in /var",
    ),
    "DETACHED": Code(
        274,
        WARNING,
        "leader",
        "a coordinator was disabled during a suspension; its groups keep running without it",
        "when the work is done, run `svcadm enable -r sundog` on that host",
    ),
    "DETACHED-OVER": Code(275, NOTICE, "leader", "a detached node has a lease again, or no longer runs its groups"),
    "STILL-DETACHED": Code(
        276,
        ERROR,
        "leader",
        "a suspension has ended while a group still runs without its coordinator",
        "run `svcadm enable -r sundog` on that host; if it is powered off, run `sundog fence confirm NODE`",
    ),
}
