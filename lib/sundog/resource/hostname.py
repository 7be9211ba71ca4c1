"""hostname: a name in DNS that leads to the group, changed by nsupdate(1). For groups whose address differs by host.

A stop leaves the name: who asked between a stop and the next start would keep "no such name" for as long as the zone
says, which is longer than the move.
"""

import os
import socket
import stat
from typing import Annotated, Mapping, NamedTuple, Optional

from sundog.config.fields import AbsPath, Address, Duration, Field, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Condition, Permit, Problem, State
from sundog.solaris.host import Host
from sundog.solaris.log import log

TITLE = "name in DNS"
EXAMPLE = "{type: hostname, name: shop.example.com, server: 10.0.0.53, key_file: /etc/sundog/dns.key}"
METHODS_S = (120, 60)
STARTING = "is being told to DNS"
ASKS_ALONE = True
NEEDS = ("dns",)

#: Where BIND's package has it: Solaris 11.4, or other releases.
NSUPDATE = ("/usr/sbin/nsupdate", "/usr/bin/nsupdate")
UPDATE_S = 50.0
TRY_S = 15
ANSWER_S = 2.0
TRIES = 2
PORT = 53
A = 1
AAAA = 28
NO_SUCH_NAME = 3
COPY_KEY = "copy it from a host that has it; it does not travel unless 'sundog secret set' has written it"


class NameNotChanged(SundogError):
    """The server has not taken the change."""


class NoAnswer(SundogError):
    """The server does not say what the name leads to."""


class DnsName(Field):
    """A whole name in DNS."""

    kind = "a name in DNS"
    example = "shop.example.com"
    exclusive = "name"

    @classmethod
    def objection(cls, text: str) -> str:
        labels = text.rstrip(".").split(".")
        if len(labels) < 2 or not all(0 < len(label) < 64 for label in labels) or len(text) > 253:
            return "it is no whole name, with its domain"
        return strangers(text, ".-_")

    @property
    def identity(self) -> str:
        return self.rstrip(".").lower()


class Params(NamedTuple):
    name: Annotated[DnsName, "the name, with its domain"]
    server: Annotated[Address, "the name server that takes changes"]
    address: Annotated[Optional[Address], "where it leads", "the address by which the host reaches the server"] = None
    key_file: Annotated[
        Optional[AbsPath], "the key for changes (tsig-keygen), mode 0600, a copy on each node", "none"
    ] = None
    ttl: Annotated[Optional[Duration], "how long others may remember it", "`30s`"] = None


def start(host: Host, p: Params, permit: Permit) -> None:
    """Have the name lead here alone, in one change. Raises NameNotChanged, NoAnswer, ConfigProblem."""
    address = target(p)
    kind = "AAAA" if ":" in address else "A"
    ttl_s = max(1, int(p.ttl.seconds)) if p.ttl is not None else 30
    name = p.name.rstrip(".") + "."
    change = f"server {p.server}\nupdate delete {name} {kind}\nupdate add {name} {ttl_s} {kind} {address}\nsend\n"
    done = host.run(
        [program(), "-t", str(TRY_S), *(["-k", p.key_file] if p.key_file else [])], input=change, timeout_s=UPDATE_S
    )
    state = probe(host, p)
    # A server passes over a change to an alias, and says that all went well (RFC 2136, 3.4.2.2).
    if done.ok and state.condition is Condition.OFFLINE:
        raise NameNotChanged(
            f"{p.server} has taken the change, and {state.detail}",
            "name the zone's primary server; if the name is an alias (CNAME), delete that",
        )
    if not done.ok and state.condition is Condition.ONLINE:
        log(f"sundog: {state.detail} already, and {p.server} takes no change of it: {done.last_line}")
    elif not done.ok:
        # Without its key nsupdate sends the change unsigned, and its last word is the server's refusal.
        if p.key_file is not None and not os.access(p.key_file, os.R_OK):
            raise NameNotChanged(f"the key for {p.name}, {p.key_file}, cannot be read here", COPY_KEY)
        raise NameNotChanged(
            f"{p.server} has not taken the change of {p.name} to {address}",
            "let the zone take it: update-policy or allow-update, and the key, in its named.conf",
            done.last_line or None,
        )


