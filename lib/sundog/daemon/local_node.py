"""This node's identity and core, and the services that all components of its coordinator share."""

import asyncio
from collections.abc import Callable, Coroutine, Mapping
from typing import Any

from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.member import join
from sundog.core.messages import events
from sundog.core.messages.requests import ConfirmFence, FenceNode, LeaderRequest, QueryStandbys
from sundog.core.node import Node
from sundog.daemon.event_loop import EventLoop
from sundog.daemon.groups.durations import MethodDurations
from sundog.daemon.rpc.leader_requests import LeaderClient
from sundog.daemon.tasks import TaskSet
from sundog.errors import NotPermitted
from sundog.health.core_evidence import has_quorum
from sundog.incident.repeated_attempts import RepeatedAttempts
from sundog.journal.audit_journal import AuditedJournal
from sundog.journal.writer import Entry, make_entry
from sundog.json_types import Answer
from sundog.messages import msg


class LocalNode:
    """Implements `Coordinator`. It knows none of the components."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: Node,
        cluster: Cluster,
        name: str,
        boot: events.Boot,
        journal: AuditedJournal,
        on_held_entry: Callable[[Entry], None],
        before_effects: Callable[[], None],
    ) -> None:
        self.loop = loop
        self.node = node
        self.name = name
        self.boot = boot
        self.journal = journal
        self.attempts = RepeatedAttempts(self._write_entry, self._log_retries)
        #: Called with each entry that `attempts` keeps from the journal and its followers.
        self.on_held_entry = on_held_entry
        self.event_loop = EventLoop(loop, node, cluster, self.log, before_effects)
        self.leader_client = LeaderClient(loop, name, boot, self.submit)
        self.durations = MethodDurations(loop.time)
        self._listening_since = loop.time()
        self._tasks = TaskSet(loop, "a task of the daemon")

    @property
    def cluster(self) -> Cluster:
        return self.event_loop.cluster

    def log(
        self,
        code: str,
        severity: str,
        text: str,
        group: str = "",
        node: str = "",
        more: Mapping[str, Any] = {},
        fields: Mapping[str, Any] = {},
    ) -> None:
        """Write an entry to the journal, and copy warnings and errors to the service's log."""
        more = more or self.durations.extra_fields(code, group)
        entry = {**make_entry(code, severity, text, group, node or self.name, fields), **more}
        if not self.attempts.offer(self.loop.time(), entry):
            self.on_held_entry(entry)

    def _log_retries(self, group: str) -> None:
        text = msg(
            "group {group} keeps failing; retries continue, but those that fail alike are not logged", group=group
        )
        self.log("RETRYING", "warning", text, group)

    def _write_entry(self, entry: Entry) -> None:
        self.journal.put(entry)
        if entry["severity"] in ("warning", "error"):
            # The log of this service is where an operator looks first when it has failed.
            self.journal.log_line(f"{entry['code']}: {entry['text']}")

    def submit(self, *new_events: events.Event) -> None:
        self.event_loop.submit(*new_events)

    def start_task(self, work: Coroutine[Any, Any, None]) -> None:
        """Run a coroutine as a background task. If it fails, the daemon ends."""
        self._tasks.start_task(work)

    def lease(self) -> float | None:
        """Return when this node's lease ends, or None if this node's ledger does not list this boot as a member."""
        return self.node.lease_until if join.is_member(self.name, self.boot.boot_id, self.node.ledger) else None

    def members(self) -> list[str]:
        """Return the nodes that have joined the cluster, according to this node's ledger."""
        return [name for name, member in self.node.ledger.members.items() if member.joined]

    def is_down(self, name: str) -> bool:
        """Return whether another node has been silent for a timeout. This is no proof that it is off."""
        if name == self.name:
            return False
        if self.node.leader not in (None, self.name, name) and name in self.members():
            return False  # Only the leader hears every member.
        heard_at = max([self._listening_since, *self.node.last_heard_by_link(name).values()])
        return self.loop.time() > heard_at + self.cluster.timing.timeout_s

    def list_relayed_nodes(self) -> list[str]:
        return self.node.list_relayed_nodes(self.loop.time())

    async def request(self, request: LeaderRequest) -> Answer:
        """Send a request to the leader and return the reply. Raises NotPermitted if the leader refuses."""
        reply = await self.leader_client.request(request)
        return {"ok": True, "text": reply.text, **(vars(reply.findings) if reply.findings else {})}

    async def query_verdicts(self, query: LeaderRequest) -> Answer:
        """Ask the leader about placement. This waits for an election, but not for lost nodes. Raises NotPermitted."""
        if not has_quorum(self.node, self.loop.time()) and any(map(self.is_down, self.cluster.nodes)):
            raise NotPermitted(
                msg("there is no leader, and only the leader knows which nodes can run a group"),
                msg("run 'sundog status' to see whether the cluster has quorum"),
                code=codes.NO_LEADER,
            )
        return dict((await self.request(query))["verdicts"])

    async def standbys(self) -> Answer:
        """Return the groups that no other node could take over, each with the reason."""
        return await self.query_verdicts(QueryStandbys())

    async def fence(self, request: str, node: str) -> Answer:
        """Fence `node` for an operator, or confirm that it is off.

        The request applies to the boot of `node` that this node's ledger names now, and to no later boot.
        """
        member = self.node.ledger.members.get(node)
        boot_id = member.boot_id if member is not None else ""
        if request == "fence-confirm":
            return await self.request(ConfirmFence(node, boot_id))
        return await self.request(FenceNode(node, boot_id, force=request == "fence-forced"))

    async def close(self) -> None:
        self.attempts.release_all()
        self.event_loop.close()
        self._tasks.cancel()
