"""What this host shares: sharetab(5) tells, share(8) and unshare(8) change it."""

from typing import NamedTuple

from sundog.errors import SundogError
from sundog.solaris.run import CommandFailed, Run

TABLE = "/etc/dfs/sharetab"
SHARE = "/usr/sbin/share"
UNSHARE = "/usr/sbin/unshare"
SHARE_S = 60.0
#: libshare.c, sa_errorstr.
_NESTED = ("path is a subpath of share", "path is parent of a share")


class ShareUnchanged(SundogError):
    """share(8) or unshare(8) has reported success, and the table says otherwise."""


class NestedShare(CommandFailed):
    """The folder is above or below another share of its file system."""


class Share(NamedTuple):
    """A row of the table; `name`: what SMB clients call it, "" where the table does not tell."""

    place: str
    name: str
    kind: str
    options: str


def shares() -> list[Share]:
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


def is_listed(kind: str, place: str) -> bool:
    return any((one.kind, one.place) == (kind, place) for one in shares())


def share(run: Run, kind: str, place: str, name: str = "", options: str = "", persistent: bool = False) -> None:
    """Share a folder, and verify that in the table. Raises ShareUnchanged, CommandFailed.

    share(8) ends with status 0 and does nothing where its group of sharemgr(8) is disabled (sa_legacy_share).
    """
    done = run(
        [
            SHARE,
            "-F",
            kind,
            *(["-p"] if persistent else []),
            *(["-o", options] if options else []),
            place,
            *([name] if name else []),
        ],
        timeout_s=SHARE_S,
    )
    if not done.ok:
        nested = any(words in done.said for words in _NESTED)
        raise (
            NestedShare(
                done,
                f"NFS refuses a folder above or below another share of the same file system: 'cat {TABLE}' lists them",
            )
            if nested
            else CommandFailed(done)
        )
    if not is_listed(kind, place):
        raise ShareUnchanged(
            f"{place} is not shared by {kind.upper()}, although share(8) has reported success",
            "see whether its group is disabled: sharemgr list -v; svcs -x",
            done.last_line or None,
        )


def unshare(run: Run, kind: str, place: str, persistent: bool = False) -> None:
    """By its place: of a name illumos says that it fails, and does it (sa_legacy_unshare).

    Raises ShareUnchanged, CommandFailed.
    """
    done = run([UNSHARE, "-F", kind, *(["-p"] if persistent else []), place], timeout_s=SHARE_S)
    if not done.ok:
        raise CommandFailed(done)
    if is_listed(kind, place):
        raise ShareUnchanged(
            f"{place} is still shared by {kind.upper()}, although unshare(8) has reported success",
            f"grep {place} {TABLE}; sharemgr show -v",
            done.last_line or None,
        )
