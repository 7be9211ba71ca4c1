"""Finds the processes and conditions that block the stop of a group, from its types and SMF's contracts.

All calls block.
"""

from typing import Any, Mapping, Sequence

from sundog.config.model import Group, Resource
from sundog.errors import SundogError
from sundog.kinds import defect
from sundog.resource import hook, trait
from sundog.solaris.host import Host
from sundog.solaris.process_contracts import list_contracts
from sundog.solaris.storage import fuser

QUERY_TIMEOUT_S = 10.0  # timeout of a pool query: while one pool hangs, all queries wait
_RESOURCE_FMRI_PREFIX = "svc:/system/sundog/resource/"
_MAX_LISTED = 5  # processes listed by name; the rest are counted


def find_blocking_processes(host: Host, group: Group, name: str) -> list[str]:
    """Return the processes that would block the stop of a resource, according to its type. Raises SundogError."""
    resource = next(resource for resource in group.resources if resource.name == name)
    return list(_call_hook(host, resource, "holders") or ())


def _call_hook(host: Host, resource: Resource, hook_name: str) -> Any:
    """Call a hook of the resource's type, or return None if the type has no such hook.

    Raises SundogError, also for a defect in the type, so that the stop can continue.
    """
    function = hook(resource.type, hook_name)
    try:
        return None if function is None else function(host, resource.params)
    except SundogError:
        raise
    except Exception as error:
        raise defect(resource.type, error) from error


def has_link_down(host: Host, resources: Sequence[Resource]) -> bool:
    """Return whether any of the resources is on a datalink that is down, which preflight accepts.

    Raises SundogError.
    """
    return any(_call_hook(host, resource, "links_down") for resource in resources)


def find_unstoppable(host: Host, group: Group) -> str:
    """Describe a resource that only a host reset can release, such as a lost pool, or return "".

    Neither that resource nor its dependents can stop. Raises SundogError.
    """
    limited_host = Host(
        lambda argv, *, timeout_s, **more: host.run(argv, timeout_s=min(timeout_s, QUERY_TIMEOUT_S), **more)
    )
    for resource in group.resources:
        reason = _call_hook(limited_host, resource, "lost")
        if reason:
            return f"{resource.name}: {reason}"
    return ""


def find_lingering_processes(host: Host, group: Group) -> dict[str, str]:
    """Return, by resource, the processes that still run, excluding the stop methods themselves. Raises SundogError."""
    running = [
        resource for resource in list_contracts(host.run) if not resource.in_other_zone and resource.method != "stop"
    ]
    pids = {
        resource.name: [
            pid for contract in running if contract.fmri == resource.instance(group.name) for pid in contract.members
        ]
        for resource in group.resources
        if trait(resource.type, "IN_CONTRACT")
    }
    if not any(pids.values()):
        return {}
    # Every group runs the same ps command, so that groups which stop together share its output.
    commands = fuser.command_names(
        host.run,
        [
            pid
            for resource in running
            if resource.fmri.startswith(_RESOURCE_FMRI_PREFIX)
            for pid in resource.members[:_MAX_LISTED]
        ],
    )
    return {name: describe_processes(commands, members) for name, members in pids.items() if members}


def describe_processes(commands: Mapping[int, str], pids: Sequence[int]) -> str:
    """Return text such as "processes 312 (postgres), 313 (postgres)". A process that ps did not name shows
    only its ID.
    """
    names = [f"{pid} ({commands[pid]})" if pid in commands else str(pid) for pid in pids[:_MAX_LISTED]]
    more = f" and {len(pids) - _MAX_LISTED} more" if len(pids) > _MAX_LISTED else ""
    return f"process{'es' if len(pids) > 1 else ''} {', '.join(names)}{more}"
