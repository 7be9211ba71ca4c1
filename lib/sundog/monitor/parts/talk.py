"""Connect, say, expect: one conversation with a server, bounded in time and bytes, by TLS where that is wanted.

Nothing that a server sends is trusted: not its length, not its language, not that it ever ends. Durations are seconds.
"""

import io
import socket
import time
from contextlib import suppress
from functools import lru_cache
from typing import Any, Callable, Optional, Sequence

from sundog.monitor.parts import inside
from sundog.monitor.parts.files import MOST_IN_ALL, File, Raw
from sundog.monitor.parts.reserve import Reserve
from sundog.monitor.parts.verdicts import NotServed, NotTold, Stalled, Untrusted, foreign, shown
from sundog.solaris.run import Done, run

LONGEST_LINE = 8192
MOST_BYTES = 256 * 1024
AGAIN_S = 1.0
ENDS_SOON_S = 14 * 86400.0
#: OpenSSL's reasons when a server speaks no TLS at all, and when it may want a name that it knows.
_NO_TLS = ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE", "PACKET_LENGTH_TOO_LONG", "UNKNOWN_PROTOCOL")
_UNKNOWN_NAME = "TLSV1_UNRECOGNIZED_NAME"
_WANTS_NAME = (_UNKNOWN_NAME, "TLSV1_ALERT_INTERNAL_ERROR", "SSLV3_ALERT_HANDSHAKE_FAILURE")
_SNI_REMEDY = "it may need the site's name (SNI): set 'name' of an http monitor, else use the name in 'host' or 'url'"


class Call:
    """The time that a monitor has for its question, and what it has noticed on the way. `zone`: from where it asks."""

    def __init__(self, within_s: float, zone: str = "", clock: Callable[[], float] = time.monotonic) -> None:
        self.within_s = within_s
        self.zone = zone
        self.trusts = False
        self._clock = clock
        self._until = clock() + within_s
        self._warnings: list[str] = []
        self.reserve: Optional[Reserve] = None
        self.verified = False  # the same question has had a good result
        self._heard_at = clock()

    @property
    def warning(self) -> str:
        return "; ".join(dict.fromkeys(self._warnings))

    def warn(self, text: str) -> None:
        self._warnings.append(text)

    def left_s(self, where: str, heard: bool) -> float:
        """Raises NotTold when it is over."""
        left_s = self._until - self._clock()
        if left_s <= 0:
            raise self.late(where, heard)
        return left_s

    def progress(self) -> None:
        """An answer has come, on any connection."""
        self._heard_at = self._clock()

    def late(self, where: str, heard: bool) -> NotTold:
        # A server whose earlier answers took most of the time is slow, not silent.
        heard = heard or self._heard_lately()
        said = "has not answered to the end" if heard else "says nothing"
        return NotTold(f"{where} {said} within {self.within_s:g} s", silent=not heard)

    def unanswered(self, where: str, heard: bool) -> NotTold:
        """As `late`, for a wait on the server itself."""
        error = self.late(where, heard)
        return error if error.silent or self._heard_lately() else Stalled(error.what)

    def _heard_lately(self) -> bool:
        return self._until - self._heard_at < self.within_s / 2

    def to(self, host: str, port: int) -> "Talk":
        return Talk(self, host, port)

    def run(self, argv: Sequence[str], user: str = "") -> Done:
        """A command, in the zone if there is one; as long as the call may take. Raises SundogError."""
        if self.zone:
            left_s = self.left_s(argv[0], True)
            done = run(inside.command(self.zone, user, argv, left_s), timeout_s=left_s, most=MOST_IN_ALL)
            return inside.outcome(done, left_s)
        from sundog.solaris.user import run_as

        return run_as(_account(user), argv, timeout_s=self.left_s(argv[0], True))

    def here(self, argv: Sequence[str]) -> Done:
        """One of the host's own commands, on the host. Raises SundogError."""
        return run(argv, timeout_s=self.left_s(argv[0], True), most=MOST_IN_ALL)

    def datagram(self, host: str, port: int, data: bytes, fits: Callable[[bytes], bool]) -> bytes:
        """The first answer over UDP that fits. What is lost is sent again each second."""
        if self.zone:
            with Talk(self, host, port, "udp") as talk:
                talk.send(data)
                return talk.until(fits)
        family, _, _, _, address = _places(host, port)[0]
        where = named(host, port)
        with socket.socket(family, socket.SOCK_DGRAM) as line:
            while True:
                line.settimeout(min(AGAIN_S, self.left_s(where, False)))
                try:
                    line.connect(address)
                    line.send(data)
                    while True:
                        answer = line.recv(65536)
                        if fits(answer):
                            return answer
                        line.settimeout(min(AGAIN_S, self.left_s(where, False)))
                except socket.timeout:
                    continue
                except ConnectionRefusedError:
                    raise NotServed(f"nobody listens at {where}") from None
                except OSError as error:
                    raise NotTold(f"{where} cannot be reached: {error.strerror}") from None


