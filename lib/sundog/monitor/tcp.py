"""Monitor type `tcp`: connects to a server, and optionally sends a line and checks the reply.

Without `expect`, a hung server goes unnoticed, because the kernel accepts connections on its behalf.
"""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold, shown
from sundog.monitor.parts.words import Certificate, Host, Pattern, Port

TITLE = "any TCP server"
EXAMPLE = "{type: tcp, port: 6379, say: PING, expect: PONG}"


class Params(NamedTuple):
    port: Annotated[Port, "the server's port"]
    host: Annotated[Host, "the server's address"] = Host("127.0.0.1")
    say: Annotated[Optional[Field], "a line to send first", "nothing"] = None
    expect: Annotated[
        Optional[Pattern], "text that the reply must contain; `*` matches anything", "a connection is enough"
    ] = None
    certificate: Annotated[Optional[Certificate], "use TLS, with this certificate check", "no TLS"] = None


def ask(p: Params, call: Call) -> str:
    with call.to(p.host, int(p.port)) as conn:
        if p.certificate is not None:
            conn.encrypt(p.certificate)
        if p.say is not None:
            conn.say(p.say)
        if p.expect is None:
            return "the server accepts connections"
        try:
            return f"the server sent {shown(conn.until(p.expect.fits))}"
        except NotServed as error:
            raise NotServed(f"{error.what}, without '{p.expect}'") from None
        except NotTold as error:
            if conn.rest():  # most servers keep the connection open after an unexpected reply
                error.what += f": it sent {shown(conn.rest())}, without '{p.expect}'"
            raise
