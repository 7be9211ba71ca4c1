"""Establishes the identity of one run of the coordinator: boot ID, incarnation and store ID.

The boot ID changes when the host boots. The incarnation grows with each start of the coordinator. The store ID changes
when the vote file is lost or set aside.
"""

import contextlib
import os
from binascii import hexlify
from dataclasses import replace

from sundog import runtime
from sundog.atomic_files import rename, write_atomically
from sundog.config.install import temp_path, write_synced
from sundog.core.ledger import incarnation
from sundog.core.messages.effects import VoteState
from sundog.core.vote.voters import AFTER_LOSS_SUFFIX
from sundog.daemon._vote_file.vote_store import VoteStore
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.system.reserve_files import DISK_FULL_ERRNOS


def load_boot_id(path: str) -> str:
    """Return the random ID of this boot. The first caller creates it, because /var/run is emptied at boot.

    The file is created atomically, so an interrupted start or a full /var/run cannot block later starts.
    """
    if not os.path.exists(path):
        temporary = temp_path(path)
        write_synced(temporary, hexlify(runtime.current().random_bytes(16)), 0o600)
        with contextlib.suppress(FileExistsError):
            os.link(temporary, path)
        os.unlink(temporary)
    with open(path, encoding="ascii") as file:
        stored_id = file.read().strip()
    if len(stored_id) == 32:
        return stored_id
    raise ConfigProblem(
        msg("{path}: not a valid boot ID", path=path), msg("remove {path} and reboot this host", path=path)
    )


def set_aside_cloned_vote_file(var: str, file_system: str) -> str:
    """Rename the vote file if it was copied with its file system. Return the new path, or "" if it is not a copy.

    A boot environment (beadm(8)) holds a clone of the file, which is as old as the boot environment. `file_system`
    distinguishes the file system that holds `var` from its clones, and is empty if that ID is not available. Raises
    OSError, or SundogError if the ID was available earlier and is not now.
    """
    ledger = os.path.join(var, "ledger")
    id_path = os.path.join(var, "place")
    recorded = _read_text(id_path)
    renamed = ""
    if recorded and not file_system:
        raise SundogError(
            msg(
                "{directory}: zfs(8) does not report the creation time of this file system, so Sundog cannot "
                "determine whether the vote file is a copy",
                directory=var,
            ),
            msg(
                "run 'zfs list -o name,creation {directory}' to see why; if the directory is no longer on ZFS, run "
                "'rm {id_path} {ledger}'",
                directory=var,
                id_path=id_path,
                ledger=ledger,
            ),
        )
    if file_system and recorded not in (None, file_system) and os.path.exists(ledger):
        renamed = ledger + ".copied"
        rename(ledger, renamed)
    if file_system and recorded != file_system:
        write_atomically(id_path, file_system.encode())
    return renamed


def load_stored_state(store: VoteStore, persistent_path: str, volatile_path: str) -> VoteState:
    """Load the vote file's record, give it a store ID if it has none, and advance its incarnation.

    The incarnation is stored three times: in the vote file, in a file beside it, and in /var/run, which is emptied at
    boot. A vote file that has a lower incarnation than the other two, or that lacks records, is an older copy that was
    restored. A vote file that is absent while the other two exist was lost. All three files are durable when this
    function returns.
    """
    stored = store.load()
    missing_records = store.count_missing_records(stored)
    last_incarnation = max(_read_number(persistent_path), _read_number(volatile_path))
    if not stored.store_id:
        stored = replace(stored, store_id=new_store_id() + (AFTER_LOSS_SUFFIX if last_incarnation else ""))
    elif stored.incarnation < last_incarnation and not stored.distrust:
        stored = replace(
            stored,
            distrust=msg(
                "its vote file is an older copy: it is from coordinator start {start}, "
                "but the last start was {last_start}",
                start=incarnation.total_starts(stored.incarnation),
                last_start=incarnation.total_starts(last_incarnation),
            ),
        )
    elif missing_records and not stored.distrust:
        stored = replace(
            stored,
            distrust=msg("its vote file is an older copy: the last {count} records are missing", count=missing_records),
        )
    has_booted = not os.path.exists(volatile_path)
    stored = replace(
        stored, incarnation=incarnation.next_incarnation(max(stored.incarnation, last_incarnation), has_booted)
    )
    store.save(stored)
    text = b"%d\n" % stored.incarnation
    store.reserve.write(lambda: _write_incarnation(persistent_path, text))
    _write_incarnation(volatile_path, text)
    return stored


def _write_incarnation(path: str, text: bytes) -> None:
    """Replace the file, or overwrite it in place if the disk is full.

    Overwriting is safe, because the number never gets shorter and fits in one sector.
    """
    try:
        write_atomically(path, text)
    except OSError as error:
        if error.errno not in DISK_FULL_ERRNOS or _read_number(path) == 0:
            raise
        with open(path, "r+b", buffering=0) as file:
            file.write(text)
            os.fsync(file.fileno())


def new_store_id() -> str:
    """Return a random store ID for a voter."""
    return hexlify(runtime.current().random_bytes(8)).decode()


def _read_text(path: str) -> str | None:
    try:
        with open(path, encoding="ascii", errors="replace") as file:
            return file.read().strip()
    except FileNotFoundError:
        return None


def _read_number(path: str) -> int:
    text = _read_text(path)
    try:
        return 0 if text is None else int(text)
    except ValueError:
        raise ConfigProblem(
            msg("{path}: not a number", path=path), msg("remove {path} and reboot this host", path=path)
        ) from None
