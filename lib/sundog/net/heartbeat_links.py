"""Sends and receives frames on the heartbeat links: UDP networks and serial lines.

Each UDP socket is bound to this node's own IPv4 or IPv6 address on its network. A frame is sent on every link that both
nodes share, and through other nodes while those links fail (net/_forwarding.py). Dropped frames are counted by reason:
key, stale, garbage or unknown.
"""

import asyncio
import errno
import socket
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from sundog import runtime
from sundog.config.model import Cluster, NodeSpec, SerialLink
from sundog.config.sections import heartbeat_links
from sundog.core.lead.link_health import INDIRECT_PREFIX
from sundog.core.ledger import formats
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger._node_readiness import (
    advertised_format,
)
from sundog.core.messages.events import FrameReceived
from sundog.core.messages.frames import Body, Grant, Heartbeat, Refused, Told, Write
from sundog.messages import msg, strerror
from sundog.net._forwarding import (
    ENVELOPE_MARK,
    NOTE_MARK,
    IndirectPaths,
    Route,
    measure_payload_room,
    pack_envelope,
    unpack_envelope,
)
from sundog.net.codec import BodyPacker, FrameError
from sundog.net.fragments import split_body
from sundog.net.frame import NO_SESSION, Frame, claimed_cluster_id, decode_frame, encode_frame, frame_overhead_bytes
from sundog.net.frame_cluster_id import ClusterIdSelector
from sundog.net.receive_pacing import ReceivePacer
from sundog.net.replay_filter import FIRST, GREET, NEW, PeerRun, ReplayFilter
from sundog.net.serial_link import PACKET_PAYLOAD_BYTES, SerialLine
from sundog.system._listeners import Listeners

_RETRY_BIND_S = 1.0
_MAX_BATCH = 64
_RECEIVE_BUFFER_BYTES = 1 << 18
SO_EXCLBIND = 0x1015  # Solaris and illumos only; Python has no constant for it
#: The number of verified datagrams that are cached, so that their copies on other links need no second verification.
#: This is twice what 32 nodes send in one heartbeat interval.
_CACHED_DATAGRAMS = 256
_FINAL_LOG_MARK = b"w"  # no encoded body or fragment begins with this byte
_MARKS = (_FINAL_LOG_MARK, ENVELOPE_MARK, NOTE_MARK)
#: A forwarder reads each datagram at once for this many intervals, because polling would delay every hop.
_FORWARDING_BEATS = 2
_MAX_REPORTED_ADDRESSES = 16  # limited, because source addresses can be forged

Deliver = Callable[..., None]  # takes one or more Heard events, in order
LogEvent = Callable[[str, str, str], None]  # code, severity, text


def _bind_remedy(error: OSError) -> str:
    """Return the remedy for an address that cannot be bound."""
    if error.errno == errno.EADDRINUSE:
        return msg("'netstat -an' shows that port in use: stop the process that uses it, or give the link another port")
    return msg("'ipadm show-addr' lists the addresses of this host and whether they are up")


