"""The service manager of a Linux host: systemd, with one unit for each group and resource.

The unit files are in /run/systemd/system, so each boot begins without them, and the coordinator writes them again.
service_managers/systemd_unit_files.py explains their settings.
"""

import contextlib
import hashlib
import os
import threading
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from graphlib import TopologicalSorter

from sundog import platforms
from sundog.atomic_files import write_atomically
from sundog.config.model import Cluster, Group
from sundog.errors import SundogError
from sundog.kinds import defect
from sundog.linux import hold_drop_ins, systemctl, unit_journal, unit_names
from sundog.linux.systemctl import ListedUnit
from sundog.linux.unit_query_cache import UnitQueryCache
from sundog.messages import join, msg, strerror
from sundog.platforms.service_manager import ServiceManager, StartRecord, UnitLog, UnitSetupFailed
from sundog.service_managers.systemd_unit_files import find_host_service, parse_needs, render_group
from sundog.system.run import Run
from sundog.units import (
    FAILED,
    RUNNING,
    SERVICE_PENDING,
    STOPPED,
    WAITING,
    HostServiceProblem,
    Unit,
    UnitStates,
    UnitStatus,
)

_UNLOADED = ListedUnit("inactive")
_STARTING_JOBS = ("start", "restart")


def status_of(listed: ListedUnit) -> UnitStatus:
    """Translate systemd's state of a unit. A state that is not known counts as a transition, and never as stopped."""
    if listed.active_state in systemctl.ACTIVE_STATES:
        return UnitStatus(RUNNING)
    if listed.active_state == "activating":
        return UnitStatus(WAITING, True)
    if listed.active_state not in systemctl.STOPPED_STATES:
        return UnitStatus(RUNNING, True)
    if listed.job in _STARTING_JOBS:
        return UnitStatus(WAITING)
    return UnitStatus(FAILED if listed.active_state == "failed" else STOPPED)


