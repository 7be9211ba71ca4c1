"""The state transitions of a group's ledger entry (rules 6 and 10).

An orderly move has three steps. The leader marks the group as stopping, the owner confirms that it has stopped, and
only then does the leader assign it to the next node under a new epoch. If the stop fails, the group stays blocked on
its owner until the stop succeeds or that node is fenced.
"""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause, Causes
from sundog.core.cause.state_words import describe_group_state
from sundog.core.ledger import state_change_causes
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.messages.frames import GroupReport
from sundog.core.recovery import failure_records
from sundog.messages import msg


def is_stop_confirmed(entry: GroupEntry, report: GroupReport) -> bool:
    """Return whether the owner has confirmed that no resource of the group is still active there (rule 6)."""
    return report.epoch == entry.epoch and report.state == "stopped"


def should_self_fence(on_stop_failed: str) -> bool:
    """Return whether the owner of a group that fails to stop resets itself, instead of waiting for an operator (rule
    10).
    """
    return on_stop_failed == "fence"


def begin_stop(entry: GroupEntry, cause: Cause, target: str | None = None, gentle: bool = False) -> GroupEntry:
    """Begin an orderly stop of a starting or online group. In any other state, only set the new target.

    Pass `gentle` if the stop is not urgent. It is then aborted if the group is in use.
    """
    if entry.state in (STARTING, ONLINE):
        graceful = gentle and entry.state == ONLINE
        return replace(entry, state=STOPPING, target=target, graceful=graceful, accepts_outage=False).with_causes(cause)
    return replace(entry, target=target)


def begin_start(entry: GroupEntry, node: str, boot_id: str, causes: Causes, holds: tuple[str, ...]) -> GroupEntry:
    """Assign an offline group to a node, under a new epoch."""
    return replace(
        entry,
        state=STARTING,
        owner=node,
        epoch=entry.epoch + 1,
        boot_id=boot_id,
        target=None,
        exclusive_resources=holds,
        replica=None if entry.replica is None else entry.replica.started_on(node),
    ).with_causes(*causes)


def resource_conflict(group: Group, ledger: Ledger) -> str | None:
    """Describe a resource of this group that another group holds now, or return None.

    A resource can move between groups from one configuration to the next, and a node that plans or starts a group may
    have missed that change.
    """
    own = set(group.holds)
    for name, other in ledger.groups.items():
        both = own.intersection(other.exclusive_resources)
        # A pool whose host failed stays with its group of that time, until a leader explicitly hands it over.
        if both and name != group.name and (other.state != OFFLINE or other.force):
            return msg(
                "{resource} is held by group {group}, which is {state} on {owner}",
                resource=min(both),
                group=name,
                state=describe_group_state(other.state),
                owner=other.owner,
            )
    return None


def release_from_owner(entry: GroupEntry, loss: Cause) -> GroupEntry:
    """Take a group from an owner that can no longer write. The next start may import its pools by force."""
    return replace(entry, state=OFFLINE, force=True).with_causes(*state_change_causes.causes_after_loss(entry, loss))


def new_identities(entry: GroupEntry, identities: Mapping[str, str]) -> dict[str, str]:
    """Return the reported identities that the ledger lacks, or that have legitimately changed.

    A zone's identity is its requirements on a host, which change when the zone is updated. A program's identity is its
    path, which changes when the program is moved. A pool's identity is its GUID, which only `zpool reguid` changes.
    That change is accepted only while the group is online, because a start refuses a pool with another GUID. A
    replicated dataset's identity is the properties that it inherits.
    """
    changeable = ("zone ", "program ", "dataset ", *(("pool ",) if entry.state == ONLINE else ()))
    return {
        key: identity
        for key, identity in identities.items()
        if (key in entry.exclusive_resources or key.startswith("program "))
        and entry.identities.get(key) != identity
        and (key not in entry.identities or key.startswith(changeable))
    }


def apply_report(entry: GroupEntry, report: GroupReport, current: bool, resets: bool = False) -> GroupEntry:
    """Return the entry after the owner's report. A report from another epoch changes nothing.

    `current` means that the owner knew this ledger when it made the report; a report from before a retried stop does
    not count. `resets` means that an owner resets its host if a stop fails. An unproven stop is exempt
    from that, also if an operator has confirmed it since it failed.
    """
    if report.epoch == entry.epoch and report.open_failures not in (None, entry.open_failures):
        entry = replace(entry, open_failures=report.open_failures or ())
    if is_stop_confirmed(entry, report):
        return _record_stop(entry, report)
    if report.epoch != entry.epoch:
        return entry
    if report.unproven != entry.unproven:
        entry = replace(entry, unproven=report.unproven)
    if entry.cause.code == codes.RESTARTED_IN_PLACE and report.state == "stop-failed" and not current:
        return entry
    if entry.state in (STARTING, ONLINE) and report.state == "online":
        new = new_identities(entry, report.identities)
        entry = replace(entry, identities={**entry.identities, **new}) if new else entry
        if entry.is_interrupted != report.is_interrupted:
            entry = replace(entry, is_interrupted=report.is_interrupted)
    if entry.state == STARTING and report.state == "online":
        return replace(entry, state=ONLINE, force=False)
    if entry.state in (STARTING, ONLINE) and report.state in ("failed", "stop-failed"):
        return _record_failure(replace(entry, state=STOPPING), report, entry.state == ONLINE)
    if current and entry.state == STOPPING and report.state == "kept" and entry.may_abort_stop:
        if not entry.graceful:
            entry = failure_records.drop_for_retry(entry, [entry.owner or ""])  # the fault has ended
        aborted = Cause(codes.STOP_ABORTED, report.finding.node, detail=report.reason)
        return replace(entry, state=ONLINE, wanted=ONLINE, target=None).with_causes(aborted)
    if entry.state == STOPPING and report.state == "stop-failed" and current:
        code = codes.STOP_FAILED_RESET if resets else codes.STOP_FAILED
        if report.finding.code == codes.STOP_UNPROVEN:
            code = codes.STOP_UNPROVEN
        return replace(entry, state=STOP_FAILED).with_causes(Cause(code, entry.owner or "", detail=report.reason))
    return entry


def _record_failure(entry: GroupEntry, report: GroupReport, ran: bool) -> GroupEntry:
    assert entry.owner is not None
    failed = entry
    if not entry.find_copy(report.finding.resource):  # otherwise its start was refused, which is no fault of the node
        failed = failure_records.add_failure(entry, entry.owner, report.finding, ran, report.cause)
    return replace(failed, target=None).with_causes(report.finding.with_code(codes.FAILED, entry.owner))


def _record_stop(entry: GroupEntry, report: GroupReport) -> GroupEntry:
    if entry.state in (STARTING, ONLINE):
        return replace(_record_failure(entry, report, entry.state == ONLINE), state=OFFLINE)
    if entry.state in (STOPPING, STOP_FAILED):
        loss = None if entry.cause.code == codes.STOP_RETRIED else entry.host_loss  # an operator has cleared it
        return replace(entry, state=OFFLINE, host_loss=loss).with_causes(*state_change_causes.causes_after_stop(entry))
    return entry
