"""Monitor type `http`: checks the status and the text of a web page. Redirects are not followed."""

from contextlib import suppress
from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, HttpStatus, PasswordFile, ServerHost, TextPattern, Url
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, TargetMissing, quote_output
from sundog.monitor.parts.connection import MAX_REPLY_BYTES, CheckContext
from sundog.monitor.parts.http_client import REFUSALS, HttpPage, get_page, refuses_logins_with_401

TITLE = "web page"
EXAMPLE = "{type: http, url: 'https://10.0.0.100/shop', name: shop.example.com, expect: Welcome}"
#: The request is at fault: plain HTTP on a TLS port, a missing client certificate, or another site's name.
MISDIRECTED = (400, 421, 426)


class Params(NamedTuple):
    url: Annotated[Url, "the page; use an IP address, so that the check does not depend on DNS"]
    name: Annotated[ServerHost | None, "the site's name, if one address serves several sites", "as in `url`"] = None
    status: Annotated[HttpStatus | None, "the only good status", "any below 400"] = None
    expect: Annotated[TextPattern | None, "text on the page; `*` matches anything", "the status is enough"] = None
    user: Annotated[Field | None, "the user to log in as (Basic or Digest)", "no login"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")


def probe(p: Params, call: CheckContext) -> str:
    host_header, *others = host_headers(p)
    page = get_page(call, p, p.url, host_header, reads=p.expect is not None)
    try:
        return evaluate_page(p, call, page, host_header)
    except (CheckFailed, CheckInconclusive):
        # Some proxies know a site only by its name without a port. A refused login is not repeated, because that may
        # lock the account.
        for other in others if page.status != 401 else ():
            with suppress(CheckFailed, CheckInconclusive):
                return evaluate_page(p, call, get_page(call, p, p.url, other, reads=p.expect is not None), other)
        raise


def host_headers(params: Params) -> list[str]:
    """Return the Host header as a browser sends it, then `name` alone if that differs. "" means the URL's host."""
    from urllib.parse import urlsplit

    if params.name is None:
        return [""]
    url = urlsplit(params.url)
    name = f"[{params.name}]" if ":" in params.name else params.name
    is_default_port = url.port in (None, 443 if url.scheme == "https" else 80)
    return [name] if is_default_port else [f"{name}:{url.port}", name]


def evaluate_page(params: Params, call: CheckContext, page: HttpPage, host_header: str) -> str:
    """Return the summary of a good page. Raises `CheckFailed` or `CheckInconclusive`."""
    status = page.status
    summary = page.status_text
    expects_success = int(params.status or 200) < 400
    if status in MISDIRECTED and expects_success:
        raise CheckInconclusive(
            msg("the server returns {summary}", summary=summary),
            msg("correct url (http or https) and name"),
            tells=True,
        )
    # nginx and Apache answer 403 for an empty document root, and some applications for a wrong password.
    if (
        status == 403
        and expects_success
        and (params.user is None or (call.verified and refuses_logins_with_401(call, params, params.url, host_header)))
    ):
        raise TargetMissing(
            msg("the server returns {summary}", summary=summary),
            msg(
                "check that the page exists and that this host may read it; if it needs a login, set user and "
                "password_file"
            ),
        )
    if status in REFUSALS and expects_success:
        raise CheckInconclusive(
            msg("the server returns {summary}", summary=summary),
            msg("correct user and password_file, or set status to the expected value"),
            tells=True,
        )
    if status != int(params.status or status) or params.status is None and status >= 400:
        raise CheckFailed(msg("the server returns {summary}", summary=summary))
    # Also search the raw bytes, because a page in UTF-8 may declare another character set.
    # Convert a good page too, so that the decoder is loaded before an incident.
    if params.expect is not None and not any(map(params.expect.fits, (page.body, page.in_utf8()))):
        if page.encoding:
            raise CheckInconclusive(
                msg(
                    "the page has the Content-Encoding {output}, which cannot be unpacked",
                    output=quote_output(page.encoding),
                ),
                msg("serve it uncompressed or with gzip, or remove expect"),
                tells=True,
            )
        if page.is_cut:
            raise CheckInconclusive(
                msg(
                    "'{expect}' is not in the first {limit} KiB of the page",
                    expect=params.expect,
                    limit=MAX_REPLY_BYTES >> 10,
                ),
                tells=True,
            )
        raise CheckFailed(
            msg(
                "the server returns {summary}, and the page does not contain '{expect}'",
                summary=summary,
                expect=params.expect,
            )
        )
    return summary
