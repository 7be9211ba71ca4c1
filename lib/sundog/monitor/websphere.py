"""websphere: does Liberty's health page say UP, or does a traditional server run its snoop servlet?"""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field, Word
from sundog.monitor.parts.pages import status_page
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold
from sundog.monitor.parts.words import Certificate, Secret, Url

TITLE = "application server (WebSphere)"
EXAMPLE = "{type: websphere, url: 'http://10.0.0.100:9080'}"


class Edition(Word):
    """The two products of that name."""

    allowed = ("liberty", "traditional")


class Params(NamedTuple):
    url: Annotated[Url, "the server"] = Url("http://127.0.0.1:9080")
    user: Annotated[Optional[Field], "who logs in", "nobody"] = None
    password_file: Annotated[Optional[Secret], "a file with the password, on each host", "no password"] = None
    edition: Annotated[Edition, "`liberty`: /health; `traditional`: /snoop"] = Edition("liberty")
    certificate: Annotated[Certificate, "`trusted`: warn of one that clients do not trust"] = Certificate("any")


def ask(p: Params, call: Call) -> str:
    if p.edition == "traditional":
        return snoop(p, call)
    if is_up(p, call, "/health"):
        return "it is UP"
    # /health is also DOWN while an application starts, or waits for its database; a restart helps neither.
    if is_up(p, call, "/health/live"):
        raise NotTold("it is alive, but not ready", "see the checks on its page /health", tells=True)
    raise NotServed("its liveness check is DOWN")


def is_up(p: Params, call: Call, path: str) -> bool:
    page = status_page(call, p, path, "add the feature mpHealth-2.0 or later to server.xml")
    health = page.json()
    status = health.get("status") if isinstance(health, dict) else None
    if status not in ("UP", "DOWN"):
        raise page.unexpected("Liberty") if page.status == 200 else NotServed(f"it answers {page.said}")
    return bool(status == "UP")


def snoop(p: Params, call: Call) -> str:
    page = status_page(call, p, "/snoop", "start DefaultApplication, or ask a page of your own with type http")
    if page.status != 200:
        raise NotServed(f"it answers {page.said}")
    if b"snoop" not in page.body.lower():
        raise page.unexpected("WebSphere")
    return "its snoop servlet answers"
