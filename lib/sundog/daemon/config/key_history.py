"""Undoes the return of a key file that a key rotation has replaced, as happens in an earlier boot environment.

A file is recognised by its keys and its modification time, so an operator can still install an earlier key.
"""

import contextlib
import hashlib
import json
import os
from collections.abc import Sequence
from typing import NamedTuple

from sundog.atomic_files import write_atomically
from sundog.errors import ConfigProblem
from sundog.net.key_files import ClusterKey, accepted_keys, format_key_file, load_key, parse_key
from sundog.system.log import log

FILE = "key-history"
_MAX_REPLACED = 100
_MAX_BYTES = 4096


class KeyHistory(NamedTuple):
    current: str = ""  # the fingerprint of the key file at the last start
    replaced: Sequence[str] = ()  # the fingerprints of its predecessors
    text: str = ""  # the contents of the current file, if it has predecessors


def keep_current(path: str, var: str, has_booted: bool) -> None:
    """Record the key file, and after a boot first replace an outdated one. A failure prevents no start."""
    history_path = os.path.join(var, FILE)
    history = _load(history_path)
    try:
        if has_booted:
            _restrict_known_key(path, history)
        if has_booted and _fingerprint(path, load_key(path)) in history.replaced:
            write_atomically(path, history.text.encode(), 0o600)
            log(f"sundogd: {path} was from before a key rotation, and has the current key again")
        updated = _advance(history, path)
        if updated.current != history.current:
            write_atomically(history_path, json.dumps(updated._asdict()).encode(), 0o600)
    except ConfigProblem:
        pass  # node_name_and_key.py reports an unusable key
    except OSError as error:
        log(f"sundogd: the key file could not be recorded or restored: {error}")


def _restrict_known_key(path: str, history: KeyHistory) -> None:
    """Undo a chmod of the key that this node has used. A refusal would keep the groups down, and protect nothing."""
    with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
        is_exposed = os.fstat(file.fileno()).st_mode & 0o077
        if is_exposed and _digests(parse_key(file.read(_MAX_BYTES), path)) == history.current.split()[1:]:
            os.fchmod(file.fileno(), 0o600)
            log(f"sundogd: warning: other users had access to {path}, which has mode 0600 again; rotate the key")


def _advance(history: KeyHistory, path: str) -> KeyHistory:
    key = load_key(path)
    current = _fingerprint(path, key)
    if set(_digests(key)).isdisjoint(history.current.split()):
        return KeyHistory(current)  # adjacent steps of a rotation share a key, so this one was installed by hand
    replaced = [digest for digest in (*history.replaced, history.current) if digest != current]
    return KeyHistory(current, replaced[-_MAX_REPLACED:], format_key_file(key).decode())


def _digests(key: ClusterKey) -> list[str]:
    return [hashlib.sha256(b"key history " + accepted_key).hexdigest() for accepted_key in accepted_keys(key)]


def _fingerprint(path: str, key: ClusterKey) -> str:
    return " ".join([str(int(os.stat(path).st_mtime)), *_digests(key)])


def _load(path: str) -> KeyHistory:
    with contextlib.suppress(OSError, ValueError, TypeError), open(path, "rb") as file:
        return KeyHistory(**json.load(file))
    return KeyHistory()
