"""Access control: which operations a user may request, and how much of each reply the user sees. Does no I/O.

Rights come from RBAC authorisations, which on Linux are Unix groups. The administrator of single groups is denied
everything that neither this module nor `by_group` in the table of operations allows. Each request is checked against
these rules in daemon/_clients/authorisation.py.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from sundog import platforms
from sundog.control import zone_view
from sundog.control.operation_table import (
    CLUSTER_REQUESTS,
    CONFIGURE,
    MANAGE,
    OPERATIONS,
    READ,
    ROOT,
    BadRequest,
    required_right,
)
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.part_records import predates_parts
from sundog.text import clean, read_user

AUTHORISATIONS = {
    READ: "solaris.sundog.read",
    MANAGE: "solaris.smf.manage.sundog",
    CONFIGURE: "solaris.sundog.configure",
}
#: The rights to a whole cluster. Each includes those before it.
LEVELS = ("", READ, MANAGE, CONFIGURE)
ZONE_ADMINISTRATION = "solaris.zone.manage"
#: `sundog allow` grants this one instead. zonecfg copies each `solaris.zone.*/ZONE` into the zone's configuration,
#: which then counts as edited, and revokes it at a `delete` (libzonecfg.c, zonecfg_update_userauths).
ZONE_DELEGATION = "solaris.sundog.zone"
#: The console's account. Besides root, only this account may send requests on behalf of another user.
CONSOLE_USER = "sundogui"
MAX_NAME_LENGTH = 200
#: The administrator of a zone may request these for the zone's group.
#: daemon/_clients/authorisation.py checks the resource.
_ZONE_OPERATIONS = ("resource-restart", "preview-restart", "resource-switch", "preview-switch", "freeze")
#: These tell only about the zone in their field `zone`, so its administrator may request them.
_OWN_ZONE_OPERATIONS = ("zone-usage", "zone-administrators", "zone-incidents")
#: The problems that concern every user, and name no group or zone.
_PUBLIC_PROBLEMS = (
    "no-quorum",
    "leader-election",
    "cluster-stopped",
    "node-down",
    "manager-down",
    "manager-unreadable",
    "manager-output-unknown",
)
_PUBLIC_STATUS_KEYS = ("timeouts", "cluster", "node", "leader", "version", "config_version", "waits", "lease_s", "mode")

#: The effects of a request on other groups.
_STOPS = "stops"
_MOVES = "moves"
_HOLDS_BACK = "holds back"
#: The rules through which each effect spreads.
_SPREADING_RULES = {_STOPS: ("before",), _MOVES: ("together",), _HOLDS_BACK: ("before", "together")}


class Denied(SundogError):
    """The caller does not have the required right."""

    code = "denied"


class Rights(NamedTuple):
    """A user's rights. Each flag includes the flags before it.

    The user may see and manage `groups` without any flag. `zones` has the group and the name of each zone that the user
    administers in another group, and `parts` those of each resource and monitor that the user sees there.
    `part_times` has, by group and part, the time from which the user sees its history. Only a coordinator knows it.
    """

    read: bool = False
    manage: bool = False
    configure: bool = False
    root: bool = False
    groups: frozenset[str] = frozenset()
    zones: frozenset[tuple[str, str]] = frozenset()
    parts: frozenset[tuple[str, str]] = frozenset()
    part_times: Mapping[str, Mapping[str, str]] = {}

    @property
    def has_any(self) -> bool:
        return self.read or bool(self.groups or self.zones)

    def plain(self) -> Answer:
        plain: Answer = {READ: self.read, MANAGE: self.manage, CONFIGURE: self.configure, "groups": sorted(self.groups)}
        for key, pairs in (("zones", self.zones), ("parts", self.parts)):
            for group, name in sorted(pairs):
                plain.setdefault(key, {}).setdefault(group, []).append(name)
        return plain

    @classmethod
    def from_plain(cls, data: Mapping[str, Any]) -> "Rights":
        zones, parts = (
            frozenset((group, name) for group, names in data.get(key, {}).items() for name in names)
            for key in ("zones", "parts")
        )
        return cls(data[READ], data[MANAGE], data[CONFIGURE], False, frozenset(data["groups"]), zones, parts)

    @property
    def parts_by_group(self) -> dict[str, frozenset[str]]:
        """The parts that the user sees of each group in which the user administers only zones."""
        return {group: frozenset(name for of, name in self.parts if of == group) for group, _ in self.zones}

    @classmethod
    def from_level(cls, level: str, groups: Iterable[str] = ()) -> "Rights":
        """Return the rights of one of `LEVELS`, together with the rights to these groups."""
        rank = LEVELS.index(level)
        return cls(rank >= 1, rank >= 2, rank >= 3, False, frozenset(groups))

    @property
    def level(self) -> str:
        """The highest right to the whole cluster, or "" if there is none."""
        return LEVELS[self.read + self.manage + self.configure]


ALL_RIGHTS = Rights(True, True, True, True)


def group_authorisations(group: str) -> list[str]:
    """Return the authorisations that each let a user manage the group, with `sundog` or with svcadm."""
    manage = AUTHORISATIONS[MANAGE]
    return [manage, AUTHORISATIONS[CONFIGURE], f"{manage}/{group}"]


def list_zone_authorisations(zone: str) -> list[str]:
    """Return the authorisations that each make a user the administrator of the zone."""
    return [f"{ZONE_DELEGATION}/{zone}", f"{ZONE_ADMINISTRATION}/{zone}"]


def has_authorisation(held: Iterable[str], required: str) -> bool:
    """Return whether one of the user's authorisations covers the required one.

    The name is tried with and without its `/OBJECT`, as svc.configd does for svcadm
    (resource/_callers/smf_instances.py).
    """
    return any(_matches(pattern, name) for pattern in held for name in (required, required.partition("/")[0]))


def _matches(pattern: str, name: str) -> bool:
    """Return whether the pattern matches the name, as `_auth_match` of libsecdb does.

    Only a final `*` is a wildcard. It matches any rest of the name, except an authorisation to grant.
    """
    return (
        pattern == name
        or pattern.endswith("*")
        and name.startswith(pattern[:-1])
        and not name.rpartition(".")[2].startswith("grant")
    )


def derive_rights(held: Sequence[str], zones: Mapping[str, Sequence[str]]) -> Rights:
    """Derive a user's rights from the authorisations in `held`. `zones` maps every group to the names of its zones."""
    configure = has_authorisation(held, AUTHORISATIONS[CONFIGURE])
    if configure or has_authorisation(held, AUTHORISATIONS[MANAGE]):
        return Rights(True, True, configure)
    groups = frozenset(
        group
        for group in zones
        if any(has_authorisation(held, authorisation) for authorisation in group_authorisations(group))
    )
    own_zones = frozenset(
        (group, zone)
        for group in zones.keys() - groups
        for zone in zones[group]
        if any(has_authorisation(held, authorisation) for authorisation in list_zone_authorisations(zone))
    )
    return Rights(has_authorisation(held, AUTHORISATIONS[READ]), groups=groups, zones=own_zones)


