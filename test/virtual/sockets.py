"""In-memory sockets, with the calls that asyncio and Sundog make. A stream's buffer has no limit."""

import errno
import os
import socket
import struct
from collections import deque
from functools import partial
from pathlib import Path

from virtual import threads

_RETRANSMIT_S = 0.2
_CONNECT_TIMEOUT_S = 180.0
_MAX_DATAGRAMS = 256
_IPV4_HEADER = b"\x45" + bytes(19)
_END = b""
_RESET = None


def _error(number):
    return OSError(number, os.strerror(number))


class VirtualSocket:
    proto = 0

    def __init__(self, process, family, kind):
        self.process = process
        self.host = process.host
        self.network = process.host.network
        self.family = family
        self.type = kind
        self.address = ""
        self.inbox = deque()
        self.changed = threads.Condition()
        self.is_closed = False
        self._timeout_s = None
        self._number = next(process.scheduler.numbers)
        process.sockets[self._number] = self

    def fileno(self):
        return self._number

    def setblocking(self, blocks):
        self._timeout_s = None if blocks else 0

    def settimeout(self, timeout_s):
        self._timeout_s = timeout_s

    def setsockopt(self, *option):
        pass

    def getsockopt(self, level, option, size):
        assert option == socket.SO_PEERCRED
        return struct.pack("iII", 1, 0, 0)

    def getsockname(self):
        return self.address

    def bind(self, address):
        if (self.type, address) in self.network.bound:
            raise _error(errno.EADDRINUSE)
        if self.family == socket.AF_UNIX:
            Path(address).touch()
        else:
            self.network.hosts[address[0]] = self.host
        self.address = address
        self.network.bound[self.type, address] = self

    def close(self):
        self.is_closed = True
        self.process.sockets.pop(self._number, None)
        self.process.unread_sockets.discard(self._number)
        if self.network.bound.get((self.type, self.address)) is self:
            del self.network.bound[self.type, self.address]

    def deliver(self, item):
        self.inbox.append(item)
        if not self.is_closed:
            self.process.unread_sockets.add(self._number)
        self.changed.notify()
        if self._timeout_s == 0:
            self.process.loop.wake()

    def _take(self):
        """Remove and return the oldest input."""
        if len(self.inbox) == 1:
            self.process.unread_sockets.discard(self._number)
        return self.inbox.popleft()

    def _wait_for_input(self):
        if self.inbox:
            return
        if self._timeout_s == 0:
            raise BlockingIOError
        if not self.changed.wait_for(lambda: self.inbox, self._timeout_s):
            raise TimeoutError("timed out")

    def _find_listener(self, address):
        listener = self.network.bound.get((self.type, address))
        if listener is None:
            is_missing = self.family == socket.AF_UNIX and not os.path.exists(address)
            raise _error(errno.ENOENT if is_missing else errno.ECONNREFUSED)
        return listener


class DatagramSocket(VirtualSocket):
    def sendto(self, datagram, address):
        if self.is_closed:
            return
        if self.family == socket.AF_UNIX:
            self._find_listener(address).deliver((datagram, self.address))
            return
        for _ in range(self.network.draw_copies()):
            self.network.scheduler.call_later(self.network.draw_delay(), partial(self._arrive, datagram, address))

    def _arrive(self, datagram, address):
        """Queue the datagram even for a paused host, which then reads old heartbeats when it resumes."""
        receiver = self.network.bound.get((self.type, address))
        if receiver is None or self.network.is_cut(self.host.name, receiver.host.name, address[0]):
            return
        if self.network.draw_path_loss(self.host.name, receiver.host.name):
            return
        if len(receiver.inbox) < _MAX_DATAGRAMS:
            receiver.deliver((datagram, self.address))

    def recvfrom(self, size):
        self._wait_for_input()
        datagram, sender = self._take()
        return datagram[:size], sender

    def recv(self, size):
        return self.recvfrom(size)[0]


