"""Moves one ZFS stream between a pipe and a channel, through a single buffer whatever the stream's size.

ZFS works on the other end of the pipe, called from a second thread. Closing our end is what stops it.
"""

import contextlib
import fcntl
import os
import select
import threading
import time
from collections.abc import Callable

from sundog.errors import NoThread
from sundog.json_types import Plain
from sundog.replication.transport.channel import HEADER, KEEPALIVE_INTERVAL_S, MAX_DATA_BYTES, PeerChannel
from sundog.replication.transport.rate_limit import StreamRateLimiter

#: How often a waiting transfer checks whether it has been cancelled.
POLL_INTERVAL_S = 0.05
_PIPE_BYTES = 1 << 20
_F_SETPIPE_SZ = getattr(fcntl, "F_SETPIPE_SZ", None)

IsCancelled = Callable[[], bool]
#: A send or receive of ZFS on a descriptor.
Transfer = Callable[[int], None]


class TransferCancelled(Exception):
    """The round was given up on this host."""


class _ReaderGone(Exception):
    """ZFS has stopped reading its stream."""


class _ZfsEnd:
    """Runs a transfer in a thread, and closes its descriptor afterwards."""

    def __init__(self, transfer: Transfer, fd: int) -> None:
        self.error: Exception | None = None
        self._thread = threading.Thread(target=self._run, args=(transfer, fd), daemon=True)
        try:
            self._thread.start()
        except RuntimeError as error:
            os.close(fd)
            raise NoThread(error) from None

    def _run(self, transfer: Transfer, fd: int) -> None:
        try:
            transfer(fd)
        except Exception as error:  # noqa: BLE001  # raised again in the caller's thread
            self.error = error
        finally:
            os.close(fd)

    def wait(self) -> None:
        self._thread.join()


def send_stream(
    channel: PeerChannel,
    send: Transfer,
    limiter: StreamRateLimiter,
    on_sent: Callable[[int], None],
    is_cancelled: IsCancelled,
) -> None:
    """Send what `send` writes as data frames. Raises its error, ChannelBroken or TransferCancelled."""
    ours, theirs = _open_pipe()
    try:
        sender = _ZfsEnd(send, theirs)
        frame = memoryview(bytearray(HEADER.size + MAX_DATA_BYTES))
        poll = select.poll()
        poll.register(ours, select.POLLIN)
        while True:
            if is_cancelled():
                raise TransferCancelled
            if not poll.poll(KEEPALIVE_INTERVAL_S * 1000):
                channel.send_keepalive()
                continue
            size = os.readv(ours, [frame[HEADER.size : HEADER.size + limiter.frame_bytes(MAX_DATA_BYTES)]])
            if not size:
                break
            _pause(channel, limiter.reserve(size), is_cancelled)
            channel.send_data(frame[: HEADER.size + size])
            on_sent(size)
    finally:
        os.close(ours)
    sender.wait()
    if sender.error is not None:
        raise sender.error


def _pause(channel: PeerChannel, remaining_s: float, is_cancelled: IsCancelled) -> None:
    while remaining_s > 0 and not is_cancelled():
        time.sleep(min(remaining_s, KEEPALIVE_INTERVAL_S))
        remaining_s -= KEEPALIVE_INTERVAL_S
        if remaining_s > 0:
            channel.send_keepalive()


def receive_stream(
    channel: PeerChannel, receive: Transfer, check_reply: Callable[[Plain], object], is_cancelled: IsCancelled
) -> None:
    """Feed data frames to `receive`, up to the message that ends the stream. Returns only when `receive` has ended.

    `check_reply` raises the sender's error, which is the cause if the stream is incomplete. Otherwise this function
    raises the error of `receive`, ChannelBroken or TransferCancelled.
    """
    theirs, ours = _open_pipe()
    os.set_blocking(ours, False)
    poll = select.poll()
    poll.register(ours, select.POLLOUT)

    def write(data: memoryview) -> None:
        while data:
            try:
                data = data[os.write(ours, data) :]
            except BlockingIOError:
                if not poll.poll(POLL_INTERVAL_S * 1000) and is_cancelled():
                    raise TransferCancelled from None
            except BrokenPipeError:
                raise _ReaderGone from None

    receiver = None
    try:
        receiver = _ZfsEnd(receive, theirs)
        check_reply(channel.receive_message(write))
    except _ReaderGone:
        channel.abort()
    finally:
        os.close(ours)
        if receiver is not None:
            receiver.wait()
    if receiver is not None and receiver.error is not None:
        raise receiver.error


def _open_pipe() -> tuple[int, int]:
    ends = os.pipe()
    if _F_SETPIPE_SZ is not None:
        with contextlib.suppress(OSError):
            fcntl.fcntl(ends[0], _F_SETPIPE_SZ, _PIPE_BYTES)
    return ends
