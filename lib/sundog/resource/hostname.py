"""Resource type hostname: a DNS name that nsupdate(1) points at the group, for groups whose address differs by host.

A stop leaves the record in place. A client that looked the name up between a stop and the next start would cache "no
such name" for the zone's negative TTL, which is longer than a switchover.

If the server does not answer a start at once, or refuses the update, the update stays pending
(parts/pending_update.py). The health check then warns, and `maintain_resource` retries the update after each check,
until it succeeds or the resource stops. A planned move is refused beforehand if its target's test update is refused.

`maintain_resource` also corrects a name that has changed since the start. A restart would interrupt the resource's
dependents, and after a mistaken takeover both sites would restart and move their groups in turn.

The name server is all that such sites share, so a correction first *challenges* the other address: it raises the
record's TTL by one second. An owner with that address puts the TTL back at its next check, and so keeps the name.
"""

import os
import socket
import stat
import struct
import threading
from binascii import crc32
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Annotated, NamedTuple

from sundog import runtime
from sundog.config.fields import AbsPath, Address, Duration, Field, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Condition, Permit, Problem, State
from sundog.messages import join, msg, strerror
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import host_dependencies
from sundog.resource.parts.pending_update import PendingUpdate
from sundog.solaris.host import Host
from sundog.system.log import log
from sundog.system.run import CommandResult

TITLE = "DNS name"
EXAMPLE = "{type: hostname, name: shop.example.com, server: 10.0.0.53, key_file: /etc/sundog/dns.key}"
METHOD_TIMEOUTS_S = (120, 60)
RECOVERY_ROLE = "support"
STARTING_TEXT = msg("is being updated in DNS")
HAS_UNSHARED_PROBE = MAY_FINISH_LATER = True
NEEDS = ("dns",)

#: BIND's package installs nsupdate in the first location on Solaris 11.4, and in the second on other releases.
NSUPDATE = ("/usr/sbin/nsupdate", "/usr/bin/nsupdate")
UPDATE_TIMEOUT_S = 50.0
NSUPDATE_TIMEOUT_S = 15
ANSWER_S = 2.0
TRIES = 2
#: How long a start waits for the answer to a query, and then for the update, before it leaves the update pending.
START_ANSWER_S = 0.2
START_UPDATE_S = 2.0
#: A challenge must stand for this long, and for this many checks, before the name is corrected.
CORRECTION_PAUSE_S = 30.0
_CHALLENGE_CHECKS = 3
DEFAULT_TTL = Duration("30s")
PORT = 53
A = 1
AAAA = 28
NO_SUCH_NAME = 3
COPY_KEY_REMEDY = msg(
    "copy it from a host that has it; the cluster distributes only files that 'sundog secret set' has written"
)

#: The problems that a standby's last test of each resource has found.
_standby_problems: dict["Params", list[CodedProblem]] = {}
#: The times of the checks since each resource has sent a challenge that still stands.
_challenges: dict["Params", list[float]] = {}


class NameNotChanged(SundogError):
    """The server did not apply the update."""


class DnsQueryFailed(SundogError):
    """The server gave no usable response to a query."""


class DnsReplyUnusable(DnsQueryFailed):
    """The server replied, but not with the name's addresses. It may still accept updates."""


class DnsName(Field):
    """A fully qualified DNS name."""

    kind = msg("a DNS name")
    example = "shop.example.com"
    exclusive = "name"
    is_dns_record = True

    @classmethod
    def objection(cls, text: str) -> str:
        labels = text.rstrip(".").split(".")
        if len(labels) < 2 or not all(0 < len(label) < 64 for label in labels) or len(text) > 253:
            return msg("it is not a fully qualified name")
        return strangers(text, ".-_")

    @property
    def identity(self) -> str:
        return self.rstrip(".").lower()

    @property
    def canonical(self) -> str:
        return self.identity


class Params(NamedTuple):
    name: Annotated[DnsName, "the fully qualified name"]
    server: Annotated[Address, "the name server that accepts dynamic updates"]
    address: Annotated[
        Address | None,
        "the address that the name resolves to",
        "the group's floating address if it has one for each site, or else the address from which the host reaches "
        "the server",
    ] = None
    key_file: Annotated[
        AbsPath | None, "the TSIG key for updates (tsig-keygen), with mode 0600 and a copy on each node", "none"
    ] = None
    ttl: Annotated[Duration | None, "the time to live of the record", "`30s`"] = None

    def defaults(self) -> Mapping[str, str]:
        return {"ttl": DEFAULT_TTL}

    @staticmethod
    def site_keys() -> tuple[str, ...]:
        return ("address", "server")


