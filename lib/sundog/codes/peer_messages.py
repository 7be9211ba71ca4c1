"""Journal codes of messages between nodes, and of events between clusters."""

from sundog.codes.code_definition import ERROR, NOTICE, WARNING, JournalCode
from sundog.messages import msg

MESSAGES: dict[str, JournalCode] = {
    "LAST-WORDS": JournalCode(
        230,
        ERROR,
        "the other nodes",
        "a node reported the reason for a reset of its own host (self-fencing)",
        msg("run 'sundog log --host NODE' to see its final log lines"),
    ),
    "GROUP-BACK": JournalCode(231, NOTICE, "leader", "a group is available again; the entry gives its downtime"),
    "SERVICE-DOWN": JournalCode(810, NOTICE, "owner", "a group has failed; only in the cluster history"),
    "SERVICE-STOPS": JournalCode(
        811, NOTICE, "owner", "a group's resources begin to stop; only in the cluster history"
    ),
    "SERVICE-WAITS": JournalCode(
        814, NOTICE, "owner", "a group has started, but a health check still fails; only in the cluster history"
    ),
    "SERVICE-UP": JournalCode(812, NOTICE, "owner", "a group serves again; only in the cluster history"),
    "SERVICE-RECORD": JournalCode(
        819, NOTICE, "owner", "the downtime that an owner has measured so far; only in the cluster history"
    ),
    "APPLICATION-RECORD": JournalCode(
        829, NOTICE, "owner", "the same records for single applications of a group; only in the cluster history"
    ),
    "LAST-HEARD": JournalCode(
        813, NOTICE, "the node", "when each owner last ran; only in the cluster history of 0.4.0 or earlier"
    ),
    "QUORUM-LOST": JournalCode(
        815,
        ERROR,
        "the node",
        "a node records the missing votes and the stopped groups; only in the cluster history",
        msg("bring back the missing nodes or quorum devices; see 'sundog quorum status' on each node"),
    ),
    "STILL-HEARD": JournalCode(
        816,
        WARNING,
        "the node",
        "a node hears a node that the leader has declared down; only in the cluster history",
        msg("check the leader's networks with 'sundog link list'"),
    ),
    "LAST-ROUND": JournalCode(
        817, NOTICE, "owner", "the age of the replica on which a group is taken over; only in the cluster history"
    ),
    "SITE-TAKEOVER": JournalCode(
        543,
        WARNING,
        "the node",
        "an operator has taken over from a lost site; only in the cluster history",
        msg("see 'sundog status' before you reconnect the sites"),
    ),
    "NODE-LEAVES": JournalCode(
        580, NOTICE, "the node", "the node's coordinator is shutting down cleanly; only in the cluster history"
    ),
    "METHOD-OUTPUT": JournalCode(
        800, NOTICE, "owner", "the last log lines of a resource that has failed; only in the cluster history"
    ),
    "NODE-REMOVED": JournalCode(
        581, NOTICE, "every node", "a node was removed from the cluster; only in the cluster history"
    ),
    "EVENT-SENT": JournalCode(232, NOTICE, "the sender", "a remote cluster has carried out an event"),
    "EVENT-WAITS": JournalCode(
        233,
        WARNING,
        "the sender",
        "a remote cluster has not accepted an event; the event is retried for a day",
        msg("run 'sundog event list' to see why"),
    ),
    "EVENT-DONE": JournalCode(234, NOTICE, "owner", "an event from a remote cluster was carried out for a group"),
    "EVENT-FAILED": JournalCode(
        235,
        ERROR,
        "the sender, owner",
        "an event was not carried out, or its action failed; the event is not retried",
        msg("fix the cause, then run 'sundog event send CLUSTER EVENT' on the sender"),
    ),
    "EVENT-REFUSED": JournalCode(
        236,
        WARNING,
        "the node",
        "an event has a wrong signature or an unknown sender, or the port is in use",
        msg("compare 'cluster_links' and the link's key on both clusters"),
    ),
}
