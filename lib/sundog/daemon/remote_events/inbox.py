"""Carries out the events of remote clusters, once for each group, on the node that runs the group.

The owner asks all members whether the event was begun before, records it on all of them, and only then acts. An action
that a crash interrupts is reported and not repeated.
"""

import asyncio
from collections import defaultdict
from functools import partial
from typing import Protocol

from sundog import runtime
from sundog.config.model import Reaction
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry
from sundog.core.ledger.maintenance import find_suspension, suspended_parts
from sundog.daemon._readiness.standby_readiness import Readiness
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.requested_restarts import RequestedRestarts
from sundog.daemon.groups.state_machine import ACTIVE
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.daemon.remote_events.event_store import EventRecord, EventStore
from sundog.daemon.remote_events.protocol import ACTION_TIMEOUT_S, DONE, FAILED, WAITING, EventResult, RemoteEvent
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.messages import join, msg
from sundog.peer_requests import PeerClient
from sundog.system._trusted_output import quote_trusted_last_line
from sundog.system.run import CommandResult, run
from sundog.text import clean, shorten_message

BEGUN = "begun"


class InboxContext(Coordinator, Protocol):
    group_runner: GroupRunner
    is_shutting_down: bool
    readiness: Readiness
    requested_restarts: RequestedRestarts


