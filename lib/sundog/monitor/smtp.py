"""smtp: does a mail server greet, and take mail? None is sent."""

from contextlib import suppress
from typing import Annotated, NamedTuple, Optional

from sundog.monitor.parts.lines import Speech, asked, bye, greeted, of_codes
from sundog.monitor.parts.talk import Call, Talk
from sundog.monitor.parts.verdicts import NotServed, NotTold, shown
from sundog.monitor.parts.words import Certificate, Host, Port, Tls

TITLE = "mail server (SMTP)"
EXAMPLE = "{type: smtp, host: 10.0.0.100, tls: starttls}"
SMTP = Speech(
    "SMTP",
    (25, 465),
    greeting=(b"220",),
    no=(b"4", b"5"),
    busy=(b"4",),
    starttls=("STARTTLS", b"220"),
    bye="QUIT",
    ends=of_codes,
    hello="EHLO localhost",
)
#: A client's name that it does not like: RFC 5321, 4.3.2.
REFUSES = (b"501", b"504", b"55")


class Params(NamedTuple):
    host: Annotated[Host, "on which address"] = Host("127.0.0.1")
    port: Annotated[Optional[Port], "where it listens", "25; 465 with `tls: direct`"] = None
    tls: Annotated[Optional[Tls], "speak TLS, from the beginning or after a greeting", "no TLS"] = None
    certificate: Annotated[Certificate, "`trusted`: warn of one that clients do not trust"] = Certificate("any")


def ask(p: Params, call: Call) -> str:
    with greeted(call, SMTP, p) as talk:
        hello = asked(talk, SMTP, SMTP.hello, b"250", *REFUSES)
        sender = b"" if hello.startswith(REFUSES) else offer_sender(talk)
        bye(talk, SMTP)
    if hello.startswith(REFUSES):  # some take no client of that name from another address than their loopback
        raise NotTold(f"it refuses this host: {shown(hello)}", "have it take 'EHLO localhost' from here", tells=True)
    if sender.startswith(b"2"):
        return f"it takes mail: {shown(hello)}"
    if sender.startswith(b"4") and not is_policy(sender):
        # A queue that is full, or a filter that is down, would be so after a restart too.
        raise NotTold(f"it takes no mail: {shown(sender)}", "check the space for its queue, and its log", tells=True)
    return f"it greets, but takes no mail from the monitor: {shown(sender)}"


def offer_sender(talk: Talk) -> bytes:
    """Begin a mail with the null sender, and call it off. Return the reply: only this shows a full queue."""
    try:
        reply = asked(talk, SMTP, "MAIL FROM:<>", b"")
    except NotServed as error:  # some servers drop a client that has not logged in
        raise NotTold(f"it greets, but after MAIL FROM {error.what}", "see its log", tells=True) from None
    if reply.startswith(b"2"):
        with suppress(NotServed):
            asked(talk, SMTP, "RSET", b"")
    return reply


def is_policy(reply: bytes) -> bool:
    """Is a temporary refusal meant for this client alone: greylisting, a rate limit, a demand for TLS?"""
    return reply.startswith((b"450", b"454")) or reply[4:8] == b"4.7."
