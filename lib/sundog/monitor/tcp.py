"""Monitor type `tcp`: connects to a server, and optionally sends a line and checks the reply.

Without `expect`, a hung server goes unnoticed, because the kernel accepts connections on its behalf.
"""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, Port, ServerHost, TextPattern
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, quote_output
from sundog.monitor.parts.connection import CheckContext

TITLE = "any TCP server"
EXAMPLE = "{type: tcp, port: 6379, say: PING, expect: PONG}"


class Params(NamedTuple):
    port: Annotated[Port, "the server's port"]
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    say: Annotated[Optional[Field], "a line to send first", "nothing"] = None
    expect: Annotated[
        Optional[TextPattern], "text that the reply must contain; `*` matches anything", "a connection is enough"
    ] = None
    certificate: Annotated[Optional[CertificatePolicy], "use TLS, with this certificate check", "no TLS"] = None


def ask(p: Params, call: CheckContext) -> str:
    with call.to(p.host, int(p.port)) as conn:
        if p.certificate is not None:
            conn.encrypt(p.certificate)
        if p.say is not None:
            conn.say(p.say)
        if p.expect is None:
            return msg("the server accepts connections")
        try:
            return msg("the server sent {output}", output=quote_output(conn.until(p.expect.fits)))
        except CheckFailed as error:
            raise CheckFailed(msg("{what}, without '{expect}'", what=error.what, expect=p.expect)) from None
        except CheckInconclusive as error:
            if conn.rest():  # most servers keep the connection open after an unexpected reply
                error.what += ": " + msg(
                    "it sent {output}, without '{expect}'", output=quote_output(conn.rest()), expect=p.expect
                )
            raise
