"""Opens a TLS connection on which both ends have proved that they have the cluster key.

The steps are those of net/tcp/node_tls.py. The proofs have their own labels, so that none is valid at a coordinator.
During a key rotation, a proof made with either key is accepted.
"""

import contextlib
import socket
import ssl
import sys
import time
from functools import lru_cache

from sundog.messages import msg
from sundog.net._abortive_close import set_abortive_close
from sundog.net.tcp.certificate import TemporaryCertificate, unverified_client_context
from sundog.net.tcp.key_proofs import SIZE, build_challenge, build_proof, is_tls_offered, is_valid_proof
from sundog.replication.transport.channel import ChannelBroken, describe_socket_error

CONNECT_TIMEOUT_S = 3.0
#: The limit for each part of the handshake as a whole, so that a slow trickle of bytes does not extend it.
HANDSHAKE_TIMEOUT_S = 5.0
#: The most that illumos allows by default (the TCP property max_buf).
_BUFFER_BYTES = 1 << 20
_REQUEST = b"replication request"
_SERVER = b"replication server"
_CLIENT = b"replication client"

_client_context = lru_cache(maxsize=None)(unverified_client_context)


def connect(address: str, port: int, key: bytes) -> ssl.SSLSocket:
    """Connect to the replication service at an IP address. Raises ChannelBroken."""
    connection = socket.socket(address_family(address), socket.SOCK_STREAM)
    try:
        connection.settimeout(CONNECT_TIMEOUT_S)
        _enlarge_buffers(connection)  # the window scale is chosen when it connects
        connection.connect((address, port))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        challenge = _read_proof(connection)
        _require(is_tls_offered(key, challenge))
        connection.sendall(build_proof(key, _REQUEST, challenge))
        connection.settimeout(HANDSHAKE_TIMEOUT_S)
        connection = secured = _client_context().wrap_socket(connection)
        certificate = secured.getpeercert(binary_form=True) or b""
        _require(is_valid_proof(_read_proof(secured), key, _SERVER, challenge, certificate))
        secured.sendall(build_proof(key, _CLIENT, challenge, certificate))
        set_abortive_close(secured)
        return secured
    except OSError as error:
        connection.close()
        raise ChannelBroken(describe_socket_error(error)) from error


def accept(connection: socket.socket, certificate: TemporaryCertificate, key: bytes) -> ssl.SSLSocket:
    """Authenticate a client. Raises ChannelBroken, after closing the connection."""
    try:
        connection.settimeout(HANDSHAKE_TIMEOUT_S)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        _enlarge_buffers(connection)
        challenge = build_challenge(key)
        connection.sendall(challenge)
        _require(is_valid_proof(_read_proof(connection), key, _REQUEST, challenge))
        connection.settimeout(HANDSHAKE_TIMEOUT_S)
        connection = secured = certificate.context.wrap_socket(connection, server_side=True)
        secured.sendall(build_proof(key, _SERVER, challenge, certificate.der))
        _require(is_valid_proof(_read_proof(secured), key, _CLIENT, challenge, certificate.der))
        return secured
    except OSError as error:
        connection.close()
        raise ChannelBroken(describe_socket_error(error)) from None


def address_family(address: str) -> socket.AddressFamily:
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def _enlarge_buffers(connection: socket.socket) -> None:
    """A stream carries one window in each round trip, and illumos never grows its 128,000 bytes (tcp_impl.h).

    Linux does grow a buffer, unless its size is set.
    """
    if not sys.platform.startswith("sunos"):
        return
    for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
        with contextlib.suppress(OSError):  # max_buf has been lowered
            if connection.getsockopt(socket.SOL_SOCKET, option) < _BUFFER_BYTES:
                connection.setsockopt(socket.SOL_SOCKET, option, _BUFFER_BYTES)


def _require(is_authentic: bool) -> None:
    if not is_authentic:
        raise PermissionError(msg("the peer does not have this cluster's key"))


def _read_proof(connection: socket.socket) -> bytes:
    deadline = time.monotonic() + HANDSHAKE_TIMEOUT_S
    proof = b""
    while len(proof) < SIZE:
        connection.settimeout(max(deadline - time.monotonic(), 0.001))
        part = connection.recv(SIZE - len(proof))
        if not part:
            raise ConnectionError(msg("the peer closed the connection during authentication"))
        proof += part
    return proof
