"""The coordinator's operations on this host, built on the platform and the types in resource/. All calls block."""

import contextlib
import copy
import threading
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import TYPE_CHECKING, Any

from sundog import platforms, runtime
from sundog._interfaces.resource_type import ResourceType, load_type
from sundog.config.fields import PoolName
from sundog.config.model import Cluster, Group, Resource
from sundog.config.sections import scsi_fencing
from sundog.core.group.readiness import ERROR, Finding
from sundog.daemon.groups._stop import stop_blockers
from sundog.daemon.groups._stop.stop_forces import LocalStopForces, raising_sundog_errors
from sundog.daemon.groups.execution import GroupHost
from sundog.daemon.groups.readiness_queries import Identities
from sundog.errors import SundogError
from sundog.kinds import Activity
from sundog.messages import msg
from sundog.method_args import build_params
from sundog.platforms.accounts import Accounts
from sundog.platforms.addresses import NextHop
from sundog.replication._drill_markers import list_marked_datasets
from sundog.resource._callers import activity_checks
from sundog.resource._callers.check_kinds import CheckKind
from sundog.resource._callers.lost_links import find_links_down
from sundog.resource._callers.observation import Evidence
from sundog.resource._callers.preflight import (
    GroupCheck,
    cache_commands,
    run_check,
    tidy_standby,
)
from sundog.resource._start_marker import StartMarker, StartRecord
from sundog.solaris.host import Host
from sundog.solaris.storage import zfs, zpool
from sundog.system._secret_scope import secrets_of
from sundog.system.run import CommandNotRun, CommandResult, Run, run
from sundog.system.shared_queries import SharedQueries

if TYPE_CHECKING:
    from sundog.resource.parts._zone.zone_edits import ZoneEdit

_CANCEL_TIMEOUT_S = 0.2
_MAX_PARALLEL_CHECKS = 16


CommandVariables = Callable[[str, str, str], Mapping[str, str]]  # by group, resource and method
ProbeVariables = Callable[[Resource], Mapping[str, str]]


class HostOperations(GroupHost):
    """The interface through which the coordinator uses its host. Each call blocks and may raise SundogError."""

    def pool_commands(self) -> Run | None:
        """Return the runner for the commands that check pool devices, or None on a host without ZFS."""
        return None

    def has_drill_leftovers(self) -> bool:
        """Return whether a drill may have left something on this host."""
        return False

    def hostid(self) -> str:
        raise NotImplementedError

    def use_variables(self, of_command: CommandVariables, of_probe: ProbeVariables) -> None:
        """Take the sources of the variables for the commands that the coordinator itself runs."""

    def list_next_hops(self) -> list[NextHop]:
        """Return the next hops of this host's routes."""
        return []

    def list_links_down(self, resources: Mapping[tuple[str, str], Resource]) -> dict[tuple[str, str], list[str]]:
        """Return the datalinks that are down, for each of these resources by its group and name."""
        return {}

    def find_lost_storage(self, group: Group) -> str:
        """Describe storage of the group that this host cannot reach, or return ""."""
        return self.lost(group)

    def file_system_id(self, path: str) -> str:
        """Return a value that distinguishes the file system of `path` from its clones, or "" if none is known."""
        return ""

    def came_up(self, cluster: Cluster) -> tuple[str, ...]:
        """Return the groups with a resource that the host itself has activated at boot."""
        return ()

    def stop_directly(self, group: Group, name: str) -> None:
        """Stop a resource without the service manager, to clean up after a failed start."""
        raise NotImplementedError

    def adopt_marker(self, group: Group, resource: Resource) -> None:
        """Create or complete the start marker of a resource that an earlier release has started."""

    def stop_after_boot(self, record: StartRecord, variables: Mapping[str, str]) -> None:
        """Undo a start of an earlier boot."""
        raise NotImplementedError

    def check_activity(self, questions: Sequence[activity_checks.ActivityQuery]) -> dict[int, Activity | None]:
        """Return the activity of these resources on this host, by position. A check that fails has no entry."""
        return dict.fromkeys(range(len(questions)))

    def hand_back(
        self, old: Cluster, new: Cluster, group: Group, names: Sequence[str], is_owner: bool, boots: bool
    ) -> list[str]:
        """Undo Sundog's settings for resources that have left the cluster. Return notes for the operator."""
        return []

    def read_zone_edit(self, zone: Resource, discarded: str = "") -> "ZoneEdit":
        """Return the zone's newest change with zonecfg here, after dropping the one with the text `discarded`."""
        raise SundogError(msg("only Solaris and illumos have zones"))

    def run_probe(self, one: Resource) -> bool | None:
        """Return whether the operator's probe command reports the resource as running, or None if the result is
        unknown.
        """
        return None

    def get_accounts(self) -> Accounts:
        """Return the accounts of the host, with their rights."""
        return platforms.current().accounts

    def get_update_host(self) -> Host:
        """Return the host on which the commands of a patch run are run."""
        raise NotImplementedError

    def shut_down(self, is_reboot: bool) -> None:
        """Begin the orderly shutdown of this host, and return at once."""
        raise NotImplementedError

    def is_shutting_down(self) -> bool:
        """Return whether the host is stopping its services, as for a reboot or a power-off."""
        return self.is_powering_off()

    def is_powering_off(self) -> bool:
        """Return whether a shutdown is under way after which this host must not boot."""
        raise NotImplementedError

    def has_panicked(self) -> bool:
        """Return whether the host has recorded a kernel panic as the end of its previous boot."""
        return False

    def cancel_checks(self) -> None:
        """Cancel the commands of the checks in other threads, because their results are no longer needed."""
        raise NotImplementedError


