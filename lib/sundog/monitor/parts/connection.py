"""The context of one health check, and its TCP, UDP and TLS connections, all limited in time and size.

Nothing that a server sends is trusted: neither its length, nor its protocol, nor that it ever ends. Durations are
seconds.
"""

import errno
import io
import socket
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from sundog._missing_facet import MissingFacet
from sundog.errors import ConfigProblem
from sundog.messages import join, msg, strerror
from sundog.monitor.parts import name_lookup, zone_shell
from sundog.monitor.parts._tls_contexts import choose_context
from sundog.monitor.parts.check_errors import (
    CertificateUntrusted,
    CheckFailed,
    CheckInconclusive,
    ResponseStalled,
    quote_output,
    wrong_protocol_error,
)
from sundog.monitor.parts.connection_file_adapter import MAX_TOTAL_BYTES, DriverFile, RawReader
from sundog.monitor.parts.connection_pool import ConnectionPool
from sundog.system._untrusted import Report, describe_flood
from sundog.system.run import CommandResult, describe_command, run
from sundog.unavailability import Unavailability, UnavailableCode

MAX_LINE_BYTES = 8192
MAX_REPLY_BYTES = 256 * 1024
UDP_RESEND_S = 1.0
EXPIRY_WARNING_S = 14 * 86400.0
#: OpenSSL's error reasons for a server that has no TLS at all, and for one that may require a known server name.
_NO_TLS = ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE", "PACKET_LENGTH_TOO_LONG", "UNKNOWN_PROTOCOL")
_UNKNOWN_NAME = "TLSV1_UNRECOGNIZED_NAME"
_WANTS_NAME = (_UNKNOWN_NAME, "TLSV1_ALERT_INTERNAL_ERROR", "SSLV3_ALERT_HANDSHAKE_FAILURE")
#: X509_V_ERR_CERT_NOT_YET_VALID and _HAS_EXPIRED. Other errors may be due to the monitor's name or this host's CAs.
_OUTSIDE_VALIDITY = (9, 10)
_SNI_REMEDY = msg(
    "it may need the site's name (SNI): set 'name' of an http monitor, else use the name in 'host' or 'url'"
)


