"""Codes of the cluster as a whole: who leads, who is in it, who votes."""

from sundog.codes.code import ERROR, NOTICE, WARNING, Code

CLUSTER: dict[str, Code] = {
    "LEADER-ELECTED": Code(1, NOTICE, "the new leader", "a majority of vote holders has acknowledged it"),
    "LEADER-LOST": Code(
        2,
        WARNING,
        "the old leader",
        "no majority has acknowledged it in time: it decides nothing any more, what runs there goes on while its "
        "lease lasts",
        "see why with `sundog quorum status`: holders or links that do not answer",
    ),
    "LEASE-LOST": Code(
        3,
        WARNING,
        "the node",
        "it has not heard a leader in time and may not run anything; if something ran, failfast resets the host",
        "look for its links (`sundog link list`) and for load on the host (LOOP-LATE)",
    ),
    "CLOCK-JUMPED": Code(
        4,
        WARNING,
        "the node",
        "its wall clock went forward or back at once: it was set, or the host was paused (rule 12). It leads no "
        "longer and starts nothing until the cluster has granted it a new lease",
        "have NTP slew the clock, and never suspend or pause a host of the cluster",
    ),
    "JOINED": Code(5, NOTICE, "leader", "a node is in the cluster with this boot"),
    "NODE-DOWN": Code(
        6,
        WARNING,
        "leader",
        "a node has been silent on all links for L, or is heard and does not hear the leader, and its lease has "
        "run out; says when it was last heard",
        "look at the host's console; when it is back it joins by itself",
    ),
    "REFUSED": Code(
        7,
        ERROR,
        "the node",
        "the cluster does not admit it: the name or hostid is another host's (it leaves), something is active "
        "there without right (it stops that first), or another boot has taken the place of this one (reboot it)",
        "do what the text says; `sundog explain` on that node has it, too",
    ),
    "LINK-LOST": Code(
        8,
        WARNING,
        "who listens",
        "nothing has come from a node over this link for longer than L, while another link shows that it lives; on"
        " a shared partition (`disk:NAME`): its pulse stands still, and this node's own path is good",
        "look at cable, switch port or partition of that link: `sundog link list`",
    ),
    "LINK-BACK": Code(
        9, NOTICE, "who listens", "frames come over this link again, or the node's pulse on the partition moves again"
    ),
    "CONFIG-VERSION": Code(10, NOTICE, "leader", "another configuration is in force"),
    "CONFIG-IN-CLEAR": Code(
        11,
        WARNING,
        "the node",
        "it could not make a certificate (openssl): the configuration travels from here to other nodes so that "
        "others on the network can read it",
        "install openssl, or keep the links on a network of their own",
    ),
    "CLIENTS-FULL": Code(
        12,
        ERROR,
        "the node",
        "half of the coordinator's descriptors are taken by clients of its control socket, so others are sent "
        "away: methods of groups try again, commands fail",
        "find who keeps connections open (`pfiles` of sundogd), often a script that follows the log",
    ),
    "LOG-LOST": Code(
        13,
        WARNING,
        "who follows",
        "only in `sundog log -f`: so many entries came while nobody read that the rest is left out",
        "follow with something that reads faster; `sundog log -n` has the latest lines",
    ),
    "FORMAT": Code(
        14,
        NOTICE,
        "leader",
        "every node has shown that it reads what this version writes, which it does from now on (architecture.md, "
        "Formats)",
    ),
    "FORMAT-WAITS": Code(
        15,
        NOTICE,
        "leader",
        "these nodes have not shown that yet: they are away, or run an earlier version",
        "upgrade the nodes that are named, or take those that are gone out of the configuration",
    ),
    "VOTERS-CHANGE": Code(
        16, NOTICE, "leader", "the vote holders are changing: until VOTERS, majorities of both sets must agree"
    ),
    "VOTERS": Code(17, NOTICE, "leader", "these vote, each with its life (docs/reference/quorum.md)"),
    "VOTES-PASSED-ON": Code(
        18,
        WARNING,
        "leader",
        "coordinators are disabled one after the other, and those that serve would lose their majority: the "
        "others' votes go to them. The cluster does not start without those that are named (docs/reference/quorum.md)",
        "start the nodes that are named first when the cluster is to come up again",
    ),
    "VOTERS-WAIT": Code(
        19,
        WARNING,
        "leader",
        "the voters are not yet those of the configuration; says what is waited for",
        "bring back the holder that is named, or take it out of the configuration",
    ),
    "NODE-REPLACED": Code(
        460,
        NOTICE,
        "leader",
        "`sundog node replace` has revoked the vote of a node; the reinstalled host gets a new one",
    ),
    "VOTE-FORGOTTEN": Code(
        20,
        WARNING,
        "a node that asked for votes, or the leader",
        "a holder has another life than the ledger names: it has lost what it kept, and has no vote until it is "
        "taken in again",
        "find out why it has lost its files; it is taken in again by itself",
    ),
    "VOTE-COPIED": Code(
        21,
        WARNING,
        "the node",
        "its vote file came with a copy of the file system that it was made on (a boot environment that was "
        "cloned, then booted): it is set aside, and the node begins with a new life, as one that has lost it",
        "give /var/sundog a file system of its own: docs/reference/quorum.md",
    ),
    "VOTE-DISTRUSTED": Code(
        22,
        ERROR,
        "the node; leader",
        "what a holder kept is older than what it acknowledged: this life of it never votes again; the text says "
        "what to do",
        "do what the text says; do not put back vote files from a backup",
    ),
    "FORK": Code(
        23,
        ERROR,
        "both",
        "two nodes with a ping arbiter had each carried on alone; says who gives way. A warning after it: the "
        "other does not go on, so the one that gave way does",
        "mend the networks, and choose ping targets that no more than one side of a cut can reach",
    ),
    "DOUBLE-OWNER": Code(
        24,
        ERROR,
        "both",
        "a group was active on both of them: both stop it (`on_double_owner: stop-both`), and it waits for `sundog"
        " group online`",
        "compare the data of both, then `sundog group online GROUP --node` where the right one is",
    ),
    "QUORUM-FORCED": Code(
        540,
        WARNING,
        "each survivor",
        "an operator has run `sundog quorum force`: these nodes go on without the others, and start their groups",
        "keep the lost nodes off until they can reach a survivor (docs/disaster-recovery.md)",
    ),
    "QUORUM-SUPERSEDED": Code(
        541,
        WARNING,
        "the node",
        "quorum was forced without this node: it discards its own ledger, and joins the survivors",
        "if groups ran on it since quorum was forced, check their data",
    ),
    "MAINTENANCE": Code(
        114,
        WARNING,
        "leader",
        "an operator has drained a node, or suspended groups; says why, and who",
        "`sundog resume`, `sundog group resume GROUP` or `sundog node resume NODE` ends it",
    ),
    "MAINTENANCE-OVER": Code(115, NOTICE, "leader", "that has ended, by an operator or since its time was over"),
}
