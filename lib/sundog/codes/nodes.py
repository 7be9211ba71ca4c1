"""Journal codes of one node: its host, heartbeat links, quorum devices and coordinator."""

from sundog._cautions import after_drain, forcing_a_stop
from sundog.codes.code_definition import ERROR, NOTICE, WARNING, JournalCode
from sundog.messages import msg

HOSTS: dict[str, JournalCode] = {
    "LINK-NO-DEVICE": JournalCode(
        63,
        ERROR,
        "the node",
        "the device of a serial heartbeat link cannot be used",
        msg("compare the link's 'device' with /dev/cua, and check that no other process, such as ttymon, has it open"),
    ),
    "TARGETS-LOST": JournalCode(
        64,
        WARNING,
        "the node",
        "too few ping targets of the tie-breaker have responded for `timing.timeout`",
        msg("ping the targets from this host; if they are permanently gone, configure other targets"),
    ),
    "TARGETS-REACHED": JournalCode(65, NOTICE, "the node", "the ping targets of the tie-breaker respond again"),
    "ARBITER-NO-SOCKET": JournalCode(
        66,
        ERROR,
        "the node",
        "the raw socket for the tie-breaker's pings cannot be opened",
        msg("run the coordinator as root with the privilege net_icmpaccess"),
    ),
    "GAVE-WAY": JournalCode(
        67,
        ERROR,
        "the node",
        "this node is the losing node of a split brain: its vote file is moved to "
        "/var/sundog/ledger.forked, and its coordinator restarts",
        msg("see FORK"),
    ),
    "WRONG-CLUSTER": JournalCode(
        68,
        ERROR,
        "the node",
        "a node sends heartbeats with another cluster name, or with another `timing.timeout`; they are "
        "dropped, and each sender is logged once",
        after_drain(
            msg(
                "if two clusters share this network, change the name or port of one; otherwise set the same "
                "'timing.timeout' on both nodes"
            )
        ),
    ),
    "WRONG-KEY": JournalCode(
        69,
        WARNING,
        "the node",
        "an address sends heartbeats with this cluster's name but another key; they are dropped, and each "
        "sender is logged once",
        msg("install the cluster's key on the node that lacks it; if the sender is no node, rename its cluster"),
    ),
    "LINK-NO-ADDRESS": JournalCode(
        70,
        ERROR,
        "the node",
        "the local address of a heartbeat link is not configured on this host",
        msg("bring the address up ('ipadm show-addr'), or correct cluster.yaml"),
    ),
    "LINK-BOUND": JournalCode(71, NOTICE, "the node", "a heartbeat link that could not be used on this host works now"),
    "DISK-FAILED": JournalCode(
        72,
        ERROR,
        "the node",
        "a quorum disk cannot be read or written",
        msg("check the disk and its paths: 'iostat -En', 'fmadm faulty'"),
    ),
    "DISK-BACK": JournalCode(73, NOTICE, "the node", "a quorum disk works again, after DISK-FAILED or HOLDER-REFUSED"),
    "HOLDER-FAILED": JournalCode(
        74,
        ERROR,
        "the node",
        "a witness or the ZooKeeper ensemble does not respond in time",
        msg("check that the witness or ensemble is running and reachable from this host"),
    ),
    "HOLDER-BACK": JournalCode(75, NOTICE, "the node", "a witness or the ZooKeeper ensemble responds again"),
    "HOLDER-REFUSED": JournalCode(
        76,
        ERROR,
        "the node",
        "a voter is reachable, but this node cannot use its vote. Possible reasons are a different key, "
        "cluster or version, restored older files, a partition that holds other data or is too small, or "
        "two names for the same store",
        msg("follow the advice in the message"),
    ),
    "HOLDER-FORGOT": JournalCode(
        77,
        WARNING,
        "the node",
        "a voter has a new store ID: its files were lost or replaced, and with them the data that it had acknowledged",
        msg("find out why the voter's files were lost or replaced"),
    ),
    "HOST-SICK": JournalCode(
        78,
        WARNING,
        "the node",
        "a health check of this host failed",
        msg("follow the advice in the message, which names the host's problem"),
    ),
    "HOST-WELL": JournalCode(79, NOTICE, "the node", "the host is healthy again"),
    "HOST-RESET": JournalCode(
        80,
        ERROR,
        "the node",
        "the host stayed unhealthy beyond its timeout while it ran a group, so the node resets it (self-fencing)",
        msg("find the host's problem in the preceding HOST-SICK entries"),
    ),
    "HOST-WAS-RESET": JournalCode(
        760,
        ERROR,
        "the node",
        "the host has booted after it reset itself; the entry gives the time and the reason",
        msg("run 'sundog log' to see the entries before the reset"),
    ),
    "ACCEPT-FAILED": JournalCode(
        81,
        ERROR,
        "the node",
        "the coordinator cannot accept connections, for lack of file descriptors or memory; it retries "
        "every second, and logs this at most once a minute",
        msg("find the process that uses up file descriptors or memory on this host"),
    ),
    "LOOP-LATE": JournalCode(
        82,
        WARNING,
        "the node",
        "the coordinator was delayed by more than a quarter of `timing.timeout`; logged at most once a minute",
        msg("check for high load, paging or a hung root disk"),
    ),
    "WATCHDOG-FAILED": JournalCode(
        83,
        ERROR,
        "the node",
        "the BMC's watchdog does not accept commands",
        msg("check that the BMC responds: 'ipmitool mc watchdog get'"),
    ),
    "WATCHDOG-BACK": JournalCode(84, NOTICE, "the node", "the BMC's watchdog accepts commands again"),
    "FAILFAST-OLD": JournalCode(
        85,
        WARNING,
        "the node",
        "failfast ran an earlier version than the coordinator; only in journals of 0.7.0 or earlier",
        msg("restart failfast while no group runs on this node: 'svcadm restart system/sundog/failfast'"),
    ),
    "FAILFAST-SILENT": JournalCode(
        86,
        ERROR,
        "the node",
        "failfast does not acknowledge deadlines",
        msg("run 'svcs -xv system/sundog/failfast'; if failfast is online, it hangs: see 'sundog health'"),
    ),
    "FAILFAST-BACK": JournalCode(87, NOTICE, "the node", "failfast acknowledges deadlines again"),
    "RESOURCE-WARNING": JournalCode(
        88,
        WARNING,
        "the node",
        "a resource works, but its health check passed with a warning; logged once",
        msg("fix the reported problem before it causes a failure"),
    ),
    "RESOURCE-UNAVAILABLE": JournalCode(
        818,
        ERROR,
        "owner",
        "a health check has confirmed that clients cannot work",
        msg("repair the cause: Sundog restarts nothing for this, and moves a group only for a lost link"),
    ),
    "MONITOR-MISSED": JournalCode(
        89,
        WARNING,
        "the node",
        "groups have run on this node for a minute without health checks",
        msg("run 'svcadm enable system/sundog/monitor'"),
    ),
    "MONITOR-BACK": JournalCode(90, NOTICE, "the node", "health checks are running on this node again"),
    "METHOD-FAILED": JournalCode(
        91,
        WARNING,
        "the node",
        "a start or stop method failed; the entry gives the reason",
        msg("read the resource's log: 'svcs -L FMRI'"),
    ),
    "SCRIPT-FAILED": JournalCode(
        92,
        WARNING,
        "the node",
        "the script that runs before a recovery action failed, or took longer than a minute; the action "
        "was still carried out",
        msg("test the script manually; it must finish within a minute"),
    ),
    "PATCH-STEP": JournalCode(700, NOTICE, "any node", "`sundog upgrade --os` has begun its next step"),
    "PATCH-DONE": JournalCode(701, NOTICE, "any node", "`sundog upgrade --os` has patched all its nodes"),
    "PATCH-FAILED": JournalCode(
        702,
        ERROR,
        "any node",
        "`sundog upgrade --os` has stopped; the entry names the previous boot environments",
        msg("remove the cause, then repeat 'sundog upgrade --os'"),
    ),
    "SHUTDOWN-FAILED": JournalCode(
        620,
        ERROR,
        "the node",
        "a host could not be shut down as clpdown, clpstdn or `sundog upgrade --os` had requested",
        msg("run 'init 5' or 'init 6' on that host"),
    ),
    "SVCADM-FAILED": JournalCode(
        93,
        ERROR,
        "the node",
        "svcadm failed",
        msg("check that SMF responds: run 'svcs -xv', and read the log of svc.startd in /var/svc/log"),
    ),
    "SVCS-FAILED": JournalCode(
        94,
        ERROR,
        "the node",
        "svcs failed",
        msg("check that SMF responds: run 'svcs -xv', and read the log of svc.startd in /var/svc/log"),
    ),
    "DISABLED-HERE": JournalCode(
        95,
        NOTICE,
        "the node",
        "the node disabled the SMF instance of a resource that had been enabled outside the cluster's control",
        msg("start the whole group with 'sundog group online'; do not enable the SMF instances of its resources"),
    ),
    "CONFIGURED": JournalCode(96, NOTICE, "the node", "a configuration became active on this node"),
    "CONFIG-NOT-TAKEN": JournalCode(
        97,
        ERROR,
        "the node",
        "this node cannot use the configuration that the cluster has accepted, or SMF refuses the "
        "instances of some groups; the entry gives the reason. The node keeps retrying",
        msg("follow the advice in the message, then run 'sundog apply' again"),
    ),
    "CONFIG-NOT-MIGRATED": JournalCode(
        990,
        WARNING,
        "the leader",
        "after an upgrade, the change that adds `access: all` to cluster.yaml was refused; the leader keeps retrying",
        msg("remove the cause that the entry gives, or add the key yourself"),
    ),
    "CONFIG-EDITED": JournalCode(
        98,
        ERROR,
        "the node",
        "cluster.yaml was edited in place while groups ran on this node, and the coordinator then "
        "restarted; or an offline change could not be applied. The groups keep the previous configuration, and the "
        "edited files are in /etc/sundog/edited",
        msg(
            "compare the edited files with the active configuration; to use them, run 'sundog apply "
            "/etc/sundog/edited/cluster.yaml'"
        ),
    ),
    "IDENTITY-WRONG": JournalCode(
        99,
        ERROR,
        "the node",
        "the hostname matches no node or another node, or the key file is unusable, holds another key or "
        "is not owned by root. The node keeps its previous identity until the next boot",
        msg("restore the hostname or the key file before this host reboots"),
    ),
    "IDENTITY-RIGHT": JournalCode(100, NOTICE, "the node", "the hostname and the key file are correct again"),
    "FRAME-TOO-LARGE": JournalCode(
        101,
        ERROR,
        "the node",
        "a message is larger than 60,000 bytes even when compressed, and is not sent",
        msg("make the configuration smaller, or split the cluster"),
    ),
    "NOT-HANDED-OVER": JournalCode(
        102,
        NOTICE,
        "the node",
        "the coordinator was disabled on this node while no leader responds, so a group is stopped without "
        "a switchover. The cluster learns of the stop when the lease expires, or when a fence device "
        "confirms it",
    ),
    "END-WAITS": JournalCode(
        103,
        WARNING,
        "the node",
        "the coordinator was disabled on this node, but its shutdown waits for groups that are in use or could not "
        "be checked; the entry gives the cause. It checks again after 5 s to a minute",
        forcing_a_stop(
            msg(
                "remove the cause in the message, or force the stop with 'sundog group offline {group} --force'",
                group="GROUP",
            )
        ),
    ),
    "END-CALLED-OFF": JournalCode(
        104,
        NOTICE,
        "the node",
        "the coordinator was enabled again before its shutdown had finished; the groups on this node keep "
        "running under the next coordinator",
    ),
    "VOTE-NEEDED": JournalCode(
        105,
        WARNING,
        "the node",
        "the coordinator was disabled on this node and has stopped its groups. It keeps voting, normally "
        "for a few seconds, until the nodes that still run groups have quorum without it, or have stopped "
        "their groups too",
    ),
    "LEAVING": JournalCode(
        106,
        ERROR,
        "the node",
        "the coordinator shuts down because the cluster refuses this node; the entry gives the reason",
        msg(
            "follow the advice in the message, then run 'svcadm clear system/sundog/coordinator' if the "
            "service is in maintenance"
        ),
    ),
    "SYSLOG-LOST": JournalCode(
        107,
        WARNING,
        "the node",
        "only in syslog: lines were dropped while syslogd hung; the entry gives their number",
        msg("check whether syslogd hangs; 'sundog log' shows the missing lines"),
    ),
    "STANDBY-UNFIT": JournalCode(
        108,
        WARNING,
        "the node",
        "this standby is not ready: two consecutive checks found that it could not take over a group. The "
        "entry gives the reason",
        msg("fix the reported problem; until then the group cannot fail over to this node"),
    ),
    "STANDBY-FIT": JournalCode(109, NOTICE, "the node", "this standby is ready to take over the group again"),
    "ASKED": JournalCode(
        110,
        NOTICE,
        "the node",
        "a user requested an action with a command on this node; the entry names the action, and the user unless "
        "the command was svcadm",
    ),
    "NOTE": JournalCode(
        111,
        NOTICE,
        "the node",
        "an operator or a script wrote this entry with `sundog log --say`, and chose its severity",
    ),
    "NO-LEADER": JournalCode(
        112,
        ERROR,
        "the node",
        "no quorum: the node has had no leader for 30 s. No group is started or moved, and the node's "
        "groups have stopped; the entry names what is missing",
        msg("bring back the missing nodes or quorum devices; see 'sundog quorum status'"),
    ),
    "LEADER-BACK": JournalCode(113, NOTICE, "the node", "the node has quorum and a leader again"),
}
