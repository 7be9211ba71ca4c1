"""Decides whether the absence of a problem from the status proves its end, for problems that a periodic check finds.

Such a problem is also absent while nothing looks for it: its node is down or has just started, or its group is offline
or has just moved. Times are on the steady clock.
"""

import math
from collections.abc import Mapping
from typing import Any

from sundog.health.problem_codes import list_disk_failures

Problem = Mapping[str, Any]

#: The owner of a group finds these, so they move with the group.
_FOUND_BY_OWNER = frozenset(("next-start-at-risk", "check-failed", "check-unknown", "pool-filling"))
#: Other nodes than the problem's own may be the ones that have found these.
_FOUND_BY_ANY_NODE = frozenset(
    ("link-lost", "link-loses-data", "disk-link-slow", "path-indirect", "fence-device-failed", "no-standby")
)
_FOUND_BY_CHECKS = _FOUND_BY_OWNER.union(
    _FOUND_BY_ANY_NODE,
    ("host-unhealthy", "host-monitor-failed", "network-lost", "network-impaired", "ping-target-lost"),
    ("standby-not-ready", "standby-pool-degraded", "pool-data-errors", "vote-unreachable"),
    ("replica-failing", "replica-foreign-data", "replica-property-skipped", "zone-edited"),
)
#: With one of these, a node runs no health checks or reads no replica.
_BLINDING = ("report-missing", "monitord-down", "monitord-hung", "replicad-down")
#: A node that has started, or a group that has come online, has had its periodic checks after this long.
FIRST_CHECKS_S = 45.0
#: A node needs longer to find these, because it measures for some time.
_MEASURED_FOR_S = {"disk-link-slow": 180.0}


def is_found_by_owner(problem: Problem) -> bool:
    return problem["code"] in _FOUND_BY_OWNER and bool(problem.get("group"))


def add_reporters(problem: Problem, nodes: list[str]) -> Problem:
    """Record the nodes that are up, if any of them may have found the problem."""
    return {**problem, "reporters": nodes} if problem["code"] in _FOUND_BY_ANY_NODE else problem


class ProblemEvidence:
    def __init__(self) -> None:
        self._status: Mapping[str, Any] = {}
        self._followed_at = -math.inf
        #: By "node" or "group" and name: what a restart or a move changes, and since when it is unchanged and checked.
        self._checked_since: dict[tuple[str, str], tuple[object, float]] = {}

    def follow(self, status: Mapping[str, Any], now: float) -> None:
        self._status = status
        blind = {problem["node"] for problem in status["problems"] if problem["code"] in _BLINDING}
        has_paused = now >= self._followed_at + FIRST_CHECKS_S  # so it may have missed a reboot or a move
        earlier = {} if has_paused else self._checked_since
        self._followed_at = now
        self._checked_since = {}

        def note(key: tuple[str, str], identity: object, can_check: bool) -> None:
            last_identity, since = earlier.get(key, (identity, now))
            self._checked_since[key] = identity, since if can_check and identity == last_identity else now

        for name, node in status["nodes"].items():
            note(("node", name), node.get("run"), node["state"] == "up" and name not in blind)
        for name, group in status.get("groups", {}).items():
            identity = group.get("owner"), sorted(group.get("stopped_resources", ()))
            note(("group", name), identity, group.get("state", "online") == "online")

    def find_node(self, problem: Problem) -> Any:
        """Return the node that would report the problem now, or None."""
        if is_found_by_owner(problem):
            return self._status.get("groups", {}).get(problem["group"], {}).get("owner") or problem.get("node")
        return problem.get("node")

    def _has_disk_failed(self, disk: str) -> bool:
        failures = list_disk_failures(disk)
        return any(
            (problem["code"], problem["subject"]["name"]) in failures for problem in self._status.get("problems", ())
        )

    def has_looked_for(self, problem: Problem, now: float) -> bool:
        """Return whether the checks that would find the problem have run. A removed node or group needs none."""
        if problem["code"] not in _FOUND_BY_CHECKS:
            return True
        node = self.find_node(problem)
        unchecked = self._status.get("reports", {}).get(node, {}).get("unchecked_groups", ())
        if problem["code"] == "next-start-at-risk" and problem.get("group") in unchecked:
            return False
        stopped = self._status.get("groups", {}).get(problem.get("group"), {}).get("stopped_resources", ())
        if is_found_by_owner(problem) and problem["subject"]["name"].partition(".")[2] in stopped:
            return False
        if problem["code"] == "disk-link-slow" and self._has_disk_failed(problem["subject"]["name"]):
            return False
        keys = [("node", name) for name in (node, *problem.get("reporters", ()))]
        if problem.get("group"):
            keys.append(("group", problem["group"]))
        needed_s = _MEASURED_FOR_S.get(problem["code"], FIRST_CHECKS_S)
        return all(now >= self._checked_since[key][1] + needed_s for key in keys if key in self._checked_since)