class CheckContext:
    """The deadline and the warnings of one check. `zone` is the zone from which the check runs, or ""."""

    def __init__(self, within_s: float, zone: str = "", clock: Callable[[], float] = time.monotonic) -> None:
        self.within_s = within_s
        self.zone = zone
        self.trusts = False  # the verification has failed, and the check is repeated without it
        self.certificate = b""  # the last one that a server has shown
        self.may_need_login = False  # the server has sent a reply that could be another one after a login
        self._clock = clock
        self._deadline = clock() + within_s
        self._warnings: list[str] = []
        self.unavailable: Unavailability | None = None
        self.warning_code = ""  # from _warning_codes.py
        self.reserve: ConnectionPool | None = None
        self.verified = False  # whether the same check has been good before
        self.variables: Mapping[str, str] = {}  # for an operator's command
        #: Learns where a host name leads: the server that the check now waits for has one of these addresses.
        self.on_resolved: Callable[[Sequence[str]], None] = lambda addresses: None
        self._last_reply_at = clock()

    @property
    def warning(self) -> str:
        return join("; ", dict.fromkeys(self._warnings))

    def warn(self, text: str) -> None:
        self._warnings.append(text)

    def report_unavailable(self, code: UnavailableCode, text: str) -> None:
        """Warn that clients cannot work, for a reason that no restart removes. The first reason counts."""
        self.warn(text)
        self.unavailable = self.unavailable or Unavailability(code, text)

    def left_s(self, where: str, heard: bool) -> float:
        """Return the remaining time. Raises `CheckInconclusive` if none is left."""
        left_s = self._deadline - self._clock()
        if left_s <= 0:
            raise self.late(where, heard)
        return left_s

    def is_time_up(self) -> bool:
        """Return whether the check has used its time.

        A database cancels a statement after nine tenths of it, and some round that down to whole seconds.
        """
        return self._deadline - self._clock() <= min(0.1 * self.within_s + 1, self.within_s / 2)

    def progress(self) -> None:
        """Record that data has arrived, on any connection."""
        self._last_reply_at = self._clock()

    def late(self, where: str, heard: bool) -> CheckInconclusive:
        """Return the error for a timeout. `heard` is True if this connection has received data."""
        # A server whose earlier replies used up most of the time is slow, not silent.
        heard = heard or self._has_recent_reply()
        problem = (
            msg("{where} did not finish its response within {within_s:g} s", where=where, within_s=self.within_s)
            if heard
            else msg("{where} did not respond within {within_s:g} s", where=where, within_s=self.within_s)
        )
        return CheckInconclusive(
            problem,
            silent=not heard,
        )

    def unanswered(self, where: str, heard: bool) -> CheckInconclusive:
        """Return the error for a timeout while waiting for the server itself.

        It is `ResponseStalled` if a reply broke off early.
        """
        error = self.late(where, heard)
        return error if error.silent or self._has_recent_reply() else ResponseStalled(error.what)

    def _has_recent_reply(self) -> bool:
        return self._deadline - self._last_reply_at < self.within_s / 2

    def note_addresses(self, addresses: Sequence[str]) -> None:
        """Record where a host name leads. The time that the lookup took does not count as the server's silence."""
        self.progress()
        self.on_resolved(addresses)

    def resolve(self, host: str, port: int) -> Iterator[Any]:
        """Yield the getaddrinfo entries to try, as the global zone resolves them. Raises `CheckInconclusive`."""
        for entry in _resolve(host, port, self.left_s(format_endpoint(host, port), False)):
            if name_lookup.is_name(host):
                self.note_addresses([entry[4][0]])
            yield entry

    def to(self, host: str, port: int) -> "ServerConnection":
        """Open a TCP connection, or a Unix socket if `host` is a path."""
        return ServerConnection(self, host, port)

    def run(self, argv: Sequence[str], user: str = "") -> CommandResult:
        """Run a command for at most the remaining time, inside the zone if there is one. Raises SundogError."""
        if self.zone:
            left_s = self.left_s(argv[0], True)
            result = run(Report(zone_shell.build_command(self.zone, user, argv, left_s)), timeout_s=left_s)
            result = zone_shell.decode_result(result, left_s)
        else:
            from sundog.system.run_as_user import run_as

            result = run_as(_find_account(user), argv, timeout_s=self.left_s(argv[0], True))
        if result.flooded:  # which is no sign of a hang
            raise CheckInconclusive(describe_flood(describe_command(argv), result.argv), tells=True)
        return result

    def run_in_background(self, argv: Sequence[str], user: str = "") -> int | None:
        """Keep a command running until the group stops. Return its exit status if it has exited. Raises SundogError."""
        from sundog.monitor.parts.background_command import BackgroundCommand

        key = (BackgroundCommand, tuple(argv), user)
        account = _find_account(user)
        command: BackgroundCommand = (self.reserve and self.reserve.take(key)) or BackgroundCommand()
        try:
            return command.check(account, argv)
        except OSError as error:
            raise CheckInconclusive(
                msg("{program} cannot be run: {error}", program=argv[0], error=strerror(error))
            ) from None
        finally:
            if self.reserve is None:
                command.close()
            else:
                self.reserve.keep(key, command)

    def here(self, argv: Sequence[str]) -> CommandResult:
        """Run a system command in the global zone. Raises SundogError."""
        return run(Report(argv), timeout_s=self.left_s(argv[0], True))

    def datagram(self, host: str, port: int, data: bytes, fits: Callable[[bytes], bool]) -> bytes:
        """Send a UDP request and return the first reply that `fits` accepts. The request is resent every second."""
        if self.zone:
            with ServerConnection(self, host, port, "udp") as conn:
                conn.send(data)
                return conn.until(fits)
        where = format_endpoint(host, port)
        errors: list[OSError] = []
        for family, _, _, _, address in self.resolve(host, port):
            try:
                with socket.socket(family, socket.SOCK_DGRAM) as sock:
                    sock.connect(address)
                    return self._exchange_datagrams(sock, where, data, fits)
            except OSError as error:
                errors.append(error)
        if any(isinstance(error, ConnectionRefusedError) for error in errors):
            raise CheckFailed(msg("nothing is listening at {where}", where=where))
        raise CheckInconclusive(msg("{where} cannot be reached: {error}", where=where, error=strerror(errors[-1])))

    def _exchange_datagrams(self, sock: socket.socket, where: str, data: bytes, fits: Callable[[bytes], bool]) -> bytes:
        while True:
            sock.settimeout(min(UDP_RESEND_S, self.left_s(where, False)))
            with suppress(socket.timeout):
                sock.send(data)
                while True:
                    answer = sock.recv(65536)
                    if fits(answer):
                        return answer
                    sock.settimeout(min(UDP_RESEND_S, self.left_s(where, False)))


