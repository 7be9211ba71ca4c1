"""Gets the files of a configuration, from this node's store or from another node, and installs them."""

import os
import threading
from collections.abc import Callable, Sequence

from sundog import _incident_imports
from sundog.config.diff import ConfigDiff
from sundog.config.install import PREVIOUS_SUBDIR, install
from sundog.config.model import Cluster
from sundog.config.sections import heartbeat_links
from sundog.core.messages.effects import FetchConfig
from sundog.daemon.config.bundle_store_and_transfer import (
    Bundle,
    BundleStore,
    FetchFailed,
    fetch_bundle,
)
from sundog.daemon.config.history import ConfigHistory
from sundog.messages import msg


def load_incident_modules(cluster: Cluster) -> None:
    """Load what the coordinator needs to check, stop and fence with this configuration. This reads the root disk."""
    resources = [resource for group in cluster.groups.values() for resource in group.resources]
    type_names = {resource.type for resource in resources}
    _incident_imports.load(_incident_imports.COORDINATOR)
    _incident_imports.load_for_types(_incident_imports.CHECKS, type_names)
    _incident_imports.load_for_types(_incident_imports.STOPS, type_names)
    if any(getattr(resource.params, "zone", None) for resource in resources):
        _incident_imports.load_for_types(_incident_imports.IN_ZONE, type_names)
    if cluster.fence:
        _incident_imports.load(_incident_imports.FENCING)


class ConfigInstaller:
    def __init__(self, name: str, key: bytes, bundles: BundleStore, history: ConfigHistory) -> None:
        self._name = name
        self._key = key
        self._bundles = bundles
        self._history = history
        self._files_lock = threading.Lock()
        self._closed = False

    def close(self) -> None:
        with self._files_lock:  # let a running installation finish, so that all files belong to one configuration
            self._closed = True

    def install_files(self, active: Cluster, bundle: Bundle, new: Cluster, version: int, change: ConfigDiff) -> bool:
        """Replace the files of `active`. This blocks. Return False if the installer has been closed."""
        with self._files_lock:
            if self._closed:
                return False
            # Back up the previous configuration: it may have been edited by hand, and exist nowhere else.
            install(active.source, active.files, os.path.join(self._bundles.etc, PREVIOUS_SUBDIR))
            self._bundles.put(bundle)  # manual_edits.py needs it, even if another node applied it
            self._history.save(version, new, str(change))
            self._history.record_replaced(active.digest)
            self._bundles.install(bundle)
        return True

    async def get_bundle(
        self,
        active: Cluster,
        order: FetchConfig,
        added: Sequence[tuple[str, int]],
        list_forwarders: Callable[[str], list[str]],
    ) -> Bundle:
        """Return the bundle that `order` names. Raises FetchFailed.

        `added` has the addresses of the nodes that `active` lacks, because they were added while this node was down.
        A node that is reached only through forwarders is asked last.
        """
        stored = self._bundles.get(order.digest)
        if stored is not None:
            return stored
        sources = [order.source] + [name for name in active.nodes if name not in (order.source, self._name)]
        sources.sort(key=lambda name: bool(list_forwarders(name)))
        last_error = FetchFailed(msg("no node has configuration {digest}", digest=order.digest[:12]))
        attempts = [self._peer_addresses(active, node) for node in sources]
        if added:
            attempts.insert(len(attempts) if order.source in active.nodes else 0, list(added))
        for addresses in attempts:
            try:
                return await fetch_bundle(addresses, self._key, order.digest)
            except FetchFailed as error:
                last_error = error
        raise last_error

    def _peer_addresses(self, active: Cluster, peer: str) -> list[tuple[str, int]]:
        if peer not in active.nodes or peer == self._name:
            return []
        endpoints = heartbeat_links.lan_endpoints(active, peer)
        own_endpoints = heartbeat_links.lan_endpoints(active, self._name)
        return [endpoint for link, endpoint in endpoints.items() if link in own_endpoints]
