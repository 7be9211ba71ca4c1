"""A client for line-based protocols (FTP, IMAP, POP3, SMTP), in which a server greets and replies to each command.

A small table, `LineProtocol`, describes each protocol.
"""

import re
from collections.abc import Callable
from typing import Any, NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, quote_output, wrong_protocol_error
from sundog.monitor.parts.connection import CheckContext, ServerConnection
from sundog.unavailability import UnavailableCode

Prefixes = tuple[bytes, ...]
#: A refusal of one client: a locked mailbox, a policy (RFC 3463), or a limit for each address or user.
_OF_ONE_CLIENT = re.compile(rb"(?i)\[IN-USE\]|^45[04]|^4...4\.7\.|(connections|clients).* from ")


class LineProtocol(NamedTuple):
    """The commands and replies of one protocol. Replies are classified by their prefix."""

    name: str
    ports: tuple[int, int]  # the default ports: plain, and direct TLS
    greeting: Prefixes
    no: Prefixes  # negative replies that still belong to this protocol
    busy: Prefixes  # negative replies that are transient
    starttls: tuple[str, bytes]  # the command that starts TLS, and its positive reply
    bye: str
    ends: Callable[[bytes, bool], bool] = lambda line, is_first: True  # whether a line is the last of its reply
    asides: Prefixes = ()  # lines that are valid as a greeting, but not as the reply to a command
    hello: str = ""  # a command to send before STARTTLS


def is_last_coded_line(line: bytes, is_first: bool) -> bool:
    """Return whether the line ends an SMTP or FTP reply, such as "250-first", "250-second", "250 last".

    FTP allows any text on the lines in between (RFC 959, 4.2).
    """
    if len(line) >= 3 and line[:3].isdigit() and line[3:4] in (b"", b" ", b"-"):
        return line[3:4] != b"-"
    return is_first


def open_session(call: CheckContext, protocol: LineProtocol, params: Any) -> ServerConnection:
    """Connect to the configured server, read its greeting, start TLS if configured, and return the connection."""
    conn = call.to(params.host, int(params.port or protocol.ports[params.tls == "direct"]))
    try:
        if params.tls == "direct":
            conn.encrypt(params.certificate)
        _read_greeting(conn, protocol)
        if params.tls == "starttls":
            if protocol.hello:
                _read_reply(conn, protocol, protocol.hello)
            command, accepted = protocol.starttls
            reply = _read_reply(conn, protocol, command)
            if not reply.startswith(accepted):
                raise CheckInconclusive(
                    msg("the server refuses to start TLS: {output}", output=quote_output(reply)),
                    msg("check its TLS configuration"),
                    tells=True,
                )
            conn.encrypt(params.certificate)
        return conn
    except BaseException:
        conn.close()
        raise


def _read_greeting(conn: ServerConnection, protocol: LineProtocol) -> None:
    reply = _read_reply(conn, protocol)
    if not reply.startswith((*protocol.greeting, *protocol.no)):
        raise wrong_protocol_error(reply, protocol.name)
    _require_reply(reply, protocol, protocol.greeting)


def send_command(conn: ServerConnection, protocol: LineProtocol, command: str, *good: bytes) -> bytes:
    """Send a command and return the reply, which must have one of the given prefixes.

    Raises `CheckInconclusive` for a transient refusal, and `CheckFailed` for any other reply.
    """
    reply = _read_reply(conn, protocol, command)
    _require_reply(reply, protocol, good)
    return reply


def send_login(conn: ServerConnection, protocol: LineProtocol, command: str, *accepted: bytes) -> bytes:
    """Send one step of a login and return the reply.

    Raises `CheckInconclusive`, because a server that refuses a login is alive.
    """
    reply = _read_reply(conn, protocol, command)
    if not reply.startswith(accepted):
        raise CheckInconclusive(
            msg("the server refuses the login: {output}", output=quote_output(reply)),
            msg("correct user and password_file"),
            tells=not reply.startswith(protocol.busy),
            unavailable=_classify_refusal(reply, protocol),
        )
    return reply


def log_out(conn: ServerConnection, protocol: LineProtocol) -> None:
    """End the session properly, so that the server does not log a broken connection."""
    try:
        _read_reply(conn, protocol, protocol.bye)
    except SundogError:
        pass  # the check has already succeeded


def _classify_refusal(reply: bytes, protocol: LineProtocol) -> UnavailableCode | None:
    """Return "not-ready" if every client would get this reply."""
    return "not-ready" if reply.startswith(protocol.busy) and not _OF_ONE_CLIENT.search(reply) else None


def _require_reply(reply: bytes, protocol: LineProtocol, accepted: Prefixes) -> None:
    if reply.startswith(accepted):
        return
    if reply.startswith(protocol.busy):
        raise CheckInconclusive(
            msg("the server is busy: {output}", output=quote_output(reply)),
            unavailable=_classify_refusal(reply, protocol),
        )
    raise CheckFailed(msg("the server returns {output}", output=quote_output(reply)))


def _read_reply(conn: ServerConnection, protocol: LineProtocol, command: str = "") -> bytes:
    """Send the command, if there is one, and return the last line of the reply."""
    if command:
        conn.say(command)
    for number in range(1000):
        line = conn.line(protocol.name)
        if protocol.ends(line, number == 0) and not (command and line.startswith(protocol.asides)):
            return line
    raise CheckInconclusive(msg("{where} sent 1000 lines without ending its reply", where=conn.where), tells=True)
