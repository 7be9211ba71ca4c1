"""Formats tables, ages and reasons. A terminal gets colours and wrapped lines; a pipe gets plain columns."""

from __future__ import annotations

import re
import sys
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import UTC, date, datetime
from functools import cache
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from sundog.durations import format_duration
from sundog.language import current_language
from sundog.language.translation import translate
from sundog.message_codec import restore
from sundog.messages import join, msg, plain
from sundog.system.log import sanitize
from sundog.terminal._resource_states import FAILED, label_application, label_instance
from sundog.terminal.colour import coloured
from sundog.terminal.vocabulary import column_title, word
from sundog.terminal.wide_text import clip_to_width, display_width, wrap_wide_text
from sundog.text import printable as printable
from sundog.text import shorten

if TYPE_CHECKING:
    from sundog.control.replies.common import MonitorStatus
    from sundog.control.replies.groups import (
        GroupPlacement,
        GroupStatus,
        LastKnownService,
        ServiceStatus,
        StoppedResource,
    )
    from sundog.control.replies.history import JournalEntry
    from sundog.control.replies.status import ClusterStatus, NodeStatus

    class ShownNode(NodeStatus, total=False):
        """In a status that is limited to some groups, a node has the names of all its groups."""

        groups: list[str]


Row = Sequence[str]
MIN_LAST_COLUMN_WIDTH = 20  # minimum width of a table's last column
COLOURS: Mapping[str, str] = {
    "up": "green",
    "online": "green",
    "down": "red",
    "stop-failed": "red",
    "unproven": "red",
    "maintenance": "red",
    "failed": "red",
    "unhealthy": "red",
    "unclean": "red",
    "pending": "yellow",
    "shutdown": "yellow",
    "starting": "yellow",
    "stopping": "yellow",
    "restarting": "yellow",
    "verifying": "yellow",
    "unverified": "yellow",
    "unknown": "yellow",
    "chosen": "green",
    "in-step": "green",
    "behind": "yellow",
}

#: Causes in the ledger that name a node on which the group has failed, or which was lost.
_PAST_FAILURES = frozenset(
    ("failover", "failed", "final-reset", "node-silent", "node-off", "node-barred", "node-reset", "node-rebooted")
)
#: Columns whose cells may be codes of states. A name in another column is never translated, even if it is "down".
_STATE_COLUMNS = frozenset(("STATE", "VERDICT"))

#: The escape sequences that Sundog itself emits: bold, red, green, yellow and reset.
_OWN_ESCAPES = re.compile(r"(\x1b\[(?:0|1|31|32|33)(?:;(?:1|31|32|33))*m)")


def sanitise(text: str) -> str:
    """Remove all control sequences except Sundog's own colours, because `text` may quote untrusted output."""
    return "".join(part if place % 2 else sanitize(part) for place, part in enumerate(_OWN_ESCAPES.split(text)))


class TerminalSize(NamedTuple):
    """The size of the terminal. Both values are 0 for a pipe, which also gets no colours."""

    width: int = 0
    height: int = 0


def terminal_size() -> TerminalSize:
    if not sys.stdout.isatty():
        return TerminalSize()
    import shutil

    return TerminalSize(*shutil.get_terminal_size())


def table(head: Row, rows: Sequence[Row], on: TerminalSize | None = None, cut: bool = False) -> str:
    """Format a table with aligned columns. With `cut`, the last column is truncated instead of wrapped."""
    language = current_language()
    rows = [
        _prepare_row(
            [translate(word(cell) if name in _STATE_COLUMNS else cell, language) for name, cell in zip(head, row)]
        )
        for row in rows
    ]
    head = [translate(column_title(name), language) for name in head]
    width = (on or terminal_size()).width
    return coloured_table(head, rows, width, cut) if width else plain_table(head, rows)


def _prepare_row(row: Row) -> Row:
    whole = "".join(row)
    return row if whole.isascii() and whole.isprintable() else [printable(cell) for cell in row]


def _fill(text: str, width: int) -> str:
    """Return the spaces that fill the text to `width` columns."""
    return " " * (width - display_width(text))


def _align_left(text: str, width: int) -> str:
    return f"{text}{_fill(text, width)}"


