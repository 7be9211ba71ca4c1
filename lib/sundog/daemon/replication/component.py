"""Replication as one component of the coordinator."""

import os
from collections.abc import Callable
from typing import Protocol

from sundog.control.replies.replicas import ReplicaInfo
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.health_reports.pool_data_errors import DataErrorMonitor
from sundog.daemon.replication import replica_status
from sundog.daemon.replication.peer_reports import ReplicaReportExchange
from sundog.daemon.replication.replica_status import ReplicaKnowledge
from sundog.daemon.replication.service_bridge import ReplicationBridge
from sundog.health.core_evidence import has_quorum
from sundog.peer_requests import PeerClient

DATASETS_FILE = "replicated-datasets"


class ReplicationContext(Coordinator, Protocol):
    data_error_monitor: DataErrorMonitor
    rollout: ConfigRollout


class ReplicationComponent:
    """`set_enabled` enables or disables the replication service. `var` is the coordinator's directory."""

    def __init__(
        self, daemon: ReplicationContext, peers: PeerClient, set_enabled: Callable[[bool], None], var: str
    ) -> None:
        self._daemon = daemon
        self.bridge = ReplicationBridge(daemon, set_enabled, os.path.join(var, DATASETS_FILE))
        self.exchange = ReplicaReportExchange(
            daemon, self.bridge, peers, lambda: daemon.data_error_monitor.unready_groups()
        )

    def start(self, on_change: Callable[[], None]) -> None:
        """`on_change` is called when the state of a replica on this node changes."""
        self._daemon.start_task(self.bridge.run())
        self._daemon.start_task(self.exchange.run(on_change))

    def status(self, group: str) -> ReplicaInfo:
        """Return the status of a group's replica. The group must have one."""
        daemon = self._daemon
        return replica_status.build_replica_status(
            daemon.rollout.cluster.groups[group],
            daemon.node.ledger,
            daemon.node.cluster.timing,
            self.exchange.report_of,
            [name for name, member in daemon.node.ledger.members.items() if not member.joined],
            has_quorum(daemon.node, daemon.loop.time()),
        )

    def statuses(self) -> dict[str, ReplicaInfo]:
        """Return the status of every replica, by group."""
        groups = self._daemon.rollout.cluster.groups
        return {name: self.status(name) for name, group in groups.items() if group.replica is not None}

    def knowledge(self, group: str, node: str) -> ReplicaKnowledge:
        """Nothing is known of a group that a change has removed while its reports were fetched."""
        configured = self._daemon.rollout.cluster.groups.get(group)
        if configured is None:
            return ReplicaKnowledge()
        return replica_status.knowledge_of(configured, node, self.exchange.report_of)
