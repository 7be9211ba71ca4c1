"""Rotates the cluster key while the nodes run.

Each node first accepts the new key, then signs with it, and finally drops the old key. Two nodes that are more than one
step apart would reject each other's frames. A step is therefore taken only after every coordinator has shown, over the
network, that it has completed the previous step.

A quorum device has one key at a time: a quorum disk is relabelled, and a witness is given a new key file.
"""

import asyncio
from collections.abc import Iterable

from sundog.net.key_files import ClusterKey, accepted_keys
from sundog.net.tcp import node_tls
from sundog.net.tcp.certificate import unverified_client_context

#: How a coordinator treats a key. The answer is `UNKNOWN` for a coordinator of the first release or without openssl.
SPEAKS = "speaks"
ACCEPTS = "accepts"
REFUSES = "refuses"
UNKNOWN = "unknown"
SILENT = "silent"
_TIMEOUT_S = 5.0


def next_step(key: ClusterKey, new: bytes) -> ClusterKey:
    """Return the next contents of the key file. They stay the same once the rotation is complete."""
    if new not in accepted_keys(key):
        return build_key(key, new)
    return build_key(new) if key == new else build_key(new, key)


def build_key(own: bytes, *also: bytes) -> ClusterKey:
    key = ClusterKey(own)
    key.also = tuple(map(bytes, also))
    return key


async def query_key_state(endpoints: Iterable[tuple[str, int]], key: bytes, new: bytes) -> str:
    """Return how the coordinator at any of these addresses treats the key `new`. `key` is this host's current key."""
    for address, port in endpoints:
        try:
            return await asyncio.wait_for(_query_address(address, port, key, new), _TIMEOUT_S)
        except (TimeoutError, OSError, asyncio.IncompleteReadError):
            continue
    return SILENT


async def _query_address(address: str, port: int, key: bytes, new: bytes) -> str:
    reader, writer = await asyncio.open_connection(address, port)
    try:
        challenge = await reader.readexactly(node_tls.SIZE)
        if node_tls.is_tls_offered(new, challenge):
            return SPEAKS
        if not node_tls.is_tls_offered(key, challenge):
            return UNKNOWN
        writer.write(node_tls.TLS_REQUEST + node_tls.build_proof(new, challenge, node_tls.TLS_REQUEST))
        try:
            await node_tls.TlsStream(reader, writer, unverified_client_context(), server=False).handshake()
        except (OSError, asyncio.IncompleteReadError):
            return REFUSES  # the coordinator closed the connection after the proof
        return ACCEPTS
    finally:
        writer.close()
