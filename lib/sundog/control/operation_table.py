"""The table of control socket operations, with the fields, sender, required right and purpose of each.

The coordinator validates requests against this table, and docs/reference/control.md is generated from it.
control/replies/table.py has the type of each reply. Unknown fields of a request are ignored, because they may come from
a later version.
"""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.text import shorten

#: The rights that an operation may require. All operations of methods and of monitord require root.
READ = "read"
MANAGE = "manage"
CONFIGURE = "configure"
ROOT = "root"
METHOD = "method"
COMMAND = "command"
MONITOR = "monitor"
REQUIRED: Any = object()
#: The requests that the administrator of a single group may send to the leader.
GROUP_REQUESTS = ("online", "offline", "move", "restart", "clear")
#: These need rights to the whole cluster. A failed forced stop may reset a host that runs other users' groups.
CLUSTER_REQUESTS = ("offline-anyway", "move-anyway", "accept", "stop-cluster", "stop-cluster-anyway", "start-cluster")
#: The only read-only request. The operation `explain` returns more.
EXPLAIN_REQUEST = "explain"
#: The limit for a request that one node forwards to another is slightly higher (`peer_requests.MAX_TIMEOUT_S`).
MAX_RESTART_WAIT_S = 24 * 3600
MAX_SILENCE_WAIT_S = 60
#: The code of the error for an operation that this version does not have.
UNKNOWN_OP = "unknown-op"
#: The code of the error for an operation that the status lists under `unsupported`.
UNSUPPORTED = "unsupported"


class BadRequest(SundogError):
    """A line on the control socket is not a valid request."""

    code = "bad-request"


class RequestField(NamedTuple):
    """One field of a request.

    `kind` is text, number (an integer), real, flag, list (of strings) or texts (a mapping of names to strings).
    """

    kind: str = "text"
    default: Any = REQUIRED
    allowed: tuple[str, ...] = ()


class Operation(NamedTuple):
    """One operation of the control socket.

    `who` is the kind of sender, and `words` are the request's fields. With `follows`, replies continue until the client
    closes the connection. With `by_group`, the operation affects and reveals only the group in its field `group`, so
    the administrator of that group may request it.
    """

    who: str
    right: str
    words: Mapping[str, RequestField]
    description: str
    follows: bool = False
    by_group: bool = False


