"""The coordinator's operations on this host, built on the platform and the types in resource/. All calls block."""

import copy
import threading
from functools import partial
from typing import Callable, Mapping, Optional, Sequence

from sundog import platforms, resource, runtime
from sundog.config.fields import Cidr, PoolName
from sundog.config.model import Cluster, Group, Resource
from sundog.config.sections import scsi_fencing
from sundog.daemon.groups import stop_blockers
from sundog.daemon.groups.execution import GroupHost
from sundog.drill import leftovers
from sundog.errors import SundogError
from sundog.kinds import Activity, Problem, defect
from sundog.messages import join, msg, strerror
from sundog.platforms.addresses import NextHop
from sundog.resource.parts import activity_checks
from sundog.resource.parts.config_change_checks import PlannedResource, PrecheckProblem, check_planned_resources
from sundog.resource.parts.preflight import cache_commands, find_standby_warnings, run_preflight, tidy_standby
from sundog.solaris.host import Host
from sundog.solaris.storage import zfs, zpool
from sundog.system.run import CommandNotRun, CommandResult, Run, run

_CANCEL_TIMEOUT_S = 0.2
_COMMAND_CACHE_S = 1.0
_MAX_PARALLEL_CHECKS = 16


CommandVariables = Callable[[str, str, str], Mapping[str, str]]  # by group, resource and method
ProbeVariables = Callable[[Resource], Mapping[str, str]]


class HostOperations(GroupHost):
    """The interface through which the coordinator uses its host. Each call blocks and may raise SundogError."""

    def pool_commands(self) -> Optional[Run]:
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

    def file_system_id(self, path: str) -> str:
        """Return a value that distinguishes the file system of `path` from its clones, or "" if none is known."""
        return ""

    def came_up(self, cluster: Cluster) -> tuple[str, ...]:
        """Return the groups with a resource that the host itself has activated at boot."""
        return ()

    def stop_directly(self, group: Group, name: str) -> None:
        """Stop a resource without the service manager, to clean up after a failed start."""
        raise NotImplementedError

    def find_unready_groups(
        self, cluster: Cluster, node: str, active: tuple[str, ...], known: Mapping[str, Mapping[str, str]] = {}
    ) -> dict[str, str]:
        """Return the groups that this node could not run now, with the reasons. Groups that are active here are
        skipped.

        `known` holds the resource identities of each group.
        """
        raise NotImplementedError

    def find_standby_warnings(self, group: Group, known: Mapping[str, str]) -> dict[str, list[Problem]]:
        """Return by resource what this node lacks, although it could run the group."""
        return {}

    def find_groups_without_network(self, cluster: Cluster, node: str, active: tuple[str, ...]) -> dict[str, str]:
        """Like `unfit`, but check only the network. This is fast, whereas `unfit` may read every disk of the host."""
        return {}

    def find_failing_groups(
        self, cluster: Cluster, asked: Mapping[str, Sequence[Resource]], known: Mapping[str, Mapping[str, str]]
    ) -> set[str]:
        """Return the groups in which one of the given resources fails its preflight or is on a datalink
        that is down.
        """
        return set()

    def check_activity(self, questions: Sequence[activity_checks.ActivityQuery]) -> dict[int, Optional[Activity]]:
        """Return the activity of these resources on this host, by position. A check that fails has no entry."""
        return dict.fromkeys(range(len(questions)))

    def run_probe(self, one: Resource) -> Optional[bool]:
        """Return whether the operator's probe command reports the resource as running, or None if the result is
        unknown.
        """
        return None

    def shut_down(self, is_reboot: bool) -> None:
        """Begin the orderly shutdown of this host, and return at once."""
        raise NotImplementedError

    def cancel_checks(self) -> None:
        """Cancel the commands that `unfit` runs in another thread, because their results are no longer needed."""
        raise NotImplementedError


