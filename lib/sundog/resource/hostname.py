"""Resource type hostname: a DNS name that nsupdate(1) points at the group, for groups whose address differs by host.

A stop leaves the record in place. A client that looked the name up between a stop and the next start would cache "no
such name" for the zone's negative TTL, which is longer than a switchover.
"""

import os
import socket
import stat
from typing import Annotated, Mapping, NamedTuple, Optional

from sundog.config.fields import AbsPath, Address, Duration, Field, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Condition, Permit, Problem, State
from sundog.solaris.host import Host
from sundog.system.log import log

TITLE = "DNS name"
EXAMPLE = "{type: hostname, name: shop.example.com, server: 10.0.0.53, key_file: /etc/sundog/dns.key}"
METHODS_S = (120, 60)
STARTING = "is being updated in DNS"
ASKS_ALONE = True
NEEDS = ("dns",)

#: BIND's package installs nsupdate in the first location on Solaris 11.4, and in the second on other releases.
NSUPDATE = ("/usr/sbin/nsupdate", "/usr/bin/nsupdate")
UPDATE_TIMEOUT_S = 50.0
NSUPDATE_TIMEOUT_S = 15
ANSWER_S = 2.0
TRIES = 2
PORT = 53
A = 1
AAAA = 28
NO_SUCH_NAME = 3
COPY_KEY_REMEDY = (
    "copy it from a host that has it; the cluster distributes only files that 'sundog secret set' has written"
)


class NameNotChanged(SundogError):
    """The server did not apply the update."""


class DnsQueryFailed(SundogError):
    """The server gave no usable response to a query."""


class DnsName(Field):
    """A fully qualified DNS name."""

    kind = "a DNS name"
    example = "shop.example.com"
    exclusive = "name"

    @classmethod
    def objection(cls, text: str) -> str:
        labels = text.rstrip(".").split(".")
        if len(labels) < 2 or not all(0 < len(label) < 64 for label in labels) or len(text) > 253:
            return "it is not a fully qualified name"
        return strangers(text, ".-_")

    @property
    def identity(self) -> str:
        return self.rstrip(".").lower()


class Params(NamedTuple):
    name: Annotated[DnsName, "the fully qualified name"]
    server: Annotated[Address, "the name server that accepts dynamic updates"]
    address: Annotated[
        Optional[Address], "the address that the name resolves to", "the address from which the host reaches the server"
    ] = None
    key_file: Annotated[
        Optional[AbsPath], "the TSIG key for updates (tsig-keygen), with mode 0600 and a copy on each node", "none"
    ] = None
    ttl: Annotated[Optional[Duration], "the time to live of the record", "`30s`"] = None


def start(host: Host, params: Params, permit: Permit) -> None:
    """Replace the name's addresses with the target address in one update.

    Raises NameNotChanged, DnsQueryFailed, ConfigProblem.
    """
    address = target_address(params)
    record_type = "AAAA" if ":" in address else "A"
    ttl_s = max(1, int(params.ttl.seconds)) if params.ttl is not None else 30
    name = params.name.rstrip(".") + "."
    update = (
        f"server {params.server}\nupdate delete {name} {record_type}\nupdate add {name} {ttl_s} {record_type} "
        f"{address}\nsend\n"
    )
    result = host.run(
        [find_nsupdate(), "-t", str(NSUPDATE_TIMEOUT_S), *(["-k", params.key_file] if params.key_file else [])],
        input=update,
        timeout_s=UPDATE_TIMEOUT_S,
    )
    state = probe(host, params)
    # A server ignores an update of an alias, but reports success (RFC 2136, 3.4.2.2).
    if result.ok and state.condition is Condition.OFFLINE:
        raise NameNotChanged(
            f"{params.server} accepted the update, but {state.detail}",
            "set server to the zone's primary server; if the name is an alias (CNAME), delete the alias",
        )
    if not result.ok and state.condition is Condition.ONLINE:
        log(f"sundog: {state.detail} already, but {params.server} refuses updates of it: {result.last_line}")
    elif not result.ok:
        # Without its key, nsupdate sends the update unsigned, and its last line shows only the server's refusal.
        if params.key_file is not None and not os.access(params.key_file, os.R_OK):
            raise NameNotChanged(f"the key for {params.name}, {params.key_file}, cannot be read here", COPY_KEY_REMEDY)
        raise NameNotChanged(
            f"{params.server} did not accept the update of {params.name} to {address}",
            "allow the update in the server's named.conf, with update-policy or allow-update and the key",
            result.last_line or None,
        )


