"""Journal codes of groups: start, stop, failover and recovery."""

from sundog._cautions import forcing_a_stop, stopping_groups
from sundog.codes.code_definition import ERROR, NOTICE, WARNING, JournalCode
from sundog.messages import msg

GROUPS: dict[str, JournalCode] = {
    "ASSIGNED": JournalCode(
        25, NOTICE, "leader", "a group was assigned to a node, after a confirmed stop or for the first time"
    ),
    "TAKEOVER": JournalCode(
        26,
        WARNING,
        "leader",
        "failover: a group was assigned to another node because its owner can no longer write; the entry "
        "gives the evidence. The group's pool may be imported by force",
        msg("find out what happened to the previous owner: check its console, /var/adm/messages and 'sundog log'"),
    ),
    "MOVE": JournalCode(
        27,
        NOTICE,
        "leader",
        "a switchover, or a failover after a resource failure, has begun: the group stops on its owner, "
        "and then starts on another node",
    ),
    "STOPPING": JournalCode(
        28, NOTICE, "leader", "a group is being stopped, at an operator's request or after a failure"
    ),
    "OFFLINE": JournalCode(
        29,
        NOTICE,
        "leader",
        "a group is offline; the entry gives the reason, for each node if no node can run the group",
        msg("if no node can run the group, run 'sundog explain {group}' to see why", group="GROUP"),
    ),
    "BLOCKED": JournalCode(
        30,
        ERROR,
        "leader",
        "a group failed to stop; it starts on no other node until its owner is down or an operator clears the failure",
        stopping_groups(
            msg(
                "end the blocking processes on the owner and run 'sundog group clear {group}', or reset that host",
                group="GROUP",
            )
        ),
    ),
    "STRAY-ACTIVE": JournalCode(
        420,
        ERROR,
        "the node",
        "a resource is active on this node without a permit; its group starts on no other node",
        msg(
            "stop the resource with the command in the message, unless the group is offline and should adopt "
            "it on this node"
        ),
    ),
    "STRAY-GONE": JournalCode(421, NOTICE, "the node", "a resource that was active without a permit has stopped"),
    "STRAY-ADOPTED": JournalCode(
        422, NOTICE, "the node", "a group is starting on this node, and adopts a resource that was already active"
    ),
    # Releases up to 0.7.0 use the number 423.
    "PROBE-UNTRUSTED": JournalCode(
        424,
        WARNING,
        "the node",
        "a probe command reports its resource as running on a node where it is stopped, so the probe is "
        "used neither to detect a second copy nor to confirm a stop",
        msg(
            "check whether the server really runs on that node; if not, make the probe check only its own "
            "host, or set 'watch: {standby: off}'"
        ),
    ),
    "STRAY-UNCHECKED": JournalCode(
        425,
        WARNING,
        "the node",
        "the check for a resource that is active without a permit gave no result at the coordinator's start, after a "
        "stop or before a restart; this alone blocks no start",
        msg("make sure that the resource is not active outside the cluster on that host"),
    ),
    "STRAY-STOPPED": JournalCode(
        426,
        WARNING,
        "owner",
        "a resource that was active without a permit had started before something that it needs, so it is restarted "
        "instead of being adopted",
        msg("if clients have used that copy, look for data that it has written outside the group's storage"),
    ),
    "GROUP-STARTING": JournalCode(31, NOTICE, "owner", "the SMF instances of a group are being enabled"),
    "HOST-SERVICE-AWAITED": JournalCode(830, NOTICE, "owner", "the start of a group waits for a service of the host"),
    "GROUP-ONLINE": JournalCode(32, NOTICE, "owner", "all SMF instances of a group are online"),
    "GROUP-ANSWERS": JournalCode(
        331, NOTICE, "owner", "every monitor of a group has passed its first health check since the group started"
    ),
    "POOL-REGUID": JournalCode(
        33,
        NOTICE,
        "owner",
        "`zpool reguid` changed the GUID of an online pool; the cluster identifies the pool by the new "
        "GUID from now on",
    ),
    "POOL-STALE": JournalCode(
        450,
        WARNING,
        "owner",
        "some devices of a pool have missed writes, and the ledger records them as stale: the group does "
        "not start on these devices alone",
        msg(
            "run 'zpool status POOL'; repair the device, then run 'zpool online' or 'zpool clear'. The device "
            "is current again after its resilver"
        ),
    ),
    "POOL-CURRENT": JournalCode(451, NOTICE, "owner", "all devices of a pool are current again"),
    "POOL-UNRECORDED": JournalCode(
        452,
        WARNING,
        "owner",
        "the ledger's record of a pool's current devices is missing or not being updated; the entry gives the reason",
        msg(
            "check that 'zpool status POOL' responds. Until it does, check the pool's mirrors before you let "
            "the group move"
        ),
    ),
    "POOL-HALF-DETACHED": JournalCode(
        454,
        WARNING,
        "owner",
        "a pool was started with an accepted loss; its missing devices, which may have newer writes, are detached",
        msg(
            "to rescue those writes, import the detached half on a host outside the cluster that sees no other "
            "device of the pool. Then add it with 'zpool attach -f', which overwrites it"
        ),
    ),
    "REPLICATION-SETUP-FAILED": JournalCode(
        560,
        ERROR,
        "any node",
        "the coordinator cannot enable the replication service, or cannot write its list of replicated "
        "datasets; it tries again every 30 s",
        msg("run 'svcs -x sundog/replication', and check the free space in /var/sundog"),
    ),
    "REPLICA-RELEASED": JournalCode(
        561,
        NOTICE,
        "any node",
        "a dataset is no longer replicated, and Sundog's snapshots and holds were removed from this node's copy",
    ),
    "REPLICA-NOT-RELEASED": JournalCode(
        562,
        WARNING,
        "any node",
        "a dataset is no longer replicated, but Sundog's snapshots or holds could not be removed from this node's copy",
        msg(
            "list them with 'zfs list -r -t snapshot -o name,userrefs DATASET', then use 'zfs release' and "
            "'zfs destroy'"
        ),
    ),
    "REPLICA-FULL-COPY": JournalCode(
        564,
        WARNING,
        "any node",
        "a standby gets a dataset again in full, because the two copies of it have no snapshot in common",
        msg("leave the snapshots whose names begin with 'sundog-' alone; 'sundog replica list' shows the progress"),
    ),
    "KEPT-DATA-DISCARDED": JournalCode(
        563, NOTICE, "any node", "a dataset that replication had set aside was destroyed at an operator's request"
    ),
    "DRILL-STARTED": JournalCode(590, NOTICE, "any node", "a drill has begun on this standby"),
    "DRILL-PASSED": JournalCode(591, NOTICE, "any node", "every step that a drill could try has passed"),
    "DRILL-FAILED": JournalCode(
        592,
        WARNING,
        "any node",
        "a drill has failed, so a failover to this standby may fail too",
        msg("remove the cause, then repeat 'sundog drill'"),
    ),
    "DRILL-ABORTED": JournalCode(593, NOTICE, "any node", "a drill was ended early, and has no result"),
    "LOSS-ACCEPTED": JournalCode(
        453,
        WARNING,
        "the node that got the request",
        "an operator allowed a group to start on devices that may lack writes; the entry names the operator and the "
        "devices, and gives the age of their data",
        msg(
            "when a device with newer data returns, copy the data that you need from it, then add it with "
            "'zpool attach -f'"
        ),
    ),
    "GROUP-STOPPING": JournalCode(34, NOTICE, "owner", "the SMF instances of a group are being disabled"),
    "GROUP-STOPPED": JournalCode(35, NOTICE, "owner", "all SMF instances of a group are confirmed to be disabled"),
    "GROUP-FAILED": JournalCode(
        36,
        ERROR,
        "owner",
        "a group failed as a whole, as when its pool or all its applications fail to start; it is stopped on this node "
        "and fails over",
        msg("run 'sundog explain {group}' to see the log of the failed start", group="GROUP"),
    ),
    "RESOURCE-ILL": JournalCode(
        37,
        WARNING,
        "owner",
        "a running resource failed its health check, or SMF has stopped restarting it; the entry gives the reason",
        msg("unless RESOURCE-WELL follows, read the resource's log: 'svcs -L FMRI'"),
    ),
    "RESTARTING": JournalCode(
        38, NOTICE, "owner", "an unhealthy resource is being restarted, together with the resources that depend on it"
    ),
    "STARTED-AGAIN": JournalCode(
        332,
        WARNING,
        "owner",
        "SMF restarted a resource of an online group on its own, for example after its process died; "
        "logged at most once in ten minutes",
        msg("find out why the resource stopped; 'svcs -L FMRI' shows the path of its log"),
    ),
    "RESTART-FAILED": JournalCode(
        39,
        ERROR,
        "owner",
        "the restart of an unhealthy resource failed",
        msg("read the resource's log: 'svcs -L FMRI'"),
    ),
    "RETRYING": JournalCode(
        870,
        WARNING,
        "any node",
        "a group keeps failing in the same way, so its further retries are not logged; repeated every hour",
        msg("read the resource's log: 'svcs -L FMRI'"),
    ),
    "RESOURCE-WELL": JournalCode(40, NOTICE, "owner", "an unhealthy resource is healthy again"),
    "GROUP-ILL": JournalCode(
        41,
        ERROR,
        "leader",
        "a group is unhealthy, restarts have not helped, and it does not fail over; the entry gives the reason",
        msg(
            "fix the reported problem; run 'sundog explain {group}' to see why the group does not fail over",
            group="GROUP",
        ),
    ),
    "GROUP-WELL": JournalCode(42, NOTICE, "leader", "an unhealthy group is healthy again on the same node"),
    "FAILURE-CLEARED": JournalCode(
        370,
        NOTICE,
        "leader",
        "a recorded failure no longer keeps a group off a node, because its cause is gone; the entry gives "
        "the evidence",
    ),
    "GROUP-KEPT": JournalCode(
        43,
        WARNING,
        "owner",
        "a graceful stop, requested by an operator or for a better placement, was aborted because the "
        "group is in use or a check did not pass, or a failover was called off; all its resources keep running",
        forcing_a_stop(
            msg("remove the cause in the message, or run 'sundog group move {group} --force'", group="GROUP")
        ),
    ),
    "STAYS": JournalCode(
        44,
        WARNING,
        "leader",
        "an operator's switchover or stop was aborted because the group is in use or a check did not pass, or a "
        "failover because the fault of the host has ended; the entry names the node where the group stays",
        forcing_a_stop(
            msg("remove the cause in the message, or run 'sundog group move {group} --force'", group="GROUP")
        ),
    ),
    "STOP-FORCED": JournalCode(
        940,
        WARNING,
        "owner",
        "a resource did not stop, so the node killed its processes, left it to the halt of its zone, or ended what "
        "held its storage; or it killed a slow start that delayed the stop",
        msg("correct the stop command, or repeat the job that was ended"),
    ),
    "STOP-HOST-FAULT": JournalCode(
        941,
        WARNING,
        "owner",
        "a stop is unproven, and the host has lost the group's network or storage, or a host monitor fails; the host "
        "is reset if a standby is ready",
        msg("repair the host"),
    ),
    "OWED-STOP-DONE": JournalCode(
        942, NOTICE, "the node", "after a crash, the node has run the stop of a resource that it had started before"
    ),
    "OWED-STOP-FAILED": JournalCode(
        943,
        WARNING,
        "the node",
        "that stop has failed, so what the start has set up may still be on the node",
        msg("remove it, and run 'sundog resource confirm-stop'"),
    ),
    "STOP-FAILED": JournalCode(
        45,
        ERROR,
        "owner",
        "a resource failed to stop",
        msg("end the blocking processes; 'svcs -L FMRI' shows the path of the stop method's log"),
    ),
    "SELF-FENCING": JournalCode(
        46,
        ERROR,
        "owner",
        "the node resets its own host, because a resource failed to stop (`on_stop_failed: fence`), or "
        "because the host was paused and the cluster continued without it",
        msg("find out which resource failed to stop, or what paused the host; the node rejoins after it boots"),
    ),
    "ADOPTED": JournalCode(47, NOTICE, "owner", "the coordinator started, and found a group already running"),
    "PERMIT-REFUSED": JournalCode(
        48,
        WARNING,
        "the node",
        "a start method was refused a permit; the entry gives the reason",
        msg("start the whole group with 'sundog group online'; do not enable the SMF instances of its resources"),
    ),
    "REQUEST-REFUSED": JournalCode(
        49,
        WARNING,
        "the node",
        "a request that was made with svcadm was refused",
        msg("follow the advice in the message"),
    ),
    "SUSPENDED-DOWN": JournalCode(
        116,
        ERROR,
        "leader",
        "the node of a suspended group is down, and the group does not fail over",
        msg(
            "to allow the failover, run 'sundog resume', or 'sundog group resume {group}' if the group itself is "
            "suspended",
            group="GROUP",
        ),
    ),
}
