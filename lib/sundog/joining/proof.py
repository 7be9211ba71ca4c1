"""Two hosts prove to each other that they have the same code, over a line that ends in one certificate.

Who stands in between has another certificate, and learns from a proof only what 600,000 rounds a guess tell of 60 bits.
"""

import hashlib
import hmac
import secrets

ROUNDS = 600_000  # OWASP's figure for PBKDF2-HMAC-SHA256
SIZE = 32  # bytes of a salt, a nonce, a proof
# of one length
GUEST = b"guest"
HOST = b"host!"


def fresh() -> bytes:
    return secrets.token_bytes(SIZE)


def stretched(code: str, salt: bytes) -> bytes:
    """Takes some tenths of a second, on purpose."""
    return hashlib.pbkdf2_hmac("sha256", code.encode(), salt, ROUNDS)


def proof(key: bytes, role: bytes, certificate: bytes, salt: bytes, nonces: bytes) -> bytes:
    """`certificate`: the host's, in DER, as the prover sees it; `nonces`: the host's, then the guest's."""
    return hmac.digest(key, b"sundog join " + role + hashlib.sha256(certificate).digest() + salt + nonces, "sha256")


def holds(given: bytes, key: bytes, role: bytes, certificate: bytes, salt: bytes, nonces: bytes) -> bool:
    return hmac.compare_digest(given, proof(key, role, certificate, salt, nonces))
