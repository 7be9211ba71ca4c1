"""One HTTP request, direct or through a proxy, limited in time and size.

The path, the query and the headers of a request may be secret, and a server can repeat them anywhere in its answer.
So no error raised here quotes the request or the answer. Redirects are never followed.
"""

import base64
import contextlib
import socket
import ssl
import time
from collections.abc import Mapping
from email.message import Message as Headers
from email.utils import mktime_tz, parsedate_tz
from http import HTTPStatus
from http.client import HTTPException, RemoteDisconnected
from typing import NamedTuple
from urllib.parse import SplitResult, urlsplit

from sundog import alert
from sundog.alert.parts import tls
from sundog.alert.parts.limited_socket import ANSWER_BYTES, AnswerCutOff, LimitedSocket
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.net import bounded_http

#: A longer Retry-After is shortened to this, so that no receiver can silence an alert for days.
LONGEST_PAUSE_S = 3600.0


class Proxy(NamedTuple):
    """`login` is USER:PASSWORD, or empty."""

    url: str
    login: str = ""


class Response(NamedTuple):
    """`body` is empty if it was not asked for, or did not arrive within the limits."""

    status: int
    headers: Headers
    body: bytes

    @property
    def ok(self) -> bool:
        return 200 <= self.status < 300

    @property
    def date(self) -> float | None:
        """The time on the server's clock, in seconds since 1970."""
        return _http_date(str(self.headers.get("Date", "")))

    @property
    def retry_after_s(self) -> float | None:
        """The pause that the server asks for, given as seconds or as a date (RFC 9110, 10.2.3)."""
        value = str(self.headers.get("Retry-After", "")).strip()
        if value.isascii() and value.isdigit():
            return min(float(value), LONGEST_PAUSE_S)
        until = _http_date(value)
        if until is None:
            return None
        return min(max(until - (self.date or time.time()), 0.0), LONGEST_PAUSE_S)


def request(
    method: str,
    url: str,
    body: bytes = b"",
    headers: Mapping[str, str] = {},
    *,
    certificate: str = "trusted",
    proxy: Proxy | None = None,
    wants_body: bool = False,
) -> Response:
    """Send a request and return the answer, whatever its status. Raises SundogError if there is none.

    The body of a success is read only with `wants_body`. `headers` must be printable ASCII.
    """
    target = urlsplit(url)
    path = (target.path or "/") + (f"?{target.query}" if target.query else "")
    all_headers = {"Host": target.netloc, "User-Agent": "sundog", "Connection": "close", **headers}
    is_tls = target.scheme == "https"
    if proxy and not is_tls:
        path = f"http://{target.netloc}{path}"
        all_headers.update(_proxy_headers(proxy))
    first_hop = urlsplit(proxy.url) if proxy else target
    peer = msg("proxy {host}", host=first_hop.hostname) if proxy else str(target.hostname)
    try:
        with contextlib.ExitStack() as stack:
            connection = stack.enter_context(
                socket.create_connection((first_hop.hostname, _port(first_hop)), alert.ANSWER_S)
            )
            if proxy and is_tls:
                _open_tunnel(connection, peer, target, proxy)
            if proxy:
                peer = msg("{host} through {peer}", host=target.hostname, peer=peer)
            if is_tls:
                connection = stack.enter_context(
                    tls.context(certificate).wrap_socket(connection, server_hostname=target.hostname)
                )
            bounded_http.send_request(connection, method, path, all_headers, body or None)
            return _read_response(connection, peer, wants_body)
    except (OSError, HTTPException, ValueError) as error:
        raise SundogError(msg("cannot send to {peer}: {reason}", peer=peer, reason=_explain(error))) from None


def status_text(status: int) -> str:
    """Return the status with its standard name. The server's own reason phrase may repeat a secret."""
    try:
        return msg("status {status} ({phrase})", status=status, phrase=HTTPStatus(status).phrase)
    except ValueError:
        return msg("status {status}", status=status)


def _port(url: SplitResult) -> int:
    return url.port or (443 if url.scheme == "https" else 80)


def _proxy_headers(proxy: Proxy) -> dict[str, str]:
    if not proxy.login:
        return {}
    return {"Proxy-Authorization": "Basic " + base64.b64encode(proxy.login.encode()).decode()}


def _open_tunnel(connection: socket.socket, peer: str, target: SplitResult, proxy: Proxy) -> None:
    """`HTTPConnection.set_tunnel` would not limit the proxy's reply, and has its status only in an error's text."""
    authority = target.netloc if target.port else f"{target.netloc.rstrip(':')}:{_port(target)}"
    bounded_http.send_request(connection, "CONNECT", authority, {"Host": authority, **_proxy_headers(proxy)})
    status = bounded_http.read_head(LimitedSocket(connection, peer, alert.ANSWER_S)).status
    if not 200 <= status < 300:
        remedy = (
            msg("check proxy_user and proxy_password_file")
            if status in (401, 407)
            else msg("check that the proxy may connect to {authority}", authority=authority)
        )
        raise SundogError(msg("{peer} answers {status_text}", peer=peer, status_text=status_text(status)), remedy)


def _read_response(connection: socket.socket, peer: str, wants_body: bool) -> Response:
    with bounded_http.read_head(LimitedSocket(connection, peer, alert.ANSWER_S)) as response:
        result = Response(response.status, response.headers, b"")
        if result.ok and not wants_body:
            return result
        body = b""
        # The status holds even if the body is endless or breaks off.
        with contextlib.suppress(OSError, HTTPException, ValueError, AnswerCutOff):
            while part := response.read1(ANSWER_BYTES):
                body += part
        return result._replace(body=body)


def _explain(error: Exception) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return msg("{output}; set 'certificate' to its file", output=error.verify_message)
    if isinstance(error, ssl.SSLError):
        return msg("the TLS handshake failed: {reason}; should the url begin with http?", reason=tls.reason(error))
    if isinstance(error, socket.timeout):
        return msg("it has not answered within {answer_s:g} s", answer_s=alert.ANSWER_S)
    if isinstance(error, RemoteDisconnected):
        return msg("it closed the connection without a reply")
    if isinstance(error, HTTPException):
        return msg("it does not speak HTTP; correct the url's port, or write https")
    return strerror(error) if getattr(error, "strerror", None) else type(error).__name__


def _http_date(value: str) -> float | None:
    with contextlib.suppress(ValueError, OverflowError, IndexError):
        parts = parsedate_tz(value)
        if parts is not None and 1970 < parts[0] < 3000:
            return float(mktime_tz(parts))
    return None
