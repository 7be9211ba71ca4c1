"""The label of a quorum disk: cluster name, store ID and the assignment of slots, signed with the cluster key.

A label consists of a header, JSON text, and an HMAC-SHA256 over both. The digest in the header covers the text and the
HMAC. If the digest does not match, the write was torn. If the digest matches but the HMAC does not, the label was
signed with another key.

Every version of the format keeps the header, and the cluster name in the text.
"""

import hashlib
import hmac
import json
import struct
from typing import NamedTuple

from sundog.net.frame import cluster_id, mac
from sundog.net.key_files import accepted_keys

SIZE = 4096
_MAGIC = b"SUNDOGL2"
_MAGIC_PREFIX_BYTES = 7  # the part of the magic that all versions share
_HEADER = struct.Struct(">8s8sI32s")  # magic, cluster, length of the text, SHA-256 of text and HMAC
_DIGEST_AT = 20
_MAC_BYTES = 32


class QuorumDiskLabel(NamedTuple):
    """The contents of a label. The field names are its JSON keys; `life` is the store ID."""

    cluster: str
    life: str
    slots: tuple[str, ...]  # nodes, in the order of their slots


class RawLabel(NamedTuple):
    """An unverified label of any version, cluster and key. `name` is the cluster name, or "" if it is unreadable."""

    cluster: bytes  # the cluster ID
    name: str
    is_current_version: bool  # written in this version's format
    is_intact: bool
    head: bytes
    text: bytes
    mac: bytes

    def is_signed_with(self, key: bytes) -> bool:
        """Return whether the label is intact, has this version's format, and is signed with an accepted key."""
        return bool(self.signing_key(key))

    def signing_key(self, key: bytes) -> bytes:
        """Return the accepted key that signed the label; b"" if none did, or the label is torn or of
        another version.
        """
        return next(
            (
                candidate
                for candidate in accepted_keys(key)
                if self.is_current_version
                and self.is_intact
                and hmac.compare_digest(_mac(candidate, self.head, self.text), self.mac)
            ),
            b"",
        )

    def label(self) -> QuorumDiskLabel:
        """Return the contents of a label that has been verified."""
        plain = json.loads(self.text)
        return QuorumDiskLabel(self.name, str(plain["life"]), tuple(plain["slots"]))


def parse_label(raw: bytes) -> RawLabel | None:
    """Parse the first bytes of a partition. Return None if they hold no Sundog label."""
    if len(raw) < SIZE or raw[:_MAGIC_PREFIX_BYTES] != _MAGIC[:_MAGIC_PREFIX_BYTES]:
        return None
    magic, cluster, length, digest = _HEADER.unpack_from(raw)
    text = raw[_HEADER.size : _HEADER.size + length]
    sealed_by = raw[_HEADER.size + length : _HEADER.size + length + _MAC_BYTES]
    current = magic == _MAGIC
    whole = current and hashlib.sha256(text + sealed_by).digest() == digest
    return RawLabel(
        cluster,
        _parse_cluster_name(text) if whole or not current else "",
        current,
        whole,
        raw[:_DIGEST_AT],
        text,
        sealed_by,
    )


def encode_label(label: QuorumDiskLabel, key: bytes) -> bytes:
    """Return the signed label, padded to `SIZE` bytes. A longer result means that it has too many slots."""
    text = json.dumps(label._asdict()).encode()
    head = _HEADER.pack(_MAGIC, cluster_id(label.cluster), len(text), b"")[:_DIGEST_AT]
    rest = text + _mac(key, head, text)
    return (head + hashlib.sha256(rest).digest() + rest).ljust(SIZE, b"\0")


def _parse_cluster_name(text: bytes) -> str:
    try:
        return str(json.loads(text)["cluster"])
    except (ValueError, KeyError, TypeError):
        return ""


def _mac(key: bytes, head: bytes, text: bytes) -> bytes:
    # The prefix distinguishes this HMAC from that of a slot or a frame.
    return mac(key, b"label " + head + text)
