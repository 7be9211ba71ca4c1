"""tcp: does a server take a connection, and say what it should?

Without `expect` a server that hangs is not noticed: the system takes connections in its place.
"""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold, shown
from sundog.monitor.parts.words import Certificate, Host, Pattern, Port

TITLE = "any server on TCP"
EXAMPLE = "{type: tcp, port: 6379, say: PING, expect: PONG}"


class Params(NamedTuple):
    port: Annotated[Port, "where it listens"]
    host: Annotated[Host, "on which address"] = Host("127.0.0.1")
    say: Annotated[Optional[Field], "a line that is said first", "nothing"] = None
    expect: Annotated[Optional[Pattern], "what it has to answer; `*` is anything", "a connection is enough"] = None
    certificate: Annotated[Optional[Certificate], "speak TLS, and accept this one", "no TLS"] = None


def ask(p: Params, call: Call) -> str:
    with call.to(p.host, int(p.port)) as talk:
        if p.certificate is not None:
            talk.encrypt(p.certificate)
        if p.say is not None:
            talk.say(p.say)
        if p.expect is None:
            return "it takes connections"
        try:
            return f"it says {shown(talk.until(p.expect.fits))}"
        except NotServed as error:
            raise NotServed(f"{error.what}, without '{p.expect}'") from None
        except NotTold as error:
            if talk.rest():  # most servers keep the connection open after another answer
                error.what += f": it says {shown(talk.rest())}, without '{p.expect}'"
            raise
