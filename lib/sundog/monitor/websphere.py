"""Monitor type `websphere`: checks Liberty's health page, or the snoop servlet of a traditional server."""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field, Word
from sundog.monitor.parts.pages import status_page
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold
from sundog.monitor.parts.words import Certificate, Secret, Url

TITLE = "application server (WebSphere)"
EXAMPLE = "{type: websphere, url: 'http://10.0.0.100:9080'}"


class Edition(Word):
    """The two products that are named WebSphere."""

    allowed = ("liberty", "traditional")


class Params(NamedTuple):
    url: Annotated[Url, "the server"] = Url("http://127.0.0.1:9080")
    user: Annotated[Optional[Field], "the user to log in as", "no login"] = None
    password_file: Annotated[Optional[Secret], "the password file, on each node", "no password"] = None
    edition: Annotated[Edition, "`liberty`: /health; `traditional`: /snoop"] = Edition("liberty")
    certificate: Annotated[Certificate, "`trusted`: warn if clients would not trust the certificate"] = Certificate(
        "any"
    )


def ask(p: Params, call: Call) -> str:
    if p.edition == "traditional":
        return snoop(p, call)
    if is_up(p, call, "/health"):
        return "the server is UP"
    # /health is also DOWN while an application starts or waits for its database. A restart helps in neither case.
    if is_up(p, call, "/health/live"):
        raise NotTold("the server is alive, but not ready", "see the checks on its page /health", tells=True)
    raise NotServed("the server's liveness check is DOWN")


def is_up(params: Params, call: Call, path: str) -> bool:
    page = status_page(call, params, path, "add the feature mpHealth-2.0 or later to server.xml")
    health = page.json()
    status = health.get("status") if isinstance(health, dict) else None
    if status not in ("UP", "DOWN"):
        raise page.unexpected("Liberty") if page.status == 200 else NotServed(f"the server returns {page.said}")
    return bool(status == "UP")


def snoop(params: Params, call: Call) -> str:
    page = status_page(call, params, "/snoop", "start DefaultApplication, or check a page of your own with type http")
    if page.status != 200:
        raise NotServed(f"the server returns {page.said}")
    if b"snoop" not in page.body.lower():
        raise page.unexpected("WebSphere")
    return "the snoop servlet responds"
