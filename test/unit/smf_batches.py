"""The svccfg batch for a whole configuration."""

from collections.abc import Mapping, Set

from sundog.config.model import Cluster, Group
from sundog.resource._callers.smf_instances import RepositoryState, deletion_batch, group_batch, group_fmris


def cluster_batch(cluster: Cluster, existing: Set[str], previous: Mapping[str, Group] = {}) -> str:
    """Return the batch of each group, and then that which deletes the other `existing` instances."""
    groups = cluster.groups.values()
    wanted = {fmri for group in groups for fmri in group_fmris(group)}
    batches = [group_batch(group, RepositoryState(existing), previous.get(group.name)) for group in groups]
    return "".join(batches) + deletion_batch(existing - wanted)
