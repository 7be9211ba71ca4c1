"""A client that writes to a cluster of pool_contestants.py every 10 ms, and checks that no write is lost."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from bench.clusters.contestants import wait_for
from sunlab.measure import poll_results


class LostWrites(Exception):
    """A cluster has acknowledged writes that its new owner lacks."""


@contextmanager
def running_client(cluster: Any, argv: list[str]) -> Iterator[None]:
    client = cluster.lab.popen("client", argv)
    try:
        yield
    finally:
        client.terminate()
        client.wait(10)


@contextmanager
def writing(cluster: Any, log: Path) -> Iterator[None]:
    """Let the client write during the block, which begins after the first acknowledgement."""
    log.write_text("")
    with running_client(cluster, cluster.client_command(log)):
        wait_for_write(log, 0.0)
        yield


def wait_for_write(log: Path, after: float) -> float:
    """Wait for a write that was sent after `after`, and return the time of the first acknowledgement."""

    def read_times() -> list[float]:
        return [write.done for write in poll_results.read(log) if write.ok and write.at > after]

    wait_for("an acknowledged write", lambda: bool(read_times()))
    return min(read_times())


def check_writes(cluster: Any, owner: str, log: Path) -> None:
    """Look the acknowledged writes up on `owner`, and delete them there. Raises LostWrites."""
    lost = {write.number for write in poll_results.read(log) if write.ok} - cluster.take_writes(owner)
    if lost:
        raise LostWrites(f"{cluster.name} has lost {len(lost)} acknowledged writes")
