"""Writes `access: all` into a configuration of format 8 or earlier, for the shares and targets without an access list.

The leader applies that as an ordinary change, as soon as every node can read the key. Nothing restarts.
"""

import asyncio
from functools import partial
from typing import Protocol

from sundog.config.share_access import write_access_keys
from sundog.control.client import Control
from sundog.core.ledger._features import Feature, supports
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import ControlSocket, Coordinator
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.peer_requests import MAX_TIMEOUT_S

_RETRY_S = 30.0


class MigrationContext(Coordinator, Protocol):
    control: ControlSocket
    rollout: ConfigRollout


class AccessMigration:
    def __init__(self, daemon: MigrationContext) -> None:
        self.daemon = daemon
        self._is_running = False
        self._last_error = ""

    def follow(self) -> None:
        """Call this after each change of the ledger or the configuration."""
        if not self._is_running and self._is_due():
            self._is_running = True
            self.daemon.start_task(self._run())

    def _is_due(self) -> bool:
        ledger = self.daemon.node.ledger
        return bool(self.daemon.rollout.cluster.unconfirmed_shares) and supports(ledger.format, Feature.SHARE_ACCESS)

    async def _run(self) -> None:
        while self._is_due():
            version = self.daemon.rollout.version
            if self.daemon.node.leader == self.daemon.name and version is not None:
                await self._apply(version)
            await asyncio.sleep(_RETRY_S)
        self._is_running = False

    async def _apply(self, base_version: int) -> None:
        cluster = self.daemon.rollout.cluster
        try:
            request = partial(
                Control(self.daemon.control.path, MAX_TIMEOUT_S, message_ids=True).ask,
                op="apply",
                source=await in_thread(self.daemon.loop, partial(write_access_keys, cluster)),
                files=cluster.files,
                base_version=base_version,
                comment="add 'access: all' to the shares and targets without an access list",
            )
            await in_thread(self.daemon.loop, request)
        except SundogError as error:
            if error.what != self._last_error:
                self._last_error = error.what
                text = msg("'access: all' was not added to cluster.yaml yet: {error}", error=error.what)
                self.daemon.log("CONFIG-NOT-MIGRATED", "warning", text)
