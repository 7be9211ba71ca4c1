"""Operations that read the past: the merged journal of all nodes, incidents, outages, and the timeline of a group."""

import asyncio
import os
from collections.abc import Mapping
from dataclasses import asdict, replace

from sundog import runtime
from sundog.control.operation_table import BadRequest
from sundog.daemon.operations import Answer, ClientCall, SharedCall
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.incident import journal_entries, journal_order
from sundog.incident.downtime_totals import compute_percent
from sundog.incident.journal_entries import MAX_LINES, EntryFilter
from sundog.journal.writer import Entry
from sundog.messages import msg
from sundog.part_records import predates_parts

#: The limit on the entries of all nodes that the coordinator merges for one reply.
MAX_MERGED_ENTRIES = 30000
MAX_FILTER_NAMES = 500
#: A node that has not joined the cluster is most likely off, so it gets a shorter timeout.
_MEMBER_TIMEOUT_S = 8.0
_NON_MEMBER_TIMEOUT_S = 1.0
_NODES_ASKED_FOR_GAPS = 3
_MAX_SKEW_S = 5.0
_QUERY_MODULE = "sundog.incident.queries"


async def read_journal(
    call: SharedCall,
    lines: int,
    group: str,
    groups: str,
    nodes: str,
    codes: str,
    hosts: str,
    severity: str,
    since: str,
    until: str,
    text: str,
    after: dict[str, str],
    cursors: dict[str, str],
    clock: float,
    advice: bool,
    here: bool,
) -> Answer:
    check_range("lines", lines, 0, MAX_LINES)
    severity = "" if severity == journal_entries.SEVERITIES[0] else severity
    now = runtime.current().utc_now().astimezone()
    rights = call.caller.rights
    zones = {} if rights.read else rights.parts_by_group
    # A user's last lines are the last lines of that user's groups.
    searched = [group] if group else _split_names(groups) or sorted(() if rights.read else rights.groups | set(zones))
    choice = EntryFilter(
        tuple(searched),
        _split_names(nodes),
        _split_names(codes.upper()),
        severity,
        since and journal_entries.parse_time_argument(since, now),
        until and journal_entries.parse_time_argument(until, now),
        text[:200],
        _split_names(hosts),
    )
    behind_s = min(clock - runtime.current().time(), journal_order.LARGEST_STEP_S)
    if choice.since and behind_s > journal_entries.OTHER_CLOCK_S:
        choice = replace(
            choice, since=journal_order.format_entry_time(journal_order.parse_entry_time(choice.since) - behind_s)
        )
    has_zones = not zones.keys().isdisjoint(searched)
    reply = await _gather_entries(call, MAX_LINES if has_zones and lines else lines, choice, after, here, cursors)
    if has_zones and "entries" in reply:  # the entries of neighbours and former tenants must not count
        own = [entry for entry in reply["entries"] if not predates_parts(entry, rights.part_times)]
        reply.update(entries=own[-lines:], truncated=len(own) > lines)
    if advice:
        # The first call imports the catalogue of codes, and a hung disk must not block the event loop.
        advised = map(journal_entries.with_remedy, reply["entries"])
        reply["entries"] = await in_thread(call.daemon.loop, lambda: list(advised))
    return reply


async def list_incidents(call: ClientCall, lines: int, id: str, group: str, planned: bool) -> Answer:
    check_range("lines", lines, 1, 1000)
    await call.daemon.history_sync.catch_up()
    return await read_incidents(call, lines, id, group, planned)


async def read_incidents(call: SharedCall, lines: int, id: str, group: str, planned: bool) -> Answer:
    """Return the incidents in this host's files, without asking other nodes."""
    check_range("lines", lines, 1, 1000)
    rights = call.caller.rights
    return {
        "ok": True,
        **await call.daemon.child_runner.call(
            f"{_QUERY_MODULE}:incidents",
            folder=_journal_directory(call),
            lines=lines,
            wanted=id,
            group=group,
            planned=planned,
            visible=None if rights.read else sorted(rights.groups),
            zones=rights.part_times,
            problems=call.daemon.status().get("problems", []),
        ),
    }


