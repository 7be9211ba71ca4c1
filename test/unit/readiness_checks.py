"""Runs the readiness checks of a standby as the coordinator does."""

from collections.abc import Sequence

from sundog.config.model import Cluster, Group
from sundog.core.group.readiness import Finding, describe_obstacles
from sundog.daemon.groups.readiness_queries import ReadinessQueries, list_standby_groups
from sundog.resource._callers.check_kinds import CheckKind
from sundog.resource._callers.preflight import GroupCheck, run_check
from sundog.solaris.host import Host


def run_preflight(host: Host, group: Group) -> list[Finding]:
    return list(run_check(host, GroupCheck(group, (CheckKind.PREFLIGHT,))))


def find_unready_groups(host: ReadinessQueries, cluster: Cluster, node: str, active: Sequence[str]) -> dict[str, str]:
    """Tidy the standby, and return why it cannot start each group."""
    groups = list_standby_groups(cluster, node, active)
    host.tidy_standby(groups, {})
    return describe_obstacles(host.check_readiness(cluster, node, [GroupCheck(group) for group in groups]))


def find_groups_without_network(
    host: ReadinessQueries, cluster: Cluster, node: str, active: Sequence[str]
) -> dict[str, str]:
    checks = [GroupCheck(group).of_network() for group in list_standby_groups(cluster, node, active)]
    return describe_obstacles(host.check_readiness(cluster, node, checks, reads_disks=False))