def _account(user: str) -> Any:
    import pwd

    try:
        return pwd.getpwnam(user) if user else None
    except KeyError:
        raise NotTold(
            f"there is no user {user} on this host", f"useradd {user}, or correct the name", tells=True
        ) from None


def named(host: str, port: int) -> str:
    if host.startswith("/"):
        return host
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _places(host: str, port: int) -> list[Any]:
    """As getaddrinfo gives them. A host that begins with a slash is a Unix socket. Raises NotTold."""
    if host.startswith("/"):
        return [(socket.AF_UNIX, socket.SOCK_STREAM, 0, "", host)]
    try:
        return socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError) as error:
        raise NotTold(
            f"{host} has no address: {getattr(error, 'strerror', None) or error}",
            "ask by an address, so that no name server can hide the answer",
            tells=True,
        ) from None


class Talk:
    """A connection. Each method raises NotServed when the server hangs up, NotTold when it takes too long."""

    def __init__(self, call: Call, host: str, port: int, kind: str = "tcp") -> None:
        self.call = call
        self.host = host
        self.where = named(host, port) + (f" in zone {call.zone}" if call.zone else "")
        self.heard = False
        self._carrier = 0  # the process that brings us into a zone
        self._read = b""
        self._received = 0
        if call.zone:
            self._enter(kind, host, port)
        else:
            self._line = self._connected(host, port)

    def __enter__(self) -> "Talk":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._line.close()
        if self._carrier:
            inside.end(self._carrier)
            self._carrier = 0

    @property
    def is_ipv6(self) -> bool:
        return ":" in self.host or self._line.family == socket.AF_INET6

    def resume(self, call: Call) -> None:
        """Go on under the limits of a later call."""
        if call is not self.call:
            self.call = call
            self._received = 0

    def _enter(self, kind: str, host: str, port: int) -> None:
        try:
            self._line, self._carrier = inside.connect(self.call.zone, kind, host, port)
        except OSError as error:
            raise NotTold(f"zone {self.call.zone} cannot be entered: {error.strerror}") from None
        said = b""
        try:
            while not said.endswith(inside.OPEN + b"\n") and len(said) < LONGEST_LINE:
                more = b""
                for _ in range(2):  # what it has not read of ours hides, once, what it says
                    with suppress(NotServed):
                        more = self.receive(1)
                        break
                if not more:
                    break
                said += more
        except BaseException:
            self.close()
            raise
        self.heard = False  # not from the server yet
        if not said.endswith(inside.OPEN + b"\n"):
            self.close()
            if b"refused" in said:
                raise NotServed(f"nobody listens at {self.where}")
            raise NotTold(f"{self.where} cannot be reached: {shown(said)}")

    def _connected(self, host: str, port: int) -> socket.socket:
        refused = False
        trouble = ""
        for family, kind, protocol, _, address in _places(host, port):
            line = socket.socket(family, kind, protocol)
            try:
                line.settimeout(self.call.left_s(self.where, False))
                line.connect(address)
                return line
            except OSError as error:
                line.close()
                if isinstance(error, socket.timeout):
                    raise self.call.late(self.where, False) from None
                refused = refused or isinstance(error, (ConnectionError, FileNotFoundError))
                trouble = error.strerror or str(error)
            except BaseException:
                line.close()
                raise
        if refused:
            raise NotServed(f"nobody listens at {self.where}")
        raise NotTold(f"{self.where} cannot be reached: {trouble}")

    # ---- say

    def say(self, text: str) -> None:
        """One line. What it holds is never told."""
        if "\n" in text or "\r" in text or "\0" in text:
            raise NotTold("a line break in what is to be said", "look at the end of the password's file", tells=True)
        self.send(text.encode() + b"\r\n")

    def send(self, data: bytes) -> None:
        self._timed(lambda: self._line.sendall(data))

    # ---- expect

    def line(self, language: str = "lines of text") -> bytes:
        """The next line, without its end."""
        while b"\n" not in self._read:
            if len(self._read) > LONGEST_LINE:
                raise foreign(self._read, language)
            self._more(f"half a line: {shown(self._read)}" if self._read else "")
        line, _, self._read = self._read.partition(b"\n")
        return line.rstrip(b"\r")

    def exactly(self, count: int, most: int = MOST_BYTES) -> bytes:
        while len(self._read) < min(count, most):
            self._more("half an answer")
        data = self._read[:count]
        self._read = self._read[count:]
        return data

    def rest(self) -> bytes:
        """What has come and was not asked for yet."""
        return self._read

    def until(self, fits: Callable[[bytes], bool]) -> bytes:
        """What it says, as soon as that fits."""
        while not fits(self._read):
            if len(self._read) > MOST_BYTES:
                raise NotTold(f"what is expected is not in the first {MOST_BYTES >> 10} KiB", tells=True)
            self._more(f"only {shown(self._read)}" if self._read else "")
        return self._read

    def _more(self, so_far: str) -> None:
        data = self.receive(65536)
        if not data:
            raise NotServed(f"{self.where} hangs up after {so_far or 'saying nothing'}")
        self._read += data

    def some(self, most: int) -> bytes:
        """What has been looked at already, else what comes next."""
        if not self._read:
            return self.receive(most)
        data = self._read[:most]
        self._read = self._read[most:]
        return data

    def receive(self, most: int) -> bytes:
        """What comes next; b"" when it has hung up."""
        data: bytes = self._timed(lambda: self._line.recv(most))
        self.heard, self._received = self.heard or bool(data), self._received + len(data)
        self.call.progress()
        if self._received > MOST_IN_ALL:
            raise NotTold(f"{self.where} has sent more than {MOST_IN_ALL >> 20} MiB, and goes on", tells=True)
        return data

    def _timed(self, act: Callable[[], Optional[bytes]]) -> bytes:
        try:
            self._line.settimeout(self.call.left_s(self.where, self.heard))
            return act() or b""
        except (socket.timeout, NotTold):  # a driver's goodbye after a time-out must give the same verdict
            raise self.call.unanswered(self.where, self.heard) from None
        except OSError as error:
            # TLS 1.3 refuses a client only after the handshake.
            if "CERTIFICATE" in str(getattr(error, "reason", "")):
                raise NotTold(
                    f"{self.where} wants a client certificate", "ask a port that needs none", tells=True
                ) from None
            raise NotServed(f"{self.where} breaks the connection off: {error.strerror or error}") from None

    # ---- as a socket, for drivers and http.client

    def makefile(self, mode: str = "rb", **_: object) -> Any:
        return File(self) if "w" in mode else io.BufferedReader(Raw(self))

    def fileno(self) -> int:
        return self._line.fileno()

    def sendall(self, data: bytes) -> None:
        self.send(data)

    def settimeout(self, _: object) -> None:
        """The call has its own time."""

    # ---- TLS

    def encrypt(self, certificate: str, name: str = "") -> None:
        """Go on by TLS. `certificate`: "any", or "trusted": as this host's clients do, for `name`. Raises Untrusted."""
        import ssl

        context = _context(certificate == "trusted" and not self.call.trusts)
        self._line.settimeout(self.call.left_s(self.where, self.heard))
        try:
            line = context.wrap_socket(self._line, server_hostname=name or self.host)
        except socket.timeout:
            raise self.call.unanswered(self.where, self.heard) from None
        except ssl.SSLCertVerificationError as error:
            raise Untrusted(f"the certificate of {self.where} is not trusted: {error.verify_message}") from None
        except ssl.SSLError as error:
            # Some Pythons pass OpenSSL 3's unexpected end on as a plain SSLError.
            if (
                isinstance(error, (ssl.SSLEOFError, ssl.SSLZeroReturnError, ssl.SSLSyscallError))
                or error.reason == "UNEXPECTED_EOF_WHILE_READING"
            ):
                raise NotServed(f"{self.where} hangs up instead of TLS") from None
            said = (error.reason or str(error)).replace("_", " ").lower()
            if context.verify_mode != ssl.CERT_NONE and error.reason not in (*_NO_TLS, _UNKNOWN_NAME):
                raise Untrusted(f"{self.where} offers no TLS that current clients accept: {said}") from None
            remedy = _SNI_REMEDY if error.reason in _WANTS_NAME else "is that the port for TLS?"
            raise NotTold(f"{self.where} does not agree on TLS: {said}", remedy, tells=True) from None
        except OSError as error:
            raise NotServed(f"{self.where} hangs up instead of TLS: {error.strerror or error}") from None
        # what came before may be anybody's
        self._line = line
        self.heard = True
        self._read = b""
        from sundog.monitor.parts.certificate import end_of

        ends_at = end_of(line.getpeercert(True) or b"")
        if ends_at is not None and ends_at - time.time() < ENDS_SOON_S:
            on = time.strftime("%Y-%m-%d", time.gmtime(ends_at))
            self.call.warn(f"the certificate of {self.where} {'ended' if ends_at < time.time() else 'ends'} on {on}")


@lru_cache(maxsize=None)
def _context(checks: bool) -> Any:
    """Made once: it reads all certificates that this host trusts."""
    import ssl

    if checks:
        context = ssl.create_default_context()
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Python 3.13's default refuses what other clients accept
        return context
    from sundog.link import pinned

    return pinned.context()  # any certificate, and TLS as old as this host's OpenSSL speaks
