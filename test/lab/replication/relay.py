"""A TCP relay on loopback, which counts bytes and can fail like a network."""

import contextlib
import socket
import threading
from collections import Counter


class Relay:
    """Forwards the connections to its `port` to `target`. Replies are the bytes that `target` sends.

    Once `budget` bytes of replies have passed, every connection goes silent in both directions, as if its packets were
    dropped. With `holds_replies`, only the replies are lost. `stall_each_after` gives each connection its own budget,
    so that a small stream arrives even if a large one overtakes it.
    """

    def __init__(self, target):
        self.target = target
        self.replied = 0
        self.budget = float("inf")
        self.holds_replies = False
        self._budget_each = float("inf")
        self._replied_each = Counter()
        self._sockets = set()
        self._server = socket.create_server(("127.0.0.1", 0))
        self.port = self._server.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    @property
    def is_silent(self):
        return self.replied >= self.budget

    def silence_after(self, size):
        self.budget = self.replied + size

    def stall_each_after(self, size):
        self._replied_each.clear()
        self._budget_each = size

    @property
    def has_stalled_connection(self):
        return any(size >= self._budget_each for size in self._replied_each.copy().values())

    def heal(self):
        """Forward again. Connections that have lost bytes are reset."""
        if self.is_silent or self.holds_replies or self.has_stalled_connection:
            self.reset_connections()
        self._budget_each = float("inf")
        self.budget = float("inf")
        self.holds_replies = False

    def reset_connections(self):
        for each in list(self._sockets):
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
            self._sockets.discard(each)

    def close(self):
        self._server.shutdown(socket.SHUT_RDWR)
        self._server.close()
        self.reset_connections()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._server.accept()[0],), daemon=True).start()

    def _serve(self, client):
        with client, socket.socket() as server, contextlib.suppress(OSError):
            server.connect(("127.0.0.1", self.target))
            for each in (client, server):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._sockets.add(each)
            requests = threading.Thread(target=self._forward, args=(client, server, False), daemon=True)
            requests.start()
            self._forward(server, client, True)
            requests.join()

    def _forward(self, source, sink, is_reply):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                is_held = self.holds_replies or self._replied_each[source] >= self._budget_each
                if self.is_silent or (is_reply and is_held):
                    continue
                if is_reply:
                    self.replied += len(data)
                    self._replied_each[source] += len(data)
                sink.sendall(data)
        if not self.is_silent:
            with contextlib.suppress(OSError):
                sink.shutdown(socket.SHUT_RDWR)