def find_nsupdate() -> str:
    """Return the path of nsupdate. Raises ConfigProblem."""
    found = next((path for path in NSUPDATE if os.path.exists(path)), "")
    if not found:
        raise ConfigProblem("this host has no nsupdate", "pkg install network/dns/bind")
    return found


def target_address(params: Params) -> str:
    """Return the address that the name should resolve to, without sending a packet. Raises DnsQueryFailed."""
    if params.address is not None:
        return params.address.identity
    with socket.socket(address_family(params.server), socket.SOCK_DGRAM) as sock:
        try:
            sock.connect((str(params.server), PORT))
        except OSError as error:
            raise DnsQueryFailed(
                f"this host has no route to {params.server}: {error.strerror}", "netstat -rn; ipadm show-addr"
            ) from None
        return str(sock.getsockname()[0])


def address_family(address: str) -> int:
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def stop(host: Host, params: Params) -> None:
    """Leave the record in place, so that clients do not cache "no such name"."""


def probe(host: Host, params: Params) -> State:
    """Query the server that accepts the updates, not a caching resolver."""
    try:
        wanted = target_address(params)
        resolved = query_addresses(params.server, params.name, AAAA if ":" in wanted else A)
    except DnsQueryFailed as error:
        return State(Condition.UNKNOWN, error.what)
    if resolved == [wanted]:
        return State(Condition.ONLINE, f"{params.name} is {wanted}")
    return State(Condition.OFFLINE, f"{params.name} is {' and '.join(resolved) or 'unknown'}, not {wanted}")


def query_addresses(server: str, name: str, kind: int) -> list[str]:
    """Query a server and return the addresses that it has for a name. Raises DnsQueryFailed."""
    from sundog import dns_messages

    try:
        packet = dns_messages.build_query(name, kind, recursive=False)
    except dns_messages.MalformedMessage:
        raise DnsQueryFailed(f"{server} does not respond to queries for {name}") from None
    with socket.socket(address_family(server), socket.SOCK_DGRAM) as sock:
        sock.settimeout(ANSWER_S)
        for _ in range(TRIES):
            try:
                sock.connect((server, PORT))
                sock.send(packet)
                answer = sock.recv(4096)
            except OSError:
                continue
            if dns_messages.is_reply_to(packet, answer) and len(answer) >= len(packet):
                return addresses(answer, len(packet), kind, server)
    raise DnsQueryFailed(f"{server} does not respond to queries for {name}")


def addresses(answer: bytes, at: int, kind: int, server: str) -> list[str]:
    """Return the sorted addresses of type `kind` in an authoritative answer. `at` is ignored. Raises DnsQueryFailed."""
    from sundog import dns_messages

    try:
        header = dns_messages.parse_header(answer)
        if header.rcode not in (0, NO_SUCH_NAME):
            raise DnsQueryFailed(f"{server} refused the query with response code {header.rcode}")
        if header.is_truncated or not header.is_authoritative:
            raise DnsQueryFailed(f"{server} sent a truncated or non-authoritative response")
        return sorted(dns_messages.parse_addresses(answer, kind))
    except dns_messages.MalformedMessage:
        raise DnsQueryFailed(f"{server} sent a malformed response") from None


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that this host could update the name."""
    problems = []
    try:
        find_nsupdate()
        query_addresses(params.server, params.name, A)
    except ConfigProblem as wrong:
        problems.append(Problem(wrong.what, wrong.remedy))
    except DnsQueryFailed as query_error:
        problems.append(
            Problem(
                f"{query_error.what}, when queried from this host",
                f"ping {params.server}; dig @{params.server} {params.name}",
            )
        )
    if params.key_file is not None:
        try:
            mode = os.stat(params.key_file).st_mode
        except OSError as error:
            return [
                *problems,
                Problem(
                    f"the key for {params.name}, {params.key_file}, cannot be read here: {error.strerror}",
                    COPY_KEY_REMEDY,
                ),
            ]
        if stat.S_IMODE(mode) & 0o077:
            problems.append(
                Problem(
                    f"other users can read the key for {params.name}, {params.key_file}", f"chmod 600 {params.key_file}"
                )
            )
    return problems


def prerequisites(host: Host, params: Params, known: Mapping[str, str], files: Mapping[str, str]) -> list[Problem]:
    return preflight(host, params, known)
