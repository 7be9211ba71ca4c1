"""Carries out `sundog zone add` and `group add`: plans the group of running zones with the console's wizard, and
applies it.

The group, which may exist already, adopts the zones and their pools. Nothing here stops a zone.
"""

from __future__ import annotations

import os
import re
import textwrap
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from sundog import polling, runtime
from sundog.cli.local import config_file
from sundog.cli.local._standby_addition import add_standbys, make_standby_row
from sundog.cli.local._zone_edits import resolve_edits
from sundog.cli.parts import config_change, dialogue, risk_options
from sundog.cli.parts.command_context import Failed, Session
from sundog.config import yaml_editor
from sundog.config.install import FILE
from sundog.config.validation_errors import RISK, SEVERITY_LABELS
from sundog.console.builder.wizards._zone_names import make_unique
from sundog.console.builder.wizards.add_group import plan_group
from sundog.control.client import FENCE_TEST_TIMEOUT_S, Refused
from sundog.core.group import readiness
from sundog.json_types import Plain
from sundog.messages import join, msg
from sundog.platforms import SOLARIS
from sundog.procedures.group_outcome import GroupGoal
from sundog.procedures.group_wait import await_goal, require_group
from sundog.procedures.session import continues_after_interrupt
from sundog.terminal import formatting
from sundog.terminal._status_notes import smf_setup_failure_lines
from sundog.text import printable

if TYPE_CHECKING:
    from sundog.control.replies.configuration import ConfigurationDiff

#: The coordinator's own time limit for the inventory, plus a margin.
_INVENTORY_TIMEOUT_S = 120.0
_ADOPTION_TIMEOUT_S = 300.0
_CLUSTER_START_TIMEOUT_S = 60.0
_POLL_S = 0.5
_NOTHING_APPLIED = msg("nothing was applied")


class ZoneRequest(NamedTuple):
    group: str
    zone: str  # may be empty if there are `pools`
    standbys: Sequence[str]  # empty: the wizard chooses them
    more_zones: Sequence[str] = ()
    pools: Sequence[str] = ()  # each stands for its running zones
    source: str = ""  # the node with the change by zonecfg; empty for the owner
    discard: bool = False
    finds_group: bool = False  # `group` is to be derived from the first zone
    choices: Mapping[str, str] = {}  # the user's word on risks, by key of cluster.yaml


class ZonePlan(NamedTuple):
    wizard: Plain  # the result of `plan_group`
    base_version: int
    node: str  # where the zones run
    present_group: str  # the group that has the first zone already
    protected: Sequence[str] = ()  # the zones that were named one by one, and that the group has already
    group: str = ""

    def change_fields(self) -> Plain:
        files = dict(self.wizard["files"])
        return {"source": files.pop(FILE), "files": files, "base_version": self.base_version}


