"""Detects two quorum devices that are one store, such as a partition seen over two controllers or a witness with two
addresses.

Such a store has only one vote. Each name has its own worker, and one worker could overwrite a block that the other had
acknowledged with an older one. So only the worker of the first name may use the store.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager

from sundog.daemon.quorum.device_locations_file import QuorumDeviceRegistry
from sundog.messages import msg
from sundog.quorum.device import QuorumDeviceFailed, QuorumDeviceRefused


class DuplicateDeviceGuard:
    """Tracks the store ID that each worker thread has found, and refuses a second name for the same store."""

    def __init__(self, racks: QuorumDeviceRegistry) -> None:
        self._registry = racks
        self._lock = threading.Lock()
        self._store_ids: dict[str, str] = {}  # device name -> store ID
        self._writing: dict[str, str] = {}  # the same, for the devices that may be writing now

    @contextmanager
    def using(self, device: str, store_id: str) -> Iterator[None]:
        """Reserve the store with this ID while a device's worker writes to it. Raises QuorumDeviceRefused,
        QuorumDeviceFailed.
        """
        with self._lock:
            self._store_ids[device] = store_id
            first = next((name for name in self._registry.devices if self._store_ids.get(name) == store_id), device)
            if first != device:
                raise QuorumDeviceRefused(
                    msg("it is the same store as quorum device {first}, and has only one vote", first=first),
                    msg("run 'sundog quorum remove {device}'; another vote needs another disk or host", device=device),
                )
            if store_id in self._writing.values():
                raise QuorumDeviceFailed(
                    msg("a write under its other name has not finished"), msg("it is retried automatically")
                )
            self._writing[device] = store_id
        try:
            yield
        finally:
            with self._lock:
                del self._writing[device]

    def forget(self, device: str) -> None:
        """Forget a device whose worker thread has ended."""
        with self._lock:
            self._store_ids.pop(device, None)
