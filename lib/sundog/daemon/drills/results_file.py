"""Stores when each group's last drill began on this node, and its last result."""

import asyncio
import contextlib
import json
from functools import partial

from sundog.atomic_files import write_atomically
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.health.evidence import DrillResult
from sundog.health.evidence_codec import MALFORMED, read_drill_results
from sundog.message_codec import attach, restore


class DrillResultsFile:
    """`began` and `results` are keyed by group. They may be changed, and are written by `save`."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._lock = asyncio.Lock()
        self.began: dict[str, float] = {}
        self.results: dict[str, DrillResult] = {}
        with contextlib.suppress(OSError, *MALFORMED), open(path, encoding="ascii") as file:
            stored = restore(json.load(file))
            self.results = read_drill_results(stored["results"])
            self.began = {group: float(at) for group, at in stored["began"].items()}
        self._saved = self._encode()

    def _encode(self) -> bytes:
        return json.dumps(attach({"began": self.began, "results": self.results})).encode()

    async def save(self) -> None:
        """Write any changes. If that fails, as on a full disk, the next call tries again."""
        async with self._lock:
            content = self._encode()
            if content != self._saved:
                with contextlib.suppress(OSError, SundogError):
                    await in_thread(asyncio.get_running_loop(), partial(write_atomically, self._path, content))
                    self._saved = content
