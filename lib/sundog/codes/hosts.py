"""Codes of a host, its links, vote holders and coordinator."""

from sundog.codes.code import ERROR, NOTICE, WARNING, Code

HOSTS: dict[str, Code] = {
    "LINK-NO-DEVICE": Code(
        63,
        ERROR,
        "the node",
        "the device of a serial link cannot be used",
        "compare the link's `device` with /dev/cua, and see that nothing else has it open (ttymon)",
    ),
    "TARGETS-LOST": Code(
        64,
        WARNING,
        "the node",
        "too few of the ping arbiter's targets have answered for L",
        "ping the targets from this host; name others if they are gone for good",
    ),
    "TARGETS-REACHED": Code(65, NOTICE, "the node", "the ping arbiter's targets answer again"),
    "ARBITER-NO-SOCKET": Code(
        66,
        ERROR,
        "the node",
        "the raw socket for the pings cannot be opened",
        "run the coordinator as root with the privilege net_icmpaccess",
    ),
    "GAVE-WAY": Code(
        67,
        ERROR,
        "the node",
        "this node gives way in a fork: its vote file is set aside as /var/sundog/ledger.forked, and its "
        "coordinator begins again",
        "see FORK",
    ),
    "WRONG-CLUSTER": Code(
        68,
        ERROR,
        "the node",
        "a node sends frames of another cluster's name, or with another `timing.timeout` (said once of each); they"
        " are dropped",
        "give one of two clusters on this network another name or port, or both nodes the same `timing.timeout`",
    ),
    "WRONG-KEY": Code(
        69,
        WARNING,
        "the node",
        "an address sends frames of this cluster's name with another key (said once of each); they are dropped",
        "put the cluster's key on that host, or take it out of this network",
    ),
    "LINK-NO-ADDRESS": Code(
        70,
        ERROR,
        "the node",
        "a link's own address is absent from this host",
        "bring the address up (`ipadm show-addr`), or correct cluster.yaml",
    ),
    "LINK-BOUND": Code(71, NOTICE, "the node", "a link that could not be used here can be used now"),
    "DISK-FAILED": Code(
        72,
        ERROR,
        "the node",
        "a disk holder cannot be written or read",
        "look at the disk and its paths: `iostat -En`, `fmadm faulty`",
    ),
    "DISK-BACK": Code(73, NOTICE, "the node", "a disk holder works again, also after HOLDER-REFUSED"),
    "HOLDER-FAILED": Code(
        74,
        ERROR,
        "the node",
        "a witness or the ensemble gives no answer in time",
        "see that the witness or ensemble runs and can be reached from here",
    ),
    "HOLDER-BACK": Code(75, NOTICE, "the node", "a witness or the ensemble answers again"),
    "HOLDER-REFUSED": Code(
        76,
        ERROR,
        "the node",
        "a vote holder is there and will not or must not vote for this node: another key, another cluster, another"
        " version, older files put back, a partition that holds something else or is too small, a second name for "
        "the same store; with what to do",
        "do what the text says",
    ),
    "HOLDER-FORGOT": Code(
        77,
        WARNING,
        "the node",
        "a vote holder has another life than before: its files were lost or replaced, and what it acknowledged "
        "with them",
        "find out why its files were lost or replaced",
    ),
    "HOST-SICK": Code(
        78,
        WARNING,
        "the node",
        "a probe of this host found trouble",
        "do what the text says: it tells what this host lacks",
    ),
    "HOST-WELL": Code(79, NOTICE, "the node", "the host is well again"),
    "HOST-RESET": Code(
        80,
        ERROR,
        "the node",
        "trouble has lasted its time on a node that runs something: it resets itself",
        "find out what the host lacked: HOST-SICK in the lines before",
    ),
    "ACCEPT-FAILED": Code(
        81,
        ERROR,
        "the node",
        "no connection can be accepted for want of descriptors or memory; it is tried each second, and said once a"
        " minute at most",
        "see who uses up descriptors or memory on this host",
    ),
    "LOOP-LATE": Code(
        82,
        WARNING,
        "the node",
        "the daemon was held up for more than L/4; said once a minute at most",
        "look for load, memory that is paged out, or a root disk that hangs",
    ),
    "WATCHDOG-FAILED": Code(
        83,
        ERROR,
        "the node",
        "the controller's watchdog does not take its commands",
        "see whether the BMC answers: `ipmitool mc watchdog get`",
    ),
    "WATCHDOG-BACK": Code(84, NOTICE, "the node", "the controller's watchdog takes its commands again"),
    "FAILFAST-OLD": Code(
        85,
        WARNING,
        "the node",
        "failfast is of an earlier version, which knows no `expiry`, `watchdog` and `shutdown`",
        "restart it while no group runs here: `svcadm restart system/sundog/failfast`",
    ),
    "FAILFAST-SILENT": Code(
        86,
        ERROR,
        "the node",
        "failfast does not acknowledge deadlines",
        "see why it does not run: `svcs -xv system/sundog/failfast`",
    ),
    "FAILFAST-BACK": Code(87, NOTICE, "the node", "failfast acknowledges deadlines again"),
    "RESOURCE-WARNING": Code(
        88,
        WARNING,
        "the node",
        "a resource serves, and the monitor has found something that an operator should know; said once",
        "do what the text says, before it becomes a failure",
    ),
    "MONITOR-MISSED": Code(
        89,
        WARNING,
        "the node",
        "groups have run here for a minute and nobody looks at them",
        "`svcadm enable system/sundog/monitor`",
    ),
    "MONITOR-BACK": Code(90, NOTICE, "the node", "the monitor looks at the groups here again"),
    "METHOD-FAILED": Code(
        91,
        WARNING,
        "the node",
        "a start or stop method failed, with its reason",
        "read the resource's log: `svcs -L FMRI`",
    ),
    "SCRIPT-FAILED": Code(
        92,
        WARNING,
        "the node",
        "the script before a step of recovery failed, or took longer than a minute; the step was taken",
        "run the script by hand; it has a minute",
    ),
    "SVCADM-FAILED": Code(
        93, ERROR, "the node", "svcadm failed", "see whether SMF answers: `svcs -xv`, /var/svc/log of svc.startd"
    ),
    "SVCS-FAILED": Code(
        94, ERROR, "the node", "svcs failed", "see whether SMF answers: `svcs -xv`, /var/svc/log of svc.startd"
    ),
    "DISABLED-HERE": Code(
        95,
        NOTICE,
        "the node",
        "an instance was disabled that somebody had enabled around the cluster",
        "start groups by `sundog group online`, not their instances by svcadm",
    ),
    "CONFIGURED": Code(96, NOTICE, "the node", "a configuration is in force here"),
    "CONFIG-NOT-TAKEN": Code(
        97,
        ERROR,
        "the node",
        "a configuration that the cluster has agreed on cannot be used here, or SMF refuses the instances of some of "
        "its groups, and why. The host keeps trying",
        "do what the text says, then `sundog apply` again",
    ),
    "CONFIG-EDITED": Code(
        98,
        ERROR,
        "the node",
        "cluster.yaml was changed by hand while groups run here, and the coordinator restarted: they go on by the "
        "one before, and the changed files are in /etc/sundog/edited",
        "compare them with what is in force, and apply what you want: `sundog apply /etc/sundog/edited/cluster.yaml`",
    ),
    "IDENTITY-WRONG": Code(
        99,
        ERROR,
        "the node",
        "this host's name is no node's, or another's, or its key file cannot be used, holds another key, or is not"
        " root's: it goes on as it was until its next boot",
        "put the name or the key file back before this host boots again",
    ),
    "IDENTITY-RIGHT": Code(100, NOTICE, "the node", "the host's name and key file are right again"),
    "FRAME-TOO-LARGE": Code(
        101,
        ERROR,
        "the node",
        "a message is larger than 60,000 bytes even when compressed, and is not sent",
        "make the configuration smaller, or split the cluster",
    ),
    "NOT-HANDED-OVER": Code(
        102,
        NOTICE,
        "the node",
        "the coordinator is disabled here and no leader answers: the group only stops, and the cluster learns of "
        "it when the lease is over, or the fence device has confirmed it",
    ),
    "END-WAITS": Code(
        103,
        WARNING,
        "the node",
        "the coordinator is disabled here, and goes on for groups that somebody uses; says who. It looks again "
        "after 5 s to a minute",
        "ask those who use the group to leave, or insist: `sundog group offline GROUP --anyway`",
    ),
    "END-CALLED-OFF": Code(
        104,
        NOTICE,
        "the node",
        "the coordinator was enabled again before it had ended: what runs here goes on, with the next one",
    ),
    "VOTE-NEEDED": Code(
        105,
        WARNING,
        "the node",
        "the coordinator is disabled here and has stopped its groups, but votes on until other nodes that run "
        "groups can do without it, or have stopped them too: a few seconds. Where the leader is of an earlier "
        "version it waits for half of `protection.shutdown` at most, and these lose their majority then",
    ),
    "LEAVING": Code(
        106,
        ERROR,
        "the node",
        "the cluster refuses this node, with the reason",
        "do what the text says, then `svcadm clear system/sundog/coordinator` if it is in maintenance",
    ),
    "SYSLOG-LOST": Code(
        107,
        WARNING,
        "the node",
        "in syslog only: while syslogd hung, so many lines were left out",
        "see whether syslogd hangs; `sundog log` has the lines",
    ),
    "STANDBY-UNFIT": Code(
        108,
        WARNING,
        "the node",
        "a group that does not run here could not come to this host, as two looks in a row have found; says why",
        "do what the text says: until then the group has one host less to go to",
    ),
    "STANDBY-FIT": Code(109, NOTICE, "the node", "the group could come to this host again"),
    "ASKED": Code(110, NOTICE, "the node", "somebody has asked for something by a command there; says who, and what"),
    "NOTE": Code(
        111,
        NOTICE,
        "the node",
        "a line that an operator or a script has written by `sundog log --say`, with the severity that it has chosen",
    ),
    "NO-LEADER": Code(
        112,
        ERROR,
        "the node",
        "it has heard no leader for 30 s: nothing is started or moved, and what ran there has stopped; "
        "says what is waited for",
        "bring back the hosts or holders that are named: `sundog quorum status`",
    ),
    "LEADER-BACK": Code(113, NOTICE, "the node", "it hears a leader again"),
}
