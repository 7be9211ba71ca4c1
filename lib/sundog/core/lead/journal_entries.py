"""Describes a change of the ledger as journal entries. docs/reference/events.md lists the codes."""

from collections.abc import Mapping
from dataclasses import replace

from sundog._cautions import after_drain
from sundog.core.cause import codes
from sundog.core.ledger import replicas, timeouts
from sundog.core.ledger._suspensions import describe_active
from sundog.core.ledger.ledger import (
    NEW_ENTRY,
    OFFLINE,
    ONLINE,
    STARTING,
    STOP_FAILED,
    STOPPING,
    GroupEntry,
    Ledger,
    Member,
)
from sundog.core.ledger.maintenance import describe_state, describe_subject, find_failover_block
from sundog.core.messages.effects import JournalMessage
from sundog.messages import join, msg

_STATE_ENTRIES: Mapping[str, tuple[str, str, str]] = {
    STARTING: ("ASSIGNED", "notice", msg("group {group} goes to {owner}: {reason}")),
    STOPPING: ("STOPPING", "notice", msg("group {group} is stopping on {owner}: {reason}")),
    OFFLINE: ("OFFLINE", "notice", msg("group {group} is offline: {reason}")),
    STOP_FAILED: ("BLOCKED", "error", msg("group {group} is blocked on {owner}: {reason}")),
}


def describe_changes(old: Ledger, new: Ledger) -> list[JournalMessage]:
    """Return the journal entries for the differences between two ledgers."""
    entries = [
        _join_entry(name, new)
        for name, member in new.members.items()
        if member.joined and _without_incarnation(member) != _without_incarnation(old.members.get(name))
    ]
    for name, entry in new.groups.items():
        before = old.groups.get(name, NEW_ENTRY)
        entries += _health_entries(name, before, entry)
        entries += _displacement_and_wait_entries(name, before, entry)
        entries += _replica_entries(name, before, entry)
        entries += _stop_record_entries(name, before, entry)
        on_its_way = entry.state == OFFLINE and bool(entry.waits_for) and before.state != ONLINE
        quiet = on_its_way or (entry.state == ONLINE and entry.cause.code != codes.WAITS_FOR_FENCE)
        if quiet or (entry.state, entry.epoch, entry.causes) == (before.state, before.epoch, before.causes):
            continue
        entries.append(_state_entry(name, entry))
    entries += (
        _voter_entries(old, new)
        + _maintenance_entries(old, new)
        + _timeout_entries(old, new)
        + _detach_entries(old, new)
    )
    if new.config_version != old.config_version:
        entries.append(
            JournalMessage(
                "CONFIG-VERSION",
                "notice",
                msg("configuration {config_version} is active", config_version=new.config_version),
            )
        )
    return entries + describe_format_change(old, new)


def describe_format_change(old: Ledger, new: Ledger) -> list[JournalMessage]:
    """Return the journal entry for a raised format, if there is one."""
    if new.format == old.format:
        return []
    text = msg(
        "all nodes support ledger format {format}, which is used from now on: earlier versions of "
        "Sundog can no longer join",
        format=new.format,
    )
    return [JournalMessage("FORMAT", "notice", text)]


def _health_entries(name: str, before: GroupEntry, entry: GroupEntry) -> list[JournalMessage]:
    """Return the entry for a group that stays on its node: its stop was aborted, it became unhealthy, or it
    recovered.
    """
    if entry.state == ONLINE and before.state == STOPPING and entry.epoch == before.epoch:
        return [
            _group_entry(
                "STAYS",
                "warning",
                msg("group {group} stays on {owner}: {reason}", group=name, owner=entry.owner, reason=entry.reason),
                name,
                entry,
            )
        ]
    if entry.is_unhealthy and entry.cause != before.cause:
        return [
            _group_entry(
                "GROUP-ILL",
                "error",
                msg("group {group} is unhealthy: {reason}", group=name, reason=entry.reason),
                name,
                entry,
            )
        ]
    if entry.state == ONLINE and before.awaits_recovery and entry.cause.code == codes.RECOVERED:
        return [
            _group_entry(
                "GROUP-WELL",
                "notice",
                msg("group {group} is healthy again on {owner}", group=name, owner=entry.owner),
                name,
                entry,
            )
        ]
    return []


def _stop_record_entries(group: str, before: GroupEntry, entry: GroupEntry) -> list[JournalMessage]:
    """Return the entries for the resources that are stopped on request from now on, or no longer."""
    if not (before.stop_records or entry.stop_records):
        return []
    old = before.list_stop_records()
    new = entry.list_stop_records()
    stopped = msg("{group}.{resource} is stopped on request: {record}")
    started = msg("{group}.{resource} is no longer kept stopped, after: {record}")
    changes = [("RESOURCE-OFF", stopped, name, record) for name, record in new.items() if old.get(name) != record]
    changes += [("RESOURCE-ON", started, name, record) for name, record in old.items() if name not in new]
    return [
        JournalMessage(code, "notice", text.format(group=group, resource=name, record=record), group, resource=name)
        for code, text, name, record in changes
    ]