def program() -> str:
    """Raises ConfigProblem."""
    found = next((path for path in NSUPDATE if os.path.exists(path)), "")
    if not found:
        raise ConfigProblem("this host has no nsupdate", "pkg install network/dns/bind")
    return found


def target(p: Params) -> str:
    """The address that the name is to lead to. Nothing is sent to find it out. Raises NoAnswer."""
    if p.address is not None:
        return p.address.identity
    with socket.socket(family(p.server), socket.SOCK_DGRAM) as line:
        try:
            line.connect((str(p.server), PORT))
        except OSError as error:
            raise NoAnswer(
                f"this host has no way to {p.server}: {error.strerror}", "netstat -rn; ipadm show-addr"
            ) from None
        return str(line.getsockname()[0])


def family(address: str) -> int:
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def stop(host: Host, p: Params) -> None:
    """Nothing: see above."""


def probe(host: Host, p: Params) -> State:
    """As the server that takes the changes says, not one that remembers."""
    try:
        wanted = target(p)
        found = asked(p.server, p.name, AAAA if ":" in wanted else A)
    except NoAnswer as error:
        return State(Condition.UNKNOWN, error.what)
    if found == [wanted]:
        return State(Condition.ONLINE, f"{p.name} is {wanted}")
    return State(Condition.OFFLINE, f"{p.name} is {' and '.join(found) or 'unknown'}, not {wanted}")


def asked(server: str, name: str, kind: int) -> list[str]:
    """The addresses that a server has for a name. Raises NoAnswer."""
    from sundog import dns_messages

    try:
        packet = dns_messages.build_query(name, kind, recursive=False)
    except dns_messages.MalformedMessage:
        raise NoAnswer(f"{server} does not answer for {name}") from None
    with socket.socket(family(server), socket.SOCK_DGRAM) as line:
        line.settimeout(ANSWER_S)
        for _ in range(TRIES):
            try:
                line.connect((server, PORT))
                line.send(packet)
                answer = line.recv(4096)
            except OSError:
                continue
            if dns_messages.is_reply_to(packet, answer) and len(answer) >= len(packet):
                return addresses(answer, len(packet), kind, server)
    raise NoAnswer(f"{server} does not answer for {name}")


def addresses(answer: bytes, at: int, kind: int, server: str) -> list[str]:
    """Return the sorted addresses of type `kind` in an authoritative answer. `at` is ignored. Raises NoAnswer."""
    from sundog import dns_messages

    try:
        header = dns_messages.parse_header(answer)
        if header.rcode not in (0, NO_SUCH_NAME):
            raise NoAnswer(f"{server} refuses to answer, with code {header.rcode}")
        if header.is_truncated or not header.is_authoritative:
            raise NoAnswer(f"{server} gives no whole answer from a zone of its own")
        return sorted(dns_messages.parse_addresses(answer, kind))
    except dns_messages.MalformedMessage:
        raise NoAnswer(f"{server} answers what is no answer") from None


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Could this host change the name?"""
    problems = []
    try:
        program()
        asked(p.server, p.name, A)
    except ConfigProblem as wrong:
        problems.append(Problem(wrong.what, wrong.remedy))
    except NoAnswer as silent:
        problems.append(Problem(f"{silent.what}, asked from this host", f"ping {p.server}; dig @{p.server} {p.name}"))
    if p.key_file is not None:
        try:
            mode = os.stat(p.key_file).st_mode
        except OSError as error:
            return [
                *problems,
                Problem(f"the key for {p.name}, {p.key_file}, cannot be read here: {error.strerror}", COPY_KEY),
            ]
        if stat.S_IMODE(mode) & 0o077:
            problems.append(Problem(f"others may read the key for {p.name}, {p.key_file}", f"chmod 600 {p.key_file}"))
    return problems


def prerequisites(host: Host, p: Params, known: Mapping[str, str], files: Mapping[str, str]) -> list[Problem]:
    return preflight(host, p, known)
