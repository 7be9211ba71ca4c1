"""Monitor type `wildfly`: checks a server and a deployment through the management interface of WildFly or JBoss EAP."""

from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, PasswordFile, Url
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, TargetMissing
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.http_client import get_status_page

TITLE = "application server (WildFly, JBoss EAP)"
EXAMPLE = "{type: wildfly, user: monitor, password_file: /etc/sundog/app-password, application: shop.war}"
REMEDY = msg("use the management port of a standalone server, as a user from add-user.sh")
#: A booting server fails every operation with this code. The second code is that of JBoss EAP 6.
BOOTING = (b"WFLYCTL0379", b"JBAS013493")
#: The corresponding codes for a management resource that does not exist.
ABSENT = (b"WFLYCTL0216", b"JBAS014807")


class Params(NamedTuple):
    url: Annotated[Url, "the management interface"] = Url("http://127.0.0.1:9990")
    user: Annotated[Field | None, "a management user", "no login"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    application: Annotated[Field | None, "a deployment that must be running", "the server is enough"] = None
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")


def probe(p: Params, call: CheckContext) -> str:
    page = get_status_page(call, p, "/management?operation=attribute&name=server-state", REMEDY, basic=False)
    state = page.json()
    if page.status == 503 or state in ("starting", "stopping") or any(code in page.body for code in BOOTING):
        raise CheckInconclusive(msg("the server is starting or stopping"), unavailable="not-ready")
    if state in ("reload-required", "restart-required"):
        call.warn(msg("the server's state is {state}", state=state))
    elif state != "running":
        raise page.unexpected("WildFly")
    summary = msg("the server is running") if p.application is None else check_deployment(p, call, p.application)
    if _is_suspended(p, call):
        call.report_unavailable("not-ready", msg("the server is suspended, and refuses requests; resume it"))
    return summary


def _is_suspended(params: Params, call: CheckContext) -> bool:
    """A suspended server is still "running". Releases before WildFly 9 lack this attribute."""
    try:
        page = get_status_page(call, params, "/management?operation=attribute&name=suspend-state", REMEDY, basic=False)
    except (CheckFailed, CheckInconclusive):  # the server has just answered
        return False
    return page.json() in ("SUSPENDING", "SUSPENDED")


def check_deployment(params: Params, call: CheckContext, name: str) -> str:
    from urllib.parse import quote

    path = f"/management/deployment/{quote(name, safe='')}?operation=attribute&name=status"
    remedy = msg("deploy it, or correct application")
    page = get_status_page(call, params, path, remedy, basic=False)
    if any(code in page.body for code in ABSENT):
        raise TargetMissing(msg("the server has no deployment {name}", name=name), remedy)
    status = page.json()
    if status in ("FAILED", "STOPPED"):
        raise CheckFailed(msg("deployment {name} is {status}", name=name, status=status))
    if status != "OK":
        raise CheckInconclusive(
            msg(
                "the server reports no status for deployment {name}: {status_text}",
                name=name,
                status_text=page.status_text,
            ),
            remedy,
            tells=True,
        )
    return msg("deployment {name} is running", name=name)
