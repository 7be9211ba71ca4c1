"""ldap: does a directory let a user in, and find an entry? (RFC 4511)"""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.link.key import password_of
from sundog.monitor.parts import ber
from sundog.monitor.parts.talk import Call, Talk
from sundog.monitor.parts.verdicts import Missing, NotServed, NotTold, foreign, shown
from sundog.monitor.parts.words import Certificate, Host, Port, Secret, Tls

TITLE = "directory (LDAP)"
EXAMPLE = "{type: ldap, host: 10.0.0.100, entry: 'dc=example,dc=com'}"
NEWER_KEYS = ("tls: starttls",)
_BIND = 0x60
_BOUND = 0x61
_SEARCH = 0x63
_FOUND = 0x65
_UNBIND = 0x42
_EXTENDED = 0x77
_EXTENDED_DONE = 0x78
_START_TLS = b"1.3.6.1.4.1.1466.20037"
#: Result codes: what may pass; what a login or the configuration is to blame for.
_BUSY = {3: "no time", 11: "too much", 51: "busy"}
_OURS = {
    32: "no such entry",
    34: "no name of an entry",
    48: "no login without a password",
    49: "wrong user or password",
    50: "no right to read it",
    8: "a stronger login is wanted",
    13: "TLS is wanted",
    53: "unwilling",
    1: "a login is wanted first, perhaps",
    7: "no login of this kind",
    10: "another server has it",
    19: "the user is locked, perhaps",
}
#: The server does not hold the entry. As the result of a bind these mean a wrong user.
_MISSING = (32, 10)
_WANTS_TLS = (8, 13)


class Params(NamedTuple):
    host: Annotated[Host, "on which address"] = Host("127.0.0.1")
    port: Annotated[Optional[Port], "where it listens", "389; 636 with `tls: direct`"] = None
    tls: Annotated[Optional[Tls], "speak TLS, from the beginning or by StartTLS", "no TLS"] = None
    certificate: Annotated[Certificate, "`trusted`: warn of one that clients do not trust"] = Certificate("any")
    entry: Annotated[Optional[Field], "an entry that has to be there", "what the server says of itself"] = None
    user: Annotated[Optional[Field], "the name of the entry that logs in", "nobody"] = None
    password_file: Annotated[Optional[Secret], "a file with the password, on each host", "no password"] = None


def ask(p: Params, call: Call) -> str:
    with call.to(p.host, int(p.port or (636 if p.tls == "direct" else 389))) as talk:
        if p.tls == "starttls":
            request_tls(talk)
        if p.tls:
            talk.encrypt(p.certificate)
        password = password_of(p.password_file).encode() if p.password_file else b""
        told(
            talk,
            1,
            ber.value(
                _BIND,
                ber.value(ber.INTEGER, b"\3"),
                ber.value(ber.TEXT, (p.user or "").encode()),
                ber.value(0x80, password),
            ),
            _BOUND,
        )
        nothing = ber.value(ber.INTEGER, b"\0")
        told(
            talk,
            2,
            ber.value(
                _SEARCH,
                ber.value(ber.TEXT, (p.entry or "").encode()),
                ber.value(ber.ENUMERATED, b"\0"),
                ber.value(ber.ENUMERATED, b"\0"),
                nothing,
                nothing,
                ber.value(0x01, b"\0"),
                ber.value(0x87, b"objectClass"),
                ber.value(ber.SEQUENCE, ber.value(ber.TEXT, b"1.1")),
            ),
            _FOUND,
        )
        talk.send(message(3, ber.value(_UNBIND)))
    return f"it has {shown(p.entry)}" if p.entry else "it answers"


def request_tls(talk: Talk) -> None:
    """Send StartTLS (RFC 4511, 4.14). A server that refuses it may serve all the same."""
    code, said = result_of(talk, 4, ber.value(_EXTENDED, ber.value(0x80, _START_TLS)), _EXTENDED_DONE)
    if code:
        raise NotTold(
            f"it refuses StartTLS with error {code}" + (f": {shown(said)}" if said else ""),
            "give the server a certificate, or leave out tls",
            tells=code not in _BUSY,
        )


def message(number: int, operation: bytes) -> bytes:
    return ber.value(ber.SEQUENCE, ber.value(ber.INTEGER, bytes((number,))), operation)


def result_of(talk: Talk, number: int, operation: bytes, answer: int) -> tuple[int, str]:
    """Send a request, and wait for the end of its answer. Return the result code and the server's message."""
    talk.send(message(number, operation))
    while True:
        kind, parts = received(talk)
        if kind == answer:
            break
    return int.from_bytes(parts[0][1], "big"), parts[2][1].decode("utf-8", "replace")


def told(talk: Talk, number: int, operation: bytes, answer: int) -> None:
    """As `result_of`. Raises NotServed or NotTold for any result but success."""
    code, said = result_of(talk, number, operation, answer)
    if code in _BUSY or code in _OURS:
        why = (_BUSY.get(code) or _OURS[code]) + (f", {shown(said)}" if said else "")
        if answer == _FOUND and code in _MISSING:
            raise Missing(f"it refuses: {why}", "correct entry, or restore the directory's data")
        remedy = "set tls to starttls or direct" if code in _WANTS_TLS else "correct entry, user and password_file"
        raise NotTold(f"it refuses: {why}", remedy, tells=code in _OURS)
    if code:
        raise NotServed(f"it answers error {code}" + (f": {shown(said)}" if said else ""))


def received(talk: Talk) -> tuple[int, list[tuple[int, bytes]]]:
    """The next message: its kind, and what is in it."""
    start = talk.exactly(2)
    if start[0] != ber.SEQUENCE:
        raise foreign(start + talk.rest(), "LDAP")
    start += talk.exactly(start[1] & 0x7F) if start[1] & 0x80 else b""
    try:
        _, (kind, inside), *_rest = ber.parts(talk.exactly(ber.head_of(start)[1]))
        parts = list(ber.parts(inside))
        if kind in (_BOUND, _FOUND, _EXTENDED_DONE) and len(parts) < 3:
            raise ValueError
    except (IndexError, ValueError):
        raise foreign(start, "LDAP") from None
    return kind, parts
