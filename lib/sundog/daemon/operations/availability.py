"""Operations that report the downtime of each group, and the readiness of its standbys."""

import os
from collections.abc import Mapping, Sequence

from sundog import runtime
from sundog.control.rights import Rights
from sundog.daemon.operations import Answer, ClientCall, SharedCall
from sundog.daemon.operations.history import check_range
from sundog.daemon.status import forecast_inputs
from sundog.errors import NotPermitted
from sundog.health.redundancy import read_faults
from sundog.incident._application_records import name_subject
from sundog.incident.downtime_totals import KEPT_DAYS, PERIOD_DAYS
from sundog.incident.journal_order import parse_entry_time
from sundog.messages import msg


async def report_availability(call: ClientCall, days: int = PERIOD_DAYS, removed: Sequence[str] = ()) -> Answer:
    await call.daemon.history_sync.catch_up()
    groups = list(call.daemon.cluster.groups)
    present = read_faults(call.daemon.assess_health().evidence)
    standbys = await forecast_inputs.query_standbys(call.daemon, groups, present)
    applications = {name: list(group.applications) for name, group in call.daemon.cluster.groups.items()}
    return await read_figures(call, groups, standbys, days, removed, applications)


async def read_figures(
    call: SharedCall,
    groups: list[str],
    standbys: Mapping[str, object],
    days: int = PERIOD_DAYS,
    removed: Sequence[str] = (),
    applications: Mapping[str, Sequence[str]] = {},
) -> Answer:
    check_range("days", days, 1, KEPT_DAYS)
    daemon = call.daemon
    removed = sorted(set(removed).difference(groups))
    asked_at = runtime.current().time()
    past = await daemon.child_runner.call(
        "sundog.incident.availability:read_availability",
        folder=os.path.dirname(daemon.journal.path),
        groups=groups
        + removed
        + [name_subject(group, name) for group, names in applications.items() for name in names],
        days=days,
        not_before=_date_subjects(call.caller.rights),
    )
    # The figures of a group that the history does not know begin now.
    removed = [name for name in removed if past["groups"][name]["since"] < asked_at]
    for name in removed:
        past["groups"][name]["percent"] = None  # the period includes the time since the removal
    for group in filter(applications.get, groups):
        figures = {name: past["groups"][name_subject(group, name)] for name in applications[group]}
        past["groups"][group]["applications"] = figures
    return {
        "ok": True,
        "until": runtime.current().time(),
        "groups": [
            {"group": name, **past["groups"][name], "standbys": standbys.get(name)} for name in groups + removed
        ],
        "skipped": past["skipped"],
        "incomplete_since": past.get("incomplete_since"),
    }


def _date_subjects(rights: Rights) -> dict[str, float]:
    """Return from when on the administrator of a zone sees the figures of its group and of its applications."""
    dates = {}
    for group, times in () if rights.read else rights.part_times.items():
        parts = {name_subject(group, part): parse_entry_time(time) for part, time in times.items()}
        dates.update({**parts, group: min(parts.values(), default=runtime.current().time())})
    return dates


async def report_standby_readiness(call: ClientCall, groups: Sequence[str] = ()) -> Answer:
    standbys = forecast_inputs.assess_as_leader(call.daemon, groups or call.daemon.cluster.groups)
    if standbys is None:
        raise NotPermitted(msg("this node is not the leader"), msg("see 'sundog status'"))
    return {"ok": True, "standbys": standbys}


HANDLERS = {"availability": report_availability, "standby-readiness": report_standby_readiness}
