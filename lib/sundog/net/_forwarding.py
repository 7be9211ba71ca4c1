"""Decides when frames also travel through other nodes, and through which. Pure: the caller passes the time.

A node *misses* a peer that has stopped answering on the links. It then sends that peer a *path note* in each interval
in which it has a frame for it. A note is a signed frame like any other. It says whether its sender needs an indirect
path, and which *routes* have brought the peer's frames since the previous note. The peer answers with its own note.
Each direction thus gets routes that are known to work in that direction, and a cut in one direction is no special
case.

Only notes search for a route, through several nodes at once. A route is one forwarder. If none is found in a small
cluster, the forwarders pass the search on, and the route is a chain of them. All other frames take at most two routes,
and none before one is known, so a dead node costs little traffic. Frames are always sent on the links as well.

A forwarder gets each datagram unchanged in an *envelope*, which is a frame of its own. The envelope lists its *stops*:
the first sender, the route and the final receiver. No node is listed twice, so no envelope circles.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import NamedTuple

from sundog.core.messages.frames import Body, Heartbeat, Write
from sundog.net.codec import MAX_PAYLOAD_BYTES
from sundog.net.frame import frame_overhead_bytes

# No encoded body or fragment begins with one of these bytes.
ENVELOPE_MARK = b"e"
NOTE_MARK = b"n"
_LONGEST_NAME = "n" * 32  # of a node or a boot
_ANY_NODES = "*"  # the end of a route that its last forwarder is to extend

Route = tuple[str, ...]

# Numbers of heartbeat intervals.
_SILENT_BEATS = 1.5  # a leader and its member exchange frames in every interval
_ANSWER_BEATS = 0.5
_UNGRANTED_BEATS = 2.5  # the links may carry other frames, and still lose each heartbeat or its grant
_GREETING_BEATS_PER_NODE = 1.25  # other nodes greet each other in turn
_LOSSY_BEATS = 10.0  # the links count as lossy for this long after a frame has come only indirectly
_NOTE_BEATS = 0.9
_GONE_BEATS = 10.0  # a peer that misses its greeting by this much is probably down
_GONE_NOTE_BEATS = 5.0

_REMEMBERED_FRAMES = 64  # of those that have come only indirectly
_REMEMBERED_SEARCHES = 128  # of those that this node has passed on
_ROUTES = 2
#: A search asks this many nodes at once, which is all of them in a cluster of eight.
_SEARCHED_NODES = 6
#: The search begins again after this many notes without a confirmation.
_UNCONFIRMED_NOTES = 2


def pack_envelope(stops: Sequence[str], datagram: bytes) -> bytes:
    return ENVELOPE_MARK + ",".join(stops).encode() + b" " + datagram


def unpack_envelope(packed: bytes) -> tuple[Route, bytes]:
    """Return the stops and the datagram."""
    stops, _, datagram = packed[len(ENVELOPE_MARK) :].partition(b" ")
    return tuple(stops.decode(errors="replace").split(",")), datagram


def measure_payload_room(routes: Sequence[Route]) -> int:
    """Return the size of the largest payload whose envelope fits into one datagram on each of these routes."""
    if not routes:
        return MAX_PAYLOAD_BYTES
    stops = [_LONGEST_NAME] * (max(map(len, routes)) + 2)
    return MAX_PAYLOAD_BYTES - len(pack_envelope(stops, b"")) - frame_overhead_bytes(_LONGEST_NAME, _LONGEST_NAME)


def _select_shortest(routes: Sequence[Route]) -> list[Route]:
    fewest = min(map(len, routes), default=0)
    return [route for route in routes if len(route) == fewest][:_ROUTES]


class PathNote(NamedTuple):
    packed: bytes
    routes: list[Route]  # that are to carry it


@dataclass
class _Path:
    """What this node knows about the ways to and from one peer."""

    direct_at: float  # when a link last brought a frame
    heard_at: float  # the same for any way
    answer_due_at: float  # for the frames that were sent since `direct_at`
    is_missed: bool = False
    granted_at: float = -inf  # when the peer last renewed this node's lease
    ungranted_at: float = -inf  # when this node last sent a heartbeat although its recent ones had got no grant
    rescued: dict[int, float] = field(default_factory=dict)  # arrival of the frames that no link has brought, by number
    is_asked: bool = False  # the peer's last note has asked for an indirect path
    routes: list[Route] = field(default_factory=list)  # towards the peer
    trusted_notes: int = 0  # that may still be sent before `routes` is in doubt
    has_searched: bool = False  # the last note has asked for a route, and none has been confirmed since
    carriers: list[Route] = field(default_factory=list)  # that have brought frames since our last note, fastest first
    noted_at: float = -inf
    turn: int = 0  # of the search


class IndirectPaths:
    """The paths between the node `name` and its peers."""

    def __init__(self, now: float, name: str, beat_s: float) -> None:
        self.beat_s = beat_s
        self._name = name
        self._began_at = now
        self._nodes: list[str] = []
        self._paths: dict[str, _Path] = {}
        self._passed_searches: dict[bytes, None] = {}  # their datagrams, oldest first

    def set_forwarders(self, nodes: Iterable[str]) -> None:
        """Name the nodes that could forward. Each node begins its search at another one, to spread the load."""
        self._nodes = sorted(nodes, key=lambda node: (node < self._name, node))

    def _find_path(self, peer: str) -> _Path:
        if peer not in self._paths:
            # The links greet every peer when they open.
            self._paths[peer] = _Path(self._began_at, self._began_at, self._began_at + _SILENT_BEATS * self.beat_s)
        return self._paths[peer]

    @property
    def _greeting_s(self) -> float:
        """The longest silence of a peer whose links work."""
        return _GREETING_BEATS_PER_NODE * (len(self._nodes) + 1) * self.beat_s

    # ---- evidence

    def record_sending(self, now: float, peer: str, body: Body | None) -> None:
        """Record that a frame is due for the peer, and decide whether the peer is missed. A greeting has no body."""
        path = self._find_path(peer)
        if body is not None:
            due_at = now + _ANSWER_BEATS * self.beat_s
            if not isinstance(body, Write):  # only a write is answered at once
                due_at = max(due_at, path.direct_at + _SILENT_BEATS * self.beat_s)
            path.answer_due_at = min(path.answer_due_at, due_at)
            path.is_missed |= now > path.answer_due_at
        path.is_missed |= now > path.direct_at + self._greeting_s
        if isinstance(body, Heartbeat) and _UNGRANTED_BEATS < (now - path.granted_at) / self.beat_s < _LOSSY_BEATS:
            path.ungranted_at = now

    def record_grant(self, now: float, peer: str) -> None:
        self._find_path(peer).granted_at = now

    def record_direct_frame(self, now: float, peer: str, seq: int) -> None:
        path = self._find_path(peer)
        path.rescued.pop(seq, None)  # the forwarded copy was only faster
        path.direct_at = now
        path.heard_at = now
        path.answer_due_at = inf
        path.is_missed = False
        if (path.routes or path.carriers or path.has_searched) and not self.is_needed(now, peer):
            path.routes = []
            path.has_searched = False
            path.carriers = []
            path.trusted_notes = 0

    def record_indirect_frame(self, now: float, peer: str, seq: int, carrier: Route, is_new: bool) -> None:
        """Record a frame that has come on the route `carrier`. `is_new` means that no copy came before."""
        path = self._find_path(peer)
        path.heard_at = now
        if is_new:
            path.rescued[seq] = now
            if len(path.rescued) > _REMEMBERED_FRAMES:
                del path.rescued[next(iter(path.rescued))]
        if self._is_route(carrier, peer) and carrier not in path.carriers:
            path.carriers.append(carrier)
            if not path.trusted_notes:
                # Most paths work in both directions.
                path.routes = [route[::-1] for route in _select_shortest(path.carriers)]

    def record_note(self, peer: str, packed: bytes) -> None:
        path = self._find_path(peer)
        need, *words = packed[len(NOTE_MARK) :].decode(errors="replace").split(" ")
        path.is_asked = need == "1"
        routes = [tuple(word.split(",")) for word in words]
        confirmed = [route for route in routes if self._is_route(route, peer)]
        if confirmed:
            path.routes = confirmed[:_ROUTES]
            path.trusted_notes = _UNCONFIRMED_NOTES
            path.has_searched = False

    def _is_route(self, route: Route, peer: str) -> bool:
        return 0 < len(route) == len({name for name in route if name in self._nodes and name != peer})

    # ---- decisions

    def _lacks_frames(self, now: float, path: _Path) -> bool:
        rescued_at = next(reversed(path.rescued.values()), -inf)
        return path.is_missed or now < max(rescued_at, path.ungranted_at) + _LOSSY_BEATS * self.beat_s

    def is_needed(self, now: float, peer: str) -> bool:
        """Return whether the links between this node and the peer fail in either direction."""
        path = self._find_path(peer)
        return path.is_asked or self._lacks_frames(now, path)

    def list_routes(self, now: float, peer: str) -> list[Route]:
        """Return the routes on which a frame for the peer is to travel."""
        return self._find_path(peer).routes if self.is_needed(now, peer) else []

    def list_confirmed_forwarders(self, now: float, peer: str) -> list[str]:
        """Return the first forwarder of each route on which the peer has recently received frames."""
        return [route[0] for route in self.list_routes(now, peer)] if self._find_path(peer).trusted_notes else []

    def take_note(self, now: float, peer: str) -> PathNote | None:
        """Return the next note for the peer, or None if the last one is too recent."""
        path = self._find_path(peer)
        is_gone = now > path.heard_at + self._greeting_s + _GONE_BEATS * self.beat_s
        if now < path.noted_at + (_GONE_NOTE_BEATS if is_gone else _NOTE_BEATS) * self.beat_s:
            return None
        if is_gone:
            path.routes = []
            path.has_searched = False
        words = ["1" if self._lacks_frames(now, path) else "0", *map(",".join, _select_shortest(path.carriers))]
        routes = self._extend_search(peer, path) if self.is_needed(now, peer) else []
        path.has_searched = bool(routes) and not path.trusted_notes
        path.noted_at = now
        path.carriers = []
        path.trusted_notes = max(path.trusted_notes - 1, 0)
        return PathNote(NOTE_MARK + " ".join(words).encode(), routes)

    def _extend_search(self, peer: str, path: _Path) -> list[Route]:
        """Return the known routes, and the nodes whose turn it is to be tried. Missed nodes come last."""
        others = [node for node in self._nodes if node != peer]
        if path.has_searched and 1 < len(others) <= _SEARCHED_NODES:
            return [(node, _ANY_NODES) for node in others]
        untried = [node for node in others if (node,) not in path.routes]
        count = (_ROUTES if path.trusted_notes else _SEARCHED_NODES) - (len(others) - len(untried))
        first = path.turn % max(len(untried), 1)
        path.turn = first + count
        untried = sorted(untried[first:] + untried[:first], key=lambda node: self._find_path(node).is_missed)
        return path.routes + [(node,) for node in untried[:count]]

    def list_onward_stops(self, stops: Route, datagram: bytes) -> list[Route]:
        """Return the stops of each envelope in which this node is to pass a datagram on."""
        if self._name not in stops[1:-1] or len(set(stops)) < len(stops):
            return []
        *passed, last, receiver = stops
        if last != _ANY_NODES:
            return [stops]
        if datagram in self._passed_searches:
            # A chain may have been faster than the first sender, but a single forwarder is the better route.
            return [(*passed, receiver)] if len(passed) == 2 else []
        self._passed_searches[datagram] = None
        if len(self._passed_searches) > _REMEMBERED_SEARCHES:
            del self._passed_searches[next(iter(self._passed_searches))]
        longer = [(*passed, node, _ANY_NODES, receiver) for node in self._nodes if node not in stops]
        return [(*passed, receiver), *longer]
