"""Handles a cluster.yaml that was edited by hand while groups run on this node, when the coordinator restarts.

The running groups were started with the previous configuration. With the edited one, their stop methods would get other
addresses and pools, and the resources that they left active could then come up on two nodes. The previous configuration
therefore stays active, and the edited file is moved aside until an operator applies it.
"""

import contextlib
import os
from collections.abc import Callable, Mapping

from sundog.config.diff import diff
from sundog.config.install import EDITED_SUBDIR, FILE, install, resolve_file
from sundog.config.load import load, parse
from sundog.config.model import Cluster
from sundog.config.script_files import decode_script
from sundog.config.validation_errors import ConfigError
from sundog.daemon.config.bundle_store_and_transfer import Bundle, BundleStore


def load_active_config(
    shelf: BundleStore, laid_out: str, types: Mapping[str, type], runs: Callable[[], bool]
) -> tuple[Cluster, str]:
    """Return the configuration to run with, and the path to which an edited file was moved, or "" if none was.

    `laid_out` is the digest of the configuration from which the units were created in this boot. `runs` returns
    whether any of those instances is active. Raises ConfigError if the file is invalid and there is no previous
    configuration to continue with.
    """
    path = os.path.join(shelf.etc, FILE)
    try:
        loaded = load(path, types)
    except ConfigError:
        previous = _running_config(shelf, laid_out, types, runs)
        if previous is None:
            raise
        source = _read_text(path)
        files = {name: _read_text(resolve_file(shelf.etc, name), name in previous.scripts) for name in previous.files}
    else:
        previous = None if loaded.digest == laid_out else _running_config(shelf, laid_out, types, runs)
        if previous is None or _has_same_resources(previous, loaded):
            return loaded, ""
        source = loaded.source
        files = dict(loaded.files)
    aside = install(source, files, os.path.join(shelf.etc, EDITED_SUBDIR))
    shelf.install(Bundle(previous.source, previous.files))
    return previous, aside


def has_digest(path: str, digest: str, types: Mapping[str, type]) -> bool:
    """Return whether the file has this digest.

    A file that was moved aside is not always a manual edit. It may be the cluster's configuration, which this node has
    not activated yet.
    """
    try:
        return load(path, types).digest == digest
    except ConfigError:
        return False


def _running_config(
    shelf: BundleStore, laid_out: str, types: Mapping[str, type], runs: Callable[[], bool]
) -> Cluster | None:
    """Return the configuration that the running groups were started with; None if none runs or it is unavailable."""
    bundle = shelf.get(laid_out) if laid_out else None
    if bundle is None or not runs():
        return None
    try:
        return parse(bundle.source, name=FILE, types=types, files=bundle.files)
    except ConfigError:
        return None  # a different version of Sundog accepted it


def _has_same_resources(previous: Cluster, loaded: Cluster) -> bool:
    """Return whether both configurations stop the running resources in the same way."""
    change = diff(previous, loaded)
    return not change.removed + change.changed


def _read_text(path: str, is_script: bool = False) -> str:
    """Return the file's text in whatever encoding it has, or "" if it cannot be read."""
    with contextlib.suppress(OSError), open(path, "rb") as file:
        raw = file.read()
        try:
            return decode_script(raw) if is_script else raw.decode("utf-8-sig")
        except UnicodeDecodeError:
            return raw.decode("latin-1")
    return ""
