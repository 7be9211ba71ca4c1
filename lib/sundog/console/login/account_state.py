"""Reads an account's user ID, and whether it is locked. Only root can see a lock, which is in shadow(5)."""

import ctypes
import os
import pwd
import sys
import time
from typing import NamedTuple

SHADOW = "/etc/shadow"
#: The user ID of a name that has no account on this host. It may still have one in a cluster.
NO_ACCOUNT = -1
#: What `passwd -l` puts before the hash on Solaris and illumos, and on Linux. Solaris has `*AL*` after failed logins.
_LOCK_PREFIXES = ("*LK*", "*AL*", "!")
_DAY_S = 86400
_Days = ctypes.c_int if sys.platform.startswith("sunos") else ctypes.c_long


class _ShadowEntry(ctypes.Structure):
    """The beginning of `struct spwd` in shadow.h."""

    _fields_ = [("name", ctypes.c_char_p), ("password", ctypes.c_char_p), ("ageing", _Days * 5), ("expiry", _Days)]


class AccountState(NamedTuple):
    """With `lacks_password`, there is nothing but a lock. useradd leaves an account so on illumos and on Linux."""

    uid: int
    is_locked: bool = False
    lacks_password: bool = False

    def admits(self, bound_uid: int | None, has_used_password: bool) -> bool:
        """Return whether a session or token may act for this account. It was made for `bound_uid`, if that is known."""
        is_locked = self.is_locked or (self.lacks_password and has_used_password)
        return bound_uid in (None, self.uid) and not is_locked


def parse_shadow_entry(uid: int, password: str, expires_on_day: int) -> AccountState:
    prefix = next((prefix for prefix in _LOCK_PREFIXES if password.startswith(prefix)), "")
    has_expired = 0 < expires_on_day < time.time() // _DAY_S
    has_hash = bool(password.removeprefix(prefix).strip("!*"))
    return AccountState(uid, has_expired or (bool(prefix) and has_hash), bool(prefix) and not has_hash)


def read_account_state(user: str) -> AccountState:
    """Look the account up in the name services, which may block. Not thread-safe. Raises OSError."""
    try:
        uid = pwd.getpwnam(user).pw_uid
    except (KeyError, ValueError):
        return AccountState(NO_ACCOUNT)
    with open(SHADOW, encoding="utf-8", errors="replace") as file:
        entry = next((line for line in file if line.startswith(f"{user}:")), "")
    fields = entry.strip().split(":")
    if len(fields) < 8:
        return read_directory_entry(user, uid)
    return parse_shadow_entry(uid, fields[1], int(fields[7]) if fields[7].isdigit() else 0)


def read_directory_entry(user: str, uid: int) -> AccountState:
    """Ask the name services with getspnam(3C). A directory need not offer shadow entries."""
    getspnam = ctypes.CDLL(None).getspnam
    getspnam.restype = ctypes.POINTER(_ShadowEntry)
    entry = getspnam(os.fsencode(user))
    if not entry:
        return AccountState(uid)
    return parse_shadow_entry(uid, os.fsdecode(entry.contents.password or b""), entry.contents.expiry)
