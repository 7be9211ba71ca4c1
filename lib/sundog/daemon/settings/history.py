"""The last configurations that were in force on this host, by version, for `sundog rollback`. All calls block."""
import contextlib
import json
import os
import threading
import time
from typing import Any, Dict, List, Optional

from sundog.config.install import PRIVATE, write_whole
from sundog.config.model import Cluster

KEPT = 20

Record = Dict[str, Any]


class History:
    """One JSON file for each version: version, time, change, source, files."""

    def __init__(self, folder: str) -> None:
        self._folder, self._lock = folder, threading.Lock()

    def keep(self, version: int, cluster: Cluster, change: str = "") -> None:
        """Raises OSError."""
        texts = {"source": cluster.source, "files": dict(cluster.files)}
        with self._lock:
            kept = self.get(version)
            if kept is not None and all(kept[key] == text for key, text in texts.items()):
                return
            os.makedirs(self._folder, 0o700, exist_ok=True)
            record = {"version": version, "time": int(time.time()), "change": change, **texts}
            write_whole(self._path(version), json.dumps(record).encode(), PRIVATE)
            for other in self._numbers():
                if other <= version - KEPT:
                    os.unlink(self._path(other))

    def get(self, version: int) -> Optional[Record]:
        """None also for a damaged file: another host may have a good one."""
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError), open(self._path(version), "rb") as file:
            record = json.load(file)
            return {key: record[key] for key in ("version", "time", "change", "source", "files")}
        return None

    def versions(self, newest: int) -> List[Record]:
        """Oldest first, without their texts. Versions above `newest` belong to an earlier cluster of this host."""
        records = (self.get(number) for number in self._numbers() if number <= newest)
        return [{key: record[key] for key in ("version", "time", "change")} for record in records if record]

    def _numbers(self) -> List[int]:
        with contextlib.suppress(OSError):
            return sorted(int(name) for name in os.listdir(self._folder) if name.isdecimal())
        return []

    def _path(self, version: int) -> str:
        return os.path.join(self._folder, str(version))