def _displacement_and_wait_entries(name: str, before: GroupEntry, entry: GroupEntry) -> list[JournalMessage]:
    entries = []
    if entry.state == STOPPING != before.state and entry.cause.code == codes.DISPLACED:
        text = msg(
            "group {group} is displaced from {owner}: {reason}", group=name, owner=entry.owner, reason=entry.reason
        )
        entries.append(_group_entry("DISPLACED", "warning", text, name, entry))
    if entry.waits_for and (entry.state != before.state or not before.waits_for):
        template = (
            msg("the start of group {group} waits for {groups}: {reason}")
            if entry.state == OFFLINE
            else msg("the stop of group {group} waits for {groups}: {reason}")
        )
        text = template.format(group=name, groups=", ".join(entry.waits_for), reason=entry.reason)
        entries.append(_group_entry("GROUP-WAITS", "notice", text, name, entry))
    return entries


def _replica_entries(name: str, before: GroupEntry, entry: GroupEntry) -> list[JournalMessage]:
    old = before.replica
    new = entry.replica
    if old is None or new is None:
        return []
    entries = []
    if new.paused and not old.paused:
        entries.append(
            _group_entry(
                "REPLICA-PAUSED", "warning", msg("replication of group {group} is paused", group=name), name, entry
            )
        )
    if old.paused and not new.paused:
        entries.append(
            _group_entry(
                "REPLICA-RESUMED", "notice", msg("replication of group {group} goes on", group=name), name, entry
            )
        )
    if entry.epoch != before.epoch and new.basis in (replicas.ON_IN_STEP, replicas.ON_CONSENT):
        loss = msg("at most its last {seconds:g} s of writes are lost", seconds=new.max_loss_of(new.source))
        if new.basis == replicas.ON_CONSENT:
            loss = msg("an operator has accepted the loss of its newer writes")
        text = msg(
            "group {group} starts on the replica on {source}, and {loss}", group=name, source=new.source, loss=loss
        )
        entries.append(_group_entry("REPLICA-TAKEOVER", "warning", text, name, entry))
    return entries


def _group_entry(code: str, severity: str, text: str, name: str, entry: GroupEntry) -> JournalMessage:
    return JournalMessage(code, severity, text, name, entry.owner or "", entry.cause)


def _without_incarnation(member: Member | None) -> Member | None:
    """Return the member without its incarnation, so that a coordinator restart is not logged as a join."""
    return None if member is None else replace(member, incarnation=0)


def _voter_entries(old: Ledger, new: Ledger) -> list[JournalMessage]:
    # Only the replacement of a node creates a new version with the same digest.
    replaced = new.config_version == old.config_version + 1 and new.config_digest == old.config_digest
    entries = [
        JournalMessage(
            "NODE-REPLACED",
            "notice",
            msg("{name} is being replaced: its vote is revoked until the reinstalled host has joined", name=name),
            "",
            name,
        )
        if replaced
        else JournalMessage(
            "VOTE-DISTRUSTED",
            "error",
            after_drain(
                msg(
                    "{name} does not vote: its store has lost acknowledged writes; remove /var/sundog/ledger there "
                    "and restart its coordinator, or re-initialise the quorum disk",
                    name=name,
                )
            ),
            "",
            name,
        )
        for name, store_id in new.distrusted.items()
        if old.distrusted.get(name) != store_id
    ]
    if new.next_voters and new.next_voters not in (old.next_voters, old.voters):
        entries.append(
            JournalMessage(
                "VOTERS-CHANGE",
                "notice",
                msg(
                    "the voters change from {old_voters} to {new_voters}",
                    old_voters=_format_voters(old.voters),
                    new_voters=_format_voters(new.next_voters),
                ),
            )
        )
    elif new.voters != old.voters:
        text = msg("the voters are {voters}", voters=_format_voters(new.voters))
        for name in new.set_aside:
            text = msg("{text}; the vote of {voter} is set aside", text=text, voter=name)
        entries.append(JournalMessage("VOTERS", "notice", text))
    return entries


def _maintenance_entries(old: Ledger, new: Ledger) -> list[JournalMessage]:
    if new.maintenance == old.maintenance:
        return []
    owners = new.active_owners()
    return [
        JournalMessage(
            "MAINTENANCE",
            "warning",
            msg(
                "{subject} is {state}: {record}",
                subject=describe_subject(name),
                state=describe_state(name, owners),
                record=describe_active(record),
            ),
        )
        for name, record in new.maintenance.items()
        if old.maintenance.get(name) != record
    ] + [
        JournalMessage(
            "MAINTENANCE-OVER",
            "notice",
            msg(
                "{subject} is no longer in maintenance, after: {record}", subject=describe_subject(name), record=record
            ),
        )
        for name, record in old.maintenance.items()
        if name not in new.maintenance
    ]


