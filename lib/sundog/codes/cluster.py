"""Journal codes of the cluster as a whole: leader election, membership and quorum."""

from sundog.codes.code_definition import ERROR, NOTICE, WARNING, JournalCode
from sundog.messages import msg

CLUSTER: dict[str, JournalCode] = {
    "LEADER-ELECTED": JournalCode(1, NOTICE, "the new leader", "this node was elected as leader"),
    "LEADER-LOST": JournalCode(
        2,
        WARNING,
        "the old leader",
        "the leader lost quorum, its clock jumped, or it lacks the active configuration. "
        "It makes no more decisions, and its groups keep running until its lease expires",
        msg("run 'sundog quorum status' to find the voters or heartbeat links that do not respond"),
    ),
    "LEASE-LOST": JournalCode(
        3,
        WARNING,
        "the node",
        "the node's lease expired because no leader renewed it in time, so the node may not run groups. If "
        "a group was running, failfast resets the host (self-fencing)",
        msg("check the heartbeat links ('sundog link list') and the load on the host (LOOP-LATE)"),
    ),
    "NODE-OUTSIDE": JournalCode(
        544,
        WARNING,
        "the node",
        "other nodes have a quorum on their heartbeat links, and this node reaches them only through the quorum "
        "disk. If it stays isolated for three timeouts, it gets no further lease, and failfast resets the host if a "
        "group still runs there",
        msg(
            "check the cables, switch ports and packet filters of this node; see 'sundog link list'. "
            "A node that watches no network is isolated whenever it loses its heartbeat links"
        ),
    ),
    "CLOCK-JUMPED": JournalCode(
        4,
        WARNING,
        "the node",
        "the node's wall clock jumped forward or back: the clock was set, or the host was paused (safety "
        "rule 12). The node stops being leader, and starts nothing until the cluster grants it a new lease",
        msg("configure NTP to slew the clock, and never suspend or pause a cluster host"),
    ),
    "JOINED": JournalCode(5, NOTICE, "leader", "a node joined the cluster with its current boot"),
    "NODE-DOWN": JournalCode(
        6,
        WARNING,
        "leader",
        "a node is down and its lease has expired: it sent no heartbeat on any link for `timing.timeout`, "
        "or it sends heartbeats but does not receive the leader's. A node that is read as powered off, or "
        "has announced its reset, is down at once. The entry gives the age of its last heartbeat",
        msg("check the console of the lost host; the node rejoins automatically when it is back"),
    ),
    "REFUSED": JournalCode(
        7,
        ERROR,
        "the node",
        "the cluster refuses this node for one of three reasons: another host has its name or hostid (the "
        "node leaves); a resource is active on it without a permit (the node stops that first); or another "
        "boot has replaced this one (reboot the host)",
        msg("follow the advice in the message; 'sundog explain' on that node shows it too"),
    ),
    "LINK-LOST": JournalCode(
        8,
        WARNING,
        "the receiving node",
        "a heartbeat link to a node has been silent for longer than `timing.timeout`, while another link "
        "shows that the node is alive. On a shared partition (`disk:NAME`), the node's disk heartbeat has "
        "stopped although this node's own path works",
        msg("check the cable, switch port or partition of that link; see 'sundog link list'"),
    ),
    "LINK-BACK": JournalCode(
        9,
        NOTICE,
        "the receiving node",
        "heartbeats arrive over this link again, or the node's disk heartbeat has resumed",
    ),
    "NETWORK-LOST": JournalCode(
        860,
        WARNING,
        "the node",
        "the node misses its link or the answers in a group's network, although another node does not. Its groups "
        "in that network fail over",
        msg("check the node's switch port, its VLAN, the switch's uplink and the packet filter"),
    ),
    "NETWORK-BACK": JournalCode(861, NOTICE, "the node", "the node no longer counts as cut off from that network"),
    "NETWORK-IMPAIRED": JournalCode(
        863,
        WARNING,
        "the node",
        "the node misses its link or its routers in a group's network, and no other node is known to be better off",
        msg("check the router, the switches and the cables; groups move only if another node is better off"),
    ),
    "NETWORK-STEADY": JournalCode(864, NOTICE, "the node", "the link and the routers of that network work again"),
    "NETWORK-UNCHECKED": JournalCode(
        862,
        WARNING,
        "the node",
        "the node cannot read its routes or send pings, so it may not notice that it is cut off. It keeps trying",
        msg("check that 'netstat -rn' and 'ping' work on the node"),
    ),
    "CONFIG-VERSION": JournalCode(10, NOTICE, "leader", "a new version of the configuration is active"),
    "CONFIG-NOT-SENT": JournalCode(
        995,
        WARNING,
        "the node",
        "the node could not create a certificate with openssl, so it sends the configuration to no other "
        "node, and accepts none of their requests, such as a forwarded command",
        msg("install openssl, and restart the node's coordinator"),
    ),
    "CLIENTS-FULL": JournalCode(
        12,
        ERROR,
        "the node",
        "clients of the control socket use half of the coordinator's file descriptors, so new clients are "
        "refused: start and stop methods retry, and commands fail",
        msg(
            "find the process that keeps connections open (run 'pfiles' on sundogd), often a script that "
            "follows the log"
        ),
    ),
    "LOG-LOST": JournalCode(
        13,
        WARNING,
        "the reader's node",
        "only in `sundog log -f`: the reader fell too far behind, so entries were dropped",
        msg("read the output faster; 'sundog log -n' shows the latest entries"),
    ),
    "FORMAT": JournalCode(
        14,
        NOTICE,
        "leader",
        "every node can read the data format of this version, so the cluster uses that format from now on "
        "(developer/formats.md)",
    ),
    "FORMAT-WAITS": JournalCode(
        15,
        NOTICE,
        "leader",
        "the cluster keeps the earlier data format, because the listed nodes are down or run an earlier version",
        msg("upgrade the listed nodes, or remove retired nodes from the configuration"),
    ),
    "VOTERS-CHANGE": JournalCode(
        16,
        NOTICE,
        "leader",
        "the set of voters is changing: until VOTERS is logged, quorum needs a majority of both the old "
        "and the new set",
    ),
    "VOTERS": JournalCode(
        17, NOTICE, "leader", "the current voters, each with its store ID (docs/reference/quorum.md)"
    ),
    "VOTES-PASSED-ON": JournalCode(
        18,
        WARNING,
        "leader",
        "coordinators are being disabled one after another, and the remaining nodes would lose quorum, so "
        "the votes were handed over to them. The cluster cannot start again without the listed nodes "
        "(docs/reference/quorum.md)",
        msg("when you start the cluster again, start the listed nodes first"),
    ),
    "VOTERS-WAIT": JournalCode(
        19,
        WARNING,
        "leader",
        "the voters do not match the configuration yet; the entry gives the reason",
        msg("bring back the listed voter, or remove it from the configuration"),
    ),
    "NODE-REPLACED": JournalCode(
        460, NOTICE, "leader", "`sundog node replace` revoked the vote of a node; the reinstalled host gets a new vote"
    ),
    "VOTE-FORGOTTEN": JournalCode(
        20,
        WARNING,
        "a candidate for leader, or the leader",
        "a voter's store ID differs from the one in the ledger: the voter has lost its stored data, and "
        "has no vote until it is admitted again",
        msg("find out why the voter lost its files; it is admitted again automatically"),
    ),
    "VOTE-COPIED": JournalCode(
        21,
        WARNING,
        "the node",
        "the node's vote file is a copy, made when its file system was copied (for example a cloned boot "
        "environment that was then booted). The file is moved aside, and the node starts with a new store "
        "ID, as if it had lost the file",
        msg("run 'sundog node separate-var' on that node"),
    ),
    "VOTE-DISTRUSTED": JournalCode(
        22,
        ERROR,
        "the node; leader",
        "a voter's stored data is older than the data that it acknowledged, so it never votes again with this store ID",
        msg("follow the advice in the message; never restore vote files from a backup"),
    ),
    "FORK": JournalCode(
        23,
        ERROR,
        "both nodes",
        "split brain: two nodes with a ping tie-breaker each continued alone. The entry names the losing "
        "node. If a warning with this code follows, the other node did not continue, so the losing node "
        "continues instead",
        msg("repair the networks, and choose ping targets that only one side of a network partition can reach"),
    ),
    "DOUBLE-OWNER": JournalCode(
        24,
        ERROR,
        "both nodes",
        "a group was active on both nodes during a split brain. With `on_double_owner: stop-both`, both "
        "stop it, and it stays offline until `sundog group online`",
        msg(
            "compare the data on both nodes, then run 'sundog group online {group} --node' with the node that "
            "has the correct data",
            group="GROUP",
        ),
    ),
    "QUORUM-FORCED": JournalCode(
        540,
        WARNING,
        "each surviving node",
        "an operator ran `sundog quorum force`: the listed nodes continue without the others, and start their groups",
        msg("keep the lost nodes powered off until they can reach a surviving node (docs/disaster-recovery.md)"),
    ),
    "QUORUM-SUPERSEDED": JournalCode(
        541,
        WARNING,
        "the node",
        "quorum was forced without this node, so it discards its own ledger and joins the surviving nodes",
        msg("if groups ran on this node after quorum was forced, check their data"),
    ),
    "TAKEOVER-ABANDONED": JournalCode(
        542,
        WARNING,
        "the node",
        "a forced quorum was given up, so this node restarts its coordinator with the ledger from before",
        msg("reconnect the sites when 'sundog site abandon' has succeeded"),
    ),
    "MAINTENANCE": JournalCode(
        114,
        WARNING,
        "leader",
        "an operator drained a node or suspended groups; the entry gives the operator and the reason",
        msg(
            "to end the maintenance, run 'sundog resume', 'sundog group resume {group}' or 'sundog node resume NODE'",
            group="GROUP",
        ),
    ),
    "MAINTENANCE-OVER": JournalCode(115, NOTICE, "leader", "a drain or suspension expired, or an operator ended it"),
}
