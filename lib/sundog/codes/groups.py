"""Codes of a group's way."""

from sundog.codes.code import ERROR, NOTICE, WARNING, Code

GROUPS: dict[str, Code] = {
    "ASSIGNED": Code(
        25, NOTICE, "leader", "the ledger gives a group to a node, after a confirmed stop or for the first time"
    ),
    "TAKEOVER": Code(
        26,
        WARNING,
        "leader",
        "the ledger gives a group to a node because its owner cannot write any more; the text says what proves it."
        " The pool may be imported by force",
        "find out what became of its last owner: its console, /var/adm/messages, `sundog log` there",
    ),
    "MOVE": Code(27, NOTICE, "leader", "a group is stopped where it is, to be started on another node"),
    "STOPPING": Code(28, NOTICE, "leader", "a group is to stop, for an operator or after a failure"),
    "OFFLINE": Code(
        29,
        NOTICE,
        "leader",
        "a group runs nowhere; the text says why, node by node if none could run it",
        "if no node could run it: `sundog explain GROUP` has the reason of each",
    ),
    "BLOCKED": Code(
        30,
        ERROR,
        "leader",
        "a group does not stop: it starts nowhere else until its owner is gone or an operator has cleared it",
        "end who holds it up on its owner, then `sundog group clear GROUP`, or reset that host",
    ),
    "STRAY-ACTIVE": Code(
        420,
        ERROR,
        "the node",
        "a resource is active on this host without the cluster's permit; its group starts on no other node",
        "stop it with the command in the text, unless the group is offline and is to adopt it there",
    ),
    "STRAY-GONE": Code(421, NOTICE, "the node", "a resource that was active without a permit has stopped"),
    "STRAY-ADOPTED": Code(422, NOTICE, "the node", "a group starts here and takes over a resource that was active"),
    "STRAY-EXPIRED": Code(
        423,
        WARNING,
        "leader, the node",
        "a resource that was active without a permit no longer blocks its group: its node is silent, or cannot check",
        "make sure that the resource has stopped on that host, or that the host is off",
    ),
    "PROBE-UNTRUSTED": Code(
        424,
        WARNING,
        "the node",
        "a probe command says yes where its resource is stopped, so it neither finds a second copy nor confirms a stop",
        "see whether the server does run there; else make the probe ask only its own host, or set"
        " `watch: {standby: off}`",
    ),
    "GROUP-STARTING": Code(31, NOTICE, "owner", "a group's instances are being enabled"),
    "GROUP-ONLINE": Code(32, NOTICE, "owner", "all instances of a group are online"),
    "GROUP-ANSWERS": Code(331, NOTICE, "owner", "all monitors of a group have had a good answer since its start"),
    "POOL-REGUID": Code(
        33,
        NOTICE,
        "owner",
        "a pool has got another GUID while it was online, by `zpool reguid`; the cluster knows it by that from now on",
    ),
    "POOL-STALE": Code(
        450,
        WARNING,
        "owner",
        "devices of a pool have missed writes, and the ledger has recorded it: the group does not start on them alone",
        "`zpool status POOL`; repair the device, then `zpool online` or `zpool clear`. It counts again after its"
        " resilver",
    ),
    "POOL-CURRENT": Code(451, NOTICE, "owner", "all devices of a pool are current again"),
    "POOL-UNRECORDED": Code(
        452,
        WARNING,
        "owner",
        "the ledger's record of a pool's current devices is missing or not kept up to date; says why",
        "see whether `zpool status POOL` answers. Until then, check the pool's mirrors before you let the group move",
    ),
    "LOSS-ACCEPTED": Code(
        453,
        WARNING,
        "the node that was asked",
        "an operator has let a group start on stale devices; says who, which devices, and how old their data is",
        "when a newer device returns, copy from it what you need, then add it with `zpool attach -f`",
    ),
    "GROUP-STOPPING": Code(34, NOTICE, "owner", "a group's instances are being disabled"),
    "GROUP-STOPPED": Code(35, NOTICE, "owner", "every instance of a group was seen disabled"),
    "GROUP-FAILED": Code(
        36,
        ERROR,
        "owner",
        "a group did not start, or not wholly; it is stopped here and goes elsewhere",
        "read the log of the resource that failed there: `svcs -xv`, `svcs -L FMRI`",
    ),
    "RESOURCE-ILL": Code(
        37,
        WARNING,
        "owner",
        "a resource runs and does not serve, or SMF has given it up; says why",
        "nothing, if RESOURCE-WELL follows; else read the resource's log: `svcs -L FMRI`",
    ),
    "RESTARTING": Code(38, NOTICE, "owner", "a resource that is ill is restarted, with what needs it"),
    "STARTED-AGAIN": Code(
        332,
        WARNING,
        "owner",
        "SMF starts a resource of an online group again by itself, as after the death of its process; said once in"
        " ten minutes",
        "find out why it ended: `svcs -L FMRI` names the resource's log",
    ),
    "RESTART-FAILED": Code(
        39,
        ERROR,
        "owner",
        "a restart of a resource that is ill has not worked",
        "read the resource's log: `svcs -L FMRI`",
    ),
    "RESOURCE-WELL": Code(40, NOTICE, "owner", "a resource that was ill serves again"),
    "GROUP-ILL": Code(
        41,
        ERROR,
        "leader",
        "a group serves not or not wholly, restarts do not help, and it stays where it is; says why",
        "mend what the text names; `sundog explain GROUP` says why it does not move",
    ),
    "GROUP-WELL": Code(42, NOTICE, "leader", "a group that was ill serves again, where it stayed"),
    "FAILURE-CLEARED": Code(
        370,
        NOTICE,
        "leader",
        "a failure no longer keeps a group off a node, because its cause is gone; says what shows that",
    ),
    "GROUP-KEPT": Code(
        43,
        WARNING,
        "owner",
        "a stop for an operator, or for a better place, was given up: somebody uses the group; all of it goes on",
        "ask those who use it to leave, or insist: `sundog group move GROUP --anyway`",
    ),
    "STAYS": Code(
        44,
        WARNING,
        "leader",
        "an operator's move or stop was given up, as somebody uses the group there; says where it stays",
        "ask those who use it to leave, or insist: `sundog group move GROUP --anyway`",
    ),
    "STOP-FAILED": Code(
        45,
        ERROR,
        "owner",
        "an instance would not stop",
        "end what holds it up: `svcs -L FMRI` has what the stop method said",
    ),
    "SELF-FENCING": Code(
        46,
        ERROR,
        "owner",
        "the host resets itself: because something would not stop (`on_stop_failed: fence`), or because it was "
        "paused and the cluster has gone on without it",
        "find out what would not stop, or what paused the host; it joins again after its boot",
    ),
    "ADOPTED": Code(47, NOTICE, "owner", "the daemon has started and found a group running"),
    "PERMIT-REFUSED": Code(
        48,
        WARNING,
        "the node",
        "a start method asked and was refused; the text says why",
        "start groups by `sundog group online`, not their instances by svcadm",
    ),
    "REQUEST-REFUSED": Code(49, WARNING, "the node", "what svcadm asked for was refused", "do what the text says"),
    "SUSPENDED-DOWN": Code(
        116, ERROR, "leader", "a suspended group is down with its host, and starts nowhere", "`sundog resume`"
    ),
}
