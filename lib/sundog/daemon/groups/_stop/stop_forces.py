"""The operations on this host that observe a resource or force its stop. They block, and may raise SundogError."""

import contextlib
import copy
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from sundog import platforms
from sundog._interfaces.resource_type import load_type
from sundog.config.model import Group, Resource
from sundog.daemon.groups._stop.stop_blockers import find_unstoppable
from sundog.daemon.groups._stop.stop_checks import StopQueries
from sundog.errors import SundogError
from sundog.kinds import defect
from sundog.messages import msg, strerror
from sundog.platforms.service_manager import ServiceManager
from sundog.resource._callers.observation import Evidence, Observation, Presence, lacks_proof, observe
from sundog.resource._start_marker import StartMarker
from sundog.solaris.host import Host


class StopForces(StopQueries):
    """The interface, for a host on which nothing can be forced."""

    def kill_unit(self, group: Group, resource: Resource) -> None:
        """Kill the processes that the resource's methods have started, and a method that still runs."""

    def kill_other_processes(self, group: Group, resource: Resource) -> None:
        """Kill the resource's processes outside its unit, such as those of an SMF service."""

    def can_kill_start(self, group: Group, resource: Resource) -> bool:
        """Return whether the resource's own stop can undo a start that was killed."""
        return True

    def list_unproven(self, group: Group) -> set[str]:
        """Return the resources whose last start no stop command has undone. This call does not block."""
        return set()

    def observe(self, group: Group, resource: Resource, evidence: Evidence) -> Observation:
        return Observation(Presence.ACTIVE if evidence.has_stop_failed else Presence.STOPPED)

    def accept_stop(self, group: Group, resource: Resource) -> None:
        """Remove the traces of a failed stop that an operator has confirmed."""

    def remove_marker(self, group: Group, resource: Resource) -> None:
        """Remove the resource's start marker. This call does not block."""

    def end_holders(self, group: Group, resource: Resource, report: Callable[[str], None]) -> None:
        """End whatever keeps the resource from stopping, and pass a description of each to `report`."""

    def force_unmount(self, group: Group, resource: Resource, report: Callable[[str], None]) -> None:
        """Take the resource's storage from its remaining holders, and pass a description of each to `report`."""


class LocalStopForces(StopForces):
    host: Host
    manager: ServiceManager
    _probe_variables: Callable[[Resource], Mapping[str, str]]

    def kill_unit(self, group: Group, resource: Resource) -> None:
        with raising_sundog_errors(resource):
            platforms.current().processes.kill_all(self.host.run, self.manager.name_of(resource.unit(group.name)))

    def kill_other_processes(self, group: Group, resource: Resource) -> None:
        with raising_sundog_errors(resource):
            load_type(resource.type).kill_processes(self.host, resource.params)

    def can_kill_start(self, group: Group, resource: Resource) -> bool:
        with raising_sundog_errors(resource):
            return bool(load_type(resource.type).can_kill_start(self.host, resource.params))

    def list_unproven(self, group: Group) -> set[str]:
        return {
            resource.name
            for resource in group.resources
            if lacks_proof(resource, self.manager.name_of(resource.unit(group.name)))
        }

    def observe(self, group: Group, resource: Resource, evidence: Evidence) -> Observation:
        host = copy.copy(self.host)
        host.variables = self._probe_variables(resource)
        with raising_sundog_errors(resource):
            return observe(host, resource, self.manager.name_of(resource.unit(group.name)), evidence)

    def accept_stop(self, group: Group, resource: Resource) -> None:
        with raising_sundog_errors(resource):
            load_type(resource.type).accept_stop(self.host, resource.params)

    def remove_marker(self, group: Group, resource: Resource) -> None:
        with raising_sundog_errors(resource):
            StartMarker(self.manager.name_of(resource.unit(group.name))).remove()

    def end_holders(self, group: Group, resource: Resource, report: Callable[[str], None]) -> None:
        self._free_storage(load_type(resource.type).end_holders, group, resource, report)

    def force_unmount(self, group: Group, resource: Resource, report: Callable[[str], None]) -> None:
        with contextlib.suppress(SundogError):
            if find_unstoppable(self.host, group):  # the unmount of a suspended pool would hang
                return
        self._free_storage(load_type(resource.type).force_unmount, group, resource, report)

    def _free_storage(
        self,
        step: Callable[[Host, Any], Iterable[str]],
        group: Group,
        resource: Resource,
        report: Callable[[str], None],
    ) -> None:
        host = copy.copy(self.host)
        host.stopping_groups = {group.name, *group.pool_users}
        with raising_sundog_errors(resource):
            for holder in step(host, resource.params):
                report(holder)


@contextlib.contextmanager
def raising_sundog_errors(resource: Resource) -> Iterator[None]:
    """Keep any other error, such as a defect in a type, from ending the coordinator."""
    try:
        yield
    except SundogError:
        raise
    except OSError as error:
        raise SundogError(
            msg("{name} cannot be stopped: {error}", name=resource.name, error=strerror(error)),
            msg("check the host's health with 'sundog status', and stop {name} by hand", name=resource.name),
        ) from error
    except Exception as error:
        raise defect(resource.type, error) from error
