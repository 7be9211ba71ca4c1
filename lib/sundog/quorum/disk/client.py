"""Reads and writes a quorum disk, on which every node has two slots and always overwrites the older one.

The layout is aligned to 4096 bytes. The label comes first and assigns the slots to nodes (quorum/disk/disk_label.py).
Each node then has a slot A and a slot B of 32 KiB.

A slot holds a header, a block, and an HMAC-SHA256 over both. After a torn write the HMAC does not match, and the node's
other slot is used. Every version of the format keeps the header and the HMAC, so that a slot of another version is
recognised.

A ledger can leave too little room for a note (core/disk_relay.py). One slot then keeps the block with its ledger, while
the other is overwritten with the same vote and the note (claim 120 of docs/developer/timing.md).

A slot written with another key looks torn, so only the label reveals that two keys are in use. A node whose key does
not match the label is refused; otherwise each side would count the disk's vote as its own.

Writes that the cluster relies on are also flushed from the disk's cache, which O_DSYNC does not do on a raw device. A
failed flush fails the exchange. Calls block, so the client runs in its own thread.
"""

import errno
import hmac
import os
import struct
from binascii import hexlify
from dataclasses import replace

from sundog._cautions import costing_a_vote
from sundog.core._note_sections import find_ledger
from sundog.core.messages.frames import NO_BALLOT, Block
from sundog.core.vote.paxos import merge_blocks
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg, strerror
from sundog.net.codec import FrameError, pack, unpack
from sundog.net.frame import cluster_id, mac
from sundog.net.key_files import accepted_keys
from sundog.quorum.device import QuorumDeviceClient, QuorumDeviceFailed, QuorumDeviceRefused
from sundog.quorum.disk import disk_label
from sundog.quorum.disk._cache_flush import flush_to_medium
from sundog.quorum.disk.disk_label import QuorumDiskLabel
from sundog.quorum.disk.signatures import detect_contents, find_whole_disk_pool

IO_UNIT_BYTES = disk_label.SIZE
SLOT_BYTES = 32 * 1024
_SLOT_MAGIC = b"SUNDOGS1"
_MAGIC_PREFIX_BYTES = 7  # the part of the magic that all versions share
_SLOT_HEAD = struct.Struct(">8s8sQI")  # magic, cluster, sequence, length
_MAC_BYTES = 32
_FLUSH_EVERY = 10  # disk heartbeats between flushes, so that a restored copy is recognised as older
_BLOCK_BYTES = SLOT_BYTES - _SLOT_HEAD.size - _MAC_BYTES
_RETRY_REMEDY = msg("Sundog retries automatically")
UNNAMED = "unknown"  # replaces the cluster name if the label is damaged


class DiskUnusable(ConfigProblem, QuorumDeviceRefused):
    """The partition must not be written: it holds other data, belongs to another cluster or key, or is too small."""


class DiskFailed(QuorumDeviceFailed):
    """Reading or writing the partition failed."""


