"""Applies the ledger's suspensions to this host's groups and hold files (platforms/hold_files.py).

A service of the host is also held while another node has a copy, because its restart asks for no permit.
"""

from typing import Protocol

from sundog import platforms
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Cluster, Group
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, STOPPING, Ledger
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.messages import msg, strerror
from sundog.platforms.hold_files import HoldFiles
from sundog.platforms.service_manager import ServiceManager


class SuspensionContext(Coordinator, Protocol):
    group_runner: GroupRunner


class Suspensions:
    """`run` is the runtime directory of this boot. An earlier coordinator may have left hold files in it."""

    def __init__(self, daemon: SuspensionContext, run: str) -> None:
        self._daemon = daemon
        self.holds = HoldFiles(run)
        self._ledger: Ledger | None = None
        self._cluster: Cluster | None = None
        self._held: set[str] | None = None  # names of services; None before the first `follow`

    def follow(self) -> None:
        """Apply the suspensions.

        Called before the groups are adopted, and whenever the ledger or configuration changes.
        """
        daemon = self._daemon
        ledger = self._daemon.node.ledger
        if ledger is self._ledger and daemon.node.cluster is self._cluster:
            return
        was_quiet = self._ledger is not None and _is_quiet(self._ledger)
        self._ledger = ledger
        self._cluster = daemon.node.cluster
        if was_quiet and _is_quiet(ledger):
            return
        held: set[str] = set()
        for name, snapshot in list(daemon.group_runner.snapshots.latest.items()):
            suspended = self._suspended(ledger, snapshot.group)
            daemon.group_runner.set_suspended(name, suspended)
            held |= _process_owners(
                daemon.group_runner.manager,
                snapshot.group,
                suspended | self._list_copied_services(ledger, snapshot.group),
            )
        self._write_holds(held)

    def _list_copied_services(self, ledger: Ledger, group: Group) -> set[str]:
        entry = ledger.groups.get(group.name, NEW_ENTRY)
        if entry.state != ONLINE or not entry.is_assigned_to(self._daemon.name, self._daemon.boot.boot_id):
            return set()
        return {
            resource.name
            for resource in group.resources
            if entry.find_copy(resource.name) and load_type_or_defaults(resource.type).get_host_service(resource.params)
        }

    def _suspended(self, ledger: Ledger, group: Group) -> set[str]:
        entry = ledger.groups.get(group.name)
        if (
            entry is None
            or entry.state not in (ONLINE, STOPPING)
            or not entry.is_assigned_to(self._daemon.name, self._daemon.boot.boot_id)
        ):
            return set()
        names = {resource.name for resource in group.resources}
        return (
            names
            if maintenance.find_suspension(ledger.maintenance, group.name)
            else names & maintenance.suspended_parts(ledger.maintenance, group.name)
        )

    def _write_holds(self, held: set[str]) -> None:
        """Update the hold files.

        Only newly suspended services get a file, because daemon/methods/host_service_restarts.py removes a hold to let
        an operator start the service.
        """
        try:
            self.holds.keep_only(held)
            for name in held - (self._held or set()):
                self.holds.create(name)
        except OSError as error:
            manager = platforms.current().manager_name
            self._daemon.log(
                "RESOURCE-WARNING",
                "warning",
                msg(
                    "suspension: {manager} may restart a suspended service: {filename}: {error}",
                    manager=manager,
                    filename=error.filename,
                    error=strerror(error),
                ),
            )
        self._held = held


def _is_quiet(ledger: Ledger) -> bool:
    return not ledger.maintenance and not any(entry.strays for entry in ledger.groups.values())


def _process_owners(manager: ServiceManager, group: Group, names: set[str]) -> set[str]:
    """Return the names of the services that own the processes of these resources."""
    return {
        load_type_or_defaults(resource.type).get_host_service(resource.params)
        or manager.name_of(resource.unit(group.name))
        for resource in group.resources
        if resource.name in names and load_type_or_defaults(resource.type).is_restarted_on_exit(resource.params)
    }
