"""Cuts replies down to what the administrator of a zone may see of that zone's group. Does no I/O.

Any sentence about a group may quote a neighbour. A view therefore copies only the fields that it names, and a text only
if the reply attributes it to one of the user's parts. No text is searched for names: a user who can write a text, and
see whether it is hidden, could guess them.
"""

from collections.abc import Callable, Mapping
from typing import Any

from sundog.json_types import Answer
from sundog.messages import msg
from sundog.part_records import is_only_about, is_part_older, view_entry

#: By group, the resources and monitors that belong to the user's zones alone. Other groups are not changed here.
ZoneParts = Mapping[str, frozenset[str]]
#: By group, since when each of those parts has belonged to its zone.
PartTimesByGroup = Mapping[str, Mapping[str, str]]

_PLACEMENT_KEYS = ("state", "owner", "since_s", "since", "earlier", "doing")
_SERVICE_KEYS = ("state", "label", "code", "planned", "since", "since_s", "resumed", "resumed_s", "last_known")
_PROBLEM_KEYS = ("code", "severity", "node", "group", "since", "since_s", "planned", "incident", "alert_after_s", "id")
_STATES_WORST_FIRST = ("failed", "unknown", "interrupted", "stopped", "unverified", "serving")
_NOT_READY = msg("it cannot take the group now")
#: In place of an operator's reason for maintenance of the group, a node or the cluster.
OUTSIDE_WORK = msg("planned work outside this zone")


def _copy(row: Mapping[str, Any], keys: tuple[str, ...]) -> Answer:
    return {key: row[key] for key in keys if key in row}


def _select(rows: Mapping[str, Any], parts: frozenset[str]) -> Answer:
    return {name: row for name, row in rows.items() if name in parts}


def view_status(status: Answer, zones: ZoneParts, part_times: PartTimesByGroup) -> Answer:
    """Return the status with the view of each of these groups. Its health is left to the caller."""
    groups = {
        name: _view_group(group, zones[name], part_times.get(name, {})) if name in zones else group
        for name, group in status["groups"].items()
    }
    failures = [failure for failure in status.get("layout_failures", ()) if failure["group"] not in zones]
    view = {**status, "groups": groups, "layout_failures": failures}
    if "problems" in status:
        problems = (_view_problem(problem, groups, zones) for problem in status["problems"])
        view["problems"] = [problem for problem in problems if problem is not None]
    return view


def _view_group(group: Answer, parts: frozenset[str], part_times: Mapping[str, str]) -> Answer:
    stops = _view_stops(group.get("stopped_resources", {}), parts)
    applications = {
        name: {
            **_copy(application, ("type", "node")),
            "availability": _view_recent_figures(name, application.get("availability"), part_times),
            **_view_service(application, parts, _is_reason_shared(application, group, parts)),
            "resources": [resource for resource in application["resources"] if resource in parts],
        }
        for name, application in _select(group.get("applications", {}), parts).items()
    }
    view = {
        **_view_placement(group, parts),
        **_copy(group, ("epoch", "wanted", "limits_s")),
        **{key: _select(group.get(key, {}), parts) for key in ("watch", "monitors", "resources", "zones")},
        **({"stopped_resources": stops} if stops else {}),
        "ill": "",
        "misplaced": "",
        "failures": [failure for failure in group["failures"] if is_only_about(failure.get("cause", {}), parts)],
        "untrusted_probes": [name for name in group.get("untrusted_probes", ()) if name in parts],
    }
    if applications:
        worst = min(applications.values(), key=lambda service: _STATES_WORST_FIRST.index(service["state"]))
        view.update(applications=applications, service=_copy(worst, (*_SERVICE_KEYS, "reason", "resource")))
    elif "service" in group:
        view["service"] = _view_service(group["service"], parts, _is_reason_shared(group["service"], group, parts))
    state = view.get("service", {}).get("state", "unknown")
    view["serving"] = None if state in ("unverified", "unknown") else state == "serving"
    view["why"] = view.get("service", {}).get("reason", "")
    return view


