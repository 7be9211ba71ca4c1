"""What the product can do to a virtual resource, and learn about it.

`exec` and `service` have to infer what an operator's scripts have done, so their shipped code runs here, over the
commands of fake_commands.py. The other types can ask the kernel, and are models.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, NamedTuple

from sundog._interfaces.resource_type import ResourceType, load_type, load_type_or_defaults
from sundog.config.model import Group
from sundog.daemon.groups.host_operations import LocalHostOperations
from sundog.kinds import Activity, Permit
from sundog.resource import exec as exec_type
from sundog.resource import service
from sundog.resource._callers import activity_checks
from sundog.solaris.host import Host
from virtual.fake_commands import aim_commands_at
from virtual.resources import VirtualResource

#: The keys of the shipped types that the fake commands do not support.
_IGNORED_KEYS = {exec_type.Params: ("user", "pidfile", "background"), service.Params: ()}


class ModelledType(ResourceType):
    """Takes the place of a type in the real SMF method of one unit, and serves the coordinator's calls."""

    class Params(NamedTuple):
        pass

    def __init__(self, resource: VirtualResource) -> None:
        super().__init__()
        self._resource = resource
        self._machine = resource.machine
        self._config = resource.config
        self._unit = resource.config.unit(resource.group)
        self.MAY_STORE_PROGRAMS = load_type_or_defaults(self._unit.type).MAY_STORE_PROGRAMS
        self.RUNS_COMMANDS = load_type_or_defaults(self._unit.type).RUNS_COMMANDS

    def start(self, host: Host, params: Params, permit: Permit) -> None:
        self._machine.cluster.invariants.check_resource_start(self._machine, self._unit, permit)
        self._machine.cluster.invariants.check_requested_stop(self._machine, self._unit)
        self._resource.permit = permit
        self._start(host, permit)

    def _start(self, host: Host, permit: Permit) -> None:
        self._resource.start(dict(host.variables))

    def stop(self, host: Host, params: Params) -> None:
        self._resource.stop(dict(host.variables))
        if self._config.type == "zone":
            for resource in self._machine.resources.values():
                if resource.config and getattr(resource.config.params, "zone", None) == self._config.params.zone:
                    resource.is_active = False

    def stop_group_resource(self, group: Group) -> None:
        try:
            self.stop(Host(), self.Params())
        finally:
            self._machine.smf.kill_contract(self._unit)

    def call_host(self, operation: str, group: Group, default: Any = None) -> Any:
        """Return the result of an operation of the real host that only calls an operation of the type."""
        return default

    def check_activity(self) -> Activity | None:
        if not self._resource.is_active:
            return None
        is_adoptable = not load_type_or_defaults(self._config.type).IN_CONTRACT
        writes = self._config.type in ("zpool", "filesystem")
        return Activity(f"{self._config.name} is active", "stop it by hand", is_adoptable, writes)

    def run_probe(self) -> bool | None:
        return self._resource.is_whole

    def observe(self, group: Group, evidence: Any) -> Any:
        """Of an agent's resource, only the processes are seen."""
        from sundog.resource._callers.observation import Observation, Presence, lacks_proof  # releases lack it

        resource = self._resource
        if resource.processes if self._config.type == "ocf" else resource.is_active:
            return Observation(Presence.ACTIVE, f"{self._config.name} is active")
        is_unproven = lacks_proof(self._config, "", evidence.has_stop_failed)
        return Observation(Presence.UNPROVEN if is_unproven else Presence.STOPPED)


class ShippedType(ModelledType):
    def __init__(self, resource: VirtualResource) -> None:
        super().__init__(resource)
        params = self._config.params
        self._params = params._replace(**dict.fromkeys(_IGNORED_KEYS[type(params)]))
        self._config = replace(self._config, params=self._params)
        self._shipped = load_type(self._config.type)

    def defines(self, operation: Callable[..., object]) -> bool:
        return self._shipped.defines(operation)

    def _start(self, host: Host, permit: Permit) -> None:
        self._shipped.start(aim_commands_at(self._resource, host), self._params, permit)

    def stop(self, host: Host, params: Any) -> None:
        self._shipped.stop(aim_commands_at(self._resource, host), self._params)

    def has_ended(self, host: Host, params: Any) -> bool:
        return self._shipped.has_ended(aim_commands_at(self._resource, host), self._params)

    def stop_group_resource(self, group: Group) -> None:
        self._make_operations().stop_directly(replace(group, resources=(self._config,)), self._config.name)

    def call_host(self, operation: str, group: Group, default: Any = None) -> Any:
        return getattr(self._make_operations(), operation)(group, self._config)

    def check_activity(self) -> Activity | None:
        return self._shipped.find_activity(aim_commands_at(self._resource, Host()), self._params, {})

    def run_probe(self) -> bool | None:
        return activity_checks.run_probe(aim_commands_at(self._resource, Host()).run, self._config)

    def observe(self, group: Group, evidence: Any) -> Any:
        declared = group.find_resource(self._config.name)  # a change of these keys does not redefine the unit
        return self._make_operations().observe(group, replace(declared, params=self._params), evidence)

    def _make_operations(self) -> LocalHostOperations:
        operations = LocalHostOperations()
        operations.host = aim_commands_at(self._resource, Host())
        operations.manager = self._machine.smf
        return operations


def find_type(resource: VirtualResource) -> ModelledType:
    return (ShippedType if type(resource.config.params) in _IGNORED_KEYS else ModelledType)(resource)