def _list_zone_groups(rights: Rights) -> frozenset[str]:
    return frozenset(group for group, _ in rights.zones)


def _list_visible_groups(rights: Rights, name: str) -> frozenset[str]:
    """Return the groups that appear in the reply to a cluster-wide operation."""
    return rights.groups | _list_zone_groups(rights) if name in zone_view.CLUSTER_VIEWS else rights.groups


def _list_requested_groups(fields: Mapping[str, Any]) -> set[str]:
    names = [fields.get("group", ""), *fields.get("groups", "").split(",")]
    return {name.strip() for name in names} - {""}


def check_permission(user: str, rights: Rights, name: str, fields: Mapping[str, Any]) -> None:
    """Raise `Denied` unless the user may request the operation with these fields."""
    right = required_right(name, fields)
    group = fields.get("group", "") if OPERATIONS[name].by_group else ""
    if name == "request" and fields["request"] in CLUSTER_REQUESTS:
        group = ""
    # With a node, `maintain` drains that node, whatever group it names.
    if right not in (READ, MANAGE) or name == "maintain" and fields["node"]:
        group = ""
    if getattr(rights, right) or name == "rights" or group in rights.groups:
        return
    if rights.has_any and name in _CLUSTER_OPERATIONS:
        # An empty reply about another group would read as if nothing had happened there.
        hidden = sorted(_list_requested_groups(fields) - _list_visible_groups(rights, name))
        if not hidden:
            return
        fields = {**fields, "group": hidden[0]}
    if (name in _ZONE_OPERATIONS or name in zone_view.GROUP_VIEWS) and group in _list_zone_groups(rights):
        return
    if name in _OWN_ZONE_OPERATIONS and (group, fields["zone"]) in rights.zones:
        return
    action = clean(" ".join(filter(None, (fields.get("request") or name, fields.get("group")))), 200)
    if name == "site-plan":
        # The plan is the first step of a switchover or takeover, for which the right to read would not be enough.
        right = CONFIGURE if fields.get("request") == "takeover" else required_right("site-switchover", fields)
    if right == ROOT:
        raise Denied(msg("{user} may not ask for '{action}'", user=user, action=action), msg("run it as root"))
    name_right = platforms.current().accounts.name_right
    if group and right == MANAGE:
        required = name_right(f"{AUTHORISATIONS[right]}/{clean(group, 64)}")
        raise Denied(
            msg(
                "{user} may not ask for '{action}', which requires {required}",
                user=user,
                action=action,
                required=required,
            ),
            msg("to grant the right, run as root: sundog allow {user} {group}", user=user, group=clean(group, 64)),
        )
    raise Denied(
        msg(
            "{user} may not ask for '{action}', which requires {required}",
            user=user,
            action=action,
            required=name_right(AUTHORISATIONS[right]),
        ),
        msg("to grant the right, run as root: sundog allow {user} --{right}", user=user, right=right),
    )


