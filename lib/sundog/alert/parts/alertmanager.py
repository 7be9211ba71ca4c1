"""Builds alerts for Prometheus Alertmanager's API v2.

Alertmanager identifies an alert by all of its labels. Routes need a label `severity`, but the severity of an incident
changes. So before a follow-up the sender asks which alerts of the incident are firing, and ends those that no longer
apply. That needs no stored state, so any node can resolve an alert that another node fired.

An alert without `endsAt` expires unless it is repeated every few minutes. A cluster that is down repeats nothing, so a
firing alert gets an end far in the future.
"""

import json
import time
from datetime import datetime
from typing import Any
from urllib.parse import urlencode, urlsplit

from sundog.alert import Message
from sundog.alert.parts.sanitize import json_size, truncate_to_fit

PATH = "/api/v2/alerts"
#: An alert whose end is never sent expires after this time.
FIRING_S = 30 * 86400.0
#: Alertmanager sends no notification for an alert that arrives resolved. So an incident that was over before its first
#: message fires for this time, which is longer than the default group_wait.
BRIEF_S = 120.0
#: A ping's alert fires until this many further pings are overdue.
MISSED_PINGS = 3
#: Alertmanager's Date header has whole seconds.
_CLOCKS_AGREE_S = 2.0
_SEVERITIES = ("critical", "warning", "unknown", "info")
_SUMMARY_BYTES = 2000
_DESCRIPTION_BYTES = 8000


def endpoint(url: str) -> str:
    """Return `url`, with the path of the API if it has no path."""
    parts = urlsplit(url)
    return url if parts.path.strip("/") else parts._replace(path=PATH).geturl()


def query_url(url: str, message: Message) -> str:
    """Return the URL that lists the firing alerts of the message's incident or problem."""
    parts = urlsplit(url)
    filters = urlencode(
        [("filter", f"{name}={json.dumps(value, ensure_ascii=False)}") for name, value in _identity(message).items()]
    )
    return parts._replace(query=f"{parts.query}&{filters}" if parts.query else filters).geturl()


def firing_severities(listing: bytes) -> list[str] | None:
    """Return the severities in the answer to `query_url`, or None if it is no list of alerts."""
    try:
        alerts = json.loads(listing)
        found = [alert["labels"]["severity"] for alert in alerts]
    except (ValueError, TypeError, KeyError, RecursionError):
        return None
    return [severity for severity in _SEVERITIES if severity in found] if isinstance(alerts, list) else None


def build_alerts(message: Message, firing: list[str] | None, now: float) -> list[dict[str, Any]]:
    """Return the alerts to post. `firing`: as `firing_severities` returns it. `now`: on Alertmanager's clock."""
    severity = message.level if message.level in _SEVERITIES else "info"
    if message.is_ping:
        return [_alert(message, "none", now, now + MISSED_PINGS * message.facts["every_s"])]
    outdated = list(_SEVERITIES) if firing is None else firing
    if message.resolved and message.number:
        return [_alert(message, other_severity, now, now) for other_severity in outdated or _SEVERITIES]
    current = _alert(message, severity, now, now + (BRIEF_S if message.resolved else FIRING_S))
    return [
        current,
        *(_alert(message, other_severity, now, now) for other_severity in outdated if other_severity != severity),
    ]


def would_expire_early(message: Message, behind_s: float) -> bool:
    """Return whether a short-lived alert must be sent again, because this node's clock is `behind_s` behind
    Alertmanager's.
    """
    is_short_lived = message.is_ping or (message.resolved and not message.number)
    return is_short_lived and behind_s > _CLOCKS_AGREE_S


def _identity(message: Message) -> dict[str, str]:
    return {"cluster": message.cluster, "key": message.key}


def _alert(message: Message, severity: str, now: float, ends_at: float) -> dict[str, Any]:
    if message.is_ping:
        name = "SundogWatchdog"
    elif message.problem:
        name = "SundogProblem"
    else:
        name = "SundogIncident"
    labels = {"alertname": name, **_identity(message), "severity": severity}
    if message.problem:
        labels["code"] = message.problem["code"]
    annotations = {
        "summary": truncate_to_fit(message.subject, _SUMMARY_BYTES, size=json_size),
        "description": truncate_to_fit(message.text, _DESCRIPTION_BYTES, size=json_size),
        "groups": truncate_to_fit(" ".join(message.groups), _SUMMARY_BYTES),
        "nodes": " ".join(message.nodes),
    }
    return {
        "labels": labels,
        "annotations": annotations,
        "startsAt": _rfc3339(min(_began(message, now), now)),
        "endsAt": _rfc3339(ends_at),
    }


def _began(message: Message, default: float) -> float:
    try:
        return datetime.fromisoformat(str(message.facts.get("began"))).timestamp()
    except ValueError:
        return default


def _rfc3339(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))
