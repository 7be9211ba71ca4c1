"""Monitor type `ldap`: binds to a directory server and searches for one entry (RFC 4511)."""

from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, PasswordFile, Port, ServerHost, TlsMode
from sundog.messages import msg
from sundog.monitor.parts import ber
from sundog.monitor.parts.check_errors import (
    CheckFailed,
    CheckInconclusive,
    TargetMissing,
    quote_output,
    wrong_protocol_error,
)
from sundog.monitor.parts.connection import CheckContext, ServerConnection
from sundog.net.key_files import read_password

TITLE = "directory (LDAP)"
EXAMPLE = "{type: ldap, host: 10.0.0.100, entry: 'dc=example,dc=com'}"
_BIND = 0x60
_BIND_RESPONSE = 0x61
_SEARCH = 0x63
_SEARCH_DONE = 0x65
_UNBIND = 0x42
_EXTENDED = 0x77
_EXTENDED_DONE = 0x78
_START_TLS = b"1.3.6.1.4.1.1466.20037"
#: Result codes of transient conditions, and of errors in the login or the monitor's configuration.
_BUSY = {3: msg("time limit exceeded"), 11: msg("administrative limit exceeded"), 51: msg("busy")}
_CONFIG_ERRORS = {
    32: msg("no such entry"),
    34: msg("invalid DN syntax"),
    48: msg("a password is required"),
    49: msg("wrong user or password"),
    50: msg("insufficient access rights"),
    8: msg("stronger authentication is required"),
    13: msg("TLS is required"),
    53: msg("unwilling to perform"),
    1: msg("operations error; a login may be required"),
    7: msg("authentication method not supported"),
    10: msg("referral to another server"),
    19: msg("constraint violation; the user may be locked"),
}
#: The server does not hold the entry. In reply to a bind, these codes mean that the user is wrong.
_MISSING = (32, 10)
_WANTS_TLS = (8, 13)
_SERVER_BUSY = 51  # the two limits may be those of the monitor's user


class Params(NamedTuple):
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port | None, "the server's port", "389; 636 with `tls: direct`"] = None
    tls: Annotated[TlsMode | None, "use TLS, from the start or through StartTLS", "no TLS"] = None
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")
    entry: Annotated[Field | None, "an entry that must exist", "the root DSE"] = None
    user: Annotated[Field | None, "the DN to bind as", "no login"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None


def probe(p: Params, call: CheckContext) -> str:
    with call.to(p.host, int(p.port or (636 if p.tls == "direct" else 389))) as conn:
        if p.tls == "starttls":
            request_tls(conn)
        if p.tls:
            conn.encrypt(p.certificate)
        password = read_password(p.password_file).encode() if p.password_file else b""
        require_success(
            conn,
            1,
            ber.encode(
                _BIND,
                ber.encode(ber.INTEGER, b"\3"),
                ber.encode(ber.OCTET_STRING, (p.user or "").encode()),
                ber.encode(0x80, password),
            ),
            _BIND_RESPONSE,
        )
        zero = ber.encode(ber.INTEGER, b"\0")
        require_success(
            conn,
            2,
            ber.encode(
                _SEARCH,
                ber.encode(ber.OCTET_STRING, (p.entry or "").encode()),
                ber.encode(ber.ENUMERATED, b"\0"),
                ber.encode(ber.ENUMERATED, b"\0"),
                zero,
                zero,
                ber.encode(0x01, b"\0"),
                ber.encode(0x87, b"objectClass"),
                ber.encode(ber.SEQUENCE, ber.encode(ber.OCTET_STRING, b"1.1")),
            ),
            _SEARCH_DONE,
        )
        conn.send(build_message(3, ber.encode(_UNBIND)))
    return msg("entry {entry} exists", entry=quote_output(p.entry)) if p.entry else msg("the server responds")


def request_tls(conn: ServerConnection) -> None:
    """Send StartTLS (RFC 4511, 4.14). A server that refuses it may still be healthy."""
    code, diagnostic = send_request(conn, 4, ber.encode(_EXTENDED, ber.encode(0x80, _START_TLS)), _EXTENDED_DONE)
    if code:
        raise CheckInconclusive(
            msg("the server refuses StartTLS with error {code}", code=code)
            + (msg(": {output}", output=quote_output(diagnostic)) if diagnostic else ""),
            msg("give the server a certificate, or remove tls"),
            tells=code not in _BUSY,
        )


def build_message(number: int, operation: bytes) -> bytes:
    return ber.encode(ber.SEQUENCE, ber.encode(ber.INTEGER, bytes((number,))), operation)


def send_request(conn: ServerConnection, number: int, operation: bytes, answer: int) -> tuple[int, str]:
    """Send a request and wait for its final response. Return the result code and the server's message."""
    conn.send(build_message(number, operation))
    while True:
        kind, parts = read_message(conn)
        if kind == answer:
            break
    return int.from_bytes(parts[0][1], "big"), parts[2][1].decode("utf-8", "replace")


def require_success(conn: ServerConnection, number: int, operation: bytes, answer: int) -> None:
    """Send a request. Raises `CheckFailed` or `CheckInconclusive` for any result but success."""
    code, diagnostic = send_request(conn, number, operation, answer)
    if code in _BUSY or code in _CONFIG_ERRORS:
        reason = (_BUSY.get(code) or _CONFIG_ERRORS[code]) + (
            msg(", {output}", output=quote_output(diagnostic)) if diagnostic else ""
        )
        if answer == _SEARCH_DONE and code in _MISSING:
            raise TargetMissing(
                msg("the server refuses: {reason}", reason=reason),
                msg("correct entry, or restore the directory's data"),
            )
        remedy = (
            msg("set tls to starttls or direct") if code in _WANTS_TLS else msg("correct entry, user and password_file")
        )
        raise CheckInconclusive(
            msg("the server refuses: {reason}", reason=reason),
            remedy,
            tells=code in _CONFIG_ERRORS,
            unavailable="not-ready" if code == _SERVER_BUSY else None,
        )
    if code:
        raise CheckFailed(
            msg("the server returns error {code}", code=code)
            + (msg(": {output}", output=quote_output(diagnostic)) if diagnostic else "")
        )


def read_message(conn: ServerConnection) -> tuple[int, list[tuple[int, bytes]]]:
    """Read the next message, and return its operation tag and its elements."""
    start = conn.exactly(2)
    if start[0] != ber.SEQUENCE:
        raise wrong_protocol_error(start + conn.rest(), "LDAP")
    start += conn.exactly(start[1] & 0x7F) if start[1] & 0x80 else b""
    try:
        _, (kind, content), *_rest = ber.iter_elements(conn.exactly(ber.parse_header(start)[1]))
        parts = list(ber.iter_elements(content))
        if kind in (_BIND_RESPONSE, _SEARCH_DONE, _EXTENDED_DONE) and len(parts) < 3:
            raise ValueError
    except (IndexError, ValueError):
        raise wrong_protocol_error(start, "LDAP") from None
    return kind, parts
