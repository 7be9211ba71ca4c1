"""imap: does a mailbox server greet, and let a user in? No mailbox is opened."""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.link.key import password_of
from sundog.monitor.parts.lines import Speech, asked, bye, greeted, login
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.words import Certificate, Host, Port, Secret, Tls

TITLE = "mailbox server (IMAP)"
EXAMPLE = "{type: imap, host: 10.0.0.100, tls: direct, user: monitor, password_file: /etc/sundog/mail-password}"


def ends(line: bytes, is_first: bool) -> bool:
    """The greeting, an end that nobody has asked for, or the reply to what was said, which bears its mark."""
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
    host: Annotated[Host, "on which address"] = Host("127.0.0.1")
    port: Annotated[Optional[Port], "where it listens", "143; 993 with `tls: direct`"] = None
    tls: Annotated[Optional[Tls], "speak TLS, from the beginning or after a greeting", "no TLS"] = None
    certificate: Annotated[Certificate, "`trusted`: warn of one that clients do not trust"] = Certificate("any")
    user: Annotated[Optional[Field], "who logs in", "nobody"] = None
    password_file: Annotated[Optional[Secret], "a file with the password, on each host", "no password"] = None


def ask(p: Params, call: Call) -> str:
    with greeted(call, IMAP, p) as talk:
        if p.user is None:
            asked(talk, IMAP, "a NOOP", b"a OK")
        else:
            password = password_of(p.password_file) if p.password_file else ""
            login(talk, IMAP, f"a LOGIN {quoted(p.user)} {quoted(password)}", b"a OK")
        bye(talk, IMAP)
    return f"it lets {p.user} in" if p.user else "it answers"


def quoted(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
