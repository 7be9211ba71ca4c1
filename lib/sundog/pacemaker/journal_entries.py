"""Writes the changes between two states of the cluster to the journal."""

from collections.abc import Mapping, Sequence

from sundog.health.problem import Key, Problem
from sundog.health.problem_codes import CRITICAL
from sundog.journal.writer import JournalWriter
from sundog.messages import join, msg
from sundog.pacemaker.cluster_view import ClusterView
from sundog.pacemaker.model import PROMOTED
from sundog.pacemaker.status import explain_no_leader

#: The entries about groups already say this.
_NOT_LOGGED = ("group-in-transition",)
_PLACES = {
    "online": msg("group {group} is online on {nodes}"),
    "offline": msg("group {group} is offline on {nodes}"),
    "starting": msg("group {group} is starting on {nodes}"),
    "stopping": msg("group {group} is stopping on {nodes}"),
    "stop-failed": msg("group {group} is stop-failed on {nodes}"),
}


class ChangeRecorder:
    """Remembers what the journal last said. Without a DC and quorum, it concludes nothing from an absence."""

    def __init__(self, journal: JournalWriter) -> None:
        self._journal = journal
        self._dc: str | None = None
        self._groups: Mapping[str, tuple[str, Mapping[str, str]]] = {}
        self._problems: dict[Key, Problem] = {}

    def record(self, view: ClusterView, problems: Sequence[Problem]) -> None:
        present = {problem.key: problem for problem in problems if problem.code not in _NOT_LOGGED}
        for key, problem in present.items():
            if problem != self._problems.get(key):
                self._record_problem(problem)
        if view.reading is None or explain_no_leader(view):
            self._problems.update(present)
            return
        self._record_places(view, view.reading.report.dc)
        for key, problem in self._problems.items():
            if key not in present:
                text = msg("resolved: {message}", message=problem.message)
                group = problem.group or ""
                fields = {"problem": problem.code}
                self._journal.add("PCMK-RESOLVED", "notice", text, group, problem.node or "", fields=fields)
        self._problems = present

    def _record_problem(self, problem: Problem) -> None:
        text = msg("{message}; {remedy}", message=problem.message, remedy=problem.remedy)
        group = problem.group or ""
        node = problem.node or ""
        fields = {"problem": problem.code}
        if problem.severity == CRITICAL:
            self._journal.add("PCMK-CRITICAL", "error", text, group, node, fields=fields)
        else:
            self._journal.add("PCMK-PROBLEM", "warning", text, group, node, fields=fields)

    def _record_places(self, view: ClusterView, dc: str | None) -> None:
        if dc != self._dc:
            self._journal.add("PCMK-DC", "notice", msg("{node} is the DC, and has quorum", node=dc), node=dc or "")
            self._dc = dc
        groups = {name: (group.state, group.active_on) for name, group in view.groups.items()}
        for name, (state, active_on) in groups.items():
            if groups[name] != self._groups.get(name):
                text = _describe_place(name, state, active_on)
                fields = {"state": state, "active_on": active_on}
                self._journal.add("PCMK-GROUP", "notice", text, name, view.groups[name].owner or "", fields=fields)
        self._groups = groups


def _describe_place(group: str, state: str, active_on: Mapping[str, str]) -> str:
    if not active_on:
        return msg("group {group} is offline", group=group)
    nodes = [msg("{node} (promoted)", node=node) if role == PROMOTED else node for node, role in active_on.items()]
    return _PLACES[state].format(group=group, nodes=join(", ", nodes))
