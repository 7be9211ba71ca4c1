"""Finds the old cluster's votes on the quorum devices, and clears them for a restore.

A restored cluster cannot form while a quorum device has the old ledger, because that ledger names voters which no
longer exist. Clearing gives the device a new store ID, so it never again counts for a surviving node of the old
cluster.

A device that is being written to is never cleared. A device without a ledger is left alone, because another restored
host may be using it.
"""

import contextlib
import os
import tempfile
import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import field, replace
from functools import partial

from sundog.backup.ledger_and_vote_files import newest_ledger
from sundog.config.install import write_synced
from sundog.config.model import Cluster, DiskHolder, WitnessHolder, ZooKeeperHolder
from sundog.core.ledger.ledger import Ledger
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.quorum.device import QuorumDeviceFailed, QuorumDeviceRefused
from sundog.quorum.disk import init_disk
from sundog.quorum.disk.client import DiskUnusable
from sundog.quorum.witness_client import WitnessClient
from sundog.quorum.zookeeper import PathGone, ZooKeeperClient
from sundog.records import dataclass

_TIMEOUT_S = 10.0


class ForeignPath(SundogError):
    """The path in ZooKeeper belongs to another cluster, key or version."""


@dataclass(frozen=True)
class StaleQuorumDevice:
    """A quorum device to clear. The result of `activity` changes whenever the device is written to."""

    name: str
    action: str
    ledger: Ledger | None
    activity: Callable[[], object]
    clear: Callable[[], object]


@dataclass
class QuorumDeviceSurvey:
    """Inspects the quorum devices from `node`, without changing them.

    `files` are the backup's files, by path. `force` lists the kinds of content that may be overwritten on a quorum
    disk.
    """

    cluster: Cluster
    node: str
    key: bytes = field(repr=False)
    files: Mapping[str, bytes] = field(repr=False)
    force: Collection[str]
    cleanup: contextlib.ExitStack
    stale: list[StaleQuorumDevice] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    def inspect_all(self) -> None:
        """Inspect all devices. Raises SundogError if a quorum disk or a ZooKeeper path contains foreign data."""
        holders = (*self.cluster.holders.values(), *self.cluster.heartbeat_disks.values())
        # Disks are cleared last, because a witness or an ensemble may still refuse.
        for holder in sorted(holders, key=lambda device: isinstance(device, DiskHolder)):
            try:
                if isinstance(holder, DiskHolder):
                    self._inspect_disk(holder)
                elif isinstance(holder, WitnessHolder):
                    self._inspect_witness(holder)
                else:
                    self._inspect_zookeeper(holder)
            except (DiskUnusable, ForeignPath):
                raise
            except SundogError as error:
                # This is safe, because a new cluster forms only after every device has reported that it has no ledger.
                self.warnings.append(
                    msg(
                        "quorum device {device} was not checked: {error}. The cluster waits for it; if it returns "
                        "with old votes, repeat the restore",
                        device=holder.name,
                        error=error,
                    )
                )

    def _inspect_disk(self, holder: DiskHolder) -> None:
        if not holder.is_attached_to(self.node):
            raise SundogError(msg("it is at another site"))
        device = holder.on(self.node)
        name = self.cluster.name
        nodes = tuple(sorted(self.cluster.nodes))
        found, blocks = init_disk.inspect(device, name, nodes, self.key)
        if found is None:
            return  # the first coordinator labels a blank partition
        ledger = newest_ledger(blocks or ())
        if blocks is not None and ledger is None:
            return
        if blocks is None and found.kind not in self.force:
            raise DiskUnusable(
                msg("the quorum disk {device} holds {text}", device=device, text=found.text),
                msg(
                    "check that this is the right backup and disk; to overwrite the disk, use --force {kind}",
                    kind=found.kind,
                ),
            )
        # The restore has already watched the disk for writes.
        relabel = partial(init_disk.initialise, device, name, nodes, self.key, found.kind, idle_s=0.0)
        self.stale.append(
            StaleQuorumDevice(
                holder.name,
                msg("relabel the quorum disk {device}", device=device),
                ledger,
                partial(init_disk.fingerprint, device),
                relabel,
            )
        )

    def _inspect_witness(self, holder: WitnessHolder) -> None:
        witness = WitnessClient(
            holder.address, holder.port, self.cluster.name, "sundog-restore", self.key, _TIMEOUT_S, holder.name
        )
        self.cleanup.callback(witness.close)
        ledger = newest_ledger(witness.exchange(None))

        def activity() -> object:
            # Use a new connection, because an idle one may have timed out during the confirmation prompt.
            witness.close()
            return witness.exchange(None)

        if ledger is not None:
            self.stale.append(
                StaleQuorumDevice(
                    holder.name,
                    msg("clear the old votes on witness {device}", device=holder.name),
                    ledger,
                    activity,
                    witness.clear,
                )
            )

    def _inspect_zookeeper(self, holder: ZooKeeperHolder) -> None:
        ensemble = ZooKeeperClient(self._with_credentials(holder), self.cluster.name, self.key, _TIMEOUT_S, anew=False)
        self.cleanup.callback(ensemble.close)
        try:
            ledger = newest_ledger(ensemble.exchange(None))
        except PathGone:
            return
        except QuorumDeviceRefused as error:
            raise ForeignPath(
                error.what,
                msg("check that this is the right backup; if that path is left over, delete it from the ensemble"),
            ) from None
        if ledger is not None:
            self.stale.append(
                StaleQuorumDevice(
                    holder.name,
                    msg("delete the old ledger in ZooKeeper at {path}", path=holder.path),
                    ledger,
                    partial(ensemble.exchange, None),
                    ensemble.clear,
                )
            )

    def _with_credentials(self, holder: ZooKeeperHolder) -> ZooKeeperHolder:
        """Return the ensemble's settings with temporary copies of the password and certificates, which are not restored
        yet.
        """
        directory = self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sundog-"))

        def copy(path: str, name: str) -> str:
            data = self.files.get(os.path.normpath(path))
            if data is None:
                return path
            try:
                write_synced(os.path.join(directory, name), data, 0o600)
            except OSError as error:
                raise QuorumDeviceFailed(
                    msg("{directory}: {error}", directory=directory, error=strerror(error))
                ) from None
            return os.path.join(directory, name)

        return replace(
            holder,
            password_file=copy(holder.password_file, "password"),
            certificate=copy(holder.certificate, "servers"),
            client_certificate=copy(holder.client_certificate, "client"),
        )


def snapshot(holders: list[StaleQuorumDevice]) -> tuple[object, ...]:
    return tuple(holder.activity() for holder in holders)


def require_unchanged(holders: list[StaleQuorumDevice], before: tuple[object, ...]) -> None:
    """Raise SundogError if a device has been written to since the snapshot."""
    for holder, then, now in zip(holders, before, snapshot(holders)):
        if then != now:
            raise SundogError(
                msg("quorum device {device} is in use: a running cluster writes to it", device=holder.name),
                msg(
                    "if that is this cluster, repair the network to its nodes, or use --keep-votes; otherwise "
                    "disable its coordinators first"
                ),
            )


def require_idle(holders: list[StaleQuorumDevice]) -> tuple[object, ...]:
    """Watch the devices for longer than a live cluster is ever silent, and return their snapshot.

    Raises SundogError.
    """
    before = snapshot(holders)
    until = time.monotonic() + init_disk.IDLE_S
    while holders and time.monotonic() < until:
        time.sleep(min(1.0, init_disk.IDLE_S))
        require_unchanged(holders, before)
    return before
