"""Reads the cluster key (32 random bytes in base64) and passwords from files that only their owner may read."""

import base64
import binascii
import codecs
import contextlib
import hmac
import os
import stat

from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror
from sundog.secret.validation import name_of_path, normalise
from sundog.system._known_secrets import remember

KEY_BYTES = 32
_MAX_FILE_BYTES = 4096
_BYTE_ORDER_MARKS = (codecs.BOM_UTF8, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)


class ClusterKey(bytes):
    """The cluster key. During a key rotation, `also` holds the second key, which is accepted but not used
    for signing.
    """

    also: tuple[bytes, ...] = ()


def accepted_keys(key: bytes) -> tuple[bytes, ...]:
    """Return all accepted keys, the signing key first."""
    return (bytes(key), *getattr(key, "also", ()))


def load_key(path: str) -> ClusterKey:
    """Load the key from `path`, with the second key if the file has two lines.

    Raises ConfigProblem if the file is missing, is readable by others, or does not hold 32 bytes in base64.
    """
    return parse_key(_read_private_file(msg("key file {path}", path=path), path, _key_remedy(path)), path)


def _key_remedy(path: str) -> str:
    return msg(
        "copy it from another node, because a new key would cut this node off; "
        "only for a new cluster, create one with: (umask 077; openssl rand -base64 32 > {path})",
        path=path,
    )


def parse_key(text: bytes, path: str) -> ClusterKey:
    """Parse the contents of the key file `path`. Raises ConfigProblem."""
    if text.startswith(_BYTE_ORDER_MARKS) or text.isascii() and b"\0" in text:
        text = normalise(text, msg("key file {path}", path=path)).encode()
    lines = text.split()
    remedy = _key_remedy(path)
    if len(lines) > 2:
        raise ConfigProblem(
            msg("key file {path}: {count} keys", path=path, count=len(lines)),
            msg("a key file holds one key, or two during a key rotation"),
        )
    keys = [_decode_key(path, line, remedy) for line in lines or [b""]]
    key = ClusterKey(keys[0])
    key.also = tuple(keys[1:])
    return key


def _decode_key(path: str, line: bytes, remedy: str) -> bytes:
    try:
        key = base64.b64decode(line, validate=True)
    except binascii.Error:
        raise ConfigProblem(msg("key file {path}: not base64", path=path), remedy) from None
    if len(key) != KEY_BYTES:
        raise ConfigProblem(
            msg("key file {path}: {count} bytes, not {key_bytes}", path=path, count=len(key), key_bytes=KEY_BYTES),
            remedy,
        )
    return key


def format_key_file(key: bytes) -> bytes:
    """Return the contents of a key file for `key`."""
    return b"".join(base64.b64encode(each_key) + b"\n" for each_key in accepted_keys(key))


def derive_witness_key(key: bytes, holder: str) -> bytes:
    """Derive the key for the witness that is named `holder` in the configuration.

    With this key, a witness can neither impersonate a node nor authenticate to another witness.
    """
    return hmac.digest(key, b"key of the witness " + holder.encode(), "sha256")


def require_trusted_owner(path: str) -> None:
    """Raise ConfigProblem if the key file's owner, who can read it, is neither root nor the current user.

    This check is separate from `load_key`, because it must not stop a running cluster.
    """
    with contextlib.suppress(FileNotFoundError):
        owner = os.stat(path).st_uid
        if owner not in (0, os.geteuid()):
            raise ConfigProblem(
                msg("key file {path} belongs to user {user}, who can read it", path=path, user=owner),
                f"chown root {path}",
            )


def read_password(path: str) -> str:
    """Return the first line of `path`, including any spaces.

    Raises ConfigProblem if the file is missing, is empty or is readable by others.
    """
    remedy = msg("write the password into it{how}", how=_secret_remedy(path))
    try:
        line = (
            _read_private_file(msg("password file {path}", path=path), path, remedy)
            .split(b"\n")[0]
            .rstrip(b"\r")
            .decode("utf-8-sig")
        )
    except UnicodeDecodeError:
        raise ConfigProblem(msg("password file {path}: it is not UTF-8", path=path), remedy) from None
    if not line:
        raise ConfigProblem(msg("password file {path}: its first line is empty", path=path), remedy)
    remember([line.strip()])
    return line


def require_private_file(path: str) -> None:
    """Raise ConfigProblem if the file is missing or is readable by others."""
    _read_private_file(
        msg("file {path}", path=path),
        path,
        msg("write the private key into it{how}", how=_secret_remedy(path)),
    )


def _secret_remedy(path: str) -> str:
    name = name_of_path(path)
    if name:
        return msg(" on every node: sundog secret set {name}", name=name)
    return msg(
        ": (umask 077; cat > {path}); or use /etc/sundog/NAME, which 'sundog secret set NAME' writes on every node",
        path=path,
    )


def _read_private_file(name: str, path: str, remedy: str) -> bytes:
    """Return the contents of a file that only its owner may access.

    Raises ConfigProblem, with the given remedy if the file cannot be read.
    """
    try:
        with open(path, "rb") as file:
            mode = stat.S_IMODE(os.fstat(file.fileno()).st_mode)
            text = file.read(_MAX_FILE_BYTES)
    except OSError as error:
        raise ConfigProblem(msg("{name}: {error}", name=name, error=strerror(error)), remedy) from None
    if mode & 0o077:
        raise ConfigProblem(
            msg("{name}: mode {mode:04o} gives access to users other than its owner", name=name, mode=mode),
            f"chmod 600 {path}",
        )
    return text
