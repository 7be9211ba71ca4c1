"""Lets the shipped runner of readiness checks examine a virtual machine. Only the types are models."""

from types import SimpleNamespace

from sundog._interfaces.resource_type import ResourceType
from sundog.errors import SundogError
from sundog.kinds import Problem
from sundog.resource._callers import preflight

_COMMAND_TIMEOUT_S = 1.0


def use_runner(machine):
    """`machine.missing` then has, by group and resource, what `preflight` and `check_next_start` find."""

    def check_readiness(cluster, node, checks, reads_disks=True):
        return {one.group.name: preflight.run_check((machine, one.group), one, cluster.files) for one in checks}

    machine.missing = {}
    machine.doubts = {}  # likewise, as coded problems
    machine.check_timeout_s = _COMMAND_TIMEOUT_S
    machine.smf.check_readiness = check_readiness


def _check_resource(host, params, known):
    machine, group = host
    name = next(one.name for one in group.resources if one.params is params)
    if (group.name, name) in machine.missing:
        return [Problem(machine.missing[group.name, name], "repair it")]
    if (group.name, name) in machine.doubts:
        return [machine.doubts[group.name, name]]
    if name == "app" and not machine.smf.pools_answer.wait(machine.check_timeout_s):
        raise SundogError("the command has timed out")
    return []


_MODEL = ResourceType(SimpleNamespace(preflight=_check_resource, check_next_start=_check_resource))
PATCHES = {
    "sundog.resource._callers.preflight.load_type": lambda type_name: _MODEL,
    "sundog.resource.RESOURCES.lacking": lambda type_name: (),
    # A virtual host has no zoneadm.
    "sundog.resource.parts._zone.unmanaged_zones.has_storage": lambda *arguments: False,
}
