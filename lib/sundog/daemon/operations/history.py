"""Operations that look back: the log of all hosts, incidents, and the moves of a group."""

import asyncio
import os
import time
from dataclasses import asdict, replace
from datetime import datetime
from typing import Mapping

from sundog.control.operations import BadRequest
from sundog.daemon.operations import Answer, Call
from sundog.errors import SundogError
from sundog.incident import clocks, entries
from sundog.incident.entries import MOST_LINES, Choice
from sundog.journal.writer import Entry

#: Entries of all hosts together that the coordinator merges for one answer.
MOST_MERGED = 30000
MOST_NAMES = 500
#: A host that is not in the cluster is most likely off.
_MEMBER_S = 8.0
_ABSENT_S = 1.0
_ASKED_OF_OUTAGES = 3
_SKEW_S = 5.0
_QUERIES = "sundog.incident.queries"


async def journal(
    call: Call,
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
    _bounded("lines", lines, 0, MOST_LINES)
    severity = "" if severity == entries.SEVERITIES[0] else severity
    now = datetime.now().astimezone()
    choice = Choice(
        (group,) if group else _names(groups),
        _names(nodes),
        _names(codes.upper()),
        severity,
        since and entries.instant(since, now),
        until and entries.instant(until, now),
        text[:200],
        _names(hosts),
    )
    behind_s = min(clock - time.time(), clocks.LARGEST_STEP_S)
    if choice.since and behind_s > entries.OTHER_CLOCK_S:
        choice = replace(choice, since=clocks.time_of(clocks.seconds(choice.since) - behind_s))
    answer = await _gathered(call, lines, choice, after, here, cursors)
    if advice:
        answer["entries"] = [entries.advised(entry) for entry in answer["entries"]]
    return answer


async def incidents(call: Call, lines: int, id: str, group: str, planned: bool) -> Answer:
    _bounded("lines", lines, 1, 1000)
    await call.daemon.history.catch_up()
    return {
        "ok": True,
        **await call.daemon.children.call(
            f"{_QUERIES}:incidents", folder=_folder(call), lines=lines, wanted=id, group=group, planned=planned
        ),
    }


async def history_records(call: Call, buckets: list[str], start: int, digest: str) -> Answer:
    return {"ok": True, **await call.daemon.history.records(buckets, max(start, 0), digest)}


async def history_fetch(call: Call, node: str) -> Answer:
    await (call.daemon.history.fetch(node) if node else call.daemon.history.catch_up())
    return {"ok": True}


async def outages(call: Call, here: bool) -> Answer:
    """If the history lacks an outage, take the highest figures of a few nodes, which may run an earlier version."""
    own = await call.daemon.children.call("sundog.incident.outages:outages", folder=_folder(call))
    sums = own["outages"]
    peers = call.daemon.peers
    asked = list(peers.up())[:_ASKED_OF_OUTAGES] if own["gaps"] and not here else []
    for answer in (await peers.ask_all({"op": "outages", "here": True}, asked, _MEMBER_S / 2)).values():
        for window, groups in answer.get("outages", {}).items():
            for group, theirs in groups.items():
                mine = sums.setdefault(window, {}).setdefault(group, {})
                mine.update({key: max(figure, mine.get(key, 0)) for key, figure in theirs.items()})
    return {"ok": True, "outages": sums}


async def timeline(call: Call, group: str, moves: int, here: bool) -> Answer:
    """Moves that the history lacks are taken from a few other nodes, which may run an earlier version."""
    _bounded("moves", moves, 1, 1000)
    codes = ("GROUP-ONLINE", "GROUP-STOPPED", "GROUP-ANSWERS")
    told, _ = await asyncio.gather(
        _gathered(call, 5 * moves, Choice((group,), codes=codes), {}, False), call.daemon.history.catch_up()
    )
    found = await call.daemon.children.call(
        f"{_QUERIES}:timeline", folder=_folder(call), group=group, count=moves, foreign=told["entries"]
    )
    known = found["moves"]
    peers = call.daemon.peers
    asked = list(peers.up())[:_ASKED_OF_OUTAGES] if found["gaps"] and not here else []
    request = {"op": "timeline", "group": group, "moves": moves, "here": True}
    for answer in (await peers.ask_all(request, asked, _MEMBER_S / 2)).values():
        known = with_missed(known, answer.get("moves", []))
    return {
        "ok": True,
        "group": group,
        "moves": known[-moves:],
        "missing": told["missing"],
        "skipped": found["skipped"],
    }


def with_missed(own: list[Answer], theirs: list[Answer]) -> list[Answer]:
    """Moves by time. Hosts see one move begin at different times, so it is known by its target and last decision."""

    def decided(move: Answer) -> float:
        return float(move["begin"] + max(one["at_s"] for one in move["phases"] if one["kind"] != "first answer"))

    seen = [(move["to"], decided(move)) for move in own]
    missed = [
        move
        for move, at in zip(theirs, map(decided, theirs))
        if not any(target == move["to"] and abs(at - mine) < _SKEW_S for target, mine in seen)
    ]
    return sorted([*own, *missed], key=lambda move: move["begin"])


async def _gathered(
    call: Call, lines: int, choice: Choice, after: dict[str, str], here: bool, cursors: Mapping[str, str] = {}
) -> Answer:
    peers = call.daemon.peers
    others, up = ([], []) if here else (peers.others(), peers.up())
    each = min(lines, MOST_MERGED // (len(others) + 1))
    request = {**choice.request(each), "after": after, "cursors": dict(cursors), "clock": time.time(), "here": True}
    own, members, absent = await asyncio.gather(
        _own(call, each, choice, after, cursors),
        peers.ask_all(request, up, _MEMBER_S),
        peers.ask_all(request, [node for node in others if node not in up], _ABSENT_S),
    )
    return own if here else entries.of_cluster({peers.name: own, **members, **absent}, lines, each)


async def _own(call: Call, lines: int, choice: Choice, after: dict[str, str], cursors: Mapping[str, str]) -> Answer:
    """This host's entries, and the last words of others. The files are read only if memory does not reach back."""
    daemon = call.daemon
    journal = call.daemon.journal
    recent = journal.last(entries.RECENT)
    kept = daemon.last_words.kept()
    cursor = journal.cursor()
    is_following = bool(after or cursors)
    if daemon.name in cursors:
        seen = journal.seq_at(cursors[daemon.name])
        recent, kept = ([entry for entry in found if clocks.seq_of(entry) > seen] for found in (recent, kept))
        choice = replace(choice, since="")
    else:
        recent = [entry for entry in recent if entry["time"] >= after.get(daemon.name, "")]
        kept = [entry for entry in kept if entry["time"] >= after.get(entry["host"], "")]
    found: list[entries.Entry] = []
    if not choice.hosts or daemon.name in choice.hosts:
        own = replace(choice, hosts=())
        found = own.last(recent, lines)
        # A follower asks every second, so memory has all that is new to it.
        if len(found) < lines and not is_following and journal.has_older() and not _begins_before(recent, own.since):
            try:
                found = (
                    await daemon.children.call(
                        f"{_QUERIES}:journal", path=journal.path, lines=lines, choice=asdict(own)
                    )
                )["entries"]
            except SundogError as error:
                return error.answer()
    both = [*choice.last(kept, lines), *({"host": daemon.name, **entry} for entry in found)]
    both = list(filter(replace(choice, since="").fits, both))
    answer = {"ok": True, "entries": both, "clock": time.time(), "at": time.monotonic()}
    return {
        **answer,
        "entries": entries.of_cluster({daemon.name: answer}, lines, lines)["entries"],
        "missing": {},
        "cursors": {daemon.name: cursor},
    }


def _begins_before(recent: list[Entry], since: str) -> bool:
    """Is nothing older than these entries wanted? Before them the clock may have been a day ahead."""
    return bool(recent) and clocks.seconds(recent[0]["time"]) + clocks.LARGEST_STEP_S < clocks.seconds(since)


def _names(text: str) -> list[str]:
    if text.count(",") >= MOST_NAMES:
        raise BadRequest(f"a filter has more than {MOST_NAMES} names")
    return [name.strip() for name in text.split(",") if name.strip()]


def _bounded(word: str, number: int, least: int, most: int) -> None:
    if not least <= number <= most:
        raise BadRequest(f"{word} is from {least} to {most}")


def _folder(call: Call) -> str:
    return os.path.dirname(call.daemon.journal.path)


HANDLERS = {
    "journal": journal,
    "incidents": incidents,
    "outages": outages,
    "timeline": timeline,
    "history-records": history_records,
    "history-fetch": history_fetch,
}
