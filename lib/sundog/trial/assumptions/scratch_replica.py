"""A replica whose source and standby are both in the self-test's pool.

The rounds are those of the replication service, with a pipe in place of the network. The resource type zfs-replica
starts and stops each copy, and the drill's own code clones the standby's.
"""

import contextlib
import glob
import math
import os
import shutil
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from sundog import directories
from sundog.config.replica_fields import ReplicatedDataset
from sundog.drill import clones
from sundog.drill.paths import ClonePaths
from sundog.kinds import Condition, Permit
from sundog.messages import join, msg
from sundog.replicad.context import DatasetCopy, ServiceContext, ServiceSettings
from sundog.replicad.incoming_round import IncomingRound
from sundog.replicad.peer_protocol import ReplicaAddressing, ServiceReply, WantedStream
from sundog.replicad.source_rounds import SourceRounds
from sundog.replicad.verification import list_differences
from sundog.replication.drill_site import DrillSite
from sundog.replication.duties import Duty, ReplicaPeer, ReplicaRole
from sundog.replication.execution import run_step
from sundog.replication.model import Manifest, PlanStep
from sundog.replication.planning.source import resolve_stream
from sundog.replication.planning.standby import needed_snapshots
from sundog.replication.transport.channel_pool import PeerChannelPool
from sundog.replication.zfs.interface import SendRequest, Zfs, ZfsError, ZfsFailure
from sundog.resource import zfs_replica
from sundog.solaris.host import Host
from sundog.solaris.storage import zfs
from sundog.trial.cleanup import NAME, TrialFailed

#: The parent of the standby's copies.
STANDBY = f"{NAME}/standby"
_PEER = ReplicaPeer("standby", (), 0)


class PipedRound(IncomingRound):
    """A round whose streams come from the dataset `source` of this host."""

    def __init__(
        self, context: ServiceContext, copy: DatasetCopy, source: str, manifest: Manifest, is_over: Callable[[], bool]
    ) -> None:
        super().__init__(context, copy, _PEER, ReplicaAddressing(NAME, NAME, source, "", 1, ""), manifest, is_over)
        self._source_dataset = source

    def apply(self) -> Sequence[PlanStep]:
        try:
            return super().apply()
        finally:
            # After an error, a round waits only for receives that have a channel. None may outlast the pool.
            self.wait_for_workers()

    def fetch_stream(
        self, dataset: str, wanted: WantedStream, receive: Callable[[int], None], is_stopped: Callable[[], bool]
    ) -> None:
        stream = resolve_stream(self.manifest, self._source_dataset, wanted.guid, wanted.base)
        request = SendRequest(stream.snapshot, stream.base, stream.is_encrypted, wanted.resume_token)
        reading, writing = os.pipe()

        def send() -> None:
            with open(writing, "wb"):
                self._context.zfs.send(request, writing, is_stopped)

        with ThreadPoolExecutor(1) as thread:
            sent = thread.submit(send)
            try:
                with open(reading, "rb"):
                    receive(reading)
            except ZfsError:
                # If the sender has failed by itself, the receiver has only seen the end of its input.
                failure = sent.exception()
                if isinstance(failure, ZfsError) and failure.failure is not ZfsFailure.BROKEN_STREAM:
                    raise failure from None
                raise
            sent.result()


class ScratchReplica:
    """Replicates a child of the pool. Methods raise SundogError, OSError and TransferCancelled."""

    def __init__(self, host: Host, adapter: Zfs, source: str, is_over: Callable[[], bool]) -> None:
        self.source = source
        self.copy = f"{STANDBY}/{source.rpartition('/')[2]}"
        self._host = host
        self._is_over = is_over
        self._context = ServiceContext(adapter, ServiceSettings(), PeerChannelPool(bytes, 0.0), lambda: None)

    def start(self, dataset: str) -> str:
        """Take the source or the copy over, and return its mount point."""
        is_source = dataset == self.source
        terms = {"dataset": dataset, "was_source": is_source, "is_original": is_source, "basis": "", "base": 0}
        params = zfs_replica.Params(ReplicatedDataset(dataset))
        zfs_replica.start(self._host, params, Permit(1, False, msg("a trial"), replica=terms))
        state = zfs_replica.probe(self._host, params)
        if state.condition is not Condition.ONLINE:
            raise TrialFailed(msg("after its start, {dataset} is {state}", dataset=dataset, state=state))
        return self.find_mountpoint(dataset)

    def stop(self, dataset: str) -> None:
        zfs_replica.stop(self._host, zfs_replica.Params(ReplicatedDataset(dataset)))

    def find_mountpoint(self, dataset: str) -> str:
        return zfs.list_file_systems(self._host.run, dataset)[0].mountpoint

    def send_round(self) -> None:
        """Send a round, and verify the copy as `sundog replica verify` does."""
        context = self._context
        copy = DatasetCopy(context, self.copy)
        duty = Duty(NAME, NAME, self.source, ReplicaRole.SOURCE, "", 1, (_PEER,), active=True)
        rounds = SourceRounds(context, DatasetCopy(context, self.source), duty, threading.Event())
        rounds.record_inventory(_PEER.node, ServiceReply(needed=tuple(needed_snapshots(copy.read()))))
        manifest = rounds.offer_round(_PEER.node, math.inf).manifest
        incoming = PipedRound(context, copy, self.source, manifest, self._is_over)
        for step in incoming.apply():
            run_step(context.zfs, step)
        rounds.prune()
        faults = [*incoming.rejections, *list_differences(copy.read(), manifest)]
        if faults:
            raise TrialFailed(join("; ", faults))

    @contextlib.contextmanager
    def drill(self, zonepaths: Sequence[str] = ()) -> Iterator[tuple[DrillSite, ClonePaths]]:
        """Clone and mount the copy's last round, and remove everything afterwards."""
        site = DrillSite(self.copy)
        with site.occupy():
            try:
                mountpoints = clones.clone_last_round(site, clones.limit_space(site, 0), zonepaths, ())
                yield site, ClonePaths(site.directory, mountpoints)
            except Exception:
                with contextlib.suppress(Exception):  # the first error is the evidence, and the cleanup tries again
                    site.remove()
                raise
            site.remove()


def remove_runtime_files() -> None:
    """Remove the claims, locks and notes of the pool's replicas, as a boot does."""
    for path in glob.glob(f"{directories.RUN}/{directories.PRIVATE}/**/{NAME}+*", recursive=True):
        if os.path.isdir(path):
            shutil.rmtree(path)
        else:
            os.unlink(path)
