"""Pings the targets of the ping tie-breaker (rule 9) at each heartbeat, and floating addresses while the peer is
silent.

There is one raw socket for each address family (icmp(4P), icmp6(4P); RFC 792, RFC 4443). It is read on the event loop,
and no process is started. Times are seconds on the loop's clock. Memory use is bounded: a few rounds, and one time for
each address.
"""

import asyncio
import ipaddress
import socket
import struct
from typing import Callable, Iterable, Mapping, Optional

from sundog import runtime
from sundog.config.fields import Cidr
from sundog.config.model import Cluster
from sundog.control.replies.status import ArbiterStatus
from sundog.core.messages.events import PingTargetsReached
from sundog.messages import join, msg, strerror

_ROUNDS = 8  # rounds whose replies still count
_ANSWERED_BEATS = 5  # an address counts as responding for this many heartbeat intervals after its last reply
_MAX_READS = 64
_HEADER = struct.Struct(">BBHHH")  # type, code, checksum, identifier, sequence
_NONCE_BYTES = 8
#: family -> protocol, type of the request, type of the reply
_FAMILIES = {socket.AF_INET: (socket.IPPROTO_ICMP, 8, 0), socket.AF_INET6: (socket.IPPROTO_ICMPV6, 128, 129)}

LogFunction = Callable[[str, str, str], None]  # code, severity, text


def checksum(raw: bytes) -> int:
    """Return the Internet checksum (RFC 1071) of a message whose checksum field is zero."""
    words = struct.unpack(f">{(len(raw) + 1) // 2}H", raw + b"\0" * (len(raw) % 2))
    total = sum(words)
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return int(~total & 0xFFFF)


def build_echo(kind: int, identifier: int, sequence: int, nonce: bytes) -> bytes:
    """Return an echo message. For ICMPv6 the kernel replaces the checksum, which covers more than this message."""
    raw = _HEADER.pack(kind, 0, 0, identifier, sequence) + nonce
    return _HEADER.pack(kind, 0, checksum(raw), identifier, sequence) + nonce


def parse_echo_reply(family: int, packet: bytes) -> Optional[tuple[int, int, bytes]]:
    """Return the identifier, sequence and nonce of an echo reply from a raw socket, or None for any other packet.

    An IPv4 packet arrives with its header, which contains its own length. An IPv6 packet arrives without (RFC 3542).
    """
    if family == socket.AF_INET:
        packet = packet[(packet[0] & 0x0F) * 4 :] if packet else b""
    if len(packet) < _HEADER.size + _NONCE_BYTES or packet[0] != _FAMILIES[socket.AddressFamily(family)][2]:
        return None
    _, _, _, identifier, sequence = _HEADER.unpack_from(packet)
    return identifier, sequence, packet[_HEADER.size : _HEADER.size + _NONCE_BYTES]


def floating_addresses(cluster: Cluster) -> dict[str, str]:
    """Return the group of each floating address."""
    return {
        value.address: group.name
        for group in cluster.groups.values()
        for resource in group.resources
        for site in resource.site_params or ("",)
        for value in resource.at_site(site).param_values
        if isinstance(value, Cidr)
    }


