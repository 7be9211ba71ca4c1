"""Where a host that invites listens. Who proves to have the code is let in; a wrong try only costs time.

A code is not given up for wrong tries, or any neighbour could end an invitation.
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
_PROVEN_WITHIN_S = 30.0  # a slow processor has 600,000 rounds to go
_WRONG_COSTS_S = 1.0
# connections that have proven nothing: all, and those of one address
_MOST = 64
_MOST_OF_ONE = 4

#: Called on a thread of its own with the line to a guest who has the code, and the guest's address.
Welcome = Callable[[Line, str], None]


class PortInUse(SundogError):
    """Another program listens there."""


class Door:
    def __init__(self, code: str, certificate: Certificate, welcome: Welcome, tell: Callable[[str], None]) -> None:
        self.certificate = certificate
        self.welcome = welcome
        self.tell = tell
        self.salt = proof.fresh()
        self.key = proof.stretched(code, self.salt)
        self._listening: list[socket.socket] = []
        self._unproven: "Counter[str]" = Counter()
        self._lock = threading.Lock()

    def open(self, addresses: Sequence[str], port: int) -> list[tuple[str, int]]:
        """Listen on those of the addresses that this host has; which they are. Raises SundogError when it has none."""
        trouble = "it has no address in the cluster"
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
                        "does another 'sundog invite' run here? else choose one with --port",
                    ) from None
                trouble = f"{address}: {error.strerror}"
        if not self._listening:
            raise SundogError(
                f"this host cannot be reached by another: {trouble}",
                "'ipadm show-addr' lists its addresses; are they those in cluster.yaml?",
            )
        for one in self._listening:
            _begin(self._accept, one)
        return [one.getsockname()[:2] for one in self._listening]

    def close(self) -> None:
        for one in self._listening:
            try:
                one.shutdown(socket.SHUT_RDWR)  # wakes the thread that waits in accept(3C)
            except OSError:
                pass
            one.close()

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
        end: Union[socket.socket, Line] = sock
        try:
            try:
                sock.settimeout(_PROVEN_WITHIN_S)
                end = line = Line(self.certificate.context.wrap_socket(sock, server_side=True))
                proven = self._proves(line, address)
            finally:
                with self._lock:
                    self._unproven[address] -= 1
            if proven:
                self.welcome(line, address)
        except (OSError, LineLost):
            pass  # a port scanner, or one who has thought better of it
        finally:
            end.close()

    def _proves(self, line: Line, address: str) -> bool:
        """Has its other end the code? Then it is given the proof of this one."""
        nonce = proof.fresh()
        line.say(sundog=VERSION, salt=self.salt.hex(), nonce=nonce.hex())
        said = line.hear(_PROVEN_WITHIN_S, SHORT)
        theirs = unhexed(said.get("nonce"))
        given = unhexed(said.get("proof"))
        seen = (self.certificate.der, self.salt, nonce + theirs)
        if proof.holds(given, self.key, proof.GUEST, *seen):
            line.say(ok=True, proof=proof.proof(self.key, proof.HOST, *seen).hex())
            return True
        time.sleep(_WRONG_COSTS_S)
        self.tell(f"{address} has tried a wrong code")
        line.say(
            ok=False,
            error="the code is not the one that is shown there now",
            remedy="an earlier one counts no more: type what 'sundog invite' shows",
        )
        return False


def unhexed(text: Any) -> bytes:
    """The bytes of a salt, a nonce or a proof. Raises LineLost for anything else."""
    try:
        found = bytes.fromhex(text)
    except (TypeError, ValueError):
        found = b""
    if len(found) != proof.SIZE:
        raise LineLost("the other host does not speak as a host of Sundog does")
    return found


def _begin(work: Callable[..., None], *words: Any) -> None:
    threading.Thread(target=work, args=words, daemon=True).start()
