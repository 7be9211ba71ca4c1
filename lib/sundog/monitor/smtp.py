"""Monitor type `smtp`: checks that a mail server greets and accepts a sender. No mail is sent."""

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
#: Replies that reject the client's name (RFC 5321, 4.3.2).
REFUSES = (b"501", b"504", b"55")


class Params(NamedTuple):
    host: Annotated[Host, "the server's address"] = Host("127.0.0.1")
    port: Annotated[Optional[Port], "the server's port", "25; 465 with `tls: direct`"] = None
    tls: Annotated[Optional[Tls], "use TLS, from the start or after the greeting", "no TLS"] = None
    certificate: Annotated[Certificate, "`trusted`: warn if clients would not trust the certificate"] = Certificate(
        "any"
    )


def ask(p: Params, call: Call) -> str:
    with greeted(call, SMTP, p) as conn:
        hello = asked(conn, SMTP, SMTP.hello, b"250", *REFUSES)
        sender = b"" if hello.startswith(REFUSES) else offer_sender(conn)
        bye(conn, SMTP)
    if hello.startswith(REFUSES):  # some servers accept that name only from loopback
        raise NotTold(
            f"the server refuses this host: {shown(hello)}",
            "configure it to accept 'EHLO localhost' from this host",
            tells=True,
        )
    if sender.startswith(b"2"):
        return f"the server accepts mail: {shown(hello)}"
    if sender.startswith(b"4") and not is_policy(sender):
        # A restart would not fix a full queue or a filter that is down.
        raise NotTold(
            f"the server accepts no mail: {shown(sender)}", "check the space for its queue, and its log", tells=True
        )
    return f"the server responds, but accepts no mail from the monitor: {shown(sender)}"


def offer_sender(conn: Talk) -> bytes:
    """Start a mail with the null sender, cancel it, and return the reply. Only this step reveals a full queue."""
    try:
        reply = asked(conn, SMTP, "MAIL FROM:<>", b"")
    except NotServed as error:  # some servers drop a client that has not logged in
        raise NotTold(
            f"the server sent its greeting, but after MAIL FROM {error.what}", "see its log", tells=True
        ) from None
    if reply.startswith(b"2"):
        with suppress(NotServed):
            asked(conn, SMTP, "RSET", b"")
    return reply


def is_policy(reply: bytes) -> bool:
    """Return whether a temporary refusal applies only to this client: greylisting, a rate limit or a demand for TLS."""
    return reply.startswith((b"450", b"454")) or reply[4:8] == b"4.7."