class Pinger:
    """`silent` returns whether the other node is silent, and `here` returns the groups that are active on this node."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        cluster: Cluster,
        submit: Callable[[PingTargetsReached], None],
        log: LogFunction,
        silent: Callable[[], bool],
        here: Callable[[], Iterable[str]],
    ) -> None:
        self.loop = loop
        self.submit = submit
        self.log = log
        self._silent = silent
        self._here = here
        self.replied_at: dict[str, float] = {}  # by address: time of its last reply
        self.reached_at: Optional[float] = None  # the newest round that reached enough targets
        self._sockets: dict[int, socket.socket] = {}
        self._identifier = struct.unpack(">H", runtime.current().random_bytes(2))[0]
        self._nonce = runtime.current().random_bytes(_NONCE_BYTES)
        self._sequence = 0
        self._rounds: dict[int, tuple[float, set[str]]] = {}  # by sequence: start time, and the targets that replied
        self._timer: Optional[asyncio.TimerHandle] = None
        self._since = loop.time()
        self._lost = False
        self._last_error = ""
        self.cluster = cluster
        self._addresses = floating_addresses(cluster)

    def configure(self, cluster: Cluster) -> None:
        """Switch to a new configuration.

        If it has no targets, keep pinging the old ones: the ledger may still count their vote.
        """
        if cluster.arbiter is None and self.cluster.arbiter is not None:
            return
        self.cluster = cluster
        self._addresses = floating_addresses(cluster)
        if self._timer is None:
            self.start()

    def start(self) -> None:
        if self.cluster.arbiter is not None:
            self._since = self.loop.time()
            self._send_round()

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        for sock in self._sockets.values():
            self.loop.remove_reader(sock.fileno())
            sock.close()
        self._sockets.clear()

    # ---- sending

    def _send_round(self) -> None:
        self._timer = self.loop.call_later(self.cluster.timing.beat_s, self._send_round)
        assert self.cluster.arbiter is not None
        self._sequence = (self._sequence + 1) & 0xFFFF
        self._rounds[self._sequence] = (self.loop.time(), set())
        if len(self._rounds) > _ROUNDS:
            del self._rounds[next(iter(self._rounds))]
        probed: list[str] = []
        if self._silent():
            here = set(self._here())
            probed = [address for address, group in self._addresses.items() if group not in here]
        for address in (*self.cluster.arbiter.targets, *probed):
            self._send(address)
        self._log_reachability()

    def _send(self, address: str) -> None:
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        sock = self._sockets.get(family) or self._open(family)
        if sock is not None:
            try:
                sock.sendto(
                    build_echo(_FAMILIES[family][1], self._identifier, self._sequence, self._nonce), (address, 0)
                )
            except OSError:
                return  # no route, or the interface is down: the same as no reply

    def _open(self, family: socket.AddressFamily) -> Optional[socket.socket]:
        try:
            sock = runtime.current().create_socket(family, socket.SOCK_RAW, _FAMILIES[family][0])
        except OSError as error:
            if str(error) != self._last_error:
                self._last_error = str(error)
                self.log(
                    "ARBITER-NO-SOCKET",
                    "error",
                    msg("cannot open a socket to reach the ping targets: {error}", error=strerror(error)),
                )
            return None
        sock.setblocking(False)
        self._sockets[family] = sock
        self.loop.add_reader(sock.fileno(), self._read_replies, family, sock)
        return sock

    def _log_reachability(self) -> None:
        """Log when the targets are lost, and when they are back."""
        reached = self._since if self.reached_at is None else self.reached_at
        lost = self.loop.time() - reached > self.cluster.timing.timeout_s
        if lost != self._lost:
            self._lost = lost
            if lost:
                self.log(
                    "TARGETS-LOST",
                    "warning",
                    msg(
                        "too few ping targets answer ({targets}): if the other node is lost now, this node "
                        "resets itself",
                        targets=self.describe_targets(),
                    ),
                )
            else:
                self.log(
                    "TARGETS-REACHED",
                    "notice",
                    msg("the ping targets answer again: {targets}", targets=self.describe_targets()),
                )

    # ---- receiving

    def _read_replies(self, family: int, sock: socket.socket) -> None:
        for _ in range(_MAX_READS):
            try:
                packet, source = sock.recvfrom(2048)
            except (BlockingIOError, InterruptedError):
                return
            except OSError:
                return  # an ICMP error came back for a request
            reply = parse_echo_reply(family, packet)
            if reply is not None and reply[0] == self._identifier and reply[2] == self._nonce:
                self._handle_reply(str(ipaddress.ip_address(source[0].split("%")[0])), reply[1])

    def _handle_reply(self, address: str, sequence: int) -> None:
        arbiter = self.cluster.arbiter
        ping_round = self._rounds.get(sequence)
        if arbiter is None or ping_round is None:
            return
        began_at, answered = ping_round
        self.replied_at[address] = self.loop.time()
        targets = {str(ipaddress.ip_address(target)) for target in arbiter.targets}
        if address not in targets or address in answered:
            return
        answered.add(address)
        if len(answered) == arbiter.threshold:
            self.reached_at = began_at
            self.submit(PingTargetsReached(began_at, self.responding_groups()))

    # ---- results

    def responding_groups(self) -> Mapping[str, str]:
        """Return, for each group that is not active here, its floating address if that has replied recently."""
        here = set(self._here())
        since = self.loop.time() - _ANSWERED_BEATS * self.cluster.timing.beat_s
        return {
            group: address
            for address, group in self._addresses.items()
            if group not in here and self.replied_at.get(str(ipaddress.ip_address(address)), float("-inf")) >= since
        }

    def describe_targets(self) -> str:
        return join(
            ", ",
            (
                msg("{host} answers", host=target) if state["answers"] else msg("{host} is silent", host=target)
                for target, state in self.state()["targets"].items()
            ),
        )

    def state(self) -> ArbiterStatus:
        """Return the state for the status. Ages are in seconds, and None means that the target has never replied."""
        now = self.loop.time()
        arbiter = self.cluster.arbiter
        timeout_s = self.cluster.timing.timeout_s
        if arbiter is None:
            return {}
        ages = {
            target: None if at is None else round(now - at, 3)
            for target, at in ((one, self.replied_at.get(str(ipaddress.ip_address(one)))) for one in arbiter.targets)
        }
        return {
            "threshold": arbiter.threshold,
            "reached": not self._lost and self.reached_at is not None,
            "targets": {
                target: {"answers": age is not None and age <= timeout_s, "answered_s": age}
                for target, age in ages.items()
            },
        }
