"""Computes the environment variables of an operator's commands (docs/reference/scripts.md).

The cause of a start or stop is the cause code of the ledger's entry. The restarts of single resources are local to the
owner, and have codes of their own.
"""

import os
from collections import Counter
from collections.abc import Callable, Iterable, Mapping

from sundog.config.model import Cluster, FormerName, Group, Monitor, Resource
from sundog.config.script_files import CLUSTERPRO
from sundog.config.site_values import address_variables
from sundog.core.cause import codes
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.kinds import CARRIED
from sundog.scripts.shell_line import clusterpro_search_path
from sundog.version import VERSION

Variables = dict[str, str]

RESOURCE_RESTART = "resource-restart"  # a recovery action
GROUP_RESTART = "group-restart"  # a recovery action with `restart_scope: group`
SMF_RESTART = "smf-restart"  # the processes have exited, or an operator has used svcadm on the resource
RECONFIGURED = "reconfigured"
STANDBY_CHECK = "standby-check"  # a health check on a node where the group does not run
UNKNOWN = "unknown"

_GROUP_FAILURES = frozenset({codes.FAILOVER, codes.FAILED, codes.RETRIED, codes.FINAL_STOP, codes.FINAL_RESET})
_NODE_LOSSES = frozenset(
    {
        codes.WAITS_FOR_FENCE,
        codes.NODE_RETURNED,
        codes.NODE_SILENT,
        codes.NODE_OFF,
        codes.NODE_BARRED,
        codes.NODE_RESET,
        codes.NODE_REBOOTED,
        codes.STOP_FAILED_RESET,
    }
)
#: These causes replace that of a lost node when the group had to wait, or had to try another node.
_DELAYED_STARTS = frozenset({codes.NODE_AVAILABLE, codes.CANNOT_START})
_MOVES = (
    codes.MOVE_REQUESTED,
    codes.MOVED,
    codes.MOVED_BY_HAND,
    codes.FAILBACK,
    codes.DRAINED,
    codes.FOLLOWS_PARTNER,
    codes.NODE_REMOVED,
)
_RESTARTS = (RESOURCE_RESTART, SMF_RESTART, RECONFIGURED, codes.RESTART_REQUESTED)
_CLUSTER_STARTS = (codes.FIRST_START, codes.CLUSTER_STARTED, codes.NODE_AVAILABLE, codes.SHUTDOWN_NO_NODE)

_COMMON_FACTORS = {
    **dict.fromkeys(_GROUP_FAILURES, "GROUPFAILOVER"),
    **dict.fromkeys(_MOVES, "GROUPMOVE"),
    **dict.fromkeys(_RESTARTS, "RESOURCERESTART"),
}
_START_FACTORS = {
    **_COMMON_FACTORS,
    **dict.fromkeys(_CLUSTER_STARTS, "CLUSTERSTART"),
    **dict.fromkeys((*_NODE_LOSSES, codes.SHUTDOWN), "SERVERDOWN"),
}
_STOP_FACTORS = {
    **_COMMON_FACTORS,
    **dict.fromkeys(codes.SHUTDOWNS, "SERVERSHUTDOWN"),
    codes.CLUSTER_STOPPED: "CLUSTERSHUTDOWN",
    GROUP_RESTART: "GROUPRESTART",
    codes.FINAL_STOP: "GROUPSTOP",
    codes.FINAL_RESET: "SERVERSHUTDOWN",
}
_ACTIONS = {"restart": "RESTART", "move": "FAILOVER", "final": "FINALACTION"}


