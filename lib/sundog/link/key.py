"""Secrets, each in a file that only its owner can read: the cluster's key (32 random bytes, base64), and passwords."""

import base64
import binascii
import contextlib
import hmac
import os
import stat

from sundog.errors import ConfigProblem
from sundog.secret.values import name_of_path

KEY_BYTES = 32
_LARGEST = 4096


class Key(bytes):
    """The cluster's key. While it is being changed `also` has the other one, which is accepted and not used."""

    also: tuple[bytes, ...] = ()


def accepted(key: bytes) -> tuple[bytes, ...]:
    """All keys that count, the own one first."""
    return (bytes(key), *getattr(key, "also", ()))


def load_key(path: str) -> Key:
    """The key in `path`, and the other one where there are two lines. Raises ConfigProblem when there is none, when
    others can read it, or when it is not 32 bytes of base64."""
    return parse_key(_owned(f"key file {path}", path, _make_key(path)), path)


def _make_key(path: str) -> str:
    return f"make one with: (umask 077; openssl rand -base64 32 > {path}), the same on every node"


def parse_key(text: bytes, path: str) -> Key:
    """The key in the text of the key file `path`. Raises ConfigProblem."""
    lines = text.split()
    make = _make_key(path)
    if len(lines) > 2:
        raise ConfigProblem(f"key file {path}: {len(lines)} keys", "there are two at most, while the key changes")
    keys = [_key(path, line, make) for line in lines or [b""]]
    key = Key(keys[0])
    key.also = tuple(keys[1:])
    return key


def _key(path: str, line: bytes, make: str) -> bytes:
    try:
        key = base64.b64decode(line, validate=True)
    except binascii.Error:
        raise ConfigProblem(f"key file {path}: not base64", make) from None
    if len(key) != KEY_BYTES:
        raise ConfigProblem(f"key file {path}: {len(key)} bytes, not {KEY_BYTES}", make)
    return key


def written(key: bytes) -> bytes:
    """The text of a key file."""
    return b"".join(base64.b64encode(one) + b"\n" for one in accepted(key))


def witness_key(key: bytes, holder: str) -> bytes:
    """What a witness is given, by its name in the configuration: it cannot speak as a node with that, nor to another
    witness."""
    return hmac.digest(key, b"key of the witness " + holder.encode(), "sha256")


def must_be_ours(path: str) -> None:
    """Raises ConfigProblem when the key file belongs to a user who is neither root nor who runs this: he can read it.

    Apart from load_key: a cluster that runs must not stop for it.
    """
    with contextlib.suppress(FileNotFoundError):
        owner = os.stat(path).st_uid
        if owner not in (0, os.geteuid()):
            raise ConfigProblem(f"key file {path} belongs to user {owner}, who can read it", f"chown root {path}")


def password_of(path: str) -> str:
    """The first line of `path`, with its blanks. Raises ConfigProblem when there is none, or others can read it."""
    make = f"write the password into it{_how_to_write(path)}"
    try:
        line = _owned(f"password file {path}", path, make).split(b"\n")[0].rstrip(b"\r").decode("utf-8-sig")
    except UnicodeDecodeError:
        raise ConfigProblem(f"password file {path}: it is not UTF-8", make) from None
    if not line:
        raise ConfigProblem(f"password file {path}: its first line is empty", make)
    return line


def must_be_private(path: str) -> None:
    """Raises ConfigProblem when there is no such file, or others can read it."""
    _owned(f"file {path}", path, f"write the private key into it{_how_to_write(path)}")


def _how_to_write(path: str) -> str:
    name = name_of_path(path)
    if name:
        return f" on every node: sundog secret set {name}"
    return f": (umask 077; cat > {path}); or use /etc/sundog/NAME, which 'sundog secret set NAME' writes on every node"


def _owned(name: str, path: str, make: str) -> bytes:
    """What is in a file that only its owner can read. Raises ConfigProblem, with `make` where there is none."""
    try:
        with open(path, "rb") as file:
            mode = stat.S_IMODE(os.fstat(file.fileno()).st_mode)
            text = file.read(_LARGEST)
    except OSError as error:
        raise ConfigProblem(f"{name}: {error.strerror}", make) from None
    if mode & 0o077:
        raise ConfigProblem(f"{name}: mode {mode:04o} lets others than its owner use it", f"chmod 600 {path}")
    return text