class LocalHostOperations(LocalStopForces, HostOperations):
    """The operations on the real host."""

    def __init__(self) -> None:
        self.host = Host()
        self.platform = platforms.current()
        self.manager = self.platform.make_service_manager(self.host.run)
        self._check_host = Host(self._run_cancellable)
        self._shared_checks = SharedQueries(lambda argv, **options: self._check_host.run(argv, **options))
        self._check_lock = threading.Lock()
        self._edit_lock = threading.Lock()  # two readers would take each other for the zone's start
        self._cancelled = threading.Event()
        self._shared = Host(SharedQueries(lambda argv, **options: self.host.run(argv, **options)))
        self._command_variables: CommandVariables = lambda group, name, method: {}
        self._probe_variables: ProbeVariables = lambda resource: {}

    def use_variables(self, of_command: CommandVariables, of_probe: ProbeVariables) -> None:
        self._command_variables = of_command
        self._probe_variables = of_probe

    def pool_commands(self) -> Run | None:
        return self._run_cancellable

    def has_drill_leftovers(self) -> bool:
        return bool(list_marked_datasets())

    def hostid(self) -> str:
        return self.platform.host_control.read_hostid(self.host.run)

    def list_next_hops(self) -> list[NextHop]:
        return self.platform.addresses.list_next_hops(self.host.run)

    def list_links_down(self, resources: Mapping[tuple[str, str], Resource]) -> dict[tuple[str, str], list[str]]:
        host = Host(cache_commands(self.host.run))
        return {key: find_links_down(host, resource) for key, resource in resources.items()}

    def file_system_id(self, path: str) -> str:
        try:
            return zfs.creation_time(self.host.run, path)
        except SundogError:
            return ""

    def came_up(self, cluster: Cluster) -> tuple[str, ...]:
        candidates = [
            (group.name, resource)
            for group in cluster.groups.values()
            for resource in group.resources
            if load_type(resource.type).defines(ResourceType.recover_after_boot)
        ]
        if not candidates:
            return ()
        host = Host(cache_commands(self.host.run, lambda: False))
        # Check in parallel: a check that hangs takes its whole timeout, and the coordinator waits for all of them.
        with runtime.current().create_pool(min(len(candidates), _MAX_PARALLEL_CHECKS), "boot") as executor:
            results = executor.map(partial(_was_started_at_boot, host), [resource for _, resource in candidates])
            return tuple(dict.fromkeys(name for (name, _), is_active in zip(candidates, results) if is_active))

    def stop_directly(self, group: Group, name: str) -> None:
        target = next(resource for resource in group.resources if resource.name == name)
        with raising_sundog_errors(target):
            host = copy.copy(self.host)
            host.variables = self._command_variables(group.name, name, "stop")
            _stop_resource(host, target, self.manager.name_of(target.unit(group.name)))

    def adopt_marker(self, group: Group, resource: Resource) -> None:
        with raising_sundog_errors(resource):
            if load_type(resource.type).needs_start_marker(self.host, resource.params):
                StartMarker(self.manager.name_of(resource.unit(group.name))).adopt(resource.params)

    def stop_after_boot(self, record: StartRecord, variables: Mapping[str, str]) -> None:
        resource_type = load_type(record.type)
        resource = Resource(record.resource, record.type, (), build_params(resource_type.Params, record.params))
        host = copy.copy(self.host)
        host.variables = variables
        with raising_sundog_errors(resource), secrets_of(record.type, resource.params):
            resource_type.stop_after_boot(host, resource.params, self.manager.name_of(resource.unit(record.group)))

    def holders(self, group: Group, name: str, stopping: Collection[str] = ()) -> list[str]:
        host = Host(self._shared.run)
        later = {group.pool_group, *group.rules.after}  # their stops wait for this one
        host.stopping_groups = {group.name, *group.pool_users, *stopping} - later
        return stop_blockers.find_blocking_processes(host, group, name)

    def bind_holders(self, stopping: Collection[str]) -> Callable[[Group, str], list[str]]:
        return partial(self.holders, stopping=stopping)

    def lost(self, group: Group) -> str:
        return stop_blockers.find_unstoppable(self._shared, group)

    def find_lost_storage(self, group: Group) -> str:
        return stop_blockers.find_lost_storage(self._shared, group)

    def share_lost(self) -> Callable[[Group], str]:
        run_once = cache_commands(self._shared.run)

        def run_query(argv: Sequence[str], **options: Any) -> CommandResult:
            # A read of a disk, and the test of the host's speed after it, must run each time.
            return (run_once if argv[0] == zpool.ZPOOL else self._shared.run)(argv, **options)

        return partial(stop_blockers.find_unstoppable, Host(run_query))

    def lingering(self, group: Group) -> dict[str, str]:
        return stop_blockers.find_lingering_processes(Host(cache_commands(self._shared.run)), group, self.manager)

    def tidy_standby(self, groups: Sequence[Group], known: Identities) -> None:
        with self._check_lock:
            tidy_standby(self._check_host, groups, known)

    def check_readiness(
        self, cluster: Cluster, node: str, checks: Sequence[GroupCheck], reads_disks: bool = True
    ) -> dict[str, list[Finding]]:
        host = Host(cache_commands(self._check_host.run, self._cancelled.is_set))
        found: dict[str, list[Finding]] = {check.group.name: [] for check in checks}
        with self._check_lock if reads_disks and checks else contextlib.nullcontext():
            for check in checks:
                found[check.group.name] += run_check(host, check, cluster.files)
            if not reads_disks:
                return found
            for group, finding in _find_unfenced_disks(host, cluster, node, checks):
                found[group].append(finding)
        self._add_service_causes({check.group.name: check.group for check in checks}, found)
        return found

    def _add_service_causes(self, groups: Mapping[str, Group], found: Mapping[str, list[Finding]]) -> None:
        """Name first a service of the host that may explain why a resource has failed its check."""
        failed = {(name, finding.resource): finding for name in found for finding in found[name] if finding.is_obstacle}
        with contextlib.suppress(SundogError):
            problems = self.manager.find_host_service_problems([groups[name] for name in dict(failed.keys())])
            causes = {
                unit.group: Finding(problem.code, "", failed[unit.group, unit.resource].severity, problem.describe())
                for unit, problem in problems.items()
                if (unit.group, unit.resource) in failed
            }
            for name, cause in causes.items():
                found[name].insert(0, cause)

    def check_activity(self, questions: Sequence[activity_checks.ActivityQuery]) -> dict[int, Activity | None]:
        return activity_checks.check_resources(
            Host(cache_commands(self._shared_checks, self._cancelled.is_set)), questions
        )

    def hand_back(
        self, old: Cluster, new: Cluster, group: Group, names: Sequence[str], is_owner: bool, boots: bool
    ) -> list[str]:
        from sundog.resource._callers.hand_back import HandBack  # imported late: few clusters ever need it

        steps = HandBack(self.host, old, new, group, names)
        with self._check_lock:  # a standby's check may be configuring the zone
            if not is_owner:
                return steps.forget()
            notes = steps.give_to_host(boots)
        down = [item.name for item in group.resources if item.name in names and self._is_down(group, item)]
        return [*notes, *(msg("{name} has left the cluster, but does not run", name=name) for name in down)]

    def _is_down(self, group: Group, resource: Resource) -> bool:
        try:
            return self.observe(group, resource, Evidence(trusts_probe=True)).is_down
        except SundogError:
            return False

    def read_zone_edit(self, zone: Resource, discarded: str = "") -> "ZoneEdit":
        with self._edit_lock, raising_sundog_errors(zone):
            return load_type("zone").read_edit(self._check_host, zone.params, discarded)

    def run_probe(self, one: Resource) -> bool | None:
        return activity_checks.run_probe(self._check_host.run, one, self._probe_variables(one))

    def get_update_host(self) -> Host:
        return self.host

    def shut_down(self, is_reboot: bool) -> None:
        self.platform.host_control.shut_down(self.host.run, is_reboot)

    def is_shutting_down(self) -> bool:
        return self.platform.host_control.is_shutting_down(self.host.run)

    def is_powering_off(self) -> bool:
        return self.platform.host_control.is_powering_off(self.host.run)

    def has_panicked(self) -> bool:
        return self.platform.host_control.has_panicked(self.host.run)

    def cancel_checks(self) -> None:
        self._cancelled.set()
        if self._check_lock.acquire(timeout=_CANCEL_TIMEOUT_S):
            self._check_lock.release()

    def _run_cancellable(self, argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        if self._cancelled.is_set():
            raise CommandNotRun(msg("{program} was not run: the coordinator is shutting down", program=argv[0]))
        return run(argv, timeout_s=timeout_s, input=input, over=self._cancelled.is_set)


def _was_started_at_boot(host: Host, resource: Resource) -> bool:
    try:
        return bool(load_type(resource.type).recover_after_boot(host, resource.params))
    except Exception:  # noqa: BLE001  # a host must keep its vote even if ZFS hangs or a type is defective
        return False


def _stop_resource(host: Host, resource: Resource, unit_name: str) -> None:
    resource_type = load_type(resource.type)
    if not resource_type.defines(ResourceType.stop_directly):
        # A restarted service manager may forget a running start method, which would then continue after this stop.
        platforms.current().processes.kill_all(host.run, unit_name)
    resource_type.stop_directly(host, resource.params, unit_name)
    if resource_type.MAY_OUTLAST_BOOT:
        StartMarker(unit_name).remove()


def _find_unfenced_disks(
    host: Host, cluster: Cluster, node: str, checks: Sequence[GroupCheck]
) -> Iterator[tuple[str, Finding]]:
    """Yield, with their groups, the pools and disks that SCSI fencing would not protect from this node.

    A successful fence would prove nothing for those disks, so even a doubt is an error.
    """
    if not scsi_fencing.disks_to_register(cluster, node):
        return
    list_pools = cache(partial(zpool.importable_by_name, host.run))
    remedy = msg("add it to fence.{node}", node=node)
    fragile = (
        (check.group.name, resource.name, value)
        for check in checks
        if CheckKind.PREFLIGHT in check.hooks
        for resource in check.resources
        for value in resource.param_values
        if getattr(value, "fragile", False)
    )
    for group, name, value in fragile:
        if not isinstance(value, PoolName):
            if scsi_fencing.unfenced_disks(cluster, node, (value,)):
                text = msg("the scsi fence of {node} does not list {disk}", node=node, disk=value)
                yield group, Finding("disk-unfenced", name, ERROR, text, remedy)
            continue
        try:
            pool = list_pools().get(value)
        except SundogError as error:
            text = msg("cannot determine the disks of pool {pool}: {error}", pool=value, error=error)
            yield group, Finding("disk-unfenced", name, ERROR, text)
            continue
        if disks := scsi_fencing.unfenced_disks(cluster, node, pool.working_disks if pool else ()):
            text = msg(
                "pool {pool} is on {disks}, which the scsi fence of {node} does not list",
                pool=value,
                disks=", ".join(disks),
                node=node,
            )
            yield group, Finding("disk-unfenced", name, ERROR, text, remedy)
