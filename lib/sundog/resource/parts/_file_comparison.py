"""Compares the files of a standby with the owner's, by a record in the ledger.

A file may be a private key or a password. Its digest is keyed with the cluster key, so the record does not help to
guess or confirm the contents. A user who can name a file must not learn from the result whether it equals another. Each
host therefore reads only what that user can read there, and follows no link whose owner cannot read its target.
"""

import os
import re
from collections.abc import Iterable
from typing import NamedTuple

from sundog.directories import RUN
from sundog.system._untrusted_files import read_start

#: The coordinator's copy of the cluster key. Its first line is the same on all nodes, except during a key change.
KEY_PATH = f"{RUN}/key"
#: A file that contains this word is meant to differ between the hosts.
LOCAL_MARK = "sundog_local"
#: Each file takes room in the ledger.
MAX_FILES = 16
_MAX_BYTES = 1 << 20
_DIGEST_LENGTH = 6
_NOT_COMPARED = "-"
_COMMENT_OR_INDENT = re.compile(rb"(?m)^\s*#.*\n?|^\s+")


class FileComparison(NamedTuple):
    """`uid` is the user who can name the files. With `is_configuration`, comments and programs do not count."""

    uid: int = 0
    is_configuration: bool = False

    def describe(self, paths: Iterable[str]) -> str:
        """Return the owner's record: a digest that identifies the key, and those of each file's path and contents."""
        key = _read_key()
        words: list[str] = []
        for path in paths if key else ():
            digest = self._digest_file(key, path)
            if digest not in (None, _NOT_COMPARED) and len(words) < MAX_FILES:
                words.append(f"{_digest(key, path)}={digest}")
        return " ".join([_digest(key, ""), *words]) if words else ""

    def find_different(self, paths: Iterable[str], record: str) -> list[str]:
        """Return the recorded files that exist on this host, but have other contents or cannot be read."""
        key_digest, *words = record.split(" ")
        key = _read_key() if words else b""
        if not key or key_digest != _digest(key, ""):
            return []
        owners = dict(word.partition("=")[::2] for word in words)
        recorded = [path for path in paths if _digest(key, path) in owners and os.path.exists(path)]
        return [
            path for path in recorded if self._digest_file(key, path) not in (_NOT_COMPARED, owners[_digest(key, path)])
        ]

    def _digest_file(self, key: bytes, path: str) -> str | None:
        """Return None if the file cannot be read."""
        try:
            contents = read_start(path, _MAX_BYTES, uid=self.uid)[0]
        except OSError:
            return None
        if not self.is_configuration:
            return _digest(key, path, contents.removesuffix(b"\n"))
        if LOCAL_MARK.encode() in contents or contents.startswith(b"\x7fELF"):
            return _NOT_COMPARED
        return _digest(key, path, _COMMENT_OR_INDENT.sub(b"", contents).strip())


def _read_key() -> bytes:
    try:
        return b"".join(read_start(KEY_PATH)[0].split()[:1])
    except OSError:
        return b""


def _digest(key: bytes, path: str, contents: bytes | None = None) -> str:
    import hmac  # imported late: most starts do not need it

    parts = [b"file comparison", os.fsencode(path), *([] if contents is None else [contents])]
    return hmac.digest(key, b"\0".join(parts), "sha256").hex()[:_DIGEST_LENGTH]