class ScriptVariables:
    """The variables of this node's commands, and the causes of the starts and stops in progress."""

    def __init__(self, node: str, cluster: Callable[[], Cluster], ledger: Callable[[], Ledger]) -> None:
        self._node = node
        self._cluster = cluster
        self._ledger = ledger
        self._stop_causes: dict[str, str] = {}  # by group: the cause of its last stop or restart
        self._is_restart: dict[str, bool] = {}  # by group: whether that stop concerned only some resources
        self._starts: dict[str, tuple[int, str, bool]] = {}  # by group: epoch, cause, whether the last owner was lost
        self._restart_counts: Counter[tuple[str, str]] = Counter()  # runs of recovery scripts since the start

    def record_stop(self, group: str, code: str) -> None:
        """Record why the group stops. The core gives no cause for a group that has failed on this node."""
        self._stop_causes[group] = codes.FAILED if code == codes.NONE else code
        self._is_restart[group] = False

    def record_restart(self, group: str, code: str) -> None:
        """Record why some resources of the group stop and start again."""
        self._stop_causes[group] = code
        self._is_restart[group] = True

    def stop_cause(self, group: str) -> str:
        """Return the cause of the stop or restart that the coordinator has ordered last."""
        return self._stop_causes.get(group, UNKNOWN)

    def return_cause(self, group: str) -> str:
        """Return why resources start again after that order."""
        return self._stop_causes[group] if self._is_restart.get(group) else codes.STOP_ABORTED

    def for_start(self, group: Group, resource: Resource, local_cause: str = "") -> Variables:
        """Return the variables of a start or probe command. Without `local_cause`, the group's start is the cause."""
        cause, was_lost = (local_cause, False) if local_cause else self._group_start(group.name)
        return self._for_resource(group, resource, cause, _start_event(cause, was_lost))

    def for_stop(self, group: Group, resource: Resource, cause: str) -> Variables:
        return self._for_resource(group, resource, cause, self._stop_event(group.name, cause))

    def for_owed_stop(self, group: str, resource: str, params: Mapping[str, str]) -> Variables:
        """Return the variables of a stop after a crash. The configuration may no longer have the resource."""
        variables = self._own(group, resource, codes.NODE_REBOOTED)
        if params.get("environment") == CLUSTERPRO:
            variables.update(self._clusterpro(group, resource), **self._stop_event(group, codes.NODE_REBOOTED))
        return variables

    def _stop_event(self, group: str, cause: str) -> Variables:
        factor = _STOP_FACTORS.get(cause, "GROUPSTOP")
        if cause == codes.RESTART_REQUESTED and not self._is_restart.get(group):
            factor = "GROUPRESTART"
        return {
            "CLP_EVENT": "FAILOVER" if cause in _GROUP_FAILURES | _NODE_LOSSES else "START",
            "CLP_FACTOR": factor,
            "CLP_LASTACTION": "REBOOT" if cause == codes.FINAL_RESET else "NONE",
        }

    def for_probe(self, resource: Resource) -> Variables:
        """Return the variables of a probe command, for a resource of the active configuration."""
        groups = self._cluster().groups.values()
        group = next((group for group in groups if any(configured is resource for configured in group.resources)), None)
        return self.for_start(group, resource) if group is not None else {}

    def for_monitor(self, group: str, monitor: Monitor) -> Variables:
        """Return the variables of a monitor's command. `group` is empty for a host monitor."""
        cause, was_lost = self._group_start(group) if group else (codes.NONE, False)
        variables = {**self._own(group, monitor.resource, cause), "SUNDOG_MONITOR": monitor.name}
        if getattr(monitor.params, "environment", None) == CLUSTERPRO:
            variables.update(self._clusterpro(group, monitor.resource), **_start_event(cause, was_lost))
            variables["CLP_MONITORNAME"] = _former_name(self._cluster().clusterpro.monitors, group, monitor.name)
        return variables

    def for_recovery(self, step: str, group: str, resource: str, check: str, environment: str) -> Variables:
        """Return the variables of a recovery script, and count its run. `check` names what has found the failure."""
        cause = {"restart": RESOURCE_RESTART, "move": codes.FAILOVER}.get(step, codes.FINAL_STOP)
        variables = self._own(group, resource, cause)
        if environment == CLUSTERPRO:
            entry = self._ledger().groups.get(group, GroupEntry())
            restarts = self._restart_counts[group, check]
            self._restart_counts[group, check] += step == "restart"
            variables.update(
                self._clusterpro(group, resource),
                CLP_ACTION=_ACTIONS[step],
                CLP_MONITORNAME=_former_name(self._cluster().clusterpro.monitors, group, check),
                CLP_RECOVERYCOUNT="0",
                CLP_RESTARTCOUNT=str(restarts),
                CLP_FAILOVERCOUNT=str(sum(failure.node != self._node for failure in entry.failures)),
            )
        return variables

    def _group_start(self, group: str) -> tuple[str, bool]:
        """Return the cause of the group's start on this node, and whether its last owner was lost.

        The entry's cause changes while the group runs, so the first one of each epoch is kept.
        """
        entry = self._ledger().groups.get(group, GroupEntry())
        if entry.owner != self._node or entry.state == "offline":
            return STANDBY_CHECK, False
        if group not in self._starts or self._starts[group][0] != entry.epoch:
            self._starts[group] = (entry.epoch, entry.cause.code, entry.force)
            self._restart_counts = Counter({key: n for key, n in self._restart_counts.items() if key[0] != group})
        return self._starts[group][1:]

    def _for_resource(self, group: Group, resource: Resource, cause: str, event: Variables) -> Variables:
        variables = self._own(group.name, resource.name, cause)
        if getattr(resource.params, "environment", None) == CLUSTERPRO:
            variables.update(self._clusterpro(group.name, resource.name), **event)
        return variables

    def _own(self, group: str, resource: str, cause: str) -> Variables:
        own = {"SUNDOG_GROUP": group, "SUNDOG_RESOURCE": resource, "SUNDOG_NODE": self._node, "SUNDOG_CAUSE": cause}
        cluster = self._cluster()
        if cluster.sites and self._node in cluster.nodes:
            own["SUNDOG_SITE"] = cluster.nodes[self._node].site
            if group in cluster.groups:
                own.update(address_variables(cluster.group_at_node(group, self._node)))
        return own

    def _clusterpro(self, group: str, resource: str) -> Variables:
        """Return the CLP_* variables that do not depend on the cause."""
        cluster = self._cluster()
        configured: Group | None = cluster.groups.get(group)
        nodes = configured.nodes if configured is not None else tuple(cluster.nodes)
        priority = nodes.index(self._node) + 1 if self._node in nodes else len(nodes) + 1
        major, minor = VERSION.split(".")[:2]
        return {
            "PATH": clusterpro_search_path(),
            "CLP_SERVER": "HOME" if priority == 1 else "OTHER",
            "CLP_PRIORITY": str(priority),
            "CLP_DISK": "SUCCESS",  # a command does not run unless the storage that it needs is online
            "CLP_GROUPNAME": _former_name(cluster.clusterpro.groups, "", group),
            "CLP_RESOURCENAME": _former_name(cluster.clusterpro.resources, group, resource),
            "CLP_PID": "",
            "CLP_PATH": CARRIED,
            "CLP_OSNAME": f"{os.uname().sysname} {os.uname().release}",
            "CLP_VERSION_FULL": VERSION,
            "CLP_VERSION_MAJOR": major,
            "CLP_VERSION_MINOR": minor,
        }


def _start_event(cause: str, was_lost: bool) -> Variables:
    follows_loss = cause in _NODE_LOSSES or was_lost and cause in _DELAYED_STARTS
    return {
        "CLP_EVENT": "FAILOVER" if follows_loss or cause in _GROUP_FAILURES else "START",
        "CLP_FACTOR": "SERVERDOWN" if follows_loss else _START_FACTORS.get(cause, "GROUPSTART"),
        "CLP_LASTACTION": "NONE",
    }


def _former_name(names: Iterable[FormerName], group: str, name: str) -> str:
    target = f"{group}.{name}" if group else name
    return next((former.name for former in names if target in former.targets), name)