def plain_table(head: Row, rows: Sequence[Row]) -> str:
    widths = column_widths(head, rows)
    return "\n".join("  ".join(map(_align_left, row, widths)).rstrip() for row in (head, *rows))


def column_widths(head: Row, rows: Sequence[Row]) -> list[int]:
    return [max(map(display_width, column)) for column in zip(head, *rows)]


def coloured_table(head: Row, rows: Sequence[Row], width: int, cut: bool = False) -> str:
    """Format a table in colour. The last column is narrowed to fit `width`, as far as possible."""
    *before, _ = column_widths(head, rows)
    max_width = max(width - sum(before) - 2 * len(before), MIN_LAST_COLUMN_WIDTH)
    lines = ["  ".join(coloured(cell, "bold") + _fill(cell, wide) for cell, wide in zip(head, [*before, 0]))]
    for *cells, last in rows:
        first, *more = [truncate(last, max_width)] if cut else wrap_text(last, max_width)
        begin = "".join(colour_state(cell) + _fill(cell, wide + 2) for cell, wide in zip(cells, before))
        lines += [
            (begin + colour_state(first)).rstrip(),
            *(" " * (sum(before) + 2 * len(before)) + line for line in more),
        ]
    return "\n".join(lines)


def colour_state(cell: str) -> str:
    colour = _colours_by_word(current_language()).get(cell)
    return coloured(cell, colour) if colour else cell


@cache
def _colours_by_word(language: str) -> dict[str, str]:
    return {translate(word(state), language): colour for state, colour in COLOURS.items()}


def pad(text: str, width: int) -> str:
    """Translate `text`, and fill it with spaces to `width` terminal columns."""
    return _align_left(translate(text), width)


def pad_left(text: str, width: int) -> str:
    """Like `pad`, but align the text to the right."""
    text = translate(text)
    return f"{_fill(text, width)}{text}"


def truncate(text: str, room: int) -> str:
    """Translate `text`, and shorten it to `room` terminal columns."""
    text = plain(translate(text))
    if display_width(text) <= room:
        return text
    fitting = len(clip_to_width(text, max(room - 1, 0)))
    return shorten(text + "…", min(fitting + 1, room), "…")  # the added character forces a cut


def wrap_text(text: str, width: int, indent: str = "") -> list[str]:
    """Translate `text`, and wrap it into at least one line. A width of 0 means no limit."""
    text = translate(text)
    if not width:
        return [text]
    if len(text) <= width and text.isascii() and text.isprintable():
        return [text.rstrip()]
    return wrap_wide_text(text, max(width, 1), indent)


def format_age(seconds: Any) -> str:
    """Format a duration in a single unit: 45 s, 12 min, 3 h, 9 d."""
    return format_duration(seconds) if isinstance(seconds, (int, float)) else "-"


def format_clock_time(instant: str | None) -> str:
    """Format an ISO time in this host's time zone, as 12:03:10, with the date if it is not today."""
    try:
        at = datetime.fromisoformat(instant or "").astimezone()
    except ValueError:
        return ""
    day = at.date()
    time = at.time()
    return time.isoformat("seconds") if day == date.today() else f"{day} {time.isoformat('minutes')}"


def groups_by_owner(status: ClusterStatus) -> dict[str | None, list[str]]:
    by_owner: dict[str | None, list[str]] = {}
    for name, group in status["groups"].items():
        for node in active_nodes(group):
            by_owner.setdefault(node, []).append(name)
    return by_owner


def active_nodes(group: GroupStatus) -> list[str]:
    """Return the nodes on which the group is active. Only a clone of another cluster manager has several."""
    if group.get("active_on"):
        return list(group["active_on"])
    owner = group.get("owner")
    return [owner] if group["state"] != "offline" and owner else []


def format_active_nodes(group: GroupStatus) -> str:
    """Return the group's nodes as one word, such as "n1(promoted),n2"."""
    roles = group.get("active_on") or {}
    return join(
        ",",
        (msg("{node}(promoted)", node=node) if roles.get(node) == "promoted" else node for node in active_nodes(group)),
    )