def check_affected_groups(user: str, rights: Rights, fields: Mapping[str, Any], groups: Mapping[str, Any]) -> None:
    """Raise `Denied` if the request would also stop, move or hold back groups that the user may not manage."""
    request = fields["request"]
    effect = classify_request(fields)
    if not effect:
        return
    refusal = {
        _STOPS: msg("{user} may not ask for '{request} {group}', which also stops {others}"),
        _MOVES: msg("{user} may not ask for '{request} {group}', which also moves {others}"),
        _HOLDS_BACK: msg("{user} may not ask for '{request} {group}', which also holds back {others}"),
    }[effect]
    others = sorted(set(list_affected_groups(fields["group"], effect, groups)) - rights.groups)
    if others:
        raise Denied(
            refusal.format(user=user, request=request, group=_name_subject(fields), others=", ".join(others)),
            msg("to grant the right, run as root: sundog allow {user} {others}", user=user, others=" ".join(others)),
        )


def classify_request(fields: Mapping[str, Any]) -> str:
    """Return the request's effect on other groups, or "" if it has none."""
    request = fields["request"]
    if request in ("offline", "restart", "stop"):
        return _STOPS
    if request == "move" or request == "online" and fields["node"]:
        return _MOVES
    return _HOLDS_BACK if request == "suspend" else ""


def list_affected_groups(group: str, effect: str, groups: Mapping[str, Any]) -> list[str]:
    """Return the group, if it exists, and all groups to which the effect spreads."""
    rules = _SPREADING_RULES[effect]
    affected = [group] if group in groups else []
    for name in affected:
        tied = (*groups[name].pool_users, groups[name].pool_group if "together" in rules else "")
        affected += [other for other in tied if other and other not in affected]
        for rule in rules:
            affected += [other for other in getattr(groups[name].rules, rule) if other not in affected]
    return affected


def _name_subject(fields: Mapping[str, Any]) -> str:
    """Return GROUP, or GROUP.NAME for a request that concerns one resource or monitor."""
    return ".".join(filter(None, (fields["group"], fields.get("name"))))


def check_group_suspension(user: str, fields: Mapping[str, Any], author: str | None) -> None:
    """Raise `Denied` unless the administrator of a single group may begin, end or override a suspension.

    `author` is the `by` of the present suspension, if there is one. An operator's suspension may protect work on the
    hosts, and a suspension without an end could block a drain for ever.
    """
    action = f"{fields['request']} {_name_subject(fields)}"
    if author is not None and read_user(author) != user:
        raise Denied(
            msg(
                "{user} may not ask for '{action}', because of a suspension by another user: {other_user}",
                user=user,
                action=action,
                other_user=author,
            ),
            msg("ask that user or an operator to end the suspension"),
        )
    if fields["request"] == "suspend" and not fields["for_s"]:
        raise Denied(
            msg("{user} may not ask for '{action}' without an end", user=user, action=action),
            msg("give the period of the suspension"),
        )


