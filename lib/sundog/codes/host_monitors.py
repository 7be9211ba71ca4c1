"""Journal codes of host monitors."""

from sundog.codes.code_definition import ERROR, NOTICE, JournalCode
from sundog.messages import msg

HOST_MONITORS = {
    "HOST-MONITOR-BAD": JournalCode(
        210,
        ERROR,
        "the node",
        "a host monitor failed its health check, and the failure is confirmed",
        msg("see 'sundog health'"),
    ),
    "HOST-MONITOR-GOOD": JournalCode(211, NOTICE, "the node", "a failed host monitor passes its health check again"),
    "HOST-MONITOR-SCRIPT": JournalCode(
        212, NOTICE, "the node", "the `recovery.script` of a failed host monitor is being run"
    ),
}
