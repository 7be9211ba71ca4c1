"""Resource types: the plugins that start, stop and check the resources of a group.

Each file in this package is one type (see sundog/kinds.py), and parts/ has their supporting code. A type defines
`Params` and these functions, which must be idempotent (starting a started resource succeeds):

* `start(host, params, permit)` and `stop(host, params)`;
* `probe(host, params) -> State`: the health check;
* `preflight(host, params, known={}) -> list[Problem]`: the reasons why this standby could not run the resource.

Only parts/preflight.py calls the hooks that check readiness. Their problems need codes (platforms/problems.py).

These optional hooks must not change anything:

* `second_look(host, params) -> State`: a fallback health check, used when the result of `probe` is unknown.
* `find_stopped(host, params) -> Optional[StoppedProcesses]`: the stopped processes that keep the server from
  answering. It sends no request, because a `probe` may already be waiting for the server.
* `known(host, params) -> dict[str, str]`: the resource identities, such as "pool tank" -> its GUID.
* `is_other(host, params, known) -> bool`: whether the resource's identity differs from the one in `known`.
* `has_changed(host, params) -> bool`: whether `known` should be read again, because of a change since the last call.
* `standby_warnings(host, params, known) -> list[Problem]`: what this standby lacks, although it could take over.
  The type must set WARNS_ON_STANDBY, IS_SURVEYED or MAY_FINISH_LATER.
* `next_start(host, params, known) -> list[Problem]`: on the owner, the changes that would harm the next start and that
  `lacks`, `prerequisites` and `check_start`, which are called there too, do not find. A pool's hook also marks the file
  systems that the next start must not mount.
* `holders(host, params) -> list[str]`: one sentence for each process or mount that would block a stop.
* `lost(host, params) -> str`: why the resource and those on it cannot stop without a host reset; "" if they can.
* `links_down(host, params) -> list[str]`: the resource's datalinks that are down, on an owner or a standby. If
  another node's are up, the group fails over (core/member/reachability.py).
* `settles_s(params)`: the time after its start during which the resource may still be coming up.
* `can_die(params) -> bool`: whether SMF restarts the instance when its processes exit. Such a restart counts against
  `recovery.restarts`.
* `is_oneshot(params) -> bool`: whether the start is not meant to leave a process that SMF monitors.
* `outlives_processes(params) -> bool`: whether the resource may remain after its processes have ended, in a way that
  its type cannot see. Such a type keeps a marker from its start to its successful stop (parts/_start_marker.py).
* `can_kill_start(host, params) -> bool`: whether a stop may kill a slow start. Without this hook, it may.
* `stands_for(params) -> str`: the host's own SMF instance that contains the resource's processes.
* `newer_keys(params)` and `format_4_keys(params)`: called only for a type without `SINCE` and `KEYS_SINCE`.
* `lacks(params, files) -> list[Problem]`: the missing prerequisites that follow from the configuration alone.
* `prerequisites(host, params, known, files) -> list[Problem]`: the part of `preflight` that also applies while the
  resource is active here under the previous configuration, or while its file exists only in `files`. This hook and the
  next two validate a configuration change.
* `change_problem(before, after, known) -> Optional[Problem]`: why the live keys cannot change in this way now.
* `check_start(host, params, files)`: raises the error that `start` would raise. It is called on a node where all
  dependencies of the resource are running.
* `conflicts(host, params) -> list[Problem]`: uses of the resource outside the cluster, checked while no group has it.
* `missing_data(host, params) -> list[Problem]`: data that this host lacks, and that one node of the group must have.
* `leaves(params) -> Problem`: the state that remains when the resource is removed from the configuration. `diff` and
  `apply` warn of it.
* `after_release(params, name) -> str`: the note for the operator when the resource `name` has left the cluster while it
  runs.
* `brings(host, params) -> dict[str, str]`: the objects that a start would create here. The preflights of the group
  receive them in `known`.
* `activity(host, params, known) -> Optional[Activity]`: detects a stray resource on this host.
* `can_update(params, files) -> bool`: whether `prepare_update` may ever find an update. Without this hook, it may.
* `probe_command(params) -> str`: the user-defined command that `probe` runs. Once trusted, it also detects strays.

The other optional hooks take part in starting, stopping and cleaning up:

* `before_start(host, params)`: prepares SMF for the resource; called in the start method.
* `came_up(host, params) -> bool`: after a boot, cleans up after a crash and returns whether the resource is active
  without having been started.
* `keep(host, params)`: after successful health checks, saves with the group's data what the next owner needs. Calls run
  one at a time and have no timeout.
* `tidy(host, params)`: before each preflight on a standby, updates what an earlier start has left here.
* `prepare_standby(host, params, known)`: after `tidy`, does the part of a start that is harmless while another node
  runs the resource. The start must not rely on it.
* `prepare_update(host, params) -> bool`: on the owner, downloads the software that a restart will install if it follows
  at once. It may take minutes, and returns False if there is nothing to install.
* `finish_update(host, params)`: after that restart or its refusal, cleans up, and raises an error if the update failed.
* `end(host, params, fmri)`: stops an instance that SMF has given up. Without this hook, its processes are killed and
  then `stop` is called.
* `kill_processes(host, params)`: after a failed stop, kills the processes that are not in the resource's own unit.
  `stop` is then called again, and must succeed.
* `end_holders(host, params) -> Iterator[str]`: after a failed stop, ends what `holders` lists, and yields a sentence
  for each. `stop` is then called again.
* `force_unmount(host, params) -> Iterator[str]`: if that stop fails too, takes the storage from its remaining holders,
  and yields a sentence for each. If it has yielded any, `stop` is called for the last time.
* `has_ended(host, params) -> bool`: whether the resource has stopped by itself; called in the stop method.
* `stopped_within_s(params)`: the longest time that a successful stop takes.
* `started_within_s(params)`: the longest time that the start method may take.
* `in_smf(params)`: extra properties of the SMF instance, as {"GROUP TYPE": {"PROPERTY": "TYPE: VALUE"}}.
* `upgrade_lines(params, property_groups)`: svccfg subcommands to run before an existing instance is rewritten.

`Params` may have six methods. `complete(group, resource)` returns the parameters with the defaults that depend on
these names. `review()` returns what `sundog check` finds by asking this host (config/host_review.py). The static method
`one_of()` returns keys of which exactly one must be set, and `site_keys()` those that may have a value for each site.
`defaults()` returns the values that keys have while they are None, so that writing one out restarts nothing. The
static method `live_keys()` returns the keys whose changes restart nothing, because `keep` follows them.

Every function may raise SundogError. The traits that a type may set are listed below, with their defaults.
"""

