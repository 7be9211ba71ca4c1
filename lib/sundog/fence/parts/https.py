"""HTTPS requests to a hypervisor, whose certificate is always verified."""

import contextlib
import http.client
import ssl
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent import futures
from typing import NamedTuple

from sundog.fence.parts.device import FenceFailed, NoAnswer
from sundog.messages import msg, strerror, text_of
from sundog.net import bounded_http, pinned_tls
from sundog.net.bounded_http import socket_timeout_s

MAX_RESPONSE_BYTES = 16 << 20


class Response(NamedTuple):
    status: int
    reason: str
    headers: http.client.HTTPMessage
    body: bytes


class PinnedConnection(http.client.HTTPConnection):
    """An HTTPS connection that `pinned_tls.connect` opens."""

    default_port = http.client.HTTPS_PORT

    def __init__(
        self, host: str, port: int, timeout_s: float, create_context: Callable[[], ssl.SSLContext], trusted: str
    ) -> None:
        super().__init__(host, int(port), timeout_s)  # getaddrinfo refuses a subclass of int
        self._create_context = create_context
        self._trusted = trusted

    def connect(self) -> None:
        self.sock = pinned_tls.connect((self.host, self.port), self.timeout, self._create_context, self._trusted)


class HttpsServer(NamedTuple):
    """A server, and the PEM file with its own certificate or its issuer's. `name` is the device's name in messages.

    An issuer signs for other servers too, so a certificate that is not itself in the file must name the host.
    """

    name: str
    host: str
    port: int
    certificate: str

    @property
    def authority(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def create_tls_context(self) -> ssl.SSLContext:
        """Raises FenceFailed if the certificate file is unusable."""
        try:
            return pinned_tls.create_modern_client_context(self.certificate)
        except OSError as error:
            raise FenceFailed(
                msg("certificate {certificate}: {error}", certificate=self.certificate, error=strerror(error)),
                msg("write the certificate of the hypervisor or of its issuer into it, as PEM"),
            ) from None

    def request(
        self, method: str, path: str, headers: Mapping[str, str], body: bytes | None, deadline: float
    ) -> Response:
        """Send one request, and follow no redirect. `deadline` is a time of `time.monotonic`. Raises FenceFailed."""
        try:
            connection = self._wait_for_connection(deadline)
            reply = bounded_http.request(
                connection, method, path, headers, body, deadline=deadline, max_bytes=MAX_RESPONSE_BYTES
            )
            if reply.missing_bytes:
                raise http.client.IncompleteRead(reply.body, reply.missing_bytes)
        except ssl.SSLCertVerificationError as error:
            raise self.describe_certificate_error(error) from None
        except (OSError, RuntimeError, ValueError, http.client.HTTPException) as error:  # RuntimeError: no thread
            raise NoAnswer(
                msg("{name}: {authority} does not answer", name=self.name, authority=self.authority),
                msg("check the hypervisor and the network to it"),
                text_of(error),
            ) from None
        if reply.is_too_large:
            raise FenceFailed(
                msg(
                    "{name}: {authority} sends a reply of over {limit} MiB",
                    name=self.name,
                    authority=self.authority,
                    limit=MAX_RESPONSE_BYTES >> 20,
                ),
                "",
            )
        return Response(reply.status, reply.reason, reply.headers, reply.body)

    def describe_certificate_error(self, error: ssl.SSLCertVerificationError) -> FenceFailed:
        return FenceFailed(
            msg(
                "{name}: {authority} presents a certificate that does not match {certificate}",
                name=self.name,
                authority=self.authority,
                certificate=self.certificate,
            ),
            msg("use the host name that is in the certificate, or add the server's own certificate to the file"),
            error.verify_message,
        )

    def _wait_for_connection(self, deadline: float) -> http.client.HTTPConnection:
        attempt = self.start_connecting(deadline)
        if not futures.wait([attempt], deadline - time.monotonic()).done:
            attempt.add_done_callback(_discard_connection)
            raise TimeoutError(msg("timed out"))
        return attempt.result()

    def start_connecting(self, deadline: float) -> "futures.Future[http.client.HTTPConnection]":
        """Connect in a thread, because no timeout applies to the lookup of a host name."""
        attempt: futures.Future[http.client.HTTPConnection] = futures.Future()

        def connect() -> None:
            try:
                attempt.set_result(self._connect_verified(deadline))
            except Exception as error:  # noqa: BLE001 - the waiting thread raises it
                attempt.set_exception(error)

        threading.Thread(target=connect, daemon=True, name="https").start()
        return attempt

    def _connect_verified(self, deadline: float) -> http.client.HTTPConnection:
        connection = PinnedConnection(
            self.host, self.port, socket_timeout_s(deadline), self.create_tls_context, self.certificate
        )
        connection.connect()
        return connection


def find_fastest(servers: Sequence[HttpsServer], deadline: float) -> HttpsServer | None:
    """Return the first server to complete a TLS handshake, or None. No request is sent, so no login is attempted."""
    for server, error in _try_handshakes(servers, deadline):
        if error is None:
            return server
    return None


def check_certificates(servers: Sequence[HttpsServer], deadline: float) -> None:
    """Raise FenceFailed if a server presents a wrong certificate. One that does not answer is skipped."""
    for server, error in _try_handshakes(servers, deadline):
        if isinstance(error, ssl.SSLCertVerificationError):
            raise server.describe_certificate_error(error)


def _try_handshakes(
    servers: Sequence[HttpsServer], deadline: float
) -> Iterator[tuple[HttpsServer, BaseException | None]]:
    """Connect to all servers at once. Yield each with its error, if any, as its attempt ends."""
    attempts = {}
    with contextlib.suppress(futures.TimeoutError, RuntimeError):
        for server in servers:
            attempt = server.start_connecting(deadline)
            attempt.add_done_callback(_discard_connection)
            attempts[attempt] = server
        for attempt in futures.as_completed(attempts, deadline - time.monotonic()):
            yield attempts[attempt], attempt.exception()


def _discard_connection(attempt: "futures.Future[http.client.HTTPConnection]") -> None:
    if attempt.exception() is None:
        attempt.result().close()
