"""Builds the reply to `status`: the state of the cluster together with its health."""

from typing import Protocol, cast

from sundog.config.model import Group
from sundog.control.replies.groups import ApplicationStatus, GroupStatus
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
    health_aggregator: HealthAggregator
    internal_errors: InternalErrors
    stray_scanner: StrayScanner


def build_full_status(daemon: FullStatusContext, brief: bool = False) -> ClusterStatus:
    """With `brief`, only groups with zones list their applications, which can be most of the reply."""
    with daemon.internal_errors.convert(HEALTH):
        assessment = daemon.health_aggregator.assess()
        suspect_groups = daemon.stray_scanner.probes.trust.list_suspect_groups()

        def list_untrusted(group: Group) -> list[str]:
            return daemon.stray_scanner.probes.untrusted_resources(group) if group.name in suspect_groups else []

        status: ClusterStatus = {
            **build_status(daemon, assessment, list_untrusted, daemon.replica_statuses(), brief),
            **daemon.health_aggregator.as_status(assessment),
        }
        ledger = daemon.node.ledger
        cluster = daemon.rollout.cluster
        times = daemon.health_aggregator.applications
        for name, group in cluster.groups.items():
            row = status["groups"][name]
            zones = describe_zones(cluster, group_at_owner(cluster, ledger, name))
            if times.has(name_subject(name, CRITICAL)):
                row["critical_service"] = times.describe(name_subject(name, CRITICAL), daemon.loop.time())
            if group.applications and (zones or not brief):
                row["applications"] = _describe_applications(daemon, group, row)
            if zones:
                row["zones"] = zones
        if ledger.patch is not None:
            status["patch"] = describe_run(ledger, ledger.patch, assessment.evidence.is_up(ledger.patch.node))
        return status


def _describe_applications(daemon: FullStatusContext, group: Group, row: GroupStatus) -> dict[str, ApplicationStatus]:
    now = daemon.loop.time()
    applications = {}
    for name, application in group.applications.items():
        main = group.find_resource(name)
        details = {
            "type": main.type if main else "",
            "node": None if row["state"] == "offline" else row["owner"],
            "resources": sorted(application.resources),
            "availability": daemon.application_availability.find(group.name, name),
        }
        service = daemon.health_aggregator.applications.describe(name_subject(group.name, name), now)
        applications[name] = cast(ApplicationStatus, {**service, **details})
    return applications