def check_bounds(rights: Rights, fields: Mapping[str, Any]) -> None:
    """Raise `BadRequest` if a user other than root sent a value that a frame or the ledger should not have to carry."""
    for key, value in () if rights.root else fields.items():
        if (
            isinstance(value, str)
            and key in ("request", "group", "node")
            and (len(value) > MAX_NAME_LENGTH or not value.isprintable())
        ):
            raise BadRequest(
                msg(
                    "{key} is longer than {max_name_length} characters, or contains an unprintable character",
                    key=key,
                    max_name_length=MAX_NAME_LENGTH,
                )
            )
        if isinstance(value, (int, float)) and not 0 <= value < 2**31:
            raise BadRequest(msg("{key} is negative or too large", key=key))


def filter_reply(rights: Rights, name: str, reply: Answer, group: str = "") -> Answer | None:
    """Return the part of a reply line that these rights may see, or None if they may see none of it.

    `group` is the field of the request.
    """
    if rights.read or reply.get("ok") is False:
        return reply
    if name == "log" and "entry" in reply and predates_parts(reply["entry"], rights.part_times):
        return None
    zones = rights.parts_by_group
    if name in zone_view.GROUP_VIEWS and group in zones:
        return zone_view.GROUP_VIEWS[name](reply, zones[group], rights.part_times.get(group, {}))
    if name in _STATUS_FILTERS:
        return _STATUS_FILTERS[name](reply, rights)
    if name not in _GROUP_FILTERS:
        return reply
    filtered = _GROUP_FILTERS[name](reply, _list_visible_groups(rights, name))
    if filtered is None or not zones or name not in zone_view.CLUSTER_VIEWS:
        return filtered
    return zone_view.CLUSTER_VIEWS[name](filtered, zones)


def filter_status(rights: Rights, status: Answer) -> Answer:
    """Return the part of the status that these rights may see."""
    if rights.read:
        return status
    groups = rights.groups | _list_zone_groups(rights)
    zones = rights.parts_by_group
    for name in zones.keys() & status["groups"].keys():  # a coordinator of 0.7.0 reports no `parts`
        facts = status["groups"][name].get("zones", {})
        zones[name] |= {resource for resource in facts if (name, facts[resource]["zone"]) in rights.zones}
    status = zone_view.view_status(status, zones, rights.part_times)
    return {
        **{key: status[key] for key in _PUBLIC_STATUS_KEYS if key in status},
        "nodes": {
            name: {
                "state": node["state"],
                "since_s": node.get("since_s"),
                "links": {},
                **({"site": node["site"]} if "site" in node else {}),
            }
            for name, node in status["nodes"].items()
        },
        "groups": {name: group for name, group in status["groups"].items() if name in groups},
        "maintenance": [
            _hide_outside_reason(entry, rights)
            for entry in status.get("maintenance", ())
            if (entry["group"] in ("", *groups) if "factor" in entry else _concerns_user(entry, groups, zones))
        ],
        "layout_failures": [entry for entry in status["layout_failures"] if entry["group"] in groups],
        **_filter_health(status, groups, bool(zones)),
        **{key: status[key] for key in ("manager", "unsupported", "platform") if key in status},
        "arbiter": {},
        "host": {},
        "fence": {},
        "counters": {},
    }


def _filter_status_reply(reply: Answer, rights: Rights) -> Answer:
    return {"ok": True, "status": filter_status(rights, reply["status"])}


def _filter_health(status: Answer, groups: frozenset[str], has_zones: bool) -> Answer:
    """Return the cluster's health, with the problems of these groups and those that the status reveals anyway.

    For the administrator of a zone, the health follows from those problems alone.
    """
    visible = [
        problem for problem in status["problems"] if problem["group"] in groups or problem["code"] in _PUBLIC_PROBLEMS
    ]
    causes = {None, *(problem.get("id") for problem in visible)}
    reports = {node: {"age_s": report["age_s"], "daemons": {}} for node, report in status.get("reports", {}).items()}
    return {
        "health": _summarise_health(visible) if has_zones else status["health"],
        "reports": reports,
        "problems": [
            problem if problem.get("caused_by") in causes else {**problem, "caused_by": None} for problem in visible
        ],
    }


