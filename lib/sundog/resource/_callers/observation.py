"""Judges whether a resource is active on this host, stopped, or unproven. The state of its unit plays no part.

* ACTIVE: its type finds it active, whoever has started it. If the type cannot tell, the processes of its unit count.
* UNPROVEN: nothing of it is seen, but it may have set up what Sundog cannot see, and its own stop has not undone that.
* STOPPED: nothing of it is seen, and no proof is due.

A failing health check is no proof, because one missing part makes it fail. A passing one shows activity.
"""

from collections.abc import Mapping
from enum import Enum
from typing import NamedTuple

from sundog._interfaces.resource_type import ResourceType, load_type, load_type_or_defaults
from sundog.config.model import Resource
from sundog.kinds import Condition
from sundog.messages import msg
from sundog.resource._callers.activity_checks import check_condition
from sundog.resource.parts import unit_processes
from sundog.solaris.host import Host


class Presence(Enum):
    ACTIVE = "active"
    STOPPED = "stopped"
    UNPROVEN = "unproven"


class Observation(NamedTuple):
    presence: Presence
    detail: str = ""  # what is active
    condition: Condition | None = None  # the result of the health check, if that was needed

    @property
    def is_down(self) -> bool:
        """Whether the resource is known not to serve. That is less than a proof of its stop."""
        return self.presence is not Presence.ACTIVE and self.condition is not Condition.UNKNOWN


class Evidence(NamedTuple):
    """What the caller adds to an observation."""

    has_stop_failed: bool = False  # its own stop has just failed, and no operator has confirmed it
    trusts_probe: bool = False  # the health check counts; that of an operator may also pass where nothing runs
    known: Mapping[str, str] = {}  # the identities of the group's resources
    may_have_copy: bool = False  # that stop gave no exit status, and an operator may have started the resource by hand


def lacks_proof(resource: Resource, unit_name: str, has_stop_failed: bool = False) -> bool:
    """Return whether the resource is unproven once nothing of it is seen. This call does not block."""
    resource_type = load_type_or_defaults(resource.type)
    return not resource.only_processes and resource_type.lacks_stop_proof(resource.params, unit_name, has_stop_failed)


def observe(host: Host, resource: Resource, unit_name: str, evidence: Evidence) -> Observation:
    """Observe the resource whose unit has this name. Blocks. Raises SundogError if the host gives no answer."""
    if detail := _describe_activity(host, resource, unit_name, evidence.known):
        return Observation(Presence.ACTIVE, detail)
    condition = check_condition(host.run, resource, host.variables, unit_name) if evidence.trusts_probe else None
    if condition is Condition.ONLINE:
        return Observation(Presence.ACTIVE, msg("its health check passes"), condition)
    may_be_unseen = evidence.has_stop_failed and evidence.may_have_copy and not resource.only_processes
    is_unproven = may_be_unseen or lacks_proof(resource, unit_name, evidence.has_stop_failed)
    return Observation(Presence.UNPROVEN if is_unproven else Presence.STOPPED, condition=condition)


def _describe_activity(host: Host, resource: Resource, unit_name: str, known: Mapping[str, str]) -> str:
    resource_type = load_type(resource.type)
    if resource_type.is_active_in_zone(host, resource.params):
        return msg("it runs in zone {zone}", zone=resource.zone_name)
    if resource_type.defines(ResourceType.find_activity):  # the unit's supervisor may outlive such a server
        activity = resource_type.find_activity(host, resource.params, known)
        return "" if activity is None else activity.what
    has_own_processes = resource_type.IN_CONTRACT or resource_type.MAY_RUN_SERVER
    pids = unit_processes.signal_members(host.run, unit_name) if has_own_processes else []
    return msg("process {pid} is running", pid=pids[0]) if pids else ""