class LocalHostOperations(HostOperations):
    """The operations on the real host."""

    def __init__(self) -> None:
        self.host = Host()
        self.platform = platforms.current()
        self.manager = self.platform.make_service_manager(self.host.run)
        self._check_host = Host(self._run_cancellable)
        self._check_lock = threading.Lock()
        self._cancelled = threading.Event()
        self._shared = self.host
        self._shared_until = float("-inf")
        self._command_variables: CommandVariables = lambda group, name, method: {}
        self._probe_variables: ProbeVariables = lambda one: {}

    def use_variables(self, of_command: CommandVariables, of_probe: ProbeVariables) -> None:
        self._command_variables = of_command
        self._probe_variables = of_probe

    def pool_commands(self) -> Optional[Run]:
        return self._run_cancellable

    def has_drill_leftovers(self) -> bool:
        return leftovers.exist()

    def hostid(self) -> str:
        return self.platform.host_control.read_hostid(self.host.run)

    def list_next_hops(self) -> list[NextHop]:
        return self.platform.addresses.list_next_hops(self.host.run)

    def file_system_id(self, path: str) -> str:
        try:
            return zfs.creation_time(self.host.run, path)
        except SundogError:
            return ""

    def _caching_host(self) -> Host:
        """Return a host that caches command output, so that groups which stop together share one list of processes."""
        if runtime.current().monotonic() >= self._shared_until:
            self._shared = Host(cache_commands(self.host.run))
            self._shared_until = runtime.current().monotonic() + _COMMAND_CACHE_S
        return self._shared

    def came_up(self, cluster: Cluster) -> tuple[str, ...]:
        candidates = [
            (group.name, one)
            for group in cluster.groups.values()
            for one in group.resources
            if resource.hook(one.type, "came_up") is not None
        ]
        if not candidates:
            return ()
        host = Host(cache_commands(self.host.run, lambda: False))
        # Check in parallel: a check that hangs takes its whole timeout, and the coordinator waits for all of them.
        with runtime.current().create_pool(min(len(candidates), _MAX_PARALLEL_CHECKS), "boot") as executor:
            results = executor.map(partial(_was_started_at_boot, host), [one for _, one in candidates])
            return tuple(dict.fromkeys(name for (name, _), is_active in zip(candidates, results) if is_active))

    def stop_directly(self, group: Group, name: str) -> None:
        target = next(one for one in group.resources if one.name == name)
        try:
            host = copy.copy(self.host)
            host.variables = self._command_variables(group.name, name, "stop")
            _stop_resource(host, target, self.manager.name_of(target.unit(group.name)))
        except OSError as error:
            raise SundogError(
                msg("{name} cannot be stopped: {error}", name=name, error=strerror(error)),
                msg("check the host's health with 'sundog status', and stop {name} by hand", name=name),
            ) from error
        except SundogError:
            raise
        except Exception as error:
            raise defect(target.type, error) from error

    def holders(self, group: Group, name: str) -> list[str]:
        return stop_blockers.find_blocking_processes(self.host, group, name)

    def lost(self, group: Group) -> str:
        return stop_blockers.find_unstoppable(self.host, group)

    def lingering(self, group: Group) -> dict[str, str]:
        return stop_blockers.find_lingering_processes(self._caching_host(), group, self.manager)

    def find_unready_groups(
        self, cluster: Cluster, node: str, active: tuple[str, ...], known: Mapping[str, Mapping[str, str]] = {}
    ) -> dict[str, str]:
        waiting = [group for group in cluster.groups.values() if node in group.nodes and group.name not in active]
        with self._check_lock:
            tidy_standby(self._check_host, waiting, known)
        problems_by_group = self._find_problems(cluster, node, waiting, known)
        return {name: join("; ", problems) for name, problems in problems_by_group.items() if problems}

    def find_standby_warnings(self, group: Group, known: Mapping[str, str]) -> dict[str, list[Problem]]:
        return find_standby_warnings(self._check_host, group, known)

    def dry_start(
        self, cluster: Cluster, node: str, groups: Sequence[Group], known: Mapping[str, Mapping[str, str]]
    ) -> dict[str, list[str]]:
        problems = self._find_problems(cluster, node, groups, known) if groups else {}
        return {
            group.name: list(dict.fromkeys([*problems[group.name], *_missing_prerequisites(cluster, group)]))
            for group in groups
        }

    def precheck(self, plans: Sequence[PlannedResource], files: Mapping[str, str]) -> list[PrecheckProblem]:
        return check_planned_resources(Host(cache_commands(self._check_host.run, self._cancelled.is_set)), plans, files)

    def _find_problems(
        self, cluster: Cluster, node: str, groups: Sequence[Group], known: Mapping[str, Mapping[str, str]]
    ) -> dict[str, list[str]]:
        host = Host(cache_commands(self._check_host.run, self._cancelled.is_set))
        with self._check_lock:
            unguarded = _find_unfenced_disks(host, cluster, node, groups)
            found = {
                group.name: [*run_preflight(host, group, known.get(group.name, {})), *unguarded[group.name]]
                for group in groups
            }
        causes = self._find_service_causes([group for group in groups if found[group.name]], found)
        return {
            group: [*causes.get(group, ()), *(msg("{name}: {text}", name=name, text=text) for name, text in problems)]
            for group, problems in found.items()
        }

    def _find_service_causes(
        self, groups: Sequence[Group], found: Mapping[str, Sequence[tuple[str, str]]]
    ) -> dict[str, list[str]]:
        """Name, by group, a service of the host that may explain why a resource has failed its preflight."""
        try:
            problems = self.manager.find_host_service_problems(groups)
        except SundogError:
            return {}
        return {
            unit.group: [one.describe()] for unit, one in problems.items() if unit.resource in dict(found[unit.group])
        }

    def find_groups_without_network(self, cluster: Cluster, node: str, active: tuple[str, ...]) -> dict[str, str]:
        host = Host(cache_commands(self._check_host.run, self._cancelled.is_set))
        reasons: dict[str, str] = {}
        for group in cluster.groups.values():
            addresses = tuple(
                one
                for one in group.resources
                if any(
                    isinstance(value, Cidr) or getattr(value, "exclusive", "") == "vnic" for value in one.param_values
                )
            )
            if node in group.nodes and group.name not in active:
                for name, text in run_preflight(host, group, only=addresses)[:1]:
                    reasons[group.name] = msg("{name}: {text}", name=name, text=text)
        return reasons

    def find_failing_groups(
        self, cluster: Cluster, asked: Mapping[str, Sequence[Resource]], known: Mapping[str, Mapping[str, str]]
    ) -> set[str]:
        host = Host(cache_commands(self._check_host.run, self._cancelled.is_set))
        with self._check_lock:
            return {
                name
                for name, resources in asked.items()
                if run_preflight(host, cluster.groups[name], known[name], only=resources)
                or stop_blockers.has_link_down(host, resources)
            }

    def check_activity(self, questions: Sequence[activity_checks.ActivityQuery]) -> dict[int, Optional[Activity]]:
        return activity_checks.check_resources(
            Host(cache_commands(self._check_host.run, self._cancelled.is_set)), questions
        )

    def run_probe(self, one: Resource) -> Optional[bool]:
        return activity_checks.run_probe(self._check_host.run, one, self._probe_variables(one))

    def shut_down(self, is_reboot: bool) -> None:
        self.platform.host_control.shut_down(self.host.run, is_reboot)

    def cancel_checks(self) -> None:
        self._cancelled.set()
        if self._check_lock.acquire(timeout=_CANCEL_TIMEOUT_S):
            self._check_lock.release()

    def _run_cancellable(self, argv: Sequence[str], *, timeout_s: float, input: Optional[str] = None) -> CommandResult:
        if self._cancelled.is_set():
            raise CommandNotRun(msg("{program} was not run: the coordinator is shutting down", program=argv[0]))
        return run(argv, timeout_s=timeout_s, input=input, over=self._cancelled.is_set)


