"""Monitor type `imap`: checks the server's greeting and a login. No mailbox is opened."""

from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, PasswordFile, Port, ServerHost, TlsMode
from sundog.messages import msg
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.line_protocols import LineProtocol, log_out, open_session, send_command, send_login
from sundog.net.key_files import read_password

TITLE = "mailbox server (IMAP)"
EXAMPLE = "{type: imap, tls: direct, user: monitor, password_file: /etc/sundog/mail-password}"


def is_last_line(line: bytes, is_first: bool) -> bool:
    """Return whether the line ends a reply: a greeting, an unsolicited BYE, or the tagged response to a command."""
    return line.startswith((b"* OK", b"* PREAUTH", b"* BYE", b"a ")) or not line.startswith((b"* ", b"+"))


IMAP = LineProtocol(
    "IMAP",
    (143, 993),
    greeting=(b"* OK", b"* PREAUTH"),
    no=(b"* BYE",),
    busy=(b"a NO [UNAVAILABLE]", b"* BYE [UNAVAILABLE]"),
    asides=(b"* OK",),
    starttls=("a STARTTLS", b"a OK"),
    bye="a LOGOUT",
    ends=is_last_line,
)


class Params(NamedTuple):
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port | None, "the server's port", "143; 993 with `tls: direct`"] = None
    tls: Annotated[TlsMode | None, "use TLS, from the start or after the greeting", "no TLS"] = None
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")
    user: Annotated[Field | None, "the user to log in as", "no login"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None


def probe(p: Params, call: CheckContext) -> str:
    with open_session(call, IMAP, p) as conn:
        if p.user is None:
            send_command(conn, IMAP, "a NOOP", b"a OK")
        else:
            password = read_password(p.password_file) if p.password_file else ""
            send_login(conn, IMAP, f"a LOGIN {quote_string(p.user)} {quote_string(password)}", b"a OK")
        log_out(conn, IMAP)
    return msg("login as {user} succeeded", user=p.user) if p.user else msg("the server responds")


def quote_string(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
