"""Where `sundog log` gets its entries: this host's coordinator, its files, or the other hosts."""

import os
import time
from dataclasses import replace
from typing import Any, Iterator, Mapping, Sequence

import click

from sundog.control.client import NoDaemon, Refused
from sundog.control.operations import UNKNOWN_OP
from sundog.incident import entries
from sundog.incident.entries import MOST_LINES, RECENT, Choice, Entry, NoJournal
from sundog.incident.reader import Damage
from sundog.support import elsewhere
from sundog.support.client import DiagnosticClient
from sundog.terminal import show

POLL_S = 1.0


def of_cluster(session: DiagnosticClient, lines: int, follow: bool, choice: Choice) -> Iterator[Entry]:
    """Raises NoDaemon, Refused."""
    try:
        # Following needs to know where each host's journal ends.
        answer = session.control.ask(**choice.request(min(max(lines, RECENT * follow), MOST_LINES)))
    except Refused as error:
        from sundog.core.cause import legacy

        if legacy.refusal_code(error.code, error.what) != UNKNOWN_OP:
            raise
        yield from of_this_host(session, lines, follow, choice)
        return
    except NoDaemon as error:
        if follow:
            raise
        answer = _without_coordinator(session, min(lines, MOST_LINES), choice, error)
    session.close()
    report_missing(answer["missing"])
    if answer.get("truncated") or lines > len(answer["entries"]) == MOST_LINES:
        _warn("older lines are left out: ask for them with --until, or with --local on each host")
    yield from replace(choice, since="").last(answer["entries"], lines)
    if follow:
        yield from _following(session, choice, answer)


def report_missing(missing: Mapping[str, str]) -> None:
    for node, why in missing.items():
        _warn(f"lines of {node} are missing: {why}")


def report_skipped(skipped: list[str]) -> None:
    for text in skipped:
        _warn(text)


def _following(session: DiagnosticClient, choice: Choice, answer: Mapping[str, Any]) -> Iterator[Entry]:
    """Each host is followed by its cursor, or by time if it runs an earlier version or has not answered yet."""
    oldest = answer["entries"][0]["time"] if answer["entries"] else ""
    after: dict[str, str] = dict.fromkeys(answer["hosts"], oldest)
    cursors: dict[str, str] = {}
    # Hosts that are followed by time repeat entries, and so do the last words of a host.
    seen: dict[tuple[str, ...], None] = {}
    while True:
        for entry in answer["entries"]:
            after[entry["host"]] = max(after.get(entry["host"], ""), entry["time"])
            seen.pop(entries.identity(entry), None)
            seen[entries.identity(entry)] = None
        if len(seen) > 4 * MOST_LINES:
            seen = dict.fromkeys(list(seen)[-2 * MOST_LINES :])
        cursors.update(answer.get("cursors", {}))
        time.sleep(POLL_S)
        missed = answer["missing"]
        answer = session.control.ask(**choice.request(MOST_LINES), after=after, cursors=cursors)
        session.close()
        report_missing({node: why for node, why in answer["missing"].items() if node not in missed})
        yield from [entry for entry in answer["entries"] if entries.identity(entry) not in seen]


def of_files(paths: Sequence[str], lines: int, choice: Choice) -> list[Entry]:
    """The last entries of journal files, which are read line by line. Raises NoJournal."""
    damages = {path: Damage() for path in paths}
    found = choice.last_merged((entries.each(path, damage) for path, damage in damages.items()), lines)
    for path, damage in damages.items():
        if damage:
            _warn(f"{path}: {damage}")
    return found


def _without_coordinator(session: DiagnosticClient, lines: int, choice: Choice, error: NoDaemon) -> dict[str, Any]:
    answers = elsewhere.all_hosts(session.path, {**choice.request(lines), "here": True})
    name = os.uname().nodename.split(".")[0]
    try:
        own = [
            *choice.last(entries.last_words(), lines),
            *choice.last(({"host": name, **entry} for entry in entries.with_audit()), lines),
        ]
    except NoJournal:
        if not any(answer["ok"] for answer in answers.values()):
            raise error from None
        own = []
    if not choice:
        _warn(f"{error.what}: this is what it has written before" + (", and the other hosts" if answers else ""))
    here = {"ok": True, "entries": own, "clock": time.time(), "at": time.monotonic()}
    return entries.of_cluster({name: here, **answers}, lines, lines)


def of_this_host(session: DiagnosticClient, lines: int, follow: bool, choice: Choice) -> Iterator[Entry]:
    """Raises NoDaemon."""
    if not follow and (choice or lines > RECENT):
        try:
            yield from choice.last(entries.with_audit(), lines)
            return
        except NoJournal:  # The coordinator answers users who may not read its files.
            pass
    asked = min(lines, RECENT) if follow or not choice else RECENT
    try:
        fitting = (entry for _, entry in choice.select(session.control.log(asked, follow)))
        yield from fitting if follow or not choice else Choice().last(fitting, lines)
    except NoDaemon as error:
        if follow:
            raise
        try:
            kept = choice.last(entries.with_audit(), lines)
        except NoJournal:
            raise error from None
        _warn(f"{error.what}: this is what it has written before")
        yield from kept


def _warn(text: str) -> None:
    click.echo(f"sundog: {show.printable(text)}", err=True)
