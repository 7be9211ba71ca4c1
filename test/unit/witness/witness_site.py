"""Runs a witness in its own thread on the loopback interface, and creates nodes that use it."""

import asyncio
import base64
import os
import threading
from pathlib import Path

from sundog.config.witness_config import WitnessConfig
from sundog.quorum.witness_client import WitnessClient
from sundog.witness.server import WitnessServer
from unit.ports import free_port

KEY = bytes(range(32))


class Site:
    """A witness for tests. `said` holds the lines that it has logged."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.said = folder, []  # type: Path, list[str]
        self.port = free_port()
        self.key_files: dict[str, str] = {}
        self.serve("shop")
        self._thread: threading.Thread | None = None
        self._nodes: list[WitnessClient] = []

    def serve(self, cluster: str, key: bytes = KEY) -> None:
        path = self.folder / f"{cluster}.key"
        path.touch(0o600)
        path.write_bytes(base64.b64encode(key))
        self.key_files[cluster] = str(path)

    def node(self, name: str, cluster: str = "shop", key: bytes = KEY) -> WitnessClient:
        self._nodes.append(WitnessClient("127.0.0.1", self.port, cluster, name, key, 10.0))
        return self._nodes[-1]

    @property
    def store(self) -> Path:
        return self.folder / "store"

    def start(self) -> None:
        up = threading.Event()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._live(up)))
        self._thread.start()
        assert up.wait(20), "the witness does not start"

    async def _live(self, up: threading.Event) -> None:
        os.makedirs(self.store, exist_ok=True)
        server = WitnessServer(WitnessConfig("127.0.0.1", self.port, str(self.store), self.key_files), self.said.append)
        await server.open()
        self._loop = asyncio.get_running_loop()
        self._over = asyncio.Event()
        up.set()
        await self._over.wait()
        await server.close()

    def stop(self) -> None:
        """Stop the witness as SIGTERM does."""
        if self._thread is not None:
            self._loop.call_soon_threadsafe(self._over.set)
            self._thread.join(20)
            self._thread = None

    def end(self) -> None:
        for node in self._nodes:
            node.close()
        self.stop()