class SystemdServiceManager(ServiceManager):
    has_group_methods = False
    has_host_services = True

    def __init__(self, run: Run) -> None:
        self._run = run
        self._factors: Mapping[str, float] = {}
        self._is_reload_due = True  # an earlier coordinator may have ended between writing the files and the reload
        # The resources whose start was requested and has not begun. systemd forgets a request if a dependency fails.
        self._awaited: set[Unit] = set()
        self._explain_lock = threading.Lock()
        self._states_cache: UnitQueryCache[UnitStates] = UnitQueryCache()
        self._starts_cache: UnitQueryCache[Mapping[str, StartRecord]] = UnitQueryCache()

    # ---- names

    def name_of(self, unit: Unit) -> str:
        return unit_names.name_of(unit)

    def unit_of(self, name: str) -> Unit | None:
        return unit_names.unit_of(name)

    # ---- definitions

    def define_units(self, cluster: Cluster) -> None:
        causes: dict[str, str] = {}
        wanted: set[str] = set()
        for group in cluster.groups.values():
            try:
                files = self._render(group, self._factors.get(group.name, 1.0))
                wanted.update(files)
                self._write_files(files)
            except SundogError as error:
                causes[group.name] = str(error)
        try:
            causes = {**self._remove_obsolete(cluster, wanted, causes), **causes}
            if self._is_reload_due:
                systemctl.reload_units(self._run)
                self._is_reload_due = False
        except SundogError as error:
            if not cluster.groups:
                raise
            causes = dict.fromkeys(cluster.groups, str(error))
        self._states_cache.forget()
        if causes:
            what = join(
                "; ",
                (
                    msg("cannot set up the systemd units of {name}: {cause}", name=name, cause=cause)
                    for name, cause in causes.items()
                ),
            )
            raise UnitSetupFailed(what, causes)

    def fingerprint(self, cluster: Cluster) -> str:
        digest = hashlib.sha256()
        for group in cluster.groups.values():
            with contextlib.suppress(SundogError):  # `define_units` reports it
                digest.update("".join(self._render(group, 1.0).values()).encode())
        return digest.hexdigest()

    def set_timeout_multipliers(self, cluster: Cluster, factors: Mapping[str, float]) -> None:
        self._factors = factors
        defined = _list_defined()
        for group in cluster.groups.values():
            files = self._render(group, factors.get(group.name, 1.0))
            self._write_files({name: text for name, text in files.items() if name in defined})
        systemctl.reload_units(self._run)

    def _render(self, group: Group, factor: float) -> dict[str, str]:
        try:
            return render_group(group, factor)
        except SundogError:
            raise
        except Exception as error:
            raise defect(join(msg(" or "), sorted({resource.type for resource in group.resources})), error) from error

    def _write_files(self, files: Mapping[str, str]) -> None:
        for name, text in files.items():
            try:
                if _read_file(name) != text:
                    self._is_reload_due = True
                    write_atomically(_path(name), text.encode(), 0o644)
                    os.chmod(_path(name), 0o644)  # systemd warns of a file that the umask has made private
            except OSError as error:
                raise _describe_file_error(error) from None

    def _remove_obsolete(self, cluster: Cluster, wanted: Collection[str], failed: Collection[str]) -> dict[str, str]:
        """Remove the units that the configuration no longer has, except those of the `failed` groups.

        Return, by group, why a unit remains.
        """
        obsolete = {
            name: unit for name, unit in _list_defined().items() if name not in wanted and unit.group not in failed
        }
        listed = systemctl.list_units(self._run, unit_names.PATTERNS) if obsolete else {}
        running = {name for name in obsolete if status_of(listed.get(name, _UNLOADED)).state not in (STOPPED, FAILED)}
        removed = sorted(obsolete.keys() - running)
        systemctl.reset_failed(self._run, [name for name in removed if name in listed])
        services = {find_host_service(resource) for group in cluster.groups.values() for resource in group.resources}
        try:
            for name in removed:
                self._is_reload_due = True
                os.unlink(_path(name))
            self._is_reload_due |= hold_drop_ins.keep_only(services)
        except OSError as error:
            raise _describe_file_error(error) from None
        return {
            obsolete[name].group: msg("{name} is still running; systemctl stop {name}", name=name) for name in running
        }

    # ---- requests

    def start(self, units: Sequence[Unit]) -> None:
        """Request dependencies first: a start fails at once if a dependency neither runs nor has a job."""
        names = [self.name_of(unit) for unit in units]
        try:
            needs = {name: [other for other in parse_needs(_read_file(name)) if other in names] for name in names}
        except OSError as error:
            raise _describe_file_error(error) from None
        systemctl.request(self._run, "start", list(TopologicalSorter(needs).static_order()))
        self._awaited.update(unit for unit in units if unit.resource)
        self._states_cache.forget()

    def stop(self, units: Sequence[Unit], is_permanent: bool = False) -> None:
        """Clear failures first, so that a failure of this stop remains."""
        self._awaited.difference_update(units)
        names = [name for name in map(self.name_of, units) if os.path.exists(_path(name))]
        systemctl.reset_failed(self._run, names)
        systemctl.request(self._run, "stop", names)
        self._states_cache.forget()

    # ---- states

    def states(self) -> UnitStates:
        return self._states_cache.run(self._read_states)

    def recall_states(self) -> UnitStates | None:
        return self._states_cache.recall()

    def _read_states(self) -> tuple[UnitStates, bool]:
        awaited = self._awaited.copy()
        listed = systemctl.list_units(self._run, unit_names.PATTERNS)
        states = {}
        for name in {*_list_defined(), *(name for name, row in listed.items() if row != _UNLOADED)}:
            unit = self.unit_of(name)
            if unit is None:
                continue
            row = listed.get(name, _UNLOADED)
            states[unit] = status_of(row)
            if unit in awaited and row.active_state != "inactive":
                self._awaited.discard(unit)
            elif unit in awaited:
                states[unit] = UnitStatus(WAITING)
        return states, not any(row.job or status_of(row).in_transition for row in listed.values())

    def read_starts(self, names: Sequence[str]) -> Mapping[str, StartRecord]:
        return self._starts_cache.run(partial(self._read_starts, names), tuple(names))

    def recall_starts(self, names: Sequence[str]) -> Mapping[str, StartRecord] | None:
        return self._starts_cache.recall(tuple(names))

    def _read_starts(self, names: Sequence[str]) -> tuple[Mapping[str, StartRecord], bool]:
        """systemd counts its own restarts in NRestarts, and sets that to 0 for any other start."""
        records = {}
        for unit in systemctl.show(self._run, names, ("ActiveState", "SubState", "InvocationID", "NRestarts", "Job")):
            if unit["LoadState"] != "not-found":
                invocation = unit.get("InvocationID", "")
                status = status_of(ListedUnit(unit["ActiveState"]))
                is_requested = unit.get("NRestarts", "0") == "0"
                if unit.get("SubState", "").startswith("auto-restart"):  # it waits for RestartSec=, not yet counted
                    status = UnitStatus(WAITING)
                    is_requested = False
                elif unit.get("Job") and status.state in (STOPPED, FAILED):  # as between the two halves of a restart
                    status = UnitStatus(WAITING, in_transition=True)
                records[unit["Id"]] = StartRecord(status, invocation, invocation, is_requested)
        return records, not any(
            record.status.in_transition or record.status.state == WAITING for record in records.values()
        )

    def find_host_service_problems(self, groups: Sequence[Group]) -> Mapping[Unit, HostServiceProblem]:
        """`After=` delays a start only while the other unit has a job. All resources follow the same units."""
        listed = systemctl.list_units(self._run, systemctl.HOST_TARGETS) if groups else {}
        pending = [name for name in systemctl.HOST_TARGETS if listed.get(name, _UNLOADED).job in _STARTING_JOBS]
        if not pending:
            return {}
        blocker = systemctl.find_awaited_unit(self._run, pending[0])
        return {
            resource.unit(group.name): HostServiceProblem(SERVICE_PENDING, resource.name, pending[0], blocker)
            for group in groups
            for resource in group.resources
        }

    def explain(self, units: Sequence[Unit]) -> str:
        """`systemctl status` is not quoted, because it shows command lines and output, which may contain secrets."""
        properties = ("Description", "ActiveState", "SubState", "Result", "StateChangeTimestamp")
        with self._explain_lock:  # any reader may request this, and must not be able to fill the host with processes
            shown = systemctl.show(self._run, [self.name_of(unit) for unit in units], properties)
        return "\n\n".join(map(_describe_unit, shown))

    def read_log(self, unit: Unit) -> UnitLog:
        name = self.name_of(unit)
        failed_runs = unit_journal.find_failed_runs(unit_journal.read_entries(self._run, name))
        return UnitLog(platforms.LINUX.commands.show_log(name), failed_runs)

    def read_output(self, name: str) -> tuple[str, str]:
        output = unit_journal.find_latest_output(unit_journal.read_entries(self._run, name))
        return platforms.LINUX.commands.show_log(name), output

    # ---- the services of the host

    def stop_host_service(self, name: str) -> None:
        systemctl.request(self._run, "stop", [name])

    def release_host_service(self, name: str) -> None:
        """No service waits for its hold file: systemd skips the restart, and leaves the service stopped."""

    # ---- Sundog's own daemons

    def is_coordinator_disabled(self) -> bool:
        """A shutdown queues the stop jobs of all units at once. A restart is a job of another type."""
        return systemctl.read_job(self._run, platforms.LINUX.commands.daemon_name("coordinator")) == "stop"


