"""A client for line-based protocols (FTP, IMAP, POP3, SMTP), in which a server greets and replies to each command.

A small table, `Speech`, describes each protocol.
"""

from typing import Any, Callable, NamedTuple

from sundog.errors import SundogError
from sundog.monitor.parts.talk import Call, Talk
from sundog.monitor.parts.verdicts import NotServed, NotTold, foreign, shown

Beginnings = tuple[bytes, ...]


class Speech(NamedTuple):
    """The commands and replies of one protocol. Replies are classified by their prefix."""

    name: str
    ports: tuple[int, int]  # the default ports: plain, and direct TLS
    greeting: Beginnings
    no: Beginnings  # negative replies that still belong to this protocol
    busy: Beginnings  # negative replies that are transient
    starttls: tuple[str, bytes]  # the command that starts TLS, and its positive reply
    bye: str
    ends: Callable[[bytes, bool], bool] = lambda line, is_first: True  # whether a line is the last of its reply
    asides: Beginnings = ()  # lines that are valid as a greeting, but not as the reply to a command
    hello: str = ""  # a command to send before STARTTLS


def of_codes(line: bytes, is_first: bool) -> bool:
    """Return whether the line ends an SMTP or FTP reply, such as "250-first", "250-second", "250 last".

    FTP allows any text on the lines in between (RFC 959, 4.2).
    """
    if len(line) >= 3 and line[:3].isdigit() and line[3:4] in (b"", b" ", b"-"):
        return line[3:4] != b"-"
    return is_first


def greeted(call: Call, protocol: Speech, params: Any) -> Talk:
    """Connect to the configured server, read its greeting, start TLS if configured, and return the connection."""
    conn = call.to(params.host, int(params.port or protocol.ports[params.tls == "direct"]))
    try:
        if params.tls == "direct":
            conn.encrypt(params.certificate)
        _greeting(conn, protocol)
        if params.tls == "starttls":
            if protocol.hello:
                _reply(conn, protocol, protocol.hello)
            command, accepted = protocol.starttls
            reply = _reply(conn, protocol, command)
            if not reply.startswith(accepted):
                raise NotTold(
                    f"the server refuses to start TLS: {shown(reply)}", "check its TLS configuration", tells=True
                )
            conn.encrypt(params.certificate)
        return conn
    except BaseException:
        conn.close()
        raise


def _greeting(conn: Talk, protocol: Speech) -> None:
    reply = _reply(conn, protocol)
    if not reply.startswith((*protocol.greeting, *protocol.no)):
        raise foreign(reply, protocol.name)
    _must_be(reply, protocol, protocol.greeting)


def asked(conn: Talk, protocol: Speech, command: str, *good: bytes) -> bytes:
    """Send a command and return the reply, which must have one of the given prefixes.

    Raises `NotTold` for a transient refusal, and `NotServed` for any other reply.
    """
    reply = _reply(conn, protocol, command)
    _must_be(reply, protocol, good)
    return reply


def login(conn: Talk, protocol: Speech, command: str, *accepted: bytes) -> bytes:
    """Send one step of a login and return the reply.

    Raises `NotTold`, because a server that refuses a login is alive.
    """
    reply = _reply(conn, protocol, command)
    if not reply.startswith(accepted):
        raise NotTold(
            f"the server refuses the login: {shown(reply)}",
            "correct user and password_file",
            tells=not reply.startswith(protocol.busy),
        )
    return reply


def bye(conn: Talk, protocol: Speech) -> None:
    """End the session properly, so that the server does not log a broken connection."""
    try:
        _reply(conn, protocol, protocol.bye)
    except SundogError:
        pass  # the check has already succeeded


def _must_be(reply: bytes, protocol: Speech, accepted: Beginnings) -> None:
    if reply.startswith(accepted):
        return
    if reply.startswith(protocol.busy):
        raise NotTold(f"the server is busy: {shown(reply)}")
    raise NotServed(f"the server returns {shown(reply)}")


def _reply(conn: Talk, protocol: Speech, command: str = "") -> bytes:
    """Send the command, if there is one, and return the last line of the reply."""
    if command:
        conn.say(command)
    for number in range(1000):
        line = conn.line(protocol.name)
        if protocol.ends(line, number == 0) and not (command and line.startswith(protocol.asides)):
            return line
    raise NotTold(f"{conn.where} sent 1000 lines without ending its reply", tells=True)
