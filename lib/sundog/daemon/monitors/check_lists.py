"""Builds the lists of health checks that monitord gets through the control operation `watched`."""

from collections.abc import Callable, Collection

from sundog._interfaces.monitor_type import load_monitor_type
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group, Monitor, Resource
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.maintenance import find_suspension, suspended_parts
from sundog.core.recovery.failure_records import check_settings
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.monitors import specs_and_status_rows
from sundog.daemon.monitors.online_run import OnlineRun, run_fields
from sundog.json_types import Plain
from sundog.monitord.check_fingerprints import monitor_key
from sundog.resource.parts.group_surroundings import describe_surroundings

#: A new monitord spreads its first checks over their intervals, unless an interval is longer than this.
_LONGEST_SPREAD_S = 60.0


class CheckLists:
    def __init__(self, execution: GroupRunner, ledger: Callable[[], Ledger]) -> None:
        self._group_runner = execution
        self._ledger = ledger
        self.awaited: dict[str, list[str]] = {}  # by group: the checks for which an outage waits
        self.has_verified_monitors = False  # this node records which monitors have had a good result

    def list_checks(self, online: OnlineRun, names: Collection[str], now: float) -> Plain:
        group = online.group
        specs = self.list_monitors(group.name, group.monitors, group)
        monitors = {name: spec for name, spec in specs.items() if name in names}
        awaited = sorted(_list_urgent(online, now).union(self.awaited.get(group.name, ())).intersection(names))
        return {
            "epoch": online.epoch,
            **run_fields(online),
            **({"awaited": awaited} if awaited else {}),
            "resources": {
                resource.name: {
                    **specs_and_status_rows.resource_spec(self._group_runner.manager, group, resource),
                    **self._probe_variables(group, resource),
                    **self._surroundings(group, resource),
                    **self._suspension(group, resource),
                }
                for resource in group.resources
                if resource.name in names
            },
            **({"monitors": monitors} if group.monitors else {}),
        }

    def list_monitors(self, group: str, monitors: tuple[Monitor, ...], definition: Group | None = None) -> Plain:
        specs = specs_and_status_rows.monitor_specs(monitors)
        for monitor in monitors if self.has_verified_monitors else ():
            if monitor.name in specs:
                specs[monitor.name]["question"] = monitor_key(group, monitor)
        for monitor in monitors:
            if definition is not None and monitor.name in specs:
                specs[monitor.name].update(
                    specs_and_status_rows.locate_processes(self._group_runner.manager, definition, monitor)
                )
                resource = definition.find_resource(monitor.resource)
                if resource is not None and resource.recovery_role == "container":
                    specs[monitor.name]["service_zone"] = str(getattr(resource.params, "zone", ""))
        for monitor in monitors:
            if load_monitor_type(monitor.type).RUNS_COMMANDS:
                specs[monitor.name]["variables"] = self._group_runner.variables.for_monitor(group, monitor)
        return specs

    def _surroundings(self, group: Group, resource: Resource) -> Plain:
        if not load_type_or_defaults(resource.type).USES_SURROUNDINGS:
            return {}
        groups = {name: snapshot.group for name, snapshot in self._group_runner.snapshots.latest.items()}
        return {"surroundings": describe_surroundings(groups, group, resource)._asdict()}

    def _suspension(self, group: Group, resource: Resource) -> Plain:
        if not load_type_or_defaults(resource.type).MAY_FINISH_LATER:
            return {}
        records = self._ledger().maintenance
        is_group_suspended = find_suspension(records, group.name) is not None
        return {"suspended": is_group_suspended or resource.name in suspended_parts(records, group.name)}

    def _probe_variables(self, group: Group, resource: Resource) -> Plain:
        if not load_type_or_defaults(resource.type).RUNS_COMMANDS or getattr(resource.params, "probe", None) is None:
            return {}
        return {"variables": self._group_runner.variables.for_start(group, resource)}


def _list_urgent(online: OnlineRun, now: float) -> set[str]:
    """Return the checks whose first run is due at once, because the group is unverified until they pass."""
    return {
        name
        for name, (watch, _) in check_settings(online.group).items()
        if now < online.waiting_since(name) + watch.every_s or watch.every_s > _LONGEST_SPREAD_S
    }
