"""Every operation of the control socket, once: its words, who asks, the right that it takes, and its purpose.

The coordinator's server checks requests by this table, and docs/reference/control.md is written from it.
control/replies/table.py has the type of each reply.
What a request has besides is ignored: it may come from a later version.
"""

from typing import Any, Callable, Mapping, NamedTuple

from sundog.errors import SundogError
from sundog.text import shorten

#: The rights of an operator, and what only root may do, among it all that methods and the monitor say.
READ = "read"
MANAGE = "manage"
CONFIGURE = "configure"
ROOT = "root"
METHOD = "method"
COMMAND = "command"
MONITOR = "monitor"
NEEDED: Any = object()
#: What the administrator of one group may ask of the leader.
GROUP_REQUESTS = ("online", "offline", "move", "restart", "clear")
#: A forced stop that fails may reset the host, with the groups of others on it.
CLUSTER_REQUESTS = ("offline-anyway", "move-anyway", "accept", "stop-cluster", "stop-cluster-anyway", "start-cluster")
#: The one request that only reads. The operation `explain` tells more; programs for the first release use this.
EXPLAIN_REQUEST = "explain"
#: A request that one node passes on to another may take a little longer (peers.LONGEST_S).
LONGEST_RESTART_WAIT_S = 24 * 3600
#: The code of the error for an operation that this version does not have.
UNKNOWN_OP = "unknown-op"


class BadRequest(SundogError):
    """A line on the control socket that is no request."""

    code = "bad-request"


class Word(NamedTuple):
    """One word of a request. `kind`: text, number (whole), real, flag, list (of texts), texts (names to texts)."""

    kind: str = "text"
    default: Any = NEEDED
    allowed: tuple[str, ...] = ()


class Operation(NamedTuple):
    """`follows`: answers come until the client closes.

    `by_group`: it touches and tells only the group that its word `group` names, so that group's administrator may ask.
    """

    who: str
    right: str
    words: Mapping[str, Word]
    description: str
    follows: bool = False
    by_group: bool = False


