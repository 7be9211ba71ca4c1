"""Checks that this host has what the fence devices need, without contacting them."""

from sundog.config.model import Cluster
from sundog.config.sections.fencing import must_reach
from sundog.fence.parts.device import FenceFailed
from sundog.fence.parts.power_control import create_device
from sundog.messages import msg


def check_fence_files(cluster: Cluster, name: str) -> list[str]:
    """Return the credential files and programs that the fence devices need, and that this host cannot use."""
    problems = []
    for node, levels in cluster.fence.items():
        for level in levels:
            if not must_reach(cluster, name, node, level):
                continue
            try:
                create_device(level, node, name).ready()
            except FenceFailed as error:
                problems.append(msg("fence device of {node}: {error}", node=node, error=error))
    return list(dict.fromkeys(problems))
