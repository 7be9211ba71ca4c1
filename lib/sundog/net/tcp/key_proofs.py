"""Challenges and proofs with which two nodes show each other that they have the cluster key."""

import hmac
import os

from sundog.net.key_files import accepted_keys

SIZE = 32  # bytes in a challenge, a digest or a proof
_NONCE_BYTES = 16


def build_challenge(key: bytes) -> bytes:
    nonce = os.urandom(_NONCE_BYTES)
    return nonce + _tls_mark(key, nonce)


def is_tls_offered(key: bytes, challenge_bytes: bytes) -> bool:
    """Return whether the sender of this challenge has the key and supports TLS."""
    nonce = challenge_bytes[:_NONCE_BYTES]
    mark = challenge_bytes[_NONCE_BYTES:]
    return any(hmac.compare_digest(_tls_mark(candidate, nonce), mark) for candidate in accepted_keys(key))


def build_proof(key: bytes, *fields: bytes) -> bytes:
    return hmac.digest(key, b"bundle" + b"".join(fields), "sha256")


def is_valid_proof(given: bytes, key: bytes, *fields: bytes) -> bool:
    """Return whether the proof was made with one of the accepted keys."""
    return any(hmac.compare_digest(build_proof(candidate, *fields), given) for candidate in accepted_keys(key))


def _tls_mark(key: bytes, nonce: bytes) -> bytes:
    return hmac.digest(key, b"knows TLS" + nonce, "sha256")[: SIZE - _NONCE_BYTES]
