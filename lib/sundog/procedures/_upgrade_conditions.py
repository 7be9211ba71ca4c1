"""The conditions on which `sundog upgrade` and `sundog upgrade --os` begin, and go on to the next node. Pure.

Either may be the repair for a service that is down, so both require only that no group or application gets worse.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from sundog.core.cause import codes
from sundog.core.cause.state_words import describe_group_state
from sundog.messages import msg

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus, ServiceStatus
    from sundog.control.replies.status import ClusterStatus

#: The ranks of a service, from the worst. With REPORTED, only a monitor without a recovery action fails.
DOWN, REPORTED, UNVERIFIED, SERVING = range(4)


class _Service(NamedTuple):
    group: str
    name: str  # GROUP, or GROUP.APPLICATION
    rank: int
    problem: str
    is_excused: bool  # an operator has suspended or stopped the application


def find_upgrade_blockers(status: ClusterStatus, before: ClusterStatus | None = None) -> list[str]:
    """Return the reasons why no further node may get the package, given the status `before` the last node's turn."""
    if before is None:
        return find_patch_blockers(status, {})
    # An application that `before` lacks has the rank of its group.
    ranks = {service.name: service.rank for service in _list_services(before)}
    baseline = {
        service.name: ranks.get(service.name, ranks.get(service.group, DOWN)) for service in _list_services(status)
    }
    blockers = _find_blockers(status, baseline)
    if "patch" in status and status["patch"]["state"] == "running":
        blockers.append(msg("the cluster is being patched"))
    return blockers


def name_suspension(node: str) -> str:
    """Return the key that a node's upgrade gives its suspensions as their reason. The next release finds them by it."""
    return f"upgrade-of-{node}"


def list_suspended_for_upgrade(status: ClusterStatus, node: str) -> list[str]:
    entries = status.get("maintenance", ())
    return [entry["scope"]["group"] for entry in entries if entry["reason"] == name_suspension(node)]


def find_patch_blockers(status: ClusterStatus, baseline: Mapping[str, int]) -> list[str]:
    """Return the reasons why a patch run may not go on. `baseline` is a result of `rank_troubled_services`."""
    groups = status["groups"].items()
    off = {name for name, group in groups if group["state"] == "offline" and group["wanted"] != "online"}
    excused = {service.name: DOWN for service in _list_services(status) if service.group in off}
    return _find_blockers(status, {**baseline, **excused})


def rank_troubled_services(status: ClusterStatus) -> dict[str, int]:
    """Return the rank of each group and application that should serve, and does not."""
    services = _list_services(status)
    wanted = {name for name, group in status["groups"].items() if group["wanted"] == "online"}
    return {item.name: item.rank for item in services if item.rank < SERVING and item.group in wanted}


def find_failed_applications(status: ClusterStatus, baseline: Mapping[str, int]) -> dict[str, str]:
    """Return the online groups with an application that has failed since the baseline, each with the first problem."""
    failed: dict[str, str] = {}
    for service in _list_services(status):
        group = status["groups"][service.group]
        own = group.get("applications", {}).get(service.name.partition(".")[2])
        is_worse = service.rank == DOWN < baseline.get(service.name, SERVING) and not service.is_excused
        if is_worse and own is not None and (group["state"], own["state"]) == ("online", "failed"):
            failed.setdefault(service.group, service.problem)
    return failed


def has_starting_application(group: GroupStatus) -> bool:
    """Return whether an application that has not failed is starting, or awaits its first health check."""
    applications = group.get("applications", {}).values()
    return any(own["state"] == "interrupted" or own["code"] == codes.CHECK_PENDING for own in applications)


def _find_blockers(status: ClusterStatus, baseline: Mapping[str, int]) -> list[str]:
    blockers = [] if status["leader"] else [msg("there is no leader")]
    for name, node in status["nodes"].items():
        links = node.get("links", {}).values()
        if node["state"] != "up" or node.get("detached") or (links and "up" not in links):
            blockers.append(msg("{name} is not up", name=name))
    explained = set()  # the groups whose own state says why their applications do not serve
    for service in _list_services(status):
        state = status["groups"][service.group]["state"]
        is_worse = service.rank < baseline.get(service.name, SERVING) and not service.is_excused
        if (is_worse or state not in ("online", "offline")) and service.group not in explained:
            blockers.append(service.problem)
            explained.add(service.name)
    # A daemon keeps a driver that it has loaded only until the upgrade restarts it.
    for problem in status.get("problems", ()):
        if (problem["code"], problem["subject"]["name"]) == ("check-warning", "optional-parts"):
            blockers.append(problem["message"])
    return blockers


def _list_services(status: ClusterStatus) -> Iterator[_Service]:
    """Yield each group, and then its applications. Those that are not critical do not count for the group."""
    for name, group in status["groups"].items():
        applications = group.get("applications", {})
        service = group.get("critical_service", group.get("service")) if applications else group.get("service")
        state, why = (service["label"], service["reason"]) if service else (group["state"], group["why"])
        problem = msg("group {name} is {state} ({why})", name=name, state=describe_group_state(state), why=why)
        is_excused = bool(applications and service and service["code"] == codes.PART_SUSPENDED)
        yield _Service(name, name, _rank_group(group, service), problem, is_excused)
        for application, own in applications.items():
            label = f"{name}.{application}"
            state = describe_group_state(own["label"])
            problem = msg("{name} is {state} ({why})", name=label, state=state, why=own["reason"])
            rank = _rank(own, own.get("only_reports", False)) if group["state"] == "online" else DOWN
            is_stopped = own["state"] == "stopped" and group["state"] == "online"
            yield _Service(name, label, rank, problem, is_stopped or own["code"] == codes.PART_SUSPENDED)


def _rank_group(group: GroupStatus, service: ServiceStatus | None) -> int:
    if group["state"] != "online":
        return DOWN
    if group.get("serving") if service is None else service["state"] == "stopped":  # all that should run does
        return SERVING
    if service is None:
        return DOWN if group["cause"]["code"] == codes.UNHEALTHY else UNVERIFIED
    return _rank(service, "critical_service" in group and group["critical_service"]["state"] == "serving")


def _rank(service: ServiceStatus, only_reports: bool) -> int:
    if service["state"] in ("failed", "interrupted", "stopped"):
        return REPORTED if only_reports else DOWN
    return SERVING if service["state"] == "serving" else UNVERIFIED
