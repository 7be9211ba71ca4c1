"""Renders the systemd unit files of a group and its resources. Pure.

A resource has `Requisite=` and `After=` for each of its `needs`. It thus starts only while they run, and stops and
restarts with them, but never starts them itself: the coordinator may be keeping one of them stopped.

A resource that can die is a forking service without a main process, which systemd regards as running while its control
group has any process. The end of the last one counts as a success, and a failed method as a failure. With
`Restart=on-success`, systemd therefore restarts the resource after a crash, and gives up after a failed method.

The group's unit runs no method, and is only ordered after its resources. It stays active while they restart, so that
nobody but an operator or the shutdown of the host stops it.

No unit has an [Install] section, so none can be enabled for the boot.
"""

import os
import sys
from collections.abc import Mapping
from math import ceil

import sundog
from sundog import platforms
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group, Resource
from sundog.config.smf_values import property_value
from sundog.linux.systemctl import HOST_TARGETS
from sundog.linux.unit_names import name_of
from sundog.linux.unit_syntax import quote_command
from sundog.units import Unit

HEADER = "# Written by Sundog from cluster.yaml. To change it, run 'sundog apply'."
LAUNCHER = os.path.join(os.path.dirname(os.path.abspath(sundog.__file__)), "launch.py")


def render_group(group: Group, factor: float = 1.0) -> dict[str, str]:
    """Return the text of each unit file of the group, by the unit's name. `factor` multiplies the timeouts."""
    names = {resource.name: name_of(Unit(group.name, resource.name, resource.type)) for resource in group.resources}
    files = {names[resource.name]: _render_resource(group, resource, names, factor) for resource in group.resources}
    files[name_of(Unit(group.name))] = _render_file(
        {"Description": f"Sundog group {group.name}", "After": " ".join(names.values())},
        {"Type": "oneshot", "RemainAfterExit": "yes", "ExecStart": "/bin/true"},
    )
    return files


def _render_resource(group: Group, resource: Resource, names: Mapping[str, str], factor: float) -> str:
    needs = [names[name] for name in resource.needs]
    # At a shutdown, systemd stops a service of the host by itself, without waiting for the resource that stands for it.
    host_services = [find_host_service(needed) for needed in group.resources if needed.name in resource.needs]
    coordinator = platforms.LINUX.commands.daemon_name("coordinator")
    unit = {
        "Description": f"Sundog resource {group.name}.{resource.name}",
        "Requisite": " ".join(needs),
        "After": " ".join(filter(None, [*needs, *host_services, coordinator, *HOST_TARGETS])),
    }
    if load_type_or_defaults(resource.type).IN_CONTRACT and load_type_or_defaults(resource.type).is_restarted_on_exit(
        resource.params
    ):
        supervision = {"Type": "forking", "GuessMainPID": "no", "Restart": "on-success"}
    else:
        supervision = {"Type": "oneshot", "RemainAfterExit": "yes"}
    default_start_s, default_stop_s = load_type_or_defaults(resource.type).METHOD_TIMEOUTS_S
    start_s = load_type_or_defaults(resource.type).get_start_limit_s(resource.params) or default_start_s
    stop_s = load_type_or_defaults(resource.type).get_stop_limit_s(resource.params) or default_stop_s
    service = {
        **supervision,
        "ExecStart": _render_method(group, resource, "start"),
        "ExecStop": _render_method(group, resource, "stop"),
        "TimeoutStartSec": str(ceil(start_s * factor)),
        "TimeoutStopSec": str(ceil(stop_s * factor)),
        "Environment": f"{platforms.LINUX.unit_variable}=%n",
        "SyslogIdentifier": f"{group.name}.{resource.name}",
        # systemd's defaults would stop a server that loses one worker to the OOM killer, and limit its threads.
        "OOMPolicy": "continue",
        "TasksMax": "infinity",
        "IgnoreSIGPIPE": "no",
    }
    return _render_file(unit, service)


def find_host_service(resource: Resource) -> str:
    """Return the unit of the host for which a resource stands, or "". An FMRI is no unit; the preflight reports it."""
    name = str(load_type_or_defaults(resource.type).get_host_service(resource.params) or "")
    return "" if "/" in name else name


def _render_method(group: Group, resource: Resource, method: str) -> str:
    values = resource.params._asdict() if isinstance(resource.params, tuple) else vars(resource.params)  # type: ignore[attr-defined]
    arguments = [f"{key}={property_value(value)}" for key, value in values.items() if value is not None]
    program = [sys.executable, "-I", "-S", LAUNCHER, "-m", "sundog.method"]
    return quote_command(
        [*program, resource.type, method, f"group={group.name}", f"resource={resource.name}", *arguments]
    )


def _render_file(unit: Mapping[str, str], service: Mapping[str, str]) -> str:
    """The coordinator limits restarts, so systemd's own start limit is off.

    No target wants these units, so `systemctl isolate` would stop them, which looks like an operator's request.
    """
    common = {"StartLimitIntervalSec": "0", "IgnoreOnIsolate": "yes"}
    lines = [HEADER]
    for title, settings in (("Unit", {**unit, **common}), ("Service", service)):
        lines += ["", f"[{title}]", *(f"{key}={value}" for key, value in settings.items() if value)]
    return "\n".join(lines) + "\n"


def parse_needs(text: str) -> list[str]:
    """Return the names of the units that must start before the unit whose file has this text."""
    return [name for line in text.split("\n") if line.startswith("After=") for name in line[len("After=") :].split()]
