"""Saves the reason for a self-reset on disk, and reports it after the boot.

A reset discards everything that is not synced, including the journal's last lines. There are three cases:

* The node decides to reset the host, and its lease is still valid. It gives failfast a final deadline, and then
  writes. If the disk hangs, failfast resets the host all the same.
* A deadline is about to pass. A thread writes, so that a late renewal is not held up. Nothing waits for that thread.
* Another node may already run the groups, or the root disk has failed. The reset comes at once, and only the other
  nodes learn the reason (log_transfer_before_reset.py).
"""

import asyncio
import json
import os
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from sundog.atomic_files import write_atomically
from sundog.config.model import Cluster
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.daemon.tasks import in_thread, sleep_aligned
from sundog.errors import NoThread
from sundog.incident import history_files
from sundog.incident.entry_messages import encode_entry
from sundog.journal.writer import Entry, JournalWriter, make_entry
from sundog.message_codec import restore
from sundog.messages import Message, msg
from sundog.system import host_speed

FILE = "reset-reason"
#: The time for the write if no failover waits for it.
WRITE_TIMEOUT_S = 5.0
_NEVER = float("inf")


class ResetReasonRecorder:
    """Keeps the file with the reason next to `journal`, whose entries about a reset it follows."""

    def __init__(
        self, journal: JournalWriter, deadline: DeadlineKeeper, boot_id: str, cluster: Callable[[], Cluster]
    ) -> None:
        self._journal = journal
        self._deadline = deadline
        self._loop = deadline.loop
        self._boot_id = boot_id
        self._cluster = cluster
        self._directory = os.path.dirname(journal.path)
        self._path = os.path.join(self._directory, FILE)
        journal.follow(self._follow)

    def arm(self) -> None:
        """Have failfast reset the host soon, even if this thread then hangs on the disk."""
        cluster = self._cluster()
        self._deadline.reset_within(host_speed.scale(WRITE_TIMEOUT_S) if cluster.single else cluster.timing.beat_s)

    async def run(self, log: Callable[..., None], shutdown_deadline: Callable[[], float | None]) -> None:
        """Report the reset that ended the previous boot. Then watch the deadlines, until the daemon ends."""
        await self._report_previous(log)
        saved = ""
        try:
            while True:
                timing = self._cluster().timing
                due_at, reason = min(
                    ((self._deadline.enforced_at or _NEVER) - timing.beat_s, msg("no leader renewed its lease")),
                    (
                        (shutdown_deadline() or _NEVER) - WRITE_TIMEOUT_S,
                        msg("its shutdown exceeded protection.shutdown"),
                    ),
                )
                now = self._loop.time()
                wanted = reason if now >= due_at else ""
                is_resetting = now >= (self._deadline.enforced_at or _NEVER)
                if wanted != saved and not is_resetting:
                    saved = wanted
                    await self._run_in_thread(partial(self._save, wanted) if wanted else self._discard)
                elif due_at - now > timing.timeout_s / 2:
                    await sleep_aligned(timing.timeout_s / 2)
                else:
                    await asyncio.sleep(timing.beat_s if wanted else due_at - now)
        finally:
            if saved and self._deadline.enforced_at is None:
                self._discard()  # the shutdown has finished at the last moment

    async def _report_previous(self, log: Callable[..., None]) -> None:
        if not os.path.exists(self._path):
            return
        with suppress(OSError, ValueError, KeyError, TypeError), open(self._path, "rb") as file:
            record = restore(json.load(file))
            if record["boot_id"] != self._boot_id:
                time = record["time"]
                reason = record["text"]
                fields = {"reset_at": time, "single": self._cluster().single}
                log(
                    "HOST-WAS-RESET",
                    "error",
                    msg("this host reset itself at {time}: {reason}", time=time, reason=reason),
                    fields=fields,
                )
        await self._run_in_thread(self._discard)

    def _follow(self, entry: Entry) -> None:
        # SELF-FENCING names a group if its stop has failed. In its other cases, the lease protects nothing any more.
        can_wait = entry["code"] == "SELF-FENCING" and (entry["group"] or self._cluster().single)
        if entry["code"] == "HOST-RESET" or can_wait:
            self.arm()
            self._save(_extract_reason(entry["text"]) if entry["code"] == "HOST-RESET" else entry["text"])

    def _save(self, reason: str) -> None:
        record = {**make_entry("HOST-RESET", "error", reason, "", ""), "boot_id": self._boot_id}
        with suppress(OSError, MemoryError):
            write_atomically(self._path, encode_entry(record).encode())
        self._sync_logs()

    def _discard(self) -> None:
        self._sync_logs()
        with suppress(OSError):
            os.unlink(self._path)

    def _sync_logs(self) -> None:
        for path in (self._journal.path, os.path.join(self._directory, history_files.FILE)):
            with suppress(OSError, MemoryError), open(path, "r+b", buffering=0) as file:
                os.fsync(file.fileno())

    async def _run_in_thread(self, write: Callable[[], None]) -> None:
        with suppress(NoThread):
            await in_thread(self._loop, write)


def _extract_reason(text: str) -> str:
    """Return the text of HOST-RESET without the announcement of the reset. A monitor's entry has that in `detail`."""
    if not isinstance(text, Message):
        return text
    if "detail" in text.arguments:
        return msg(text.template, **{**text.arguments, "detail": _extract_reason(text.arguments["detail"])})
    return str(text.arguments.get("reason", text))