class HeartbeatLinks:
    """All UDP and serial heartbeat links of this node.

    `deliver` receives an event for every authenticated frame; the frames of one socket read are passed in one call. The
    last callback receives journal entries.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        cluster: Cluster,
        name: str,
        boot: tuple[str, int],
        key: bytes,
        deliver: Deliver,
        tell: LogEvent,
    ) -> None:
        self.loop = loop
        self.cluster = cluster
        self.name = name
        self.key = key
        self.boot_id, self.incarnation = boot
        self.deliver = deliver
        self.log = tell
        self.ids = ClusterIdSelector(cluster)
        self.replay_filter = ReplayFilter(runtime.current().random_bytes(8))
        self.on_final_log: Listeners[Callable[[str, bytes], None]] = Listeners()
        self.indirect_paths = IndirectPaths(loop.time(), name, cluster.timing.beat_s)
        self.ledger_format = formats.OLDEST
        self._peer_formats: dict[str, int] = {}  # as each node's last heartbeat advertised
        self.received = 0
        self.sent = 0
        self.dropped: Counter[str] = Counter()
        self.unsent: Counter[str] = Counter()
        self._seq = 0
        self._sockets: dict[str, socket.socket] = {}
        self._retries: dict[str, asyncio.TimerHandle] = {}
        self._bind_errors: dict[str, str] = {}
        self._packer = BodyPacker()
        self._pace = ReceivePacer(cluster.timing.beat_s)
        self._polling: asyncio.TimerHandle | None = None
        self._reported_addresses: set[str] = set()  # senders already reported in the journal
        self._verified_datagrams: dict[bytes, Frame] = {}  # recently verified datagrams
        self._lines: dict[str, SerialLine] = {}
        self._peers: dict[str, dict[str, Any]] = {}
        self._load_lines_and_peers()

    def _load_lines_and_peers(self) -> None:
        """Update the serial lines and the peers from the configuration. Lines that are still configured are kept."""
        named = {
            link.name: link
            for link in self.cluster.links.values()
            if isinstance(link, SerialLink) and self.name in link.devices
        }
        for gone in self._lines.keys() - named.keys():
            self._lines.pop(gone).close()
        for name, link in named.items():
            if name not in self._lines:
                self._lines[name] = self._create_serial_line(link, link.devices[self.name])
        self._peers = {peer: dict(self._paths(spec)) for peer, spec in self.cluster.nodes.items() if peer != self.name}
        self.indirect_paths.set_forwarders(peer for peer, links in self._peers.items() if links.keys() - named.keys())

    def reconfigure(self, cluster: Cluster) -> None:
        """Apply a new configuration without disturbing unchanged links and nodes."""
        old = self.cluster
        old_peers = self._peers
        self.cluster = cluster
        self.ids.reconfigure(cluster)
        for name in [name for name in self._lines if cluster.links.get(name) != old.links[name]]:
            self._lines.pop(name).close()
        lines = set(self._lines)
        self._load_lines_and_peers()
        self._rebind(heartbeat_links.lan_endpoints(old, self.name), heartbeat_links.lan_endpoints(cluster, self.name))
        for name in self._lines.keys() - lines:
            self._lines[name].open()
        for peer, peer_links in self._peers.items():
            for link, _ in sorted(peer_links.items() - old_peers.get(peer, {}).items()):
                for run in self.replay_filter.live_runs(peer):
                    run.sources.pop(link, None)
                self.greet(link, peer)

    def _rebind(self, old: Mapping[str, tuple[str, int]], new: Mapping[str, tuple[str, int]]) -> None:
        for link, _ in old.items() - new.items():
            self._bind_errors.pop(link, None)
            if link in self._retries:
                self._retries.pop(link).cancel()
            if link in self._sockets:
                self._unbind(link)
        for link, endpoint in sorted(new.items() - old.items()):
            self._bind(link, endpoint)

    def retime(self, beat_s: float) -> None:
        self._pace.retime(beat_s)
        self.indirect_paths.beat_s = beat_s

    def _create_serial_line(self, link: SerialLink, device: str) -> SerialLine:
        def deliver(datagram: bytes) -> None:
            self._deliver(self._receive(link.name, device, datagram))

        return SerialLine(
            self.loop, link.name, device, link.speed, deliver, lambda: self.greet(link.name), self.log, self.unsent
        )

    def _paths(self, peer: NodeSpec) -> Iterator[tuple[str, Any]]:
        """Yield each link to `peer` with its destination: an address, or the device of a serial line."""
        endpoints = heartbeat_links.lan_endpoints(self.cluster, peer.name)
        for name in heartbeat_links.links_between(self.cluster, self.name, peer.name):
            link = self.cluster.links[name]
            yield name, link.devices[self.name] if isinstance(link, SerialLink) else endpoints[name]

    def list_added_endpoints(self) -> list[tuple[str, int]]:
        """Return the source addresses of the authenticated nodes that this node's configuration lacks."""
        added = sorted(self.replay_filter.runs.keys() - self.cluster.nodes.keys())
        runs = [run for name in added for run in self.replay_filter.live_runs(name)]
        return [source[:2] for run in runs for source in run.sources.values() if isinstance(source, tuple)]

    def list_forwarders(self, peer: str) -> list[str]:
        """Return the nodes through which the peer is known to be reached, while the links to it fail."""
        return self.indirect_paths.list_confirmed_forwarders(self.loop.time(), peer)

    @property
    def damaged(self) -> int:
        """The number of corrupt packets received on serial lines."""
        return sum(line.receiver.damaged for line in self._lines.values())

    def open(self) -> None:
        """Bind every link's socket and greet all peers. An address that does not exist yet is retried every second."""
        for name, endpoint in heartbeat_links.lan_endpoints(self.cluster, self.name).items():
            self._bind(name, endpoint)
        for line in self._lines.values():
            line.open()

    def close(self) -> None:
        for retry in self._retries.values():
            retry.cancel()
        if self._polling is not None:
            self._polling.cancel()
        for link in list(self._sockets):
            self._unbind(link)
        for line in self._lines.values():
            line.close()

    def _bind(self, link: str, endpoint: tuple[str, int]) -> None:
        self._retries.pop(link, None)
        address, port = endpoint
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        sock = runtime.current().create_socket(family, socket.SOCK_DGRAM)
        sock.setblocking(False)
        try:
            if sys.platform.startswith("sunos"):
                # Without this option, any user could bind the same address with SO_REUSEADDR and steal the heartbeats.
                sock.setsockopt(socket.SOL_SOCKET, SO_EXCLBIND, 1)
            sock.bind(endpoint)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, _RECEIVE_BUFFER_BYTES)
        except OSError as error:
            sock.close()
            self._log_bind_error(
                link,
                msg(
                    "link {link}: cannot use {address} port {port}: {error}; {remedy}",
                    link=link,
                    address=address,
                    port=port,
                    error=strerror(error),
                    remedy=_bind_remedy(error),
                ),
            )
            self._retries[link] = self.loop.call_later(_RETRY_BIND_S, self._bind, link, endpoint)
            return
        if self._bind_errors.pop(link, None):
            self.log("LINK-BOUND", "notice", msg("link {link}: {address} is available now", link=link, address=address))
        self._sockets[link] = sock
        if not self._pace.is_polling:
            self._listen(link, sock)
        self.greet(link)

    def _log_bind_error(self, link: str, text: str) -> None:
        if self._bind_errors.get(link) != text:
            self._bind_errors[link] = text
            self.log("LINK-NO-ADDRESS", "error", text)

    def _unbind(self, link: str) -> None:
        sock = self._sockets.pop(link)
        self.loop.remove_reader(sock.fileno())
        sock.close()

    # ---- receiving

    def _listen(self, link: str, sock: socket.socket) -> None:
        self.loop.add_reader(sock.fileno(), self._on_readable, link, sock)

    def _on_readable(self, link: str, sock: socket.socket) -> None:
        if self._pace.record_wakeup(self.loop.time()):
            for other in self._sockets.values():
                self.loop.remove_reader(other.fileno())
            self._polling = self.loop.call_at(self._pace.next_poll_at(self.loop.time()), self._poll)
        self._drain(link, sock)

    def _poll(self) -> None:
        self._polling = None
        before = self.received
        more = [self._drain(link, sock) for link, sock in tuple(self._sockets.items())]
        now = self.loop.time()
        if self._pace.record_poll(now, self.received - before):
            self._polling = self.loop.call_at(now if any(more) else self._pace.next_poll_at(now), self._poll)
        else:
            for link, sock in self._sockets.items():
                self._listen(link, sock)

    def set_next_tick(self, at: float) -> None:
        """Note the time of the node's next timer, so that frames that arrive earlier are read before it fires."""
        self._pace.set_next_tick(at)
        self._reschedule_poll()

    def suspend_polling(self, for_s: float) -> None:
        """Read each datagram as soon as it arrives, however many there are."""
        self._pace.suspend_until(self.loop.time() + for_s)

    def _reschedule_poll(self) -> None:
        if self._polling is not None:
            at = self._pace.next_poll_at(self.loop.time())
            if at < self._polling.when():
                self._polling.cancel()
                self._polling = self.loop.call_at(at, self._poll)

    def _drain(self, link: str, sock: socket.socket) -> bool:
        """Read and deliver one batch of waiting datagrams. Return whether more may be waiting."""
        received_events = []
        for _ in range(_MAX_BATCH):
            try:
                datagram, source = sock.recvfrom(65536)
            except (BlockingIOError, InterruptedError):
                break
            except OSError as error:
                # An ICMP error for an earlier send. The socket itself still works.
                self.unsent[error.strerror or "unknown"] += 1
                continue
            received_events.append(self._receive(link, source, datagram))
        self._deliver(*received_events)
        return len(received_events) == _MAX_BATCH

    def _deliver(self, *received_events: FrameReceived | None) -> None:
        events = [event for event in received_events if event is not None]
        if events:
            self.deliver(*events)

    def _receive(self, link: str, source: Any, datagram: bytes) -> FrameReceived | None:
        self.received += 1
        return self._admit(link, source, datagram)

    def _admit(self, link: str, source: Any, datagram: bytes, carrier: Route = ()) -> FrameReceived | None:
        """Return the event for a datagram, if there is one. `carrier` is the route on which it has come."""
        now = self.loop.time()
        try:
            frame = self._verify(datagram)
            if frame.sender == self.name:
                raise FrameError("unknown", f"{frame.sender} is this node")
            verdict = self.replay_filter.admit(now, link, source, frame)
            new = verdict in (NEW, FIRST)
            mark = frame.packed[:1]
            body = self.replay_filter.reassemble(frame).body if new and mark not in _MARKS else None
        except FrameError as error:
            self.dropped[error.reason] += 1
            if error.reason in ("key", "unknown") and not carrier:
                self._log_foreign_sender(link, source, error.reason)
            return None
        if verdict in (GREET, FIRST) and carrier:
            self._forward(frame.sender, [carrier[::-1]], self._encode(frame.sender, frame.session, b""))
        elif verdict in (GREET, FIRST):
            self._send_hello(frame.sender, link, source, frame.session)
        if verdict == GREET:
            return None
        if carrier:
            self.indirect_paths.record_indirect_frame(now, frame.sender, frame.seq, carrier, new)
        else:
            self.indirect_paths.record_direct_frame(now, frame.sender, frame.seq)
        if mark == ENVELOPE_MARK:
            return self._open_envelope(frame) if new and not carrier else None
        if mark == _FINAL_LOG_MARK:
            if new:
                self.on_final_log(frame.sender, frame.packed[1:])
            return None  # as a heartbeat, the lines would delay the failover
        if mark == NOTE_MARK and new:
            self.indirect_paths.record_note(frame.sender, frame.packed)
            self._send_path_note(frame.sender)
        if isinstance(body, Grant):
            self.indirect_paths.record_grant(now, frame.sender)
        if isinstance(body, Heartbeat):
            self._peer_formats[frame.sender] = advertised_format(body.not_ready or {})
        return FrameReceived(link, frame.sender, frame.boot_id, frame.incarnation, body)

    def _open_envelope(self, frame: Frame) -> FrameReceived | None:
        """Admit the datagram in an envelope for this node, or send the envelope on to its next stop."""
        stops, datagram = unpack_envelope(frame.packed)
        receiver = stops[-1]
        if receiver == self.name:
            return self._admit(INDIRECT_PREFIX + frame.sender, None, datagram, (*stops[1:-2], frame.sender))
        for onward in self.indirect_paths.list_onward_stops(stops, datagram):
            self._send_envelopes(onward, datagram)
        if receiver in self._peers and not self.indirect_paths.is_needed(self.loop.time(), receiver):
            self.suspend_polling(_FORWARDING_BEATS * self.indirect_paths.beat_s)
        return None

    def _log_foreign_sender(self, link: str, source: Any, reason: str) -> None:
        """Log a sender with the wrong key, or a configured node with the wrong cluster ID, once per address.

        Either indicates a configuration error or an attack.
        """
        address = source[0] if isinstance(source, tuple) else source
        if address in self._reported_addresses or len(self._reported_addresses) >= _MAX_REPORTED_ADDRESSES:
            return
        if reason == "unknown":
            node = next(
                (
                    peer
                    for peer, peer_links in self._peers.items()
                    if link in peer_links and address in (peer_links[link], peer_links[link][0])
                ),
                None,
            )
            if node is not None and not self.ids.by_ledger:
                self._reported_addresses.add(address)
                self.log(
                    "WRONG-CLUSTER",
                    "error",
                    msg(
                        "link {link}: {node} sends frames of another cluster, or has a different "
                        "timing.timeout; give both nodes the same cluster.yaml, and restart the coordinator on "
                        "the one that runs no groups",
                        link=link,
                        node=node,
                    ),
                )
        else:
            self._reported_addresses.add(address)
            self.log(
                "WRONG-KEY",
                "warning",
                msg(
                    "link {link}: {address} sends frames of cluster {cluster} with another key; give both "
                    "hosts the same key file, or rename the other cluster",
                    link=link,
                    address=address,
                    cluster=self.cluster.name,
                ),
            )

    def _verify(self, datagram: bytes) -> Frame:
        """Verify a datagram and return its frame. An identical datagram on another link is not verified again."""
        frame = self._verified_datagrams.pop(datagram, None)
        if frame is None:
            named = claimed_cluster_id(datagram)
            frame = self._verified_datagrams[datagram] = decode_frame(datagram, self.ids.expected_id(named), self.key)
            self.ids.record_received_id(frame.sender, named)
            if len(self._verified_datagrams) > _CACHED_DATAGRAMS:
                del self._verified_datagrams[next(iter(self._verified_datagrams))]
        return frame

    # ---- sending

    def send(self, to: str, body: Body) -> None:
        """Send `body` to every live run of `to` on every shared link. A node with no known run gets a hello instead.

        Raises `FrameTooLarge`.
        """
        routes = self._choose_routes(to, body)
        # A refusal is meant for one boot only: the legitimate node of that name must not receive it.
        runs = self.replay_filter.live_runs(to, (body.boot_id or None) if isinstance(body, Refused) else None)
        if not runs:
            for link in self._peers.get(to, ()):
                self.greet(link, to)
            return
        packed = self._pack(to, body)
        for run in runs:
            self._send_to_run(to, run, packed, type(body).__name__, routes)
        if isinstance(body, Write):
            self._pace.record_write(self.loop.time())
            self._reschedule_poll()

    def _pack(self, to: str, body: Body) -> bytes:
        """Encode a body. On a serial line, message IDs must not keep a heartbeat from overtaking a ledger."""
        packed = self._packer.pack(body, self._wire_format(to, body))
        if not isinstance(body, Heartbeat) or self._lines.keys().isdisjoint(self._peers.get(to, ())):
            return packed
        room = PACKET_PAYLOAD_BYTES - frame_overhead_bytes(self.name, self.boot_id)
        if len(packed) <= room:
            return packed
        english = self._packer.pack(body)
        return english if len(english) <= room else packed

    def _wire_format(self, to: str, body: Body) -> int:
        """Return the format of a frame. A node that is too old to be admitted must still be able to read why."""
        return self._find_common_format(to) if isinstance(body, (Refused, Told)) else self.ledger_format

    def _find_common_format(self, peer: str) -> int:
        return min(self.ledger_format, self._peer_formats.get(peer, self.ledger_format))

    def send_final_log(self, kind: str, packed: bytes) -> None:
        """Send final log lines to every node, bypassing the core (daemon/protection/log_transfer_before_reset.py).

        `packed` must fit into one datagram. It is not forwarded, because any one node that gets it is enough.
        """
        for peer in self._peers:
            for run in self.replay_filter.live_runs(peer):
                self._send_to_run(peer, run, _FINAL_LOG_MARK + packed, kind)

    def _send_to_run(self, to: str, run: PeerRun, packed: bytes, kind: str, routes: Sequence[Route] = ()) -> None:
        parts = split_body(packed, measure_payload_room(routes))
        datagrams = [self._encode(to, run.session, part) for part in parts]
        # A node that is not in this node's configuration is answered at its source addresses.
        for link, configured in (self._peers.get(to) or run.sources).items():
            self._transmit(link, run.sources.get(link, configured), kind, *datagrams)
        self._forward(to, routes, *datagrams)

    def _choose_routes(self, to: str, body: Body | None) -> Sequence[Route]:
        """Return the routes of the next frame. While the links to the peer fail, a path note goes first."""
        now = self.loop.time()
        if len(self._peers) > 1:
            self.indirect_paths.record_sending(now, to, body)
        if not self.indirect_paths.is_needed(now, to):
            return ()
        self._send_path_note(to)
        return self.indirect_paths.list_routes(now, to)

    def _send_path_note(self, to: str) -> None:
        """Send a path note if one is due. Without a known run of the peer, a hello searches in its place."""
        note = self.indirect_paths.take_note(self.loop.time(), to)
        if note is None:
            return
        runs = self.replay_filter.live_runs(to)
        for run in runs:
            self._send_to_run(to, run, note.packed, "path", note.routes)
        if not runs:
            self._forward(to, note.routes, self._encode(to, NO_SESSION, b""))

    def _forward(self, to: str, routes: Sequence[Route], *datagrams: bytes) -> None:
        for route in routes:
            self._send_envelopes((self.name, *route, to), *datagrams)

    def _send_envelopes(self, stops: Route, *datagrams: bytes) -> None:
        """Send datagrams in envelopes to the stop after this node.

        A serial line carries no envelope. It is too slow, and would keep the groups on a node without any network.
        """
        hop = stops[stops.index(self.name) + 1]
        links = [(link, address) for link, address in self._peers.get(hop, {}).items() if link in self._sockets]
        for run in self.replay_filter.live_runs(hop):
            envelopes = [self._encode(hop, run.session, pack_envelope(stops, datagram)) for datagram in datagrams]
            for link, configured in links:
                self._transmit(link, run.sources.get(link, configured), "", *envelopes)

    def send_keepalive(self, to: str) -> None:
        """Send an empty frame to every live run of `to`, to show that each link works. Without a run, send a hello."""
        if to not in self._peers:
            return
        routes = self._choose_routes(to, None)
        for run in self.replay_filter.live_runs(to):
            self._send_to_run(to, run, b"", "hail", routes)
        if not self.replay_filter.live_runs(to):
            for link in self._peers[to]:
                self.greet(link, to)

    def greet(self, link: str, to: str | None = None) -> None:
        """Send a hello on one link, to one peer or to all. The reply carries the peer's session."""
        for peer, peer_links in self._peers.items():
            if link in peer_links and to in (None, peer):
                self._send_hello(peer, link, peer_links[link], NO_SESSION)

    def _send_hello(self, to: str, link: str, address: Any, echo: bytes) -> None:
        self._transmit(link, address, "", self._encode(to, echo, b""))

    def _encode(self, to: str, echo: bytes, packed: bytes) -> bytes:
        """Return the signed datagram of the next frame. A hello has nothing to encrypt, and any version can read it."""
        is_encrypted = bool(packed) and supports(self._find_common_format(to), Feature.ENCRYPTION)
        return encode_frame(self._next_frame(echo, packed), self.ids.id_for_peer(to), self.key, is_encrypted)

    def _next_frame(self, echo: bytes, packed: bytes) -> Frame:
        self._seq += 1
        return Frame(self.name, self.boot_id, self.incarnation, self.replay_filter.session, echo, self._seq, packed)

    def _transmit(self, link: str, address: Any, kind: str, *datagrams: bytes) -> None:
        if link in self._lines:
            self.sent += len(datagrams) * self._lines[link].send(kind, *datagrams)
            return
        sock = self._sockets.get(link)
        if sock is None:
            return
        for datagram in datagrams:
            try:
                sock.sendto(datagram, address)
                self.sent += 1
            except OSError as error:
                # Any datagram may be lost, and the receiver detects the silence. The error is kept for the status.
                self.unsent[f"{link}: {error.strerror}"] += 1
