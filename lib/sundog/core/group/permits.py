"""Grants or refuses the permit that every resource needs before it starts (rule 7)."""

from collections.abc import Callable, Mapping

from sundog.config.model import Group, Resource
from sundog.core.cause.state_words import describe_group_state
from sundog.core.group import pool_device_records
from sundog.core.ledger import replicas
from sundog.core.ledger.ledger import ONLINE, STARTING, STOPPING, GroupEntry, Ledger
from sundog.core.messages.effects import AnswerPermit, Effect, JournalMessage, Permit
from sundog.core.messages.events import PermitRequested
from sundog.core.messages.replicas import ReplicaPermit
from sundog.messages import msg


def permit_refusal(
    now: float, node: str, boot_id: str, entry: GroupEntry, lease_until: float | None, stopping: bool
) -> str | None:
    """Return the reason why no start method of the group may act on this node, or None if they may (rule 7)."""
    # When a graceful stop is aborted, the stopped resources start again before the ledger records the abort.
    if (
        entry.owner != node
        or entry.state not in (STARTING, ONLINE)
        and not (entry.state == STOPPING and entry.graceful)
    ):
        state = describe_group_state(entry.state)
        if entry.owner and entry.state != "offline":
            reason = msg("it is {state} on {owner}", state=state, owner=entry.owner)
        else:
            reason = msg("it is {state}", state=state)
        return msg("the cluster has not assigned it to {node}: {reason}", node=node, reason=reason)
    if entry.boot_id != boot_id:
        return msg("it was assigned to an earlier boot of {node}", node=node)
    if stopping:
        return msg("it is being stopped on {node}", node=node)
    if lease_until is None or now >= lease_until:
        return msg("{node} has no lease: it has no contact with the leader", node=node)
    return None


def copy_refusal(entry: GroupEntry, resource: str, group: Group | None = None) -> str | None:
    """Return why a start of the resource on its owner would make a second copy, or None (rule 14)."""
    configured = None if group is None else group.find_resource(resource)
    copy = entry.find_copy(resource, () if configured is None else configured.holds)
    return None if copy is None else msg("it is {state}", state=str(copy))


def stop_refusal(entry: GroupEntry, group: Group | None, resource: str) -> str | None:
    """Return why the resource stays off on request, or None."""
    origin = resource if group is None else entry.find_stopped(group).get(resource, resource)
    record = entry.list_stop_records().get(origin)
    return None if record is None else msg("{resource} is stopped on request: {record}", resource=origin, record=record)


def make_permit(
    group: str, node: str, entry: GroupEntry, resource: Resource | None = None, is_last_chance: bool = False
) -> Permit:
    """Return the permit for one resource, or else for the whole group. It forces only what a lost owner has held."""
    holds = entry.exclusive_resources if resource is None else resource.local_holds
    force = entry.force and set(entry.unforced).isdisjoint(holds)
    identities = pool_device_records.identities_with_devices(entry, [resource] if resource and is_last_chance else [])
    return Permit(group, node, entry.epoch, force, entry.reason, identities, _replica_permit(node, entry))


def _replica_permit(node: str, entry: GroupEntry) -> ReplicaPermit | None:
    record = entry.replica
    if record is None or record.source != node:
        return None
    # Once the group has been online, a resource that starts again finds its own dataset.
    basis = record.basis if entry.state == STARTING else replicas.ON_SOURCE
    was_source = basis == replicas.ON_SOURCE
    position = record.position_of(node)
    return ReplicaPermit(
        record.dataset, record.base, basis, was_source, record.is_original, record.received, position, record.restoring
    )


class PermitQueue:
    """The start methods that wait for a permit.

    A coordinator that has just started gets its first lease within moments, and svc.startd treats a refusal as final. A
    request that lacks only that lease therefore waits for it, and is refused after `patience_s`.
    """

    def __init__(self, node: str, boot_id: str, patience_s: float) -> None:
        self._node = node
        self._boot_id = boot_id
        self._patience_s = patience_s
        self._pending: list[tuple[float, PermitRequested]] = []

    @property
    def is_empty(self) -> bool:
        return not self._pending

    def add(self, now: float, event: PermitRequested) -> None:
        self._pending.append((now + self._patience_s, event))

    def take_replies(
        self,
        now: float,
        ledger: Ledger,
        lease_until: float | None,
        stopping: Callable[[str], bool],
        groups: Mapping[str, Group] = {},
    ) -> list[Effect]:
        """Return the replies that are due now.

        `lease_until` is None if no lease has been granted for this ledger yet.
        """
        pending = self._pending
        self._pending = []
        effects: list[Effect] = []
        for deadline, event in pending:
            entry = ledger.groups.get(event.group, GroupEntry())
            is_stopping = stopping(event.group)
            refusal = permit_refusal(now, self._node, self._boot_id, entry, lease_until, is_stopping)
            refusal = refusal or stop_refusal(entry, groups.get(event.group), event.resource)
            refusal = refusal or copy_refusal(entry, event.resource, groups.get(event.group))
            if refusal is None:
                resource = groups[event.group].find_resource(event.resource) if event.group in groups else None
                is_last = resource is not None and pool_device_records.is_last_chance(
                    groups[event.group], self._node, ledger
                )
                permit = make_permit(event.group, self._node, entry, resource, is_last)
                effects.append(AnswerPermit(event.request_id, permit))
            elif (
                lease_until is None
                and now < deadline
                and permit_refusal(now, self._node, self._boot_id, entry, float("inf"), is_stopping) is None
            ):
                self._pending.append((deadline, event))
            else:
                text = msg(
                    "{group}.{resource} may not start on {node}: {refusal}",
                    group=event.group,
                    resource=event.resource,
                    node=self._node,
                    refusal=refusal,
                )
                effects += [
                    AnswerPermit(event.request_id, None, refusal),
                    JournalMessage("PERMIT-REFUSED", "warning", text, event.group, self._node),
                ]
        return effects
