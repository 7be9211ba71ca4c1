"""Renders the output of `sundog status`: first the problems, then the nodes and groups. It uses only the status.

The coordinator reports the problems. A coordinator of an earlier version sends no `problems`, and only then does
`derive_problems` derive them from the other fields.
"""

from __future__ import annotations

from datetime import datetime, timezone
from typing import TYPE_CHECKING, Collection, Iterable, Mapping, Sequence, Union

from sundog import platforms
from sundog.control.maintenance_scope import is_about, scope_of
from sundog.health.problem_codes import OUTAGE_CODES
from sundog.health.problem_folds import fold_problems
from sundog.language.translation import translate
from sundog.messages import join, msg, msg_plural
from sundog.terminal import drills, formatting, node_roles, problems, replicas
from sundog.terminal.colour import coloured
from sundog.terminal.formatting import TerminalSize, printable
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.configuration import ApplyReply
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus, MaintenanceEntry

#: For each group without a ready standby, the reason why no other node can run it.
StandbyProblems = Mapping[str, str]
#: Terminal lines that the output cannot use: the command line and the next prompt.
RESERVED_LINES = 3
MAX_NAMES = 6
#: Problems for which the overview has a more detailed line from another field of the status.
_SHOWN_IN_DETAIL = ("maintenance", "node-detached", "stale-mirror")
_HEALTH_COLOURS = {"ok": "green", "critical": "red"}


