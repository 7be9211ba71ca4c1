"""Records a configuration that `sundog apply` has installed on a member while its coordinator was stopped.

The record tells the coordinator that the files are an operator's order, and not those of an earlier boot environment.
"""

import contextlib
import json
import os
from typing import NamedTuple

from sundog.atomic_files import write_atomically
from sundog.config.model import Cluster

FILE = "offline-change"


class OfflineChange(NamedTuple):
    base_digest: str  # of the configuration that the ledger named
    source: str
    files: dict[str, str]
    author: str
    comment: str
    may_stop: bool  # the operator has allowed resources to stop
    is_deferred: bool = False  # the node has returned to the active configuration, to apply this one online

    def matches(self, cluster: Cluster) -> bool:
        return (self.source, self.files) == (cluster.source, cluster.files)


def concerns_one_node(active: Cluster, new: Cluster) -> bool:
    """Return whether no other node has to agree to the change."""
    return len({*active.nodes, *new.nodes}) == 1


def save(var: str, change: OfflineChange) -> None:
    """Raises OSError."""
    write_atomically(os.path.join(var, FILE), json.dumps(change._asdict()).encode())


def load(var: str) -> OfflineChange | None:
    with contextlib.suppress(OSError, ValueError, TypeError), open(os.path.join(var, FILE), "rb") as file:
        return OfflineChange(**json.load(file))
    return None


def discard(var: str) -> None:
    """Raises OSError."""
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(var, FILE))
