"""Translates Sundog's status into CLUSTERPRO's states. Pure.

Scripts search for the words Online and Normal, so a state without current evidence is always Unknown.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from sundog.clusterpro.commands.names import Named

Status = Mapping[str, Any]

ONLINE = "Online"
OFFLINE = "Offline"
NORMAL = "Normal"
CAUTION = "Caution"
ERROR = "Error"
UNKNOWN = "Unknown"
SUSPEND = "Suspend"
NOT_USED = "Not Used"
STARTING = "Online Pending"
STOPPING = "Offline Pending"

_GROUP_STATES = {"offline": OFFLINE, "starting": STARTING, "online": ONLINE, "stopping": STOPPING, "stop-failed": ERROR}
_SERVICE_STATES = {"failed": ERROR, "interrupted": STARTING}
_CHECK_STATES = {"good": NORMAL, "bad": ERROR, "off": OFFLINE}
_WORST_FIRST = (ERROR, UNKNOWN, CAUTION, SUSPEND, NORMAL, OFFLINE)


class ClusterStates:
    """The states as one node knows them. `peers` has the status of the other nodes that have replied."""

    def __init__(self, status: Status, peers: Mapping[str, Status] = {}, links: Sequence[Status] = ()) -> None:
        self.status = status
        self.node: str = status["node"]
        self._statuses = {**peers, self.node: status}
        self._links = links
        self._has_quorum = bool(status["leader"])
        scopes = [entry["scope"] for entry in status["maintenance"] if "factor" not in entry]
        self._maintenance = {(scope["node"], scope["group"], scope["name"]) for scope in scopes}

    def is_drained(self, node: str) -> bool:
        return (node, "", "") in self._maintenance

    def is_frozen(self, check: str) -> bool:
        group, _, name = check.rpartition(".")
        return ("", group, name) in self._maintenance

    @property
    def is_suspended(self) -> bool:
        return ("", "", "") in self._maintenance

    def groups_on(self, node: str) -> list[str]:
        return [name for name, group in self.status["groups"].items() if group["owner"] == node and is_active(group)]

    def server(self, node: str) -> str:
        entry = self.status["nodes"].get(node, {})
        if entry.get("detached"):
            return SUSPEND
        if entry.get("state") != "up":
            # A silent node may still run its groups until the leader has removed it.
            return OFFLINE if entry.get("state") == "out" and self._has_quorum else UNKNOWN
        if not self._has_quorum:
            return CAUTION
        if self.is_drained(node):
            return STOPPING if self.groups_on(node) else OFFLINE
        return SUSPEND if self.is_suspended else ONLINE

    def service(self, name: str) -> str:
        """Return the state that clpstat shows. As in CLUSTERPRO, a group is Online before its first checks."""
        group = self.status["groups"].get(name, {})
        state = group.get("service", {}).get("state")
        if state == "unknown":
            return UNKNOWN
        if state in _SERVICE_STATES and group["state"] == "online":
            return _SERVICE_STATES[state]
        return self.group(name)

    def group(self, name: str) -> str:
        """Return how far the group has started or stopped. That decides which commands it accepts."""
        group = self.status["groups"].get(name)
        if group is None or not self._has_quorum:
            return UNKNOWN
        if is_active(group) and self.status["nodes"].get(group["owner"], {}).get("state") != "up":
            return UNKNOWN
        resources = set(group["resources"].values())
        if group["state"] == "online" and resources == {"unknown"}:
            return UNKNOWN
        if group["state"] == "online" and not resources.isdisjoint(("maintenance", "unproven")):
            return ERROR
        return _GROUP_STATES.get(group["state"], UNKNOWN)

    def owner(self, name: str) -> str | None:
        """Return the node on which the group is known to be active."""
        return None if self.group(name) in (OFFLINE, UNKNOWN) else str(self.status["groups"][name]["owner"])

    def resource(self, group: str, name: str) -> str:
        overall = self.group(group)
        if overall in (OFFLINE, UNKNOWN):
            return overall
        entry = self._owners_entry(group) or self.status["groups"][group]
        state = entry["resources"].get(name, "unknown")
        is_stopping = entry["state"] in ("stopping", "stop-failed")
        if state == "unproven":
            return "Offline Failure"
        if state.startswith("maintenance"):
            return "Offline Failure" if is_stopping else "Online Failure"
        states = {"online": ONLINE, "disabled": OFFLINE, "offline": OFFLINE, "offline*": STARTING, "online*": STOPPING}
        return states.get(state, UNKNOWN)

    def is_failing(self, group: str, name: str) -> bool:
        """Return whether the resource's own health check has failed."""
        return bool(self._owners_entry(group).get("watch", {}).get(name, {}).get("state") == "bad")

    def monitor(self, monitor: Named, nodes: Iterable[str]) -> str:
        """Return the worst state of a monitor on these nodes."""
        return _worst(self.monitor_on(monitor, node) for node in nodes)

    def monitor_on(self, monitor: Named, node: str) -> str:
        if monitor["targets"]:
            return _worst(self._check_on(check, node) for check in monitor["targets"])
        if monitor["type"] != "userw":
            return NOT_USED
        host = self._statuses.get(node, {}).get("host")
        if not host or not host.get("failfast"):
            return self._without_report(node)
        return NORMAL if all(state == "well" for key, state in host.items() if key != "failfast") else CAUTION

    def heartbeat(self, heartbeat: Named, node: str) -> str:
        if self.server(node) == UNKNOWN or self.status["nodes"][node]["state"] != "up":
            return self._without_report(node)
        if heartbeat["type"] == "pingnp":
            if node not in self._statuses:
                return UNKNOWN
            return {True: NORMAL, False: ERROR, None: NOT_USED}[self._statuses[node]["arbiter"].get("reached")]
        marks = {peer: self.link_mark(heartbeat, peer, node) for peer in self.status["nodes"] if peer != node}
        found = set(marks.values()) - {"-"}
        if not found or "u" in found:
            return UNKNOWN if found else NOT_USED
        if found == {"o"}:
            return NORMAL
        is_peer_up = any(mark == "x" and self.status["nodes"][peer]["state"] == "up" for peer, mark in marks.items())
        return ERROR if found == {"x"} and is_peer_up else CAUTION

    def link_mark(self, heartbeat: Named, sender: str, receiver: str) -> str:
        """Return whether the heartbeats arrive: o, x, u for unknown, or - if the link does not join these nodes."""
        names = {form for link in heartbeat["targets"] for form in (link, f"disk:{link}")}
        for row in self._links:
            if (row["from"], row["to"]) == (sender, receiver) and row["link"] in names:
                return {"up": "o", "unknown": "u"}.get(row["state"], "x")
        return "-"

    def _check_on(self, check: str, node: str) -> str:
        group, _, name = check.rpartition(".")
        if group and self.group(group) == UNKNOWN:
            return UNKNOWN
        if group and self.owner(group) != node:
            return OFFLINE
        if node not in self._statuses:
            return self._without_report(node)
        if self.is_frozen(check) or self._maintenance & {("", "", ""), ("", group, "")}:
            return SUSPEND
        entry = self._statuses[node]["groups"].get(group, {}) if group else self._statuses[node]
        row = entry.get("monitors", {}).get(name) or entry.get("watch", {}).get(name, {"state": "off"})
        state = ERROR if row.get("unavailable") else _CHECK_STATES.get(row["state"], UNKNOWN)
        return CAUTION if state == NORMAL and row.get("warning") else state

    def _without_report(self, node: str) -> str:
        return OFFLINE if self.server(node) == OFFLINE and self.status["nodes"][node]["state"] != "up" else UNKNOWN

    def _owners_entry(self, group: str) -> Status:
        entry: Status = self._statuses.get(self.owner(group) or "", {}).get("groups", {}).get(group, {})
        return entry


def is_active(group: Status) -> bool:
    return bool(group["state"] != "offline")


def _worst(states: Iterable[str]) -> str:
    found = set(states)
    return next((state for state in _WORST_FIRST if state in found), NOT_USED)
