"""Tracks the state of a running zone's milestone/goals by querying the zone's svc.startd and waiting for changes."""

from __future__ import annotations

import _socket
from _json import scanstring

GOALS = "svc:/milestone/goals:default"
RETRY_DELAY_S = 0.02  # delay before the next query if the zone's svc.startd does not respond yet
REQUEST = '{{"command":"svcprop","args":[{}],"folder":"/","terminal":false,"input":""}}\n'


class SvcpropRequest:
    """One svcprop request in progress."""

    def __init__(self, door: str, *args: str) -> None:
        """Send the request. Raises OSError if svc.startd is not listening."""
        self.received = b""
        self.socket = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
        self.socket.connect(door)
        self.socket.sendall(REQUEST.format(",".join(f'"{arg}"' for arg in args)).encode())
        self.socket.setblocking(False)

    def read_reply(self) -> bool:
        """Read the available data. Return whether the reply is complete."""
        try:
            chunk = self.socket.recv(65536)
        except BlockingIOError:
            return False
        except OSError:
            chunk = b""
        self.received += chunk
        if chunk:
            return False
        self.socket.close()
        return True

    def output(self) -> str:
        """Return the output of svcprop, or "" after an error."""
        lines = [line for line in self.received.decode().splitlines() if line.startswith('{"out"')]
        return scanstring(lines[0][7:].lstrip(), 1, True)[0].strip() if lines else ""


class GoalsWatch:
    """Watches the goals of one zone. `init` is the pid, on this node, of the zone's init."""

    def __init__(self, init: int) -> None:
        self.init = init
        self.door = f"/proc/{init}/root/run/svc/door"
        self.requests: list[SvcpropRequest] = []

    def send_requests(self) -> bool:
        """Subscribe to the next change, and then query the current state, so that no change is missed.

        Return False if svc.startd does not respond yet.
        """
        self.close()
        args = ("-p", "restarter/state", GOALS)
        try:
            self.requests = [SvcpropRequest(self.door, "-w", *args)]
            self.requests.append(SvcpropRequest(self.door, *args))
        except OSError:
            self.close()
        return bool(self.requests)

    def descriptors(self) -> list[int]:
        return [request.socket.fileno() for request in self.requests]

    def read_state(self, descriptor: int) -> str | None:
        """Read from a descriptor.

        Return the state, None if the reply is incomplete, or "" if the query must be repeated.
        """
        for request in self.requests:
            if request.socket.fileno() == descriptor and request.read_reply():
                self.requests.remove(request)
                return request.output()
        return None

    def is_waiting(self) -> bool:
        """Return whether a request is still waiting for the next change."""
        return bool(self.requests) and any(request.received == b"" for request in self.requests)

    def close(self) -> None:
        for request in self.requests:
            request.socket.close()
        self.requests = []
