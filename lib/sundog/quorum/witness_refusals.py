"""The refusals that a witness sends, and the messages that a node shows for them.

A refusal carries no ID, and nodes recognise it by its wording. That wording is therefore part of the protocol, and
must not change. The messages may be reworded.
"""

import re

from sundog.messages import msg
from sundog.net.tcp.witness_handshake import printable

OTHER_VERSION = (
    "this witness speaks version {version}, the node version {node_version}; install the same version of Sundog on both"
)
UNUSABLE_FILES = "this witness cannot use its files for that cluster; see the witness's log"
UNKNOWN_CLUSTER = (
    "this witness does not serve that cluster; add it to clusters in witness.yaml, or correct the quorum device's "
    "address"
)
WRONG_PROOF = "cluster {cluster}: {output}; put the same key file on every node and here"
TOO_MANY_NODES = "cluster {cluster} has {count} connections here already"

_MESSAGES = {
    OTHER_VERSION: msg(
        "this witness speaks version {version}, the node version {node_version}; install the same version of Sundog "
        "on both"
    ),
    UNUSABLE_FILES: msg("this witness cannot use its files for that cluster; see the witness's log"),
    UNKNOWN_CLUSTER: msg(
        "this witness does not serve that cluster; add it to clusters in witness.yaml, or correct the quorum "
        "device's address"
    ),
    WRONG_PROOF: msg("cluster {cluster}: {output}; put the same key file on every node and here"),
    TOO_MANY_NODES: msg("cluster {cluster} has {count} connections here already"),
}


def decode_refusal(raw: bytes) -> str:
    """Return the message for a refusal, or its sanitised text if this release does not know it."""
    text = printable(raw)
    for wording, message in _MESSAGES.items():
        found = re.fullmatch(re.sub(r"\\\{(\w+)\\\}", r"(?P<\1>.+?)", re.escape(wording)), text)
        if found:
            return message.format(**found.groupdict())
    return text
