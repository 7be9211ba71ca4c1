"""What this host shares: sharetab(5) tells, share(8) and unshare(8) change it."""
from typing import List, NamedTuple

from sundog.solaris.run import CommandFailed, Run

TABLE = "/etc/dfs/sharetab"
SHARE, UNSHARE = "/usr/sbin/share", "/usr/sbin/unshare"
SHARE_S = 60.0


class Share(NamedTuple):
    """A row of the table; `name`: what SMB clients call it, "" where the table does not tell."""
    place: str
    name: str
    kind: str
    options: str


def shares() -> List[Share]:
    """Nothing, where there is no table yet."""
    try:
        with open(TABLE, encoding="utf-8", errors="replace") as file:
            rows = [line.rstrip("\n").split("\t") for line in file]
    except OSError:
        return []
    return [Share(row[0], _name(row[1]), row[2], row[3] if len(row) > 3 else "") for row in rows if len(row) > 2]


def _name(column: str) -> str:
    """illumos lists an SMB share as "-@smb": with its group, and without its name (libsharecore.c, sa_fillshare)."""
    name = column.partition("@")[0]
    return "" if name == "-" else name


def share(run: Run, kind: str, place: str, name: str = "", options: str = "") -> None:
    """Raises CommandFailed."""
    done = run([SHARE, "-F", kind, *(["-o", options] if options else []), place, *([name] if name else [])],
               timeout_s=SHARE_S)
    if not done.ok:
        raise CommandFailed(done)


def unshare(run: Run, kind: str, place: str) -> None:
    """By its place: of a name illumos says that it fails, and does it (sa_legacy_unshare). Raises CommandFailed."""
    done = run([UNSHARE, "-F", kind, place], timeout_s=SHARE_S)
    if not done.ok:
        raise CommandFailed(done)
