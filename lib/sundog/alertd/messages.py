"""Builds the messages about incidents and problems, and decides which alerts get them. Pure."""

import hashlib
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from sundog import alert
from sundog.alert import Message
from sundog.alert.parts.sanitize import sanitized
from sundog.alertd._screen import fit_screen
from sundog.alertd.group_states import is_contained
from sundog.alertd.recorded_downtime import Downtime
from sundog.config.model import Alert
from sundog.incident import render
from sundog.incident._present_causes import list_site_groups
from sundog.incident.model import DOWN, SERVES, GroupOutcome, Incident, NodeFinding
from sundog.incident.outcome_sentences import join_names
from sundog.incident.timestamps import format_timestamp
from sundog.text import clean

_LONGEST_HEADLINE = 400
_MAX_STEPS = 4
_PROBLEM_KINDS = {"critical": render.AWAY, "unknown": alert.UNKNOWN}


class DueMessage(NamedTuple):
    """A message that is to be sent. `state` is equal on all nodes for equivalent messages about one key."""

    message: Message
    state: str
    only: Sequence[str] | None = None  # the alerts that may get it; None: all


def digest(text: str) -> str:
    return hashlib.sha256(text.encode("utf-8", "replace")).hexdigest()[:12]


def describe_fault(incident: Incident, causes: Sequence[Mapping[str, Any]]) -> str:
    """Return the sentence of the status, if the incident is only about resources that have a problem of their own."""
    is_about_resources = is_contained(incident.applications) and all("resource" in cause for cause in causes)
    return "; ".join(cause["message"] for cause in causes) if is_about_resources else ""


def incident_message(
    cluster: str, incident: Incident, number: int, causes: Sequence[Mapping[str, Any]] = (), earlier_fault: str = ""
) -> Message:
    """`causes` are its root causes in the status. They decide what there is to do.

    `earlier_fault` is the result of `describe_fault` for the last message.
    """
    # The receivers of an alert need not have the right to read an application's log.
    incident = incident._replace(groups=tuple(outcome._replace(output=()) for outcome in incident.groups))
    facts = render.as_json(incident, causes)
    fault = describe_fault(incident, causes)
    if earlier_fault and incident.ended and all(item["state"] == SERVES for item in incident.applications):
        fault = f"resolved: {earlier_fault}"
    facts["headline"] = fault or _lead_with_sites(incident, causes)
    paragraphs = render.list_report_paragraphs(facts, str)
    if fault:  # the history has only its symptoms
        outcomes = [{**outcome, "why": ""} for outcome in facts["groups"]]
        symptoms = render.list_report_paragraphs({**facts, "groups": outcomes, "problems": ()}, str)
        paragraphs = [[fault], *symptoms[:-1]]
    reference = f"Cluster {cluster}, incident {incident.id}: sundog incident show {incident.id}"
    text = fit_screen(paragraphs, _list_ending(facts["todo"], reference))
    # A message without a kind would be taken for a test.
    kinds = tuple(sorted(render.incident_kinds(incident, number > 0))) or (render.WELL,)
    return sanitized(
        Message(
            cluster,
            incident.id,
            number,
            kinds,
            render.incident_severity(incident),
            clean(facts["headline"], _LONGEST_HEADLINE),
            text,
            facts,
        )
    )


def _lead_with_sites(incident: Incident, causes: Sequence[Mapping[str, Any]]) -> str:
    """Return a headline that begins with the silent sites. It ends there if they account for all groups."""
    sites = [cause for cause in causes if "site" in cause]
    if not sites or incident.takeover:
        return render.render_headline(incident)
    parts = [site["message"] for site in sites]
    stranded = {group for site in sites for group in list_site_groups(site)}
    if not stranded or len(sites) < len(causes) or any(outcome.group not in stranded for outcome in incident.groups):
        parts.append(render.render_headline(incident._replace(silent_sites=())))
    return "; ".join(parts)


def _list_ending(todo: Sequence[str], reference: str) -> list[str]:
    """Return the first of the next steps, and the command that shows the rest."""
    steps = [f"To do: {step}" for step in todo[:_MAX_STEPS]]
    if todo[_MAX_STEPS:]:
        steps.append(f"({len(todo) - _MAX_STEPS} more)")
    return [*steps, "", reference] if steps else [reference]


