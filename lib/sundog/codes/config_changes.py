"""Journal codes of configuration changes and of the nightly preflight."""

from sundog.codes.code_definition import ERROR, NOTICE, WARNING, JournalCode
from sundog.messages import msg

CHANGES: dict[str, JournalCode] = {
    "RESOURCE-ADDED": JournalCode(290, NOTICE, "owner", "a resource that was added to a running group has started"),
    "RESOURCE-NOT-ADDED": JournalCode(
        291,
        ERROR,
        "owner",
        "a resource that was added to a running group failed to start; the group keeps running, but its "
        "next start may fail",
        msg("remove the cause and run 'svcadm clear' on the instance, or run 'sundog rollback'"),
    ),
    "PREFLIGHT-FAILED": JournalCode(
        292,
        WARNING,
        "the node",
        "the nightly preflight found that this standby could not take over a group, or needs a repair",
        msg("fix the reported problem, then run 'sundog preflight'"),
    ),
    "PREFLIGHT-DONE": JournalCode(293, NOTICE, "the node", "the nightly preflight finished on this standby"),
    "RESOURCE-CHANGED": JournalCode(
        294, NOTICE, "owner", "a configuration change restarted or removed some resources of a running group"
    ),
    "RESOURCE-NOT-CHANGED": JournalCode(
        295,
        ERROR,
        "owner",
        "a resource of a running group failed to stop for a configuration change, or failed to start after it",
        msg("fix the reported problem, or run 'sundog rollback'"),
    ),
    "CHANGE-UNDONE": JournalCode(
        296,
        WARNING,
        "the node",
        "a group was unhealthy after a configuration change, and the change was rolled back",
        msg("correct the file, and apply it again"),
    ),
    "CHANGE-NOT-UNDONE": JournalCode(
        297,
        ERROR,
        "the node",
        "a group was unhealthy after a configuration change, and the change could not be rolled back",
        msg("see 'sundog status'; correct the configuration, or run 'sundog rollback VERSION'"),
    ),
    "RELEASED": JournalCode(298, NOTICE, "owner", "resources have left the cluster, and keep running on this node"),
}
