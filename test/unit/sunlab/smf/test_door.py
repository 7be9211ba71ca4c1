"""The order in which the door of the lab's svc.startd handles restarters and commands."""

import json
import select
import socket
from collections import deque
from types import SimpleNamespace

from sunlab.smf import door

ZONE = "svc:/system/zones/zone:one"


def test_a_command_sees_a_state_that_a_restarter_reported_before_it(tmp_path, monkeypatch):
    applied = []
    seen = []

    def process_queue():
        applied.extend(event.state for event in startd.queue)
        startd.queue.clear()

    startd = SimpleNamespace(
        epoll=select.epoll(),
        queue=deque(),
        process_queue=process_queue,
        repository=None,
        store=SimpleNamespace(commit=lambda repository: None),
    )
    monkeypatch.setattr(door, "dispatch_request", lambda *_: seen.extend(applied) or 0)
    monkeypatch.chdir(tmp_path)
    server = door.Door("door", startd)
    server.open()
    with startd.epoll, server.listener, socket.socket(socket.AF_UNIX) as zones, socket.socket(socket.AF_UNIX) as svcs:
        zones.connect("door")
        server.on_readable(server.listener.fileno())
        (descriptor,) = server.callers
        server.bindings.restarters[descriptor] = "svc:/system/zones:default"

        # A busy svc.startd finds both lines at once, and may read the later one first.
        zones.sendall(json.dumps({"fmri": ZONE, "state": "disabled", "next": "none", "aux": "none"}).encode() + b"\n")
        svcs.connect("door")
        request = {"command": "svcs", "args": [ZONE], "folder": "/", "terminal": False, "input": ""}
        svcs.sendall(json.dumps(request).encode() + b"\n")
        server.on_readable(server.listener.fileno())
        server.close(descriptor)
    assert seen == ["disabled"]