#: Common field types. The field `by` of an operation names the requesting user, for the journal.
TEXT = RequestField()
OPTIONAL_TEXT = RequestField(default="")
TEXT_MAPPING = RequestField("texts", {})
#: Planned work goes on although a serving application would not start again.
_CONSENT = {"accept_outage": RequestField("flag", False)}
_APPLY_OPTIONS = {
    "base_version": RequestField("number", None),
    "stop": RequestField("flag", False),
    "check": RequestField("flag", False),
    "by": OPTIONAL_TEXT,
    "comment": OPTIONAL_TEXT,
    **_CONSENT,
}
_REPLICA_TASK = {
    "group": TEXT,
    "node": OPTIONAL_TEXT,
    "wait_s": RequestField("number", 0),
    "here": RequestField("flag", False),
    "by": OPTIONAL_TEXT,
}
_SITE_REQUEST = RequestField(default="switchover", allowed=("switchover", "takeover"))
_SUSPENDER = {"caller": OPTIONAL_TEXT, "which": RequestField(default="own", allowed=("own", "all", "reason"))}
_DRILL_REQUEST = {"group": TEXT, "node": OPTIONAL_TEXT, "by": OPTIONAL_TEXT}
OPERATIONS: dict[str, Operation] = {
    "permit": Operation(
        METHOD,
        ROOT,
        {"group": TEXT, "resource": OPTIONAL_TEXT},
        "Requests a permit to start a resource or a group. After a refusal with `withheld`, the instance "
        "must stay disabled. After one with `again`, a copy is being stopped, and the method repeats its request",
    ),
    "stop-variables": Operation(
        METHOD,
        ROOT,
        {"group": TEXT, "resource": TEXT},
        "Returns the environment variables of a resource's stop command",
    ),
    "released": Operation(
        METHOD,
        ROOT,
        {"group": TEXT, "resource": TEXT},
        "Returns whether a stop method must leave its resource running, because the resource leaves the cluster",
    ),
    "dependents": Operation(
        METHOD,
        ROOT,
        {"fmri": TEXT, "group": TEXT},
        "Lists the running resources that need this storage and have to stop first",
    ),
    "outcome": Operation(
        METHOD,
        ROOT,
        {
            "fmri": TEXT,
            "group": TEXT,
            "method": RequestField(allowed=("start", "stop")),
            "ok": RequestField("flag"),
            "error": OPTIONAL_TEXT,
            "remedy": OPTIONAL_TEXT,
            "refused": RequestField("flag", False),
            "known": TEXT_MAPPING,
        },
        "Reports the result of an SMF method. `refused`: the start had no permit and changed nothing; "
        '`known`: the identities of the started resources, such as `"pool tank"` and its GUID',
    ),
    "rights": Operation(
        COMMAND,
        READ,
        {},
        "Shows the caller's rights; open to every user",
    ),
    "allow": Operation(
        COMMAND,
        CONFIGURE,
        {
            "user": TEXT,
            "groups": RequestField("list", ()),
            "rights": RequestField("list", ()),
            "remove": RequestField("flag", False),
            "here": RequestField("flag", False),
            "by": OPTIONAL_TEXT,
            "zones": RequestField("list", ()),
        },
        "Grants or revokes a user's rights. `rights`: read, manage, configure; `zones`: as zoneadm names them",
    ),
    "secrets": Operation(
        COMMAND,
        READ,
        {},
        "Lists the secrets",
    ),
    "secret-set": Operation(
        COMMAND,
        CONFIGURE,
        {"name": TEXT, "value": TEXT, "dry_run": RequestField("flag", False), "by": OPTIONAL_TEXT},
        "Stores a secret on all nodes",
    ),
    "secret-remove": Operation(
        COMMAND,
        CONFIGURE,
        {
            "name": TEXT,
            "force": RequestField("flag", False),
            "dry_run": RequestField("flag", False),
            "by": OPTIONAL_TEXT,
        },
        "Removes a secret from all nodes",
    ),
    "rights-apply": Operation(
        COMMAND,
        ROOT,
        {"version": RequestField("number", 0), "users": RequestField("list", ())},
        "Between nodes: applies the rights of the ledger with that `version`, and returns those of the `users`",
    ),
    "secret-offer": Operation(
        COMMAND,
        ROOT,
        {"versions": TEXT},
        "Between nodes: offers the sender's versions of the secrets",
    ),
    "secret-store": Operation(
        COMMAND, ROOT, {"updates": TEXT, "node": TEXT}, "Between nodes: delivers the secrets that this node needs"
    ),
    "backup-written": Operation(COMMAND, ROOT, {"file": TEXT, "by": OPTIONAL_TEXT}, "Records a backup in the journal"),
    "accept-restored": Operation(
        COMMAND, ROOT, {"group": TEXT}, "Between nodes: forwards `accept` for the pools of a restored group"
    ),
    "availability": Operation(
        COMMAND,
        READ,
        {"days": RequestField("number", 30), "removed": RequestField("list", ())},
        "Shows each group's downtime and failovers over `days`, and the readiness of its standbys. "
        "`removed` names former groups to include",
    ),
    "standby-readiness": Operation(
        COMMAND,
        ROOT,
        {"groups": RequestField("list", ())},
        "Between nodes: asks the leader which standbys could take over each group",
    ),
    "outages": Operation(
        COMMAND,
        READ,
        {"here": RequestField("flag", False)},
        "Totals failovers and downtime by group",
    ),
    "status": Operation(
        COMMAND,
        READ,
        {"brief": RequestField("flag", False)},
        "Shows the cluster's status and [health](health.md#json). `brief`: only groups with zones have `applications`, "
        "only this node's groups list `monitors`, and none has `limits_s`",
    ),
    "watch": Operation(COMMAND, READ, {}, "Sends the status now and at every change", follows=True),
    "explain": Operation(
        COMMAND,
        READ,
        {"group": TEXT},
        "Explains a group's placement, as the leader sees it",
        by_group=True,
    ),
    "instances": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "here": RequestField("flag", False)},
        "Shows a group's SMF instances on each node",
        by_group=True,
    ),
    "method-logs": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "here": RequestField("flag", False)},
        "Returns the last log lines of a group's failed methods, from its owner and the nodes where it has failed",
        by_group=True,
    ),
    "resources": Operation(
        COMMAND,
        READ,
        {"group": OPTIONAL_TEXT},
        "Lists the resources, as the owner of each group sees them",
        by_group=True,
    ),
    "resource-restart": Operation(
        COMMAND,
        MANAGE,
        {
            "group": TEXT,
            "resource": TEXT,
            "wait_s": RequestField("number", 0),
            "here": RequestField("flag", False),
            "by": OPTIONAL_TEXT,
            **_CONSENT,
        },
        "Restarts a resource and its dependents on the owner, and waits up to `wait_s` (a day at most)",
        by_group=True,
    ),
    "resource-switch": Operation(
        COMMAND,
        MANAGE,
        {
            "request": RequestField(allowed=("stop", "start")),
            "group": TEXT,
            "resource": TEXT,
            "wait_s": RequestField("number", 0),
            "here": RequestField("flag", False),
            "by": OPTIONAL_TEXT,
            "reason": OPTIONAL_TEXT,
            "is_recorded": RequestField("flag", False),
            "is_repeated": RequestField("flag", False),
        },
        "Stops a resource with its dependents and keeps them stopped, or starts them again, and waits up to `wait_s`. "
        "`is_recorded`: only waits, and requires root; with `is_repeated`, the owner first repeats the stop",
        by_group=True,
    ),
    "resource-confirm-stop": Operation(
        COMMAND,
        CONFIGURE,
        {
            "group": TEXT,
            "resource": TEXT,
            "here": RequestField("flag", False),
            "by": OPTIONAL_TEXT,
            "dry_run": RequestField("flag", False),
            "node": OPTIONAL_TEXT,
        },
        "Confirms that nothing is left of a resource whose stop is unproven. It is refused while the resource is "
        "retried; `freeze` pauses that. With `node`, it confirms the stop that this node owes after a crash",
    ),
    "preview-restart": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "resource": OPTIONAL_TEXT, "here": RequestField("flag", False)},
        "Shows whether the restart of a group, or of one resource, would need `accept_outage`",
        by_group=True,
    ),
    "preview-switch": Operation(
        COMMAND,
        READ,
        {"request": RequestField(allowed=("stop", "start")), "group": TEXT, "resource": TEXT},
        "Shows what `resource-switch` would stop or start, or why it would be refused",
        by_group=True,
    ),
    "clusterpro-names": Operation(COMMAND, READ, {}, "Lists the cluster's objects under their CLUSTERPRO names"),
    "node-statuses": Operation(
        COMMAND, READ, {"nodes": RequestField("list", ())}, "Shows the status as this node and these nodes know it"
    ),
    "patch": Operation(
        COMMAND,
        ROOT,
        {
            "nodes": RequestField("list", ()),
            "pkg_args": RequestField("list", ()),
            "timeout_s": RequestField("number", 1800),
            "dry_run": RequestField("flag", False),
            "by": OPTIONAL_TEXT,
            "fixed_timeout": RequestField("flag", False),
            **_CONSENT,
        },
        "Begins to patch the operating system of these nodes, or of all. The status shows the progress. "
        "`fixed_timeout`: the resources' own timeouts are not added to `timeout_s`",
    ),
    "patch-check": Operation(
        COMMAND, ROOT, {"node": TEXT, "pkg_args": RequestField("list", ())}, "Returns whether that node has updates"
    ),
    "patch-refresh": Operation(COMMAND, ROOT, {"node": TEXT}, "Fails unless that node reaches its package servers"),
    "patch-cancel": Operation(COMMAND, ROOT, {"by": OPTIONAL_TEXT}, "Stops the patching, and leaves a drain in place"),
    "host-shutdown": Operation(
        COMMAND,
        ROOT,
        {
            "node": OPTIONAL_TEXT,
            "reboot": RequestField("flag", False),
            "step": RequestField(default="now", allowed=("now", "announce", "cancel", "last")),
            "by": OPTIONAL_TEXT,
        },
        "Begins the shutdown of a host. Only coordinators use `step`, for `cluster-shutdown`",
    ),
    "cluster-shutdown": Operation(
        COMMAND,
        ROOT,
        {"reboot": RequestField("flag", False), "by": OPTIONAL_TEXT},
        "Stops all groups, and then shuts all hosts down. The groups start again after the boot",
    ),
    "quorum": Operation(
        COMMAND,
        READ,
        {},
        "Shows the voters, and when each last replied to the leader",
    ),
    "quorum-force": Operation(
        COMMAND,
        CONFIGURE,
        {"dry_run": RequestField("flag", False), "lost": RequestField("list", None), "by": OPTIONAL_TEXT},
        "Forces quorum. If `lost` is given, the request is refused unless exactly these nodes are lost",
    ),
    "quorum-survivor": Operation(
        COMMAND, ROOT, {}, "Between nodes: returns this node's state to the node that forces quorum"
    ),
    "links": Operation(
        COMMAND,
        READ,
        {},
        "Shows the state of each heartbeat link between each pair of nodes",
    ),
    "silent-nodes": Operation(
        COMMAND,
        READ,
        {"digest": OPTIONAL_TEXT, "wait_s": RequestField("number", 0), "here": RequestField("flag", False)},
        "Lists the nodes whose heartbeats are missing, as the leader sees them. With the `digest` of the "
        "last reply, it waits up to `wait_s` (a minute at most) for a change",
    ),
    "node-addresses": Operation(COMMAND, READ, {}, "Lists the configured addresses of the nodes"),
    "node-usage": Operation(
        COMMAND, READ, {"here": RequestField("flag", False)}, "Measures the load, memory and disk space of the nodes"
    ),
    "standbys": Operation(
        COMMAND,
        READ,
        {},
        "Lists the running groups that none of their other nodes could take over",
    ),
    "simulate": Operation(
        COMMAND,
        READ,
        {"fail": OPTIONAL_TEXT},
        "Forecasts where groups would go. `fail`: nodes, links, quorum devices or HOST:LINK, separated by commas",
    ),
    "balance": Operation(
        COMMAND,
        READ,
        {},
        "Proposes switchovers that would balance the load, without performing them",
    ),
    "log": Operation(
        COMMAND,
        READ,
        {"lines": RequestField("number", 100), "follow": RequestField("flag", False)},
        "Sends this node's journal, one [LogLine](replies.md#logline) for each entry, before the reply",
    ),
    "journal": Operation(
        COMMAND,
        READ,
        {
            "lines": RequestField("number", 100),
            "group": OPTIONAL_TEXT,
            "groups": OPTIONAL_TEXT,
            "nodes": OPTIONAL_TEXT,
            "codes": OPTIONAL_TEXT,
            "hosts": OPTIONAL_TEXT,
            "severity": RequestField(default="notice", allowed=("notice", "warning", "error")),
            "since": OPTIONAL_TEXT,
            "until": OPTIONAL_TEXT,
            "text": OPTIONAL_TEXT,
            "after": TEXT_MAPPING,
            "cursors": TEXT_MAPPING,
            "clock": RequestField("real", 0),
            "advice": RequestField("flag", False),
            "here": RequestField("flag", False),
        },
        "Searches the journals of all nodes. Names are separated by commas. To follow the journals, send "
        "back the `cursors` of the last reply and receive the new entries; `after` is a `since` for each "
        "node without a cursor. Only coordinators use `clock`",
        by_group=True,
    ),
    "incidents": Operation(
        COMMAND,
        READ,
        {
            "lines": RequestField("number", 20),
            "id": OPTIONAL_TEXT,
            "group": OPTIONAL_TEXT,
            "planned": RequestField("flag", False),
        },
        "Lists incidents; with `planned` also planned work",
    ),
    "history-records": Operation(
        COMMAND,
        ROOT,
        {"buckets": RequestField("list", ()), "start": RequestField("number", 0), "digest": OPTIONAL_TEXT},
        "Between nodes: compares the sender's cluster history with this node's",
    ),
    "history-fetch": Operation(
        COMMAND,
        ROOT,
        {"node": OPTIONAL_TEXT},
        "Replies when this node has fetched the history of `node`, or of the leader",
    ),
    "timeline": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "moves": RequestField("number", 10), "here": RequestField("flag", False)},
        "Shows the phases of a group's last failovers and switchovers",
        by_group=True,
    ),
    "alerts": Operation(
        COMMAND,
        READ,
        {"here": RequestField("flag", False), "fresh": RequestField("flag", False)},
        "Lists the alerts, with the queues of all nodes. `fresh` waits up to 15 s for the next report of each alertd",
    ),
    "alert-test": Operation(
        COMMAND,
        MANAGE,
        {"alert": OPTIONAL_TEXT, "by": OPTIONAL_TEXT},
        "Sends test alerts, and replies within two minutes",
    ),
    "alert-receipts": Operation(
        COMMAND,
        ROOT,
        {"nodes": RequestField("list", ()), "keys": RequestField("list", ())},
        "Shows the alerts that the given nodes, or this node, have sent, and the state of their alertd",
    ),
    "alert-report": Operation(MONITOR, ROOT, {"report": TEXT}, "alertd reports its state, as JSON"),
    "events": Operation(
        COMMAND,
        READ,
        {"lines": RequestField("number", 20), "id": OPTIONAL_TEXT},
        "Lists the events exchanged with remote clusters",
    ),
    "event-send": Operation(
        COMMAND,
        MANAGE,
        {"link": TEXT, "event": TEXT, "id": OPTIONAL_TEXT, "by": OPTIONAL_TEXT},
        "Queues an event for a remote cluster",
    ),
    "event-step": Operation(
        COMMAND,
        ROOT,
        {
            "step": RequestField(allowed=("stand-by", "carry-out", "find", "keep")),
            "link": TEXT,
            "event": TEXT,
            "id": TEXT,
            "group": OPTIONAL_TEXT,
            "state": RequestField(default="waiting"),
            "text": OPTIONAL_TEXT,
        },
        "Between nodes: coordinates the handling of an event from a remote cluster",
    ),
    "note": Operation(
        COMMAND,
        MANAGE,
        {
            "text": TEXT,
            "severity": RequestField(default="notice", allowed=("notice", "warning", "error")),
            "group": OPTIONAL_TEXT,
            "by": OPTIONAL_TEXT,
        },
        "Writes a note into this node's journal, and returns its text as written",
        by_group=True,
    ),
    "request": Operation(
        COMMAND,
        MANAGE,
        {
            "request": RequestField(allowed=(*GROUP_REQUESTS, *CLUSTER_REQUESTS, EXPLAIN_REQUEST)),
            "group": TEXT,
            "node": OPTIONAL_TEXT,
            "by": OPTIONAL_TEXT,
            **_CONSENT,
        },
        "Sends a request for a group or the cluster to the leader. `explain` changes nothing and needs "
        "only the right to read; its text has the leader's line `NODE ASSESSMENT` for each node of the "
        "group",
        by_group=True,
    ),
    "accept-loss": Operation(
        COMMAND,
        CONFIGURE,
        {"group": TEXT, "node": OPTIONAL_TEXT, "dry_run": RequestField("flag", False), "by": OPTIONAL_TEXT},
        "Starts a group on stale devices or on a replica that is not in step, and accepts the loss of newer data",
    ),
    "start-despite-silent-site": Operation(
        COMMAND,
        CONFIGURE,
        {"group": TEXT, "node": OPTIONAL_TEXT, "by": OPTIONAL_TEXT},
        "Starts a group that waits for a silent site. If that site has taken it over, it then runs twice",
    ),
    "site-plan": Operation(
        COMMAND,
        READ,
        {"site": TEXT, "request": _SITE_REQUEST, "move_votes": RequestField("flag", False), **_CONSENT},
        "Shows what a switchover to a site, or a takeover by it, would do to each group",
    ),
    "site-switchover": Operation(
        COMMAND,
        MANAGE,
        {
            "site": TEXT,
            "nodes": TEXT_MAPPING,
            "by": OPTIONAL_TEXT,
            "move_votes": RequestField("flag", False),
            **_CONSENT,
        },
        "Begins to move all groups to a site. `nodes` has the target of each group that `site-plan` moves "
        "or starts; the request is refused if that plan has changed. `move_votes` needs the right `configure`",
    ),
    "site-takeover": Operation(
        COMMAND,
        CONFIGURE,
        {"site": TEXT, "by": OPTIONAL_TEXT},
        "Records the author of a takeover that needs no forced quorum. It starts no group",
    ),
    "site-abandon": Operation(
        COMMAND,
        CONFIGURE,
        {
            "site": TEXT,
            "dry_run": RequestField("flag", False),
            "takeover": OPTIONAL_TEXT,
            "wait_s": RequestField("number", 300),
            "by": OPTIONAL_TEXT,
        },
        "Stops all groups within `wait_s`, and then gives up the site's takeover, which restarts its coordinators. "
        "A dry run with the plan's `takeover` shows the progress",
    ),
    "site-report": Operation(
        COMMAND, ROOT, {"request": _SITE_REQUEST}, "Between nodes: reports readiness and copies, for `site-plan`"
    ),
    "stale-devices": Operation(
        COMMAND, ROOT, {"group": TEXT}, "Between nodes: lists a group's stale devices, for `accept-loss`"
    ),
    "replicas": Operation(
        COMMAND,
        READ,
        {"group": OPTIONAL_TEXT},
        "Lists the replicated datasets, with a new report from each node",
        by_group=True,
    ),
    "replica-sync": Operation(
        COMMAND,
        MANAGE,
        _REPLICA_TASK,
        "Sends a round now to `node`, or to all standbys, and waits up to `wait_s` (a day at most). A "
        "request that repeats one still running waits for that one",
        by_group=True,
    ),
    "replica-verify": Operation(
        COMMAND,
        MANAGE,
        _REPLICA_TASK,
        "Compares the copy on `node`, or on all standbys, with the source, and waits like `replica-sync`",
        by_group=True,
    ),
    "replica-discard": Operation(
        COMMAND,
        CONFIGURE,
        {**_REPLICA_TASK, "name": TEXT},
        "Destroys the kept dataset `name`, and waits like `replica-sync`. `node` is needed if several "
        "nodes keep one of that name",
    ),
    "replica-restore": Operation(
        COMMAND,
        CONFIGURE,
        {
            "group": TEXT,
            "name": TEXT,
            "node": OPTIONAL_TEXT,
            "plan": OPTIONAL_TEXT,
            "dry_run": RequestField("flag", False),
            "here": RequestField("flag", False),
            "by": OPTIONAL_TEXT,
        },
        "Begins to stop the group and to start it on the kept dataset `name`. With the `plan` of a `dry_run`, the "
        "request is refused if that plan has changed",
    ),
    "replica-rebuild": Operation(
        COMMAND,
        CONFIGURE,
        {**_REPLICA_TASK, "node": TEXT, "kept": OPTIONAL_TEXT},
        "Destroys the copy on the standby `node`, and waits for that like `replica-sync`. The next round "
        "is a full copy. `kept` must name all kept datasets of that node, separated by commas; they are "
        "destroyed too",
    ),
    "replica-pause": Operation(
        COMMAND,
        MANAGE,
        {"group": TEXT, "by": OPTIONAL_TEXT},
        "Pauses the scheduled rounds of a group's replica, and waits up to 25 s until Sundog holds no snapshot",
        by_group=True,
    ),
    "replica-resume": Operation(
        COMMAND, MANAGE, {"group": TEXT, "by": OPTIONAL_TEXT}, "Resumes the scheduled rounds", by_group=True
    ),
    "replica-exchange": Operation(
        COMMAND, ROOT, {"node": TEXT, "message": TEXT}, "Between nodes: exchanges reports on replicas"
    ),
    "replica-duties": Operation(
        MONITOR, ROOT, {}, "Sends the replication service its duties, now and at every change", follows=True
    ),
    "replica-report": Operation(MONITOR, ROOT, {"report": TEXT}, "The replication service reports its state, as JSON"),
    "maintain": Operation(
        COMMAND,
        MANAGE,
        {
            "request": RequestField(allowed=("suspend", "resume")),
            "group": OPTIONAL_TEXT,
            "node": OPTIONAL_TEXT,
            "reason": OPTIONAL_TEXT,
            "by": OPTIONAL_TEXT,
            "for_s": RequestField("number", 0),
            "fail_over": RequestField("flag", False),
            **_SUSPENDER,
            **_CONSENT,
        },
        "Begins or ends maintenance of the node (a drain), the group, or the cluster. `for_s` 0: until it is resumed. "
        "`caller`: a word that tells one user's programs apart; `which`: `resume` ends the caller's own suspension, "
        "all, or those with this `reason`",
        by_group=True,
    ),
    "stretch": Operation(
        COMMAND,
        MANAGE,
        {
            "factor": RequestField("real"),
            "for_s": RequestField("number", 0),
            "group": OPTIONAL_TEXT,
            "reason": OPTIONAL_TEXT,
            "by": OPTIONAL_TEXT,
        },
        "Sets a timeout multiplier for the group or the whole cluster; factor 1 removes it",
    ),
    "apply": Operation(
        COMMAND,
        CONFIGURE,
        {
            "source": TEXT,
            "files": TEXT_MAPPING,
            **_APPLY_OPTIONS,
            "rollback": RequestField("flag", False),
            "keep_running": RequestField("list", []),
            "next_boot": RequestField("flag", False),
        },
        "Applies a configuration; refused unless `base_version` is active. `stop`: restart the groups that "
        "need it; `check`: check on every node first; `rollback`: [undo a failed "
        "change](changes.md#automatic-rollback); `keep_running`: resources, as GROUP.RESOURCE, "
        "that [keep running](../leave.md); `next_boot`: [leave the changes of zones' files](changes.md#a-zones-file) "
        "for their next boots",
    ),
    "adoptable": Operation(
        COMMAND,
        ROOT,
        {"source": TEXT, "files": TEXT_MAPPING},
        "Between nodes: lists the resources that the configuration adds, and that already run on this node",
    ),
    "release-finish": Operation(
        COMMAND,
        ROOT,
        {"owners": TEXT_MAPPING, "boots": RequestField("flag", False)},
        "Between nodes: waits until this node has taken back or forgotten the released pools and zones",
    ),
    "node-replace": Operation(
        COMMAND,
        CONFIGURE,
        {"node": TEXT, "dry_run": RequestField("flag", False), "by": OPTIONAL_TEXT, "comment": OPTIONAL_TEXT},
        "Revokes the vote of a node that is down, so that a reinstalled host can take its place",
    ),
    "layout": Operation(
        COMMAND,
        CONFIGURE,
        {"version": RequestField("number")},
        "Replies when this node has set up the SMF instances of that configuration version, or has failed "
        "to. Sent by the node that applies it",
    ),
    "layout-report": Operation(
        COMMAND,
        ROOT,
        {"node": TEXT, "run": TEXT, "causes": TEXT_MAPPING},
        "Between nodes: reports the sender's `layout_failures`",
    ),
    "health-exchange": Operation(
        COMMAND,
        ROOT,
        {"node": TEXT, "message": TEXT},
        "Between nodes: exchanges health reports",
    ),
    "rollback": Operation(
        COMMAND,
        CONFIGURE,
        {"version": RequestField("number", 0), **_APPLY_OPTIONS},
        "Restores an earlier configuration, with the options of `apply`. `version` 0: the previous one",
    ),
    "diff": Operation(
        COMMAND,
        CONFIGURE,
        {
            "source": OPTIONAL_TEXT,
            "files": TEXT_MAPPING,
            "version": RequestField("number", 0),
            "base_version": RequestField("number", None),
            "check": RequestField("flag", True),
            "keep_running": RequestField("list", []),
            "next_boot": RequestField("flag", False),
            **_CONSENT,
            "stop": RequestField("flag", False),
        },
        "Shows the effects of the given configuration, or of a stored `version`. With `stop`, other resources may "
        "stop beside those of `keep_running`",
    ),
    "check": Operation(
        COMMAND,
        CONFIGURE,
        {"source": TEXT, "files": TEXT_MAPPING},
        "Checks that this node has the prerequisites for the new parts of a configuration",
    ),
    "check-host": Operation(
        COMMAND,
        CONFIGURE,
        {"node": OPTIONAL_TEXT},
        "Runs `sundog check --here` on that node",
    ),
    "zone-usage": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "zone": TEXT, "here": RequestField("flag", False)},
        "Measures a zone's use of CPU, memory and disk on its owner. Requests within 2 s share one measurement",
        by_group=True,
    ),
    "zone-administrators": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "zone": TEXT, "here": RequestField("flag", False)},
        "Lists the users to whom each node has delegated a zone or its group",
        by_group=True,
    ),
    "zone-incidents": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "zone": TEXT, "lines": RequestField("number", 20)},
        "Lists a zone's outages, without anything about its neighbours",
        by_group=True,
    ),
    "zone-edit": Operation(
        COMMAND,
        CONFIGURE,
        {
            "group": TEXT,
            "zone": TEXT,
            "node": OPTIONAL_TEXT,
            "discard": RequestField("flag", False),
            "digest": OPTIONAL_TEXT,
            "dry_run": RequestField("flag", False),
            "by": OPTIONAL_TEXT,
            "comment": OPTIONAL_TEXT,
        },
        "Adopts or discards a zone's [change with zonecfg](resources/zone.md#changes-with-zonecfg) on that node or "
        "the owner, without a restart. With the `digest` of a dry run, any other change is refused",
    ),
    "zone-forget": Operation(
        COMMAND,
        CONFIGURE,
        {
            "group": TEXT,
            "zones": RequestField("list"),
            "version": RequestField("number"),
            "keeper": TEXT,
            "here": RequestField("flag", False),
        },
        "Deletes Sundog's configuration of removed zones on the group's nodes, except on `keeper`. `version`: the "
        "last configuration that had them",
    ),
    "zone-edit-here": Operation(
        COMMAND,
        ROOT,
        {"group": TEXT, "zone": TEXT, "discard": OPTIONAL_TEXT},
        "Between nodes: returns a zone's change with zonecfg, after dropping the one with the text `discard`",
    ),
    "inventory": Operation(
        COMMAND,
        CONFIGURE,
        {"here": RequestField("flag", False)},
        "Lists the pools, zones, networks and SMF services of every node. `here`: only of this node",
    ),
    "collect": Operation(
        COMMAND,
        CONFIGURE,
        {"node": OPTIONAL_TEXT, "anonymous": RequestField("flag", False), "by": OPTIONAL_TEXT},
        "Runs `sundog collect` on that node",
    ),
    "export": Operation(
        COMMAND,
        CONFIGURE,
        {"version": RequestField("number", 0), "here": RequestField("flag", False)},
        "Exports a configuration. `version` 0: the active one",
    ),
    "versions": Operation(
        COMMAND,
        READ,
        {"here": RequestField("flag", False), "previous": RequestField("flag", False)},
        "Lists the versions of the configuration",
    ),
    "version-summary": Operation(
        COMMAND,
        ROOT,
        {
            "version": RequestField("number"),
            "time": RequestField("number"),
            "change": TEXT,
            "author": TEXT,
            "comment": TEXT,
            "digest": TEXT,
            "undoes": RequestField("number", 0),
            "adopted": OPTIONAL_TEXT,
        },
        "Between nodes: delivers the entry for `versions` from the node that applied the version",
    ),
    "preview": Operation(
        COMMAND,
        READ,
        {
            "group": TEXT,
            "request": RequestField(default="move", allowed=("move", "online", "offline")),
            "node": OPTIONAL_TEXT,
            **_CONSENT,
        },
        "Shows the resources that would stop and start, the expected durations, and possible blocking processes",
        by_group=True,
    ),
    "preview-drain": Operation(
        COMMAND, READ, {"node": TEXT, **_CONSENT}, "Previews the drain of a node, group by group"
    ),
    "drain-status": Operation(
        COMMAND, READ, {"node": TEXT}, "Shows the progress of a drain, and whether the node is safe to switch off"
    ),
    "check-strays": Operation(
        COMMAND,
        ROOT,
        {"group": OPTIONAL_TEXT, "resources": RequestField("list", ())},
        "Searches now for resources that are active on this node without a permit. Sent by the node that "
        "ends maintenance or restarts a resource",
    ),
    "check-activity": Operation(
        COMMAND,
        ROOT,
        {"group": TEXT, "resource": TEXT},
        "Between nodes: a standby that has a group's storage asks whether the owner has it too",
    ),
    "network-contacts": Operation(
        COMMAND,
        ROOT,
        {},
        "Between nodes: returns when this node last heard its neighbours in the networks of its groups",
    ),
    "probe-facts": Operation(
        COMMAND,
        ROOT,
        {"group": TEXT, "probe": TEXT, "facts": RequestField("list", ()), "run": RequestField("flag", False)},
        "Between nodes: a standby compares a probe command with the owner's",
    ),
    "obstacles": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "resources": RequestField("list", ()), "stopping": RequestField("list", ())},
        "Lists the processes that would block the stop of the group on this node, or of these resources, "
        "if the groups in `stopping` stop too",
    ),
    "preflight": Operation(
        COMMAND,
        MANAGE,
        {
            "groups": RequestField("list", ()),
            "node": OPTIONAL_TEXT,
            "here": RequestField("flag", False),
            "skip_fencing": RequestField("flag", False),
            "reuse_recent": RequestField("flag", False),
        },
        "Checks that the standbys could start their groups",
    ),
    "drill": Operation(
        COMMAND,
        MANAGE,
        _DRILL_REQUEST,
        "Begins a drill on `node` or on the first suitable standby, and replies at once",
        by_group=True,
    ),
    "drill-kept": Operation(
        COMMAND,
        MANAGE,
        {**_DRILL_REQUEST, "name": TEXT, "hold": RequestField("flag", False)},
        "Begins a drill on the kept dataset `name`. With `hold`, one that has passed stays up until `drill-abort`",
        by_group=True,
    ),
    "drill-progress": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "node": TEXT, "id": OPTIONAL_TEXT},
        "Shows the steps of the group's latest drill on `node`. With `id`, any other drill is an error",
        by_group=True,
    ),
    "drill-abort": Operation(
        COMMAND,
        MANAGE,
        _DRILL_REQUEST,
        "Aborts the group's drill on `node`, or on all nodes that are up",
        by_group=True,
    ),
    "drill-clear": Operation(
        COMMAND,
        MANAGE,
        _DRILL_REQUEST,
        "Forgets the group's last drill result on `node`, or on all nodes that are up",
        by_group=True,
    ),
    "rehearse": Operation(
        COMMAND,
        MANAGE,
        {"faults": RequestField("number", 200)},
        "Simulates faults with the active configuration; stops after 50 s",
    ),
    "fence": Operation(
        COMMAND,
        CONFIGURE,
        {
            "request": RequestField(allowed=("fence", "fence-forced", "fence-confirm")),
            "node": TEXT,
            "by": OPTIONAL_TEXT,
        },
        "Fences a node, or confirms that it is powered off. The request applies to the boot of that node "
        "that this node's ledger records",
    ),
    "fence-for-leader": Operation(
        COMMAND,
        ROOT,
        {"node": TEXT, "boot_id": TEXT, "reason": TEXT, "leader": TEXT, "is_member": RequestField("flag", False)},
        "Between nodes: fences a node of this site for a leader at another site",
    ),
    "fence-test": Operation(
        COMMAND,
        CONFIGURE,
        {"node": OPTIONAL_TEXT, "by": OPTIONAL_TEXT},
        "Tests the fence devices, and replies when all have responded or timed out",
    ),
    "watched": Operation(
        MONITOR,
        ROOT,
        {},
        "Sends the health checks of the groups that are online here, now and at every change",
        follows=True,
    ),
    "found": Operation(
        MONITOR,
        ROOT,
        {
            "group": TEXT,
            "epoch": RequestField("number"),
            "resource": TEXT,
            "state": RequestField(allowed=("good", "bad", "unknown")),
            "said": OPTIONAL_TEXT,
            "cure": RequestField(default="restart", allowed=("restart", "move", "reset")),
            "warning": OPTIONAL_TEXT,
            "known": TEXT_MAPPING,
            "question": OPTIONAL_TEXT,
            "unverified": RequestField("flag", False),
            "failing_s": RequestField("real", 0),
            "clock": RequestField("real", 0),
            "unavailable": OPTIONAL_TEXT,
            "unavailable_detail": OPTIONAL_TEXT,
            "failed_services": RequestField("list", []),
            "warning_code": OPTIONAL_TEXT,
        },
        "Reports a confirmed health state; `resource` may be a monitor. `question`: the key of the health "
        "check, from `watched`; `unverified`: the monitor is new and has had no good result; `failing_s`: "
        "the seconds since it last found no fault, up to `clock` on the host's monotonic clock; "
        "`unavailable`: the code of the reason why clients cannot work; `failed_services`: the FMRIs that explain "
        "a bad result; `warning_code`: `pool-filling` if the warning is about a pool's space",
    ),
    "check-evidence": Operation(
        MONITOR,
        ROOT,
        {
            "group": TEXT,
            "epoch": RequestField("number"),
            "resource": TEXT,
            "bad": RequestField("flag", False),
            "has_passed": RequestField("flag", False),
            "failing_s": RequestField("real", 0),
            "clock": RequestField("real", 0),
            "message": OPTIONAL_TEXT,
        },
        "Reports each bad result of a health check, and the first other result after it, to date an "
        "outage. `has_passed`: the check has been good since its start; `failing_s` and `clock`: as in `found`; "
        "`message`: what a bad result has found",
    ),
    "verified-monitors": Operation(
        COMMAND,
        ROOT,
        {"keys": RequestField("list", ())},
        "Between nodes: exchanges the monitors that have had a good result",
    ),
    "monitor-alive": Operation(
        MONITOR,
        ROOT,
        {"checked": RequestField("list", ())},
        "Keepalive of monitord, with GROUP.NAME of each health check completed since the last keepalive",
    ),
    "timings": Operation(
        MONITOR,
        ROOT,
        {"took": TEXT_MAPPING},
        "Reports, by GROUP.MONITOR, the duration in seconds of the last check and of the day's slowest",
    ),
    "monitors": Operation(
        COMMAND,
        READ,
        {"group": OPTIONAL_TEXT, "here": RequestField("flag", False)},
        "Lists the monitors of groups and hosts",
        by_group=True,
    ),
    "monitor-answers": Operation(
        COMMAND,
        READ,
        {
            "group": OPTIONAL_TEXT,
            "monitor": TEXT,
            "since_s": RequestField("number", 21600),
            "points": RequestField("number", 360),
            "here": RequestField("flag", False),
        },
        "Returns a monitor's stored results: the slowest and the worst of each time step",
        by_group=True,
    ),
    "monitor-replay": Operation(
        COMMAND,
        READ,
        {
            "group": OPTIONAL_TEXT,
            "monitor": TEXT,
            "within_s": RequestField("real", 0),
            "tries": RequestField("number", 0),
            "since_s": RequestField("number", 28 * 86400),
            "here": RequestField("flag", False),
        },
        "Replays a monitor's stored results with other settings",
        by_group=True,
    ),
    "monitor-test": Operation(
        COMMAND,
        MANAGE,
        {"group": OPTIONAL_TEXT, "monitor": TEXT, "node": OPTIONAL_TEXT, "standby": RequestField("flag", False)},
        "Runs a monitor once, on that node or the owner. `standby`: from the global zone of this node",
        by_group=True,
    ),
    "freeze": Operation(
        COMMAND,
        MANAGE,
        {
            "request": RequestField(allowed=("suspend", "resume")),
            "group": OPTIONAL_TEXT,
            "name": TEXT,
            "reason": OPTIONAL_TEXT,
            "for_s": RequestField("number", 0),
            "by": OPTIONAL_TEXT,
            **_SUSPENDER,
        },
        "Suspends or resumes one resource or monitor. `caller` and `which` are those of `maintain`",
        by_group=True,
    ),
    "network": Operation(
        MONITOR,
        ROOT,
        {},
        "Reports that an address was removed or a datalink has changed. The node checks at once which "
        "groups could not get their addresses here, and informs the leader before it moves one",
    ),
}


