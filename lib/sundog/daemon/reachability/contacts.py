"""Keeps in touch with this node's neighbours, by pings and by the heartbeats that arrive anyway.

Replies are expected only from a neighbour that has once replied to this host, because a firewall may drop pings. A file
lists those neighbours, so that a fault that outlasts the coordinator is still noticed. It also lists the subnets in
which the host has had a route (routes.py). Times are on the loop's clock.
"""

import asyncio
import contextlib
from collections import deque
from collections.abc import Mapping
from functools import partial

from sundog.atomic_files import write_atomically
from sundog.core.member.membership import NEVER
from sundog.core.member.reachability import SILENT_AFTER_S, Contact
from sundog.core.messages.events import NeighboursPinged
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.reachability._answer_log import AnswerLog
from sundog.daemon.reachability.client_networks import ClientNetwork, Neighbour
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.net.echo import EchoSockets

#: A ping counts as missed after this time, until a late reply arrives.
REPLY_WAIT_S = 0.4
#: While a group may be about to stop for a silence, the pings are repeated this often.
REPEAT_S = 0.1
#: A firewall is suspected after two rounds without any reply, which is before the silence is reported.
_FILTER_AFTER_S = 4.5
_REMEMBERED_TESTS = 256
#: In the file, this stands for a route, in place of a neighbour's address.
_ROUTE = "route"


def _key(subnet: str, neighbour: Neighbour) -> str:
    return f"{subnet} {neighbour.address}"


