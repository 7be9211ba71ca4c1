"""Words the journal entries about the groups of one node. group_agent.py decides when each is written."""

from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.messages.effects import JournalMessage
from sundog.messages import msg


def group_starting(group: str, node: str, entry: GroupEntry) -> JournalMessage:
    if entry.force:
        text = msg("group {group} starts by force on {node}: {reason}", group=group, node=node, reason=entry.reason)
    else:
        text = msg("group {group} starts on {node}: {reason}", group=group, node=node, reason=entry.reason)
    return JournalMessage("GROUP-STARTING", "notice", text, group, node, entry.cause)


def group_online(group: str, node: str) -> JournalMessage:
    text = msg("group {group} is online on {node}", group=group, node=node)
    return JournalMessage("GROUP-ONLINE", "notice", text, group, node)


def group_failed(group: str, node: str, reason: str, finding: Cause) -> JournalMessage:
    text = msg("group {group} failed on {node}: {reason}", group=group, node=node, reason=reason)
    return JournalMessage("GROUP-FAILED", "error", text, group, node, finding.with_code(codes.FAILED, node))


def group_stopping(group: str, node: str, reason: str, cause: Cause) -> JournalMessage:
    text = msg("group {group} stops on {node}: {reason}", group=group, node=node, reason=reason)
    return JournalMessage("GROUP-STOPPING", "notice", text, group, node, cause)


def group_stopped(group: str, node: str) -> JournalMessage:
    text = msg("group {group} has stopped on {node}", group=group, node=node)
    return JournalMessage("GROUP-STOPPED", "notice", text, group, node)


def stop_aborted(group: str, node: str, cause: Cause) -> JournalMessage:
    text = msg("stop of group {group} aborted on {node}: {reason}", group=group, node=node, reason=cause.detail)
    return JournalMessage("GROUP-KEPT", "warning", text, group, node, cause)


def stop_failed(group: str, node: str, finding: Cause) -> JournalMessage:
    text = msg("group {group} failed to stop on {node}: {reason}", group=group, node=node, reason=finding.detail)
    return JournalMessage("STOP-FAILED", "error", text, group, node, finding.with_code(codes.STOP_FAILED, node))


def pool_guid_changed(group: str, node: str, pool: str, guid: str, old_guid: str) -> JournalMessage:
    text = msg(
        "{pool} of group {group} has a new GUID, {guid} instead of {old_guid} (zpool reguid); the "
        "new GUID now identifies it",
        pool=pool,
        group=group,
        guid=guid,
        old_guid=old_guid,
    )
    return JournalMessage("POOL-REGUID", "notice", text, group, node)


def resource_unhealthy(group: str, node: str, finding: Cause) -> JournalMessage:
    text = msg(
        "{resource} of group {group} is unhealthy on {node}: {check_result}",
        resource=finding.resource,
        group=group,
        node=node,
        check_result=sentences.render_check_result(finding),
    )
    return JournalMessage("RESOURCE-ILL", "warning", text, group, node, finding)


def resource_healthy(group: str, node: str, resource: str) -> JournalMessage:
    text = msg("{resource} of group {group} is healthy again on {node}", resource=resource, group=group, node=node)
    return JournalMessage("RESOURCE-WELL", "notice", text, group, node, Cause(codes.RECOVERED, resource=resource))


def restarting(group: str, node: str, resource: str, reason: str, cause: Cause) -> JournalMessage:
    """`resource` is empty if the whole group is restarted."""
    if resource:
        text = msg(
            "{resource} of group {group} is restarted on {node}: {reason}",
            resource=resource,
            group=group,
            node=node,
            reason=reason,
        )
    else:
        text = msg("group {group} is restarted on {node}: {reason}", group=group, node=node, reason=reason)
    return JournalMessage("RESTARTING", "notice", text, group, node, cause)


def restart_failed(group: str, node: str, resource: str, reason: str) -> JournalMessage:
    text = msg(
        "{resource} of group {group} could not be restarted on {node}: {reason}",
        resource=resource,
        group=group,
        node=node,
        reason=reason,
    )
    finding = Cause(codes.RESOURCE_FAILED, resource=resource, detail=reason)
    return JournalMessage("RESTART-FAILED", "error", text, group, node, finding)


def self_fencing(node: str, reason: str) -> JournalMessage:
    text = msg("{node} resets itself: {reason}", node=node, reason=reason)
    return JournalMessage("SELF-FENCING", "error", text, "", node)


def self_fencing_after_failed_stop(group: str, node: str) -> JournalMessage:
    text = msg("group {group} failed to stop: {node} resets itself", group=group, node=node)
    return JournalMessage("SELF-FENCING", "error", text, group, node)
