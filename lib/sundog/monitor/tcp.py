"""Monitor type `tcp`: connects to a server, and optionally sends a line and checks the reply.

Without `expect`, a hung server goes unnoticed, because the kernel accepts connections on its behalf.
"""

from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, Port, ServerHost, TextPattern
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, quote_output
from sundog.monitor.parts.connection import CheckContext
from sundog.unavailability import UnavailableCode

TITLE = "any TCP server"
EXAMPLE = "{type: tcp, port: 6379, say: PING, expect: PONG}"
#: Redis's replies to every client. A restart would begin the loading again, or lose the data that cannot be saved.
_REDIS_REFUSALS: dict[bytes, UnavailableCode] = {
    b"-LOADING ": "not-ready",
    b"-MASTERDOWN ": "not-ready",
    b"-CLUSTERDOWN ": "not-ready",
    b"-MISCONF ": "no-commit",
    b"-NOREPLICAS ": "no-commit",
    b"-OOM ": "no-space",
    b"-READONLY ": "read-only",
    b"-ERR max number of clients": "no-connection",
}


class Params(NamedTuple):
    port: Annotated[Port, "the server's port"]
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    say: Annotated[Field | None, "a line to send first", "nothing"] = None
    expect: Annotated[
        TextPattern | None, "text that the reply must contain; `*` matches anything", "a connection is enough"
    ] = None
    certificate: Annotated[CertificatePolicy | None, "use TLS, with this certificate check", "no TLS"] = None


def probe(p: Params, call: CheckContext) -> str:
    with call.to(p.host, int(p.port)) as conn:
        if p.certificate is not None:
            conn.encrypt(p.certificate)
        if p.say is not None:
            conn.say(p.say)
        if p.expect is None:
            return msg("the server accepts connections")
        is_expected = p.expect.fits
        try:
            reply = conn.until(lambda received: is_expected(received) or _classify_refusal(received) is not None)
        except CheckFailed as error:
            raise CheckFailed(msg("{what}, without '{expect}'", what=error.what, expect=p.expect)) from None
        except CheckInconclusive as error:
            if conn.rest():  # most servers keep the connection open after an unexpected reply
                error.what += ": " + msg(
                    "it sent {output}, without '{expect}'", output=quote_output(conn.rest()), expect=p.expect
                )
            raise
    summary = msg("the server sent {output}", output=quote_output(reply))
    if not is_expected(reply):
        raise CheckInconclusive(summary, tells=True, unavailable=_classify_refusal(reply))
    return summary


def _classify_refusal(reply: bytes) -> UnavailableCode | None:
    return next((code for start, code in _REDIS_REFUSALS.items() if reply.startswith(start)), None)