class _CorrectionPermission:
    """The permission to correct the name, which this host has from the resource's start until its stop.

    A correction must not be sent after a stop, just like a pending update. It therefore uses the same kind of file and
    guard, under a name of its own. The file also stores the error of the last correction. All methods raise OSError.
    """

    def __init__(self, params: Params) -> None:
        self._file = PendingUpdate(f"{_make_file_key(params)}.standing")
        self.guard = self._file.guard  # the words before a command that may run only with the permission

    def grant(self) -> None:
        self._file.create("")

    def revoke(self) -> None:
        """End the permission, and kill the command that is sending a correction."""
        self._file.remove()

    def read(self) -> tuple[bool, str]:
        """Return whether the permission is granted, and the error of the last correction, if it failed."""
        last_error = self._file.read_reason()
        return last_error is not None, last_error or ""

    def set_last_error(self, error: str) -> None:
        self._file.set_reason(error)


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """The start and the stop may have to resolve the name of the DNS server."""
    return host_dependencies.stop_before(host_dependencies.NAME_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Update the name, or leave the update pending. Raises NameNotChanged, DnsQueryFailed, ConfigProblem."""
    pending = _pending_update(params)
    stop(host, params)
    if not permit.may_finish_later:
        _update(host, params)
        return
    find_nsupdate()
    try:
        _require_reply(params, is_urgent=True)
        _update(host, params, is_urgent=True)
    except (DnsQueryFailed, NameNotChanged) as error:
        pending.create(str(error))
        log(f"sundog: {_describe_pending(params, str(error))}")
    _CorrectionPermission(params).grant()


def maintain_resource(host: Host, params: Params) -> None:
    """Retry a pending update, or correct the name. A silent server gets no update, which it might apply much later."""
    pending = _pending_update(params)
    if pending.read_reason() is None:
        _correct_name(host, params)
        return
    try:
        _require_reply(params)
        _update(host, params, guard=pending.guard)
    except SundogError as error:
        pending.set_reason(str(error))
    else:
        pending.remove()


def _correct_name(host: Host, params: Params) -> None:
    """Answer another site's challenge, or point the name back at this host once no owner defends the other address."""
    permission = _CorrectionPermission(params)
    is_granted, last_error = permission.read()
    if not is_granted:
        return
    try:
        resolved, is_challenged = _read_record(params)
        checks = _challenges.pop(params, [])
        if resolved == [target_address(params)]:
            if is_challenged:
                _update(host, params, guard=permission.guard)
        elif len(resolved) != 1 or not _await_defence(host, params, resolved[0], checks if is_challenged else []):
            _update(host, params, guard=permission.guard)
            log(f"sundog: corrected a DNS record: {params.name} was {' and '.join(resolved) or 'unknown'}")
    except SundogError as error:
        permission.set_last_error(str(error))
    else:
        if last_error:
            permission.set_last_error("")


def _await_defence(host: Host, params: Params, address: str, checks: list[float]) -> bool:
    """Challenge the address, or go on waiting for an answer. Return whether its owner may still answer.

    `checks` has the times of the checks since the challenge was sent, and is empty if no challenge stands.
    """
    now = runtime.current().monotonic()
    if not checks:
        update = _build_update(params, address, _find_ttl_s(params) + 1)
        _run_nsupdate(host, params, update, UPDATE_TIMEOUT_S, _CorrectionPermission(params).guard)
        if _read_record(params) != ([address], True):
            return False  # the server refuses the update or limits the TTL, so no owner can see the challenge
    elif len(checks) >= _CHALLENGE_CHECKS and now >= checks[0] + CORRECTION_PAUSE_S:
        return False
    _challenges[params] = [*checks, now]
    return True


def _read_record(params: Params) -> tuple[list[str], bool]:
    """Return the name's addresses, and whether they have the TTL of a challenge. Raises DnsQueryFailed."""
    kind = AAAA if ":" in target_address(params) else A
    reply = _query(params.server, params.name, kind, False, params.key_file)
    # The type, class and TTL of a record are adjacent (RFC 1035, 4.1.3).
    return addresses(reply, kind, params.server), struct.pack(">HHI", kind, 1, _find_ttl_s(params) + 1) in reply


def _find_ttl_s(params: Params) -> int:
    return max(1, int((params.ttl or DEFAULT_TTL).seconds))


def _build_update(params: Params, address: str, ttl_s: int) -> str:
    record_type = "AAAA" if ":" in address else "A"
    name = params.name.rstrip(".") + "."
    return f"update delete {name} {record_type}\nupdate add {name} {ttl_s} {record_type} {address}"


def _require_reply(params: Params, is_urgent: bool = False) -> State:
    """Return the record's state, which is unknown if the server's reply does not tell it. Raises DnsQueryFailed."""
    try:
        return _look_up(params, is_urgent)
    except DnsReplyUnusable as error:
        return State(Condition.UNKNOWN, error.what)


def _pending_update(params: Params) -> PendingUpdate:
    return PendingUpdate(_make_file_key(params))


def _make_file_key(params: Params) -> str:
    # A retry that began before a configuration change must not find the file of the new parameters.
    values = tuple(value and value.canonical for value in (params.name, params.server, params.address))
    return f"{params.name.identity[:200]}.{crc32(repr(values).encode()):08x}"


def _describe_pending(params: Params, reason: str) -> str:
    return msg("the DNS update of {name} is pending: {reason}", name=params.name, reason=reason)


def _update(host: Host, params: Params, is_urgent: bool = False, guard: Sequence[str] = ()) -> None:
    """Replace the name's addresses with the target address in one update.

    Raises NameNotChanged, DnsQueryFailed, ConfigProblem.
    """
    address = target_address(params)
    update = _build_update(params, address, _find_ttl_s(params))
    result = _run_nsupdate(host, params, update, START_UPDATE_S if is_urgent else UPDATE_TIMEOUT_S, guard)
    try:
        state = _require_reply(params, is_urgent)
    except DnsQueryFailed:
        if result.ok:
            return
        raise
    if result.timed_out and state.condition is not Condition.ONLINE:
        raise DnsQueryFailed(msg("{host} does not respond to updates of {name}", host=params.server, name=params.name))
    # A server ignores an update of an alias, but reports success (RFC 2136, 3.4.2.2).
    if result.ok and state.condition is Condition.OFFLINE:
        raise NameNotChanged(
            msg("{host} accepted the update, but {detail}", host=params.server, detail=state.detail),
            msg("set server to the zone's primary server; if the name is an alias (CNAME), delete the alias"),
        )
    if not result.ok and state.condition is Condition.ONLINE:
        log(f"sundog: {state.detail} already, but {params.server} refuses updates of it: {result.last_line}")
    elif not result.ok:
        # Without its key, nsupdate sends the update unsigned, and its last line shows only the server's refusal.
        if params.key_file is not None and not os.access(params.key_file, os.R_OK):
            raise NameNotChanged(
                msg("the key for {name}, {key_file}, cannot be read here", name=params.name, key_file=params.key_file),
                COPY_KEY_REMEDY,
            )
        raise NameNotChanged(
            msg(
                "{host} did not accept the update of {name} to {address}",
                host=params.server,
                name=params.name,
                address=address,
            ),
            _advise_on_refusal(params),
            result.last_line or None,
        )


def _run_nsupdate(
    host: Host, params: Params, update: str, timeout_s: float, guard: Sequence[str] = ()
) -> CommandResult:
    return host.run(
        [*guard, find_nsupdate(), "-t", str(NSUPDATE_TIMEOUT_S), *(["-k", params.key_file] if params.key_file else [])],
        input=f"server {params.server}\n{update}\nsend\n",
        timeout_s=timeout_s,
    )


def _advise_on_refusal(params: Params) -> str:
    from sundog.config.install import DIRECTORY

    allow = msg("allow the update in the server's named.conf, with update-policy or allow-update and the key")
    if params.key_file is None:
        return allow
    directory, name = os.path.split(params.key_file)
    if directory == DIRECTORY:
        return msg(
            "if the server has a new key, run 'sundog secret set {name} --file FILE', or else {allow}",
            name=name,
            allow=allow,
        )
    return msg(
        "if the server has a new key, copy it to {path} on every node, or else {allow}",
        path=params.key_file,
        allow=allow,
    )


def find_nsupdate() -> str:
    """Return the path of nsupdate. Raises ConfigProblem."""
    found = next((path for path in NSUPDATE if os.path.exists(path)), "")
    if not found:
        raise ConfigProblem(msg("this host has no nsupdate"), "pkg install network/dns/bind")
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
                msg("this host has no route to {host}: {error}", host=params.server, error=strerror(error)),
                "netstat -rn; ipadm show-addr",
            ) from None
        return str(sock.getsockname()[0])


