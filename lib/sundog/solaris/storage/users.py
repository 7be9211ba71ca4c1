"""Who uses file systems, through fuser(8), and what they are, through ps(1)."""

import re
from typing import NamedTuple, Sequence

from sundog.errors import SundogError
from sundog.solaris.run import Run

FUSER = "/usr/sbin/fuser"
PS = "/usr/bin/ps"
LOOK_S = 20.0
#: Of a process its letters and its user, as in "co(ann)": fuser.c, report_process.
_WHO = re.compile(r"([a-z]*)\(([^)]*)\)")
_HOW = {
    "c": "sits in",
    "o": "has a file open in",
    "t": "runs a program of",
    "m": "has mapped a file of",
    "r": "has its root in",
}


class User(NamedTuple):
    pid: int
    login: str
    place: str
    how: str


def users(run: Run, places: Sequence[str]) -> list[User]:
    """The processes that use any of these mounted file systems, each with the first of its places."""
    if not places:
        return []
    done = run([FUSER, "-cu", *places], timeout_s=LOOK_S)
    pids = [int(word) for word in done.out.split() if word.isdigit()]
    told = [
        (place, letters, login)
        for line in done.err.splitlines()
        for place, _, rest in [line.partition(": ")]
        for letters, login in _WHO.findall(rest)
    ]
    if len(told) != len(pids):  # one of them has a user without a name
        told = [(places[0], "", "")] * len(pids)
    found: dict[int, User] = {}
    for pid, (place, letters, login) in zip(pids, told):
        found.setdefault(pid, User(pid, login, place, next((_HOW[one] for one in _HOW if one in letters), "uses")))
    return list(found.values())


def names(run: Run, pids: Sequence[int]) -> dict[int, str]:
    """What runs as each of them: "sh". Those that have ended, or that ps does not tell, are left out."""
    if not pids:
        return {}
    try:
        done = run([PS, "-o", "pid=", "-o", "comm=", "-p", ",".join(map(str, pids))], timeout_s=LOOK_S)
    except SundogError:
        return {}
    rows = (line.split(None, 1) for line in done.out.splitlines())
    # A login shell is called -sh.
    return {int(row[0]): row[1].strip().rpartition("/")[2].lstrip("-") for row in rows if len(row) == 2}
