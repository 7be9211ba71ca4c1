"""The events of PagerDuty's Events API v2."""

import hashlib
from typing import Any

from sundog.alert import Message
from sundog.alert.parts.sanitize import truncate_to_fit

_DEDUP_KEY_CHARACTERS = 255
_SUMMARY_CHARACTERS = 1024
_TEXT_CHARACTERS = 16000
_SEVERITIES = {"critical": "critical", "warning": "warning", "unknown": "warning"}


def events(message: Message, routing_key: str) -> list[dict[str, Any]]:
    """Return the events to send, in order.

    PagerDuty drops the resolve of an alert that it does not know. So an incident that was over before its first
    message is triggered, and then resolved at once.
    """
    common = {"routing_key": routing_key, "dedup_key": _dedup_key(message)}
    trigger = {**common, "event_action": "trigger", "client": "Sundog", "payload": _payload(message)}
    resolve = {**common, "event_action": "resolve"}
    if not message.resolved:
        return [trigger]
    return [resolve] if message.number else [trigger, resolve]


def _dedup_key(message: Message) -> str:
    key = f"sundog/{message.cluster}/{message.key}"
    return key if len(key) <= _DEDUP_KEY_CHARACTERS else hashlib.sha256(key.encode()).hexdigest()


def _payload(message: Message) -> dict[str, Any]:
    details = {
        "incident": message.incident,
        "groups": message.groups,
        "nodes": message.nodes,
        "text": truncate_to_fit(message.text, _TEXT_CHARACTERS),
    }
    return {
        "summary": truncate_to_fit(message.subject, _SUMMARY_CHARACTERS),
        "source": message.cluster,
        "severity": _SEVERITIES.get(message.level, "info"),
        "class": message.problem["code"] if message.problem else "incident",
        "custom_details": details,
    }
