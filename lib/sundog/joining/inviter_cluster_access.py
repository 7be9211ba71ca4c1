"""The inviting host's view of its cluster: reads the configuration, and adds joining hosts to it."""

import os
from collections.abc import Sequence
from dataclasses import replace

from sundog.config.install import install
from sundog.config.load import load, read_referenced_file, validate
from sundog.config.model import Cluster
from sundog.config.new_node import NewNode, with_new_node
from sundog.config.share_access import require_access_lists
from sundog.config.size_limits import (
    MAX_FILE_BYTES,
    SHRINK_REMEDY,
    larger_than_limit,
    size_of,
)
from sundog.config.validation_errors import ERROR
from sundog.errors import SundogError
from sundog.joining.admission import JoiningHost, KnownNodes, NotAdmitted, plan_node
from sundog.joining.host_discovery import local_node_name
from sundog.joining.initial_config import bmc_comment
from sundog.joining.node_paths import LocalCoordinator, NodePaths
from sundog.messages import msg
from sundog.resource import parameters
from sundog.solaris.host import Host


class InvitingCluster:
    """The cluster to which the inviting host adds nodes, whether or not its coordinator runs."""

    def __init__(
        self, coordinator: LocalCoordinator, places: NodePaths, host: Host, site: str = "", home_site: str = ""
    ) -> None:
        """`site` is for hosts that name none. `home_site` is for the present nodes, if they have none."""
        self.coordinator = coordinator
        self.places = places
        self.host = host
        self.site = site
        self.home_site = home_site

    def cluster(self) -> Cluster:
        """Return the current configuration. Raises ConfigError, SundogError."""
        if not os.path.exists(self.places.file):
            raise SundogError(
                msg("this host is in no cluster: there is no {file}", file=self.places.file),
                msg("'sundog init' creates a cluster, and 'sundog join HOST' joins an existing one"),
            )
        loaded = load(self.places.file, parameters())
        if self.coordinator.running() is None:
            require_access_lists(loaded)  # the joining host would take this file for one that a cluster has run
        elif self.coordinator.quorum()["config_digest"] != loaded.digest:
            raise SundogError(
                msg("{file} is not the active configuration", file=self.places.file),
                msg("run 'sundog apply' first, or undo the changes to the file"),
            )
        return loaded

    def known_nodes(self) -> KnownNodes:
        status = self.coordinator.running()
        hostid = self.host.hostid()
        if status is None:
            return KnownNodes({local_node_name()}, {local_node_name(): hostid})
        nodes = status["nodes"]
        return KnownNodes(
            {name for name, node in nodes.items() if node["state"] == "up"},
            {**{name: node.get("hostid", "") for name, node in nodes.items()}, status["node"]: hostid},
        )

    def with_joiners(self, joiners: Sequence[JoiningHost]) -> tuple[Cluster, Cluster]:
        """Return the configuration without and with the joining hosts. Raises NotAdmitted.

        Both are the same object if the hosts are already nodes.
        """
        old = new = self.cluster()
        known_nodes = self.known_nodes()
        for joiner in joiners:
            node = plan_node(replace(joiner, site=joiner.site or self.site), new, known_nodes, self.home_site)
            new = self._with_node(new, joiner, node) if node else new
            known_nodes = known_nodes.with_joiner(joiner)
        others = [name for name in old.nodes if name != local_node_name()]
        if others and new is not old and self.coordinator.running() is None:
            raise NotAdmitted(
                msg(
                    "no coordinator runs on the inviting host, so {nodes} would not learn of {joiner}",
                    nodes=", ".join(others),
                    joiner=joiners[-1].name,
                ),
                msg("start the coordinator there, and on the other nodes"),
            )
        return old, new

    def _with_node(self, cluster: Cluster, joiner: JoiningHost, node: NewNode) -> Cluster:
        addresses = ", ".join(f'"{address}"' if ":" in address else address for address in node.addresses)
        text = with_new_node(cluster, node, bmc_comment(joiner.controller))
        if size_of(text) > MAX_FILE_BYTES:
            raise NotAdmitted(larger_than_limit(msg("with {joiner}, cluster.yaml", joiner=joiner.name)), SHRINK_REMEDY)
        reading = validate(
            text,
            name="cluster.yaml",
            types=parameters(),
            fetch=lambda file: read_referenced_file(self.places.etc, file),
            active=cluster,
        )
        if reading.cluster is None or set(reading.cluster.nodes) != {*cluster.nodes, joiner.name}:
            errors = [problem for problem in reading.problems if problem.severity == ERROR]
            raise NotAdmitted(
                msg(
                    "{joiner} cannot be added to the configuration automatically: {reason}",
                    joiner=joiner.name,
                    reason=errors[0].text if errors else msg("its nodes are written in an unusual way"),
                ),
                msg(
                    "add {joiner} by hand ({remedy}), sundog apply it, and join again",
                    joiner=joiner.name,
                    remedy=errors[0].remedy if errors else addresses,
                ),
            )
        return reading.cluster

    def apply(self, old: Cluster, new: Cluster) -> str:
        """Activate the configuration `new`, and return a message for the operator. Raises SundogError."""
        if self.cluster().digest != old.digest:
            raise SundogError(msg("the configuration was changed meanwhile"), msg("join again"))
        if new.digest == old.digest:
            return msg("the configuration names it already")
        if self.coordinator.running() is not None:
            text, version = self.coordinator.apply(new.source, dict(new.files))
            return text or msg("configuration {version} is in effect", version=version)
        install(new.source, new.files, self.places.etc)
        return msg("{file} names it", file=self.places.file)
