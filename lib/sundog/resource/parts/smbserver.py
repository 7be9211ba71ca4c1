"""What sharetab(5) does not tell about the SMB server of illumos.

A share made by share(8) lives in the server's memory, and its row in the table has no name. So the row outlives a
restart of the server while the share does not (smb_share.c, smb_shr_unload). A start therefore records when the server
was started, and the health check compares that.
"""

import contextlib
import os

from sundog.solaris import smf
from sundog.solaris.log import log
from sundog.solaris.run import CommandFailed, Run
from sundog.solaris.storage import shares
from sundog.solaris.storage.pooldisks import is_below
from sundog.words import decoded

SERVER = "svc:/network/smb/server:default"
INSTANCES = "svc:/system/sundog/resource/smb-share:*"
FOLDER = "/var/run/sundog/smb"
#: The server has these itself. It refuses another share of such a name, and share(8) reports success.
BUILT_IN = ("ipc$", "c$", "vss$")


def started_at(run: Run) -> str:
    """When svc.startd last started the server, as text to compare. Raises CommandFailed."""
    return smf.values(run, SERVER, "restarter/start_method_timestamp")


def record(name: str, server_started_at: str) -> None:
    """If this fails, the next health check records the server that runs then."""
    with contextlib.suppress(OSError):
        os.makedirs(FOLDER, 0o700, exist_ok=True)
        with open(_path(name), "w", encoding="utf-8") as file:
            file.write(server_started_at)


def recorded(name: str) -> str:
    """Empty if there is no record: an earlier version has made the share."""
    try:
        with open(_path(name), encoding="utf-8") as file:
            return file.read()
    except OSError:
        return ""


def forget(name: str) -> None:
    with contextlib.suppress(OSError):
        os.unlink(_path(name))


def has_lost(run: Run, name: str) -> bool:
    """Has the server restarted since the share was made? Raises CommandFailed."""
    before = recorded(name)
    return bool(before) and started_at(run) != before


def withdraw(run: Run, place: str, name: str) -> None:
    """Remove a share whose row is gone from the running server, where it would keep its file system busy.

    unshare(8) deletes a share from the server by its name (libshare_smb.c, smb_disable_share), and knows only the names
    of stored shares. So the share is stored for a moment. Raises SundogError if it stays stored.
    """
    try:
        shares.share(run, "smb", place, name, persistent=True)
    except CommandFailed as failed:
        if not failed.done.timed_out:
            log(f"sundog: the SMB server may still have the share {name}: {failed}")
            return
    except shares.ShareUnchanged:
        pass  # stored, but not given to the server
    try:
        shares.unshare(run, "smb", place, persistent=True)
    except CommandFailed as failed:
        failed.remedy = f"remove the stored share, or it returns at the next boot: unshare -F smb -p {place}"
        raise


def nested_with(run: Run, place: str) -> list[shares.Share]:
    """The cluster's active SMB shares above or below a folder, with their names. Raises CommandFailed."""
    paths, names, options = (smf.each(run, f"sundog/{key}", INSTANCES) for key in ("path", "name", "options"))
    ours = [
        shares.Share(decoded(path), decoded(names.get(fmri, "")), "smb", decoded(options.get(fmri, "")))
        for fmri, path in paths.items()
    ]
    return [
        one
        for one in ours
        if one.place != place
        and (is_below(one.place, place) or is_below(place, one.place))
        and shares.is_listed("smb", one.place)
    ]


def _path(name: str) -> str:
    return f"{FOLDER}/{name.lower()}.started"
