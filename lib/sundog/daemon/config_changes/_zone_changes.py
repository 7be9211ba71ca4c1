"""Prepares the zones' files of a submitted configuration, and finds the restarts that `--next-boot` would avoid."""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config._next_boot import annotate_files
from sundog.config.diff import resources_to_stop
from sundog.config.model import Cluster
from sundog.config.zone_config_field import ZoneDescription
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.config_changes.plan import ChangePlan


async def prepare_files(
    rollout: ConfigRollout, source: str, files: Mapping[str, str], next_boot: bool
) -> dict[str, str]:
    """Return the files as they are to be applied (config/_next_boot.py). Raises ConfigProblem."""
    return dict(annotate_files(rollout.cluster, await rollout.parse_config(source, files), next_boot))


def list_deferrable_zones(plan: ChangePlan) -> list[str]:
    """Return GROUP.RESOURCE for each running zone that the change restarts, unless it is left for the next boot."""
    deferred: Cluster = replace(plan.new, files=annotate_files(plan.old, plan.new, is_deferred=True))
    zones = []
    for name in plan.diff.changed:
        node = owner(plan.ledger, name)
        if node not in plan.new.groups[name].nodes:
            continue
        spared = set(plan.resources.list_stopped(name)).intersection(resources_to_stop(plan.old, plan.new, name, node))
        spared.difference_update(resources_to_stop(plan.old, deferred, name, node))
        zones += [
            f"{name}.{resource.name}"
            for resource in plan.old.groups[name].resources
            if resource.name in spared and any(isinstance(value, ZoneDescription) for value in resource.param_values)
        ]
    return zones
