"""Manages the workers of the quorum devices that this node writes to."""

import asyncio
from collections.abc import Callable, Collection
from dataclasses import replace
from functools import partial

from sundog.config.model import Cluster, PassiveHolder, Timing, WitnessHolder, ZooKeeperHolder
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import WriteDisk
from sundog.core.messages.frames import Block
from sundog.daemon.quorum._exchange_meter import ExchangeMeter
from sundog.daemon.quorum.device_locations_file import QuorumDeviceRegistry
from sundog.daemon.quorum.device_worker import LogFunction, QuorumDeviceWorker, ResultCallback
from sundog.daemon.quorum.duplicate_devices import DuplicateDeviceGuard
from sundog.errors import ConfigProblem, SundogError
from sundog.quorum.device import QuorumDeviceClient
from sundog.quorum.disk.client import QuorumDiskClient
from sundog.quorum.witness_client import WitnessClient

WorkerFactory = Callable[[PassiveHolder], QuorumDeviceWorker]


def network_timeout_s(cluster: Cluster) -> float:
    """Return the timeout of an exchange over the network. After it, a retry or another server is more promising."""
    return cluster.timing.timeout_s / 2


def create_client(holder: PassiveHolder, cluster: Cluster, name: str, key: bytes, anew: bool) -> QuorumDeviceClient:
    """Create this node's client for a quorum device. `anew` allows it to initialise an empty store.

    Raises ConfigProblem if software that the device needs is not installed.
    """
    if isinstance(holder, WitnessHolder):
        return WitnessClient(
            holder.address, holder.port, cluster.name, name, key, network_timeout_s(cluster), holder.name
        )
    if isinstance(holder, ZooKeeperHolder):
        from sundog.quorum.zookeeper import ZooKeeperClient

        return ZooKeeperClient(holder, cluster.name, key, network_timeout_s(cluster), anew)
    return QuorumDiskClient(holder.on(name), cluster.name, tuple(sorted(cluster.nodes)), name, key)


class _DeferredClient(QuorumDeviceClient):
    """The client of a device that a ledger names, but for which this node still lacks software or a password file."""

    def __init__(self, create: Callable[[], QuorumDeviceClient]) -> None:
        self._create = create
        self._client: QuorumDeviceClient | None = None

    def exchange(self, block: Block | None) -> tuple[Block, ...]:
        self._client = self._client or self._create()
        blocks = self._client.exchange(block)
        self.store_id = self._client.store_id
        return blocks

    def close(self) -> None:
        if self._client is not None:
            self._client.close()


def _may_start_empty(holder: str, ledger: Ledger) -> bool:
    """Return whether the device can start empty without loss: there is no ledger yet, or quorum was forced
    without it.
    """
    return ledger.version == 0 or (ledger.forced is not None and holder not in ledger.voter_names)


def worker_factory(
    loop: asyncio.AbstractEventLoop,
    cluster: Cluster,
    name: str,
    key: bytes,
    ledger: Callable[[], Ledger],
    aliases: DuplicateDeviceGuard,
    answer: ResultCallback,
    tell: LogFunction,
    timing: Callable[[], Timing],
) -> WorkerFactory:
    """Return a function that creates the worker for a device. Raises ConfigProblem.

    A hung disk gets the whole of `timing.timeout`.
    """

    def make(holder: PassiveHolder) -> QuorumDeviceWorker:
        create = partial(
            create_client, holder, replace(cluster, timing=timing()), name, key, _may_start_empty(holder.name, ledger())
        )
        try:
            client = create()
        except ConfigProblem:
            client = _DeferredClient(create)
        return QuorumDeviceWorker(
            loop, name, holder.name, holder.kind, client, timing().timeout_s, aliases, answer, tell
        )

    for holder in cluster.holders.values():
        if isinstance(holder, ZooKeeperHolder) and ledger().version == 0:
            # A new node has no group to lose, so it refuses to start without kazoo or the password.
            create_client(holder, cluster, name, key, False).close()
    return make


class QuorumDevices:
    """The workers of all quorum devices that this node writes to. Each is started on first use."""

    def __init__(self, racks: QuorumDeviceRegistry, make: WorkerFactory) -> None:
        self.registry = racks
        self._create_worker = make
        self._workers: dict[str, tuple[PassiveHolder, QuorumDeviceWorker]] = {}
        self._closing: list[tuple[PassiveHolder, QuorumDeviceWorker]] = []  # closed, but possibly still in an exchange
        self._needed: Collection[str] = ()

    def write(self, order: WriteDisk) -> None:
        device = self.registry.devices.get(order.device)
        if device is None:
            return  # the same step of the core has dropped it
        entry = self._workers.get(order.device)
        if entry is None or entry[0] != device:
            self._close_worker(order.device)
            if self._is_in_use(order.device, device):
                return  # an earlier write may still complete, and would overwrite a newer one
            entry = self._workers[order.device] = (device, self._create_worker(device))
        entry[1].write(order)

    def list_meters(self) -> dict[str, ExchangeMeter]:
        """Return the measurements of each device in use. They begin anew with each worker."""
        return {name: worker.meter for name, (_, worker) in self._workers.items()}

    def list_errors(self) -> dict[str, SundogError]:
        """Return the error of each device whose last exchange has failed."""
        return {name: worker.last_error for name, (_, worker) in self._workers.items() if worker.last_error}

    def reconfigure(self, cluster: Cluster) -> None:
        """Register the devices of a newly activated configuration."""
        self.registry.update(cluster, self._needed)

    def retain(self, needed: Collection[str]) -> None:
        """Close the workers of devices that neither the configuration nor the ledger names any longer."""
        if needed is not self._needed:
            self._needed = needed
            for name in sorted(set(self._workers) - set(needed)):
                self._close_worker(name)

    def _is_in_use(self, name: str, holder: PassiveHolder) -> bool:
        """Return whether a worker still runs under this name, or under another name for the same device."""
        others = [*self._closing, *self._workers.values()]
        return any(
            not worker.has_ended and (other.name == name or replace(other, name=name) == holder)
            for other, worker in others
        )

    def _close_worker(self, name: str) -> None:
        entry = self._workers.pop(name, None)
        if entry is not None:
            entry[1].close()
            self._closing = [other for other in self._closing if not other[1].has_ended] + [entry]

    def close(self) -> None:
        """Close all workers. A later write creates a new one, with the timing that is active then."""
        for name in list(self._workers):
            self._close_worker(name)
