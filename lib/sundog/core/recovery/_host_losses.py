"""The rule that keeps one group's fault from taking down host after host: a group may cost one host.

A group costs a host if that host is reset or fenced because the group cannot be stopped, or is lost while the group
starts there. The first loss may be a fault of that host, so an ordinary failover follows. But the fault may as well be
the same on every node, so the ledger keeps a record (`GroupEntry.host_loss`), which outlasts the reset of all nodes.

* After a failed stop, Sundog gives up nothing else that serves. It does not move the group while another of its
  applications works, and it resets no host that serves another group. A group that fails to stop there stays blocked,
  and its stop is retried after each pause.
* After a second loss, the group starts only after a pause, and only on a host that serves no other group. If that
  loss was during a start, it may have been a power cut, so the group first gets one start beside no other start.

A host that is lost under online groups counts only if it reports a kernel panic after its boot, so power cuts never do.
All those groups are then suspects. From the second panic on, at most half of them start on one node, and each further
loss acquits the others, until one is left.

This module answers from the ledger alone. The leader writes the record, and times the pauses
(core/lead/_host_loss_records.py).
"""

from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.ledger._host_loss import ALONE, IDLE_HOST, PAUSED, HostLoss
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOP_FAILED, GroupEntry, Ledger
from sundog.core.recovery.retries import DAY_S, Pauses
from sundog.durations import format_duration
from sundog.messages import join, msg, msg_plural

_FIRST_PAUSE_S = 900.0


def pause_s(loss: HostLoss) -> float:
    return Pauses(_FIRST_PAUSE_S, DAY_S, loss.pauses).length_s


def has_lost_host_by_stop(entry: GroupEntry) -> bool:
    """Return whether a stop of the group has cost a host, so that the next one may do so too."""
    return entry.host_loss is not None and entry.host_loss.by_stop


def must_stay(entry: GroupEntry) -> bool:
    """Return whether the group may not fail back: its stop may cost a host, or it is kept apart from other suspects."""
    return entry.host_loss is not None and (entry.host_loss.by_stop or bool(entry.host_loss.restraint))


def must_spare_owner(group: Group, ledger: Ledger) -> bool:
    """Return whether the group's owner must not be reset for this group."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    return has_lost_host_by_stop(entry) and bool(_list_neighbours(group, entry.owner or "", ledger))


def is_reset_withheld(entry: GroupEntry) -> bool:
    """Return whether the leader has decided that this failed stop resets no host."""
    is_spared = has_lost_host_by_stop(entry) and entry.cause.code != codes.STOP_FAILED_RESET
    return entry.state == STOP_FAILED and (is_spared or entry.cause.code == codes.STOP_UNPROVEN)


def after_repair(entry: GroupEntry, node: str) -> GroupEntry:
    """Return the entry without the loss of this node. A blocked group keeps it, or its owner would be fenced."""
    is_ended = entry.host_loss is not None and entry.host_loss.node == node and entry.state != STOP_FAILED
    return replace(entry, host_loss=None) if is_ended else entry


def identify_suspicion(entry: GroupEntry) -> tuple[str, int] | None:
    """Return a value that is equal for the groups which are suspected of the same repeated panics, or None."""
    loss = entry.host_loss
    return (loss.node, loss.count) if loss is not None and loss.by_panic and loss.count >= 2 else None


def _has_half_of_suspects(neighbours: list[GroupEntry], entry: GroupEntry, ledger: Ledger) -> bool:
    suspicion = identify_suspicion(entry)

    def is_suspect(other: GroupEntry) -> bool:
        return bool(other.host_loss and other.host_loss.restraint) and identify_suspicion(other) == suspicion

    return 2 * sum(map(is_suspect, neighbours)) >= sum(map(is_suspect, ledger.groups.values()))


def start_objection(group: Group, node: str, ledger: Ledger) -> str | None:
    """Return why the hosts that an offline group has cost keep it off the node, or None."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    loss = entry.host_loss
    if loss is None or not loss.restraint or entry.state != OFFLINE:
        return None
    if loss.by_panic and not entry.force:
        return None  # it has run since the loss, and a move or restart that has stopped it must be able to finish
    neighbours = _list_neighbours(group, node, ledger)
    if loss.restraint == ALONE and loss.by_panic and _has_half_of_suspects(neighbours, entry, ledger):
        return msg("its hosts have panicked, and half of the groups that may be the cause already run here")
    if loss.restraint == ALONE and not loss.by_panic and any(other.state == STARTING for other in neighbours):
        return msg("hosts were lost while it started, so it waits until other groups have started")
    # Groups that one outage has held together must all be able to return.
    is_busy = any(other.host_loss is None or other.host_loss.count < 2 for other in neighbours)
    if loss.restraint == PAUSED or (loss.restraint == IDLE_HOST and is_busy):
        problem = msg("it has cost {count} hosts, so {outlook}", count=loss.count, outlook=_describe_outlook(entry))
        return join("; ", [problem, describe_remedy(group.name)])
    return None


