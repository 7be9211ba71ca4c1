"""The listener of the inviting host. It admits a host that proves that it has the invitation code.

A wrong attempt only costs time. It does not invalidate the code, or any host on the network could end an invitation.
"""

import errno
import socket
import threading
import time
from collections import Counter
from typing import Any, Callable, Sequence, Union

from sundog.errors import SundogError
from sundog.joining import proof
from sundog.joining.line import SHORT, Line, LineLost
from sundog.link.tcp.certificate import Certificate

VERSION = 1
_PROVEN_WITHIN_S = 30.0  # the 600,000 PBKDF2 rounds take long on a slow processor
_WRONG_COSTS_S = 1.0
# The limits on unauthenticated connections: in total, and from one address.
_MOST = 64
_MOST_OF_ONE = 4

#: Called in its own thread with the connection to an authenticated host, and that host's address.
Welcome = Callable[[Line, str], None]


class PortInUse(SundogError):
    """Another program listens on the port."""


class Door:
    """Accepts TLS connections, authenticates them by the invitation code, and passes them to a handler."""

    def __init__(
        self, code: str, certificate: Certificate, handle_join: Welcome, report: Callable[[str], None]
    ) -> None:
        self.certificate = certificate
        self.welcome = handle_join
        self.tell = report
        self.salt = proof.fresh()
        self.key = proof.stretched(code, self.salt)
        self._listening: list[socket.socket] = []
        self._unproven: "Counter[str]" = Counter()
        self._lock = threading.Lock()

    def open(self, addresses: Sequence[str], port: int) -> list[tuple[str, int]]:
        """Listen on those of `addresses` that this host has, and return the endpoints.

        Raises SundogError if there is none.
        """
        problem = "it has no address in the cluster"
        for address in addresses:
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            try:
                self._listening.append(socket.create_server((address, port), family=family))
            except OSError as error:
                if error.errno == errno.EADDRINUSE:
                    self.close()
                    self._listening = []
                    raise PortInUse(
                        f"port {port} of {address} is in use on this host",
                        "check whether another 'sundog invite' runs here, or choose a port with --port",
                    ) from None
                problem = f"{address}: {error.strerror}"
        if not self._listening:
            raise SundogError(
                f"other hosts cannot reach this host: {problem}",
                "compare the addresses in cluster.yaml with 'ipadm show-addr'",
            )
        for sock in self._listening:
            _begin(self._accept, sock)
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
                    time.sleep(_WRONG_COSTS_S)
                    continue
                return  # closed
            with self._lock:
                full = sum(self._unproven.values()) >= _MOST or self._unproven[address] >= _MOST_OF_ONE
                self._unproven[address] += not full
            if full:
                sock.close()
            else:
                _begin(self._client, sock, address)

    def _client(self, sock: socket.socket, address: str) -> None:
        to_close: Union[socket.socket, Line] = sock
        try:
            try:
                sock.settimeout(_PROVEN_WITHIN_S)
                to_close = connection = Line(self.certificate.context.wrap_socket(sock, server_side=True))
                is_authenticated = self._proves(connection, address)
            finally:
                with self._lock:
                    self._unproven[address] -= 1
            if is_authenticated:
                self.welcome(connection, address)
        except (OSError, LineLost):
            pass  # a port scanner, or a host that cancelled
        finally:
            to_close.close()

    def _proves(self, connection: Line, address: str) -> bool:
        """Return whether the peer proves that it has the code. If it does, send it this host's proof."""
        nonce = proof.fresh()
        connection.say(sundog=VERSION, salt=self.salt.hex(), nonce=nonce.hex())
        reply = connection.hear(_PROVEN_WITHIN_S, SHORT)
        peer_nonce = unhexed(reply.get("nonce"))
        peer_proof = unhexed(reply.get("proof"))
        transcript = (self.certificate.der, self.salt, nonce + peer_nonce)
        if proof.holds(peer_proof, self.key, proof.GUEST, *transcript):
            connection.say(ok=True, proof=proof.proof(self.key, proof.HOST, *transcript).hex())
            return True
        time.sleep(_WRONG_COSTS_S)
        self.tell(f"{address} has tried a wrong code")
        connection.say(
            ok=False,
            error="the code does not match the current invitation",
            remedy="earlier codes are no longer valid; type the one that 'sundog invite' shows",
        )
        return False


def unhexed(text: Any) -> bytes:
    """Decode a salt, a nonce or a proof. Raises `LineLost` for anything else."""
    try:
        raw = bytes.fromhex(text)
    except (TypeError, ValueError):
        raw = b""
    if len(raw) != proof.SIZE:
        raise LineLost("the other host does not follow Sundog's join protocol")
    return raw


def _begin(target: Callable[..., None], *args: Any) -> None:
    threading.Thread(target=target, args=args, daemon=True).start()
