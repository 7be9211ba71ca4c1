"""Where a host keeps what makes it a node, and what speaks against making it one of another cluster."""

import os
from dataclasses import dataclass
from typing import Any, Optional, Protocol

from sundog.config.install import DIRECTORY, FILE
from sundog.config.load import examine_file
from sundog.control.client import END
from sundog.errors import SundogError


class Coordinator(Protocol):
    """This host's coordinator, as in control/client.py. Each method raises SundogError if it does not answer."""

    def running(self) -> Optional[dict[str, Any]]:
        """Its status; None: none runs."""

    def quorum(self) -> dict[str, Any]: ...

    def apply(self, source: str, files: dict[str, str]) -> tuple[str, int]: ...


class InCluster(SundogError):
    """This host is, or was, in a cluster."""


@dataclass(frozen=True)
class Places:
    etc: str = DIRECTORY
    var: str = "/var/sundog"

    @property
    def file(self) -> str:
        return os.path.join(self.etc, FILE)

    @property
    def key(self) -> str:
        return os.path.join(self.etc, "key")

    def must_be_free(self, coordinator: Coordinator) -> None:
        """Raises InCluster when this host has a configuration, a coordinator that runs, or votes that it has cast."""
        if os.path.isdir(self.etc) and not os.access(self.etc, os.W_OK):
            raise SundogError(f"{self.etc} cannot be written", "run it as root")
        if os.path.exists(self.file):
            raise InCluster(
                f"this host is in {self._cluster()} already: {self.file}",
                f"'sundog invite' takes others in. If this host has left that cluster for good: {END}; "
                f"then remove what is in {self.etc} and {self.var}",
            )
        told = coordinator.running()
        if told is not None:
            raise InCluster(f"this host is in cluster {told['cluster']}: its coordinator runs", "sundog status")
        votes = os.path.join(self.var, "ledger")
        if os.path.exists(votes) and os.path.getsize(votes):
            raise InCluster(
                f"this host was in a cluster, and has its votes still: {votes}",
                f"if it is not to go back there, remove what is in {self.var}",
            )

    def _cluster(self) -> str:
        from sundog.resource import parameters

        cluster = examine_file(self.file, parameters()).cluster
        return f"cluster {cluster.name}" if cluster else "a cluster"
