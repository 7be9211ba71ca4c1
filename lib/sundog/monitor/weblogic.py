"""Monitor type `weblogic`: reads a server's state and health from its REST interface (12.2.1 and later)."""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.monitor.parts.pages import status_page
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold, shown
from sundog.monitor.parts.words import Certificate, Secret, Url

TITLE = "application server (WebLogic)"
EXAMPLE = "{type: weblogic, user: monitor, password_file: /etc/sundog/app-password}"
PATH = "/management/weblogic/latest/serverRuntime?links=none&fields=state,healthState,overallHealthState"
REMEDY = "enable RESTful Management Services, and put the user in the group Monitors"


class Params(NamedTuple):
    url: Annotated[Url, "the server"] = Url("http://127.0.0.1:7001")
    user: Annotated[Optional[Field], "a user in the group Monitors", "no login"] = None
    password_file: Annotated[Optional[Secret], "the password file, on each node", "no password"] = None
    certificate: Annotated[Certificate, "`trusted`: warn if clients would not trust the certificate"] = Certificate(
        "any"
    )


def ask(p: Params, call: Call) -> str:
    page = status_page(call, p, PATH, REMEDY)
    if page.status == 503:
        raise NotTold(f"the server is starting or overloaded: {page.said}")
    if page.status != 200:
        raise NotServed(f"the server returns {page.said}")
    runtime = page.json()
    try:
        state = runtime["state"].upper()
        health = runtime["healthState"]["state"].lower()
        # Stuck threads and failed data sources show only in the overall health.
        overall = (runtime.get("overallHealthState") or runtime["healthState"])["state"].lower()
    except (TypeError, KeyError, AttributeError):
        raise page.unexpected("WebLogic") from None
    if state.startswith("FAILED") or health == "failed":
        raise NotServed(f"the server's state is {shown(state)}, its health {shown(health)}")
    if state != "RUNNING":
        # A server stays in these two states until an operator acts.
        raise NotTold(f"the server's state is {shown(state)}", "resume it", tells=state in ("ADMIN", "STANDBY"))
    if health != "ok":
        call.warn(f"the server's health is {shown(health)}")
    elif overall != "ok":
        call.warn(f"the health of a subsystem is {shown(overall)}")
    return "the server is running"
