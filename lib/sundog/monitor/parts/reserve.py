"""Database connections that stay open between looks, so that a monitor has one when the server has none free."""

import threading
from typing import Any, Hashable, Mapping, Optional


class Reserve:
    """The open connections of one group. A look takes its connection out, so no two threads share one."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._kept: dict[Hashable, Any] = {}
        self._released = False

    def take(self, key: Hashable) -> Any:
        with self._lock:
            return self._kept.pop(key, None)

    def keep(self, key: Hashable, connection: Any) -> None:
        with self._lock:
            if not self._released and self._kept.setdefault(key, connection) is connection:
                return
        connection.close()

    def release(self) -> None:
        """Close all, and any that a running look returns later. Does not wait."""
        with self._lock:
            kept = list(self._kept.values())
            self._kept = {}
            self._released = True
        if kept:
            try:
                threading.Thread(target=_close, args=(kept,), daemon=True).start()
            except RuntimeError:
                _close(kept)


def _close(connections: list[Any]) -> None:
    for connection in connections:
        connection.close()


class Reserves:
    """A reserve for each watched group. It is released when the group stops: a shutdown may wait for all clients."""

    def __init__(self) -> None:
        self._groups: dict[str, tuple[Any, Reserve]] = {}

    def follow(self, groups: Mapping[str, Any]) -> None:
        """`groups`: what the coordinator wants watched. Any change to a group releases its reserve."""
        same = {name: entry for name, entry in self._groups.items() if groups.get(name) == entry[0]}
        for name in self._groups.keys() - same.keys():
            self._groups[name][1].release()
        self._groups = {name: same.get(name) or (watched, Reserve()) for name, watched in groups.items()}

    def of(self, group: str) -> Optional[Reserve]:
        entry = self._groups.get(group)
        return entry[1] if entry else None