def _view_recent_figures(name: str, figures: Answer | None, part_times: Mapping[str, str]) -> Answer | None:
    """Figures that may include an earlier zone of that name are left out. The operation `availability` cuts them."""
    return figures if figures and is_part_older(name, figures["since"], part_times) else None


def _view_placement(group: Answer, parts: frozenset[str]) -> Answer:
    cause = group.get("cause", {"code": "none"})
    if not is_only_about(cause, parts):
        cause = {"code": "none"} if group["state"] == "online" else _copy(cause, ("code", "node"))
    return {
        **_copy(group, _PLACEMENT_KEYS),
        "why": "",
        "why_since": None,
        "cause": cause,
        "waits_for_groups": [],
        "strays": [],
    }


def _is_reason_shared(service: Answer, group: Answer, parts: frozenset[str]) -> bool:
    """Return whether a reason that is about one of the parts also tells of others."""
    stop = group.get("stopped_resources", {}).get(service.get("resource"))
    if stop is not None and stop["resource"] not in parts:
        return True
    whole = group.get("service", {})
    return bool(whole.get("applications")) and whole["reason"] == service["reason"]


def _view_service(service: Answer, parts: frozenset[str], is_reason_shared: bool) -> Answer:
    view = _copy(service, (*_SERVICE_KEYS, "only_reports"))
    if service.get("resource") in parts and not is_reason_shared:
        return {**view, "reason": service["reason"], "resource": service["resource"]}
    return {**view, "reason": _describe_outside_reason(service), "resource": ""}


def _describe_outside_reason(service: Answer) -> str:
    if service["state"] == "serving":
        return ""
    if service["state"] in ("unverified", "unknown"):
        return msg("there is no current result of its health checks")
    return OUTSIDE_WORK if service["planned"] else msg("a failure outside this zone")


def _view_stops(stops: Mapping[str, Answer], parts: frozenset[str]) -> Answer:
    """A zone also stops with a neighbour that it needs, and then has the record of that neighbour."""
    outside = msg("it needs a resource outside this zone that is stopped")
    return {
        name: stop if stop["resource"] in parts else {**stop, "resource": name, "by": "-", "reason": outside}
        for name, stop in _select(stops, parts).items()
    }


def _view_problem(problem: Answer, groups: Mapping[str, Answer], zones: ZoneParts) -> Answer | None:
    """Return a problem of the user's parts whole, and one of their group only if it interrupts them."""
    name = problem["group"]
    if name not in zones:
        return problem
    subject = problem["subject"]["name"].rpartition(" ")[2]
    part = problem.get("resource") or subject.partition(f"{name}.")[2]
    if part:
        return problem if part in zones[name] else None
    service = groups.get(name, {}).get("service", {})
    if problem["severity"] != "critical" or service.get("state", "serving") in ("serving", "stopped"):
        return None
    return {
        **_copy(problem, (*_PROBLEM_KEYS, "subject", "caused_by")),
        "message": msg("group {group}: {reason}", group=name, reason=service["reason"]),
        "remedy": msg("if this lasts, ask an operator"),
        "next_step": None,
        "commands": [],
    }


def _view_standbys(standbys: Answer) -> Answer:
    return {"ready": standbys["ready"], "not_ready": dict.fromkeys(standbys["not_ready"], _NOT_READY)}


def _view_explanation(reply: Answer, parts: frozenset[str], part_times: Mapping[str, str]) -> Answer:
    whole = reply["explain"]
    codes = whole.get("verdict_codes", {})
    view = {
        **_view_placement(whole, parts),
        **_copy(whole, ("group", "seen_by", "waits", "verdict_codes")),
        "candidates": [
            row if codes.get(row["node"]) in ("chosen", "fits") else {"node": row["node"], "verdict": _NOT_READY}
            for row in whole["candidates"]
        ],
        "restarts": [row for row in whole.get("restarts", ()) if row["resource"] in parts],
        "stopped_resources": _view_stops(whole.get("stopped_resources", {}), parts),
        "suspensions": [
            row if row["name"] else {**row, "reason": OUTSIDE_WORK}
            for row in whole.get("suspensions", ())
            if row["name"] in ("", *parts)
        ],
    }
    if "standbys" in whole:
        view["standbys"] = _view_standbys(whole["standbys"])
    return {"ok": True, "explain": view}


