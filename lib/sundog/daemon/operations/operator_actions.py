"""Operations with which an operator changes the cluster."""

from sundog.control.operation_table import EXPLAIN_REQUEST, BadRequest
from sundog.core.cause import message_splicing
from sundog.core.ledger._node_readiness import NO_FACTS
from sundog.core.ledger._suspensions import OWN
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, STARTING, GroupEntry
from sundog.core.messages.effects import Fence
from sundog.core.messages.request_codec import parse_command, with_consent
from sundog.core.messages.requests import (
    AcceptIdentity,
    BeginMaintenance,
    EndMaintenance,
    QueryPlacement,
    StartDespiteSilentSite,
)
from sundog.core.placement._start_outlook import describe_outages, split_outages
from sundog.daemon.config_changes import target_checks
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.fence_devices.delegation import is_order_current
from sundog.daemon.operations import Answer, ClientCall, SharedCall, one_line
from sundog.daemon.operations._maintenance_requests import build_record, request_end
from sundog.daemon.operations.backup_and_restore_support import accept_pools_on_all_nodes
from sundog.daemon.operations.suspension_wait import await_owners
from sundog.daemon.request_labels import describe_request
from sundog.daemon.status.forecast_inputs import query_conditions
from sundog.errors import NotPermitted
from sundog.messages import join, msg


async def write_note(call: SharedCall, text: str, severity: str, group: str, by: str) -> Answer:
    if not one_line(text):
        raise BadRequest(msg("there is no text to write"))
    message = msg("{user}: {comment}", user=one_line(by) or msg("a program"), comment=one_line(text))
    call.daemon.log("NOTE", severity, message, one_line(group))
    return {"ok": True, "text": message}


async def submit_request(
    call: ClientCall, request: str, group: str, node: str, by: str, accept_outage: bool = False
) -> Answer:
    if request == EXPLAIN_REQUEST:
        verdicts = await call.daemon.query_verdicts(QueryPlacement(group))
        return {
            "ok": True,
            "text": join("\n", (f"{name} " + message_splicing.one_line(verdict) for name, verdict in verdicts.items())),
        }
    if request in ("online", "offline"):
        await call.daemon.group_runner.pass_on_commands(group)
    call.log_request(by, describe_request(request, group, node, "--accept-outage" if accept_outage else ""), group)
    requested_for = call.daemon.node.ledger.groups.get(group, NEW_ENTRY)
    await target_checks.check_before_request(call.daemon, request, group, node)
    if request != "accept":
        note = await call.daemon.check_strays_before(request, group)
        if request in ("restart", "move", "move-anyway") or (request == "online" and node):
            _refuse_if_started_again(call, group, node, requested_for)
        asked = with_consent(parse_command(request, group, node), accept_outage)
        return _with_note(await call.daemon.request(asked), note)
    # The status does not show a group's resource identities, so a client cannot know whether there are any to forget.
    before = call.daemon.node.ledger.groups.get(group)
    reply = await call.daemon.request(AcceptIdentity(group))
    released = await accept_pools_on_all_nodes(call, group)
    return {**reply, "changed": released or bool(before and before.identities)}


def _refuse_if_started_again(call: ClientCall, group: str, target: str, requested_for: GroupEntry) -> None:
    """The check of an owner that has just failed can outlast the failover. A stop would then be a second outage."""
    entry = call.daemon.node.ledger.groups.get(group, NEW_ENTRY)
    has_started_again = requested_for.state in (STARTING, ONLINE) and entry.epoch != requested_for.epoch
    if has_started_again and entry.owner and entry.owner != target:
        raise NotPermitted(
            msg("group {group} was assigned to {node} while the request was checked", group=group, node=entry.owner),
            msg("read 'sundog status', and repeat the command if it is still needed"),
        )


async def start_despite_silent_site(call: ClientCall, group: str, node: str, by: str) -> Answer:
    call.log_request(by, describe_request("start-despite-silent-site", group, node), group)
    note = await call.daemon.check_strays_before("online", group)
    return _with_note(await call.daemon.request(StartDespiteSilentSite(group, node)), note)


async def change_maintenance(
    call: ClientCall,
    request: str,
    group: str,
    node: str,
    reason: str,
    by: str,
    for_s: int,
    fail_over: bool,
    caller: str = "",
    which: str = OWN,
    accept_outage: bool = False,
) -> Answer:
    verb = "drain" if node and request == "suspend" else request
    subject = msg("node {node}", node=node) if node else group or msg("the cluster")
    call.log_request(by, describe_request(verb, subject, "--accept-outage" if accept_outage else ""), group)
    entry = build_record(call.daemon, reason, by, for_s, fail_over, caller)
    note = await call.daemon.check_strays_before(verb, group)
    if request == "resume":
        ending = EndMaintenance(group, node, None, entry, which, call.caller.rights.manage)
        return _with_note(await request_end(call.daemon, ending), note)
    lost = ""
    if node:
        await target_checks.check_before_drain(call.daemon, node)
        lost = await _describe_lost_zones(call, node)
    reply = await call.daemon.request(BeginMaintenance(entry, group, node, accept_outage))
    if not node:
        await await_owners(call.daemon, group)
    if lost:
        reply = {**_with_note(reply, "; " + lost), "zone_faults": lost}
    return _with_note(reply, note)


async def _describe_lost_zones(call: ClientCall, node: str) -> str:
    """Name the zones that a drain of the node takes down, because of faults inside them. Return "" for none."""
    ledger = call.daemon.node.ledger
    groups = [
        group
        for name, group in call.daemon.cluster.groups.items()
        if owner(ledger, name) == node and not all(resource.critical for resource in group.resources)
    ]
    if not groups:
        return ""
    nodes = await query_conditions(call.daemon)
    lost = (split_outages(group, NO_FACTS, nodes.find_owner_facts(group.name))[1] for group in groups)
    return join("; ", map(describe_outages, filter(None, lost)))


def _with_note(reply: Answer, note: str) -> Answer:
    return {**reply, "text": reply["text"] + note}


async def fence_node(call: ClientCall, request: str, node: str, by: str) -> Answer:
    call.log_request(by, describe_request(request, node))
    return await call.daemon.fence(request, node)


async def fence_for_leader(
    call: ClientCall, node: str, boot_id: str, reason: str, leader: str, is_member: bool
) -> Answer:
    order = Fence(node, boot_id, one_line(reason))
    daemon = call.daemon
    result = await daemon.fencer.fence_for_leader(
        order, lambda: is_order_current(daemon.node, order, leader, is_member)
    )
    return {"ok": True, "fenced": result.ok, "barred": result.barred, "text": result.reason}


async def check_fence_devices(call: ClientCall, node: str, by: str) -> Answer:
    call.log_request(by, describe_request("fence-test", node))
    return await call.daemon.test_fence_devices(node)


HANDLERS = {
    "note": write_note,
    "request": submit_request,
    "start-despite-silent-site": start_despite_silent_site,
    "maintain": change_maintenance,
    "fence": fence_node,
    "fence-for-leader": fence_for_leader,
    "fence-test": check_fence_devices,
}
