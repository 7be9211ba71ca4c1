"""Collects the contacts of the other nodes, by requests, or in a pair from the notes on its quorum device."""

from collections.abc import Callable

from sundog.core.member.membership import NEVER
from sundog.core.member.reachability import Contact, Contacts
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.reachability._links import LINK, LINK_PREFIX
from sundog.json_types import Answer
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

_REPLY_TIMEOUT_S = 3.0
_REPLY_LIFETIME_S = 6.0


class PeerContacts:
    def __init__(self, daemon: Coordinator, peers: PeerClient, on_reply: Callable[[], None]) -> None:
        self._daemon = daemon
        self._peers = peers
        self._on_reply = on_reply
        self._asked_at: dict[str, float] = {}
        self._awaited: set[str] = set()
        self._replies: dict[str, tuple[float, Answer]] = {}  # each with the time of its request

    def ask(self, pause_s: float) -> None:
        """Ask each member that has not been asked within this time. A silent one delays no other."""
        now = self._daemon.loop.time()
        for node in self._peers.up():
            if node not in self._awaited and now >= self._asked_at.get(node, NEVER) + pause_s:
                self._asked_at[node] = now
                self._awaited.add(node)
                self._daemon.start_task(self._ask_node(node))

    async def _ask_node(self, node: str) -> None:
        replies = await self._peers.ask_all({"op": "network-contacts"}, [node], host_speed.scale(_REPLY_TIMEOUT_S))
        self._awaited.remove(node)
        if replies[node]["ok"]:
            self._replies[node] = self._asked_at[node], replies[node]
            self._on_reply()

    def list_by_node(self, key: str) -> dict[str, Contacts]:
        """Return the recent contacts of the other nodes, for a subnet or a link."""
        found = self._list_entries(key)
        if not key.startswith(LINK_PREFIX):
            return found
        return {node: found[node] or steady for node, steady in self._list_entries(LINK).items()}

    def _list_entries(self, key: str) -> dict[str, Contacts]:
        in_notes = self._daemon.node.disk_relay.list_peer_contacts(self._daemon.loop.time(), key)
        return {**in_notes, **self._read_replies("contacts", key)}

    def list_routes(self, subnet: str) -> dict[str, Contacts]:
        """Return the routers that work for each node that has just replied."""
        return self._read_replies("routes", subnet)

    def _read_replies(self, field: str, key: str) -> dict[str, Contacts]:
        now = self._daemon.loop.time()
        found: dict[str, Contacts] = {}
        for node, (asked_at, reply) in self._replies.items():
            if now < asked_at + _REPLY_LIFETIME_S:
                rows = reply.get(field, {}).get(key, {})
                found[node] = {address: _read_contact(row).aged(now - asked_at) for address, row in rows.items()}
        return found


def _read_contact(row: Answer) -> Contact:
    changes_s = tuple(row["changes_s"])
    return Contact(row["last_s"], row["first_s"], row["is_router"], row["silent_after_s"], changes_s)
