"""Has the standbys forget the zones that were stopped and removed, and describes how to delete their data."""

from __future__ import annotations

import os
import shlex
from collections.abc import Sequence

from sundog.cli.parts.command_context import Session
from sundog.config.model import Cluster, Group, Resource
from sundog.control.client import APPLY_TIMEOUT_S
from sundog.core.recovery.local import transitive_dependencies
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource.parts._zone import zone_file
from sundog.solaris.zone.brands import get_brand


def clean_standbys(
    session: Session, group: Group, zones: Sequence[Resource], version: int, keeper: str
) -> dict[str, list[str]]:
    """Return notes by node. `version` is the last configuration with the zones, so an error can only be a note."""
    names = [zone.zone_name for zone in zones]
    try:
        reply = session.ask(
            APPLY_TIMEOUT_S, op="zone-forget", group=group.name, zones=names, version=version, keeper=keeper
        )
    except SundogError as error:
        text = msg("the zones may still be configured here ({error}); to forget one: zonecfg -z ZONE delete -F")
        return {node: [text.format(error=error.what)] for node in group.nodes if node != keeper}
    return reply["notes"]


def describe_deletion(old: Cluster, group: Group, zone: Resource, removed: Sequence[str], node: str) -> list[str]:
    """Return the lines that say how to delete a removed zone's data on `node`, which has kept its configuration."""
    name = zone.zone_name
    text = old.files[zone.params.config]
    needed = transitive_dependencies(group, zone)
    leaving = [resource for resource in group.resources if resource.name in needed and resource.name in removed]
    pools = [pool for resource in leaving for pool in resource.exclusive_names("pool")]
    commands = [*(f"zpool import {shlex.quote(pool)}" for pool in pools), *list_deletion_commands(name, text)]
    head = msg("the data of zone {zone} stays in {path}; to delete it, run this on {node} while the pool is there:")
    lines = [
        head.format(zone=name, path=zone_file.zonepath(name, text), node=node),
        *(f"    {command}" for command in commands),
    ]
    if datasets := list(dict.fromkeys(zone_file.ZoneFile.datasets(text))):
        lines.append(
            msg("then destroy those of its datasets that nothing else uses: {names}", names=", ".join(datasets))
        )
    return lines


def list_deletion_commands(name: str, text: str) -> list[str]:
    """Return the commands that delete the files and the configuration of a detached zone."""
    path = zone_file.zonepath(name, text)
    if path and get_brand(zone_file.global_properties(text).get("brand", "")).roots:
        # `zoneadm uninstall` keeps the roots of other boot environments (ipkg/uninstall), and refuses a detached sparse
        # zone because of its mounts. Only a mounted dataset counts, because a backup may have the same mount point.
        dataset = f"zfs mount | awk '$2 == path {{print $1}}' path={shlex.quote(os.path.normpath(path))} -"
        # Other datasets below the zonepath's may be in use, so the last command is not recursive.
        commands = [f"dataset=$({dataset})", 'zfs destroy -r "$dataset/ROOT"', 'zfs destroy "$dataset"']
    else:
        commands = [f"zoneadm -z {name} attach -F", f"zoneadm -z {name} uninstall -F"]
    return [*commands, f"zonecfg -z {name} delete -F"]