def address_family(address: str) -> int:
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def stop(host: Host, params: Params) -> None:
    """Cancel a pending update. The record stays, so that clients do not cache "no such name"."""
    _pending_update(params).remove()
    _CorrectionPermission(params).revoke()
    _challenges.pop(params, None)


def probe(host: Host, params: Params) -> State:
    reason = _pending_update(params).read_reason()
    if reason is not None:
        state = State(Condition.ONLINE, msg("its update is pending"), warning=_describe_pending(params, reason))
        with suppress(DnsQueryFailed):
            if host.check_interval_s and _look_up(params, is_urgent=True).condition is Condition.OFFLINE:
                return state.as_unavailable("not-listening", state.warning)
        return state
    try:
        state = _look_up(params)
    except DnsQueryFailed as error:
        if not host.check_interval_s:
            return State(Condition.UNKNOWN, error.what)
        # Clients may use another name server, or reach this one. Its silence here says nothing about the group.
        return State(Condition.ONLINE, msg("its record cannot be checked"), warning=error.what)
    may_correct, last_error = _CorrectionPermission(params).read()
    if state.condition is Condition.ONLINE or not may_correct or not host.check_interval_s:
        return state
    outage = _describe_pending(params, last_error or state.detail)
    return State(Condition.ONLINE, state.detail).as_unavailable("not-listening", outage)


