"""Codes of a host's own monitors."""

from sundog.codes.code import ERROR, NOTICE, Code

HOST_MONITORS = {
    "HOST-MONITOR-BAD": Code(
        210,
        ERROR,
        "the node",
        "one of the host's own monitors has confirmed a bad answer",
        "repair what it names; `sundog monitor test NAME` asks again",
    ),
    "HOST-MONITOR-GOOD": Code(211, NOTICE, "the node", "that monitor has a good answer again"),
    "HOST-MONITOR-SCRIPT": Code(212, NOTICE, "the node", "the `recovery.script` of a bad host monitor is run"),
}