def _view_instances(reply: Answer, parts: frozenset[str], part_times: Mapping[str, str]) -> Answer:
    instances = {
        node: {
            "resources": _select(row["resources"], parts),
            "ill": _select(row["ill"], parts),
            "explanation": "",
        }
        for node, row in reply["instances"].items()
    }
    return {**reply, "instances": instances}


def _view_method_logs(reply: Answer, parts: frozenset[str], part_times: Mapping[str, str]) -> Answer:
    """Keep the logs of these parts. A host also keeps the log of an earlier resource with the same name."""
    logs = [log for log in reply["logs"] if is_part_older(log["resource"], log.get("logged_at", 0), part_times)]
    return {**reply, "logs": logs}


def _view_resources(reply: Answer, zones: ZoneParts) -> Answer:
    rows = []
    for row in reply["resources"]:
        parts = zones.get(row["group"])
        if parts is None:
            rows.append(row)
        elif row["resource"] in parts:
            view = {key: value for key, value in row.items() if key != "service"}
            view["needs"] = [name for name in row["needs"] if name in parts]
            if "stopped" in row:
                view["stopped"] = _view_stops({row["resource"]: row["stopped"]}, parts)[row["resource"]]
            rows.append(view)
    return {**reply, "resources": rows}


def _view_monitors(reply: Answer, zones: ZoneParts) -> Answer:
    rows = [row for row in reply["monitors"] if row["group"] not in zones or row["monitor"] in zones[row["group"]]]
    return {**reply, "monitors": rows}


def _view_availability(reply: Answer, zones: ZoneParts) -> Answer:
    rows = []
    for row in reply["groups"]:
        if row["group"] in zones:
            row = {**row, "standbys": row["standbys"] and _view_standbys(row["standbys"])}
        if row["group"] in zones and "applications" in row:
            own = _select(row["applications"], zones[row["group"]])
            if not own:
                continue
            worst = max(own.values(), key=lambda figures: figures["planned_s"] + figures["unplanned_s"])
            row = {**worst, **_copy(row, ("group", "standbys")), "applications": own}
        rows.append(row)
    return {**reply, "groups": rows}


def _view_groups_without_standby(reply: Answer, zones: ZoneParts) -> Answer:
    text = msg("no other node can take it now")
    return {**reply, "alone": {name: text if name in zones else reason for name, reason in reply["alone"].items()}}


def _view_log_line(reply: Answer, zones: ZoneParts) -> Answer | None:
    if "entry" not in reply:
        return reply
    entry = view_entry(reply["entry"], zones)
    return None if entry is None else {"entry": entry}


def _view_journal(reply: Answer, zones: ZoneParts) -> Answer:
    return {**reply, "entries": list(filter(None, (view_entry(entry, zones) for entry in reply["entries"])))}


#: The operations about one group that need a view. They get the user's parts of it, and their times.
GROUP_VIEWS: dict[str, Callable[[Answer, frozenset[str], Mapping[str, str]], Answer]] = {
    "explain": _view_explanation,
    "instances": _view_instances,
    "method-logs": _view_method_logs,
}
#: The cluster-wide operations in whose replies the zone's group appears.
CLUSTER_VIEWS: dict[str, Callable[[Answer, ZoneParts], Answer | None]] = {
    "availability": _view_availability,
    "incidents": lambda reply, zones: reply,  # incident/_zone_view.py builds them from the zone's own records
    "journal": _view_journal,
    "log": _view_log_line,
    "monitors": _view_monitors,
    "resources": _view_resources,
    "standbys": _view_groups_without_standby,
}
