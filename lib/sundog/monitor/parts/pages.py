"""One HTTP GET, with a Basic or Digest login. Redirections are not followed."""

import codecs
import re
from contextlib import suppress
from typing import Any, NamedTuple

from sundog.link.key import password_of
from sundog.monitor.parts.talk import MOST_BYTES, Call, Talk
from sundog.monitor.parts.verdicts import Missing, NotServed, NotTold, foreign, shown
from sundog.text import clean

REFUSALS = (401, 403, 407, 429)
NOT_FOUND = (404, 410)
#: A name that no server has an account for, so that no account is locked.
NO_USER = "sundog-no-such-user"
_COMPRESSIONS = ("gzip", "x-gzip", "deflate")
_OTHER_COMPRESSIONS = ("br", "zstd", "compress")
#: How far into a page its own word on its character set is looked for.
HEAD_BYTES = 4096
#: What browsers take these names for (WHATWG Encoding): pages use the additions of Windows without saying so.
AS_BROWSERS = {
    "shift_jis": "cp932",
    "shift-jis": "cp932",
    "windows-31j": "cp932",
    "x-sjis": "cp932",
    "gb2312": "gb18030",
    "euc-kr": "cp949",
    "iso-8859-1": "cp1252",
}
#: Codecs of Python that no page is written in; punycode takes quadratic time.
NO_CHARSETS = ("punycode", "idna", "unicode-escape", "raw-unicode-escape")


class Page(NamedTuple):
    """`body`: its first MOST_BYTES. `challenge`: the Digest login that the server asks for.

    `charset`: as its Content-Type says. `is_cut`: the page is longer than `body`. `encoding`: a Content-Encoding that
    could not be undone.
    """

    status: int
    reason: str
    body: bytes
    challenge: str
    charset: str = ""
    is_cut: bool = False
    encoding: str = ""

    @property
    def said(self) -> str:
        return f"status {self.status} {clean(self.reason, 60)}".strip()

    def in_utf8(self) -> bytes:
        """The body, from the character set that the header or the page declares; as it is where none is known."""
        own = re.search(
            rb"""<(?:meta|\?xml)\s[^<>]*?(?:charset|encoding)\s*=\s*["']?([\w-]+)""",
            self.body[:HEAD_BYTES],
            re.IGNORECASE,
        )
        name = self.charset or (own[1].decode().lower() if own else "utf-8")
        try:
            name = codecs.lookup(AS_BROWSERS.get(name, name)).name
            return self.body if name in NO_CHARSETS else self.body.decode(name, "replace").encode(errors="replace")
        except (LookupError, ValueError):
            return self.body

    def json(self) -> Any:
        """None where it is no JSON."""
        import json

        try:
            return json.loads(self.body)
        except (ValueError, RecursionError):
            return None

    def unexpected(self, product: str) -> NotTold:
        return NotTold(f"it is no status page of {product}: {shown(self.body)}", "correct the url", tells=True)


def get(
    call: Call, p: Any, url: str, name: str = "", reads: bool = True, accept: str = "*/*", basic: bool = True
) -> Page:
    """`p` has user, password_file and certificate. `basic`: send a Basic login without being asked for it.

    `name`: the Host header, with or without a port.
    """
    if p.user is None:
        return _get(call, p, url, name, reads, accept, "")
    from base64 import b64encode

    password = password_of(p.password_file) if p.password_file else ""
    login = "Basic " + b64encode(f"{p.user}:{password}".encode()).decode()
    page = _get(call, p, url, name, reads, accept, login if basic else "")
    if page.status != 401 or basic and not page.challenge:
        return page
    return _get(
        call, p, url, name, reads, accept, _digest(page.challenge, url, p.user, password) if page.challenge else login
    )


def refuses_logins_with_401(call: Call, p: Any, url: str, name: str = "") -> bool:
    """Try a user who does not exist. If that gives 401, a 403 for the monitor's user is no wrong password."""
    from base64 import b64encode

    login = "Basic " + b64encode(f"{NO_USER}:{NO_USER}".encode()).decode()
    return _get(call, p, url, name, False, "*/*", login).status == 401


def status_page(call: Call, p: Any, path: str, remedy: str, basic: bool = True) -> Page:
    """An application server's page below `p.url`, with status 200 or 5xx. `remedy`: how to switch the page on."""
    page = get(call, p, p.url.rstrip("/") + path, accept="application/json, */*", basic=basic)
    if page.status in REFUSALS:
        raise NotTold(f"it refuses the login: {page.said}", f"correct user and password_file; {remedy}", tells=True)
    if page.status != 200 and page.status < 500:
        what = f"it has no page {path.partition('?')[0]}: {page.said}"
        raise Missing(what, remedy) if page.status in NOT_FOUND else NotTold(what, remedy, tells=True)
    return page


