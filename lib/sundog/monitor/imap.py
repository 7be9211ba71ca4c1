"""Monitor type `imap`: checks the server's greeting and a login. No mailbox is opened."""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.link.key import read_password
from sundog.monitor.parts.lines import Speech, asked, bye, greeted, login
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.words import Certificate, Host, Port, Secret, Tls

TITLE = "mailbox server (IMAP)"
EXAMPLE = "{type: imap, host: 10.0.0.100, tls: direct, user: monitor, password_file: /etc/sundog/mail-password}"


def ends(line: bytes, is_first: bool) -> bool:
    """Return whether the line ends a reply: a greeting, an unsolicited BYE, or the tagged response to a command."""
    return line.startswith((b"* OK", b"* PREAUTH", b"* BYE", b"a ")) or not line.startswith((b"* ", b"+"))


IMAP = Speech(
    "IMAP",
    (143, 993),
    greeting=(b"* OK", b"* PREAUTH"),
    no=(b"* BYE",),
    busy=(b"a NO [UNAVAILABLE]", b"* BYE [UNAVAILABLE]"),
    asides=(b"* OK",),
    starttls=("a STARTTLS", b"a OK"),
    bye="a LOGOUT",
    ends=ends,
)


class Params(NamedTuple):
    host: Annotated[Host, "the server's address"] = Host("127.0.0.1")
    port: Annotated[Optional[Port], "the server's port", "143; 993 with `tls: direct`"] = None
    tls: Annotated[Optional[Tls], "use TLS, from the start or after the greeting", "no TLS"] = None
    certificate: Annotated[Certificate, "`trusted`: warn if clients would not trust the certificate"] = Certificate(
        "any"
    )
    user: Annotated[Optional[Field], "the user to log in as", "no login"] = None
    password_file: Annotated[Optional[Secret], "the password file, on each node", "no password"] = None


def ask(p: Params, call: Call) -> str:
    with greeted(call, IMAP, p) as conn:
        if p.user is None:
            asked(conn, IMAP, "a NOOP", b"a OK")
        else:
            password = read_password(p.password_file) if p.password_file else ""
            login(conn, IMAP, f"a LOGIN {quoted(p.user)} {quoted(password)}", b"a OK")
        bye(conn, IMAP)
    return f"login as {p.user} succeeded" if p.user else "the server responds"


def quoted(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
