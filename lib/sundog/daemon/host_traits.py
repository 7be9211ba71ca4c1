"""Finds out what kind of host this is, and tells the core the traits that put its lease in doubt."""

import asyncio
from contextlib import suppress

from sundog.config import lease_doubts
from sundog.config.host_review import is_solaris_host
from sundog.config.hypervisors import VirtualMachine
from sundog.core.messages.events import HostIdentified
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.solaris.virtual_machine import detect_virtual_machine
from sundog.system.run import run

_RETRY_S = 10.0


def list_traits(*traits: str) -> tuple[str, ...]:
    """Return these traits, and those that are known without a command."""
    return (*traits, lease_doubts.SOLARIS) if is_solaris_host() else traits


class HostIdentifier:
    """`machine` is None unless this host is known to be a virtual machine."""

    def __init__(self, daemon: Coordinator) -> None:
        self._daemon = daemon
        self.machine: VirtualMachine | None = None

    async def identify(self) -> None:
        """Ask until the host answers. The start of the coordinator cannot wait for that, because a lease is running."""
        while True:
            with suppress(SundogError, OSError, MemoryError):
                self.machine = await in_thread(self._daemon.loop, lambda: detect_virtual_machine(run))
                break
            await asyncio.sleep(_RETRY_S)
        self._daemon.submit(HostIdentified(list_traits(lease_doubts.GUEST) if self.machine else list_traits()))
