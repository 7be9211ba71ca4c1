"""Mutual authentication of a node and a witness by a shared key, and signing of the messages that follow. No I/O.

The handshake is a three-pass challenge and response, as in ISO/IEC 9798-4:
* The node sends a hello: magic, version, cluster ID and a 32-byte nonce.
* The witness sends its own 32-byte nonce and a proof over both.
* The node sends its name and a proof over the hello, the witness's nonce and that name.

Each direction then has its own key, and every message carries an HMAC-SHA256 over its number and text. A message from
another connection, direction or position is therefore rejected.

Every message after the hello is preceded by its length. Its first byte is the type: `PROOF`, `REFUSAL` or `SEALED`. A
refusal carries a text for the other side's operator. It is unauthenticated, and leads only to a log entry.
"""

import hmac
import os
import struct

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.net.frame import cluster_id
from sundog.text import clean, shorten_message

PORT = 3122
MAX_MESSAGE_BYTES = 4 << 20  # one message may hold a block of every node
MAX_UNAUTHENTICATED_BYTES = 1024
HELLO = struct.Struct(">7sB8s32s")
LENGTH = struct.Struct(">I")
PROOF = b"P"
REFUSAL = b"R"
SEALED = b"S"
MAGIC = b"SUNDOGW"
VERSION = 1
_NONCE_BYTES = 32
_MAC_BYTES = 32


class AuthenticationFailed(SundogError):
    """The peer has not proved that it has the key, or a message was altered in transit."""


def build_hello(cluster: str) -> bytes:
    return HELLO.pack(MAGIC, VERSION, cluster_id(cluster), os.urandom(_NONCE_BYTES))


def parse_hello(raw: bytes) -> tuple[int, bytes]:
    """Return (version, cluster ID) of a hello. Raises `AuthenticationFailed`."""
    magic, version, cluster, _ = HELLO.unpack(raw)
    if magic != MAGIC:
        raise AuthenticationFailed(msg("not a node of a Sundog cluster"))
    return version, cluster


def build_challenge(key: bytes, hello_message: bytes) -> bytes:
    """Return the witness's reply to a hello."""
    nonce = os.urandom(_NONCE_BYTES)
    return PROOF + nonce + hmac.digest(key, b"witness" + hello_message + nonce, "sha256")


def is_valid_challenge(key: bytes, hello_message: bytes, challenge_message: bytes) -> bool:
    """Return whether the witness that sent this challenge has the key."""
    nonce = challenge_message[1 : 1 + _NONCE_BYTES]
    proof = challenge_message[1 + _NONCE_BYTES :]
    return challenge_message[:1] == PROOF and hmac.compare_digest(
        hmac.digest(key, b"witness" + hello_message + nonce, "sha256"), proof
    )


def build_response(key: bytes, said: bytes, challenge_message: bytes, name: str) -> bytes:
    """Return the node's response to the witness's challenge. Raises `AuthenticationFailed` if the witness has another
    key.
    """
    nonce = challenge_message[1 : 1 + _NONCE_BYTES]
    if not is_valid_challenge(key, said, challenge_message):
        raise AuthenticationFailed(msg("the witness has another key for this cluster"))
    return PROOF + hmac.digest(key, b"node" + said + nonce + name.encode(), "sha256") + name.encode()


def verify_response(key: bytes, hello_message: bytes, challenge_message: bytes, response: bytes) -> str:
    """Verify a node's response, and return the node's name. Raises `AuthenticationFailed`."""
    nonce = challenge_message[1 : 1 + _NONCE_BYTES]
    proof = response[1 : 1 + _MAC_BYTES]
    name = response[1 + _MAC_BYTES :]
    expected = hmac.digest(key, b"node" + hello_message + nonce + name, "sha256")
    if response[:1] != PROOF or not hmac.compare_digest(expected, proof):
        raise AuthenticationFailed(msg("the node has another key for this cluster"))
    return name.decode("ascii", "replace")


class MessageSigner:
    """Signs or verifies, in order, the messages of one direction of a connection."""

    def __init__(self, key: bytes, direction: bytes, hello_message: bytes, challenge_message: bytes, name: str) -> None:
        self._key = hmac.digest(key, direction + hello_message + challenge_message + name.encode(), "sha256")
        self._number = 0

    def seal(self, text: bytes) -> bytes:
        return SEALED + self._mac(text) + text

    def open(self, message: bytes) -> bytes:
        """Verify the next message and return its text. Raises `AuthenticationFailed`."""
        mac = message[1 : 1 + _MAC_BYTES]
        text = message[1 + _MAC_BYTES :]
        if message[:1] != SEALED or not hmac.compare_digest(self._mac(text), mac):
            raise AuthenticationFailed(msg("a message failed authentication"))
        return text

    def _mac(self, text: bytes) -> bytes:
        self._number += 1
        return hmac.digest(self._key, self._number.to_bytes(8, "big") + text, "sha256")


def create_signers(
    key: bytes, hello_message: bytes, challenge_message: bytes, name: str
) -> tuple[MessageSigner, MessageSigner]:
    """Return the signers of one connection: (node to witness, witness to node)."""
    return MessageSigner(key, b"to witness", hello_message, challenge_message, name), MessageSigner(
        key, b"to node", hello_message, challenge_message, name
    )


def prefix_length(message: bytes) -> bytes:
    return LENGTH.pack(len(message)) + message


def build_refusal(text: str) -> bytes:
    return prefix_length(
        REFUSAL + shorten_message(text, MAX_UNAUTHENTICATED_BYTES - 1).encode()[: MAX_UNAUTHENTICATED_BYTES - 1]
    )


def printable(raw: bytes) -> str:
    """Sanitise and shorten unauthenticated text for a log."""
    return shorten_message(clean(raw, MAX_UNAUTHENTICATED_BYTES), 400)
