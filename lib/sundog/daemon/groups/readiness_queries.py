"""The part of the host's interface that checks readiness. Each call blocks."""

from collections.abc import Mapping, Sequence

from sundog.config.model import Cluster, Group
from sundog.core.group.readiness import Finding
from sundog.resource._callers.preflight import GroupCheck

Identities = Mapping[str, Mapping[str, str]]  # the resource identities of each group


def list_standby_groups(cluster: Cluster, node: str, active: Sequence[str]) -> list[Group]:
    running = set(active)
    return [group for group in cluster.groups.values() if node in group.nodes and group.name not in running]


class ReadinessQueries:
    def check_readiness(
        self, cluster: Cluster, node: str, checks: Sequence[GroupCheck], reads_disks: bool = True
    ) -> dict[str, list[Finding]]:
        """Run the checks, and return the findings by group. Calls that may read every disk wait for each other."""
        return {}

    def tidy_standby(self, groups: Sequence[Group], known: Identities) -> None:
        """Clean up after groups that do not run here, and prepare their starts."""