def parse_request(request: Any) -> tuple[str, dict[str, Any]]:
    """Validate a request. Return the operation's name and its fields, with defaults filled in.

    Raise `BadRequest` if the request is invalid.
    """
    if not isinstance(request, dict):
        raise BadRequest(msg("not a JSON object"))
    name = parse_field("op", TEXT, request)
    operation = OPERATIONS.get(name)
    if operation is None:
        name = shorten(name, 80)
        raise BadRequest(
            msg("unknown op {name!r}", name=name),
            msg("one of {operations}", operations=", ".join(sorted(OPERATIONS))),
            code=UNKNOWN_OP,
            fields={"op": name},
        )
    return name, {key: parse_field(key, field, request) for key, field in operation.words.items()}


def required_right(name: str, fields: Mapping[str, Any]) -> str:
    """Return the right that operation `name` requires with these request fields."""
    if name == "site-switchover" and fields.get("move_votes"):
        return CONFIGURE
    if name == "resource-switch" and fields.get("is_recorded"):
        return ROOT  # it skips the journal entry and the search for copies, which the sending node has done
    if name != "request":
        return OPERATIONS[name].right
    if fields["request"] == EXPLAIN_REQUEST:
        return READ
    return MANAGE if fields["request"] in GROUP_REQUESTS + CLUSTER_REQUESTS else CONFIGURE


