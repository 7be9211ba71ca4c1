"""Sends one HTTP GET request, with Basic or Digest authentication. Redirects are not followed."""

from base64 import b64encode
from contextlib import suppress
from typing import Any, NamedTuple

from sundog.messages import msg
from sundog.monitor.parts._unverified_server import NO_USER
from sundog.monitor.parts.check_errors import (
    CheckFailed,
    CheckInconclusive,
    TargetMissing,
    quote_output,
    wrong_protocol_error,
)
from sundog.monitor.parts.connection import MAX_REPLY_BYTES, CheckContext, ServerConnection
from sundog.net.key_files import read_password
from sundog.system._known_secrets import quote_safely

REFUSALS = (401, 403, 407, 429)
NOT_FOUND = (404, 410)
#: A user name that exists on no server, so that no account can be locked.
_COMPRESSIONS = ("gzip", "x-gzip", "deflate")
_OTHER_COMPRESSIONS = ("br", "zstd", "compress")


class HttpPage(NamedTuple):
    """An HTTP response.

    * `body`: at most the first `MAX_REPLY_BYTES` of the page.
    * `challenge`: the server's Digest challenge.
    * `charset`: the character set in the Content-Type header.
    * `is_cut`: whether the page is longer than `body`.
    * `encoding`: a Content-Encoding that could not be decoded.
    """

    status: int
    reason: str
    body: bytes
    challenge: str
    charset: str = ""
    is_cut: bool = False
    encoding: str = ""

    @property
    def status_text(self) -> str:
        reason = quote_safely(self.reason, 60)
        return (
            msg("status {status} {output}", status=self.status, output=reason)
            if reason
            else msg("status {status}", status=self.status)
        )

    def in_utf8(self) -> bytes:
        """Return the body converted to UTF-8 from the character set in which a browser would read it."""
        from w3lib.encoding import html_body_declared_encoding, html_to_unicode, http_content_type_encoding

        content_type = f"text/html; charset={self.charset}"
        # Before 2.6, w3lib accepts any of Python's codecs. punycode takes quadratic time, and zlib gives no text.
        try:
            if "punycode" in (http_content_type_encoding(content_type), html_body_declared_encoding(self.body)):
                return self.body
            _, text = html_to_unicode(content_type, self.body)
        except (LookupError, ValueError):
            return self.body
        return text.encode(errors="replace")

    def json(self) -> Any:
        """Return the body parsed as JSON, or None if it is not JSON."""
        import json

        try:
            return json.loads(self.body)
        except (ValueError, RecursionError):
            return None

    def unexpected(self, product: str) -> CheckInconclusive:
        return CheckInconclusive(
            msg(
                "the response is not a {product} status page: {output}", product=product, output=quote_output(self.body)
            ),
            msg("correct the url"),
            tells=True,
        )


def get_page(
    call: CheckContext,
    params: Any,
    url: str,
    name: str = "",
    reads: bool = True,
    accept: str = "*/*",
    basic: bool = True,
) -> HttpPage:
    """Fetch a page, with the `user`, `password_file` and `certificate` of the monitor's parameters.

    `name` is the Host header, with or without a port. `basic` sends Basic credentials before the server asks for them.
    """
    if params.user is None:
        return _get(call, params, url, name, reads, accept, "")
    password = read_password(params.password_file) if params.password_file else ""
    login = "Basic " + b64encode(f"{params.user}:{password}".encode()).decode()
    page = _get(call, params, url, name, reads, accept, login if basic else "")
    if page.status != 401 or basic and not page.challenge:
        return page
    return _get(
        call,
        params,
        url,
        name,
        reads,
        accept,
        _digest_header(page.challenge, url, params.user, password) if page.challenge else login,
    )


def refuses_logins_with_401(call: CheckContext, params: Any, url: str, name: str = "") -> bool:
    """Return whether an unknown user gets status 401. If so, a 403 for the monitor's user is not a wrong password."""
    login = "Basic " + b64encode(f"{NO_USER}:{NO_USER}".encode()).decode()
    return _get(call, params, url, name, False, "*/*", login).status == 401


def get_status_page(call: CheckContext, params: Any, path: str, remedy: str, basic: bool = True) -> HttpPage:
    """Fetch an application server's status page below the configured URL. The returned page has status 200 or 5xx.

    `remedy` tells the operator how to enable the page.
    """
    page = get_page(call, params, params.url.rstrip("/") + path, accept="application/json, */*", basic=basic)
    if page.status in REFUSALS:
        raise CheckInconclusive(
            msg("the server refuses the login: {status_text}", status_text=page.status_text),
            msg("correct user and password_file; {remedy}", remedy=remedy),
            tells=True,
        )
    if page.status != 200 and page.status < 500:
        what = msg(
            "the server has no page {path}: {status_text}", path=path.partition("?")[0], status_text=page.status_text
        )
        raise TargetMissing(what, remedy) if page.status in NOT_FOUND else CheckInconclusive(what, remedy, tells=True)
    return page