def _look_up(params: Params, is_urgent: bool = False) -> State:
    """Query the server that accepts the updates, not a caching resolver. Raises DnsQueryFailed."""
    wanted = target_address(params)
    resolved = query_addresses(params.server, params.name, AAAA if ":" in wanted else A, is_urgent, params.key_file)
    if resolved == [wanted]:
        return State(Condition.ONLINE, msg("{name} is {wanted}", name=params.name, wanted=wanted))
    return State(
        Condition.OFFLINE,
        msg(
            "{name} is {resolved}, not {wanted}", name=params.name, resolved=join(msg(" and "), resolved), wanted=wanted
        )
        if resolved
        else msg("{name} is unknown, not {wanted}", name=params.name, wanted=wanted),
    )


def query_addresses(
    server: str, name: str, kind: int, is_urgent: bool = False, key_file: str | None = None
) -> list[str]:
    """Query a server and return the addresses that it has for a name. Raises DnsQueryFailed."""
    return addresses(_query(server, name, kind, is_urgent, key_file), kind, server)


def _query(server: str, name: str, kind: int, is_urgent: bool, key_file: str | None) -> bytes:
    """Return the server's reply to a query for a name's addresses. Raises DnsQueryFailed.

    The query is signed like an update, because the key may be what admits it or selects its view. If the server
    rejects the key, an unsigned query still shows where the name leads.
    """
    from sundog import dns_messages
    from sundog.resource.parts.tsig_key import read_key

    key = read_key(key_file) if key_file else None
    try:
        unsigned = dns_messages.build_query(name, kind, recursive=False)
        signed = dns_messages.build_query(name, kind, recursive=False, key=key) if key else None
    except dns_messages.MalformedMessage:
        raise DnsQueryFailed(msg("{host} does not respond to queries for {name}", host=server, name=name)) from None
    if signed:
        with suppress(DnsReplyUnusable):
            reply = _exchange(server, name, signed, is_urgent)
            addresses(reply, kind, server)
            return reply
    return _exchange(server, name, unsigned, is_urgent)


def _exchange(server: str, name: str, packet: bytes, is_urgent: bool) -> bytes:
    """Return the server's reply to a query. Raises DnsQueryFailed."""
    from sundog import dns_messages

    with socket.socket(address_family(server), socket.SOCK_DGRAM) as sock:
        sock.settimeout(START_ANSWER_S if is_urgent else ANSWER_S)
        for _ in range(1 if is_urgent else TRIES):
            try:
                sock.connect((server, PORT))
                sock.send(packet)
                answer = sock.recv(4096)
            except OSError:
                continue
            if dns_messages.is_reply_to(packet, answer):
                return answer
    raise DnsQueryFailed(msg("{host} does not respond to queries for {name}", host=server, name=name))


