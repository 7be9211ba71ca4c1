"""What an application type reports about its running server."""

from collections.abc import Sequence
from enum import IntEnum
from typing import NamedTuple

from sundog.unavailability import UnavailableCode


class PathRole(IntEnum):
    """What happens without a path. The ledger stores these numbers."""

    DATA = 0  # a part of the database is lost
    START = 1  # the server does not start
    CONTENT = 2  # the server starts, and fails some requests
    OPTIONAL = 3  # the server may not need it


class ServerPath(NamedTuple):
    path: str
    role: PathRole
    named_in: str = ""  # the file or directory that leads the server there, if it is known


class ServerListener(NamedTuple):
    """Where a server is meant to listen. `host` is an address, a name or "*"."""

    host: str
    port: int
    #: False if the server would count an empty connection as an error, or pass it on.
    may_connect: bool = True


class ServerFacts(NamedTuple):
    paths: Sequence[ServerPath] = ()
    listeners: Sequence[ServerListener] = ()  # empty if they are unknown
    restriction: str = ""  # why clients lack the access that the configuration promises, with the remedy
    restriction_code: UnavailableCode = "read-only"


#: Stands for a server without a TCP port.
LOCAL_ONLY = ServerListener("localhost", 0, may_connect=False)


def parse_listener(text: str, may_connect: bool) -> ServerListener:
    """Parse a web server's "8080", "10.0.0.100" or "[fd00::100]:80"."""
    host, _, port = text.rpartition(":")
    if not port.isdecimal() or int(port) > 65535:
        return ServerListener(text.strip("[]"), 80, may_connect)
    return ServerListener(host.strip("[]") or "*", int(port), may_connect)