#: `by`: who asks, for the journal.
TEXT = Word()
ABSENT = Word(default="")
TEXTS = Word("texts", {})
_APPLYING = {
    "base_version": Word("number", None),
    "stop": Word("flag", False),
    "check": Word("flag", False),
    "by": ABSENT,
    "comment": ABSENT,
}
OPERATIONS: dict[str, Operation] = {
    "permit": Operation(
        METHOD,
        ROOT,
        {"group": TEXT, "resource": ABSENT},
        "Requests a permit to start a resource or a group. After a refusal with `withheld`, the instance must stay "
        "disabled",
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
            "method": Word(allowed=("start", "stop")),
            "ok": Word("flag"),
            "error": ABSENT,
            "remedy": ABSENT,
            "refused": Word("flag", False),
            "known": TEXTS,
        },
        "Reports the result of a method. `refused`: the start had no permit and has begun nothing; `known`: the "
        'identities of the started resources, such as `"pool tank"` and its GUID',
    ),
    "rights": Operation(
        COMMAND,
        READ,
        {},
        "Shows the caller's rights; every user may ask",
    ),
    "allow": Operation(
        COMMAND,
        CONFIGURE,
        {
            "user": TEXT,
            "groups": Word("list", ()),
            "rights": Word("list", ()),
            "remove": Word("flag", False),
            "here": Word("flag", False),
            "by": ABSENT,
        },
        "Grants or revokes a user's rights. `rights`: read, manage, configure",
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
        {"name": TEXT, "value": TEXT, "dry_run": Word("flag", False), "by": ABSENT},
        "Stores a secret on all nodes",
    ),
    "secret-remove": Operation(
        COMMAND,
        CONFIGURE,
        {"name": TEXT, "force": Word("flag", False), "dry_run": Word("flag", False), "by": ABSENT},
        "Removes a secret from all nodes",
    ),
    "secret-offer": Operation(
        COMMAND,
        ROOT,
        {"versions": TEXT},
        "Another node offers its versions of the secrets",
    ),
    "secret-store": Operation(
        COMMAND, ROOT, {"updates": TEXT, "node": TEXT}, "Another node sends the secrets that this one needs"
    ),
    "backup-written": Operation(COMMAND, ROOT, {"file": TEXT, "by": ABSENT}, "Records a backup in the journal"),
    "accept-restored": Operation(
        COMMAND, ROOT, {"group": TEXT}, "Another node passes `accept` on, for pools after a restore"
    ),
    "outages": Operation(
        COMMAND,
        READ,
        {"here": Word("flag", False)},
        "Sums up failovers and downtime by group",
    ),
    "status": Operation(
        COMMAND,
        READ,
        {},
        "Shows the cluster's status and [health](health.md#json)",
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
        {"group": TEXT, "here": Word("flag", False)},
        "Shows a group's SMF instances on each node",
        by_group=True,
    ),
    "resources": Operation(
        COMMAND,
        READ,
        {"group": ABSENT},
        "Lists the resources, as the owner of each group sees them",
        by_group=True,
    ),
    "resource-restart": Operation(
        COMMAND,
        MANAGE,
        {"group": TEXT, "resource": TEXT, "wait_s": Word("number", 0), "here": Word("flag", False), "by": ABSENT},
        "Restarts a resource and its dependents on the owner, and waits up to `wait_s` (a day at most)",
        by_group=True,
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
        {"dry_run": Word("flag", False), "lost": Word("list", None), "by": ABSENT},
        "Forces quorum. If `lost` is given, the request is refused unless exactly these nodes are lost",
    ),
    "quorum-survivor": Operation(COMMAND, ROOT, {}, "The node that forces quorum asks for this node's state"),
    "links": Operation(
        COMMAND,
        READ,
        {},
        "Shows which node hears which on each heartbeat link",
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
        {"fail": ABSENT},
        "Forecasts where groups would go. `fail`: nodes, links, quorum devices or HOST:LINK, separated by commas",
    ),
    "balance": Operation(
        COMMAND,
        READ,
        {},
        "Proposes switchovers that would even out the load, and carries out none",
    ),
    "log": Operation(
        COMMAND,
        READ,
        {"lines": Word("number", 100), "follow": Word("flag", False)},
        "Sends this node's journal, one [LogLine](replies.md#logline) for each entry, before the reply",
    ),
    "journal": Operation(
        COMMAND,
        READ,
        {
            "lines": Word("number", 100),
            "group": ABSENT,
            "groups": ABSENT,
            "nodes": ABSENT,
            "codes": ABSENT,
            "hosts": ABSENT,
            "severity": Word(default="notice", allowed=("notice", "warning", "error")),
            "since": ABSENT,
            "until": ABSENT,
            "text": ABSENT,
            "after": TEXTS,
            "cursors": TEXTS,
            "clock": Word("real", 0),
            "advice": Word("flag", False),
            "here": Word("flag", False),
        },
        "Searches the journals of all nodes. Names are separated by commas. A follower sends back the `cursors` of the "
        "last reply, and gets the new entries; `after` is a `since` for each node that has no cursor. `clock` is for "
        "coordinators",
        by_group=True,
    ),
    "incidents": Operation(
        COMMAND,
        READ,
        {"lines": Word("number", 20), "id": ABSENT, "group": ABSENT, "planned": Word("flag", False)},
        "Lists incidents; with `planned` also planned work",
    ),
    "history-records": Operation(
        COMMAND,
        ROOT,
        {"buckets": Word("list", ()), "start": Word("number", 0), "digest": ABSENT},
        "Another node compares its cluster history with this one",
    ),
    "history-fetch": Operation(
        COMMAND, ROOT, {"node": ABSENT}, "Replies when this node has fetched the history of `node`, or of the leader"
    ),
    "timeline": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "moves": Word("number", 10), "here": Word("flag", False)},
        "Shows the phases of a group's last moves",
        by_group=True,
    ),
    "alerts": Operation(
        COMMAND,
        READ,
        {"here": Word("flag", False), "fresh": Word("flag", False)},
        "Lists the alerts, with the queues of all nodes. `fresh` waits up to 15 s for the next report of each alertd",
    ),
    "alert-test": Operation(
        COMMAND,
        MANAGE,
        {"alert": ABSENT, "by": ABSENT},
        "Sends test alerts, and replies within two minutes",
    ),
    "alert-receipts": Operation(
        COMMAND,
        ROOT,
        {"nodes": Word("list", ()), "keys": Word("list", ())},
        "Shows the alerts that those nodes, or this one, have sent, and the state of their alertd",
    ),
    "alert-report": Operation(MONITOR, ROOT, {"report": TEXT}, "alertd reports its state, as JSON"),
    "events": Operation(
        COMMAND,
        READ,
        {"lines": Word("number", 20), "id": ABSENT},
        "Lists the events of linked clusters",
    ),
    "event-send": Operation(
        COMMAND,
        MANAGE,
        {"link": TEXT, "event": TEXT, "id": ABSENT, "by": ABSENT},
        "Queues an event for a linked cluster",
    ),
    "event-step": Operation(
        COMMAND,
        ROOT,
        {
            "step": Word(allowed=("stand-by", "carry-out", "find", "keep")),
            "link": TEXT,
            "event": TEXT,
            "id": TEXT,
            "group": ABSENT,
            "state": Word(default="waiting"),
            "text": ABSENT,
        },
        "Coordinators ask each other about an event of a linked cluster",
    ),
    "note": Operation(
        COMMAND,
        MANAGE,
        {
            "text": TEXT,
            "severity": Word(default="notice", allowed=("notice", "warning", "error")),
            "group": ABSENT,
            "by": ABSENT,
        },
        "Writes a note into this node's journal, and returns its text as written",
        by_group=True,
    ),
    "request": Operation(
        COMMAND,
        MANAGE,
        {
            "request": Word(allowed=(*GROUP_REQUESTS, *CLUSTER_REQUESTS, EXPLAIN_REQUEST)),
            "group": TEXT,
            "node": ABSENT,
            "by": ABSENT,
        },
        "Sends a request for a group or the cluster to the leader. `explain` changes nothing and needs only the right "
        "to read; its text has a line `NODE VERDICT` for each node of the group, from the leader",
        by_group=True,
    ),
    "accept-loss": Operation(
        COMMAND,
        CONFIGURE,
        {"group": TEXT, "node": ABSENT, "dry_run": Word("flag", False), "by": ABSENT},
        "Starts a group on stale devices",
    ),
    "stale-devices": Operation(
        COMMAND, ROOT, {"group": TEXT}, "Coordinators ask each other for stale devices, for `accept-loss`"
    ),
    "maintain": Operation(
        COMMAND,
        MANAGE,
        {
            "request": Word(allowed=("suspend", "resume")),
            "group": ABSENT,
            "node": ABSENT,
            "reason": ABSENT,
            "by": ABSENT,
            "for_s": Word("number", 0),
            "fail_over": Word("flag", False),
        },
        "Begins or ends maintenance of the node (a drain), the group, or the cluster. `for_s` 0: until it is resumed",
    ),
    "stretch": Operation(
        COMMAND,
        MANAGE,
        {"factor": Word("real"), "for_s": Word("number", 0), "group": ABSENT, "reason": ABSENT, "by": ABSENT},
        "Multiplies the timeouts of the group, or all timeouts; factor 1 ends that",
    ),
    "apply": Operation(
        COMMAND,
        CONFIGURE,
        {"source": TEXT, "files": TEXTS, **_APPLYING, "rollback": Word("flag", False)},
        "Applies a configuration; refused unless `base_version` is active. `stop`: restart the groups that need it; "
        "`check`: ask every node first; `rollback`: [undo a failed change](../changes.md#automatic-rollback)",
    ),
    "node-replace": Operation(
        COMMAND,
        CONFIGURE,
        {"node": TEXT, "dry_run": Word("flag", False), "by": ABSENT, "comment": ABSENT},
        "Revokes the vote of a node that is down, so that a reinstalled host can take its place",
    ),
    "layout": Operation(
        COMMAND,
        CONFIGURE,
        {"version": Word("number")},
        "Replies when this node has set up the SMF instances of that configuration, or failed to. For the node that "
        "applies it",
    ),
    "layout-report": Operation(
        COMMAND,
        ROOT,
        {"node": TEXT, "run": TEXT, "causes": TEXTS},
        "Another node reports its `layout_failures`",
    ),
    "health-exchange": Operation(
        COMMAND,
        ROOT,
        {"node": TEXT, "message": TEXT},
        "Another node sends its health report, and gets this one's",
    ),
    "rollback": Operation(
        COMMAND,
        CONFIGURE,
        {"version": Word("number", 0), **_APPLYING},
        "Restores an earlier configuration, with the options of `apply`. `version` 0: the previous one",
    ),
    "diff": Operation(
        COMMAND,
        CONFIGURE,
        {
            "source": ABSENT,
            "files": TEXTS,
            "version": Word("number", 0),
            "base_version": Word("number", None),
            "check": Word("flag", True),
        },
        "Shows the effects of the given configuration, or of a stored `version`",
    ),
    "check": Operation(
        COMMAND,
        CONFIGURE,
        {"source": TEXT, "files": TEXTS},
        "Checks whether this node could run what is new in a configuration",
    ),
    "check-host": Operation(
        COMMAND,
        CONFIGURE,
        {"node": ABSENT},
        "Runs `sundog check --here` on that node",
    ),
    "collect": Operation(
        COMMAND,
        CONFIGURE,
        {"node": ABSENT, "anonymous": Word("flag", False), "by": ABSENT},
        "Runs `sundog collect` on that node",
    ),
    "export": Operation(
        COMMAND,
        CONFIGURE,
        {"version": Word("number", 0), "here": Word("flag", False)},
        "Exports a configuration. `version` 0: the active one",
    ),
    "versions": Operation(
        COMMAND,
        READ,
        {"here": Word("flag", False), "previous": Word("flag", False)},
        "Lists the versions of the configuration",
    ),
    "version-summary": Operation(
        COMMAND,
        ROOT,
        {
            "version": Word("number"),
            "time": Word("number"),
            "change": TEXT,
            "author": TEXT,
            "comment": TEXT,
            "digest": TEXT,
            "undoes": Word("number", 0),
        },
        "The node that applied a version reports its entry for `versions`",
    ),
    "preview": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "request": Word(default="move", allowed=("move", "online", "offline")), "node": ABSENT},
        "Shows the resources that would stop and start, the expected durations, and possible blocking processes",
        by_group=True,
    ),
    "preview-drain": Operation(COMMAND, READ, {"node": TEXT}, "Previews the drain of a node, group by group"),
    "check-strays": Operation(
        COMMAND,
        ROOT,
        {"group": ABSENT},
        "Searches now for resources that are active on this node without a permit. For the node that resumes",
    ),
    "probe-facts": Operation(
        COMMAND,
        ROOT,
        {"group": TEXT, "probe": TEXT, "facts": Word("list", ()), "run": Word("flag", False)},
        "A standby compares a probe command with the owner",
    ),
    "obstacles": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "resources": Word("list", ())},
        "Lists the processes that would block the stop of the group on this node, or of these resources",
    ),
    "preflight": Operation(
        COMMAND,
        MANAGE,
        {"groups": Word("list", ()), "node": ABSENT, "here": Word("flag", False)},
        "Checks that the standbys could start their groups",
    ),
    "rehearse": Operation(
        COMMAND,
        MANAGE,
        {"faults": Word("number", 200)},
        "Simulates faults with the active configuration; stops after 50 s",
    ),
    "fence": Operation(
        COMMAND,
        CONFIGURE,
        {"request": Word(allowed=("fence", "fence-forced", "fence-confirm")), "node": TEXT, "by": ABSENT},
        "Fences a node, or confirms that it is off. It applies to the boot of that node that this node's ledger knows",
    ),
    "fence-test": Operation(
        COMMAND,
        CONFIGURE,
        {"node": ABSENT, "by": ABSENT},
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
            "epoch": Word("number"),
            "resource": TEXT,
            "state": Word(allowed=("good", "bad", "unknown")),
            "said": ABSENT,
            "cure": Word(default="restart", allowed=("restart", "move", "reset")),
            "warning": ABSENT,
            "known": TEXTS,
            "question": ABSENT,
            "unverified": Word("flag", False),
            "failing_s": Word("real", 0),
        },
        "Reports a confirmed health state; `resource` may be a monitor. `question`: its key, as `watched` gave it; "
        "`unverified`: it is new, and has had no good result; `failing_s`: the seconds since its last good one",
    ),
    "verified-monitors": Operation(
        COMMAND,
        ROOT,
        {"keys": Word("list", ())},
        "Two nodes exchange which monitors have had a good result",
    ),
    "monitor-alive": Operation(
        MONITOR,
        ROOT,
        {"checked": Word("list", ())},
        "A sign of life, with GROUP.NAME of each check that was completed since the last one",
    ),
    "timings": Operation(
        MONITOR,
        ROOT,
        {"took": TEXTS},
        "Reports, by GROUP.MONITOR, the seconds of its last check and of the day's slowest",
    ),
    "monitors": Operation(
        COMMAND,
        READ,
        {"group": ABSENT, "here": Word("flag", False)},
        "Lists the monitors of groups and hosts",
        by_group=True,
    ),
    "monitor-answers": Operation(
        COMMAND,
        READ,
        {
            "group": ABSENT,
            "monitor": TEXT,
            "since_s": Word("number", 21600),
            "points": Word("number", 360),
            "here": Word("flag", False),
        },
        "Returns a monitor's stored results: the slowest and the worst of each time step",
        by_group=True,
    ),
    "monitor-replay": Operation(
        COMMAND,
        READ,
        {
            "group": ABSENT,
            "monitor": TEXT,
            "within_s": Word("real", 0),
            "tries": Word("number", 0),
            "since_s": Word("number", 28 * 86400),
            "here": Word("flag", False),
        },
        "Replays a monitor's stored results with other settings",
        by_group=True,
    ),
    "monitor-test": Operation(
        COMMAND,
        MANAGE,
        {"group": ABSENT, "monitor": TEXT, "node": ABSENT, "standby": Word("flag", False)},
        "Runs a monitor once, on that node or the owner. `standby`: from the global zone of this node",
        by_group=True,
    ),
    "freeze": Operation(
        COMMAND,
        MANAGE,
        {
            "request": Word(allowed=("suspend", "resume")),
            "group": ABSENT,
            "name": TEXT,
            "reason": ABSENT,
            "for_s": Word("number", 0),
            "by": ABSENT,
        },
        "Suspends or resumes one resource or monitor",
        by_group=True,
    ),
    "network": Operation(
        MONITOR,
        ROOT,
        {},
        "Reports that an address has gone or a link has changed. The node checks at once which groups could not have "
        "their addresses here, and tells the leader before it moves one",
    ),
}


