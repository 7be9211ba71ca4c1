"""Carries out `sundog zone remove` and `group remove`: takes a group or zones out of the configuration."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from sundog import resource
from sundog.cli.local import _zone_remains, config_file
from sundog.cli.parts import config_change, dialogue
from sundog.cli.parts.command_context import Failed, Session
from sundog.config import yaml_editor
from sundog.config.install import FILE
from sundog.config.load import parse, validate
from sundog.config.model import Cluster, Group
from sundog.config.sections._monitor_targets import MonitorTargets
from sundog.config.validation_errors import ERROR
from sundog.core.recovery.local import transitive_dependencies
from sundog.messages import join, msg
from sundog.procedures.group_wait import require_group

if TYPE_CHECKING:
    from sundog.control.replies.configuration import ConfigurationDiff

_NOTHING_APPLIED = msg("nothing was applied")


class Removal(NamedTuple):
    group: str
    zones: Sequence[str]  # empty for the whole group
    keep_running: bool


def remove_group(session: Session, removal: Removal, dry_run: bool, yes: bool, comment: str) -> None:
    """Show the removal, and apply it unless this is a dry run. Raises SundogError."""
    session.facts.update(group=removal.group, dry_run=dry_run)
    status = require_group(session.control.status(), removal.group)
    if removal.keep_running and status["state"] != "online":
        raise Failed(
            msg("group {group} is not online, so it cannot keep running", group=removal.group),
            msg("start it with 'sundog group online {group}', or omit --keep-running", group=removal.group),
        )
    exported = session.control.ask(op="export")
    if os.access(config_file.path(), os.R_OK):
        config_file.load_active(session)  # the change would overwrite unapplied edits
    old = parse(exported["source"], name=FILE, types=resource.parameters(), files=exported["files"])
    group = old.groups[removal.group]
    names = select_resources(group, removal.zones)
    session.facts.update(resources=names, node=status["owner"])
    kept = names if removal.keep_running else _select_returned_pools(group, removal, names, status["state"])
    stop = not removal.keep_running
    request = {
        **config_change.source_texts(without_resources(old, group, names)),
        "base_version": exported["version"],
        "keep_running": [f"{group.name}.{name}" for name in kept],
        "stop": stop,
    }
    change = config_change.request_preview(session, **request, check=False)
    session.facts["diff"] = change
    _check_preview(change)
    session.report(_announce(change, group, removal, names, kept))
    for text in _describe_consequences(group, names) if removal.keep_running else ():
        session.warn(msg("warning: {text}", text=text))
    if dry_run:
        session.print_result(msg("this dry run has changed nothing"), {"ok": True, **session.facts})
        return
    if not yes:
        _confirm(session, removal, _name_removed(group, removal, names))
    reply = config_change.submit_change(session, op="apply", **request, comment=comment)
    zones = [
        configured for configured in group.resources if configured.name in names and configured.exclusive_names("zone")
    ]
    if stop and zones and not reply.get("failed"):
        keeper = status["owner"] or group.nodes[0]
        notes = reply.setdefault("notes", {})
        for node, texts in _zone_remains.clean_standbys(session, group, zones, exported["version"], keeper).items():
            notes[node] = [*notes.get(node, ()), *texts]
        stopped = [name for name in names if name not in kept]
        named = [zone for zone in zones if zone.zone_name in removal.zones]
        steps = [line for zone in named for line in _zone_remains.describe_deletion(old, group, zone, stopped, keeper)]
        reply["text"] = join("\n", [reply["text"], *steps])
    config_change.report_result(session, reply)


def _select_returned_pools(group: Group, removal: Removal, names: Sequence[str], state: str) -> list[str]:
    """Return the imported pools that leave with the zones. They may hold other data, which their host keeps serving."""
    if not removal.zones or state == "offline":
        return []
    return [
        configured.name
        for configured in group.resources
        if configured.name in names and configured.exclusive_names("pool")
    ]


def _announce(
    change: ConfigurationDiff, group: Group, removal: Removal, names: Sequence[str], kept: Sequence[str]
) -> str:
    """Describe the removal of zones by their names. Anything else that it interrupts needs the full preview."""
    own = [impact for impact in change["groups"] if impact["group"] == group.name]
    is_contained = len(own) == len(change["groups"]) and all(
        not impact.get("starts") and impact["action"] != "move" for impact in own
    )
    if not removal.zones or not is_contained:
        return config_change.format_change(change)
    template = msg("zone {zone} leaves the cluster, and keeps running")
    if not removal.keep_running:
        template = msg("zone {zone} is shut down, and leaves the cluster")
    zones = {configured.name: zone for configured in group.resources for zone in configured.exclusive_names("zone")}
    lines = [template.format(zone=zones[name]) for name in names if name in zones]
    pools = {
        configured.name: pool
        for configured in group.resources
        for pool in configured.exclusive_names("pool")
        if configured.name in kept
    }
    lines += [msg("pool {pool} stays imported, and goes back to its host", pool=pool) for pool in pools.values()]
    if others := [name for name in names if name not in zones and name not in pools]:
        lines.append(
            msg("these resources of group {group} leave too: {names}", group=group.name, names=", ".join(others))
        )
    if len(names) == len(group.resources):
        lines.append(msg("group {group} is then empty, and is removed", group=group.name))
    else:
        lines.append(msg("nothing else is interrupted"))
    return join("\n", [*lines, *config_change.node_warnings(change)])


def select_resources(group: Group, zones: Sequence[str]) -> list[str]:
    """Return the zones' resources, those that need them, and those that only they need. Without zones, return all.

    Raises Failed if that includes a zone that is not named.
    """
    present = {zone: configured.name for configured in group.resources for zone in configured.exclusive_names("zone")}
    for zone in (zone for zone in zones if zone not in present):
        raise Failed(
            msg("group {group} has no zone {zone}", group=group.name, zone=zone),
            msg("there are {names}", names=", ".join(present) or msg("none")),
        )
    needs = {
        configured.name: {configured.name, *transitive_dependencies(group, configured)}
        for configured in group.resources
    }
    removed = {name for name in needs if not zones or any(present[zone] in needs[name] for zone in zones)}
    if zones and (unnamed := [zone for zone, name in present.items() if name in removed and zone not in zones]):
        raise Failed(
            msg("nothing was applied: these zones need a zone that is removed: {names}", names=", ".join(unnamed)),
            msg("name them too, or remove that dependency from their 'needs' in cluster.yaml"),
        )
    below = set().union(*(needs[name] for name in removed)) - removed
    servers = [server for server in group.resources if server.recovery_role in ("application", "container")]
    remaining = {name for name in needs if name not in removed | below}
    remaining |= {server.name for server in servers if server.name in below}
    # An application that names no needs may use any of the group's storage.
    if all(server.needs for server in servers if server.name in remaining):
        removed |= below.difference(*(needs[name] for name in remaining))
    return [name for name in needs if name in removed]


def without_resources(old: Cluster, group: Group, names: Sequence[str]) -> Cluster:
    """Return the configuration without these resources and their monitors. Raises SundogError."""
    path = ("groups", group.name)
    removals: list[Sequence[str]] = [path]
    if len(names) < len(group.resources):
        monitors = _select_monitors(old, group, names)
        removals = [(*path, "resources", name) for name in names]
        if monitors and len(monitors) == len(group.monitors):
            removals.append((*path, "monitors"))
        else:
            removals += [(*path, "monitors", name) for name in monitors]
    elif len(old.groups) == 1:
        removals = [("groups",)]
    text = yaml_editor.with_values(old.source, [(removal, None) for removal in removals])
    result = validate(text, name=FILE, types=resource.parameters(), fetch=old.files.__getitem__, in_force=True)
    if result.cluster is None:
        reasons = join("; ", (problem.text for problem in result.problems if problem.severity == ERROR))
        raise Failed(
            msg("nothing was applied: {reason}", reason=reasons),
            msg("first remove that reference from cluster.yaml, and run 'sundog apply'"),
        )
    return result.cluster


def _select_monitors(old: Cluster, group: Group, names: Sequence[str]) -> list[str]:
    """Return the monitors of these resources. One that stayed behind would restart a neighbour."""
    search = MonitorTargets(group.resources, old.files)
    zones = {
        zone
        for configured in group.resources
        if configured.name in names
        for zone in configured.exclusive_names("zone")
    }
    selected = []
    for monitor in sorted(group.monitors, key=lambda candidate: bool(candidate.members)):
        candidates = {monitor.resource}
        if monitor.is_resource_guessed and monitor.members:
            candidates = set()
        elif monitor.is_resource_guessed:
            candidates = {
                candidate.name for candidate in search.find(monitor.type, monitor.params, monitor.zone).candidates
            }
        leaving = candidates.intersection(names)
        if leaving and leaving != candidates:
            raise Failed(
                msg("nothing was applied: monitor {monitor} may check a zone that is removed", monitor=monitor.name),
                msg("give it the key 'resource' in cluster.yaml, and run 'sundog apply'"),
            )
        if leaving or monitor.zone in zones or any(member in selected for member in monitor.members):
            selected.append(monitor.name)
    return selected


def _check_preview(change: ConfigurationDiff) -> None:
    if change["refusal"]:
        raise Failed(change["refusal"])


def _describe_consequences(group: Group, names: Sequence[str]) -> list[str]:
    texts = []
    for removed in (configured for configured in group.resources if configured.name in names):
        staying = sorted(transitive_dependencies(group, removed).difference(names))
        for zone in removed.exclusive_names("zone") if staying else ():
            texts.append(
                msg(
                    "zone {zone} needs {names} of group {group}: it blocks a switchover of that group, "
                    "and no host boots it after a failover",
                    zone=zone,
                    names=", ".join(staying),
                    group=group.name,
                )
            )
    return texts


def _name_removed(group: Group, removal: Removal, names: Sequence[str]) -> Sequence[str]:
    """Return what the question names: the zones, and each server outside them that stops too."""
    if not removal.zones:
        return names
    servers = [
        configured.name
        for configured in group.resources
        if configured.name in names and configured.has_clients and configured.zone_name not in removal.zones
    ]
    return [*removal.zones, *servers]


def _confirm(session: Session, removal: Removal, names: Sequence[str]) -> None:
    if not config_change.is_interactive(session):
        raise Failed(_NOTHING_APPLIED, msg("add --yes to confirm"))
    session.close()
    question = (
        msg("Leave {names} of group {group} running, without failover?")
        if removal.keep_running
        else msg("Stop and remove {names} of group {group}?")
    )
    if not dialogue.confirm(question.format(names=", ".join(names), group=removal.group), err=True):
        raise Failed(_NOTHING_APPLIED)
