"""Reads journal entries from their files, filters them, and merges the journals of several nodes."""

import heapq
import os
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

from sundog.config.fields import BadValue, Duration
from sundog.incident import journal_order
from sundog.incident.audit_files import merge_audit_files
from sundog.incident.entry_parser import NoJournal as NoJournal
from sundog.incident.entry_parser import SkippedData, stream_entries
from sundog.messages import msg, strerror
from sundog.records import dataclass
from sundog.text import shorten_message

#: The coordinator's journal. The previous file is journal.1.
JOURNAL = "/var/sundog/journal"
#: The file beside the journal with the final log lines that other nodes sent before they reset their hosts.
LAST_WORDS = "last-words"
#: The maximum length of each such line, in characters.
LONGEST_LAST_WORDS = 300
#: The number of entries that a coordinator keeps in memory, and the maximum number in one reply.
RECENT_ENTRIES = 1000
MAX_LINES = 10000
#: Clocks that differ by less than this count as equal, because one node may reply this much later than another.
OTHER_CLOCK_S = 60.0
SEVERITIES = ("notice", "warning", "error")
TIME_EXAMPLES = msg("2h (that long ago), 14:30 or '2026-12-21 14:30'")

Entry = Mapping[str, Any]


@dataclass(frozen=True)
class EntryFilter:
    """A filter for journal entries.

    An entry must match every field that is not empty. `since` and `until` are UTC timestamps.
    """

    groups: Sequence[str] = ()
    nodes: Sequence[str] = ()
    codes: Sequence[str] = ()
    severity: str = ""  # this severity or worse
    since: str = ""
    until: str = ""
    text: str = ""  # a substring of the text, ignoring case
    hosts: Sequence[str] = ()  # the nodes that logged the entry

    def __bool__(self) -> bool:
        return self != EntryFilter()

    def fits(self, entry: Entry) -> bool:
        severity = str(entry.get("severity"))
        return (
            (not self.groups or entry.get("group") in self.groups)
            and (not self.nodes or entry.get("node") in self.nodes)
            and (not self.codes or entry.get("code") in self.codes)
            and (not self.severity or severity in SEVERITIES[SEVERITIES.index(self.severity) :])
            and (not self.since or str(entry.get("time")) >= self.since)
            and (not self.until or str(entry.get("time")) < self.until)
            and (not self.text or self.text.casefold() in str(entry.get("text")).casefold())
            and (not self.hosts or entry.get("host") in self.hosts)
        )

    def select(self, entries: Iterable[Entry]) -> Iterator[tuple[float, Entry]]:
        """Yield the matching entries, each with the latest time that its host's clock had shown by then.

        `since` marks a position in the journal: every entry written after it matches, even if the clock was set back
        meanwhile.
        """
        since_s = journal_order.parse_entry_time(self.since) if self.since else float("-inf")
        others = replace(self, since="")
        return (
            (peak_s, entry)
            for peak_s, entry in journal_order.with_peak_times(entries)
            if peak_s >= since_s and others.fits(entry)
        )

    def last(self, entries: Iterable[Entry], lines: int) -> list[Entry]:
        return list(deque((entry for _, entry in self.select(entries)), lines))

    def last_merged(self, journals: Iterable[Iterable[Entry]], lines: int) -> list[Entry]:
        """Return the last entries of several journals by time, without duplicates.

        At most `lines` entries are kept in memory.
        """
        kept: list[tuple[float, str, int, tuple[str, ...]]] = []
        entries: dict[tuple[str, ...], Entry] = {}
        fitting = (pair for journal in journals for pair in self.select(journal))
        for number, (peak_s, entry) in enumerate(fitting):
            key = entry_identity(entry)
            if key not in entries:
                heapq.heappush(kept, (peak_s, entry["time"], number, key))
            entries[key] = _choose_original(entries.get(key, entry), entry)
            if len(kept) > lines:
                del entries[heapq.heappop(kept)[3]]
        return [entries[record[3]] for record in sorted(kept)]

    def request(self, lines: int) -> dict[str, Any]:
        """Return the control request for these entries.

        A single group is also named in `group`, so that the rights of the group's administrator apply.
        """
        fields = {key: value if isinstance(value, str) else ",".join(value) for key, value in vars(self).items()}
        return {
            "op": "journal",
            "lines": lines,
            **{key: field for key, field in fields.items() if field},
            "group": self.groups[0] if len(self.groups) == 1 else "",
        }