class ContactTracker:
    def __init__(self, daemon: Coordinator, path: str) -> None:
        self._daemon = daemon
        self._path = path
        self._echo = EchoSockets(daemon.loop, self._record_reply)
        self._sequence = 0
        self._requests: dict[tuple[str, int], str] = {}  # of the current round: address and sequence -> key
        self._tests: deque[tuple[str, int]] = deque(maxlen=_REMEMBERED_TESTS)  # the pings of `test_networks`
        self._replies: dict[str, AnswerLog] = {}
        self._heartbeats: dict[str, AnswerLog] = {}
        self._unanswered: dict[str, Neighbour] = {}  # in the current round
        self._round_at = NEVER
        self._saved: set[str] = set()
        with contextlib.suppress(OSError, ValueError), open(path, encoding="ascii") as file:
            self._saved = set(file.read().splitlines())
        self._responders = set(self._saved)
        self.socket_error: OSError | None = None

    def close(self) -> None:
        self._echo.close()

    @property
    def is_current(self) -> bool:
        """False after a stall of this coordinator, which explains any silence."""
        return self._daemon.loop.time() - self._round_at < SILENT_AFTER_S

    @property
    def _heartbeat_gap_s(self) -> float:
        return max(SILENT_AFTER_S, self._daemon.node.links.patience_s / 2)

    def run_round(self, networks: Mapping[str, ClientNetwork]) -> None:
        """Ping the neighbours, and note their latest heartbeats."""
        self._record_misses()
        now = self._daemon.loop.time()
        replies, heartbeats = (
            logs if self.is_current else {key: log.restart(now) for key, log in logs.items()}
            for logs in (self._replies, self._heartbeats)
        )
        self._round_at = now
        self._replies = {}
        self._heartbeats = {}
        self._requests = {}
        self._unanswered = {}
        self.socket_error = None
        for subnet, network in networks.items():
            for neighbour in network.neighbours:
                key = _key(subnet, neighbour)
                if neighbour.is_pinged and self._ping(key, neighbour):
                    self._replies[key] = replies.get(key) or AnswerLog(now)
                    self._unanswered[key] = neighbour
                if neighbour.node in self._daemon.cluster.nodes:
                    self._heartbeats[key] = heartbeats.get(key) or AnswerLog(now)
                    self._record_heartbeats(self._heartbeats[key], neighbour)

    def _record_heartbeats(self, log: AnswerLog, neighbour: Neighbour) -> None:
        heard_at = self._daemon.node.last_heard_by_link(neighbour.node).get(neighbour.link, NEVER)
        if heard_at > log.last_at:
            log.record_answer(heard_at, self._heartbeat_gap_s)
        elif self._round_at > log.last_at + self._heartbeat_gap_s:
            log.record_miss(log.last_at)

    def _record_misses(self) -> None:
        if self.is_current and self._daemon.loop.time() >= self._round_at + REPLY_WAIT_S:
            for key in self._unanswered:
                self._replies[key].record_miss(self._round_at)

    async def ping_again(self) -> None:
        """Give the neighbours that have not answered in this round another chance, and wait for their replies."""
        for key, neighbour in self._unanswered.items():
            self._ping(key, neighbour)
        for _ in range(round(REPLY_WAIT_S / REPEAT_S)):
            await asyncio.sleep(REPEAT_S)
            self.ping_silent()

    def ping_silent(self) -> None:
        """Ping the silent neighbours. Others are left out, because further tries would hide a loss of packets."""
        for key, neighbour in self._unanswered.items():
            if self._replies[key].last_at < self._daemon.loop.time() - SILENT_AFTER_S:
                self._ping(key, neighbour)

    def test_networks(self, networks: Mapping[str, ClientNetwork]) -> None:
        """Ping each network's routers for the core, or its other neighbours. Only those that have replied count."""
        targets = []
        for subnet, network in networks.items():
            known = [neighbour for neighbour in network.neighbours if _key(subnet, neighbour) in self._responders]
            targets += [neighbour for neighbour in known if neighbour.is_router] or known
        for neighbour in targets:
            self._ping("", neighbour)
            self._tests.append((neighbour.address, self._sequence))
        if not targets:
            self._daemon.submit(NeighboursPinged(has_answer=False))

    def find_heard_node(self, subnet: str, network: ClientNetwork) -> Neighbour | None:
        """Return a node whose heartbeats arrive, although it has stopped answering pings when all neighbours did."""
        neighbours = {_key(subnet, neighbour): neighbour for neighbour in network.neighbours}
        pinged = [key for key in neighbours if key in self._replies and key in self._responders]
        latest_at = max((self._replies[key].last_at for key in pinged), default=NEVER)
        if latest_at > self._daemon.loop.time() - _FILTER_AFTER_S:
            return None
        heard = (key for key in pinged if key in self._heartbeats and not self._heartbeats[key].is_missing)
        latest = (key for key in heard if self._replies[key].last_at > latest_at - _FILTER_AFTER_S)
        return next((neighbours[key] for key in latest), None)

    def forget_responders(self, subnet: str, network: ClientNetwork) -> None:
        self._responders -= {_key(subnet, neighbour) for neighbour in network.neighbours}

    def remember_route(self, subnet: str) -> None:
        self._responders.add(f"{subnet} {_ROUTE}")

    def has_had_route(self, subnet: str) -> bool:
        return f"{subnet} {_ROUTE}" in self._responders

    def _ping(self, key: str, neighbour: Neighbour) -> bool:
        """Send an echo request, and return whether there is a socket for it."""
        self._sequence = (self._sequence + 1) & 0xFFFF
        self._requests[neighbour.address, self._sequence] = key
        try:
            self._echo.send(neighbour.address, self._sequence, neighbour.interface)
        except OSError as error:
            self.socket_error = error
            return False
        return True

    def _record_reply(self, address: str, sequence: int) -> None:
        if (address, sequence) in self._tests:
            self._daemon.submit(NeighboursPinged(has_answer=True))
        key = self._requests.get((address, sequence), "")
        if key in self._replies:
            self._replies[key].record_answer(self._round_at, SILENT_AFTER_S)
            self._unanswered.pop(key, None)
            self._responders.add(key)

    def list_contacts(self, subnet: str, network: ClientNetwork) -> dict[str, Contact]:
        """Return the contacts in one network. Pings count before heartbeats, because they test both directions."""
        now = self._daemon.loop.time()
        self._record_misses()
        contacts = {}
        for neighbour in network.neighbours:
            key = _key(subnet, neighbour)
            is_pinged = key in self._replies and key in self._responders
            log = self._replies[key] if is_pinged else self._heartbeats.get(key)
            gap_s = SILENT_AFTER_S if is_pinged else self._heartbeat_gap_s
            if log is not None:
                contacts[neighbour.address] = log.to_contact(now, neighbour.is_router, gap_s)
        return contacts

    async def save_responders(self) -> None:
        """Write the file if a neighbour has replied for the first time. A failed write is repeated at the next call."""
        responders = set(self._responders)
        if responders != self._saved:
            text = "".join(f"{key}\n" for key in sorted(responders))
            with contextlib.suppress(OSError, SundogError):
                await in_thread(self._daemon.loop, partial(write_atomically, self._path, text.encode()))
                self._saved = responders
