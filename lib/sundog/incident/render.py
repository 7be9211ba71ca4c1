"""Renders an incident for operators: the current state first, then the cause and the next steps. Pure."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.durations import format_downtime
from sundog.incident import entry_fields
from sundog.incident._takeover_sentences import describe_takeover, list_takeover_steps
from sundog.incident.log_excerpts import format_excerpt
from sundog.incident.model import (
    BLOCKED,
    DOWN,
    ILL,
    NOWHERE,
    OFF,
    SERVES,
    STARTING,
    STOPPING,
    UNKNOWN,
    WAITS,
    Entry,
    GroupOutcome,
    Incident,
    LostNode,
    Takeover,
)
from sundog.incident.outcome_sentences import (
    classify_outcome,
    describe_groups,
    describe_nodes,
    describe_presumed_loss,
    has_stayed_online,
    join_names,
)
from sundog.incident.timestamps import parse_timestamp
from sundog.messages import join, msg

#: The kinds of message that an alert can select with `when`.
MOVED, AWAY, WELL, HOST_LOST, NO_HOST, WARNING = KINDS = ("moved", "down", "well", "host-lost", "no-host", "warning")
_MAX_ENTRIES = 40
#: Causes which mean that a group has left a node, or is leaving it, because it failed there.
_FAILURES = (codes.FAILED, codes.FAILOVER, codes.FINAL_STOP, codes.FINAL_RESET)
_WORST_FIRST = (NOWHERE, DOWN, WAITS, BLOCKED, ILL, STARTING, STOPPING, SERVES, OFF)


def incident_kinds(incident: Incident, followed: bool = False) -> frozenset[str]:
    """Return the kinds that describe the incident now, by which alerts filter their messages.

    `followed` is true if a message about the incident was sent before.
    """
    if incident.double_run:
        return frozenset({AWAY})  # Only an operator can tell whether the data is sound.
    if incident.finding:
        if incident.finding.warning:
            return frozenset({WARNING})
        return frozenset({WELL if incident.ended else AWAY})
    served = [item for item in incident.groups if item.state == SERVES]
    outcomes = _name_applications(served, incident.applications)  # the move of their group is another incident
    result = {MOVED if item.was and item.node != item.was else WELL for item in outcomes}
    if incident.leaderless or any(item.state not in (SERVES, OFF) for item in incident.groups):
        result.add(AWAY)
    if any(item.state == NOWHERE for item in incident.groups):
        result.add(NO_HOST)
    if any(not item.back for item in incident.nodes):
        result.add(HOST_LOST)
    elif incident.nodes or followed and AWAY not in result:
        result.add(WELL)
    return frozenset(result)


def state_signature(incident: Incident) -> tuple[Any, ...]:
    """Return a value that changes when the incident's state changes, but not when only its times do."""
    if incident.finding:
        return (bool(incident.ended),)
    # A group that is down counts as unchanged while it is being stopped, placed or started.
    return (
        sorted(
            (
                outcome.group,
                outcome.state if outcome.state in (SERVES, OFF, NOWHERE, WAITS, BLOCKED, ILL) else DOWN,
                outcome.node if outcome.state == SERVES else "",
            )
            for outcome in incident.groups
        ),
        sorted((node_outcome.node, bool(node_outcome.back)) for node_outcome in incident.nodes),
        incident.leaderless,
        *([bool(incident.takeover.abandoned), bool(incident.double_run)] if incident.takeover else ()),
    )


def incident_severity(incident: Incident) -> str:
    """Return the severity of the incident: error, warning or notice."""
    present = incident_kinds(incident)
    if AWAY in present:
        return "error"
    return "warning" if present & {MOVED, HOST_LOST, WARNING} else "notice"


