"""The listener of the inviting host. It admits a host that proves that it has the invitation code.

A wrong attempt only costs time. It does not invalidate the code, or any host on the network could end an invitation.
"""

import errno
import socket
import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any

from sundog.errors import SundogError
from sundog.joining import authentication
from sundog.joining.json_connection import MAX_SHORT_MESSAGE_BYTES, JoinConnection, JoinConnectionLost
from sundog.messages import msg, strerror
from sundog.net.tcp.certificate import TemporaryCertificate

VERSION = 1
_AUTHENTICATION_TIMEOUT_S = 30.0  # the 600,000 PBKDF2 rounds take long on a slow processor
_FAILURE_DELAY_S = 1.0
# The limits on unauthenticated connections: in total, and from one address.
_MAX_UNAUTHENTICATED = 64
_MAX_UNAUTHENTICATED_PER_ADDRESS = 4

#: Called in its own thread with the connection to an authenticated host, and that host's address.
JoinHandler = Callable[[JoinConnection, str], None]


class PortInUse(SundogError):
    """Another program listens on the port."""


class InvitationListener:
    """Accepts TLS connections, authenticates them by the invitation code, and passes them to a handler."""

    def __init__(
        self, code: str, certificate: TemporaryCertificate, handle_join: JoinHandler, report: Callable[[str], None]
    ) -> None:
        self.certificate = certificate
        self.handle_join = handle_join
        self.report = report
        self.salt = authentication.random_bytes()
        self.key = authentication.derive_key(code, self.salt)
        self._listening: list[socket.socket] = []
        self._unauthenticated: Counter[str] = Counter()
        self._lock = threading.Lock()

    def open(self, addresses: Sequence[str], port: int) -> list[tuple[str, int]]:
        """Listen on those of `addresses` that this host has, and return the endpoints.

        Raises SundogError if there is none.
        """
        problem = msg("it has no address in the cluster")
        for address in addresses:
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            try:
                self._listening.append(socket.create_server((address, port), family=family))
            except OSError as error:
                if error.errno == errno.EADDRINUSE:
                    self.close()
                    self._listening = []
                    raise PortInUse(
                        msg("port {port} of {address} is in use on this host", port=port, address=address),
                        msg("check whether another 'sundog invite' runs here, or choose a port with --port"),
                    ) from None
                problem = msg("{address}: {error}", address=address, error=strerror(error))
        if not self._listening:
            raise SundogError(
                msg("other hosts cannot reach this host: {problem}", problem=problem),
                msg("compare the addresses in cluster.yaml with 'ipadm show-addr'"),
            )
        for sock in self._listening:
            _start_thread(self._accept, sock)
        return [sock.getsockname()[:2] for sock in self._listening]

    def close(self) -> None:
        for sock in self._listening:
            try:
                sock.shutdown(socket.SHUT_RDWR)  # wakes the thread that waits in accept(3C)
            except OSError:
                pass
            sock.close()

    def _accept(self, listening: socket.socket) -> None:
        while True:
            try:
                sock, (address, *_) = listening.accept()
            except OSError as error:
                if error.errno in (errno.EMFILE, errno.ENFILE, errno.ECONNABORTED, errno.ENOBUFS):
                    time.sleep(_FAILURE_DELAY_S)
                    continue
                return  # closed
            with self._lock:
                full = (
                    sum(self._unauthenticated.values()) >= _MAX_UNAUTHENTICATED
                    or self._unauthenticated[address] >= _MAX_UNAUTHENTICATED_PER_ADDRESS
                )
                self._unauthenticated[address] += not full
            if full:
                sock.close()
            else:
                _start_thread(self._handle_client, sock, address)

    def _handle_client(self, sock: socket.socket, address: str) -> None:
        to_close: socket.socket | JoinConnection = sock
        try:
            try:
                sock.settimeout(_AUTHENTICATION_TIMEOUT_S)
                to_close = connection = JoinConnection(self.certificate.context.wrap_socket(sock, server_side=True))
                is_authenticated = self._authenticate(connection, address)
            finally:
                with self._lock:
                    self._unauthenticated[address] -= 1
            if is_authenticated:
                self.handle_join(connection, address)
        except (OSError, JoinConnectionLost):
            pass  # a port scanner, or a host that cancelled
        finally:
            to_close.close()

    def _authenticate(self, connection: JoinConnection, address: str) -> bool:
        """Return whether the peer proves that it has the code. If it does, send it this host's proof."""
        nonce = authentication.random_bytes()
        connection.send(sundog=VERSION, salt=self.salt.hex(), nonce=nonce.hex())
        reply = connection.receive(_AUTHENTICATION_TIMEOUT_S, MAX_SHORT_MESSAGE_BYTES)
        peer_nonce = parse_hex(reply.get("nonce"))
        peer_proof = parse_hex(reply.get("proof"))
        transcript = (self.certificate.der, self.salt, nonce + peer_nonce)
        if authentication.is_valid_proof(peer_proof, self.key, authentication.JOINER_ROLE, *transcript):
            connection.send(
                ok=True, proof=authentication.compute_proof(self.key, authentication.INVITER_ROLE, *transcript).hex()
            )
            return True
        time.sleep(_FAILURE_DELAY_S)
        self.report(msg("{address} has tried a wrong code", address=address))
        connection.send(
            ok=False,
            error=msg("the code does not match the current invitation"),
            remedy=msg("earlier codes are no longer valid; type the one that 'sundog invite' shows"),
        )
        return False


def parse_hex(text: Any) -> bytes:
    """Decode a salt, a nonce or a proof. Raises `JoinConnectionLost` for anything else."""
    try:
        raw = bytes.fromhex(text)
    except (TypeError, ValueError):
        raw = b""
    if len(raw) != authentication.SIZE:
        raise JoinConnectionLost(msg("the other host does not follow Sundog's join protocol"))
    return raw


def _start_thread(target: Callable[..., None], *args: Any) -> None:
    threading.Thread(target=target, args=args, daemon=True).start()