def _timeout_entries(old: Ledger, new: Ledger) -> list[JournalMessage]:
    entries = [
        JournalMessage(
            "STRETCHED",
            "warning",
            msg(
                "{subject} is multiplied by {factor:g}: {comment} ({user})",
                subject=timeouts.describe_subject(name),
                factor=multiplier.factor,
                comment=multiplier.reason,
                user=multiplier.by,
            ),
            name,
        )
        for name, multiplier in new.stretches.items()
        if old.stretches.get(name) != multiplier
    ]
    entries += [
        JournalMessage(
            "STRETCH-OVER",
            "notice",
            msg("the multiplier for {subject} has ended", subject=timeouts.describe_subject(name)),
            name,
        )
        for name in old.stretches
        if name not in new.stretches
    ]
    if old.timeouts is not None and new.timeouts is not None and old.timeouts.wait_s != new.timeouts.wait_s:
        entries.append(
            JournalMessage(
                "TIMEOUT-CHANGED",
                "notice",
                msg(
                    "the groups of a silent node now fail over after {wait_s:g} s; it was {old_wait_s:g} s",
                    wait_s=new.timeouts.wait_s,
                    old_wait_s=old.timeouts.wait_s,
                ),
            )
        )
    return entries + _long_lease_entries(old, new)


def _long_lease_entries(old: Ledger, new: Ledger) -> list[JournalMessage]:
    entries = []
    for node in sorted(old.long_leases.keys() ^ new.long_leases.keys()):
        if node in new.long_leases:
            text = msg(
                "{node} has a long lease of {wait_s:g} s, so that it outlasts a brief loss of quorum",
                node=node,
                wait_s=new.long_leases[node].wait_s,
            )
        else:
            text = msg("the long lease of {node} has ended", node=node)
        entries.append(JournalMessage("TIMEOUT-CHANGED", "notice", text, "", node))
    return entries


def _detach_entries(old: Ledger, new: Ledger) -> list[JournalMessage]:
    entries = [
        JournalMessage(
            "DETACHED-OVER",
            "notice",
            msg("no group runs without a coordinator on {node} any more", node=node),
            "",
            node,
        )
        for node in old.detached
        if node not in new.detached
    ]
    for node, record in new.detached.items():
        groups = sorted(new.groups_assigned_to(node, record.boot_id))
        if node not in old.detached:
            entries.append(
                JournalMessage(
                    "DETACHED",
                    "warning",
                    msg(
                        "the coordinator of {node} may now exit; these groups keep running there without it: {groups}",
                        node=node,
                        groups=", ".join(groups),
                    ),
                    "",
                    node,
                )
            )
        entries += [
            JournalMessage(
                "STILL-DETACHED",
                "error",
                msg(
                    "group {group} is no longer suspended, but the coordinator of {node} is still stopped: the "
                    "group has no health checks and no failover",
                    group=name,
                    node=node,
                ),
                name,
                node,
            )
            for name in groups
            if find_failover_block(old.maintenance, name) and not find_failover_block(new.maintenance, name)
        ]
    return entries


def _format_voters(voters: Mapping[str, str]) -> str:
    return join(
        ", ",
        (
            f"{name} ({store_id})" if store_id else msg("{name} (no contact yet)", name=name)
            for name, store_id in sorted(voters.items())
        ),
    )


def _join_entry(name: str, ledger: Ledger) -> JournalMessage:
    member = ledger.members[name]
    return JournalMessage(
        "JOINED",
        "notice",
        msg("{name} joined the cluster (boot ID {boot_id})", name=name, boot_id=member.boot_id[:8]),
        "",
        name,
    )


def _state_entry(name: str, entry: GroupEntry) -> JournalMessage:
    if entry.cause.code == codes.WAITS_FOR_FENCE:
        return _group_entry(
            "WAITS-FOR-FENCE",
            "warning",
            msg("group {group} cannot fail over yet: {reason}", group=name, reason=entry.reason),
            name,
            entry,
        )
    if entry.state == OFFLINE and entry.cause.code == codes.SUSPENDED:
        return _group_entry(
            "SUSPENDED-DOWN",
            "error",
            msg("group {group} is down and stays down: {reason}", group=name, reason=entry.reason),
            name,
            entry,
        )
    code, severity, text = _STATE_ENTRIES[entry.state]
    if entry.state == STARTING and entry.force:
        code = "TAKEOVER"
        severity = "warning"
    if entry.state == STOPPING and entry.target:
        code = "MOVE"
        text = msg("group {group} moves from {owner} to {target}: {reason}")
    return _group_entry(
        code,
        severity,
        text.format(group=name, owner=entry.owner, target=entry.target, reason=entry.reason),
        name,
        entry,
    )
