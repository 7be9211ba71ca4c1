"""Checks whether resources are active on this host, through their types or a user-defined probe command.

All calls block.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from sundog._interfaces.resource_type import ResourceType, load_type, load_type_or_defaults
from sundog.config.model import Resource
from sundog.kinds import Activity, Condition
from sundog.solaris.host import Host
from sundog.system.run import CommandResult, Run

#: A resource, and the identities that the ledger has for its group.
ActivityQuery = tuple[Resource, Mapping[str, str]]


def check_resources(host: Host, queries: Sequence[ActivityQuery]) -> dict[int, Activity | None]:
    """Return the results by the position of their queries. A check that fails has no result."""
    results = {}
    for position, (config, known) in enumerate(queries):
        try:
            results[position] = load_type(config.type).find_activity(host, config.params, known)
        except Exception:  # noqa: BLE001 (the preflight reports a failing command or a defective type)
            continue
    return results


def probe_command(config: Resource) -> str:
    """Return the operator's probe command if it may run where the resource is stopped, else ""."""
    if not (config.watch.on and config.watch.standby):
        return ""
    return str(load_type_or_defaults(config.type).get_probe_command(config.params))


def has_activity_check(config: Resource) -> bool:
    """Return whether the resource can be checked for activity on a standby."""
    return config.watch.standby and load_type_or_defaults(config.type).defines(ResourceType.find_activity)


def can_take_over_copy(config: Resource) -> bool:
    """Return whether the resource's start may take over a copy that a check can find. A command just runs again."""
    resource_type = load_type_or_defaults(config.type)
    has_check = has_activity_check(config) or resource_type.defines(ResourceType.get_probe_command)
    return config.watch.standby and has_check and not resource_type.RUNS_COMMANDS


def run_probe(run: Run, config: Resource, variables: Mapping[str, str] = {}) -> bool | None:
    """Run the probe command. Return whether the resource is running, or None if that is unknown."""
    return {Condition.ONLINE: True, Condition.OFFLINE: False}.get(check_condition(run, config, variables))


def check_condition(run: Run, config: Resource, variables: Mapping[str, str], unit_name: str = "") -> Condition:
    """Run the resource's health check once. Without `unit_name`, the check does not look at the unit's processes."""
    host = _ProbeHost(run, config.watch.within_s)
    host.variables = variables
    host.fmri = unit_name or host.fmri
    try:
        return load_type(config.type).probe(host, config.params).condition
    except Exception:  # noqa: BLE001 (as above)
        return Condition.UNKNOWN


class _ProbeHost(Host):
    """A Host that limits a user-defined command to the timeout of one health check."""

    def __init__(self, run: Run, within_s: float) -> None:
        super().__init__(run)
        self.check_timeout_s = within_s

    def run_as(self, user: Any, argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        return super().run_as(user, argv, timeout_s=min(timeout_s, self.check_timeout_s))