def protect_zone(session: Session, request: ZoneRequest, dry_run: bool, yes: bool, comment: str) -> None:
    """Show the group, and apply it unless this is a dry run. Raises SundogError."""
    session.facts.update(group=request.group, zone=request.zone, dry_run=dry_run)
    plan = _make_plan(session, request)
    request = request._replace(group=plan.group, finds_group=False)
    session.facts["group"] = plan.group
    is_complete = plan.present_group and plan.present_group == request.group
    if (request.source or request.discard) and not is_complete:
        text = (
            msg("zone {zone} is not in group {group}")
            if plan.present_group
            else msg("there is no protected zone {zone}")
        )
        raise Failed(
            text.format(zone=session.facts["zone"], group=request.group),
            msg("to add it, omit --from and --discard"),
        )
    edits = resolve_edits(
        session, request.group, plan.protected, request.source, request.discard, dry_run, yes, comment
    )
    if request.standbys and (is_complete or plan.wizard["extends"] and plan.wizard["files"]):
        edits += add_standbys(session, [request.group], request.standbys, dry_run, yes, comment)
    if is_complete:
        zones = ", ".join(session.facts["zones"])
        text = join("\n", edits) or msg("group {group} already has {zones}", group=request.group, zones=zones)
        session.print_result(text, {"ok": True, **session.facts})
        return
    if edits:
        session.report(join("\n", edits))
        plan = _make_plan(session, request)
    if plan.wizard["questions"] and not (yes or dry_run) and config_change.is_interactive(session):
        request = _ask_about_risks(session, request, plan)
        plan = _make_plan(session, request)
    _show_plan(session, request, plan)
    _check_nodes(session, request.group, plan)
    if dry_run:
        text = msg("group {group} can be added; this dry run has changed nothing", group=request.group)
        if plan.wizard["extends"]:
            text = msg("group {group} can be extended; this dry run has changed nothing", group=request.group)
        session.print_result(text, {"ok": True, **session.facts})
        return
    if not yes:
        _confirm(session, request, plan)
    _apply(session, plan, comment)
    with continues_after_interrupt(request.group):
        goal = GroupGoal("online", request.group, plan.node, require_group(session.control.status(), request.group))
        text = await_goal(session, goal, runtime.current().monotonic() + _ADOPTION_TIMEOUT_S).text
    command = f"sundog zone add {session.facts['zone']}"
    hint = msg("after each change of a zone with zonecfg or zadm, name it again, as in '{command}'", command=command)
    lines = [text, hint, *_verify_standbys(session, request.group)]
    session.print_result(join("\n", lines), {"ok": True, **session.facts})


def _ask_about_risks(session: Session, request: ZoneRequest, plan: ZonePlan) -> ZoneRequest:
    """Return the request with the user's answers."""
    session.close()
    choices = dict(request.choices)
    for key, risk in plan.wizard["questions"].items():
        dialogue.echo(msg("risk: {text}", text=risk), err=True)
        choices[key] = risk_options.ask_for_choice(key, plan.wizard["choices"][key])
    return request._replace(choices=choices)


def _make_plan(session: Session, request: ZoneRequest) -> ZonePlan:
    status = session.control.status()
    if status.get("platform", SOLARIS.name) != SOLARIS.name:
        raise Failed(msg("only Solaris and illumos have zones"))
    if not status["leader"] and not _wait_for_cluster(session):
        raise Failed(msg("there is no leader"), msg("see 'sundog status'"))
    exported = session.control.ask(op="export")
    if os.access(config_file.path(), os.R_OK):
        config_file.load_active(session)  # the change would overwrite unapplied edits
    step = msg("asking the nodes for their pools and zones")
    inventory = session.ask_as_step(_INVENTORY_TIMEOUT_S, step, op="inventory")
    base = {**exported["files"], FILE: exported["source"]}
    offers = plan_group(base, inventory, {})["offers"]
    zones = {zone["name"]: zone for zone in offers["zones"]}
    names = _list_zones(request, offers)
    if request.finds_group:
        request = request._replace(group=_find_group(base, inventory, offers, names))
    protected = [name for name in names if zones.get(name, {}).get("group") == request.group]
    names = [name for name in names if name not in protected] or names
    answers = {"kind": "zone", "zone": names[0], "zone_more": ",".join(names[1:]), "name": request.group}
    answers.update(request.choices)
    if request.standbys:
        answers["nodes"] = ",".join(request.standbys)
    wizard = plan_group(base, inventory, answers, only_adopts=True)
    session.facts.update(zone=names[0], zones=names, extended=bool(wizard["extends"]))
    first = zones.get(names[0], {})
    named = [name for name in protected if name in (request.zone, *request.more_zones)]
    return ZonePlan(wizard, exported["version"], first.get("node", ""), first.get("group", ""), named, request.group)


