"""Derives the problems from the status of a coordinator of 0.1.0, which reports neither health nor problems.

The result is only text for the overview. The status gets no `problems`, because a program would take an empty list for
health.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from sundog.control._legacy_replies import scope_of
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.messages import join, msg, msg_plural
from sundog.terminal import formatting
from sundog.terminal._status_notes import (
    abbreviate_names,
    dropped_frame_lines,
    smf_setup_failure_lines,
    untrusted_probe_lines,
    unverified_monitor_lines,
)
from sundog.terminal.formatting import printable
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus

#: For each group without a ready standby, the reason why no other node can run it.
StandbyProblems = Mapping[str, str]
#: The leader's report on standbys is omitted if it takes longer than this.
STANDBYS_TIMEOUT_S = 2.0


def fetch_standby_problems(path: str, status: ClusterStatus) -> StandbyProblems:
    """Ask the coordinator at `path` about the standbys of the groups in its status, unless the status reports them."""
    if "problems" in status or not status.get("leader"):
        return {}
    try:
        reasons = Control(path, STANDBYS_TIMEOUT_S, message_ids=True).standbys()
    except SundogError:  # it does not have the operation, or has just lost its leader
        return {}
    return {name: reason for name, reason in reasons.items() if name in status["groups"]}


def derive_overview(status: ClusterStatus, without_standby: StandbyProblems) -> tuple[list[str], list[str], list[str]]:
    """Return the names of the groups that are in trouble, the problems, and the notes for the end of the overview."""
    troubles = {
        name: text
        for name, group in status["groups"].items()
        if (text := owner_down_warning(status, group) or describe_outage(group))
    }
    return list(troubles), derive_problems(status, troubles, without_standby), warning_lines(status)


def derive_problems(status: ClusterStatus, troubles: Mapping[str, str], without_standby: StandbyProblems) -> list[str]:
    """Derive the problems, worst first, from the status of a coordinator that does not report them."""
    of_groups = status["groups"].items()
    here = status["nodes"].get(status["node"])
    outside = here is not None and here["state"] == "out"
    lost = (
        []
        if status.get("leader")
        else [
            msg(
                "no quorum: {node} has no leader, so its view of other nodes may be out of date; check on "
                "another node too",
                node=status["node"],
            )
        ]
    )
    return [
        *lost,
        *merge_by_text(troubles.items()),
        *stray_lines(status, troubles),
        *smf_setup_failure_lines(status),
        *(
            msg(
                "{name}: {state} for {age}",
                name=name,
                state=word("down" if node["state"] == "out" else node["state"]),
                age=formatting.format_age(node.get("since_s")),
            )
            for name, node in status["nodes"].items()
            if node["state"] != "up" and not (outside and node["state"] == "unknown")
        ),
        *(
            msg("{name}: link {link} {state}", name=name, link=link, state=word(state))
            for name, node in status["nodes"].items()
            if node["state"] == "up"
            for link, state in (node.get("links") or {}).items()
            if state in ("lost", "down")
        ),
        *incomplete_drain_lines(status),
        *host_problem_lines(status),
        *failure_lines(status),
        *merge_by_text(
            (name, msg("no other node can run it: {reason}", reason=reason))
            for name, reason in without_standby.items()
            if name not in status["groups"] or not status["groups"][name].get("strays")
        ),
        *merge_by_text(
            (name, msg("{misplaced}; see 'sundog balance'", misplaced=group["misplaced"]))
            for name, group in of_groups
            if group.get("misplaced")
        ),
        *(line for name, group in of_groups for line in formatting.stale_pool_lines(name, group)),
        *fence_problem_lines(status),
        *dropped_frame_lines(status),
        *unverified_monitor_lines(status),
    ]


def stray_lines(status: ClusterStatus, troubles: Mapping[str, str]) -> list[str]:
    """Return a line for each resource that is active without a permit, unless the group's own line mentions it."""
    return [
        msg("{name}: {text}; it starts on no other node meanwhile", name=name, text=stray["text"])
        for name, group in status["groups"].items()
        for stray in group.get("strays") or ()
        if stray["text"] not in troubles.get(name, "")
    ]


def incomplete_drain_lines(status: ClusterStatus) -> list[str]:
    """List the groups that still run on a drained node, so that an operator does not reboot it under them."""
    drained = {scope_of(entry)["node"] for entry in status.get("maintenance") or () if entry["done"] == "drained"}
    return merge_by_text(
        (name, msg("still on {owner}, which is being drained", owner=group["owner"]))
        for name, group in status["groups"].items()
        if group["state"] == "online" and group["owner"] in drained
    )