def _missing_prerequisites(cluster: Cluster, group: Group) -> list[str]:
    """Return the commands, packages and password files that the group's resources and monitors need but the
    host lacks.
    """
    from sundog import monitor

    hooks = ((one, resource.hook(one.type, "lacks")) for one in group.resources)
    try:
        return [
            *(
                msg("{name}: {text}", name=one.name, text=text)
                for one, lacks in hooks
                if lacks
                for text in lacks(one.params, cluster.files)
            ),
            *(text for one in group.monitors for text in monitor.lacks(one)),
        ]
    except OSError as error:
        return [msg("{filename}: {error}", filename=error.filename or group.name, error=strerror(error))]


def _was_started_at_boot(host: Host, one: Resource) -> bool:
    try:
        return bool(resource.module(one.type).came_up(host, one.params))
    except Exception:  # noqa: BLE001  # a host must keep its vote even if ZFS hangs or a type is defective
        return False


def _stop_resource(host: Host, one: Resource, unit_name: str) -> None:
    end = resource.hook(one.type, "end")
    if end is not None:
        end(host, one.params, unit_name)
        return
    # A restarted service manager may forget a running start method, which would then continue after this stop.
    platforms.current().processes.kill_all(host.run, unit_name)
    resource.module(one.type).stop(host, one.params)


def _find_unfenced_disks(
    host: Host, cluster: Cluster, node: str, groups: Sequence[Group]
) -> dict[str, list[tuple[str, str]]]:
    """Return, by group, the pools and disks that SCSI fencing would not protect from this node.

    A successful fence would prove nothing for those disks. All pools are listed in one call, because each listing reads
    every disk of the host.
    """
    problems: dict[str, list[tuple[str, str]]] = {group.name: [] for group in groups}
    if not scsi_fencing.disks_to_register(cluster, node):
        return problems
    fragile = [
        (group.name, one, value)
        for group in groups
        for one in group.resources
        for value in one.param_values
        if getattr(value, "fragile", False)
    ]
    pools = [held for held in fragile if isinstance(held[2], PoolName)]
    for group, one, disk in fragile:
        if not isinstance(disk, PoolName) and scsi_fencing.unfenced_disks(cluster, node, (disk,)):
            problems[group].append(
                (
                    one.name,
                    msg("the scsi fence of {node} does not list {disk}; add it to fence.{node}", node=node, disk=disk),
                )
            )
    if not pools:
        return problems
    try:
        listed = zpool.importable_by_name(host.run)
    except SundogError as error:
        for group, one, pool in pools:
            problems[group].append(
                (one.name, msg("cannot determine the disks of pool {pool}: {error}", pool=pool, error=error))
            )
        return problems
    for group, one, pool in pools:
        disks = scsi_fencing.unfenced_disks(cluster, node, listed[pool].working_disks if pool in listed else ())
        if disks:
            problems[group].append(
                (
                    one.name,
                    msg(
                        "pool {pool} is on {disks}, which the scsi fence of {node} does not list; add it to "
                        "fence.{node}",
                        pool=pool,
                        disks=", ".join(disks),
                        node=node,
                    ),
                )
            )
    return problems
