"""Keeps database connections open between checks, so that a monitor still has one when the server has none free."""

import threading
from collections.abc import Hashable, Mapping
from typing import Any


class ConnectionPool:
    """The open connections of one group. A check takes its connection out, so no two threads share a connection."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._connections: dict[Hashable, Any] = {}
        self._released = False

    def take(self, key: Hashable) -> Any:
        with self._lock:
            return self._connections.pop(key, None)

    def keep(self, key: Hashable, connection: Any) -> None:
        with self._lock:
            if not self._released and self._connections.setdefault(key, connection) is connection:
                return
        connection.close()

    def release(self) -> None:
        """Close all connections without waiting, and any that a running check returns later."""
        with self._lock:
            connections = list(self._connections.values())
            self._connections = {}
            self._released = True
        if connections:
            try:
                threading.Thread(target=_close, args=(connections,), daemon=True).start()
            except RuntimeError:
                _close(connections)


def _close(connections: list[Any]) -> None:
    for connection in connections:
        connection.close()


class GroupConnectionPools:
    """One connection pool for each monitored group.

    A pool is released when its group stops, because a database shutdown may wait for all clients.
    """

    def __init__(self) -> None:
        self._groups: dict[str, tuple[Any, ConnectionPool]] = {}

    def follow(self, groups: Mapping[str, Any]) -> None:
        """Update the pools to match the groups that the coordinator wants monitored.

        A changed group gets a new pool.
        """
        same = {name: entry for name, entry in self._groups.items() if groups.get(name) == entry[0]}
        for name in self._groups.keys() - same.keys():
            self._groups[name][1].release()
        self._groups = {name: same.get(name) or (watched, ConnectionPool()) for name, watched in groups.items()}

    def of(self, group: str) -> ConnectionPool | None:
        entry = self._groups.get(group)
        return entry[1] if entry else None
