"""Renders the output of `sundog status`: first the problems, then the nodes and groups. It uses only the status."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from sundog import platforms
from sundog.health.problem_codes import OUTAGE_CODES
from sundog.health.problem_folds import fold_problems
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.terminal import drills, formatting, node_roles, problems, replicas
from sundog.terminal._status_notes import (
    dropped_frame_lines,
    untrusted_probe_lines,
    unverified_monitor_lines,
)
from sundog.terminal._zone_summary import zone_lines
from sundog.terminal.colour import coloured
from sundog.terminal.formatting import TerminalSize, printable
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus, MaintenanceEntry

#: Terminal lines that the output cannot use: the command line and the next prompt.
RESERVED_LINES = 3
#: Problems for which the overview has a more detailed line from another field of the status.
_SHOWN_IN_DETAIL = ("maintenance", "node-detached", "stale-mirror")
_HEALTH_COLOURS = {"ok": "green", "critical": "red"}


def render_overview(
    status: ClusterStatus,
    page: TerminalSize,
    every: bool = False,
    remote: bool = False,
    zones: Collection[str] | None = None,
) -> str:
    """Render the status.

    With `every`, list each group even if the terminal is too short. `remote` means that the status is from another
    node. `zones` limits the list of zones to these GROUP.RESOURCEs.
    """
    first = _headline(status, remote)
    waits = "" if _reports_lost_quorum(status) else status.get("waits")
    lines = [line for text in (first, waits) if text for line in formatting.wrap_text(text, page.width)]
    troubled = [name for name, group in status["groups"].items() if not group.get("serving")]
    lines += health_lines(status, page, every)
    notes = [*dropped_frame_lines(status), *unverified_monitor_lines(status), *untrusted_probe_lines(status)]
    lines += render_section(
        msg("MAINTENANCE"),
        [*_patch_lines(status), *maintenance_lines(status), *_stop_lines(status), *detached_node_lines(status)],
        page,
        "yellow",
    )
    moving = [formatting.describe_progress(name, group) for name, group in status["groups"].items()]
    lines += render_section(msg("UNDER WAY"), [line for line in moving if line], page, "yellow")
    lines += ["", *formatting.table(formatting.NODE_COLUMNS, node_table_rows(status, page), page).split("\n")]
    roles = [
        *node_roles.vote_lines(status),
        *node_roles.site_lines(status),
        *node_roles.standby_lines(status, every),
        *node_roles.unused_node_lines(status),
    ]
    end = [
        line
        for text in (*roles, *version_lines(status), *notes, *long_lease_lines(status), *tie_breaker_lines(status))
        for line in formatting.wrap_text(text, page.width, "  ")
    ]
    end = ["", *end] if end else []
    end = [
        *zone_lines(status, page, every, zones),
        *replica_lines(status, page, every),
        *drills.status_lines(status["groups"], page, every),
        *end,
    ]
    room = page.height - RESERVED_LINES - len(lines) - len(end) - 2
    max_lines = max(room, 1) if page.height and not every else 0
    table = group_table(status, troubled, page, max_lines)
    return "\n".join(map(translate, [*lines, "", *table, *end]))


def _reports_lost_quorum(status: ClusterStatus) -> bool:
    return any(problem["code"] == "no-quorum" for problem in status.get("problems", ()))


def _list_diagnosed_groups(status: ClusterStatus) -> Collection[str]:
    """Return the groups whose present cause is among the problems, so that their rows need not repeat it."""
    if _reports_lost_quorum(status):
        return status["groups"].keys()
    # Only the row of a group whose owner is down has the reply of the fence device.
    outages = [problem for problem in status.get("problems", ()) if problem["code"] in OUTAGE_CODES]
    names = [problem["subject"]["name"] for problem in outages if problem["code"] != "group-owner-down"]
    return names if len(names) <= problems.MAX_LINES_PER_CODE else ()


def _headline(status: ClusterStatus, remote: bool) -> str:
    if status.get("mode") == "single":
        return msg(
            "single host {node}, configuration {config_version}",
            node=status["node"],
            config_version=status.get("config_version"),
        )
    if "manager" in status:
        manager = f"{status['manager']['name'].capitalize()} {status['manager']['version']}".strip()
        parts = [msg("cluster {cluster}, managed by {manager}", cluster=status["cluster"], manager=manager)]
        if status["leader"]:
            parts.append(f"DC {status['leader']}")
        return printable(join("; ", [*parts, msg("this is {node}", node=status["node"])]))
    lease = status.get("lease_s")
    return msg(
        "cluster {cluster}, configuration {config_version}, ledger {version}; leader {leader}; {origin}, {lease}",
        cluster=status["cluster"],
        config_version=status.get("config_version"),
        version=status.get("version"),
        leader=status.get("leader") or msg("none"),
        origin=(msg("reported by {node}") if remote else msg("this is {node}")).format(node=status["node"]),
        lease=msg("lease {lease:.1f} s", lease=lease) if isinstance(lease, (int, float)) else msg("no lease"),
    )


def replica_lines(status: ClusterStatus, page: TerminalSize, every: bool) -> list[str]:
    """Return the table of standbys. If it would fill a terminal, the healthy replicas are only counted."""
    shown = [group["replica"] for group in status["groups"].values() if "replica" in group]
    count = len(shown)
    if page.height and not every and count > page.height // 4:
        shown = [replica for replica in shown if not replicas.is_healthy(replica)][: page.height // 4]
    lines = replicas.format_standby_table(shown, page).splitlines()
    if count > len(shown):
        lines.append(translate(msg("'sundog replica list' shows all {count} replicas", count=count)))
    return ["", *lines] if lines else []


def health_lines(status: ClusterStatus, page: TerminalSize, every: bool) -> list[str]:
    """Return the health line, and the problems that no other section shows."""
    health = status["health"]
    moving = {name for name, group in status["groups"].items() if formatting.describe_progress(name, group)}
    overdue = {problem["group"] for problem in status["problems"] if problem["severity"] == "critical"}
    shown = [
        problem
        for problem in status["problems"]
        if problem["code"] not in _SHOWN_IN_DETAIL
        and not (problem["code"] == "group-in-transition" and problem["group"] in moving - overdue)
    ]
    stale = [line for name, group in status["groups"].items() for line in formatting.stale_pool_lines(name, group)]
    folds = fold_problems(shown)
    known = problems.format_problems(
        (problem for fold in folds if fold[0]["severity"] != "unknown" for problem in fold), every
    )
    unknown = problems.format_problems(
        (problem for fold in folds if fold[0]["severity"] == "unknown" for problem in fold), every
    )
    line = translate(msg("health: {health}", health=word(health)))
    return [
        coloured(line, _HEALTH_COLOURS.get(health, "yellow")) if page.width else line,
        *render_section(msg("PROBLEMS"), [*known, *stale], page, "red"),
        *render_section(msg("UNKNOWN"), unknown, page, "yellow"),
        *render_section(msg("NOTICES"), list(map(problems.describe_notice, status.get("notices", ()))), page, "yellow"),
    ]


def render_section(head: str, items: Sequence[str], page: TerminalSize, colour: str) -> list[str]:
    """Return a heading with its indented items, or no lines if there are no items."""
    lines = [
        line for text in items for line in formatting.wrap_text("  " + printable(translate(text)), page.width, "    ")
    ]
    return ["", coloured(translate(head), f"bold {colour}") if page.width else translate(head), *lines] if lines else []


def _describe_maintenance(entry: MaintenanceEntry) -> str:
    period = msg("until {time}", time=format_time(entry["until"])) if entry["until"] else msg("until it is resumed")
    subject = entry["what"]
    if "factor" in entry:
        return msg(
            "{subject} is multiplied by {factor:g} {period}", subject=subject, factor=entry["factor"], period=period
        )
    state = msg("being drained") if entry.get("groups_left") else word(entry["done"])
    return msg("{subject} is {state} {period}", subject=subject, state=state, period=period)


def _patch_lines(status: ClusterStatus) -> list[str]:
    """Return the progress of a patch run, or the next steps after its failure."""
    run = status.get("patch")
    if run is not None and run["state"] == "running":
        done = sum(node["step"] == "done" for node in run["nodes"])
        text = msg(
            "patching, {done} of {total} nodes done: {step}", done=done, total=len(run["nodes"]), step=run["text"]
        )
        return [join(": ", filter(None, (text, run["problem"])))]
    if run is not None and any(problem["code"] == "patch-failed" for problem in status["problems"]):
        return [join("; ", (run["text"], run["remedy"]))]
    return []


def maintenance_lines(status: ClusterStatus) -> list[str]:
    return describe_records(status.get("maintenance") or ())


def _stop_lines(status: ClusterStatus) -> list[str]:
    return [
        line
        for name, group in status["groups"].items()
        for line in formatting.stopped_resource_lines(name, group.get("stopped_resources", {}))
    ]


def describe_records(records: Iterable[MaintenanceEntry]) -> list[str]:
    """Return a line for each maintenance record, with its reason, author and expiry."""
    return [
        msg(
            "{maintenance}, since {time}: {comment} ({user})",
            maintenance=_describe_maintenance(entry),
            time=format_time(entry["since"]),
            comment=entry["reason"],
            user=entry["by"],
        )
        for entry in records
    ]


def detached_node_lines(status: ClusterStatus) -> list[str]:
    return [
        msg(
            "{name} runs its groups without a coordinator, so they have no health checks and no failover: "
            "'{command}' there; if it is off, 'sundog fence confirm {name}'",
            name=name,
            command=platforms.current().commands.enable_sundog(),
        )
        for name, node in status["nodes"].items()
        if node.get("detached")
    ]


def version_lines(status: ClusterStatus) -> list[str]:
    """Return one line with the Sundog version of each node. The nodes of another cluster manager have none."""
    if "manager" in status:
        return []
    hosts: dict[str, list[str]] = {}
    for name, node in status["nodes"].items():
        if "version" in node:
            hosts.setdefault(node["version"] or msg("unknown"), []).append(name)
    parts = [
        msg("{version} on {nodes}", version=version, nodes=msg("all hosts") if len(hosts) == 1 else ", ".join(names))
        for version, names in hosts.items()
    ]
    return [printable(msg("version {versions}", versions=join("; ", parts)))] if parts else []


def format_time(seconds: float) -> str:
    """Format a Unix time in this host's time zone."""
    return formatting.format_clock_time(datetime.fromtimestamp(seconds, UTC).isoformat())


