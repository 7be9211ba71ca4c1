"""The connections between replication services: authentication, limits, frames and streams."""

import contextlib
import errno
import os
import queue
import socket
import ssl
import threading
import tracemalloc

import pytest

from sundog.net.tcp.certificate import create_certificate
from sundog.net.tcp.key_proofs import SIZE
from sundog.net.tcp.key_rotation import build_key
from sundog.replication.duties import ReplicaPeer
from sundog.replication.transport import channel as frames
from sundog.replication.transport import handshake, listener
from sundog.replication.transport.channel import ChannelBroken, MessageTooLarge, PeerChannel
from sundog.replication.transport.channel_pool import PeerChannelPool
from sundog.replication.transport.rate_limit import BURST_S, StreamRateLimiter
from sundog.replication.transport.streams import receive_stream, send_stream
from unit.ports import free_port

KEY = bytes(range(32))
OTHER_KEY = bytes(32)
LONG_S = 120.0


@pytest.fixture(scope="module")
def certificate():
    return create_certificate()


class Server:
    """A listener that hands its authenticated channels to the test."""

    def __init__(self, certificate):
        self.key = KEY
        self.port = free_port()
        self.channels = queue.SimpleQueue()
        self.ended = threading.Event()
        self.listener = listener.PeerListener(certificate, lambda: self.key, self._serve, LONG_S)
        assert self.listener.listen_on({("127.0.0.1", self.port)}) == {}

    def _serve(self, channel):
        self.channels.put(channel)
        self.ended.wait()

    def connect(self, key=KEY):
        return handshake.connect("127.0.0.1", self.port, key)


@pytest.fixture
def server(certificate, monkeypatch):
    monkeypatch.setattr(handshake, "HANDSHAKE_TIMEOUT_S", LONG_S)
    monkeypatch.setattr(handshake, "CONNECT_TIMEOUT_S", LONG_S)
    made = Server(certificate)
    yield made
    made.ended.set()
    made.listener.listen_on(set())


@pytest.fixture
def ends(server):
    """The client's socket, its channel, and the server's channel."""
    with server.connect() as connection:
        yield connection, PeerChannel(connection, LONG_S), server.channels.get(timeout=LONG_S)


def test_messages_travel_in_tls_and_keepalives_are_skipped(ends):
    connection, client, served = ends
    client.send_keepalive()
    client.send_message({"text": "ünïcode"})
    assert served.receive_message() == {"text": "ünïcode"}
    assert connection.version() in ("TLSv1.2", "TLSv1.3")


def test_a_server_with_another_key_is_refused(server):
    with pytest.raises(ChannelBroken, match="cluster's key"):
        server.connect(OTHER_KEY)


def test_a_client_without_the_key_gets_no_tls_handshake(server):
    with socket.create_connection(("127.0.0.1", server.port), LONG_S) as client:
        client.recv(SIZE, socket.MSG_WAITALL)
        client.sendall(bytes(SIZE))
        assert client.recv(1) == b""
    assert server.channels.empty()


def test_a_proof_that_covers_another_certificate_is_refused(server):
    server.listener._certificate = server.listener._certificate._replace(der=b"what a man in the middle would hide")
    with pytest.raises(ChannelBroken, match="cluster's key"):
        server.connect()


@pytest.mark.parametrize(
    "behind, ahead",
    [
        (build_key(KEY), build_key(KEY, OTHER_KEY)),
        (build_key(KEY, OTHER_KEY), build_key(OTHER_KEY, KEY)),
        (build_key(OTHER_KEY, KEY), build_key(OTHER_KEY)),
    ],
)
def test_nodes_one_step_apart_in_a_key_rotation_connect_both_ways(server, behind, ahead):
    for server.key, client_key in ((behind, ahead), (ahead, behind)):
        with server.connect(client_key):
            assert server.channels.get(timeout=LONG_S)


def test_unauthenticated_connections_are_limited(server):
    with contextlib.ExitStack() as stack:
        for _ in range(listener.MAX_UNAUTHENTICATED_PER_ADDRESS):
            client = stack.enter_context(socket.create_connection(("127.0.0.1", server.port), LONG_S))
            assert client.recv(1)
        with socket.create_connection(("127.0.0.1", server.port), LONG_S) as surplus:
            assert surplus.recv(1) == b""


def test_a_silent_client_is_disconnected(server, monkeypatch):
    monkeypatch.setattr(handshake, "HANDSHAKE_TIMEOUT_S", 0.05)
    with socket.create_connection(("127.0.0.1", server.port), LONG_S) as client, client.makefile("rb") as received:
        assert len(received.read()) == SIZE


def test_an_endpoint_in_use_is_reported(server, certificate):
    endpoint = ("127.0.0.1", server.port)
    assert list(listener.PeerListener(certificate, bytes, print, LONG_S).listen_on({endpoint})) == [endpoint]


def test_an_endpoint_can_be_used_again_at_once(server):
    server.listener.listen_on(set())
    assert server.listener.listen_on({("127.0.0.1", server.port)}) == {}
    server.connect().close()


@pytest.mark.parametrize(
    "frame, error",
    [
        (frames.HEADER.pack(frames.MESSAGE, frames.MAX_MESSAGE_BYTES + 1), MessageTooLarge),
        (frames.HEADER.pack(frames.DATA, frames.MAX_DATA_BYTES + 1), ChannelBroken),
        (frames.HEADER.pack(b"?", 0), ChannelBroken),
        (frames.HEADER.pack(frames.MESSAGE, 2) + b"[]", ChannelBroken),
        (frames.HEADER.pack(frames.MESSAGE, 2) + b"\xff{", ChannelBroken),
        (frames.HEADER.pack(frames.MESSAGE, 9000) + b"[" * 9000, ChannelBroken),
    ],
    ids=["long message", "long data", "unknown kind", "no object", "no text", "deep nesting"],
)
def test_an_invalid_frame_breaks_the_channel_at_once(ends, frame, error):
    connection, _, served = ends
    connection.sendall(frame)
    with pytest.raises(error):
        served.receive_message(lambda data: None)