def render_headline(incident: Incident) -> str:
    """Return a one-line summary: the first failure, then the groups in order of severity, then the nodes."""
    if incident.takeover:
        rest = render_headline(incident._replace(takeover=None, double_run=None))
        return join("; ", filter(None, [*describe_takeover(incident.takeover), rest]))
    if incident.double_run:
        return msg(
            "{group} ran on several nodes at once: {nodes}",
            group=incident.double_run.group,
            nodes=", ".join(incident.double_run.nodes),
        )
    if incident.finding:
        node, group, name, warning = incident.finding
        subject = msg("{name} of {group}", name=name, group=group) if group else name
        if warning:
            template = msg("{subject} on {node} warns: {cause}")
        elif incident.ended:
            template = msg("{subject} on {node} recovered from: {cause}")
        else:
            template = msg("{subject} on {node} failed: {cause}")
        return template.format(subject=subject, node=node, cause=incident.cause)
    if incident.by and not (incident.groups or incident.missing_votes):
        return (
            msg("{node} has no quorum", node=incident.by)
            if incident.leaderless
            else msg("{node} had lost quorum", node=incident.by)
        )
    parts = [msg("{node} has no quorum", node=incident.leaderless)] if incident.leaderless else _first_failure(incident)
    if incident.missing_votes:
        parts = _describe_quorum_loss(incident)
    for state in (UNKNOWN,) if incident.leaderless else _WORST_FIRST:
        names_by_outcome: dict[tuple[str, str], list[str]] = {}
        for item in _name_applications(incident.groups, incident.applications):
            if item.state == state:
                names_by_outcome.setdefault(classify_outcome(item, incident.asked), []).append(item.group)
        parts += [describe_groups(kind, node, names) for (kind, node), names in names_by_outcome.items()]
    nodes: dict[str, list[str]] = {}
    for lost in sorted(incident.nodes, key=lambda item: bool(item.back)):
        if lost.cut_off_leader and not lost.back:
            parts.append(msg("{leader} is cut off from {node}", leader=lost.cut_off_leader, node=lost.node))
        else:
            nodes.setdefault(_node_state(lost, incident.asked), []).append(lost.node)
    parts += [describe_nodes(state, names) for state, names in nodes.items()]
    with_loss = [item.group for item in incident.groups if item.lost_writes]
    if with_loss:
        parts.append(msg("{groups} may have lost writes", groups=join_names(with_loss)))
    return join("; ", parts)


def _name_applications(
    outcomes: Iterable[GroupOutcome], applications: Sequence[Mapping[str, Any]]
) -> Iterator[GroupOutcome]:
    """Yield each group's outcome, or those of its affected applications if it did not stop or move as a whole."""
    for outcome in outcomes:
        affected = [item for item in applications if item["group"] == outcome.group and not item["with_group"]]
        if not affected:
            yield outcome
        for item in affected:
            own = outcome._replace(group=f"{outcome.group}.{item['application']}", was=outcome.node, max_s=None)
            own = own._replace(away_s=item["away_s"], at_least=item["at_least"])
            yield own if item["state"] == DOWN else own._replace(state=item["state"], since=item["ended"])


def _describe_quorum_loss(incident: Incident) -> list[str]:
    votes = join_names(list(incident.missing_votes))
    if not incident.leaderless:
        return [msg("quorum was lost without {votes}", votes=votes)]
    parts: list[str] = [msg("site {site} does not answer", site=site) for site in incident.silent_sites]
    parts.append(msg("{node} has no quorum without {votes}", node=incident.leaderless, votes=votes))
    stopped = [item.group for item in incident.groups if item.state != UNKNOWN]
    if stopped:
        parts.append(describe_presumed_loss(stopped))
    return parts


def _first_failure(incident: Incident) -> list[str]:
    """Describe the first health check or resource that failed, or else a group that left its node after a failure."""
    places = {outcome.group: outcome.node for outcome in incident.groups}
    for entry in incident.entries:
        failure = _failure_of_entry(entry)
        group = entry.get("group")
        if failure is None:
            continue
        if failure.monitor or failure.resource:
            if failure.monitor:
                return [
                    msg(
                        "health check {group}.{monitor} failed on {node}",
                        group=group,
                        monitor=failure.monitor,
                        node=failure.node,
                    )
                ]
            return [
                msg(
                    "resource {resource} of {group} failed on {node}",
                    resource=failure.resource,
                    group=group,
                    node=failure.node,
                )
            ]
        if places.get(str(group)) != failure.node:
            return [msg("{group} failed on {node}", group=group, node=failure.node)]
    return []


def _failure_of_entry(entry: Entry) -> Cause | None:
    """Return the failure of a group that an entry reports, with the node where it happened."""
    if entry["code"] in ("RESOURCE-ILL", "RESTARTING", entry_fields.SERVICE_DOWN):
        return entry_fields.entry_check_result(entry).with_code(codes.UNHEALTHY, str(entry["node"]))
    if not entry.get("group") or entry["code"] in entry_fields.HEALTH_CHECK_CODES:
        return None
    cause = entry_fields.entry_cause(entry)
    return cause if cause.code in (*_FAILURES, codes.UNHEALTHY) else None


def _name_failed_resource(incident_json: Mapping[str, Any]) -> str:
    """Return the prefix for a cause that is the bare result of a resource's own check, or "" for any other cause."""
    for failure in filter(None, map(_failure_of_entry, incident_json["entries"])):
        if failure.resource and failure.detail == incident_json["cause"]:
            return f"{failure.resource}: "
    return ""