def _find_account(user: str) -> Any:
    from sundog.system._accounts import find_user

    try:
        return find_user(user) if user else None
    except ConfigProblem as error:
        raise CheckInconclusive(error.what, error.remedy, tells=True) from None
    except KeyError:
        raise CheckInconclusive(
            msg("there is no user {user} on this host", user=user),
            msg("useradd {user}, or correct the name", user=user),
            tells=True,
        ) from None


def format_endpoint(host: str, port: int) -> str:
    if host.startswith("/"):
        return host
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _resolve(host: str, port: int, left_s: float = 60.0) -> list[Any]:
    """Resolve a host into getaddrinfo entries. A host that begins with a slash is a Unix socket. Raises
    `CheckInconclusive`.
    """
    if host.startswith("/"):
        return [(socket.AF_UNIX, socket.SOCK_STREAM, 0, "", host)]
    try:
        if name_lookup.is_name(host):
            return name_lookup.look_up(host, port, left_s)
        return socket.getaddrinfo(host.encode(), port, type=socket.SOCK_STREAM)  # a str would load the IDNA tables
    except (OSError, UnicodeError) as error:
        raise CheckInconclusive(
            msg("{host} cannot be resolved: {error}", host=host, error=strerror(error)),
            name_lookup.REMEDY,
            tells=True,
        ) from None


