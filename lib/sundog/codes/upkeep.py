"""Codes of stretched time-outs, and of groups that run without their coordinator."""

from sundog.codes.code import ERROR, NOTICE, WARNING, Code

UPKEEP: dict[str, Code] = {
    "STRETCHED": Code(
        270,
        WARNING,
        "leader",
        "an operator has stretched the time-outs of the cluster or of a group",
        "to end it early: `sundog timeouts reset`",
    ),
    "STRETCH-OVER": Code(271, NOTICE, "leader", "a stretch of time-outs has ended"),
    "TIMEOUT-CHANGED": Code(272, NOTICE, "leader", "the silence after which a host loses its groups has changed"),
    "STRETCH-FAILED": Code(
        273,
        WARNING,
        "the node",
        "the time limits of this host's methods could not be changed; it is tried again",
        "see what svccfg said, and whether /var has room",
    ),
    "DETACHED": Code(
        274,
        WARNING,
        "leader",
        "a coordinator was disabled during a suspension; its groups run on without it",
        "when the work is done, on that host: `svcadm enable -r sundog`",
    ),
    "DETACHED-OVER": Code(275, NOTICE, "leader", "a detached host has a lease again, or its groups are gone"),
    "STILL-DETACHED": Code(
        276,
        ERROR,
        "leader",
        "a suspension has ended while a group runs without its coordinator",
        "on that host: `svcadm enable -r sundog`; if it is off: `sundog fence confirm NODE`",
    ),
}