def _find_group(base: Mapping[str, str], inventory: Mapping[str, Any], offers: Plain, names: Sequence[str]) -> str:
    """Return the group that has one of the zones, or else the first one's storage, or else a name for a new group."""
    zones = {zone["name"]: zone for zone in offers["zones"]}
    for group in filter(None, (zones.get(name, {}).get("group") for name in names)):
        return str(group)
    holder: str = plan_group(dict(base), inventory, {"kind": "zone", "zone": names[0]})["extends"]
    if holder:
        return holder
    shared = {pool["name"] for pool in offers["pools"] if pool["obstacle"] != "root-pool"}
    pools = [use.pool for use in zones.get(names[0], {}).get("storage", ()) if use.pool in shared]
    stem = re.sub(r"[^A-Za-z0-9_-]", "-", pools[0]) if pools else "zones"
    # A group with a zone's name would hide that zone from the commands that take both.
    return make_unique(f"{stem}-group" if stem in zones else stem, [*offers["groups"], *zones])


def _list_zones(request: ZoneRequest, offers: Plain) -> list[str]:
    """Return the named zones, and the running zones of the named pools. Raises Failed if a pool has none."""
    names = [request.zone, *request.more_zones] if request.zone or not request.pools else list(request.more_zones)
    running = {zone["name"] for zone in offers["zones"] if zone["running_on"]}
    users = {pool["name"]: [name for name in pool["zones"] if name in running] for pool in offers["pools"]}
    for pool in request.pools:
        if not users.get(pool):
            reasons = [msg("{node}: {text}", node=gap["node"], text=gap["error"]) for gap in offers["gaps"]]
            others = ", ".join(name for name in users if users[name]) or msg("none")
            raise Failed(
                join("; ", [msg("no running zone was found on pool {pool}", pool=printable(pool)), *reasons]),
                msg("these pools have running zones: {pools}", pools=others),
            )
        names += users[pool]
    return list(dict.fromkeys(names))


def _wait_for_cluster(session: Session) -> bool:
    """Give nodes that have just been enabled time to join. Return whether there is a leader."""
    for _ in polling.attempts(_CLUSTER_START_TIMEOUT_S, _POLL_S):
        session.step(msg("waiting for the cluster to start"))
        status = session.control.status()
        if status["lease_s"] and status["leader"] and all(node["state"] == "up" for node in status["nodes"].values()):
            break
    return bool(status["leader"])


def _show_plan(session: Session, request: ZoneRequest, plan: ZonePlan) -> None:
    """Show the group and the wizard's findings. Raises Failed if the wizard refuses the zone."""
    wizard = plan.wizard
    session.facts.update(findings=wizard["findings"], gaps=wizard["offers"]["gaps"])
    if wizard["files"]:
        session.facts.update(node=plan.node, addresses=wizard["addresses"], definition=wizard["group"])
        for zone in wizard["zones"]:
            session.report(msg("zone {zone} runs on {node}", zone=zone, node=plan.node))
        if wizard["addresses"]:
            session.report(msg("these addresses move too: {addresses}", addresses=", ".join(wizard["addresses"])))
        if wizard["extends"]:
            session.report(msg("group {group} keeps running, and gets these parts:", group=request.group))
        session.report("\n" + yaml_editor.block_text({"groups": {request.group: wizard["group"]}}))
    for gap in wizard["offers"]["gaps"]:
        session.warn(msg("{node}: warning: {text}", node=gap["node"], text=gap["error"]))
    for finding in wizard["findings"]:
        if wizard["files"] or finding["severity"] != RISK:
            session.warn(_format_finding(finding))
    if not wizard["files"]:
        raise Failed(_NOTHING_APPLIED, msg("see docs/guide/protect-a-zone.md"))


def _format_finding(finding: Mapping[str, Any]) -> str:
    text = SEVERITY_LABELS[finding["severity"]] + ": " + join("; ", filter(None, (finding["text"], finding["remedy"])))
    commands = textwrap.indent(finding.get("fields", {}).get("run", ""), "    ")
    return join("\n", filter(None, (text, commands)))