def _node_state(lost: LostNode, planned: bool) -> str:
    if lost.back:
        return "removed" if lost.removed else "back"
    return "shut down" if planned else "lost"


def render_report(
    incident_json: Mapping[str, Any],
    translate: Callable[[str], str],
    entry_text: Callable[[Mapping[str, Any]], str] = lambda entry: str(entry["text"]),
) -> str:
    """Return the full report from the result of `as_json`. `translate` is called with each message."""
    *problems, states, risks, causes = list_report_paragraphs(incident_json, translate)
    lines = [*(line for paragraph in problems for line in (*paragraph, "")), *states, *risks, "", *causes]
    lines += [translate(msg("To do")) + ": " + translate(item) for item in incident_json["todo"]]
    for group in incident_json["groups"]:
        for log in group.get("output", ()):
            lines += ["", format_excerpt({**log, "resource": f"{group['group']}.{log['resource']}"}, translate)]
    entries = [
        f"{format_local_time(str(item['time']))}  {item['code']:<16}  " + entry_text(item)
        for item in incident_json["entries"][-_MAX_ENTRIES:]
    ]
    return join("\n", [*(lines if lines[0] else lines[1:]), "", *entries])


def list_report_paragraphs(incident_json: Mapping[str, Any], translate: Callable[[str], str]) -> list[list[str]]:
    """Return the lines of each present problem, of the groups and nodes, of the risks to data, and of the causes."""
    planned = incident_json["asked"]
    problems = [
        [
            translate(cause["message"]),
            *("  - " + translate(consequence) for consequence in cause.get("consequences", ())),
        ]
        for cause in incident_json.get("problems", ())
        if "resource" in cause or ("consequences" in cause and not cause["group"])
    ]
    lines = []
    if incident_json["leaderless"]:
        has_old_states = (incident_json["groups"] or incident_json["nodes"]) and not incident_json.get("missing_votes")
        heading = (
            msg("{node} has no quorum, and its groups stop when its lease ends. Last known state:")
            if has_old_states
            else msg("{node} has no quorum, and its groups stop when its lease ends")
        )
        owners = {group["node"] for group in incident_json["groups"]}
        if incident_json.get("missing_votes") and incident_json["leaderless"] not in owners:
            heading = msg("{node} has no quorum")
        lines.append(translate(heading.format(node=incident_json["leaderless"])))
    # During a downgrade, the coordinator is of a later release, and may add fields.
    outcomes = [
        GroupOutcome(**{name: group[name] for name in GroupOutcome._fields if name in group})
        for group in incident_json["groups"]
    ]
    for outcome in _name_applications(outcomes, incident_json.get("applications", ())):
        phrases = [_describe_outcome_before_reason(outcome, planned), _describe_downtime(outcome)]
        if incident_json["leaderless"] and outcome.code == entry_fields.QUORUM_LOST and outcome.state == DOWN:
            phrases[0] = describe_presumed_loss([outcome.group])
        if outcome.outages > 1 and outcome.away_s and outcome.state != OFF:
            phrases.append(msg("the sum of {count} separate outages", count=outcome.outages))
        reason = ": " + translate(outcome.why) if outcome.why and outcome.state != SERVES else ""
        lines.append(join(", ", map(translate, phrases)) + reason)
    runners = {node for run in (incident_json.get("takeover") or {}).get("double_runs", ()) for node in run["nodes"]}
    lines += [translate(_describe_node_loss(LostNode(**item), planned, runners)) for item in incident_json["nodes"]]
    causes = [translate(msg("Cause")) + ": " + _name_failed_resource(incident_json) + translate(incident_json["cause"])]
    causes += [
        translate(msg("Cause")) + f" ({group['group']}): " + translate(group["cause"])
        for group in incident_json["groups"]
        if group.get("cause", "") not in incident_json["cause"]
    ]
    return [*problems, lines, list(map(translate, incident_json.get("data_risks", ()))), causes]


