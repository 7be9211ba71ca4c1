"""Builds the reply to `status`: the state of the cluster together with its health."""

from typing import Protocol, cast

from sundog.control.replies.groups import ApplicationStatus
from sundog.control.replies.status import ClusterStatus
from sundog.daemon.health_reports._application_availability import ApplicationAvailability
from sundog.daemon.health_reports.aggregator import HealthAggregator
from sundog.daemon.health_reports.exception_guard import HEALTH, InternalErrors
from sundog.daemon.status._patch_progress import describe_run
from sundog.daemon.status.cluster_status import StatusContext, build_status
from sundog.daemon.status.resource_settings import describe_zones, group_at_owner
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.health.service_state import CRITICAL
from sundog.incident._application_records import name_subject


class FullStatusContext(StatusContext, Protocol):
    application_availability: ApplicationAvailability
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
        _add_applications(daemon, status)
        ledger = daemon.node.ledger
        cluster = daemon.rollout.cluster
        for name in cluster.groups:
            if zones := describe_zones(cluster, group_at_owner(cluster, ledger, name)):
                status["groups"][name]["zones"] = zones
        if ledger.patch is not None:
            status["patch"] = describe_run(ledger, ledger.patch, assessment.evidence.is_up(ledger.patch.node))
        return status


def _add_applications(daemon: FullStatusContext, status: ClusterStatus) -> None:
    times = daemon.board.applications
    now = daemon.loop.time()
    for group in daemon.rollout.cluster.groups.values():
        row = status["groups"][group.name]
        if times.has(name_subject(group.name, CRITICAL)):
            row["critical_service"] = times.describe(name_subject(group.name, CRITICAL), now)
        for name, application in group.applications.items():
            main = group.find_resource(name)
            details = {
                "type": main.type if main else "",
                "node": None if row["state"] == "offline" else row["owner"],
                "resources": sorted(application.resources),
                "availability": daemon.application_availability.find(group.name, name),
            }
            service = times.describe(name_subject(group.name, name), now)
            row.setdefault("applications", {})[name] = cast(ApplicationStatus, {**service, **details})