def mark_flapping(message: Message, outages: int, quiet_s: float) -> Message:
    """Turn the message about a recovery into one that opens an alert, which covers the further repetitions."""
    verb = "is" if len(message.groups) == 1 else "are"
    summary = f"{join_names(message.groups)} {verb} flapping, with {outages} outages"
    headline = clean(f"{summary}; {message.headline}", _LONGEST_HEADLINE)
    text = (
        f"{summary}. This alert stays open until the failure has been gone for {quiet_s / 60:g} minutes.\n"
        f"Until then, short repetitions are not sent; 'sundog incident list' has them.\n\n{message.text}"
    )
    kinds = sorted({*message.kinds, render.AWAY} - {render.WELL})
    facts = {**message.facts, "headline": headline, "kinds": kinds, "severity": "error"}
    return message._replace(kinds=tuple(kinds), severity="error", headline=headline, text=text, facts=facts)


def add_omitted_count(message: Message, count: int) -> Message:
    headline = f"{message.headline} ({count} more times since the last alert)"
    return message._replace(headline=headline) if count else message


def closing_message(cluster: str, incident: str, number: int, opened: Mapping[str, Any], wall: float) -> Message:
    """Build the message that closes an incident which has left the history.

    `opened` has the `headline` and `groups` that were sent.
    """
    headline = clean(f"incident {incident} is closed; the earlier alert said: {opened['headline']}", _LONGEST_HEADLINE)
    text = (
        f"{headline}\n\nThe incident is closed because it is no longer in the incident history.\n"
        "For the present state, run 'sundog health' and 'sundog incident list'.\n"
    )
    facts = {**_plain_facts(incident, headline, wall, wall), "kinds": [render.WELL], "severity": "notice"}
    facts["groups"] = _build_outcomes(dict.fromkeys(opened["groups"], ""), SERVES, wall)
    return Message(cluster, incident, number, (render.WELL,), "notice", headline, text, facts)


def failover_message(
    cluster: str, group: str, failover: Mapping[str, Any], downtime: Downtime | None = None
) -> Message:
    """Build the only message about the `last_failover` of a group in the status."""
    time = failover["time"]
    since = format_timestamp(time)
    name = f"failover-{digest(group)[:6]}-{int(time)}"
    summary = f"{group} failed over from {failover['source']} to {failover['target']}"
    headline = clean(summary, _LONGEST_HEADLINE)
    outcome = GroupOutcome(group, SERVES, failover["source"], failover["target"], since, None, "", "PCMK-GROUP")
    lines = [summary, "", f"Available since: {render.format_local_time(since)}"]
    if downtime is not None:
        outcome = outcome._replace(away_s=downtime.away_s, at_least=downtime.at_least)
        lines.append(downtime.describe())
    facts = {
        **_plain_facts(name, headline, time, time),
        "kinds": [render.MOVED],
        "severity": "warning",
        "cause": failover["reason"],
        "groups": [outcome._asdict()],
    }
    text = "\n".join([*lines, f"Cause: {failover['reason']}", "", f"Cluster {cluster}: sundog health, sundog log", ""])
    return sanitized(Message(cluster, name, 0, (render.MOVED,), "warning", headline, text, facts))


def patch_message(cluster: str, run: Mapping[str, Any]) -> Message:
    """Build the only message about a complete run, from the field `patch` of the status."""
    name = f"patch-{run['since']}"
    headline = clean(run["text"], _LONGEST_HEADLINE)
    began, ended = (render.format_local_time(format_timestamp(run[key])) for key in ("since", "changed_at"))
    nodes = [f"{node['node']}: previous boot environment {node['boot_environment']}" for node in run["nodes"]]
    times = [f"Started: {began}, by {run['by']}", f"Ended: {ended}"]
    text = fit_screen([[headline], nodes, times], [f"Cluster {cluster}: sundog incident list --planned"])
    facts = {
        **_plain_facts(name, headline, run["since"], run["changed_at"]),
        "asked": True,
        "kinds": [render.WELL],
        "severity": "notice",
    }
    return sanitized(Message(cluster, name, 0, (render.WELL,), "notice", headline, text, facts))


