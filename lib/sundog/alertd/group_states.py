"""Compares messages with the service states in the status, so that none announces a recovery too early. Pure."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sundog import alert
from sundog.alert import Message
from sundog.alert.parts.sanitize import sanitized
from sundog.health._application_sentence import DOWN, describe_applications
from sundog.incident import render
from sundog.incident.model import OFF, SERVES, STARTING, Incident
from sundog.incident.outcome_sentences import join_names

Service = Mapping[str, Any]

_SETTLED = ("serving", "stopped")
_DOWN = ("interrupted", "failed")
#: The text of a message must still fit a screen.
_MAX_STATES = 2
_UNANSWERED: Service = {"state": "unknown", "reason": "the coordinator does not answer"}


class GroupStates:
    """The `service` of each group. `status` is None if the coordinator does not answer: all `groups` are unknown."""

    def __init__(self, status: Mapping[str, Any] | None, groups: Sequence[str] = ()) -> None:
        if status is None:
            services = dict.fromkeys(groups, _UNANSWERED)
        else:
            services = {name: row["service"] for name, row in status.get("groups", {}).items() if "service" in row}
        self._unserved = {name: service for name, service in services.items() if service["state"] not in _SETTLED}
        self._serving = {name for name, service in services.items() if service["state"] == "serving"}
        self._applications: dict[str, Mapping[str, Service]] = {
            name: status["groups"][name].get("applications", {}) if status else {} for name in self._unserved
        }
        problems = status.get("problems", ()) if status else ()
        self.has_leader = bool(status and status.get("leader"))
        self._relayed_nodes = {problem["node"] for problem in problems if problem["code"] == "all-links-lost"}
        self._down_nodes = {problem["node"] for problem in problems if problem["code"] == "node-down"}

    def select_unserved(self, groups: Sequence[str], applications: Collection[str] = ()) -> list[str]:
        """Return those of the groups that should serve, and are not known to.

        `applications` are those that matter, as GROUP.NAME. A group is omitted if only its other applications fail.
        """
        return [name for name in groups if name in self._unserved and self._list_unserved_parts(name, applications)]

    def _list_unserved_parts(self, group: str, applications: Collection[str]) -> dict[str, Service]:
        """Return the group's unserved applications among those that matter, or else the group itself."""
        states = {f"{group}.{name}": state for name, state in self._applications[group].items()}
        unserved = {name: state for name, state in states.items() if state["state"] not in _SETTLED}
        if not unserved or states.keys().isdisjoint(applications):
            return {group: self._unserved[group]}
        return {name: state for name, state in unserved.items() if name in applications}

    def are_back(self, groups: Sequence[str], nodes: Sequence[str]) -> bool:
        """Return whether each of the groups serves or is stopped, and none of the nodes is down."""
        return not self.select_unserved(groups) and self._down_nodes.isdisjoint(nodes)

    def list_last_owners(self) -> dict[str, str]:
        """Return the last known node of each group whose state is unknown, unless it was stopped."""
        known = {name: service.get("last_known") or {} for name, service in self._unserved.items()}
        return {name: last["node"] for name, last in known.items() if last.get("node") and last["state"] != "stopped"}

    def presume_recoveries(self, incident: Incident) -> Incident:
        """Count as serving each group that has come online on a node which is heard only through a quorum device.

        Such a node has lost all its heartbeat links, so its reports on the group's health do not reach this node.
        """
        on_relayed_nodes = {name for name, node in self.list_last_owners().items() if node in self._relayed_nodes}
        return incident._replace(
            groups=tuple(
                outcome._replace(state=SERVES)
                if outcome.group in on_relayed_nodes and outcome.code == "GROUP-ONLINE"
                else outcome
                for outcome in incident.groups
            )
        )

    def mark_verifying(self, incident: Incident) -> Incident:
        """Count as starting each group that has come online, and whose health checks still have time to pass."""
        applications = name_applications(incident.applications)
        verifying = {
            name
            for name in self.select_unserved([outcome.group for outcome in incident.groups], applications)
            if all(part.get("label") == "verifying" for part in self._list_unserved_parts(name, applications).values())
        }
        return incident._replace(
            groups=tuple(
                outcome._replace(state=STARTING) if outcome.group in verifying and outcome.state == SERVES else outcome
                for outcome in incident.groups
            )
        )

    def is_premature(self, message: Message) -> bool:
        """Return whether the message announces a recovery that the status does not confirm."""
        return bool(self.list_awaited(message))

    def list_awaited(self, message: Message) -> list[str]:
        """Return the groups that must serve before the message is true."""
        return self.select_unserved(list_recovered_groups(message), _list_applications(message))

    def keep_open(self, message: Message) -> Message:
        """Turn a premature message into one that reports the outage and the present state, and resolves nothing."""
        groups = self.select_unserved(message.groups, _list_applications(message))
        kinds = set(message.kinds) - {render.WELL}
        if any(self._unserved[name]["state"] in _DOWN for name in groups):
            return self._add_unserved(message, groups, sorted({*kinds, render.AWAY}), "error")
        return self._add_unserved(message, groups, sorted({*kinds, alert.UNKNOWN}), "warning")

    def qualify(self, message: Message) -> Message:
        """Add the present state to a message that is about to be sent.

        While any group does not serve, a message with the level "ok" about a node or a device becomes a warning. That
        warning still closes the alert about the node or device.
        """
        message = self._name_restarted_groups(message)
        groups = list(self._unserved)
        if message.level != "ok" or message.groups or not groups:
            return self._name_applications(message)
        return self._add_unserved(message, groups, message.kinds, "warning")

    def _name_restarted_groups(self, message: Message) -> Message:
        """Add to the headline the groups that the message shows as stopped, but that serve again.

        A requested stop ends an incident, so the incident does not include the start that followed.
        """
        stopped = [outcome["group"] for outcome in message.facts.get("groups", ()) if outcome.get("state") == OFF]
        returned = [name for name in stopped if name in self._serving]
        if not returned:
            return message
        headline = f"{message.headline}; serving again: {join_names(returned)}"
        return sanitized(message._replace(headline=headline, facts={**message.facts, "headline": headline}))

    def _name_applications(self, message: Message) -> Message:
        """Say which applications serve, in those groups of an incident that serve in part."""
        states = {name: self._unserved[name].get("applications", {}) for name in self.select_unserved(message.groups)}
        sentences = {name: sentence for name, state in states.items() if (sentence := describe_applications(state))}
        if message.problem or not sentences:
            return message
        headline = message.headline
        # The fault or the recovery of one application must not seem to be about a neighbour that is down.
        has_sentence = any("resource" in cause for cause in message.facts.get("problems", ()))
        is_specific = is_contained(message.facts.get("applications", ())) and (has_sentence or message.resolved)
        if len(states) == 1 and not is_specific:
            headline = "; ".join([headline, *sentences.values()])
        lines = [f"Applications of {name}: {sentence}" for name, sentence in sentences.items()]
        down = [f"{group}.{name}" for group, parts in states.items() for name, state in parts.items() if state == DOWN]
        facts = {**message.facts, "headline": headline, "unserved": down}
        return sanitized(
            message._replace(headline=headline, text="\n".join([*lines[:_MAX_STATES], "", message.text]), facts=facts)
        )

    def _add_unserved(self, message: Message, groups: list[str], kinds: Sequence[str], severity: str) -> Message:
        """Return the message with these kinds and this severity, and with the present state of unserved `groups`."""
        parts: dict[str, Service] = {}
        for group in groups:
            states = self._applications[group]
            serves_in_part = any(state["state"] == "serving" for state in states.values())
            parts.update(self._list_unserved_parts(group, {f"{group}.{name}" for name in states if serves_in_part}))
        headline = f"not confirmed to serve: {join_names(list(parts))}; {message.headline}"
        if not message.groups and all(part["state"] == "failed" for part in parts.values()):
            headline = f"{message.headline}; still down: {join_names(list(parts))}"
        lines = ["State of {}: {state}; {reason}".format(name, **part) for name, part in parts.items()][:_MAX_STATES]
        amended = message._replace(
            kinds=tuple(kinds),
            severity=severity,
            headline=headline,
            text="\n".join([*lines, "", message.text]),
            facts={
                **message.facts,
                "headline": headline,
                "kinds": list(kinds),
                "severity": severity,
                "unserved": list(parts),
            },
        )
        return sanitized(amended)


def list_recovered_groups(message: Message) -> list[str]:
    """Return the groups whose recovery or completed move the message announces."""
    is_good_news = not {render.WELL, render.MOVED}.isdisjoint(message.kinds)
    return message.groups if is_good_news and {render.AWAY, alert.UNKNOWN}.isdisjoint(message.kinds) else []


def name_applications(applications: Sequence[Mapping[str, Any]]) -> set[str]:
    """Return the `applications` of an incident as GROUP.NAME."""
    return {"{group}.{application}".format(**item) for item in applications}


def is_contained(applications: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether an incident with these `applications` is about them alone, and not about their groups."""
    return bool(applications) and not any(item["with_group"] for item in applications)


def _list_applications(message: Message) -> set[str]:
    """Return the applications that the message is about, as GROUP.NAME. A problem's subject may be one."""
    if message.problem:
        return {message.problem["subject"]["name"]}
    return name_applications(message.facts.get("applications", ()))
