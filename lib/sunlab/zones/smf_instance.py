"""The SMF instance of each installed zone on Solaris 11.4, svc:/system/zones/zone:NAME (svc.zones(8)).

install, attach and clone create the instance. uninstall and detach delete it. Its restarter is
svc:/system/zones:default.
"""

from __future__ import annotations

import os

from sunlab.platform import here
from sunlab.smf import client
from sunlab.zones import config
from sunlab.zones.registry import RUN, notify_restarter, running

RESTARTER = "svc:/system/zones:default"
SERVICE = "svc:/system/zones/zone"
MANIFEST = """<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<service_bundle type='manifest' name='zone'>
<service name='system/zones/zone' type='service' version='1'>
<instance name='{zone}' enabled='false'>
<restarter><service_fmri value='{restarter}'/></restarter>
{dependencies}</instance>
<template><common_name><loctext xml:lang='C'>Zone</loctext></common_name></template>
</service>
</service_bundle>
"""
DEPENDENCY = """<dependency name='{}' grouping='{}' restart_on='none' type='service'>
{}</dependency>
"""


def fmri(zone: str) -> str:
    return f"{SERVICE}:{zone}"


def dependencies_xml(zone: str) -> str:
    """Return the zone's smf-dependency resources as manifest XML. Resources with the same name form one dependency
    group.
    """
    zone_config = config.load(zone)
    groups: dict[str, tuple[str, list[str]]] = {}
    for number, resource in enumerate(
        zone_config.resources_of_kind("smf-dependency") if zone_config is not None else ()
    ):
        name = resource.get("name") or f"smf-dependency-{number}"
        groups.setdefault(name, (resource.get("grouping") or "require_all", []))[1].append(resource.get("fmri"))
    return "".join(
        DEPENDENCY.format(name, grouping, "".join(f"<service_fmri value='{f}'/>\n" for f in entities))
        for name, (grouping, entities) in groups.items()
    )


def zones_with_instance() -> list[str]:
    """Return the zones that have an instance."""
    reply = client.call("svcs", ["-a", "-H", "-o", "inst,svc"]) or []
    rows = [line.split() for key, text in reply if key == "out" for line in text.splitlines()]
    return [row[0] for row in rows if row[1:] == [SERVICE.removeprefix("svc:/")]]


def add(zone: str) -> None:
    """Import the instance of a zone that was just installed, or whose dependencies have changed."""
    if not here().zone_instances:
        return
    os.makedirs(RUN, exist_ok=True)
    path = f"{RUN}/{zone}.instance.xml"
    with open(path, "w") as file:
        file.write(MANIFEST.format(zone=zone, restarter=RESTARTER, dependencies=dependencies_xml(zone)))
    client.call("svccfg", ["import", path])
    os.unlink(path)


def remove(zone: str) -> None:
    if here().zone_instances:
        client.call("svccfg", ["delete", "-f", fmri(zone)])


def is_enabled(zone: str) -> bool:
    """Return whether the instance is enabled now. general_ovr overrides general."""
    reply = client.call("svcprop", ["-ct", "-p", "general_ovr/enabled", "-p", "general/enabled", fmri(zone)]) or []
    values = dict(line.split(" boolean ") for key, text in reply if key == "out" for line in text.splitlines())
    return values.get("general_ovr/enabled", values.get("general/enabled")) == "true"


def set_temporarily(zone: str, action: str) -> None:
    """Run `svcadm enable` or `svcadm disable` on the instance, with effect until the next boot."""
    client.call("svcadm", [action, "-t", fmri(zone)])


class ZoneadmInProgress:
    """Context manager that makes svc.zones wait while this process boots or halts a zone.

    On exit, the instance is enabled or disabled to match the zone. Both entry and exit wait for svc.zones. Otherwise
    svc.zones could shut down a half-booted zone, or mistake an enable after a halt for the earlier one, and the
    instance of a halted zone would still be shown as online.
    """

    def __init__(self, zone: str) -> None:
        self.zone = zone
        self.notifies_restarter = here().zone_instances and os.environ.get("SVC_ZONES") is None

    def __enter__(self) -> None:
        if self.notifies_restarter:
            notify_restarter(self.zone, f"acting {os.getpid()}", wait=True)

    def __exit__(self, kind: object, *_: object) -> None:
        if self.notifies_restarter and kind is None:
            run_state = running(self.zone)
            set_temporarily(
                self.zone, "enable" if run_state is not None and run_state.state == "running" else "disable"
            )
            notify_restarter(self.zone, f"acted {os.getpid()}", wait=True)
