"""Lets resources leave the cluster while they run: for `group remove --keep-running`, and when a rollback removes what
its change had adopted.

The change itself is an ordinary one, which stops the units of the removed resources and deletes them. Beforehand, the
applying node gives each node a release order. The stop method of a resource in that order then does nothing.

A stop that does nothing must never count for a move. An order is therefore kept only in memory, and is valid only while
the ledger shows its own change. If it is lost, the resources really stop. If the change fails after their units have
stopped, they are strays, and their group adopts them again. Until one or the other has happened, their host resets
itself if it loses its lease, because the leader would start the group elsewhere.
"""

import asyncio
import contextlib
import os
from dataclasses import replace
from functools import partial
from typing import Any, Mapping, NamedTuple, Optional, Protocol, Sequence

from sundog.config.model import Cluster, Group, Resource
from sundog.control.operation_table import UNKNOWN_OP
from sundog.core.cause import legacy
from sundog.core.group import readiness
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config_changes import impact
from sundog.daemon.config_changes._kept_resources import list_missing, names_in_group
from sundog.daemon.config_changes.node_checks import CHECK_TIMEOUT_S, limit_check_time
from sundog.daemon.config_changes.plan import ChangePlan
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._snapshots import Step
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.messages import msg, strerror
from sundog.method_files import RELEASE_HINT_FILE
from sundog.peer_requests import PeerClient
from sundog.resource import RESOURCES
from sundog.system import host_speed

#: The change follows its order within seconds. This limit ends the order of a node that has died in between.
_ORDER_LIFETIME_S = 3600.0
_ADOPTION_CHECK_S = 20.0


class ReleaseOrder(NamedTuple):
    """The node `sender` changes the configuration `version`, which is `old`, into the one with `digest`."""

    resources: Sequence[str]
    sender: str
    version: int
    digest: str
    old: Cluster
    expires_at: float


class ReleaseContext(Coordinator, Protocol):
    peers: PeerClient
    rollout: ConfigRollout
    strays: StrayScanner