class PingSocket(DatagramSocket):
    def _arrive(self, datagram, address):
        if self.network.can_converse(self.host, self.network.hosts.get(address[0]), address[0]):
            echo_reply = _IPV4_HEADER + b"\0" if self.family == socket.AF_INET else b"\x81"
            self.deliver((echo_reply + datagram[1:], address))


class StreamSocket(VirtualSocket):
    """As in TCP, data waits while the path is cut, and a host that has rebooted resets the connection."""

    def __init__(self, process, family, kind):
        super().__init__(process, family, kind)
        self._peer = None
        self._unsent = deque()
        self._resets_at_close = False

    def setsockopt(self, level, option, value):
        if (level, option) == (socket.SOL_SOCKET, socket.SO_LINGER):
            self._resets_at_close = struct.unpack("ii", value) == (1, 0)

    def listen(self, backlog):
        pass

    def accept(self):
        self._wait_for_input()
        accepted = self._take()
        return accepted, accepted.getpeername()

    def getpeername(self):
        return self._peer.address

    def connect(self, address):
        if self.family != socket.AF_UNIX:
            self._wait_for_path(address[0])
            self.address = (self.network.choose_source(self.host, address[0]), 65536 + self._number)
        listener = self._find_listener(address)
        self._peer = StreamSocket(listener.process, self.family, self.type)
        self._peer.address = address
        self._peer._peer = self
        listener.deliver(self._peer)

    def _wait_for_path(self, address):
        deadline = self.process.monotonic() + (self._timeout_s or _CONNECT_TIMEOUT_S)
        threads.sleep(2 * self.network.draw_delay())
        while not self.is_closed and self.process.monotonic() < deadline:
            other = self.network.hosts.get(address)
            if self.network.can_converse(self.host, other, address) and other.name not in self.network.closed_to_tcp:
                return
            threads.sleep(1.0)
        raise _error(errno.ETIMEDOUT)

    def send(self, data):
        if self.is_closed or self.family == socket.AF_UNIX and self._peer.is_closed:
            raise _error(errno.EPIPE)
        if data:
            self._transmit(bytes(data))
        return len(data)

    sendall = send

    def recv(self, size):
        self._wait_for_input()
        if self.inbox[0] is _RESET:
            raise _error(errno.ECONNRESET)
        data = b""
        while self.inbox and self.inbox[0] and len(data) < size:
            data += self._take()
        if len(data) > size:
            self.inbox.appendleft(data[size:])
            self.process.unread_sockets.add(self._number)
        return data[:size]

    def shutdown(self, how):
        self._transmit(_END)

    def close(self):
        if self.is_closed:
            return
        super().close()
        if self._peer is None:
            for unaccepted in self.inbox:
                unaccepted.close()
        elif self.host.is_on and self._resets_at_close:
            self._unsent.clear()
            self._transmit(_RESET)
        elif self.host.is_on or self.family == socket.AF_UNIX:
            self._transmit(_END)
        else:
            self._unsent.clear()

    def _transmit(self, data):
        if self.family == socket.AF_UNIX:
            self._peer.deliver(data)
            return
        self._unsent.append(data)
        if len(self._unsent) == 1:
            self.network.scheduler.call_later(self.network.draw_delay(), self._arrive)

    def _arrive(self):
        if not self._unsent or not self.host.is_on or self.is_closed and self._peer.is_closed:
            return
        if not self.network.can_converse(self.host, self._peer.host, self._peer.address[0]):
            self.network.scheduler.call_later(_RETRANSMIT_S, self._arrive)
        elif self._peer.is_closed:
            self._unsent.clear()
            self.network.scheduler.call_later(self.network.draw_delay(), partial(self.deliver, _RESET))
        else:
            while self._unsent:
                self._peer.deliver(self._unsent.popleft())


SOCKET_CLASSES = {socket.SOCK_DGRAM: DatagramSocket, socket.SOCK_RAW: PingSocket, socket.SOCK_STREAM: StreamSocket}