def addresses(answer: bytes, kind: int, server: str) -> list[str]:
    """Return the sorted addresses of type `kind` in an authoritative answer. Raises DnsQueryFailed."""
    from sundog import dns_messages

    try:
        header = dns_messages.parse_header(answer)
        if header.rcode not in (0, NO_SUCH_NAME):
            raise DnsReplyUnusable(
                msg("{host} refused the query with response code {rcode}", host=server, rcode=header.rcode)
            )
        if header.is_truncated or len(answer) == dns_messages.HEADER_BYTES or not header.is_authoritative:
            raise DnsReplyUnusable(msg("{host} sent a truncated or non-authoritative response", host=server))
        return sorted(dns_messages.parse_addresses(answer, kind))
    except dns_messages.MalformedMessage:
        raise DnsReplyUnusable(msg("{host} sent a malformed response", host=server)) from None


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that this host could update the name. The server need not answer now."""
    problems: list[Problem] = []
    try:
        find_nsupdate()
    except ConfigProblem as wrong:
        problems.append(rate(CodedProblem("software-missing", wrong.what, wrong.remedy), NextStart.FAILS_HERE))
    if params.key_file is not None:
        try:
            mode = os.stat(params.key_file).st_mode
        except OSError as error:
            return [
                *problems,
                CodedProblem(
                    "key-unusable",
                    msg(
                        "the key for {name}, {key_file}, cannot be read here: {error}",
                        name=params.name,
                        key_file=params.key_file,
                        error=strerror(error),
                    ),
                    COPY_KEY_REMEDY,
                ),
            ]
        if stat.S_IMODE(mode) & 0o077:
            problems.append(
                rate(
                    CodedProblem(
                        "key-unusable",
                        msg(
                            "other users can read the key for {name}, {key_file}",
                            name=params.name,
                            key_file=params.key_file,
                        ),
                        f"chmod 600 {params.key_file}",
                    ),
                    NextStart.UNHARMED,
                )
            )
    return problems


def check_host_prerequisites(
    host: Host, params: Params, known: Mapping[str, str], files: Mapping[str, str]
) -> list[Problem]:
    return preflight(host, params, known)


def list_standby_warnings(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    """Test an update. If the server is slow or was silent, return the previous result instead of waiting."""
    done = threading.Event()

    def test() -> None:
        _standby_problems[params] = _test_update(host, params)
        done.set()

    was_silent = any(problem.code == "server-unreachable" for problem in _standby_problems.get(params, ()))
    runtime.current().start_thread(test, "dns")
    done.wait(START_ANSWER_S if was_silent else START_UPDATE_S)
    return [*_standby_problems.get(params, ())]


def _test_update(host: Host, params: Params) -> list[CodedProblem]:
    """Send an update that changes nothing, and return the reasons why a real one would fail.

    The update deletes the unspecified address, which the name does not have. Unlike an empty update, that needs the
    permission for this name and record type, as well as a valid key.
    """
    try:
        must_change = _require_reply(params).condition is not Condition.ONLINE
        record = "AAAA ::" if ":" in target_address(params) else "A 0.0.0.0"
        result = _run_nsupdate(host, params, f"update delete {params.name.identity}. {record}", NSUPDATE_TIMEOUT_S)
    except DnsQueryFailed as error:
        remedy = f"ping {params.server}; dig @{params.server} {params.name}"
        return [CodedProblem("server-unreachable", msg("{what}, when queried from this host", what=error.what), remedy)]
    except SundogError as error:
        return [CodedProblem("not-checked", error.what, error.remedy)]
    if result.ok:
        return []
    if result.timed_out:
        what = msg("{host} does not respond to updates of {name}", host=params.server, name=params.name)
        return [CodedProblem("server-unreachable", what, _advise_on_refusal(params))]
    what = msg(
        "{host} refused a test update of {name}, so the name would not follow a failover: {output}",
        host=params.server,
        name=params.name,
        output=result.last_line,
    )
    return [CodedProblem("dns-update-refused", what, _advise_on_refusal(params), fails_switchover=must_change)]


def describe_released_resource(params: Params, name: str) -> str:
    return msg("the DNS record of {name} stays as it is", name=params.name)
