"""Applies the timeout multipliers to this host's methods and monitors, and removes them when they end."""

import asyncio
import os
from concurrent.futures import Executor
from typing import Protocol

from sundog import platforms
from sundog.atomic_files import write_atomically
from sundog.config.model import Cluster
from sundog.control.connection import TIMEOUT_MULTIPLIER_FILE
from sundog.core.ledger.timeouts import effective_factor
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.service_manager import ServiceManager

_RETRY_S = 5.0

# digest of the configuration whose units are changed, and the factors by group
Limits = tuple[str, dict[str, float]]
_NO_MULTIPLIERS: Limits = ("", {})


class MultiplierContext(Coordinator, Protocol):
    group_runner: GroupRunner
    health_tracker: HealthTracker


class TimeoutMultipliers:
    """Keeps the host's timeouts in line with the ledger. `pool` is the single thread that defines units."""

    def __init__(self, daemon: MultiplierContext, manager: ServiceManager, pool: Executor, run: str, var: str) -> None:
        self._daemon = daemon
        self._manager = manager
        self._pool = pool
        # Units may survive a reboot, so the marker for their changed timeouts must survive too.
        self._factors_path = os.path.join(run, TIMEOUT_MULTIPLIER_FILE)
        self._marker_path = os.path.join(var, "stretched")
        self._written: Limits | None = None if os.path.exists(self._marker_path) else _NO_MULTIPLIERS
        self._wanted = _NO_MULTIPLIERS
        self._writing = False

    def follow(self) -> None:
        """Apply the current multipliers. Called when the ledger or the configuration has changed."""
        daemon = self._daemon
        stretches = self._daemon.node.ledger.stretches
        factors = {name: effective_factor(stretches, name) for name in daemon.cluster.groups} if stretches else {}
        wanted = (daemon.cluster.digest, factors) if factors else _NO_MULTIPLIERS
        if wanted != self._wanted:
            self._wanted = wanted
            daemon.group_runner.set_timeout_multipliers(factors)
            daemon.health_tracker.notify_monitord()
        if wanted != self._written and not self._writing:
            self._writing = True
            daemon.start_task(self._catch_up())

    async def _catch_up(self) -> None:
        daemon = self._daemon
        is_logged = False
        while self._written != self._wanted:
            wanted = self._wanted
            self._written = None
            try:
                await daemon.loop.run_in_executor(self._pool, self._write, daemon.cluster, wanted[1])
                self._written = wanted
            except (SundogError, OSError) as error:
                if not is_logged:
                    manager = platforms.current().manager_name
                    daemon.log(
                        "STRETCH-FAILED",
                        "warning",
                        msg(
                            "cannot change the timeouts of the {manager} methods: {error}", manager=manager, error=error
                        ),
                    )
                is_logged = True
                await asyncio.sleep(_RETRY_S)
        self._writing = False

    def _write(self, cluster: Cluster, factors: dict[str, float]) -> None:
        write_atomically(self._marker_path, b"")
        write_atomically(self._factors_path, "".join(f"{group} {times}\n" for group, times in factors.items()).encode())
        self._manager.set_timeout_multipliers(cluster, factors)
        if not factors:
            os.unlink(self._factors_path)
            os.unlink(self._marker_path)