def node_rows(status: ClusterStatus) -> list[Row]:
    """Return the rows of the node table, for the columns in `NODE_COLUMNS`."""
    by_owner = groups_by_owner(status)
    rows: list[Row] = []
    for name, node in status["nodes"].items():
        links = ", ".join(f"{link} {translate(word(state))}" for link, state in node.get("links", {}).items()) or "-"
        groups = " ".join(cast("ShownNode", node).get("groups", by_owner.get(name, [])))
        if is_only_remembered(status):
            groups = "?"
        elif has_unknown_groups(status, name, bool(groups)):
            groups = describe_unknown(groups)
        mark = "*" if name == status.get("leader") else ""
        lasts = (">" if node.get("earlier") else "") + format_age(node.get("since_s"))
        state = node.get("condition") or node["state"]
        if state == "out" and name == status["node"]:
            state = msg("excluded")  # it has replied, so it is not down
        rows.append((name + mark, state, lasts, links, groups or "-"))
    return rows


def has_unknown_groups(status: ClusterStatus, node: str, is_owner: bool) -> bool:
    """Return whether the ledger may be wrong about the groups that run on a node.

    Without quorum, the replying node cannot know whether the silent nodes have moved groups among themselves.
    """
    is_silent = status["nodes"][node]["state"] != "up"
    if status.get("leader") or status.get("lease_s"):
        return is_silent and is_owner
    return is_silent or is_owner


def describe_unknown(last_known: str) -> str:
    return msg("unknown (was {last_known})", last_known=last_known) if last_known else word("unknown")


NODE_COLUMNS = ("NODE", "STATE", "FOR", "LINKS", "GROUPS")
GROUP_COLUMNS = ("GROUP", "STATE", "FOR", "NODE", "RESOURCES", "WHY")


def readiness_table(rows: Sequence[Mapping[str, Any]]) -> str:
    """Format the rows of a preflight, those with problems first."""
    return table(
        ("GROUP", "NODE", "STATE", "PROBLEMS"),
        [
            (row["group"], row["node"], row["state"], join("; ", row["problems"]) or "-")
            for row in sorted(rows, key=lambda row: not row["problems"])
        ],
    )


def group_rows(status: ClusterStatus, brief: bool = False, diagnosed: Collection[str] = ()) -> list[Row]:
    """Return the rows of the group table. With `brief`, resources are only counted.

    The rows of the `diagnosed` groups refer to the list of problems above them.
    """
    rows: list[Row] = []
    for name, group in status["groups"].items():
        owner = format_active_nodes(group)
        state = group["service"]["label"] if "service" in group else _label_without_service(status, group)
        lasts = (">" if group.get("earlier") else "") + format_age(group.get("since_s"))
        if "service" in group and state not in (group["state"], "off"):
            lasts = format_age(group["service"]["since_s"])
        elif "service" in group and "resumed_s" in group["service"]:
            resumed_s = group["service"]["resumed_s"]
            lasts = format_age(resumed_s) if resumed_s < (group.get("since_s") or 0) else lasts
        is_diagnosed = name in diagnosed and "service" in group
        resources = "?" if is_only_remembered(status) else summarise_resources(group, brief or is_diagnosed)
        why = _refer_to_problems(group["service"]) if is_diagnosed else _format_present_cause(group)
        rows.append((name, state, lasts, owner or "-", resources, why or "-"))
    return rows


def _refer_to_problems(service: ServiceStatus) -> str:
    return _describe_last_known(service["last_known"]) if "last_known" in service else msg("see PROBLEMS")


def _format_present_cause(group: GroupStatus) -> str:
    """Return the column WHY. For a group that serves, it says how the group came to its node."""
    service = group.get("service")
    if service is None or service["reason"] == group["why"]:
        return format_reason(group)
    if "last_known" in service:  # a terminal cuts the end off, and the list of problems has the cause too
        return _describe_last_known(service["last_known"]) + "; " + printable(service["reason"])
    if service["reason"]:
        return describe_service_cause(service)
    if group["cause"]["code"] == "stop-aborted":  # the obstacle may be gone, and `sundog explain` has it
        return _with_time(msg("its last stop was aborted"), group)
    if group["cause"]["code"] in _PAST_FAILURES:
        return _with_time(msg("recovered from a failure on {node}", node=group["cause"].get("node", "?")), group)
    return format_reason(group)


