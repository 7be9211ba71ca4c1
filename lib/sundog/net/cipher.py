"""Encrypts what nodes exchange outside TLS, because the reasons for failures quote the output of checks and commands.

The standard library has no cipher for datagrams, and `cryptography` is missing on some platforms. This is therefore the
SIV construction (Rogaway and Shrimpton, 2006) over two of its hash functions: the HMAC of the plain text authenticates
it, and is also the nonce of a SHAKE-256 key stream. It needs no random numbers or counters, so a virtual machine that
returns to a snapshot repeats no key stream for another text. Equal texts give equal results, and lengths are visible.
"""

import hashlib
import hmac

_MARK = b"c"  # no packed value begins with this byte
_NONCE_BYTES = 32


def apply_key_stream(key: bytes, nonce: bytes, text: bytes) -> bytes:
    """Encrypt or decrypt `text`. `nonce` must be an HMAC-SHA256 that covers the plain text."""
    stream = hashlib.shake_256(b"sundog key stream" + nonce + key).digest(len(text))
    return (int.from_bytes(text, "little") ^ int.from_bytes(stream, "little")).to_bytes(len(text), "little")


def encrypt_stored(key: bytes, packed: bytes) -> bytes:
    """Encrypt a packed value for a witness or ZooKeeper. The caller signs the result."""
    nonce = hmac.digest(key, b"sundog nonce" + packed, "sha256")
    return _MARK + nonce + apply_key_stream(key, nonce, packed)


def decrypt_stored(key: bytes, stored: bytes) -> bytes:
    """Return the packed value, whose signature the caller has verified. Before format 9 it is stored as it is."""
    if not stored.startswith(_MARK):
        return stored
    body_at = len(_MARK) + _NONCE_BYTES
    return apply_key_stream(key, stored[len(_MARK) : body_at], stored[body_at:])