def parse_field(key: str, field: RequestField, request: Mapping[str, Any]) -> Any:
    """Return the value of one field of a request, or its default. Raise `BadRequest` if the value is invalid."""
    value = request.get(key)
    if value is None and field.default is not REQUIRED:
        return field.default
    is_valid, expected = _FIELD_TYPES[field.kind]
    if not is_valid(value):
        raise BadRequest(msg("{key} is missing or is not {expected}", key=key, expected=expected))
    if field.allowed and value not in field.allowed:
        raise BadRequest(msg("{key} must be one of {allowed}", key=key, allowed=", ".join(field.allowed)))
    return value


def _is_encodable_text(value: Any) -> bool:
    """Return whether the value is a string without lone surrogates. JSON can escape them, but no file can hold them."""
    return isinstance(value, str) and value.encode(errors="ignore").decode() == value


_FIELD_TYPES: dict[str, tuple[Callable[[Any], bool], str]] = {
    "text": (lambda value: isinstance(value, str), msg("a string")),
    "number": (lambda value: type(value) is int, msg("an integer")),
    "real": (lambda value: type(value) in (int, float) and abs(value) < 1e18, msg("a number")),
    "list": (lambda value: isinstance(value, list) and all(map(_is_encodable_text, value)), msg("a list of strings")),
    "flag": (lambda value: type(value) is bool, msg("true or false")),
    "texts": (
        lambda value: isinstance(value, dict) and all(map(_is_encodable_text, value.values())),
        msg("a mapping of names to strings"),
    ),
}