def _path(name: str) -> str:
    return os.path.join(systemctl.RUNTIME_DIRECTORY, name)


def _read_file(name: str) -> str:
    """Return the text of a unit file, or "" if there is none. Raises OSError."""
    with contextlib.suppress(FileNotFoundError), open(_path(name), encoding="utf-8", errors="replace") as file:
        return file.read()
    return ""


def _list_defined() -> dict[str, Unit]:
    """Return the groups and resources that have a unit file, by name."""
    try:
        names = os.listdir(systemctl.RUNTIME_DIRECTORY)
    except OSError as error:
        raise _describe_file_error(error) from None
    return {name: unit for name in names if (unit := unit_names.unit_of(name)) is not None}


def _describe_file_error(error: OSError) -> SundogError:
    directory = systemctl.RUNTIME_DIRECTORY
    return SundogError(
        msg("{path}: {error}", path=error.filename or directory, error=strerror(error)), f"df -h {directory}"
    )


def _describe_unit(unit: systemctl.Properties) -> str:
    since = f" since {unit['StateChangeTimestamp']}" if unit.get("StateChangeTimestamp") else ""
    return (
        f"{unit['Id']} ({unit.get('Description', '')})\n"
        f"Active: {unit['ActiveState']} ({unit['SubState']}){since}\n"
        f"Result: {unit.get('Result', '')}\n"
        f"   See: {platforms.LINUX.commands.show_log(unit['Id'])}"
    )
