"""Serves the streams of a round that the source has offered to one standby."""

import threading

from sundog.messages import msg
from sundog.replicad.context import ServiceContext
from sundog.replicad.faults import log_line, refusal
from sundog.replicad.peer_protocol import WantedStream
from sundog.replication.duties import FullCopyProgress
from sundog.replication.model import Manifest
from sundog.replication.planning.names import is_within
from sundog.replication.planning.source import resolve_stream
from sundog.replication.transport.channel import PeerChannel
from sundog.replication.transport.rate_limit import StreamRateLimiter
from sundog.replication.transport.streams import TransferCancelled, send_stream
from sundog.replication.zfs.interface import SendRequest
from sundog.replication.zfs.resume_tokens import read_snapshot_guid


class OutgoingRound:
    """One offer. `interrupted` is the progress of an earlier attempt, which counts if the standby resumes it."""

    def __init__(
        self,
        context: ServiceContext,
        dataset: str,
        standby: str,
        manifest: Manifest,
        limiter: StreamRateLimiter,
        interrupted: FullCopyProgress | None,
    ) -> None:
        self.manifest = manifest
        self.sent = 0
        self._context = context
        self._dataset = dataset
        self._standby = standby
        self._limiter = limiter
        self._interrupted = interrupted
        self._sent_before = 0
        self._lock = threading.Lock()
        self._is_over = False
        self._channels: set[PeerChannel] = set()
        self._full_trees: dict[str, int] = {}  # the datasets that are copied in full, and the space that each uses

    @property
    def full_copy(self) -> FullCopyProgress | None:
        sizes = list(self._full_trees.values())
        sent = self._sent_before + self.sent
        return FullCopyProgress(sent, max(sum(sizes), sent)) if sizes else None

    @property
    def full_trees(self) -> list[str]:
        return list(self._full_trees)

    def end(self) -> None:
        """Refuse further requests, and end the streams that are still running."""
        with self._lock:
            self._is_over = True
            for channel in self._channels:
                channel.abort()

    def serve(self, channel: PeerChannel, wanted: WantedStream) -> None:
        """Send one stream. Raises one of EXPECTED_ERRORS."""
        if wanted.round != self.manifest.round.guid:
            raise refusal(msg("{standby} asks for a round that is no longer offered", standby=self._standby))
        # On illumos the token alone says what is sent.
        is_token_decisive = self._context.zfs.capabilities.stream_format != "solaris"
        if wanted.resume_token and is_token_decisive and read_snapshot_guid(wanted.resume_token) != wanted.guid:
            raise refusal(msg("{standby} has sent the resume token of another snapshot", standby=self._standby))
        stream = resolve_stream(self.manifest, self._dataset, wanted.guid, wanted.base)
        request = SendRequest(stream.snapshot, stream.base, stream.is_encrypted, wanted.resume_token)
        if stream.base is None:
            self._announce_full_copy(request)
        with self._lock:
            if self._is_over:
                raise TransferCancelled
            self._channels.add(channel)
        ended = threading.Event()
        try:
            send_stream(
                channel,
                lambda fd: self._context.zfs.send(request, fd, ended.is_set),
                self._limiter,
                self._count,
                lambda: self._is_over,
            )
        finally:
            ended.set()
            with self._lock:
                self._channels.remove(channel)

    def _announce_full_copy(self, request: SendRequest) -> None:
        dataset = request.snapshot.partition("@")[0]
        if request.resume_token and self._interrupted is not None:
            self._sent_before = self._interrupted.sent
        if not any(is_within(dataset, top) for top in list(self._full_trees)):
            self._full_trees[dataset] = self._context.zfs.read_space(dataset).used
            log_line(f"{'resuming' if request.resume_token else 'sending'} a full copy of {dataset} to {self._standby}")
            self._context.report_now()

    def _count(self, size: int) -> None:
        with self._lock:
            self.sent += size
