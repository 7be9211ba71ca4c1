"""Reads causes from the sentences that formats 1 and 2 have stored.

Before format 3 a ledger and a journal entry had only a sentence. A group that has not changed since keeps its sentence
in a ledger of any format. So these templates must never change. To reword what people see, edit sentences.py.

Parsing is anchored at the start of the text, where no operator or command can write.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from functools import cache, lru_cache
from re import Pattern

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause, Causes

_FINAL = "its final action"
_NOT_THERE = " is not among its nodes any more"

#: Where two templates match a text, the first counts. {finding} is "RESOURCE: monitor MONITOR: DETAIL" without the
#: parts that are empty; {note} is ": DETAIL" or nothing.
ENCODING: Mapping[str, str] = {
    codes.NONE: "",
    codes.FIRST_START: "first start",
    codes.NODE_AVAILABLE: "{node} can run it now",
    codes.SUSPENDED: "no node can run it: it is suspended: {detail}",
    codes.NO_NODE: "no node can run it: {detail}",
    codes.FAILBACK: "{node}, where it prefers to run, is back",
    codes.DISPLACED: "it makes room for {group}, which has a higher priority",
    codes.FOLLOWS_PARTNER: "it moves together with {group}",
    codes.DEPENDENCY_OFFLINE: "it goes offline with {group}",
    codes.CANNOT_START: "it cannot start on {node}: {detail}",
    codes.MANUAL_START: "it starts by hand only: 'sundog group online'",
    codes.REMOVED: "it is not in the configuration",
    codes.NODE_REMOVED: "{node}" + _NOT_THERE,
    codes.ONLINE_REQUESTED: "an operator asked for it",
    codes.NODE_REQUESTED: "an operator asked for it on {node}",
    codes.OFFLINE_REQUESTED: "an operator took it offline",
    codes.RESTART_REQUESTED: "an operator restarts it",
    codes.MOVE_REQUESTED: "an operator moves it to {node}",
    codes.MOVED: "an operator moved it from {node}",
    codes.STOP_RETRIED: "an operator has it stopped once more",
    codes.CLUSTER_STOPPED: "the cluster was stopped; 'sundog cluster start' starts it",
    codes.CLUSTER_STARTED: "an operator started the cluster",
    codes.DRAINED: "an operator drained {node}: {detail}",
    codes.SHUTDOWN: "the coordinator of {node} ends",
    codes.SHUTDOWN_NO_NODE: "the coordinator of {node} ends, and no other node takes it",
    codes.FINAL_STOP: "ill on {node}: {finding}; it is stopped, " + _FINAL,
    codes.FINAL_RESET: "ill on {node}: {finding}; the host is reset, " + _FINAL,
    codes.FAILOVER: "ill on {node}: {finding}",
    codes.UNHEALTHY: "ill on {node}: {finding}",
    codes.FAILED: "failed on {node}: {finding}",
    codes.NO_FAILOVER: "stays: {detail}",
    codes.RECOVERED: "it was ill, and serves again",
    codes.RETRIED: "it had failed on all its nodes, and was tried again",
    codes.STOP_ABORTED: "its stop was given up: {detail}",
    codes.STOP_FAILED: "it does not stop on {node}: {detail}",
    codes.STOP_FAILED_RESET: "it does not stop on {node}, which resets itself: {detail}",
    codes.STOPPED_LATE: "it has stopped on {node}, which had failed at first",
    codes.WAITS_FOR_FENCE: "waits for fencing of {node}{note}",
    codes.NODE_RETURNED: "{node} came back before it was fenced",
    codes.NODE_SILENT: "{node} has been silent on all links for {detail}: its lease has run out",
    codes.NODE_OFF: "{node} is off: {detail}",
    codes.NODE_BARRED: "{node} is kept from its disks: {detail}",
    codes.NODE_RESET: "{node} announced that it resets itself",
    codes.NODE_REBOOTED: "{node} has booted again: what ran there before is gone",
    codes.SPLIT_BRAIN: "it was active on two nodes; look at its data, then: sundog group online {group}",
    codes.FINAL_ROUND_FAILED: "switchover aborted: its last writes could not be sent to {node}",
    codes.SOURCE_UNKNOWN: "quorum was forced, so another node may have newer data",
    codes.ADOPTED: "found so when the daemon started",
    codes.OTHER: "{detail}",
    codes.RESOURCE_FAILED: "{finding}",
}

_NAME = "[A-Za-z][A-Za-z0-9_-]{0,31}"
_RESOURCE = re.compile(f"({_NAME}): ")
_MONITOR = re.compile(f"monitor ({_NAME}): ")
_STAYS = "; stays: "
_UNHEALTHY = re.compile(rf"ill on ([^\s:;,]+): (.*?){_STAYS}(.*)", re.DOTALL)
_DIVERTED = "; it cannot start on "
_FIELDS = {
    "node": r"(?P<node>[^\s:;,]+)",
    "group": r"(?P<group>[^\s:;,]+)",
    "detail": "(?P<detail>.*?)",
    "finding": "(?P<finding>.*?)",
    "note": "(?:: (?P<detail>.*?))?",
}
_MOST_CAUSES = 4


@lru_cache(maxsize=2048)
def causes_of(text: str, online_on: str | None = None) -> Causes:
    """Derive the causes from the reason of a group in an earlier ledger or journal. There is at least one.

    `online_on` is the node where the group is online, "" if it is not online, and None if the caller does not know.
    A group can only be unhealthy where it is online, so elsewhere "; stays: " is part of a probe's output.
    """
    unhealthy = _UNHEALTHY.fullmatch(text)
    if unhealthy is not None and online_on in (None, unhealthy[1]):
        return (
            finding_of(unhealthy[2]).with_code(codes.UNHEALTHY, unhealthy[1]),
            Cause(codes.NO_FAILOVER, detail=unhealthy[3]),
        )
    causes: list[Cause] = []
    while not causes or (text and len(causes) < _MOST_CAUSES):
        cause, text = _first_cause(text)
        causes.append(cause)
    return (*causes, Cause(codes.OTHER, detail=text)) if text else tuple(causes)


def _first_cause(text: str) -> tuple[Cause, str]:
    """Return the cause that the text begins with, and the text of the causes after it."""
    for code, pattern in _patterns():
        found = pattern.fullmatch(text)
        if found is not None:
            fields = found.groupdict("")
            cause = Cause(code, fields.get("node", ""), fields.get("group", ""), detail=fields.get("detail", ""))
            if "finding" in fields:
                cause = finding_of(fields["finding"]).with_code(code, cause.node)
            return cause, fields["rest"]
    return Cause(codes.OTHER, detail=text), ""


@cache
def _patterns() -> list[tuple[str, Pattern[str]]]:
    patterns = []
    for code, template in ENCODING.items():
        if code in (codes.UNHEALTHY, codes.NO_FAILOVER, codes.OTHER, codes.RESOURCE_FAILED):
            continue
        pieces = re.split(r"\{(\w+)\}", template)
        body = "".join(_FIELDS[piece] if index % 2 else re.escape(piece) for index, piece in enumerate(pieces))
        # Free text has no end mark. Only one cause was ever appended to it.
        has_open_end = template.endswith(("{detail}", "{finding}", "{note}"))
        rest = f"{_DIVERTED[2:]}.*" if has_open_end else ".*"
        patterns.append((code, re.compile(f"{body}(?:; (?P<rest>{rest}))?", re.DOTALL)))
    return patterns


@lru_cache(maxsize=2048)
def finding_of(text: str) -> Cause:
    """Derive the cause from an owner's report or a failure: "RESOURCE: monitor MONITOR: DETAIL", or parts of it."""
    if not text:
        return codes.NO_CAUSE
    if text == ENCODING[codes.ADOPTED]:
        return Cause(codes.ADOPTED, detail=text)
    finding = Cause(codes.RESOURCE_FAILED, detail=text)
    resource = _RESOURCE.match(text)
    if resource is not None:
        finding = replace(finding, resource=resource[1], detail=text[resource.end() :])
    monitor = _MONITOR.match(finding.detail)
    if monitor is not None:
        finding = replace(finding, monitor=monitor[1], detail=finding.detail[monitor.end() :])
    return finding