def understood(request: Any) -> tuple[str, dict[str, Any]]:
    """The operation's name, and its words with their defaults. Raises BadRequest."""
    if not isinstance(request, dict):
        raise BadRequest("not a JSON object")
    name = value_of("op", TEXT, request)
    operation = OPERATIONS.get(name)
    if operation is None:
        name = shorten(name, 80)
        raise BadRequest(
            f"unknown op {name!r}", "one of " + ", ".join(sorted(OPERATIONS)), code=UNKNOWN_OP, fields={"op": name}
        )
    return name, {key: value_of(key, word, request) for key, word in operation.words.items()}


def required_right(name: str, words: Mapping[str, Any]) -> str:
    """Return the right that operation `name` needs when it is asked with these words."""
    if name != "request":
        return OPERATIONS[name].right
    if words["request"] == EXPLAIN_REQUEST:
        return READ
    return MANAGE if words["request"] in GROUP_REQUESTS + CLUSTER_REQUESTS else CONFIGURE


def value_of(key: str, word: Word, request: Mapping[str, Any]) -> Any:
    """Raises BadRequest."""
    value = request.get(key)
    if value is None and word.default is not NEEDED:
        return word.default
    fits, wanted = _KINDS[word.kind]
    if not fits(value):
        raise BadRequest(f"{key} is missing or no {wanted}")
    if word.allowed and value not in word.allowed:
        raise BadRequest(f"{key} is one of {', '.join(word.allowed)}")
    return value


def _is_whole_text(value: Any) -> bool:
    """JSON can escape half a character, which no file can hold."""
    return isinstance(value, str) and value.encode(errors="ignore").decode() == value


_KINDS: dict[str, tuple[Callable[[Any], bool], str]] = {
    "text": (lambda value: isinstance(value, str), "text"),
    "number": (lambda value: type(value) is int, "number"),
    "real": (lambda value: type(value) in (int, float) and abs(value) < 1e18, "number"),
    "list": (lambda value: isinstance(value, list) and all(map(_is_whole_text, value)), "list of texts"),
    "flag": (lambda value: type(value) is bool, "true or false"),
    "texts": (
        lambda value: isinstance(value, dict) and all(map(_is_whole_text, value.values())),
        "mapping of names to texts",
    ),
}