def problem_message(
    cluster: str,
    problem: Mapping[str, Any],
    ended: float | None = None,
    follow_ups: int = 0,
    downtime: Downtime | None = None,
) -> Message:
    """Build the message about a problem. `ended` is the wall-clock time of its resolution, or None while it lasts.

    `follow_ups` counts the messages about further occurrences, including this one.
    """
    is_open = ended is None
    began = float(problem["since"])
    name = f"{problem['code']}-{digest(alert.problem_key(problem))[:6]}-{int(began)}"
    sentence = problem["message"] if is_open else f"resolved: {problem['message']}"
    headline = clean(sentence, _LONGEST_HEADLINE)
    kind = problem_kind(problem) if is_open else render.WELL
    if not is_open:
        severity = "notice"
    elif kind == render.AWAY:
        severity = "error"
    else:
        severity = "warning"
    todo = [problem["remedy"]] if is_open and problem["remedy"] else []
    consequences = problem.get("consequences", ()) if is_open else ()
    cause = [sentence, *(f"  - {message}" for message in consequences)]
    lines = [f"Since: {render.format_local_time(format_timestamp(began))}"]
    if ended is not None:
        lines.append(f"Resolved: {render.format_local_time(format_timestamp(ended))}")
    if downtime is not None:
        lines.append(downtime.describe())
    owners = problem.get("groups", {})
    if owners:
        lines.append("Groups: " + ", ".join(owners))
    text = fit_screen(
        [cause, lines], _list_ending(todo, f"Cluster {cluster}, problem {problem['code']}: sundog health")
    )
    finding = NodeFinding(problem.get("node") or "", problem.get("group") or "", problem["subject"]["name"], False)
    facts = {
        **_plain_facts(name, headline, began, ended),
        "kinds": [kind],
        "severity": severity,
        "cause": problem["message"],
        "todo": todo,
        "finding": finding._asdict(),
        "groups": _build_outcomes(owners, DOWN if is_open else SERVES, ended or began),
        "leaderless": problem.get("leaderless", "") if is_open else "",
        "problem": problem,
    }
    number = follow_ups if is_open else follow_ups + 1
    return sanitized(Message(cluster, name, number, (kind,), severity, headline, text, facts))


def _build_outcomes(owners: Mapping[str, str], state: str, since: float) -> list[dict[str, Any]]:
    """Return the `groups` of a message that has no incident, from the last known node of each group."""
    time = format_timestamp(since)
    return [GroupOutcome(name, state, node, "", time, None, "", "")._asdict() for name, node in owners.items()]


def ping_message(cluster: str, node: str, every_s: float, wall: float) -> Message:
    headline = f"alerting works; sent by {node} every {every_s:g} s"
    facts = {
        **_plain_facts(f"{alert.PING}-{int(wall)}", headline, wall, None),
        "kinds": [alert.PING],
        "severity": "notice",
        "every_s": every_s,
    }
    text = f"{headline}\n\nIf these messages stop, no node of cluster {cluster} can send alerts.\n"
    return Message(cluster, facts["id"], 0, (alert.PING,), "notice", headline, text, facts)


def problem_kind(problem: Mapping[str, Any]) -> str:
    """Return the value of `when` that selects this problem and its end."""
    if "flaps" in problem:  # It has the kind of the incidents that it replaces.
        return render.HOST_LOST if problem["code"] == "node-down" else render.AWAY
    return _PROBLEM_KINDS.get(problem["severity"], alert.DEGRADED)


def is_urgent(message: Message) -> bool:
    """Return whether the message reports an outage: one that lasts, or one that no earlier message has reported."""
    return render.AWAY in message.kinds or (message.number == 0 and bool(message.facts["groups"]))


def is_queued(config: Alert) -> bool:
    """Return whether the alert gets incidents and problems.

    A light gets the cluster's state instead, and a ping only pings.
    """
    return not config.ping_s and not alert.shows_state(config.type)


def is_wanted_by(config: Alert, message: Message) -> bool:
    """Return whether the alert should get this message. The kind `warning` is sent only if `when` lists it."""
    problem = message.problem
    if problem and problem["subject"] == {"kind": "alert", "name": config.name}:
        return False  # The message would arrive only after the alert works again.
    if problem and problem["code"] == "pool-filling" and config.when:
        return False  # `when: [warning]` selects the warning of its health check instead.
    kinds = (problem_kind(problem),) if problem else message.kinds
    wanted = not set(config.when).isdisjoint(kinds) if config.when else render.WARNING not in kinds
    return wanted and (not config.groups or not set(message.groups).isdisjoint(config.groups))


def _plain_facts(name: str, headline: str, began: float, ended: float | None) -> dict[str, Any]:
    """Return the fields of an empty incident, so that a receiver can parse every message in the same way."""
    end = "" if ended is None else format_timestamp(ended)
    incident = Incident(
        name, format_timestamp(began), end, end or format_timestamp(began), False, "", (), (), "", False, False, ()
    )
    return {**render.as_json(incident), "headline": headline}
