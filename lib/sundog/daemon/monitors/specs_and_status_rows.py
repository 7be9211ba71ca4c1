"""Builds the check definitions for monitord, the status rows, and the results of combined monitors. Pure."""

import ipaddress
from collections.abc import Callable, Mapping, Sequence
from urllib.parse import urlsplit

from sundog._interfaces.monitor_type import load_monitor_type
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group, Monitor, Resource, Watch
from sundog.config.sections.monitors import runs_programs
from sundog.core.ledger import maintenance
from sundog.core.ledger.timeouts import TimeoutMultiplier, effective_factor
from sundog.core.messages.check_result import BAD, UNKNOWN, CheckResult
from sundog.json_types import Plain
from sundog.method_args import encode_value, format_param
from sundog.monitor.parts.any_all_results import combine_results, combine_unavailability
from sundog.platforms.service_manager import ServiceManager
from sundog.resource._callers.smf_instances import instance_properties

#: States that only the status shows, besides those of a CheckResult.
OFF = "off"
WAITING = "waiting"
_LOOPBACK_NETWORKS = ("127.0.0.0/8", "::1")


def status_row(result: CheckResult, for_s: float) -> Plain:
    """Return a result as the status shows it. `for_s` is how long the check has been in this state."""
    return {
        "state": result.state,
        "said": result.message,
        "for_s": round(for_s, 1),
        **({"warning": result.warning} if result.warning else {}),
        **({"warning_code": result.warning_code} if result.warning_code else {}),
        **({"unverified": True} if result.unverified else {}),
        **({"unavailable": result.unavailable._asdict()} if result.unavailable else {}),
    }


def retry_fields(watch: Watch) -> Plain:
    """Return the fields that put a check under monitord/retry_rules.py, if its settings need that."""
    return {"retry_every_s": watch.retry_interval_s, "on_timeout": watch.on_timeout} if watch.retry_settings else {}


def resource_spec(manager: ServiceManager, group: Group, resource: Resource) -> Plain:
    """Return the definition of a resource's health check as monitord receives it."""
    params = {
        name: text
        for name, text in instance_properties(group, resource).items()
        if text and name not in ("group", "resource")
    }
    return {
        "type": resource.type,
        "params": params,
        "unit": manager.name_of(resource.unit(group.name)),
        "every_s": resource.watch.every_s,
        "within_s": resource.watch.within_s,
        "needs": list(resource.needs),
        **({"tries": resource.watch.tries} if resource.watch.retry_settings else {}),
        **retry_fields(resource.watch),
    }


def monitor_spec(monitor: Monitor) -> Plain:
    """Return a monitor's definition as monitord receives it."""
    params = {
        name: encode_value(format_param(getattr(monitor.params, name))) for name in type(monitor.params).__annotations__
    }
    return {
        "type": monitor.type,
        "params": {name: text for name, text in params.items() if text},
        "every_s": monitor.watch.every_s,
        "within_s": monitor.watch.within_s,
        "needs": [monitor.resource] if monitor.resource else [],
        "tries": monitor.tries,
        "start_wait_s": monitor.start_wait_s,
        **retry_fields(monitor.watch),
        **({"zone": monitor.zone} if monitor.zone else {}),
    }


def locate_processes(manager: ServiceManager, group: Group, monitor: Monitor) -> Plain:
    """Return the fields of a monitor's definition that say where the processes of its server are, if that is certain.

    Other processes may well be asleep while the server is only slow, for example if the server is on another host.
    """
    resource = group.find_resource(monitor.resource)
    if resource is None or load_monitor_type(monitor.type).HAS_NO_SERVER:
        return {}
    location = _locate_resource(manager, group, resource)
    if monitor.is_resource_guessed:
        candidates = [
            configured for configured in group.resources if runs_programs(configured) or _is_application(configured)
        ]
        if any(_locate_resource(manager, group, candidate) != location for candidate in candidates):
            return {}
    return _restrict_to_local_target(group, monitor, location)


def _restrict_to_local_target(group: Group, monitor: Monitor, location: Plain) -> Plain:
    """Return `location` if the monitor connects to an address of the group, or stays within the zone of the resource.

    Only a check can tell where a host name leads. The location then goes under a key of its own, so that a monitord
    which does not know that condition does not use it.
    """
    params = monitor.params
    if hasattr(params, "source") and "@HOST@" not in params.source:
        return {}  # an ODBC source names its own server
    host = str(getattr(params, "host", "") or urlsplit(getattr(params, "url", "")).hostname or "")
    is_same_zone = monitor.zone == location.get("resource_zone", "")
    if getattr(params, "socket", None) or host == "localhost":
        return location if is_same_zone else {}
    if not host:
        return {}
    networks = [claim.removeprefix("address ") for claim in group.holds if claim.startswith("address ")]
    if is_same_zone:
        networks += _LOOPBACK_NETWORKS
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return {"named_server": {**location, "networks": networks}} if networks else {}
    return location if any(address in ipaddress.ip_network(network) for network in networks) else {}


def _is_application(resource: Resource) -> bool:
    return bool(load_type_or_defaults(resource.type).IN_CONTRACT or load_type_or_defaults(resource.type).MAY_RUN_SERVER)


def _locate_resource(manager: ServiceManager, group: Group, resource: Resource) -> Plain:
    zone = getattr(resource.params, "zone", None)
    if zone:
        return {"resource_zone": str(zone)}
    own_instance = manager.name_of(resource.unit(group.name))
    return {
        "resource_instance": str(load_type_or_defaults(resource.type).get_host_service(resource.params) or own_instance)
    }


def monitor_specs(monitors: Sequence[Monitor]) -> Plain:
    """Return the definitions by name, without the `any` and `all` monitors, which the coordinator computes."""
    return {monitor.name: monitor_spec(monitor) for monitor in monitors if not monitor.members}


def apply_timeout_multipliers(groups: Plain, stretches: Mapping[str, TimeoutMultiplier]) -> Plain:
    """Multiply the timeouts of all checks in `groups` in place, and return `groups`."""
    for name, group in groups.items() if stretches else ():
        for check in (*group["resources"].values(), *group.get("monitors", {}).values()):
            for limit in check.keys() & {"within_s", "start_wait_s"}:
                check[limit] *= effective_factor(stretches, name)
    return groups


def combined_results(
    monitors: Sequence[Monitor],
    entries: maintenance.MaintenanceRecords,
    group: str,
    result_of: Callable[[str], CheckResult | None],
) -> dict[str, CheckResult]:
    """Return the result of each `any` and `all` monitor. A suspended member never counts as bad or unavailable."""
    suspended = maintenance.suspended_parts(entries, group)

    def member(name: str) -> "tuple[str, str]":
        result = result_of(name)
        return (
            (UNKNOWN, "")
            if result is None or (name in suspended and result.state == BAD)
            else (result.state, result.message)
        )

    def combine(monitor: Monitor) -> CheckResult:
        members = {name: member(name) for name in monitor.members}
        counted = {name: result_of(name) for name in monitor.members if name not in suspended}
        findings = {
            name: result.unavailable for name, result in counted.items() if result is not None and result.unavailable
        }
        state, text = combine_results(monitor, members)
        return CheckResult(state, text, unavailable=combine_unavailability(monitor, members, findings))

    return {monitor.name: combine(monitor) for monitor in monitors if monitor.members}
