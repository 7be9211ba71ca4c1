"""The paths of a node's configuration and state, and the check that a host does not already belong to a cluster."""

import os
from collections.abc import Mapping
from typing import Any, Protocol

from sundog import platforms
from sundog.config.install import DIRECTORY, FILE
from sundog.config.load import validate_file
from sundog.control.client import STOP_COMMAND
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.records import dataclass


class LocalCoordinator(Protocol):
    """This host's coordinator, as in control/client.py.

    Each method raises SundogError if the coordinator does not respond.
    """

    def running(self) -> Mapping[str, Any] | None:
        """Return the coordinator's status, or None if it is not running."""

    def quorum(self) -> Mapping[str, Any]: ...

    def apply(self, source: str, files: dict[str, str]) -> tuple[str, int]: ...


class AlreadyInCluster(SundogError):
    """This host is, or was, in a cluster."""


@dataclass(frozen=True)
class NodePaths:
    etc: str = DIRECTORY
    var: str = "/var/sundog"

    @property
    def file(self) -> str:
        return os.path.join(self.etc, FILE)

    @property
    def key(self) -> str:
        return os.path.join(self.etc, "key")

    def check_not_in_cluster(self, coordinator: LocalCoordinator) -> None:
        """Raise `AlreadyInCluster` if this host has a configuration, a running coordinator or a ledger."""
        if os.path.isdir(self.etc) and not os.access(self.etc, os.W_OK):
            raise SundogError(msg("{etc} cannot be written", etc=self.etc), msg("run it as root"))
        if os.path.exists(self.file) and not platforms.current().has_cluster_mode:
            raise AlreadyInCluster(
                msg(
                    "{file} is the configuration of a cluster, and cluster mode needs Solaris or illumos",
                    file=self.file,
                ),
                msg("move the file away"),
            )
        if os.path.exists(self.file):
            raise AlreadyInCluster(
                msg("this host is in {cluster} already: {file}", cluster=self._describe_cluster(), file=self.file),
                msg(
                    "'sundog invite' adds other hosts. If this host has left that cluster permanently: "
                    "{command}; then remove the contents of {etc} and {var}",
                    command=STOP_COMMAND,
                    etc=self.etc,
                    var=self.var,
                ),
            )
        status = coordinator.running()
        if status is not None:
            raise AlreadyInCluster(
                msg("this host is in cluster {cluster}: its coordinator runs", cluster=status["cluster"]),
                "sundog status",
            )
        ledger = os.path.join(self.var, "ledger")
        if os.path.exists(ledger) and os.path.getsize(ledger):
            raise AlreadyInCluster(
                msg("this host was in a cluster, and still has its ledger: {ledger}", ledger=ledger),
                msg("if it will not rejoin that cluster, remove the contents of {var}", var=self.var),
            )

    def _describe_cluster(self) -> str:
        from sundog.resource import parameters

        cluster = validate_file(self.file, parameters()).cluster
        return msg("cluster {cluster}", cluster=cluster.name) if cluster else msg("a cluster")