_CHECK_ENTRY = re.compile(r"(?P<resource>\S+) of group \S+ [^:]*(?:: (?P<found>.*))?", re.DOTALL)
_UNHEALTHY_ENTRY = re.compile(r"group \S+ is (ill on .*)", re.DOTALL)
_LEFT_ENTRY = re.compile(r"(\S+) has left the cluster: its coordinator was ended")
_SILENCE = re.compile(r"last heard ([0-9]{1,9}(?:\.[0-9]+)?) s ago")


def reason_of_entry(text: str) -> str:
    """Return the reason at the end of a journal entry about a group."""
    return text.partition(": ")[2]


def cause_of_entry(code: str, text: str) -> Cause:
    """Derive the main cause of a journal or chronicle entry about a group or a node, which has no fields."""
    if code == "NODE-DOWN":
        left = _LEFT_ENTRY.fullmatch(text)
        return Cause(codes.SHUTDOWN, left[1]) if left else Cause(codes.NODE_SILENT)
    unhealthy = _UNHEALTHY_ENTRY.fullmatch(text) if code == "GROUP-ILL" else None
    return (causes_of(unhealthy[1]) if unhealthy else causes_of(reason_of_entry(text), ""))[0]


def finding_of_entry(code: str, text: str) -> Cause:
    """Derive resource, monitor and detail of an entry about a health check or a warning, which has no fields."""
    if code not in ("RESOURCE-ILL", "RESTARTING", "RESOURCE-WELL"):
        return finding_of(text)
    check = _CHECK_ENTRY.fullmatch(text)
    found = reason_of_entry(text)
    monitor = _MONITOR.match(found)
    return Cause(
        codes.RESOURCE_FAILED,
        resource=check["resource"] if check else "",
        monitor=monitor[1] if monitor else "",
        detail=found[monitor.end() :] if monitor else found,
    )


def silence_of_entry(text: str) -> float:
    """Return how long the node had been silent, from a NODE-DOWN entry of the leader's journal."""
    silence = _SILENCE.search(text)
    return float(silence[1]) if silence else 0.0
