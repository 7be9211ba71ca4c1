"""Monitor type `tomcat`: checks the state of applications in the list of Tomcat's manager."""

from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, PasswordFile, Url
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, TargetMissing, quote_output
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.http_client import get_status_page

TITLE = "application server (Tomcat)"
EXAMPLE = "{type: tomcat, user: monitor, password_file: /etc/sundog/app-password, application: /shop}"
_MANAGERS = {"/manager", "/host-manager"}
REMEDY = msg("deploy the manager application, and give the user the role manager-script")


class Params(NamedTuple):
    url: Annotated[Url, "the server"] = Url("http://127.0.0.1:8080")
    user: Annotated[Field | None, "a user with the role `manager-script`", "no login"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    application: Annotated[Field | None, "a context path that must be running", "a stopped one is a warning"] = None
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")


def probe(p: Params, call: CheckContext) -> str:
    page = get_status_page(call, p, "/manager/text/list", REMEDY)
    if page.status != 200:
        raise CheckFailed(msg("the server returns {status_text}", status_text=page.status_text))
    if not page.body.startswith(b"OK"):
        raise page.unexpected("Tomcat")
    # A line is path:state:sessions:name. A path has a line for each deployed version.
    rows = [line.split(":") for line in page.body.decode("utf-8", "replace").splitlines()[1:] if ":" in line]
    running = {row[0] for row in rows if row[1] == "running"}
    stopped = {row[0] for row in rows} - running
    if p.application is None:
        for path in sorted(stopped)[:5]:
            call.warn(msg("application {path} is stopped", path=quote_output(path)))
        if stopped - _MANAGERS and running <= _MANAGERS:
            call.report_unavailable("not-ready", msg("all applications are stopped"))
        return msg("applications running: {count}", count=len(running))
    path = "/" + p.application.strip("/")
    if path in stopped:
        raise CheckFailed(msg("application {path} is stopped", path=path))
    if path not in running:
        raise TargetMissing(
            msg("the server has no application {path}", path=path), msg("deploy it, or correct application")
        )
    return msg("application {path} is running", path=path)
