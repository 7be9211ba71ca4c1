"""Undoes a cluster.yaml with which this node would hear no other node, before the core starts. Calls block.

A configuration tool, a backup or a boot environment can bring back a file with an earlier `timing`. The node could then
even fence another. Earlier links or addresses are left to daemon/config_changes/startup_reconciliation.py, because the
host's network may have gone back with them.

A node that has started its groups with the active configuration has working links, and would be reset without them. It
therefore keeps all its heartbeat settings, whoever has changed the file.
"""

import os
from collections.abc import Callable, Mapping
from contextlib import suppress

from sundog.config import offline_change
from sundog.config.diff import diff
from sundog.config.install import FILE, PREVIOUS_SUBDIR, install
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.config.validation_errors import ConfigError
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.config.bundle_store_and_transfer import Bundle, BundleStore
from sundog.daemon.config.history import MAX_VERSIONS, ConfigHistory
from sundog.errors import SundogError
from sundog.system.log import log


def find_replacement(
    loaded: Cluster,
    ledger: Ledger,
    var: str,
    bundles: BundleStore,
    types: Mapping[str, type],
    has_active_units: Callable[[], bool],
    layout_digest: str,
) -> Cluster | None:
    """Return the configuration that the stored ledger names, if it is to replace `loaded`.

    `layout_digest` names the configuration from which the units were written in this boot.
    """
    ordered = offline_change.load(var)
    if ledger.config_digest in ("", loaded.digest) or (ordered is not None and ordered.matches(loaded)):
        return None
    history = ConfigHistory(os.path.join(var, "configurations"), superseded_by=lambda: 0)
    record = history.get(ledger.config_version)
    # The history lacks the version with which the node was set up.
    bundle = Bundle(record["source"], record["files"]) if record else bundles.get(ledger.config_digest)
    if bundle is None or _is_later(loaded, history, ledger.config_version):
        return None
    try:
        active = parse(bundle.source, name=FILE, types=types, files=bundle.files)
    except ConfigError:
        return None  # a different version of Sundog accepted it
    change = diff(loaded, active)
    if active.digest != ledger.config_digest or change.fixed or not change.heartbeat_sections:
        return None
    if layout_digest == active.digest and len(active.nodes) > 1 and has_active_units():
        return active
    if change.heartbeat_sections != ("timing",) or not history.has_installed(loaded, ledger.config_version):
        return None
    if change.removed + change.changed and has_active_units():
        return None  # the running groups must stop as they were started (manual_edits.py)
    return active


def replace_files(loaded: Cluster, active: Cluster, bundles: BundleStore) -> None:
    """A full disk must not keep the node out of the cluster, so a failure is only logged. The next start retries."""
    with suppress(SundogError):
        bundles.put(Bundle(loaded.source, loaded.files))  # a rollback that this node has missed may have activated it
    for cluster, directory in ((loaded, os.path.join(bundles.etc, PREVIOUS_SUBDIR)), (active, bundles.etc)):
        try:
            install(cluster.source, cluster.files, directory)
        except SundogError as error:
            log(f"sundogd: {error}")


def _is_later(loaded: Cluster, history: ConfigHistory, version: int) -> bool:
    """A later version can repeat an earlier one, and the node may have installed it before it could store a ledger."""
    return any(summary["digest"] == loaded.digest for summary in history.versions(version + MAX_VERSIONS))
