"""dns: does a name server know a name? Ask for one of its own: what others know can be away with the internet."""

import struct
from typing import Annotated, Iterator, NamedTuple, Optional

from sundog.config.fields import Address
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import Missing, NotServed, NotTold
from sundog.monitor.parts.words import Host, Port

TITLE = "name server (DNS)"
EXAMPLE = "{type: dns, host: 10.0.0.100, name: www.example.com, expect: 10.0.0.80}"
NEEDS = ("dns",)
_A = 1
_AAAA = 28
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
    from sundog import dns_messages

    kind = _AAAA if p.expect is not None and ":" in p.expect else _A
    try:
        query = dns_messages.build_query(p.name, kind, recursive=True)
    except dns_messages.MalformedMessage:
        raise _format_error(p) from None
    reply = call.datagram(p.host, int(p.port), query, lambda said: answers(query, said))
    header = dns_messages.parse_header(reply)
    if header.is_truncated and not header.rcode:
        if p.expect is None:
            return f"it answers for {p.name}"
        reply = whole_answer(p, call, query)
    code = dns_messages.parse_header(reply).rcode
    if code in _MISSING:
        raise Missing(f"{_MISSING[code]}: {p.name}", _REMEDY)
    if code == _FORMAT_ERROR:
        raise _format_error(p)
    if code:
        raise NotServed(f"it answers error {code}" + (", server failure" if code == 2 else ""))
    try:
        found = list(addresses(reply))
        refers = dns_messages.is_referral(reply)
    except dns_messages.MalformedMessage:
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


def _format_error(p: Params) -> NotTold:
    return NotTold(f"it does not understand the question: {p.name}", _REMEDY, tells=True)


def answers(query: bytes, said: bytes) -> bool:
    from sundog import dns_messages

    return dns_messages.is_reply_to(query, said)


def whole_answer(p: Params, call: Call, query: bytes) -> bytes:
    """By TCP (RFC 7766). The server has just answered by UDP, so no trouble here is its failure."""
    from sundog import dns_messages

    try:
        with call.to(p.host, int(p.port)) as talk:
            talk.send(len(query).to_bytes(2, "big") + query)
            reply = talk.exactly(int.from_bytes(talk.exactly(2), "big"))
        if answers(query, reply) and not dns_messages.parse_header(reply).is_truncated:
            return reply
        trouble = "no whole one comes"
    except (NotServed, NotTold) as error:
        trouble = error.what
    raise NotTold(
        f"its answer is truncated, and by TCP {trouble}",
        "let it answer by TCP, or ask for a name with fewer addresses",
        tells=True,
    )


def addresses(reply: bytes, at: int = 0) -> Iterator[str]:
    """Yield the addresses in the answer section. `at` is ignored. Raises MalformedMessage."""
    from sundog import dns_messages

    yield from dns_messages.parse_addresses(reply, _A, _AAAA)


def numbers(reply: bytes, at: int) -> tuple[int, int]:
    """Return the type and data length of the record whose name ends at `at`. Kept for callers of version 0.1.0."""
    record_type, _, _, length = struct.unpack_from(">HHIH", reply, at)
    return record_type, length


def after_name(reply: bytes, at: int) -> int:
    """Return the offset after the name that begins at `at`. Kept for callers of version 0.1.0."""
    import dns.name

    return at + dns.name.from_wire(reply, at)[1]
