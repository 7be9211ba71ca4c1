"""Monitor type `weblogic`: reads a server's state and health from its REST interface (12.2.1 and later)."""

from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, PasswordFile, Url
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, quote_output
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.http_client import get_status_page

TITLE = "application server (WebLogic)"
EXAMPLE = "{type: weblogic, user: monitor, password_file: /etc/sundog/app-password}"
PATH = "/management/weblogic/latest/serverRuntime?links=none&fields=state,healthState,overallHealthState"
REMEDY = msg("enable RESTful Management Services, and put the user in the group Monitors")


class Params(NamedTuple):
    url: Annotated[Url, "the server"] = Url("http://127.0.0.1:7001")
    user: Annotated[Field | None, "a user in the group Monitors", "no login"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")


def probe(p: Params, call: CheckContext) -> str:
    page = get_status_page(call, p, PATH, REMEDY)
    if page.status == 503:
        raise CheckInconclusive(
            msg("the server is starting or overloaded: {status_text}", status_text=page.status_text),
            unavailable="not-ready",
        )
    if page.status != 200:
        raise CheckFailed(msg("the server returns {status_text}", status_text=page.status_text))
    runtime = page.json()
    try:
        state = runtime["state"].upper()
        health = runtime["healthState"]["state"].lower()
        # Stuck threads and failed data sources show only in the overall health.
        overall = (runtime.get("overallHealthState") or runtime["healthState"])["state"].lower()
    except (TypeError, KeyError, AttributeError):
        raise page.unexpected("WebLogic") from None
    if state.startswith("FAILED") or health == "failed":
        raise CheckFailed(
            msg(
                "the server's state is {state}, its health {health}",
                state=quote_output(state),
                health=quote_output(health),
            )
        )
    if state != "RUNNING":
        # A server stays in these two states until an operator acts.
        raise CheckInconclusive(
            msg("the server's state is {state}", state=quote_output(state)),
            msg("resume it"),
            tells=state in ("ADMIN", "STANDBY"),
            unavailable="not-ready",
        )
    if health != "ok":
        call.warn(msg("the server's health is {health}", health=quote_output(health)))
    elif overall != "ok":
        call.warn(msg("the health of a subsystem is {health}", health=quote_output(overall)))
    return msg("the server is running")
