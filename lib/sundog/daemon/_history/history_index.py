"""The history file, and an index with a few numbers for each record. The caller holds a lock.

The file is only appended to, or replaced in one step, so a power cut can damage only its newest lines.
"""

import contextlib
import hashlib
import heapq
import os
import struct
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import BinaryIO, NamedTuple

from sundog.atomic_files import write_atomically
from sundog.incident import _history_gaps, entry_parser, history_merge
from sundog.incident.history_files import parse_bare_record
from sundog.incident.history_merge import Entry, Mark

_VERSIONS_PER_BUCKET = 16
#: A row begins with its record's mark, in a form in which rows sort as bytes.
_MARK = struct.Struct(">QQQ")
_ROW = struct.Struct(f">{_MARK.size}sQQIqI")
_UNWRITTEN = -1


class _Row(NamedTuple):
    mark: bytes
    key: int
    digest: int
    bucket: int  # a checksum of its name; a collision only makes a page longer
    offset: int
    length: int


def _unpack(row: bytes) -> _Row:
    return _Row(*_ROW.unpack(row))


def mark_of(row: bytes) -> Mark:
    return _MARK.unpack_from(row)


def bucket_of(record: Entry) -> str:
    """Return the bucket of a record.

    A node may write any number of local entries during one ledger version, so those are grouped by the hour.
    """
    if record.get("own"):
        return f"{record.get('by')}/{record['time'][:13]}"
    generation, version = history_merge.version(record)
    return f"{generation}/{version // _VERSIONS_PER_BUCKET}"


def _hash(value: object) -> int:
    return int.from_bytes(hashlib.sha256(repr(value).encode()).digest()[:8], "big")


def _hash_bucket(name: str) -> int:
    return zlib.crc32(ascii(name).encode())


