"""Looks up a host name within a time limit. getaddrinfo(3) cannot be interrupted, so it runs in a thread."""

import socket
import threading
import time
from typing import Any

from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckInconclusive

#: A lookup may use this fraction of a check's remaining time. A check that used all of it would count as a timeout.
LOOKUP_FRACTION = 0.8
#: A lookup may never return. Another replaces it after this time, which doubles so that few threads are lost.
_FIRST_PATIENCE_S = 60.0
REMEDY = msg("use an IP address, so that the check does not depend on DNS")
#: Defines the shell function `lookup NAME`, for checks that use a zone's resolver. It asks the same database as
#: getaddrinfo: ipnodes, or ahosts where getent(8) rejects that with status 1. The database hosts of glibc asks DNS even
#: for a name that /etc/hosts maps to IPv4. Each line of output begins with an address, which ahosts repeats.
SHELL_LOOKUP = (
    'lookup() { lines=$(getent ipnodes "$1"); s=$?; '
    'case $s in 0) echo "$lines";; 1) getent ahosts "$1";; *) return $s;; esac; }'
)
#: The status of `lookup` for an unknown name, and after the resolver has given up on its servers.
NOT_RESOLVED = 2


class ResolverSilent(CheckInconclusive):
    """A lookup has not finished in time, which says nothing about the server."""

    def __init__(self, host: str) -> None:
        super().__init__(msg("the resolver does not answer for {host}", host=host), REMEDY, tells=True)


class _NameLookup(threading.Thread):
    def __init__(self, host: str, port: int, patience_s: float) -> None:
        super().__init__(daemon=True)
        self.patience_s = patience_s
        self.lost_at = time.monotonic() + patience_s
        self._endpoint = host, port
        self.entries: list[Any] = []
        self.error: Exception | None = None

    def run(self) -> None:
        try:
            self.entries = socket.getaddrinfo(*self._endpoint, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError) as error:
            self.error = error
        finally:
            with _lock:
                if _running.get(self._endpoint) is self:
                    del _running[self._endpoint]


_lock = threading.Lock()
#: Checks share a lookup while it runs, so a hung resolver does not cost another thread for each check.
_running: dict[tuple[str, int], _NameLookup] = {}


def is_name(host: str) -> bool:
    """Return whether `host` is neither an IP address nor the path of a socket."""
    return not (host.startswith("/") or ":" in host or host.replace(".", "").isdigit())


def look_up(host: str, port: int, left_s: float) -> list[Any]:
    """Return the entries of getaddrinfo. Raises its errors, or `ResolverSilent`."""
    with _lock:
        lookup = _running.get((host, port))
        if lookup is None or time.monotonic() >= lookup.lost_at:
            lookup = _NameLookup(host, port, 2 * lookup.patience_s if lookup else _FIRST_PATIENCE_S)
            try:
                lookup.start()
            except RuntimeError as error:  # the host has no thread to spare
                raise OSError(str(error)) from None
            _running[host, port] = lookup
    lookup.join(LOOKUP_FRACTION * left_s)
    if lookup.is_alive():
        raise ResolverSilent(host)
    if lookup.error:
        raise lookup.error
    return lookup.entries
