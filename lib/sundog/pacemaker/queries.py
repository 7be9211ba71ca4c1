"""The operations that explain groups, resources and drains of a Pacemaker cluster. They change nothing."""

import asyncio
from collections.abc import Iterator

from sundog.control.replies.groups import CandidateNode, GroupExplanation, ResourceRow
from sundog.control.replies.nodes import DrainedGroup, SwitchOffHazard
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.health.problem import join_names
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.pacemaker import group_states
from sundog.pacemaker.agent import PacemakerAgent
from sundog.pacemaker.changes import check_node, find_group
from sundog.pacemaker.forecast import Forecast, Scenario
from sundog.pacemaker.group_states import describe_failure, find_objection
from sundog.pacemaker.model import TopResource
from sundog.pacemaker.notes import maintenance_key
from sundog.pacemaker.reader import Reading
from sundog.pacemaker.status import build_group, explain_no_leader

_HEALTH_BY_STATE = {"online": "good", "failed": "bad"}


class ClusterQueries:
    """Every method returns the reply to its operation, and raises SundogError."""

    def __init__(self, agent: PacemakerAgent) -> None:
        self._agent = agent
        self._view = agent.view
        self._command_lock = asyncio.Lock()  # Readers may not start any number of commands.
        self._forecast: tuple[Reading, Forecast] | None = None

    def _last_reading(self) -> Reading:
        if self._view.reading is None:
            error = self._view.error
            assert error is not None
            raise SundogError(error.what, error.remedy, error.said, code=error.code)
        return self._view.reading

    async def explain(self, group: str) -> Answer:
        reading = self._last_reading()
        resource = find_group(reading, group)
        status = build_group(self._view, reading, group)
        waits = explain_no_leader(self._view)
        explanation: GroupExplanation = {
            "group": group,
            "state": status["state"],
            "owner": status["owner"],
            "why": status["why"],
            "cause": status["cause"],
            "since_s": status["since_s"],
            "since": status["since"],
            "earlier": status["earlier"],
            "why_since": status["why_since"],
            "why_earlier": status["why_earlier"],
            "waits_for_groups": [],
            "strays": [],
            "seen_by": None if waits else reading.report.dc,
            "waits": waits,
            "candidates": [{"node": node, "verdict": waits} for node in reading.report.nodes]
            if waits
            else await self._judge_nodes(reading, resource),
        }
        return {"ok": True, "explain": explanation}

    async def _judge_nodes(self, reading: Reading, resource: TopResource) -> list[CandidateNode]:
        state = self._view.groups[resource.id]
        chosen = list(state.active_on)
        is_unplaced = False
        if state.condition == group_states.DOWN:
            forecast = await self._plan_transition(reading)
            chosen = [node for primitive in resource.primitives for node in forecast.nodes_of({primitive.id})]
            is_unplaced = not chosen
        otherwise = group_states.KEPT_AWAY if is_unplaced else "fits"
        return [
            {
                "node": name,
                "verdict": "chosen" if name in chosen else find_objection(resource, name, reading.report) or otherwise,
            }
            for name, node in reading.report.nodes.items()
            if node.kind != "guest" or name in chosen
        ]

    async def _plan_transition(self, reading: Reading) -> Forecast:
        async with self._command_lock:
            if self._forecast is None or self._forecast[0] is not reading:
                forecast = await in_thread(self._agent.loop, lambda: Scenario(reading).forecast(self._agent.tools))
                self._forecast = reading, forecast
            return self._forecast[1]

    def assess_standbys(self) -> dict[str, Answer]:
        """Return the other nodes of each group, by whether an objection to them is known."""
        if explain_no_leader(self._view):
            return {}
        report = self._last_reading().report
        standbys: dict[str, Answer] = {}
        for name, group in self._view.groups.items():
            others = [
                node for node, node_state in report.nodes.items() if node != group.owner and node_state.kind != "guest"
            ]
            reasons = {node: find_objection(report.resources[name], node, report) for node in others}
            standbys[name] = {
                "ready": [node for node in others if not reasons[node]],
                "not_ready": {node: reason for node, reason in reasons.items() if reason},
            }
        return standbys

    def list_resources(self, group: str) -> Answer:
        reading = self._last_reading()
        resources = [find_group(reading, group)] if group else reading.report.resources.values()
        rows = [row for resource in resources for row in self._list_rows(reading, resource)]
        return {"ok": True, "resources": rows, "unreached": {}}

    def _list_rows(self, reading: Reading, resource: TopResource) -> Iterator[ResourceRow]:
        status = build_group(self._view, reading, resource.id)
        agents = {primitive.id: primitive.agent for primitive in resource.primitives}
        failures = {failure.resource: describe_failure(failure) for failure in reading.report.failures_of(resource)}
        earlier: list[str] = []
        for name, state in status["resources"].items():
            yield {
                "group": resource.id,
                "resource": name,
                "type": agents[name],
                "settings": {},  # Parameters may hold passwords.
                "needs": earlier[-1:] if resource.kind != "bundle" else [],
                "node": status["owner"],
                "state": state,
                "health": _HEALTH_BY_STATE.get(state) if resource.is_managed else None,
                "said": failures.get(name, "") if state != "online" else "",
                "suspended": not resource.is_managed,
            }
            earlier.append(name)

    async def describe_drain(self, node: str) -> Answer:
        reading = self._last_reading()
        check_node(reading, node)
        groups: list[DrainedGroup] = [
            self._describe_remaining(reading, name)
            for name, state in self._view.groups.items()
            if node in state.active_on
        ]
        groups.sort(key=lambda row: row["step"] != "blocked")
        hazards = [*self._find_hazards(node, [row["group"] for row in groups])]
        if reading.report.nodes[node].kind == "member" and reading.report.nodes[node].is_up and not self._view.error:
            hazards += await self._check_vote(node, reading.report.nodes[node].id)
        return {"ok": True, "groups": groups, "safe_to_switch_off": not hazards, "hazards": hazards}

    def _describe_remaining(self, reading: Reading, name: str) -> DrainedGroup:
        state = self._view.groups[name]
        if state.condition in (group_states.STOP_FAILED, group_states.BLOCKED):
            return {"group": name, "step": "blocked", "to": None, "code": "stop-failed", "reason": state.why}
        if not reading.report.resources[name].is_managed:
            return {"group": name, "step": "blocked", "to": None, "code": "suspended", "reason": msg("it is suspended")}
        step = "moving" if state.condition == group_states.CHANGING else "waiting"
        return {"group": name, "step": step, "to": None, "code": "", "reason": ""}

    def _find_hazards(self, node: str, remaining: list[str]) -> Iterator[SwitchOffHazard]:
        doubt = explain_no_leader(self._view)
        if doubt:
            yield {"code": "cut-off", "message": doubt, "remedy": msg("see 'sundog health'")}
        active = self._view.maintenance.get(maintenance_key(node=node))
        if active is None or active.done != "drained":
            yield {
                "code": "not-drained",
                "message": msg("{node} is not drained", node=node),
                "remedy": msg("run 'sundog node drain {node}'", node=node),
            }
        if remaining:
            message = msg("{node} still runs {groups}", node=node, groups=join_names(remaining))
            yield {"code": "groups-left", "message": message, "remedy": msg("see 'sundog status'")}
        orphans = [orphan.id for orphan in self._last_reading().report.orphans if node in orphan.nodes]
        if orphans:
            message = msg("{node} still runs {groups}", node=node, groups=join_names(orphans))
            yield {"code": "stray", "message": message, "remedy": msg("see 'sundog health'")}

    async def _check_vote(self, node: str, node_id: str) -> list[SwitchOffHazard]:
        try:
            async with self._command_lock:
                if await in_thread(self._agent.loop, lambda: self._agent.tools.has_quorum_without(node_id)):
                    return []
            message = msg("the other nodes would lose quorum without {node}", node=node)
        except SundogError as error:
            message = msg("the votes are unknown: {what}", what=error.what)
        return [{"code": "vote-needed", "message": message, "remedy": msg("see 'corosync-quorumtool -s'")}]
