"""Compares the key files of a standby with the owner's, by digests in the ledger.

A key may be a passphrase. Its digest is as slow to compute as the key that ZFS derives from it, so it does not speed up
guessing, and is too short to confirm a guess.
"""

import os
from typing import Mapping, Optional, Sequence

#: Each digest costs a fraction of a second once, and room in the ledger.
MAX_FILES = 8
_ITERATIONS = 350_000
_DIGEST_BYTES = 2
_MAX_KEY_BYTES = 1024
_UNKNOWN = "-"

Version = Optional[tuple[int, int, int]]
_digests: dict[str, tuple[Version, str]] = {}
#: For each pool, the versions of the files that this process has last described.
_described: dict[str, dict[str, Version]] = {}


def describe_files(pool: str, paths: Sequence[str]) -> dict[str, str]:
    """Return the hint for the standbys, with the digests in the order of `paths`."""
    _described[pool] = {path: _read_version(path) for path in paths[:MAX_FILES]}
    return {_hint_key(pool): " ".join(map(_read_digest, _described[pool]))} if paths else {}


def has_changed(pool: str) -> bool:
    return any(_read_version(path) != version for path, version in _described.get(pool, {}).items())


def find_different(pool: str, paths: Sequence[str], known: Mapping[str, str]) -> list[str]:
    digests = zip(paths, known.get(_hint_key(pool), "").split())
    return [path for path, digest in digests if digest not in (_UNKNOWN, _read_digest(path))]


def _hint_key(pool: str) -> str:
    from sundog.core.group.readiness import hint_key  # imported late: a start does not need it

    return hint_key(f"keys {pool}")


def _read_version(path: str) -> Version:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_ino, status.st_size, status.st_ctime_ns


def _read_digest(path: str) -> str:
    import hashlib  # imported late: most pools have no key file

    from sundog.system._untrusted import read_start

    version = _read_version(path)
    if path not in _digests or _digests[path][0] != version:
        try:
            key = read_start(path, _MAX_KEY_BYTES, trusts_links=True)[0].removesuffix(b"\n")
        except OSError:
            return _UNKNOWN
        digest = hashlib.pbkdf2_hmac("sha256", key, os.fsencode(path), _ITERATIONS, _DIGEST_BYTES)
        _digests[path] = version, digest.hex() if key else _UNKNOWN
    return _digests[path][1]
