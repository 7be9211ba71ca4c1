"""Has all nodes check for strays before a local restart, and before a request that lets groups start."""

import asyncio
from collections.abc import Mapping, Sequence
from itertools import product
from typing import Any, Protocol

from sundog import polling
from sundog.config.model import Group, Resource
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STOPPING, Stray
from sundog.core.recovery.retries import transitive_dependencies
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.errors import NotPermitted
from sundog.messages import join, msg
from sundog.peer_requests import PeerClient
from sundog.resource._callers.activity_checks import has_activity_check, probe_command

#: Including the leader's reply, this stays within the 30 s that a client waits.
CHECK_S = 6.0
_REPLY_TIMEOUT_S = 8.0
_RECORD_TIMEOUT_S = 3.0
#: A node that does not answer delays a restart by this long. Its last report then counts.
_BEFORE_START_S = 4.0
_POLL_S = 0.05
_MAX_LISTED = 3
_STOP_AND_START = ("move", "move-anyway", "online", "restart", "drain")

Replies = Mapping[str, Mapping[str, Any]]  # by node


def _has_copy(node: str, reply: Mapping[str, Any], group: str, resource: Resource) -> bool:
    """Return whether a node's reply has a copy of the resource as it is configured here."""
    stray = Stray(node, False, holds=tuple(reply.get("holds", {}).get(group, ())))
    return f"{group}.{resource.name}" in reply.get("copies", ()) and stray.includes(resource.name, resource.holds)


def _describe_stray(group: str, stray: Stray) -> str:
    """Leave out the command that stops the stray if the group may have adopted it before the operator reads this."""
    if not (stray.adoptable and stray.resources):
        return msg("group {name} is {stray}", name=group, stray=stray)
    return msg(
        "group {group} is active outside the cluster on {node} ({resources}), and may be adopted there; "
        "see 'sundog status {group}' before you stop anything",
        group=group,
        node=stray.node,
        resources=", ".join(stray.resources),
    )


class SurveyContext(Coordinator, Protocol):
    rollout: ConfigRollout