def node_table_rows(status: ClusterStatus, on: TerminalSize) -> list[formatting.Row]:
    """Return the rows of the node table. If the links would take too much width, those that are up are only counted."""
    rows = formatting.node_rows(status)
    if on.width and any(len(row[3]) > on.width // 3 for row in rows):
        return [
            (*row[:3], summarise_links(status["nodes"][name].get("links") or {}), row[4])
            for name, row in zip(status["nodes"], rows)
        ]
    return rows


def summarise_links(states: Mapping[str, str]) -> str:
    up = sum(state == "up" for state in states.values())
    others = [f"{link} {translate(word(state))}" for link, state in states.items() if state != "up"]
    return ", ".join([*others, f"{up} {translate(word('up'))}"] if up else others) or "-"


def group_table(status: ClusterStatus, troubled: Collection[str], page: TerminalSize, max_lines: int) -> list[str]:
    """Return the table of groups.

    If it needs more than `max_lines` lines, healthy groups are only counted; 0 means no limit.
    """
    shown = status["groups"]
    if max_lines and len(shown) > max_lines:
        shown = {name: group for name, group in shown.items() if name in troubled or not is_settled(group)}
    # At a terminal, the details of single resources are already shown among the problems.
    rows = formatting.group_rows({**status, "groups": shown}, bool(page.width), _list_diagnosed_groups(status))
    more = len(status["groups"]) - len(shown)
    summary = (
        msg("{count} more groups are online and healthy: 'sundog status --all' lists them", count=more)
        if rows
        else msg("{count} groups are online and healthy: 'sundog status --all' lists them", count=more)
    )
    return [
        *(formatting.table(formatting.GROUP_COLUMNS, rows, page, cut=True).split("\n") if rows or not more else []),
        *([summary] if more else []),
    ]


def is_settled(group: GroupStatus) -> bool:
    return bool(group["state"] == "online" and not group.get("doing"))


def move_blocking_maintenance_lines(status: ClusterStatus) -> list[str]:
    """Return the maintenance records that keep groups from moving."""
    records = status.get("maintenance") or ()
    return describe_records(entry for entry in records if "factor" not in entry and not entry["scope"]["name"])


def long_lease_lines(status: ClusterStatus) -> list[str]:
    """Return a line for each node that has, or may still have, the long lease of a lone owner."""
    if "timeouts" not in status:
        return []
    timeouts = status["timeouts"]
    template = (
        msg("{node} may still have a long lease: its groups fail over only after {wait_s:g} s of silence")
        if timeouts["lease_s"] < timeouts["wait_s"]
        else msg("{node} has a long lease of {wait_s:g} s, so that it outlasts a brief loss of quorum")
    )
    return [template.format(node=node, wait_s=timeouts["wait_s"]) for node in timeouts.get("long_leases", ())]


def tie_breaker_lines(status: ClusterStatus) -> list[str]:
    """Return the state of the tie-breaker's ping targets, as seen from this node."""
    targets = (status.get("arbiter") or {}).get("targets") or {}
    states = join(
        ", ",
        (
            (msg("{address} answers") if target["answers"] else msg("{address} is silent")).format(address=address)
            for address, target in targets.items()
        ),
    )
    return (
        [
            msg(
                "ping tie-breaker: {states}; {threshold} must answer",
                states=states,
                threshold=status["arbiter"]["threshold"],
            )
        ]
        if targets
        else []
    )
