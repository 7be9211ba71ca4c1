"""Takes a shared pool away from the replication service, so that the pool can be exported.

The service holds a `ReceiveGuard` for as long as it has a duty for a dataset on the pool. It loses that duty when the
pool's group begins to stop. The stop method claims the guard, and so waits for the service, or kills it if it hangs.
"""

import contextlib
import os
from collections.abc import Iterator

from sundog.replication.receive_guard import DIRECTORY, ReceiveGuard


def pool_guard(dataset: str, directory: str = DIRECTORY) -> ReceiveGuard:
    return ReceiveGuard(dataset, os.path.join(directory, "shared"))


def prepare_import(dataset: str, directory: str = DIRECTORY) -> None:
    """Forget the pool's last stay on this host. Another host may have crashed with it since, and left intent logs."""
    pool_guard(dataset, directory).drop_claim()
    with contextlib.suppress(FileNotFoundError):
        os.unlink(replay_marker(dataset, directory))


def replay_marker(dataset: str, directory: str) -> str:
    """Return the file that says that the dataset's intent logs have been replayed since its pool was imported."""
    return os.path.join(directory, "replayed", dataset.replace("/", "+"))


@contextlib.contextmanager
def excluding_replication(pool: str, directory: str = DIRECTORY) -> Iterator[None]:
    """End the drills and rounds on the pool, and keep the service off it. Raises CopyInUse, OSError."""
    try:
        stems = os.listdir(os.path.join(directory, "shared", "lock"))
    except OSError:
        stems = []
    datasets = [stem.replace("+", "/") for stem in stems if stem.startswith(f"{pool}+")]
    with contextlib.ExitStack() as claims:
        for dataset in datasets:
            from sundog.replication.drill_site import evict_drill  # imported late: most pools have no replica

            guard = pool_guard(dataset, directory)
            claims.callback(guard.drop_claim)
            claims.enter_context(guard.claiming(0))
            evict_drill(dataset)
        yield
        for dataset in datasets:
            prepare_import(dataset, directory)  # an operator may do the next import