class StraySurvey:
    def __init__(self, daemon: SurveyContext, scanner: StrayScanner, peers: PeerClient) -> None:
        self._daemon = daemon
        self._scanner = scanner
        self._peers = peers

    async def check_here(self, group: str, resources: Sequence[str] = ()) -> dict[str, Any]:
        """Check one group on this host, or all groups for "". `resources` limits the check to these."""
        names = [group] if group else list(self._daemon.rollout.cluster.groups)
        targets = [target for target in self._scanner.targets(names) if not self._scanner.probes.is_suspect(*target)]
        targets = [(name, resource) for name, resource in targets if resource.name in resources or not resources]
        complete = await self._scanner.check(targets, CHECK_S)
        failed = sorted(
            f"{name}.{resource.name}" for name, resource in targets if (name, resource.name) in self._scanner.failed
        )
        register = self._scanner.register
        groups = [configured for name, configured in self._daemon.rollout.cluster.groups.items() if name in names]
        return {
            "ok": True,
            "strays": sorted(register.groups().intersection(names)),
            "complete": complete,
            "failed": failed,
            "copies": [f"{each.name}.{resource}" for each in groups for resource in register.list_copies(each)],
            "holds": {each.name: holds for each in groups if (holds := register.list_holds(each))},
        }

    async def check_before_start(self, group: str, name: str) -> None:
        """Raise NotPermitted if a resource of a running group is about to start although another node has a copy.

        The start of a whole group relies on the ledger, so that a failover waits for no node.
        """
        entry = self._daemon.node.ledger.groups.get(group, NEW_ENTRY)
        configured = self._daemon.rollout.cluster.groups.get(group)
        if configured is not None and entry.state in (ONLINE, STOPPING) and entry.owner == self._daemon.name:
            await self._check_peers(configured, [name])

    async def refuse_copies(self, group: Group, names: Sequence[str]) -> None:
        """Check for a restart that an operator requests, and wait until the ledger has the result.

        Raises NotPermitted if one of these resources is active on another node.
        """
        await self._await_record(group.name, await self._check_peers(group, names))

    async def _check_peers(self, group: Group, names: Sequence[str]) -> Replies:
        """Return the other nodes' replies. Raises NotPermitted if one of these resources is active there now."""
        starting = [resource for resource in group.resources if resource.name in names]
        needed = set(names).union(*(transitive_dependencies(group, resource) for resource in starting))
        checked = [
            resource.name
            for resource in group.resources
            if (resource.name in needed and has_activity_check(resource))
            or (resource.name in names and probe_command(resource))
        ]
        if not checked:
            return {}
        request = {"op": "check-strays", "group": group.name, "resources": checked}
        replies = await self._peers.ask_all(request, self._peers.up(), _BEFORE_START_S)
        for (node, reply), resource in product(replies.items(), starting):
            if _has_copy(node, reply, group.name, resource):
                raise NotPermitted(
                    msg(
                        "{name} is not started a second time: it is active outside the cluster on {node}",
                        name=resource.name,
                        node=node,
                    ),
                    msg("see 'sundog status {group}'", group=group.name),
                )
        return replies

    async def check_before_request(self, request: str, group: str) -> str:
        """Run `check_all` if the request lets groups start. `group` may be GROUP.RESOURCE.

        A running group needs the check only during maintenance. Otherwise the restart of a resource that has left its
        owner has caused one already.
        """
        ledger = self._daemon.node.ledger
        is_offline = ledger.groups.get(group, NEW_ENTRY).state == OFFLINE
        starts_again = request in _STOP_AND_START and bool(ledger.maintenance)
        if request in ("resume", "start-cluster") or (request == "online" and is_offline) or starts_again:
            return await self.check_all(group.partition(".")[0])
        return ""

    async def check_all(self, group: str = "") -> str:
        """Check all nodes, and wait until the ledger has their results. Return a note for the operator, or ""."""
        daemon = self._daemon
        if daemon.node.leader is None:
            return ""
        peers = self._peers.up()
        results = await asyncio.gather(self.check_here(group), *(self._check_peer(node, group) for node in peers))
        replies = dict(zip([daemon.name, *peers], results))
        await self._await_record(group, replies)
        return join("", (msg("; {note}", note=note) for note in self._notes(replies)))

    async def _check_peer(self, node: str, group: str) -> dict[str, Any]:
        """Return the node's reply, or an empty one as soon as the node is no longer a member."""
        request = {"op": "check-strays", "group": group}
        asking = asyncio.ensure_future(self._peers.ask_all(request, [node], _REPLY_TIMEOUT_S))
        try:
            while not asking.done() and node in self._peers.up():
                await asyncio.wait({asking}, timeout=_POLL_S)
            return dict(asking.result()[node]) if asking.done() else {}
        finally:
            asking.cancel()

    async def _await_record(self, group: str, replies: Replies) -> None:
        """Wait until the ledger agrees with the replies about this group, or about all groups for ""."""
        names = [group] if group else list(self._daemon.rollout.cluster.groups)
        await polling.wait_until_async(
            lambda: all(self._is_recorded(name, replies) for name in names), _RECORD_TIMEOUT_S, _POLL_S
        )

    def _is_recorded(self, group: str, replies: Replies) -> bool:
        """Return whether the ledger names no node that is clear, and each node with a stray, or at least two."""
        recorded = {stray.node for stray in self._daemon.node.ledger.groups.get(group, NEW_ENTRY).strays}
        found = {node for node, reply in replies.items() if group in reply.get("strays", ())}
        clear = {node for node, reply in replies.items() if "strays" in reply} - found
        return recorded.isdisjoint(clear) and (found <= recorded or len(recorded) >= 2)

    def _notes(self, replies: Replies) -> list[str]:
        entries = self._daemon.node.ledger.groups
        members = self._daemon.members()
        groups = sorted({name for reply in replies.values() for name in reply.get("strays", ())})
        notes = [_describe_stray(name, stray) for name in groups for stray in entries.get(name, NEW_ENTRY).strays]
        unchecked = sorted(node for node, reply in replies.items() if node in members and not reply.get("complete"))
        if unchecked:
            notes.append(
                msg(
                    "no fresh check of {unchecked} came in time, so the last report counts",
                    unchecked=", ".join(unchecked),
                )
            )
        absent = [node for node in self._peers.others() if node not in members and not replies.get(node)]
        if absent:
            notes.append(
                msg(
                    "{nodes} could not be asked, so a copy that was started there by hand may go unnoticed",
                    nodes=", ".join(absent),
                )
            )
        for node, reply in sorted(replies.items()):
            failed = reply.get("failed", ())
            if failed:
                more = msg(" and {count} more", count=len(failed) - _MAX_LISTED) if len(failed) > _MAX_LISTED else ""
                notes.append(
                    msg(
                        "the check of {failed}{more} failed on {node}, so a copy that was started there by "
                        "hand may go unnoticed",
                        failed=", ".join(failed[:_MAX_LISTED]),
                        more=more,
                        node=node,
                    )
                )
        return notes