def _get(call: CheckContext, params: Any, address: str, name: str, reads: bool, accept: str, login: str) -> HttpPage:
    from http.client import HTTPException
    from urllib.parse import urlsplit

    from sundog.net.bounded_http import read_head, send_request

    url = urlsplit(address)
    path = (url.path or "/") + (f"?{url.query}" if url.query else "")
    headers = {
        "Host": name or url.netloc,
        "User-Agent": "sundog-monitor",
        "Accept": accept,
        **({"Authorization": login} if login else {}),
        "Connection": "close",
    }
    with call.to(url.hostname or "", url.port or (443 if url.scheme == "https" else 80)) as conn:
        if url.scheme == "https":
            conn.encrypt(params.certificate, urlsplit(f"//{name}").hostname or "")
        try:
            send_request(conn, "GET", path, headers)
            response = read_head(conn)
            body = _read_body(response, reads)
        except HTTPException as error:
            raise _translate_http_error(conn, error) from None
    call.may_need_login = response.status < 500
    offers = response.headers.get_all("WWW-Authenticate") or []
    challenge = next((offer[len("digest ") :] for offer in offers if offer.lower().startswith("digest ")), "")
    page = HttpPage(
        response.status,
        response.reason,
        body,
        " ".join(challenge.splitlines()),
        response.headers.get_content_charset(""),
        len(body) >= MAX_REPLY_BYTES,
    )
    encoding = response.headers.get("Content-Encoding", "").strip().lower()
    return _decompress(page, encoding) if reads and body and encoding not in ("", "identity") else page


def _decompress(page: HttpPage, encoding: str) -> HttpPage:
    """Decompress at most `MAX_REPLY_BYTES` of the body. Some servers compress regardless of Accept-Encoding."""
    import zlib

    if encoding not in _COMPRESSIONS:
        # Browsers ignore a value that names no compression, such as "none" or "utf-8".
        return page._replace(encoding=encoding) if encoding in _OTHER_COMPRESSIONS or "," in encoding else page
    # Try a gzip or zlib header first, then raw deflate, which some servers send.
    for window_bits in (32 + zlib.MAX_WBITS, -zlib.MAX_WBITS):
        body = b""
        rest = page.body
        with suppress(zlib.error):
            while rest and len(body) < MAX_REPLY_BYTES:  # gzip allows several members in a row
                stream = zlib.decompressobj(window_bits)
                body += stream.decompress(rest, MAX_REPLY_BYTES - len(body))
                rest = stream.unused_data
        if body and (window_bits > 0 or stream.eof or len(body) >= MAX_REPLY_BYTES):
            return page._replace(body=body, is_cut=page.is_cut or len(body) >= MAX_REPLY_BYTES)
    return page._replace(encoding=encoding)


def _read_body(response: Any, wanted: bool) -> bytes:
    """Return the body of the final response. Raises HTTPException.

    If the body is not `wanted`, only a short one is read, to check that it is complete.
    """
    from http.client import IncompleteRead

    # For an error, the status matters more than a complete body.
    promised = response.length if response.status < 400 and response.length else 0
    if not wanted and not 0 < promised <= MAX_REPLY_BYTES:
        return b""
    body: bytes = response.read(MAX_REPLY_BYTES)
    if len(body) < min(promised, MAX_REPLY_BYTES):
        raise IncompleteRead(body)
    return body


def _digest_header(challenge: str, url: str, user: str, password: str) -> str:
    from urllib import request

    handler = request.HTTPDigestAuthHandler(passwords := request.HTTPPasswordMgrWithDefaultRealm())
    passwords.add_password(None, url, user, password)
    try:
        offered = request.parse_keqv_list(request.parse_http_list(challenge))
        return f"Digest {handler.get_authorization(request.Request(url), offered)}"
    except (ValueError, IndexError, OSError):
        raise CheckInconclusive(
            msg("the server's Digest challenge is not supported"), msg("offer Digest with MD5, or Basic"), tells=True
        ) from None


def _translate_http_error(conn: ServerConnection, error: Exception) -> Exception:
    """Return the check error for a response that http.client cannot parse."""
    from http.client import IncompleteRead, RemoteDisconnected

    if isinstance(error, RemoteDisconnected):
        return CheckFailed(msg("{where} closed the connection without a response", where=conn.where))
    if isinstance(error, IncompleteRead):
        return CheckFailed(msg("{where} closed the connection in the middle of the page", where=conn.where))
    return wrong_protocol_error(str(error).encode(), "HTTP")
