"""Accepts connections on the addresses of the replication link, and serves each in its own thread."""

import contextlib
import errno
import os
import select
import socket
import threading
import time
from collections.abc import Callable
from collections.abc import Set as AbstractSet

from sundog.errors import SundogError
from sundog.messages import strerror
from sundog.net.tcp._admission import Admission, ListAddresses
from sundog.net.tcp.certificate import TemporaryCertificate
from sundog.replication.transport import handshake
from sundog.replication.transport.channel import ChannelBroken, PeerChannel, describe_socket_error

#: Each connection costs a thread. Further ones are closed at once.
MAX_UNAUTHENTICATED = 32
#: One address must not be able to lock out all others.
MAX_UNAUTHENTICATED_PER_ADDRESS = 16
_PAUSE_WITHOUT_DESCRIPTORS_S = 0.5

Endpoint = tuple[str, int]


class PeerListener:
    """Listens on a changing set of endpoints, and calls `serve` with every authenticated channel.

    `load_key` is called for each connection, so that a key rotation needs no restart.
    """

    def __init__(
        self,
        certificate: TemporaryCertificate,
        load_key: Callable[[], bytes],
        serve: Callable[[PeerChannel], None],
        idle_timeout_s: float,
        list_configured: ListAddresses = tuple,
    ) -> None:
        self._certificate = certificate
        self._load_key = load_key
        self._serve = serve
        self._idle_timeout_s = idle_timeout_s
        self._stops: dict[Endpoint, socket.socket] = {}  # each is connected to the thread of its endpoint
        self._admission = Admission(MAX_UNAUTHENTICATED, MAX_UNAUTHENTICATED_PER_ADDRESS, list_configured)

    def listen_on(self, endpoints: AbstractSet[Endpoint]) -> dict[Endpoint, str]:
        """Listen on exactly these endpoints. Return those that cannot be bound now, each with the reason."""
        for endpoint in self._stops.keys() - endpoints:
            with self._stops.pop(endpoint) as stop:
                stop.shutdown(socket.SHUT_WR)
                stop.recv(1)  # the port is free when this returns
        errors = {}
        for endpoint in endpoints - self._stops.keys():
            try:
                server = socket.create_server(endpoint, family=handshake.address_family(endpoint[0]))
            except OSError as error:
                # create_server adds the address to the system's text.
                reason = (
                    os.strerror(error.errno)
                    if error.errno and error.errno in errno.errorcode
                    else describe_socket_error(error)
                )
                errors[endpoint] = strerror(OSError(error.errno, reason))
                continue
            self._stops[endpoint], stop = socket.socketpair()
            threading.Thread(target=self._accept_until, args=(server, stop), daemon=True).start()
        return errors

    def _accept_until(self, server: socket.socket, stop: socket.socket) -> None:
        with stop, server:
            server.setblocking(False)
            poll = select.poll()
            for each in (server, stop):
                poll.register(each, select.POLLIN)
            while all(fd != stop.fileno() for fd, _ in poll.poll()):
                self._accept(server)

    def _accept(self, server: socket.socket) -> None:
        try:
            connection, (address, *_) = server.accept()
        except (BlockingIOError, ConnectionError):
            return  # the client has already left
        except OSError:
            time.sleep(_PAUSE_WITHOUT_DESCRIPTORS_S)
            return
        with self._admission.lock:
            if self._admission.is_full(address):
                connection.close()
                return
            self._admission.begin(address)
        try:
            threading.Thread(target=self._authenticate_and_serve, args=(connection, address), daemon=True).start()
        except RuntimeError:
            self._admission.end(address, False)
            connection.close()

    def _authenticate_and_serve(self, connection: socket.socket, address: str) -> None:
        secured = None
        try:
            secured = handshake.accept(connection, self._certificate, self._load_key())
        except (ChannelBroken, SundogError):
            connection.close()  # a node reports its own failure to connect, and others must not fill the log
            return
        finally:
            self._admission.end(address, secured is not None)
        channel = PeerChannel(secured, self._idle_timeout_s)
        with contextlib.closing(channel), contextlib.suppress(ChannelBroken):
            self._serve(channel)
