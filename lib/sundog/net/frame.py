"""The format of a heartbeat datagram: header, body, and an HMAC-SHA256 over both.

In version 2, the body is encrypted after the HMAC was computed (net/cipher.py).

The header names the cluster, the sender and its boot ID, and two sessions. `session` is the sender's own, chosen at
random whenever its daemon starts. `echo` is the receiver's session, as far as the sender knows it.

A frame whose echo is not the receiver's session may be a replay from an earlier run, so the receiver only replies to it
(see net/replay_filter.py). That reply is a hello: a frame without a body.
"""

import hashlib
import hmac
import struct
from functools import lru_cache
from typing import NamedTuple

from sundog.core.messages.frames import Body
from sundog.net.cipher import apply_key_stream
from sundog.net.codec import FrameError, malformed_frame_error, unpack_body
from sundog.net.key_files import accepted_keys

MAGIC = b"SDOG"
_PLAIN_VERSION = 1
_ENCRYPTED_VERSION = 2
_HEADER = struct.Struct(">4sB8sI8s8sQBB")
_MAC_BYTES = 32
NO_SESSION = bytes(8)


class Frame(NamedTuple):
    sender: str
    boot_id: str
    incarnation: int
    session: bytes  # 8 bytes
    echo: bytes  # 8 bytes, NO_SESSION when not known
    seq: int
    packed: bytes = b""  # the output of `pack_body`, or a fragment of it (net/fragments.py); empty in a hello

    @property
    def body(self) -> Body | None:
        """The decoded body, or None for a hello. Raises FrameError."""
        return unpack_body(self.packed) if self.packed else None


def cluster_id(name: str) -> bytes:
    return hashlib.sha256(b"sundog cluster " + name.encode()).digest()[:8]


@lru_cache(maxsize=8)
def _hmac_for_key(key: bytes) -> hmac.HMAC:
    return hmac.new(key, digestmod="sha256")


def mac(key: bytes, text: bytes) -> bytes:
    """Return the HMAC-SHA256 (RFC 2104) of `text`. Caching the keyed state halves the time of hmac.digest."""
    keyed = _hmac_for_key(key).copy()
    keyed.update(text)
    return keyed.digest()


def encode_frame(frame: Frame, cluster: bytes, key: bytes, is_encrypted: bool = False) -> bytes:
    """Return the authenticated datagram for `frame`."""
    sender = frame.sender.encode()
    boot_id = frame.boot_id.encode()
    version = _ENCRYPTED_VERSION if is_encrypted else _PLAIN_VERSION
    head = _HEADER.pack(
        MAGIC, version, cluster, frame.incarnation, frame.session, frame.echo, frame.seq, len(sender), len(boot_id)
    )
    head += sender + boot_id
    signature = mac(key, head + frame.packed)
    return head + (apply_key_stream(key, signature, frame.packed) if is_encrypted else frame.packed) + signature


def frame_overhead_bytes(sender: str, boot_id: str) -> int:
    """Return how much longer a datagram is than its body."""
    return _HEADER.size + len(sender.encode()) + len(boot_id.encode()) + _MAC_BYTES


def claimed_cluster_id(datagram: bytes) -> bytes:
    """Return the cluster ID in a datagram's header, unverified. `decode_frame` verifies it."""
    return datagram[len(MAGIC) + 1 : len(MAGIC) + 9]


def decode_frame(datagram: bytes, cluster: bytes, key: bytes) -> Frame:
    """Verify `datagram` and return its frame, with the body still encoded.

    Raises FrameError with the reason garbage, unknown (another cluster) or key.
    """
    if len(datagram) < _HEADER.size + _MAC_BYTES or datagram[:4] != MAGIC:
        raise malformed_frame_error("not a Sundog frame")
    _, version, sender_cluster, incarnation, session, echo, seq, name_size, boot_size = _HEADER.unpack_from(datagram)
    if version not in (_PLAIN_VERSION, _ENCRYPTED_VERSION):
        raise malformed_frame_error(f"frame version {version}")
    if sender_cluster != cluster:
        raise FrameError("unknown", "frame of another cluster")
    text = datagram[:-_MAC_BYTES]
    signature = datagram[-_MAC_BYTES:]
    body_at = _HEADER.size + name_size + boot_size
    head = text[:body_at]
    body = text[body_at:]
    for candidate in accepted_keys(key):
        packed = apply_key_stream(candidate, signature, body) if version == _ENCRYPTED_VERSION else body
        if hmac.compare_digest(mac(candidate, head + packed), signature):
            break
    else:
        raise FrameError("key", "the frame's authentication does not match")
    if body_at > len(text):
        raise malformed_frame_error("frame shorter than its header says")
    try:
        sender = text[_HEADER.size : _HEADER.size + name_size].decode()
        boot_id = text[_HEADER.size + name_size : body_at].decode()
    except UnicodeDecodeError:
        raise malformed_frame_error("name is not UTF-8") from None
    return Frame(sender, boot_id, incarnation, session, echo, seq, packed)