def _get(call: Call, p: Any, address: str, name: str, reads: bool, accept: str, login: str) -> Page:
    from http.client import HTTPException, HTTPResponse
    from urllib.parse import urlsplit

    url = urlsplit(address)
    path = (url.path or "/") + (f"?{url.query}" if url.query else "")
    lines = [
        f"GET {path} HTTP/1.1",
        f"Host: {name or url.netloc}",
        "User-Agent: sundog-monitor",
        f"Accept: {accept}",
        "Accept-Encoding: identity",
        "Connection: close",
        *([f"Authorization: {login}"] if login else []),
    ]
    with call.to(url.hostname or "", url.port or (443 if url.scheme == "https" else 80)) as talk:
        if url.scheme == "https":
            talk.encrypt(p.certificate, urlsplit(f"//{name}").hostname or "")
        talk.send("\r\n".join([*lines, "", ""]).encode())
        response = HTTPResponse(talk)  # type: ignore[arg-type]
        try:
            body = _read(response, reads)
        except HTTPException as error:
            raise _no_http(talk, error) from None
    offers = response.headers.get_all("WWW-Authenticate") or []
    challenge = next((one[len("digest ") :] for one in offers if one.lower().startswith("digest ")), "")
    page = Page(
        response.status,
        response.reason,
        body,
        " ".join(challenge.splitlines()),
        response.headers.get_content_charset(""),
        len(body) >= MOST_BYTES,
    )
    encoding = response.headers.get("Content-Encoding", "").strip().lower()
    return _decompressed(page, encoding) if reads and body and encoding not in ("", "identity") else page


def _decompressed(page: Page, encoding: str) -> Page:
    """Some servers compress whatever the request accepts. At most MOST_BYTES are unpacked."""
    import zlib

    if encoding not in _COMPRESSIONS:
        # Browsers ignore a value that names no compression, such as "none" or "utf-8".
        return page._replace(encoding=encoding) if encoding in _OTHER_COMPRESSIONS or "," in encoding else page
    # A gzip or zlib header; else deflate without one, as some servers send it.
    for window_bits in (32 + zlib.MAX_WBITS, -zlib.MAX_WBITS):
        body = b""
        rest = page.body
        with suppress(zlib.error):
            while rest and len(body) < MOST_BYTES:  # gzip allows several members in a row
                stream = zlib.decompressobj(window_bits)
                body += stream.decompress(rest, MOST_BYTES - len(body))
                rest = stream.unused_data
        if body and (window_bits > 0 or stream.eof or len(body) >= MOST_BYTES):
            return page._replace(body=body, is_cut=page.is_cut or len(body) >= MOST_BYTES)
    return page._replace(encoding=encoding)


def _read(response: Any, wanted: bool) -> bytes:
    """The final answer's body; if it is not `wanted`, only to see that a short one is whole. Raises HTTPException."""
    from http.client import IncompleteRead

    response.begin()
    while response.status < 200 and response.status != 101:  # http.client passes over 100 alone
        response.headers = None  # or begin() takes it for read
        response.begin()
    # Of an error the status tells more than its page.
    promised = response.length if response.status < 400 and response.length else 0
    if not wanted and not 0 < promised <= MOST_BYTES:
        return b""
    body: bytes = response.read(MOST_BYTES)
    if len(body) < min(promised, MOST_BYTES):
        raise IncompleteRead(body)
    return body


def _digest(challenge: str, url: str, user: str, password: str) -> str:
    from urllib import request

    handler = request.HTTPDigestAuthHandler(passwords := request.HTTPPasswordMgrWithDefaultRealm())
    passwords.add_password(None, url, user, password)
    try:
        offered = request.parse_keqv_list(request.parse_http_list(challenge))
        return f"Digest {handler.get_authorization(request.Request(url), offered)}"
    except (ValueError, IndexError, OSError):
        raise NotTold("its Digest login is not understood", "offer Digest with MD5, or Basic", tells=True) from None


def _no_http(talk: Talk, error: Exception) -> Exception:
    """What to think of an answer that http.client does not read."""
    from http.client import IncompleteRead, RemoteDisconnected

    if isinstance(error, RemoteDisconnected):
        return NotServed(f"{talk.where} hangs up without an answer")
    if isinstance(error, IncompleteRead):
        return NotServed(f"{talk.where} hangs up in the middle of the page")
    return foreign(str(error).encode(), "HTTP")
