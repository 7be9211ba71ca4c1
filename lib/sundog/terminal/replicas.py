"""Formats the state of replicated datasets, for `sundog replica`, `sundog status` and `sundog explain`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING

from sundog.durations import format_seconds
from sundog.health._kept_data import describe_kept, sort_newest_first
from sundog.messages import msg
from sundog.terminal import formatting
from sundog.terminal.formatting import Row, TerminalSize
from sundog.terminal.vocabulary import word
from sundog.text import format_bytes

if TYPE_CHECKING:
    from sundog.control.replies.replicas import (
        CopyHistoryInfo,
        FullCopyInfo,
        ReplicaCopyStatus,
        ReplicaInfo,
        ReplicaRestoreReply,
    )


COLUMNS = ("GROUP", "DATASET", "NODE", "ROLE", "LAG", "TOLERATED", "UNSENT", "STATE")
KEPT_COLUMNS = ("GROUP", "NODE", "KEPT DATASET", "SIZE", "SINCE", "DIVERGED")
HISTORY_COLUMNS = ("GROUP", "NODE", "COPY", "LAST ROLE", "LAST START", "LAST ROUND")
BAR_WIDTH = 20
_CONDITIONS = {
    "in-step": msg("in step"),
    "following": msg("following; a failover needs --accept-loss"),
    "behind": msg("behind"),
    "no-copy": msg("no complete copy"),
}
_LAST_CONDITIONS = {
    **_CONDITIONS,
    "following": msg("up to date"),
    "copying": msg("receiving a full copy"),
    "failing": msg("failing"),
}


def format_table(replicas: Iterable[ReplicaInfo], page: TerminalSize | None = None) -> str:
    """Return a table with a row for each copy."""
    rows = [_copy_row(replica, node) for replica in replicas for node in replica["copies"]]
    return formatting.table(COLUMNS, rows, page)


def format_standby_table(replicas: Iterable[ReplicaInfo], page: TerminalSize) -> str:
    """Return a table with a row for each copy other than the source, or "" if there is none."""
    rows = [_copy_row(replica, node) for replica in replicas for node in replica["copies"] if node != replica["source"]]
    if not rows:
        return ""
    # The status cuts its lines, and needs the room for the state.
    at = COLUMNS.index("TOLERATED")
    heads = (*COLUMNS[:at], *COLUMNS[at + 1 :])
    return formatting.table(heads, [(*row[:at], *row[at + 1 :]) for row in rows], page, cut=True)


def is_healthy(replica: ReplicaInfo) -> bool:
    return all(copy["condition"] in ("source", "in-step", "following") for copy in replica["copies"].values())


def _copy_row(replica: ReplicaInfo, node: str) -> Row:
    copy = replica["copies"][node]
    state = describe_copy(replica, copy)
    lag = format_lag(copy["lag_s"])
    tolerated = format_lag(copy.get("tolerated_lag_s") or None)
    unsent = format_size(copy["lag_bytes"])
    return (replica["group"], replica["dataset"], node, word(copy["role"]), lag, tolerated, unsent, state)


def describe_copy(replica: ReplicaInfo, copy: ReplicaCopyStatus) -> str:
    condition = copy["condition"]
    if condition == "failing" and copy["cause"]:
        return msg("failing: {detail}", detail=copy["cause"]["detail"] or word(copy["cause"]["code"]))
    if condition == "copying" and copy["full_copy"]:
        return msg("full copy {progress}", progress=describe_full_copy(copy["full_copy"]))
    if condition == "source":
        state = msg("in use") if replica["active"] else msg("not in use")
        return msg("{state}; paused", state=state) if replica["paused"] else state
    if condition == "unknown":
        return _describe_unknown_copy(copy)
    if copy["role"] == "none" and copy["state"] == "foreign":
        return msg("not replicated yet")
    return _CONDITIONS.get(condition, word(condition))


def _describe_unknown_copy(copy: ReplicaCopyStatus) -> str:
    state = formatting.describe_unknown(_LAST_CONDITIONS.get(copy.get("last_condition", ""), ""))
    time = formatting.format_clock_time(copy.get("last_round"))
    return msg("{state}; last round {time}", state=state, time=time) if time else state


def describe_full_copy(progress: FullCopyInfo, has_bar: bool = True) -> str:
    """Return the progress of a full copy. The total is an estimate, so 100 % is never shown."""
    sent = progress["sent_bytes"]
    total = progress["total_bytes"]
    if not total:
        return format_bytes(sent)
    percent = min(100 * sent // total, 99)
    amount = f"{percent} %, {format_bytes(sent)} / {format_bytes(max(total, sent))}"
    return f"[{'#' * (percent * BAR_WIDTH // 100):.<{BAR_WIDTH}}] {amount}" if has_bar else amount


def format_lag(lag_s: float | None) -> str:
    return format_seconds(lag_s, 1) if lag_s is not None and lag_s < 60 else formatting.format_age(lag_s)


def format_size(count: int | None) -> str:
    return "-" if count is None else format_bytes(count)


def remedy_lines(replicas: Iterable[ReplicaInfo]) -> list[str]:
    """Return the next step for each copy that is failing."""
    return [
        formatting.printable(
            msg("{group} on {node}: {remedy}", group=replica["group"], node=node, remedy=copy["cause"]["remedy"])
        )
        for replica in replicas
        for node, copy in replica["copies"].items()
        if copy["cause"] and copy["cause"]["remedy"]
    ]


def history_lines(replicas: Iterable[ReplicaInfo]) -> list[str]:
    """Return a table that compares the copies of each group without a source, or no lines."""
    return comparison_lines(
        {
            replica["group"]: {node: copy["history"] for node, copy in replica["copies"].items() if "history" in copy}
            for replica in replicas
        }
    )


def comparison_lines(histories: Mapping[str, Mapping[str, CopyHistoryInfo]]) -> list[str]:
    """Return a table of the histories, which are given by group and node, or no lines."""
    rows = [
        (
            group,
            node,
            word(history["order"]),
            word("source" if history["was_source"] else "standby"),
            formatting.format_clock_time(history["last_start"]) or "-",
            formatting.format_clock_time(history["last_round"]) or "-",
        )
        for group, by_node in histories.items()
        for node, history in by_node.items()
    ]
    return [formatting.table(HISTORY_COLUMNS, rows)] if rows else []


def kept_lines(replicas: Iterable[ReplicaInfo]) -> list[str]:
    """Return a table of the data that was set aside, and what to do with it. Return no lines if there is none."""
    rows = [
        (
            replica["group"],
            node,
            kept["name"],
            format_size(kept["used_bytes"]),
            formatting.format_clock_time(kept["created"]) or "-",
            formatting.format_clock_time(kept.get("diverged")) or "-",
        )
        for replica in replicas
        for node, copy in replica["copies"].items()
        for kept in sort_newest_first(copy["kept"])
    ]
    legend = msg("kept data has the writes from DIVERGED to SINCE that the replica lacks")
    advice = msg("kept data stays until you run 'sundog replica discard GROUP DATASET' or 'sundog replica restore'")
    return [formatting.table(KEPT_COLUMNS, rows), legend, advice] if rows else []


def restore_plan_lines(
    group: str, plan: ReplicaRestoreReply, format_time: Callable[[str], str] = formatting.format_clock_time
) -> list[str]:
    """Compare the kept data with the present data, and say what a restore does."""
    kept, present, common = (
        format_time(time or "") or msg("unknown")
        for time in (plan["kept_until"], plan["displaced_until"], plan["common_until"])
    )
    node = plan["node"]
    lines = [
        msg("kept data: {dataset} on {node}, last snapshot {time}", dataset=plan["dataset"], node=node, time=kept),
        msg("present data: last snapshot {time}", time=present),
        msg("last snapshot that both have: {time}", time=common),
    ]
    if plan["stops_on"]:
        lines.append(msg("group {group} stops on {node}", group=group, node=plan["stops_on"]))
    lines += [
        msg("group {group} starts on {node} with the kept data", group=group, node=node),
        msg("each node keeps the present data aside, and cannot take over until it has the restored data"),
        *(msg("{node} did not reply", node=other) for other in plan["unreached"]),
        *(
            msg(
                "warning: {node} has newer kept data: {kept}",
                node=dataset["node"],
                kept=describe_kept(dataset, format_time),
            )
            for dataset in plan.get("newer", ())
        ),
    ]
    return [formatting.printable(line) for line in lines]
