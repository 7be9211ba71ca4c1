"""Protocols of lines: a server greets, each line that is said has one reply. What tells them apart is a small table."""

from typing import Any, Callable, NamedTuple

from sundog.errors import SundogError
from sundog.monitor.parts.talk import Call, Talk
from sundog.monitor.parts.verdicts import NotServed, NotTold, foreign, shown

Beginnings = tuple[bytes, ...]


class Speech(NamedTuple):
    """Replies are told by what they begin with."""

    name: str
    ports: tuple[int, int]  # the second by TLS from the beginning
    greeting: Beginnings
    no: Beginnings  # not good, and yet of this protocol
    busy: Beginnings  # a no that passes by itself
    starttls: tuple[str, bytes]  # what asks for TLS, and the good reply
    bye: str
    ends: Callable[[bytes, bool], bool] = lambda line, is_first: True  # is it the last line of a reply?
    asides: Beginnings = ()  # lines that may greet, but answer no command
    hello: str = ""  # said before TLS is asked for


def of_codes(line: bytes, is_first: bool) -> bool:
    """SMTP and FTP: 250-first, 250-second, 250 last. FTP allows any text in between (RFC 959, 4.2)."""
    if len(line) >= 3 and line[:3].isdigit() and line[3:4] in (b"", b" ", b"-"):
        return line[3:4] != b"-"
    return is_first


def greeted(call: Call, speech: Speech, p: Any) -> Talk:
    """A conversation with the server that `p` names, by TLS where it says so; the greeting is over."""
    talk = call.to(p.host, int(p.port or speech.ports[p.tls == "direct"]))
    try:
        if p.tls == "direct":
            talk.encrypt(p.certificate)
        _greeting(talk, speech)
        if p.tls == "starttls":
            if speech.hello:
                _reply(talk, speech, speech.hello)
            say, good = speech.starttls
            reply = _reply(talk, speech, say)
            if not reply.startswith(good):
                raise NotTold(f"it does not go on by TLS: {shown(reply)}", "see its configuration", tells=True)
            talk.encrypt(p.certificate)
        return talk
    except BaseException:
        talk.close()
        raise


def _greeting(talk: Talk, speech: Speech) -> None:
    reply = _reply(talk, speech)
    if not reply.startswith((*speech.greeting, *speech.no)):
        raise foreign(reply, speech.name)
    _must_be(reply, speech, speech.greeting)


def asked(talk: Talk, speech: Speech, say: str, *good: bytes) -> bytes:
    """The reply to a line, which begins with one of `good`. Raises NotServed, and NotTold for a no that passes."""
    reply = _reply(talk, speech, say)
    _must_be(reply, speech, good)
    return reply


def login(talk: Talk, speech: Speech, say: str, *good: bytes) -> bytes:
    """The same of a part of a login: a server that refuses one serves."""
    reply = _reply(talk, speech, say)
    if not reply.startswith(good):
        raise NotTold(
            f"it refuses the login: {shown(reply)}",
            "correct user and password_file",
            tells=not reply.startswith(speech.busy),
        )
    return reply


def bye(talk: Talk, speech: Speech) -> None:
    """So that its log has no broken connection."""
    try:
        _reply(talk, speech, speech.bye)
    except SundogError:
        pass  # it has served


def _must_be(reply: bytes, speech: Speech, good: Beginnings) -> None:
    if reply.startswith(good):
        return
    if reply.startswith(speech.busy):
        raise NotTold(f"it has no time: {shown(reply)}")
    raise NotServed(f"it answers {shown(reply)}")


def _reply(talk: Talk, speech: Speech, say: str = "") -> bytes:
    """The last line of it."""
    if say:
        talk.say(say)
    for number in range(1000):
        line = talk.line(speech.name)
        if speech.ends(line, number == 0) and not (say and line.startswith(speech.asides)):
            return line
    raise NotTold(f"{talk.where} has sent a thousand lines, and goes on", tells=True)
