"""http: is a page served, with the status and the text that it should have? Redirections are not followed."""

from contextlib import suppress
from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.monitor.parts.pages import REFUSALS, Page, get, refuses_logins_with_401
from sundog.monitor.parts.talk import MOST_BYTES, Call
from sundog.monitor.parts.verdicts import Missing, NotServed, NotTold, shown
from sundog.monitor.parts.words import Certificate, Host, Pattern, Secret, Status, Url

TITLE = "web page"
EXAMPLE = "{type: http, url: 'https://10.0.0.100/shop', name: shop.example.com, expect: Welcome}"
#: The request is at fault: plain HTTP at a port for TLS, no client certificate, another site's name.
MISDIRECTED = (400, 421, 426)


class Params(NamedTuple):
    url: Annotated[Url, "the page; by an address no name server can hide it"]
    name: Annotated[Optional[Host], "the site's name, where one address has several", "as in `url`"] = None
    status: Annotated[Optional[Status], "the only good status", "any below 400"] = None
    expect: Annotated[Optional[Pattern], "a text on the page; `*` is anything", "the status is enough"] = None
    user: Annotated[Optional[Field], "who logs in (Basic or Digest)", "nobody"] = None
    password_file: Annotated[Optional[Secret], "a file with the password, on each host", "no password"] = None
    certificate: Annotated[Certificate, "`trusted`: warn of one that clients do not trust"] = Certificate("any")


def ask(p: Params, call: Call) -> str:
    host_header, *others = host_headers(p)
    page = get(call, p, p.url, host_header, reads=p.expect is not None)
    try:
        return judge_page(p, call, page, host_header)
    except (NotServed, NotTold):
        # Some proxies know a site only by its bare name. A refused login is not repeated: it may lock the account.
        for other in others if page.status != 401 else ():
            with suppress(NotServed, NotTold):
                return judge_page(p, call, get(call, p, p.url, other, reads=p.expect is not None), other)
        raise


def host_headers(p: Params) -> list[str]:
    """Return the Host header as a browser sends it, and then `name` alone if that differs. "": as in the URL."""
    from urllib.parse import urlsplit

    if p.name is None:
        return [""]
    url = urlsplit(p.url)
    name = f"[{p.name}]" if ":" in p.name else p.name
    is_default_port = url.port in (None, 443 if url.scheme == "https" else 80)
    return [name] if is_default_port else [f"{name}:{url.port}", name]


def judge_page(p: Params, call: Call, page: Page, host_header: str) -> str:
    """Return what to show of a good page. Raises NotServed or NotTold."""
    status = page.status
    said = page.said
    expects_success = int(p.status or 200) < 400
    if status in MISDIRECTED and expects_success:
        raise NotTold(f"it answers {said}", "correct url (http or https) and name", tells=True)
    # nginx and Apache answer 403 for an empty document root, and some applications for a wrong password.
    if (
        status == 403
        and expects_success
        and (p.user is None or (call.verified and refuses_logins_with_401(call, p, p.url, host_header)))
    ):
        raise Missing(
            f"it answers {said}",
            "check that the page exists and that this host may read it; if it needs "
            "a login, set user and password_file",
        )
    if status in REFUSALS and expects_success:
        raise NotTold(f"it answers {said}", "correct user and password_file, or write which status is good", tells=True)
    if status != int(p.status or status) or p.status is None and status >= 400:
        raise NotServed(f"it answers {said}")
    # As it came, too: a page in UTF-8 may declare something else.
    if p.expect is not None and not p.expect.fits(page.body) and not p.expect.fits(page.in_utf8()):
        if page.encoding:
            raise NotTold(
                f"the page has the Content-Encoding {shown(page.encoding)}, which cannot be unpacked",
                "serve it plain or by gzip, or leave out expect",
                tells=True,
            )
        if page.is_cut:
            raise NotTold(f"'{p.expect}' is not in the first {MOST_BYTES >> 10} KiB of the page", tells=True)
        raise NotServed(f"it answers {said}, and the page is without '{p.expect}'")
    return said
