"""Keeps idle connections to other nodes, so that a round needs no TLS handshake."""

import contextlib
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator

from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.net.tcp import _path_health
from sundog.replication.duties import ReplicaPeer
from sundog.replication.transport import handshake
from sundog.replication.transport.channel import ChannelBroken, PeerChannel

#: A connection that has been idle for this long is closed. The server waits twice as long.
MAX_IDLE_S = 30.0


def _is_timeout(error: ChannelBroken) -> bool:
    return isinstance(error.__cause__, (socket.timeout, TimeoutError))


class PeerChannelPool:
    """Lends channels to the threads of the service. `list_peers` returns the peers' addresses that are in use."""

    def __init__(
        self, load_key: Callable[[], bytes], idle_timeout_s: float, list_peers: Callable[[], Iterable[str]] = tuple
    ) -> None:
        self._list_peers = list_peers
        self._load_key = load_key
        self._idle_timeout_s = idle_timeout_s
        self._lock = threading.Lock()
        self._idle: list[tuple[ReplicaPeer, PeerChannel, str]] = []
        self.paths = _path_health.PathHealth()

    @contextlib.contextmanager
    def borrow(self, peer: ReplicaPeer) -> Iterator[PeerChannel]:
        """Lend a channel for one request. After an error the channel is closed. Raises ChannelBroken."""
        channel, address = self._take_idle(peer) or self._connect(peer)
        try:
            yield channel
        except BaseException as error:
            channel.close()
            if isinstance(error, ChannelBroken):
                # Each of the other connections to this peer would cost another timeout.
                self._close_where(lambda other, _: other == peer)
                if _is_timeout(error):
                    raise ChannelBroken(self._note_failure(peer, address, error)) from error
            raise
        with self._lock:
            self._idle.append((peer, channel, address))

    def close_idle(self) -> None:
        oldest = time.monotonic() - MAX_IDLE_S
        self._close_where(lambda _, channel: channel.used_at < oldest or channel.has_input())

    def close(self) -> None:
        self._close_where(lambda *_: True)

    def _close_where(self, is_unwanted: Callable[[ReplicaPeer, PeerChannel], bool]) -> None:
        with self._lock:
            for entry in [entry for entry in self._idle if is_unwanted(*entry[:2])]:
                self._idle.remove(entry)
                entry[1].close()

    def _take_idle(self, peer: ReplicaPeer) -> tuple[PeerChannel, str] | None:
        self.close_idle()
        with self._lock:
            for entry in reversed(self._idle):
                if entry[0] == peer:
                    self._idle.remove(entry)
                    return entry[1:]
        return None

    def _connect(self, peer: ReplicaPeer) -> tuple[PeerChannel, str]:
        errors = []
        for address in self.paths.sort(peer.addresses):
            try:
                return self._open(address, peer.port), address
            except ChannelBroken as error:
                errors.append(self._note_failure(peer, address, error))
        raise ChannelBroken(join("; ", errors) or msg("it has no address on the replication link"))

    def _open(self, address: str, port: int) -> PeerChannel:
        return PeerChannel(handshake.connect(address, port, self._load_key()), self._idle_timeout_s)

    def _note_failure(self, peer: ReplicaPeer, address: str, error: ChannelBroken) -> str:
        """Try the address last from now on, and after a timeout test the peer's addresses. Return a description."""
        self.paths.note_failure(address)
        for each in self.paths.begin_tests(peer.addresses if _is_timeout(error) else ()):
            try:
                threading.Thread(target=self._test_while_lossy, args=(each, peer.port), daemon=True).start()
            except RuntimeError:
                self.paths.end_tests(each)
        reason = self.paths.explain_timeout(address) if _is_timeout(error) else error
        return msg("{address} port {port}: {error}", address=address, port=peer.port, error=reason)

    def _test_while_lossy(self, address: str, port: int) -> None:
        try:
            while address in self._list_peers() and self.paths.record_test(address, self._is_lossy(address, port)):
                time.sleep(_path_health.RETEST_INTERVAL_S)
        finally:
            self.paths.end_tests(address)

    def _is_lossy(self, address: str, port: int) -> bool | None:
        try:
            with contextlib.closing(self._open(address, port)) as channel:
                channel.send_message(_path_health.ECHO)
                channel.receive_message()
            return False
        except SundogError:
            return None  # the key file cannot be read
        except ChannelBroken as error:
            if not _is_timeout(error):
                return None
        with (
            contextlib.suppress(OSError),
            socket.create_connection((address, port), handshake.CONNECT_TIMEOUT_S) as tcp,
        ):
            if tcp.recv(1):
                return True
        return None
