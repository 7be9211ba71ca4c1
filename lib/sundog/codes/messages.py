"""Codes of what hosts and clusters tell each other."""

from sundog.codes.code import ERROR, NOTICE, WARNING, Code

MESSAGES: dict[str, Code] = {
    "LAST-WORDS": Code(
        230,
        ERROR,
        "the other nodes",
        "a host has said why it resets itself",
        "`sundog log --host NODE` has its last lines",
    ),
    "GROUP-BACK": Code(231, NOTICE, "leader", "a group serves again; says how long it was away"),
    "NODE-LEAVES": Code(580, NOTICE, "the node", "its coordinator ends in an orderly way; only in the chronicle"),
    "NODE-REMOVED": Code(581, NOTICE, "every node", "a node is no longer a member; only in the chronicle"),
    "EVENT-SENT": Code(232, NOTICE, "the sender", "a linked cluster has carried out an event"),
    "EVENT-WAITS": Code(
        233,
        WARNING,
        "the sender",
        "a linked cluster has not taken an event; it is sent again for a day",
        "`sundog event list` says why",
    ),
    "EVENT-DONE": Code(234, NOTICE, "owner", "an event of a linked cluster was carried out for a group"),
    "EVENT-FAILED": Code(
        235,
        ERROR,
        "the sender, owner",
        "an event was not carried out, or its action failed; it is not sent again",
        "mend the cause, then `sundog event send CLUSTER EVENT` on the sender",
    ),
    "EVENT-REFUSED": Code(
        236,
        WARNING,
        "the node",
        "an event has a wrong signature or an unknown sender, or the port is in use",
        "compare `cluster_links` and the link's key on both sides",
    ),
}
