"""The proofs by which two hosts show each other that they have the same invitation code.

A proof is bound to the TLS certificate of the connection, so a man in the middle, who has another certificate, cannot
relay it. To recover the code from a proof, the attacker must search 60 bits at 600,000 PBKDF2 rounds per guess.
"""

import hashlib
import hmac
import secrets

ROUNDS = 600_000  # OWASP's figure for PBKDF2-HMAC-SHA256
SIZE = 32  # the size of a salt, a nonce and a proof, in bytes
# Both role labels have the same length.
JOINER_ROLE = b"guest"
INVITER_ROLE = b"host!"


def random_bytes() -> bytes:
    return secrets.token_bytes(SIZE)


def derive_key(code: str, salt: bytes) -> bytes:
    """Derive the key from the code. This deliberately takes some tenths of a second."""
    return hashlib.pbkdf2_hmac("sha256", code.encode(), salt, ROUNDS)


def compute_proof(key: bytes, role: bytes, certificate: bytes, salt: bytes, nonces: bytes) -> bytes:
    """Compute the proof for one role.

    `certificate` is the inviter's, in DER, as the prover sees it. `nonces` is the inviter's nonce followed by the
    joiner's.
    """
    return hmac.digest(key, b"sundog join " + role + hashlib.sha256(certificate).digest() + salt + nonces, "sha256")


def is_valid_proof(given: bytes, key: bytes, role: bytes, certificate: bytes, salt: bytes, nonces: bytes) -> bool:
    return hmac.compare_digest(given, compute_proof(key, role, certificate, salt, nonces))