def describe_service_cause(service: ServiceStatus) -> str:
    """Return the present cause of a service's state, and the last known state if the present one is unknown."""
    reason = printable(service["reason"])
    return reason + "; " + _describe_last_known(service["last_known"]) if "last_known" in service else reason


def _describe_last_known(known: LastKnownService) -> str:
    state = word(known["label"])
    if known["node"]:
        state = msg("{state} on {node}", state=state, node=known["node"])
    time = format_clock_time(known["time"]) or msg("time not recorded")
    return msg("last known state: {state} ({time})", state=state, time=time)


def _label_without_service(status: ClusterStatus, group: GroupStatus) -> str:
    """Return the state of a group under Pacemaker."""
    if is_unconfirmed(group) or is_only_remembered(status):
        return "unknown"
    if group["state"] == "online" and not status.get("leader") and _has_only_stopped_resources(group):
        return "down"  # without a leader, the ledger cannot record that
    return "off" if group["state"] == "offline" and group.get("wanted") == "offline" else group["state"]


def _has_only_stopped_resources(group: GroupStatus) -> bool:
    return set((group.get("resources") or {}).values()) == {"disabled"}


def is_only_remembered(status: ClusterStatus) -> bool:
    """Return whether the agent of another cluster manager only repeats the last state that it could confirm."""
    return "manager" in status and not status["leader"]


def is_unconfirmed(group: GroupStatus) -> bool:
    """Return whether only the ledger lists the group as online, while its owner is down or this node has no quorum."""
    return group["state"] == "online" and set((group.get("resources") or {}).values()) == {"unknown"}


def has_service_state(group: GroupPlacement, *states: str) -> bool:
    """Return whether the coordinator reports one of these states. Pacemaker reports none."""
    return "service" in group and group["service"]["state"] in states


def format_reason(group: GroupPlacement) -> str:
    """Return the reason for the group's state, and the time since which it applies."""
    return _with_time(translate(str(group.get("why") or "")), group)


def _with_time(text: str, group: GroupPlacement) -> str:
    since = format_clock_time(group.get("why_since"))
    return msg("{text} ({since})", text=text, since=since) if text and since and not group.get("why_earlier") else text


def summarise_resources(group: GroupStatus, brief: bool = False) -> str:
    """Return the count of healthy online resources, such as "2/3", and unless `brief` the details of the others."""
    states: dict[str, str] = group.get("resources") or {}
    if not states or group["state"] == "offline" and set(states.values()) <= {"offline", "disabled"}:
        return "-"
    if is_unconfirmed(group) or has_service_state(group, "unknown"):
        return f"?/{len(states)}"
    abnormal = abnormal_resources(group)
    count = f"{len(states) - len(abnormal)}/{len(states)}"
    details = [] if brief else [*abnormal.values(), *health_check_notes(group, abnormal)]
    return msg("{count} ({details})", count=count, details=join(", ", details)) if details else count


def abnormal_resources(group: GroupStatus) -> dict[str, str]:
    """Return a description of each resource that is not online or is unhealthy."""
    states: dict[str, str] = group.get("resources") or {}
    stops = group.get("stopped_resources", {})
    labels = {name: label_instance(state, stops.get(name)) for name, state in states.items()}
    labels.update({name: FAILED for name in group.get("zones", ()) if label_application(group, name) == FAILED})
    abnormal = {name: f"{name} " + word(label) for name, label in labels.items() if label != "online"}
    for name, result in (group.get("watch") or {}).items():
        if result["state"] == "bad" and states.get(name) == "online":
            template = msg("{name} failed: {result}") if labels[name] == FAILED else msg("{name} unhealthy: {result}")
            said = printable(result.get("said") or msg("its health check failed"))
            abnormal[name] = template.format(name=name, result=said)
    return abnormal


def describe_stop(stop: StoppedResource, name: str) -> str:
    """Say who has stopped the resource `name`, when and why."""
    if stop["resource"] != name:
        return msg("stopped with {resource}", resource=stop["resource"])
    template = (
        msg("halted at {time}, during a suspension by {user}") if stop["halted"] else msg("stopped by {user} at {time}")
    )
    time = format_clock_time(datetime.fromtimestamp(stop["since"], UTC).isoformat())
    return printable(join(": ", filter(None, (template.format(user=stop["by"], time=time), stop["reason"]))))