async def serve_history_records(call: ClientCall, buckets: list[str], start: int, digest: str) -> Answer:
    return {"ok": True, **await call.daemon.history_sync.serve_records(buckets, max(start, 0), digest)}


async def fetch_history(call: ClientCall, node: str) -> Answer:
    await (call.daemon.history_sync.fetch(node) if node else call.daemon.history_sync.catch_up())
    return {"ok": True}


async def sum_outages(call: SharedCall, here: bool) -> Answer:
    """Return the outage totals of the groups.

    If the history has gaps, take the highest figures of a few other nodes.
    """
    local = await call.daemon.child_runner.call(
        "sundog.incident.downtime_statistics:read_outages", folder=_journal_directory(call)
    )
    sums = local["outages"]
    peers = call.daemon.peers
    queried = list(peers.up())[:_NODES_ASKED_FOR_GAPS] if local["gaps"] and not here else []
    for reply in (await peers.ask_all({"op": "outages", "here": True}, queried, _MEMBER_TIMEOUT_S / 2)).values():
        for window, groups in reply.get("outages", {}).items():
            for group, peer_totals in groups.items():
                totals = sums.setdefault(window, {}).setdefault(group, {})
                # A node with the same figures may have the same gap. Less than a tenth of a second is no difference.
                has_seen_more = any(round(peer_totals[key], 1) > round(totals.get(key, 0), 1) for key in peer_totals)
                totals.update({key: max(figure, totals.get(key, 0)) for key, figure in peer_totals.items()})
                if has_seen_more and not peer_totals.get("at_least") and peer_totals.items() <= totals.items():
                    totals.pop("at_least", None)  # that node saw all of it
    downtime_s = {group: row["planned_s"] + row["unplanned_s"] for group, row in sums.get("30d", {}).items()}
    percents = {
        group: compute_percent(downtime_s.get(group, 0.0), seconds)
        for group, seconds in local.get("covered_s", {}).items()
    }
    return {"ok": True, "outages": sums, "percent_at_most": percents}


async def build_timeline(call: ClientCall, group: str, moves: int, here: bool) -> Answer:
    """Return the failovers and switchovers of a group.

    If the history has gaps, the missing ones are taken from a few other nodes.
    """
    check_range("moves", moves, 1, 1000)
    codes = ("GROUP-ONLINE", "GROUP-STOPPED", "GROUP-ANSWERS")
    merged, _ = await asyncio.gather(
        _gather_entries(call, 5 * moves, EntryFilter((group,), codes=codes), {}, False),
        call.daemon.history_sync.catch_up(),
    )
    result = await call.daemon.child_runner.call(
        f"{_QUERY_MODULE}:timeline",
        folder=_journal_directory(call),
        group=group,
        count=moves,
        foreign=merged["entries"],
    )
    all_moves = result["moves"]
    peers = call.daemon.peers
    queried = list(peers.up())[:_NODES_ASKED_FOR_GAPS] if result["gaps"] and not here else []
    request = {"op": "timeline", "group": group, "moves": moves, "here": True}
    for reply in (await peers.ask_all(request, queried, _MEMBER_TIMEOUT_S / 2)).values():
        all_moves = merge_moves(all_moves, reply.get("moves", []))
    return {
        "ok": True,
        "group": group,
        "moves": all_moves[-moves:],
        "outages": result["outages"],
        "unproven": result["unproven"],
        "missing": merged["missing"],
        "skipped": result["skipped"],
    }


def merge_moves(local: list[Answer], theirs: list[Answer]) -> list[Answer]:
    """Merge two lists of moves, ordered by time.

    Nodes see the same move begin at different times, so a move is identified by its target and the time of its last
    decision.
    """

    def decided_at(move: Answer) -> float:
        return float(move["begin"] + max(phase["at_s"] for phase in move["phases"] if phase["kind"] != "first answer"))

    seen = [(move["to"], decided_at(move)) for move in local]
    missed = [
        move
        for move, at in zip(theirs, map(decided_at, theirs))
        if not any(target == move["to"] and abs(at - local_at) < _MAX_SKEW_S for target, local_at in seen)
    ]
    return sorted([*local, *missed], key=lambda move: move["begin"])


