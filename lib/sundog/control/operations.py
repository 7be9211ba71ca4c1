"""Every operation of the control socket, once: its words, who asks, the right that it takes, what comes back.

The coordinator's server checks requests by this table, and docs/reference/control.md is written from it.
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
    answer: str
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
        '`"epoch": N, "force": bool, "why": TEXT`, or a refusal. With `"withheld": true` the instance '
        "is to stay disabled",
    ),
    "dependents": Operation(
        METHOD,
        ROOT,
        {"fmri": TEXT, "group": TEXT},
        '`"running": [RESOURCE]`: what needs this storage and has to stop first. The coordinator '
        "stops it, and the stop method asks again",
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
        '`"again": false` if a method that has failed is not to be tried again. `refused`: the start had no permit and '
        'has begun nothing; `known`: what was started, `"pool tank"` and its GUID',
    ),
    "rights": Operation(
        COMMAND,
        READ,
        {},
        '`"user": NAME, "rights": {"read", "manage", "configure", "groups"}` of the caller; everybody may ask',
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
        '`"user": NAME, "hosts": {NODE: {"rights": {…}, "error"}}, "changed": bool` afterwards. `rights`: read, '
        "manage, configure",
    ),
    "secrets": Operation(
        COMMAND,
        READ,
        {},
        ('`"secrets": [{"name", "file", "in_use", "time", "by", "hosts": {NODE: STATE}}], "unreached": {NODE: TEXT}`'),
    ),
    "secret-set": Operation(
        COMMAND,
        CONFIGURE,
        {"name": TEXT, "value": TEXT, "dry_run": Word("flag", False), "by": ABSENT},
        '`"name", "file", "hosts": {NODE: {"error", "up"}}, "changed": bool`',
    ),
    "secret-remove": Operation(
        COMMAND,
        CONFIGURE,
        {"name": TEXT, "force": Word("flag", False), "dry_run": Word("flag", False), "by": ABSENT},
        "as `secret-set`",
    ),
    "secret-offer": Operation(
        COMMAND,
        ROOT,
        {"versions": TEXT},
        '`"wanted": [NAME], "states"`. Another node offers its versions of the secrets',
    ),
    "secret-store": Operation(
        COMMAND, ROOT, {"updates": TEXT, "node": TEXT}, "nothing. Another node sends the secrets that this one wants"
    ),
    "backup-written": Operation(COMMAND, ROOT, {"file": TEXT, "by": ABSENT}, "nothing. It is written to the journal"),
    "accept-restored": Operation(
        COMMAND, ROOT, {"group": TEXT}, '`"changed": bool`. Another node passes `accept` on, for pools after a restore'
    ),
    "outages": Operation(
        COMMAND,
        READ,
        {"here": Word("flag", False)},
        '`"outages": {WINDOW: {GROUP: {"failovers", "planned_s", "unplanned_s"}}}`, for `1d` and `30d`',
    ),
    "status": Operation(
        COMMAND,
        READ,
        {},
        '`"status": {…}`, with [health](health.md#json). '
        "A group has `ill` and [`cause`](causes.md). "
        '`layout_failures` is `[{"node", "group", "cause"}]`: '
        "hosts that cannot set up a group, or with a null `group` "
        'the configuration. A group with a stale device has `"stale_pools": [{"pool", "since", '
        '"since_s", "loss_accepted"}]`. A row of `maintenance` has `"scope": {"node", "group", '
        '"name"}`, all empty for the cluster',
    ),
    "watch": Operation(COMMAND, READ, {}, '`"status": {…}`, now and at every change', follows=True),
    "explain": Operation(
        COMMAND,
        READ,
        {"group": TEXT},
        '`"explain": {…}`, as the leader sees it; `seen_by` is null when none answers',
        by_group=True,
    ),
    "instances": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "here": Word("flag", False)},
        (
            '`"instances": {NODE: {"resources", "ill", "explanation"}}, "missing": {NODE: TEXT}`: the states in each '
            "host's SMF, and what `svcs -x` says of those that are not disabled"
        ),
        by_group=True,
    ),
    "resources": Operation(
        COMMAND,
        READ,
        {"group": ABSENT},
        (
            '`"resources": [{"group", "resource", "type", "needs", "node", "state", "health", "said", "suspended"}], '
            '"unreached": {NODE: TEXT}`, as the owner of each group sees them'
        ),
        by_group=True,
    ),
    "resource-restart": Operation(
        COMMAND,
        MANAGE,
        {"group": TEXT, "resource": TEXT, "wait_s": Word("number", 0), "here": Word("flag", False), "by": ABSENT},
        '`"node", "resources": [NAME], "result", "reason"`: restarts it and its dependents on the owner. `result` is '
        "done, failed, or running if `wait_s` (a day at most) has passed",
        by_group=True,
    ),
    "quorum": Operation(
        COMMAND,
        READ,
        {},
        '`"quorum": {…}`: voters, lives, who answered the leader when. A voter '
        'has `"answers": true` if its vote counts now',
    ),
    "quorum-force": Operation(
        COMMAND,
        CONFIGURE,
        {"dry_run": Word("flag", False), "lost": Word("list", None), "by": ABSENT},
        '`"force": {…}, "changed": bool`, as `sundog quorum force --json`; or `"wait_s": N`: ask again, the nodes '
        "still listen. If `lost` is given, it is refused unless exactly these nodes are lost",
    ),
    "quorum-survivor": Operation(
        COMMAND, ROOT, {}, '`"survivor": BASE64`: what this node knows, for the node that forces quorum'
    ),
    "links": Operation(
        COMMAND,
        READ,
        {},
        '`"links": {"leader", "node", "links": [{"from", "to", "link", "state", "for_s"}]}`: who hears whom on what',
    ),
    "standbys": Operation(
        COMMAND,
        READ,
        {},
        '`"alone": {GROUP: TEXT}`: groups that run and that no other of their '
        "nodes could take, as the leader sees it, and why",
    ),
    "simulate": Operation(
        COMMAND,
        READ,
        {"fail": ABSENT},
        '`"simulate": {"failed", "quorum", "nodes", "groups", "homeless", "notes"}`: where groups '
        "would go. `fail`: hosts, links, vote holders or HOST:LINK, with commas",
    ),
    "balance": Operation(
        COMMAND,
        READ,
        {},
        '`"balance": {"moves": [{"group", "with", "from", "to", "why"}], "before", '
        '"after"}`: the moves that would even out the load; none is carried out',
    ),
    "log": Operation(
        COMMAND,
        READ,
        {"lines": Word("number", 100), "follow": Word("flag", False)},
        '`"entry": {…}`, a line each, at last one with `ok`',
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
        '`"entries": [{…, "host"}]` of all hosts by time, 10000 at most; `"missing": {NODE: TEXT}`. Names are '
        "separated by commas. A follower sends back the `cursors` of the last answer, and gets what is new; `after` is "
        "a `since` for each host that has no cursor. `clock` is for coordinators",
        by_group=True,
    ),
    "incidents": Operation(
        COMMAND,
        READ,
        {"lines": Word("number", 20), "id": ABSENT, "group": ABSENT, "planned": Word("flag", False)},
        '`"incidents": [{…}]`, the oldest first, with planned work if `planned`; `"skipped": [TEXT]`, for each '
        "damaged file",
    ),
    "history-records": Operation(
        COMMAND,
        ROOT,
        {"buckets": Word("list", ()), "start": Word("number", 0), "digest": ABSENT},
        '`"records": [TEXT], "more": bool, "digests", "clock", "time_of_day"`. Another node compares its history '
        "with this one",
    ),
    "history-fetch": Operation(
        COMMAND, ROOT, {"node": ABSENT}, "nothing, when this node has fetched the history of `node`, or of the leader"
    ),
    "timeline": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "moves": Word("number", 10), "here": Word("flag", False)},
        '`"moves": [{…}]`, the oldest first; `"missing": {NODE: TEXT}`; `"skipped": [TEXT]`',
        by_group=True,
    ),
    "alerts": Operation(
        COMMAND,
        READ,
        {"here": Word("flag", False), "fresh": Word("flag", False)},
        '`"alerts": [{"alert", "type", "when", "groups", "waiting", "held", "trouble", "ping_s", '
        '"keys"}]`, of all hosts; `held` of those that wait are repetitions. `"senders": {NODE: '
        "STATE}` has the state of each alertd; `fresh` waits up to 15 s for its next report",
    ),
    "alert-test": Operation(
        COMMAND,
        MANAGE,
        {"alert": ABSENT, "by": ABSENT},
        '`"alerts": [{"alert", "type", "ok", "error", "hint"}], "warnings": [TEXT]`, within two '
        "minutes. An alert is not `ok` if no node has a working alertd",
    ),
    "alert-receipts": Operation(
        COMMAND,
        ROOT,
        {"nodes": Word("list", ()), "keys": Word("list", ())},
        '`"receipts": {NODE: {INCIDENT: {…}}}, "reports": {NODE: {…}}`: what those nodes, or '
        "this one, have sent, and how their alertd is",
    ),
    "alert-report": Operation(
        MONITOR, ROOT, {"report": TEXT}, "nothing. The process that sends alerts reports its state, as JSON"
    ),
    "events": Operation(
        COMMAND,
        READ,
        {"lines": Word("number", 20), "id": ABSENT},
        '`"events": [{"direction", "link", "event", "id", "group", "time", "state", "text"}]` of cluster links',
    ),
    "event-send": Operation(
        COMMAND,
        MANAGE,
        {"link": TEXT, "event": TEXT, "id": ABSENT, "by": ABSENT},
        '`"id": TEXT, "changed": bool`, when the event is queued',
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
        '`"result"` or `"record"`: what coordinators ask of each other about an event',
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
        '`"text": TEXT`, as it is in the journal of this node now',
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
        '`"text": TEXT`; for `accept` also `"changed": bool`. `explain` changes nothing and needs only the right to '
        "read; its text has a line `NODE VERDICT` for each node of the group, from the leader",
        by_group=True,
    ),
    "accept-loss": Operation(
        COMMAND,
        CONFIGURE,
        {"group": TEXT, "node": ABSENT, "dry_run": Word("flag", False), "by": ABSENT},
        '`"node", "stale": [{"pool", "devices", "last_written"}]`: the group starts there on these stale devices. If '
        "`stale` is empty there is no loss to accept, and nothing is changed",
    ),
    "stale-devices": Operation(
        COMMAND, ROOT, {"group": TEXT}, '`"stale", "usable"`: what coordinators ask of each other for `accept-loss`'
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
        '`"text": TEXT`. Of the node, which is drained, or the group, or the cluster; `for_s` 0: until it is resumed',
    ),
    "stretch": Operation(
        COMMAND,
        MANAGE,
        {"factor": Word("real"), "for_s": Word("number", 0), "group": ABSENT, "reason": ABSENT, "by": ABSENT},
        '`"text": TEXT`. Time-outs of the group, or all, are so many times as long; factor 1 ends that',
    ),
    "apply": Operation(
        COMMAND,
        CONFIGURE,
        {"source": TEXT, "files": TEXTS, **_APPLYING, "rollback": Word("flag", False)},
        (
            '`"text": TEXT, "version": N, "failed": {GROUP: TEXT}`. Refused unless `base_version` is in force. `stop`: '
            "restart the groups that need it; `check`: ask every host first. With `leaving` in the answer, a "
            "node is not "
            "empty yet: ask again. `layout_failures` is as in the status. `rollback`: [undo a failed change]"
            "(../changes.md#automatic-rollback)"
        ),
    ),
    "node-replace": Operation(
        COMMAND,
        CONFIGURE,
        {"node": TEXT, "dry_run": Word("flag", False), "by": ABSENT, "comment": ABSENT},
        '`"text": TEXT, "version": N`. Revokes the vote of a node that is down, so that a reinstalled host can take '
        "its place",
    ),
    "layout": Operation(
        COMMAND,
        CONFIGURE,
        {"version": Word("number")},
        (
            '`"causes": {GROUP: TEXT}, "run": TEXT`, when this host has set up the SMF instances of that '
            "configuration or "
            "failed to. For the node that applies it"
        ),
    ),
    "layout-report": Operation(
        COMMAND,
        ROOT,
        {"node": TEXT, "run": TEXT, "causes": TEXTS},
        "nothing. Another node reports its `layout_failures`",
    ),
    "health-exchange": Operation(
        COMMAND,
        ROOT,
        {"node": TEXT, "message": TEXT},
        '`"message": TEXT`. Another node sends its health report, and gets this one\'s',
    ),
    "rollback": Operation(
        COMMAND,
        CONFIGURE,
        {"version": Word("number", 0), **_APPLYING},
        'as `apply`, and `"restored": N`; `version` 0: the previous one',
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
        '`"diff": {…}`, as `sundog diff --json`, for the texts or a kept `version`',
    ),
    "check": Operation(
        COMMAND,
        CONFIGURE,
        {"source": TEXT, "files": TEXTS},
        '`"check": {"checked", "errors", "warnings"}`: could this host run what is new in it?',
    ),
    "check-host": Operation(
        COMMAND,
        CONFIGURE,
        {"node": ABSENT},
        '`"lacks": [TEXT], "warnings": [TEXT], "text": TEXT`: `sundog check --here` on that node',
    ),
    "collect": Operation(
        COMMAND,
        CONFIGURE,
        {"node": ABSENT, "anonymous": Word("flag", False), "by": ABSENT},
        '`"file": NAME, "content": BASE64, "missing": {PART: TEXT}`: `sundog collect` on that node',
    ),
    "export": Operation(
        COMMAND,
        CONFIGURE,
        {"version": Word("number", 0), "here": Word("flag", False)},
        '`"version": N, "source": TEXT, "files": {NAME: TEXT}`; `version` 0: the one in force',
    ),
    "versions": Operation(
        COMMAND,
        READ,
        {"here": Word("flag", False), "previous": Word("flag", False)},
        (
            '`"version": N, "here": N, "versions": [{"version", "time", "change", "author", "comment", "digest", '
            '"original", "undoes"}]`; `here` is null until this host has that version. `original`: the entry was '
            "written "
            "by the node that applied it. `undoes`: the failed version that it rolled back automatically, or 0. "
            'With `previous` also `"previous": N`, the version that a rollback restores'
        ),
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
        "nothing. The node that applied a version reports its entry for `versions`",
    ),
    "preview": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "request": Word(default="move", allowed=("move", "online", "offline")), "node": ABSENT},
        '`"preview": {…}`: what would stop and start, how long by experience, what could hold it up',
        by_group=True,
    ),
    "preview-drain": Operation(COMMAND, READ, {"node": TEXT}, '`"previews": [{…}]`: of its groups, in order'),
    "check-strays": Operation(
        COMMAND,
        ROOT,
        {"group": ABSENT},
        (
            '`"strays": [GROUP], "complete": bool, "failed": [GROUP.RESOURCE]`: checks now what is active '
            "on this host without a permit. For the node "
            "that resumes"
        ),
    ),
    "probe-facts": Operation(
        COMMAND,
        ROOT,
        {"group": TEXT, "probe": TEXT, "facts": Word("list", ()), "run": Word("flag", False)},
        '`"facts": [TEXT], "online": bool`: a standby compares a probe command with the owner',
    ),
    "obstacles": Operation(
        COMMAND,
        READ,
        {"group": TEXT, "resources": Word("list", ())},
        '`"obstacles": [TEXT]`: who would hold up its stop here, or that of these resources',
    ),
    "preflight": Operation(
        COMMAND,
        MANAGE,
        {"groups": Word("list", ()), "node": ABSENT, "here": Word("flag", False)},
        '`"preflight": [{"group", "node", "state", "problems"}]`',
    ),
    "rehearse": Operation(
        COMMAND,
        MANAGE,
        {"faults": Word("number", 200)},
        '`"rehearsal": {…}`, as `sundog rehearse --json`; it stops after 50 s',
    ),
    "fence": Operation(
        COMMAND,
        CONFIGURE,
        {"request": Word(allowed=("fence", "fence-forced", "fence-confirm")), "node": TEXT, "by": ABSENT},
        '`"text": TEXT`; meant is the boot that this node\'s ledger knows',
    ),
    "fence-test": Operation(
        COMMAND,
        CONFIGURE,
        {"node": ABSENT, "by": ABSENT},
        '`"fence": {NODE: [{"device", "type", "state", "error", "tested"}]}`, when all have answered or timed out',
    ),
    "watched": Operation(
        MONITOR,
        ROOT,
        {},
        (
            '`"watched": {"node", "groups": {G: {"epoch", "run", "resources": {R: {"type", "params": {NAME: TEXT}, '
            '"every_s", "within_s", "needs"}}}}}`, now and at every change, of the groups that are online here'
        ),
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
        "a verdict, already confirmed, is taken; `resource` may be a monitor. `question`: its key, as `watched` gave "
        "it; `unverified`: it is new, and has had no good result; `failing_s`: the seconds since its last good one",
    ),
    "verified-monitors": Operation(
        COMMAND,
        ROOT,
        {"keys": Word("list", ())},
        '`"keys": [TEXT]`. Two nodes exchange which monitors have had a good result',
    ),
    "monitor-alive": Operation(
        MONITOR,
        ROOT,
        {"checked": Word("list", ())},
        "a sign of life, with GROUP.NAME of each check that was completed since the last one",
    ),
    "timings": Operation(
        MONITOR,
        ROOT,
        {"took": TEXTS},
        "by GROUP.MONITOR, the seconds of its last answer and of the day's slowest are taken",
    ),
    "monitors": Operation(
        COMMAND,
        READ,
        {"group": ABSENT, "here": Word("flag", False)},
        (
            '`"monitors": [{"group", "monitor", "type", "resource", "node", "state", "said", "for_s", "frozen", '
            '"within_s", "took_s", "slowest_s"}], "unreached": {NODE: TEXT}`; a host\'s own have the group ""; '
            'a group\'s has `"acts": false` if it is frozen, or a member of `any` or `all`'
        ),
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
        '`"within_s", "step_s", "unreached", "points": [{"time", "node", "count", "took_s", "state"}]`: the slowest '
        "and worst answer of each step",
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
        '`"answers", "first", "slowest_s", "unreached"`; `"present"` and `"proposed"`, each `{"within_s", "tries", '
        '"failures": [{"time", "node", "why", "action"}]}`',
        by_group=True,
    ),
    "monitor-test": Operation(
        COMMAND,
        MANAGE,
        {"group": ABSENT, "monitor": TEXT, "node": ABSENT, "standby": Word("flag", False)},
        '`"node", "state", "said", "warning", "took_s"`, asked once on the node or the owner; `standby`: from the '
        "global zone here",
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
        '`"text": TEXT`; of one resource or monitor',
        by_group=True,
    ),
    "network": Operation(
        MONITOR,
        ROOT,
        {},
        "an address has gone or a link has changed: which groups could not have "
        "their addresses here is looked at now, and told to the leader, before it moves one",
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
