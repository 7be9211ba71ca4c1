"""Keeps idle connections to other nodes, so that a round needs no TLS handshake."""

import contextlib
import threading
import time
from typing import Callable, Iterator, Optional

from sundog.messages import join, msg
from sundog.replication.duties import ReplicaPeer
from sundog.replication.transport import handshake
from sundog.replication.transport.channel import ChannelBroken, PeerChannel

#: A connection that has been idle for this long is closed. The server waits twice as long.
MAX_IDLE_S = 30.0


class PeerChannelPool:
    """Lends channels to the threads of the service."""

    def __init__(self, load_key: Callable[[], bytes], idle_timeout_s: float) -> None:
        self._load_key = load_key
        self._idle_timeout_s = idle_timeout_s
        self._lock = threading.Lock()
        self._idle: list[tuple[ReplicaPeer, PeerChannel]] = []
        self._last_address: dict[str, str] = {}  # by node: the address that worked last

    @contextlib.contextmanager
    def borrow(self, peer: ReplicaPeer) -> Iterator[PeerChannel]:
        """Lend a channel for one request. After an error the channel is closed. Raises ChannelBroken."""
        channel = self._take_idle(peer) or self._connect(peer)
        try:
            yield channel
        except BaseException as error:
            channel.close()
            if isinstance(error, ChannelBroken):
                # Each of the other connections to this peer would cost another timeout.
                self._close_where(lambda other, _: other == peer)
            raise
        with self._lock:
            self._idle.append((peer, channel))

    def close_idle(self) -> None:
        oldest = time.monotonic() - MAX_IDLE_S
        self._close_where(lambda _, channel: channel.used_at < oldest or channel.has_input())

    def close(self) -> None:
        self._close_where(lambda *_: True)

    def _close_where(self, is_unwanted: Callable[[ReplicaPeer, PeerChannel], bool]) -> None:
        with self._lock:
            for entry in [entry for entry in self._idle if is_unwanted(*entry)]:
                self._idle.remove(entry)
                entry[1].close()

    def _take_idle(self, peer: ReplicaPeer) -> Optional[PeerChannel]:
        self.close_idle()
        with self._lock:
            for entry in reversed(self._idle):
                if entry[0] == peer:
                    self._idle.remove(entry)
                    return entry[1]
        return None

    def _connect(self, peer: ReplicaPeer) -> PeerChannel:
        errors = []
        for address in sorted(peer.addresses, key=lambda address: address != self._last_address.get(peer.node)):
            try:
                connection = handshake.connect(address, peer.port, self._load_key())
            except ChannelBroken as error:
                errors.append(msg("{address} port {port}: {error}", address=address, port=peer.port, error=error))
                continue
            self._last_address[peer.node] = address
            return PeerChannel(connection, self._idle_timeout_s)
        raise ChannelBroken(join("; ", errors) or msg("it has no address on the replication link"))