class EventInbox:
    def __init__(self, daemon: InboxContext, peers: PeerClient, records: EventStore) -> None:
        self._daemon = daemon
        self._peers = peers
        self.records = records
        self._locks: dict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

    async def receive(self, event: RemoteEvent) -> EventResult:
        """Forward an event to the owner of each of its groups, and return the combined result. Any node can do this."""
        reaction = self._reaction(event.sender, event.name)
        if reaction is None:
            return EventResult(
                FAILED,
                msg(
                    "cluster {to} has no {event} under cluster_links.{sender}.receive",
                    to=event.to,
                    event=event.name,
                    sender=event.sender,
                ),
            )
        results = await asyncio.gather(
            *(
                self._forward(EventRecord(event.sender, event.name, event.id, group, runtime.current().time()))
                for group in reaction.groups
            )
        )
        state = next(state for state in (WAITING, FAILED, DONE) if any(result.state == state for result in results))
        return EventResult(
            state,
            shorten_message(join("; ", (result.text for result in results if result.state == state)), 1000),
            all(result.repeated for result in results),
        )

    async def _forward(self, record: EventRecord) -> EventResult:
        node = self._responsible_node(record.group)
        if node in (None, self._daemon.name):
            return await self.carry_out(record)
        try:
            return EventResult(
                *(await self._peers.ask(str(node), _step_request("carry-out", record), ACTION_TIMEOUT_S + 30))["result"]
            )
        except SundogError as error:
            return EventResult(WAITING, error.what)

    async def carry_out(self, record: EventRecord) -> EventResult:
        """Carry out an event for one group on this node, unless it was begun before."""
        async with self._locks[record.group]:
            try:
                existing = self.records.find(record) or await self._find_on_peers(record)
                if existing is not None and existing.state == BEGUN:
                    return EventResult(FAILED, msg("{text}, but interrupted; it is not repeated", text=existing.text))
                if existing is not None:
                    return EventResult(existing.state, existing.text, repeated=True)
                reaction = self._check_ready(record)
                begun = record._replace(
                    state=BEGUN, text=msg("begun for {group} on {node}", group=record.group, node=self._daemon.name)
                )
                await self.records.put(begun)
            except SundogError as error:
                return EventResult(WAITING, str(error))
            await self._replicate(begun)
            result = await self._run_action(record, reaction)
            message = msg(
                "event {event} of cluster {link}: {text}", event=record.event, link=record.link, text=result.text
            )
            if result.state == DONE:
                self._daemon.log("EVENT-DONE", "notice", message, record.group)
            else:
                self._daemon.log("EVENT-FAILED", "error", message, record.group)
            ended = record._replace(state=result.state, text=result.text)
            await self.records.put_best_effort(ended)
            await self._replicate(ended)
            return result

    def _reaction(self, link: str, event: str) -> Reaction | None:
        remote = self._daemon.cluster.cluster_links.get(link)
        return remote.receive.get(event) if remote else None

    def _entry(self, group: str) -> GroupEntry:
        return self._daemon.node.ledger.groups.get(group, GroupEntry())

    def _responsible_node(self, group: str) -> str | None:
        """Return the group's owner, or the leader if the group is offline."""
        entry = self._entry(group)
        return self._daemon.node.leader if entry.state == OFFLINE else entry.owner

    def _check_ready(self, record: EventRecord) -> Reaction:
        """Return the configured reaction to the event. Raises SundogError if this node may not act now."""
        daemon = self._daemon
        group = record.group
        entry = self._entry(group)
        snapshot = daemon.group_runner.snapshots.latest.get(group)
        reaction = self._reaction(record.link, record.event)
        if reaction is None or group not in reaction.groups:
            raise SundogError(msg("{node} has a different configuration", node=daemon.name))
        if daemon.is_shutting_down or not daemon.node.leader or self._responsible_node(group) != daemon.name:
            raise SundogError(msg("{node} cannot act for group {group} now", node=daemon.name, group=group))
        if entry.state != OFFLINE and find_suspension(daemon.node.ledger.maintenance, group):
            raise SundogError(msg("group {group} is suspended", group=group))
        if entry.state != OFFLINE and reaction.restart in suspended_parts(daemon.node.ledger.maintenance, group):
            raise SundogError(msg("{group}.{restart} is suspended", group=group, restart=reaction.restart))
        if entry.state != OFFLINE and (entry.state != ONLINE or snapshot is None or snapshot.phase != ACTIVE):
            raise SundogError(msg("group {group} is starting or stopping", group=group))
        if entry.state != OFFLINE and daemon.requested_restarts.is_restarting(group):
            raise SundogError(msg("a resource of group {group} is restarting", group=group))
        return reaction

    async def _find_on_peers(self, record: EventRecord) -> EventRecord | None:
        """Return another member's record of the event, or None if no member has one.

        Raises SundogError if none was found and a member does not reply, because that member may have carried the event
        out.
        """
        answers = (await self._peers.ask_all(_step_request("find", record), self._peers.up())).values()
        records = [EventRecord(*answer["record"]) for answer in answers if answer.get("record")]
        errors = [answer["error"] for answer in answers if not answer["ok"]]
        if errors and not records:
            raise SundogError(errors[0])
        return min(records, key=lambda candidate: candidate.state == BEGUN, default=None)

    async def _replicate(self, record: EventRecord) -> None:
        await self._peers.ask_all(
            {**_step_request("keep", record), "state": record.state, "text": record.text}, self._peers.up()
        )

    async def _run_action(self, record: EventRecord, reaction: Reaction) -> EventResult:
        action = (
            msg("the restart of {group}.{restart}", group=record.group, restart=reaction.restart)
            if reaction.restart
            else msg("the command for {group}", group=record.group)
        )
        try:
            objection = await self._find_objection(record, reaction)
            self._check_ready(record)  # Check again, because recording the event took time.
            if self._entry(record.group).state == OFFLINE:
                return EventResult(DONE, msg("group {group} is offline: nothing to do", group=record.group))
            failure = objection or await (
                self._restart_resource(record, reaction.restart)
                if reaction.restart
                else self._run_command(record, reaction.run)
            )
        except SundogError as error:
            failure = str(error)
        return (
            EventResult(
                FAILED,
                msg("{action} failed on {node}: {failure}", action=action, node=self._daemon.name, failure=failure),
            )
            if failure
            else EventResult(DONE, msg("{action} is done on {node}", action=action, node=self._daemon.name))
        )

    async def _find_objection(self, record: EventRecord, reaction: Reaction) -> str:
        """Return why the resources that the event restarts should not stop, or ""."""
        group = self._daemon.cluster.groups.get(record.group)
        if group is None or not group.find_resource(reaction.restart) or self._entry(group.name).state != ONLINE:
            return ""
        names = with_dependents(group, reaction.restart)
        refusal = await self._daemon.readiness.of_owner.find_restart_refusal(group, names)
        return "" if refusal is None else refusal.what

    async def _run_command(self, record: EventRecord, command: str) -> str:
        variables = {"LINK": record.link, "EVENT": record.event, "EVENT_ID": record.id, "GROUP": record.group}
        argv = [
            "/usr/bin/env",
            *(f"SUNDOG_{name}={value}" for name, value in variables.items()),
            "/bin/sh",
            "-c",
            command,
        ]
        result: CommandResult = await in_thread(
            self._daemon.loop, partial(run, argv, timeout_s=ACTION_TIMEOUT_S, most=1 << 20)
        )
        if result.timed_out:
            return msg("it did not finish within {action_timeout_s:g} s", action_timeout_s=ACTION_TIMEOUT_S)
        if result.ok:
            return ""
        if not result.last_line:
            return msg("status {rc}", rc=result.rc)
        return clean(msg("status {rc} {output}", rc=result.rc, output=quote_trusted_last_line(result)), 300)

    async def _restart_resource(self, record: EventRecord, resource: str) -> str:
        ended = self._daemon.requested_restarts.begin(
            record.group,
            self._entry(record.group).epoch,
            resource,
            msg("event {event} of cluster {link}", event=record.event, link=record.link),
        )
        await asyncio.wait([ended], timeout=ACTION_TIMEOUT_S)
        return (
            ended.result()
            if ended.done()
            else msg("it did not finish within {action_timeout_s:g} s", action_timeout_s=ACTION_TIMEOUT_S)
        )


def _step_request(step: str, record: EventRecord) -> Answer:
    return {
        "op": "event-step",
        "step": step,
        "link": record.link,
        "event": record.event,
        "id": record.id,
        "group": record.group,
    }