def _iter_data_risks(incident: Incident) -> Iterator[str]:
    """Describe each possible loss of writes, and each double run."""
    runs: list[Mapping[str, Any]] = [incident.double_run._asdict()] if incident.double_run else []
    if incident.takeover:
        runs = [run._asdict() for run in incident.takeover.double_runs]
    for outcome in incident.groups:
        runs += [run for run in outcome.double_runs if run not in runs]
        for loss in outcome.lost_writes:
            node = loss["node"]
            if "pools" in loss:
                yield msg(
                    "{group} may have lost writes that only a missing half of a mirror has, in pool {pools}",
                    group=outcome.group,
                    pools=", ".join(loss["pools"]),
                )
            elif loss["max_s"] is None:
                yield msg(
                    "an operator accepted that {group} loses all writes that had not reached {node}",
                    group=outcome.group,
                    node=node,
                )
            else:
                yield msg(
                    "{group} may have lost up to {max_s:g} s of writes that had not reached {node}",
                    group=outcome.group,
                    max_s=loss["max_s"],
                    node=node,
                )
            if "last_round" in loss:
                time = format_local_time(loss["last_round"])
                yield msg(
                    "the last round of {group} on {node} is from {time}", group=outcome.group, node=node, time=time
                )
    for run in runs:
        since = format_local_time(run["since"])
        until = format_local_time(run["until"])
        yield msg(
            "{group} ran on {nodes} at once, from {since} until at least {until}",
            group=run["group"],
            nodes=", ".join(run["nodes"]),
            since=since,
            until=until,
        )


def _describe_node_loss(lost: LostNode, planned: bool, runners: set[str]) -> str:
    """`runners` has the nodes of a takeover's double runs, which prove that the sites were only cut off."""
    if lost.cut_off_leader and not lost.back:
        time = format_local_time(lost.since)
        return msg("{leader} has not heard {node} since {time}", leader=lost.cut_off_leader, node=lost.node, time=time)
    if lost.back and not lost.removed:
        template = msg("{node} went down at {time} and rejoined at {return_time}")
        if planned:
            template = msg("{node} was shut down at {time} and rejoined at {return_time}")
        elif runners:
            template = msg("{node} was cut off at {time} and rejoined at {return_time}")
        return template.format(
            node=lost.node, time=format_local_time(lost.since), return_time=format_local_time(lost.back)
        )
    template = msg("{node} was shut down at {time}") if planned else msg("{node} went down at {time}")
    if lost.node in runners:
        template = msg("{node} was cut off at {time}")
    gone = template.format(node=lost.node, time=format_local_time(lost.since))
    return join("; ", [gone, describe_nodes("removed", [lost.node])]) if lost.removed else gone


def next_steps(incident: Incident, present: Sequence[str] = ()) -> list[str]:
    """Return the operator's next steps, without duplicates.

    `present` has the remedies in the status (health/next_steps.py). Only the history knows of lost writes and of the
    change that an outage has followed. If the status has no remedy, each open entry gets that of its journal code.
    """
    steps = [*(present or _iter_journal_remedies(incident)), *_iter_steps_of_history(incident)]
    return list(dict.fromkeys(steps))


def _find_remedy(code: str, *group: str) -> str:
    from sundog.codes.remedies import find_remedy  # an idle alertd does not need the catalogue of codes

    return find_remedy(code, *group)


def _iter_journal_remedies(incident: Incident) -> Iterator[str]:
    see_health = msg("see 'sundog health'")
    if any(entry.get("manager") for entry in incident.entries):
        # The remedies of a coordinator's codes do not apply to the cluster of another manager.
        yield from () if incident.asked else (see_health,)
        return
    if incident.finding and (incident.finding.warning or not incident.ended):
        yield _find_remedy(str(incident.entries[0]["code"])) or see_health
    if incident.leaderless:
        yield msg("see 'sundog status'") if incident.silent_sites else _find_remedy("NO-LEADER")
    for outcome in incident.groups:
        if outcome.state == WAITS:
            yield msg("make sure that {node} is powered off, then run 'sundog fence confirm {node}'", node=outcome.node)
        elif outcome.state == ILL and outcome.code != "GROUP-ILL":
            yield see_health
        elif outcome.state not in (SERVES, OFF, STARTING, STOPPING) and outcome.code != entry_fields.QUORUM_LOST:
            yield _find_remedy(outcome.code, outcome.group) or see_health
    if not incident.asked and any(not lost.back and not lost.cut_off_leader for lost in incident.nodes):
        yield _find_remedy(entry_fields.SITE_TAKEOVER if incident.takeover else "NODE-DOWN")


def _iter_steps_of_history(incident: Incident) -> Iterator[str]:
    if incident.takeover:
        yield from list_takeover_steps(incident, incident.takeover)
    elif incident.double_run:
        yield msg(
            "check the data of {group}, because each copy may have accepted writes", group=incident.double_run.group
        )
    if any("pools" in loss for outcome in incident.groups for loss in outcome.lost_writes):
        yield _find_remedy("POOL-HALF-DETACHED")
    if any(outcome.has_replica_loss and not (incident.takeover and outcome.double_runs) for outcome in incident.groups):
        yield _find_remedy("REPLICA-TAKEOVER")
    if incident.asked:
        return
    first = {entry.get("group"): entry.get("fields", {}) for entry in reversed(incident.entries)}
    if any(
        outcome.state not in (SERVES, OFF) and "config_version" in first.get(outcome.group, {})
        for outcome in incident.groups
    ):
        yield msg("if the change caused this and is still active, undo it with 'sundog rollback'")
    if any(lost.cut_off_leader and not lost.back for lost in incident.nodes):
        yield _find_remedy("STILL-HEARD")


