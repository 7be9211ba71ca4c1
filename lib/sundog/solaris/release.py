"""Which release of its system a host runs, as far as `uname -v` tells one from a later one."""

import re
from typing import Optional

from sundog.solaris.run import CommandFailed, Run

UNAME = "/usr/bin/uname"
LOOK_S = 20.0
#: Solaris 11.4 (11.4.42.111.0) and OmniOS (omnios-r151050-1f2e3d). OpenIndiana names a commit, which has no order.
_KINDS = (re.compile(r"(\d+(?:\.\d+)+)$"), re.compile(r"omnios-r(\d+)\b"))


def release(run: Run) -> str:
    """Raises CommandFailed."""
    done = run([UNAME, "-v"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    return done.out.strip()


def is_solaris(run: Run) -> bool:
    """Oracle Solaris, and not illumos? Raises CommandFailed."""
    return release(run).startswith("11.")


def is_later(one: str, other: str) -> bool:
    """Is `one` known to be a later release than `other`?"""
    mine = _numbers(one)
    others = _numbers(other)
    return mine is not None and others is not None and mine[0] == others[0] and mine[1] > others[1]


def _numbers(text: str) -> Optional[tuple[int, tuple[int, ...]]]:
    """What kind of release it is, and its numbers."""
    for kind, pattern in enumerate(_KINDS):
        found = pattern.match(text)
        if found:
            return kind, tuple(int(part) for part in found.group(1).split("."))
    return None
