"""Finds the processes and conditions that block the stop of a group.

All calls block.
"""

import contextlib
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from sundog import platforms
from sundog._interfaces.resource_type import load_type, load_type_or_defaults
from sundog.config.model import Group, Resource
from sundog.errors import SundogError
from sundog.kinds import defect
from sundog.messages import msg, msg_plural
from sundog.platforms.service_manager import ServiceManager
from sundog.solaris.host import Host
from sundog.system import host_speed

QUERY_TIMEOUT_S = 10.0  # timeout of a pool query: while one pool hangs, all queries wait
_MAX_LISTED = 5  # processes listed by name; the rest are counted


def find_blocking_processes(host: Host, group: Group, name: str) -> list[str]:
    """Return the processes that would block the stop of a resource, according to its type. Raises SundogError."""
    resource = next(resource for resource in group.resources if resource.name == name)
    return list(_call_operation(load_type(resource.type).list_holders, host, resource) or ())


def _call_operation[Result](operation: Callable[[Host, Any], Result], host: Host, resource: Resource) -> Result:
    """Call an operation of the resource's type. Raises SundogError, also for a defect in the type."""
    try:
        return operation(host, resource.params)
    except SundogError:
        raise
    except Exception as error:
        raise defect(resource.type, error) from error


def find_unstoppable(host: Host, group: Group) -> str:
    """Describe a resource that only a host reset can release, such as a lost pool, or return "".

    Neither that resource nor its dependents can stop. Raises SundogError.
    """
    limited_host = Host(
        lambda argv, *, timeout_s, **more: host.run(
            argv, timeout_s=min(timeout_s, host_speed.scale(QUERY_TIMEOUT_S)), **more
        )
    )
    errors = []
    for resource in group.resources:
        try:
            reason = _call_operation(load_type(resource.type).explain_impossible_stop, limited_host, resource)
        except SundogError as error:
            errors.append(error)  # a later resource may be the pool that makes all queries hang
            continue
        if reason:
            return msg("{resource}: {reason}", resource=resource.name, reason=reason)
    if errors:
        raise errors[0]
    return ""


def find_lost_storage(host: Host, group: Group) -> str:
    """Describe storage of the group that this host cannot reach, or return "". A check that fails finds nothing."""
    for resource in group.resources:
        with contextlib.suppress(SundogError):
            if reason := _call_operation(load_type(resource.type).explain_lost_storage, host, resource):
                return msg("{resource}: {reason}", resource=resource.name, reason=reason)
    return ""


def find_lingering_processes(host: Host, group: Group, manager: ServiceManager | None = None) -> dict[str, str]:
    """Return, by resource, the processes that still run, excluding the stop methods themselves. Raises SundogError."""
    platform = platforms.current()
    manager = manager or platform.make_service_manager(host.run)
    resources = {
        manager.name_of(resource.unit(group.name)): resource.name
        for resource in group.resources
        if load_type_or_defaults(resource.type).IN_CONTRACT
    }
    if not resources:
        return {}
    pids = {
        name: members for name, members in platform.processes.list_lingering(host.run, resources).items() if members
    }
    if not pids:
        return {}
    # Every group asks for the same processes, so that groups which stop together share the output of one command.
    services = dict.fromkeys(platform.processes.services_by_pid(host.run).values())
    units = [name for name in services if manager.unit_of(name) is not None]
    listed = platform.processes.list_lingering(host.run, units).values()
    commands = platform.processes.name_processes(host.run, [pid for members in listed for pid in members[:_MAX_LISTED]])
    return {resources[name]: describe_processes(commands, members) for name, members in pids.items()}


def describe_processes(commands: Mapping[int, str], pids: Sequence[int]) -> str:
    """Return text such as "processes 312 (postgres), 313 (postgres)". A process that ps did not name shows
    only its ID.
    """
    names = [f"{pid} ({commands[pid]})" if pid in commands else str(pid) for pid in pids[:_MAX_LISTED]]
    listed = ", ".join(names)
    if len(pids) > _MAX_LISTED:
        listed = msg("{names} and {count} more", names=listed, count=len(pids) - _MAX_LISTED)
    return msg_plural("process {processes}", "processes {processes}", len(pids), processes=listed)
