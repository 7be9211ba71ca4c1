"""The backup file: a header, the encrypted contents, a MAC and a checksum (docs/reference/backup.md).

The construction is encrypt-then-MAC. PBKDF2-HMAC-SHA256 makes a master key of the passphrase and a random salt, and
HKDF-Expand (RFC 5869) makes separate keys of that. Python's standard library has no cipher, so the host's openssl
encrypts, with options that OpenSSL 1.1.1 and 3 both document. Nothing is decrypted before the MAC is verified.

The checksum and the passphrase check add no security. They tell a damaged file from a wrong passphrase.
"""

import base64
import hashlib
import hmac
import os
import stat
import struct
import tempfile
import unicodedata
from typing import NamedTuple

from sundog.config.install import write_synced
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.net.tcp.certificate import find_openssl
from sundog.system.run import CommandFailed, run

MAGIC = b"SUNDOG-BACKUP\n"
FORMAT = 1
MAX_BYTES = 64 << 20
#: OWASP's recommendation for PBKDF2-HMAC-SHA256. Python has scrypt only with OpenSSL 1.1 or later.
ROUNDS = 600_000
_MAX_ROUNDS = 20_000_000
#: Magic, format, rounds, salt, passphrase check, length of the ciphertext.
HEADER = struct.Struct(f">{len(MAGIC)}sHI16s16sQ")
_DIGEST = 32
_BLOCK = 16
_OPENSSL_TIMEOUT_S = 300.0
_OTHER_COPY = msg("use another copy of the backup")


class BadBackup(SundogError):
    """The file is not a backup that this version can restore."""


class WrongPassphrase(SundogError):
    """The backup was made with another passphrase."""


class Keys(NamedTuple):
    cipher: bytes
    mac: bytes
    check: bytes


def derive_keys(passphrase: str, salt: bytes, rounds: int) -> Keys:
    # Different terminals encode the same accented letter differently.
    master = hashlib.pbkdf2_hmac("sha256", unicodedata.normalize("NFC", passphrase).encode(), salt, rounds)
    cipher, mac, check = (hmac.digest(master, label + b"\x01", "sha256") for label in (b"cipher", b"mac", b"check"))
    return Keys(cipher, mac, check[:16])


def seal(text: str, passphrase: str) -> bytes:
    """Encrypt ASCII text, and return the bytes of the backup file. Raises SundogError."""
    if HEADER.size + len(text) + _BLOCK + 2 * _DIGEST > MAX_BYTES:
        raise SundogError(
            msg("the backup would be larger than {max_bytes} MiB", max_bytes=MAX_BYTES >> 20),
            msg("install large scripts from a package, or keep them on a group's pool"),
        )
    salt = os.urandom(16)
    keys = derive_keys(passphrase, salt, ROUNDS)
    ciphertext = base64.b64decode(_openssl_enc("-e", keys.cipher, text))
    body = HEADER.pack(MAGIC, FORMAT, ROUNDS, salt, keys.check, len(ciphertext)) + ciphertext
    body += hmac.digest(keys.mac, body, "sha256")
    return body + hashlib.sha256(body).digest()


