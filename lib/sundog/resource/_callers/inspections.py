"""Finds the command that shows an operator why a resource or monitor has failed. health/next_steps.py advises it.

A type names its command in INSPECT. A command with parameters needs the resource, so it runs on the group's owner.
Any other is about the host on which the failure happened.
"""

import re
import shlex
from collections.abc import Mapping, Sequence

from sundog import platforms
from sundog._interfaces.monitor_type import load_monitor_type
from sundog._interfaces.resource_type import load_type, load_type_or_defaults
from sundog.config.model import Cluster, Monitor, Resource
from sundog.core.cause import codes
from sundog.errors import ConfigProblem

#: A zone chooses its services' names, so a command takes only those that mean nothing to a shell.
_PLAIN_FMRI = re.compile(r"svc:/[\w/.,:-]{0,99}\w", re.ASCII)


def find_inspection(
    cluster: Cluster, group: str, cause: codes.Cause, owner: str, failed_services: Mapping[str, Sequence[str]] = {}
) -> tuple[str, str] | None:
    """Return the node and the command, or None if none is known. `group` is "" for a host monitor.

    The code of `cause` is CANNOT_START if a start has failed, FAILED if the resource does not run for another reason,
    and NONE for a mere warning. `owner` may be "". `failed_services` has the services that each check of the group has
    found to have failed.
    """
    is_running = cause.code not in (codes.FAILED, codes.CANNOT_START)
    definition = cluster.groups.get(group)
    monitors = definition.monitors if definition and cause.resource else cluster.monitors
    monitor = next((candidate for candidate in monitors if candidate.name == cause.monitor), None)
    resource = definition.find_resource(cause.resource) if definition else None
    parts: list[Resource | Monitor] = [found for found in (monitor, resource) if found is not None]
    for part in parts if is_running else ():
        template = _find_template(part)
        if template and "{" not in template:
            return cause.node, template
        if template and owner:
            return owner, template.format_map(
                {key: shlex.quote(str(value)) for key, value in part.params._asdict().items()}
            )
    if resource is None or cause.code == codes.NONE:
        return None
    zone = getattr(resource.params, "zone", "")
    service = load_type_or_defaults(resource.type).get_host_service(resource.params)  # "" for a service of a zone
    is_zone = resource.recovery_role == "container" and is_running
    if zone and is_zone and owner and monitor is None and cause.code != codes.CLIENTS_BLOCKED:
        return owner, f"zoneadm -z {zone} list -v"  # its own check has failed, so zlogin would probably fail too
    if zone and owner and (is_zone or service == ""):
        text = cluster.files.get(getattr(resource.params, "config", ""), "")
        if text and not _has_smf(text):
            return owner, f"zlogin -C {zone}"
        checks = (monitor.members or [monitor.name]) if monitor else ()
        fmris = [fmri for check in checks for fmri in failed_services.get(check, ())]
        if service == "":
            fmris.insert(0, getattr(resource.params, "service", ""))
        return owner, " ".join([f"zlogin {zone} svcs -xv", *filter(_PLAIN_FMRI.fullmatch, dict.fromkeys(fmris))])
    if cause.code == codes.CANNOT_START and not service:
        return cause.node, f"sundog explain {group}"  # it shows the output of the start
    commands = platforms.current().commands
    return cause.node, commands.explain(service) if service else commands.show_resource_log(group, resource.name)


def _has_smf(zone_text: str) -> bool:
    # Only a zone has such a file, and its type has loaded these modules.
    from sundog.resource.parts._zone import zone_file
    from sundog.solaris.zone.brands import get_brand

    return get_brand(zone_file.global_properties(zone_text).get("brand", "")).smf


def _find_template(part: Resource | Monitor) -> str:
    """Return the type's command. Those are commands of Solaris, for the global zone."""
    if platforms.current().name != "solaris" or (isinstance(part, Monitor) and part.zone):
        return ""
    try:
        return (load_monitor_type(part.type) if isinstance(part, Monitor) else load_type(part.type)).INSPECT_COMMAND
    except ConfigProblem:  # the type's file is gone
        return ""
