"""Who this run of the daemon is: boot id (gone at boot), incarnation (grows at each start), host id."""

import contextlib
import os
from binascii import hexlify
from dataclasses import replace
from typing import Optional

from sundog.config.install import beside, sync_directory, write, write_whole
from sundog.core.ledger import incarnation
from sundog.core.ledger.effects import Stored
from sundog.core.vote.voters import AFTER_LOSS
from sundog.daemon.reserve import FULL
from sundog.daemon.store import Store
from sundog.errors import ConfigProblem, SundogError


def boot_id(path: str) -> str:
    """The random id of this boot, made by whoever asks first: /var/run is emptied at boot.

    It is there as a whole or not at all: a start that was cut short, or a full /var/run, keeps no later one out.
    """
    if not os.path.exists(path):
        made = beside(path)
        write(made, hexlify(os.urandom(16)), 0o600)
        with contextlib.suppress(FileExistsError):
            os.link(made, path)
        os.unlink(made)
    with open(path, encoding="ascii") as file:
        known = file.read().strip()
    if len(known) == 32:
        return known
    raise ConfigProblem(f"{path}: not a boot id", f"remove {path} and reboot this host")


def set_copy_aside(var: str, file_system: str) -> str:
    """Give a vote file another name that was copied with its file system; returns that, or "" when it was not.

    What a boot environment holds (beadm(8)) is a clone, as old as that was made. `file_system`: what tells the one that
    holds `var` from its clones; empty: nothing does. Raises OSError, and SundogError when that has been different.
    """
    ledger = os.path.join(var, "ledger")
    place = os.path.join(var, "place")
    known = _text(place)
    aside = ""
    if known and not file_system:
        raise SundogError(
            f"{var}: zfs(8) does not tell when its file system was made, so whether the votes there are "
            "a copy is not known",
            f"'zfs list -o name,creation {var}' shows why; if it is not of ZFS any more: rm {place} {ledger}",
        )
    if file_system and known not in (None, file_system) and os.path.exists(ledger):
        aside = ledger + ".copied"
        os.replace(ledger, aside)
        sync_directory(var)
    if file_system and known != file_system:
        write_whole(place, file_system.encode())
    return aside


def recall(store: Store, lasting: str, this_boot: str) -> Stored:
    """What this run of the daemon begins with: the vote file's record, with its life and this run's incarnation.

    The incarnation is kept three times: in the vote file, beside it (`lasting`), and in /var/run (`this_boot`), which
    is gone at boot. A vote file that counts lower than the others is an older copy that was put back; so is one that
    lacks records; one that is absent while the others are there was lost. All three are durable when this returns.
    """
    stored = store.load()
    lacking = store.lacks(stored)
    counted = max(_number(lasting), _number(this_boot))
    if not stored.life:
        stored = replace(stored, life=new_life() + (AFTER_LOSS if counted else ""))
    elif stored.incarnation < counted and not stored.distrust:
        stored = replace(
            stored,
            distrust=f"its vote file is of start {incarnation.starts(stored.incarnation)} of the "
            f"coordinator, an older copy than that of start {incarnation.starts(counted)}",
        )
    elif lacking and not stored.distrust:
        stored = replace(stored, distrust=f"its vote file is an older copy: {lacking} records came after it")
    booted = not os.path.exists(this_boot)
    stored = replace(stored, incarnation=incarnation.following(max(stored.incarnation, counted), booted))
    store.save(stored)
    text = b"%d\n" % stored.incarnation
    store.reserve.write(lambda: _write_count(lasting, text))
    _write_count(this_boot, text)
    return stored


def _write_count(path: str, text: bytes) -> None:
    """Replace the file, or overwrite it on a full disk: the number never gets shorter, and is within one sector."""
    try:
        write_whole(path, text)
    except OSError as error:
        with contextlib.suppress(OSError):
            os.unlink(beside(path))
        if error.errno not in FULL or _number(path) == 0:
            raise
        with open(path, "r+b", buffering=0) as file:
            file.write(text)
            os.fsync(file.fileno())


def new_life() -> str:
    """A random id for what keeps votes."""
    return hexlify(os.urandom(8)).decode()


def _text(path: str) -> Optional[str]:
    try:
        with open(path, encoding="ascii", errors="replace") as file:
            return file.read().strip()
    except FileNotFoundError:
        return None


def _number(path: str) -> int:
    text = _text(path)
    try:
        return 0 if text is None else int(text)
    except ValueError:
        raise ConfigProblem(f"{path}: not a number", f"remove {path} and reboot this host") from None