def read(path: str) -> bytes:
    """Return the file's bytes if it is a complete backup in a supported format.

    This needs no passphrase. Raises BadBackup.
    """
    try:
        if not stat.S_ISREG(os.stat(path).st_mode):
            raise BadBackup(
                msg("{path} is not a regular file", path=path), msg("name a file that 'sundog backup' has written")
            )
        with open(path, "rb") as file:
            raw = file.read(MAX_BYTES + 1)
    except OSError as error:
        raise BadBackup(
            msg("{path}: {error}", path=path, error=strerror(error)),
            msg("name a file that 'sundog backup' has written"),
        ) from None
    if not raw or not MAGIC.startswith(raw[: len(MAGIC)]):
        raise BadBackup(
            msg("{path} is not a Sundog backup", path=path)
            if raw
            else msg("{path} is empty, and not a Sundog backup", path=path),
            msg("name a file that 'sundog backup' has written"),
        )
    if len(raw) > MAX_BYTES:
        raise BadBackup(
            msg("{path} is larger than {max_bytes} MiB, the limit of a backup", path=path, max_bytes=MAX_BYTES >> 20),
            _OTHER_COPY,
        )
    if len(raw) < HEADER.size:
        raise BadBackup(msg("{path} is truncated: it ends after {count} bytes", path=path, count=len(raw)), _OTHER_COPY)
    _, version, rounds, _, _, length = HEADER.unpack_from(raw)
    if version > FORMAT:
        raise BadBackup(
            msg(
                "{path} has backup format {version}, and this version of Sundog reads format {format}",
                path=path,
                version=version,
                format=FORMAT,
            ),
            msg("install the version of Sundog that wrote it, or a later one"),
        )
    expected = HEADER.size + length + 2 * _DIGEST
    if len(raw) < expected <= MAX_BYTES:
        raise BadBackup(
            msg(
                "{path} is truncated: it has {count} of {expected} bytes", path=path, count=len(raw), expected=expected
            ),
            _OTHER_COPY,
        )
    if (
        len(raw) != expected
        or hashlib.sha256(raw[:-_DIGEST]).digest() != raw[-_DIGEST:]
        or version != FORMAT
        or not 0 < rounds <= _MAX_ROUNDS
    ):
        raise BadBackup(
            msg("{path} is damaged or was altered: its checksum or header is wrong", path=path), _OTHER_COPY
        )
    return raw


def unseal(raw: bytes, passphrase: str, path: str) -> str:
    """Authenticate and decrypt the bytes that `read` has returned. Raises WrongPassphrase, BadBackup, SundogError."""
    _, _, rounds, salt, check, _ = HEADER.unpack_from(raw)
    keys = derive_keys(passphrase, salt, rounds)
    if not hmac.compare_digest(keys.check, check):
        raise WrongPassphrase(
            msg("wrong passphrase for {path}", path=path), msg("use the passphrase that was given to 'sundog backup'")
        )
    body = raw[: -2 * _DIGEST]
    mac = raw[-2 * _DIGEST : -_DIGEST]
    if not hmac.compare_digest(hmac.digest(keys.mac, body, "sha256"), mac):
        raise BadBackup(
            msg("{path} was altered after it was written: its authentication fails", path=path), _OTHER_COPY
        )
    ciphertext = base64.b64encode(body[HEADER.size :]).decode()
    lines = (ciphertext[at : at + 64] + "\n" for at in range(0, len(ciphertext), 64))
    return _openssl_enc("-d", keys.cipher, "".join(lines))


def _openssl_enc(direction: str, key: bytes, text: str) -> str:
    """Encrypt or decrypt with AES-256-CBC, with the ciphertext in base64.

    The key never appears in an argument, and the plain text never in a file. openssl derives its key and IV from `key`,
    which is already salted and stretched, and is used for only one backup.
    """
    try:
        with tempfile.TemporaryDirectory(prefix="sundog-") as directory:  # mode 0700
            key_file = os.path.join(directory, "key")
            write_synced(key_file, key.hex().encode() + b"\n", 0o600)
            result = run(
                [
                    find_openssl(),
                    "enc",
                    "-aes-256-cbc",
                    direction,
                    "-a",
                    "-md",
                    "sha256",
                    "-nosalt",
                    "-pass",
                    f"file:{key_file}",
                ],
                input=text,
                timeout_s=_OPENSSL_TIMEOUT_S,
            )
    except OSError as error:
        raise SundogError(
            msg("a temporary file cannot be written: {error}", error=strerror(error)), msg("check 'df -h /tmp'")
        ) from None
    if not result.ok:
        raise CommandFailed(result._replace(out=""), msg("check that 'openssl version' works"))
    return result.out