class QuorumDiskClient(QuorumDeviceClient):
    """One node's client for a quorum disk. The store ID is read from the label during an exchange.

    Methods raise `DiskUnusable` or `DiskFailed`.
    """

    def __init__(self, device: str, cluster: str, nodes: tuple[str, ...], name: str, key: bytes) -> None:
        self.device = device
        self.name = name
        self.key = key
        self._label_key = accepted_keys(key)[0]  # the key that signed the label; every user of the disk has it
        self.cluster_name = cluster
        self.cluster = cluster_id(cluster)
        self.nodes = nodes
        self.store_id = ""
        self._fd: int | None = None
        self._label_raw = b""
        self._slots: tuple[str, ...] = ()
        self._sequence = 0
        self._first_sequence = 0  # the first one written since the device was opened
        self._whole_sequence = 0  # that of the newest slot that omits no ledger
        self._own_block: Block | None = None  # the newest block in this node's slots
        self._written = [0, 0]  # the sequence that was last written to each slot since the device was opened
        self._flushed = [0, 0]  # the same of the writes that survive a power failure of the disk
        self._slot_cache: dict[tuple[str, int], tuple[bytes, int, Block]] = {}

    def exchange(self, block: Block | None) -> tuple[Block, ...]:
        """Write `block` durably to this node's older slot, then return every node's newest intact block.

        With None, only read.
        """
        try:
            if self._fd is not None and self._pread(IO_UNIT_BYTES, 0) != self._label_raw:
                self.close()  # the label was rewritten: start again from the disk's contents
            if self._fd is None:
                self.open()
            if block is not None:
                self._write(merge_blocks(self._own_block, block))
            blocks = tuple(newest[1] for newest in map(self._read_newest, self._slots) if newest)
            self._require_same_store()
            return blocks
        except OSError as error:
            self.close()
            reject_pool_disk(self.device)
            raise DiskFailed(
                msg("{device}: {error}", device=self.device, error=strerror(error)),
                msg("check the disk and its paths: iostat -En"),
            ) from None

    def close(self) -> None:
        if self._fd is not None:
            fd = self._fd
            self._fd = None
            os.close(fd)

    # ---- label

    def open(self, anew: bool = False) -> None:
        """Open the device, and label it if it is blank or `anew` is set.

        Raises OSError, `DiskUnusable`, `DiskFailed`.
        """
        self._fd = os.open(self.device, os.O_RDWR | getattr(os, "O_DSYNC", os.O_SYNC) | os.O_CLOEXEC)
        try:
            self._label_key = accepted_keys(self.key)[0]
            self._slot_cache.clear()
            label = (None if anew else self._read_label()) or QuorumDiskLabel(self.cluster_name, _new_store_id(), ())
            absent = tuple(sorted(set(self.nodes) - set(label.slots)))
            if absent:
                self._write_label(label._replace(slots=label.slots + absent))
                label = self._read_back()
            self._slots = label.slots
            self.store_id = label.life
            self._check_size()
            self._resume()
        except (OSError, SundogError):
            self.close()
            raise

    def _read_label(self) -> QuorumDiskLabel | None:
        """Read the label. Return None if the partition is blank or the label is torn. Raises `DiskUnusable`."""
        self._label_raw = self._pread(IO_UNIT_BYTES, 0)
        seen = disk_label.parse_label(self._label_raw)
        if seen is None:
            self._require_blank()
            return None
        if seen.cluster != self.cluster:
            problem = (
                msg("{device}: belongs to the Sundog cluster {cluster}", device=self.device, cluster=seen.name)
                if seen.name
                else msg("{device}: belongs to another Sundog cluster, whose label is damaged", device=self.device)
            )
            raise DiskUnusable(
                problem,
                msg(
                    "give every cluster its own partition; if that cluster no longer exists: {command}",
                    command=self._init_command(f"sundog:{seen.name or UNNAMED}"),
                ),
            )
        if not seen.is_current_version:
            raise self._version_error(msg("its label"))
        if not seen.is_intact:
            # Two nodes tore the label by writing it at the same time. The last writer determines the store ID.
            return None
        self._label_key = seen.signing_key(self.key)
        if not self._label_key:
            raise DiskUnusable(
                msg("{device}: labelled with another key for a cluster of the same name", device=self.device),
                msg(
                    "put the same key_file on every node; if the partition is left over from an earlier key or "
                    "cluster: {command}",
                    command=self._init_command("sundog"),
                ),
            )
        return seen.label()

    def _read_back(self) -> QuorumDiskLabel:
        # Another node may have written its label at the same moment. The label that remains on disk is valid for all.
        label = self._read_label()
        if label is None or set(self.nodes) - set(label.slots):
            raise DiskFailed(
                msg("{device}: several nodes are labelling it at the same time", device=self.device), _RETRY_REMEDY
            )
        return label

    def _require_blank(self) -> None:
        reject_pool_disk(self.device)
        # A file system or pool may begin with an empty sector, or have only its trailing labels left: check them all.
        what = detect_contents(self.device)
        if what is None:
            return
        if self._pread(IO_UNIT_BYTES, 0) != self._label_raw:
            raise DiskFailed(
                msg("{device}: several nodes are labelling it at the same time", device=self.device), _RETRY_REMEDY
            )
        raise DiskUnusable(
            msg("{device}: holds {contents}", device=self.device, contents=what.text),
            msg(
                "choose another partition, or to overwrite its contents: {command}",
                command=self._init_command(what.kind),
            ),
        )

    def _version_error(self, what: str) -> DiskUnusable:
        return DiskUnusable(
            msg("{device}: {what} was written by another version of Sundog", device=self.device, what=what),
            costing_a_vote(
                msg(
                    "run the same version on every node; if the data is no longer in use: {command}",
                    command=self._init_command("sundog"),
                )
            ),
        )

    def _init_command(self, kind: str) -> str:
        return f"sundog quorum init-disk {self.device} --force {kind}"

    def _write_label(self, label: QuorumDiskLabel) -> None:
        raw = disk_label.encode_label(label, self._label_key)
        if len(raw) > IO_UNIT_BYTES:
            raise DiskUnusable(
                msg("{device}: {count} nodes do not fit into its label", device=self.device, count=len(label.slots)),
                msg("use shorter node names"),
            )
        self._pwrite(raw, 0)
        flush_to_medium(self._file())

    def _check_size(self) -> None:
        need = IO_UNIT_BYTES + len(self._slots) * 2 * SLOT_BYTES
        have = os.lseek(self._file(), 0, os.SEEK_END)
        # A raw device may not report its size this way. The first write beyond the end then fails instead.
        if 0 < have < need:
            raise DiskUnusable(
                msg(
                    "{device}: {have} bytes, {need} needed for {count} nodes",
                    device=self.device,
                    have=have,
                    need=need,
                    count=len(self._slots),
                ),
                msg("make the partition larger"),
            )

    # ---- slots

    def _slot_offset(self, name: str, side: int) -> int:
        return IO_UNIT_BYTES + (self._slots.index(name) * 2 + side) * SLOT_BYTES

    def _resume(self) -> None:
        """Continue from the sequence number that this node last wrote."""
        self._sequence, self._own_block = self._read_newest(self.name) or (0, None)
        slots, _ = self._parse_slots(self.name, self._read_both_slots(self.name))
        self._whole_sequence = max((sequence for sequence, block in slots if not _omits_ledger(block)), default=0)
        self._first_sequence = self._sequence + 1
        self._written = [0, 0]
        self._flushed = [0, 0]

    def _write(self, block: Block) -> None:
        flushed = max(self._flushed)
        is_flush_due = (
            not flushed or self._sequence + 1 >= flushed + _FLUSH_EVERY or _needs_flush(self._own_block, block)
        )
        packed = pack(block)
        if len(packed) <= _BLOCK_BYTES:
            self._write_whole(packed, is_flush_due)
        elif not _omits_ledger(bare := block.with_ledger(None)):
            self._write_whole(_fit_note(block) or pack(replace(block, note=None)), is_flush_due)
        else:
            # The other slot may be given up only when this one is sure to have the vote.
            if is_flush_due or flushed != self._whole_sequence:
                self._write_whole(pack(replace(block, note=None)), True)
                self._require_same_store()  # the next write would erase the only sign of a restored copy
            if (fitted := _fit_note(bare)) is not None:
                self._write_slot(fitted)
        self._own_block = block

    def _write_whole(self, packed: bytes, must_flush: bool) -> None:
        self._write_slot(packed)
        self._whole_sequence = self._sequence
        if must_flush:
            flush_to_medium(self._file())
            self._flushed = self._written.copy()

    def _write_slot(self, packed: bytes) -> None:
        # Odd sequences go to slot A and even ones to slot B. The newest whole block is never overwritten.
        sequence = self._sequence + (1 if self._sequence == self._whole_sequence else 2)
        text = _SLOT_HEAD.pack(_SLOT_MAGIC, self.cluster, sequence, len(packed)) + packed
        raw = text + self._mac(self.name, text)
        if len(raw) > SLOT_BYTES:
            raise DiskFailed(
                msg(
                    "{device}: a block of {count} bytes does not fit into a slot of {slot_bytes}",
                    device=self.device,
                    count=len(raw),
                    slot_bytes=SLOT_BYTES,
                ),
                msg("reduce the number of groups in the cluster"),
            )
        side = 1 - sequence % 2
        self._pwrite(
            raw.ljust(-(-len(raw) // IO_UNIT_BYTES) * IO_UNIT_BYTES, b"\0"), self._slot_offset(self.name, side)
        )
        self._sequence = self._written[side] = sequence

    def _require_same_store(self) -> None:
        """Raise `DiskFailed` if the disk was relabelled or has lost acknowledged writes.

        Otherwise the blocks just read would be attributed to a store ID for which they are not valid.
        """
        if self._pread(IO_UNIT_BYTES, 0) != self._label_raw:
            self.close()
            raise DiskFailed(msg("{device}: was relabelled during the exchange", device=self.device), _RETRY_REMEDY)
        if self._first_sequence < self._sequence and self._is_rolled_back():
            self._write_label(QuorumDiskLabel(self.cluster_name, _new_store_id(), self._slots))
            self.close()
            raise DiskFailed(
                msg("{device}: an older copy was restored while the cluster was running", device=self.device),
                msg("the disk now has a new store ID, and votes again once the cluster has accepted that ID"),
            )

    def _is_rolled_back(self) -> bool:
        """Return whether this node's other slot is older than the last flush, so that acknowledged writes were lost."""
        # Read a whole unit, because a raw device refuses a read that does not end on a sector boundary.
        head = self._pread(IO_UNIT_BYTES, self._slot_offset(self.name, self._sequence % 2))[: _SLOT_HEAD.size]
        if head[:8] == _SLOT_MAGIC:
            return int(_SLOT_HEAD.unpack(head)[2]) < self._flushed[self._sequence % 2]
        return not head.strip(b"\0")

    def _read_newest(self, name: str) -> tuple[int, Block] | None:
        """Return (sequence, block) of the newer intact slot of node `name`."""
        first = last = self._read_both_slots(name)
        slots, torn = self._parse_slots(name, first)
        if torn or (slots and _join_slots(slots) is None):
            # A slot is being written now, and the other slot may have been read before the previous write.
            last = self._read_both_slots(name)
            slots, _ = self._parse_slots(name, last)
        newest = _join_slots(slots) if slots else None
        # Two writes in a row can tear both slots for one read. Only slots that stay unreadable hold no vote.
        if newest is None and (slots or last != first):
            raise DiskFailed(
                msg("{device}: the slots of {node} lack their ledger", device=self.device, node=name),
                costing_a_vote(msg("if this persists: {command}", command=self._init_command("sundog"))),
            )
        return newest

    def _read_both_slots(self, name: str) -> bytes:
        return self._pread(2 * SLOT_BYTES, self._slot_offset(name, 0))

    def _parse_slots(self, name: str, pair: bytes) -> tuple[list[tuple[int, Block]], bool]:
        """Return the intact slots, and whether a slot is torn."""
        halves = pair[:SLOT_BYTES], pair[SLOT_BYTES:]
        parsed = [self._read_slot(name, side, half) for side, half in enumerate(halves)]
        return [slot for slot in parsed if slot], any(
            slot is None and half.strip(b"\0") for slot, half in zip(parsed, halves)
        )

    def _read_slot(self, name: str, side: int, raw: bytes) -> tuple[int, Block] | None:
        """Return (sequence, block) if the slot is intact and was written by node `name`, else None."""
        cached = self._slot_cache.get((name, side))
        if cached and raw.startswith(cached[0]):
            return cached[1], cached[2]
        if len(raw) < SLOT_BYTES or raw[:_MAGIC_PREFIX_BYTES] != _SLOT_MAGIC[:_MAGIC_PREFIX_BYTES]:
            return None
        _, cluster, sequence, length = _SLOT_HEAD.unpack_from(raw)
        end = _SLOT_HEAD.size + length
        text = raw[:end]
        mac = raw[end : end + _MAC_BYTES]
        if cluster != self.cluster or not hmac.compare_digest(self._mac(name, text), mac):
            return None
        if raw[:8] != _SLOT_MAGIC:
            raise self._version_error(msg("the slot of {node}", node=name))
        try:
            block: Block = unpack(Block, text[_SLOT_HEAD.size :])
        except FrameError:
            raise self._version_error(msg("the slot of {node}", node=name)) from None
        if block.writer != name:
            return None
        self._slot_cache[name, side] = (text + mac, sequence, block)
        return sequence, block

    def _mac(self, name: str, text: bytes) -> bytes:
        return mac(self._label_key, b"slot " + name.encode() + b"\0" + text)

    # ---- device

    def _file(self) -> int:
        if self._fd is None:
            raise DiskFailed(msg("{device}: not open", device=self.device))
        return self._fd

    def _pread(self, size: int, at: int) -> bytes:
        raw = os.pread(self._file(), size, at)
        while len(raw) < size:
            more = os.pread(self._file(), size - len(raw), at + len(raw))
            if not more:
                break
            raw += more
        return raw

    def _pwrite(self, raw: bytes, at: int) -> None:
        if os.pwrite(self._file(), raw, at) != len(raw):
            raise OSError(errno.EIO, os.strerror(errno.EIO))


def reject_pool_disk(device: str) -> None:
    """Raise `DiskUnusable` if a ZFS pool owns the whole disk, because votes would be lost or written into the pool."""
    pool = find_whole_disk_pool(device)
    if pool:
        raise DiskUnusable(
            msg(
                "{device}: the whole disk belongs to the ZFS pool {pool}, which leaves no slice for votes",
                device=device,
                pool=pool,
            ),
            msg("choose a partition of another disk, or create the pool on a slice instead of the whole disk"),
        )


def _omits_ledger(block: Block) -> bool:
    """Return whether the block's ledger is in the other slot. Only a node that can read sections can look there."""
    return block.ledger is None and block.bal != NO_BALLOT and block.note is not None and bool(block.note.sections)


def _join_slots(slots: list[tuple[int, Block]]) -> tuple[int, Block] | None:
    """Return the newest of one node's slots with its ledger, or None if neither has that ledger."""
    sequence, block = max(slots, key=lambda slot: slot[0])
    if not _omits_ledger(block):
        return sequence, block
    ledger = find_ledger(block, (other for _, other in slots))
    return None if ledger is None else (sequence, block.with_ledger(ledger))


def _fit_note(block: Block) -> bytes | None:
    """Encode the block with as much of its note as fits. Return None unless the frames for a lease fit."""
    if block.note is None:
        return None
    sections = {reader: replace(section, requests=(), replies=()) for reader, section in block.note.sections.items()}
    without_requests = replace(block.note, requests=(), replies=(), sections=sections)
    without_contacts = replace(without_requests, contacts={}, changes={})
    # A promise may carry a whole ledger, which must not displace a heartbeat.
    sections = {reader: replace(section, votes=()) for reader, section in sections.items()}
    notes = (block.note, without_requests, without_contacts, replace(without_contacts, sections=sections))
    encodings = (pack(replace(block, note=note)) for note in notes)
    return next((packed for packed in encodings if len(packed) <= _BLOCK_BYTES), None)


def _needs_flush(previous: Block | None, block: Block) -> bool:
    """Return whether the block must be flushed: a leader's write, a new ballot or a new ledger, but no mere
    heartbeat.
    """
    return (
        block.leads
        or previous is None
        or (previous.mbal, previous.bal, previous.version) != (block.mbal, block.bal, block.version)
    )


def _new_store_id() -> str:
    return hexlify(os.urandom(8)).decode()
