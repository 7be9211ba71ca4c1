"""The coordinator's stored state on this host, which a backup reads and a restore moves aside."""

import contextlib
import os
import tempfile
from collections.abc import Iterable

from sundog.atomic_files import sync_directory
from sundog.config import offline_change
from sundog.config.install import DIRECTORY, FILE
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import Block
from sundog.daemon._vote_file.vote_store import VoteStore
from sundog.daemon.config.bundle_store_and_transfer import Bundle, BundleStore
from sundog.directories import RUN
from sundog.errors import SundogError
from sundog.resource import parameters
from sundog.secret.store import VAR

#: The votes, and the files whose numbering depends on the old ledger.
_LEDGER_FILES = (
    "ledger",
    "ledger.count",
    "incarnation",
    "holders",
    "bundles",
    "configurations",
    "configurations.replaced",
    offline_change.FILE,
)
#: Files of the current boot. If `incarnation` stayed, the next vote file would count as the replacement of a lost one,
#: which cannot start a new cluster.
_BOOT_FILES = ("incarnation", "key", "name")


def newest_ledger(blocks: Iterable[Block], *more: Ledger) -> Ledger | None:
    """Return the newest of these ledgers, or None if the cluster has never had quorum."""
    ledgers = [
        *(block.ledger for block in blocks if block.ledger is not None),
        *(ledger for ledger in more if ledger.version),
    ]
    return max(ledgers, key=lambda ledger: (ledger.generation, ledger.version), default=None)


def stored_ledger(var: str = VAR) -> Ledger | None:
    """Return the newest ledger in this host's vote file, or None. Raises SundogError."""
    path = os.path.join(var, "ledger")
    if not os.path.exists(path):
        return None
    with contextlib.closing(VoteStore(path)) as store:
        stored = store.load()
    return newest_ledger(stored.blocks.values(), stored.ledger)


def stored_configuration(digest: str, var: str = VAR) -> Cluster | None:
    """Return the coordinator's copy of a configuration, or None if it has no usable one."""
    with contextlib.suppress(OSError, SundogError):
        bundle = BundleStore(os.path.join(var, "bundles"), DIRECTORY).get(digest)
        if bundle is not None:
            return parse(bundle.source, name=FILE, types=parameters(), files=bundle.files)
    return None


def store_configuration(cluster: Cluster, var: str = VAR) -> None:
    """Give the coordinator its copy, so that it accepts the configuration as one that has run. Raises SundogError."""
    BundleStore(os.path.join(var, "bundles"), DIRECTORY).put(Bundle(cluster.source, cluster.files))


def move_votes_aside(var: str = VAR, run: str = RUN) -> bool:
    """Move the stored state aside, so that the next start begins a new cluster.

    Return whether there was any. Raises OSError.
    """
    names = [name for name in _LEDGER_FILES if os.path.lexists(os.path.join(var, name))]
    if names:
        directory = tempfile.mkdtemp(prefix="before-restore.", dir=var)
        for name in names:
            os.rename(os.path.join(var, name), os.path.join(directory, name))
        sync_directory(var)
    for name in _BOOT_FILES:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(os.path.join(run, name))
    return bool(names)