def owner_down_warning(status: ClusterStatus, group: GroupStatus) -> str:
    """Return a warning if the group's owner is down, else "".

    The ledger lists the group as online until the failover, which a timeout multiplier or fencing can delay for long.
    """
    owner = status["nodes"].get(group.get("owner") or "")
    silent = group["state"] == "online" and owner and owner["state"] == "down" and not owner.get("detached")
    return msg("may not be serving: {owner} is down", owner=group["owner"]) if silent else ""


def describe_outage(group: GroupStatus) -> str:
    """Return why the group is fully or partly out of service, or ""."""
    if group["state"] == "stop-failed":
        return msg("blocked on {owner}: {reason}", owner=group["owner"], reason=formatting.format_reason(group))
    if group["state"] == "offline" and group.get("wanted") == "online":
        return msg("offline: {reason}", reason=formatting.format_reason(group) or msg("no reason is known"))
    details = (
        list(formatting.abnormal_resources(group).values())
        if group["state"] == "online" and not group.get("doing")
        else []
    )
    details += [
        msg("monitor {name} failed: {result}", name=name, result=result["said"])
        for name, result in (group.get("monitors") or {}).items()
        if result["state"] == "bad"
    ]
    # Only the owner has the check results. Other nodes learn from the ledger that a group is unhealthy.
    return join(", ", details) or (formatting.format_reason(group) if group.get("ill") else "")


def merge_by_text(entries: Iterable[tuple[str, str]]) -> list[str]:
    """Merge names that have the same text into one line, such as "web, db: offline". Skip names without a text."""
    names: dict[str, list[str]] = {}
    for name, text in entries:
        if text:
            names.setdefault(text, []).append(name)
    return [msg("{names}: {text}", names=abbreviate_names(members), text=text) for text, members in names.items()]


def failure_lines(status: ClusterStatus) -> list[str]:
    return [
        msg_plural(
            "{group} failed on {node}: {reason}; to clear the failure, run 'sundog group clear {group}'",
            "{group} failed on {node} {count} times: {reason}; to clear the failure, run 'sundog group clear {group}'",
            max(failure.get("count", 1), 1),
            group=name,
            node=failure["node"],
            reason=printable(failure.get("reason") or msg("no reason given")),
        )
        for name, group in status["groups"].items()
        for failure in group.get("failures") or ()
    ]


def warning_lines(status: ClusterStatus) -> list[str]:
    """Return the warnings of health checks, and a line if the checks are not running."""
    lines = [
        msg("{name}: {check}: {warning}", name=name, check=check, warning=printable(result["warning"]))
        for name, group in status["groups"].items()
        for check, result in {**(group.get("watch") or {}), **(group.get("monitors") or {})}.items()
        if result.get("warning")
    ]
    lines += [
        msg("{node}: {name}: {warning}", node=status["node"], name=name, warning=printable(result["warning"]))
        for name, result in (status.get("monitors") or {}).items()
        if result.get("warning")
    ]
    lines += untrusted_probe_lines(status)
    reasons = {
        result["said"]
        for group in status["groups"].values()
        for result in (group.get("watch") or {}).values()
        if result["state"] == "waiting" and result.get("said")
    }
    return lines + [
        msg("health checks are not running on {node}: {reason}", node=status["node"], reason=reason)
        for reason in sorted(reasons)
    ]


def host_problem_lines(status: ClusterStatus) -> list[str]:
    """Return the failed health checks of this host, and a failing hardware watchdog."""
    host = dict(status.get("host") or {})
    failfast = host.pop("failfast", None)
    lines = [
        msg("{node} is unhealthy: {text}", node=status["node"], text=printable(text))
        for text in host.values()
        if isinstance(text, str) and text != "well"
    ]
    lines += [
        msg("{node}: monitor {name} failed: {result}", node=status["node"], name=name, result=printable(result["said"]))
        for name, result in (status.get("monitors") or {}).items()
        if result["state"] == "bad"
    ]
    if isinstance(failfast, dict) and failfast.get("watchdog") == "failing":
        lines.append(msg("{node}: the hardware watchdog does not accept commands", node=status["node"]))
    return lines


def fence_problem_lines(status: ClusterStatus) -> list[str]:
    return [
        msg(
            "fence device {device} of {node} does not work: {error}",
            device=level["device"],
            node=node,
            error=printable(level["error"]),
        )
        for node, levels in (status.get("fence") or {}).items()
        for level in levels
        if level["error"]
    ]