from typing import Any

from sundog.errors import ConfigProblem
from sundog.kinds import Family, Problem, usable
from sundog.messages import msg

RESOURCES = Family(
    "sundog.resource",
    "resource",
    {
        "PLATFORMS": ("solaris",),  # the platforms on which it works: "solaris", which includes illumos, and "linux"
        "METHODS_S": (600, 600),  # the service manager's timeouts of the start and stop methods
        "STARTING": msg("is starting"),  # progress text, as in "pool tank is starting"
        "STOPPING": msg("is stopping"),
        "IN_CONTRACT": False,  # its processes stay in the contract of its SMF instance, and SMF kills them
        "MAY_RUN_SERVER": False,  # it may start a server that is not in that contract
        "RECOVERS_AT_START": False,  # its start may be a crash recovery, which would begin again after a kill
        "CARRIES": False,  # it may store the programs of resources that depend on it
        "ASKS_ALONE": False,  # its probe runs a command that no other health check shares
        "RUNS_COMMANDS": False,  # it runs an operator's commands, and finds their variables in `host.variables`
        "IS_SURVEYED": False,  # its probe finds the storage and addresses of its group in `host.surroundings`
        "MAY_FINISH_LATER": False,  # its `keep` finishes what its start has left pending; see `Permit`
        "WARNS_ON_STANDBY": False,  # it has the hook `standby_warnings`
        "ON_NETWORK": False,  # it is checked as soon as an address or datalink of the host changes
        "CLUSTER_WIDE": False,  # its `activity` also counts on hosts that are not among its group's nodes
        "USES_METHOD_SERVER": False,  # its methods may run in the method server; method_server/method.sh must list it
        "LATE_IMPORTS": (),  # the modules that its methods often import late, and the method server in advance
        "INSPECT": "",  # the command that shows why its health check fails (parts/_inspections.py); "": its log
        "STOP_MAY_MISS": False,  # its stop does not remove a copy that was created by hand
        # Its role for clients (core/recovery/retries.py). An "application" serves them. So does a "container",
        # unless a resource in it has stopped. "support" does not, nor does "storage", which takes data over.
        "RECOVERY_ROLE": "application",
        # What a drill does with it (drill/steps.py): "address", "command", "database", "dataset", "other-storage",
        # "service", "web-server" or "zone". A type without a role is not tried.
        "DRILL_ROLE": "",
    },
)
_SYSTEM_NAMES = {"solaris": msg("Solaris and illumos"), "linux": "Linux"}
_KEY_REMEDIES = {
    "fmri": msg("name the systemd unit with the key unit"),
    "unit": msg("name the SMF instance with the key fmri"),
}

module = RESOURCES.module
names = RESOURCES.names
parameters = RESOURCES.parameters
trait = RESOURCES.trait
hook = RESOURCES.hook


def by_hook(type_name: str, name: str, params: Any) -> Any:
    """Call a hook that takes only the parameters. Return None if the hook or the type does not exist."""
    try:
        function = hook(type_name, name)
    except ConfigProblem:
        return None
    return function(params) if function is not None else None


def platform_problems(type_name: str, params: Any, platform_name: str) -> list[Problem]:
    """Return the reasons why a resource cannot work on a platform: its type, or keys that have no meaning there."""
    system = _SYSTEM_NAMES[platform_name]
    if platform_name not in trait(type_name, "PLATFORMS"):
        available = ", ".join(name for name in usable(parameters()) if platform_name in trait(name, "PLATFORMS"))
        return [
            Problem(
                msg("type {type_name} is not available on {system}", type_name=type_name, system=system),
                msg("use one of these types: {available}", available=available),
            )
        ]
    values = params._asdict() if hasattr(params, "_asdict") else vars(params)
    return [
        Problem(
            msg("the key {key} has no meaning on {system}", key=key, system=system),
            _KEY_REMEDIES.get(key, msg("remove it")),
        )
        for key, value in values.items()
        if getattr(value, "platform", "") not in ("", platform_name)
    ]
