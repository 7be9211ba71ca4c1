"""Monitor type `smtp`: checks that a mail server greets and accepts a sender. No mail is sent."""

import re
from contextlib import suppress
from typing import Annotated, NamedTuple

from sundog.config.monitor_fields import CertificatePolicy, Port, ServerHost, TlsMode
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, quote_output
from sundog.monitor.parts.connection import CheckContext, ServerConnection
from sundog.monitor.parts.line_protocols import LineProtocol, is_last_coded_line, log_out, open_session, send_command

TITLE = "mail server (SMTP)"
EXAMPLE = "{type: smtp, host: 10.0.0.100, tls: starttls}"
SMTP = LineProtocol(
    "SMTP",
    (25, 465),
    greeting=(b"220",),
    no=(b"4", b"5"),
    busy=(b"4",),
    starttls=("STARTTLS", b"220"),
    bye="QUIT",
    ends=is_last_coded_line,
    hello="EHLO localhost",
)
#: Replies that reject the client's name (RFC 5321, 4.3.2).
HELLO_REFUSALS = (b"501", b"504", b"55")
#: The mail system is full or accepts no messages (RFC 3463, 3.4), or the host accepts no mail at all (RFC 7504).
_SYSTEM_REFUSAL = re.compile(rb"[45]\d\d [45]\.3\.[12]\b|521 (?!5\.7\.)")
_NO_SPACE = re.compile(rb"452|\d+ [45]\.3\.1\b")


class Params(NamedTuple):
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port | None, "the server's port", "25; 465 with `tls: direct`"] = None
    tls: Annotated[TlsMode | None, "use TLS, from the start or after the greeting", "no TLS"] = None
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")


def probe(p: Params, call: CheckContext) -> str:
    with open_session(call, SMTP, p) as conn:
        hello = send_command(conn, SMTP, SMTP.hello, b"250", *HELLO_REFUSALS)
        sender = b"" if hello.startswith(HELLO_REFUSALS) else offer_sender(conn)
        log_out(conn, SMTP)
    if hello.startswith(HELLO_REFUSALS):  # some servers accept that name only from loopback
        raise CheckInconclusive(
            msg("the server refuses this host: {output}", output=quote_output(hello)),
            msg("configure it to accept 'EHLO localhost' from this host"),
            tells=True,
        )
    if sender.startswith(b"2"):
        return msg("the server accepts mail: {output}", output=quote_output(hello))
    if _SYSTEM_REFUSAL.match(sender) or sender.startswith(b"4") and not is_policy_refusal(sender):
        # A restart would not fix a full queue or a filter that is down.
        raise CheckInconclusive(
            msg("the server accepts no mail: {output}", output=quote_output(sender)),
            msg("check the space for its queue, and its log"),
            tells=True,
            unavailable="no-space" if _NO_SPACE.match(sender) else "not-ready",
        )
    return msg("the server responds, but accepts no mail from the monitor: {output}", output=quote_output(sender))


def offer_sender(conn: ServerConnection) -> bytes:
    """Start a mail with the null sender, cancel it, and return the reply. Only this step reveals a full queue."""
    try:
        reply = send_command(conn, SMTP, "MAIL FROM:<>", b"")
    except CheckFailed as error:  # some servers drop a client that has not logged in
        raise CheckInconclusive(
            msg("the server sent its greeting, but after MAIL FROM {what}", what=error.what),
            msg("see its log"),
            tells=True,
        ) from None
    if reply.startswith(b"2"):
        with suppress(CheckFailed):
            send_command(conn, SMTP, "RSET", b"")
    return reply


def is_policy_refusal(reply: bytes) -> bool:
    """Return whether a temporary refusal applies only to this client: greylisting, a rate limit or a demand for TLS."""
    return reply.startswith((b"450", b"454")) or reply[4:8] == b"4.7."
