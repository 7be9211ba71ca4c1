"""Monitor type `websphere`: checks Liberty's health page, or the snoop servlet of a traditional server."""

from typing import Annotated, NamedTuple

from sundog.config.fields import Field, Word
from sundog.config.monitor_fields import CertificatePolicy, PasswordFile, Url
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.http_client import get_status_page

TITLE = "application server (WebSphere)"
EXAMPLE = "{type: websphere, url: 'http://10.0.0.100:9080'}"


class WebSphereEdition(Word):
    """The two products that are named WebSphere."""

    allowed = ("liberty", "traditional")


class Params(NamedTuple):
    url: Annotated[Url, "the server"] = Url("http://127.0.0.1:9080")
    user: Annotated[Field | None, "the user to log in as", "no login"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    edition: Annotated[WebSphereEdition, "`liberty`: /health; `traditional`: /snoop"] = WebSphereEdition("liberty")
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")


def probe(p: Params, call: CheckContext) -> str:
    if p.edition == "traditional":
        return check_snoop_servlet(p, call)
    if is_up(p, call, "/health"):
        return msg("the server is UP")
    # /health is also DOWN while an application starts or waits for its database. A restart helps in neither case.
    if is_up(p, call, "/health/live"):
        raise CheckInconclusive(
            msg("the server is alive, but not ready"),
            msg("see the checks on its page /health"),
            tells=True,
            unavailable="not-ready",
        )
    raise CheckFailed(msg("the server's liveness check is DOWN"))


def is_up(params: Params, call: CheckContext, path: str) -> bool:
    page = get_status_page(call, params, path, msg("add the feature mpHealth-2.0 or later to server.xml"))
    health = page.json()
    status = health.get("status") if isinstance(health, dict) else None
    if status not in ("UP", "DOWN"):
        raise (
            page.unexpected("Liberty")
            if page.status == 200
            else CheckFailed(msg("the server returns {status_text}", status_text=page.status_text))
        )
    return bool(status == "UP")


def check_snoop_servlet(params: Params, call: CheckContext) -> str:
    page = get_status_page(
        call, params, "/snoop", msg("start DefaultApplication, or check a page of your own with type http")
    )
    if page.status != 200:
        raise CheckFailed(msg("the server returns {status_text}", status_text=page.status_text))
    if b"snoop" not in page.body.lower():
        raise page.unexpected("WebSphere")
    return msg("the snoop servlet responds")
