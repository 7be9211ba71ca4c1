"""A cluster.yaml that was changed by hand while groups run on this host, and is found when the coordinator restarts.

What runs was started by the configuration before: by another one its stop methods would be told of other addresses and
pools, and what they leave here would come up on two hosts. So the one before goes on until the new one is applied.
"""

import contextlib
import os
from typing import Callable, Mapping, Optional

from sundog.config.diff import diff
from sundog.config.install import ASIDE, FILE, install, named
from sundog.config.load import load, parse
from sundog.config.model import Cluster
from sundog.config.problems import ConfigError
from sundog.daemon.settings.bundle import Bundle, Shelf


def in_force(shelf: Shelf, laid_out: str, types: Mapping[str, type], runs: Callable[[], bool]) -> tuple[Cluster, str]:
    """The configuration that this host goes on with, and where the edited one is now; "": it is the one in the file.

    `laid_out` is the digest of what the SMF instances were made from in this boot, `runs` whether anything of it does.
    Raises ConfigError where the file is wrong and there is none to go on with.
    """
    path = os.path.join(shelf.etc, FILE)
    try:
        found = load(path, types)
    except ConfigError:
        before = _before(shelf, laid_out, types, runs)
        if before is None:
            raise
        source = _text(path)
        files = {name: _text(named(shelf.etc, name)) for name in before.files}
    else:
        before = None if found.digest == laid_out else _before(shelf, laid_out, types, runs)
        if before is None or _works_alike(before, found):
            return found, ""
        source = found.source
        files = dict(found.files)
    aside = install(source, files, os.path.join(shelf.etc, ASIDE))
    shelf.install(Bundle(before.source, before.files))
    return before, aside


def has_digest(path: str, digest: str, types: Mapping[str, type]) -> bool:
    """A file that was set aside may be no edit, but the cluster's configuration, which this host has not taken yet."""
    try:
        return load(path, types).digest == digest
    except ConfigError:
        return False


def _before(shelf: Shelf, laid_out: str, types: Mapping[str, type], runs: Callable[[], bool]) -> Optional[Cluster]:
    """What the groups that run here were started with; None: none runs, or it is not to be had."""
    kept = shelf.get(laid_out) if laid_out else None
    if kept is None or not runs():
        return None
    try:
        return parse(kept.source, name=FILE, types=types, files=kept.files)
    except ConfigError:
        return None  # another version of the software took it


def _works_alike(before: Cluster, found: Cluster) -> bool:
    """Is what runs stopped in the same way by both?"""
    change = diff(before, found)
    return not change.removed + change.changed


def _text(path: str) -> str:
    """What stands there, whatever it is."""
    with contextlib.suppress(OSError), open(path, "rb") as file:
        raw = file.read()
        try:
            return raw.decode("utf-8-sig")
        except UnicodeDecodeError:
            return raw.decode("latin-1")
    return ""
