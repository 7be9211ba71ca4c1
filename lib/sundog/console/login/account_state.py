"""Reads an account's user ID, and whether it is locked. Only root can see a lock, which is in shadow(5)."""

import pwd
import time
from typing import NamedTuple, Optional

from sundog.system.run import run

GETENT = "/usr/bin/getent"
SHADOW = "/etc/shadow"
#: The user ID of a name that has no account on this host. It may still have one in a cluster.
NO_ACCOUNT = -1
#: What `passwd -l` puts before the hash on Solaris and illumos, and on Linux. Solaris has `*AL*` after failed logins.
_LOCK_PREFIXES = ("*LK*", "*AL*", "!")
_DAY_S = 86400
_TIMEOUT_S = 20.0


class AccountState(NamedTuple):
    """With `lacks_password`, there is nothing but a lock. useradd leaves an account so on illumos and on Linux."""

    uid: int
    is_locked: bool = False
    lacks_password: bool = False

    def admits(self, bound_uid: Optional[int], has_used_password: bool) -> bool:
        """Return whether a session or token may act for this account. It was made for `bound_uid`, if that is known."""
        is_locked = self.is_locked or (self.lacks_password and has_used_password)
        return bound_uid in (None, self.uid) and not is_locked


def parse_shadow_entry(uid: int, password: str, expires_on_day: int) -> AccountState:
    prefix = next((prefix for prefix in _LOCK_PREFIXES if password.startswith(prefix)), "")
    has_expired = 0 < expires_on_day < time.time() // _DAY_S
    has_hash = bool(password.removeprefix(prefix).strip("!*"))
    return AccountState(uid, has_expired or (bool(prefix) and has_hash), bool(prefix) and not has_hash)


def read_account_state(user: str) -> AccountState:
    """Look the account up in the name services, which may block. Raises OSError and SundogError."""
    try:
        uid = pwd.getpwnam(user).pw_uid
    except (KeyError, ValueError):
        return AccountState(NO_ACCOUNT)
    with open(SHADOW, encoding="utf-8", errors="replace") as file:
        entry = next((line for line in file if line.startswith(f"{user}:")), "")
    # A directory need not offer shadow entries, and not every getent has that database.
    fields = (entry or run([GETENT, "shadow", user], timeout_s=_TIMEOUT_S).out).strip().split(":")
    if len(fields) < 8:
        return AccountState(uid)
    return parse_shadow_entry(uid, fields[1], int(fields[7]) if fields[7].isdigit() else 0)