class HistoryIndex:
    """Methods that read records raise OSError."""

    def __init__(self, path: str) -> None:
        self.digests: dict[str, int] = {}  # by bucket: the exclusive or of its records' digests
        self.must_rewrite = True  # the file is missing, or has a line that must go
        self._path = path
        self._overflow_path = _history_gaps.find_overflow_file(os.path.dirname(path))
        self._rows: dict[int, bytes] = {}
        self._unwritten: dict[int, bytes] = {}
        self._lines = 0  # including those that better records have replaced
        self._inode: int | None = None
        self._size = 0
        self._is_damaged = False

    @property
    def has_unwritten(self) -> bool:
        return bool(self._unwritten)

    def __len__(self) -> int:
        return len(self._rows)

    def __contains__(self, record: Entry) -> bool:
        return _hash(history_merge.record_key(record)) in self._rows

    def scan(self) -> Iterator[Entry]:
        """Index the file, and yield its records one by one."""
        if not os.path.isfile(self._path):
            return
        with open(self._path, "rb") as file:
            self._inode = os.fstat(file.fileno()).st_ino
            self.must_rewrite = False
            self._is_damaged = True  # until all of it has been read
            for line in entry_parser.iter_lines(file):
                record = parse_bare_record(line)
                self.must_rewrite = self.must_rewrite or record is None or not line.endswith(b"\n")
                if record is not None:
                    self.insert(record, line.rstrip(), self._size)
                    yield record
                self._size += len(line)
                self._lines += 1
        self._is_damaged = False

    def is_outdated(self) -> bool:
        """Return whether something else has removed, replaced or damaged the file."""
        if not os.path.isfile(self._path):
            return self._inode is not None
        file = os.stat(self._path)
        return self._is_damaged or file.st_ino != self._inode or file.st_size < self._size

    def insert(self, record: Entry, line: bytes, offset: int = _UNWRITTEN) -> bool:
        """Add a record and return True, unless one with its key ranks as well or better."""
        name = history_merge.record_key(record)
        rank = history_merge.record_rank(record)
        key = _hash(name)
        digest = _hash((name, rank))
        if known := self._rows.get(key):
            if _unpack(known).digest == digest or history_merge.record_rank(self._read_record(known)) <= rank:
                return False
            self._drop(known)
        bucket = bucket_of(record)
        mark = _MARK.pack(*history_merge.record_mark(record))
        self._rows[key] = _ROW.pack(mark, key, digest, _hash_bucket(bucket), offset, len(line))
        if offset == _UNWRITTEN:
            self._unwritten[key] = line
        self._toggle_digest(bucket, digest)
        return True

    def list_after(self, cut: Mark) -> list[bytes]:
        """Return the rows after a cut, the oldest first."""
        last = b"" if cut == history_merge.BEFORE_ALL else _MARK.pack(*cut).ljust(_ROW.size, b"\xff")
        return sorted(row for row in self._rows.values() if row > last)

    def list_in(self, buckets: Iterable[str]) -> list[bytes]:
        wanted = set(map(_hash_bucket, buckets))
        field = _Row._fields.index("bucket")
        return sorted(row for row in self._rows.values() if _ROW.unpack(row)[field] in wanted) if wanted else []

    @contextlib.contextmanager
    def open_reader(self) -> Iterator[Callable[[bytes], bytes]]:
        """Yield a function that returns the line of a present row. It needs no lock, and survives later changes."""
        unwritten = dict(self._unwritten)
        with open(os.devnull if self._inode is None else self._path, "rb", buffering=0) as file:
            yield lambda row: _read_line(file, unwritten, _unpack(row))

    def drop_generation(self, generation: int) -> None:
        for row in [row for row in self._rows.values() if mark_of(row)[0] == generation]:
            self.must_rewrite = True
            self._drop(row)

    def drop_oldest(self, count: int) -> None:
        """Drop the same records as every release does, so that the digests agree."""
        if count <= 0:
            return
        oldest = heapq.nsmallest(count, self._rows.values())
        last_mark = oldest[-1][: _MARK.size]
        tied = [row for row in self._rows.values() if row.startswith(last_mark)]
        tied.sort(key=lambda row: history_merge.record_position(self._read_record(row)))
        for row in [*(row for row in oldest if row < last_mark), *tied][:count]:
            self._drop(row)

    def write(self, may_compact: bool) -> bool:
        """Append the new records, or rewrite the file and return True. A full disk only postpones the write."""
        try:
            if self.must_rewrite or (may_compact and self._lines > history_merge.MAX_RECORDS * 5 // 4):
                self._rewrite()
                return True
            if self._unwritten:
                with open(self._path, "ab") as file:
                    start = file.tell()
                    file.writelines(line + b"\n" for line in self._unwritten.values())
                self._record_offsets(list(self._unwritten), start)
        except OSError:
            try:
                if not self.must_rewrite:
                    os.truncate(self._path, self._size)  # removes half a line, and needs less space than a rewrite
            except OSError:
                self.must_rewrite = True
        finally:
            self._write_overflow()
        return False

    def _write_overflow(self) -> None:
        """Show the unwritten records to readers and to the next coordinator, or else that they exist."""
        if not self._overflow_path:
            return
        with contextlib.suppress(OSError):
            if not self._unwritten:
                os.unlink(self._overflow_path)
                return
            try:
                write_atomically(self._overflow_path, (line + b"\n" for line in self._unwritten.values()), sync=False)
            except OSError:
                os.close(os.open(self._overflow_path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600))

    def _rewrite(self) -> None:
        keys = sorted(self._rows, key=self._rows.__getitem__)
        with self.open_reader() as read:
            write_atomically(self._path, (read(self._rows[key]) + b"\n" for key in keys))
        self._inode = os.stat(self._path).st_ino
        self._lines = 0
        self.must_rewrite = False
        self._record_offsets(keys, 0)

    def _record_offsets(self, keys: Sequence[int], offset: int) -> None:
        for key in keys:
            row = _unpack(self._rows[key])
            self._rows[key] = _ROW.pack(*row._replace(offset=offset))
            offset += row.length + 1
        self._size = offset
        self._lines += len(keys)
        self._unwritten = {}

    def _read_record(self, row: bytes) -> Entry:
        with self.open_reader() as read:
            record = parse_bare_record(read(row))
        if record is None or _hash(history_merge.record_key(record)) != _unpack(row).key:
            self._is_damaged = True
            raise OSError(f"{self._path} has been changed by another program")
        return record

    def _drop(self, row: bytes) -> None:
        fields = _unpack(row)
        self._toggle_digest(bucket_of(self._read_record(row)), fields.digest)
        del self._rows[fields.key]
        self._unwritten.pop(fields.key, None)

    def _toggle_digest(self, bucket: str, digest: int) -> None:
        if remaining := self.digests.pop(bucket, 0) ^ digest:
            self.digests[bucket] = remaining


def _read_line(file: BinaryIO, unwritten: dict[int, bytes], row: _Row) -> bytes:
    return unwritten[row.key] if row.offset == _UNWRITTEN else os.pread(file.fileno(), row.length, row.offset)
