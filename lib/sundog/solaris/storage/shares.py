"""Reads this host's NFS and SMB shares from sharetab(5), and changes them with share(8) and unshare(8)."""

from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.system.run import CommandFailed, Run

SHARETAB = "/etc/dfs/sharetab"
SHARE = "/usr/sbin/share"
UNSHARE = "/usr/sbin/unshare"
SHARE_TIMEOUT_S = 60.0
#: libshare.c, sa_errorstr.
_NESTED_SHARE_ERRORS = ("path is a subpath of share", "path is parent of a share")


class ShareUnchanged(SundogError):
    """share(8) or unshare(8) reported success, but sharetab does not show the change."""


class NestedShare(CommandFailed):
    """The directory is above or below another share of the same file system."""


class Share(NamedTuple):
    """A row of sharetab. `name` is the share name for SMB clients, or "" if the table does not have it."""

    path: str
    name: str
    protocol: str
    options: str


def list_shares() -> list[Share]:
    """Return all shares, or an empty list if sharetab does not exist yet. Raises SundogError."""
    try:
        with open(SHARETAB, encoding="utf-8", errors="replace") as file:
            rows = [line.rstrip("\n").split("\t") for line in file]
    except FileNotFoundError:
        return []
    except OSError as error:
        what = msg("cannot read {path}: {error}", path=SHARETAB, error=strerror(error))
        raise SundogError(what, f"cat {SHARETAB}") from error
    return [Share(row[0], _parse_name(row[1]), row[2], row[3] if len(row) > 3 else "") for row in rows if len(row) > 2]


def _parse_name(column: str) -> str:
    """Return the share name. illumos lists an SMB share as "-@smb", with its group but no name (libsharecore.c,
    sa_fillshare).
    """
    name = column.partition("@")[0]
    return "" if name == "-" else name


def is_shared(protocol: str, path: str) -> bool:
    return any((entry.protocol, entry.path) == (protocol, path) for entry in list_shares())


def share(run: Run, protocol: str, path: str, name: str = "", options: str = "", persistent: bool = False) -> None:
    """Share a directory, and verify the result in sharetab. Raises ShareUnchanged, CommandFailed.

    share(8) does nothing and exits with status 0 if its sharemgr(8) group is disabled (sa_legacy_share).
    """
    result = run(
        [
            SHARE,
            "-F",
            protocol,
            *(["-p"] if persistent else []),
            *(["-o", options] if options else []),
            path,
            *([name] if name else []),
        ],
        timeout_s=SHARE_TIMEOUT_S,
    )
    if not result.ok:
        nested = any(message in result.said for message in _NESTED_SHARE_ERRORS)
        raise (
            NestedShare(
                result,
                msg(
                    "NFS refuses a directory above or below another share of the same file system: 'cat "
                    "{sharetab}' lists them",
                    sharetab=SHARETAB,
                ),
            )
            if nested
            else CommandFailed(result)
        )
    if not is_shared(protocol, path):
        raise ShareUnchanged(
            msg(
                "{path} is not shared by {protocol}, although share(8) has reported success",
                path=path,
                protocol=protocol.upper(),
            ),
            msg("check whether its share group is disabled: sharemgr list -v; svcs -x"),
            result.last_line or None,
        )


def unshare(run: Run, protocol: str, path: str, persistent: bool = False) -> None:
    """Unshare a directory by its path. Raises ShareUnchanged, CommandFailed.

    Given a share name instead, illumos removes the share but reports a failure (sa_legacy_unshare).
    """
    result = run([UNSHARE, "-F", protocol, *(["-p"] if persistent else []), path], timeout_s=SHARE_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    if is_shared(protocol, path):
        raise ShareUnchanged(
            msg(
                "{path} is still shared by {protocol}, although unshare(8) has reported success",
                path=path,
                protocol=protocol.upper(),
            ),
            f"grep {path} {SHARETAB}; sharemgr show -v",
            result.last_line or None,
        )
