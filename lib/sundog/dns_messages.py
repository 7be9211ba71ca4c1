"""Builds DNS queries and parses replies with dnspython, for the dns monitor and the hostname resource.

The callers send and receive the bytes themselves. Import this module inside a check, because dnspython is large.
"""

import ipaddress
from typing import NamedTuple

import dns.exception
import dns.flags
import dns.message
import dns.name
import dns.rdataclass
import dns.rdatatype
import dns.tsig

from sundog.messages import msg

HEADER_BYTES = 12


class MalformedMessage(ValueError):
    """A name cannot be put into a query, or a reply cannot be parsed."""


class Header(NamedTuple):
    rcode: int
    is_response: bool
    is_authoritative: bool
    is_truncated: bool


def build_query(name: str, record_type: int, *, recursive: bool, key: dns.tsig.Key | None = None) -> bytes:
    """Build a query with a random ID and without EDNS, signed if there is a key. Raises MalformedMessage."""
    try:
        absolute = dns.name.from_text(name.rstrip(".").encode())
    except dns.exception.DNSException as error:
        raise MalformedMessage(str(error)) from None
    flags = dns.flags.RD if recursive else 0
    query = dns.message.make_query(absolute, dns.rdatatype.RdataType(record_type), flags=flags)
    if key is not None:
        query.use_tsig(key)
    return query.to_wire()


def is_reply_to(query: bytes, reply: bytes) -> bool:
    """Return True if `reply` is a response with the query's ID. An error reply need not repeat the question."""
    return len(reply) >= HEADER_BYTES and reply[:2] == query[:2] and parse_header(reply).is_response


def parse_header(reply: bytes) -> Header:
    """Parse the header alone, which is valid even if the rest is cut off. Raises MalformedMessage."""
    message = _parse(reply, sections=0)
    return Header(
        rcode=int(message.rcode()),
        is_response=bool(message.flags & dns.flags.QR),
        is_authoritative=bool(message.flags & dns.flags.AA),
        is_truncated=bool(message.flags & dns.flags.TC),
    )


def parse_addresses(reply: bytes, *record_types: int) -> list[str]:
    """Return the addresses in the answer section's A or AAAA records, in order. Raises MalformedMessage."""
    return [
        str(ipaddress.ip_address(records[0].address))
        for records in _parse(reply, sections=2).answer
        if records and records.rdclass == dns.rdataclass.IN and records.rdtype in record_types
    ]


def is_referral(reply: bytes) -> bool:
    """Return True if the reply only names other servers (RFC 2308, 2.2). Raises MalformedMessage."""
    if parse_header(reply).is_authoritative or _parse(reply, sections=2).answer:
        return False
    return {records.rdtype for records in _parse(reply, sections=3).authority} == {dns.rdatatype.NS}


def _parse(reply: bytes, sections: int) -> dns.message.Message:
    """Parse the header and the first `sections` of question, answer and authority.

    The record counts of the later sections are set to zero, so that a defect there cannot fail a check.
    """
    if len(reply) < HEADER_BYTES:
        raise MalformedMessage(msg("the header is incomplete"))
    header = reply[: 4 + 2 * sections].ljust(HEADER_BYTES, b"\0")
    wire = header + reply[HEADER_BYTES:]
    try:
        return dns.message.from_wire(wire, one_rr_per_rrset=True, ignore_trailing=True)
    except dns.exception.DNSException as error:
        raise MalformedMessage(str(error)) from None