class Releases:
    """Both sides of a release: that of the node which applies the change, and that of every node."""

    def __init__(self, daemon: ReleaseContext, host: HostOperations, run_directory: str) -> None:
        self._daemon = daemon
        self._host = host
        self._hint_path = os.path.join(run_directory, RELEASE_HINT_FILE)
        self._order: Optional[ReleaseOrder] = None
        self._skipped: set[tuple[str, str]] = set()  # by group and resource: the last stop method did nothing

    # ---- on the node that applies the change

    async def find_adopted(self, plan: ChangePlan) -> list[str]:
        """Return the resources that the change adds, and that already run on some node."""
        daemon = self._daemon
        added = _list_adoptable(plan.old, plan.new)
        if not added:
            return []
        texts = {"source": plan.new.source, "files": dict(plan.new.files)}
        timeout_s = host_speed.scale(CHECK_TIMEOUT_S)
        found, replies = await asyncio.gather(
            self.list_running(plan.new),
            daemon.peers.ask_all({"op": "adoptable", **texts}, daemon.peers.up(), timeout_s),
        )
        found += [path for reply in replies.values() for path in reply.get("resources", ())]
        # An earlier release tells this only as a part of its full check.
        earlier = [node for node, reply in replies.items() if _is_from_earlier_release(reply)]
        for reply in (await daemon.peers.ask_all({"op": "check", **texts}, earlier, timeout_s)).values():
            for group, findings in reply.get("check", {}).get("findings", {}).items():
                found += [f"{group}.{one['resource']}" for one in findings if one["code"] == readiness.ADOPTABLE]
        return sorted(added.keys() & found)

    async def send_order(self, plan: ChangePlan) -> dict[str, str]:
        """Order the release of the plan's kept resources, and return the owner of each of their groups that runs.

        Raises SundogError unless those owners have the order.
        """
        daemon = self._daemon
        kept = list(plan._resources.kept)
        fields: dict[str, Any] = {"sender": daemon.name, "version": plan.ledger.config_version}
        self.receive_order(kept, digest=plan.new.digest, **fields)
        request = {"op": "release", "resources": kept, "digest": plan.new.digest, **fields}
        replies = {daemon.name: {"ok": True}, **await daemon.peers.ask_all(request, daemon.peers.up())}
        groups = dict.fromkeys(path.partition(".")[0] for path in kept)
        owners = {name: node for name in groups if (node := impact.owner(daemon.node.ledger, name))}
        for name, node in owners.items():
            reply: Answer = replies.get(node, {"error": msg("it is not up")})
            if not reply.get("ok"):
                raise SundogError(
                    msg(
                        "nothing was applied: {node} cannot leave the resources of group {name} running: {reason}",
                        node=node,
                        name=name,
                        reason=reply["error"],
                    ),
                    msg("upgrade the other nodes first")
                    if _is_from_earlier_release(reply)
                    else msg("see 'sundog status'"),
                )
        return owners

    def check_owners(self, plan: ChangePlan, owners: Mapping[str, str]) -> None:
        """Raise SundogError if an owner has lost its order, so that the change removes no resource that has stopped."""
        for name, node in owners.items():
            if self._daemon.node.ledger.members.get(node) != plan.ledger.members.get(node):
                raise SundogError(
                    msg(
                        "nothing was applied: {node} cannot leave the resources of group {name} running: {reason}",
                        node=node,
                        name=name,
                        reason=msg("its coordinator has ended"),
                    ),
                    msg("see 'sundog status'"),
                )

    async def cancel_order(self) -> None:
        daemon = self._daemon
        self.receive_order([], daemon.name, 0, "")
        await daemon.peers.ask_all({"op": "release", "sender": daemon.name}, daemon.peers.up())

    async def finish_everywhere(self, plan: ChangePlan, owners: Mapping[str, str], boots: bool) -> Answer:
        """Have each node hand back or forget the released resources. Return the fields of the change's reply."""
        daemon = self._daemon
        request = {"op": "release-finish", "owners": dict(owners), "boots": boots}
        finished = {}
        with contextlib.suppress(SundogError):
            finished[daemon.name] = await self.finish(owners, boots)
        replies = await daemon.peers.ask_all(request, daemon.peers.up(), host_speed.scale(2 * CHECK_TIMEOUT_S))
        finished.update({node: reply["notes"] for node, reply in replies.items() if reply.get("ok")})
        nodes = sorted({node for name in owners for node in plan.old.groups[name].nodes})
        failed = {
            name: msg("{node} has not confirmed the release, so the resources may have stopped", node=node)
            for name, node in owners.items()
            if node not in finished
        }
        return {
            "kept_running": [path for path in plan._resources.kept if path.partition(".")[0] not in failed],
            "notes": {node: texts for node in nodes if (texts := finished.get(node, [_describe_unfinished()]))},
            "failed": failed,
        }

    # ---- on every node

    async def list_running(self, new: Cluster) -> list[str]:
        """Return the resources that `new` would adopt on this node."""
        daemon = self._daemon
        added = _list_adoptable(daemon.rollout.cluster, new.at_node(daemon.name))
        paths = [path for path in added if daemon.name in new.groups[path.partition(".")[0]].nodes]
        check = in_thread(daemon.loop, partial(self._host.check_activity, [(added[path], {}) for path in paths]))
        try:
            results = await limit_check_time(daemon.name, check, limit_s=_ADOPTION_CHECK_S)
        except SundogError:
            results = {}
        # A resource that could not be checked may be running, so a rollback leaves it alone.
        return [
            path
            for position, path in enumerate(paths)
            if position not in results or getattr(results[position], "adoptable", False)
        ]

    def receive_order(self, resources: Sequence[str], sender: str, version: int, digest: str) -> None:
        """Store an order, or without resources cancel that of the sender. Raises SundogError."""
        daemon = self._daemon
        if not resources:
            if self._order is not None and self._order.sender == sender:
                self._drop_order()
            return
        if daemon.rollout.version != version:
            raise SundogError(msg("{node} does not have configuration {version}", node=daemon.name, version=version))
        try:
            with open(self._hint_path, "w", encoding="ascii"):
                pass
        except OSError as error:
            raise SundogError(msg("{path}: {error}", path=self._hint_path, error=strerror(error))) from error
        expires_at = daemon.loop.time() + _ORDER_LIFETIME_S
        self._order = ReleaseOrder(resources, sender, version, digest, daemon.rollout.cluster, expires_at)

    def _drop_order(self) -> None:
        self._order = None
        with contextlib.suppress(OSError):
            os.unlink(self._hint_path)

    def is_released(self, group: str, resource: str) -> bool:
        """Return whether a stop of this resource's unit must leave the resource running."""
        daemon = self._daemon
        order = self._order
        if order is None or f"{group}.{resource}" not in order.resources:
            return False
        if daemon.rollout.cluster is not order.old or daemon.loop.time() > order.expires_at:
            return False
        ledger = daemon.node.ledger
        entry = ledger.groups.get(group, NEW_ENTRY)
        if ledger.config_version == order.version:  # a whole group goes offline before the change
            return entry.restarter == order.sender and entry.wanted != ONLINE
        # The owner of a group that stays online stops single units after the change.
        return ledger.config_digest == order.digest and entry.state == ONLINE

    def skip_stop(self, group: str, resource: str) -> bool:
        """Answer a stop method like `is_released`. The answer is kept, because the order may end before the stop."""
        is_released = self.is_released(group, resource)
        if is_released:
            self._skipped.add((group, resource))
        return is_released

    def follow_step(self, step: Step) -> None:
        """Forget a skipped stop when the resource starts again."""
        if step.report is not None and step.report.method == "start" and not step.report.refused:
            self._skipped.discard((step.snapshot.group.name, step.report.resource))

    def without_released(self, group: Group) -> Group:
        """Return the group with only the resources that a stop would really stop."""
        resources = tuple(one for one in group.resources if not self.is_released(group.name, one.name))
        return group if len(resources) == len(group.resources) else replace(group, resources=resources)

    def report_strays(self, group: Group) -> None:
        """Tell the leader, before it learns of the group's stop, that no other node may start the group."""
        released = [
            one.name
            for one in group.resources
            if (group.name, one.name) in self._skipped or self.is_released(group.name, one.name)
        ]
        if released:
            self._daemon.strays._report_spared(group.name, released)

    async def finish(self, owners: Mapping[str, str], boots: bool) -> list[str]:
        """Give the released resources back to this host, or forget those of other hosts. Return notes for the operator.

        `boots` lets the host boot released zones by itself. Raises SundogError if an owner has lost its order.
        """
        daemon = self._daemon
        order = self._order
        if order is None or daemon.rollout.cluster.digest != order.digest:
            if daemon.name in owners.values():
                raise SundogError(_describe_unfinished())
            return [_describe_unfinished()]
        self._drop_order()
        daemon.strays.expect_adoptions(dict.fromkeys(owners, ()))
        notes: list[str] = []
        for name, owner in owners.items():
            names = names_in_group(order.resources, name)
            if owner == daemon.name:
                text = msg("left running outside the cluster: {names}", names=", ".join(names))
                daemon.log("RELEASED", "notice", text, name)
            group = order.old.group_at_node(name, daemon.name)
            job = partial(
                self._host._hand_back, order.old, daemon.rollout.cluster, group, names, owner == daemon.name, boots
            )
            try:
                notes += await limit_check_time(daemon.name, in_thread(daemon.loop, job))
            except SundogError:
                notes.append(_describe_unfinished())
        return notes


def _list_adoptable(old: Cluster, new: Cluster) -> dict[str, Resource]:
    """Return the added resources whose type can find them running. A replica is never released, so it is left out."""
    replicas = {f"{group.name}.{group.replica.resource}" for group in new.groups.values() if group.replica}
    return {
        path: one
        for path, one in list_missing(new, old).items()
        if one.type in RESOURCES.names() and RESOURCES.hook(one.type, "activity") and path not in replicas
    }


def _is_from_earlier_release(reply: Answer) -> bool:
    return bool(reply.get("older")) or legacy.refusal_code(reply.get("code", ""), reply.get("error", "")) == UNKNOWN_OP


def _describe_unfinished() -> str:
    return msg("the release was not finished on this node; follow 'Finish a release by hand' in docs/leave.md")