def _check_nodes(session: Session, group: str, plan: ZonePlan) -> None:
    """Show the standbys' readiness. Raises Failed unless the zone's node can adopt it, and a standby is ready."""
    change = config_change.request_preview(session, **plan.change_fields(), check=True)
    obstacles = [change["refusal"]] if change["refusal"] else _list_adoption_obstacles(change, group, plan.node)
    if obstacles:
        raise Failed(msg("nothing was applied: {reason}", reason=join("; ", obstacles)))
    standbys = [node for node in plan.wizard["group"].get("nodes", ()) if node != plan.node]
    rows = [make_standby_row(group, node, change["hosts"][node]) for node in standbys]
    session.facts["standbys"] = rows
    if rows:
        session.report(formatting.readiness_table(rows))
    needs_standby = bool(rows) or (len(change["hosts"]) > 1 and not plan.wizard["extends"])
    if needs_standby and not any(row["state"] == "ready" for row in rows):
        raise Failed(msg("nothing was applied: no standby is ready"), msg("remove the cause, and repeat this command"))


def _list_adoption_obstacles(change: ConfigurationDiff, group: str, node: str) -> list[str]:
    check = change["hosts"][node]
    findings = list(map(readiness.read_finding, check.get("findings", {}).get(group, ())))
    adopted = {(readiness.ACTIVE_HERE, finding.resource) for finding in findings if finding.code == readiness.ADOPTABLE}
    # The remedies are meant for a standby, and might stop the zone.
    reasons = [
        finding.text for finding in findings if finding.is_obstacle and (finding.code, finding.resource) not in adopted
    ]
    if not reasons and (not check["checked"] or group in check.get("unfit", ())):
        reasons = check["warnings"]
    impacts = [impact for impact in change["groups"] if impact["group"] == group and impact["to"] == node]
    if not reasons and any(impact.get("action") in ("restart", "move") for impact in impacts):
        reasons = [msg("the change would interrupt the group; make it in cluster.yaml, with 'sundog apply'")]
    if not reasons and not impacts:
        reasons = [msg("the group would not start there; see 'sundog status' for a drain, a suspension or a stop")]
    return [msg("{node} cannot adopt the zone: {reason}", node=node, reason=reason) for reason in reasons]


def _confirm(session: Session, request: ZoneRequest, plan: ZonePlan) -> None:
    if not config_change.is_interactive(session):
        raise Failed(_NOTHING_APPLIED, msg("add --yes to confirm"))
    session.close()
    question = msg("No zone is stopped. Add group {group}?", group=request.group)
    if plan.wizard["extends"]:
        question = msg("No zone is stopped. Extend group {group}?", group=request.group)
    if not dialogue.confirm(question, err=True):
        raise Failed(_NOTHING_APPLIED)
    # The question may have been open for hours.
    if _make_plan(session, request).wizard["files"] != plan.wizard["files"]:
        raise _outdated_error()


def _outdated_error() -> Failed:
    return Failed(
        msg("nothing was applied: the zone or the configuration has changed meanwhile"), msg("repeat this command")
    )


def _apply(session: Session, plan: ZonePlan, comment: str) -> None:
    try:
        reply = config_change.submit_change(session, op="apply", **plan.change_fields(), stop=False, comment=comment)
    except Refused as refused:
        if "active_version" in refused.fields:
            raise _outdated_error() from None  # the coordinator's remedy names an option of `sundog apply`
        raise
    session.record_change()
    session.facts["version"] = reply["version"]
    for text in smf_setup_failure_lines(reply):
        session.warn(msg("warning: {text}", text=text))


def _verify_standbys(session: Session, group: str) -> list[str]:
    """Run the full preflight, which also tests fencing and needs the owner's report. Return the next step."""
    if not session.facts["standbys"]:
        return []
    rows = session.ask(FENCE_TEST_TIMEOUT_S, op="preflight", groups=[group], node="")["preflight"]
    standbys = [row for row in rows if row["state"] != "active"]
    session.facts["standbys"] = standbys
    ready = [row["node"] for row in standbys if row["state"] == "ready"]
    if len(ready) < len(standbys):
        session.report(formatting.readiness_table(standbys))
    if not ready:
        raise Failed(
            msg("the change was applied and group {group} is online, but no standby is ready", group=group),
            msg("remove the cause, and run 'sundog preflight {group}'", group=group),
        )
    command = f"sundog group move {group} --node {ready[0]}"
    return [msg("to test a switchover, which restarts the group's zones, run '{command}'", command=command)]
