"""The interface through which the coordinator has the host's service manager run groups and resources (units.py).

The coordinator requests starts and stops, and polls states. The service manager runs the methods, watches the processes
that they leave, and keeps the groups running while no coordinator runs. An implementation guarantees the following.

1. The methods of a unit run `python -m sundog.method TYPE start|stop group=GROUP resource=RESOURCE NAME=VALUE…`, or do
   the same by other means, with the unit's name in `Platform.unit_variable`. The type of a group's unit is `group`. A
   start method asks the coordinator for a permit, and both methods report their outcome. A resource whose stop consists
   of SIGTERM to its processes needs no stop method, and see `has_group_methods`.
2. A start method runs only while all dependencies of the unit are RUNNING. A group's unit depends on all resources of
   the group, so the outcome of its start method proves that the whole group has started.
3. A unit starts only on request, never because the host boots. No unit stops because the coordinator ends or restarts.
   When the host shuts down, the units stop before the coordinator, dependents first.
4. A request to start stands until `stop` or an operator withdraws it. A unit with such a request is WAITING, not
   STOPPED, while a dependency has failed or is stopped. A resource may be shown as STOPPED instead if it has stopped
   with a dependency, or after a restart of the coordinator. A group's unit is STOPPED only if an operator wants the
   group offline, or the host shuts down.
5. When the last process of a RUNNING resource exits, and its type's `is_restarted_on_exit` is true, the service manager
   runs its stop and start methods again, and those of its dependents. It applies no limit of its own: the start method
   asks the coordinator, which counts.
6. The exit status of a method decides what follows. After 0 the unit is RUNNING or stopped. After 95, 96 or 100 it is
   FAILED. After 101 from a start method it is STOPPED; FAILED is tolerated. After any other status, or at its timeout,
   the service manager may run the method up to twice more, and then the unit is FAILED.
7. The stop method need not run after a failed start. The coordinator stops such a resource directly.

A `name` is what the host calls a unit or one of its own services. Code outside an implementation passes names on, to
messages, to platforms/processes.py and to platforms/hold_files.py, and never looks into them.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sundog.config.model import Cluster, Group
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.units import STOPPED, HostServiceProblem, Unit, UnitStates, UnitStatus

#: In place of a method in `FailedRun`: the start succeeded, and then the processes ended without a stop.
PROCESS = "process"
#: The values of `StartRecord.stop_command`.
RESTART_COMMAND = "restart"
STOP_COMMAND = "stop"


class UnitSetupFailed(SundogError):
    """The units of some groups do not match the configuration. `causes` maps each such group to the reason."""

    def __init__(self, what: str, causes: Mapping[str, str]) -> None:
        super().__init__(what)
        self.causes = dict(causes)

    @classmethod
    def for_groups(cls, units_noun: str, causes: Mapping[str, str]) -> "UnitSetupFailed":
        """Return the error with one clause for each cause. `units_noun` is that of the platform."""
        groups: dict[str, list[str]] = {}
        for name, cause in causes.items():
            groups.setdefault(cause, []).append(name)
        clauses = (
            msg(
                "cannot set up the {units_noun} of {groups}: {cause}",
                units_noun=units_noun,
                groups=", ".join(names),
                cause=cause,
            )
            for cause, names in groups.items()
        )
        return cls(join("; ", clauses), causes)


class StartRecord(NamedTuple):
    """What the service manager knows about the latest start of a unit or a service of the host.

    `run_id` differs for each run of the start method. `occasion_id` differs for each occasion to start, and stays the
    same while the service manager retries a failed start method (guarantee 6); it is "" if that cannot be told.
    `is_operators_request` is true if a command has caused the present or latest start, and false if the service
    manager has decided on it. `is_refreshing` is true if the transition only rereads the configuration.
    `stop_command` names the command that has caused the present or latest stop, if one has and that can be told.
    """

    status: UnitStatus = UnitStatus(STOPPED)
    run_id: str = ""
    occasion_id: str = ""
    is_operators_request: bool = False
    is_refreshing: bool = False
    stop_command: str = ""


class FailedRun(NamedTuple):
    """One failed run of "start", "stop" or PROCESS.

    `time` and `result` are the service manager's words, and `output` is not sanitised. `logged_at` is that time in
    seconds since 1970, or 0.
    """

    method: str
    time: str
    result: str
    output: str
    logged_at: float = 0.0


class UnitLog(NamedTuple):
    """The failed runs of a unit. `source` is the file that has them, or the command that prints them."""

    source: str
    failed_runs: Sequence[FailedRun]


class ServiceManager:
    """The service manager of this host.

    A call may block and raise SundogError, unless it says otherwise. Calls come from several threads, but the starts
    and stops of one group come one at a time, and so do the calls that define units.
    """

    #: False if a group's unit runs no methods, and does not depend on its resources (guarantees 1 and 2). Only the
    #: states then show that a group has started, or that its unit has been stopped.
    has_group_methods = True
    #: True if resources may have to wait for services of the host; see `find_host_service_problems`.
    has_host_services = False

    # ---- names

    def open(self, var: str) -> None:
        """Prepare for a coordinator whose state directory is `var`. It calls this once, before any other method."""

    def name_of(self, unit: Unit) -> str:
        """Return the host's name of a unit, whether or not it is defined. Never blocks."""
        raise NotImplementedError

    def unit_of(self, name: str) -> Unit | None:
        """Return the unit for which `name_of` gives this name, or None for any other text. Never blocks."""
        raise NotImplementedError

    # ---- definitions

    def define_units(self, cluster: Cluster) -> None:
        """Create, change and delete units so that they match the configuration, at least until the next boot.

        No unit starts or stops because of this, and a new unit is STOPPED. Timeout multipliers stay in effect. The
        coordinator has stopped the resources that change or go, but may add resources to a running group. Raises
        UnitSetupFailed if the other groups have been set up.
        """
        raise NotImplementedError

    def fingerprint(self, cluster: Cluster) -> str:
        """Return a value that changes when a new release defines other units for the same configuration."""
        return ""

    def set_timeout_multipliers(self, cluster: Cluster, factors: Mapping[str, float]) -> None:
        """Multiply the method timeouts of each group by its factor, or by 1 if it has none. No unit restarts."""
        raise NotImplementedError

    # ---- requests

    def start(self, units: Sequence[Unit]) -> None:
        """Request the start of these units of one group, and return without waiting for a method.

        A unit that is RUNNING or WAITING is not affected, and a FAILED one may stay FAILED. Dependencies that are not
        listed are not started. `states` may show a unit as STOPPED for a moment after this call.
        """
        raise NotImplementedError

    def stop(self, units: Sequence[Unit], is_permanent: bool = False) -> None:
        """Withdraw the requests to start these units of one group, and return without waiting for a method.

        A RUNNING unit becomes STOPPED once its stop method has succeeded and its processes have gone, or else FAILED.
        A start method that runs is awaited or ended, and the unit stays in transition until then. A unit that was
        FAILED before the call becomes STOPPED, without a method. Dependencies keep running. The coordinator stops
        dependents first, except the group's unit, which may become WAITING. `is_permanent` also undoes what an
        operator may have done to have the units start at boot. `units` may be empty.
        """
        raise NotImplementedError

    def disable_at_boot(self, units: Sequence[Unit]) -> None:
        """Undo an operator's permanent start of these units. A unit keeps running only if `start` has started it."""

    # ---- states

    def states(self) -> UnitStates:
        """Return the status of all of Sundog's units that are defined, also those of an earlier configuration.

        The result is no older than the call. The coordinator calls this every second, and more often during a stop, so
        the cost must not include a process for each unit. A failure raises; it never gives an empty result.
        """
        raise NotImplementedError

    def recall_states(self) -> UnitStates | None:
        """Return the last result of `states` if it is known to be still valid, or else None. Never blocks."""
        return None

    def read_starts(self, names: Sequence[str]) -> Mapping[str, StartRecord]:
        """Return the records of these units or services of the host, by name, without those that do not exist.

        A service of the host that would be started but for its hold file is WAITING.
        """
        return {}

    def recall_starts(self, names: Sequence[str]) -> Mapping[str, StartRecord] | None:
        """Return the last result of `read_starts` if it is known to be still valid, or else None. Never blocks."""
        return None

    def is_stop_pending(self, unit: Unit) -> bool:
        """Return whether a RUNNING unit has been told to stop, and only waits for its dependents to stop first."""
        return False

    def find_host_service_problems(self, groups: Sequence[Group]) -> Mapping[Unit, HostServiceProblem]:
        """Return a problem for each resource that uses a service of the host which is not running.

        A pending service, which would delay the resource's start, takes precedence. The units need not be defined.
        """
        return {}

    def explain(self, units: Sequence[Unit]) -> str:
        """Return the service manager's own account of these units, for an operator. Any user may cause this call."""
        return ""

    def read_log(self, unit: Unit) -> UnitLog:
        """Return the last failure of each method, unless a later run has made up for it. May also raise OSError.

        A successful start makes up for everything, and a successful stop for a failed stop. A start that the
        coordinator has refused does not hide the failure before it.
        """
        return UnitLog("", ())

    def read_output(self, name: str) -> tuple[str, str]:
        """Return the source, as in `UnitLog`, and what a unit or a service of the host has printed since its latest
        start. May also raise OSError.
        """
        return "", ""

    # ---- the services of the host that `service` resources stand for

    def stop_host_service(self, name: str) -> None:
        """Stop a service that must not be restarted again, without waiting. The next boot is not affected."""
        raise NotImplementedError

    def release_host_service(self, name: str) -> None:
        """Let a WAITING service start, because its hold file has been removed. Does not wait."""
        raise NotImplementedError

    # ---- Sundog's own daemons, as in platforms/commands.py

    def is_coordinator_disabled(self) -> bool:
        """Return whether the coordinator is being stopped for good: by an operator, or because the host shuts down.

        It is false during a restart of the coordinator. During a shutdown it is true before the first unit stops.
        """
        raise NotImplementedError

    def enable_daemon_once(self, daemon: str) -> None:
        """Enable a daemon that an upgrade has added, unless that was done before: an operator may have disabled it."""

    def set_daemon_running(self, daemon: str, is_running: bool) -> None:
        """Start or stop a daemon until the next boot, without waiting."""
