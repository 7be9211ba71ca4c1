"""Carries out --standby for groups that exist: appends nodes to their `nodes`. Nothing here stops a group."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from sundog import resource
from sundog.cli.local import config_file
from sundog.cli.parts import config_change, dialogue
from sundog.cli.parts.command_context import Failed, Session
from sundog.config import yaml_editor
from sundog.config.install import FILE
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.json_types import Plain
from sundog.messages import join, msg
from sundog.procedures.group_wait import require_group
from sundog.terminal import formatting
from sundog.terminal._status_notes import smf_setup_failure_lines
from sundog.text import printable

if TYPE_CHECKING:
    from sundog.control.replies.configuration import ConfigurationCheck, ConfigurationDiff

_NOTHING_APPLIED = msg("nothing was applied")


def add_only_standbys(
    session: Session, groups: Sequence[str], nodes: Sequence[str], dry_run: bool, yes: bool, comment: str
) -> None:
    """Add the standbys, and print the result. Raises SundogError."""
    session.facts["dry_run"] = dry_run
    lines = add_standbys(session, groups, nodes, dry_run, yes, comment)
    session.print_result(join("\n", lines), {"ok": True, **session.facts})


def add_standbys(
    session: Session, groups: Sequence[str], nodes: Sequence[str], dry_run: bool, yes: bool, comment: str
) -> list[str]:
    """Show the readiness of the nodes that the groups lack, and add them. Return the result. Raises SundogError."""
    status = session.control.status()
    for name in groups:
        require_group(status, name)
    exported = session.control.ask(op="export")
    if os.access(config_file.path(), os.R_OK):
        config_file.load_active(session)  # the change would overwrite unapplied edits
    old = parse(exported["source"], name=FILE, types=resource.parameters(), files=exported["files"])
    missing = _list_missing(old, groups, nodes)
    session.facts["added_standbys"] = missing
    if not missing:
        return [msg("group {group} may run on {nodes} already", group=name, nodes=", ".join(nodes)) for name in groups]
    request = {"source": _with_nodes(old, missing), "files": exported["files"], "base_version": exported["version"]}
    _check_change(session, old, missing, config_change.request_preview(session, **request, check=True))
    if dry_run:
        template = msg("group {group} can get the standby {node}; this dry run has changed nothing")
    else:
        template = msg("group {group} now has the standby {node}")
        if not yes:
            _confirm(session, missing)
        reply = config_change.submit_change(session, op="apply", **request, stop=False, comment=comment)
        session.record_change()
        session.facts["version"] = reply["version"]
        for text in smf_setup_failure_lines(reply):
            session.warn(msg("warning: {text}", text=text))
    return [template.format(group=name, node=node) for name, added in missing.items() for node in added]


def make_standby_row(group: str, node: str, check: ConfigurationCheck) -> Plain:
    """Return a node's check in the form of a row of `sundog preflight`."""
    if not check["checked"]:
        return {"group": group, "node": node, "state": "unknown", "problems": check["warnings"]}
    is_unfit = group in check.get("unfit", ())
    problems = check.get("lacks", {}).get(group, check["warnings"] if is_unfit else [])
    return {"group": group, "node": node, "state": "unfit" if problems else "ready", "problems": problems}


def _list_missing(cluster: Cluster, groups: Sequence[str], nodes: Sequence[str]) -> dict[str, list[str]]:
    """Return the nodes that each group lacks, if it lacks any. Raises Failed for a node that does not exist."""
    for node in (node for node in nodes if node not in cluster.nodes):
        raise Failed(
            msg("there is no node {node}", node=printable(node)),
            msg("the nodes are {nodes}", nodes=", ".join(cluster.nodes)),
        )
    missing = {
        name: [node for node in dict.fromkeys(nodes) if node not in cluster.groups[name].nodes] for name in groups
    }
    return {name: added for name, added in missing.items() if added}


def _with_nodes(cluster: Cluster, missing: Mapping[str, Sequence[str]]) -> str:
    """Return cluster.yaml with the nodes at the end of each list, where they cause no failback."""
    text = cluster.source
    for name, added in missing.items():
        for position, node in enumerate(added, len(cluster.groups[name].nodes)):
            text = yaml_editor.with_values(text, [(("groups", name, "nodes", position), node)])
    return text


def _check_change(
    session: Session, old: Cluster, missing: Mapping[str, Sequence[str]], change: ConfigurationDiff
) -> None:
    """Show the new standbys' readiness. Raises Failed if one is unfit, or if a group would be interrupted."""
    if change["refusal"]:
        raise Failed(msg("nothing was applied: {reason}", reason=change["refusal"]))
    if change["interrupts"]:
        session.report(config_change.format_change(change))
        raise Failed(
            msg("nothing was applied: the change would interrupt a group"),
            msg("add the node to the group's 'nodes' in cluster.yaml, and run 'sundog apply'"),
        )
    rows = [make_standby_row(name, node, change["hosts"][node]) for name, added in missing.items() for node in added]
    session.facts["standbys"] = rows
    session.report(formatting.readiness_table(rows))
    # The standby of a replica gets its copy only after it has been added.
    for row in (row for row in rows if row["state"] == "unfit" and not old.groups[row["group"]].replica):
        raise Failed(
            msg("nothing was applied: {node} cannot run group {group}", node=row["node"], group=row["group"]),
            msg("remove the cause, or add the node to individual groups with 'sundog group add GROUP --standby NODE'"),
        )


def _confirm(session: Session, missing: Mapping[str, Sequence[str]]) -> None:
    if not config_change.is_interactive(session):
        raise Failed(_NOTHING_APPLIED, msg("add --yes to confirm"))
    session.close()
    nodes = ", ".join(dict.fromkeys(node for added in missing.values() for node in added))
    question = msg("Nothing is stopped. Let {groups} run on {nodes} too?", groups=", ".join(missing), nodes=nodes)
    if not dialogue.confirm(question, err=True):
        raise Failed(_NOTHING_APPLIED)