class ServerConnection:
    """A connection to a server. Methods raise `CheckFailed` if the server closes it, and `CheckInconclusive` on a
    timeout.
    """

    def __init__(self, call: CheckContext, host: str, port: int, kind: str = "tcp") -> None:
        self.call = call
        self.host = host
        self.where = (
            msg("{endpoint} in zone {zone}", endpoint=format_endpoint(host, port), zone=call.zone)
            if call.zone
            else format_endpoint(host, port)
        )
        self.heard = False
        self._zlogin_pid = 0  # the zlogin process, for a connection inside a zone
        self._buffer = b""
        self._received = 0
        if call.zone:
            self._connect_in_zone(kind, host, port)
        else:
            self._line = self._connect(host, port)

    def __enter__(self) -> "ServerConnection":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._line.close()
        if self._zlogin_pid:
            zone_shell.reap(self._zlogin_pid)
            self._zlogin_pid = 0

    @property
    def is_ipv6(self) -> bool:
        return ":" in self.host or self._line.family == socket.AF_INET6

    def resume(self, call: CheckContext) -> None:
        """Continue under the limits of a later check."""
        if call is not self.call:
            self.call = call
            self._received = 0

    def _connect_in_zone(self, kind: str, host: str, port: int) -> None:
        try:
            self._line, self._zlogin_pid = zone_shell.connect(self.call.zone, kind, host, port)
        except OSError as error:
            raise CheckInconclusive(
                msg("zone {zone} cannot be entered: {error}", zone=self.call.zone, error=strerror(error))
            ) from None
        try:
            self._wait_for_shell()
        except BaseException:
            self.close()
            raise

    def _wait_for_shell(self) -> None:
        """Follow the shell in the zone until it has connected."""
        messages = b""
        while len(messages) < MAX_LINE_BYTES:
            line = self._read_shell_line()
            if not line:
                break
            if line.endswith(zone_shell.CONNECTED_MARK + b"\n"):
                return
            _, mark, target = line.decode("utf-8", "replace").strip().partition(zone_shell.TARGET_MARK)
            if not mark:
                messages += line
            elif name_lookup.is_name(target):
                self._wait_for_lookup()
            else:
                self.call.note_addresses([target])
        if b"refused" in messages:
            raise CheckFailed(msg("nothing is listening at {where}", where=self.where))
        raise CheckInconclusive(
            msg("{where} cannot be reached: {output}", where=self.where, output=quote_output(messages))
        )

    def _read_shell_line(self) -> bytes:
        """Return the shell's next line, or b"" at its end. No byte of the server is read."""
        line = b""
        while not line.endswith(b"\n") and len(line) < MAX_LINE_BYTES:
            more = b""
            for _ in range(2):  # if the shell left input unread, one reset precedes its output
                with suppress(CheckFailed):
                    more = self.receive(1)
                    break
            self.heard = False  # the server itself has sent nothing yet
            if not more:
                break
            line += more
        return line

    def _wait_for_lookup(self) -> None:
        self._line.settimeout(name_lookup.LOOKUP_FRACTION * self.call.left_s(self.where, True))
        try:
            with suppress(ConnectionError):  # the next read finds that the shell has ended
                self._line.recv(1, socket.MSG_PEEK)
        except TimeoutError:
            raise name_lookup.ResolverSilent(self.host) from None

    def _connect(self, host: str, port: int) -> socket.socket:
        refused = False
        reason = ""
        for family, kind, protocol, _, address in self.call.resolve(host, port):
            try:
                sock = socket.socket(family, kind, protocol)
            except OSError as error:
                if error.errno != errno.EAFNOSUPPORT:  # a kernel without IPv6
                    raise
                reason = strerror(error)
                continue
            try:
                sock.settimeout(self.call.left_s(self.where, False))
                sock.connect(address)
                return sock
            except OSError as error:
                sock.close()
                if isinstance(error, socket.timeout):
                    raise self.call.late(self.where, False) from None
                refused = refused or isinstance(error, (ConnectionError, FileNotFoundError))
                reason = strerror(error)
            except BaseException:
                sock.close()
                raise
        if refused:
            raise CheckFailed(msg("nothing is listening at {where}", where=self.where))
        raise CheckInconclusive(msg("{where} cannot be reached: {reason}", where=self.where, reason=reason))

    # ---- sending

    def say(self, text: str) -> None:
        """Send one line. The text may be a password, so it never appears in a message."""
        if "\n" in text or "\r" in text or "\0" in text:
            raise CheckInconclusive(
                msg("the text to send contains a line break"), msg("check the end of the password file"), tells=True
            )
        self.send(text.encode() + b"\r\n")

    def send(self, data: bytes) -> None:
        self._run_with_timeout(lambda: self._line.sendall(data))

    # ---- receiving

    def line(self, language: str = msg("lines of text")) -> bytes:
        """Return the next line without its line ending."""
        while b"\n" not in self._buffer:
            if len(self._buffer) > MAX_LINE_BYTES:
                raise wrong_protocol_error(self._buffer, language)
            self._fill_buffer(
                msg(
                    "{where} closed the connection after a partial line: {output}",
                    where=self.where,
                    output=quote_output(self._buffer),
                )
                if self._buffer
                else ""
            )
        line, _, self._buffer = self._buffer.partition(b"\n")
        return line.rstrip(b"\r")

    def exactly(self, count: int, most: int = MAX_REPLY_BYTES) -> bytes:
        """Return the next `count` bytes, waiting for at most `most` of them."""
        while len(self._buffer) < min(count, most):
            self._fill_buffer(msg("{where} closed the connection after a partial response", where=self.where))
        data = self._buffer[:count]
        self._buffer = self._buffer[count:]
        return data

    def rest(self) -> bytes:
        """Return the buffered data that has not been consumed."""
        return self._buffer

    def until(self, fits: Callable[[bytes], bool]) -> bytes:
        """Read until `fits` accepts the buffered data, and return that data."""
        while not fits(self._buffer):
            if len(self._buffer) > MAX_REPLY_BYTES:
                raise CheckInconclusive(
                    msg("the expected text is not in the first {limit} KiB", limit=MAX_REPLY_BYTES >> 10),
                    tells=True,
                )
            self._fill_buffer(
                msg(
                    "{where} closed the connection after only {output}",
                    where=self.where,
                    output=quote_output(self._buffer),
                )
                if self._buffer
                else ""
            )
        return self._buffer

    def _fill_buffer(self, if_closed: str) -> None:
        """`if_closed` is the error for a connection that ends after some data."""
        data = self.receive(65536)
        if not data:
            raise CheckFailed(if_closed or msg("{where} closed the connection after sending nothing", where=self.where))
        self._buffer += data

    def some(self, most: int) -> bytes:
        """Return buffered data if there is any, else the next data from the socket."""
        if not self._buffer:
            return self.receive(most)
        data = self._buffer[:most]
        self._buffer = self._buffer[most:]
        return data

    def receive(self, most: int) -> bytes:
        """Return the next data from the socket, or b"" if the server has closed the connection."""
        data: bytes = self._run_with_timeout(lambda: self._line.recv(most))
        self.heard = self.heard or bool(data)
        self._received += len(data)
        self.call.progress()
        if self._received > MAX_TOTAL_BYTES:
            raise CheckInconclusive(
                msg(
                    "{where} sent more than {limit} MiB without ending its response",
                    where=self.where,
                    limit=MAX_TOTAL_BYTES >> 20,
                ),
                tells=True,
            )
        return data

    def _run_with_timeout(self, act: Callable[[], bytes | None]) -> bytes:
        try:
            self._line.settimeout(self.call.left_s(self.where, self.heard))
            return act() or b""
        except (TimeoutError, CheckInconclusive):  # a driver's logout after a timeout must give the same result
            raise self.call.unanswered(self.where, self.heard) from None
        except OSError as error:
            # TLS 1.3 refuses a client only after the handshake.
            if "CERTIFICATE" in str(getattr(error, "reason", "")):
                raise CheckInconclusive(
                    msg("{where} requires a client certificate", where=self.where),
                    msg("check a port that requires none"),
                    tells=True,
                ) from None
            raise CheckFailed(
                msg("{where} aborted the connection: {error}", where=self.where, error=strerror(error))
            ) from None

    # ---- the socket interface, for drivers and http.client

    def makefile(self, mode: str = "rb", **_: object) -> Any:
        return DriverFile(self) if "w" in mode else io.BufferedReader(RawReader(self))

    def fileno(self) -> int:
        return self._line.fileno()

    def sendall(self, data: bytes) -> None:
        self.send(data)

    def settimeout(self, _: object) -> None:
        """Do nothing: the check's own deadline applies."""

    # ---- TLS

    def encrypt(self, certificate: str, name: str = "") -> None:
        """Switch to TLS. Raises `CertificateUntrusted`.

        `certificate` is "any", a file with the certificates to trust, or "trusted" to verify the certificate for `name`
        as this host's clients do.
        """
        import ssl

        context = choose_context("any" if self.call.trusts else certificate)
        self._line.settimeout(self.call.left_s(self.where, self.heard))
        try:
            sock = context.wrap_socket(self._line, server_hostname=name or self.host)
        except TimeoutError:
            raise self.call.unanswered(self.where, self.heard) from None
        except ssl.SSLCertVerificationError as error:
            text = msg(
                "the certificate of {where} is not trusted: {output}", where=self.where, output=error.verify_message
            )
            if error.verify_code in _OUTSIDE_VALIDITY and certificate == "trusted":
                self.call.report_unavailable("certificate", text)
            raise CertificateUntrusted(text) from None
        except ssl.SSLError as error:
            # Some Pythons pass OpenSSL 3's unexpected end on as a plain SSLError.
            if (
                isinstance(error, (ssl.SSLEOFError, ssl.SSLZeroReturnError, ssl.SSLSyscallError))
                or error.reason == "UNEXPECTED_EOF_WHILE_READING"
            ):
                raise CheckFailed(
                    msg("{where} closed the connection during the TLS handshake", where=self.where)
                ) from None
            reason = (error.reason or str(error)).replace("_", " ").lower()
            if context.verify_mode != ssl.CERT_NONE and error.reason not in (*_NO_TLS, _UNKNOWN_NAME):
                raise CertificateUntrusted(
                    msg("{where} offers no TLS that current clients accept: {reason}", where=self.where, reason=reason)
                ) from None
            remedy = _SNI_REMEDY if error.reason in _WANTS_NAME else msg("check that this is the TLS port")
            raise CheckInconclusive(
                msg("TLS handshake with {where} failed: {reason}", where=self.where, reason=reason), remedy, tells=True
            ) from None
        except OSError as error:
            raise CheckFailed(
                msg(
                    "{where} closed the connection during the TLS handshake: {error}",
                    where=self.where,
                    error=strerror(error),
                )
            ) from None
        # Discard data that arrived before the handshake, because it is not authenticated.
        self._line = sock
        self.heard = True
        self._buffer = b""
        self.call.certificate = sock.getpeercert(True) or b""
        try:
            from sundog.monitor.parts.certificate_expiry import read_expiry
        except MissingFacet as error:
            self.call.warn(str(error))
            return
        expires_at = read_expiry(self.call.certificate)
        if expires_at is not None and expires_at - time.time() < EXPIRY_WARNING_S:
            date = time.strftime("%Y-%m-%d", time.gmtime(expires_at))
            expired = msg("the certificate of {where} expired on {date}", where=self.where, date=date)
            if expires_at >= time.time():
                self.call.warn(msg("the certificate of {where} expires on {date}", where=self.where, date=date))
            elif certificate == "trusted":
                self.call.report_unavailable("certificate", expired)
            else:
                self.call.warn(expired)
