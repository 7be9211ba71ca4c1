"""The leader's part of stopping and starting single resources: it only keeps the records.

The owner stops and starts the resources when it sees the ledger (daemon/groups/_partial_group.py).
"""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.model import Cluster, Group
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.ledger import maintenance
from sundog.core.ledger._resource_stops import StopRecord
from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.core.messages.requests import SwitchResource
from sundog.core.recovery._applications import list_optional_resources
from sundog.errors import NotPermitted
from sundog.messages import msg
from sundog.text import read_user


def find_refusal(group: Group, name: str, is_stop: bool, ledger: Ledger) -> NotPermitted | None:
    """Return why the resource cannot be stopped or started on request, or None."""
    label = f"{group.name}.{name}"
    resource = group.find_resource(name)
    if resource is None:
        return NotPermitted(msg("there is no {name}", name=label), msg("see 'sundog status'"))
    if is_stop and name not in list_optional_resources(group):
        return NotPermitted(
            msg(
                "group {group} cannot run without {resource}, which its data depends on",
                group=group.name,
                resource=name,
            ),
            f"sundog group offline {group.name}",
        )
    if is_stop:
        return _refuse_inseparable(group, name)
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    stopped = entry.list_stop_records()
    if needed := sorted(group.with_dependencies(resource.needs).intersection(stopped)):
        return NotPermitted(
            msg(
                "{resource} needs {needed}, which is stopped: {record}",
                resource=label,
                needed=needed[0],
                record=stopped[needed[0]],
            ),
            f"sundog resource start {group.name}.{needed[0]}",
        )
    if name in entry.stop_records and name not in stopped and resource.recovery_role == "container":
        return NotPermitted(
            msg("{resource} was halted during its suspension", resource=label),
            msg("boot it by hand, or end the suspension"),
        )
    if copy := entry.find_copy(name):
        return NotPermitted(msg("{resource} is {state}", resource=label, state=str(copy)), msg("see 'sundog status'"))
    return None


def _refuse_inseparable(group: Group, name: str) -> NotPermitted | None:
    for resource in group.resources:
        if not resource.can_stop_alone and name in group.with_dependencies([resource.name]):
            return NotPermitted(
                msg("{resource} ends only with its storage, and cannot stop alone", resource=resource.name),
                f"sundog group offline {group.name}",
            )
    return None


def switch_resource(request: SwitchResource, cluster: Cluster, ledger: Ledger) -> RequestOutcome:
    """Add, replace or remove the record of a resource, or refuse."""
    group = cluster.groups.get(request.group)
    new = request.record
    if group is None or new is None:
        return RequestOutcome(ledger, False, msg("there is no {name}", name=request.group), msg("see 'sundog status'"))
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    old = entry.stop_records.get(request.resource)
    if new.halted_in and (new.halted_in != entry.epoch or (old is not None and not old.halted_in)):
        return RequestOutcome(ledger, True, "")  # an owner's finding neither outlives its epoch nor changes a request
    is_boot = bool(new.halted_in) and not request.is_stop
    refusal = None if is_boot else find_refusal(group, request.resource, request.is_stop, ledger)
    if refusal is not None:
        return RequestOutcome(ledger, False, refusal.what, refusal.remedy)
    is_in_force = request.resource in entry.list_stop_records()
    if old is not None and is_in_force and not request.may_overrule and read_user(old.by) != read_user(new.by):
        return RequestOutcome(
            ledger,
            False,
            msg("{resource} was stopped by another user: {record}", resource=request.resource, record=old),
            msg("ask that user or an operator to start it"),
        )
    records = {name: record for name, record in entry.stop_records.items() if name != request.resource}
    if request.is_stop:
        records[request.resource] = new
    return RequestOutcome(_with_records(ledger, group.name, records), True, "")


def prune_stop_records(cluster: Cluster, ledger: Ledger, is_agreed: bool) -> Ledger:
    """Drop the records of halted resources whose suspension has ended, and of resources that are no longer configured.

    The latter stay until all nodes have the configuration (`is_agreed`) and no automatic rollback can follow. An owner
    would otherwise start the resource from the configuration before. A rollback can also make storage depend on a
    stopped resource. That record ends at once, because a group must not go online without its data.
    """
    for name, entry in ledger.groups.items():
        if not entry.stop_records:
            continue
        is_final = is_agreed and ledger.config_digest == cluster.digest and not entry.probation
        group = cluster.groups.get(name) if ledger.config_digest == cluster.digest else None
        required = {item.name for item in group.resources} - set(list_optional_resources(group)) if group else set()
        records = {
            resource: record
            for resource, record in entry.stop_records.items()
            if resource not in required
            if f"{name}.{resource}" in cluster.parts or not is_final
            if not record.halted_in or maintenance.find_part_suspension(ledger.maintenance, name, resource)
        }
        ledger = _with_records(ledger, name, records)
    return ledger


def _with_records(ledger: Ledger, group: str, records: Mapping[str, StopRecord]) -> Ledger:
    entry = ledger.groups.get(group, NEW_ENTRY)
    return ledger if records == entry.stop_records else ledger.with_group(group, replace(entry, stop_records=records))
