"""The door of svc.startd: a Unix stream socket that serves svcs, svcadm, svccfg and svcprop, one request per
connection.

The request is one JSON line: {"command": NAME, "args": [...], "folder": TEXT, "terminal": BOOL, "input": TEXT}.

The reply is a series of JSON lines: {"out": TEXT} and {"err": TEXT} in the order of output, and finally {"exit":
STATUS}.
"""

import json
import os
import select
import socket
import struct
from typing import TYPE_CHECKING

from sunlab.smf.configd.fmri import Fmri
from sunlab.smf.request import PendingReply, Reply, Request
from sunlab.smf.restarter.messages import StateReported
from sunlab.smf.restarter_connections import RestarterConnections

if TYPE_CHECKING:
    from sunlab.smf.startd_interface import Startd

MAX_REQUEST_BYTES = 8 << 20


class Door:
    def __init__(self, path: str, startd: "Startd") -> None:
        self.path = path
        self.startd = startd
        self.listener: socket.socket | None = None
        self.callers: dict[int, socket.socket] = {}
        self.received: dict[int, bytes] = {}
        self.pending: dict[int, PendingReply] = {}
        self.bindings = RestarterConnections(startd, self.send)

    def open(self) -> None:
        if os.path.exists(self.path):
            os.unlink(self.path)
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.listener.bind(self.path)
        os.chmod(self.path, 0o666)  # access is checked for each request, by the caller's uid
        self.listener.listen(64)
        self.startd.epoll.register(self.listener.fileno(), select.EPOLLIN)

    def on_readable(self, descriptor: int) -> None:
        assert self.listener is not None
        if descriptor == self.listener.fileno():
            caller, _ = self.listener.accept()
            caller.setblocking(False)
            self.callers[caller.fileno()] = caller
            self.received[caller.fileno()] = b""
            self.startd.epoll.register(caller.fileno(), select.EPOLLIN)
            descriptor = caller.fileno()  # the request has usually arrived already
        if descriptor in self.callers:
            self.read(descriptor)

    def read(self, descriptor: int) -> None:
        caller = self.callers[descriptor]
        try:
            piece = caller.recv(1 << 20)
        except BlockingIOError:
            return
        except ConnectionError:
            piece = b""
        self.received[descriptor] += piece
        if not piece or len(self.received[descriptor]) > MAX_REQUEST_BYTES:
            self.close(descriptor)
        elif not self.received[descriptor].endswith(b"\n"):
            return
        elif descriptor in self.bindings.restarters:
            self.receive_from_restarter(descriptor)
        else:
            self.handle_request(descriptor)

    def receive_from_restarter(self, descriptor: int) -> None:
        lines = self.received[descriptor]
        self.received[descriptor] = b""
        try:
            self.bindings.receive_reports(descriptor, lines)
        except (ValueError, KeyError, TypeError):
            self.close(descriptor)

    def apply_restarter_reports(self) -> None:
        """Apply every state that a restarter has sent, so that no later command sees an older one.

        A real restarter writes the repository itself, and restarter_set_states returns only after the commit.
        """
        for descriptor in list(self.bindings.restarters):
            self.read(descriptor)
        if any(isinstance(event, StateReported) for event in self.startd.queue):
            self.startd.process_queue()

    def send(self, descriptor: int, line: bytes) -> None:
        """Send a line to a restarter. Close the connection if the restarter does not read."""
        caller = self.callers[descriptor]
        caller.settimeout(5.0)
        try:
            caller.sendall(line)
            caller.setblocking(False)
        except OSError:
            self.close(descriptor)

    def close(self, descriptor: int) -> None:
        caller = self.callers.pop(descriptor)
        self.received.pop(descriptor)
        self.pending.pop(descriptor, None)
        self.bindings.on_closed(descriptor)
        self.startd.epoll.unregister(descriptor)
        caller.close()

    def handle_request(self, descriptor: int) -> None:
        caller = self.callers[descriptor]
        uid = struct.unpack("3i", caller.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[1]
        try:
            fields = json.loads(self.received[descriptor])
            request = Request(
                fields["command"], fields["args"], fields["folder"], fields["terminal"], fields["input"], uid
            )
        except (ValueError, KeyError, TypeError):
            self.close(descriptor)
            return
        if request.command == "restarter":
            self.received[descriptor] = b""
            if not self.bindings.bind(descriptor, request):
                self.close(descriptor)
            return
        self.apply_restarter_reports()
        reply = Reply()
        status = self.execute(request, reply)
        if reply.waiting is not None:
            self.pending[descriptor] = reply.waiting
            return
        self.finish(descriptor, reply, status)
        self.answer_pending()

    def execute(self, request: Request, reply: Reply) -> int:
        """Run a command and return its exit status.

        A bug in the command is reported to the caller and on the console, and does not take the node down.
        """
        try:
            return dispatch_request(self.startd, request, reply)
        except Exception as bug:  # noqa: BLE001 - pid 1 must outlive a command
            import traceback  # slow to import, and this module is loaded at every zone boot

            self.startd.write_console(traceback.format_exc())
            reply.err(f"svc.startd: {request.command} failed inside the lab: {bug!r}")
            return 1

    def finish(self, descriptor: int, reply: Reply, status: int) -> None:
        """Commit the repository and send the reply, so that changes are durable before the command returns."""
        self.startd.store.commit(self.startd.repository)
        text = "\n".join([*reply.lines, json.dumps({"exit": status})]) + "\n"
        caller = self.callers[descriptor]
        caller.setblocking(True)
        caller.settimeout(5.0)
        try:
            caller.sendall(text.encode())
        except OSError:
            pass  # the caller has gone; its request was executed anyway
        self.close(descriptor)

    def on_group_written(self, name: Fmri, group: str) -> None:
        """Handle a write by svc.startd itself. Writes by commands are noticed after their reply has been sent."""
        self.answer_pending()

    def answer_pending(self) -> None:
        for descriptor, waiting in list(self.pending.items()):
            if waiting.is_due(self.startd):
                reply = Reply()
                self.finish(descriptor, reply, waiting.answer(reply))


def dispatch_request(startd: "Startd", request: Request, reply: Reply) -> int:
    """Run one command and return its exit status. Each command's module is imported at its first use."""
    if request.command == "svcs":
        from sunlab.smf.tools import svcs

        return svcs.run(startd, request, reply)
    if request.command == "svcadm":
        from sunlab.smf.tools import svcadm

        return svcadm.run(startd, request, reply)
    if request.command == "svcprop":
        from sunlab.smf.tools import svcprop

        return svcprop.run(startd, request, reply)
    if request.command == "svccfg":
        from sunlab.smf.editor import svccfg

        return svccfg.run(startd, request, reply)
    if request.command == "svcadm-synch":
        from sunlab.smf.tools import synch

        return synch.run(startd, request, reply)
    if request.command == "init":
        from sunlab.smf import shutdown

        return shutdown.run(startd, request, reply)
    if request.command == "ending" and request.uid == 0:
        startd.machine.is_halting = True  # halt(8) ends svc.startd first, so that nothing is restarted
        return 0
    reply.err(f"svc.startd: {request.command}: not modelled in this lab")
    return 1
