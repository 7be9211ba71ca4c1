"""Monitor type `dns`: checks that a name server resolves a name.

Use a name from the server's own zones, because any other name can fail with the internet connection.
"""

from collections.abc import Iterator
from typing import Annotated, NamedTuple

from sundog.config.fields import Address
from sundog.config.monitor_fields import Port, ServerHost
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, TargetMissing
from sundog.monitor.parts.connection import CheckContext

TITLE = "name server (DNS)"
EXAMPLE = "{type: dns, host: 10.0.0.100, name: www.example.com, expect: 10.0.0.80}"
NEEDS = ("dns",)
_A = 1
_AAAA = 28
#: Response codes (RFC 1035, 4.1.1). An authoritative server refuses a query for a zone that it does not have.
_FORMAT_ERROR = 1
_MISSING = {
    3: msg("the server has no such name"),
    5: msg("the server does not have the zone, or refuses to answer this host"),
}
_REMEDY = msg("correct the monitor's name, or the server's data")


class Params(NamedTuple):
    name: Annotated[ServerHost, "the name to look up"]
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port, "the server's port (UDP; TCP for a truncated answer)"] = Port("53")
    expect: Annotated[Address | None, "an address that the name must resolve to", "any answer is enough"] = None


def probe(p: Params, call: CheckContext) -> str:
    from sundog import dns_messages

    kind = _AAAA if p.expect is not None and ":" in p.expect else _A
    try:
        query = dns_messages.build_query(p.name, kind, recursive=True)
    except dns_messages.MalformedMessage:
        raise _format_error(p) from None
    reply = call.datagram(p.host, int(p.port), query, lambda datagram: is_reply_to(query, datagram))
    header = dns_messages.parse_header(reply)
    if header.is_truncated and not header.rcode:
        if p.expect is None:
            return msg("the server answers for {name}", name=p.name)
        reply = query_over_tcp(p, call, query)
    code = dns_messages.parse_header(reply).rcode
    if code in _MISSING:
        raise TargetMissing(msg("{problem}: {name}", problem=_MISSING[code], name=p.name), _REMEDY)
    if code == _FORMAT_ERROR:
        raise _format_error(p)
    if code:
        raise CheckFailed(
            msg("the server returns error {code}, server failure", code=code)
            if code == 2
            else msg("the server returns error {code}", code=code)
        )
    try:
        resolved = list(iter_addresses(reply))
        refers = dns_messages.is_referral(reply)
    except dns_messages.MalformedMessage:
        raise CheckInconclusive(msg("the server's answer is incomplete"), tells=True) from None
    if p.expect is not None and p.expect.identity not in resolved:
        raise CheckFailed(
            msg(
                "{name} has {addresses}, and not {expect}",
                name=p.name,
                addresses=", ".join(resolved[:5]),
                expect=p.expect,
            )
            if resolved
            else msg("{name} has no address, and not {expect}", name=p.name, expect=p.expect)
        )
    if refers:
        raise TargetMissing(msg("the server does not have {name}, and refers to another server", name=p.name), _REMEDY)
    if not resolved:
        call.warn(
            msg(
                "the answer has no IPv4 address for {name}; query a name that has one, "
                "or set expect to its IPv6 address",
                name=p.name,
            )
        )
    return (
        msg("{name} has {addresses}", name=p.name, addresses=", ".join(resolved[:5]))
        if resolved
        else msg("{name} has no address", name=p.name)
    )


def _format_error(params: Params) -> CheckInconclusive:
    return CheckInconclusive(
        msg("the server does not understand the query: {name}", name=params.name), _REMEDY, tells=True
    )


def is_reply_to(query: bytes, said: bytes) -> bool:
    from sundog import dns_messages

    return dns_messages.is_reply_to(query, said)


def query_over_tcp(params: Params, call: CheckContext, query: bytes) -> bytes:
    """Repeat the query over TCP (RFC 7766). The server has just answered over UDP, so an error here is never bad."""
    from sundog import dns_messages

    try:
        with call.to(params.host, int(params.port)) as conn:
            conn.send(len(query).to_bytes(2, "big") + query)
            reply = conn.exactly(int.from_bytes(conn.exactly(2), "big"))
        if is_reply_to(query, reply) and not dns_messages.parse_header(reply).is_truncated:
            return reply
        problem = msg("no complete answer arrives")
    except (CheckFailed, CheckInconclusive) as error:
        problem = error.what
    raise CheckInconclusive(
        msg("the answer is truncated, and over TCP {problem}", problem=problem),
        msg("allow queries over TCP, or query a name with fewer addresses"),
        tells=True,
    )


def iter_addresses(reply: bytes) -> Iterator[str]:
    """Yield the addresses in the answer section. Raises MalformedMessage."""
    from sundog import dns_messages

    yield from dns_messages.parse_addresses(reply, _A, _AAAA)