def render_overview(
    status: ClusterStatus,
    without_standby: StandbyProblems,
    page: TerminalSize,
    every: bool = False,
    remote: bool = False,
) -> str:
    """Render the status.

    With `every`, list each group even if the terminal is too short. `remote` means that the status is from another
    node.
    """
    first = _headline(status, remote)
    if status.get("mode") == "single":
        without_standby = {}
    waits = "" if _reports_lost_quorum(status) else status.get("waits")
    lines = [line for text in (first, waits) if text for line in formatting.wrap_text(text, page.width)]
    troubled: Collection[str]
    if "problems" in status:
        troubled = [name for name, group in status["groups"].items() if not group.get("serving")]
        lines += health_lines(status, page, every)
        notes = [*dropped_frame_lines(status), *unverified_monitor_lines(status), *untrusted_probe_lines(status)]
    else:
        troubled = troubles = {
            name: text
            for name, group in status["groups"].items()
            if (text := owner_down_warning(status, group) or describe_outage(group))
        }
        lines += render_section(msg("PROBLEMS"), derive_problems(status, troubles, without_standby), page, "red")
        notes = warning_lines(status)
    lines += render_section(
        msg("MAINTENANCE"), [*maintenance_lines(status), *detached_node_lines(status)], page, "yellow"
    )
    moving = [formatting.describe_progress(name, group) for name, group in status["groups"].items()]
    lines += render_section(msg("UNDER WAY"), [line for line in moving if line], page, "yellow")
    lines += ["", *formatting.table(formatting.NODE_COLUMNS, node_table_rows(status, page), page).split("\n")]
    roles = [*node_roles.vote_lines(status), *node_roles.site_lines(status), *node_roles.standby_lines(status, every)]
    end = [
        line
        for text in (*roles, *version_lines(status), *notes, *long_lease_lines(status), *tie_breaker_lines(status))
        for line in formatting.wrap_text(text, page.width, "  ")
    ]
    end = ["", *end] if end else []
    end = [*replica_lines(status, page, every), *drills.status_lines(status["groups"], page, every), *end]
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
    outages = [one for one in status.get("problems", ()) if one["code"] in OUTAGE_CODES]
    names = [one["subject"]["name"] for one in outages if one["code"] != "group-owner-down"]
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
    shown = [
        problem
        for problem in status["problems"]
        if problem["code"] not in _SHOWN_IN_DETAIL
        and not (problem["code"] == "group-in-transition" and problem["group"] in moving)
    ]
    stale = [line for name, group in status["groups"].items() for line in formatting.stale_pool_lines(name, group)]
    folds = fold_problems(shown)
    known = problems.format_problems((one for fold in folds if fold[0]["severity"] != "unknown" for one in fold), every)
    unknown = problems.format_problems(
        (one for fold in folds if fold[0]["severity"] == "unknown" for one in fold), every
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


def maintenance_lines(status: ClusterStatus) -> list[str]:
    return describe_records(status.get("maintenance") or ())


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
    return formatting.format_clock_time(datetime.fromtimestamp(seconds, timezone.utc).isoformat())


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


def smf_setup_failure_lines(answer: Union[ClusterStatus, ApplyReply]) -> list[str]:
    """Describe the SMF setup failures in a status or an apply reply.

    Groups with the same node and cause share a line.
    """
    groups: dict[tuple[str, str], list[str]] = {}
    for failure in answer.get("layout_failures") or ():
        groups.setdefault((failure["node"], failure["cause"]), []).extend(
            [failure["group"]] if failure["group"] else []
        )
    return [
        msg(
            "{node} cannot set up the services of {names}: {cause}",
            node=node,
            names=abbreviate_names(names),
            cause=printable(cause),
        )
        if names
        else msg("{node} cannot apply the configuration: {cause}", node=node, cause=printable(cause))
        for (node, cause), names in groups.items()
    ]


def unverified_monitor_lines(status: ClusterStatus) -> list[str]:
    """Return a warning for each unverified monitor of this node's groups. Only the owner has the check results."""
    records = status.get("maintenance") or ()
    lines = (
        formatting.unverified_monitor_warning(name, monitor, status["node"], entry)
        for name, group in status["groups"].items()
        for monitor, entry in (group.get("monitors") or {}).items()
        if not any(is_about(record, group=name, name=monitor) for record in records)
    )
    return [line for line in lines if line]


def incomplete_drain_lines(status: ClusterStatus) -> list[str]:
    """List the groups that still run on a drained node, so that an operator does not reboot it under them."""
    drained = {scope_of(entry)["node"] for entry in status.get("maintenance") or () if entry["done"] == "drained"}
    return merge_by_text(
        (name, msg("still on {owner}, which is being drained", owner=group["owner"]))
        for name, group in status["groups"].items()
        if group["state"] == "online" and group["owner"] in drained
    )


def move_blocking_maintenance_lines(status: ClusterStatus) -> list[str]:
    """Return the maintenance records that keep groups from moving."""
    records = status.get("maintenance") or ()
    return describe_records(entry for entry in records if "factor" not in entry and not scope_of(entry)["name"])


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


def abbreviate_names(names: Sequence[str]) -> str:
    if len(names) <= MAX_NAMES:
        return ", ".join(names)
    return msg("{names} and {count} more", names=", ".join(names[: MAX_NAMES - 1]), count=len(names) - MAX_NAMES + 1)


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


def untrusted_probe_lines(status: ClusterStatus) -> list[str]:
    return [
        msg(
            "{name}: {resource}: its probe succeeds even where it is stopped, so a second copy would go unnoticed",
            name=name,
            resource=resource,
        )
        for name, group in status["groups"].items()
        for resource in group.get("untrusted_probes") or ()
    ]


def long_lease_lines(status: ClusterStatus) -> list[str]:
    """Return a line for each node that has, or may still have, the long lease of a lone owner."""
    if "timeouts" not in status:
        return []
    timeouts = status["timeouts"]
    template = (
        msg("{node} may still have a long lease: its groups fail over only after {wait_s:g} s of silence")
        if timeouts["lease_s"] < timeouts["wait_s"]
        else msg("{node} has a long lease of {wait_s:g} s, because no other node can take over")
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


def dropped_frame_lines(status: ClusterStatus) -> list[str]:
    counts = (status.get("counters") or {}).get("dropped") or {}
    reasons = (
        ("key", msg("{count} frames dropped with a wrong key (another cluster on this network, or another key file)")),
        ("garbage", msg("{count} frames dropped that were malformed")),
    )
    return [reason.format(count=counts[kind]) for kind, reason in reasons if counts.get(kind)]
