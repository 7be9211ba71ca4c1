"""Operations that adopt or discard a change that was made to a zone with zonecfg or zadm on one node."""

import hashlib
from contextlib import suppress

from sundog.config.model import Group, Resource
from sundog.control.operation_table import BadRequest
from sundog.daemon._readiness.zone_edit_watch import describe_edit
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.operations import Answer, ClientCall, configuration
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg

_TIMEOUT_S = 90.0


async def resolve_edit(
    call: ClientCall, group: str, zone: str, node: str, discard: bool, digest: str, dry_run: bool, by: str, comment: str
) -> Answer:
    daemon = call.daemon
    definition, resource = find_zone(call, group, zone)
    if node and node not in definition.nodes:
        raise BadRequest(
            msg("{node} is not a node of group {group}", node=node, group=group),
            msg("choose one of these: {nodes}", nodes=", ".join(definition.nodes)),
        )
    node = node or owner(daemon.node.ledger, group) or ""
    edit = await _ask_node(call, node, group, zone) if node else {"text": ""}
    warnings = await _describe_other_nodes(call, definition, resource, node)
    reply: Answer = {"ok": True, "node": node, "digest": "", "lines": [], "warnings": warnings, "changed": False}
    if not edit["text"]:
        return reply
    from sundog.config.text_diff import unified_diff  # imported late: only an operator's request needs difflib

    active = await configuration.export_config(call, 0, False)
    file = edit["file"]
    before = active["files"].get(file, "")
    reply["lines"] = list(unified_diff(before, edit["text"], file, f"{node}:{zone}"))
    reply["digest"] = hashlib.sha256(f"{before}\0{edit['text']}".encode()).hexdigest()
    if digest not in ("", reply["digest"]):
        raise SundogError(msg("zone {zone} has changed meanwhile", zone=zone), msg("repeat this command"))
    if discard and not dry_run:
        call.log_request(by, msg("discard the change of zone {zone} on {node}", zone=zone, node=node), group)
        await _ask_node(call, node, group, zone, edit["text"])
    if discard:
        return {**reply, "changed": not dry_run}
    files = {**active["files"], file: edit["text"]}
    if edit["is_outdated"]:
        text = msg("{file} has changed since this edit's version; the difference shows what the edit would undo")
        warnings.append(text.format(file=file))
    warnings += await _check_adoption(call, active, files, file)
    if dry_run:
        return reply
    what = msg("adopt the change of zone {zone} on {node}", zone=zone, node=node)
    applied = await configuration.apply_config(
        call, active["source"], files, active["version"], False, False, by, comment or what, False, what, next_boot=True
    )
    with suppress(SundogError):
        await _ask_node(call, node, group, zone)  # this ends the warning before the next periodic check
    return {**reply, "changed": True, "version": applied["version"]}


def find_zone(call: ClientCall, name: str, zone: str) -> tuple[Group, Resource]:
    group = call.daemon.rollout.cluster.groups.get(name)
    if group is None:
        raise UnknownGroup(msg("there is no group {group}", group=name), msg("see 'sundog group list'"))
    for resource in group.resources:
        if zone in resource.exclusive_names("zone"):
            return group, resource
    raise BadRequest(
        msg("zone {zone} is not in group {group}", zone=zone, group=name), msg("see 'sundog resource list'")
    )


async def _ask_node(call: ClientCall, node: str, group: str, zone: str, discard: str = "") -> Answer:
    daemon = call.daemon
    if node == daemon.name:
        return await read_local_edit(call, group, zone, discard)
    if node not in daemon.peers.up():
        raise SundogError(msg("{name} is not up", name=node), msg("only {node} has its edit, so boot it", node=node))
    request = {"op": "zone-edit-here", "group": group, "zone": zone, "discard": discard}
    reply = (await daemon.peers.ask_all(request, [node], _TIMEOUT_S))[node]
    if not reply.get("ok"):
        code = reply.get("code", "")
        raise SundogError(msg("{node}: {text}", node=node, text=reply["error"]), reply.get("remedy", ""), code=code)
    return reply


async def _describe_other_nodes(call: ClientCall, group: Group, zone: Resource, chosen: str) -> list[str]:
    """Return a warning for each other node that has an edit too, or that an adopted edit would not reach."""
    warnings = []
    for node in (node for node in group.nodes if node != chosen):
        with suppress(SundogError):  # health reports a node that is down, with its last known edits
            edit = await _ask_node(call, node, group.name, zone.params.zone)
            if edit["text"]:
                warnings.append(describe_edit(zone, node).advice)
            elif edit["is_manual"]:
                text = msg(
                    "zone {zone} was configured by hand on {node}, which therefore ignores the zone's file; "
                    "while the group runs elsewhere, run 'zonecfg -z {zone} delete -F' there"
                )
                warnings.append(text.format(zone=zone.params.zone, node=node))
    return warnings


async def _check_adoption(call: ClientCall, active: Answer, files: dict[str, str], file: str) -> list[str]:
    """Return the nodes' warnings about the new file. Raises ConfigProblem unless everything could keep running."""
    remedy = msg("make the change in {file} of 'sundog export DIR', and run 'sundog apply'", file=file)
    # zonecfg quotes no global property, and outside OmniOS only values with a space (zonecfg.c, export_prop).
    for line in files[file].splitlines():
        if ";" in "".join(line.split('"')[::2]):
            text = msg("zonecfg exports a value without its quotes, so other nodes would misread it: {line}", line=line)
            raise ConfigProblem(text, remedy)
    reply = await configuration.diff_config(call, active["source"], files, 0, active["version"], True, next_boot=True)
    change = reply["diff"]
    if change["refusal"]:
        raise ConfigProblem(msg("nothing was applied: {reason}", reason=change["refusal"]))
    if change["interrupts"]:
        raise ConfigProblem(msg("nothing was applied: this change needs a restart of the zone"), remedy)
    checks = change["hosts"].items()
    return [msg("{node}: {text}", node=node, text=text) for node, check in checks for text in check["warnings"]]


async def read_local_edit(call: ClientCall, group: str, zone: str, discard: str) -> Answer:
    _, resource = find_zone(call, group, zone)
    edit = await call.daemon.readiness.zone_edits.read(resource, discard)
    return {"ok": True, "file": str(resource.params.config), **edit._asdict()}


HANDLERS = {"zone-edit": resolve_edit, "zone-edit-here": read_local_edit}
