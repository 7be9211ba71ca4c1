"""The agent's control socket: the coordinator's server, with the operations of a Pacemaker cluster."""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from sundog import platforms
from sundog.control.operation_table import OPERATIONS
from sundog.daemon._clients.authorisation import ClusterFacts
from sundog.daemon.control_server import BaseControlServer
from sundog.daemon.host_rights import change_account
from sundog.daemon.operations import (
    Answer,
    Handler,
    SharedCall,
    SharedHandler,
    alert_list_and_test,
    availability,
    history,
    one_line,
    operator_actions,
    status,
    user_rights,
)
from sundog.daemon.request_labels import describe_request
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.pacemaker.agent import PacemakerAgent
from sundog.pacemaker.changes import ClusterChanger
from sundog.pacemaker.cib import LinkedGroups
from sundog.pacemaker.notes import MaintenanceNote, describe_subject, maintenance_key
from sundog.pacemaker.offers import check_offered
from sundog.pacemaker.queries import ClusterQueries

_ALERT_TEST_TIMEOUT_S = 120.0

#: The operations that the agent answers as a coordinator does.
_SHARED_HANDLERS: dict[str, SharedHandler] = {
    "status": status.get_status,
    "watch": status.watch_status,
    "log": status.stream_journal,
    "journal": history.read_journal,
    "incidents": history.read_incidents,
    "outages": history.sum_outages,
    "note": operator_actions.write_note,
    "rights": user_rights.get_rights,
    "alerts": alert_list_and_test.list_alerts,
    "alert-report": alert_list_and_test.receive_report,
    "alert-receipts": alert_list_and_test.get_receipts,
}


class _GroupRules(NamedTuple):
    """A group, as control/rights.py reads it."""

    rules: LinkedGroups
    pool_users: tuple[str, ...] = ()
    pool_group: str = ""
    resources: tuple[()] = ()


class AgentServer(BaseControlServer):
    """Serves the operations in `OFFERED`, and refuses the others with a reason."""

    def __init__(self, path: str, agent: PacemakerAgent, changer: ClusterChanger) -> None:
        self._agent = agent
        self._changer = changer
        self._rights_lock = asyncio.Lock()  # usermod replaces the whole list of a user
        self._queries = ClusterQueries(agent)
        handlers: dict[str, SharedHandler] = {
            **_SHARED_HANDLERS,
            "allow": self._change_rights,
            "explain": self._explain,
            "availability": self._report_availability,
            "resources": self._list_resources,
            "drain-status": self._describe_drain,
            "request": self._submit_request,
            "maintain": self._change_maintenance,
            "alert-test": self._send_test_alerts,
        }
        super().__init__(agent.loop, path, agent, agent.journal, {name: _guard(name, handlers) for name in OPERATIONS})

    def group_names(self) -> Collection[str]:
        return self._agent.view.groups.keys()

    def zones_by_group(self) -> dict[str, list[str]]:
        return {name: [] for name in self._agent.view.groups}

    def _read_facts(self) -> ClusterFacts:
        def list_authors(subject: str) -> list[str]:
            key = maintenance_key(subject)
            note = self._agent.notes.maintenance.get(key)
            author = note.by if note else msg("a user of Pacemaker")
            return [author] if key in view.maintenance else []

        view = self._agent.view
        links = view.reading.cib.find_links() if view.reading else {}
        groups = {name: _GroupRules(linked) for name, linked in links.items()}
        return ClusterFacts(groups, list_authors, lambda group, name: None, lambda group: set())

    async def _change_rights(
        self,
        call: SharedCall,
        user: str,
        groups: list[str],
        rights: list[str],
        remove: bool,
        here: bool,
        by: str,
        zones: Sequence[str],
    ) -> Answer:
        """The agent knows no other node, so a change concerns only this host."""
        named = user_rights.accept_request(call, user, groups, rights, zones, remove, by)
        change = partial(change_account, platforms.current().accounts, user, named, remove)
        async with self._rights_lock:
            reply = await user_rights.change_local_rights(call, user, lambda: in_thread(self.loop, change))
        return {**reply, "zones": list(zones)}

    async def _explain(self, call: SharedCall, group: str) -> Answer:
        return await self._queries.explain(group)

    async def _report_availability(self, call: SharedCall, days: int, removed: list[str]) -> Answer:
        standbys = self._queries.assess_standbys()
        return await availability.read_figures(call, list(self._agent.view.groups), standbys, days, removed)

    async def _list_resources(self, call: SharedCall, group: str) -> Answer:
        return self._queries.list_resources(group)

    async def _describe_drain(self, call: SharedCall, node: str) -> Answer:
        return await self._queries.describe_drain(node)

    async def _submit_request(
        self, call: SharedCall, request: str, group: str, node: str, by: str, accept_outage: bool = False
    ) -> Answer:
        """The agent foresees no outage, so `accept_outage` has nothing to override."""
        call.log_request(by, describe_request(request, group, node), group)
        changer = self._changer
        if request == "offline":
            return await self._change(lambda: changer.stop(group), group)
        action = {"online": changer.start, "move": changer.move, "clear": changer.clear}[request]
        return await self._change(lambda: action(group, node), group)

    async def _change_maintenance(
        self,
        call: SharedCall,
        request: str,
        group: str,
        node: str,
        reason: str,
        by: str,
        for_s: int,
        fail_over: bool,
        caller: str,
        which: str,
        accept_outage: bool = False,
    ) -> Answer:
        """Pacemaker has one attribute for the maintenance of a subject, so `caller` and `which` have no effect."""
        verb = "drain" if node and request == "suspend" else request
        subject = group if group and not node else describe_subject(node=node)
        call.log_request(by, describe_request(verb, subject), group)
        if request == "resume":
            return await self._change(lambda: self._changer.resume(group, node), group)
        now = int(time.time())
        note = MaintenanceNote(one_line(reason), one_line(by) or msg("a program"), now, now + for_s if for_s else 0)
        return await self._change(lambda: self._changer.suspend(group, node, note), group)

    async def _change(self, change: Callable[[], Awaitable[str]], group: str) -> Answer:
        async with self._changer.lock:
            try:
                return {"ok": True, "text": await change()}
            except SundogError as error:
                text = msg("the request has failed: {error}", error=error)
                self._agent.log("PCMK-REFUSED", "warning", text, one_line(group), fields={"error": error.code})
                raise

    async def _send_test_alerts(self, call: SharedCall, alert: str, by: str) -> Answer:
        call.log_request(by, msg("test alert {alert}", alert=alert) if alert else msg("test all alerts"))
        results = await self._agent.child_runner.call(
            "sundog.pacemaker.alertd_main:send_tests",
            _ALERT_TEST_TIMEOUT_S,
            file=self._agent.settings.path,
            wanted=alert,
            folder=os.path.dirname(self.journal.path),
            control=self.path,
        )
        return {"ok": True, **results}


def _guard(name: str, handlers: Mapping[str, SharedHandler]) -> Handler:
    async def handle_if_offered(call: SharedCall, **fields: Any) -> Answer | None:
        check_offered(name, fields)
        return await handlers[name](call, **fields)

    return handle_if_offered