def parse_time_argument(text: str, now: datetime) -> str:
    """Convert a time that an operator entered to a UTC timestamp. `now` must have a time zone. Raises BadValue."""
    word = " ".join(text.split())
    try:
        at = now - timedelta(seconds=Duration.parse(word).seconds)
    except (BadValue, OverflowError):
        at = _parse_clock_time(word, now)
    try:
        return at.astimezone(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    except OverflowError:
        raise BadValue(
            msg("{word!r} is not a valid time: use {time_examples}", word=word, time_examples=TIME_EXAMPLES)
        ) from None


def _parse_clock_time(word: str, now: datetime) -> datetime:
    """Parse a date and time, or a time of day, which means its most recent occurrence. Raises BadValue."""
    for form in ("%H:%M", "%H:%M:%S"):
        try:
            clock = datetime.strptime(word, form)
        except ValueError:
            continue
        at = now.replace(hour=clock.hour, minute=clock.minute, second=clock.second, microsecond=0)
        times = [at, at - timedelta(days=1)]
        if now.utcoffset() == now.astimezone().utcoffset():
            # Daylight saving time may have begun or ended since. A repeated hour means its first occurrence.
            times = [moment.replace(tzinfo=None).astimezone() for moment in times]
        return times[0] if times[0] <= now else times[1]
    try:
        return datetime.fromisoformat(word).astimezone()
    except (ValueError, OverflowError, OSError):
        raise BadValue(
            msg("{word!r} is not a valid time: use {time_examples}", word=word, time_examples=TIME_EXAMPLES)
        ) from None


def iter_journal_file(path: str, damage: SkippedData | None = None) -> Iterator[Entry]:
    """Yield the entries of a file that an operator has named.

    Raises NoJournal if the file is unreadable, or has only other lines.
    """
    damage = SkippedData() if damage is None else damage
    is_journal = False
    try:
        for entry in stream_entries(path, damage):
            is_journal = True
            yield entry
    except OSError as error:
        raise NoJournal(msg("{path}: {error}", path=path, error=strerror(error))) from error
    if damage and not is_journal:
        raise NoJournal(
            msg("{path} contains no journal entries ({damage})", path=path, damage=damage),
            msg("specify a copy of /var/sundog/journal, or the output of 'sundog log --json'"),
        )


def merge_journals(journals: Iterable[Sequence[Entry]]) -> list[Entry]:
    """Merge journals by time, without duplicates."""
    seen: dict[tuple[str, ...], Entry] = {}
    for journal in journals:
        for entry in journal:
            key = entry_identity(entry)
            seen[key] = _choose_original(seen.get(key, entry), entry)
    return sorted(seen.values(), key=lambda entry: str(entry["time"]))


def _choose_original(first: Entry, second: Entry) -> Entry:
    """Of two entries with the same identity, return the one that has kept its fields and its whole text."""
    return max(first, second, key=lambda entry: (bool(entry.get("fields")), len(str(entry.get("text")))))


def entry_identity(entry: Entry) -> tuple[str, ...]:
    """Return a key that is equal for an entry and for its shortened copy among a node's final log lines."""
    text = shorten_message(str(entry.get("text")), LONGEST_LAST_WORDS)
    return str(entry.get("time")), str(entry.get("code")), text, str(entry.get("at"))


def merge_node_replies(answers: Mapping[str, Mapping[str, Any]], lines: int, each: int) -> dict[str, Any]:
    """Merge the replies of the nodes, each of which was asked for `each` entries, into one reply."""
    reached = {node: answer for node, answer in answers.items() if answer["ok"]}
    # The most advanced clock serves as the common clock. The choice does not affect the order.
    now_s = max((answer["clock"] for answer in reached.values()), default=0.0)
    journals = [_with_common_times(node, answer, now_s) for node, answer in reached.items()]
    # If a node has more entries than it sent, the merged log would have gaps before its first one.
    starts = [node_journal[0][:2] for node_journal in journals if lines > len(node_journal) >= each]
    once: dict[tuple[str, ...], tuple[float, str, Entry]] = {}
    for node, journal in zip(reached, journals):
        for timed in journal:
            if starts and timed[:2] < max(starts):
                continue
            identity = entry_identity(timed[2])
            # Another node has only a shortened copy, without fields.
            if identity not in once or timed[2].get("host") == node:
                once[identity] = timed
    ordered = [entry for _, _, entry in sorted(once.values(), key=lambda timed: timed[:2])]
    return {
        "ok": True,
        "entries": ordered[-lines:] if lines else [],
        "hosts": sorted(answers),
        "missing": {node: answer["error"] for node, answer in answers.items() if not answer["ok"]},
        "truncated": bool(starts),
        "cursors": {node: cursor for answer in reached.values() for node, cursor in answer.get("cursors", {}).items()},
    }


def _with_common_times(node: str, answer: Mapping[str, Any], now_s: float) -> list[tuple[float, str, Entry]]:
    """Return a node's entries with their times on the common clock, which shows `now_s`."""
    entries = answer["entries"]
    own = [entry for entry in entries if entry.get("host") == node]
    timed = [
        (journal_order.parse_entry_time(entry["time"]), entry["time"], entry)
        for entry in entries
        if not own or entry.get("host") != node
    ]
    if own:
        behind_s = now_s - answer["clock"]
        shift_s = behind_s if behind_s > OTHER_CLOCK_S else 0.0
        timed += [
            (time_s + shift_s, "", entry)
            for time_s, entry in zip(journal_order.adjust_to_current_clock(own, answer["clock"], answer["at"]), own)
        ]
    return sorted(timed, key=lambda record: record[:2])


def with_remedy(entry: Entry) -> Entry:
    """Return the entry with `remedy` as plain text.

    The remedy is empty if no action is needed, or if the code is unknown.
    """
    from sundog.codes.remedies import find_remedy

    return {**entry, "remedy": find_remedy(str(entry.get("code")))}


def read_final_log_lines() -> list[Entry]:
    """Return the final log lines that other nodes sent before they reset their hosts. Raises NoJournal."""
    path = os.path.join(os.path.dirname(JOURNAL), LAST_WORDS)
    return read_local_journal(path) if os.path.exists(path) else []


def read_local_journal(path: str = "") -> list[Entry]:
    """Return the entries of this node's journal, or of the journal at `path`, including the previous file.

    Raises NoJournal.
    """
    return list(iter_local_journal(path))


def iter_local_journal(path: str = "") -> Iterator[Entry]:
    """Yield the entries that `read_local_journal` returns. Damaged lines and an unreadable previous file are
    skipped.
    """
    path = path or JOURNAL
    with suppress(OSError):
        yield from stream_entries(path + ".1")
    try:
        yield from stream_entries(path)
    except OSError as error:
        raise NoJournal(msg("{path}: {error}", path=path, error=strerror(error))) from error


def iter_journal_with_audit(path: str = "") -> Iterator[Entry]:
    """Like `iter_local_journal`, but add the audit lines, refusals and notes that are no longer in the journal.

    Raises NoJournal.
    """
    return merge_audit_files(path or JOURNAL, iter_local_journal(path))
