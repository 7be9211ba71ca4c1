"""Builds the reply to `status`: the state of the cluster together with its health."""

from typing import Protocol

from sundog.control.replies.status import ClusterStatus
from sundog.daemon.health_reports.aggregator import HealthAggregator
from sundog.daemon.health_reports.exception_guard import HEALTH, InternalErrors
from sundog.daemon.status._patch_progress import describe_run
from sundog.daemon.status.cluster_status import StatusContext, build_status
from sundog.daemon.strays.local_scan import StrayScanner


class FullStatusContext(StatusContext, Protocol):
    board: HealthAggregator
    defects: InternalErrors
    strays: StrayScanner


def build_full_status(daemon: FullStatusContext) -> ClusterStatus:
    with daemon.defects.convert(HEALTH):
        assessment = daemon.board.assess()
        status: ClusterStatus = {
            **build_status(daemon, assessment, daemon.strays.probes.untrusted_resources, daemon.replica_statuses()),
            **daemon.board.as_status(assessment),
        }
        ledger = daemon.node.ledger
        if ledger.patch is not None:
            status["patch"] = describe_run(ledger, ledger.patch)
        return status
