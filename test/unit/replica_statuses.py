"""Builds the status of a replica as a coordinator does, from a ledger record and the reports of two nodes."""

from dataclasses import replace

from sundog.config.model import Group, ReplicaSpec, Timing
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.daemon.replication.peer_reports import NodeReplicas
from sundog.daemon.replication.replica_status import build_replica_status
from sundog.replication import duties

KEPT = "tank/web.sundog/kept-1"
COMPLETE = duties.CopyReport(duties.CopyState.COMPLETE, 7)
WITH_KEPT_DATA = replace(COMPLETE, kept=(duties.KeptDataset(KEPT, 3 << 20, 1_700_000_000),))
FULL_POOL = duties.ReplicationFault(duties.FaultCode.NO_SPACE, "pool tank on n2 is full", "free some space there")


def replica(
    lag_s=0.4,
    in_step=True,
    copy=COMPLETE,
    source_copy=COMPLETE,
    report_age_s=0.0,
    silent_s=0.0,
    max_loss_s=5.0,
    paused=False,
    state="online",
    down=(),
    damaged=(),
    route=None,
    manual_nodes=(),
    **standby,
):
    """Return the status of tank/web with the source n1 and the standby n2, which `copy` and `silent_s` describe."""
    spec = ReplicaSpec(
        resource="data",
        dataset="tank/web",
        every_s=1.0,
        max_loss_s=max_loss_s,
        routes={("n1", "n2"): route} if route else {},
    )
    record = ReplicaRecord("tank/web", max_loss_s, "n1", in_step=("n2",) if in_step else (), paused=paused)
    report = duties.ReplicaReport("web", "tank/web", duties.ReplicaRole.SOURCE, "n1", 4, source_copy)
    sent = duties.StandbyReport("n2", 7, None if lag_s is None else -lag_s, 4, **{"bytes_behind": 4096, **standby})
    messages = {
        "n1": (NodeReplicas((replace(report, standbys=(sent,)),)), report_age_s),
        "n2": (NodeReplicas((replace(report, role=duties.ReplicaRole.STANDBY, copy=copy),), silent_s, damaged), 0.0),
    }
    group = Group("web", ("n1", "n2"), (), replica=spec, manual_nodes=manual_nodes)
    ledger = Ledger(groups={"web": GroupEntry(state=state, replica=record)})
    return build_replica_status(group, ledger, Timing(), messages.get, down)
