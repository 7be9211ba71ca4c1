"""svcs -l, -d and -D: the details, the dependencies and the dependents of an instance."""

import os
import time
from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from sunlab.smf.configd.fmri import MASTER, parse
from sunlab.smf.configd.properties import NEEDS_QUOTES, Groups, first_value, quote_for_display, values
from sunlab.smf.configd.repository import Instance
from sunlab.smf.restarter.graph import service_of
from sunlab.smf.restarter.instance_spec import FILE

if TYPE_CHECKING:
    from sunlab.smf.startd_interface import Startd


def common_name(instance: Instance) -> str:
    return first_value(instance.current(), "tm_common_name", "C")


def resolve_entity(startd: "Startd", entity: str) -> list[Instance]:
    """Return the instances that an entity in a dependency stands for."""
    name = parse(entity)
    if name is None:
        return []
    service = startd.repository.services.get(name.service)
    if service is None:
        return []
    return [i for i in service.instances.values() if name.instance in (None, i.name)]


def dependency_groups(view: Groups) -> list[str]:
    return [name for name, group in view.items() if group.type == "dependency"]


def dependency_entities(view: Groups) -> Iterator[str]:
    """Yield the entities of all dependencies except exclude_all ones (walk_dependencies)."""
    for name in dependency_groups(view):
        if first_value(view, name, "grouping", "exclude_all") != "exclude_all":
            yield from values(view, name, "entities")


def collect_dependencies(startd: "Startd", instance: Instance, instances: list[Instance], success: bool) -> bool:
    """Add the instance's dependencies to `instances`, and return whether svcs -d is successful so far
    (list_svc_or_inst_fmri).

    A file dependency or an absent service clears `success`. An existing service sets it again, whatever came before.
    """
    for entity in dependency_entities(instance.running()):
        name = parse(entity)
        instances += resolve_entity(startd, entity)
        if name is None:
            success = False
        elif name.instance is None:
            success = name.service in startd.repository.services
    return success


class DependentIndex:
    """An index of the dependents of each instance and service, built by reading every instance once."""

    def __init__(self, startd: "Startd") -> None:
        self._citing: dict[str, list[Instance]] = {}
        for other in startd.repository.instances():
            for cited in {str(parse(e)) for e in dependency_entities(other.running())}:
                self._citing.setdefault(cited, []).append(other)

    def find_dependents(self, instance: Instance) -> list[Instance]:
        own = str(instance.fmri)
        dependents = self._citing.get(own, []) + self._citing.get(service_of(own), [])
        return list({id(dependent): dependent for dependent in dependents}.values())


def entity_state(startd: "Startd", entity: str) -> str:
    """Return the state that svcs -l prints after an entity."""
    if entity.startswith("file:"):
        path = entity[len(FILE) :] if entity.startswith(FILE) else entity[len("file:") :]
        return "online" if os.path.exists(path) else "absent"
    if parse(entity) is None:
        return "invalid"
    instances = resolve_entity(startd, entity)
    if len(instances) != 1:
        return "multiple" if instances else "absent"
    return first_value(instances[0].groups, "restarter", "state", "uninitialized")


def format_details(startd: "Startd", instance: Instance, options: Collection[str]) -> Iterator[str]:
    """Yield the lines of svcs -l for these options."""
    groups = instance.groups
    view = instance.running()
    general = first_value(groups, "general", "enabled", "false")
    override = first_value(groups, "general_ovr", "enabled")
    enabled = override or general
    yield _format_field("fmri", str(instance.fmri))
    if common_name(instance):
        yield _format_field("name", common_name(instance))
    if "z" in options or "Z" in options:
        yield _format_field("zone", startd.zone)
    yield _format_field("enabled", enabled + (" (temporary)" if override and override != general else ""))
    comment = first_value(groups, "general_ovr" if override else "general", "comment")
    if comment:
        yield _format_field("comment", comment)
    yield _format_field("state", first_value(groups, "restarter", "state", "-"))
    yield _format_field("next_state", first_value(groups, "restarter", "next_state", "none"))
    moment = float(first_value(groups, "restarter", "state_timestamp", "0"))
    yield _format_field("state_time", time.strftime("%a %b %e %H:%M:%S %Y", time.localtime(moment)))
    if "restarter" in groups:
        yield _format_field("logfile", first_value(groups, "restarter", "logfile"))
    yield _format_field("restarter", first_value(view, "general", "restarter", MASTER))
    contracts = values(groups, "restarter", "contract")
    if first_value(groups, "restarter", "start_method_waitstatus") or contracts:
        yield _format_field("contract_id", "".join(f"{c} " for c in contracts))
    for name in dependency_groups(view):
        entities = "".join(f" {e} ({entity_state(startd, e)})" for e in values(view, name, "entities"))
        yield _format_field(
            "dependency", f"{first_value(view, name, 'grouping')}/{first_value(view, name, 'restart_on')}{entities}"
        )
    if "p" in options:
        for contract in contracts:
            for pid in sorted(startd.contracts.members(int(contract))):
                yield _format_field("process", f"{pid} {_read_process_arguments(pid)}")
    if "v" in options:
        yield from _format_application_groups(view)


def _format_application_groups(view: Groups) -> Iterator[str]:
    """Yield application properties as print_application_properties() prints them, with a space after each unquoted
    value.
    """
    for name, group in view.items():
        if group.type == "application":
            yield f"{name} (application)"
            for prop, value in group.props.items():
                text = "".join(quote_for_display(v) if NEEDS_QUOTES & set(v) else f"{v} " for v in value.values)
                yield f"{name}/{prop} ({value.type}) = {text}"


def _format_field(name: str, text: str) -> str:
    return f"{name:<12} {text}"


def _read_process_arguments(pid: int) -> str:
    try:
        with open(f"/proc/{pid}/cmdline", "rb") as file:
            return file.read().replace(b"\0", b" ").decode(errors="replace").strip()[:79]  # pr_psargs
    except (FileNotFoundError, ProcessLookupError):
        return "-"
