"""Fetches the entries for `sundog log`, from this node's coordinator, from its files, or from the other nodes."""

import os
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

import click

from sundog.control.client import NoDaemon
from sundog.incident import journal_entries
from sundog.incident.entry_parser import SkippedData
from sundog.incident.journal_entries import MAX_LINES, RECENT_ENTRIES, Entry, EntryFilter, NoJournal
from sundog.language.translation import translate
from sundog.messages import msg
from sundog.support import direct_peer_queries
from sundog.support.coordinator_client import DiagnosticClient
from sundog.terminal import formatting

POLL_S = 1.0


def read_cluster_journal(session: DiagnosticClient, lines: int, follow: bool, choice: EntryFilter) -> Iterator[Entry]:
    """Yield the merged entries of all nodes. Raises NoDaemon, Refused."""
    try:
        # To follow the journals, the position of the end of each is needed.
        answer = session.control.ask(**choice.request(min(max(lines, RECENT_ENTRIES * follow), MAX_LINES)))
    except NoDaemon as error:
        if follow:
            raise
        answer = _read_without_coordinator(session, min(lines, MAX_LINES), choice, error)
    session.close()
    report_missing(answer["missing"])
    if answer.get("truncated") or lines > len(answer["entries"]) == MAX_LINES:
        _warn(msg("older entries are omitted; use --until, or --local on each node"))
    yield from replace(choice, since="").last(answer["entries"], lines)
    if follow:
        yield from _follow(session, choice, answer)


def report_missing(missing: Mapping[str, str]) -> None:
    for node, reason in missing.items():
        _warn(msg("lines of {node} are missing: {reason}", node=node, reason=reason))


def report_skipped(skipped: list[str]) -> None:
    for text in skipped:
        _warn(text)


def _follow(session: DiagnosticClient, choice: EntryFilter, answer: Mapping[str, Any]) -> Iterator[Entry]:
    """Yield new entries. A node is followed by its cursor, or by time if it has not replied yet."""
    oldest = answer["entries"][0]["time"] if answer["entries"] else ""
    after: dict[str, str] = dict.fromkeys(answer["hosts"], oldest)
    cursors: dict[str, str] = {}
    # Entries can arrive twice: from nodes that are followed by time, and among the final lines before a self-reset.
    seen: dict[tuple[str, ...], None] = {}
    while True:
        for entry in answer["entries"]:
            after[entry["host"]] = max(after.get(entry["host"], ""), entry["time"])
            seen.pop(journal_entries.entry_identity(entry), None)
            seen[journal_entries.entry_identity(entry)] = None
        if len(seen) > 4 * MAX_LINES:
            seen = dict.fromkeys(list(seen)[-2 * MAX_LINES :])
        cursors.update(answer.get("cursors", {}))
        time.sleep(POLL_S)
        missed = answer["missing"]
        answer = session.control.ask(**choice.request(MAX_LINES), after=after, cursors=cursors)
        session.close()
        report_missing({node: reason for node, reason in answer["missing"].items() if node not in missed})
        yield from [entry for entry in answer["entries"] if journal_entries.entry_identity(entry) not in seen]


def read_journal_files(paths: Sequence[str], lines: int, choice: EntryFilter) -> list[Entry]:
    """Return the last entries of journal files, which are read line by line. Raises NoJournal."""
    damages = {path: SkippedData() for path in paths}
    merged = choice.last_merged(
        (journal_entries.iter_journal_file(path, damage) for path, damage in damages.items()), lines
    )
    for path, damage in damages.items():
        if damage:
            _warn(msg("{path}: {damage}", path=path, damage=damage))
    return merged


def _read_without_coordinator(
    session: DiagnosticClient, lines: int, choice: EntryFilter, error: NoDaemon
) -> dict[str, Any]:
    answers = direct_peer_queries.query_all_peers(session.path, {**choice.request(lines), "here": True})
    name = os.uname().nodename.split(".")[0]
    try:
        own = [
            *choice.last(journal_entries.read_final_log_lines(), lines),
            *choice.last(({"host": name, **entry} for entry in journal_entries.iter_journal_with_audit()), lines),
        ]
    except NoJournal:
        if not any(answer["ok"] for answer in answers.values()):
            raise error from None
        own = []
    if not choice:
        _warn(
            msg("{what}: showing its stored journal, and those of the other nodes", what=error.what)
            if answers
            else msg("{what}: showing its stored journal", what=error.what)
        )
    here = {"ok": True, "entries": own, "clock": time.time(), "at": time.monotonic()}
    return journal_entries.merge_node_replies({name: here, **answers}, lines, lines)


def read_local_journal(session: DiagnosticClient, lines: int, follow: bool, choice: EntryFilter) -> Iterator[Entry]:
    """Yield the entries of this node only. Raises NoDaemon."""
    if not follow and (choice or lines > RECENT_ENTRIES):
        try:
            yield from choice.last(journal_entries.iter_journal_with_audit(), lines)
            return
        except NoJournal:  # The coordinator serves users who may not read its files.
            pass
    asked = min(lines, RECENT_ENTRIES) if follow or not choice else RECENT_ENTRIES
    try:
        matching = (entry for _, entry in choice.select(session.control.log(asked, follow)))
        yield from matching if follow or not choice else EntryFilter().last(matching, lines)
    except NoDaemon as error:
        if follow:
            raise
        try:
            stored = choice.last(journal_entries.iter_journal_with_audit(), lines)
        except NoJournal:
            raise error from None
        _warn(msg("{what}: showing its stored journal", what=error.what))
        yield from stored


def _warn(text: str) -> None:
    click.echo("sundog: " + formatting.printable(translate(text)), err=True)
