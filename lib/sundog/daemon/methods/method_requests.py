"""Answers the start and stop methods of resources, which ask for permits and report their outcomes."""

import dataclasses
from typing import Protocol

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.daemon._resource_stops import ResourceStops
from sundog.daemon.coordinator_interface import ControlSocket, Coordinator
from sundog.daemon.groups.durations import MethodDurations
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.methods.permits import Permits
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.owed_stops import OwedStops
from sundog.daemon.request_labels import describe_request
from sundog.daemon.strays._early_copies import EarlyCopies
from sundog.daemon.strays.cluster_scan import StraySurvey
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.strays.stop_confirmation import StopConfirmer
from sundog.errors import NotPermitted
from sundog.json_types import Answer
from sundog.messages import msg


class MethodRequestContext(Coordinator, Protocol):
    stop_confirmer: StopConfirmer
    control: ControlSocket
    durations: MethodDurations
    early_copies: EarlyCopies
    group_runner: GroupRunner
    health_tracker: HealthTracker
    owed_stops: OwedStops
    permits: Permits
    resource_stops: ResourceStops
    stray_scanner: StrayScanner
    stray_survey: StraySurvey


async def grant_permit(daemon: MethodRequestContext, group: str, resource: str) -> Answer:
    """Return the permit to start a resource, or a refusal if it is withheld or must wait. Raises SundogError."""
    if not await daemon.owed_stops.finish_before_start(group, resource):
        return _postpone(msg("{resource} waits for a stop that an earlier boot has left undone", resource=resource))
    is_repeated = daemon.early_copies.is_awaited(group, resource)
    withheld = "" if is_repeated else await _examine_start(daemon, group, resource)
    if withheld:
        daemon.stray_scanner.probes.notice_suspended_ends()
        return _withhold(group, msg("{resource} is not restarted: {withheld}", resource=resource, withheld=withheld))
    try:
        await daemon.stray_survey.check_before_start(group, resource)
        await daemon.stop_confirmer.before_start(group, resource)
        permit = await daemon.permits.permit(group, resource)
        if daemon.early_copies.begin(group, resource):
            if not await daemon.early_copies.finish(group, resource):
                return _postpone(msg("{resource} waits for the stop of a copy that needs it", resource=resource))
            permit = await daemon.permits.permit(group, resource)  # the checks took time
    except NotPermitted as refusal:
        snapshot = daemon.group_runner.snapshots.latest.get(group)
        if snapshot is None or resource not in snapshot.off:
            raise
        return _withhold(group, refusal.what)
    _refuse_during_stop(daemon, group, resource)
    daemon.group_runner.record_permit(group, resource)
    daemon.health_tracker.record_start(group, resource)
    shared = _list_shared_replicas(daemon, group)
    snapshot = daemon.group_runner.snapshots.latest.get(group)
    starting = snapshot.group.find_resource(resource) if snapshot else None
    daemon.durations.record_begin(group, resource, starting.type if starting else "")
    may_finish_later = (
        starting is not None and starting.watch.on and load_type_or_defaults(starting.type).MAY_FINISH_LATER
    )
    return {
        "ok": True,
        "epoch": permit.epoch,
        # A single host needs no force for its own pools, and has no proof that any other host is off.
        "force": permit.force and not daemon.cluster.single,
        "why": permit.reason,
        "known": dict(permit.identities),
        **({} if permit.replica is None else {"replica": dataclasses.asdict(permit.replica)}),
        **({"may_finish_later": True} if may_finish_later else {}),
        **({"identify": True} if starting is not None and not starting.watch.on else {}),
        **({"shared_replicas": shared} if shared else {}),
    }


async def _examine_start(daemon: MethodRequestContext, group: str, resource: str) -> str:
    """Find out who has caused the start, and count it if it is a restart. Return why it is withheld, or ""."""
    snapshot = daemon.group_runner.snapshots.latest.get(group)
    units = [unit for unit, name in snapshot.names.items() if name == resource] if snapshot else []
    for unit in units:
        daemon.group_runner.resource_commands.record_start(unit)
        await daemon.resource_stops.take_enable(unit)
    withheld = await daemon.permits.restart_gate.refusal(group, resource)
    snapshot = daemon.group_runner.snapshots.latest.get(group)
    if not withheld and snapshot is not None and resource in snapshot.started:
        await daemon.group_runner.resource_commands.examine(*units, is_starting=True)
    return withheld


def _postpone(error: str) -> Answer:
    """Return the refusal after which the method asks again."""
    return {"ok": False, "code": "not-permitted", "again": True, "error": error, "remedy": ""}


def _withhold(group: str, error: str) -> Answer:
    """Return the refusal that disables the unit, and is no failed start."""
    remedy = msg("see 'sundog status {group}'", group=group)
    return {"ok": False, "code": "withheld", "withheld": True, "error": error, "remedy": remedy}


def _refuse_during_stop(daemon: MethodRequestContext, group: str, name: str) -> None:
    """Raise NotPermitted if a stop has reached the resource. The service manager repeats a start that was killed."""
    snapshot = daemon.group_runner.snapshots.latest.get(group)
    if name and snapshot is not None and any(unit.resource == name for unit in snapshot.disabled):
        raise NotPermitted(msg("it is being stopped on {node}", node=daemon.name))


def _list_shared_replicas(daemon: MethodRequestContext, name: str) -> list[str]:
    """Return the replicated datasets on the shared pools that the group has or uses here."""
    group = daemon.cluster.groups.get(name)
    if group is None:
        return []
    if group.replica is not None and daemon.name in group.pool_nodes:
        return [group.replica.dataset]
    # Either of the two may be ahead of the other.
    datasets = {each.replica.dataset for each in daemon.cluster.groups.values() if each.replica}
    datasets.update(each.replica.dataset for each in daemon.node.ledger.groups.values() if each.replica)
    return sorted(dataset for dataset in datasets if dataset.partition("/")[0] in group.pools)


def record_outcome(
    daemon: MethodRequestContext, unit_name: str, group: str, method: str, ok: bool, error: str, refused: bool
) -> bool:
    """Record the result of a method. Return False if a failed method must not be retried."""
    if not ok:
        daemon.log(
            "METHOD-FAILED",
            "warning",
            msg(
                "{unit_name}: {method} method: {error}",
                unit_name=unit_name,
                method=describe_request(method),
                error=error,
            ),
            group=group,
        )
    unit = daemon.group_runner.find_unit(unit_name)
    if method == "start":
        daemon.health_tracker.reset_checks(group, unit.resource)
    daemon.durations.record_end(group, unit)
    may_retry = daemon.group_runner.record_outcome(unit, group, method, ok, error, refused)
    daemon.control.notify_watchers()
    return may_retry
