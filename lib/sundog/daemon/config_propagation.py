"""Passes the core's active configuration and timeouts on to the components that keep a copy of them."""

from typing import Protocol

from sundog.config.model import Cluster
from sundog.daemon._resource_stops import ResourceStops
from sundog.daemon.cluster_rights import ClusterRights
from sundog.daemon.config.secret_replication import SecretReplicator
from sundog.daemon.config_changes._release import Releases
from sundog.daemon.config_changes.access_migration import AccessMigration
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.methods.host_service_restarts import HostServices
from sundog.daemon.methods.suspensions import Suspensions
from sundog.daemon.methods.timeout_multipliers import TimeoutMultipliers
from sundog.daemon.owed_stops import OwedStops
from sundog.daemon.quorum.pinger import Pinger
from sundog.daemon.quorum.worker_manager import QuorumDevices
from sundog.daemon.replication.component import ReplicationComponent
from sundog.daemon.timestamps.node_state_times import NodeTimestamps
from sundog.net.heartbeat_links import HeartbeatLinks


class PropagationContext(Coordinator, Protocol):
    access_migration: AccessMigration
    host_services: HostServices
    heartbeat_links: HeartbeatLinks
    node_timestamps: NodeTimestamps
    owed_stops: OwedStops
    pinger: Pinger
    quorum_devices: QuorumDevices
    releases: Releases
    replication: ReplicationComponent
    resource_stops: ResourceStops
    secret_replicator: SecretReplicator
    cluster_rights: ClusterRights
    suspensions: Suspensions
    timeout_multipliers: TimeoutMultipliers

    def ledger_changed(self) -> None: ...


def propagate_config(daemon: PropagationContext, old: Cluster) -> None:
    """Follow a change of the ledger or of the configuration, which was `old` before."""
    daemon.heartbeat_links.ids.by_ledger = daemon.node.ledger.timeouts is not None
    daemon.heartbeat_links.ledger_format = daemon.node.ledger.format
    daemon.timeout_multipliers.follow()
    daemon.suspensions.follow()
    daemon.resource_stops.follow()
    daemon.releases.follow()
    daemon.host_services.follow()
    daemon.access_migration.follow()
    daemon.secret_replicator.wake()
    daemon.cluster_rights.follow()
    daemon.ledger_changed()
    daemon.pinger.configure(daemon.cluster)
    if daemon.cluster is not old:
        daemon.replication.bridge.follow_configuration()
        daemon.owed_stops.follow_configuration(old)
    timing = daemon.cluster.timing
    if timing != old.timing:
        daemon.node_timestamps.timeout_s = timing.timeout_s
        daemon.heartbeat_links.retime(timing.beat_s)
        daemon.quorum_devices.close()
