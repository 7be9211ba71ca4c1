"""Looks up the host's users without waiting for a name service that hangs.

system/login.py keeps a record of each user's last login since the boot. That record stands in for the name service.
"""

import contextlib
import errno
import os
import pwd
import sys
import threading
import time
from typing import NamedTuple

from sundog.directories import PRIVATE, RUN
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.system.run import run

DIRECTORY = f"{RUN}/{PRIVATE}/logins"
LOGIN_SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "login.py")
_ID = "/usr/bin/id"
#: A lookup gets this long if the user has a record, and the longer time otherwise.
_PATIENCE_S = 2.0
_TIMEOUT_S = 30.0
#: After this long, a lookup that has not returned is repeated, and a record is renewed.
_RENEW_S = 300.0


class _Lookup(threading.Thread):
    """getpwnam(3) cannot be interrupted, so it runs in a thread."""

    def __init__(self, user: str) -> None:
        super().__init__(name=user, daemon=True)
        self.began_at = time.monotonic()
        self.entry: pwd.struct_passwd | None = None

    def run(self) -> None:
        with contextlib.suppress(KeyError):
            self.entry = pwd.getpwnam(self.name)

    def has_ended_within(self, limit_s: float) -> bool:
        self.join(max(0.0, self.began_at + limit_s - time.monotonic()))
        return not self.is_alive()


class _Login(NamedTuple):
    entry: pwd.struct_passwd
    groups: list[int]


#: Callers share a lookup while it runs, so only the first waits for a name service that hangs.
_lookups: dict[str, _Lookup] = {}
_renewed_at: dict[str, float] = {}


def find_user(user: str) -> pwd.struct_passwd:
    """Return the user's entry. Raises KeyError if there is none, and ConfigProblem if that cannot be found out."""
    lookup = _lookups.get(user)
    if lookup is None or not lookup.is_alive() or time.monotonic() > lookup.began_at + _RENEW_S:
        lookup = _Lookup(user)
        try:
            lookup.start()
        except RuntimeError:  # the host has no thread to spare
            return pwd.getpwnam(user)
        _lookups[user] = lookup
    if not lookup.has_ended_within(_PATIENCE_S) and (entry := recall_user(user)):
        return entry
    if not lookup.has_ended_within(_TIMEOUT_S):
        what = msg("the name service does not answer for user {user}", user=user)
        raise ConfigProblem(what, f"getent passwd {user}")
    if lookup.entry is None:
        raise KeyError(user)
    return lookup.entry


def recall_user(user: str) -> pwd.struct_passwd | None:
    """Return the entry with which the user has last run a command, or None."""
    login = _read_login(user)
    return None if login is None else login.entry


def list_groups(uid: int) -> list[int]:
    """Return the IDs of the user's groups, or none if they are unknown.

    os.getgrouplist would stop all threads of this process while a name service hangs. A record may be outdated, so it
    counts only then.
    """
    with contextlib.suppress(OSError, SundogError):
        for login in filter(None, map(_read_login, os.listdir(DIRECTORY))):
            if login.entry.pw_uid == uid and run([_ID, "-G", login.entry.pw_name], timeout_s=_PATIENCE_S).timed_out:
                return [login.entry.pw_gid, *login.groups]
    with contextlib.suppress(KeyError, SundogError):
        result = run([_ID, "-G", pwd.getpwuid(uid).pw_name], timeout_s=_TIMEOUT_S)
        return [int(word) for word in result.out.split() if word.isdigit()]
    return []


def prepare_record(user: str) -> None:
    """Have a login recorded in the background, so that the user's first command on this host needs no name service."""
    now = time.monotonic()
    if os.path.isdir(os.path.dirname(DIRECTORY)) and now >= _renewed_at.get(user, -_RENEW_S) + _RENEW_S:
        _renewed_at[user] = now
        with contextlib.suppress(RuntimeError):
            threading.Thread(target=_record_login, args=(user,), daemon=True).start()


def _record_login(user: str) -> None:
    with contextlib.suppress(OSError, SundogError):
        run(build_login(user, "-"), timeout_s=_RENEW_S)


def build_login(user: str, locale: str) -> list[str]:
    """Return the command that switches to the user, and runs its further arguments. Raises OSError."""
    if "/" in user:
        raise OSError(errno.EINVAL, msg("{user!r} is not a valid user name", user=user))
    return [sys.executable, "-IS", LOGIN_SCRIPT, os.path.join(DIRECTORY, user), locale]


def _read_login(user: str) -> _Login | None:
    with contextlib.suppress(OSError, ValueError), open(os.path.join(DIRECTORY, user), "rb") as file:
        uid, gid, groups, home, *_ = os.fsdecode(file.read()).split("\n")
        entry = pwd.struct_passwd((user, "x", int(uid), int(gid), "", home, ""))
        return _Login(entry, [int(group) for group in groups.split()])
    return None