async def _gather_entries(
    call: SharedCall,
    lines: int,
    choice: EntryFilter,
    after: dict[str, str],
    here: bool,
    cursors: Mapping[str, str] = {},
) -> Answer:
    peers = call.daemon.peers
    others, up = ([], []) if here else (peers.others(), peers.up())
    each = min(lines, MAX_MERGED_ENTRIES // (len(others) + 1))
    request = {
        **choice.request(each),
        "after": after,
        "cursors": dict(cursors),
        "clock": runtime.current().time(),
        "here": True,
    }
    local, members, absent = await asyncio.gather(
        _read_local_entries(call, each, choice, after, cursors),
        peers.ask_all(request, up, _MEMBER_TIMEOUT_S),
        peers.ask_all(request, [node for node in others if node not in up], _NON_MEMBER_TIMEOUT_S),
    )
    return local if here else journal_entries.merge_node_replies({peers.name: local, **members, **absent}, lines, each)


async def _read_local_entries(
    call: SharedCall, lines: int, choice: EntryFilter, after: dict[str, str], cursors: Mapping[str, str]
) -> Answer:
    """Return this node's entries, and the final log lines that it has received from other nodes.

    The files are read only if the entries in memory do not reach back far enough.
    """
    daemon = call.daemon
    journal = call.daemon.journal
    recent = journal.last(journal_entries.RECENT_ENTRIES)
    final_lines = daemon.final_log.stored_entries()
    cursor = journal.cursor()
    is_following = bool(after or cursors)
    if daemon.name in cursors:
        last_seq = journal.seq_at(cursors[daemon.name])
        recent, final_lines = (
            [entry for entry in selected if journal_order.seq_of(entry) > last_seq]
            for selected in (recent, final_lines)
        )
        choice = replace(choice, since="")
    else:
        recent = [entry for entry in recent if entry["time"] >= after.get(daemon.name, "")]
        final_lines = [entry for entry in final_lines if entry["time"] >= after.get(entry["host"], "")]
    selected: list[journal_entries.Entry] = []
    if not choice.hosts or daemon.name in choice.hosts:
        local = replace(choice, hosts=())
        selected = local.last(recent, lines)
        # A follower asks every second, so all entries that are new to it are in memory.
        if (
            len(selected) < lines
            and not is_following
            and journal.has_older()
            and not _begins_before(recent, local.since)
        ):
            try:
                selected = (
                    await daemon.child_runner.call(
                        f"{_QUERY_MODULE}:journal", path=journal.path, lines=lines, choice=asdict(local)
                    )
                )["entries"]
            except SundogError as error:
                return error.answer()
    both = [*choice.last(final_lines, lines), *({"host": daemon.name, **entry} for entry in selected)]
    both = list(filter(replace(choice, since="").fits, both))
    reply = {"ok": True, "entries": both, "clock": runtime.current().time(), "at": runtime.current().monotonic()}
    return {
        **reply,
        "entries": journal_entries.merge_node_replies({daemon.name: reply}, lines, lines)["entries"],
        "missing": {},
        "cursors": {daemon.name: cursor},
    }


def _begins_before(recent: list[Entry], since: str) -> bool:
    """Return whether these entries reach back beyond `since`. The clock may have been a day ahead before them."""
    return bool(recent) and journal_order.parse_entry_time(
        recent[0]["time"]
    ) + journal_order.LARGEST_STEP_S < journal_order.parse_entry_time(since)


def _split_names(text: str) -> list[str]:
    if text.count(",") >= MAX_FILTER_NAMES:
        raise BadRequest(msg("a filter has more than {max_filter_names} names", max_filter_names=MAX_FILTER_NAMES))
    return [name.strip() for name in text.split(",") if name.strip()]


def check_range(name: str, number: int, minimum: int, maximum: int) -> None:
    if not minimum <= number <= maximum:
        raise BadRequest(msg("{name} must be from {minimum} to {maximum}", name=name, minimum=minimum, maximum=maximum))


def _journal_directory(call: SharedCall) -> str:
    return os.path.dirname(call.daemon.journal.path)


HANDLERS = {
    "journal": read_journal,
    "incidents": list_incidents,
    "outages": sum_outages,
    "timeline": build_timeline,
    "history-records": serve_history_records,
    "history-fetch": fetch_history,
}
