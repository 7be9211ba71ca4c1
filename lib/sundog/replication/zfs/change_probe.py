"""Tells a dataset that has changed since its latest snapshot from one whose intent log has only been reset.

The property `written` also counts the block with the header of the intent log. If a program has ever used fsync on a
dataset, ZFS rewrites that block at an import, a mount and a rollback, and in a new clone (zil_claim, and
dsl_dataset_zero_zil). A receive ignores that block. Its size depends on the pool, and can equal that of a real change.

So the probe looks at the stream from the snapshot to the dataset itself. Every real change sends at least one object.
"""

import struct
import tempfile
from collections.abc import Sequence
from typing import IO

from sundog.replication.zfs.invocation import call_zfs_with_stream
from sundog.system._scratch import find_scratch_directory
from sundog.system.run import never_cancelled

#: One block takes less than this on any pool, with all its copies and parity.
MAX_HEADER_BYTES = 1 << 20
#: A record of a stream: its type, and the length of what follows a first record (zfs_ioctl.h, dmu_replay_record_t).
_RECORD = struct.Struct("=II304x")
_BEGIN = 0
_FREE_OBJECTS = 2  # also sent for the object numbers that have never been used
_END = 5


def is_unchanged_since(snapshot: str, send_options: Sequence[str]) -> bool:
    """Probe the dataset of a snapshot. ZFS refuses to mount or open it meanwhile. Raises ZfsError."""
    dataset = snapshot.partition("@")[0]
    with tempfile.TemporaryFile(dir=find_scratch_directory()) as stream:
        arguments = ["send", *send_options, "-i", snapshot, dataset]
        call_zfs_with_stream("look for changes in", dataset, arguments, never_cancelled, stdout=stream.fileno())
        stream.seek(0)
        return _is_empty(stream)


def _is_empty(stream: IO[bytes]) -> bool:
    while len(record := stream.read(_RECORD.size)) == _RECORD.size:
        kind, payload_bytes = _RECORD.unpack(record)
        if kind == _BEGIN:
            stream.read(payload_bytes)
        elif kind != _FREE_OBJECTS:
            return bool(kind == _END)
    return False