def as_json(incident: Incident, causes: Sequence[Mapping[str, Any]] = ()) -> dict[str, Any]:
    """Return the incident as `--json` prints it and as webhooks receive it. `causes` are from `RootCauses.select`."""
    return {
        "id": incident.id,
        "began": incident.began,
        "ended": incident.ended or None,
        "open": incident.is_open,
        "changed": incident.changed,
        "asked": incident.asked,
        "headline": render_headline(incident),
        "severity": incident_severity(incident),
        "kinds": sorted(incident_kinds(incident)),
        "cause": incident.cause,
        "leaderless": incident.leaderless,
        "missing_votes": list(incident.missing_votes),
        "groups": [outcome_as_json(outcome) for outcome in incident.groups],
        "applications": list(incident.applications),
        "data_risks": list(_iter_data_risks(incident)),
        "double_run": incident.double_run._asdict() if incident.double_run else None,
        "takeover": _takeover_as_json(incident.takeover) if incident.takeover else None,
        "nodes": [{**node_outcome._asdict(), "back": node_outcome.back or None} for node_outcome in incident.nodes],
        "todo": next_steps(incident, [cause["remedy"] for cause in causes if cause["remedy"]]),
        "problems": list(causes),
        "finding": incident.finding._asdict() if incident.finding else None,
        "lasted_s": None if incident.late else incident.lasted_s,
        "entries": [{name: value for name, value in entry.items() if name != "seen_as"} for entry in incident.entries],
    }


def _takeover_as_json(takeover: Takeover) -> dict[str, Any]:
    runs = [run._asdict() for run in takeover.double_runs]
    return {**takeover._asdict(), "abandoned": takeover.abandoned or None, "double_runs": runs}


def outcome_as_json(outcome: GroupOutcome) -> dict[str, Any]:
    return {name: list(value) if isinstance(value, tuple) else value for name, value in outcome._asdict().items()}


def format_local_time(instant: str) -> str:
    """Format a UTC timestamp in this host's local time."""
    return f"{datetime.fromtimestamp(parse_timestamp(instant)):%Y-%m-%d %H:%M:%S}"


def _describe_outcome_before_reason(outcome: GroupOutcome, planned: bool) -> str:
    """Describe the outcome without the words that its reason repeats later in the same line."""
    if outcome.why and outcome.state in (NOWHERE, WAITS):
        return describe_groups(DOWN, "", [outcome.group])
    return describe_groups(*classify_outcome(outcome, planned), [outcome.group])


def _describe_downtime(outcome: GroupOutcome) -> str:
    if outcome.state in (OFF, UNKNOWN):
        return msg("since {time}", time=format_local_time(outcome.since))
    if has_stayed_online(outcome):
        return msg("no downtime")
    if outcome.away_s is None and outcome.double_runs:
        return msg("downtime unknown (its previous owner kept running it)")
    if outcome.away_s is None:
        return msg(
            "downtime unknown (the reporting node was out of the cluster until {time})",
            time=format_local_time(outcome.since),
        )
    since = format_local_time(outcome.since)
    age = format_duration(outcome.away_s)
    if outcome.state != SERVES:
        return (
            msg("downtime at least {age} so far", age=age)
            if outcome.at_least
            else msg("downtime {age} so far", age=age)
        )
    if outcome.at_least and outcome.max_s is not None:
        most = format_duration(outcome.max_s)
        return msg("running since {since}, downtime at least {age} and at most {most}", since=since, age=age, most=most)
    if outcome.at_least:  # clients may have had no answer yet at that time
        return msg("running since {since}, downtime at least {age}", since=since, age=age)
    return msg("available since {since}, downtime {age}", since=since, age=age)


def describe_duration(incident: Incident) -> str:
    """Describe the time from the start of the incident until every group was available again.

    The loss of a node without groups has no such duration, but is ongoing until the node returns.
    """
    if incident.nodes and not (incident.groups or incident.missing_votes):
        return msg("ongoing") if incident.is_open else "-"
    if incident.late:
        return "-"
    return format_duration(incident.lasted_s or 0.0) if incident.ended else msg("ongoing")


def format_duration(duration_s: float) -> str:
    return format_downtime(duration_s)