def _summarise_health(problems: Sequence[Answer]) -> str:
    if any(problem["severity"] == "critical" for problem in problems):
        return "critical"
    if any(problem["code"] == "cluster-stopped" for problem in problems):
        return "stopped"
    return "degraded" if problems else "ok"


def _concerns_user(entry: Answer, groups: frozenset[str], zones: zone_view.ZoneParts) -> bool:
    """Return whether this maintenance concerns these groups or zones. That of the cluster or of a node always does."""
    scope = entry["scope"]
    if scope["group"] in zones:
        return scope["name"] in ("", *zones[scope["group"]])
    return scope["group"] in groups if scope["group"] else not scope["name"]


def _hide_outside_reason(entry: Answer, rights: Rights) -> Answer:
    """The reason for maintenance of more than a user's zones and groups may name a neighbour of the zone."""
    scope = entry["scope"]
    is_own = bool(scope["name"]) or scope["group"] in rights.groups
    return entry if is_own or not rights.zones else {**entry, "reason": zone_view.OUTSIDE_WORK}


def _filter_log_line(reply: Answer, groups: frozenset[str]) -> Answer | None:
    return reply if "entry" not in reply or reply["entry"].get("group") in groups else None


def _filter_standbys(reply: Answer, groups: frozenset[str]) -> Answer:
    return {"ok": True, "alone": {name: reason for name, reason in reply["alone"].items() if name in groups}}


def _filter_node_statuses(reply: Answer, rights: Rights) -> Answer:
    return {**reply, "statuses": {node: filter_status(rights, status) for node, status in reply["statuses"].items()}}


def _filter_clusterpro_names(reply: Answer, groups: frozenset[str]) -> Answer:
    return {
        **reply,
        **{key: [row for row in reply[key] if row["group"] in groups] for key in ("groups", "resources", "monitors")},
        "servers": [{**row, "addresses": [], "settings": {}} for row in reply["servers"]],
        "heartbeats": [],
        "remote_clusters": {},
    }


def _filter_incidents(reply: Answer, groups: frozenset[str]) -> Answer:
    """Return the incidents that name only these groups. The handler cuts other groups out before it renders them."""

    def is_visible(incident: Answer) -> bool:
        named = {row["group"] for row in (*incident["groups"], incident["finding"]) if row}
        return bool(named) and named <= groups

    since = reply.get("incomplete_since")
    skipped = reply["skipped"][:1] if since else []  # The sentence about the gap comes first, and names no file.
    incidents = list(filter(is_visible, reply["incidents"]))
    return {"ok": True, "incidents": incidents, "skipped": skipped, "incomplete_since": since}


def _make_row_filter(key: str, *kept: str) -> Callable[[Answer, frozenset[str]], Answer]:
    return lambda reply, groups: {
        "ok": True,
        key: [row for row in reply[key] if row.get("group") in groups],
        **{name: reply[name] for name in kept if name in reply},
    }


_STATUS_FILTERS = {
    "status": _filter_status_reply,
    "watch": _filter_status_reply,
    "node-statuses": _filter_node_statuses,
}
_GROUP_FILTERS: dict[str, Callable[[Answer, frozenset[str]], Answer | None]] = {
    "log": _filter_log_line,
    "clusterpro-names": _filter_clusterpro_names,
    "standbys": _filter_standbys,
    "availability": _make_row_filter("groups", "until", "skipped", "incomplete_since"),
    "incidents": _filter_incidents,
    "journal": _make_row_filter("entries", "missing", "hosts", "truncated", "cursors"),
    "monitors": _make_row_filter("monitors", "unreached"),
    "replicas": _make_row_filter("replicas", "unreached"),
    "resources": _make_row_filter("resources", "unreached"),
}
#: The cluster-wide operations that the administrator of a group or zone may request. Their replies are filtered.
_CLUSTER_OPERATIONS = frozenset({*_STATUS_FILTERS, *_GROUP_FILTERS})
