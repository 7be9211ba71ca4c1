"""dns: does a name server know a name? Ask for one of its own: what others know can be away with the internet."""

import os
from typing import Annotated, Iterator, NamedTuple, Optional

from sundog.config.fields import Address
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import Missing, NotServed, NotTold
from sundog.monitor.parts.words import Host, Port

TITLE = "name server (DNS)"
EXAMPLE = "{type: dns, host: 10.0.0.100, name: www.example.com, expect: 10.0.0.80}"
_A = 1
_NS = 2
_AAAA = 28
_HEAD = 12
_TRUNCATED = 0x02
_AUTHORITATIVE = 0x04
#: Response codes (RFC 1035, 4.1.1). An authoritative server refuses a question about a zone that it does not have.
_FORMAT_ERROR = 1
_MISSING = {3: "it has no such name", 5: "it does not have the zone, or refuses to answer this host"}
_REMEDY = "correct the monitor's name, or the server's data"


class Params(NamedTuple):
    name: Annotated[Host, "the name to ask for"]
    host: Annotated[Host, "on which address"] = Host("127.0.0.1")
    port: Annotated[Port, "where it listens (UDP; TCP for a truncated answer)"] = Port("53")
    expect: Annotated[Optional[Address], "an address that the name has to have", "any answer is enough"] = None


def ask(p: Params, call: Call) -> str:
    kind = _AAAA if p.expect is not None and ":" in p.expect else _A
    name = b"".join(bytes((len(part),)) + part for part in p.name.rstrip(".").encode().split(b"."))
    question = name + b"\0" + kind.to_bytes(2, "big") + b"\0\1"
    query = os.urandom(2) + b"\1\0\0\1" + bytes(6) + question
    reply = call.datagram(p.host, int(p.port), query, lambda said: answers(query, said))
    if reply[2] & _TRUNCATED and not reply[3] & 0x0F:
        if p.expect is None:
            return f"it answers for {p.name}"
        reply = whole_answer(p, call, query)
    code = reply[3] & 0x0F
    if code in _MISSING:
        raise Missing(f"{_MISSING[code]}: {p.name}", _REMEDY)
    if code == _FORMAT_ERROR:
        raise NotTold(f"it does not understand the question: {p.name}", _REMEDY, tells=True)
    if code:
        raise NotServed(f"it answers error {code}" + (", server failure" if code == 2 else ""))
    try:
        found = list(addresses(reply, len(query)))
        refers = is_referral(reply, len(query))
    except IndexError:
        raise NotTold("its answer breaks off", tells=True) from None
    if p.expect is not None and p.expect.identity not in found:
        raise NotServed(f"{p.name} has {', '.join(found[:5]) or 'no address'}, and not {p.expect}")
    if refers:
        raise Missing(f"it does not have {p.name}, and refers to another server", _REMEDY)
    if not found:
        call.warn(
            f"its answer has no IPv4 address of {p.name}; ask for a name that has one, or set expect to its "
            "IPv6 address"
        )
    return f"{p.name} has {', '.join(found[:5]) or 'no address'}"


def answers(query: bytes, said: bytes) -> bool:
    return said[:2] == query[:2] and len(said) >= _HEAD and bool(said[2] & 0x80)


def whole_answer(p: Params, call: Call, query: bytes) -> bytes:
    """By TCP (RFC 7766). The server has just answered by UDP, so no trouble here is its failure."""
    try:
        with call.to(p.host, int(p.port)) as talk:
            talk.send(len(query).to_bytes(2, "big") + query)
            reply = talk.exactly(int.from_bytes(talk.exactly(2), "big"))
        if answers(query, reply) and not reply[2] & _TRUNCATED:
            return reply
        trouble = "no whole one comes"
    except (NotServed, NotTold) as error:
        trouble = error.what
    raise NotTold(
        f"its answer is truncated, and by TCP {trouble}",
        "let it answer by TCP, or ask for a name with fewer addresses",
        tells=True,
    )


def addresses(reply: bytes, at: int) -> Iterator[str]:
    """Those of the answer's records, which begin `at`."""
    import ipaddress

    for _ in range(int.from_bytes(reply[6:8], "big")):
        at = after_name(reply, at)
        kind, length = numbers(reply, at)
        data = reply[at + 10 : at + 10 + length]
        if (kind, len(data)) in ((_A, 4), (_AAAA, 16)):
            yield str(ipaddress.ip_address(data))
        at += 10 + length


def is_referral(reply: bytes, at: int) -> bool:
    """Has it no answer, and only name servers in its authority section (RFC 2308, 2.2)? Raises IndexError."""
    if reply[2] & _AUTHORITATIVE or any(reply[6:8]):
        return False
    kinds = set()
    for _ in range(int.from_bytes(reply[8:10], "big")):
        at = after_name(reply, at)
        kind, length = numbers(reply, at)
        kinds.add(kind)
        at += 10 + length
    return kinds == {_NS}


def numbers(reply: bytes, at: int) -> tuple[int, int]:
    """A record's type, and how long its data is. Raises IndexError."""
    reply[at + 9]
    return int.from_bytes(reply[at : at + 2], "big"), int.from_bytes(reply[at + 8 : at + 10], "big")


def after_name(reply: bytes, at: int) -> int:
    while reply[at] and reply[at] < 0xC0:
        at += 1 + reply[at]
    return at + (2 if reply[at] else 1)
