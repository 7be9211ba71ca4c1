"""smtp: does a mail server greet, and take mail? None is sent."""
from typing import Annotated, NamedTuple, Optional

from sundog.monitor.parts.lines import Speech, asked, bye, greeted, of_codes
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotTold, shown
from sundog.monitor.parts.words import Certificate, Host, Port, Tls

TITLE = "mail server (SMTP)"
EXAMPLE = "{type: smtp, host: 10.0.0.100, tls: starttls}"
SMTP = Speech("SMTP", (25, 465), greeting=(b"220",), no=(b"4", b"5"), busy=(b"4",), starttls=("STARTTLS", b"220"),
              bye="QUIT", ends=of_codes, hello="EHLO localhost")
#: A client's name that it does not like: RFC 5321, 4.3.2.
REFUSES = (b"501", b"504", b"55")


class Params(NamedTuple):
    host: Annotated[Host, "on which address"] = Host("127.0.0.1")
    port: Annotated[Optional[Port], "where it listens", "25; 465 with `tls: direct`"] = None
    tls: Annotated[Optional[Tls], "speak TLS, from the beginning or after a greeting", "no TLS"] = None
    certificate: Annotated[Certificate, "`trusted`: warn of one that clients do not trust"] = Certificate("any")


def ask(p: Params, call: Call) -> str:
    with greeted(call, SMTP, p) as talk:
        reply = asked(talk, SMTP, SMTP.hello, b"250", *REFUSES)
        bye(talk, SMTP)
    if reply.startswith(REFUSES):          # some take no client of that name from another address than their loopback
        raise NotTold(f"it refuses this host: {shown(reply)}", "have it take 'EHLO localhost' from here", tells=True)
    return f"it takes mail: {shown(reply)}"
