"""The witness's storage for one cluster: one file per writer, with two slots that are written alternately.

Each slot has a checksum. One pwrite and one fdatasync make a write durable, and a torn write leaves the previous slot
intact. The directory has a random store ID, which is created with it and kept in the file `life`. Writes are numbered
consecutively across all writers, so a node that has seen a higher number detects that the files were restored from a
backup. Blocks are opaque bytes here. All calls block.
"""

import hashlib
import os
import re
import shutil
import struct

from sundog.atomic_files import sync_directory, write_atomically
from sundog.config.install import write_failure_hint
from sundog.directories import make_directory
from sundog.errors import ConfigProblem, SundogError
from sundog.quorum.witness_messages import STORE_ID_LENGTH, WitnessState

SLOT_BYTES = 64 * 1024
MAX_WRITERS = 256
_MAGIC = b"SUNDOGB1"
_MAGIC_PREFIX_BYTES = 7  # bytes of the magic that all versions share
_HEADER = struct.Struct(">8sQI32s")  # magic, number, length, SHA-256 of number and block
_NAME = re.compile(r"[A-Za-z][A-Za-z0-9_-]{0,31}")


#: The temporary file that a crash leaves while the store ID is being created. No node has seen that ID.
_ABANDONED_ID_FILE = re.compile(r"life\.(?:\d+\.)?new")


class StoreFailed(SundogError):
    """The directory could not be read or written, or a block does not fit."""


class WitnessStore:
    """The directory of one cluster.

    Raises StoreFailed, and ConfigProblem for files that are damaged or of another version.
    """

    def __init__(self, folder: str) -> None:
        self.directory = folder
        self._blocks: dict[str, bytes] = {}
        self._next_slots: dict[str, int] = {}  # for each writer, the slot that is written next
        self._files: dict[str, int] = {}
        self._number = 0
        try:
            is_new = not os.path.isdir(folder)
            make_directory(folder, 0o700)
            if is_new:
                sync_directory(os.path.dirname(folder))
            self.life = self._load_store_id()
            for entry in sorted(os.listdir(folder)):
                if entry.endswith(".block"):
                    self._load(entry[: -len(".block")])
        except OSError as error:
            self.close()
            raise StoreFailed(
                f"{error.filename or folder}: {error.strerror}", write_failure_hint(os.path.dirname(folder))
            ) from None
        except ConfigProblem:
            self.close()
            raise

    def _load_store_id(self) -> str:
        path = os.path.join(self.directory, "life")
        if not os.path.exists(path):
            if not all(_ABANDONED_ID_FILE.fullmatch(entry) for entry in os.listdir(self.directory)):
                raise self._damage_error("there are blocks, but no store ID (file 'life')")
            write_atomically(path, os.urandom(STORE_ID_LENGTH // 2).hex().encode(), 0o600)
        with open(path, encoding="ascii", errors="replace") as file:
            store_id = file.read(STORE_ID_LENGTH + 1)
        if not re.fullmatch(f"[0-9a-f]{{{STORE_ID_LENGTH}}}", store_id):
            raise self._damage_error("its store ID (file 'life') is not readable")
        return store_id

    def _load(self, writer: str) -> None:
        file = self._open(writer)
        slots = [
            _parse_slot(os.pread(file, SLOT_BYTES, slot * SLOT_BYTES), f"{self.directory}/{writer}.block")
            for slot in (0, 1)
        ]
        valid = [(record[0], record[1], slot) for slot, record in enumerate(slots) if record is not None]
        if not valid:
            if os.fstat(file).st_size > 0:
                raise self._damage_error(f"both copies of {writer}'s block are damaged")
            return
        number, block, slot = max(valid)
        self._blocks[writer] = block
        self._next_slots[writer] = 1 - slot
        self._number = max(self._number, number)

    def _damage_error(self, problem: str) -> ConfigProblem:
        return ConfigProblem(
            f"{self.directory}: {problem}",
            f"if the cluster has quorum without this witness, remove {self.directory} and start the witness again: it "
            "gets a new store ID",
        )

    def _open(self, writer: str) -> int:
        if writer not in self._files:
            path = os.path.join(self.directory, f"{writer}.block")
            is_new = not os.path.exists(path)
            self._files[writer] = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            if is_new:
                sync_directory(self.directory)
        return self._files[writer]

    def write(self, writer: str, block: bytes) -> None:
        """Store a writer's block. The block is durable when the call returns. Raises StoreFailed."""
        if not _NAME.fullmatch(writer):
            raise StoreFailed("the writer's name is not a valid node name")
        if len(block) > SLOT_BYTES - _HEADER.size:
            raise StoreFailed(
                f"a block of {len(block)} bytes is too large; the limit is {SLOT_BYTES - _HEADER.size}",
                "make the configuration smaller: fewer groups in one cluster",
            )
        if writer not in self._blocks and len(self._blocks) >= MAX_WRITERS:
            raise StoreFailed(
                f"{MAX_WRITERS} nodes have blocks here already",
                "if some belong to removed nodes and the cluster has quorum without this witness, remove "
                f"{self.directory} and start the witness again",
            )
        number = self._number + 1
        slot = self._next_slots.get(writer, 0)
        raw = _HEADER.pack(_MAGIC, number, len(block), _digest(number, block)) + block
        try:
            file = self._open(writer)
            if os.pwrite(file, raw, slot * SLOT_BYTES) != len(raw):
                raise StoreFailed(f"{self.directory}: no space left", write_failure_hint(self.directory))
            os.fdatasync(file)
        except OSError as error:
            raise StoreFailed(f"{self.directory}: {error.strerror}", write_failure_hint(self.directory)) from None
        self._number = number
        self._blocks[writer] = block
        self._next_slots[writer] = 1 - slot

    def replace_with_empty(self) -> "WitnessStore":
        """Rename this store's directory, and return an empty store with a new store ID in its place.

        Raises StoreFailed.
        """
        backup = f"{self.directory}.before-restore"  # no cluster has a dot in its name
        self.close()
        try:
            shutil.rmtree(backup, ignore_errors=True)
            os.rename(self.directory, backup)
        except OSError as error:
            raise StoreFailed(
                f"{self.directory}: {error.strerror}", write_failure_hint(os.path.dirname(self.directory))
            ) from None
        return WitnessStore(self.directory)

    def contents(self) -> WitnessState:
        return WitnessState(self.life, self._number, dict(self._blocks))

    def close(self) -> None:
        files = self._files
        self._files = {}
        for file in files.values():
            os.close(file)


def _digest(number: int, block: bytes) -> bytes:
    return hashlib.sha256(number.to_bytes(8, "big") + block).digest()


def _parse_slot(raw: bytes, name: str) -> tuple[int, bytes] | None:
    """Return the write number and block in a slot, or None if the slot is torn or empty.

    Raises ConfigProblem if another version wrote the slot.
    """
    if len(raw) < _HEADER.size:
        return None
    magic, number, length, digest = _HEADER.unpack_from(raw)
    if magic[:_MAGIC_PREFIX_BYTES] == _MAGIC[:_MAGIC_PREFIX_BYTES] and magic != _MAGIC:
        raise ConfigProblem(f"{name}: written by another version of Sundog", "install that version again")
    block = raw[_HEADER.size : _HEADER.size + length]
    return (number, block) if magic == _MAGIC and _digest(number, block) == digest else None