def test_silence_breaks_the_channel(ends):
    with pytest.raises(ChannelBroken, match="timed out"):
        ends[2].receive_message(timeout_s=0.05)


def test_an_abort_wakes_the_reader_and_does_not_leave_tls(ends):
    connection, client, _ = ends
    threading.Timer(0.05, client.abort).start()
    with pytest.raises(ChannelBroken):
        client.receive_message(timeout_s=3600)  # longer than the test may take
    assert isinstance(connection, ssl.SSLSocket) and connection._sslobj is not None


def test_the_pool_tries_each_address_reuses_channels_and_drops_closed_ones(server):
    pool = PeerChannelPool(lambda: KEY, LONG_S)
    peer = ReplicaPeer("n2", ("127.0.0.2", "127.0.0.1"), server.port)
    with pool.borrow(peer) as first:
        served = server.channels.get(timeout=LONG_S)
    with pool.borrow(peer) as second:
        served.abort()
        with pytest.raises(ChannelBroken):
            second.receive_message()
    with pytest.raises(KeyError), pool.borrow(peer) as third:
        raise KeyError  # closes the channel
    assert first is second and third is not first


def transfer(ends, send, receive):
    _, client, served = ends

    def serve():
        with contextlib.suppress(ChannelBroken):
            send_stream(served, send, StreamRateLimiter(), lambda size: None, lambda: False)
            served.send_message({})

    sender = threading.Thread(target=serve, daemon=True)
    sender.start()
    try:
        receive_stream(client, receive, lambda reply: None, lambda: False)
    finally:
        client.close()
        sender.join()


def test_a_long_stream_arrives_whole_in_bounded_memory(ends):
    block = os.urandom(1 << 16)
    received = []

    def send(fd):
        with open(fd, "wb", closefd=False) as pipe:
            pipe.writelines([block] * 1024)

    def receive(fd):
        with open(fd, "rb", closefd=False) as pipe:
            received.extend(part == block for part in iter(lambda: pipe.read(len(block)), b""))

    tracemalloc.start()
    try:
        transfer(ends, send, receive)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert received == [True] * 1024
    assert peak < 8 << 20


def test_a_failed_receive_ends_an_endless_send(ends):
    def send(fd):
        while True:
            os.write(fd, bytes(1 << 16))

    def receive(fd):
        raise MemoryError

    with pytest.raises(MemoryError):
        transfer(ends, send, receive)


def test_the_limit_spaces_frames_and_credits_only_a_short_pause():
    clock = [100.0]
    limiter = StreamRateLimiter(1000, lambda: clock[0])
    assert [limiter.reserve(500) for _ in range(3)] == pytest.approx([each - BURST_S for each in (0.5, 1.0, 1.5)])
    clock[0] += 3600
    assert limiter.reserve(1000) == pytest.approx(1 - BURST_S)
    assert limiter.frame_bytes(frames.MAX_DATA_BYTES) <= 100
    limiter.limit = 0
    assert limiter.reserve(1 << 30) == 0


class IllumosSocket:
    """Buffer sizes as in tcp_opt_data.c. The window scale is chosen when the socket connects."""

    def __init__(self, recv_buf, max_buf):
        self.sizes = {socket.SO_RCVBUF: recv_buf, socket.SO_SNDBUF: 49152}
        self.max_buf = max_buf

    def getsockopt(self, level, option):
        return self.sizes[option]

    def setsockopt(self, level, option, size):
        if size > self.max_buf:
            raise OSError(errno.ENOBUFS, "No buffer space available")
        self.sizes[option] = size

    def connect(self, endpoint):
        raise ConnectionRefusedError

    def settimeout(self, seconds):
        pass

    def close(self):
        pass


@pytest.mark.parametrize(
    ("platform", "recv_buf", "max_buf", "window"),
    [
        ("sunos5", 128000, 1 << 20, 1 << 20),
        ("sunos5", 4 << 20, 8 << 20, 4 << 20),
        ("sunos5", 128000, 1 << 18, 128000),
        ("linux", 128000, 1 << 20, 128000),
    ],
)
def test_the_window_is_widened_before_connecting(monkeypatch, platform, recv_buf, max_buf, window):
    connection = IllumosSocket(recv_buf, max_buf)
    with monkeypatch.context() as patch, pytest.raises(ChannelBroken) as broken:
        patch.setattr("sys.platform", platform)
        patch.setattr(socket, "socket", lambda *_: connection)
        handshake.connect("127.0.0.1", 1, KEY)
    assert connection.sizes[socket.SO_RCVBUF] == window and "buffer" not in str(broken.value)


def test_a_request_that_its_sender_has_given_up_does_not_arrive_later(server, monkeypatch):
    """A round that arrived after a newer one made the standby set its copy aside. Here a full window delays it."""

    def set_buffers(connection):
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 20)

    monkeypatch.setattr(handshake, "_enlarge_buffers", set_buffers)
    peer = ReplicaPeer("n2", ("127.0.0.1",), server.port)
    with pytest.raises(TimeoutError), PeerChannelPool(lambda: KEY, LONG_S).borrow(peer) as client:
        served = server.channels.get(timeout=LONG_S)
        client.send_message({"manifest": "x" * 150_000})
        raise TimeoutError
    with pytest.raises(ChannelBroken):
        served.receive_message()
