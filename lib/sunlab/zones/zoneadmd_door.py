"""Sends the commands of zoneadm(8) to a zone's zoneadmd, through the door /var/run/zones/NAME.zoneadmd_door."""

from __future__ import annotations

import _socket
import os

from sunlab.platform import here
from sunlab.zones.registry import ZoneLock, door_path, index

ATTEMPTS = 20  # The daemon may exit between the connect and the request.


def connect(zone: str) -> _socket.socket | None:
    caller = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
    try:
        caller.connect(door_path(zone))
    except OSError:
        caller.close()
        return None
    return caller


def ensure_daemon(zone: str) -> None:
    """Start the zone's daemon unless it runs. Raises ZoneadmdError."""
    with ZoneLock(zone):
        caller = connect(zone)
        if caller is not None:
            caller.close()
            return
        from sunlab.zones import zoneadmd

        zoneadmd.start(zone)


def follow_state(zone: str) -> None:
    """Where a halted zone keeps its daemon, start the daemon, or let it notice that the zone is only configured."""
    if not here().zoneadmd_stays or os.geteuid() != 0:
        return
    entry = index().get(zone)
    if entry is not None and entry.state != "configured":
        ensure_daemon(zone)
    elif (caller := connect(zone)) is not None:
        caller.close()


def call(zone: str, *args: str) -> tuple[int, str]:
    """Send a command to the daemon, starting the daemon if necessary.

    Return the status and the output. Raises ZoneadmdError.
    """
    for _ in range(ATTEMPTS):
        caller = connect(zone)
        if caller is None:
            ensure_daemon(zone)
            caller = connect(zone)
        if caller is None:
            continue
        chunks = []
        try:
            caller.sendall(("\x1f".join(args) + "\n").encode())
            while True:
                chunk = caller.recv(65536)
                if not chunk:
                    break
                chunks.append(chunk)
        except OSError:
            pass  # The daemon was about to exit.
        finally:
            caller.close()
        status, _, text = b"".join(chunks).decode().partition("\n")
        if status:
            return int(status), text
    from sunlab.zones import zoneadmd

    raise zoneadmd.ZoneadmdError(f"zoneadmd does not answer; see {zoneadmd.LOG}")