def stopped_resource_lines(group: str, stops: Mapping[str, StoppedResource]) -> list[str]:
    """Return a line for each request that keeps resources of the group off."""
    lines = []
    for name in sorted({stop["resource"] for stop in stops.values()}):
        text = f"{group}.{name}: " + describe_stop(stops[name], name)
        dependents = ", ".join(other for other, stop in stops.items() if stop["resource"] == name != other)
        lines.append(
            msg("{text}; with its dependents {dependents}", text=text, dependents=dependents) if dependents else text
        )
    return lines


def health_check_notes(group: GroupStatus, abnormal: Mapping[str, str]) -> Iterator[str]:
    """Yield a note for each failed monitor, and for each resource without a health check that is not in `abnormal`."""
    for name, result in (group.get("watch") or {}).items():
        if result["state"] == "off" and name in group["resources"] and name not in abnormal:
            yield msg("{name} has no health check", name=name)
    for name, result in (group.get("monitors") or {}).items():
        if result["state"] == "bad":
            yield msg("monitor {name} failed: {result}", name=name, result=printable(result["said"]))


def unverified_monitor_warning(group: str, monitor: str, node: str, row: MonitorStatus) -> str:
    """Return a warning if the monitor is unverified, else ""."""
    name = f"{group}.{monitor}"
    return (
        msg(
            "monitor {name} has never passed, so it does not protect {group}; test "
            "it with 'sundog monitor test {name} --node {node}'; then correct it, or run 'sundog monitor "
            "freeze {name}'",
            name=name,
            group=group,
            node=node,
        )
        if row.get("unverified")
        else ""
    )


def stale_pool_lines(name: str, group: GroupPlacement) -> list[str]:
    """Return a line for each pool of the group that has a stale device."""
    rule = msg("the group can start only on a node that sees an up-to-date device")
    if group["state"] == "offline":
        rule = msg(
            "the group can start only on a node that sees an up-to-date device, "
            "or by 'sundog group online {name} --accept-loss'",
            name=name,
        )
    return [
        msg(
            "{name}: pool {pool} has had a stale device for {age}",
            name=name,
            pool=pool["pool"],
            age=format_age(pool["since_s"]),
        )
        + "; "
        + (msg("an operator has accepted the loss for the next start") if pool["loss_accepted"] else rule)
        for pool in group.get("stale_pools", ())
    ]


def describe_progress(name: str, group: GroupPlacement) -> str:
    """Describe the operation in progress, such as "web is stopping on n1 for 12 s: zone web1 shuts down",
    or return "".
    """
    if has_service_state(group, "unknown") and not group.get("doing"):
        return ""
    if group.get("waits_for_groups"):
        others = ", ".join(group["waits_for_groups"])
        if group["state"] == "offline":
            return msg("the start of {group} waits for {groups}", group=name, groups=others)
        return msg("the stop of {group} waits for {groups}", group=name, groups=others)
    doing = group.get("doing") or (group["state"] if group["state"] in ("starting", "stopping") else "")
    if not doing:
        return ""
    text = msg("{group} is {state} on {node}", group=name, state=word(doing), node=group["owner"])
    if doing == group["state"] and group.get("since_s") is not None:
        age = format_age(group["since_s"])
        text = msg(
            "{group} is {state} on {node} for {age}", group=name, state=word(doing), node=group["owner"], age=age
        )
    return text + ": " + printable(group["waits_for"]) if group.get("waits_for") else text


def format_journal_entry(entry: JournalEntry) -> str:
    """Format one journal entry as a line."""
    about = " ".join(word for word in (entry.get("group"), entry.get("node")) if word)
    about = f"[{entry['host']}] {about:<12}" if entry.get("host") else about
    severity = pad(word(entry["severity"]), 7)
    line = printable(f"{entry['time']}  {severity}  {entry['code']:<16}  {about:<12}  {translate_entry(entry)}")
    colour = {"error": "red", "warning": "yellow"}.get(entry["severity"])
    return coloured(line, colour) if colour and sys.stdout.isatty() else line


def translate_entry(entry: Mapping[str, Any]) -> str:
    """Return the text of a journal entry in this process's language. An entry without message IDs stays in English."""
    return translate(str(restore(entry)["text"]))
