"""The interface of a resource type: every operation and trait, with its default.

SMF methods import this module at every start, so it imports little.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from typing import TYPE_CHECKING, Any

from sundog import _refused_names
from sundog._plugin_type import PluginType
from sundog.errors import ConfigProblem
from sundog.kinds import Family
from sundog.messages import msg

if TYPE_CHECKING:
    from sundog.kinds import Activity, Permit, Problem, State
    from sundog.platforms.processes import StoppedProcesses
    from sundog.resource.parts._zone.zone_edits import ZoneEdit
    from sundog.resource.parts._zone.zone_summary import ZoneSummary
    from sundog.solaris.host import Host

#: With this key, an activity check also finds what is no stray, but is usable by the dependents of the resource.
FOR_DEPENDENTS = "for dependents"


class ResourceType(PluginType):
    """A plugin that starts, stops and checks one kind of resource. Each file in sundog/resource/ is one.

    A type defines `Params`, `start`, `stop`, `probe` and `preflight`, and whatever else differs from the defaults.
    Every operation must be idempotent (starting a started resource succeeds), and may raise SundogError. Operations
    whose names begin with can, check, describe, explain, find, get, has, is, list or read change nothing on the host,
    unless their description says so. `known` has the group's resource identities (see `read_identities`), and `files`
    the files that the configuration distributes.

    `Params` may have six methods. `complete(group, resource)` returns the parameters with the defaults that depend on
    these names. `review()` returns what `sundog check` finds by asking this host (config/host_review.py). The static
    method `one_of()` returns keys of which exactly one must be set, and `site_keys()` those that may have a value for
    each site. `defaults()` returns the values that keys have while they are None, so that writing one out restarts
    nothing. The static method `live_keys()` returns the keys whose changes restart nothing, because
    `maintain_resource` follows them.
    """

    # What the resource is

    #: The platforms on which it works: "solaris", which includes illumos, and "linux".
    PLATFORMS: tuple[str, ...] = ("solaris",)
    #: Its role for clients (core/recovery/retries.py). An "application" serves them. So does a "container", unless a
    #: resource in it has stopped. "support" does not, nor does "storage", which takes data over.
    RECOVERY_ROLE: str = "application"
    #: What a drill does with it (drill/steps.py): "address", "command", "database", "dataset", "other-storage",
    #: "service", "web-server" or "zone". A type without a role is not tried.
    DRILL_ROLE: str = ""
    #: It may store the programs of resources that depend on it.
    MAY_STORE_PROGRAMS: bool = False
    #: It runs an operator's commands, and finds their variables in `host.variables`.
    RUNS_COMMANDS: bool = False

    def summarise_file(self, text: str) -> ZoneSummary:
        """Return the facts that the status shows about a zone, from its `config` file. Only a zone's type has this."""
        raise self._report_undefined("summarise_file")

    def read_edit(self, host: Host, params: Any, discarded: str) -> ZoneEdit:
        """Compare a zone's configuration on this host with the cluster's file. Only a zone's type has this."""
        raise self._report_undefined("read_edit")

    # Starting

    #: The progress text of a start, as in "pool tank is starting".
    STARTING_TEXT: str = msg("is starting")
    #: Its start may be a crash recovery, which would begin again after a kill.
    RECOVERS_AT_START: bool = False
    #: Its `maintain_resource` finishes what its start has left pending; see `Permit`.
    MAY_FINISH_LATER: bool = False

    def prepare_start(self, host: Host, params: Any) -> None:
        """Prepare SMF for the resource. The start method calls this before `start`."""

    def start(self, host: Host, params: Any, permit: Permit) -> None:
        """Start the resource on this host."""
        raise self._report_undefined("start")

    def get_start_limit_s(self, params: Any) -> float | None:
        """Return the longest time that the start method may take, or None if METHOD_TIMEOUTS_S applies."""
        return None

    def recover_after_boot(self, host: Host, params: Any) -> bool:
        """After a boot, clean up after a crash. Return whether the resource is active without having been started."""
        return False

    # Stopping

    #: The progress text of a stop.
    STOPPING_TEXT: str = msg("is stopping")

    def stop(self, host: Host, params: Any) -> None:
        """Stop the resource on this host."""
        raise self._report_undefined("stop")

    def get_stop_limit_s(self, params: Any) -> float | None:
        """Return the longest time that a successful stop takes, or None if the type does not know it."""
        return None

    def has_ended(self, host: Host, params: Any) -> bool:
        """Return whether the resource has stopped by itself. The stop method asks while the group is suspended."""
        return False

    def stop_directly(self, host: Host, params: Any, fmri: str) -> None:
        """Stop the resource of the instance `fmri`, which SMF has given up.

        If the type does not define this, the caller first kills the instance's processes.
        """
        self.stop(host, params)

    def can_kill_start(self, host: Host, params: Any) -> bool:
        """Return whether a stop may kill a slow start."""
        return True

    def can_stop_alone(self, params: Any) -> bool:
        """Return whether `stop` ends the resource while its dependencies stay. If not, `resource stop` is refused."""
        return True

    # The proof of a stop (resource/_callers/observation.py)

    #: Its start may leave something on the host's own disk. The methods then keep a start marker for it, and a host
    #: that has crashed runs its stop after the next boot.
    MAY_OUTLAST_BOOT: bool = False

    def needs_start_marker(self, host: Host, params: Any) -> bool:
        """Return whether only the resource's own stop can undo its start (resource/_start_marker.py)."""
        return self.MAY_OUTLAST_BOOT

    def stop_after_boot(self, host: Host, params: Any, unit_name: str) -> None:
        """Undo a start of an earlier boot, while the group may run elsewhere. Raise an error unless that is certain."""
        self.stop(host, params)

    def lacks_stop_proof(self, params: Any, unit_name: str, has_stop_failed: bool) -> bool:
        """Return whether parts that Sundog cannot see may be left. It must not block.

        A type whose `stop` may succeed without that proof keeps a marker (resource/_start_marker.py).
        """
        return has_stop_failed

    def accept_stop(self, host: Host, params: Any) -> None:
        """Remove the traces of a failed stop, because an operator has confirmed that nothing is left."""

    def is_active_in_zone(self, host: Host, params: Any) -> bool:
        """Return whether the resource runs in a zone, where `find_activity` does not look."""
        return False

    # What blocks a stop, and how a stop is forced

    def list_holders(self, host: Host, params: Any) -> list[str]:
        """Return one sentence for each process or mount that would block a stop."""
        return []

    def explain_impossible_stop(self, host: Host, params: Any) -> str:
        """Return why the resource and those on it cannot stop without a host reset, or "" if they can."""
        return ""

    def explain_lost_storage(self, host: Host, params: Any) -> str:
        """Return why this host cannot reach the resource's storage, or "". The resource may be stopped.

        It is called while the stop of its group is unproven, and a reason lets the host be reset.
        """
        return self.explain_impossible_stop(host, params)

    def kill_processes(self, host: Host, params: Any) -> None:
        """After a failed stop, kill the processes outside the resource's own unit. The next `stop` must succeed."""

    def end_holders(self, host: Host, params: Any) -> Iterable[str]:
        """After a failed stop, end what `list_holders` lists, and yield a sentence for each. `stop` is called again."""
        return ()

    def force_unmount(self, host: Host, params: Any) -> Iterable[str]:
        """If that stop fails too, take the storage from its remaining holders, and yield a sentence for each.

        If it has yielded any, `stop` is called for the last time.
        """
        return ()

    # Processes

    #: Its processes stay in the contract of its SMF instance, and SMF kills them.
    IN_CONTRACT: bool = False
    #: It may start a server that is not in that contract.
    MAY_RUN_SERVER: bool = False

    def is_restarted_on_exit(self, params: Any) -> bool:
        """Return whether SMF restarts the instance when its processes exit, which counts in `recovery.restarts`."""
        return False

    def is_oneshot(self, params: Any) -> bool:
        """Return whether the start is not meant to leave a process that SMF monitors."""
        return False

    def get_host_service(self, params: Any) -> str | None:
        """Return the host's own SMF instance that contains the resource's processes.

        The result is "" for a service of a zone, and None if the resource is no service.
        """
        return None

    # Health checks

    #: Its probe runs a command that no other health check shares.
    HAS_UNSHARED_PROBE: bool = False
    #: Its probe finds the storage and addresses of its group in `host.surroundings`.
    USES_SURROUNDINGS: bool = False
    #: It is checked as soon as an address or datalink of the host changes.
    IS_CHECKED_ON_NETWORK_CHANGE: bool = False
    #: The command that shows why its health check fails (resource/_callers/inspections.py). "" stands for its log.
    INSPECT_COMMAND: str = ""

    def probe(self, host: Host, params: Any) -> State:
        """Run the health check."""
        raise self._report_undefined("probe")

    def run_secondary_check(self, host: Host, params: Any) -> State:
        """Run a fallback health check, after `probe` had an unknown result. Call it only if the type defines it."""
        raise self._report_undefined("run_secondary_check")

    def find_stopped_server(self, host: Host, params: Any) -> StoppedProcesses | None:
        """Return the stopped processes that keep the server from answering.

        It sends no request, because a `probe` may already be waiting for the server.
        """
        return None

    def get_startup_grace_s(self, params: Any) -> float:
        """Return the time after its start during which the resource may still be coming up."""
        return 0.0

    def maintain_resource(self, host: Host, params: Any) -> object:
        """After a successful health check, save with the group's data what the next owner needs, and follow live keys.

        Calls run one at a time and have no timeout. The result is ignored.
        """
        return None

    # Identities

    def read_identities(self, host: Host, params: Any) -> dict[str, str]:
        """Return the resource identities, such as "pool tank" -> its GUID."""
        return {}

    def has_other_identity(self, host: Host, params: Any, known: Mapping[str, str]) -> bool:
        """Return whether the resource's identity differs from the one in `known`."""
        return False

    def has_outdated_identities(self, host: Host, params: Any) -> bool:
        """Return whether the identities should be read again, because of a change since the last call."""
        return False

    # Strays

    #: Its `find_activity` also counts on hosts that are not among its group's nodes.
    IS_CLUSTER_WIDE: bool = False
    #: Its stop does not remove a copy that was created by hand.
    STOP_MAY_MISS_STRAYS: bool = False

    def find_activity(self, host: Host, params: Any, known: Mapping[str, str]) -> Activity | None:
        """Return what is active of the resource on this host, or None. Call it only if the type defines it."""
        raise self._report_undefined("find_activity")

    def get_probe_command(self, params: Any) -> str:
        """Return the user-defined command that `probe` runs. Once trusted, it also detects strays."""
        return ""

    # Readiness checks, which only resource/_callers/preflight.py runs.
    # Their problems need codes (platforms/problems.py).

    #: It defines `list_standby_warnings`. USES_SURROUNDINGS and MAY_FINISH_LATER imply that.
    WARNS_ON_STANDBY: bool = False

    def preflight(self, host: Host, params: Any, known: Mapping[str, str]) -> list[Problem]:
        """Return the reasons why this standby could not run the resource."""
        return []

    def check_static_prerequisites(self, params: Any, files: Mapping[str, str]) -> list[Problem]:
        """Return the missing prerequisites that follow from the configuration alone."""
        return []

    def list_standby_warnings(self, host: Host, params: Any, known: Mapping[str, str]) -> list[Problem]:
        """Return what this standby lacks, although it could take over."""
        return []

    def list_down_links(self, host: Host, params: Any) -> list[str]:
        """Return the resource's datalinks that are down, on an owner or a standby.

        If another node's are up, the group fails over (core/member/reachability.py).
        """
        return []

    def check_next_start(self, host: Host, params: Any, known: Mapping[str, str]) -> list[Problem]:
        """On the owner, return the changes that would harm the next start.

        It omits what `check_static_prerequisites`, `check_host_prerequisites` and `check_start` find, which are called
        there too. A pool also marks the file systems that the next start must not mount.
        """
        return []

    def list_provided_objects(self, host: Host, params: Any) -> dict[str, str]:
        """Return the objects that a start would create here. The preflights of the group receive them in `known`."""
        return {}

    # Preparing a standby

    def clean_up_standby(self, host: Host, params: Any) -> None:
        """Before each preflight on a standby, update what an earlier start has left here."""

    def prepare_standby(self, host: Host, params: Any, known: Mapping[str, str]) -> None:
        """After that, do the part of a start that is harmless while another node runs the resource.

        The start must not rely on it.
        """

    # Configuration changes

    def check_host_prerequisites(
        self, host: Host, params: Any, known: Mapping[str, str], files: Mapping[str, str]
    ) -> list[Problem]:
        """Run the part of `preflight` that also applies before a change.

        The resource may be active here under the previous configuration, and its file may exist only in `files`.
        """
        return []

    def check_start(self, host: Host, params: Any, files: Mapping[str, str]) -> None:
        """Raise the error that `start` would raise. All dependencies of the resource are running on this node.

        On the owner, a ConfigProblem means that the next start fails on this host, unless it has another rating
        (platforms/_ratings.py).
        """

    def check_live_change(self, before: Any, after: Any, known: Mapping[str, str]) -> Problem | None:
        """Return why the live keys cannot change in this way now."""
        return None

    def find_outside_uses(self, host: Host, params: Any) -> list[Problem]:
        """Return the uses of the resource outside the cluster. It is called while no group has the resource."""
        return []

    def find_missing_data(self, host: Host, params: Any) -> list[Problem]:
        """Return the data that this host lacks, and that one node of the group must have."""
        return []

    def describe_leftovers(self, params: Any) -> Problem | None:
        """Return the state that remains when the resource leaves the configuration. `diff` and `apply` warn of it."""
        return None

    def describe_released_resource(self, params: Any, name: str) -> str | None:
        """Return the note for the operator when the resource `name` has left the cluster while it runs.

        None stands for the usual note, that nothing starts the resource at boot.
        """
        return None

    # Software updates

    def can_update(self, params: Any, files: Mapping[str, str]) -> bool:
        """Return whether `prepare_update`, if the type defines it, may ever find an update."""
        return True

    def prepare_update(self, host: Host, params: Any) -> bool:
        """On the owner, download the software that a restart will install if it follows at once.

        It may take minutes. Return False if there is nothing to install.
        """
        return False

    def finish_update(self, host: Host, params: Any) -> None:
        """After that restart or its refusal, clean up, and raise an error if the update failed."""

    # The service manager

    #: The timeouts of the start and stop methods.
    METHOD_TIMEOUTS_S: tuple[int, int] = (600, 600)

    def get_smf_properties(self, params: Any) -> Mapping[str, Mapping[str, str]]:
        """Return extra properties of the SMF instance, as {"GROUP TYPE": {"PROPERTY": "TYPE: VALUE"}}."""
        return {}

    def list_upgrade_commands(self, params: Any, property_groups: AbstractSet[str]) -> list[str]:
        """Return the svccfg subcommands to run before an existing instance is rewritten."""
        return []


RESOURCES = Family("sundog.resource", "resource", _refused_names.RESOURCE)


def load_type(name: str) -> ResourceType:
    """Import a resource type. Raises ConfigProblem if there is none, and SundogError if it is defective."""
    return ResourceType(RESOURCES.module(name))


def load_type_or_defaults(name: str) -> ResourceType:
    """Like `load_type`, but a type that does not exist, such as one whose file was removed, has the defaults."""
    try:
        return load_type(name)
    except ConfigProblem:
        return ResourceType()


def runs_processes(resource_type: ResourceType) -> bool:
    """Return whether the type's resources run processes that can be killed."""
    is_own = resource_type.IN_CONTRACT or resource_type.MAY_RUN_SERVER
    return is_own or resource_type.defines(ResourceType.kill_processes)
