"""Replicates the secrets (sundog/secret) to all nodes, over the encrypted connection of sundog/peer_requests.py.

A node that has secrets offers their versions to each node that joins, and periodically to all nodes. The other node
replies with the names that it needs, and receives those secrets. A cluster without secrets sends nothing.
"""

import asyncio
import json
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, NamedTuple, TypeVar

from sundog.core.ledger.ledger import Member
from sundog.daemon.tasks import Alarm, in_thread, next_aligned
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.peer_requests import PeerClient
from sundog.secret.store import SecretStore, SecretUpdate
from sundog.system import host_speed

#: Offers that become due within this interval are sent together.
_BATCH_S = 0.5
_RETRY_S = 5.0
#: Multiplied by the number of other nodes, so that a large cluster costs each node no more than a small one.
_OFFER_INTERVAL_S = 30.0
_TIMEOUT_S = 20.0
_MAX_CONCURRENT = 8

Result = TypeVar("Result")


class SecretOffer(NamedTuple):
    """A peer's ledger entry at the time of the last offer, and when the next offer is due."""

    member: Member | None
    due_at: float


class SecretReplicator:
    """Offers this node's secrets to its peers, and stores theirs. `members` returns the members in the ledger."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        store: SecretStore,
        peers: PeerClient,
        members: Callable[[], Mapping[str, Member]],
        tell: Callable[[str, str, str], None],
        on_changed: Callable[[], None],
    ) -> None:
        self.store = store
        self._loop = loop
        self._peers = peers
        self._members = members
        self._log = tell
        self._offers: dict[str, SecretOffer] = {}
        self._has_secrets = asyncio.Event()
        self._alarm = Alarm(loop)
        self._semaphore = asyncio.Semaphore(_MAX_CONCURRENT)
        self._last_error = ""
        self.wrong_values: dict[str, str] = {}  # the states of those secrets, from the last `check_files`
        self.on_changed = on_changed

    async def call(self, method: Callable[..., Result], *arguments: Any) -> Result:
        """Run a blocking method of the store in a thread."""
        result: Result = await in_thread(self._loop, partial(method, *arguments))
        return result

    async def check_files(self) -> None:
        """Find the secrets whose files on this node lack their values."""
        if not self._has_secrets.is_set():
            return
        try:
            self.wrong_values = await self.call(self.store.find_wrong_values)
        except SundogError as error:
            self._log_error(error)

    async def run(self) -> None:
        """Send offers as they become due, once this node has any secret."""
        try:
            if await self.call(self.store.versions):
                self._has_secrets.set()
        except SundogError as error:
            self._log_error(error)
        await self._has_secrets.wait()
        while True:
            await asyncio.gather(*(self.send(node) for node in self._peers.others() if self._is_due(node)))
            for node in self._peers.others():
                self.wake(self._offers[node].due_at if node in self._offers else 0.0)
            await self._alarm.wait()

    def wake(self, at: float = 0.0) -> None:
        """Look for due offers at that time, or now. Call this when the ledger or the configuration changes."""
        self._alarm.set(next_aligned(max(at, self._loop.time()), host_speed.scale(_BATCH_S)))

    def _is_due(self, node: str) -> bool:
        offer = self._offers.get(node)
        member = self._members().get(node)
        if offer is None or self._loop.time() >= offer.due_at:
            return True
        return member is not None and member.joined and member != offer.member

    async def send_to_all(self) -> dict[str, str]:
        """Update all other nodes. Return, for each node, why that failed, or "" on success."""
        nodes = self._peers.others()
        errors = await asyncio.gather(*map(self.send, nodes))
        self._has_secrets.set()
        return dict(zip(nodes, errors))

    async def send(self, node: str) -> str:
        """Bring one node up to date. Return why that failed, or "" on success."""
        member = self._members().get(node)
        failure = ""
        try:
            async with self._semaphore:
                await self._exchange(node)
        except SundogError as error:
            failure = error.what
        retry_soon = failure and member is not None and member.joined
        pause_s = _RETRY_S if retry_soon else _OFFER_INTERVAL_S * len(self._peers.others())
        self._offers[node] = SecretOffer(member, self._loop.time() + pause_s)
        self.wake(self._offers[node].due_at)
        return failure

    async def _exchange(self, node: str) -> None:
        updates = await self.call(self.store.updates)
        versions = {name: update.version for name, update in updates.items()}
        answer = await self._peers.ask(node, {"op": "secret-offer", "versions": json.dumps(versions)}, _TIMEOUT_S)
        wanted = {name: update for name, update in updates.items() if name in answer["wanted"]}
        if wanted:
            request = {"op": "secret-store", "updates": json.dumps(wanted), "node": self._peers.name}
            await self._peers.ask(node, request, _TIMEOUT_S)

    async def receive(self, updates: Mapping[str, SecretUpdate], sender: str) -> None:
        """Store the secrets that another node has sent. Raises SundogError."""
        try:
            names = await self.call(self.store.apply, updates)
        except SundogError as error:
            self._log_error(error)
            raise
        self._last_error = ""
        self._has_secrets.set()
        if names:
            self.on_changed()
        for name in names:
            template = (
                msg("secret {name} was removed on this node, as sent by {sender}")
                if updates[name].value is None
                else msg("secret {name} was stored on this node, as sent by {sender}")
            )
            self._log(
                "SECRET-CHANGED",
                "notice",
                template.format(name=name, sender=sender),
            )

    def _log_error(self, error: SundogError) -> None:
        if str(error) != self._last_error:
            self._last_error = str(error)
            self._log("SECRET-FAILED", "error", msg("this node cannot store secrets: {error}", error=error))
