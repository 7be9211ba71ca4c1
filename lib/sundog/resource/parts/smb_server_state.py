"""Tracks the state of the illumos SMB server that sharetab(5) does not show.

A share created by share(8) exists only in the server's memory, and its row in the table has no name. The row survives a
restart of the server, but the share does not (smb_share.c, smb_shr_unload). A start therefore records when the server
was started, and the health check compares that time.
"""

import contextlib
import os

from sundog.messages import msg
from sundog.method_args import decode_value
from sundog.solaris import smf
from sundog.solaris.storage import shares
from sundog.solaris.storage.pool_disk_cache import is_below
from sundog.system.log import log
from sundog.system.run import CommandFailed, Run

SERVER = "svc:/network/smb/server:default"
INSTANCES = "svc:/system/sundog/resource/smb-share:*"
DIRECTORY = "/var/run/sundog/smb"
#: The server's built-in shares. It refuses another share with such a name, although share(8) reports success.
BUILT_IN = ("ipc$", "c$", "vss$")


def server_start_time(run: Run) -> str:
    """Return when svc.startd last started the server, as text for comparison. Raises CommandFailed."""
    return smf.read_property(run, SERVER, "restarter/start_method_timestamp")


def save_start_time(name: str, server_started_at: str) -> None:
    """Record the server's start time for a share. If this fails, the next health check records it."""
    with contextlib.suppress(OSError):
        os.makedirs(DIRECTORY, 0o700, exist_ok=True)
        with open(_record_path(name), "w", encoding="utf-8") as file:
            file.write(server_started_at)


def load_start_time(name: str) -> str:
    """Return the recorded start time, or "" if there is none because an earlier version created the share."""
    try:
        with open(_record_path(name), encoding="utf-8") as file:
            return file.read()
    except OSError:
        return ""


def delete_start_time(name: str) -> None:
    with contextlib.suppress(OSError):
        os.unlink(_record_path(name))


def has_lost_share(run: Run, name: str) -> bool:
    """Return whether the server has restarted since the share was created. Raises CommandFailed."""
    before = load_start_time(name)
    return bool(before) and server_start_time(run) != before


def remove_from_server(run: Run, place: str, name: str) -> None:
    """Remove from the running server a share that is no longer in the table, and would keep its file system busy.

    unshare(8) deletes a share from the server by name (libshare_smb.c, smb_disable_share), and knows only the names of
    persistent shares. The share is therefore made persistent for a moment. Raises SundogError if it stays persistent.
    """
    try:
        shares.share(run, "smb", place, name, persistent=True)
    except CommandFailed as failed:
        if not failed.done.timed_out:
            log(f"sundog: the SMB server may still have the share {name}: {failed}")
            return
    except shares.ShareUnchanged:
        pass  # the share was stored, but not passed to the server
    try:
        shares.unshare(run, "smb", place, persistent=True)
    except CommandFailed as failed:
        failed.remedy = msg(
            "remove the stored share, or it returns at the next boot: unshare -F smb -p {place}", place=place
        )
        raise


def nested_shares(run: Run, place: str) -> list[shares.Share]:
    """Return the cluster's active SMB shares above or below a directory, with their names. Raises CommandFailed."""
    paths, names, options = (
        smf.read_property_of_instances(run, f"sundog/{key}", INSTANCES) for key in ("path", "name", "options")
    )
    cluster_shares = [
        shares.Share(decode_value(path), decode_value(names.get(fmri, "")), "smb", decode_value(options.get(fmri, "")))
        for fmri, path in paths.items()
    ]
    return [
        share
        for share in cluster_shares
        if share.path != place
        and (is_below(share.path, place) or is_below(place, share.path))
        and shares.is_shared("smb", share.path)
    ]


def _record_path(name: str) -> str:
    return f"{DIRECTORY}/{name.lower()}.started"
