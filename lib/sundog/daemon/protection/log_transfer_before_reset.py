"""Sends the reason for a self-reset and the final journal lines to the other nodes, which store them.

A reset writes nothing to disk, so the host's own journal loses those lines. They are sent as datagrams, without waiting
for a reply.
"""

import asyncio
import json
import os
import zlib
from collections.abc import Callable
from typing import Any

from sundog.daemon.tasks import sleep_aligned
from sundog.incident.entry_messages import as_message, is_from_earlier_release, pack_entry, unpack_entry
from sundog.incident.journal_entries import LAST_WORDS, LONGEST_LAST_WORDS
from sundog.journal.audit_journal import AuditedJournal
from sundog.journal.writer import Entry, JournalWriter, make_entry
from sundog.messages import msg
from sundog.net.codec import MAX_PAYLOAD_BYTES
from sundog.net.heartbeat_links import HeartbeatLinks
from sundog.text import shorten_message

LINES = 12
LONGEST_TEXT = LONGEST_LAST_WORDS
_KEPT_BYTES = 256 << 10
_KEPT_LINES = 300
_RESETS = ("SELF-FENCING", "HOST-RESET")
_FIELDS = ("time", "code", "severity", "group", "node", "text")
#: How long before the deadline its expiry is announced, as a fraction of the cluster's timeout.
_ANNOUNCE_FRACTION = 0.05


class FinalLog:
    """Sends and receives final log lines."""

    def __init__(self, lan: HeartbeatLinks, journal: AuditedJournal) -> None:
        self._heartbeat_links = lan
        self._journal = journal
        self._store = JournalWriter(
            os.path.join(os.path.dirname(journal.path), LAST_WORDS), journal.log_line, _KEPT_BYTES, _KEPT_LINES
        )
        self._final = False
        lan.on_final_log.append(self._receive)
        journal.follow(self._follow)

    def stored_entries(self) -> list[Entry]:
        return [entry for entry in self._store.last(_KEPT_LINES) if _is_complete(entry) and "host" in entry]

    def with_announcement(self, condemn: Callable[[], None], reason: Callable[[], str]) -> Callable[[], None]:
        """Return a function that announces the reset and then calls `condemn`, after which failfast lets no more code
        run.
        """

        def announced() -> None:
            try:
                self._announce(msg("{node} resets itself: {reason}", node=self._heartbeat_links.name, reason=reason()))
            finally:
                condemn()

        return announced

    async def watch(self, deadline: Callable[[], float | None]) -> None:
        """Announce a deadline that is about to pass. Runs until the daemon ends."""
        try:
            while True:
                at = deadline()
                timeout_s = self._heartbeat_links.cluster.timing.timeout_s
                left_s = timeout_s if at is None else at - self._heartbeat_links.loop.time()
                due_in_s = left_s - _ANNOUNCE_FRACTION * timeout_s
                if due_in_s > 0:
                    await (sleep_aligned(timeout_s / 2) if due_in_s > timeout_s / 2 else asyncio.sleep(due_in_s))
                    continue
                self._announce(
                    msg(
                        "{node} resets itself in {left_s:.2f} s unless a leader renews its lease",
                        node=self._heartbeat_links.name,
                        left_s=max(left_s, 0),
                    ),
                    final=False,
                )
                await asyncio.sleep(timeout_s)
        finally:
            self._store.close()

    def _follow(self, entry: Entry) -> None:
        if entry["code"] in _RESETS:
            self._announce(entry["text"])

    def _announce(self, why: str, final: bool = True) -> None:
        if self._final:
            return
        self._final = final
        own = [entry for entry in self._journal.last(LINES) if "host" not in entry and _is_complete(entry)]
        announcement = make_entry("LAST-WORDS", "error", why, "", self._heartbeat_links.name)
        self._heartbeat_links.send_final_log("reason", _pack_lines([announcement]))
        self._heartbeat_links.send_final_log("lines", _pack_lines(own))

    def _receive(self, node: str, packed: bytes) -> None:
        try:
            lines = [
                line for line in json.loads(zlib.decompressobj().decompress(packed, 1 << 17)) if _is_complete(line)
            ]
        except (zlib.error, ValueError, TypeError):
            self._heartbeat_links.dropped["garbage"] += 1
            return
        for entry in map(unpack_entry, lines[:LINES]):
            self._store.put({**entry, "host": node, "seq": self._journal.next_seq()})
            if entry["code"] == "LAST-WORDS":
                self._journal.put({**entry, "host": node})


def _pack_lines(lines: list[Entry]) -> bytes:
    """Return a datagram with as many of the last lines as fit, and with their message IDs if there is room."""
    short = list(map(_shorten_entry, lines))
    for with_ids in (True, False):
        packed = zlib.compress(json.dumps([pack_entry(entry, with_ids) for entry in short]).encode())
        if len(packed) < MAX_PAYLOAD_BYTES:
            return packed
    return _pack_lines(lines[1:])


def _shorten_entry(entry: Entry) -> Entry:
    short = {key: shorten_message(entry[key], LONGEST_TEXT) for key in _FIELDS}
    text = short["text"] if is_from_earlier_release(entry) else as_message(short["text"])
    return {**short, "text": text, "at": entry.get("at")}


def _is_complete(entry: Any) -> bool:
    return isinstance(entry, dict) and all(isinstance(entry.get(key), str) for key in _FIELDS)