def _list_neighbours(group: Group, node: str, ledger: Ledger) -> list[GroupEntry]:
    """Return the other groups that start or run on the node, except those that would follow this one anywhere."""
    own = (group.name, group.pool_group, *group.rules.together)
    return [
        entry
        for name, entry in ledger.groups.items()
        if entry.owner == node and entry.state in (STARTING, ONLINE) and name not in own
    ]


def list_awaited_partners(group: Group, ledger: Ledger) -> list[str]:
    """Return the affinity partners whose starts must end before that of a suspect begins."""
    loss = ledger.groups.get(group.name, NEW_ENTRY).host_loss
    is_alone = loss is not None and loss.restraint == ALONE and not loss.by_panic
    return [name for name in group.rules.together if is_alone and ledger.groups.get(name, NEW_ENTRY).state == STARTING]


def describe_restriction(group: str, entry: GroupEntry) -> str:
    """Return what the group has cost and what follows, or "". One loss during a start may be a mere power cut."""
    loss = entry.host_loss
    if loss is None or not (loss.by_stop or loss.restraint):
        return ""
    return msg_plural(
        "group {group} has cost a host, so {outlook}: {loss}",
        "group {group} has cost {count} hosts, so {outlook}: {loss}",
        loss.count,
        group=group,
        outlook=_describe_outlook(entry),
        loss=_describe_loss(loss),
    )


def _describe_loss(loss: HostLoss) -> str:
    """Return how the latest host was lost."""
    if loss.by_panic:
        return msg("hosts have panicked while the group ran there, and {node} was lost last", node=loss.node)
    if not loss.by_stop:
        return msg("{node} was lost while the group started there", node=loss.node)
    text = msg("{node} was lost because the group did not stop there", node=loss.node)
    return text + msg(" ({reason})", reason=loss.detail) if loss.detail else text


def _describe_outlook(entry: GroupEntry) -> str:
    """Return how Sundog treats a group that has cost a host."""
    assert entry.host_loss is not None
    pause = format_duration(pause_s(entry.host_loss))
    if is_reset_withheld(entry):
        return msg("it stays blocked, and {node} is not reset", node=entry.owner)
    if entry.host_loss.restraint == PAUSED:
        return msg("it is retried after a pause of {pause}, on a node that serves no other group", pause=pause)
    if entry.host_loss.restraint == IDLE_HOST:
        return msg("it starts only on a node that serves no other group")
    if entry.host_loss.restraint == ALONE and entry.host_loss.by_panic:
        return msg("it starts beside at most half of the groups that may be the cause")
    if entry.host_loss.restraint == ALONE:
        return msg("it starts only while no other group starts on its node")
    return msg("Sundog interrupts no other application to recover it")


def describe_remedy(group: str) -> str:
    return msg("remove the cause, then run 'sundog group clear {name}'", name=group)
